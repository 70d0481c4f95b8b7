/*
 * inside: what the files that call LMDB share: index.c, entry.c and
 * crash_guard.c.
 */
#ifndef LIB_QUEUE_DIR_INDEX_INSIDE_H
#define LIB_QUEUE_DIR_INDEX_INSIDE_H

#include <lmdb.h>
#include <setjmp.h>
#include <signal.h>

#include "index.h"

#define CURSORS		32U
#define MAP_MAX		((size_t)64 << 30)	/* Releases map this much. */

struct index {
	const struct disk *disk;
	MDB_env *env;		/* NULL: no file is open */
	MDB_dbi dbi;
	MDB_txn *txn;
	MDB_cursor *cursors[CURSORS];	/* by table; opened when needed */
	MDB_cursor *cur;	/* the one that was used last */
	uint64_t gen;		/* the open file's number */
	bool broken;		/* damage was met: rebuild */
	bool faulted;		/* LMDB itself crashed: never call it again */
	bool lacks_room, outgrew_map;
	size_t used_bytes;	/* Of the file, when the transaction began. */
	size_t headroom;	/* Bytes that are mapped beyond those. */
	bool written;		/* this transaction has changed an entry */
	bool suspended;		/* See index_suspend(). */
	uint64_t lookups, lookups_begun;	/* Now, and when txn began. */
	uint64_t journal_losses;	/* wal_losses(), when txn began. */
	size_t last_commit;	/* The id of the newest commit that we know. */
	uint64_t alone_cnt;	/* Our transactions since a foreign commit. */
	struct root root, begun;	/* now, and at index_begin() */
};

extern _Thread_local sigjmp_buf index_guard_jump;
extern _Thread_local volatile sig_atomic_t index_guard_armed;

/* x, an LMDB call, or MDB_PANIC if it faulted. */
#define GUARDED(rc, x) do {						\
	if (sigsetjmp(index_guard_jump, 0) != 0) {				\
		(rc) = MDB_PANIC;					\
	} else {							\
		index_guard_armed = 1;					\
		(rc) = (x);						\
		index_guard_armed = 0;					\
	}								\
} while (0)

/* Install the handlers that GUARDED needs. */
void	index_install_guard(MDB_env *env);
/* Set errno for an LMDB code, and return -1. */
int	index_fail(struct index *ix, int rc);
int	index_compare_keys(const MDB_val *a, const MDB_val *b);

#endif /* LIB_QUEUE_DIR_INDEX_INSIDE_H */
