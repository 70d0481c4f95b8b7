/*
 * serve: clients and their requests.  One loop, one thread, one struct node.  Files call
 * only those that are declared above them here.
 *
 * A SET of a client, from file to file:
 *   conn.c          reads it and keeps a slot for its answer, in order
 *   dispatch.c      finds its row, checks the role, and sees that it is a write
 *   forward.c       passes it on to the leader, or holds it until there is one
 *   group_commit.c  at the leader, puts it into the next entry; serve_turn()
 *                   submits that once the one before is committed
 *   consensus/      stores and sends the entry, and learns of its commit
 *   state/          applies it; group_commit.c fills the slot
 * A GET waits in the same round, which needs only a confirmation if it has no writes.
 * A request that waits for a change or a lock is parked: blocked.c.
 * A transaction is collected by multi.c, and then takes the way of a SET.  A script takes
 * it from eval.c as far as the leader, where script_txn.c makes a transaction
 * of it.
 */
#ifndef CMD_RAFTNODE_SERVE_SERVE_H
#define CMD_RAFTNODE_SERVE_SERVE_H

#include <sys/queue.h>

#include <netinet/in.h>
#include <stdlib.h>

#include <uv.h>

#include "cmd/raftnode/consensus/die.h"
#include "cmd/raftnode/net/trust.h"
#include "cmd/raftnode/peer/peer.h"
#include "cmd/raftnode/state/fsm.h"
#include "cmd/raftnode/users/users.h"
#include "lib/raft/password.h"

#define NODE_CONNS_MAX		1024	/* client connections */
#define NODE_FILES		256U	/* descriptors that clients leave alone */
#define NODE_WAITS_MAX		1024	/* requests that are parked */
#define NODE_SLOTS_MAX		1024	/* unanswered requests a connection */
#define NODE_OUT_MAX		(UINT64_C(32) << 20)	/* replies asked for at once */
#define NODE_OUT_ALL		(UINT64_C(256) << 20)	/* and all unread ones */
#define NODE_ENTRY_BYTES	(UINT64_C(512) << 10)	/* a batch is full */
#define NODE_ENTRY_CNT		8192
#define NODE_REQUEST_MAX	(UINT64_C(32) << 20)	/* one that writes */
#define NODE_ARGS_MAX		(RESP_ARGS_MAX - 8)	/* a client's request */

enum consistency { READ_LINEAR, READ_LEADER, READ_STALE };

struct node;
struct conn;
struct slot;

static inline void
node_must(int rc)
{
	if (rc != 0)
		node_die(EX_OSERR, "out of memory");
}

static inline void *
node_alloc(size_t size)
{
	void *p = calloc(1, size);

	if (p == NULL)
		node_die(EX_OSERR, "out of memory");
	return p;
}

/* These append a part of a reply or a request, and cannot fail. */

static inline void
reply_array(struct buf *b, size_t count)
{
	node_must(resp_array(b, count));
}

static inline void
reply_number(struct buf *b, int64_t number)
{
	node_must(resp_int(b, number));
}

static inline void
reply_bytes(struct buf *b, const void *data, size_t len)
{
	node_must(resp_bulk(b, data, len));
}

static inline void
reply_text(struct buf *b, const char *text)
{
	reply_bytes(b, text, strlen(text));
}

/* Sees the reply before the client, even one that has gone, and may replace it. */
typedef void slot_fn(struct slot *s, struct resp_arg *reply);

/* The place of a reply in its connection's order. */
struct slot {
	STAILQ_ENTRY(slot) entry;
	struct conn *conn;	/* NULL: it is gone */
	bool soon, done;
	bool write;		/* its request may change the state */
	/* Its request only keeps a place; see group_commit.c. */
	bool in_line;
	bool resp3;		/* its reply comes in version 2, and leaves in 3 */
	struct buf reply;
	uint64_t ticket;	/* of a detached slot; otherwise 0 */
	slot_fn *answered;	/* or NULL */
	void (*abandon)(struct slot *s);	/* see slot_waits() */
	void *waits;
};

STAILQ_HEAD(slot_list, slot);

/* The transaction of a connection. */
struct multi {
	struct fsm_txn txn;
	size_t asked_cnt;	/* keys of the last WATCH */
	bool watching, open;
	bool unguarded;		/* a WATCH has failed */
	bool spoiled;		/* a command was refused after MULTI */
};

