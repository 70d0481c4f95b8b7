/* inspect: count and list the messages of a queue, without taking them. */

#include "verbs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- counting ------------------------------------------------------------- */

/*
 * Count the messages that a group has not finished.  The stream may hold more:
 * after a crash, some servers fail to remove acknowledged messages.
 */
static int
count_group_messages(struct jet *q, uint32_t group,
    struct queue_group_stats *stats)
{
	*stats = (struct queue_group_stats){ .group = group };
	if (jet_fetch_backlogs(q, group) == -1)
		return -1;
	if (jet_sum_backlogs(q) != q->messages &&
	    jet_correct_in_flight_counts(q) == -1)
		return -1;
	for (unsigned int i = 0; i <= q->settings.partitions; i++) {
		stats->ready += q->backlogs[i].pending;
		stats->in_flight += q->backlogs[i].in_flight;
	}
	stats->depth = stats->ready + stats->in_flight;
	(void)strlcpy(stats->name, q->settings.groups[group - 1],
	    sizeof(stats->name));
	return 0;
}

int
jet_depth(struct queue *queue, uint32_t group, uint64_t *depth)
{
	struct jet *q = jet_from_queue(queue);
	struct queue_group_stats stats;

	if (taker_has_thread(q->taker)) {
		*depth = taker_get_depth(q->taker);
		return 0;
	}
	*depth = 0;
	if (jet_fetch_state(q) == -1)
		return -1;
	for (uint32_t number = 1; number <= q->settings.groups_cnt; number++) {
		if (group != 0 && group != number)
			continue;
		if (count_group_messages(q, number, &stats) == -1)
			return -1;
		*depth += stats.depth;
	}
	/* The sum counts a message once for each group, so limit it. */
	if (group == 0 && q->settings.groups_cnt > 1 && *depth > q->messages)
		*depth = q->messages;
	return 0;
}

static int
add_group_stats(struct jet *q, uint32_t number, struct queue_stats *stats)
{
	struct queue_group_stats *group = &stats->groups[number - 1];
	uint64_t side_bytes;

	if (count_group_messages(q, number, group) == -1)
		return -1;
	if (jet_find_oldest(q, &group->oldest_ns) == -1)
		return -1;
	/* A half-created queue may have no side stream. */
	if (q->settings.is_created == 0)
		return 0;
	if (jet_count_dead_letters(q, number, &group->dead, &side_bytes) == -1)
		return -1;
	stats->dead += group->dead;
	stats->disk_bytes = stats->live_bytes + side_bytes;
	return 0;
}

int
jet_stats(struct queue *queue, struct queue_stats *stats)
{
	struct jet *q = jet_from_queue(queue);
	uint64_t depth;

	if (jet_depth(queue, 0, &depth) == -1)
		return -1;
	snprintf(q->storage_name, sizeof(q->storage_name), "nats-%s-%u",
	    json_get_text(q->config, "storage"), q->replicas);
	*stats = (struct queue_stats){ .depth = depth, .pushed = q->last_seq,
	    .finished = q->last_seq - depth, .live_bytes = q->bytes,
	    .disk_bytes = q->bytes, .oldest_ns = depth == 0 ? 0 : q->first_ns,
	    .fs = q->storage_name, .remote = true,
	    .durable = q->replicas >= 3 &&
	    (q->settings.groups_cnt == 1 || q->version > SERVER_2_9) };
	stats->groups = calloc(q->settings.groups_cnt, sizeof(*stats->groups));
	if (stats->groups == NULL)
		return -1;
	stats->groups_cnt = q->settings.groups_cnt;
	for (uint32_t group = 1; group <= q->settings.groups_cnt; group++) {
		if (add_group_stats(q, group, stats) == -1) {
			free(stats->groups);
			stats->groups = NULL;
			return -1;
		}
	}
	return 0;
}

/* --- listing -------------------------------------------------------------- */

/* Each group's position when its listing began.  Listings may alternate. */
struct jet_browser {
	struct {
		/*
		 * These copy last_delivered and ack_floor of struct
		 * jet_backlog.
		 */
		uint64_t last, floor;
	} parts[JET_GROUPS_MAX][JET_PARTS_MAX + 1];
};

