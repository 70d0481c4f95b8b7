/*
 * member_change: who belongs to the cluster.  One change at a time, by a
 * leader that has committed in its own term, and never one after which the
 * voters that answer would be less than a majority.
 */

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"

#define BEHIND		128		/* entries: more than are under way */
#define PATIENCE_NS	INT64_C(2000000000)
#define TEXT_MAX	160

/* raftctl of every release tries again if it finds "does not answer". */
#define SILENT		"ERR the node does not answer"
#define LAGGING		SILENT " or cannot keep up"

/* --- the rules ----------------------------------------------------------- */

/*
 * Does it answer, and has it nearly all of the log?  A new leader learns that.
 */
static bool
follows(struct consensus *c, uint64_t id)
{
	struct consensus_progress p;

	if (!consensus_progress(c, id, &p) || p.stuck)
		return false;
	return id == c->id || (members_unfit(c, id) == NULL &&
	    raft_last_index(&c->raft) - p.match <= BEHIND);
}

/*
 * Would a majority of the voters answer, were id (not) one of them?  Those that
 * are far behind cannot commit the change; libraft waits for a new voter.
 */
static bool
safe(struct consensus *c, uint64_t id, bool voter, char *why, size_t why_len)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	unsigned int all = 0, up = 0, i;

	for (i = 0; i < conf->n; i++) {
		const struct raft_server *s = &conf->servers[i];

		if (s->id == id ? !voter : s->role != RAFT_VOTER)
			continue;
		all++;
		up += s->id == id ? members_alive(c, id) : follows(c, s->id);
	}
	if (all > 0 && up >= all / 2 + 1)
		return true;
	(void)snprintf(why, why_len, "ERR there would be %u voters, a majority "
	    "is %u, and %u answer and keep up", all, all / 2 + 1, up);
	return false;
}

/* The data that a node is fetching can hold up its answers. */
static const char *
explain_silence(const struct consensus *c, uint64_t id)
{
	if (backlog_is_catching_up(c, id) && !members_known(c, id)->hung_up)
		return LAGGING;
	return SILENT;
}

/* NULL, or why the change is refused, perhaps in text. */
static const char *
refusal(struct consensus *c, const struct consensus_change *q,
    char text[TEXT_MAX])
{
	const struct raft_configuration *conf = &c->raft.configuration;
	const struct raft_server *s = members_find(conf, q->id);
	bool add = q->verb == CONSENSUS_ADD,
	    vote = q->verb == CONSENSUS_PROMOTE;

	if (c->change.ticket != NULL)
		return "BUSY a change of members is under way";
	if (add ? s != NULL && s->role != RAFT_SPARE : s == NULL)
		return add ? "ERR it is a member already" :
		    "ERR it is not a member";
	/* Half added before, and not to be changed. */
	if (add && s != NULL && q->address[0] != '\0' &&
	    strcmp(s->address, q->address) != 0) {
		(void)snprintf(text, TEXT_MAX, "ERR it was added with the "
		    "address %s; remove it first", s->address);
		return text;
	}
	if (vote && !members_alive(c, q->id))
		return explain_silence(c, q->id);
	if (vote && members_unfit(c, q->id) != NULL)
		return members_unfit(c, q->id);
	if (add && s == NULL && conf->n >= CLUSTER_NODES_MAX)
		return "ERR too many members";
	if (!add && !safe(c, q->id, vote, text, TEXT_MAX))
		return q->hung || q->fresh ? CONSENSUS_TOO_NEW : text;
	/*
	 * libraft's own check counts the room of voters that are down.  If room
	 * is lacking already, the change may be a step of the repair.
	 */
	if (members_lack_room(c, q->id, vote) &&
	    !members_lack_room(c, 0, false))
		return "NOSPACE the disks of a majority would be full";
	if (cures(c, FAULT_LONE_HEIR) && q->id == c->id && !vote &&
	    members_voters(conf) == 2) {
		(void)consensus_hand_over(c, 0);
		return members_lack_room(c, 0, false) ? NO_ROOM :
		    "BUSY the other voter takes over first";
	}
	return consensus_transferring(c) ? CHANGING : NULL;
}

/* --- carrying it out ----------------------------------------------------- */

static void
end(struct consensus *c, const char *error)
{
	void *ticket = c->change.ticket;

	c->change.ticket = NULL;
	c->change.learner = 0;
	if (ticket != NULL)
		c->host.user.changed(c->host.user.arg, ticket, error);
}

