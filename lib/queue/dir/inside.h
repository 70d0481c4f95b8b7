/*
 * inside: what the files of a queue in a directory share.
 *
 * The truth is two logs (wal.h): messages in log/, and in journal/ what
 * consumers and administrators did.  The index is what follows from them, for
 * finding the next message quickly.  Every change goes the same way, under
 * INDEX: decide by reading the index; append records to the journal; apply
 * the same records to the index.  After a crash the records the index has not
 * seen are applied by the next process, with the same code.
 *
 * Scanning is the one thing that is not journaled: a group's cursor moves over
 * the log, and every message it passes that is neither finished nor taken gets
 * one entry, in ready, parked (behind its key) or waiting (for a time).  What
 * that entry must be follows from what lies below the cursor, so it does not
 * matter when the cursor moved, nor that a crash moves it back.
 *
 * Lock order: INDEX, APPEND; LOG_COMMIT and JOURNAL_COMMIT are only ever tried
 * (recovery, which takes all, excepted).
 */
#ifndef LIB_QUEUE_DIR_INSIDE_H
#define LIB_QUEUE_DIR_INSIDE_H

#include <sys/stat.h>

#include <lmdb.h>

#include "lib/buf.h"
#include "lib/queue/batch.h"
#include "lib/queue/log/wal.h"
#include "lib/queue/ops.h"
#include "lib/queue/queue.h"

enum { LOCK_INDEX, LOCK_APPEND, LOCK_LOG_COMMIT, LOCK_JOURNAL_COMMIT };

#define QUEUE_SEGMENT_DEFAULT	(UINT64_C(64) << 20)
#define QUEUE_SEGMENT_MIN	(UINT64_C(64) << 10)
#define JOURNAL_SEGMENT		(UINT64_C(1) << 20)
#define JOURNAL_SPARE		(UINT64_C(1) << 20)

/* --- control: one page of shared words, a cache ---------------------- */

#define CONTROL_SIZE	8192U
#define CONTROL_MAGIC	UINT64_C(0x34306c7274637164)	/* "dqctrl04" */
#define RATE_SLOTS	64

enum attr {			/* in the order of attr.c's table */
	ATTR_MAX_MESSAGES, ATTR_MAX_BYTES, ATTR_MAX_MESSAGE,
	ATTR_MAX_PER_KEY, ATTR_DEDUP_COUNT, ATTR_DEDUP_NS, ATTR_RETAIN_NS,
	ATTR_RETAIN_BYTES, ATTR_TRIES, ATTR_BACKOFF_NS, ATTR_CLOSED,
	ATTR_PAUSED, ATTR_CNT,
	/* Not in the page, whose layout released programs share: */
	ATTR_RATE = ATTR_CNT, ATTR_ALL
};

/* What the index says, for those who do not open it. */
struct mirror {
	_Atomic uint64_t finished;	/* messages finished in every group */
	_Atomic uint64_t finished_bytes;
	_Atomic uint64_t dead;
	_Atomic uint64_t attr[ATTR_CNT];
};

struct control {
	_Atomic uint64_t magic;
	_Atomic uint64_t stamp;		/* of boot and files; else: recover */
	_Atomic uint64_t bell;		/* written to wake waiters */
	_Atomic uint64_t owner[LOCK_MAX];
	struct wal_shared log, journal;
	_Atomic uint64_t index_gen;	/* name of the index file */
	_Atomic uint64_t index_bad;	/* not 0: rebuild it */
	_Atomic uint64_t linked;	/* the queue's own name is on disk */
	_Atomic uint64_t ids_end;	/* end of the last batch with ids */
	struct mirror now, now_not;	/* and its complement */
	_Atomic uint64_t applied;	/* journal position that `now` speaks of */
	_Atomic uint64_t freed_bytes;	/* of the log, given back to the disk */
	_Atomic uint64_t checkpointed;	/* journal end of the newest checkpoint */
	_Atomic uint64_t checkpoint_bytes;
	_Atomic uint64_t reclaim_at;	/* finished bytes at which to try again */
	_Atomic uint64_t probed_ns;	/* when holders were last probed */
	_Atomic uint64_t probe_next;	/* holder to begin with */
	_Atomic uint64_t no_space;	/* the reserve is not whole */
	_Atomic uint64_t reserve_ns;	/* when somebody last looked at it */
	/* seconds << 40 | low 40 bits of the count when that second began */
	_Atomic uint64_t pushed_rate[RATE_SLOTS], finished_rate[RATE_SLOTS];
	_Atomic uint64_t wanted_again;	/* grows when removable messages are */
	_Atomic uint64_t lost_seen;	/* journal.lost_gen, as change.c met it */
};

static inline uint64_t
word_get(const _Atomic uint64_t *w)
{
	return atomic_load_explicit(w, memory_order_acquire);
}

