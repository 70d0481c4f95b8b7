/*
 * raftnode: what its files share.  One loop, one thread, one struct node.
 *
 * Calls between files run one way.  From the ground up:
 *
 *   self guard message			this node, checks
 *   last join clear data		its log
 *   io call conn statefile		disk, other nodes, clients, the state
 *   fetch snapshot receive peer		what libraft hears and stores
 *   forward relay confirm round park	where requests wait
 *   member info survey compare announce	what is known of the members
 *   trace raft cmd			libraft; what a request asks for
 *   raftnode				the loop
 *
 * A file that hears of something first calls upwards through a function that
 * it was given.
 *
 * A SET of a client, from file to file:
 *   conn.c       reads it and keeps a slot for its answer, in order
 *   cmd.c        sees that it is a write: for the log, if this node leads,
 *   forward.c    else for the leader, over the uplink
 *   round.c      puts it into the next entry; raftnode.c's turn() submits
 *                that, once the one before is committed
 *   io.c         writes and sends it for libraft
 *   raft.c       hears of its commit
 *   state/fsm.c  applies it; round.c fills the slot
 * A GET waits in the same round, which confirm.c ends if it has no writes.
 * What waits for a change or a lock is parked: park.c.
 *
 * Between nodes: call.c connects, receive.c and message.c read, guard.c checks.
 * snapshot.c saves the state, and fetch.c brings it to a node that is far
 * behind.
 */
#ifndef CMD_RAFTNODE_RAFTNODE_H
#define CMD_RAFTNODE_RAFTNODE_H

#include <raft.h>
#include <raft/uv.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

#include "cmd/raftnode/state/fsm.h"
#include "cmd/raftnode/state/resp.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/raft/cluster.h"
#include "lib/raft/hello.h"
#include "lib/raft/password.h"

#define NODE_CONNS_MAX		1024	/* client connections */
#define NODE_FILES		256U	/* descriptors that clients leave alone */
#define NODE_WAITS_MAX		1024	/* RWATCH, TAIL, LOCKWAIT in progress */
#define NODE_SLOTS_MAX		1024	/* unanswered requests a connection */
#define NODE_OUT_MAX		(UINT64_C(32) << 20)	/* replies asked for at once */
#define NODE_OUT_ALL		(UINT64_C(256) << 20)	/* and all unread ones */
#define NODE_ENTRY_BYTES	(UINT64_C(512) << 10)	/* a batch is full */
#define NODE_ENTRY_CNT		8192
#define NODE_REQUEST_MAX	(UINT64_C(32) << 20)	/* one that writes */
#define NODE_SEND_MAX		128	/* messages on their way to a peer */
#define NODE_ARGS_MAX		(RESP_ARGS_MAX - 8)	/* a client's request */
#define NODE_SWEEP_MS		1000
#define NODE_SEGMENT		(4U << 20)	/* libraft's log grows by so much */

enum consistency { READ_LINEAR, READ_LEADER, READ_STALE };

struct node;
struct conn;

/* The place of a reply in its connection's order. */
struct slot {
	STAILQ_ENTRY(slot) entry;
	struct conn *conn;	/* NULL: it is gone */
	bool soon, done;
	bool in_line;		/* its request only keeps a place; see round.c */
	struct buf reply;
	void (*abandon)(struct slot *s);	/* see slot_waits() */
	void *waits;
};

STAILQ_HEAD(slot_list, slot);

/* An answer that waits for something to happen in the state. */
struct park {
	LIST_ENTRY(park) entry;
	struct node *node;
	struct slot *slot;
	uv_timer_t timer;
	uint64_t cursor;
	struct buf args;	/* copies of argv's bytes */
	struct resp_arg *argv;
	size_t argc;
};

