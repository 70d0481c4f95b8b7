/*
 * inside: struct consensus, which every function here calls c, and the
 * functions that the files of consensus/ share.  Each inner struct belongs to
 * one file.  A file calls only those that are declared above it here.
 */
#ifndef CMD_RAFTNODE_CONSENSUS_INSIDE_H
#define CMD_RAFTNODE_CONSENSUS_INSIDE_H

#include <sys/queue.h>

#include <assert.h>
#include <raft.h>

#include "consensus.h"
#include "die.h"
#include "libraft_bugs.h"
#include "cmd/raftnode/state/fsm.h"

#ifndef ANY_LIBRAFT
_Static_assert(RAFT_VERSION_NUMBER == 2201,
    "raftnode uses private fields of libraft 0.22.1; "
    "make ANY_LIBRAFT=1 overrides this");
#endif

#define LATENCIES	1024	/* This many write latencies are kept. */
#define DIGESTS		4096		/* This many state digests are kept. */
/* libraft needs this many KiB of preallocated log to accept entries. */
#define CAPACITY_MIN	(CONSENSUS_SEGMENT / 1024)
/* libraft sets this flag in results that report a capacity. */
#define FEATURE_CAPACITY 0x0001
/* Our own flag, which libraft ignores: the sender's disk is full. */
#define FEATURE_FULL	0x8000
/* Our own flag, too: the sender is downloading a snapshot. */
#define FEATURE_FETCHING 0x4000
#define RECORD_LEN	48
/* The pause after a failure to save or fetch a state. */
#define RETRY_NS	INT64_C(1000000000)
#define LEADER_LOST_COMMITS \
	"the leader lacks entries that were committed: a " \
	"node has come back from an older copy; see raftnode(8), CAVEATS"

struct inflight {
	raft_term term;	/* The term of sending, or 0 if nothing was sent. */
	/* The entries before + 1 to last were sent. */
	raft_index before, last;
	raft_index commit;	/* The commit index in the last message. */
	bool rejecting;		/* the last answer was a rejection */
};

struct peer {
	uint64_t id;		/* 0 marks an unused element. */
	unsigned int sending;
	size_t sending_bytes;	/* The size of its queued entries. */
	/* Sending entries failed, and the peer has been silent since. */
	bool unreachable;
	/* The peer disconnected, and has been silent since. */
	bool hung_up;
	struct inflight inflight;
	int64_t received_ns;
	/* When a part of a long message last arrived. */
	int64_t arriving_ns;
	/* When the peer last made progress while far behind, or 0. */
	int64_t catching_up_ns;
	bool fetching;		/* The peer is downloading a snapshot. */
	/* The peer lacks entries that it had acknowledged. */
	bool lost_entries;
	bool full;		/* The peer's disk is too full for libraft. */
	/* The peer has preallocated less log than CAPACITY_MIN. */
	bool short_of_log;
};

/* A lagging member's match index, and when that index last changed. */
struct progress {
	uint64_t id;
	raft_index match;
	int64_t since_ns;
};

struct consensus {
	struct consensus_host host;
	uint64_t id;		/* raft.id differs while the node joins. */
	struct raft raft;
	struct raft_io real_io;	/* host.disk.io before it was wrapped */
	struct raft_fsm raft_fsm;
	struct fsm *fsm;
	bool started, stopping;
	bool in_step;		/* see begin_step() */
	struct peer peers[CLUSTER_NODES_MAX];
	/* This array is in the order of the member list. */
	struct progress progress[CLUSTER_NODES_MAX];

