/*
 * parts: what the consumers of a group have still to do, one for each partition.
 */

#include "stream.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/num.h"

#define PULL_MAX	4096U		/* messages in one request */
#define WAIT_NS		(30 * NUM_NS_PER_S)	/* of a request that waits */
#define BEHIND_NS	(20 * NUM_NS_PER_MS)	/* between looks at a server */
#define BEHIND_TIMES	50			/* that is behind others */
#define MAKE_NS		(100 * NUM_NS_PER_MS)	/* between attempts to */
#define MAKE_TIMES	20			/* make consumers */

/* The partition of the consumer of that name; -1: it is none of the group's. */
static int
part_named(const struct jet *q, const char *prefix, const char *name)
{
	size_t len = strlen(prefix);
	unsigned long part;
	char *end;

	if (strncmp(name, prefix, len) != 0)
		return -1;
	part = strtoul(name + len, &end, 10);
	return *end != '\0' || part > q->set.parts ? -1 : (int)part;
}

/* What operators allow to a request. */
static void
note_limits(struct jet *q, struct json_object *config)
{
	uint64_t batch = json_u64(config, "max_batch"),
	    bytes = json_u64(config, "max_bytes"),
	    wait_ns = json_u64(config, "max_expires");

	q->batch_max = batch == 0 || batch > PULL_MAX ? PULL_MAX : batch;
	q->bytes_max = bytes == 0 ? UINT64_MAX : bytes;
	q->wait_ns = wait_ns == 0 || wait_ns > WAIT_NS ? WAIT_NS :
	    (int64_t)wait_ns;
}

static void
note_part(struct jet *q, const char *prefix, struct json_object *info,
    bool *seen)
{
	int part = part_named(q, prefix, json_text(info, "name"));
	struct json_object *config = json_object_object_get(info, "config");
	struct jet_part *p;

	if (part == -1)
		return;
	p = &q->parts[part];
	p->changed = !jet_consumer_serves(q, (unsigned int)part, config);
	if (p->changed)
		return;
	seen[part] = true;
	p->pending = json_u64(info, "num_pending");
	p->out = json_u64(info, "num_ack_pending");
	p->maybe = p->again = p->out > 0;
	p->none = false;
	p->counted = p->pending > 0 && !p->maybe;
	p->silent = p->silent && p->pending + p->out > 0;
	p->last = json_u64(json_object_object_get(info, "delivered"),
	    "stream_seq");
	/* A request that it does not know was lost. */
	if (json_u64(info, "num_waiting") == 0)
		atomic_store(&p->waits, false);
	note_limits(q, config);
}

struct looking {
	char prefix[JET_NAME_MAX];	/* of the names of the group's consumers */
	bool seen[JET_PARTS_MAX + 1];
	unsigned int parts[JET_PARTS_MAX + 1];	/* that were not in the list */
};

static int
ask_for_one(struct jet *q, void *arg, size_t i, const char *reply)
{
	const struct looking *l = arg;
	char subject[JET_SUBJECT_MAX];

	snprintf(subject, sizeof(subject), "$JS.API.CONSUMER.INFO.%s.%s%u",
	    q->stream, l->prefix, l->parts[i]);
	return line_send(q->line, subject, reply, NULL, "", 0);
}

static int
told_of_one(struct jet *q, void *arg, size_t i, struct line_msg *m)
{
	struct looking *l = arg;
	struct json_object *a;
	int rc = jet_answer(q, m, &a);

	(void)i;
	if (rc == 1) {
		note_part(q, l->prefix, a, l->seen);
		json_object_put(a);
	}
	return rc == -1 && errno == ENOENT ? 1 : rc;
}

/*
 * The list names as "missing" those that the server cannot ask now: while a
 * server is away we ask again.
 */
static int
told_of_list(struct jet *q, void *arg, size_t no, struct line_msg *m)
{
	struct looking *l = arg;
	struct json_object *a, *list;
	int rc = jet_answer(q, m, &a), part;

	(void)no;
	if (rc != 1)
		return rc;
	list = json_object_object_get(a, "consumers");
	for (size_t i = 0; i < json_length(list); i++)
		note_part(q, l->prefix, json_object_array_get_idx(list, i),
		    l->seen);
	list = json_object_object_get(a, "missing");
	for (size_t i = 0; i < json_length(list); i++) {
		part = part_named(q, l->prefix, json_object_get_string(
		    json_object_array_get_idx(list, i)));
		if (part != -1 && !l->seen[part])
			rc = 0;
	}
	json_object_put(a);
	return rc;
}