struct conn {
	LIST_ENTRY(conn) entry;
	TAILQ_ENTRY(conn) dirty_entry, stopped_entry;
	struct node *node;
	uv_pipe_t *pipe;
	struct buf in, out, writing;
	uv_write_t write;
	struct slot_list slots;
	size_t slots_cnt, soon_cnt;	/* unanswered; no matter what happens */
	size_t held;		/* bytes of answers behind an open slot */
	size_t answer_len;	/* expected, from the last ones */
	size_t unread;		/* since took_ns; for conn_sweep() */
	int64_t took_ns;
	int64_t stopped_ms;	/* a request has been unread since then */
	enum consistency consistency;
	uint64_t id;
	bool peer;		/* another node forwards */
	bool no_forward;
	bool stranger;		/* has to give the password first */
	bool dirty, reading, stopped, ending, closing, write_busy;
	bool in_multi;		/* everything is refused until EXEC */
	char name[64];
};

/* A command with all that travels with it; client "": not part of a session. */
struct request {
	struct conn *conn;
	const struct resp_arg *argv;
	size_t argc;
	enum consistency consistency;
	const unsigned char *client;
	size_t client_len;
	uint64_t seq;
};

/* A read that waits for a round, behind so many of its writes. */
struct waiting_read {
	struct slot *slot;
	size_t after;
	size_t at, argc;	/* in round.args */
};

/* What goes through the log together; see round.c. */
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

struct forward {
	STAILQ_ENTRY(forward) entry;
	struct slot *slot;
	bool write;
	int64_t sent_ns;
};

/* A connection to another node, which answers in order; see call.c. */
struct call {
	struct node *node;
	uint64_t to;
	uv_pipe_t *pipe;	/* NULL: there is none */
	int64_t heard_ns;
	struct buf in;
	void (*answer)(struct call *c, const unsigned char *data, size_t len);
	void (*ended)(struct call *c, const char *why);	/* by the other side */
};

/*
 * A connection to the leader over which requests are passed on.  Its answers
 * come in order, so changes of members, which may take seconds, have their own.
 */
enum forward_kind { FORWARD_READ, FORWARD_WRITE, FORWARD_CHANGE };

struct uplink {
	struct call call;
	struct buf out;		/* leaves once a turn */
	STAILQ_HEAD(forward_list, forward) sent;
	size_t sent_cnt;
	int64_t until_ns;	/* it goes to the last leader; 0: to the present one */
	int64_t knocked_ns;	/* out waits for an answer since then; 0: it does not */
};

struct peer {
	uint64_t id;		/* 0: free */
	unsigned int sending;
	bool away;		/* entries did not reach it, and it is silent since */
	uint64_t first;		/* of the entries on their way; 0: there are none */
	int64_t heard_ns;
	bool forgot;		/* it lacks entries that it had acknowledged */
	bool full;		/* its disk has too little room for libraft */
};

#define LATENCIES	1024

struct options {
	const char *dir;
	uint64_t id;
	bool links;
	int64_t election_ms, heartbeat_ms;
	uint64_t reserve;
	unsigned int snapshot_entries;
	int ready_fd;
	const char *listen;	/* clients by TCP, or NULL */
	const char *password_file;
	bool last, verbose, quiet;
};

struct node {
	struct options o;
	struct cluster cluster;
	uint64_t added_term;	/* see cluster_term_read() */
	uint64_t loaded_index;	/* the end of the log at the start */
	char log_dir[512];
	char password[PASSWORD_MAX];	/* of clients over TCP; "": none */
	uv_loop_t *loop;

	/* raft */
	struct raft raft;
	struct raft_io io;
	struct raft_uv_transport transport;
	struct raft_fsm raft_fsm;
	struct raft_tracer tracer;
	struct fsm *fsm;
	bool state_changed, closing;
	unsigned short last_state;
	raft_term last_term;
	raft_id last_leader;
	bool serving;		/* leader, and an entry of ours is committed */
	int64_t begin_at_ns;	/* try again then to serve; 0: no need */
	raft_term serving_term;
	int64_t hearing_ms;	/* of others since then, by mono_now() */
	int64_t clock_base, boot_base;	/* the cluster clock, and when */
	uint64_t applied_bytes;	/* since the last snapshot */
	uint64_t snapshot_index;	/* of that one */
	uint64_t snapshot_bytes;	/* of them make the next one due */
	int64_t snapshot_early_ns;	/* from then on, fewer do */
	unsigned int snapshot_entries;	/* or so many entries */
	uint64_t state_applied;	/* the last entry in the restored state */
	bool disk_full;		/* nothing that adds data is taken */
	bool loaded;		/* libraft has read the log, and runs */
	bool no_room;		/* the log cannot grow */
	bool no_snapshots;	/* nor be cut, where its directory is */
	struct peer peers[CLUSTER_NODES_MAX];
	int64_t latency_ns[LATENCIES];
	uint64_t latency_cnt;
	int64_t slow_told_ns;
	unsigned int writing;	/* appends that are not on the disk yet */
	int64_t writing_ns;	/* none of them has ended since then */

