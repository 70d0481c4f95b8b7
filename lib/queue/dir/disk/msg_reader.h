/* msg_reader: read and find messages in the log; the checksums of both logs. */
#ifndef LIB_QUEUE_DIR_DISK_MSG_READER_H
#define LIB_QUEUE_DIR_DISK_MSG_READER_H

#include "lib/queue/batch.h"
#include "disk.h"

struct entry {			/* a message, or a run of them without keys */
	uint64_t seq, count;
	uint64_t pos, end;	/* in the log */
	uint64_t key_hash;		/* hash of the key; 0: none */
	uint64_t due_ns;
};

/* The wal_fixup and wal_verify of the log and of the journal. */
uint32_t msg_finish_batch(const struct wal *w, unsigned char *body,
	    size_t body_len, const struct wal_place *at);
int	msg_verify_batch(const struct wal *w, const unsigned char *body,
	    const struct wal_batch *b, uint64_t pos);
uint32_t journal_checksum_batch(const struct wal *w, unsigned char *body,
	    size_t body_len, const struct wal_place *at);
int	journal_verify_batch(const struct wal *w, const unsigned char *body,
	    const struct wal_batch *b, uint64_t pos);
/* Never 0. */
uint64_t msg_key_hash(const void *key, size_t len);

static inline struct entry
msg_as_entry(uint64_t pos, const struct msg_head *h,
    const struct queue_message *m)
{
	return (struct entry){ h->seq, 1, pos, pos + h->size,
		m->key == NULL ? 0 : msg_key_hash(m->key, m->key_len),
		(uint64_t)m->due_ns };
}

enum item { ITEM_NONE, ITEM_BATCH, ITEM_MESSAGE, ITEM_DAMAGE };

/*
 * What lies at *pos below limit.  ITEM_BATCH: *b, *pos stays at its header;
 * ITEM_MESSAGE: *h and *m, checked.  ITEM_DAMAGE: *pos is where something
 * whole begins again (or limit).  -1: errno.
 */
int	msg_read_item(struct wal_reader *r, uint64_t *pos, uint64_t limit,
	    struct wal_batch *b, struct msg_head *h, struct queue_message *m);

/*
 * e is the message that r has just read.  Add to it those that follow in memory
 * and have no key, id or delay, up to max_count and max_bytes in all.
 */
void	msg_extend_run(const struct wal_reader *r, struct entry *e,
	    uint64_t max_count, uint64_t max_bytes);

/* As wal_visible(), but the number is exactly the one at that position. */
int	msg_find_log_end(struct disk *disk, uint64_t *pos, uint64_t *seq);
/* Note that [start, end) is damaged, for queue_skipped() to report. */
void	msg_note_damaged(struct disk *disk, uint64_t start, uint64_t end);

/* The rest use data_rd, and so invalidate the message last read with it. */

/* The first message from pos on whose number is at least seq: 1, 0, -1. */
int	msg_read_from(struct disk *disk, uint64_t pos, uint64_t seq,
	    struct queue_message *m);
/* The first stored message from that number or time on; else the log's end. */
int	msg_find(struct disk *disk, uint64_t seq, uint64_t *found,
	    uint64_t *pos);
int	msg_find_time(struct disk *disk, uint64_t ts_ns, uint64_t *found,
	    uint64_t *pos);
/* Exactly that message: 1, 0, -1. */
int	msg_find_entry(struct disk *disk, uint64_t seq, struct entry *e);

#endif /* LIB_QUEUE_DIR_DISK_MSG_READER_H */