struct conn {
	LIST_ENTRY(conn) entry;
	TAILQ_ENTRY(conn) dirty_entry, stopped_entry;
	struct node *node;
	struct stream *stream;
	struct buf in, out;
	size_t writing;		/* bytes in the stream, until all have left */
	struct slot_list slots;
	struct slot_list detached;	/* see slot_detach() */
	size_t slots_cnt, soon_cnt;	/* unanswered; no matter what happens */
	size_t held;		/* bytes of answers behind an open slot */
	size_t answer_len;	/* expected, from the last ones */
	size_t unread;		/* since took_ns; for conn_sweep() */
	int64_t took_ns;
	int64_t stopped_ms;	/* a request has been unread since then */
	enum consistency consistency;
	uint64_t id;
	bool peer;		/* another node forwards */
	bool uplink;		/* and has done so */
	bool no_forward;
	bool needs_password;	/* false: it always has all rights */
	enum role role;
	const struct user *user;	/* of --users, who logged in; or NULL */
	bool dirty, stopped, ending, closing;
	bool paused;		/* its next request has to wait for an answer */
	const struct slot *delayed;	/* likewise, for this one; or NULL */
	bool gave_up;		/* on a delayed write; it may write no more */
	bool resp3;
	bool discarding;	/* a request that is too large is arriving */
	struct resp_skip skipped;	/* of that request */
	bool subscribed;	/* to +switch-master, by that name */
	char pattern[32];	/* of a PSUBSCRIBE that matches it, or "" */
	struct multi multi;
	struct sockaddr_in6 called;	/* by a client of --listen; otherwise zeros */
	char name[64];
};

/* A command with all that travels with it; client "": not part of a session. */
struct request {
	struct conn *conn;
	struct slot *slot;	/* for round_add(); NULL: nobody waits */
	const struct command *command;	/* its row; NULL if it is unknown */
	const struct resp_arg *argv;
	size_t argc;
	enum consistency consistency;
	const unsigned char *client;
	size_t client_len;
	uint64_t seq;		/* in its session; for a script, a ticket */
};

/* May a request for the leader change the state? */
static inline bool
request_writes(const struct request *q)
{
	return q->command->kind == COMMAND_WRITE ||
	    (q->command->flags & RUNS_SCRIPT) != 0;
}

/* A read that waits for a round, behind so many of its writes. */
struct waiting_read {
	struct slot *slot;
	size_t after;
	size_t at, argc;	/* in round.args */
};

/* What goes through the log together; see group_commit.c. */
struct round {
	struct fsm_batch batch;
	struct slot **writes;
	size_t writes_cnt, writes_cap, answered;
	struct waiting_read *reads;
	size_t reads_cnt, reads_cap, read_next;
	struct buf args;
	uint64_t origin;	/* 0: no entry, but a confirmation */
	int64_t clock;		/* of its entry */
};

struct options {
	const char *dir;
	uint64_t id;
	bool links;
	bool times;
	int64_t election_ms, heartbeat_ms;
	uint64_t reserve;
	unsigned int snapshot_entries;
	const char *master_name;	/* for Sentinel's clients, or NULL */
	int ready_fd;
	const char *listen;	/* clients by TCP, or NULL */
	const char *password_file, *users_file;
	const char *bind;	/* for other nodes; NULL: where they call */
	struct tls_files tls;
	bool last, verbose, quiet;
};

struct node {
	struct options o;
	char password[PASSWORD_MAX];	/* of clients over TCP; "": none */
	struct users users;
	uv_loop_t *loop;
	struct disk disk;
	struct peers peers;
	struct consensus *consensus;
	struct fsm *fsm;	/* its state */
	struct slot *resigning;	/* has asked this leader to give up its vote */
	bool leaving;		/* no more requests of clients are read */
	bool closing;		/* nor those of other nodes */
	int64_t hearing_ms;	/* of others since then, by mono_now() */
	int64_t clock_base, boot_base;	/* the cluster clock, and when */
	uv_timer_t sweep_timer;
	struct forwarder *forwarder;	/* private to forward.c */
	struct jobs *jobs;		/* private to script_txn.c */

	/* rounds */
	struct round rounds[2];
	struct round *next, *flying;
	bool entry_full;	/* next takes no more */
	uint64_t origin;
	size_t jobs_cnt;	/* scripts on their way into a round */
	bool job_starves;	/* so no more requests are read for now */
	bool tick_wanted;
	int64_t read_until_ms;	/* look for clients in line who were silent
				   until then; 0: no look is due */
	uv_timer_t due_timer;
	uv_timer_t announce_timer;	/* only causes a turn */
	int64_t due_at;

	/* clients */
	/* Bytes have come; this is input_take_request(). */
	size_t (*take_request)(struct conn *c, unsigned char *data, size_t len);
	void (*read)(struct node *n, const struct resp_arg *argv, size_t argc,
	    struct buf *out);	/* it may be answered now */
	LIST_HEAD(conn_set, conn) conns;
	TAILQ_HEAD(conn_list, conn) dirty, stopped, closed;
	LIST_HEAD(park_set, park) parks;
	size_t conns_cnt, conns_max, parks_cnt;
	uint64_t out_bytes, next_conn, commands;
	int64_t wake_ns, hung_ns;	/* the loop wants to go on; it was late */
	int64_t polling_ms;	/* the last wait for events began then */
	int64_t polled_ms;	/* later requests may not have been seen yet */
	bool applied_something;
};

