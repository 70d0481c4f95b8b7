/*
 * member_change: add, promote, demote and remove members.  The leader makes one
 * change at a time, and only after it has committed in its own term.  It
 * refuses a change that would leave no responsive majority.
 */

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"

#define LAG_MAX		128	/* A member lags if it lacks more entries. */
#define ANSWER_TIMEOUT_NS	INT64_C(2000000000)
#define TEXT_MAX	160

/* raftctl of every release tries again if it finds "does not answer". */
#define SILENT		"ERR the node does not answer"
#define LAGGING		SILENT " or cannot keep up"

/* --- the rules ----------------------------------------------------------- */

/* Does the member respond, and does it have nearly all of the log? */
static bool
is_keeping_up(struct consensus *c, uint64_t id)
{
	struct consensus_progress progress;

	if (!consensus_get_progress(c, id, &progress) || progress.stuck)
		return false;
	return id == c->id || (members_why_ineligible(c, id) == NULL &&
	    raft_last_index(&c->raft) - progress.match <= LAG_MAX);
}

/*
 * Would a majority of the voters respond after node id gains or loses its vote?
 * A lagging voter does not count, except the new one, for which libraft waits.
 */
static bool
would_keep_quorum(struct consensus *c, uint64_t id, bool voter, char *why,
    size_t why_len)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	unsigned int all = 0, up = 0, i;

	for (i = 0; i < conf->n; i++) {
		const struct raft_server *server = &conf->servers[i];

		if (server->id == id ? !voter : server->role != RAFT_VOTER)
			continue;
		all++;
		up += server->id == id ? members_is_alive(c, id) :
		    is_keeping_up(c, server->id);
	}
	if (all > 0 && up >= all / 2 + 1)
		return true;
	(void)snprintf(why, why_len, "ERR there would be %u voters, a majority "
	    "is %u, and %u answer and keep up", all, all / 2 + 1, up);
	return false;
}

/*
 * Return the error for a silent node.  A node that is catching up only counts
 * as lagging, because its download can hold up its answers.
 */
static const char *
choose_silent_node_error(const struct consensus *c, uint64_t id)
{
	if (retention_is_catching_up(c, id) &&
	    !members_get_peer(c, id)->hung_up)
		return LAGGING;
	return SILENT;
}

/*
 * Return NULL if the change is allowed, or an error that may be stored in text.
 */
static const char *
find_reason_to_refuse(struct consensus *c,
    const struct consensus_change *change, char text[TEXT_MAX])
{
	const struct raft_configuration *conf = &c->raft.configuration;
	const struct raft_server *server = members_find(conf, change->id);
	bool add = change->verb == CONSENSUS_ADD,
	    vote = change->verb == CONSENSUS_PROMOTE;

	if (c->change.ticket != NULL)
		return "BUSY a change of members is under way";
	if (add ? server != NULL && server->role != RAFT_SPARE : server == NULL)
		return add ? "ERR it is a member already" :
		    "ERR it is not a member";
	/* An interrupted ADD can be resumed, but only with the same address. */
	if (add && server != NULL && change->address[0] != '\0' &&
	    strcmp(server->address, change->address) != 0) {
		(void)snprintf(text, TEXT_MAX, "ERR it was added with the "
		    "address %s; remove it first", server->address);
		return text;
	}
	if (vote && !members_is_alive(c, change->id))
		return choose_silent_node_error(c, change->id);
	if (vote && members_why_ineligible(c, change->id) != NULL)
		return members_why_ineligible(c, change->id);
	if (add && server == NULL && conf->n >= CLUSTER_NODES_MAX)
		return "ERR too many members";
	if (!add && !would_keep_quorum(c, change->id, vote, text, TEXT_MAX))
		return change->hung || change->fresh ? CONSENSUS_TOO_NEW : text;
	/*
	 * libraft's own check counts the room of voters that are down.  If room
	 * is lacking already, the change may be a step of the repair.
	 */
	if (members_quorum_lacks_disk(c, change->id, vote) &&
	    !members_quorum_lacks_disk(c, 0, false))
		return "NOSPACE the disks of a majority would be full";
	if (works_around(c, FAULT_LONE_HEIR) && change->id == c->id && !vote &&
	    members_count_voters(conf) == 2) {
		(void)consensus_transfer_leader(c, 0);
		return members_quorum_lacks_disk(c, 0, false) ? NO_ROOM :
		    "BUSY the other voter takes over first";
	}
	return consensus_is_transferring(c) ? CHANGING : NULL;
}

/* --- carrying it out ----------------------------------------------------- */

static void
finish_change(struct consensus *c, const char *error)
{
	void *ticket = c->change.ticket;

	c->change.ticket = NULL;
	c->change.learner = 0;
	if (ticket != NULL)
		c->host.user.changed(c->host.user.arg, ticket, error);
}