/* Record the positions of the group's consumers, and list its dead letters. */
static int
snapshot_consumer_positions(struct jet *q, uint32_t group)
{
	uint64_t first = 0;

	if (q->browser == NULL)
		q->browser = calloc(1, sizeof(*q->browser));
	if (q->browser == NULL || jet_fetch_backlogs(q, group) == -1)
		return -1;
	for (unsigned int i = 0; i <= q->settings.partitions; i++) {
		q->browser->parts[group - 1][i].last =
		    q->backlogs[i].last_delivered;
		q->browser->parts[group - 1][i].floor =
		    q->backlogs[i].ack_floor;
	}
	/* The messages can be read even if the dead letters are missing. */
	if (jet_find_next_dead_seq(q, group, &first) == -1 && errno != EBADMSG)
		return -1;
	return 0;
}

/* A finished message stays until the other groups have finished it. */
static enum queue_state
infer_message_state(const struct jet *q, uint32_t group,
    const struct jet_raw_message *raw)
{
	unsigned int part = jet_parse_partition(q, raw->subject, NULL);

	if (q->settings.groups_cnt > 1 &&
	    raw->seq <= q->browser->parts[group - 1][part].floor)
		return QUEUE_FINISHED;
	if (raw->seq <= q->browser->parts[group - 1][part].last)
		return QUEUE_IN_FLIGHT;
	return QUEUE_READY;
}

/*
 * Return 1 and set *seq if a dead letter after pos precedes raw, which is the
 * next stored message or NULL.  Return 0 if none does, and -1 on error.
 */
static int
is_dead_letter_next(struct jet *q, uint32_t group, uint64_t pos,
    const struct jet_raw_message *raw, uint64_t *seq)
{
	int rc;

	*seq = pos + 1;
	rc = jet_find_next_dead_seq(q, group, seq);
	if (rc == -1 && errno == EBADMSG)
		return 0;
	if (rc != 1 || raw == NULL)
		return rc;
	/* After a crash a new message may have the number of a dead letter. */
	if (*seq == raw->seq)
		return infer_message_state(q, group, raw) != QUEUE_READY;
	return *seq < raw->seq;
}

int
jet_browse(struct queue *queue, uint32_t group, uint64_t *pos,
    struct queue_message *message, enum queue_state *state)
{
	struct jet *q = jet_from_queue(queue);
	struct queue_dead letter;
	struct jet_raw_message raw;
	uint64_t seq;
	int stored, dead;

	if (*pos == 0 && snapshot_consumer_positions(q, group) == -1)
		return -1;
	for (;;) {
		stored = jet_fetch_message(q, *pos + 1, ">", &raw);
		if (stored == -1)
			return -1;
		dead = is_dead_letter_next(q, group, *pos, stored ? &raw : NULL,
		    &seq);
		if (dead != 1)
			break;
		*pos = seq;
		dead = jet_read_dead_letter(q, group, seq, &raw, &letter);
		/* Skip a dead letter that was removed meanwhile. */
		if (dead != 0)
			break;
	}
	if (dead == 1) {
		*message = letter.m;
		message->attempt = (uint32_t)letter.tries;
		*state = QUEUE_DEAD;
	}
	if (dead != 0 || stored == 0)
		return dead;
	*pos = raw.seq;
	jet_decode_message(q, &raw, message);
	*state = infer_message_state(q, group, &raw);
	return 1;
}

int
jet_find(struct queue *queue, uint32_t group, uint64_t seq,
    struct queue_message *message, enum queue_state *state)
{
	uint64_t pos = seq - 1;
	int rc;

	if (seq == 0)			/* Message numbers begin with 1. */
		return 0;
	if (pos > 0 &&
	    snapshot_consumer_positions(jet_from_queue(queue), group) == -1)
		return -1;
	rc = jet_browse(queue, group, &pos, message, state);
	return rc == 1 && message->seq != seq ? 0 : rc;
}
