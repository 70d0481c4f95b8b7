/*
 * read: read the log by position, across segments, through a buffer (window).
 *
 * The reader uses pread rather than mmap, so a failing disk gives EIO instead
 * of a signal.  A segment that is replaced meanwhile stays readable through its
 * descriptor.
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
#define WINDOW_MAX	(128U << 10)	/* This fits the processor's cache. */
#define KEPT_MAX	(2U << 20)	/* A larger buffer is not reused. */
#define RUN_SIZE	24U		/* bytes of a run in the table */
#define TRAILER_SIZE	16U
#define TRAILER_MAGIC	0x534e5552U	/* "RUNS" */

static int
compare_bases(const void *a, const void *b)
{
	uint64_t x, y;

	memcpy(&x, a, sizeof(x));
	memcpy(&y, b, sizeof(y));
	return x < y ? -1 : x > y;
}

static int
collect_segment_bases(DIR *dir, uint64_t **list, size_t *cnt, size_t *cap)
{
	const struct dirent *entry;
	uint64_t base;

	while (errno = 0, (entry = readdir(dir)) != NULL) {
		if (wal_name_parse(entry->d_name, &base) == -1)
			continue;
		if (array_room(list, *cnt, cap, sizeof(**list)) == -1)
			return -1;
		(*list)[(*cnt)++] = base;
	}
	return errno == 0 ? 0 : -1;
}

/*
 * The directory is read twice, because readdir(3) may omit a file that a rename
 * replaces meanwhile.  This does happen on btrfs.
 */
int
wal_list_files(int dirfd, uint64_t **bases, size_t *cnt)
{
	uint64_t *list = NULL;
	size_t n = 0, cap = 0;
	DIR *dir;
	int fd, rc, saved_errno;

	if ((fd = openat(dirfd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)) == -1)
		return -1;
	if ((dir = fdopendir(fd)) == NULL) {
		saved_errno = errno;
		close(fd);
		errno = saved_errno;
		return -1;
	}
	if ((rc = collect_segment_bases(dir, &list, &n, &cap)) == 0) {
		rewinddir(dir);
		rc = collect_segment_bases(dir, &list, &n, &cap);
	}
	saved_errno = errno;
	closedir(dir);
	if (rc == -1) {
		free(list);
		errno = saved_errno;
		return -1;
	}
	if (n > 0)
		qsort(list, n, sizeof(*list), compare_bases);
	*bases = list;
	*cnt = 0;
	for (size_t i = 0; i < n; i++)
		if (i == 0 || list[i] != list[i - 1])
			list[(*cnt)++] = list[i];
	return 0;
}

void
wal_reader_init(struct wal_reader *reader, struct wal *wal)
{
	memset(reader, 0, sizeof(*reader));
	reader->w = wal;
	reader->fd = -1;
}

static void
close_segment(struct wal_reader *reader)
{
	if (reader->fd != -1)
		close(reader->fd);
	reader->fd = -1;
	if (reader->table_key.runs_cnt > 0)
		table_cache_put(&reader->table_cache, &reader->table_key,
		    reader->runs);
	else
		free(reader->runs);
	reader->table_key = (struct table_key){ .runs_cnt = 0 };
	reader->runs = NULL;
	reader->runs_cnt = 0;
	reader->win_len = reader->block_len = 0;
}

void
wal_reader_drop_caches(struct wal_reader *reader)
{
	close_segment(reader);
	table_cache_clear(&reader->table_cache);
	free(reader->bases);
	reader->bases = NULL;
	reader->bases_cnt = 0;
}

void
wal_reader_close_stale(struct wal_reader *reader)
{
	if (reader->gen != atomic_load(&reader->w->offsets->gen))
		wal_reader_drop_caches(reader);
}

void
wal_reader_release(struct wal_reader *reader)
{
	wal_reader_drop_caches(reader);
	free(reader->win);
	reader->win = NULL;
	reader->win_cap = 0;
}

