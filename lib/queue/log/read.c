/*
 * read: a window of bytes over the segments, by logical offset.
 *
 * pread, not mmap: a disk that fails then gives EIO instead of a signal, and
 * a segment that is replaced under us stays readable through its descriptor.
 */

#include "wal.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/array.h"
#include "lib/base/buf.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"

#define WINDOW_JUMP	(4U << 10)
#define WINDOW_MIN	(64U << 10)
#define WINDOW_MAX	(128U << 10)	/* stays in the processor's cache */
#define KEPT_MAX	(2U << 20)	/* of a window for a larger record */
#define RUN_SIZE	24U		/* bytes of a run in the table */
#define TRAILER_SIZE	16U
#define TRAILER_MAGIC	0x534e5552U	/* "RUNS" */

static int
compare(const void *a, const void *b)
{
	uint64_t x, y;

	memcpy(&x, a, sizeof(x));
	memcpy(&y, b, sizeof(y));
	return x < y ? -1 : x > y;
}

static int
add_names(DIR *dir, uint64_t **list, size_t *cnt, size_t *cap)
{
	const struct dirent *e;
	uint64_t base;

	while (errno = 0, (e = readdir(dir)) != NULL) {
		if (wal_name_parse(e->d_name, &base) == -1)
			continue;
		if (array_room(list, *cnt, cap, sizeof(**list)) == -1)
			return -1;
		(*list)[(*cnt)++] = base;
	}
	return errno == 0 ? 0 : -1;
}

/*
 * The directory is read twice: readdir(3) may leave out a name that a rename
 * gives to another file meanwhile, and on btrfs it does.
 */
int
wal_list(int dirfd, uint64_t **bases, size_t *cnt)
{
	uint64_t *list = NULL;
	size_t n = 0, cap = 0;
	DIR *dir;
	int fd, r, saved;

	if ((fd = openat(dirfd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)) == -1)
		return -1;
	if ((dir = fdopendir(fd)) == NULL) {
		saved = errno;
		close(fd);
		errno = saved;
		return -1;
	}
	if ((r = add_names(dir, &list, &n, &cap)) == 0) {
		rewinddir(dir);
		r = add_names(dir, &list, &n, &cap);
	}
	saved = errno;
	closedir(dir);
	if (r == -1) {
		free(list);
		errno = saved;
		return -1;
	}
	if (n > 0)
		qsort(list, n, sizeof(*list), compare);
	*bases = list;
	*cnt = 0;
	for (size_t i = 0; i < n; i++)
		if (i == 0 || list[i] != list[i - 1])
			list[(*cnt)++] = list[i];
	return 0;
}

void
wal_reader_init(struct wal_reader *r, struct wal *w)
{
	memset(r, 0, sizeof(*r));
	r->w = w;
	r->fd = -1;
}

static void
close_segment(struct wal_reader *r)
{
	if (r->fd != -1)
		close(r->fd);
	r->fd = -1;
	if (r->label.runs_cnt > 0)
		shelf_put(&r->shelf, &r->label, r->runs);
	else
		free(r->runs);
	r->label = (struct shelf_label){ .runs_cnt = 0 };
	r->runs = NULL;
	r->runs_cnt = 0;
	r->win_len = r->block_len = 0;
}

void
wal_reader_refresh(struct wal_reader *r)
{
	close_segment(r);
	shelf_clear(&r->shelf);
	free(r->bases);
	r->bases = NULL;
	r->bases_cnt = 0;
}

void
wal_reader_close_stale(struct wal_reader *r)
{
	if (r->gen != atomic_load(&r->w->words->gen))
		wal_reader_refresh(r);
}

void
wal_reader_release(struct wal_reader *r)
{
	wal_reader_refresh(r);
	free(r->win);
	r->win = NULL;
	r->win_cap = 0;
}

/* Read the table that ends at this offset, or return NULL. */
static struct wal_run *
read_table(const struct wal_reader *r, const struct shelf_label *label,
    off_t end)
{
	size_t len = label->runs_cnt * RUN_SIZE;
	unsigned char *raw = malloc(len + 1);
	struct wal_run *runs = NULL;

	if (raw == NULL ||
	    wal_get_all(r->w, r->fd, raw, len, end - (off_t)len) == -1)
		goto done;
	if (crc32c(raw, len) != label->checksum) {
		errno = EBADMSG;
		goto done;
	}
	runs = calloc(label->runs_cnt + 1, sizeof(*runs));
	for (size_t i = 0; runs != NULL && i < label->runs_cnt; i++) {
		runs[i].pos = le_get64(raw + i * RUN_SIZE);
		runs[i].len = le_get64(raw + i * RUN_SIZE + 8);
		runs[i].off = le_get64(raw + i * RUN_SIZE + 16);
	}
done:
	free(raw);
	return runs;
}

