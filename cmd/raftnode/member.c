/*
 * member: who belongs to the cluster.  One change at a time, by a
 * leader that has committed in its own term, and never one after which the
 * voters that answer would be less than a majority.
 */

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "guard.h"
#include "raftnode.h"

#define BEHIND	128		/* entries: more than are under way */
#define SILENT_NS	INT64_C(2000000000)
#define SILENT_BEATS	4
#define NEW_MS	2000		/* for a new leader to hear from all members */
#define STUCK_NS	INT64_C(3000000000)
#define TOO_NEW	"CLUSTERDOWN the leader is new; try again"
#define CHANGING	"BUSY leadership is changing"
#define NO_ROOM	"NOSPACE the disks of a majority are full"

/* What the members have stored, in their order, and since when that is too little. */
static struct progress {
	uint64_t id;
	raft_index match;
	int64_t since_ns;
} progress[CLUSTER_NODES_MAX];

/* Does the node that is to vote understand the log?  See promote(). */
static struct call candidate;
static int64_t asked_ns;

static int64_t transfer_end_ms;	/* its client waits no longer */

static bool
word(const struct resp_arg *arg, const char *text)
{
	return strlen(text) == arg->len &&
	    strncasecmp((const char *)arg->data, text, arg->len) == 0;
}

/* "n4", or "n4=tcp:HOST:PORT". */
static bool
node_id(const struct resp_arg *arg, uint64_t *id,
    char address[CLUSTER_ADDRESS_MAX])
{
	char text[CLUSTER_ADDRESS_MAX + 16];

	if (arg->len >= sizeof(text))
		return false;
	memcpy(text, arg->data, arg->len);
	text[arg->len] = '\0';
	return cluster_parse_member(text, id, address) == 0;
}

static const struct raft_server *
member(const struct node *n, uint64_t id)
{
	const struct raft_configuration *conf = &n->raft.configuration;
	unsigned int i;

	for (i = 0; i < conf->n; i++)
		if (conf->servers[i].id == id)
			return &conf->servers[i];
	return NULL;
}

/* A long election timeout must not make a dead node count for that long. */
static bool
alive(const struct node *n, uint64_t id)
{
	return node_hears(n, id, n->o.election_ms) &&
	    (node_hears(n, id, SILENT_NS / 1000000) ||
	    node_hears(n, id, SILENT_BEATS * n->o.heartbeat_ms));
}

/* Why it can neither vote nor lead; NULL: nothing is known against it. */
static const char *
unfit(const struct node *n, uint64_t id)
{
	if (!alive(n, id))
		return "ERR the node does not answer";
	if (node_forgot(n, id))
		return "ERR the node has lost entries that it had acknowledged; "
		    "replace it";
	return NULL;
}

static void
note_progress(struct node *n)
{
	const struct raft_configuration *conf = &n->raft.configuration;

	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++) {
		struct progress now = { i < conf->n ? conf->servers[i].id : 0, 0,
		    mono_now().ns };

		if (!n->serving || !node_hears(n, now.id, n->o.election_ms) ||
		    raft_match_index(&n->raft, now.id, &now.match) != 0 ||
		    now.match >= raft_commit_index(&n->raft))
			now.id = 0;
		if (now.id != progress[i].id || now.match != progress[i].match)
			progress[i] = now;
	}
}

/* A node whose disk hangs goes on answering heartbeats. */
bool
member_stuck(uint64_t id, raft_index match)
{
	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++)
		if (progress[i].id == id && progress[i].match == match)
			return mono_now().ns - progress[i].since_ns > STUCK_NS;
	return false;
}

/* Does it answer, and has it nearly all of the log?  A new leader learns that. */
static bool
follows(struct node *n, uint64_t id)
{
	raft_index match;

	if (raft_match_index(&n->raft, id, &match) != 0 || member_stuck(id, match))
		return false;
	return id == n->o.id || (unfit(n, id) == NULL &&
	    raft_last_index(&n->raft) - match <= BEHIND);
}

/*
 * Would a majority of the voters answer, were id (not) one of them?  Those that
 * are far behind cannot commit the change; libraft waits for a new voter.
 */
