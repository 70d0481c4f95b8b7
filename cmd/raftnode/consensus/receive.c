/* receive: messages of other nodes on their way into libraft. */

#include "inside.h"

static void
take_result(struct consensus *c, uint64_t id, struct raft_append_entries_result *r)
{
	struct peer *p = members_peer(c, id);
	raft_index match = 0;

	/* A smaller number that was never set cannot be told from a true one. */
	if (cures(c, FAULT_OLD_OUTDATED) && r->rejected == 0 &&
	    r->last_log_index > raft_last_index(&c->raft))
		r->last_log_index = 0;
	/*
	 * libraft still counts the entries that a node has lost.  Only a rejection shows
	 * the loss: a node that accepts an old heartbeat reports less than it has, too.
	 */
	(void)raft_match_index(&c->raft, id, &match);
	p->forgot = (p->forgot || r->rejected != 0) && r->last_log_index < match;
	p->fetching = (r->features & FEATURE_FETCHING) != 0;
	backlog_hear(c, p, r, match);
	flight_answered(&p->flight, r->rejected != 0);
	p->full = (r->features & FEATURE_FULL) != 0;
	p->short_of_log = (r->features & FEATURE_CAPACITY) != 0 &&
	    r->capacity < CAPACITY_MIN;
	if (cures(c, FAULT_LATE_REJECTION) && r->rejected != 0 &&
	    (p->forgot || r->rejected <= match)) {
		r->last_log_index = match;
		if (r->rejected <= match)
			r->rejected = 0;
	}
}

/* Does it bring entries or a snapshot from an earlier term? */
static bool
outdated(const struct raft *r, const struct raft_message *message)
{
	if (message->type == RAFT_APPEND_ENTRIES)
		return message->append_entries.term < raft_current_term(r);
	return message->type == RAFT_INSTALL_SNAPSHOT &&
	    message->install_snapshot.term < raft_current_term(r);
}

static bool
routine(const struct raft *r, const struct raft_message *m)
{
	if (m->type == RAFT_APPEND_ENTRIES)
		return r->state == RAFT_FOLLOWER &&
		    m->append_entries.term == r->current_term;
	return m->type == RAFT_APPEND_ENTRIES_RESULT &&
	    m->append_entries_result.term == r->current_term;
}

static void
give(struct consensus *c, struct raft_message *message)
{
	struct consensus_drop drop;

	if (message->type == RAFT_APPEND_ENTRIES_RESULT)
		take_result(c, message->server_id, &message->append_entries_result);
	if (cures(c, FAULT_CONFLICT) && guard_conflict(&c->raft, message))
		node_die(EX_DATAERR, FORGOTTEN);
	join_hear(c, message);
	guard_entries(c, message);
	drop = terms_foresee_drop(c, message);
	c->give.outdated = outdated(&c->raft, message);
	begin_step(c, routine(&c->raft, message));
	guard_give(c, message);
	end_step(c);
	c->give.outdated = false;
	terms_confirm_drop(c, &drop);
	backoff_hear(c, message);
}

/* AppendEntries without the entries, which stay the caller's. */
void
give_header(struct consensus *c, const struct raft_message *message)
{
	struct raft_message m = *message;

	m.append_entries.entries = NULL;
	m.append_entries.n_entries = 0;
	give(c, &m);
}

void
give_message(struct consensus *c, struct raft_message *message)
{
	if (cures(c, FAULT_CHANGE_RESENT) && guard_commit_first(&c->raft, message))
		give_header(c, message);
	give(c, message);
}

static int
io_start(struct raft_io *io, unsigned int msecs, raft_io_tick_cb tick,
    raft_io_recv_cb recv)
{
	struct consensus *c = consensus_of(io);

	/* Only guard_give() calls recv: libraft's own reader is not used. */
	c->give.recv = recv;
	c->give.tick = tick;
	return c->real.start(io, msecs, guard_tick, recv);
}

void
give_wrap(struct raft_io *io)
{
	io->start = io_start;
}
