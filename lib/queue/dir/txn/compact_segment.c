/*
 * compact_segment: replace a segment by a copy that has only its wanted messages.
 *
 * The messages keep their positions, through a table of runs at the end of the
 * file.  The copy is renamed over the segment, so the index needs no change.
 */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "free_segments.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"
#include "lib/os/shared_file.h"
#include "lib/queue/dir/disk/msg_reader.h"

#define RUN_SIZE	24U		/* A row of the table has this size. */
#define TRAILER_MAGIC	0x534e5552U	/* "RUNS" */
#define GAIN_MIN	4096		/* A copy must save this many bytes. */
#define ANSWERS		2048U		/* Ranges for one transaction. */
#define WRITE_BYTES	(128U << 10)

struct copy {
	struct engine *engine;
	const struct segment *s;
	struct wal_reader rd;
	int fd;
	off_t off;			/* The end of the copy so far. */
	struct buf unwritten;		/* These bytes come just before off. */
	struct buf runs;
	uint64_t runs_cnt;
	uint64_t run_pos, run_len;
	off_t run_off;
	char tmp[24];
	uint64_t wanted_again;		/* the page's, before the first look */
};

static off_t
written_end(const struct copy *c)
{
	return c->off - (off_t)c->unwritten.len;
}

static int
flush_copy(struct copy *c)
{
	if (fsdur_pwrite_all(c->fd, c->unwritten.data, c->unwritten.len,
	    written_end(c)) == -1)
		return -1;
	c->unwritten.len = 0;
	return 0;
}

static int
append_bytes(struct copy *c, const void *bytes, size_t len)
{
	ssize_t rc;

	if (c->unwritten.len + len > WRITE_BYTES && flush_copy(c) == -1)
		return -1;
	if (len > WRITE_BYTES)
		rc = fsdur_pwrite_all(c->fd, bytes, len, c->off);
	else
		rc = buf_put(&c->unwritten, bytes, len);
	c->off += (off_t)len;
	return rc == -1 ? -1 : 0;
}

/* Fill in the header of the run, and add the run to the table. */
static int
end_run(struct copy *c)
{
	unsigned char header[WAL_RUN_SIZE], row[RUN_SIZE];
	off_t at = c->run_off - (off_t)sizeof(header);

	if (c->run_len == 0)
		return 0;
	wal_run_encode(c->rd.w, c->run_pos, c->run_len, header);
	if (at >= written_end(c))
		memcpy(c->unwritten.data + (at - written_end(c)), header,
		    sizeof(header));
	else if (fsdur_pwrite_all(c->fd, header, sizeof(header), at) == -1)
		return -1;
	le_put64(row, c->run_pos);
	le_put64(row + 8, c->run_len);
	le_put64(row + 16, (uint64_t)c->run_off);
	c->run_len = 0;
	c->runs_cnt++;
	return buf_put(&c->runs, row, sizeof(row));
}

static int
keep_bytes(struct copy *c, uint64_t pos, const unsigned char *p, size_t len)
{
	static const unsigned char blank_header[WAL_RUN_SIZE];

	if (c->run_len == 0 || c->run_pos + c->run_len != pos) {
		if (end_run(c) == -1 ||
		    append_bytes(c, blank_header, sizeof(blank_header)) == -1)
			return -1;
		c->run_pos = pos;
		c->run_off = c->off;
	}
	c->run_len += len;
	return append_bytes(c, p, len);
}

static int
keep_at(struct copy *c, uint64_t pos, size_t len)
{
	const unsigned char *p;
	uint64_t at = pos;
	size_t avail;
	int got = wal_read(&c->rd, &at, pos + len, len, &p, &avail);

	if (got == -1)
		return -1;
	if (got == 0 || at != pos || avail < len) {
		errno = EBADMSG;
		return -1;
	}
	return keep_bytes(c, pos, p, len);
}

/* Whether the messages from seq up to up_to may go, and the next answers. */
struct wanting {
	uint64_t seq, end, up_to;
	bool gone;
	struct { uint64_t up_to; bool gone; } later[ANSWERS];
	size_t at, cnt;
};

static int
load_answers(struct txn *tx, void *arg)
{
	struct wanting *w = arg;
	uint64_t seq = w->seq;
	int got;

	w->at = w->cnt = 0;
	do {
		if ((got = done_is_removable(tx, seq, w->end, &seq)) == -1)
			return -1;
		w->later[w->cnt].up_to = seq;
		w->later[w->cnt++].gone = got == 1;
	} while (w->cnt < ANSWERS && seq < w->end);
	return 0;
}

static int
look_up_message(struct copy *c, struct wanting *w, uint64_t seq)
{
	while (w->at < w->cnt && (seq < w->seq || seq >= w->later[w->at].up_to))
		w->at++;
	w->seq = seq;
	w->end = c->s->end_seq;
	if (w->at == w->cnt && txn_run(c->engine, load_answers, w) == -1)
		return -1;
	w->up_to = w->later[w->at].up_to;
	w->gone = w->later[w->at].gone;
	return 0;
}

/*
 * The log does not hold the messages from seq up to end.  EBADMSG: one of them
 * is wanted.  A salvage has reported it already.
 */
static int
check_missing(struct copy *c, struct wanting *w, uint64_t seq, uint64_t end)
{
	for (; seq < end && !c->rd.w->salvage; seq = w->up_to) {
		if (look_up_message(c, w, seq) == -1)
			return -1;
		if (!w->gone) {
			errno = EBADMSG;
			return -1;
		}
	}
	return 0;
}