static inline void
word_put(_Atomic uint64_t *w, uint64_t v)
{
	atomic_store_explicit(w, v, memory_order_release);
}

/*
 * In the last bytes of the page: what was known when the stamp was set.  sum is
 * the hash of the words before it.
 */
struct witness {
	uint64_t stamp, boot, dirs, up_ns, wall_ns, sum;
};

/* --- index: ordered entries in LMDB; index.c ------------------------- */

/*
 * Tables.  A key is the letter, then big-endian fields; a value is 64-bit
 * little-endian words, then perhaps bytes, then an 8-byte tag over key and
 * value.  Capital letters are state: what a checkpoint holds.
 */
#define T_GROUP		'G'	/* group -> struct group */
#define T_DONE		'D'	/* group, start -> end, end_pos: finished */
#define T_CLAIM		'C'	/* group, start -> struct claim_row */
#define T_HELD		'H'	/* holder, group, start -> no */
#define T_LEASE		'L'	/* deadline, group, start -> no */
#define T_NOTE		'N'	/* group, seq -> tries, due */
#define T_DEAD		'X'	/* group, seq -> struct dead_row */
#define T_ID		'I'	/* SHA-256 of id -> seq, end, number, ts */
#define T_ID_ORDER	'O'	/* number -> SHA-256 */
#define T_ATTR		'A'	/* name -> text */
/* What follows from the log below a cursor; `view` is the group's number for
 * them, so that all can be forgotten at once. */
#define T_READY		'r'	/* view, lane, seq -> struct entry */
#define T_PARKED	'p'	/* view, kh, seq -> struct entry */
#define T_WAIT		'w'	/* view, due, seq -> struct entry */
#define T_KEY		'k'	/* view, kh -> struct key_row */
#define T_TRASH		't'	/* view -> nothing: to be deleted */
#define T_PACE		'q'	/* group -> when it may take again */

#define LANES		256U	/* of keyed messages: lane 1 + kh % LANES */

struct ikey {
	unsigned char b[48];
	size_t len;
};

void	ikey_init(struct ikey *k, unsigned char table);
void	ikey_u16(struct ikey *k, unsigned int v);
void	ikey_u32(struct ikey *k, uint32_t v);
void	ikey_u64(struct ikey *k, uint64_t v);
void	ikey_bytes(struct ikey *k, const void *p, size_t len);
uint64_t ikey_get64(const struct ikey *k, size_t off);
uint32_t ikey_get32(const struct ikey *k, size_t off);
unsigned int ikey_get16(const struct ikey *k, size_t off);

#define IVAL_WORDS	24
#define IVAL_TAIL	5120

struct ival {
	size_t n;		/* words */
	size_t tail_len;
	uint64_t w[IVAL_WORDS];
	unsigned char tail[IVAL_TAIL];
};

/* What the whole index says of itself; the entry with the empty table. */
struct root {
	uint64_t stamp;		/* the control page's */
	uint64_t applied;	/* journal position up to which it is applied */
	uint64_t sum;		/* of the tags of all state entries */
	uint64_t next_claim, next_group, next_view;
	uint64_t finished;	/* messages finished in every group */
	uint64_t finished_bytes;
	uint64_t dead;		/* in any group */
	uint64_t damaged;	/* numbers for which there is no message */
	uint64_t touched;	/* no entry speaks of a message at or above it */
	uint64_t ids_pos;	/* log position up to which ids are in T_ID */
	uint64_t ids_first, ids_next;	/* numbers in T_ID_ORDER */
	uint64_t lost_gen;	/* the log's, as far as it was taken note of */
};
#define ROOT_WORDS	(sizeof(struct root) / sizeof(uint64_t))

struct index {
	MDB_env *env;
	MDB_dbi dbi;
	MDB_txn *txn;
	MDB_cursor *cur;
	uint64_t gen;
	bool broken;		/* damage was met: rebuild */
	bool faulted;		/* by LMDB itself: it is not to be called again */
	bool attrs_changed;	/* the mirror is to be made anew */
	bool written;		/* entries, in this transaction */
	struct root root, begun;	/* now, and when the transaction began */
};

struct group {
	uint32_t no;
	uint32_t view;
	uint64_t finished;	/* messages in T_DONE, the dead too */
	uint64_t dead, in_flight, notes;
	/* Not in checkpoints: */
	uint64_t cursor_seq, cursor_pos;
	uint64_t ready, parked, blocked, waiting;
	char name[QUEUE_NAME_MAX + 1];
	/* Not in the index: */
	uint64_t quiet;		/* no state entry covers [cursor_seq, quiet) */
	bool dirty;
};