	/* rounds */
	struct round rounds[2];
	struct round *next, *flying;
	bool entry_full;	/* next takes no more */
	uint64_t origin;
	bool tick_wanted;
	int64_t read_until_ms;	/* look for clients in line who were silent
				   until then; 0: no look is due */
	uv_timer_t due_timer;
	int64_t due_at;

	/* clients */
	void (*command)(struct conn *c, const struct resp_arg *argv,
	    size_t argc);	/* a request has come */
	void (*read)(struct node *n, const struct resp_arg *argv, size_t argc,
	    struct buf *out);	/* it may be answered now */
	LIST_HEAD(conn_set, conn) conns;
	TAILQ_HEAD(conn_list, conn) dirty, stopped;
	LIST_HEAD(park_set, park) parks;
	size_t conns_cnt, conns_max, parks_cnt;
	uint64_t out_bytes, next_conn, commands;
	int64_t wake_ns, hung_ns;	/* the loop wants to go on; it was late */
	int64_t polling_ms;	/* the last wait for events began then */
	int64_t polled_ms;	/* later requests may not have been seen yet */
	bool applied_something;
	struct uplink uplink, change_uplink;
	uv_poll_t client_poll, peer_poll;
	uv_poll_t client_tcp_poll, peer_tcp_poll;
	int client_fd, peer_fd, client_tcp_fd, peer_tcp_fd;
	uv_check_t check;
	uv_prepare_t prepare;
	uv_timer_t sweep_timer;
	uv_signal_t sigint, sigterm;
	int signal;

	/* membership */
	struct raft_change change;
	struct slot *change_slot;
	uint64_t learner;	/* added, to become a learner next; 0: none */
	bool learner_ready;
	struct raft_transfer transfer;
	struct slot *transfer_slot;
	uint64_t transfer_to;
	bool transferring;
};

/* --- self.c -------------------------------------------------------------- */

_Noreturn void	node_die(int status, const char *why);
unsigned int	node_voters(const struct raft_configuration *conf);
bool	node_is_leader(const struct node *n);
/* The last committed entry that is on this disk. */
uint64_t	node_commit(const struct node *n);
/* The last entry in the state; a restored one may be ahead of libraft. */
uint64_t	node_applied(struct node *n);
uint64_t	node_leader(const struct node *n);	/* 0: none known */

/* Has this node, or the other one, sent anything in so long? */
bool	node_hears(const struct node *n, uint64_t id, int64_t within_ms);
int64_t	node_silence_ms(const struct node *n, uint64_t id);	/* -1: for ever */

/* Did this process stand still for long, until now or a moment ago? */
bool	node_hung(const struct node *n);
void	node_waits(struct node *n);		/* its loop is about to */

/*
 * The cluster clock, as far as this node knows: never ahead of the leader's.  It
 * goes on from the last entry that was applied here, with or without a leader.
 */
int64_t	node_clock(const struct node *n);
void	node_clock_set(struct node *n);		/* the state has another time */

/* Take a snapshot at libraft's next event. */
void	node_snapshot_now(struct node *n);

/* A member's address as the log has it: "tcp:...", or nK for "". */
void	node_address(uint64_t id, const char *address,
	    char out[CLUSTER_ADDRESS_MAX]);

/* --- last.c: where the log ended ----------------------------------------- */

#define LAST_FORGOTTEN	"the leader lacks entries that were committed: a " \
	"node has come back from an older copy; see raftnode(8), CAVEATS"

