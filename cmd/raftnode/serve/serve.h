/*
 * serve: handle clients and their requests, on the thread of the event loop.
 * A file calls only those that are declared above it here.
 *
 * A SET of a client, from file to file:
 *   conn.c          reads it and keeps a slot for its answer, in order
 *   dispatch.c      finds its row, checks the role, and sees that it is a write
 *   forward.c       passes it on to the leader, or holds it until there is one
 *   group_commit.c  at the leader, puts it into the next entry, which is
 *                   submitted once the previous one is committed
 *   consensus/      stores and sends the entry, and learns of its commit
 *   state/          applies it; group_commit.c fills the slot
 * The requests that share an entry are a round.  A GET joins a round too; a
 * round without writes only needs the voters to confirm the leader.
 * blocked.c keeps the requests that wait for a change or a lock.  multi.c
 * collects a transaction, which then travels like a SET.  eval.c sends a script
 * to the leader, where script_txn.c turns it into a transaction.
 */
#ifndef CMD_RAFTNODE_SERVE_SERVE_H
#define CMD_RAFTNODE_SERVE_SERVE_H

#include <sys/queue.h>

#include <netinet/in.h>
#include <stdlib.h>

#include <uv.h>

#include "cmd/raftnode/consensus/die.h"
#include "cmd/raftnode/net/trust_store.h"
#include "cmd/raftnode/peer/peer.h"
#include "cmd/raftnode/state/fsm.h"
#include "cmd/raftnode/users/users.h"
#include "lib/raft/password.h"

#define NODE_CONNS_MAX		1024	/* client connections */
/* These descriptors are reserved for peers and files. */
#define NODE_FILES		256U
#define NODE_WAITS_MAX		1024	/* blocked requests */
/* One connection may have this many unanswered requests. */
#define NODE_SLOTS_MAX		1024
/* The limit on the pending replies of one connection, in bytes. */
#define NODE_OUT_MAX		(UINT64_C(32) << 20)
/* The limit on the unsent replies of all connections. */
#define NODE_OUT_ALL		(UINT64_C(256) << 20)
/* A log entry is full at this size, or with this many requests. */
#define NODE_ENTRY_BYTES	(UINT64_C(512) << 10)
#define NODE_ENTRY_CNT		8192
/* The limit on the size of one write request. */
#define NODE_REQUEST_MAX	(UINT64_C(32) << 20)
/* A client's request must leave space for the arguments of FWD. */
#define NODE_ARGS_MAX		(RESP_ARGS_MAX - 8)

enum consistency { READ_LINEAR, READ_LEADER, READ_STALE };

struct node;
struct conn;
struct slot;

static inline void
node_check_alloc(int rc)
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
reply_array(struct buf *buf, size_t count)
{
	node_check_alloc(resp_array(buf, count));
}

static inline void
reply_number(struct buf *buf, int64_t number)
{
	node_check_alloc(resp_int(buf, number));
}

static inline void
reply_bytes(struct buf *buf, const void *data, size_t len)
{
	node_check_alloc(resp_bulk(buf, data, len));
}

static inline void
reply_text(struct buf *buf, const char *text)
{
	reply_bytes(buf, text, strlen(text));
}

/*
 * This hook may replace a reply.  It runs even if the client has disconnected.
 */
typedef void slot_fn(struct slot *slot, struct resp_arg *reply);

/* A placeholder for one reply, which keeps replies in the order of requests. */
struct slot {
	STAILQ_ENTRY(slot) entry;
	struct conn *conn;	/* NULL after the connection was closed. */
	bool is_active;		/* The slot is neither answered nor blocked. */
	bool done;
	bool write;		/* its request may change the state */
	/* Its request only refreshes a lock waiter; see group_commit.c. */
	bool is_lock_waiter;
	bool resp3;		/* Its reply must be converted to RESP3. */
	struct buf reply;
	/* The ticket of a detached slot, or 0. */
	uint64_t ticket;
	slot_fn *answered;	/* An optional hook for the reply. */
	void (*abandon)(struct slot *slot);	/* see slot_mark_blocked() */
	void *context;
};

STAILQ_HEAD(slot_list, slot);

