/*
 * index: ordered entries that follow from the log and the journal, kept to find
 * the next message quickly.  The file may be deleted at any time.
 *
 * Locks:   every call that reads or writes the file needs INDEX.
 * Errors:  EBADMSG: damaged; index_is_broken() is then true.
 */
#ifndef LIB_QUEUE_DIR_INDEX_INDEX_H
#define LIB_QUEUE_DIR_INDEX_INDEX_H

#include "lib/queue/dir/disk/disk.h"

/*
 * Tables.  A key is the letter, then big-endian fields; a value is 64-bit
 * little-endian words, then perhaps bytes, then an 8-byte tag over key and
 * value.  Capital letters are state: what a checkpoint holds.  Groups and views
 * have 32 bits, lanes and attributes 16, other fields 64.  Released programs share
 * all of this.  A message below a cursor is finished, taken, or in r, p or w.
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
#define T_ATTR		'A'	/* attribute -> value */
/* What follows from the log below a cursor; `view` is the group's number for
 * them, so that all can be forgotten at once. */
#define T_READY		'r'	/* view, lane, seq -> struct entry */
#define T_PARKED	'p'	/* view, kh, seq -> struct entry */
#define T_WAIT		'w'	/* view, due, seq -> struct entry */
#define T_KEY		'k'	/* view, kh -> struct key_row */
#define T_TRASH		't'	/* view -> nothing: to be deleted */
/* group -> next take (CLOCK_BOOTTIME) */
#define T_RATE_LIMIT		'q'
/* Released programs may ignore these, so their readers check them. */
#define T_DEFERRED	'f'	/* See journal/deferred_claims.c. */
#define T_AHEAD		's'	/* See lookahead/ahead.h. */
#define T_COPIED	'c'	/* segment -> messages; see txn/free_segments.c. */

#define LANES		256U	/* lane 1 + kh % LANES; without a key, lane 0 */

struct ikey {
	unsigned char b[48];
	size_t len;
};

void	ikey_init(struct ikey *k, unsigned char table);
void	ikey_append_u16(struct ikey *k, unsigned int v);
void	ikey_append_u32(struct ikey *k, uint32_t v);
void	ikey_append_u64(struct ikey *k, uint64_t v);
void	ikey_append_bytes(struct ikey *k, const void *p, size_t len);
uint64_t ikey_get64(const struct ikey *k, size_t off);
uint32_t ikey_get32(const struct ikey *k, size_t off);
unsigned int ikey_get16(const struct ikey *k, size_t off);
/* Step k to the smallest key above it. */
void	ikey_advance(struct ikey *k);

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
	/* no entry speaks of a message at or above it */
	uint64_t touched_end;
	uint64_t ids_pos;	/* log position up to which ids are in T_ID */
	uint64_t ids_first, ids_next;	/* numbers in T_ID_ORDER */
	uint64_t lost_gen;	/* the log's, as far as it was taken note of */
};
#define ROOT_WORDS	(sizeof(struct root) / sizeof(uint64_t))

struct index;			/* opaque: see inside.h */

/* A handle with no file open; NULL with ENOMEM. */
struct index *index_new(const struct disk *disk);
void	index_free(struct index *ix);
/* Handle SIGSEGV, SIGBUS and SIGFPE, for the index and for disk/sigbus.h. */
void	index_catch_faults(void);
/* Lasts as long as the handle; loaded by begin, and saved by commit. */
struct root *index_root(struct index *ix);

/* Open the file that the control page names; is that still the open one? */
int	index_open(struct index *ix);
bool	index_is_current(const struct index *ix);
/* Create file number gen and begin a transaction, which must index_clear(). */
int	index_create(struct index *ix, uint64_t gen);
/* With this number, the file is private and in memory. */
#define INDEX_IN_MEMORY	UINT64_MAX
bool	index_is_in_memory(const struct index *ix);
int	index_clear(struct index *ix);
void	index_close(struct index *ix);
/* Unlink files.  A snapshot's index is in memory, and has none. */
void	index_remove(const struct disk *disk, uint64_t gen);
/* This also frees the blocks of files that other processes have open. */
void	index_remove_all(const struct disk *disk);

int	index_begin(struct index *ix);
bool	index_has_changed(const struct index *ix);
int	index_commit(struct index *ix);
void	index_abort(struct index *ix);
/*
 * Instead of a commit, try to keep the transaction in memory while INDEX is
 * unlocked.  The next index_begin() continues it, unless another process has
 * changed the queue.  Then it is dropped, as if we had been killed before the
 * commit; so all that matters in it must be in the journal.
 *
 * Returns false if other processes have committed during our last alone_min
 * transactions, or if this one has become too long for them to repeat.
 */
bool	index_suspend(struct index *ix, unsigned int alone_min);
bool	index_is_suspended(const struct index *ix);
/* Report damage: set EBADMSG, and remember it until index_close(). */
void	index_mark_broken(struct index *ix);
bool	index_is_broken(const struct index *ix);
/* Has a full disk refused a write since the file was opened? */
bool	index_lacks_room(const struct index *ix);
/* Did the last transaction outgrow the map?  The next one gets a larger map. */
bool	index_outgrew_map(const struct index *ix);
/* The size of the file at the last index_begin(). */
uint64_t index_used_bytes(const struct index *ix);
uint64_t index_count_entries(const struct index *ix);

/* All but put return 1 found, 0 not, -1.  v may be NULL when reading. */
int	index_get(struct index *ix, const struct ikey *k, struct ival *v);
int	index_put(struct index *ix, const struct ikey *k, const struct ival *v);
int	index_del(struct index *ix, const struct ikey *k);
/* The first entry >= k with the same first `prefix` bytes; k is set to it. */
int	index_seek(struct index *ix, struct ikey *k, size_t prefix,
	    struct ival *v);
/* The same for the last entry <= k. */
int	index_seek_back(struct index *ix, struct ikey *k, size_t prefix,
	    struct ival *v);

/* Pass each state entry to put, and check their sum against the root. */
int	index_dump_state(struct index *ix, int (*put)(void *arg,
	    const void *key, size_t key_len, const void *val, size_t val_len),
	    void *arg);
/* Store an entry that index_dump_state() gave.  EBADMSG: it is not valid. */
int	index_load_entry(struct index *ix, unsigned char *key, size_t key_len,
	    unsigned char *val, size_t val_len);

#endif /* LIB_QUEUE_DIR_INDEX_INDEX_H */