	struct {
		/* The contents of the file "last"; see log_end_file.c. */
		uint64_t end, committed, term, vote;
	} end_file;
	struct {
		bool pending;
		uint64_t term, index;	/* Joining ends with this entry. */
		raft_term leader_term;	/* The newest leader's term so far. */
	} join;
	struct {
		raft_index loaded;	/* the end of the log at the start */
		bool appended;	/* An entry was appended since the start. */
		bool full;
		unsigned int writing; /* appends that are not on the disk yet */
		/* When the appends last made progress. */
		int64_t writing_ns;
		int64_t latency_ns[LATENCIES], slow_logged_ns;
		uint64_t latency_cnt;
	} store;
	struct {
		/* This term's election timeout, or 0 after a commit. */
		int64_t term_ms;
		/* The time spent storing this term and its vote. */
		int64_t writing_ms;
		/* The time spent in such writes since the last tick. */
		int64_t blocked_ms;
		bool has_leader;	/* another node leads in this term */
	} backoff;
	struct {
		struct consensus_drop dropped;
	} log_tail;
	struct {
		STAILQ_HEAD(sending_list, sending) dropped;
	} send;
	struct {
		raft_io_recv_cb recv;
		raft_io_tick_cb tick;
		/* libraft is handling a message of an old term. */
		bool outdated;
		/* The start of the pre-vote that was left to a rival, or 0. */
		raft_time yielded;
	} receive;
	struct {
		enum { FETCH_IDLE, FETCH_COPYING, FETCH_READY,
		    FETCH_DELIVERED } step;
		/* We own the InstallSnapshot until libraft receives it. */
		struct raft_message message;
		struct state_record record;
		struct fsm *fsm;
		int64_t retry_ns;
	} fetch;
	struct {
		enum { SNAPSHOT_IDLE, SNAPSHOT_SAVING, SNAPSHOT_FAILED,
		    SNAPSHOT_STORING, SNAPSHOT_INSTALLING } step;
		uint64_t index;	/* The last snapshot's index. */
		uint64_t len;	/* The size of its state file. */
		uint64_t restored; /* the last entry in the restored state */
		uint64_t asked;	/* a snapshot with this entry is wanted */
		/* The size of the entries applied since the last snapshot. */
		uint64_t applied_bytes;
		/* A snapshot is due when applied_bytes reaches this. */
		uint64_t bytes;
		/* After this time, EARLY_BYTES are enough. */
		int64_t early_ns;
		/* A snapshot is also due after this many entries. */
		unsigned int entries;
		int64_t retry_ns;
		struct state_record record;
		/* libraft's request, kept back until the state is saved */
		struct raft_io_snapshot_put inner, *req;
		const struct raft_snapshot *put;
		raft_io_snapshot_put_cb cb;
		unsigned int trailing;
	} snapshot;
	struct {
		bool open;
		uint64_t number;	/* The number of the open question. */
		uint64_t agreed[CLUSTER_NODES_MAX];
		size_t agreed_cnt;
		int64_t again_ns, late_ns;
	} read_index;
	struct {
		struct raft_transfer req;
		enum { TRANSFER_IDLE, TRANSFER_DRAINING, TRANSFER_BEGUN } step;
		uint64_t to;
		void *ticket;	/* NULL if no client waits. */
		int64_t since_ns;
	} transfer;
	struct {
		struct raft_change req;
		void *ticket;	/* NULL if no change is in progress. */
		/* The node that is being added, and then becomes a learner. */
		uint64_t learner;
		bool learner_ready;
		/* The node that is asked for its level before its promotion. */
		uint64_t candidate;
		int64_t asked_ns;
	} change;
	struct {
		/* The role, term and leader as of the last turn of the loop. */
		unsigned short state;
		raft_term term;
		uint64_t leader;
		/*
		 * The term in which this leader has committed an entry, or 0.
		 */
		raft_term serving;
		/* When to submit the term's first entry, or 0. */
		int64_t begin_ns;
		int64_t submitted_ns;
	} lead;
	struct {
		/* The last commit index that this leader has seen. */
		raft_index index;
		int64_t at_ns;	/* When that index was committed. */
		bool is_held;	/* the next entry is expected soon */
		bool is_known;	/* All members have been notified. */
	} commit;
	struct {
		uint64_t leader;	/* The node to compare with. */
		/*
		 * asked is the index being compared, and agreed the last one
		 * found equal.  Each is 0 if there is none.
		 */
		uint64_t asked, agreed;
		unsigned int waited;
		size_t newest;	/* An index into recent, modulo DIGESTS. */
		struct {
			uint64_t index, digest;
		} recent[DIGESTS];	/* [0] starts as the empty state. */
	} divergence;
};