/* Read the run table that ends at this file offset.  Return NULL on error. */
static struct wal_run *
read_run_table(const struct wal_reader *reader, const struct table_key *key,
    off_t end)
{
	size_t len = key->runs_cnt * RUN_SIZE;
	unsigned char *raw = malloc(len + 1);
	struct wal_run *runs = NULL;

	if (raw == NULL ||
	    wal_pread_all(reader->w, reader->fd, raw, len,
	    end - (off_t)len) == -1)
		goto done;
	if (crc32c(raw, len) != key->checksum) {
		errno = EBADMSG;
		goto done;
	}
	runs = calloc(key->runs_cnt + 1, sizeof(*runs));
	for (size_t i = 0; runs != NULL && i < key->runs_cnt; i++) {
		runs[i].pos = le_get64(raw + i * RUN_SIZE);
		runs[i].len = le_get64(raw + i * RUN_SIZE + 8);
		runs[i].off = le_get64(raw + i * RUN_SIZE + 16);
	}
done:
	free(raw);
	return runs;
}

/*
 * Load the run table of the open compact segment, from the cache or the file.
 */
static int
load_run_table(struct wal_reader *reader)
{
	struct table_key key = { .base = reader->bases[reader->current] };
	unsigned char trailer[TRAILER_SIZE];
	struct stat st;
	off_t end;

	if (fstat(reader->fd, &st) == -1)
		return -1;
	end = st.st_size - (off_t)TRAILER_SIZE;
	if (end < (off_t)WAL_HEAD_SIZE)
		goto bad;
	if (wal_pread_all(reader->w, reader->fd, trailer, sizeof(trailer),
	    end) == -1)
		return -1;
	key.runs_cnt = le_get64(trailer);
	key.checksum = le_get32(trailer + 8);
	if (le_get32(trailer + 12) != TRAILER_MAGIC ||
	    key.runs_cnt > ((uint64_t)end - WAL_HEAD_SIZE) / RUN_SIZE)
		goto bad;
	reader->runs = table_cache_take(&reader->table_cache, &key);
	if (reader->runs == NULL)
		reader->runs = read_run_table(reader, &key, end);
	if (reader->runs == NULL)
		return -1;
	reader->runs_cnt = key.runs_cnt;
	reader->table_key = key;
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

/* Rebuild a damaged run table by scanning the file for the headers of runs. */
static int
rebuild_run_table(struct wal_reader *reader)
{
	unsigned char raw[WAL_RUN_SIZE];
	uint64_t off = WAL_HEAD_SIZE, pos, len;
	size_t cap = 0;
	struct wal_run *grown;

	free(reader->runs);
	reader->runs = NULL;
	reader->runs_cnt = 0;
	while (wal_pread_all(reader->w, reader->fd, raw, sizeof(raw),
	    (off_t)off) == 0) {
		if (wal_run_decode(reader->w, raw, &pos, &len) == -1) {
			off += WAL_ALIGN;
			continue;
		}
		if (reader->runs_cnt == cap) {
			cap = cap == 0 ? 64 : cap * 2;
			grown = reallocarray(reader->runs, cap, sizeof(*grown));
			if (grown == NULL)
				return -1;
			reader->runs = grown;
		}
		reader->runs[reader->runs_cnt++] = (struct wal_run){ pos, len,
			off + WAL_RUN_SIZE };
		off += WAL_RUN_SIZE + len;
	}
	if (errno != EBADMSG)
		return -1;
	/* A NULL table would mean that the segment is not compact. */
	if (reader->runs_cnt == 0 &&
	    (reader->runs = calloc(1, sizeof(*grown))) == NULL)
		return -1;
	qsort(reader->runs, reader->runs_cnt, sizeof(*reader->runs),
	    compare_runs);
	return 0;
}

/*
 * Read the header of the open segment, and its run table if it is compact.  If
 * either is damaged, fail with EBADMSG; with may_guess, infer the layout from
 * the rest of the file instead.
 */
static int
read_segment_layout(struct wal_reader *reader, bool may_guess)
{
	unsigned char raw[WAL_HEAD_SIZE + WAL_RUN_SIZE];
	struct wal_head head = { .flags = 0 };
	uint64_t pos, len;
	ssize_t n = wal_pread(reader->w, reader->fd, raw, sizeof(raw),
	    sizeof(raw), 0);

	if (n == -1)
		return -1;
	if (n < (ssize_t)WAL_HEAD_SIZE)
		errno = EBADMSG;
	if (n < (ssize_t)WAL_HEAD_SIZE ||
	    wal_head_decode(reader->w, raw, &head) == -1) {
		if (errno != EBADMSG || !may_guess)
			return -1;
		if (n == (ssize_t)sizeof(raw) && wal_run_decode(reader->w, raw +
		    WAL_HEAD_SIZE, &pos, &len) == 0)
			head.flags = WAL_COMPACT;
		head.epoch = 0;
	}
	reader->epoch = head.epoch;
	if ((head.flags & WAL_COMPACT) == 0 || load_run_table(reader) == 0)
		return 0;
	return errno == EBADMSG && may_guess ? rebuild_run_table(reader) : -1;
}

/* Open the segment that holds pos or, if there is none, the next one. */
static int
open_segment(struct wal_reader *reader, uint64_t pos)
{
	size_t lo = 0, hi = reader->bases_cnt;
	char name[WAL_NAME_SIZE];
	int rc, saved_errno;

	while (lo < hi) {		/* Find the last base <= pos. */
		size_t mid = lo + (hi - lo) / 2;

		if (reader->bases[mid] <= pos)
			lo = mid + 1;
		else
			hi = mid;
	}
	reader->current = lo == 0 ? 0 : lo - 1;
	wal_format_name(reader->bases[reader->current], name);
	close_segment(reader);
	if ((reader->fd = openat(reader->w->dirfd, name,
	    O_RDONLY | FSDUR_INSIDE)) == -1)
		return -1;
	reader->end = reader->current + 1 < reader->bases_cnt ?
	    reader->bases[reader->current + 1] :
	    UINT64_MAX;
	rc = read_segment_layout(reader, false);
	if (rc == -1 && errno == EBADMSG) {
		wal_drop_page_cache(reader->fd);
		rc = read_segment_layout(reader, true);
	}
	if (rc == -1) {
		saved_errno = errno;
		close_segment(reader);
		errno = saved_errno;
	}
	return rc;
}

bool
wal_drop_cache_to_reread(struct wal_reader *reader)
{
	if (reader->fd == -1 ||
	    reader->reread_base == reader->bases[reader->current] + 1)
		return false;
	reader->reread_base = reader->bases[reader->current] + 1;
	wal_drop_page_cache(reader->fd);
	close_segment(reader);
	return true;
}

/*
 * Move *pos past any gap in the open segment.  Return 1 with its file offset in
 * *off and the contiguous length in *len, or 0 if the segment has no more.
 */
static int
find_file_offset(struct wal_reader *reader, uint64_t *pos, uint64_t *off,
    uint64_t *len)
{
	size_t lo = 0, hi = reader->runs_cnt;

	if (*pos < reader->bases[reader->current])
		*pos = reader->bases[reader->current];
	if (*pos >= reader->end)
		return 0;
	if (reader->runs == NULL) {
		*off = WAL_HEAD_SIZE + *pos - reader->bases[reader->current];
		*len = reader->end - *pos;
		return 1;
	}
	/* Find the first run that ends after pos. */
	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (reader->runs[mid].pos + reader->runs[mid].len <= *pos)
			lo = mid + 1;
		else
			hi = mid;
	}
	if (lo == reader->runs_cnt) {
		*pos = reader->end;
		return 0;
	}
	if (*pos < reader->runs[lo].pos)
		*pos = reader->runs[lo].pos;
	*off = reader->runs[lo].off + *pos - reader->runs[lo].pos;
	*len = reader->runs[lo].len - (*pos - reader->runs[lo].pos);
	return 1;
}

