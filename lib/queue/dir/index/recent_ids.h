/*
 * recent_ids: where the latest messages with an id are in the log.  It is private to
 * one process, and lets a stream of pushes find duplicates without the index.
 *
 * Memory:  10 MiB at most.
 */
#ifndef LIB_QUEUE_DIR_INDEX_RECENT_IDS_H
#define LIB_QUEUE_DIR_INDEX_RECENT_IDS_H

#include "lib/queue/dir/disk/msg_reader.h"

#define RECENT_MAX	(UINT64_C(1) << 18)	/* older ids are only counted */

struct id_place {
	uint64_t pos;		/* of the message */
	uint64_t batch_end;
};

struct id_walk {
	struct id_place at;
	bool met_hole;		/* It has passed damaged or missing bytes. */
};

struct recent_ids;

/* NULL with ENOMEM. */
struct recent_ids *recent_ids_open(struct disk *disk);
void	recent_ids_close(struct recent_ids *r);

/*
 * Under APPEND: cover the log from position `from` to its tail.  With the same
 * `from` as before, only the new messages are read.
 */
int	recent_ids_follow_log(struct recent_ids *r, uint64_t from);
/* How many ids that part of the log has. */
uint64_t recent_ids_count(const struct recent_ids *r);
/*
 * The nth id from the end: 1 up to recent_ids_count(), and RECENT_MAX at most.
 */
struct id_place recent_ids_locate_nth(const struct recent_ids *r, uint64_t nth);
/* The latest message with this id, among the last `within` ids: 1, 0, -1. */
int	recent_ids_find(struct recent_ids *r, const void *id, size_t len,
	    uint64_t within, struct queue_message *m, uint64_t *batch_end);

/*
 * Move walk->at to the first message with an id from there up to `end`, whose
 * record has *size bytes: 1, 0, -1.  Beyond the durable part this needs APPEND.
 */
int	id_walk_next(struct disk *disk, struct id_walk *walk, uint64_t end,
	    struct queue_message *m, size_t *size);

#endif /* LIB_QUEUE_DIR_INDEX_RECENT_IDS_H */
