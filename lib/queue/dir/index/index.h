/*
 * index: a sorted key-value store that lets a consumer find its next message
 * quickly.
 *
 * All entries are derived from the log and the journal, so the file may be
 * deleted at any time.
 *
 * Locks:   Every call that reads or writes the file needs LOCK_INDEX.
 * Errors:  EBADMSG means that the file is damaged; index_is_broken() is then
 *          true.
 */
#ifndef LIB_QUEUE_DIR_INDEX_INDEX_H
#define LIB_QUEUE_DIR_INDEX_INDEX_H

#include "lib/queue/dir/disk/disk.h"

/*
 * The index is divided into tables.  A key consists of its table's letter and
 * big-endian fields: 32 bits for a group or view, 16 for a lane or attribute,
 * and 64 for other numbers.  A value consists of 64-bit words and an optional
 * tail of bytes.  Released programs use the same layout.
 *
 * The tables with capital letters hold the "state entries", which checkpoints
 * save.  Each table's comment has the form "key -> value".
 */
#define T_GROUP		'G'	/* group -> struct group */
#define T_DONE		'D'	/* group, start -> range of finished messages */
#define T_CLAIM		'C'	/* group, start -> struct claim_row */
#define T_HELD		'H'	/* holder, group, start -> claim number */
#define T_LEASE		'L'	/* deadline, group, start -> claim number */
#define T_NOTE		'N'	/* group, seq -> tries, time of the next try */
#define T_DEAD		'X'	/* group, seq -> struct dead_row */
#define T_ID		'I'	/* SHA-256 of an id -> struct id_row */
#define T_ID_ORDER	'O'	/* number of a push -> SHA-256 of its id */
#define T_ATTR		'A'	/* attribute -> value */
/*
 * A group's "view" lists the waiting messages that the group's cursor has
 * passed; see waiting_messages.h.  Its keys begin with a view number, so a
 * group can drop all entries at once by taking a new number.
 */
#define T_READY		'r'	/* view, lane, seq -> struct entry */
#define T_PARKED	'p'	/* view, key hash, seq -> struct entry */
#define T_WAIT		'w'	/* view, due, seq -> struct entry */
#define T_KEY		'k'	/* view, key hash -> struct key_row */
#define T_TRASH		't'	/* The keys are old views, to be deleted. */
#define T_RATE_LIMIT	'q'	/* group -> earliest time of the next take */
/* Older releases may ignore these tables, so their entries can be stale. */
#define T_DEFERRED	'f'	/* See journal/deferred_claims.c. */
#define T_AHEAD		's'	/* See lookahead/ahead_cursor.h. */
#define T_COPIED	'c'	/* segment -> messages in its compact copy */

/*
 * Ready messages are sorted into lanes, so that consumers can divide the keys
 * among themselves.  A message is in lane 1 + key_hash % LANES, or in lane 0 if
 * it has no key.
 */
#define LANES		256U

#define TABLE_PREFIX	1	/* The table's letter is one byte of a key. */

/* The key of an index entry is built field by field. */
struct ikey {
	unsigned char bytes[48];
	size_t len;
};

void	ikey_init(struct ikey *key, unsigned char table);
void	ikey_append_u16(struct ikey *key, unsigned int field);
void	ikey_append_u32(struct ikey *key, uint32_t field);
void	ikey_append_u64(struct ikey *key, uint64_t field);
void	ikey_append_bytes(struct ikey *key, const void *bytes, size_t len);
uint64_t ikey_get64(const struct ikey *key, size_t offset);
uint32_t ikey_get32(const struct ikey *key, size_t offset);
unsigned int ikey_get16(const struct ikey *key, size_t offset);
/* Change the key to the smallest greater one, to seek the next entry. */
void	ikey_make_successor(struct ikey *key);

#define IVAL_WORDS	24
#define IVAL_TAIL	5120

/* This is the decoded value of an index entry. */
struct ival {
	size_t words_cnt;
	size_t tail_len;
	uint64_t words[IVAL_WORDS];
	unsigned char tail[IVAL_TAIL];
};