static inline bool
works_around(const struct consensus *c, enum workaround fault)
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
 * begin_step() and end_step() enclose each call that gives libraft a message, a
 * new entry or a finished write.  libraft is not reentrant, so its callbacks
 * must not begin another step.
 *
 * A routine step is not traced, because libraft would format some twenty lines
 * for each entry.  During a change of members, all steps are traced.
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
void	heap_install_allocator(void);

/* snapshot_record.c: record_decode() returns -1 for a malformed record. */
void	record_encode(const struct state_record *record,
	    unsigned char p[RECORD_LEN]);
int	record_decode(const struct raft_buffer *b, struct state_record *record);

/* member_status.c */
unsigned int	members_count_voters(const struct raft_configuration *conf);
const struct raft_server	*members_find(
	    const struct raft_configuration *conf, uint64_t id);
void	members_copy(const struct raft_configuration *conf,
	    struct consensus_members *members);
void	members_format_address(uint64_t id, const char *address,
	    char out[CLUSTER_ADDRESS_MAX]);
struct peer	*members_find_or_add_peer(struct consensus *c, uint64_t id);
const struct peer	*members_get_peer(const struct consensus *c,
	    uint64_t id);
bool	members_seen_within(const struct consensus *c, uint64_t id,
	    int64_t within_ms);
bool	members_is_alive(const struct consensus *c, uint64_t id);
const char	*members_why_ineligible(const struct consensus *c, uint64_t id);
bool	members_quorum_lacks_disk(const struct consensus *c, uint64_t id,
	    bool voter);
void	members_update_progress(struct consensus *c);

/* election_backoff.c */
void	backoff_double_for_new_term(struct consensus *c);
void	backoff_add_write_time(struct consensus *c, int64_t took_ms);
void	backoff_detect_leader(struct consensus *c,
	    const struct raft_message *message);
void	backoff_update_timeout(struct consensus *c, raft_term committed_term);

/* log_retention.c */
/* How many entries a snapshot that is taken now leaves in the log. */
unsigned int	retention_count_kept_entries(struct consensus *c);

/* Call this before libraft gets the result; match is the old match index. */
void	retention_track_progress(struct consensus *c, struct peer *peer,
	    const struct raft_append_entries_result *result, raft_index match);
bool	retention_is_catching_up(const struct consensus *c, uint64_t id);

/* Must the next snapshot wait for a member that is catching up? */
bool	retention_delays_snapshot(struct consensus *c);

/*
 * inflight_entries.c: inflight_skip_sent() takes out the entries that were
 * already sent.
 */
void	inflight_skip_sent(struct inflight *inflight,
	    struct raft_append_entries *message, raft_index match);
void	inflight_record_sent(struct inflight *inflight,
	    const struct raft_append_entries *message);

/* Was this entry sent in this term, and is none known to be lost? */
bool	inflight_includes(const struct inflight *inflight, raft_term term,
	    raft_index index);
void	inflight_reset(struct inflight *inflight);
void	inflight_record_result(struct inflight *inflight, bool rejected);

/* libraft_private.c */
bool	libraft_is_abi_compatible(struct raft *raft, raft_index loaded);
void	libraft_restore_commit_at_start(struct raft *raft);
raft_term	libraft_get_term_at(const struct raft *raft, raft_index index);
raft_term	libraft_last_stored_term(const struct raft *raft);
bool	libraft_fix_outgoing_snapshot(const struct consensus *c,
	    struct raft_message *message);
bool	libraft_has_commit_conflict(const struct raft *raft,
	    const struct raft_message *message);
raft_index	libraft_find_first_replaced(const struct raft *raft,
		    const struct raft_append_entries *append);
void	libraft_trim_incoming_entries(struct consensus *c,
	    struct raft_message *message);
bool	libraft_is_prior_change_unapplied(struct raft *raft,
	    const struct raft_message *message);