struct claim_row {
	uint64_t start, count, no, holder, pos, end, kh, flags, deadline_ns,
	    tries;
};
#define CLAIM_RUN	1U	/* counts an attempt */
#define CLAIM_LEASE	2U	/* until deadline_ns of CLOCK_BOOTTIME */
#define CLAIM_ACKED	4U	/* finished already (-m); keeps its key */
#define CLAIM_FENCED	8U	/* ended by an administrator; keeps its key */

struct entry {			/* a message that waits, or a plain run of them */
	uint64_t seq, count, pos, end, kh, due_ns;
};

struct key_row {
	uint64_t claimed;	/* messages of the key in claims */
	uint64_t leader;	/* 1 + number of the one that may be taken, or 0 */
	uint64_t leader_due;	/* where it is: T_READY, or T_WAIT at that time */
	uint64_t parked;	/* how many wait behind it */
};

struct dead_row {
	uint64_t pos, end, kh, tries, died_ns, status;
};

/* What the index said last of messages from start up to end, in a group. */
struct said {
	uint32_t group;
	bool finished;			/* else nothing at all */
	uint64_t start, end;
	uint64_t tail;			/* the journal's, at that time */
};

struct queue {
	struct queue_kind kind;		/* the first member: ops.h */
	char *path;
	int dirfd, control_fd, log_fd, journal_fd, state_fd, index_fd,
	    holders_fd;
	enum queue_mode mode;
	char id_hex[33];
	unsigned char id[16];
	mode_t file_mode;
	gid_t gid;
	uint64_t segment;
	char *first_groups;		/* as created: "main" */
	const char *fs;
	bool fs_durable;
	struct control *ctl;
	bool ctl_readonly;		/* the number of messages is all we see */
	bool view;			/* the page is private; see control_open */
	struct mono view_until;
	struct witness *witness;	/* in the page */
	uint64_t stamp;
	bool settled;			/* the page was right for this boot */
	int text_fd;			/* the file `queue`, for locks */
	struct lock lock;
	struct mono patience;
	queue_slow slow;
	const void *slow_arg;
	struct wal log, journal;
	struct wal_reader log_rd;	/* scanning, under INDEX */
	struct wal_reader data_rd;	/* delivering */
	struct wal_reader jrn_rd;
	struct index idx;
	struct group *groups;		/* of the open transaction */
	size_t groups_cnt;
	size_t leaving_cnt;		/* removed, behind the others */
	struct buf rec;			/* journal records being built */
	uint32_t rec_cnt;
	struct wal_place jrn_last;	/* our latest journal batch; end 0: synced */
	uint64_t loss_noted;		/* log.lost_gen that the journal has */
	bool doubted;			/* an index was rebuilt on suspicion */
	bool took;			/* queue_take was called before */
	bool paced;			/* and gave nothing for the rate alone */
	uint64_t skipped, skipped_first;	/* damaged ones, not told yet */
	/* the process's holder */
	uint64_t holder;		/* 0: none yet */
	int holder_fd;
	unsigned int open_claims;	/* of it, not settled yet */
	/* waiting */
	int inotify_fd;
	uint64_t bell_seen;
	bool append_held;		/* by an atomic push that goes on */
	int waiting_fd;			/* FIFO that says we wait for room */
	uint64_t waiting_id;
	uint64_t waiting_finished;	/* see reclaim_waiting */
	bool waiting_idle;
	struct buf found;		/* a message read by number */
	uint64_t browsed;		/* so many were there when the log was read */
	struct said said;
};

/* --- page.c: the words, once they are mapped ------------------------- */

void	control_close(struct queue *q);
bool	control_gone(const struct queue *q);	/* removed, alone or with all */
/*
 * The locks are in the page, and gone with it: who recovers the queue under a
 * new one takes LOCK_EX of flock(2) as well, and who journals LOCK_SH, then
 * LOCK_UN.  ENOENT: our page was removed.
 */
int	control_guard(const struct queue *q, int op);
void	control_ring(struct queue *q);	/* wake every waiter */
/* Root and attributes to words; values from attrs_load, NULL: unchanged. */
void	control_mirror(struct queue *q, const uint64_t *values);
bool	control_whole(const struct queue *q);
void	control_count(_Atomic uint64_t *slots, uint64_t count);
double	control_rate(const _Atomic uint64_t *slots, uint64_t count);
/* Count anew, into control, what of the log is not on disk any more. */
int	freed_count(struct queue *q);

/* --- control.c: opening it ------------------------------------------- */

int	control_open(struct queue *q);
/*
 * Before each operation: if somebody has removed the page, or made it anew, open
 * it again.  ENOENT: the queue is gone.
 */
int	control_fresh(struct queue *q);
/*
 * After a call that failed: was it because the page alone was removed?  Then it
 * is there again, and the call can be repeated.  Otherwise errno stays.
 */
