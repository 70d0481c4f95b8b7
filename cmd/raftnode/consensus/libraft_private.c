/*
 * libraft_private: the workarounds that read or write libraft's private fields.
 */

#include <sys/param.h>

#include <string.h>

#include "inside.h"

#define FIRST_WAIT_DIVISOR	4	/* see shorten_first_election_wait() */

/* Return the term of an entry, or 0 if it is compacted or unknown. */
static raft_term
find_term(const struct raft_trail *trail, raft_index index)
{
	unsigned int i;

	if (index > trail->offset)
		for (i = trail->front; i != trail->back;
		    i = (i + 1) % trail->size)
			if (index <= trail->records[i].index)
				return trail->records[i].term;
	return index == trail->snapshot.index ? trail->snapshot.term : 0;
}

/*
 * Check that the installed libraft has its private fields where its header
 * says.  Releases move them under one soname, and the library does not export
 * its version.  loaded is the last index of the loaded log.
 */
bool
libraft_is_abi_compatible(struct raft *raft, raft_index loaded)
{
	const struct raft_trail *trail = &raft->trail;
	raft_index last = trail->snapshot.index;

	/*
	 * Check the numbers first: with a wrong layout, records is no valid
	 * pointer.
	 */
	if (trail->offset > loaded || last > loaded)
		return false;
	if (trail->front != trail->back) {
		if (trail->front >= trail->size || trail->back >= trail->size)
			return false;
		last = trail->records[(trail->back + trail->size - 1) %
		    trail->size].index;
	}
	return last == raft_last_index(raft) && last >= loaded;
}

/*
 * libraft calls this after it has loaded the log, and before it applies all
 * that is committed.
 */
static void
restore_commit_index(struct raft *raft)
{
	const struct consensus *c = raft->data;
	raft_index committed = MIN(c->end_file.committed, raft->last_stored);

	raft->legacy.step_cb = NULL;
	if (libraft_is_abi_compatible(raft, c->store.loaded) &&
	    committed > raft->commit_index)
		raft->commit_index = committed;
}

/* Make raft_start() apply the log up to the noted commit index. */
void
libraft_restore_commit_at_start(struct raft *raft)
{
	raft->legacy.step_cb = restore_commit_index;
}

/* Return the term of an entry, or 0 if it is compacted or not in the log. */
raft_term
libraft_get_term_at(const struct raft *raft, raft_index index)
{
	return find_term(&raft->trail, index);
}

/* Return the term of the last entry on the disk, or 0 if there is none. */
raft_term
libraft_last_stored_term(const struct raft *raft)
{
	return find_term(&raft->trail, raft->last_stored);
}

/*
 * Give an outgoing snapshot the term and the members of its last entry.  Return
 * false if the term is unknown.  message is a copy that owns nothing.
 */
bool
libraft_fix_outgoing_snapshot(const struct consensus *c,
    struct raft_message *message)
{
	struct raft_install_snapshot *install = &message->install_snapshot;
	const struct raft *raft = &c->raft;
	const struct raft_server *to = members_find(&raft->configuration,
	    message->server_id);

	if (works_around(c, FAULT_SNAPSHOT_ADDRESS))
		message->server_address = to == NULL ? "" : to->address;
	/*
	 * The file may have stale members; they were repaired only in memory.
	 */
	if (works_around(c, FAULT_OLD_SNAPSHOT_MEMBERS) &&
	    install->conf_index < raft->configuration_committed_index &&
	    raft->configuration_committed_index <= install->last_index) {
		install->conf = raft->configuration_committed;
		install->conf_index = raft->configuration_committed_index;
	}
	if (works_around(c, FAULT_SNAPSHOT_TERM))
		install->last_term = find_term(&raft->trail,
		    install->last_index);
	return install->last_term != 0;
}

static bool
contradicts_commit(const struct raft *raft, raft_index index, raft_term term)
{
	return index > raft->trail.offset && index <= raft_commit_index(raft) &&
	    find_term(&raft->trail, index) != term;
}

/* Does the leader have another entry where a committed one of ours is? */
bool
libraft_has_commit_conflict(const struct raft *raft,
    const struct raft_message *message)
{
	const struct raft_append_entries *append = &message->append_entries;

	if (message->type != RAFT_APPEND_ENTRIES ||
	    append->term < raft_current_term(raft))
		return false;
	for (unsigned int i = 0; i < append->n_entries; i++)
		if (contradicts_commit(raft, append->prev_log_index + 1 + i,
		    append->entries[i].term))
			return true;
	return contradicts_commit(raft, append->prev_log_index,
	    append->prev_log_term);
}

