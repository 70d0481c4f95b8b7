/*
 * libraft_private: the cures of workaround.h that need libraft's records of
 * terms, or write its private fields.
 */

#include <sys/param.h>

#include <string.h>

#include "inside.h"

#define FIRST_WAIT_DIVISOR	4	/* see hasten_first_attempt() */

/* The term of an entry, from libraft's own records; 0: compacted or unknown. */
static raft_term
term_of(const struct raft_trail *t, raft_index index)
{
	unsigned int i;

	if (index > t->offset)
		for (i = t->front; i != t->back; i = (i + 1) % t->size)
			if (index <= t->records[i].index)
				return t->records[i].term;
	return index == t->snapshot.index ? t->snapshot.term : 0;
}

/*
 * Are the private fields where libraft's header said?  Its releases move them under one
 * soname, and it does not export its version.  The log was loaded up to this entry.
 */
bool
guard_layout(struct raft *r, raft_index loaded)
{
	const struct raft_trail *t = &r->trail;
	raft_index last = t->snapshot.index;

	/* The numbers first: records may not be a pointer. */
	if (t->offset > loaded || last > loaded)
		return false;
	if (t->front != t->back) {
		if (t->front >= t->size || t->back >= t->size)
			return false;
		last = t->records[(t->back + t->size - 1) % t->size].index;
	}
	return last == raft_last_index(r) && last >= loaded;
}

/*
 * libraft calls this after it has loaded the log, and before it applies all
 * that is committed.
 */
static void
restore_commit(struct raft *r)
{
	const struct consensus *c = r->data;
	raft_index committed = MIN(c->last.committed, r->last_stored);

	r->legacy.step_cb = NULL;
	if (guard_layout(r, c->store.loaded) && committed > r->commit_index)
		r->commit_index = committed;
}

/* Make raft_start() apply the log up to the noted commit index. */
void
guard_restore_commit(struct raft *r)
{
	r->legacy.step_cb = restore_commit;
}

/* The term of an entry; 0: it is compacted, or not there yet. */
raft_term
guard_term(const struct raft *r, raft_index index)
{
	return term_of(&r->trail, index);
}

/* The term of the last entry on the disk; 0: there is none. */
raft_term
guard_stored_term(const struct raft *r)
{
	return term_of(&r->trail, r->last_stored);
}

/*
 * Give a snapshot that is to be sent the term and the members of its last entry.  False:
 * the term is not known.  message is a copy that owns nothing.
 */
bool
guard_snapshot(const struct consensus *c, struct raft_message *message)
{
	struct raft_install_snapshot *s = &message->install_snapshot;
	const struct raft *r = &c->raft;
	const struct raft_server *to = members_find(&r->configuration,
	    message->server_id);

	if (cures(c, FAULT_SNAPSHOT_ADDRESS))
		message->server_address = to == NULL ? "" : to->address;
	/* guard_started() has not repaired the file. */
	if (cures(c, FAULT_OLD_SNAPSHOT_MEMBERS) &&
	    s->conf_index < r->configuration_committed_index &&
	    r->configuration_committed_index <= s->last_index) {
		s->conf = r->configuration_committed;
		s->conf_index = r->configuration_committed_index;
	}
	if (cures(c, FAULT_SNAPSHOT_TERM))
		s->last_term = term_of(&r->trail, s->last_index);
	return s->last_term != 0;
}

static bool
contradicts_commit(const struct raft *r, raft_index index, raft_term term)
{
	return index > r->trail.offset && index <= raft_commit_index(r) &&
	    term_of(&r->trail, index) != term;
}

/* Does the leader have another entry where a committed one of ours is? */
bool
guard_conflict(const struct raft *r, const struct raft_message *message)
{
	const struct raft_append_entries *a = &message->append_entries;

	if (message->type != RAFT_APPEND_ENTRIES ||
	    a->term < raft_current_term(r))
		return false;
	for (unsigned int i = 0; i < a->n_entries; i++)
		if (contradicts_commit(r, a->prev_log_index + 1 + i,
		    a->entries[i].term))
			return true;
	return contradicts_commit(r, a->prev_log_index, a->prev_log_term);
}