void	last_open(const struct node *n, int dirfd);
void	last_stored(uint64_t last, uint64_t commit);	/* now, on disk */
uint64_t last_committed(void);	/* at least so much was, here */
int	last_shorten(uint64_t last);	/* it will; before it does.  0, -1 */
uint64_t last_lost(uint64_t last);	/* entries, if it ends here */
bool	last_ended(uint64_t last);	/* was this noted as its end? */
void	last_whole(const struct node *n, uint64_t last);	/* or die */
void	last_voted(uint64_t in_term, uint64_t voted_for);	/* 0: nobody */
/* Is this what was last said of the vote?  Or die. */
void	last_remembers(const struct node *n, uint64_t in_term,
	    uint64_t voted_for);
/* Is the log not where it was?  It was deleted, or a copy has its place. */
bool	last_gone(const struct node *n);

/* --- join.c: a new member is no voter of the past ------------------------ */

void	join_open(const struct node *n, int dirfd);
bool	join_pending(void);		/* are its members those of the past? */
void	join_hear(struct node *n, const struct raft_message *m);
/* The log on the disk ends with this entry. */
void	join_stored(struct node *n, raft_term term, raft_index index);

/* --- clear.c: what a crash left in the log's directory ------------------- */

void	clear_leftovers(const struct node *n, int dirfd);
/* Afterwards: the newest snapshot's file, unless the log can replace it; or NULL. */
const char	*clear_needed_snapshot(void);

/* --- heap.c -------------------------------------------------------------- */

void	heap_init(void);	/* libraft gets its memory, or the node ends */

/* --- data.c -------------------------------------------------------------- */

void	data_open(struct node *n);
void	data_own(struct node *n);	/* mark the log as this cluster's */
void	data_keep(const struct node *n);	/* restore a deleted cluster file */

/* --- io.c ---------------------------------------------------------------- */

/* What libraft's storage asks of those above it. */
struct node_io_hooks {
	/* Keep a snapshot back until its state is on the disk; false: no need. */
	bool (*put)(unsigned int trailing, struct raft_io_snapshot_put *req,
	    const struct raft_snapshot *s, raft_io_snapshot_put_cb cb);
	bool (*fetching)(void);		/* is a state being fetched? */
};

void	node_io_wrap(struct node *n, const struct node_io_hooks *hooks);
void	node_io_turn(struct node *n);	/* after each of libraft's turns */
/* As libraft loads the log, damaged or not. */
int	node_io_load(struct raft_io *io, raft_term *term, raft_id *voted_for,
	    struct raft_snapshot **snapshot, raft_index *start,
	    struct raft_entry *entries[], size_t *cnt);
/*
 * The newest members in a loaded log, committed or not; NULL: it names none.
 * room is the caller's to close.
 */
const struct raft_configuration	*node_io_members(const struct raft_snapshot *s,
	    const struct raft_entry *entries, size_t cnt,
	    struct raft_configuration *room);
void	node_heard(struct node *n, uint64_t id);	/* it leads or answers */
bool	node_forgot(const struct node *n, uint64_t id);	/* see struct peer */
bool	node_full(const struct node *n, uint64_t id);	/* the same */
void	node_give(struct node *n, struct raft_message *m);	/* to libraft */
/* The same for AppendEntries without the entries, which stay the caller's. */
void	node_give_header(struct node *n, const struct raft_message *m);
void	node_put(struct node *n, unsigned int trailing,
	    struct raft_io_snapshot_put *req, const struct raft_snapshot *s,
	    raft_io_snapshot_put_cb cb);

/* --- disk.c: how the disk does ------------------------------------------- */

int64_t	node_latency_p99(const struct node *n);
void	node_disk_check(struct node *n);	/* sets disk_full */

/* Is there room for the log to grow?  0, or an errno. */
int	node_disk_room(const struct node *n);

/* --- call.c: questions to other nodes ------------------------------------ */

#define CALL_ANSWER_MAX	NODE_OUT_ALL

/*
 * A pipe from raft_malloc() that is connected, or will be, with the hello in
 * its queue; NULL: it is known at once that the node cannot be reached.
 */