/*
 * All consumers of the group: how many are missing, or -1.  The list has no
 * more than 256, and on clusters its second page is not what the first one left
 * out: the rest are asked for one by one.
 */
static int
look(struct jet *q, uint32_t group)
{
	struct looking l = { .seen = { false } };
	char subject[JET_SUBJECT_MAX];
	struct jet_letter letter = { .subject = subject, .data = "" };
	struct jet_ask list = { .arg = &l, .cnt = 1, .letter = &letter,
	    .answer = told_of_list, .api = true };
	struct jet_ask ask = { .arg = &l, .send = ask_for_one,
	    .answer = told_of_one, .api = true };
	int missing = 0;

	if (q->parts == NULL &&
	    (q->parts = calloc(q->set.parts + 1, sizeof(*q->parts))) == NULL)
		return -1;
	q->parts_cnt = (unsigned int)q->set.parts + 1;
	if (jet_consumer(q, group, 0, l.prefix) == -1)
		return -1;
	*strrchr(l.prefix, '0') = '\0';
	q->group = group;
	snprintf(subject, sizeof(subject), "$JS.API.CONSUMER.LIST.%s",
	    q->stream);
	if (jet_ask(q, &list) == -1)
		return -1;
	for (unsigned int i = 0; i <= q->set.parts; i++)
		if (!l.seen[i])
			l.parts[ask.cnt++] = i;
	if (jet_ask(q, &ask) == -1)
		return -1;
	for (unsigned int i = 0; i <= q->set.parts; i++)
		missing += !l.seen[i];
	return missing;
}

/* With several groups the stream would drop what a changed one had. */
static int
replace(struct jet *q, uint32_t group)
{
	for (unsigned int i = 0; i <= q->set.parts; i++)
		if (q->parts[i].changed && q->set.groups_cnt == 1 &&
		    jet_drop_consumer(q, group, i) == -1)
			return -1;
	return jet_make_consumers(q);
}

/*
 * Is there a consumer that does not know the last message of the stream?  In a
 * cluster that may be so for a moment, or for ever when servers were paused.
 */
static int
behind(struct jet *q, unsigned int *part)
{
	const struct jet_part *p;
	struct jet_form f;
	uint64_t known = 0;
	char text[48];
	int rc;

	for (unsigned int i = 0; i <= q->set.parts; i++)
		known += q->parts[i].pending + q->parts[i].out;
	if (q->replicas < 2 || known >= q->messages)
		return 0;
	snprintf(text, sizeof(text), "{\"seq\":%" PRIu64 "}", q->last_seq);
	if ((rc = jet_get(q, q->stream, text, &f)) != 1)
		return rc;
	*part = jet_part_in(q, f.subject, NULL);
	p = &q->parts[*part];
	return p->pending + p->out == 0 && p->last < f.seq;
}

/* Wait for such a one; then it is made again, as it has given out nothing. */
static int
catch_up(struct jet *q, uint32_t group)
{
	bool looks = q->mode == QUEUE_READ || q->set.groups_cnt > 1;
	unsigned int part = 0;
	int missing = 0, rc;

	for (int n = 1; (rc = missing > 0 ? 1 : behind(q, &part)) == 1; n++) {
		if (n == (looks ? BEHIND_TIMES : 2 * BEHIND_TIMES))
			return queue_fail(ECONNRESET, "a server has not caught "
			    "up with the others; qpop repairs that");
		if (n == BEHIND_TIMES && jet_drop_consumer(q, group, part) == -1)
			return -1;
		if (!looks && (missing > 0 || n == BEHIND_TIMES) &&
		    jet_make_consumers(q) == -1 && errno != EPROTO)
			return -1;
		(void)line_wait(q->line, 1, -1, mono_after(BEHIND_NS));
		if ((missing = look(q, group)) == -1)
			return -1;
	}
	return rc;
}