static void
narrow_message_entries(struct raft_append_entries *append, unsigned int first,
    unsigned int cnt)
{
	if (cnt > 0) {
		memmove(append->entries, append->entries + first,
		    cnt * sizeof(append->entries[0]));
	} else if (append->n_entries > 0) {
		raft_free(append->entries[0].batch);
		raft_free(append->entries);
		append->entries = NULL;
	}
	append->n_entries = cnt;
}

/* Remove the entries that are already committed here from the message. */
static void
skip_committed(struct raft *raft, struct raft_append_entries *append)
{
	raft_term term;
	raft_index cut;

	if (append->prev_log_index >= raft_commit_index(raft))
		return;
	if ((term = find_term(&raft->trail, raft_commit_index(raft))) == 0)
		return;
	cut = raft_commit_index(raft) - append->prev_log_index;
	append->prev_log_index = raft_commit_index(raft);
	append->prev_log_term = term;
	if (cut > append->n_entries)
		cut = append->n_entries;
	narrow_message_entries(append, (unsigned int)cut,
	    append->n_entries - (unsigned int)cut);
}

/*
 * End the message before a change of members that libraft would note wrongly.
 * The leader sends the rest again, as after a lost message.
 */
static void
cut_message_at_member_change(struct raft *raft,
    struct raft_append_entries *append)
{
	raft_index uncommitted = raft->configuration_uncommitted_index, index;
	bool first = true;

	for (unsigned int i = 0; i < append->n_entries; i++) {
		index = append->prev_log_index + 1 + i;
		if (find_term(&raft->trail, index) == append->entries[i].term)
			continue;
		if (append->entries[i].type == RAFT_CHANGE &&
		    (!first ||
		    (uncommitted > raft_last_applied(raft) &&
		    uncommitted < index))) {
			/*
			 * A new change of members proves that the previous one
			 * is committed, even if a restarted leader does not
			 * know that yet.
			 */
			if (first && append->leader_commit < uncommitted)
				append->leader_commit = uncommitted;
			narrow_message_entries(append, 0, i);
			return;
		}
		first = false;
	}
}

/* Return the first index in our log that the message would replace, or 0. */
raft_index
libraft_find_first_replaced(const struct raft *raft,
    const struct raft_append_entries *append)
{
	for (unsigned int i = 0; i < append->n_entries; i++) {
		raft_index index = append->prev_log_index + 1 + i;
		raft_term ours = find_term(&raft->trail, index);

		if (ours != 0 && ours != append->entries[i].term)
			return index;
	}
	return 0;
}

/* Remove and free the entries of a message that libraft would mishandle. */
void
libraft_trim_incoming_entries(struct consensus *c, struct raft_message *message)
{
	struct raft_append_entries *append = &message->append_entries;
	struct raft *raft = &c->raft;
	bool busy = c->store.writing > 0 ||
	    c->snapshot.step >= SNAPSHOT_STORING;

	if (message->type != RAFT_APPEND_ENTRIES ||
	    append->term < raft_current_term(raft))
		return;
	/* Our snapshot is committed, so this leader knows its term. */
	if (works_around(c, FAULT_OLD_SNAPSHOT_TERM) &&
	    append->prev_log_index == raft->trail.snapshot.index)
		raft->trail.snapshot.term = append->prev_log_term;
	if (works_around(c, FAULT_COMPACTED))
		skip_committed(raft, append);
	if (works_around(c, FAULT_CHANGE_INDEX))
		cut_message_at_member_change(raft, append);
	if (works_around(c, FAULT_BUSY_CUT) && busy &&
	    libraft_find_first_replaced(raft, append) != 0)
		narrow_message_entries(append, 0, 0);
}

/*
 * Does the message begin with a change of members, while the change before is
 * not applied here?  Its commit index applies that one, if libraft gets the
 * header first.
 */
bool
libraft_is_prior_change_unapplied(struct raft *raft,
    const struct raft_message *message)
{
	const struct raft_append_entries *append = &message->append_entries;

	return message->type == RAFT_APPEND_ENTRIES && append->n_entries > 0 &&
	    append->entries[0].type == RAFT_CHANGE &&
	    raft->configuration_uncommitted_index > raft_last_applied(raft) &&
	    raft->configuration_uncommitted_index <= append->prev_log_index &&
	    find_term(&raft->trail, append->prev_log_index) ==
	    append->prev_log_term;
}

static bool
is_voter_in(const struct raft_configuration *conf, raft_id id)
{
	const struct raft_server *server = members_find(conf, id);

	return server != NULL && server->role == RAFT_VOTER;
}

/* Return this node's record in the configuration if it is no voter, or NULL. */
static struct raft_server *
find_self_if_non_voter(const struct raft *raft)
{
	for (unsigned int i = 0; i < raft->configuration.n; i++) {
		struct raft_server *server = &raft->configuration.servers[i];

		if (server->id == raft->id && server->role != RAFT_VOTER)
			return server;
	}
	return NULL;
}

