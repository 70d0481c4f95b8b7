/* receive: correct the messages of other nodes, and deliver them to libraft. */

#include "inside.h"

static void
process_append_result(struct consensus *c, uint64_t id,
    struct raft_append_entries_result *result)
{
	struct peer *peer = members_find_or_add_peer(c, id);
	raft_index match = 0;

	/*
	 * An old node may send an uninitialized index.  That is detectable only
	 * if the index is beyond our log.
	 */
	if (works_around(c, FAULT_OLD_OUTDATED) && result->rejected == 0 &&
	    result->last_log_index > raft_last_index(&c->raft))
		result->last_log_index = 0;
	/*
	 * libraft still counts the entries that a node has lost.  Only a
	 * rejection shows the loss: a node that accepts an old heartbeat
	 * reports less than it has, too.
	 */
	(void)raft_match_index(&c->raft, id, &match);
	peer->lost_entries = (peer->lost_entries || result->rejected != 0) &&
	    result->last_log_index < match;
	peer->fetching = (result->features & FEATURE_FETCHING) != 0;
	retention_track_progress(c, peer, result, match);
	inflight_record_result(&peer->inflight, result->rejected != 0);
	peer->full = (result->features & FEATURE_FULL) != 0;
	peer->short_of_log = (result->features & FEATURE_CAPACITY) != 0 &&
	    result->capacity < CAPACITY_MIN;
	if (works_around(c, FAULT_LATE_REJECTION) && result->rejected != 0 &&
	    (peer->lost_entries || result->rejected <= match)) {
		result->last_log_index = match;
		if (result->rejected <= match)
			result->rejected = 0;
	}
}

static bool
is_from_old_term(const struct raft *raft, const struct raft_message *message)
{
	if (message->type == RAFT_APPEND_ENTRIES)
		return message->append_entries.term < raft_current_term(raft);
	return message->type == RAFT_INSTALL_SNAPSHOT &&
	    message->install_snapshot.term < raft_current_term(raft);
}

static bool
is_routine_replication(const struct raft *raft,
    const struct raft_message *message)
{
	if (message->type == RAFT_APPEND_ENTRIES)
		return raft->state == RAFT_FOLLOWER &&
		    message->append_entries.term == raft->current_term;
	return message->type == RAFT_APPEND_ENTRIES_RESULT &&
	    message->append_entries_result.term == raft->current_term;
}

static void
correct_and_deliver(struct consensus *c, struct raft_message *message)
{
	struct consensus_drop drop;

	if (message->type == RAFT_APPEND_ENTRIES_RESULT)
		process_append_result(c, message->server_id,
		    &message->append_entries_result);
	if (works_around(c, FAULT_CONFLICT) &&
	    libraft_has_commit_conflict(&c->raft, message))
		node_die(EX_DATAERR, LEADER_LOST_COMMITS);
	join_raise_catch_up_target(c, message);
	libraft_trim_incoming_entries(c, message);
	drop = log_tail_predict_truncation(c, message);
	c->receive.outdated = is_from_old_term(&c->raft, message);
	begin_step(c, is_routine_replication(&c->raft, message));
	libraft_deliver_message(c, message);
	end_step(c);
	c->receive.outdated = false;
	log_tail_record_truncation(c, &drop);
	backoff_detect_leader(c, message);
}

/* Deliver an AppendEntries without its entries, which stay the caller's. */
void
receive_as_heartbeat(struct consensus *c, const struct raft_message *message)
{
	struct raft_message m = *message;

	m.append_entries.entries = NULL;
	m.append_entries.n_entries = 0;
	correct_and_deliver(c, &m);
}

void
receive_message(struct consensus *c, struct raft_message *message)
{
	if (works_around(c, FAULT_CHANGE_RESENT) &&
	    libraft_is_prior_change_unapplied(&c->raft, message))
		receive_as_heartbeat(c, message);
	correct_and_deliver(c, message);
}

static int
io_start_with_tick_hook(struct raft_io *io, unsigned int msecs,
    raft_io_tick_cb tick, raft_io_recv_cb recv)
{
	struct consensus *c = consensus_of(io);

	/*
	 * Only libraft_deliver_message() calls recv: libraft's own reader is
	 * not used.
	 */
	c->receive.recv = recv;
	c->receive.tick = tick;
	return c->real_io.start(io, msecs, libraft_run_tick, recv);
}

void
receive_wrap_io(struct raft_io *io)
{
	io->start = io_start_with_tick_hook;
}
