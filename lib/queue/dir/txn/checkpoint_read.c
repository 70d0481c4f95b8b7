/*
 * checkpoint_read: read a checkpoint back into an empty index.
 *
 * Of one that cannot be used to its end nothing counts; then the one before it
 * does, and the journal from there on.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "checkpoint.h"
#include "inside.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"

#define LOAD_STEP	1000	/* entries a transaction */

struct in {
	const struct wal *journal;	/* says how to read the disk */
	int fd;
	off_t off;
	uint64_t chain;
	struct buf buf;		/* bytes not used yet */
	size_t at;
	bool ended;
};

static int
bad(void)
{
	errno = EBADMSG;
	return -1;
}

/* Have want bytes at in->buf.data + in->at. */
static int
need(struct in *in, size_t want)
{
	unsigned char head[BLOCK_HEAD];
	uint32_t len;

	if (in->buf.len - in->at >= want)
		return 1;
	if (in->at > 0) {
		buf_drop(&in->buf, in->at);
		in->at = 0;
	}
	while (in->buf.len < want && !in->ended) {
		if (wal_pread_all(in->journal, in->fd, head, sizeof(head),
		    in->off) == -1)
			return -1;
		len = le_get32(head);
		if (len > 4 * BLOCK)
			return bad();
		if (buf_reserve(&in->buf, len + 1) == -1)
			return -1;
		if (wal_pread_all(in->journal, in->fd,
		    in->buf.data + in->buf.len, len,
		    in->off + (off_t)sizeof(head)) == -1)
			return -1;
		in->chain = hash64(in->buf.data + in->buf.len, len,
		    in->chain);
		if (in->chain != le_get64(head + 8) || le_get32(head + 4) != 0)
			return bad();
		in->buf.len += len;
		in->off += (off_t)(sizeof(head) + len);
		in->ended = len == 0;
	}
	return in->buf.len >= want ? 1 : 0;
}

static void
rewind_in(struct in *in)
{
	in->off = 0;
	in->chain = 0;
	in->buf.len = in->at = 0;
	in->ended = false;
}

/* Every block is right, on the disk: only then does anything of it count. */
static int
check_all(struct in *in)
{
	int got = -1;

	for (int look = 0; got == -1 && look < 2; look++) {
		rewind_in(in);
		while ((got = need(in, 1)) == 1)
			in->at = in->buf.len;
		if (got == -1 && errno != EBADMSG)
			return -1;
		if (got == -1)
			wal_forget_pages(in->fd);
	}
	rewind_in(in);
	return got;
}

static int
read_head(const struct disk *disk, struct in *in, uint64_t applied,
    struct root *r)
{
	uint64_t words[ROOT_WORDS];
	const unsigned char *p;
	int got;

	if ((got = need(in, HEAD_SIZE)) != 1)
		return got == -1 ? -1 : bad();
	p = in->buf.data;
	if (memcmp(p, CHECKPOINT_MAGIC, 8) != 0 || memcmp(p + 16,
	    disk->files.id, 16) != 0 || le_get64(p + 32) != applied)
		return bad();
	if (le_get64(p + 8) != 1) {
		errno = EPROTONOSUPPORT;
		return -1;
	}
	for (size_t i = 0; i < ROOT_WORDS; i++)
		words[i] = le_get64(p + 40 + 8 * i);
	memcpy(r, words, sizeof(words));
	in->at = HEAD_SIZE;
	return 0;
}

static int
load_entries(struct txn *tx, struct in *in)
{
	size_t key_len, val_len;
	unsigned char *p;
	int got, step = 0;

	while ((got = need(in, 6)) == 1) {
		key_len = le_get16(in->buf.data + in->at);
		val_len = le_get32(in->buf.data + in->at + 2);
		if (key_len + val_len > BLOCK)
			return bad();
		if ((got = need(in, 6 + key_len + val_len)) != 1)
			return got == -1 ? -1 : bad();
		p = in->buf.data + in->at + 6;
		if (index_load_entry(tx->index, p, key_len, p + key_len,
		    val_len) == -1)
			return -1;
		in->at += 6 + key_len + val_len;
		if (++step % LOAD_STEP == 0 && (index_commit(tx->index) == -1 ||
		    index_begin(tx->index) == -1))
			return -1;
	}
	return got;
}

static int
open_in(struct in *in, const struct disk *disk, uint64_t applied)
{
	char name[17];

	wal_name(applied, name);
	*in = (struct in){ .journal = &disk->journal,
		.fd = openat(disk->files.state_fd, name, O_RDONLY | FSDUR_INSIDE) };
	return in->fd == -1 ? -1 : 0;
}

/* Returns result, and keeps errno. */
static int
close_in(struct in *in, int result)
{
	int saved = errno;

	close(in->fd);
	buf_release(&in->buf);
	errno = saved;
	return result;
}

int
checkpoint_verify(struct disk *disk, uint64_t applied)
{
	struct in in;

	if (open_in(&in, disk, applied) == -1)
		return -1;
	return close_in(&in, check_all(&in));
}

int
checkpoint_read_root(const struct disk *disk, uint64_t applied,
    struct root *root)
{
	struct in in;

	if (open_in(&in, disk, applied) == -1)
		return -1;
	return close_in(&in, read_head(disk, &in, applied, root));
}

static int
load(struct txn *tx, uint64_t applied)
{
	uint64_t stamp = tx->root->stamp;
	struct in in;

	if (open_in(&in, tx->disk, applied) == -1)
		return -1;
	if (check_all(&in) == -1 ||
	    read_head(tx->disk, &in, applied, tx->root) == -1)
		return close_in(&in, -1);
	tx->root->stamp = stamp;
	tx->root->sum = 0;		/* grows again with the entries */
	return close_in(&in, load_entries(tx, &in));
}

int
checkpoint_load(struct txn *tx, uint64_t *applied)
{
	uint64_t *points = NULL;
	size_t cnt = 0;
	int r;

	if (wal_list(tx->disk->files.state_fd, &points, &cnt) == -1)
		return -1;
	/* Of one that cannot be used to its end nothing counts. */
	while ((r = index_clear(tx->index)) == 0 && cnt-- > 0) {
		if (load(tx, points[cnt]) == 0) {
			*applied = points[cnt];
			r = 1;
			break;
		}
		if (index_is_broken(tx->index) ||
		    (errno != EBADMSG && errno != ENOENT)) {
			r = -1;
			break;
		}
	}
	free(points);
	return r;
}
