/*
 * chunk_size: how many messages a reader gets at once under -u.
 *
 * A chunk is what goes into the pipe before qpop waits for its reader.  It
 * should last the reader about 50 ms.  A reader may need longer than that for
 * any read, however small; so a chunk also grows while that costs little.
 */
#ifndef CMD_QPOP_SINK_CHUNK_SIZE_H
#define CMD_QPOP_SINK_CHUNK_SIZE_H

#include <stdint.h>

#define CHUNK_TARGET_NS		INT64_C(50000000)
#define CHUNK_CREDIT_MAX	UINT64_C(65536)

struct chunk_size {
	uint64_t credit;	/* How many messages to write next. */
	uint64_t previous_cnt;	/* The messages of the last chunk. */
	/* The shortest time that a chunk seems to need. */
	int64_t least_ns;
	/* How many chunks must pass before we try one that may be too large. */
	unsigned int chunks_until_trial;
};

#define CHUNK_SIZE_START	((struct chunk_size){ .credit = 1 })

/* Adapt the credit, after cnt messages have stayed in the pipe for took_ns. */
void	chunk_size_adapt(struct chunk_size *chunk_size, uint64_t cnt,
	    int64_t took_ns);

#endif /* CMD_QPOP_SINK_CHUNK_SIZE_H */
