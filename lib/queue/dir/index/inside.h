/*
 * inside: the private declarations of the three files that call LMDB: index.c,
 * entry_access.c and lmdb_crash_guard.c.
 */
#ifndef LIB_QUEUE_DIR_INDEX_INSIDE_H
#define LIB_QUEUE_DIR_INDEX_INSIDE_H

#include <lmdb.h>
#include <setjmp.h>
#include <signal.h>

#include "index.h"

#define CURSORS		32U
/* No release maps more than this many bytes of the index. */
#define MAP_MAX		((size_t)64 << 30)

struct index {
	const struct disk *disk;
	MDB_env *env;		/* It is NULL while no file is open. */
	MDB_dbi dbi;
	MDB_txn *txn;
	/* A table's cursor is opened at its first use in a transaction. */
	MDB_cursor *cursors[CURSORS];
	MDB_cursor *cursor;	/* The cursor that was used last. */
	uint64_t gen;		/* The number of the open index file. */
	bool broken;		/* The file is damaged; rebuild it. */
	/* LMDB has crashed on this file, and must not be called again. */
	bool faulted;
	bool lacks_room, outgrew_map;
	/* The file had this size when the transaction began. */
	size_t used_bytes;
	/* The memory map has this many spare bytes for new pages. */
	size_t headroom;
	bool written;		/* This transaction has changed an entry. */
	/* The transaction is kept open while the index is unlocked. */
	bool suspended;
	uint64_t lookups, lookups_at_begin;
	/* The journal's wal_loss_count() when the transaction began. */
	uint64_t journal_losses;
	size_t last_commit;	/* The id of the newest commit that we know. */
	/* We have begun this many transactions since another process wrote. */
	uint64_t alone_cnt;
	struct root root, root_at_begin;
};

extern _Thread_local sigjmp_buf index_guard_jump;
extern _Thread_local volatile sig_atomic_t index_guard_armed;

/* Set rc to the result of an LMDB call, or to MDB_PANIC if the call crashes. */
#define GUARDED(rc, call) do {						\
	if (sigsetjmp(index_guard_jump, 0) != 0) {			\
		(rc) = MDB_PANIC;					\
	} else {							\
		index_guard_armed = 1;					\
		(rc) = (call);						\
		index_guard_armed = 0;					\
	}								\
} while (0)

/* Install the handlers that GUARDED needs. */
void	index_install_guard(MDB_env *env);
/* Set errno for an LMDB code, and return -1. */
int	index_fail_lmdb(struct index *ix, int rc);
int	index_compare_keys(const MDB_val *a, const MDB_val *b);

#endif /* LIB_QUEUE_DIR_INDEX_INSIDE_H */
