/*
 * backlog: what the consumers of a group have still to do, one for each
 * partition.
 */

#include "stream.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"

#define PULL_MAX	4096U		/* messages in one request */
#define WAIT_NS		(30 * NUM_NS_PER_S)	/* of a request that waits */
#define BETWEEN_NS	(50 * NUM_NS_PER_MS)	/* two looks at consumers that */
#define LOOKS_MAX	40			/* are not right yet */

struct looking {
	char prefix[JET_NAME_MAX + 16];	/* of the names of the group's consumers */
	bool seen[JET_PARTS_MAX + 1];
	struct jet_parts missing;
	const struct jet_work *work;	/* NULL: wait for every consumer */
	bool is_partial;
};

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
static uint64_t
allowed(struct json_object *config, const char *name, uint64_t ours)
{
	uint64_t limit = json_u64(config, name);

	return limit == 0 || limit > ours ? ours : limit;
}

static void
note_part(struct jet *q, struct looking *l, struct json_object *info)
{
	int part = part_named(q, l->prefix, json_text(info, "name"));
	struct json_object *config = json_get(info, "config");
	struct jet_part *p;

	if (part == -1)
		return;
	p = &q->parts[part];
	p->changed = !jet_consumer_serves(q, (unsigned int)part, config);
	p->halted = jet_consumer_halted((unsigned int)part, info);
	p->paused = json_u64(info, "paused") != 0;
	p->is_outdated = p->changed;
	l->seen[part] = true;
	p->pending = json_u64(info, "num_pending");
	p->out = json_u64(info, "num_ack_pending");
	p->last = json_u64(json_get(info, "delivered"), "stream_seq");
	p->floor = p->out == 0 ? p->last :
	    json_u64(json_get(info, "ack_floor"), "stream_seq");
	p->waiting = json_u64(info, "num_waiting");
	p->batch_max = allowed(config, "max_batch", PULL_MAX);
	p->bytes_max = allowed(config, "max_bytes", UINT64_MAX);
	p->wait_ns = (int64_t)allowed(config, "max_expires", WAIT_NS);
}

static int
ask_for_one(struct jet_ask *ask, const char *reply)
{
	const struct looking *l = ask->arg;
	char path[JET_SUBJECT_MAX];

	(void)jet_consumer(ask->q, ask->q->group, l->missing.part[ask->i], path);
	return jet_send_api(ask->q, "CONSUMER.INFO", path, "", reply);
}

/*
 * One consumer, or a list.  That names as "missing" those that the server cannot
 * ask now: while a server is away we ask again.
 */
static int
told(struct jet_ask *ask, struct line_msg *m)
{
	struct jet *q = ask->q;
	struct looking *l = ask->arg;
	struct json_object *list = json_get(q->answer, "consumers");

	(void)m;
	note_part(q, l, q->answer);
	for (size_t i = 0; i < json_length(list); i++)
		note_part(q, l, json_object_array_get_idx(list, i));
	list = json_get(q->answer, "missing");
	for (size_t i = 0; i < json_length(list); i++) {
		int part = part_named(q, l->prefix, json_object_get_string(
		    json_object_array_get_idx(list, i)));

		if (part == -1 || l->seen[part])
			continue;
		l->is_partial = l->work != NULL &&
		    l->work->exists(l->work->arg);
		return l->is_partial ? JET_DONE : JET_WAIT;
	}
	return JET_DONE;
}

static void
list_missing(const struct jet *q, struct looking *l)
{
	l->missing.cnt = 0;
	for (unsigned int i = 0; i <= q->set.parts; i++)
		if (!l->seen[i])
			l->missing.part[l->missing.cnt++] = i;
}

/*
 * All consumers of the group.  The list has no more than 256, and on clusters its
 * second page is not what the first one left out: the rest are asked one by one.
 */
static int
look(struct jet *q, uint32_t group, const struct jet_work *work,
    struct looking *l)
{
	char subject[JET_SUBJECT_MAX];
	struct jet_letter letter = { .subject = subject, .data = "" };
	struct jet_ask list = { .arg = l, .cnt = 1, .letter = &letter,
	    .answer = told, .api = true };
	struct jet_ask ask = { .arg = l, .send = ask_for_one,
	    .answer = told, .harmless = ENOENT, .api = true };

	if (q->parts == NULL &&
	    (q->parts = calloc(q->set.parts + 1, sizeof(*q->parts))) == NULL)
		return -1;
	q->parts_cnt = (unsigned int)q->set.parts + 1;
	q->group = group;
	*l = (struct looking){ .missing.group = group, .work = work };
	for (unsigned int i = 0; i <= q->set.parts; i++)
		q->parts[i].is_outdated = true;
	l->prefix[strlcpy(l->prefix, jet_consumer(q, group, 0, subject),
	    sizeof(l->prefix)) - 1] = '\0';
	snprintf(subject, sizeof(subject), "%s.CONSUMER.LIST.%s", q->api,
	    q->stream);
	if (jet_ask(q, &list) == -1)
		return -1;
	if (l->is_partial)
		return 0;
	list_missing(q, l);
	ask.cnt = l->missing.cnt;
	if (jet_ask(q, &ask) == -1)
		return -1;
	list_missing(q, l);
	return 0;
}

