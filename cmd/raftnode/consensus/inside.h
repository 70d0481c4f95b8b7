/*
 * inside: struct consensus.  Each of its parts belongs to the file of its name.
 * Files call only those that are declared above them here; consensus.c calls all.
 */
#ifndef CMD_RAFTNODE_CONSENSUS_INSIDE_H
#define CMD_RAFTNODE_CONSENSUS_INSIDE_H

#include <sys/queue.h>

#include <assert.h>
#include <raft.h>

#include "cmd/raftnode/state/fsm.h"
#include "consensus.h"
#include "die.h"
#include "workaround.h"

#ifndef ANY_LIBRAFT
_Static_assert(RAFT_VERSION_NUMBER == 2201,
    "raftnode uses private fields of libraft 0.22.1; make ANY_LIBRAFT=1 overrides this");
#endif

#define LATENCIES	1024		/* of the last writes */
#define DIGESTS		4096		/* of the last changes */
#define CAPACITY_MIN	(CONSENSUS_SEGMENT / 1024)	/* KiB of unused log */
#define FEATURE_CAPACITY 0x0001		/* libraft's: capacity is reported */
#define FEATURE_FULL	0x8000		/* see store_full(); libraft ignores it */
#define FEATURE_FETCHING 0x4000		/* see log_retention.c; libraft ignores it */
#define RECORD_LEN	48
#define RETRY_NS	INT64_C(1000000000)	/* to save or fetch a state */
#define FORGOTTEN	"the leader lacks entries that were committed: a " \
	"node has come back from an older copy; see raftnode(8), CAVEATS"

struct flight {
	raft_term term;		/* in which entries were sent; 0: none were */
	raft_index before, last;	/* the first one is before + 1 */
	raft_index commit;	/* the last message has told it of this one */
	bool rejecting;		/* the last answer was a rejection */
};

struct peer {
	uint64_t id;		/* 0: free */
	unsigned int sending;
	size_t sending_bytes;	/* of the entries copied for it */
	bool away;		/* entries did not reach it, and it is silent since */
	bool hung_up;		/* and it is silent since */
	struct flight flight;
	int64_t heard_ns;
	int64_t arriving_ns;	/* a part of a long message came then */
	int64_t catching_up_ns;	/* far behind, it made progress then; or 0 */
	bool fetching;		/* a snapshot, by its last answer */
	bool forgot;		/* it lacks entries that it had acknowledged */
	bool full;		/* its disk has too little room for libraft */
	bool short_of_log;	/* it has allocated less than CAPACITY_MIN */
};

/* What a member has stored, and since when that is too little. */
struct progress {
	uint64_t id;
	raft_index match;
	int64_t since_ns;
};

struct consensus {
	struct consensus_host host;
	uint64_t id;		/* raft.id is another one while the node joins */
	struct raft raft;
	struct raft_io real;	/* host.disk.io before it was wrapped */
	struct raft_fsm raft_fsm;
	struct fsm *fsm;
	bool started, stopping;
	bool in_step;		/* see begin_step() */
	struct peer peers[CLUSTER_NODES_MAX];
	struct progress progress[CLUSTER_NODES_MAX];	/* in the order of members */

