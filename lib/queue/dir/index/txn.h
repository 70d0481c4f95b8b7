/*
 * txn: the state of an open index transaction, with its consumer groups.
 *
 * A function that takes a struct txn runs with LOCK_INDEX held, because the
 * verbs get one only from txn_run().  Pointers into the struct become invalid
 * when txn_run() returns.
 */
#ifndef LIB_QUEUE_DIR_INDEX_TXN_H
#define LIB_QUEUE_DIR_INDEX_TXN_H

#include "index.h"
#include "key_cache.h"

struct group {
	uint32_t no;
	uint32_t view;
	/* The number of finished messages, including dead letters. */
	uint64_t finished;
	uint64_t dead, in_flight, notes;
	/*
	 * The cursor is the next message to read from the log.  It is reset
	 * when the index is rebuilt, and so are the counts below.
	 */
	uint64_t cursor_seq, cursor_pos;
	/*
	 * These count the view's ready messages, its parked messages, the keys
	 * that have parked messages, and its delayed messages.
	 */
	uint64_t ready, parked, blocked, waiting;
	char name[QUEUE_NAME_MAX + 1];
	/* The remaining members are not stored in the index. */

	/*
	 * The cursor needs no lookups before this message number: nothing on
	 * the way is finished, claimed or has a note.
	 */
	uint64_t plain_end;
	bool dirty;
};

#define DEFERRED_MAX	16U

/* A deferred claim is in the journal, but has no rows in the index. */
struct deferred_claim {
	/* The position of the claim's batch in the journal. */
	uint64_t pos;
	uint64_t no, holder, group, messages;
	/* A fast consumer expects to acknowledge by this time; others set 0. */
	struct mono expected_by;
};

/* A bulk load enters its ids in at most this many steps; see id_bulk_load.h. */
#define LOAD_STEPS	64U
/* One step enters this many ids, which changes up to 16 MiB of pages. */
#define LOAD_STEP_IDS	4096U

struct journal;
struct recent_ids;

struct txn {
	struct disk *disk;
	struct index *index;
	struct root *root;
	/* Adding or removing a group invalidates pointers to the others. */
	struct group *groups;
	size_t groups_cnt;
	/*
	 * This many removed groups follow in the array; see
	 * group_mark_removed().
	 */
	size_t leaving_cnt;
	struct key_cache keys;
	/* journal/deferred_claims.c maintains this list. */
	struct deferred_claim deferred[DEFERRED_MAX];
	size_t deferred_cnt;
	/* The value of root->applied when the deferred claims were loaded. */
	uint64_t deferred_end;
	/* dedup_ids.c allocates this table when it first needs it. */
	struct recent_ids *recent;
	/* A bulk load enters this many ids a step; only tests change it. */
	size_t load_step;
	uint64_t reopen_cnt;		/* Counts calls of txn_drop_caches(). */
	/*
	 * txn/rebuild_index.c uses the next two members while the index is kept
	 * in memory.
	 */
	uint64_t files_seen;
	struct mono stay_in_memory;
	/* The control page's copy of the attributes must be updated. */
	bool attrs_changed;
	/*
	 * A callback sets this member to let the commit be put off.  The value
	 * is alone_min for index_suspend_txn(); 0 means commit at once.
	 */
	unsigned int suspend_after;
	/* The records to be written, or NULL if we only replay the journal. */
	struct journal *journal;
};

int	txn_init(struct txn *tx, struct disk *disk, struct journal *journal);
void	txn_release(struct txn *tx);
/* Begin an index transaction, and load the groups. */
int	txn_begin(struct txn *tx);
/* Save the cached keys and groups, and commit the index transaction. */
int	txn_commit(struct txn *tx);
/* Drop all cached data, because the index file has been replaced. */
void	txn_drop_caches(struct txn *tx);
/* Copy totals and changed attributes to the control page. */
int	txn_publish_totals(struct txn *tx);

/* --- consumer_groups.c --------------------------------------------------- */

int	groups_load(struct txn *tx);
int	groups_save(struct txn *tx);
/* Return the group with this number, or NULL with ESRCH if there is none. */
struct group *group_find(struct txn *tx, uint32_t group_no);
/* Return the group with this name, or NULL.  errno is not set. */
struct group *group_find_by_name(struct txn *tx, const char *name);
/* Return the group with this number, even if it is being removed, or NULL. */
struct group *group_find_even_removed(struct txn *tx, uint32_t group_no);
struct group *group_make(struct txn *tx, uint32_t group_no, const char *name);

/*
 * Remove a group.  It remains as a "leaving" group while it has claims.  A new
 * group of the same name revives it, so that the claimed keys stay busy.
 */
int	group_mark_removed(struct txn *tx, struct group *group);
bool	group_is_removed(const struct txn *tx, const struct group *group);
struct group *group_find_removed(struct txn *tx, const char *name);
struct group *group_revive(struct txn *tx, struct group *group);
/* Delete the removed groups whose last claim has ended. */
int	groups_prune_removed(struct txn *tx);

#endif /* LIB_QUEUE_DIR_INDEX_TXN_H */
