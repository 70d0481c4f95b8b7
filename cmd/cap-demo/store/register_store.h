/*
 * register_store: the keys of one replica, in memory and in one durable log.
 *
 * Changes are queued, and become durable together in regstore_commit().  The
 * caller must not acknowledge them before that.
 *
 * A new file replaces the log once the log is several times as large as the
 * live data, or when a commit finds it removed, replaced or truncated.
 *
 * Source:  durable_file.h defines durability.
 * Layout:  DIR/log has the 8 bytes "capdemo1", then records.  A record has the
 *          u32 length of the bytes after its checksum, the u32 checksum
 *          crc_position_hash(0, offset, length) ^ CRC-32C, a u8 key length,
 *          the key, and an entry as in cap-demo-wire(5).  The last record of a
 *          key has its current entry.  An incomplete record ends the log: a
 *          crash interrupted its write, so it was never acknowledged.
 * Errors:  Functions return -1 with errno.  EBADMSG means that the file is not
 *          such a log, and ENOENT that DIR was removed, moved or replaced.
 *          After a failed commit the process must end: the state of the disk is
 *          unknown, and another sync would not report the failure.
 */
#ifndef CMD_CAP_DEMO_STORE_REGISTER_STORE_H
#define CMD_CAP_DEMO_STORE_REGISTER_STORE_H

#include <stddef.h>
#include <stdint.h>

#include "dotted_version_vector.h"

#define REGSTORE_BUCKETS	64

struct regstore;

struct regstore_key {
	struct regstore_key *next;	/* The next key in the hash chain. */
	uint64_t hash;
	struct dvv entry;		/* Callers must not change this. */
	uint64_t digest;
	unsigned char len;
	unsigned char key[];
};

/*
 * Lock dir, and open or create its log.  Each key keeps at most limit versions.
 * Fail with EBUSY if another process has the lock.
 */
int	regstore_open(struct regstore **storep, const char *dir, size_t limit);
void	regstore_close(struct regstore *store);

/* Look up a key, and return NULL if it was never written. */
const struct regstore_key *regstore_find(const struct regstore *store,
	    const void *key, size_t len);

/*
 * Merge an entry into that of the key.  Return 1 if the key changed and was
 * queued for the log, 0 if nothing changed, and -1 on error.
 */
int	regstore_merge(struct regstore *store, const void *key, size_t len,
	    const struct dvv *entry);

/* Write a new version with dvv_write(), and queue the key for the log. */
int	regstore_write(struct regstore *store, const void *key, size_t len,
	    const uint64_t *context, uint16_t node,
	    const struct dvv_version *version);

/* Make the queued changes durable.  Without any, this makes no system call. */
int	regstore_commit(struct regstore *store);

/* Iterate over the keys.  Pass NULL to begin; NULL is returned at the end. */
const struct regstore_key *regstore_next(const struct regstore *store,
	    const struct regstore_key *after);

/*
 * Keys are divided into REGSTORE_BUCKETS buckets with a digest each.  Replicas
 * send each other only the keys of the buckets whose digests differ.
 */
unsigned int	regstore_bucket_of(const struct regstore_key *item);
const uint64_t *regstore_bucket_digests(const struct regstore *store);
uint64_t	regstore_digest(const struct regstore *store);
uint64_t	regstore_count_keys(const struct regstore *store);
uint64_t	regstore_count_discarded(const struct regstore *store);
/* Return the highest clock value of any stored version. */
uint64_t	regstore_newest_clock(const struct regstore *store);
/*
 * Return how many bytes regstore_open() dropped from the log, from the first
 * damaged record to the end.
 */
uint64_t	regstore_truncated_bytes(const struct regstore *store);

#endif /* CMD_CAP_DEMO_STORE_REGISTER_STORE_H */