/* The root is a special entry with the counters of the whole index. */
struct root {
	/* The index is valid only if the control page has the same stamp. */
	uint64_t stamp;
	/* The index reflects the journal up to this position. */
	uint64_t applied;
	/* The sum of the checksums of all state entries. */
	uint64_t sum;
	uint64_t next_claim, next_group, next_view;
	/* Every group has finished this many messages. */
	uint64_t finished;
	uint64_t finished_bytes;
	uint64_t dead;		/* Dead letters of all groups. */
	uint64_t damaged;	/* Messages lost to damage in the log. */
	/* No message from this number on has been claimed or finished. */
	uint64_t touched_end;
	/* The ids before this log position have been entered in T_ID. */
	uint64_t ids_pos;
	/* The keys of T_ID_ORDER lie in [ids_first, ids_next). */
	uint64_t ids_first, ids_next;
	/* The journal has recorded this many losses; see wal_loss_count(). */
	uint64_t lost_gen;
};
#define ROOT_WORDS	(sizeof(struct root) / sizeof(uint64_t))

struct index;			/* inside.h defines the members. */

/* Allocate a handle without opening a file.  Return NULL if memory runs out. */
struct index *index_new(const struct disk *disk);
void	index_free(struct index *ix);
/* Handle SIGSEGV, SIGBUS and SIGFPE, for the index and for disk/sigbus.h. */
void	index_catch_faults(void);
/*
 * Return the root, which index_begin() loads and index_commit() saves.  The
 * pointer is valid as long as the handle.
 */
struct root *index_root(struct index *ix);

/* Open the index file whose number is in the control page. */
int	index_open(struct index *ix);
/* Is our open index file still the one that the control page names? */
bool	index_file_is_current(const struct index *ix);
/*
 * Create index file number gen, and begin a transaction.  The caller must call
 * index_clear() next.
 */
int	index_create(struct index *ix, uint64_t gen);
/* An index with this file number is kept in the memory of one process. */
#define INDEX_IN_MEMORY	UINT64_MAX
bool	index_is_in_memory(const struct index *ix);
/* Delete all entries and initialize the root, within a transaction. */
int	index_clear(struct index *ix);
void	index_close(struct index *ix);
/* Unlink index file number gen.  In a read-only snapshot, do nothing. */
void	index_remove_file(const struct disk *disk, uint64_t gen);
/* Unlink all index files, and free their blocks even if they are still open. */
void	index_remove_all_files(const struct disk *disk);

int	index_begin(struct index *ix);
bool	index_has_changed(const struct index *ix);
int	index_commit(struct index *ix);
void	index_abort(struct index *ix);
/*
 * Try to keep the transaction open in memory instead of committing it.  The
 * caller may then unlock the index.  The next index_begin() continues the
 * transaction, or drops it if another process has changed the queue.  So every
 * change that matters must already be in the journal.
 *
 * Return false if another process has committed during our last alone_min
 * transactions, or if this transaction has become too long for others to redo.
 */
bool	index_suspend_txn(struct index *ix, unsigned int alone_min);
bool	index_txn_is_suspended(const struct index *ix);
/* Mark the index as damaged until index_close(), and set errno to EBADMSG. */
void	index_mark_broken(struct index *ix);
bool	index_is_broken(const struct index *ix);
/* Has a full disk refused a write since the file was opened? */
bool	index_hit_full_disk(const struct index *ix);
/*
 * Was LMDB's memory map too small for the last transaction?  If so, the next
 * transaction gets a larger map.
 */
bool	index_outgrew_map(const struct index *ix);
/* Return the size that the index file had when the transaction began. */
uint64_t index_used_bytes(const struct index *ix);
uint64_t index_count_entries(const struct index *ix);

/*
 * The functions that get, delete or seek an entry return 1 if it exists, 0 if
 * not, and -1 on error.  A reader that needs no value may pass NULL.
 */
int	index_get(struct index *ix, const struct ikey *key, struct ival *value);
int	index_put(struct index *ix, const struct ikey *key,
	    const struct ival *value);
int	index_del(struct index *ix, const struct ikey *key);
/*
 * Find the first entry at or after *key that has the same first prefix_len
 * bytes, and store its key in *key.
 */
int	index_seek(struct index *ix, struct ikey *key, size_t prefix_len,
	    struct ival *value);
/* Work like index_seek(), but find the last entry at or before *key. */
int	index_seek_back(struct index *ix, struct ikey *key, size_t prefix_len,
	    struct ival *value);

/*
 * Call put() for each entry that belongs in a checkpoint, and verify the
 * checksums.  If put is NULL, only verify, but do so for all entries.
 */
int	index_verify_and_dump(struct index *ix, int (*put)(void *arg,
	    const void *key, size_t key_len, const void *val, size_t val_len),
	    void *arg);
/* Store an entry from a checkpoint.  Fail with EBADMSG if it is invalid. */
int	index_restore_entry(struct index *ix, unsigned char *key,
	    size_t key_len, unsigned char *val, size_t val_len);

#endif /* LIB_QUEUE_DIR_INDEX_INDEX_H */
