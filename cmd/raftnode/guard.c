/*
 * guard: messages that libraft 0.22.1 gets wrong are put right, those
 * of others before it reads them, and its own before they leave.
 */

#include "guard.h"

#include <string.h>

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

bool
guard_layout(struct raft *r, raft_index index)
{
	const struct raft_trail *t = &r->trail;
	raft_index last = t->snapshot.index;

	/* The numbers first: records may not be a pointer. */
	if (t->offset > index || last > index)
		return false;
	if (t->front != t->back) {
		if (t->front >= t->size || t->back >= t->size)
			return false;
		last = t->records[(t->back + t->size - 1) % t->size].index;
	}
	return last == raft_last_index(r) && last >= index;
}

raft_term
guard_stored_term(const struct raft *r)
{
	return term_of(&r->trail, r->last_stored);
}

raft_term
guard_last_term(struct raft *r)
{
	return term_of(&r->trail, raft_last_index(r));
}

/*
 * libraft sends the newest snapshot on the disk with the term of the last one
 * that it has in memory.  These differ while a snapshot is being stored.
 */
bool
guard_snapshot(const struct raft *r, struct raft_message *message)
{
	struct raft_install_snapshot *s = &message->install_snapshot;

	if (message->type != RAFT_INSTALL_SNAPSHOT)
		return true;
	/* The address was freed if the members changed while it was read. */
	message->server_address = "";
	for (unsigned int i = 0; i < r->configuration.n; i++)
		if (r->configuration.servers[i].id == message->server_id)
			message->server_address = r->configuration.servers[i].address;
	/* guard_started() has not repaired the file. */
	if (s->conf_index < r->configuration_committed_index &&
	    r->configuration_committed_index <= s->last_index) {
		s->conf = r->configuration_committed;
		s->conf_index = r->configuration_committed_index;
	}
	s->last_term = term_of(&r->trail, s->last_index);
	return s->last_term != 0;
}

bool
guard_wanted(const struct raft *r, const struct raft_message *message)
{
	const struct raft_install_snapshot *s = &message->install_snapshot;

	return s->term >= raft_current_term(r) &&
	    s->last_index > raft_commit_index(r);
}

bool
guard_late(const struct raft *r, struct raft_message *message, char *address,
    size_t address_len)
{
	if (r->legacy.snapshot_taking || r->state != RAFT_FOLLOWER ||
	    r->follower_state.current_leader.id == 0)
		return false;
	message->server_id = r->follower_state.current_leader.id;
	(void)strlcpy(address, r->follower_state.current_leader.address,
	    address_len);
	message->server_address = address;
	message->install_snapshot.term = raft_current_term(r);
	return true;
}

void
guard_missing(struct raft_append_entries_result *r)
{
	if (r->rejected > 0)
		r->rejected++;
}

void
guard_refusal(const struct raft *r, struct raft_request_vote_result *v)
{
	if (!v->vote_granted && v->term < raft_current_term(r))
		v->term = raft_current_term(r);
}

bool
guard_conflict(const struct raft *r, const struct raft_message *message)
{
	const struct raft_append_entries *a = &message->append_entries;

	return message->type == RAFT_APPEND_ENTRIES &&
	    a->term >= raft_current_term(r) &&
	    a->prev_log_index == raft_commit_index(r) &&
	    a->prev_log_index > r->trail.offset &&
	    term_of(&r->trail, a->prev_log_index) != a->prev_log_term;
}

bool
guard_outdated(const struct raft *r, const struct raft_message *message)
{
	if (message->type == RAFT_APPEND_ENTRIES)
		return message->append_entries.term < raft_current_term(r);
	return message->type == RAFT_INSTALL_SNAPSHOT &&
	    message->install_snapshot.term < raft_current_term(r);
}