/* Copy the wanted messages, each with the header of its batch. */
static int
copy_items(struct copy *c)
{
	struct wanting w = { .gone = false };
	uint64_t pos = c->s->base, header = UINT64_MAX, next = c->s->seq;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	int got;

	while (pos < c->s->end && (got = msg_read_item(&c->rd, &pos, c->s->end,
	    &b, &h, &m)) != ITEM_NONE) {
		if (got == -1)
			return -1;
		if (got == ITEM_BATCH) {
			header = pos;
			pos += WAL_BATCH_SIZE;
		}
		if (got != ITEM_MESSAGE)
			continue;
		/* A number that is not this segment's: leave it as it is. */
		if (h.seq >= c->s->end_seq && !c->rd.w->salvage) {
			errno = EBADMSG;
			return -1;
		}
		if (check_missing(c, &w, next, h.seq) == -1 ||
		    look_up_message(c, &w, h.seq) == -1)
			return -1;
		next = h.seq + 1;
		if (!w.gone) {
			if (header != UINT64_MAX &&
			    keep_at(c, header, WAL_BATCH_SIZE) == -1)
				return -1;
			header = UINT64_MAX;
			if (keep_at(c, pos, h.size) == -1)
				return -1;
		}
		pos += h.size;
	}
	if (check_missing(c, &w, next, c->s->end_seq) == -1)
		return -1;
	return end_run(c);
}

static int
finish_copy(struct copy *c)
{
	struct wal_head h = { .base = c->s->base, .seq = c->s->seq,
		.flags = WAL_COMPACT };
	unsigned char raw[WAL_HEAD_SIZE], trailer[16];
	struct wal_head old;

	if (wal_head_read(c->rd.w, c->s->base, &old) == 0) {
		h.epoch = old.epoch;
		h.created_ms = old.created_ms;
	} else if (errno != EBADMSG || !c->rd.w->salvage) {
		return -1;
	}
	wal_head_encode(c->rd.w, &h, raw);
	le_put64(trailer, c->runs_cnt);
	le_put32(trailer + 8, crc32c(c->runs.data, c->runs.len));
	le_put32(trailer + 12, TRAILER_MAGIC);
	if (fsdur_pwrite_all(c->fd, raw, sizeof(raw), 0) == -1 ||
	    append_bytes(c, c->runs.data, c->runs.len) == -1 ||
	    append_bytes(c, trailer, sizeof(trailer)) == -1)
		return -1;
	return flush_copy(c);
}

static int
swap_files(struct txn *tx, void *arg)
{
	const struct copy *c = arg;
	char name[17];

	/* A group may now want a message that the copy has left out. */
	if (word_get(&tx->disk->page.ctl->wanted_again) != c->wanted_again)
		return 1;
	wal_name(c->s->base, name);
	return renameat(tx->disk->files.log_fd, c->tmp, tx->disk->files.log_fd,
	    name);
}

/* Fill the open copy and rename it; returns as compact_segment(). */
static int
write_and_swap(struct copy *c, uint64_t *freed)
{
	struct disk *disk = c->engine->disk;
	int rc;

	if (copy_items(c) == -1 || finish_copy(c) == -1)
		return -1;
	if (!disk->log.salvage && c->off + GAIN_MIN >= c->s->size)
		return 0;
	/* The copy also lacks the messages that were finished a moment ago. */
	if (fsdur_sync(c->fd) == -1 || wal_commit_all(&disk->journal) == -1)
		return -1;
	rc = txn_run(c->engine, swap_files, c);
	if (rc != 0)
		return rc;
	if (c->off < c->s->size)
		*freed += (uint64_t)(c->s->size - c->off);
	if (fsdur_fault_point("rename") == -1)
		return -1;
	return fsdur_sync_dir(disk->files.log_fd);
}

int
compact_segment(struct engine *engine, const struct segment *s, uint64_t *freed)
{
	struct disk *disk = engine->disk;
	struct copy c = { .engine = engine, .s = s, .off = (off_t)WAL_HEAD_SIZE,
		.wanted_again = word_get(&disk->page.ctl->wanted_again) };
	int rc, saved;

	snprintf(c.tmp, sizeof(c.tmp), ".c%016" PRIx64, s->base);
	c.fd = share_new(disk->files.log_fd, c.tmp, disk->files.file_mode,
	    disk->files.gid);
	if (c.fd == -1)
		return -1;
	wal_reader_init(&c.rd, &disk->log);
	rc = write_and_swap(&c, freed);
	saved = errno;
	(void)unlinkat(disk->files.log_fd, c.tmp, 0);
	wal_reader_release(&c.rd);
	buf_release(&c.unwritten);
	buf_release(&c.runs);
	close(c.fd);
	errno = saved;
	return rc;
}

static int
remove_abandoned_copy(void *arg, int dirfd, const char *name)
{
	uint64_t base;

	(void)arg;
	if (strncmp(name, ".c", 2) == 0 && wal_name_parse(name + 2, &base) == 0)
		(void)unlinkat(dirfd, name, 0);
	return 0;
}

void
compact_remove_abandoned(struct disk *disk)
{
	(void)for_each_dir_entry(disk->files.log_fd, ".", remove_abandoned_copy,
	    NULL);
}