/* The transaction of a connection. */
struct multi {
	struct fsm_txn txn;
	size_t asked_cnt;	/* keys of the last WATCH */
	bool watching, open;
	bool watch_failed;
	bool has_error;		/* a command was refused after MULTI */
};

struct conn {
	LIST_ENTRY(conn) entry;
	TAILQ_ENTRY(conn) dirty_entry, stopped_entry;
	struct node *node;
	struct stream *stream;
	struct buf in, out;
	size_t writing;		/* Bytes that the stream had to buffer. */
	struct slot_list slots;
	struct slot_list detached;	/* see slot_defer_reply() */
	size_t slots_cnt, active_cnt;	/* All slots, and the active ones. */
	size_t held;	/* Bytes of replies that wait for an earlier one. */
	size_t answer_len;	/* The estimated size of a reply. */
	size_t unread;		/* Unsent bytes, unchanged since progress_ns. */
	int64_t progress_ns;
	int64_t stopped_ms;	/* When reading was stopped. */
	enum consistency consistency;
	uint64_t id;
	bool peer;		/* The other side is a node, not a client. */
	bool uplink;		/* That node has forwarded requests here. */
	bool no_forward;
	bool needs_password;	/* If false, the client has all rights. */
	enum role role;
	const struct user *user;	/* The user who logged in, or NULL. */
	bool dirty, stopped, ending, closing;
	bool paused;		/* its next request has to wait for an answer */
	/*
	 * The write that waits for slow disks and pauses the connection, or
	 * NULL.
	 */
	const struct slot *delayed;
	/*
	 * The client hung up on a delayed write, so later writes are refused.
	 */
	bool gave_up;
	bool resp3;
	bool discarding;	/* a request that is too large is arriving */
	struct resp_skip skipped;	/* The progress of discarding it. */
	bool subscribed;	/* The client subscribes to +switch-master. */
	/* Its PSUBSCRIBE pattern that matches +switch-master, or "". */
	char pattern[32];
	struct multi multi;
	/* The address that a TCP client connected to; otherwise zeros. */
	struct sockaddr_in6 local_address;
	char name[64];
};

/* A parsed command and its context.  client is "" outside a session. */
struct request {
	struct conn *conn;
	struct slot *slot;	/* The reply goes here; NULL if nobody waits. */
	const struct command *command;	/* NULL for an unknown command. */
	const struct resp_arg *argv;
	size_t argc;
	enum consistency consistency;
	const unsigned char *client;
	size_t client_len;
	/* The sequence number in a session, or a script's ticket. */
	uint64_t seq;
};

/* May a request for the leader change the state? */
static inline bool
request_writes(const struct request *request)
{
	return request->command->kind == COMMAND_WRITE ||
	    (request->command->flags & RUNS_SCRIPT) != 0;
}

/* A read in a round; "after" counts the round's writes that precede it. */
struct waiting_read {
	struct slot *slot;
	size_t after;
	/* Its arguments start at this offset in round.args. */
	size_t at, argc;
};

/* The requests that share one log entry; see group_commit.c. */
struct round {
	struct fsm_batch batch;
	struct slot **writes;
	size_t writes_cnt, writes_cap, answered;
	struct waiting_read *reads;
	size_t reads_cnt, reads_cap, read_next;
	struct buf args;
	uint64_t origin;	/* The entry's id, or 0 if there is no entry. */
	int64_t clock;		/* The cluster time in the entry. */
};

struct options {
	const char *dir;
	uint64_t id;
	bool links;
	bool times;
	int64_t election_ms, heartbeat_ms;
	uint64_t reserve;
	unsigned int snapshot_entries;
	/* The master's name for Sentinel clients, or NULL. */
	const char *master_name;
	int ready_fd;
	const char *listen;	/* The TCP address for clients, or NULL. */
	const char *password_file, *users_file;
	/* Where to listen for nodes; NULL means this node's member address. */
	const char *bind;
	struct tls_files tls;
	bool last, verbose, quiet;
};

