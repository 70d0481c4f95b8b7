/*
 * free_segments: remove finished messages from the files of the log.  The
 * caller has locked the directory state/, and holds no other lock.
 */
#ifndef LIB_QUEUE_DIR_TXN_FREE_SEGMENTS_H
#define LIB_QUEUE_DIR_TXN_FREE_SEGMENTS_H

#include "inside.h"

struct segment {
	uint64_t base, end;		/* These are positions in the log. */
	uint64_t seq, end_seq;
	/* No message in the segment was stored after this time. */
	uint64_t newest_ns;
	off_t size;
	bool compact;
	uint64_t wanted_cnt;		/* This many messages must be kept. */
	/* The last compaction kept this many messages; at first, all count. */
	uint64_t copied_cnt;
};

struct reclaim_result {
	uint64_t freed_bytes;
	/* This many segments remain for the next pass to examine. */
	uint64_t kept_cnt;
};

/*
 * Unlink the segments whose messages are no longer wanted, and compact those in
 * which at most half are.  With `force`, compact every segment that has an
 * unwanted message.  *result is filled in even after a failure.
 */
int	segments_free(struct engine *engine, bool force,
	    struct reclaim_result *result);

/*
 * Replace the segment by a copy of its wanted messages, unless that is hardly
 * smaller, and add the saved bytes to *freed.  Return 0, or 1 if the copy
 * became outdated before it could be used, or -1 on error.  EBADMSG means that
 * a wanted message is damaged.
 */
int	compact_segment(struct engine *engine, const struct segment *segment,
	    uint64_t *freed);
/* Remove the incomplete segment copies that killed processes have left. */
void	compact_remove_abandoned(struct disk *disk);

#endif /* LIB_QUEUE_DIR_TXN_FREE_SEGMENTS_H */