bool	control_again(struct queue *q);

/* --- change.c -------------------------------------------------------- */

/*
 * Run fn under INDEX, the right index open and brought up to the journal's
 * end, in a transaction: committed when it returns >= 0, undone when -1.  One
 * that changes nothing writes nothing.
 * When the index turns out to be damaged, it is rebuilt and fn begins anew, with
 * what it has committed to the journal done; so a journal_commit() that must not
 * happen twice is fn's last act.
 */
int	index_run(struct queue *q, int (*fn)(struct queue *q, void *arg),
	    void *arg);
int	index_redo(struct queue *q);	/* only what killed ones left undone */
/*
 * A call on a file of the queue has failed.  For our callers ENOENT means that
 * there is no queue, and ESTALE that a claim has ended: unless it is so, set
 * another errno.  Returns -1.
 */
int	queue_failed(const struct queue *q);
/*
 * Under INDEX, before an earlier look at the log is journaled: after a loss,
 * numbers and positions belong to other messages.  EIO: the log's lost_gen has
 * changed since.
 */
int	loss_check(const struct queue *q, uint64_t lost_gen);
int	journal_sync(struct queue *q);	/* our records, outside INDEX */

/* --- index.c --------------------------------------------------------- */

void	index_close(struct queue *q);
int	index_create(struct queue *q, uint64_t gen);	/* empty, begun */
int	index_open(struct queue *q);
int	index_clear(struct queue *q);
int	index_begin(struct queue *q);	/* a transaction; see groups_begin */
int	index_commit(struct queue *q);
bool	index_changed(const struct queue *q);	/* by this transaction */
void	index_abort(struct queue *q);
void	index_broken(struct queue *q);	/* EBADMSG, and remember it */

/* 1 found, 0 not, -1.  EBADMSG: damaged. */
int	index_get(struct queue *q, const struct ikey *k, struct ival *v);
int	index_put(struct queue *q, const struct ikey *k, const struct ival *v);
int	index_del(struct queue *q, const struct ikey *k);	/* 0 or 1 */
/* The first entry >= k with the same first `prefix` bytes; k is set to it. */
int	index_seek(struct queue *q, struct ikey *k, size_t prefix,
	    struct ival *v);
/* The last entry <= k with the same first `prefix` bytes. */
int	index_seek_back(struct queue *q, struct ikey *k, size_t prefix,
	    struct ival *v);
/* Step k to the smallest key above it. */
void	ikey_after(struct ikey *k);
/* Does the sum of all state entries agree with the root? 0, or -1 EBADMSG. */
int	index_check(struct queue *q);
int	index_dump(struct queue *q, int (*put)(void *arg, const void *key,
	    size_t key_len, const void *val, size_t val_len), void *arg);
/* Put back what was handed over.  EBADMSG: it is not whole. */
int	index_load(struct queue *q, unsigned char *key, size_t key_len,
	    unsigned char *val, size_t val_len);

/* --- group.c: groups of consumers ------------------------------------ */

struct group *group_find(struct queue *q, uint32_t no);	/* or NULL */
struct group *group_any(struct queue *q, uint32_t no);	/* removed ones too */
struct group *group_named(struct queue *q, const char *name);
int	groups_load(struct queue *q);	/* of the transaction */
int	groups_save(struct queue *q);
int	groups_begin(struct queue *q);	/* a transaction, with its groups */
int	groups_commit(struct queue *q);
struct group *group_make(struct queue *q, uint32_t no, const char *name);
/*
 * Remove a group whose claims are fenced: while any are left a new group of the
 * name goes on with this one, so that their keys stay busy.
 */
int	group_leave(struct queue *q, struct group *g);
bool	group_leaving(const struct queue *q, const struct group *g);
struct group *group_left(struct queue *q, const char *name);	/* or NULL */
struct group *group_return(struct queue *q, struct group *g);	/* or NULL */
int	groups_tidy(struct queue *q);	/* forget those with no claims left */

/* --- done.c: ranges of finished messages ----------------------------- */

struct range {
	uint64_t start, end, end_pos;
};
/* The range of finished messages that covers seq; the first one that begins at
 * or after it: 1, 0, -1. */
int	done_find(struct queue *q, uint32_t group, uint64_t seq,
	    struct range *r);
int	done_next(struct queue *q, uint32_t group, uint64_t seq,
	    struct range *r);
int	done_add(struct queue *q, struct group *g, uint64_t start,
	    uint64_t end, uint64_t end_pos, uint64_t bytes);
/* [out->start, out->end), whose first message begins at pos, is not. */
int	done_remove(struct queue *q, struct group *g, const struct range *out,
	    uint64_t pos);