/*
 * Read a short run into the window, and return its length as wal_pread() does.
 * Neighbouring runs of a compact segment share one system call.
 */
static ssize_t
read_through_block_cache(struct wal_reader *reader, uint64_t off, size_t len,
    size_t min_len)
{
	if (off < reader->block_off ||
	    off - reader->block_off > reader->block_len ||
	    len > reader->block_len - (off - reader->block_off)) {
		ssize_t n = wal_pread(reader->w, reader->fd, reader->block,
		    sizeof(reader->block), min_len, (off_t)off);

		reader->block_len = 0;
		if (n == -1)
			return -1;
		reader->block_off = off;
		reader->block_len = (size_t)n;
		len = MIN(len, reader->block_len);
	}
	memcpy(reader->win, reader->block + (off - reader->block_off), len);
	return (ssize_t)len;
}

/* Sequential reads get a growing window, and random reads a small one. */
static size_t
choose_read_size(const struct wal_reader *reader, uint64_t pos)
{
	if (pos < reader->win_pos ||
	    pos - reader->win_pos > reader->win_len + WINDOW_MIN)
		return WINDOW_JUMP;
	if (2 * reader->win_len < WINDOW_MIN)
		return WINDOW_MIN;
	return MIN(2 * reader->win_len, WINDOW_MAX);
}