static void
on_libraft_change_done(struct raft_change *req, int status)
{
	struct consensus *c = req->data;
	char text[TEXT_MAX];

	if (status == 0 && c->change.learner != 0) {
		c->change.learner_ready = true;
	} else if (status == 0) {
		finish_change(c, NULL);
	} else if (status == RAFT_NOCONNECTION) {
		finish_change(c, LAGGING);
	} else {
		(void)snprintf(text, sizeof(text),
		    "UNKNOWN %s; see MEMBER LIST", raft_strerror(status));
		finish_change(c, text);
	}
}

/* rv is the result of the libraft call that was to start the change. */
static void
fail_change_if_refused(struct consensus *c, int rv)
{
	char text[TEXT_MAX];

	if (rv == 0)
		return;
	(void)snprintf(text, sizeof(text), "%s %s",
	    rv == RAFT_CANTCHANGE ? "BUSY" : "ERR", raft_strerror(rv));
	finish_change(c, rv == RAFT_NOSPACE ? NO_ROOM :
	    rv == RAFT_NOTLEADER ? CHANGING : text);
}

static int
assign_role(struct consensus *c, uint64_t id, int role)
{
	return raft_assign(&c->raft, &c->change.req, id, role,
	    on_libraft_change_done);
}

/* libraft adds a node as a spare, which gets no entries.  Make it a learner. */
void
change_assign_learner(struct consensus *c)
{
	uint64_t id = c->change.learner;

	if (!c->change.learner_ready)
		return;
	c->change.learner_ready = false;
	c->change.learner = 0;
	if (!consensus_is_serving(c) || assign_role(c, id, RAFT_STANDBY) != 0)
		finish_change(c,
		    "UNKNOWN added, not a learner yet; add it again");
}

/*
 * Continue a promotion once the node has reported the level that it supports.
 */
void
change_promote_if_compatible(struct consensus *c, int64_t level)
{
	uint64_t id = c->change.candidate;
	struct fsm_info info;

	c->change.candidate = 0;
	c->host.net.hang_up(c->host.net.arg, ASK_LEVEL);
	fsm_get_info(c->fsm, &info);
	if (level == ANSWER_LOST)
		finish_change(c, choose_silent_node_error(c, id));
	else if (info.level > 0 && level < (int64_t)info.level)
		finish_change(c,
		    "ERR the node runs an older release, which cannot read the "
		    "log of this cluster any more");
	else if (!consensus_is_serving(c))
		/* Leadership may have been lost, or lost and won again. */
		finish_change(c, CHANGING);
	else
		fail_change_if_refused(c, assign_role(c, id, RAFT_VOTER));
}

/*
 * Ask the node for its level first.  A node of an older release would exit at
 * the next entry, and must not become a voter.
 */
static void
start_promotion(struct consensus *c, uint64_t id)
{
	struct consensus_question question = { ASK_LEVEL, FSM_LEVEL, 0 };

	c->change.candidate = id;
	c->change.asked_ns = now_ns(c);
	if (!c->host.net.ask(c->host.net.arg, id, &question))
		change_promote_if_compatible(c, ANSWER_LOST);
}

void
change_fail_if_stuck(struct consensus *c)
{
	if (c->change.candidate != 0 &&
	    now_ns(c) - c->change.asked_ns > ANSWER_TIMEOUT_NS)
		change_promote_if_compatible(c, ANSWER_LOST);
	if (works_around(c, FAULT_CHANGE_DROPPED) && consensus_is_serving(c) &&
	    c->change.ticket != NULL && c->change.candidate == 0 &&
	    libraft_clear_dropped_change(&c->raft))
		finish_change(c, NO_ROOM);
}

static void
start_change(struct consensus *c, const struct consensus_change *change)
{
	char address[CLUSTER_ADDRESS_MAX];

	/* Two changes at once could create two majorities. */
	assert(c->change.ticket == NULL);
	c->change.req = (struct raft_change){ .data = c };
	c->change.ticket = change->ticket;
	if (change->verb == CONSENSUS_PROMOTE) {
		start_promotion(c, change->id);
	} else if (change->verb == CONSENSUS_REMOVE) {
		fail_change_if_refused(c,
		    raft_remove(&c->raft, &c->change.req, change->id,
		    on_libraft_change_done));
	} else if (members_find(&c->raft.configuration, change->id) != NULL) {
		fail_change_if_refused(c,
		    assign_role(c, change->id, RAFT_STANDBY));
	} else {
		c->change.learner = change->id;
		members_format_address(change->id, change->address, address);
		fail_change_if_refused(c,
		    raft_add(&c->raft, &c->change.req, change->id, address,
		    on_libraft_change_done));
	}
}

void
consensus_request_change(struct consensus *c,
    const struct consensus_change *change)
{
	char text[TEXT_MAX];
	const char *error;

	assert(change->ticket != NULL && !c->in_step);
	if (change->verb == CONSENSUS_TRANSFER)
		transfer_request(c, change);
	else if ((error = find_reason_to_refuse(c, change, text)) != NULL)
		c->host.user.changed(c->host.user.arg, change->ticket, error);
	else
		start_change(c, change);
}