	struct {
		uint64_t end, committed, term, vote;	/* as in the note */
	} last;
	struct {
		bool pending;
		uint64_t term, index;	/* the goal */
		raft_term heard;	/* of the newest leader so far */
	} join;
	struct {
		raft_index loaded;	/* the end of the log at the start */
		bool appended;		/* since then */
		bool full;
		unsigned int writing;	/* appends that are not on the disk yet */
		int64_t writing_ns;	/* none of them has ended since then */
		int64_t latency_ns[LATENCIES], slow_told_ns;
		uint64_t latency_cnt;
	} store;
	struct {
		int64_t term_ms;	/* its timeout; 0 after a commit */
		int64_t writing_ms;	/* to store this term and its vote */
		int64_t blocked_ms;	/* by such writes since the last tick */
		bool has_leader;	/* another node leads in this term */
	} backoff;
	struct {
		struct consensus_drop dropped;
	} terms;
	struct {
		STAILQ_HEAD(sending_list, sending) dropped;
	} send;
	struct {
		raft_io_recv_cb recv;
		raft_io_tick_cb tick;
		bool outdated;		/* the message that libraft is answering */
		/* The start of the pre-vote that was left to a rival, or 0. */
		raft_time yielded;
	} give;
	struct {
		enum { FETCH_IDLE, FETCH_COPYING, FETCH_READY, FETCH_GIVEN } step;
		struct raft_message message;	/* ours until it is given */
		struct state_record record;
		struct fsm *fsm;
		int64_t retry_ns;
	} fetch;
	struct {
		enum { SNAPSHOT_IDLE, SNAPSHOT_SAVING, SNAPSHOT_FAILED,
		    SNAPSHOT_STORING, SNAPSHOT_INSTALLING } step;
		uint64_t index;		/* of the last one */
		uint64_t len;		/* of its state */
		uint64_t restored;	/* the last entry in the restored state */
		uint64_t asked;		/* a snapshot with this entry is wanted */
		uint64_t applied_bytes;	/* since the last one */
		uint64_t bytes;		/* of them make the next one due */
		int64_t early_ns;	/* from then on, fewer do */
		unsigned int entries;	/* or so many entries */
		int64_t retry_ns;
		struct state_record record;
		/* libraft's request, kept back until the state is saved */
		struct raft_io_snapshot_put mine, *req;
		const struct raft_snapshot *put;
		raft_io_snapshot_put_cb cb;
		unsigned int trailing;
	} snapshot;
	struct {
		bool open;
		uint64_t number;	/* of the question */
		uint64_t agreed[CLUSTER_NODES_MAX];
		size_t agreed_cnt;
		int64_t again_ns, late_ns;
	} confirm;
	struct {
		struct raft_transfer req;
		enum { TRANSFER_IDLE, TRANSFER_DRAINING, TRANSFER_BEGUN } step;
		uint64_t to;
		void *ticket;		/* NULL: nobody waits */
		int64_t since_ns;
	} transfer;
	struct {
		struct raft_change req;
		void *ticket;		/* NULL: none is under way */
		uint64_t learner;	/* added, to become a learner next */
		bool learner_ready;
		uint64_t candidate;	/* is being asked for its level */
		int64_t asked_ns;
	} change;
	struct {
		unsigned short state;	/* these three as of the last turn */
		raft_term term;
		uint64_t leader;
		raft_term serving;	/* an entry of this term is committed; or 0 */
		int64_t begin_ns;	/* try again then to serve; 0: no need */
		int64_t submitted_ns;
	} lead;
	struct {
		raft_index index;	/* as of the last turn as a leader */
		int64_t at_ns;		/* when that was committed */
		bool is_held;		/* the next entry is expected soon */
		bool is_known;		/* all members have been told */
	} commit;
	struct {
		uint64_t leader;	/* that is asked */
		uint64_t asked, agreed;	/* log indexes; 0: none */
		unsigned int waited;
		size_t newest;		/* modulo DIGESTS */
		struct {
			uint64_t index, digest;
		} recent[DIGESTS];	/* the first stands for the empty state */
	} compare;
};

static inline bool
cures(const struct consensus *c, enum workaround fault)
{
	return (c->host.without >> fault & 1) == 0;
}

static inline int64_t
now_ns(const struct consensus *c)
{
	return c->host.now().ns;
}

static inline struct consensus *
consensus_of(const struct raft_io *io)
{
	return ((struct raft *)io->data)->data;
}

/*
 * These two enclose a step of libraft: a message, a new entry or a finished
 * write.  libraft is not reentrant, so its callbacks must not begin another.
 *
 * A routine step is not traced, because libraft would format some twenty lines
 * for each entry.  A change of members is news.
 */
static inline void
begin_step(struct consensus *c, bool routine)
{
	assert(!c->in_step);
	c->in_step = true;
	if (routine && !c->host.disk.trace_all &&
	    c->raft.configuration_uncommitted_index == 0)
		c->raft.tracer = NULL;
}

static inline void
end_step(struct consensus *c)
{
	c->in_step = false;
	c->raft.tracer = c->host.disk.tracer;
}

/* libraft_heap.c: raft_malloc() and its like succeed, or the node ends. */
void	heap_init(void);

/* snapshot_record.c: a record that is not readable gives -1. */
void	record_encode(const struct state_record *r, unsigned char p[RECORD_LEN]);
int	record_decode(const struct raft_buffer *b, struct state_record *r);

/* members.c */
unsigned int	members_voters(const struct raft_configuration *conf);
const struct raft_server	*members_find(const struct raft_configuration *conf,
	    uint64_t id);
void	members_copy(const struct raft_configuration *conf,
	    struct consensus_members *m);
void	members_address(uint64_t id, const char *address,
	    char out[CLUSTER_ADDRESS_MAX]);
struct peer	*members_peer(struct consensus *c, uint64_t id);
const struct peer	*members_known(const struct consensus *c, uint64_t id);
bool	members_hears(const struct consensus *c, uint64_t id, int64_t within_ms);
bool	members_alive(const struct consensus *c, uint64_t id);
const char	*members_unfit(const struct consensus *c, uint64_t id);
bool	members_lack_room(const struct consensus *c, uint64_t id, bool voter);
void	members_sweep(struct consensus *c);

/* election_backoff.c */
void	backoff_begin_term(struct consensus *c);
void	backoff_count_write(struct consensus *c, int64_t took_ms);
void	backoff_hear(struct consensus *c, const struct raft_message *message);
void	backoff_tick(struct consensus *c, raft_term committed_term);

/* log_retention.c */
/* How many entries a snapshot that is taken now leaves in the log. */
unsigned int	backlog_trailing(struct consensus *c);
/* Before libraft gets the result; match is what the member had until then. */
void	backlog_hear(struct consensus *c, struct peer *p,
	    const struct raft_append_entries_result *result, raft_index match);