void	libraft_deliver_message(struct consensus *c,
	    struct raft_message *message);
void	libraft_run_tick(struct raft_io *io);
bool	libraft_clear_dropped_change(struct raft *raft);
bool	libraft_are_members_current(struct raft *raft);
int	libraft_repair_loaded_members(struct raft *raft);

/* log_tail_report.c: call these before and after libraft receives a message. */
struct consensus_drop	log_tail_predict_truncation(struct consensus *c,
			    const struct raft_message *message);
void	log_tail_record_truncation(struct consensus *c,
	    const struct consensus_drop *drop);

/* log_end_file.c */
void	end_file_read(struct consensus *c);
void	end_file_die_if_data_lost(struct consensus *c, uint64_t end,
	    uint64_t term, uint64_t vote);
void	end_file_record_vote(struct consensus *c, uint64_t term, uint64_t vote);
void	end_file_record_log_end(struct consensus *c, uint64_t end);
int	end_file_record_truncation(struct consensus *c, uint64_t end);

/* join_catch_up.c */
void	join_load_catch_up_target(struct consensus *c);
void	join_raise_catch_up_target(struct consensus *c,
	    const struct raft_message *message);
void	join_finish_if_caught_up(struct consensus *c, raft_term term,
	    raft_index index);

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
void	divergence_record_digest(struct consensus *c, uint64_t index);
void	divergence_reset_digests(struct consensus *c, uint64_t index);
void	divergence_verify_snapshot(struct consensus *c, const struct fsm *fsm,
	    uint64_t applied);
int64_t	divergence_answer_query(struct consensus *c, uint64_t index,
	    uint64_t committed);
void	divergence_die_on_mismatch(struct consensus *c, int64_t theirs);
void	divergence_query_leader(struct consensus *c);

/* log_store_hooks.c */
void	store_wrap_io(struct raft_io *io);
int	store_die_on_error(struct consensus *c, int rv, const char *what);
int	store_load(struct consensus *c, struct loaded *loaded,
	    struct consensus_end *end);
bool	store_detect_full_disk(struct consensus *c);
void	store_update_capacity(struct consensus *c);

/* send.c */
void	send_wrap_io(struct consensus *c, struct raft_io *io);
void	send_report_dropped(struct consensus *c);

/* receive.c */
void	receive_wrap_io(struct raft_io *io);
void	receive_message(struct consensus *c, struct raft_message *message);
void	receive_as_heartbeat(struct consensus *c,
	    const struct raft_message *message);

/* install_snapshot.c */
void	install_receive_offer(struct consensus *c,
	    struct raft_message *message);
struct fsm	*install_take_fetched_state(struct consensus *c,
	    uint64_t index);
void	install_deliver_when_ready(struct consensus *c);
void	install_release(struct consensus *c);

/* snapshot.c */
void	snapshot_wrap_io(struct consensus *c, struct raft_io *io);
void	snapshot_set_thresholds(struct consensus *c, uint64_t len);
uint64_t	snapshot_get_applied_index(struct consensus *c);
void	snapshot_retry_failed(struct consensus *c);
void	snapshot_stop(struct consensus *c);

/* read_index.c */
void	read_index_on_answer(struct consensus *c, uint64_t from,
	    int64_t number);
void	read_index_retry(struct consensus *c);
void	read_index_cancel(struct consensus *c);

/* leader_transfer.c */
#define NO_ROOM		"NOSPACE the disks of a majority are full"
#define CHANGING	"BUSY leadership is changing"
void	transfer_request(struct consensus *c,
	    const struct consensus_change *change);
void	transfer_advance(struct consensus *c);

/* member_change.c */
void	change_promote_if_compatible(struct consensus *c, int64_t level);
void	change_assign_learner(struct consensus *c);
void	change_fail_if_stuck(struct consensus *c);

/* leader.c */
void	leader_react_to_role_change(struct consensus *c);
void	leader_stop_serving(struct consensus *c);

#endif /* CMD_RAFTNODE_CONSENSUS_INSIDE_H */