static inline bool
node_needs_password(const struct node *n)
{
	return n->password[0] != '\0' || n->o.users_file != NULL;
}

/* --- cluster_clock.c -------------------------------------------------------------- */

/* Did this process stand still for long, until now or a moment ago? */
bool	node_hung(const struct node *n);
void	node_waits(struct node *n);		/* its loop is about to */

/*
 * The cluster clock, as far as this node knows: never ahead of the leader's.  It
 * goes on from the last entry that was applied here, with or without a leader.
 */
int64_t	node_clock(const struct node *n);
void	node_clock_set(struct node *n);		/* the state has another time */

/* --- conn.c: clients, and other nodes that ask --------------------------- */

struct conn	*conn_new(struct node *n, struct stream *s, bool peer);
void	conn_accept(struct node *n, int listener, bool tcp);
bool	conn_admit(const struct node *n, struct stream *s);	/* or close it */
void	conn_close(struct conn *c);
void	conn_flush_all(struct node *n);
bool	conn_resume_all(struct node *n);	/* were there any? */
void	conn_sweep(struct node *n);
/* Since when may a request have waited for this node to read it? */
int64_t	conn_unread_since_ms(const struct node *n);
struct slot	*slot_new(struct conn *c);

/*
 * It may take long.  abandon, unless NULL, is called once if whoever asked has
 * gone, and must still reply; waits is for it.
 */
void	slot_waits(struct slot *s, void (*abandon)(struct slot *), void *waits);
/*
 * Answer SLOT_LATER to another node, so that its other answers need not wait.
 * The reply to the slot that is returned leaves whenever it is ready, after a
 * line with SLOT_RESULT and the ticket.
 */
#define SLOT_LATER	"+LATER\r\n"
#define SLOT_RESULT	"+RESULT "
struct slot	*slot_detach(struct slot *s, uint64_t ticket);
void	slot_reply(struct slot *s, const void *data, size_t len);	/* or NULL */
void	slot_error(struct slot *s, const char *text);
void	conn_reply(struct conn *c, const void *data, size_t len);
void	conn_send(struct conn *c, struct buf *reply);	/* and release it */
void	conn_text(struct conn *c, const char *text);	/* a whole reply */
void	conn_bulk(struct conn *c, const void *data, size_t len);
void	conn_error(struct conn *c, const char *text);

/* --- access.c: who a client is, and what it may do ----------------------- */

/* Read the password and the users, or end the process. */
void	access_load(struct node *n);
/* Read the users again; false: that is logged, and nothing has changed. */
bool	access_reload(struct node *n);
/*
 * argv is a name and a password, or only a password.  If either function
 * returns false, the client has its answer.
 */
bool	access_log_in(struct conn *c, const struct resp_arg *argv, size_t argc);
bool	access_allows(struct conn *c, const struct command *command);

/* --- group_commit.c ------------------------------------------------------ */

void	round_init(struct node *n, struct consensus_user *user);
void	round_add(struct node *n, const struct request *q, bool write);
/* A write that nobody but this node has asked for. */
void	round_propose(struct node *n, const struct resp_arg *argv, size_t argc);
bool	round_busy(const struct node *n);	/* is any request unanswered? */
void	round_submit(struct node *n);
void	round_due(struct node *n);

/* --- blocked.c ----------------------------------------------------------- */

void	park_add(struct node *n, const struct request *q);
void	park_look(struct node *n);	/* something was applied */

/* --- node_query.c: what other nodes say, for a client -------------------- */

void	relay_add(struct node *n, struct conn *c, uint64_t to, uint64_t ms,
	    const struct buf *command);

/* --- member_survey.c: what a leader has to know of the others ------------------- */

void	survey_sweep(struct node *n);

/* Is another member with room to lead soon, because this disk is full? */
bool	survey_seeking(const struct node *n);

/* --- admit.c ------------------------------------------------------------- */

#define ADMIT_TOO_OLD(level, release) \
	"ERR this command needs level " level ": every member must have been " \
	"started with raftnode " release " or later"

#define ADMIT_LATER	"BUSY the disks of a majority are slow"

/* Must the request wait until the disks have allocated more of the log? */
bool	admit_later(struct node *n, const struct request *q);
void	admit(struct node *n, const struct request *q);

/* --- script_runner.c: the process for scripts ----------------------------------- */