bool	backlog_is_catching_up(const struct consensus *c, uint64_t id);
bool	backlog_is_needed(struct consensus *c);	/* Must the snapshot wait? */

/* inflight.c: flight_trim() takes out the entries that were already sent. */
void	flight_trim(struct flight *flight, struct raft_append_entries *message,
	    raft_index match);
void	flight_add(struct flight *flight,
	    const struct raft_append_entries *message);
/* Was this entry sent in this term, and is none known to be lost? */
bool	flight_reaches(const struct flight *flight, raft_term term,
	    raft_index index);
void	flight_forget(struct flight *flight);
void	flight_answered(struct flight *flight, bool rejected);

/* libraft_private.c */
bool	guard_layout(struct raft *r, raft_index loaded);
void	guard_restore_commit(struct raft *r);
raft_term	guard_term(const struct raft *r, raft_index index);
raft_term	guard_stored_term(const struct raft *r);
bool	guard_snapshot(const struct consensus *c, struct raft_message *message);
bool	guard_conflict(const struct raft *r, const struct raft_message *message);
raft_index	guard_first_replaced(const struct raft *r,
		    const struct raft_append_entries *a);
void	guard_entries(struct consensus *c, struct raft_message *message);
bool	guard_commit_first(struct raft *r, const struct raft_message *message);
void	guard_give(struct consensus *c, struct raft_message *message);
void	guard_tick(struct raft_io *io);
bool	guard_change_dropped(struct raft *r);
bool	guard_members_fit(struct raft *r);
int	guard_started(struct raft *r);

/* log_tail.c: before and after libraft gets a message. */
struct consensus_drop	terms_foresee_drop(struct consensus *c,
			    const struct raft_message *message);
void	terms_confirm_drop(struct consensus *c,
	    const struct consensus_drop *drop);

/* log_end_file.c */
void	last_open(struct consensus *c);
void	last_loaded(struct consensus *c, uint64_t end, uint64_t term, uint64_t vote);
void	last_voted(struct consensus *c, uint64_t term, uint64_t vote);
void	last_stored(struct consensus *c, uint64_t end);
int	last_shorten(struct consensus *c, uint64_t end);

/* join.c */
void	join_open(struct consensus *c);
void	join_hear(struct consensus *c, const struct raft_message *m);
void	join_stored(struct consensus *c, raft_term term, raft_index index);

/* A log as it was loaded. */
struct loaded {
	raft_term term;
	raft_id vote;
	struct raft_snapshot *snapshot;
	raft_index start;
	struct raft_entry *entries;
	size_t cnt;
};

/* divergence.c */
void	compare_applied(struct consensus *c, uint64_t index);
void	compare_restored(struct consensus *c, uint64_t index);
void	compare_fetched(struct consensus *c, const struct fsm *f, uint64_t applied);
int64_t	compare_answer(struct consensus *c, uint64_t index, uint64_t committed);
void	compare_answered(struct consensus *c, int64_t theirs);
void	compare_sweep(struct consensus *c);

/* log_store.c */
void	store_wrap(struct raft_io *io);
int	store_checked(struct consensus *c, int rv, const char *what);
int	store_load(struct consensus *c, struct loaded *l, struct consensus_end *end);
bool	store_full(struct consensus *c);
void	store_turn(struct consensus *c);

/* send.c */
void	send_wrap(struct consensus *c, struct raft_io *io);
void	send_turn(struct consensus *c);

/* receive.c */
void	give_wrap(struct raft_io *io);
void	give_message(struct consensus *c, struct raft_message *message);
void	give_header(struct consensus *c, const struct raft_message *message);

/* install_snapshot.c */
void	fetch_offer(struct consensus *c, struct raft_message *m);
struct fsm	*fetch_take(struct consensus *c, uint64_t index);
void	fetch_turn(struct consensus *c);
void	fetch_release(struct consensus *c);

/* snapshot.c */
void	snapshot_wrap(struct consensus *c, struct raft_io *io);
void	snapshot_schedule(struct consensus *c, uint64_t len);
uint64_t	snapshot_applied(struct consensus *c);
void	snapshot_turn(struct consensus *c);
void	snapshot_stop(struct consensus *c);

/* read_index.c */
void	confirm_answered(struct consensus *c, uint64_t from, int64_t number);
void	confirm_turn(struct consensus *c);
void	confirm_end(struct consensus *c);

/* leader_transfer.c */
#define NO_ROOM		"NOSPACE the disks of a majority are full"
#define CHANGING	"BUSY leadership is changing"
void	transfer_request(struct consensus *c, const struct consensus_change *q);
void	transfer_turn(struct consensus *c);

/* member_change.c */
void	change_answered(struct consensus *c, int64_t level);
void	change_turn(struct consensus *c);
void	change_sweep(struct consensus *c);

/* leader.c */
void	lead_turn(struct consensus *c);
void	lead_end(struct consensus *c);

#endif /* CMD_RAFTNODE_CONSENSUS_INSIDE_H */