static int
fill_read_buffer(struct wal_reader *reader, uint64_t pos, uint64_t off,
    uint64_t len, uint64_t limit, size_t min_len)
{
	size_t size = choose_read_size(reader, pos);
	ssize_t n;

	if (size < min_len)
		size = min_len;
	if (reader->win_cap < size || reader->win_cap > KEPT_MAX) {
		/* The old window's contents need not be kept. */
		free(reader->win);
		reader->win_len = reader->win_cap = 0;
		if ((reader->win = malloc(size)) == NULL)
			return -1;
		reader->win_cap = size;
	}
	if (len > limit - pos)
		len = limit - pos;
	if (len > size)
		len = size;
	reader->win_len = 0;
	min_len = MIN(min_len, len);
	if (reader->runs != NULL && len < sizeof(reader->block))
		n = read_through_block_cache(reader, off, (size_t)len, min_len);
	else
		n = wal_pread(reader->w, reader->fd, reader->win, (size_t)len,
		    min_len, (off_t)off);
	if (n < 0)
		return -1;
	reader->win_pos = pos;
	reader->win_len = (size_t)n;
	return 0;
}

int
wal_read(struct wal_reader *reader, uint64_t *pos, uint64_t limit,
    size_t min_len, const unsigned char **data, size_t *avail)
{
	uint64_t off, len, gen = atomic_load(&reader->w->offsets->lost_gen);

	/* After a loss, new batches reuse the positions of the lost ones. */
	if (gen != reader->lost_gen)
		wal_reader_drop_caches(reader);
	reader->lost_gen = gen;
	if (*pos >= reader->win_pos &&
	    *pos - reader->win_pos + min_len <= reader->win_len) {
		*data = reader->win + (*pos - reader->win_pos);
		*avail = reader->win_len - (size_t)(*pos - reader->win_pos);
		if (*avail > limit - *pos)
			*avail = (size_t)(limit - *pos);
		return *avail > 0;
	}
	wal_reader_close_stale(reader);
	while (*pos < limit) {
		if (reader->bases == NULL) {
			reader->gen = atomic_load(&reader->w->offsets->gen);
			if (wal_list_files(reader->w->dirfd, &reader->bases,
			    &reader->bases_cnt) == -1)
				return -1;
			/* Every segment file may have been lost. */
			if (reader->bases_cnt == 0) {
				*pos = limit;
				return 0;
			}
		}
		if ((reader->fd == -1 ||
		    *pos < reader->bases[reader->current] ||
		    *pos >= reader->end) &&
		    open_segment(reader, *pos) == -1) {
			if (errno == ENOENT) {
				/* The segment was removed after the listing. */
				wal_reader_drop_caches(reader);
				continue;
			}
			return -1;
		}
		if (find_file_offset(reader, pos, &off, &len) == 0)
			continue;
		if (*pos >= limit)
			return 0;
		if (fill_read_buffer(reader, *pos, off, len, limit,
		    min_len) == -1)
			return -1;
		/* Skip the missing end of a truncated file. */
		if (reader->win_len == 0) {
			*pos = reader->end < limit ? reader->end : limit;
			continue;
		}
		*data = reader->win;
		*avail = reader->win_len;
		return 1;
	}
	return 0;
}