int	done_recount(struct queue *q);	/* root.finished, from all groups */
/* Replace all of the group's ranges by [0, end). */
int	done_set(struct queue *q, struct group *g, uint64_t end,
	    uint64_t end_pos);
/* Forget what is said of messages at or above end. */
int	done_cut(struct queue *q, struct group *g, uint64_t end,
	    uint64_t end_pos);
/*
 * 1: the messages from start up to *up_to are finished everywhere, dead
 * nowhere and in nobody's hands; 0: start is not, and none before *up_to is.
 * start < end.
 */
int	done_removable(struct queue *q, uint64_t start, uint64_t end,
	    uint64_t *up_to);

/* --- rows.c: claims, notes, the dead --------------------------------- */

#define GROUP_PREFIX	5U	/* table, group */

/* State entries changed at or above seq: look again before passing there. */
void	group_unquiet(struct group *g, uint64_t seq);

void	row_key(struct ikey *k, unsigned char table, uint32_t group,
	    uint64_t seq);
/* Delete all entries of the table that belong to the group. */
int	rows_drop(struct queue *q, unsigned char table, uint32_t group);

int	claim_covers(struct queue *q, uint32_t group, uint64_t seq,
	    struct claim_row *c);	/* the claim that covers seq */
int	claim_next(struct queue *q, uint32_t group, uint64_t seq,
	    struct claim_row *c);	/* the first that begins at or after */
int	claim_put(struct queue *q, uint32_t group, const struct claim_row *c);
int	claim_del(struct queue *q, uint32_t group, const struct claim_row *c);

int	note_get(struct queue *q, const struct group *g, uint64_t seq,
	    uint64_t *tries, uint64_t *due_ns);
int	note_put(struct queue *q, struct group *g, uint64_t seq,
	    uint64_t tries, uint64_t due_ns);	/* both 0: none */
int	notes_del(struct queue *q, struct group *g, uint64_t start,
	    uint64_t end);
int	dead_get(struct queue *q, uint32_t group, uint64_t *seq,
	    struct dead_row *d, struct ival *v);	/* first >= *seq */
int	dead_put(struct queue *q, struct group *g, uint64_t seq,
	    const struct dead_row *d, const void *tail, size_t tail_len);
int	dead_del(struct queue *q, struct group *g, uint64_t seq);

/* --- due.c: when a message may be taken ------------------------------ */

struct now {
	uint64_t wall;
	uint64_t steady;	/* the same, but never set back in this boot */
};

struct now due_now(const struct queue *q);
bool	due_passed(const struct now *now, uint64_t due_ns);

/* --- attr.c ---------------------------------------------------------- */

/* EINVAL: no such attribute, or not such a value. */
int	attr_parse(const char *name, const char *value, enum attr *which,
	    uint64_t *out);
/* The value as text; returns the attribute's name. */
const char *attr_text(enum attr which, uint64_t v, char *value,
	    size_t value_len);
int	attr_put(struct queue *q, enum attr which, uint64_t value);
int	attrs_load(struct queue *q, uint64_t values[ATTR_CNT]);
uint64_t attr_now(const struct queue *q, enum attr which);	/* mirrored */
int	attr_get(struct queue *q, enum attr which, uint64_t *value);
int64_t	attr_rate_ns(uint64_t rate);	/* from one message to the next */

/* --- pace.c: the attribute rate -------------------------------------- */

/* *every_ns 0: there is none; *next_ns: the boot time from which on the next
 * message may be taken. */
int	pace_look(struct queue *q, uint32_t group, int64_t *every_ns,
	    int64_t *next_ns);
int	pace_taken(struct queue *q, uint32_t group, int64_t every_ns);

/* --- view.c: ready, parked, waiting, keys ---------------------------- */

int	view_add(struct queue *q, struct group *g, const struct entry *e);
/* The messages of e became taken. */
int	view_take(struct queue *q, struct group *g, const struct entry *e);
int	view_claimed(struct queue *q, struct group *g, uint64_t kh, int change);
int	view_reset(struct queue *q, struct group *g);	/* cursor to 0 */
int	view_trash(struct queue *q);	/* delete some of what was forgotten */
/* 1: there is a message of the key, taken or, below the cursor, waiting. */
int	key_get(struct queue *q, const struct group *g, uint64_t kh,
	    struct key_row *k);
/* Messages whose time has come stand among the ready ones from now on, in
 * their place; at most so many in one go. */
int	view_ripen(struct queue *q, struct group *g, const struct now *now,
	    unsigned int most, bool *more);
/* Walking what can be taken: the first entry at or above *lane and seq in
 * ready; the first in waiting; the first parked of a key: 1, 0, -1. */
int	view_ready(struct queue *q, const struct group *g,
	    unsigned int *lane, uint64_t seq, struct entry *e);
int	view_waiting(struct queue *q, const struct group *g, uint64_t due,
	    uint64_t seq, struct entry *e);
