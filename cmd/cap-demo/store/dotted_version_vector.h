/*
 * dotted_version_vector: the versions of one key at a replica, as a dotted
 * version vector set.
 *
 * Each write is identified by its dot: the node that coordinated it, and that
 * node's count of writes to the key.  The context records, for each node, how
 * many of its writes are known.  A write that the context covers, but that is
 * not among the versions, has been replaced.
 *
 * Merging is commutative, associative and idempotent.  With a limit of one
 * version, the newest stamp wins (last writer wins).  Concurrent versions that
 * exceed the limit are discarded and counted.
 *
 * Source:  Preguica and others, "Dotted version vectors", 2010; Almeida and
 *          others, "Scalable and accurate causality tracking for eventually
 *          consistent stores", DAIS 2014.
 * Order:   The version with the newest stamp comes first.  No write that the
 *          context covers is newer, so the first version alone is a register
 *          whose stamp never goes back.
 * Errors:  Functions return 0, or -1 with ENOMEM and the set unchanged.
 * Threads: Threads must not share a set.
 */
#ifndef CMD_CAP_DEMO_STORE_DOTTED_VERSION_VECTOR_H
#define CMD_CAP_DEMO_STORE_DOTTED_VERSION_VECTOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hlc.h"

#define DVV_NODES_MAX		15	/* nodes are numbered from 1 */
#define DVV_VERSIONS_MAX	60
#define DVV_VALUE_MAX		16384	/* bytes */

struct dvv_version {
	uint16_t node;			/* The node and counter form the dot. */
	uint64_t counter;
	struct stamp stamp;
	uint8_t level;			/* The write's consistency level. */
	unsigned char *value;		/* The set owns these bytes. */
	size_t len;
};

/* A zeroed struct is a key that nobody ever wrote. */
struct dvv {
	/* The number of known writes of each node.  Element 0 is unused. */
	uint64_t context[DVV_NODES_MAX + 1];
	struct dvv_version *versions;
	size_t cnt;
};

void	dvv_release(struct dvv *set);
/* Make a deep copy.  The target must be empty. */
int	dvv_copy(struct dvv *to, const struct dvv *from);

/*
 * Merge another set into this one, and keep at most limit versions, the newest
 * ones.  Add the number of versions that exceeded the limit to *discarded.
 */
int	dvv_merge(struct dvv *set, const struct dvv *from, size_t limit,
	    uint64_t *discarded);

/*
 * Add a copy of version, with the node's next dot.  It replaces the versions
 * that context covers, or all of them if context is NULL.  Its stamp must be
 * newer than all others in the set.
 */
int	dvv_write(struct dvv *set, const uint64_t *context, uint16_t node,
	    const struct dvv_version *version, size_t limit,
	    uint64_t *discarded);

/* Does the set know the write with this dot, as current or as replaced? */
bool	dvv_has_seen(const struct dvv *set, uint16_t node, uint64_t counter);

/* Return the newest stamp, which is zero if the key was never written. */
struct stamp	dvv_newest_stamp(const struct dvv *set);

/* Hash a key and its set, to compare replicas.  An unwritten key gives 0. */
uint64_t	dvv_digest(const struct dvv *set, const void *key, size_t len);

#endif /* CMD_CAP_DEMO_STORE_DOTTED_VERSION_VECTOR_H */
