/* inspect: how much there is, and what; nothing is changed by it. */

#include "verbs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- numbers ------------------------------------------------------------- */

/*
 * What the consumers of a group have still to do.  The stream itself may hold
 * more: after a crash some servers forget to remove what was acknowledged.
 */
static int
count_group(struct jet *q, uint32_t group, struct queue_group_stats *g)
{
	*g = (struct queue_group_stats){ .group = group };
	if (jet_look_at_parts(q, group) == -1)
		return -1;
	if (jet_known(q) != q->messages && jet_correct_parts(q) == -1)
		return -1;
	for (unsigned int i = 0; i <= q->set.parts; i++) {
		g->ready += q->parts[i].pending;
		g->in_flight += q->parts[i].out;
	}
	g->depth = g->ready + g->in_flight;
	(void)strlcpy(g->name, q->set.groups[group - 1], sizeof(g->name));
	return 0;
}

int
jet_depth(struct queue *queue, uint32_t group, uint64_t *depth)
{
	struct jet *q = jet_of(queue);
	struct queue_group_stats s;

	if (taker_has_thread(q->taker)) {
		*depth = taker_depth(q->taker);
		return 0;
	}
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

static int
add_group(struct jet *q, uint32_t number, struct queue_stats *stats)
{
	struct queue_group_stats *group = &stats->groups[number - 1];
	uint64_t aside_bytes;

	if (count_group(q, number, group) == -1)
		return -1;
	if (jet_find_oldest(q, &group->oldest_ns) == -1)
		return -1;
	/* Until the queue is made, it may have no stream aside. */
	if (q->set.made == 0)
		return 0;
	if (jet_count_dead(q, number, &group->dead, &aside_bytes) == -1)
		return -1;
	stats->dead += group->dead;
	stats->disk_bytes = stats->live_bytes + aside_bytes;
	return 0;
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
	    .fs = q->fs, .remote = true, .durable = q->replicas >= 3 &&
	    (q->set.groups_cnt == 1 || q->version > 9) };
	st->groups = calloc(q->set.groups_cnt, sizeof(*st->groups));
	if (st->groups == NULL)
		return -1;
	st->groups_cnt = q->set.groups_cnt;
	for (uint32_t g = 1; g <= q->set.groups_cnt; g++) {
		if (add_group(q, g, st) == -1) {
			free(st->groups);
			st->groups = NULL;
			return -1;
		}
	}
	return 0;
}

/* --- all of them --------------------------------------------------------- */

struct jet_browser {			/* walks of all groups may alternate */
	struct {
		uint64_t last, floor;	/* as in struct jet_part */
	} parts[JET_GROUPS_MAX][JET_PARTS_MAX + 1];
};

/* Note how far the group has come, and which dead letters it has. */
static int
begin_walk(struct jet *q, uint32_t group)
{
	uint64_t first = 0;

	if (q->browser == NULL)
		q->browser = calloc(1, sizeof(*q->browser));
	if (q->browser == NULL || jet_look_at_parts(q, group) == -1)
		return -1;
	for (unsigned int i = 0; i <= q->set.parts; i++) {
		q->browser->parts[group - 1][i].last = q->parts[i].last;
		q->browser->parts[group - 1][i].floor = q->parts[i].floor;
	}
	/* The messages can be read even if the dead letters are missing. */
	if (jet_first_dead(q, group, &first) == -1 && errno != EBADMSG)
		return -1;
	return 0;
}

/* A finished message stays until the other groups have finished it. */
static enum queue_state
judge_state(const struct jet *q, uint32_t group, const struct jet_form *f)
{
	unsigned int part = jet_part_in(q, f->subject, NULL);

	if (q->set.groups_cnt > 1 &&
	    f->seq <= q->browser->parts[group - 1][part].floor)
		return QUEUE_FINISHED;
	if (f->seq <= q->browser->parts[group - 1][part].last)
		return QUEUE_IN_FLIGHT;
	return QUEUE_READY;
}

/* 1: a dead letter after pos comes before f, the next message or NULL. */
static int
dead_comes_first(struct jet *q, uint32_t group, uint64_t pos,
    const struct jet_form *f, uint64_t *seq)
{
	int rc;

	*seq = pos + 1;
	rc = jet_first_dead(q, group, seq);
	if (rc == -1 && errno == EBADMSG)
		return 0;
	if (rc != 1 || f == NULL)
		return rc;
	/* After a crash a new message may have the number of a dead letter. */
	if (*seq == f->seq)
		return judge_state(q, group, f) != QUEUE_READY;
	return *seq < f->seq;
}

int
jet_browse(struct queue *queue, uint32_t group, uint64_t *pos,
    struct queue_message *m, enum queue_state *state)
{
	struct jet *q = jet_of(queue);
	struct queue_dead letter;
	struct jet_form f;
	uint64_t seq;
	int stored, dead;

	if (*pos == 0 && begin_walk(q, group) == -1)
		return -1;
	for (;;) {
		stored = jet_get(q, *pos + 1, ">", &f);
		if (stored == -1)
			return -1;
		dead = dead_comes_first(q, group, *pos, stored ? &f : NULL,
		    &seq);
		if (dead != 1)
			break;
		*pos = seq;
		dead = jet_read_dead(q, group, seq, &f, &letter);
		if (dead != 0)		/* else it was removed meanwhile */
			break;
	}
	if (dead == 1) {
		*m = letter.m;
		m->attempt = (uint32_t)letter.tries;
		*state = QUEUE_DEAD;
	}
	if (dead != 0 || stored == 0)
		return dead;
	*pos = f.seq;
	jet_form_in(q, &f, m);
	*state = judge_state(q, group, &f);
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
	if (pos > 0 && begin_walk(jet_of(queue), group) == -1)
		return -1;
	rc = jet_browse(queue, group, &pos, m, state);
	return rc == 1 && m->seq != seq ? 0 : rc;
}