/*
 * Consumers that are not there were removed, by somebody or by a repair that
 * was cut short: what they had is not counted, and that is not nothing.  Nor is
 * what one hides that somebody changed.  While version 2.9 removes one, it may
 * refuse to make it again, or remove the new one, too.
 */
int
jet_look_at_parts(struct jet *q, uint32_t group)
{
	int missing = look(q, group);

	if (missing > 0 && q->set.made == 0)
		return 0;		/* nothing can be stored yet */
	for (int n = 1; missing > 0 && q->mode != QUEUE_READ &&
	    n <= MAKE_TIMES; n++) {
		if (n > 1)
			(void)line_wait(q->line, 1, -1, mono_after(MAKE_NS));
		if (replace(q, group) == -1 &&
		    (errno != EPROTO || n == MAKE_TIMES))
			return -1;
		missing = look(q, group);
	}
	if (missing > 0)
		return queue_fail(EBADMSG, "a consumer of stream %s is missing "
		    "or was changed; run qctl repair", q->stream);
	return missing == -1 ? -1 : catch_up(q, group);
}

/* --- what they wait for in vain ------------------------------------------- */

/* How many messages without a key are stored; UINT64_MAX: too many to tell. */
static int
count_free(struct jet *q, uint64_t *cnt)
{
	char text[JET_SUBJECT_MAX + 24];
	struct json_object *a, *subjects;

	snprintf(text, sizeof(text), "{\"subjects_filter\":\"dsqueue.%s.free.>\"}",
	    q->name);
	if ((a = jet_api(q, "STREAM.INFO", q->stream, text)) == NULL)
		return -1;
	subjects = json_object_object_get(json_object_object_get(a, "state"),
	    "subjects");
	*cnt = 0;
	if (subjects != NULL) {
		json_object_object_foreach(subjects, name, value) {
			(void)name;
			*cnt += (uint64_t)json_object_get_int64(value);
		}
		if ((uint64_t)json_object_object_length(subjects) <
		    json_u64(a, "total"))
			*cnt = UINT64_MAX;
	}
	json_object_put(a);
	return 0;
}

/* How many of those that a consumer has given out are not there any more. */
static int
count_gone(struct jet *q, unsigned int part, uint64_t *gone)
{
	const struct jet_part *p = &q->parts[part];
	uint64_t all = p->pending + p->out, cnt;
	struct jet_form f;
	char text[48];
	int rc;

	*gone = 0;
	if (p->out == 0 || p->ours)
		return 0;
	if (part == 0) {
		if (count_free(q, &cnt) == -1)
			return -1;
		*gone = cnt >= all ? 0 : all - cnt < p->out ? all - cnt :
		    p->out;
		return 0;
	}
	snprintf(text, sizeof(text), "{\"seq\":%" PRIu64 "}", p->last);
	if ((rc = jet_get(q, q->stream, text, &f)) == -1)
		return -1;
	*gone = rc == 0;
	return 0;
}

int
jet_correct_parts(struct jet *q)
{
	struct { uint64_t pending, out, last, gone; }
	    was[JET_PARTS_MAX + 1] = { { 0 } };
	bool any = false, dropped = false;

	for (unsigned int i = 0; i <= q->set.parts; i++) {
		was[i].pending = q->parts[i].pending;
		was[i].out = q->parts[i].out;
		was[i].last = q->parts[i].last;
		if (count_gone(q, i, &was[i].gone) == -1)
			return -1;
		any |= was[i].gone > 0;
	}
	if (!any)
		return 0;
	if (jet_look_at_parts(q, q->group) == -1)
		return -1;
	for (unsigned int i = 0; i <= q->set.parts; i++) {
		struct jet_part *p = &q->parts[i];

		/* Else they were settled just then. */
		if (was[i].gone == 0 || was[i].pending != p->pending ||
		    was[i].out != p->out || was[i].last != p->last)
			continue;
		p->out -= was[i].gone;
		if (q->mode == QUEUE_READ || q->set.groups_cnt > 1)
			continue;
		if (jet_drop_consumer(q, q->group, i) == -1)
			return -1;
		dropped = true;
	}
	return !dropped ? 0 : jet_look_at_parts(q, q->group) == -1 ? -1 : 1;
}
