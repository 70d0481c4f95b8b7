/*
 * writable_keys: track which keys take writes.  Counting by node would not show
 * a dead shard, because a client may reach all shards through each node.
 */
#ifndef CMD_LINCHECK_RUN_WORKLOAD_WRITABLE_KEYS_H
#define CMD_LINCHECK_RUN_WORKLOAD_WRITABLE_KEYS_H

#include <stdbool.h>

#include "final_read_coverage.h"

struct key_writes {
	bool is_written;		/* A write has succeeded. */
	bool is_awaited;		/* See writable_mark_keys_awaited(). */
	/* The writes since the last one that succeeded, and their nodes. */
	uint64_t unacked_writes, unacked_nodes;
};

/* The caller must zero this struct before its first use. */
struct writable_keys {
	struct key_writes keys[COVERAGE_KEYS_MAX];
	size_t awaited_cnt;
	/* The set workload must write only the awaited keys. */
	bool is_urgent;
};

void	writable_record_attempt(struct writable_keys *writable, size_t key,
	    size_t node);
void	writable_record_success(struct writable_keys *writable, size_t key);

/* Await one more write of each key that has ever taken one. */
void	writable_mark_keys_awaited(struct writable_keys *writable);

/*
 * Return the first awaited key from "key" on, wrapping around at the end.  If
 * none is awaited, return "key".
 */
size_t	writable_next_awaited(const struct writable_keys *writable, size_t key);

/* Have the last writes of the key failed, often and on all nodes? */
bool	writable_is_stuck(const struct writable_keys *writable, size_t key,
	    size_t nodes_cnt);

#endif /* CMD_LINCHECK_RUN_WORKLOAD_WRITABLE_KEYS_H */