static void
on_change(struct raft_change *req, int status)
{
	struct consensus *c = req->data;
	char text[TEXT_MAX];

	if (status == 0 && c->change.learner != 0) {
		c->change.learner_ready = true;
	} else if (status == 0) {
		end(c, NULL);
	} else if (status == RAFT_NOCONNECTION) {
		end(c, LAGGING);
	} else {
		(void)snprintf(text, sizeof(text),
		    "UNKNOWN %s; see MEMBER LIST", raft_strerror(status));
		end(c, text);
	}
}

/* libraft has taken the change, or has not. */
static void
begun(struct consensus *c, int rv)
{
	char text[TEXT_MAX];

	if (rv == 0)
		return;
	(void)snprintf(text, sizeof(text), "%s %s",
	    rv == RAFT_CANTCHANGE ? "BUSY" : "ERR", raft_strerror(rv));
	end(c,
	    rv == RAFT_NOSPACE	     ? NO_ROOM :
	    rv == RAFT_NOTLEADER ? CHANGING :
	    text);
}

static int
assign(struct consensus *c, uint64_t id, int role)
{
	return raft_assign(&c->raft, &c->change.req, id, role, on_change);
}

/* What was added replicates nothing yet: make it a learner. */
void
change_turn(struct consensus *c)
{
	uint64_t id = c->change.learner;

	if (!c->change.learner_ready)
		return;
	c->change.learner_ready = false;
	c->change.learner = 0;
	if (!consensus_serves(c) || assign(c, id, RAFT_STANDBY) != 0)
		end(c, "UNKNOWN added, not a learner yet; add it again");
}

/* The node that is to vote has said which level it understands. */
void
change_answered(struct consensus *c, int64_t level)
{
	uint64_t id = c->change.candidate;
	struct fsm_info info;

	c->change.candidate = 0;
	c->host.net.hang_up(c->host.net.arg, ASK_LEVEL);
	fsm_get_info(c->fsm, &info);
	if (level == ANSWER_LOST)
		end(c, explain_silence(c, id));
	else if (info.level > 0 && level < (int64_t)info.level)
		end(c, "ERR the node runs an older release, which cannot read "
		    "the log of this cluster any more");
	else if (!consensus_serves(c))	/* it may have been elected again */
		end(c, CHANGING);
	else
		begun(c, assign(c, id, RAFT_VOTER));
}

/*
 * A node of an older release stops at the next entry, and nobody may have
 * noticed that yet: then the cluster would count on a voter that cannot stay.
 */
static void
promote(struct consensus *c, uint64_t id)
{
	struct consensus_question q = { ASK_LEVEL, FSM_LEVEL, 0 };

	c->change.candidate = id;
	c->change.asked_ns = now_ns(c);
	if (!c->host.net.ask(c->host.net.arg, id, &q))
		change_answered(c, ANSWER_LOST);
}

void
change_sweep(struct consensus *c)
{
	if (c->change.candidate != 0 &&
	    now_ns(c) - c->change.asked_ns > PATIENCE_NS)
		change_answered(c, ANSWER_LOST);
	if (cures(c, FAULT_CHANGE_DROPPED) && consensus_serves(c) &&
	    c->change.ticket != NULL && c->change.candidate == 0 &&
	    guard_change_dropped(&c->raft))
		end(c, NO_ROOM);
}

static void
begin(struct consensus *c, const struct consensus_change *q)
{
	char address[CLUSTER_ADDRESS_MAX];

	/* Two changes at once could create two majorities. */
	assert(c->change.ticket == NULL);
	c->change.req = (struct raft_change){ .data = c };
	c->change.ticket = q->ticket;
	if (q->verb == CONSENSUS_PROMOTE) {
		promote(c, q->id);
	} else if (q->verb == CONSENSUS_REMOVE) {
		begun(c,
		    raft_remove(&c->raft, &c->change.req, q->id, on_change));
	} else if (members_find(&c->raft.configuration, q->id) != NULL) {
		begun(c, assign(c, q->id, RAFT_STANDBY));
	} else {
		c->change.learner = q->id;
		members_address(q->id, q->address, address);
		begun(c,
		    raft_add(&c->raft, &c->change.req, q->id, address,
		    on_change));
	}
}

void
consensus_change(struct consensus *c, const struct consensus_change *q)
{
	char text[TEXT_MAX];
	const char *error;

	assert(q->ticket != NULL && !c->in_step);
	if (q->verb == CONSENSUS_TRANSFER)
		transfer_request(c, q);
	else if ((error = refusal(c, q, text)) != NULL)
		c->host.user.changed(c->host.user.arg, q->ticket, error);
	else
		begin(c, q);
}
