/* look: how much there is, and what; nothing is changed by it. */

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
	g->oldest_ns = g->depth == 0 ? 0 : q->first_ns;
	(void)strlcpy(g->name, q->set.groups[group - 1], sizeof(g->name));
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
		/* Until the queue is made, no message can have died. */
		if (count_group(q, g, &st->groups[g - 1]) == -1 || (q->set.made != 0 &&
		    jet_count_dead(q, g, &st->groups[g - 1].dead) == -1)) {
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
	const struct jet_part *p;
	struct jet_form f;
	int rc;

	if (*pos == 0 && jet_look_at_parts(q, group) == -1)
		return -1;
	if ((rc = jet_get(q, *pos + 1, ">", &f)) != 1)
		return rc;
	*pos = f.seq;
	jet_form_in(q, &f, m);
	/* A finished message stays until the other groups have finished it. */
	p = &q->parts[jet_part_in(q, f.subject, NULL)];
	*state = q->set.groups_cnt > 1 && f.seq <= p->floor ? QUEUE_FINISHED :
	    f.seq <= p->last ? QUEUE_IN_FLIGHT : QUEUE_READY;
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
