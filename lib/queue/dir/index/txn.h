/*
 * txn: an open transaction of the index.
 *
 * A function that takes a struct txn runs under INDEX: the verbs get one only
 * from txn_run().  Pointers into it are void once that call returns.
 */
#ifndef LIB_QUEUE_DIR_INDEX_TXN_H
#define LIB_QUEUE_DIR_INDEX_TXN_H

#include "index.h"
#include "key_cache.h"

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
	/* no state entry covers [cursor_seq, quiet) */
	uint64_t plain_end;
	bool dirty;
};

#define DEFERRED_MAX	16U

struct deferred_claim {		/* A claim that only the journal has. */
	uint64_t pos;		/* Of its batch in the journal. */
	uint64_t no, holder, group, messages;
	struct mono expected_by;	/* Only a fast stream sets this. */
};

/* A load of ids has this many transactions at most; see id_bulk_load.h. */
#define LOAD_STEPS	64U
#define LOAD_STEP_IDS	4096U	/* Their pages take up to 16 MiB of memory. */

struct journal;
struct recent_ids;

struct txn {
	struct disk *disk;
	struct index *index;
	struct root *root;
	struct group *groups;		/* adding or removing one moves others */
	size_t groups_cnt;
	size_t leaving_cnt;		/* after those: see group_leave() */
	struct key_cache keys;
	/* see journal/deferred_claims.c */
	struct deferred_claim deferred[DEFERRED_MAX];
	size_t deferred_cnt;
	uint64_t deferred_end;		/* root->applied when they were read */
	/* of dedup_ids.c; NULL until it is needed */
	struct recent_ids *recent;
	size_t load_step;		/* LOAD_STEP_IDS, except in tests */
	uint64_t reopen_cnt;		/* calls of txn_drop_caches() */
	/* For an index in memory; see txn/rebuild.c. */
	uint64_t files_seen;
	struct mono stay_in_memory;
	bool attrs_changed;		/* the page's mirror lacks a change */
	/* A callback sets this to allow index_suspend(); 0 means commit. */
	unsigned int suspend_after;
	struct journal *journal;	/* pending records; NULL: replay only */
};

int	txn_init(struct txn *tx, struct disk *disk, struct journal *journal);
void	txn_release(struct txn *tx);
/* As index_begin() and index_commit(), with the groups and the keys. */
int	txn_begin(struct txn *tx);
int	txn_commit(struct txn *tx);
/* The index is another file now: forget what was cached beside the old one. */
void	txn_drop_caches(struct txn *tx);
/* Copy totals and changed attributes to the control page. */
int	txn_update_mirror(struct txn *tx);

/* --- group.c --------------------------------------------------------- */

int	groups_load(struct txn *tx);
int	groups_save(struct txn *tx);
/* NULL with ESRCH if there is no such group. */
struct group *group_find(struct txn *tx, uint32_t no);
/* These two just return NULL; group_find_any() also finds leaving groups. */
struct group *group_find_by_name(struct txn *tx, const char *name);
struct group *group_find_any(struct txn *tx, uint32_t no);
struct group *group_make(struct txn *tx, uint32_t no, const char *name);

/*
 * A removed group is "leaving" while it has claims.  A new group of the same
 * name continues it (group_find_leaving, group_revive), so that their keys stay
 * busy.
 */
int	group_leave(struct txn *tx, struct group *g);
bool	group_is_leaving(const struct txn *tx, const struct group *g);
struct group *group_find_leaving(struct txn *tx, const char *name);
struct group *group_revive(struct txn *tx, struct group *g);
/* Forget the leaving groups that have no claims left. */
int	groups_prune_leaving(struct txn *tx);

#endif /* LIB_QUEUE_DIR_INDEX_TXN_H */