static void
keep_entries(struct raft_append_entries *a, unsigned int first, unsigned int cnt)
{
	if (cnt > 0) {
		memmove(a->entries, a->entries + first,
		    cnt * sizeof(a->entries[0]));
	} else if (a->n_entries > 0) {
		raft_free(a->entries[0].batch);
		raft_free(a->entries);
		a->entries = NULL;
	}
	a->n_entries = cnt;
}

/* What is committed here is the same at the leader, so it is taken off the front. */
static void
skip_committed(struct raft *r, struct raft_append_entries *a)
{
	raft_term term;
	raft_index cut;

	if (a->prev_log_index >= raft_commit_index(r))
		return;
	if ((term = term_of(&r->trail, raft_commit_index(r))) == 0)
		return;
	cut = raft_commit_index(r) - a->prev_log_index;
	a->prev_log_index = raft_commit_index(r);
	a->prev_log_term = term;
	if (cut > a->n_entries)
		cut = a->n_entries;
	keep_entries(a, (unsigned int)cut, a->n_entries - (unsigned int)cut);
}

/*
 * End the message before a change of members that libraft would note wrongly.  The
 * leader sends the rest again, as after a lost message.
 */
static void
end_before_change(struct raft *r, struct raft_append_entries *a)
{
	raft_index open = r->configuration_uncommitted_index, index;
	bool first = true;

	for (unsigned int i = 0; i < a->n_entries; i++) {
		index = a->prev_log_index + 1 + i;
		if (term_of(&r->trail, index) == a->entries[i].term)
			continue;
		if (a->entries[i].type == RAFT_CHANGE && (!first ||
		    (open > raft_last_applied(r) && open < index))) {
			/* No change is made before the last is committed; a
			 * leader that has just started does not know that. */
			if (first && a->leader_commit < open)
				a->leader_commit = open;
			keep_entries(a, 0, i);
			return;
		}
		first = false;
	}
}

/* The first entry in our log that the message would replace, or 0. */
raft_index
guard_first_replaced(const struct raft *r, const struct raft_append_entries *a)
{
	for (unsigned int i = 0; i < a->n_entries; i++) {
		raft_index index = a->prev_log_index + 1 + i;
		raft_term ours = term_of(&r->trail, index);

		if (ours != 0 && ours != a->entries[i].term)
			return index;
	}
	return 0;
}

/* Changes the message in place, and frees what it takes off, as libraft would. */
void
guard_entries(struct consensus *c, struct raft_message *message)
{
	struct raft_append_entries *a = &message->append_entries;
	struct raft *r = &c->raft;
	bool busy = c->store.writing > 0 || c->snapshot.step >= SNAPSHOT_STORING;

	if (message->type != RAFT_APPEND_ENTRIES ||
	    a->term < raft_current_term(r))
		return;
	/* Our snapshot is committed, so this leader knows its term. */
	if (cures(c, FAULT_OLD_SNAPSHOT_TERM) &&
	    a->prev_log_index == r->trail.snapshot.index)
		r->trail.snapshot.term = a->prev_log_term;
	if (cures(c, FAULT_COMPACTED))
		skip_committed(r, a);
	if (cures(c, FAULT_CHANGE_INDEX))
		end_before_change(r, a);
	if (cures(c, FAULT_BUSY_CUT) && busy && guard_first_replaced(r, a) != 0)
		keep_entries(a, 0, 0);
}

/*
 * Does the message begin with a change of members, while the change before is not
 * applied here?  Its commit index applies that one, if libraft gets the header first.
 */
bool
guard_commit_first(struct raft *r, const struct raft_message *message)
{
	const struct raft_append_entries *a = &message->append_entries;

	return message->type == RAFT_APPEND_ENTRIES && a->n_entries > 0 &&
	    a->entries[0].type == RAFT_CHANGE &&
	    r->configuration_uncommitted_index > raft_last_applied(r) &&
	    r->configuration_uncommitted_index <= a->prev_log_index &&
	    term_of(&r->trail, a->prev_log_index) == a->prev_log_term;
}

static bool
votes_in(const struct raft_configuration *conf, raft_id id)
{
	const struct raft_server *s = members_find(conf, id);

	return s != NULL && s->role == RAFT_VOTER;
}

/* Our own place in the list, if it has no vote. */
static struct raft_server *
as_learner(const struct raft *r)
{
	for (unsigned int i = 0; i < r->configuration.n; i++) {
		struct raft_server *s = &r->configuration.servers[i];

		if (s->id == r->id && s->role != RAFT_VOTER)
			return s;
	}
	return NULL;
}