void
guard_beyond(struct raft *r, struct raft_append_entries_result *result)
{
	if (result->rejected == 0 && result->last_log_index > raft_last_index(r))
		result->last_log_index = 0;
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

static void
skip_committed(struct raft *r, struct raft_append_entries *a)
{
	raft_term term;
	raft_index cut;

	/* Our snapshot may have come from a leader without guard_snapshot().
	 * It is committed, so this leader knows its term. */
	if (a->prev_log_index == r->trail.snapshot.index)
		r->trail.snapshot.term = a->prev_log_term;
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
 * libraft notes a change of members under the index of the first new entry of its
 * message, and it remembers one change that is not applied yet.  A change that is
 * noted wrongly or overwritten never counts as committed: snapshots would have
 * the old members.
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

/* Would the message replace entries in our log? */
static bool
cuts(const struct raft *r, const struct raft_append_entries *a)
{
	for (unsigned int i = 0; i < a->n_entries; i++) {
		raft_term ours = term_of(&r->trail, a->prev_log_index + 1 + i);

		if (ours != 0 && ours != a->entries[i].term)
			return true;
	}
	return false;
}

void
guard_entries(struct raft *r, struct raft_message *message, bool disk_busy)
{
	struct raft_append_entries *a = &message->append_entries;

	if (message->type != RAFT_APPEND_ENTRIES ||
	    a->term < raft_current_term(r))
		return;
	skip_committed(r, a);
	end_before_change(r, a);
	if (disk_busy && cuts(r, a))
		keep_entries(a, 0, 0);
}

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

/* Our own place in the list, if we are in this state without a vote. */
static struct raft_server *
as_learner(const struct raft *r, unsigned short state)
{
	for (unsigned int i = 0; i < r->configuration.n; i++) {
		struct raft_server *s = &r->configuration.servers[i];

		if (s->id == r->id && s->role != RAFT_VOTER && r->state == state)
			return s;
	}
	return NULL;
}

static bool
knows_more(struct raft *r, const struct raft_request_vote *v)
{
	raft_index last = raft_last_index(r);
	raft_term term = guard_last_term(r);

	return v->last_log_term != term ? v->last_log_term > term :
	    v->last_log_index > last;
}

void
guard_give(struct raft *r, struct raft_message *message, raft_io_recv_cb recv)
{
	struct raft_server *self;
	int role;

	if (message->type == RAFT_REQUEST_VOTE_RESULT &&
	    r->state != RAFT_CANDIDATE)
		return;
	if (message->type != RAFT_REQUEST_VOTE ||
	    (self = as_learner(r, RAFT_FOLLOWER)) == NULL) {
		recv(r->io, message);
		return;
	}
	if (!knows_more(r, &message->request_vote))
		return;
	role = self->role;
	self->role = RAFT_VOTER;
	message->request_vote.disrupt_leader = true;
	recv(r->io, message);	/* such a message leaves the list in place */
	self->role = role;
}

void
guard_elected(struct raft *r)
{
	if (r->state == RAFT_LEADER)
		r->legacy.prev_state = RAFT_LEADER;
}

void
guard_tick(struct raft *r, raft_io_tick_cb tick)
{
	struct raft_server *self = as_learner(r, RAFT_LEADER);

	if (self != NULL) {
		struct raft_server real = *self;

		/* A spare gets no heartbeats, unless its id is 0. */
		self->id = UINT64_MAX;
		self->role = RAFT_SPARE;
		tick(r->io);	/* a leader's tick leaves the list in place */
		*self = real;
		return;
	}
	if (r->state == RAFT_CANDIDATE &&
	    r->io->time(r->io) >= r->election_timer_start +
	    r->candidate_state.randomized_election_timeout) {
		r->candidate_state.in_pre_vote = true;
		r->candidate_state.disrupt_leader = false;
	}
	tick(r->io);
}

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

bool
guard_members_fit(struct raft *r)
{
	return !members_stale(r) &&
	    r->configuration_committed_index <= raft_last_applied(r);
}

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
