/*
 * format: encode and decode the log's headers and file names; see dsqueue(5).
 */

#include "wal.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/buf.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"

#define VERSION_1	1U
#define NAME_DIGITS	(WAL_NAME_SIZE - 1)

void
wal_format_name(uint64_t base, char name[WAL_NAME_SIZE])
{
	snprintf(name, WAL_NAME_SIZE, "%016" PRIx64, base);
}

int
wal_name_parse(const char *name, uint64_t *base)
{
	uint64_t value = 0;
	size_t i;

	for (i = 0; i < NAME_DIGITS; i++) {
		static const char digits[] = "0123456789abcdef";
		const char *digit = name[i] == '\0' ? NULL :
		    strchr(digits, name[i]);

		if (digit == NULL) {
			errno = EINVAL;
			return -1;
		}
		value = value << 4 | (uint64_t)(digit - digits);
	}
	if (name[NAME_DIGITS] != '\0') {
		errno = EINVAL;
		return -1;
	}
	*base = value;
	return 0;
}

void
wal_head_encode(const struct wal *wal, const struct wal_head *head,
    unsigned char out[WAL_HEAD_SIZE])
{
	memcpy(out, wal->magic, 8);
	le_put32(out + 8, VERSION_1);
	le_put64(out + 16, head->base);
	le_put64(out + 24, head->seq);
	le_put64(out + 32, head->created_ms);
	le_put32(out + 40, head->epoch);
	le_put32(out + 44, head->flags);
	memcpy(out + 48, wal->id, 16);
	/* The checksum covers the whole header, with its own field as zero. */
	le_put32(out + 12, 0);
	le_put32(out + 12, crc32c(out, WAL_HEAD_SIZE));
}

int
wal_head_decode(const struct wal *wal, const unsigned char *in,
    struct wal_head *head)
{
	unsigned char raw[WAL_HEAD_SIZE];

	memcpy(raw, in, sizeof(raw));
	le_put32(raw + 12, 0);
	if (memcmp(in, wal->magic, 8) != 0 ||
	    le_get32(in + 12) != crc32c(raw, sizeof(raw)) ||
	    memcmp(in + 48, wal->id, 16) != 0) {
		errno = EBADMSG;
		return -1;
	}
	if (le_get32(in + 8) != VERSION_1) {
		errno = EPROTONOSUPPORT;
		return -1;
	}
	head->base = le_get64(in + 16);
	head->seq = le_get64(in + 24);
	head->created_ms = le_get64(in + 32);
	head->epoch = le_get32(in + 40);
	head->flags = le_get32(in + 44);
	return 0;
}

void
wal_batch_encode(const struct wal *wal, uint64_t pos,
    const struct wal_batch *batch, unsigned char out[WAL_BATCH_SIZE])
{
	memset(out, 0, WAL_BATCH_SIZE);
	le_put32(out + 4, WAL_BATCH_MAGIC);
	le_put32(out + 8, batch->body_len);
	le_put32(out + 12, batch->count);
	le_put64(out + 16, batch->seq);
	le_put32(out + 24, batch->flags);
	le_put32(out + 28, batch->body_crc);
	le_put64(out + 32, batch->floor);
	le_put32(out, crc32c(out + 4, WAL_BATCH_SIZE - 4) ^
	    crc_position_hash(wal->seed, pos, batch->seq));
}

int
wal_batch_decode(const struct wal *wal, uint64_t pos, const unsigned char *in,
    struct wal_batch *batch)
{
	batch->seq = le_get64(in + 16);
	if (le_get32(in + 4) != WAL_BATCH_MAGIC ||
	    le_get32(in) != (crc32c(in + 4, WAL_BATCH_SIZE - 4) ^
	    crc_position_hash(wal->seed, pos, batch->seq)))
		goto bad;
	batch->body_len = le_get32(in + 8);
	batch->count = le_get32(in + 12);
	batch->flags = le_get32(in + 24);
	batch->body_crc = le_get32(in + 28);
	batch->floor = le_get64(in + 32);
	if (batch->body_len > WAL_BODY_MAX || batch->body_len % WAL_ALIGN != 0)
		goto bad;
	return 0;
bad:
	errno = EBADMSG;
	return -1;
}

#define RUN_MAGIC	0x4e55524dU	/* "MRUN" */

void
wal_run_encode(const struct wal *wal, uint64_t pos, uint64_t len,
    unsigned char out[WAL_RUN_SIZE])
{
	le_put32(out, RUN_MAGIC);
	le_put64(out + 8, pos);
	le_put64(out + 16, len);
	le_put32(out + 4,
	    crc32c(out + 8, 16) ^ crc_position_hash(wal->seed, pos, len));
}

int
wal_run_decode(const struct wal *wal, const unsigned char *in, uint64_t *pos,
    uint64_t *len)
{
	*pos = le_get64(in + 8);
	*len = le_get64(in + 16);
	if (le_get32(in) == RUN_MAGIC && le_get32(in + 4) ==
	    (crc32c(in + 8, 16) ^ crc_position_hash(wal->seed, *pos, *len)))
		return 0;
	errno = EBADMSG;
	return -1;
}

/*
 * Read and check a segment's header.  Release 0.1 can write too high a record
 * number there, so a lower number in the first batch takes precedence.
 */
static int
read_segment_header(const struct wal *wal, int fd, uint64_t base,
    struct wal_head *head)
{
	unsigned char raw[WAL_HEAD_SIZE + WAL_BATCH_SIZE] = { 0 };
	ssize_t n = wal_pread(wal, fd, raw, sizeof(raw), sizeof(raw), 0);
	struct wal_batch batch;

	if (n == -1 || (n >= (ssize_t)WAL_HEAD_SIZE &&
	    wal_head_decode(wal, raw, head) == -1))
		return -1;
	if (n < (ssize_t)WAL_HEAD_SIZE || head->base != base) {
		errno = EBADMSG;
		return -1;
	}
	if (wal_batch_decode(wal, base, raw + WAL_HEAD_SIZE, &batch) == 0 &&
	    batch.seq < head->seq)
		head->seq = batch.seq;
	return 0;
}

int
wal_head_read(const struct wal *wal, uint64_t base, struct wal_head *head)
{
	char name[WAL_NAME_SIZE];
	int fd, rc = -1, saved_errno;

	wal_format_name(base, name);
	if ((fd = openat(wal->dirfd, name, O_RDONLY | FSDUR_INSIDE)) == -1)
		return -1;
	/* A bad header may be wrong only in memory, so read it once more. */
	for (int attempt = 0; rc == -1 && attempt < 2; attempt++) {
		rc = read_segment_header(wal, fd, base, head);
		if (rc == -1 && errno != EBADMSG)
			break;
		if (rc == -1)
			wal_drop_page_cache(fd);
	}
	saved_errno = errno;
	close(fd);
	errno = saved_errno;
	return rc;
}
