/*
 * writable_keys: which keys take writes.  The nodes do not show that, because a
 * client may reach all shards through each of them.
 */
#ifndef CMD_LINCHECK_RUN_WORKLOAD_WRITABLE_KEYS_H
#define CMD_LINCHECK_RUN_WORKLOAD_WRITABLE_KEYS_H

#include <stdbool.h>

#include "coverage.h"

struct key_uptake {
	bool is_written;		/* A write has succeeded. */
	bool is_awaited;		/* See uptake_await_writes(). */
	/* The writes since the last one that succeeded, and their nodes. */
	uint64_t vain_writes, vain_nodes;
};

struct uptake {				/* It begins zeroed. */
	struct key_uptake keys[COVERAGE_KEYS_MAX];
	size_t awaited_cnt;
	bool is_urgent;			/* Sets get only the awaited writes. */
};

void	uptake_note_attempt(struct uptake *uptake, size_t key, size_t node);
void	uptake_note_write(struct uptake *uptake, size_t key);

/* Await one more write of each key that has ever taken one. */
void	uptake_await_writes(struct uptake *uptake);

/* Return the next awaited key from this one on, in a circle; else this one. */
size_t	uptake_next_awaited(const struct uptake *uptake, size_t key);

/* Have the last writes of the key failed, often and on all nodes? */
bool	uptake_is_stuck(const struct uptake *uptake, size_t key,
	    size_t nodes_cnt);

#endif /* CMD_LINCHECK_RUN_WORKLOAD_WRITABLE_KEYS_H */
