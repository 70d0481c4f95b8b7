/*
 * oldest_message: find the age of a group's oldest messages, for qdepth.
 *
 * The server reports only the time of a stream's first message.  So we read the
 * first message of interest in each partition, all in one round trip.
 */

#include "verbs.h"

struct age_search {
	bool only_ready;	/* Leave out the messages in flight. */
	int64_t oldest_ns;	/* This is 0 until a message is found. */
};

static int
request_oldest_of_partition(struct jet_call *call, const char *reply)
{
	const struct age_search *search = call->arg;
	unsigned int number = (unsigned int)call->index;
	const struct jet_backlog *backlog = &call->q->backlogs[number];

	if (!search->only_ready && backlog->in_flight > 0)
		return jet_request_first_message(call->q, number,
		    backlog->ack_floor + 1, reply);
	if (backlog->pending > 0)
		return jet_request_first_message(call->q, number,
		    backlog->last_delivered + 1, reply);
	return JET_SKIP;
}

static int
keep_oldest_time(struct jet_call *call, struct received *answer)
{
	struct age_search *search = call->arg;
	struct json_object *message =
	    json_get_member(call->q->answer, "message");
	int64_t stored_ns = jet_parse_time(json_get_text(message, "time"));

	(void)answer;
	if (search->oldest_ns == 0 || stored_ns < search->oldest_ns)
		search->oldest_ns = stored_ns;
	return JET_DONE;
}

static int
find_oldest_in_partitions(struct jet *q, bool only_ready, int64_t *oldest_ns)
{
	struct age_search search = { .only_ready = only_ready };
	struct jet_call call = { .arg = &search, .cnt = q->backlogs_cnt,
	    .send = request_oldest_of_partition, .on_answer = keep_oldest_time,
	    .is_api = true, .harmless_errno = ENOMSG };

	if (jet_call_run(q, &call) == -1)
		return -1;
	*oldest_ns = search.oldest_ns;
	return 0;
}

int
jet_find_oldest(struct jet *q, int64_t *oldest_ns)
{
	/* A stream keeps a message until its slowest group has finished it. */
	if (q->settings.groups_cnt > 1)
		return find_oldest_in_partitions(q, false, oldest_ns);
	*oldest_ns = jet_sum_backlogs(q) == 0 ? 0 : q->first_ns;
	return 0;
}

int
jet_add_slow_stats(struct queue *queue, struct queue_stats *stats)
{
	struct jet *q = jet_from_queue(queue);

	for (size_t i = 0; i < stats->groups_cnt; i++) {
		struct queue_group_stats *group = &stats->groups[i];

		/*
		 * The backlogs of the group that was surveyed last are cached.
		 */
		if (q->group != group->group &&
		    jet_fetch_backlogs(q, group->group) == -1)
			return -1;
		if (find_oldest_in_partitions(q, true,
		    &group->ready_since_ns) == -1)
			return -1;
		group->ready_since_known = true;
	}
	return 0;
}