static bool
safe(struct node *n, uint64_t id, bool voter, char *why, size_t why_len)
{
	const struct raft_configuration *conf = &n->raft.configuration;
	unsigned int all = 0, up = 0, i;

	for (i = 0; i < conf->n; i++) {
		const struct raft_server *s = &conf->servers[i];

		if (s->id == id ? !voter : s->role != RAFT_VOTER)
			continue;
		all++;
		up += s->id == id ? alive(n, id) : follows(n, s->id);
	}
	if (all > 0 && up >= all / 2 + 1)
		return true;
	(void)snprintf(why, why_len, "ERR there would be %u voters, a majority "
	    "is %u, and %u answer and keep up", all, all / 2 + 1, up);
	return false;
}

/*
 * Does a majority of the voters answer, but not have room?  Then libraft makes no
 * entries, or none is committed.  id and voter are as for safe(); id 0: no change.
 */
static bool
lacks_room(const struct node *n, uint64_t id, bool voter)
{
	const struct raft_configuration *conf = &n->raft.configuration;
	unsigned int all = 0, up = 0, able = 0;

	for (unsigned int i = 0; i < conf->n; i++) {
		const struct raft_server *s = &conf->servers[i];

		if (s->id == id ? !voter : s->role != RAFT_VOTER)
			continue;
		all++;
		up += alive(n, s->id);
		able += alive(n, s->id) && !node_full(n, s->id);
	}
	return up > all / 2 && able <= all / 2;
}

/* For want of answers.  A leader that is new, or hung, has not read all of them. */
static void
refuse(const struct node *n, const struct request *q, const char *why)
{
	conn_error(q->conn, node_hung(n) ||
	    mono_now().ns / 1000000 - n->hearing_ms < NEW_MS ? TOO_NEW : why);
}

static void
on_change(struct raft_change *req, int status)
{
	struct node *n = req->data;
	struct slot *s = n->change_slot;
	char text[160];

	if (status == 0 && n->learner != 0) {
		n->state_changed = true;	/* member_go_on() is next */
		n->learner_ready = true;
		return;
	}
	n->change_slot = NULL;
	n->learner = 0;
	if (s == NULL)
		return;
	if (status == 0) {
		slot_reply(s, "+OK\r\n", 5);
	} else if (status == RAFT_NOCONNECTION) {
		slot_error(s, "ERR the node does not answer or cannot keep up");
	} else {
		(void)snprintf(text, sizeof(text), "UNKNOWN %s; see MEMBER LIST",
		    raft_strerror(status));
		slot_error(s, text);
	}
}

/* What was added replicates nothing yet: make it a learner. */
void
member_go_on(struct node *n)
{
	uint64_t id = n->learner;
	struct slot *s = n->change_slot;

	if (!n->learner_ready)
		return;
	n->learner_ready = false;
	n->learner = 0;
	memset(&n->change, 0, sizeof(n->change));
	n->change.data = n;
	if (raft_assign(&n->raft, &n->change, id, RAFT_STANDBY,
	    on_change) == 0)
		return;
	n->change_slot = NULL;
	if (s != NULL)
		slot_error(s, "UNKNOWN added, not a learner yet; add it again");
}

/* libraft has taken the change, or has not. */
static void
begun(struct node *n, struct slot *s, int rv)
{
	char text[160];

	n->change_slot = rv == 0 ? s : NULL;
	if (rv == 0)
		return;
	(void)snprintf(text, sizeof(text), "%s %s",
	    rv == RAFT_CANTCHANGE ? "BUSY" : "ERR", raft_strerror(rv));
	if (rv == RAFT_NOSPACE)
		slot_error(s, NO_ROOM);
	else if (rv == RAFT_NOTLEADER)	/* during a transfer, too */
		slot_error(s, CHANGING);
	else
		slot_error(s, text);
}

static void
refuse_candidate(struct node *n, const char *why)
{
	struct slot *s = n->change_slot;

	call_end(&candidate);
	n->change_slot = NULL;
	slot_error(s, why);
}

static void
on_level(struct call *c, const unsigned char *data, size_t len)
{
	struct node *n = c->node;
	struct fsm_info info;
	char text[24] = "";

	/* Release 0.1 says that it does not know the question. */
	if (data[0] == ':' && len <= sizeof(text))
		memcpy(text, data + 1, len - 1);
	fsm_info(n->fsm, &info);
	if (strtoull(text, NULL, 10) < info.level) {
		refuse_candidate(n, "ERR the node runs an older release, which "
		    "cannot read the log of this cluster any more");
		return;
	}
	/* This node may have been elected again since the question. */
	if (!n->serving || n->serving_term != raft_current_term(&n->raft)) {
		refuse_candidate(n, CHANGING);
		return;
	}
	call_end(c);
	begun(n, n->change_slot, raft_assign(&n->raft, &n->change, c->to,
	    RAFT_VOTER, on_change));
}