uv_pipe_t	*call_connect(struct node *n, uint64_t to,
		    enum hello_kind kind);

/* c->answer and c->ended are set, c->pipe is NULL.  False: as above. */
bool	call_begin(struct call *c, struct node *n, uint64_t to);
void	call_end(struct call *c);	/* also if there is none */

/* Queue a copy: false if that is not possible. */
bool	call_send(struct call *c, const struct buf *questions);
bool	call_ask(struct call *c, const char *word, uint64_t first,
	    uint64_t second);
size_t	call_unsent(const struct call *c);	/* bytes in the queue */
/* Where a node says that it listens; this node's log may be too old to know. */
void	call_learn(const struct node *n, uint64_t id, const char *address);

/* --- announce.c ---------------------------------------------------------- */

void	announce_sweep(struct node *n);
/* member: "n4=tcp:HOST:PORT" */
bool	announce_hear(const struct node *n, const struct resp_arg *member);

/* --- conn.c: clients, and other nodes that ask --------------------------- */

struct conn	*conn_new(struct node *n, uv_pipe_t *pipe, bool peer);
void	conn_accept(struct node *n, int from);
bool	conn_admit(const struct node *n, int fd);	/* or tell it -BUSY */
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
void	slot_reply(struct slot *s, const void *data, size_t len);	/* or NULL */
void	slot_error(struct slot *s, const char *text);
void	conn_reply(struct conn *c, const void *data, size_t len);
void	conn_error(struct conn *c, const char *text);

/* --- statefile.c: the state in files, of which libraft has records ------- */

#define STATE_RECORD	48

struct state_record {
	uint64_t index;		/* in the file's name */
	uint64_t applied;	/* the last entry that is in it */
	uint64_t len, check;
};

void	state_put_record(const struct state_record *r,
	    unsigned char p[STATE_RECORD]);
int	state_record(const void *data, size_t len, struct state_record *r);
int	state_open(const struct node *n, uint64_t index);
int	state_new(const struct node *n);	/* has no name yet */
int	state_publish(const struct node *n, int fd, uint64_t index);
struct fsm	*state_read(int fd, const struct state_record *r);
void	state_free(struct node *n, struct fsm *f);	/* beside the loop */
void	state_sweep(struct node *n, uint64_t newest);	/* delete older ones */

/* --- fetch.c: the state for a node that is far behind -------------------- */

void	fetch_offer(struct node *n, struct raft_message *m);
void	fetch_turn(struct node *n);
struct fsm	*fetch_take(uint64_t index);
bool	fetch_busy(void);
void	fetch_sweep(void);
void	fetch_serve(struct conn *c, uint64_t index, uint64_t at);

/* --- snapshot.c ---------------------------------------------------------- */

void	state_init(struct node *n);
void	state_stop(void);
void	state_ask(struct node *n, struct slot *s, bool wait);	/* for one */
void	state_failed(int errnum);	/* tell the clients that wait for one */
#define STATE_IN_LIBRAFT	(-1)	/* as errnum: libraft does not say why */
void	state_attempt_failed(int errnum);	/* and tell state_error(), too */
const char	*state_error(void);	/* why the last one failed, or "" */
bool	state_due(const struct node *n);
int	state_snapshot(struct node *n, struct raft_buffer *bufs[],
	    unsigned int *cnt);
bool	state_put(unsigned int trailing, struct raft_io_snapshot_put *req,
	    const struct raft_snapshot *s, raft_io_snapshot_put_cb cb);
struct fsm	*state_load(const struct node *n, const struct raft_buffer *b,
	    struct state_record *r);	/* or die */
void	state_restore(struct node *n, const struct raft_buffer *b);

/* --- receive.c: a peer's messages; takes the pipe, from raft_malloc() ---- */

void	receive_new(struct node *n, uint64_t id, uv_pipe_t *pipe);
void	receive_stop(void);

/* --- peer.c -------------------------------------------------------------- */

void	peer_init(struct node *n);
void	peer_accept(struct node *n, int from);
void	peer_sweep(struct node *n);
void	peer_stop(struct node *n);

/* --- forward.c ----------------------------------------------------------- */

