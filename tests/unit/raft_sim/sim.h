/*
 * sim: up to five nodes in one process on virtual time, with libraft and with
 * raftnode's own consensus/, state/ and serve/.  Disk, network, clients and the
 * process for scripts are made here.  A seed decides everything, so a run can
 * be repeated.
 *
 * Source:  Zhou et al., "FoundationDB", SIGMOD 2021, section 4.
 * Units:   microseconds, unless a name says otherwise.
 * Memory:  a run has a process of its own.  A crashed node's memory is abandoned.
 */
#ifndef TESTS_RAFT_SIM_H
#define TESTS_RAFT_SIM_H

#include <sys/queue.h>

#include <raft.h>

#include "sim_serve.h"
#include "cmd/raftnode/consensus/consensus.h"
#include "cmd/raftnode/consensus/libraft_bugs.h"
#include "cmd/raftnode/state/fsm.h"

#define NODES		5
#define INDEX_MAX	16384		/* of entries, and of terms, in a run */
#define MS		INT64_C(1000)
#define ELECTION_MS	300
/* NOLINTNEXTLINE(bugprone-macro-parentheses): it declares n */
#define EACH(n)		for (struct node *n = &sim.nodes[1]; n <= &sim.nodes[NODES]; n++)

#define COUNTS(X) \
	X(lost) X(late) X(doubled) X(cuts) X(pauses) X(crashes) X(power_cuts) \
	X(slow_disks) X(full_disks) X(disk_errors) X(failed_saves) X(snapshots) \
	X(fetches) X(added) X(promoted) X(demoted) X(removed) X(transfers) \
	X(reused) X(leaders) X(writes) X(reads) X(forwarded) X(resets) \
	X(refusals) X(unknown_outcomes) X(repeated_writes) X(script_runs) \
	X(grants) X(reads_beside_learners) X(replaced_leaders_awake) \
	X(restarts_in_election) X(overdue_confirmations)

struct counts {
#define FIELD(name) uint64_t name;
	COUNTS(FIELD)
#undef FIELD
};

struct node;
typedef void event_fn(struct node *n, void *arg);

struct note {
	unsigned char data[64];
	size_t len;		/* 0: there is none */
};

/* What outlives a process. */
struct stored {
	struct cluster cluster;	/* id 0: the node has no directory */
	uint64_t added_term, term, vote;
	uint64_t seen_term, seen_vote;	/* in its memory, by check_node() */
	uint64_t served;	/* applied and stored, as of its last turn */
	struct raft_entry *entries;	/* the first has the index base + 1 */
	size_t cnt, cap;
	uint64_t base;
	struct raft_snapshot *snapshot;
	struct state_file *states;
	struct note cached[NOTES], synced[NOTES];
};

/* What dies with it. */
struct process {
	struct consensus *c;	/* NULL: the node is down */
	struct raft_io io;
	struct raft_tracer tracer;
	raft_io_tick_cb tick;
	bool paused, turn_due, timer_set;
	int64_t blocked_until;	/* by the write of a vote */
	STAILQ_HEAD(op_list, op) ops;	/* for the disk, in order */
	uint64_t next;		/* the index of the next append */
	bool started_full;	/* and it has not appended since */
	unsigned int calls[ASK_TOPICS];	/* how often it has hung up */
	uint64_t checked;	/* its committed entries, up to here */
	struct server *server;
	struct stream *streams;	/* the newest one */
	/* When each node sent the newest message that this one has received. */
	int64_t vouched[NODES + 1];
	unsigned int tickets;	/* changes without an answer */
};

struct node {
	uint64_t id;
	char address[16];
	unsigned int life;	/* counts its processes */
	unsigned int disks;	/* and its directories */
	uint64_t without;	/* workarounds, beside those of all nodes */
	bool misled;		/* it is sent a wrong snapshot on purpose */
	bool deaf;		/* to libraft's messages, but to nothing else */
	bool late_answers;	/* to its questions */
	int64_t disk_us;	/* the longest that a write takes */
	int64_t vote_us;	/* the write of a term or a vote takes this */
	bool hangs, full;	/* its disk */
	unsigned int fails_in;	/* so many writes; 0: it does not */
	struct stored d;
	struct process p;
};

/* A refused link keeps the last three messages, as libraft does; a held one all. */
enum link { LINK_OPEN, LINK_DROPS, LINK_REFUSES, LINK_HOLDS };

extern struct sim {
	uint64_t random, without;
	int64_t now;
	int64_t blocked_us;	/* the present event has waited for the disk */
	bool tracing;
	struct counts *counts;
	char *verdict;		/* VERDICT_MAX bytes, which the parent reads */
	struct node nodes[NODES + 1];
	struct node *current;	/* whose code runs, or ran last */

	int64_t heartbeat_ms;
	unsigned int snapshot_entries;
	int64_t net_us, save_us, fetch_us;	/* the longest that these take */
	int64_t fetch_min_us;	/* is added to each fetch */
	int64_t byte_us;	/* for a byte to cross a link; 0: no time */
	size_t carried;		/* bytes of entries and forwarded requests */
	unsigned int mishaps;	/* of 1000 messages; and of 250 saves and fetches */
	unsigned int late_turns;	/* of 8 events have no turn at once */
	int64_t client_us;	/* between requests; 0: clients rest */
	unsigned int read_percent;	/* of their requests */
	/* Sees each message that is sent; false drops it. */
	bool (*filter)(const struct node *from, struct raft_message *m);

	struct node *to_wipe;	/* once a linear read shows that it is no member */
	unsigned int changes;	/* asked for */
	bool changed;		/* the last answer to one was OK */
	unsigned int needed;	/* bits: nodes without which a majority may lack */
} sim;