int	view_parked(struct queue *q, const struct group *g, uint64_t kh,
	    uint64_t seq, struct entry *e);

/* --- scan.c ---------------------------------------------------------- */

struct scanned {
	struct entry e;
	uint64_t tries;
};
/*
 * The message at the cursor that is neither finished nor taken: 1; 0 none
 * below the visible end; -1.  The cursor stays before it.
 */
int	scan_next(struct queue *q, struct group *g, struct scanned *s);
/* Messages from start up to end are damaged, and nobody gets them. */
void	scan_skipped(struct queue *q, uint64_t start, uint64_t end);
void	scan_pass(struct group *g, const struct scanned *s);
/*
 * Where the messages numbered seq (it begins at pos) to seq + *count end; if
 * they are more than so many bytes, of fewer, but one at least.
 */
int	scan_to(struct queue *q, uint64_t seq, uint64_t pos, uint64_t *count,
	    uint64_t bytes, uint64_t *end);

/* --- journal.c: building, appending and redoing records -------------- */

struct record;

int	journal_add(struct queue *q, const struct record *r);
bool	journal_pending(const struct queue *q);
void	journal_discard(struct queue *q);
int	journal_commit_taken(struct queue *q);
int	journal_write(struct queue *q, const struct record *r);
/* Append what was built to the journal and apply it to the index. */
int	journal_commit(struct queue *q);
/* Read the batch at *pos; 1, 0 none there: *pos is where to look next. */
int	journal_next(struct queue *q, uint64_t *pos, uint64_t tail,
	    const unsigned char **body, struct wal_batch *b);
int	journal_redo(struct queue *q);	/* from root.applied to the tail */
/* BACK of one row, to be committed with others. */
int	journal_add_back(struct queue *q, uint32_t group, uint64_t no,
	    bool uncounted, uint64_t due_ns, uint64_t start);

/* --- apply.c: what each record does ---------------------------------- */

int	apply_record(struct queue *q, const struct record *r, bool viewed);

/* --- msg.c: records of messages -------------------------------------- */

uint32_t msg_fixup(const struct wal *w, unsigned char *body, size_t body_len,
	    const struct wal_place *at);
int	msg_verify(const struct wal *w, const unsigned char *body,
	    const struct wal_batch *b, uint64_t pos);
uint32_t jrn_fixup(const struct wal *w, unsigned char *body, size_t body_len,
	    const struct wal_place *at);
int	jrn_verify(const struct wal *w, const unsigned char *body,
	    const struct wal_batch *b, uint64_t pos);
uint64_t msg_key_hash(const void *key, size_t len);	/* never 0 */

enum item { ITEM_NONE, ITEM_BATCH, ITEM_MESSAGE, ITEM_DAMAGE };

/*
 * What lies at *pos below limit.  ITEM_BATCH: *b, *pos stays at its header;
 * ITEM_MESSAGE: *h and *m, checked.  ITEM_DAMAGE: *pos is where something
 * whole begins again (or limit).  -1: errno.
 */
int	msg_item(struct wal_reader *r, uint64_t *pos, uint64_t limit,
	    struct wal_batch *b, struct msg_head *h, struct queue_message *m);

/* Where the visible log ends, and exactly the number that comes there. */
int	msg_end(struct queue *q, uint64_t *pos, uint64_t *seq);

/* The first message at or after pos whose number is at least seq, through the
 * delivering reader: 1, 0 there is none, -1. */
int	msg_at(struct queue *q, uint64_t pos, uint64_t seq,
	    struct queue_message *m);
/* The position of the first message stored at or after seq: *found, *pos. */
int	msg_find(struct queue *q, uint64_t seq, uint64_t *found,
	    uint64_t *pos);
/* The stored message as the log has it: 1, 0 it is not there, -1. */
int	msg_entry(struct queue *q, uint64_t seq, struct entry *e);
/* The first one that was pushed then or later. */
int	msg_find_time(struct queue *q, uint64_t ts_ns, uint64_t *found,
	    uint64_t *pos);

/* --- holder.c -------------------------------------------------------- */

enum { HOLDER_PROCESS, HOLDER_RUN, HOLDER_PRODUCER };

/* A command inherits *fd and *lock; for this process lock is NULL. */
int	holder_make(struct queue *q, unsigned int kind, uint64_t *id, int *fd,
	    int *lock);