void	forward_init(struct node *n);
void	forward_request(struct node *n, const struct request *q,
	    enum forward_kind kind);
void	forward_leader(struct node *n, uint64_t leader);	/* it is another */
void	forward_close(struct node *n, const char *why);
void	forward_flush(struct node *n);
void	forward_sweep(struct node *n);

/* --- relay.c: what other nodes say, for a client ------------------------- */

void	relay_add(struct node *n, struct conn *c, uint64_t to, uint64_t ms,
	    const struct buf *command);

/* --- confirm.c: does this node still lead? ------------------------------- */

void	confirm_init(struct node *n);
/* overdue is called once, after an election timeout; the question stays open. */
void	confirm_begin(struct node *n, void (*done)(struct node *n),
	    void (*overdue)(struct node *n));
bool	confirm_open(void);	/* is the last question without a majority? */
void	confirm_end(void);
void	confirm_answer(struct node *n, uint64_t term, uint64_t number,
	    struct buf *out);

/* --- round.c ------------------------------------------------------------- */

void	round_init(struct node *n);
void	round_add(struct node *n, const struct request *q, bool write);
/* A write that nobody but this node has asked for. */
void	round_propose(struct node *n, const struct resp_arg *argv, size_t argc);
void	round_submit(struct node *n);
void	round_applied(struct node *n, const struct raft_buffer *entry);
void	round_lost(struct node *n);	/* no longer leader */
void	round_due(struct node *n);

/* --- park.c -------------------------------------------------------------- */

void	park_add(struct node *n, const struct request *q);
void	park_look(struct node *n);	/* something was applied */

/* --- info.c -------------------------------------------------------------- */

void	info_text(struct node *n, struct buf *out);
void	info_members(struct node *n, struct buf *out);

/* --- member.c ------------------------------------------------------------ */

void	member_command(struct node *n, const struct request *q);
void	member_go_on(struct node *n);	/* the second half of an addition */
void	member_sweep(struct node *n);

/* Has it lacked committed entries for seconds, and stored none behind match? */
bool	member_stuck(uint64_t id, raft_index match);
bool	member_hand_over(struct node *n, uint64_t to);	/* leadership */

/* --- survey.c: what a leader has to know of the others ------------------- */

void	survey_sweep(struct node *n);

/* Is another member with room to lead soon, because this disk is full? */
bool	survey_seeking(const struct node *n);

/* The answer of one that is asked; false: it is no such question. */
bool	survey_answer(struct node *n, const struct resp_arg *word,
	    struct buf *out);

/* --- compare.c: has this node the leader's history? ---------------------- */

void	compare_sweep(struct node *n);

/* The state has another digest: from one more entry, or a snapshot. */
void	compare_applied(const struct node *n, uint64_t index);
void	compare_restored(const struct node *n, uint64_t index);

/*
 * A state takes the place of this node's, log and all: does it have the entries
 * that are committed here?  At the start these are in the log only, so compare.c
 * has to see what was loaded.
 */
void	compare_loaded(const struct raft_snapshot *s, uint64_t start,
	    const struct raft_entry *entries, size_t cnt);
void	compare_fetched(struct node *n, const struct fsm *f, uint64_t applied);

/* For a follower that has applied as much, and knows that so much is committed. */
int64_t	compare_answer(struct node *n, uint64_t index,
	    uint64_t committed);

/* --- trace.c, raft.c ----------------------------------------------------- */

void	node_trace(struct raft_tracer *t, int type, const void *info);
void	node_raft_init(struct node *n);
void	node_raft_start(struct node *n);
_Noreturn void	node_raft_last(struct node *n);	/* --last */
void	node_raft_watch(struct node *n);	/* follow changes of state */
void	node_raft_close(struct node *n);
void	node_note_members(struct node *n);	/* in the cluster file */

/* --- cmd.c --------------------------------------------------------------- */

void	command(struct conn *c, const struct resp_arg *argv, size_t argc);
void	command_read(struct node *n, const struct resp_arg *argv, size_t argc,
	    struct buf *out);

#endif /* CMD_RAFTNODE_RAFTNODE_H */