#define VERDICT_MAX	200

/* --- sim.c: time and chance ---------------------------------------------- */

uint64_t	below(uint64_t limit);
int64_t	up_to(int64_t us);
void	*copy_of(const void *data, size_t len);
void	say(const char *format, ...) __attribute__((format(printf, 1, 2)));
_Noreturn void	fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* In the present process of n, once that is not paused; n may be NULL. */
void	after(int64_t us, struct node *n, event_fn *fn, void *arg);
void	resume(struct node *n);
void	run_us(int64_t us);
void	run_ms(int64_t ms);

/* --- sim_node.c ---------------------------------------------------------- */

void	cluster_list_nodes(struct cluster *cluster, unsigned int cnt);
void	cluster_begin(unsigned int voters);
void	node_wipe(struct node *n, uint64_t added_term);
void	node_start(struct node *n);
void	node_crash(struct node *n, bool power);
void	node_pause(struct node *n);
void	node_enter(struct node *n, event_fn *fn, void *arg);
struct raft	*raft_of(const struct node *n);
struct node	*leader(void);	/* that serves in the highest term, or NULL */

/* --- sim_disk.c ---------------------------------------------------------- */

void	disk_attach(struct node *n, struct consensus_disk *host);
void	disk_crash(struct node *n, bool power);
const struct raft_entry	*disk_entry(const struct node *n, uint64_t index);
/* NULL: from has no such file. */
struct fsm	*disk_copy(const struct node *from, struct node *to,
	    const struct state_record *r);
struct raft_entry	*copy_entries(const struct raft_entry *entries, size_t cnt);
struct raft_configuration	copy_members(const struct raft_configuration *conf);

/* --- sim_net.c ----------------------------------------------------------- */

void	net_attach(struct node *n, struct consensus_net *host);
void	net_link(struct node *from, struct node *to, enum link link);
enum link	net_link_state(const struct node *from, const struct node *to);
void	net_isolate(struct node *n, enum link link);
void	net_release(void);	/* messages that can go on now */

/* --- sim_stream.c -------------------------------------------------------- */

/* Returns the end of from, which is NULL for a client.  to must be running. */
struct stream	*streams_connect(struct node *from, struct node *to);
void	streams_crash(struct node *n);

/* --- sim_history.c: what clients may be told ----------------------------- */

#define LEASE_MS	700

enum operation_kind { OP_READ, OP_WRITE, OP_SESSION, OP_EXEC, OP_LOCK, OP_ECHO,
    OP_STATUS };

struct operation {
	int id;
	enum operation_kind kind;
	int64_t sent, ended;
	int64_t floor;		/* the highest counter seen when it was sent */
	unsigned int changes;	/* that the operator had asked for by then */
	const struct operation *watched;	/* the read after a WATCH */
	const struct operation *next_write;	/* on the same connection */
	int64_t result;		/* the counter or the token; 0: none yet */
	bool succeeded, refused;
};

struct operation	*history_begin(enum operation_kind kind);
struct operation	*history_find(int64_t id);
void	history_apply(const void *entry, size_t len);
/* *seen is the counter in the last answer on the same connection. */
void	history_end(struct operation *op, struct resp_arg reply, int64_t *seen);

/* --- sim_check.c: the rules of Raft -------------------------------------- */

void	check_node(struct node *n);
void	check_turn(struct node *n);
void	check_message(const struct node *n, const struct raft_message *m);
void	check_snapshot(const struct node *n, const struct raft_snapshot *s);
void	check_read_quorum(const struct node *n, const struct operation *op);
bool	check_has_leader(uint64_t term);
bool	check_agreed(void);	/* have all running members the leader's state? */

/* --- sim_client.c: what clients ask -------------------------------------- */

void	client_attach(struct node *n, struct consensus_host *host);
event_fn	client_load;
void	client_write(struct node *n);
/* The client of n has nothing else to wait for. */
const struct operation	*client_write_value(struct node *n, size_t len);
void	client_read(struct node *n);
bool	client_waits(const struct node *n);	/* for an answer of n? */
void	client_change(struct node *n, enum consensus_verb verb, uint64_t id);
void	client_expect_service(void);

/* --- schedules ----------------------------------------------------------- */

void	random_schedule(void);
void	heal(const struct node *except);
void	expect_recovery(void);

struct story {
	const char *name;	/* NULL ends the list */
	void (*tell)(void);
};

extern const struct story stories[];

#endif /* TESTS_RAFT_SIM_H */