/* The table of a compact segment: where its surviving bytes lie. */
static int
load_runs(struct wal_reader *r)
{
	struct shelf_label label = { .base = r->bases[r->cur] };
	unsigned char trailer[TRAILER_SIZE];
	struct stat st;
	off_t end;

	if (fstat(r->fd, &st) == -1)
		return -1;
	end = st.st_size - (off_t)TRAILER_SIZE;
	if (end < (off_t)WAL_HEAD_SIZE)
		goto bad;
	if (wal_get_all(r->w, r->fd, trailer, sizeof(trailer), end) == -1)
		return -1;
	label.runs_cnt = le_get64(trailer);
	label.checksum = le_get32(trailer + 8);
	if (le_get32(trailer + 12) != TRAILER_MAGIC ||
	    label.runs_cnt > ((uint64_t)end - WAL_HEAD_SIZE) / RUN_SIZE)
		goto bad;
	r->runs = shelf_take(&r->shelf, &label);
	if (r->runs == NULL)
		r->runs = read_table(r, &label, end);
	if (r->runs == NULL)
		return -1;
	r->runs_cnt = label.runs_cnt;
	r->label = label;
	return 0;
bad:
	errno = EBADMSG;
	return -1;
}

static int
compare_runs(const void *a, const void *b)
{
	const struct wal_run *x = a, *y = b;

	return x->pos < y->pos ? -1 : x->pos > y->pos;
}

/* The table is damaged or cut off: the runs tell for themselves. */
static int
find_runs(struct wal_reader *r)
{
	unsigned char raw[WAL_RUN_SIZE];
	uint64_t off = WAL_HEAD_SIZE, pos, len;
	size_t cap = 0;
	struct wal_run *p;

	free(r->runs);
	r->runs = NULL;
	r->runs_cnt = 0;
	while (wal_get_all(r->w, r->fd, raw, sizeof(raw), (off_t)off) == 0) {
		if (wal_run_decode(r->w, raw, &pos, &len) == -1) {
			off += 8;
			continue;
		}
		if (r->runs_cnt == cap) {
			cap = cap == 0 ? 64 : cap * 2;
			p = reallocarray(r->runs, cap, sizeof(*p));
			if (p == NULL)
				return -1;
			r->runs = p;
		}
		r->runs[r->runs_cnt++] = (struct wal_run){ pos, len,
			off + WAL_RUN_SIZE };
		off += WAL_RUN_SIZE + len;
	}
	if (errno != EBADMSG)
		return -1;
	if (r->runs_cnt == 0 && (r->runs = calloc(1, sizeof(*p))) == NULL)
		return -1;
	qsort(r->runs, r->runs_cnt, sizeof(*r->runs), compare_runs);
	return 0;
}

/*
 * Is the open segment compact, and where are its runs?  EBADMSG: header or
 * table are not right; with guess what is behind them tells.
 */
static int
look(struct wal_reader *r, bool guess)
{
	unsigned char raw[WAL_HEAD_SIZE + WAL_RUN_SIZE];
	struct wal_head h = { .flags = 0 };
	uint64_t pos, len;
	ssize_t n = wal_get(r->w, r->fd, raw, sizeof(raw), sizeof(raw), 0);

	if (n == -1)
		return -1;
	if (n < (ssize_t)WAL_HEAD_SIZE)
		errno = EBADMSG;
	if (n < (ssize_t)WAL_HEAD_SIZE || wal_head_decode(r->w, raw, &h) ==
	    -1) {
		if (errno != EBADMSG || !guess)
			return -1;
		if (n == (ssize_t)sizeof(raw) && wal_run_decode(r->w, raw +
		    WAL_HEAD_SIZE, &pos, &len) == 0)
			h.flags = WAL_COMPACT;
		h.epoch = 0;
	}
	r->epoch = h.epoch;
	if ((h.flags & WAL_COMPACT) == 0 || load_runs(r) == 0)
		return 0;
	return errno == EBADMSG && guess ? find_runs(r) : -1;
}

/* Open the segment that holds pos or, if there is none, the next one. */
static int
open_segment(struct wal_reader *r, uint64_t pos)
{
	size_t lo = 0, hi = r->bases_cnt;
	char name[17];
	int rc, saved;

	while (lo < hi) {		/* the last base <= pos */
		size_t mid = lo + (hi - lo) / 2;

		if (r->bases[mid] <= pos)
			lo = mid + 1;
		else
			hi = mid;
	}
	r->cur = lo == 0 ? 0 : lo - 1;
	wal_name(r->bases[r->cur], name);
	close_segment(r);
	if ((r->fd = openat(r->w->dirfd, name, O_RDONLY | FSDUR_INSIDE)) == -1)
		return -1;
	r->end = r->cur + 1 < r->bases_cnt ? r->bases[r->cur + 1] : UINT64_MAX;
	rc = look(r, false);
	if (rc == -1 && errno == EBADMSG) {
		wal_forget_pages(r->fd);
		rc = look(r, true);
	}
	if (rc == -1) {
		saved = errno;
		close_segment(r);
		errno = saved;
	}
	return rc;
}

bool
wal_doubt(struct wal_reader *r)
{
	if (r->fd == -1 || r->doubted == r->bases[r->cur] + 1)
		return false;
	r->doubted = r->bases[r->cur] + 1;
	wal_forget_pages(r->fd);
	close_segment(r);
	return true;
}

