/*
 * inflight_entries: the entries that are on their way to a follower.
 *
 * If a follower misses one tick, libraft sends it all unacknowledged entries
 * with every heartbeat.  On a narrow link the copies pile up faster than they
 * leave.  But a connection keeps its order, so it is enough to send a heartbeat
 * that follows the last entry sent.  The follower rejects that heartbeat only
 * if entries were lost, and only then are they sent again.
 *
 * libraft also counts entries as sent that the queue had no room for.  The
 * follower could not use those after such a gap, so they stay here as well,
 * until its rejection sets libraft back.
 */

#include <sys/param.h>

#include "inside.h"

static bool
continues_sent_range(const struct inflight *inflight,
    const struct raft_append_entries *message)
{
	return message->term == inflight->term &&
	    message->prev_log_index >= inflight->before;
}

static void
skip_entries(struct raft_append_entries *message, unsigned int cnt)
{
	message->prev_log_index += cnt;
	message->prev_log_term = message->entries[cnt - 1].term;
	message->entries += cnt;
	message->n_entries -= cnt;
}

/*
 * Remove the entries that were already sent from the message.  The follower has
 * the log up to match, perhaps from a snapshot.
 */
void
inflight_skip_sent(struct inflight *inflight,
    struct raft_append_entries *message, raft_index match)
{
	raft_index before = message->prev_log_index;
	raft_index last = before + message->n_entries;
	unsigned int sent_cnt;

	if (message->n_entries == 0)
		return;
	if (!continues_sent_range(inflight, message)) {
		inflight->term = message->term;
		inflight->before = before;
		inflight->last = before;
	}
	inflight->last = MAX(inflight->last, MIN(before, match));
	if (before > inflight->last) {
		message->n_entries = 0;
		return;
	}
	sent_cnt = (unsigned int)(MIN(last, inflight->last) - before);
	if (sent_cnt > 0 && inflight->rejecting) {
		/*
		 * Send a plain heartbeat, which the follower can accept even
		 * after a second loss.
		 */
		message->n_entries = 0;
		return;
	}
	if (sent_cnt > 0)
		skip_entries(message, sent_cnt);
}

/*
 * Note the entries of this message as sent.  Call inflight_skip_sent() first.
 */
void
inflight_record_sent(struct inflight *inflight,
    const struct raft_append_entries *message)
{
	raft_index last = message->prev_log_index + message->n_entries;

	if (message->n_entries > 0)
		inflight->last = last;
	inflight->commit = MIN(message->leader_commit, last);
}

bool
inflight_includes(const struct inflight *inflight, raft_term term,
    raft_index index)
{
	return inflight->term == term && inflight->last >= index &&
	    !inflight->rejecting;
}

void
inflight_reset(struct inflight *inflight)
{
	inflight->term = 0;
}

/* A follower rejects all messages after a lost one, so reset only once. */
void
inflight_record_result(struct inflight *inflight, bool rejected)
{
	if (rejected && !inflight->rejecting)
		inflight_reset(inflight);
	inflight->rejecting = rejected;
}