void	holder_end(struct queue *q, uint64_t id, int fd);
void	holder_name(uint64_t id, char name[24]);
/* 1 alive, 0 dead, -1; *fd (may be NULL): a descriptor that polls its death. */
int	holder_alive(struct queue *q, uint64_t id, int *fd);
/* Records that put back what dead holders had and what leases ended. */
int	holder_sweep(struct queue *q, bool all, bool *any);
int	holder_sweep_fn(struct queue *q, void *any);	/* all, for index_run() */
/* The same for those who have no FIFO any more; else they count as alive. */
int	holder_missing(struct queue *q);
/* The next of which nobody can tell whether it lives, from *id on: 1, 0, -1. */
int	holder_lost(struct queue *q, uint64_t *id);
/* Holders in flight: fills ids, returns how many (max at most), or -1. */
int	holder_list(struct queue *q, uint64_t *ids, size_t max);
int	holder_count(struct queue *q, unsigned int kind, unsigned int *cnt);
int	holder_tidy(struct queue *q, bool all);	/* remove what nobody needs */

/* --- restore.c ------------------------------------------------------- */

int	checkpoint_load(struct queue *q, uint64_t *applied);	/* 1, 0 none */
int	checkpoint_whole(struct queue *q, uint64_t applied);	/* or EBADMSG */

/* --- checkpoint.c: no locks held ------------------------------------- */

int	checkpoint_make(struct queue *q);
int	checkpoint_if_due(struct queue *q);
/* A journal that outgrew its blocks is begun anew. */
int	journal_renew(struct queue *q);

/* --- boot.c: which boot, which disk, who is there -------------------- */

enum worth {			/* of the control page */
	WORTH_FAILED = -1,		/* errno: nobody can tell now */
	WORTH_ALL,
	WORTH_LOGS,		/* it does not agree with itself */
	WORTH_OLD,		/* the logs are younger: the disk was away */
	WORTH_NOTHING,		/* it is new, but others are at work */
	WORTH_OTHER,		/* it speaks of other files: a backup is back */
	WORTH_BOOT,		/* the machine was booted, or it is a copy */
};

enum worth boot_judge(struct queue *q);		/* sets q->stamp */
void	boot_testify(struct queue *q);		/* under all locks */
bool	boot_others(const struct queue *q);	/* have the queue open */
/* How far a wall clock would be that was not set since; 0: nobody knows. */
uint64_t boot_wall_ns(const struct queue *q);

/* Shared locks on bytes of the file `queue`. */
#define TEXT_OPEN	0		/* who has the queue open */
/* By somebody else?  1, 0, -1. */
int	text_locked(const struct queue *q, off_t at);
int	text_lock(int fd, off_t at, bool on);

/* --- recover.c ------------------------------------------------------- */

/* See that the control page can be believed; if not, make it anew. */
int	recover(struct queue *q);
int	rebuild(struct queue *q);		/* the index; under INDEX */
/* Make index file gen from checkpoint and journal; a transaction is open. */
int	replay(struct queue *q, uint64_t gen);
/* Remove half-made files, when nobody can be making one. */
void	dir_sweep(int dirfd);

/* --- reclaim.c ------------------------------------------------------- */

/* Give back space when enough was finished; no locks held. */
int	reclaim_if_due(struct queue *q);
/* Give back all that can be, unless another process is at it. */
int	reclaim_all(struct queue *q, uint64_t *freed_bytes);
/* The same for a producer that waits for room, once a second or so. */
void	reclaim_waiting(struct queue *q);
/* Replace the segments of which the disk has lost a part; all that was lost of
 * them is marked. */
int	reclaim_lost(struct queue *q);

/* --- reserve.c: blocks set aside for a full disk --------------------- */

int	reserve_fill(struct queue *q);		/* -1: it is not whole */
int	reserve_take(struct queue *q, const char *name);	/* in state/ */
/* The errno is that of a full disk, and now there is room. */
bool	reserve_drop(struct queue *q);

/* --- gone.c: numbers whose messages were given back ------------------ */

int	reclaim_lock(struct queue *q);		/* waits for who is at it */
void	reclaim_unlock(struct queue *q);
/*
 * Numbers from seq (its place would be pos) on that the log does not hold, as
 * struct range; of these, those that are removed; told in the journal.
 */
int	gone_find(struct queue *q, uint64_t seq, uint64_t pos,
	    struct buf *ranges);
int	gone_keep(struct queue *q, struct buf *ranges);
int	gone_record(struct queue *q, uint32_t group, const struct buf *ranges);

/* --- ids.c: the window of ids ---------------------------------------- */

/* Index the ids of what was appended, under INDEX and APPEND. */
int	ids_catch_up(struct queue *q);
int	ids_all(struct queue *q);	/* the same, under INDEX alone */
/*
 * 1: the id belongs to the message *seq, whose batch ends at *end, and another
 * push of it is a duplicate; 0, -1.  moved: a message that every group is done
 * with has no claim to it.  ahead: so many ids come between in the batch.
 */
int	ids_find(struct queue *q, const void *id, size_t len,
	    uint64_t ahead, bool moved, uint64_t *seq, uint64_t *end);