/* Where pos lies in the open segment; moves pos over gaps; 0: past its end. */
static int
locate(struct wal_reader *r, uint64_t *pos, uint64_t *off, uint64_t *len)
{
	size_t lo = 0, hi = r->runs_cnt;

	if (*pos < r->bases[r->cur])
		*pos = r->bases[r->cur];
	if (*pos >= r->end)
		return 0;
	if (r->runs == NULL) {
		*off = WAL_HEAD_SIZE + *pos - r->bases[r->cur];
		*len = r->end - *pos;
		return 1;
	}
	while (lo < hi) {		/* the first run that ends after pos */
		size_t mid = lo + (hi - lo) / 2;

		if (r->runs[mid].pos + r->runs[mid].len <= *pos)
			lo = mid + 1;
		else
			hi = mid;
	}
	if (lo == r->runs_cnt) {
		*pos = r->end;
		return 0;
	}
	if (*pos < r->runs[lo].pos)
		*pos = r->runs[lo].pos;
	*off = r->runs[lo].off + *pos - r->runs[lo].pos;
	*len = r->runs[lo].len - (*pos - r->runs[lo].pos);
	return 1;
}

/* As wal_get().  Neighbouring runs of a compact segment share one read. */
static ssize_t
read_short_run(struct wal_reader *r, uint64_t off, size_t len, size_t want)
{
	if (off < r->block_off || off - r->block_off > r->block_len ||
	    len > r->block_len - (off - r->block_off)) {
		ssize_t n = wal_get(r->w, r->fd, r->block, sizeof(r->block),
		    want, (off_t)off);

		r->block_len = 0;
		if (n == -1)
			return -1;
		r->block_off = off;
		r->block_len = (size_t)n;
		len = MIN(len, r->block_len);
	}
	memcpy(r->win, r->block + (off - r->block_off), len);
	return (ssize_t)len;
}

/* A stream reads more each time; a reader that jumps about reads little. */
static size_t
choose_window_size(const struct wal_reader *r, uint64_t pos)
{
	if (pos < r->win_pos || pos - r->win_pos > r->win_len + WINDOW_MIN)
		return WINDOW_JUMP;
	if (2 * r->win_len < WINDOW_MIN)
		return WINDOW_MIN;
	return MIN(2 * r->win_len, WINDOW_MAX);
}

static int
fill(struct wal_reader *r, uint64_t pos, uint64_t off, uint64_t len,
    uint64_t limit, size_t want)
{
	size_t size = choose_window_size(r, pos);
	ssize_t n;

	if (size < want)
		size = want;
	if (r->win_cap < size || r->win_cap > KEPT_MAX) {
		free(r->win);		/* nothing of it is wanted */
		r->win_len = r->win_cap = 0;
		if ((r->win = malloc(size)) == NULL)
			return -1;
		r->win_cap = size;
	}
	if (len > limit - pos)
		len = limit - pos;
	if (len > size)
		len = size;
	r->win_len = 0;
	want = MIN(want, len);
	if (r->runs != NULL && len < sizeof(r->block))
		n = read_short_run(r, off, (size_t)len, want);
	else
		n = wal_get(r->w, r->fd, r->win, (size_t)len, want, (off_t)off);
	if (n < 0)
		return -1;
	r->win_pos = pos;
	r->win_len = (size_t)n;
	return 0;
}

int
wal_read(struct wal_reader *r, uint64_t *pos, uint64_t limit, size_t want,
    const unsigned char **data, size_t *avail)
{
	uint64_t off, len, gen = atomic_load(&r->w->words->lost_gen);

	/* Other bytes take the positions of those that were lost. */
	if (gen != r->lost_gen)
		wal_reader_refresh(r);
	r->lost_gen = gen;
	if (*pos >= r->win_pos && *pos - r->win_pos + want <= r->win_len) {
		*data = r->win + (*pos - r->win_pos);
		*avail = r->win_len - (size_t)(*pos - r->win_pos);
		if (*avail > limit - *pos)
			*avail = (size_t)(limit - *pos);
		return *avail > 0;
	}
	wal_reader_close_stale(r);
	while (*pos < limit) {
		if (r->bases == NULL) {
			r->gen = atomic_load(&r->w->words->gen);
			if (wal_list(r->w->dirfd, &r->bases, &r->bases_cnt) ==
			    -1)
				return -1;
			if (r->bases_cnt == 0) {	/* all are lost */
				*pos = limit;
				return 0;
			}
		}
		if ((r->fd == -1 || *pos < r->bases[r->cur] ||
		    *pos >= r->end) && open_segment(r, *pos) == -1) {
			if (errno == ENOENT) {
				wal_reader_refresh(r);	/* it has gone since */
				continue;
			}
			return -1;
		}
		if (locate(r, pos, &off, &len) == 0)
			continue;
		if (*pos >= limit)
			return 0;
		if (fill(r, *pos, off, len, limit, want) == -1)
			return -1;
		if (r->win_len == 0) {		/* the file is too short */
			*pos = r->end < limit ? r->end : limit;
			continue;
		}
		*data = r->win;
		*avail = r->win_len;
		return 1;
	}
	return 0;
}