struct node {
	struct options options;
	/* The password of TCP clients, or "". */
	char password[PASSWORD_MAX];
	struct users users;
	uv_loop_t *loop;
	struct disk disk;
	struct peers peers;
	struct consensus *consensus;
	struct fsm *fsm;	/* The same as consensus_get_fsm(). */
	/* The pending request to demote or remove this leader, or NULL. */
	struct slot *resigning;
	bool leaving;		/* no more requests of clients are read */
	bool closing;		/* No requests are read at all. */
	/*
	 * When this node began to serve, or woke from a stall.  The silence of
	 * others counts from then.
	 */
	int64_t listening_since_ms;
	/* The cluster clock was clock_base at the boot time boot_base. */
	int64_t clock_base, boot_base;
	uv_timer_t sweep_timer;
	struct forwarder *forwarder;	/* private to forward.c */
	struct scripts *scripts;	/* private to script_txn.c */

	/* The state of group commit. */
	struct round rounds[2];
	struct round *next, *in_flight;
	bool entry_full;	/* The next round is full. */
	uint64_t origin;
	size_t script_runs_cnt;	/* scripts on their way into a round */
	/* A script keeps conflicting with writes, so no requests are read. */
	bool script_is_starving;
	bool needs_entry;
	/*
	 * All requests up to this time have been read, so the next round can
	 * check for silent lock waiters.  It is 0 if no check is due.
	 */
	int64_t read_until_ms;
	uv_timer_t expiry_timer;
	uv_timer_t announce_timer;	/* This timer only wakes the loop. */
	int64_t expiry_at;

	/* The connections and their blocked requests. */
	/*
	 * These point to input_run_next_request() and dispatch_local_read(),
	 * which the lower layers may not call directly.
	 */
	size_t (*take_request)(struct conn *conn, unsigned char *data,
	    size_t len);
	void (*read)(struct node *node, const struct resp_arg *argv,
	    size_t argc, struct buf *out);
	LIST_HEAD(conn_set, conn) conns;
	TAILQ_HEAD(conn_list, conn) dirty, stopped, closed;
	LIST_HEAD(blocked_list, blocked_request) blocked;
	size_t conns_cnt, conns_max, blocked_cnt;
	uint64_t out_bytes, next_conn, commands;
	/* When the loop should wake up, and when it last woke far too late. */
	int64_t wake_ns, stalled_ns;
	int64_t polling_ms;	/* When the last wait for events began. */
	/* Input that arrived after this time may not have been seen yet. */
	int64_t polled_ms;
	bool applied_something;
};

static inline bool
node_needs_password(const struct node *node)
{
	return node->password[0] != '\0' || node->options.users_file != NULL;
}

/* --- cluster_clock.c ----------------------------------------------------- */

/* Was this process stalled or suspended, until now or a moment ago? */
bool	node_was_stalled(const struct node *node);

/*
 * Record the times for node_was_stalled(), just before the loop waits for
 * events.
 */
void	node_update_stall_detection(struct node *node);

/*
 * Estimate the cluster clock: the time of the last applied entry, plus the time
 * since.  The estimate is never ahead of the leader's clock.
 */
int64_t	node_read_clock(const struct node *node);

/* Restart that estimate from the state's clock, unless this node serves. */
void	node_set_clock_from_log(struct node *node);

/* --- conn.c: clients, and other nodes that ask --------------------------- */

struct conn	*conn_new(struct node *node, struct stream *stream, bool peer);
void	conn_accept(struct node *node, int listener, bool tcp);

/* Return true if another connection is allowed; otherwise close the stream. */
bool	conn_admit_within_limit(const struct node *node, struct stream *stream);

void	conn_close(struct conn *conn);
void	conn_flush_all(struct node *node);

/*
 * Resume the stopped connections that may read again; return true if any did.
 */
bool	conn_resume_all(struct node *node);

void	conn_close_stalled(struct node *node);

/* Return the time from which on requests may still be unread. */
int64_t	conn_unread_since_ms(const struct node *node);
struct slot	*slot_new(struct conn *conn);

/*
 * Mark a slot whose reply may take long.  If the client disconnects, abandon is
 * called once, unless it is NULL, and must reply.  context is stored for it.
 */
void	slot_mark_blocked(struct slot *s, void (*abandon)(struct slot *),
	    void *context);

/*
 * Answer SLOT_LATER to another node, so that its other answers need not wait.
 * The reply to the slot that is returned leaves whenever it is ready, after a
 * line with SLOT_RESULT and the ticket.
 */
#define SLOT_LATER	"+LATER\r\n"
#define SLOT_RESULT	"+RESULT "
struct slot	*slot_defer_reply(struct slot *slot, uint64_t ticket);

