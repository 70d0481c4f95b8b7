/*
 * inflight: the entries that are on their way to a follower.
 *
 * If a follower misses one tick, libraft sends it all unacknowledged entries
 * with every heartbeat.  On a narrow link the copies pile up faster than they
 * leave.  But a connection keeps its order, so it is enough to send a heartbeat
 * that follows the last entry sent.  The follower rejects that heartbeat only
 * if entries were lost, and only then are they sent again.
 *
 * libraft also counts entries as sent that the queue had no room for.  The
 * follower could not use those behind such a gap, so they stay here as well,
 * until its rejection sets libraft back.
 */

#include <sys/param.h>

#include "inside.h"

static bool
continues_flight(const struct flight *flight,
    const struct raft_append_entries *message)
{
	return message->term == flight->term &&
	    message->prev_log_index >= flight->before;
}

static void
skip_entries(struct raft_append_entries *message, unsigned int cnt)
{
	message->prev_log_index += cnt;
	message->prev_log_term = message->entries[cnt - 1].term;
	message->entries += cnt;
	message->n_entries -= cnt;
}

/* The follower has the log up to match, perhaps from a snapshot. */
void
flight_trim(struct flight *flight, struct raft_append_entries *message,
    raft_index match)
{
	raft_index before = message->prev_log_index;
	raft_index last = before + message->n_entries;
	unsigned int sent_cnt;

	if (message->n_entries == 0)
		return;
	if (!continues_flight(flight, message)) {
		flight->term = message->term;
		flight->before = before;
		flight->last = before;
	}
	flight->last = MAX(flight->last, MIN(before, match));
	if (before > flight->last) {
		message->n_entries = 0;
		return;
	}
	sent_cnt = (unsigned int)(MIN(last, flight->last) - before);
	if (sent_cnt > 0 && flight->rejecting) {
		/* The follower can accept this even after a second loss. */
		message->n_entries = 0;
		return;
	}
	if (sent_cnt > 0)
		skip_entries(message, sent_cnt);
}

/* Note the entries of this message as sent.  Call flight_trim() first. */
void
flight_add(struct flight *flight, const struct raft_append_entries *message)
{
	raft_index last = message->prev_log_index + message->n_entries;

	if (message->n_entries > 0)
		flight->last = last;
	flight->commit = MIN(message->leader_commit, last);
}

bool
flight_reaches(const struct flight *flight, raft_term term, raft_index index)
{
	return flight->term == term && flight->last >= index &&
	    !flight->rejecting;
}

void
flight_forget(struct flight *flight)
{
	flight->term = 0;
}

/* All messages after a lost one are rejected, so only the first is news. */
void
flight_answered(struct flight *flight, bool rejected)
{
	if (rejected && !flight->rejecting)
		flight_forget(flight);
	flight->rejecting = rejected;
}
