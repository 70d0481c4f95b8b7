/*
 * free_segments: remove finished messages from the files of the log.  The caller has
 * locked state/, and holds no other lock.
 */
#ifndef LIB_QUEUE_DIR_TXN_FREE_SEGMENTS_H
#define LIB_QUEUE_DIR_TXN_FREE_SEGMENTS_H

#include "inside.h"

struct segment {
	uint64_t base, end;		/* These are positions in the log. */
	uint64_t seq, end_seq;
	uint64_t newest_ns;		/* No message in it is younger. */
	off_t size;
	bool compact;
	uint64_t wanted;		/* This many messages must be kept. */
	uint64_t copied;		/* The last copy had this many. */
};

struct reclaim_result {
	uint64_t freed_bytes;
	uint64_t kept_cnt;		/* The next pass judges these again. */
};

/*
 * free_segments.c: unlink the empty segments, and shrink the half empty ones, or
 * with `force` all that have lost a message.  Even a failure fills in *harvest.
 */
int	segments_free(struct engine *engine, bool force,
	    struct reclaim_result *harvest);

/*
 * compact_segment.c: replace the segment by a copy of its wanted messages, unless that
 * is hardly smaller, and add the gain to *freed.  Returns 1 if the copy was
 * outdated before it could be used.  EBADMSG: a wanted message is damaged.
 */
int	compact_segment(struct engine *engine, const struct segment *s,
	    uint64_t *freed);
/* Remove the copies that killed processes have left. */
void	compact_remove_abandoned(struct disk *disk);

#endif /* LIB_QUEUE_DIR_TXN_FREE_SEGMENTS_H */
