/*
 * age: the oldest messages of a group.
 *
 * The server reports only the time of a stream's first message.  So we read the
 * first message of interest in each partition, all in one round trip.
 */

#include "verbs.h"

struct age_search {
	bool only_ready;		/* Leave out the messages in flight. */
	int64_t oldest_ns;		/* This is 0 until one is found. */
};

static int
ask_for_first(struct jet_ask *ask, const char *reply)
{
	const struct age_search *search = ask->arg;
	unsigned int number = (unsigned int)ask->i;
	const struct jet_part *part = &ask->q->parts[number];

	if (!search->only_ready && part->out > 0)
		return jet_send_first(ask->q, number, part->floor + 1, reply);
	if (part->pending > 0)
		return jet_send_first(ask->q, number, part->last + 1, reply);
	return JET_SKIP;
}

static int
keep_oldest(struct jet_ask *ask, struct line_msg *answer)
{
	struct age_search *search = ask->arg;
	struct json_object *message = json_get(ask->q->answer, "message");
	int64_t stored_ns = jet_parse_time(json_text(message, "time"));

	(void)answer;
	if (search->oldest_ns == 0 || stored_ns < search->oldest_ns)
		search->oldest_ns = stored_ns;
	return JET_DONE;
}

static int
search_partitions(struct jet *q, bool only_ready, int64_t *oldest_ns)
{
	struct age_search search = { .only_ready = only_ready };
	struct jet_ask ask = { .arg = &search, .cnt = q->parts_cnt,
	    .send = ask_for_first, .answer = keep_oldest, .api = true,
	    .harmless = ENOMSG };

	if (jet_ask(q, &ask) == -1)
		return -1;
	*oldest_ns = search.oldest_ns;
	return 0;
}

int
jet_find_oldest(struct jet *q, int64_t *oldest_ns)
{
	/* A stream keeps a message until its slowest group has finished it. */
	if (q->set.groups_cnt > 1)
		return search_partitions(q, false, oldest_ns);
	*oldest_ns = jet_known(q) == 0 ? 0 : q->first_ns;
	return 0;
}

int
jet_complete_stats(struct queue *queue, struct queue_stats *stats)
{
	struct jet *q = jet_of(queue);

	for (size_t i = 0; i < stats->groups_cnt; i++) {
		struct queue_group_stats *group = &stats->groups[i];

		/* We still know the partitions of the group counted last. */
		if (q->group != group->group &&
		    jet_look_at_parts(q, group->group) == -1)
			return -1;
		if (search_partitions(q, true, &group->ready_since_ns) == -1)
			return -1;
		group->ready_since_known = true;
	}
	return 0;
}