/* Has this node lost its vote by a change that may not be committed? */
static bool
is_own_demotion_uncommitted(const struct consensus *c)
{
	const struct raft *raft = &c->raft;

	return works_around(c, FAULT_LEAVING_VOTER) &&
	    raft->configuration_uncommitted_index > c->end_file.committed &&
	    is_voter_in(&raft->configuration_committed, raft->id) &&
	    !is_voter_in(&raft->configuration, raft->id);
}

static bool
has_candidate_newer_log(struct raft *raft, const struct raft_request_vote *v)
{
	raft_index last = raft_last_index(raft);
	raft_term term = find_term(&raft->trail, last);

	return v->last_log_term != term ? v->last_log_term > term :
	    v->last_log_index > last;
}

/*
 * A learner votes for a candidate with a newer log, which may have its
 * promotion.  Any other candidate has missed a demotion, and gets no answer:
 * its term would reach the leader through the learner, and unseat it.
 */
static void
vote_as_learner(struct consensus *c, struct raft_message *message)
{
	struct raft *raft = &c->raft;

	if (!has_candidate_newer_log(raft, &message->request_vote))
		return;
	/*
	 * Borrow a voter's id.  libraft uses it only to check that it may vote.
	 */
	for (unsigned int i = 0; i < raft->configuration.n; i++)
		if (raft->configuration.servers[i].role == RAFT_VOTER)
			raft->id = raft->configuration.servers[i].id;
	/* A learner never forgets its last leader, and would refuse to vote. */
	message->request_vote.disrupt_leader = true;
	c->receive.recv(raft->io, message);
	raft->id = c->id;
}

/*
 * libraft refuses to vote until its own random timeout has passed, so a
 * failover would wait for the slowest voter of a majority.  It is enough that
 * the leader has been silent for the shortest timeout (Ongaro, 4.2.3).
 */
static bool
has_lost_leader(const struct raft *raft)
{
	return raft->state == RAFT_FOLLOWER &&
	    find_self_if_non_voter(raft) == NULL &&
	    raft->io->time(raft->io) >=
	    raft->election_timer_start + raft->election_timeout;
}

/*
 * Two nodes with equal logs whose pre-votes cross on the way would both win
 * them, and then split the vote.  At a distance that happens in almost every
 * second election.  So the node with the higher number gives up this attempt.
 */
static bool
must_yield_pre_vote(const struct raft *raft,
    const struct raft_request_vote *rival)
{
	return raft->state == RAFT_CANDIDATE &&
	    raft->candidate_state.in_pre_vote && rival->pre_vote &&
	    rival->term == raft->current_term + 1 &&
	    rival->last_log_index == raft->last_stored &&
	    rival->last_log_term == libraft_last_stored_term(raft) &&
	    rival->candidate_id < raft->id;
}

/* Returns false if libraft must not see the message. */
static bool
apply_fast_election_rules(struct consensus *c, struct raft_message *message)
{
	const struct raft *raft = &c->raft;

	if (message->type == RAFT_REQUEST_VOTE) {
		if (has_lost_leader(raft))
			message->request_vote.disrupt_leader = true;
		if (must_yield_pre_vote(raft, &message->request_vote))
			c->receive.yielded = raft->election_timer_start;
	}
	if (message->type == RAFT_REQUEST_VOTE_RESULT &&
	    message->request_vote_result.vote_granted)
		return c->receive.yielded != raft->election_timer_start;
	return true;
}

void
libraft_deliver_message(struct consensus *c, struct raft_message *message)
{
	struct raft *raft = &c->raft;
	raft_index match;

	if (works_around(c, FAULT_LATE_VOTE) &&
	    message->type == RAFT_REQUEST_VOTE_RESULT &&
	    raft->state != RAFT_CANDIDATE)
		return;
	if (!apply_fast_election_rules(c, message))
		return;
	if (works_around(c, FAULT_LEARNER_VOTE) &&
	    message->type == RAFT_REQUEST_VOTE && raft->state != RAFT_LEADER &&
	    (find_self_if_non_voter(raft) != NULL ||
	    is_own_demotion_uncommitted(c)))
		vote_as_learner(c, message);
	else
		c->receive.recv(raft->io, message);
	if (works_around(c, FAULT_ELECTED_FULL) && raft->state == RAFT_LEADER)
		raft->legacy.prev_state = RAFT_LEADER;
	if (works_around(c, FAULT_EARLY_TRANSFER) &&
	    raft_match_index(raft, raft_transferee(raft), &match) == 0 &&
	    match < raft_last_index(raft))
		raft->leader_state.transferring = false;
}

/*
 * Become a candidate when a voter would.  libraft then counts only the votes of
 * the new list, and steps down once the change is committed.  With one voter
 * left it would commit without that voter; the workarounds for lone voters make
 * this needless there.
 */
