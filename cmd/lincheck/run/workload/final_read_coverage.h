/*
 * final_read_coverage: track which node has served which key, to decide whether
 * a node may refuse a final read.
 *
 * A node may refuse a key because the key belongs to another shard, or because
 * only the leader reads.  But it may also be a replica that is still loading,
 * and whose answer is worth waiting for.
 */
#ifndef CMD_LINCHECK_RUN_WORKLOAD_FINAL_READ_COVERAGE_H
#define CMD_LINCHECK_RUN_WORKLOAD_FINAL_READ_COVERAGE_H

#include <stdbool.h>

#include "cmd/lincheck/common/node_set.h"

#define COVERAGE_KEYS_MAX	1024

struct key_coverage {			/* Each member is a set of nodes. */
	/* An operation on the key has succeeded at these nodes. */
	uint64_t served;
	/* These nodes have answered a final read that still counts. */
	uint64_t read;
	/* These nodes have answered a final read in any round. */
	uint64_t ever_read;
	/* These nodes have refused the final read in this round. */
	uint64_t refused;
};

/* The caller must zero this struct before its first use. */
struct coverage {
	struct key_coverage keys[COVERAGE_KEYS_MAX];
	size_t keys_cnt;	/* The final reads cover this many keys. */
	uint64_t writers;		/* These nodes have taken a write. */
};

/* The result of a round of final reads at one node, from worst to best. */
enum coverage_state {
	COVERAGE_UNREAD,
	/* The node may refuse, but is asked again in case it is loading. */
	COVERAGE_IDLE,
	COVERAGE_DONE,
};

void	coverage_add_key(struct coverage *coverage, size_t key);
void	coverage_mark_served(struct coverage *coverage, size_t key,
	    size_t node, bool is_write);

/* With reads_again, the reads of earlier rounds no longer count. */
void	coverage_begin_round(struct coverage *coverage, bool reads_again);
void	coverage_mark_read(struct coverage *coverage, size_t key, size_t node);
void	coverage_mark_refused(struct coverage *coverage, size_t key,
	    size_t node);

/* Return the first key that the node has yet to answer, or keys_cnt. */
size_t	coverage_next_unread_key(const struct coverage *coverage, size_t node);

/* With has_leader, the nodes that do not lead may refuse every key. */
enum coverage_state coverage_judge_node(const struct coverage *coverage,
	    size_t node, bool has_leader);

/* Return the nodes that refuse the final read of a key that they served. */
uint64_t coverage_find_refusing_nodes(const struct coverage *coverage);

/* Return a key that all nodes have refused in this round, or keys_cnt. */
size_t	coverage_find_refused_key(const struct coverage *coverage,
	    size_t nodes_cnt);

#endif /* CMD_LINCHECK_RUN_WORKLOAD_FINAL_READ_COVERAGE_H */