/* How many consumers are missing or hide messages, or -1; corrects them. */
static int
mend(struct jet *q, struct looking *l, bool may)
{
	int cnt = (int)l->missing.cnt;

	for (unsigned int i = 0; i <= q->set.parts; i++) {
		cnt += q->parts[i].changed;
		if (may && q->parts[i].changed &&
		    jet_replace_consumer(q, i, 0) == -1)
			return -1;
	}
	return may && jet_make_consumers(q, &l->missing) == -1 &&
	    errno != EPROTO ? -1 : cnt;
}

uint64_t
jet_known(const struct jet *q)
{
	uint64_t cnt = 0;

	for (unsigned int i = 0; i <= q->set.parts; i++)
		cnt += q->parts[i].pending + q->parts[i].out;
	return cnt;
}

bool
jet_is_stray(const struct jet *q, const char *subject)
{
	char plain[JET_SUBJECT_MAX];
	int len = snprintf(plain, sizeof(plain), "dsqueue.%s.free.", q->name);

	return jet_part_in(q, subject, NULL) == 0 &&
	    strncmp(subject, plain, (size_t)len) != 0;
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
	int rc;

	if (q->replicas < 2 || jet_known(q) >= q->messages)
		return 0;
	if ((rc = jet_get(q, q->last_seq, "", &f)) != 1)
		return rc;
	*part = jet_part_in(q, f.subject, NULL);
	p = &q->parts[*part];
	return p->pending + p->out == 0 && p->last < f.seq &&
	    !jet_is_stray(q, f.subject);
}

/* Look until the consumers can be trusted: too low a count would be a lie. */
int
jet_look_for_work(struct jet *q, uint32_t group, const struct jet_work *work)
{
	bool may = q->mode != QUEUE_READ;
	struct looking l;
	unsigned int part = 0;
	int wrong, rc;

	for (int n = 1; look(q, group, work, &l) == 0; n++) {
		if (l.is_partial)
			return 1;
		if (q->set.made == 0)
			return 0;	/* nothing can be stored yet */
		if ((wrong = mend(q, &l, may)) == -1)
			return -1;
		if (wrong > 0 && (!may || n == LOOKS_MAX))
			return jet_read(q) == -1 ? -1 :	/* was it removed? */
			    queue_fail(EBADMSG, "a consumer of stream %s is "
			    "missing or was changed; %s", q->stream, may ?
			    "it cannot be corrected now" : "run qctl repair");
		if (wrong == 0 && (rc = behind(q, &part)) != 1)
			return rc;
		if (n == LOOKS_MAX)
			return queue_fail(ECONNRESET, "a server has not caught "
			    "up with the others; qpop repairs that");
		if (wrong == 0 && may && n == LOOKS_MAX / 2 &&
		    jet_replace_consumer(q, part, 0) == -1)
			return -1;
		jet_sleep(q, BETWEEN_NS);
	}
	return -1;
}

int
jet_look_at_parts(struct jet *q, uint32_t group)
{
	return jet_look_for_work(q, group, NULL);
}

/* --- where the stream and its consumers disagree -------------------------- */

static int
report_stray(void *arg, const char *subject)
{
	struct jet *q = arg;

	if (jet_is_stray(q, subject))
		jet_warn(q, JET_WARN_STRAY, "no consumer reads the messages on subject "
		    "%s; qctl repair makes them dead letters", subject);
	return 0;
}

int
jet_correct_parts(struct jet *q)
{
	uint64_t last_seq = q->last_seq;
	int replaced = 0, rc;

	/* The list of subjects is dear: not if messages merely came or went. */
	if (jet_known(q) < q->messages && q->set.groups_cnt == 1 &&
	    (q->warned & JET_WARN_STRAY) == 0 && (jet_read(q) == -1 ||
	    (jet_known(q) + (q->last_seq - last_seq) < q->messages &&
	    jet_subjects(q, q->stream, ">", report_stray, q) == -1)))
		return -1;
	for (unsigned int i = 0; i <= q->set.parts; i++) {
		struct jet_part *p = &q->parts[i];

		rc = p->out == 0 ? 1 : jet_stores_delivered(q, i);
		if (rc == 1)
			continue;
		if (rc == -1 || (q->mode != QUEUE_READ &&
		    (rc = jet_replace_consumer(q, i, 0)) == -1))
			return -1;
		replaced |= rc;
		p->out = 0;
	}
	return replaced && jet_look_at_parts(q, q->group) == -1 ? -1 : replaced;
}

bool
jet_may_overtake(const struct jet *q, unsigned int part)
{
	return q->version <= 10 && q->replicas > 1 && q->set.groups_cnt == 1 &&
	    part > 0;
}

int
jet_overtook(struct jet *q, const struct jet_reply *r, uint64_t finished)
{
	int64_t nap_ns = NUM_NS_PER_MS;
	struct mono end;
	int rc;

	/* An acknowledged message takes a moment to leave the stream. */
	end = mono_after(LOOKS_MAX * BETWEEN_NS + LOOKS_MAX * q->calls.trip_ns);
	while ((rc = jet_stores(q, r->part, finished + 1, r->seq - 1)) == 1 &&
	    !mono_passed(end)) {
		jet_sleep(q, nap_ns);
		nap_ns += nap_ns < BETWEEN_NS ? nap_ns : 0;
	}
	if (rc != 1)
		return rc;
	if (jet_look_at_parts(q, q->group) == -1)
		return -1;
	/* Another worker may have replaced it already. */
	if (q->parts[r->part].last >= r->seq)
		rc = jet_replace_consumer(q, r->part, 1);
	return rc == -1 ? -1 : 1;
}