static bool
campaign_as_non_voter(struct raft *raft)
{
	unsigned int voters = members_count_voters(&raft->configuration);

	if (voters < 2 || raft->io->time(raft->io) < raft_timeout(raft) ||
	    raft->snapshot.installing ||
	    raft->last_stored < raft_last_index(raft))
		return false;
	raft_free(raft->follower_state.current_leader.address);
	raft->state = raft->legacy.prev_state = RAFT_CANDIDATE;
	raft->candidate_state.votes = raft_calloc(voters,
	    sizeof(*raft->candidate_state.votes));
	raft->candidate_state.in_pre_vote = true;
	raft->candidate_state.disrupt_leader = false;
	return true;
}

/*
 * libraft adds a random wait of up to a whole timeout, so that candidates do
 * not collide.  Because of must_yield_pre_vote(), a part of that wait is enough
 * when the leader is lost.  Later attempts keep the whole range, which ends any
 * tie.
 */
static void
shorten_first_election_wait(struct raft *raft)
{
	unsigned int *timeout =
	    &raft->follower_state.randomized_election_timeout;
	unsigned int shorter;

	if (!has_lost_leader(raft) ||
	    raft->follower_state.current_leader.id == 0)
		return;
	shorter = raft->election_timeout +
	    (*timeout - raft->election_timeout) / FIRST_WAIT_DIVISOR;
	if (raft->io->time(raft->io) >= raft->election_timer_start + shorter)
		/*
		 * The election starts in this tick, which picks a new timeout.
		 */
		*timeout = shorter;
}

void
libraft_run_tick(struct raft_io *io)
{
	struct consensus *c = consensus_of(io);
	struct raft *raft = &c->raft;
	struct raft_server *self = raft->state == RAFT_LEADER ?
	    find_self_if_non_voter(raft) : NULL;

	if (works_around(c, FAULT_FIXED_TIMEOUT))
		backoff_update_timeout(c,
		    find_term(&raft->trail, raft_commit_index(raft)));
	if (works_around(c, FAULT_DEMOTED_LEADER) && self != NULL) {
		struct raft_server saved_self = *self;

		/* A spare gets no heartbeats, unless its id is 0. */
		self->id = UINT64_MAX;
		self->role = RAFT_SPARE;
		/*
		 * The tick does not move the member list, so self stays valid.
		 */
		c->receive.tick(io);
		*self = saved_self;
		return;
	}
	if (raft->state == RAFT_FOLLOWER && is_own_demotion_uncommitted(c) &&
	    !campaign_as_non_voter(raft)) {
		raft_time since = raft->election_timer_start;

		/*
		 * The tick restarts a removed node's election timer; undo that.
		 */
		c->receive.tick(io);
		raft->election_timer_start = since;
		return;
	}
	if (works_around(c, FAULT_ONE_PRE_VOTE) &&
	    raft->state == RAFT_CANDIDATE &&
	    raft->io->time(raft->io) >= raft->election_timer_start +
	    raft->candidate_state.randomized_election_timeout) {
		raft->candidate_state.in_pre_vote = true;
		raft->candidate_state.disrupt_leader = false;
	}
	shorten_first_election_wait(raft);
	c->receive.tick(io);
}

/*
 * If libraft has silently dropped a change of members, clear its request and
 * return true.
 */
bool
libraft_clear_dropped_change(struct raft *raft)
{
	if (raft->legacy.change == NULL ||
	    raft->legacy.change->catch_up_id != 0 ||
	    raft->configuration_uncommitted_index != 0 ||
	    raft->configuration_committed_index > raft_last_applied(raft))
		return false;
	raft->legacy.change = NULL;
	return true;
}

static bool
are_members_stale(struct raft *raft)
{
	return raft->configuration_uncommitted_index != 0 &&
	    raft->configuration_uncommitted_index <= raft_last_applied(raft);
}

/* Would a snapshot get the members of its last entry? */
bool
libraft_are_members_current(struct raft *raft)
{
	return !are_members_stale(raft) &&
	    raft->configuration_committed_index <= raft_last_applied(raft);
}

/*
 * Apply a change that the loaded snapshot covers but lacks.  Returns libraft's
 * code.
 */
int
libraft_repair_loaded_members(struct raft *raft)
{
	int rv = 0;

	if (!are_members_stale(raft))
		return 0;
	raft_configuration_close(&raft->configuration_committed);
	raft_configuration_init(&raft->configuration_committed);
	for (unsigned int i = 0; rv == 0 && i < raft->configuration.n; i++) {
		const struct raft_server *server =
		    &raft->configuration.servers[i];

		rv = raft_configuration_add(&raft->configuration_committed,
		    server->id, server->address, server->role);
	}
	raft->configuration_committed_index =
	    raft->configuration_uncommitted_index;
	raft->configuration_uncommitted_index = 0;
	return rv;
}