/* Under INDEX: does it belong to a later message than seq by now? */
int	ids_pushed_after(struct queue *q, const void *id, size_t len,
	    uint64_t seq);
/* Messages from start up to end give their ids back. */
int	ids_forget(struct queue *q, uint64_t start, uint64_t end);
/* The same for those before end that the group has not finished. */
int	ids_give_back(struct queue *q, const struct group *g, uint64_t end);
/* The log has lost the messages from seq on, which begin at pos. */
int	ids_cut(struct queue *q, uint64_t seq, uint64_t pos);
int	ids_expire(struct queue *q);	/* some of those beyond the window */

/* --- file.c: the text of the file `queue` ---------------------------- */

#define QUEUE_FILE_MAX	4096U

bool	queue_file_groups_new(const char *list);	/* "main,other" */
int	queue_file_write(const struct queue *q, const char *name,
	    bool force_fs);
/* Into *q.  EBADMSG; EPROTONOSUPPORT: of a newer version. */
int	queue_file_read(struct queue *q, const char *name, bool *force_fs);

/* --- fs.c ------------------------------------------------------------ */

/* Fills fs and fs_durable.  EOPNOTSUPP: no queue can be made, or used, there. */
int	fs_look(struct queue *q, int fd, bool make, bool force);
/* What is written again may go to another place, and find none. */
bool	fs_moves(const struct queue *q);
bool	fs_full(const struct queue *q);

/* --- ours.c: the files of a queue ------------------------------------ */

#define QUEUE_SUBDIRS	5
extern const char *const queue_subdirs[QUEUE_SUBDIRS];	/* "log", ... */
#define MAKING		"making"	/* `queue`, until all of it is made */
#define REMOVED		"removed"	/* `queue`, once it is being removed */

void	close_fd(int fd);		/* -1 is none; errno stays */
/* Is it the file that makes a directory a queue, even if it is damaged?  1, 0
 * no, -1. */
int	ours_text(int dirfd, const char *name);
/* 0: the directory holds only what is this queue's. */
int	ours_only(const struct queue *q);
/*
 * 1: nothing is in it, or what a released version left that was killed while it
 * made a queue: all directories, with nothing in them.  0 it is not; -1.
 */
int	ours_empty(int dirfd);
/* Remove all but the text, which proves that the rest may go. */
int	ours_remove(int dirfd);
/* Errno for a directory that is no queue: ENOENT if it may become one. */
int	queue_none(int dirfd);
/* Does a file of this name wait to get its right one? */
bool	queue_half_made(const char *name);
/* Segments and checkpoints of other queues get another name, and are named. */
int	queue_move_aside(struct queue *q);

/* The directory itself. */
mode_t	queue_dir_mode(mode_t file_mode);
/* The group for files in a directory, when none was asked for. */
gid_t	queue_group_of(const struct stat *dir);
/* The directory's name, in the one above it, is on stable storage. */
int	queue_sync_name(int dirfd);

/* --- notice.c -------------------------------------------------------- */

/* Warn the user; kind: as for queue_slow. */
void	queue_notice(struct queue *q, pid_t kind, const char *format, ...)
	    __attribute__((format(printf, 3, 4)));

/* --- open.c ---------------------------------------------------------- */

/* As dir_open; `text` names the file that makes it a queue. */
int	dir_open_as(struct queue **qp, const char *path, const char *text,
	    enum queue_mode mode, queue_slow slow, const void *slow_arg);

/* --- the entries of queue_dir_ops ------------------------------------ */

/* Each is what queue.h says of the function of its name. */
#define OP(name)	__typeof__(queue_##name) dir_##name

OP(create); OP(remove);					/* make.c */
OP(open); OP(close);					/* open.c */
OP(limits); OP(attribute);				/* attr.c */
OP(push); OP(push_abandon); OP(push_commit);		/* push.c */
OP(push_finish); OP(room); OP(waiting);
OP(take); OP(paced); OP(claim_next);			/* take.c */
OP(skipped);						/* scan.c */
OP(settle); OP(settle_each); OP(sync);			/* settle.c */
OP(receipt); OP(receipts);
OP(arm); OP(wait);					/* wait.c */
OP(group); OP(depth); OP(stats);			/* look.c */
OP(browse); OP(find); OP(expect); OP(hold);
OP(set); OP(check); OP(dead_next); OP(dead_many);			/* admin.c */
OP(group_add); OP(group_reset); OP(group_remove);
OP(nack); OP(purge);
OP(cancel); OP(cancelled);				/* cancel.c */
OP(compact);						/* reclaim.c */
OP(salvage);						/* salvage.c */
OP(verify); OP(repair);					/* verify.c */

#undef OP

#endif /* LIB_QUEUE_DIR_INSIDE_H */
