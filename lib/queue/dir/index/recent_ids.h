/*
 * recent_ids: an in-memory table that locates the latest message ids in the
 * log.  It lets a streaming producer find duplicates without updating the
 * index.
 *
 * Memory:  A table takes at most 10 MiB, and is private to one process.
 */
#ifndef LIB_QUEUE_DIR_INDEX_RECENT_IDS_H
#define LIB_QUEUE_DIR_INDEX_RECENT_IDS_H

#include "lib/queue/dir/disk/msg_reader.h"

/* The table can locate this many ids.  Older ones are only counted. */
#define RECENT_MAX	(UINT64_C(1) << 18)

struct id_place {
	uint64_t pos;			/* The message's position in the log. */
	uint64_t batch_end;
};

struct id_walk {
	struct id_place at;
	/* The walk has skipped damaged or missing bytes of the log. */
	bool met_hole;
};

struct recent_ids;

/* Allocate an empty table.  Return NULL if memory runs out. */
struct recent_ids *recent_ids_open(struct disk *disk);
void	recent_ids_close(struct recent_ids *recent);

/*
 * Read the ids from position `from` to the end of the log.  If `from` is the
 * same as in the last call, read only the new messages.  The caller holds
 * LOCK_APPEND.
 */
int	recent_ids_follow_log(struct recent_ids *recent, uint64_t from);
/* Return how many ids recent_ids_follow_log() has found. */
uint64_t recent_ids_count(const struct recent_ids *recent);
/*
 * Return the location of the nth newest id, counting from 1.  nth must exceed
 * neither recent_ids_count() nor RECENT_MAX.
 */
struct id_place recent_ids_locate_nth(const struct recent_ids *recent,
	    uint64_t nth);
/*
 * Find the latest message with this id among the newest `within` ids.  Return 1
 * if there is one, 0 if not, and -1 on error.
 */
int	recent_ids_find(struct recent_ids *recent, const void *id, size_t len,
	    uint64_t within, struct queue_message *message,
	    uint64_t *batch_end);

/*
 * Advance walk->at to the next message with an id, and set *size to the size of
 * its record.  Return 1, or 0 if there is none before position `end`, or -1 on
 * error.  Reading beyond the durable part of the log needs LOCK_APPEND.
 */
int	id_walk_next(struct disk *disk, struct id_walk *walk, uint64_t end,
	    struct queue_message *message, size_t *size);

#endif /* LIB_QUEUE_DIR_INDEX_RECENT_IDS_H */
