/* msg_reader: read and find messages in the log, and checksum both logs. */
#ifndef LIB_QUEUE_DIR_DISK_MSG_READER_H
#define LIB_QUEUE_DIR_DISK_MSG_READER_H

#include "disk.h"
#include "lib/queue/batch_encoding.h"

/* The place of one message in the log, or of consecutive ones without keys. */
struct entry {
	uint64_t seq, count;
	uint64_t pos, end;		/* These are positions in the log. */
	/* The hash of the key, or 0 for none. */
	uint64_t key_hash;
	uint64_t due_ns;
};

/*
 * The two logs call these to checksum a new batch and to verify a stored one.
 */
uint32_t msg_number_and_checksum(const struct wal *wal, unsigned char *body,
	    size_t body_len, const struct wal_place *at);
int	msg_verify_batch(const struct wal *wal, const unsigned char *body,
	    const struct wal_batch *batch, uint64_t pos);
uint32_t journal_checksum_batch(const struct wal *wal, unsigned char *body,
	    size_t body_len, const struct wal_place *at);
int	journal_verify_batch(const struct wal *wal, const unsigned char *body,
	    const struct wal_batch *batch, uint64_t pos);
/* Hash a message's key.  The result is never 0, which stands for "no key". */
uint64_t msg_key_hash(const void *key, size_t len);

static inline struct entry
msg_as_entry(uint64_t pos, const struct msg_head *head,
    const struct queue_message *message)
{
	return (struct entry){ head->seq, 1, pos, pos + head->size,
	    message->key == NULL ? 0 : msg_key_hash(message->key,
	    message->key_len), (uint64_t)message->due_ns };
}

enum item { ITEM_NONE, ITEM_BATCH, ITEM_MESSAGE, ITEM_DAMAGE };

/*
 * Read and verify the item at *pos, and return its kind, or -1 on error.
 * ITEM_BATCH sets *batch, and ITEM_MESSAGE sets *head and *message; both leave
 * *pos at the start of the item.  ITEM_DAMAGE moves *pos to the next intact
 * item, or to limit.  ITEM_NONE means that nothing is stored before limit.
 */
int	msg_read_item(struct wal_reader *reader, uint64_t *pos, uint64_t limit,
	    struct wal_batch *batch, struct msg_head *head,
	    struct queue_message *message);

/*
 * Extend the entry of the message that was just read by the following messages,
 * as long as they are in the reader's buffer and have no key, id or delay.  The
 * entry grows to at most max_count messages and max_bytes.
 */
void	msg_extend_plain_range(const struct wal_reader *reader,
	    struct entry *entry, uint64_t max_count, uint64_t max_bytes);

/* Find the visible end of the log, and the exact number of the next message. */
int	msg_find_log_end(struct disk *disk, uint64_t *pos, uint64_t *seq);
/*
 * Count messages start to end - 1 as damaged, for queue_count_skipped() to
 * report.
 */
void	msg_count_as_damaged(struct disk *disk, uint64_t start, uint64_t end);

/* The remaining functions invalidate the message last read through data_rd. */

/*
 * Read the first message from pos on whose number is at least seq.  Return 1,
 * or 0 if there is none.
 */
int	msg_read_from(struct disk *disk, uint64_t pos, uint64_t seq,
	    struct queue_message *message);
/*
 * Find the number and position of the first stored message from this number or
 * time on.  If there is none, both describe the end of the log.
 */
int	msg_find(struct disk *disk, uint64_t seq, uint64_t *found,
	    uint64_t *pos);
int	msg_find_time(struct disk *disk, uint64_t ts_ns, uint64_t *found,
	    uint64_t *pos);
/*
 * Find the place of message seq.  Return 1, or 0 if the log does not have it.
 */
int	msg_find_entry(struct disk *disk, uint64_t seq, struct entry *entry);

#endif /* LIB_QUEUE_DIR_DISK_MSG_READER_H */