/* Store the reply and give up the slot.  A NULL slot is ignored. */
void	slot_reply(struct slot *slot, const void *data, size_t len);
void	slot_reply_error(struct slot *slot, const char *text);
void	conn_reply(struct conn *conn, const void *data, size_t len);

/* Reply with the contents of the buffer, and release the buffer. */
void	conn_reply_buf(struct conn *conn, struct buf *reply);

/* Reply with text that is already encoded as RESP. */
void	conn_reply_raw(struct conn *conn, const char *text);

void	conn_reply_bulk(struct conn *conn, const void *data, size_t len);
void	conn_reply_error(struct conn *conn, const char *text);

/* --- access.c: who a client is, and what it may do ----------------------- */

/* Read the password and the users, or end the process. */
void	access_load_credentials(struct node *node);

/*
 * Reload the users.  On failure, log it, keep the old ones, and return false.
 */
bool	access_reload(struct node *node);

/*
 * argv is a name and a password, or only a password.  If either function
 * returns false, it has already sent the error to the client.
 */
bool	access_log_in(struct conn *conn, const struct resp_arg *argv,
	    size_t argc);
bool	access_allows(struct conn *conn, const struct command *command);

/* --- group_commit.c ------------------------------------------------------ */

void	round_init(struct node *node, struct consensus_user *user);
void	round_add_request(struct node *node, const struct request *request,
	    bool write);

/* Add a write of the leader's own, for which no client waits. */
void	round_add_internal_write(struct node *node, const struct resp_arg *argv,
	    size_t argc);
bool	round_has_requests(const struct node *node);
void	round_submit(struct node *node);
void	round_set_ttl_timer(struct node *node);

/* --- blocked.c ----------------------------------------------------------- */

void	blocked_add_request(struct node *node, const struct request *request);

/* Retry all blocked requests, after the state has changed. */
void	blocked_poll_all(struct node *node);

/* --- node_query_relay.c: asking another node for a client ----------------- */

void	node_query_start(struct node *node, struct conn *conn, uint64_t to,
	    uint64_t ms, const struct buf *command);

/* --- poll_level_and_space.c: the levels and disk space of members --------- */

void	poll_member_levels_and_space(struct node *node);

/* Is this leader, whose disk is full, still trying to hand over? */
bool	poll_is_seeking_successor(const struct node *node);

/* --- admit_request.c ------------------------------------------------------ */

#define ADMIT_TOO_OLD(level, release) \
	"ERR this command needs level " level ": every member must have been " \
	"started with raftnode " release " or later"

#define ADMIT_LATER	"BUSY the disks of a majority are slow"

/* Must the request wait until the disks have allocated more of the log? */
bool	admit_must_wait_for_disks(struct node *node,
	    const struct request *request);
void	admit_request(struct node *node, const struct request *request);

/* --- script_runner_process.c: the process for scripts --------------------- */

struct runner {
	struct node *node;
	void (*on_message)(struct runner *runner, const struct resp_arg *argv,
	    size_t argc);
	void (*ended)(struct runner *runner, const char *error);
	struct buf out;		/* Requests for the running process. */
	struct buf in;
	size_t sent;		/* The number of bytes of out already sent. */
	bool blocked;
	uv_poll_t *poll;	/* NULL if no process is running. */
	pid_t pid;
	int fd;
};

/* Start the process unless it is running.  Return 0, or -1 with errno. */
int	runner_start(struct runner *runner);

void	runner_flush(struct runner *runner);

/* Kill the process if it is running, and call ended. */
void	runner_stop(struct runner *runner);

/* --- script_txn.c: scripts at the leader --------------------------------- */

void	script_txn_init(struct node *node);
void	script_txn_add(struct node *node, const struct request *request);
void	script_txn_advance_all(struct node *node);
void	script_txn_stop_hung_runner(struct node *node);
void	script_txn_close(struct node *node);

/* --- forward.c: requests for the leader, whichever node that is ---------- */

#define FORWARD_UNREACHABLE	"CLUSTERDOWN the leader cannot be reached"
#define FORWARD_NO_LEADER	"CLUSTERDOWN there is no leader"
#define FORWARD_CHANGED		"CLUSTERDOWN the leader has changed"
#define FORWARD_UNKNOWN		"UNKNOWN the leader went away; perhaps done"
#define FORWARD_TIMEOUT_NS	INT64_C(5000000000)