/* Has this node lost its vote by a change that may not be committed? */
static bool
leaving(const struct consensus *c)
{
	const struct raft *r = &c->raft;

	return cures(c, FAULT_LEAVING_VOTER) &&
	    r->configuration_uncommitted_index > c->last.committed &&
	    votes_in(&r->configuration_committed, r->id) &&
	    !votes_in(&r->configuration, r->id);
}

static bool
knows_more(struct raft *r, const struct raft_request_vote *v)
{
	raft_index last = raft_last_index(r);
	raft_term term = term_of(&r->trail, last);

	return v->last_log_term != term ? v->last_log_term > term :
	    v->last_log_index > last;
}

/*
 * A learner votes for a candidate with a newer log, which may have its promotion.  Any
 * other candidate has missed a demotion, and gets no answer: its term would reach the
 * leader through the learner, and unseat it.
 */
static void
vote_as_learner(struct consensus *c, struct raft_message *message)
{
	struct raft *r = &c->raft;

	if (!knows_more(r, &message->request_vote))
		return;
	/* libraft uses the number only to look up whether it may vote. */
	for (unsigned int i = 0; i < r->configuration.n; i++)
		if (r->configuration.servers[i].role == RAFT_VOTER)
			r->id = r->configuration.servers[i].id;
	/* A learner never gives up its last leader. */
	message->request_vote.disrupt_leader = true;
	c->give.recv(r->io, message);
	r->id = c->id;
}

/*
 * libraft refuses to vote until its own random timeout has passed, so a
 * failover would wait for the slowest voter of a majority.  It is enough that
 * the leader has been silent for the shortest timeout (Ongaro, 4.2.3).
 */
static bool
has_lost_leader(const struct raft *r)
{
	return r->state == RAFT_FOLLOWER && as_learner(r) == NULL &&
	    r->io->time(r->io) >= r->election_timer_start + r->election_timeout;
}

/*
 * Two nodes with equal logs whose pre-votes cross on the way would both win
 * them, and then split the vote.  At a distance that happens in almost every
 * second election.  So the node with the higher number gives up this attempt.
 */
static bool
must_yield_to(const struct raft *r, const struct raft_request_vote *rival)
{
	return r->state == RAFT_CANDIDATE && r->candidate_state.in_pre_vote &&
	    rival->pre_vote && rival->term == r->current_term + 1 &&
	    rival->last_log_index == r->last_stored &&
	    rival->last_log_term == guard_stored_term(r) &&
	    rival->candidate_id < r->id;
}

/* Returns false if libraft must not see the message. */
static bool
hasten_election(struct consensus *c, struct raft_message *message)
{
	const struct raft *r = &c->raft;

	if (message->type == RAFT_REQUEST_VOTE) {
		if (has_lost_leader(r))
			message->request_vote.disrupt_leader = true;
		if (must_yield_to(r, &message->request_vote))
			c->give.yielded = r->election_timer_start;
	}
	if (message->type == RAFT_REQUEST_VOTE_RESULT &&
	    message->request_vote_result.vote_granted)
		return c->give.yielded != r->election_timer_start;
	return true;
}

void
guard_give(struct consensus *c, struct raft_message *message)
{
	struct raft *r = &c->raft;
	raft_index match;

	if (cures(c, FAULT_LATE_VOTE) &&
	    message->type == RAFT_REQUEST_VOTE_RESULT && r->state != RAFT_CANDIDATE)
		return;
	if (!hasten_election(c, message))
		return;
	if (cures(c, FAULT_LEARNER_VOTE) && message->type == RAFT_REQUEST_VOTE &&
	    r->state != RAFT_LEADER && (as_learner(r) != NULL || leaving(c)))
		vote_as_learner(c, message);
	else
		c->give.recv(r->io, message);
	if (cures(c, FAULT_ELECTED_FULL) && r->state == RAFT_LEADER)
		r->legacy.prev_state = RAFT_LEADER;
	if (cures(c, FAULT_EARLY_TRANSFER) &&
	    raft_match_index(r, raft_transferee(r), &match) == 0 &&
	    match < raft_last_index(r))
		r->leader_state.transferring = false;
}