static void
on_silent(struct call *c, const char *why)
{
	(void)why;
	refuse_candidate(c->node, "ERR the node does not answer");
}

/*
 * libraft ends a transfer only when it knows the next leader.  A node that was
 * removed or is cut off does not hear of one.
 */
static void
expire_transfer(struct node *n)
{
	struct slot *s = n->transfer_slot;

	if (s == NULL || mono_now().ns / 1000000 < transfer_end_ms)
		return;
	n->transfer_slot = NULL;
	slot_error(s, "UNKNOWN this node has not heard of a new leader");
}

void
member_sweep(struct node *n)
{
	note_progress(n);
	expire_transfer(n);
	if (candidate.pipe != NULL && mono_now().ns - asked_ns > SILENT_NS)
		on_silent(&candidate, "timeout");
	if (n->serving && n->change_slot != NULL && candidate.pipe == NULL &&
	    guard_change_dropped(&n->raft))
		begun(n, n->change_slot, RAFT_NOSPACE);
}

/*
 * A node of an older release stops at the next entry, and nobody may have noticed
 * that yet: then the cluster would count on a voter that cannot stay.
 */
static void
promote(struct node *n, struct slot *s, uint64_t id)
{
	n->change_slot = s;
	candidate.answer = on_level;
	candidate.ended = on_silent;
	asked_ns = mono_now().ns;
	if (!call_begin(&candidate, n, id) ||
	    !call_ask(&candidate, "LEVEL", FSM_LEVEL, 0))
		refuse_candidate(n, "ERR the node does not answer");
}

/* Of the voters that can lead, the one that has most of the log; 0: none can. */
static uint64_t
successor(const struct node *n)
{
	const struct raft_configuration *conf = &n->raft.configuration;
	raft_index match, most = 0;
	uint64_t best = 0;
	unsigned int i;

	for (i = 0; i < conf->n; i++) {
		const struct raft_server *s = &conf->servers[i];

		if (s->role != RAFT_VOTER || s->id == n->o.id ||
		    unfit(n, s->id) != NULL ||
		    raft_match_index(&n->raft, s->id, &match) != 0)
			continue;
		if (best == 0 || match > most) {
			best = s->id;
			most = match;
		}
	}
	return best;
}

static void
change(struct node *n, const struct request *q, uint64_t id,
    const char *tcp)
{
	const struct raft_server *s = member(n, id);
	char text[160], address[CLUSTER_ADDRESS_MAX];
	bool add = word(&q->argv[1], "ADD");
	bool vote = word(&q->argv[1], "PROMOTE");
	bool remove = word(&q->argv[1], "REMOVE");

	if (n->change_slot != NULL) {
		conn_error(q->conn, "BUSY a change of members is under way");
		return;
	}
	if (add ? s != NULL && s->role != RAFT_SPARE : s == NULL) {
		conn_error(q->conn, add ? "ERR it is a member already" :
		    "ERR it is not a member");
		return;
	}
	/* Half added before, and not to be changed. */
	if (add && s != NULL && tcp[0] != '\0' && strcmp(s->address, tcp) != 0) {
		(void)snprintf(text, sizeof(text), "ERR it was added with the "
		    "address %s; remove it first", s->address);
		conn_error(q->conn, text);
		return;
	}
	if (vote && unfit(n, id) != NULL) {
		conn_error(q->conn, unfit(n, id));
		return;
	}
	if (add && s == NULL && n->raft.configuration.n >= CLUSTER_NODES_MAX) {
		conn_error(q->conn, "ERR too many members");
		return;
	}
	if (!add && !safe(n, id, vote, text, sizeof(text))) {
		refuse(n, q, text);
		return;
	}
	/*
	 * libraft's own check counts the room of voters that are down.  If room is
	 * lacking already, the change may be a step of the repair.
	 */
	if (lacks_room(n, id, vote) && !lacks_room(n, 0, false)) {
		conn_error(q->conn, "NOSPACE the disks of a majority would be full");
		return;
	}
	/* A lone voter leads without an election, so in this term, beside us. */
	if (id == n->o.id && !vote && node_voters(&n->raft.configuration) == 2) {
		(void)member_hand_over(n, successor(n));
		conn_error(q->conn, lacks_room(n, 0, false) ? NO_ROOM :
		    "BUSY the other voter takes over first");
		return;
	}
	memset(&n->change, 0, sizeof(n->change));
	n->change.data = n;
	n->learner = add && s == NULL ? id : 0;
	node_address(id, tcp, address);
	if (vote)
		promote(n, slot_new(q->conn), id);
	else if (remove)
		begun(n, slot_new(q->conn), raft_remove(&n->raft, &n->change,
		    id, on_change));
	else if (add && s == NULL)
		begun(n, slot_new(q->conn), raft_add(&n->raft, &n->change, id,
		    address, on_change));
	else
		begun(n, slot_new(q->conn), raft_assign(&n->raft, &n->change,
		    id, RAFT_STANDBY, on_change));
}

