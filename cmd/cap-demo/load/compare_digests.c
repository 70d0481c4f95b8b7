/*
 * compare_digests: ask the replicas for their state, to see when they are
 * equal.
 */

#include "inside.h"

/* The id of a status request is this bit, plus the time when it was sent. */
#define STATUS_ID	(UINT64_C(1) << 63)

bool
is_timing_convergence(const struct run *run)
{
	return run->recording.healed_ns != -1 && !run->digests.watch_ended;
}

bool
digests_all_received(const struct run *run)
{
	return (unsigned int)__builtin_popcount(run->digests.answered) >=
	    run->recording.facts.nodes_cnt;
}

/* Replicas reconcile all the time, and count the bytes since they started. */
uint64_t
digests_sum_sync_bytes(const struct run *run)
{
	uint64_t sum = 0;

	for (unsigned int i = 1; i <= run->recording.facts.nodes_cnt; i++)
		sum += run->digests.infos[i].sync_bytes;
	return sum;
}

void
digests_request(struct run *run, int64_t now)
{
	struct regwire_msg msg = { .type = REGWIRE_STATUS };

	run->digests.asked_at = now;
	run->digests.answered = 0;
	msg.id = STATUS_ID | (uint64_t)now;
	for (unsigned int i = 1; i <= run->recording.facts.nodes_cnt; i++) {
		if (run->net.conns[i].fd == -1)
			net_connect_node(&run->net, i);
		conn_queue_message(&run->net.conns[i], &msg);
	}
}

void
digests_on_reply(struct run *run, const struct regwire_msg *msg)
{
	bool equal = true;

	if (msg->from == 0 || msg->from > run->recording.facts.nodes_cnt)
		return;
	run->digests.infos[msg->from] = msg->info;
	if (msg->id != (STATUS_ID | (uint64_t)run->digests.asked_at))
		return;
	run->digests.answered |= 1U << msg->from;
	if (!digests_all_received(run))
		return;
	for (unsigned int i = 2; i <= run->recording.facts.nodes_cnt; i++)
		if (run->digests.infos[i].digest !=
		    run->digests.infos[1].digest)
			equal = false;
	run->recording.nodes_agree = equal;
	if (!is_timing_convergence(run))
		return;
	run->recording.sync_bytes = digests_sum_sync_bytes(run) -
	    run->digests.synced_before;
	run->digests.watch_ended = equal;
	/* New writes can keep replicas apart for as long as the load lasts. */
	if (equal && !run->digests.writes_resumed)
		run->recording.converged_ns = load_now_ns(run) -
		    run->recording.healed_ns;
}
