/* verify_batches: find how far the batches of a segment are intact. */

#include "inside.h"

#include <errno.h>
#include <stdlib.h>

int
wal_read_batch_header(const struct wal *wal, int fd, uint64_t base,
    uint64_t pos, struct wal_batch *batch)
{
	unsigned char raw[WAL_BATCH_SIZE];

	if (wal_pread_all(wal, fd, raw, sizeof(raw),
	    (off_t)(WAL_HEAD_SIZE + pos - base)) == -1)
		return -1;
	return wal_batch_decode(wal, pos, raw, batch);
}

/* Read a batch's records into *body, which grows as needed, and verify them. */
static int
verify_batch_body(const struct wal *wal, int fd, uint64_t base, uint64_t pos,
    const struct wal_batch *batch, unsigned char **body, size_t *cap)
{
	if (*cap < batch->body_len) {
		unsigned char *grown = realloc(*body, batch->body_len);

		if (grown == NULL)
			return -1;
		*body = grown;
		*cap = batch->body_len;
	}
	if (wal_pread_all(wal, fd, *body, batch->body_len,
	    (off_t)(WAL_HEAD_SIZE + pos + WAL_BATCH_SIZE - base)) == -1)
		return -1;
	return wal->verify(wal, *body, batch, pos);
}

int
wal_find_valid_end(const struct wal *wal, int fd, uint64_t base, uint64_t from,
    uint64_t to, uint64_t seq, uint64_t *end, uint64_t *end_seq)
{
	unsigned char *body = NULL;
	struct wal_batch batch;
	uint64_t pos = from;
	size_t cap = 0;
	int rc = 0;

	*end = from;
	*end_seq = seq;
	while (pos + WAL_BATCH_SIZE <= to) {
		if ((rc = wal_read_batch_header(wal, fd, base, pos,
		    &batch)) == -1 ||
		    batch.seq != seq ||
		    batch.body_len > to - pos - WAL_BATCH_SIZE ||
		    (rc = verify_batch_body(wal, fd, base, pos, &batch, &body,
		    &cap)) == -1)
			break;
		pos += WAL_BATCH_SIZE + batch.body_len;
		seq += batch.count;
		if (!(batch.flags & WAL_MORE)) {
			*end = pos;
			*end_seq = seq;
		}
	}
	free(body);
	return rc == -1 && errno != EBADMSG ? -1 : 0;
}