/*
 * Become a candidate when a voter would.  libraft then counts only the votes of the new
 * list, and steps down once the change is committed.  With one voter left it would commit
 * without that voter; the cures for lone voters make this needless there.
 */
static bool
stand_without_vote(struct raft *r)
{
	unsigned int voters = members_voters(&r->configuration);

	if (voters < 2 || r->io->time(r->io) < raft_timeout(r) ||
	    r->snapshot.installing || r->last_stored < raft_last_index(r))
		return false;
	raft_free(r->follower_state.current_leader.address);
	r->state = r->legacy.prev_state = RAFT_CANDIDATE;
	r->candidate_state.votes = raft_calloc(voters, sizeof(*r->candidate_state.votes));
	r->candidate_state.in_pre_vote = true;
	r->candidate_state.disrupt_leader = false;
	return true;
}

/*
 * libraft adds a random wait of up to a whole timeout, so that candidates do
 * not meet.  Rivals yield here, so a part of it is enough when the leader is
 * lost.  Later attempts keep the whole range, which ends any tie.
 */
static void
hasten_first_attempt(struct raft *r)
{
	unsigned int *timeout = &r->follower_state.randomized_election_timeout;
	unsigned int shorter;

	if (!has_lost_leader(r) || r->follower_state.current_leader.id == 0)
		return;
	shorter = r->election_timeout +
	    (*timeout - r->election_timeout) / FIRST_WAIT_DIVISOR;
	if (r->io->time(r->io) >= r->election_timer_start + shorter)
		*timeout = shorter;	/* this tick draws the next one */
}

void
guard_tick(struct raft_io *io)
{
	struct consensus *c = consensus_of(io);
	struct raft *r = &c->raft;
	struct raft_server *self = r->state == RAFT_LEADER ? as_learner(r) : NULL;

	if (cures(c, FAULT_FIXED_TIMEOUT))
		backoff_tick(c, term_of(&r->trail, raft_commit_index(r)));
	if (cures(c, FAULT_DEMOTED_LEADER) && self != NULL) {
		struct raft_server real = *self;

		/* A spare gets no heartbeats, unless its id is 0. */
		self->id = UINT64_MAX;
		self->role = RAFT_SPARE;
		c->give.tick(io);	/* leaves the list in place */
		*self = real;
		return;
	}
	if (r->state == RAFT_FOLLOWER && leaving(c) && !stand_without_vote(r)) {
		raft_time since = r->election_timer_start;

		c->give.tick(io);	/* would restart the timer of a removed node */
		r->election_timer_start = since;
		return;
	}
	if (cures(c, FAULT_ONE_PRE_VOTE) && r->state == RAFT_CANDIDATE &&
	    r->io->time(r->io) >= r->election_timer_start +
	    r->candidate_state.randomized_election_timeout) {
		r->candidate_state.in_pre_vote = true;
		r->candidate_state.disrupt_leader = false;
	}
	hasten_first_attempt(r);
	c->give.tick(io);
}

/* True once for a change for which libraft has made no entry. */
bool
guard_change_dropped(struct raft *r)
{
	if (r->legacy.change == NULL || r->legacy.change->catch_up_id != 0 ||
	    r->configuration_uncommitted_index != 0 ||
	    r->configuration_committed_index > raft_last_applied(r))
		return false;
	r->legacy.change = NULL;
	return true;
}

static bool
members_stale(struct raft *r)
{
	return r->configuration_uncommitted_index != 0 &&
	    r->configuration_uncommitted_index <= raft_last_applied(r);
}

/* Would a snapshot get the members of its last entry? */
bool
guard_members_fit(struct raft *r)
{
	return !members_stale(r) &&
	    r->configuration_committed_index <= raft_last_applied(r);
}

/* Apply a change that the loaded snapshot covers but lacks.  Returns libraft's code. */
int
guard_started(struct raft *r)
{
	int rv = 0;

	if (!members_stale(r))
		return 0;
	raft_configuration_close(&r->configuration_committed);
	raft_configuration_init(&r->configuration_committed);
	for (unsigned int i = 0; rv == 0 && i < r->configuration.n; i++) {
		const struct raft_server *s = &r->configuration.servers[i];

		rv = raft_configuration_add(&r->configuration_committed, s->id,
		    s->address, s->role);
	}
	r->configuration_committed_index = r->configuration_uncommitted_index;
	r->configuration_uncommitted_index = 0;
	return rv;
}