void	forward_init(struct node *node);
serve_fn	forward_request;
/*
 * Send this command to the leader in place of the client's request.  If it is a
 * read, it is linearizable.
 */
void	forward_other_command(struct conn *conn, const struct resp_arg *argv,
	    size_t argc, slot_fn *answered);

/* Replace an older leader's "unknown command" with advice to upgrade. */
slot_fn	forward_advise_upgrade;
void	forward_advance(struct node *node);
bool	forward_has_held_requests(const struct node *node);
void	forward_close(struct node *node);
void	forward_encode(const struct request *request, struct buf *buf);

/*
 * If the request must not be passed on to another node, answer it and return
 * true.
 */
bool	forward_redirect_if_disabled(const struct node *node,
	    struct slot *slot);
bool	forward_is_notleader_reply(const unsigned char *answer, size_t len);

/* --- member_command.c ---------------------------------------------------- */

serve_fn	member_run_command;
void	member_report_result(void *arg, void *ticket, const char *error);
void	member_advance_changes(struct node *node);

/* --- snapshot_command.c: SNAPSHOT ---------------------------------------- */

void	snapshot_command_run(struct node *node, struct slot *slot, bool wait);
void	snapshot_command_on_stored(void *arg, uint64_t applied);
void	snapshot_command_on_failed(int errnum, bool attempt);

/* Return why the last snapshot failed, or "" if it succeeded. */
const char	*snapshot_command_get_error(void);

/* --- info.c -------------------------------------------------------------- */

void	info_format_text(struct node *node, struct buf *out);
void	info_format_members(struct node *node, struct buf *out);

/* --- redis_compat.c: commands about the connection, as Redis has them ---- */

serve_fn	redis_ping, redis_echo, redis_hello, redis_auth, redis_quit,
		redis_select, redis_reply_no_command_docs, redis_client,
		redis_config, redis_time, redis_refuse_http;
/* Append the header of a map, which in RESP2 is a flat array. */
void	redis_begin_map(const struct conn *conn, struct buf *buf, size_t pairs);

/* --- multi.c, eval.c, sentinel.c ----------------------------------------- */

serve_fn	multi_begin, multi_exec, multi_watch, multi_discard;
serve_fn	multi_queue;	/* Queue a request between MULTI and EXEC. */
serve_fn	eval_text, eval_sha, eval_manage_scripts;
serve_fn	sentinel_command, sentinel_role, sentinel_subscribe;
void	sentinel_append_info(const struct node *node, struct buf *out);
void	sentinel_disconnect_if_leaderless(struct node *node);
void	sentinel_publish_if_member_lost(struct node *node);

/* --- dispatch.c ---------------------------------------------------------- */

extern const struct command node_commands[];

void	dispatch_command(struct conn *conn, const struct resp_arg *argv,
	    size_t argc);
void	dispatch_local_read(struct node *node, const struct resp_arg *argv,
	    size_t argc, struct buf *out);

/* --- split_input.c -------------------------------------------------------- */

/*
 * Run or discard the first request in data.  Return the number of bytes used,
 * or 0 if the request is incomplete or invalid.
 */
size_t	input_run_next_request(struct conn *conn, unsigned char *data,
	    size_t len);

/* --- node_lifecycle.c ----------------------------------------------------- */

/* The part of serve_open() that needs no disk and no peers; it fills user. */
void	serve_init(struct node *node, struct consensus_user *user);

/*
 * Open the node's directory, but do not load the log.  The options must be set.
 */
void	serve_open(struct node *node);

void	serve_start(struct node *node);

/* Do all deferred work.  Call this before and after each wait for events. */
void	serve_run_pending(struct node *node);

/* Stop reading from clients, and hand over leadership. */
void	serve_begin_shutdown(struct node *node);

/* Must the shutdown still wait for replies, or for the new leader? */
bool	serve_is_draining(const struct node *node);

/* Stop all parts of the node; the event loop ends soon afterwards. */
void	serve_stop(struct node *node);

#endif /* CMD_RAFTNODE_SERVE_SERVE_H */
