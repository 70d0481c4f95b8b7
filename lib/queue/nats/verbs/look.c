/* look: how much there is, and what; nothing is changed by it. */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/num.h"

/* --- numbers ------------------------------------------------------------- */

/*
 * What the consumers of a group have still to do.  The stream itself may hold
 * more: after a crash some servers forget to remove what was acknowledged.
 */
static int
count_group(struct jet *q, uint32_t group, struct queue_group_stats *g)
{
	bool correct = false;

	*g = (struct queue_group_stats){ .group = group };
	if (jet_look_at_parts(q, group) == -1)
		return -1;
	do {
		if (correct && jet_correct_parts(q) == -1)
			return -1;
		g->ready = g->in_flight = 0;
		for (unsigned int i = 0; i <= q->set.parts; i++) {
			g->ready += q->parts[i].pending;
			g->in_flight += q->parts[i].out;
		}
		g->depth = g->ready + g->in_flight;
		correct = !correct;
	} while (correct && g->in_flight > 0 && g->depth != q->messages);
	return 0;
}

int
jet_depth(struct queue *queue, uint32_t group, uint64_t *depth)
{
	struct jet *q = jet_of(queue);
	struct queue_group_stats s;

	*depth = 0;
	if (jet_read(q) == -1)
		return -1;
	for (uint32_t g = 1; g <= q->set.groups_cnt; g++) {
		if (group != 0 && group != g)
			continue;
		if (count_group(q, g, &s) == -1)
			return -1;
		*depth += s.depth;
	}
	/* Of several groups: what some of them has still to do. */
	if (group == 0 && q->set.groups_cnt > 1 && *depth > q->messages)
		*depth = q->messages;
	return 0;
}

struct json_object *
jet_read_aside(struct jet *q, const char *filter, uint64_t offset)
{
	struct json_object *a;
	char text[JET_SUBJECT_MAX + 64];
	uint64_t replicas;

	snprintf(text, sizeof(text), "{\"subjects_filter\":\"%s\",\"offset\":"
	    "%" PRIu64 "}", filter, offset);
	if ((a = jet_api(q, "STREAM.INFO", q->aside, text)) == NULL) {
		if (errno == ENOENT)
			(void)queue_fail(EBADMSG, "stream %s is missing; run "
			    "qctl repair", q->aside);
		return NULL;
	}
	replicas = json_u64(json_object_object_get(a, "config"),
	    "num_replicas");
	if (replicas < q->replicas && q->warn != NULL) {
		snprintf(text, sizeof(text), "dead letters have %" PRIu64
		    " replicas, messages %u; run qctl set replicas=%u",
		    replicas, q->replicas, q->replicas);
		q->warn(q->warn_arg, text, 0);
		q->warn = NULL;
	}
	return a;
}

int
jet_count_aside(struct jet *q, const char *filter, bool messages,
    uint64_t *cnt)
{
	struct json_object *a, *subjects;

	*cnt = 0;
	if (q->set.made == 0)
		return 0;		/* nobody can have died yet */
	/* Far behind the last one: only how many there are. */
	a = jet_read_aside(q, filter, messages ? 0 : 1000000000);
	if (a == NULL)
		return -1;
	*cnt = json_u64(a, "total");
	if (messages) {
		subjects = json_object_object_get(json_object_object_get(a,
		    "state"), "subjects");
		*cnt = json_u64(subjects, filter);
	}
	json_object_put(a);
	return 0;
}

static int
group_stats(struct jet *q, uint32_t group, struct queue_group_stats *g)
{
	char filter[JET_SUBJECT_MAX];

	if (count_group(q, group, g) == -1)
		return -1;
	g->oldest_ns = g->depth == 0 ? 0 : q->first_ns;
	snprintf(g->name, sizeof(g->name), "%s", q->set.groups[group - 1]);
	snprintf(filter, sizeof(filter), "dsqaside.%s.dead.%u.>", q->name,
	    group);
	return jet_count_aside(q, filter, false, &g->dead);
}

int
jet_stats(struct queue *queue, struct queue_stats *st)
{
	struct jet *q = jet_of(queue);
	uint64_t depth;

	if (jet_depth(queue, 0, &depth) == -1)
		return -1;
	snprintf(q->fs, sizeof(q->fs), "nats-%s-%u",
	    json_text(q->config, "storage"), q->replicas);
	*st = (struct queue_stats){ .depth = depth, .pushed = q->last_seq,
	    .finished = q->last_seq - depth, .live_bytes = q->bytes,
	    .disk_bytes = q->bytes, .oldest_ns = depth == 0 ? 0 : q->first_ns,
	    .fs = q->fs,
	    /* Version 2.9, which has no compression, loses messages of groups. */
	    .durable = q->replicas >= 3 && (q->set.groups_cnt == 1 ||
	    *json_text(q->config, "compression") != '\0') };
	st->groups = calloc(q->set.groups_cnt, sizeof(*st->groups));
	if (st->groups == NULL)
		return -1;
	st->groups_cnt = q->set.groups_cnt;
	for (uint32_t g = 1; g <= q->set.groups_cnt; g++) {
		if (group_stats(q, g, &st->groups[g - 1]) == -1) {
			free(st->groups);
			st->groups = NULL;
			return -1;
		}
		st->dead += st->groups[g - 1].dead;
	}
	return 0;
}

/* --- all of them --------------------------------------------------------- */

int
jet_browse(struct queue *queue, uint32_t group, uint64_t *pos,
    struct queue_message *m, enum queue_state *state)
{
	struct jet *q = jet_of(queue);
	struct jet_form f;
	char text[JET_SUBJECT_MAX];
	int rc;

	if (*pos == 0 && jet_look_at_parts(q, group) == -1)
		return -1;
	snprintf(text, sizeof(text), "{\"seq\":%" PRIu64 ",\"next_by_subj\":"
	    "\"dsqueue.%s.>\"}", *pos + 1, q->name);
	if ((rc = jet_get(q, q->stream, text, &f)) != 1)
		return rc;
	*pos = f.seq;
	if (jet_form_in(q, &f, m) == -1)
		return -1;
	/* Given out, and still there: with a consumer, or to be tried again. */
	*state = f.seq <= q->parts[m->key == NULL ? 0 :
	    jet_part_of(q, m->key, m->key_len)].last ? QUEUE_IN_FLIGHT :
	    QUEUE_READY;
	return 1;
}

int
jet_find(struct queue *queue, uint32_t group, uint64_t seq,
    struct queue_message *m, enum queue_state *state)
{
	uint64_t pos = seq - 1;
	int rc;

	if (seq == 0)			/* numbers begin with 1 */
		return 0;
	if (pos > 0 && jet_look_at_parts(jet_of(queue), group) == -1)
		return -1;
	rc = jet_browse(queue, group, &pos, m, state);
	return rc == 1 && m->seq != seq ? 0 : rc;
}