static void
on_transfer(struct raft_transfer *req)
{
	struct node *n = req->data;
	struct slot *s = n->transfer_slot;
	uint64_t leader = node_leader(n);

	n->transfer_slot = NULL;
	n->transferring = false;
	if (s == NULL)
		return;
	if (leader != 0 && leader == n->transfer_to)
		slot_reply(s, "+OK\r\n", 5);
	else
		slot_error(s, "UNKNOWN leadership was not taken over in time");
}

/*
 * A new leader serves only after an entry of its own, for which a majority must
 * have room.  This one can at least answer reads.
 */
static int
begin_transfer(struct node *n, uint64_t to)
{
	int rv;

	if (lacks_room(n, 0, false))
		return RAFT_NOSPACE;
	memset(&n->transfer, 0, sizeof(n->transfer));
	n->transfer.data = n;
	n->transfer_to = to;
	rv = raft_transfer(&n->raft, &n->transfer, to, on_transfer);
	n->transferring = rv == 0;
	return rv;
}

bool
member_hand_over(struct node *n, uint64_t to)
{
	return !n->transferring && unfit(n, to) == NULL &&
	    begin_transfer(n, to) == 0;
}

static void
transfer(struct node *n, const struct request *q, uint64_t to)
{
	char text[160];
	int rv;

	if (n->transferring) {
		conn_error(q->conn, "BUSY a transfer is under way");
		return;
	}
	if (to == n->o.id) {
		conn_reply(q->conn, "+OK\r\n", 5);
		return;
	}
	if (to == 0 && (to = successor(n)) == 0) {
		conn_error(q->conn, node_hung(n) ? TOO_NEW :
		    "ERR no other voter answers and has all that it acknowledged");
		return;
	}
	if (unfit(n, to) != NULL) {
		refuse(n, q, unfit(n, to));
		return;
	}
	if ((rv = begin_transfer(n, to)) != 0) {
		(void)snprintf(text, sizeof(text), "ERR %s",
		    rv == RAFT_BADID ? "it is not a voter" :
		    raft_strerror(rv));
		conn_error(q->conn, rv == RAFT_NOSPACE ? NO_ROOM : text);
		return;
	}
	n->transfer_slot = slot_new(q->conn);
	transfer_end_ms = mono_now().ns / 1000000 + 2 * n->o.election_ms + NEW_MS;
}

/* MEMBER ADD n | PROMOTE n | DEMOTE n | REMOVE n | TRANSFER [n] */
void
member_command(struct node *n, const struct request *q)
{
	char address[CLUSTER_ADDRESS_MAX] = "";
	uint64_t id = 0;

	if (q->argc < 2 || q->argc > 3 ||
	    (q->argc == 3 && !node_id(&q->argv[2], &id, address)) ||
	    (address[0] != '\0' && !word(&q->argv[1], "ADD")) ||
	    (q->argc == 2 && !word(&q->argv[1], "TRANSFER"))) {
		conn_error(q->conn, "ERR MEMBER LIST, ADD n, PROMOTE n, "
		    "DEMOTE n, REMOVE n or TRANSFER [n]");
		return;
	}
	if (!node_is_leader(n)) {
		forward_request(n, q, FORWARD_CHANGE);
	} else if (!n->serving) {
		conn_error(q->conn, TOO_NEW);
	} else if (word(&q->argv[1], "TRANSFER")) {
		transfer(n, q, id);
	} else if (word(&q->argv[1], "ADD") ||
	    word(&q->argv[1], "PROMOTE") || word(&q->argv[1], "DEMOTE") ||
	    word(&q->argv[1], "REMOVE")) {
		change(n, q, id, address);
	} else {
		conn_error(q->conn, "ERR unknown subcommand of MEMBER");
	}
}