struct runner {
	struct node *node;
	void (*said)(struct runner *r, const struct resp_arg *argv, size_t argc);
	void (*ended)(struct runner *r, const char *error);
	struct buf out;		/* append to it while the process is there */
	struct buf in;
	size_t sent;		/* of out */
	bool blocked;
	uv_poll_t *poll;	/* NULL: there is no process */
	pid_t pid;
	int fd;
};

int	runner_start(struct runner *r);		/* unless it is there; -1 with errno */
void	runner_flush(struct runner *r);
void	runner_stop(struct runner *r);		/* if it is there; calls ended */

/* --- script_txn.c: scripts at the leader --------------------------------- */

void	job_init(struct node *n);
void	job_add(struct node *n, const struct request *q);	/* EVAL */
void	job_turn(struct node *n);
void	job_sweep(struct node *n);
void	job_close(struct node *n);

/* --- forward.c: requests for the leader, whichever node that is ---------- */

#define FORWARD_UNREACHABLE	"CLUSTERDOWN the leader cannot be reached"
#define FORWARD_NO_LEADER	"CLUSTERDOWN there is no leader"
#define FORWARD_CHANGED		"CLUSTERDOWN the leader has changed"
#define FORWARD_UNKNOWN		"UNKNOWN the leader went away; perhaps done"
#define FORWARD_PATIENCE_NS	INT64_C(5000000000)

void	forward_init(struct node *n);
serve_fn	forward_request;
/* A request that this node makes in place of the client's.  A read is linear. */
void	forward_for(struct conn *c, const struct resp_arg *argv, size_t argc,
	    slot_fn *answered);
slot_fn	forward_explain;	/* why an older leader does not know such a request */
void	forward_turn(struct node *n);
bool	forward_holds(const struct node *n);	/* any request? */
void	forward_close(struct node *n);
void	forward_encode(const struct request *q, struct buf *b);
/* If the request must not be passed on to another node, answer it and return true. */
bool	forward_forbidden(const struct node *n, struct slot *s);
bool	forward_not_leader(const unsigned char *answer, size_t len);

/* --- member_command.c ------------------------------------------------------------ */

serve_fn	member_command;
void	member_changed(void *arg, void *ticket, const char *error);
void	member_turn(struct node *n);

/* --- snapshot_command.c: SNAPSHOT ------------------------------------------------- */

void	compact_ask(struct node *n, struct slot *s, bool wait);
void	compact_stored(void *arg, uint64_t applied);
void	compact_failed(int errnum, bool attempt);
const char	*compact_error(void);	/* why the last attempt failed, or "" */

/* --- info.c -------------------------------------------------------------- */

void	info_text(struct node *n, struct buf *out);
void	info_members(struct node *n, struct buf *out);

/* --- redis_compat.c: commands about the connection, as Redis has them ----------- */

serve_fn	redis_ping, redis_echo, redis_hello, redis_auth, redis_quit,
		redis_select, redis_command, redis_client, redis_config,
		redis_time, redis_http;
void	redis_map(const struct conn *c, struct buf *b, size_t pairs);	/* its head */

/* --- multi.c, eval.c, sentinel.c ----------------------------------------- */

serve_fn	multi_begin, multi_exec, multi_watch, multi_discard;
serve_fn	multi_queue;	/* any request between MULTI and EXEC */
serve_fn	eval_text, eval_sha, eval_script;
serve_fn	sentinel_command, sentinel_role, sentinel_subscribe;
void	sentinel_info(const struct node *n, struct buf *out);
void	sentinel_turn(struct node *n);
void	sentinel_sweep(struct node *n);

/* --- dispatch.c ---------------------------------------------------------- */

extern const struct command node_commands[];

void	command(struct conn *c, const struct resp_arg *argv, size_t argc);
void	command_read(struct node *n, const struct resp_arg *argv, size_t argc,
	    struct buf *out);

/* --- input.c ------------------------------------------------------------- */

/* Run or discard the first request.  Returns the bytes used; 0: too few. */
size_t	input_take_request(struct conn *c, unsigned char *data, size_t len);

/* --- serve.c ------------------------------------------------------------- */

/* The part of serve_open() that needs no disk and no peers; it fills user. */
void	serve_init(struct node *n, struct consensus_user *user);
void	serve_open(struct node *n);	/* n->o is set; the log is not read yet */
void	serve_start(struct node *n);
void	serve_turn(struct node *n);	/* before and after each wait for events */
void	serve_leave(struct node *n);	/* hand over, and finish what was taken */
bool	serve_needed(const struct node *n);	/* is that still going on? */
void	serve_stop(struct node *n);	/* the loop ends soon */

#endif /* CMD_RAFTNODE_SERVE_SERVE_H */
