/*
 * holder: who has taken messages, and are they alive?
 *
 * A holder is a FIFO in holders/ whose reading end is open in the consumer and
 * in what inherited it.  Opening it for writing without blocking fails with
 * ENXIO when the last reader is gone; one that was opened before then polls
 * POLLERR at that instant.  Names are random and never used again.
 *
 * Somebody may delete the FIFO.  So the consumer, or the command, also has a
 * lock on a byte of the file `queue`, inherited in the same way; it is asked
 * when there is no FIFO.  Released versions have no such lock: then nobody can
 * tell, and the messages stay taken.
 */

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/crc.h"
#include "lib/fsdur.h"
#include "lib/random.h"
#include "lib/share.h"
#include "inside.h"

#define PROBE_NS	INT64_C(5000000)	/* at most so often, */
#define PROBE_MAX	256			/* and so many at once */
#define MAKE_TRIES	5

/*
 * An id: 16 bits of the boot's stamp, 32 random ones, 14 that follow from these
 * if the holder has a lock (random in released versions), 2 of the kind.
 */
#define KIND(id)	((unsigned int)(id) & 3U)
#define MARK_MASK	UINT64_C(0xfffc)

static uint64_t
boot_bits(const struct queue *q)
{
	return q->stamp >> 48 << 48;
}

void
holder_name(uint64_t id, char name[24])
{
	snprintf(name, 24, "%016" PRIx64, id);
}

static uint64_t
mark_of(uint64_t id)
{
	uint64_t w = id >> 16;

	return hash64(&w, sizeof(w), 0) & MARK_MASK;
}

/* The byte of its lock; each id has one of its own. */
static off_t
lock_at(uint64_t id)
{
	return (off_t)(UINT64_C(1) << 62 | id >> 2);
}

static bool
has_lock(uint64_t id)
{
	return (id & MARK_MASK) == mark_of(id);
}

/* Its FIFO is gone.  Does it live?  1, 0, -1. */
static int
lives_without(const struct queue *q, uint64_t id)
{
	return has_lock(id) ? text_locked(q, lock_at(id)) :
	    id >> 48 << 48 == boot_bits(q);
}

static int
parse_name(const char *name, uint64_t *id)
{
	return wal_name_parse(name, id);
}

/*
 * What a command inherits is a description of its own, *lock; the others' locks
 * are on that of the queue.
 */
static int
take_lock(struct queue *q, uint64_t id, int *lock)
{
	if (lock == NULL)
		return text_lock(q->text_fd, lock_at(id), true);
	*lock = openat(q->dirfd, "queue", O_RDONLY | FSDUR_INSIDE);
	return *lock == -1 ? -1 : text_lock(*lock, lock_at(id), true);
}

int
holder_make(struct queue *q, unsigned int kind, uint64_t *id, int *fd,
    int *lock)
{
	char name[24];
	int saved;

	for (int i = 0; i < MAKE_TRIES; i++) {
		*id = (random64() & UINT64_C(0x0000ffffffff0000)) |
		    boot_bits(q);
		*id |= mark_of(*id) | kind;
		holder_name(*id, name);
		*fd = share_fifo(q->holders_fd, name, q->file_mode, q->gid);
		/* ENOENT: it was swept away before we had it open. */
		if (*fd != -1 || (errno != EEXIST && errno != ENOENT))
			break;
	}
	if (*fd == -1 || take_lock(q, *id, lock) == 0)
		return *fd == -1 ? -1 : 0;
	saved = errno;
	holder_end(q, *id, *fd);
	*fd = -1;
	errno = saved;
	return -1;
}

void
holder_end(struct queue *q, uint64_t id, int fd)
{
	char name[24];

	if (id == 0)
		return;
	holder_name(id, name);
	(void)unlinkat(q->holders_fd, name, 0);
	if (KIND(id) == HOLDER_PRODUCER)
		(void)text_lock(q->text_fd, lock_at(id), false);
	if (fd != -1)
		close(fd);
}

int
holder_alive(struct queue *q, uint64_t id, int *fd)
{
	char name[24];
	int w;

	if (fd != NULL)
		*fd = -1;
	holder_name(id, name);
	w = openat(q->holders_fd, name, O_WRONLY | O_NONBLOCK | FSDUR_INSIDE);
	if (w == -1) {
		if (errno == ENOENT)
			return lives_without(q, id);
		if (errno == ENXIO)
			return 0;
		/* Who may only read the queue cannot tell, and takes nothing. */
		return errno == EACCES ? 1 : -1;
	}
	if (fd != NULL)
		*fd = w;
	else
		close(w);
	return 1;
}

/* --- putting back -------------------------------------------------------- */

/* BACK for the claim that a row of T_HELD or T_LEASE speaks of. */
static int
back_one(struct queue *q, const struct ikey *k, uint64_t no)
{
	uint32_t group = ikey_get32(k, 9);
	uint64_t start = ikey_get64(k, 13);
	struct claim_row c;
	int got = claim_covers(q, group, start, &c);

	if (got == -1)
		return -1;
	if (got == 0 || c.no != no)	/* of a damaged journal: no claim */
		return index_del(q, k) == -1 ? -1 : 0;
	return journal_add_back(q, group, no, false, 0, start);
}

/* Everything the dead holder had. */
static int
back_all(struct queue *q, uint64_t holder)
{
	struct ikey k;
	struct ival v;
	int got;

	ikey_init(&k, T_HELD);
	ikey_u64(&k, holder);
	while ((got = index_seek(q, &k, 9, &v)) == 1) {
		if (back_one(q, &k, v.w[0]) == -1)
			return -1;
		ikey_after(&k);
	}
	return got;
}

static int
sweep_leases(struct queue *q)
{
	uint64_t now = (uint64_t)boot_now_ns();
	struct ikey k;
	struct ival v;
	int got;

	ikey_init(&k, T_LEASE);
	while ((got = index_seek(q, &k, 1, &v)) == 1 &&
	    ikey_get64(&k, 1) <= now) {
		if (back_one(q, &k, v.w[0]) == -1)
			return -1;
		ikey_after(&k);
	}
	return got;
}

/* The holder with claims at or after id, or 0. */
static int
next_holder(struct queue *q, uint64_t id, uint64_t *found)
{
	struct ikey k;
	int got;

	*found = 0;
	ikey_init(&k, T_HELD);
	ikey_u64(&k, id);
	if ((got = index_seek(q, &k, 1, NULL)) == 1)
		*found = ikey_get64(&k, 1);
	return got;
}

/* Who has just begun, or finds nothing to take, does not wait. */
static bool
probe_due(struct queue *q, bool all)
{
	uint64_t now = (uint64_t)mono_now().ns;

	if (!all && now - word_get(&q->ctl->probed_ns) <
	    (uint64_t)PROBE_NS)
		return false;
	word_put(&q->ctl->probed_ns, now);
	return true;
}

/* One transaction has room for so many dead holders. */
static int
sweep_some(struct queue *q, bool all, bool *any)
{
	uint64_t id = all ? 0 : word_get(&q->ctl->probe_next), found;
	uint64_t dead[PROBE_MAX];
	size_t dead_cnt = 0;
	int got;

	*any = false;
	if (sweep_leases(q) == -1)
		return -1;
	if (probe_due(q, all)) {
		for (int i = 0; (all || i < PROBE_MAX) &&
		    dead_cnt < PROBE_MAX; i++) {
			if ((got = next_holder(q, id, &found)) == -1)
				return -1;
			id = got == 0 ? 0 : found + 1;
			if (got == 0)
				break;
			if (found == q->holder ||
			    (got = holder_alive(q, found, NULL)) == 1)
				continue;
			if (got == -1 || back_all(q, found) == -1)
				return -1;
			dead[dead_cnt++] = found;
		}
		word_put(&q->ctl->probe_next, id);
	}
	if (!journal_pending(q))
		return 0;
	*any = true;
	if (journal_commit(q) == -1)
		return -1;
	while (dead_cnt > 0)
		holder_end(q, dead[--dead_cnt], -1);
	if (q->idx.broken) {
		errno = EBADMSG;
		return -1;
	}
	return 0;
}

int
holder_sweep(struct queue *q, bool all, bool *any)
{
	bool some;
	int r;

	*any = false;
	do {
		r = sweep_some(q, all, &some);
		*any |= some;
	} while (r == 0 && all && some);
	return r;
}

int
holder_sweep_fn(struct queue *q, void *any)
{
	return holder_sweep(q, true, any);
}

static bool
is_gone(const struct queue *q, uint64_t id)
{
	char name[24];

	holder_name(id, name);
	return faccessat(q->holders_fd, name, F_OK, 0) == -1 &&
	    errno == ENOENT;
}

int
holder_missing(struct queue *q)
{
	uint64_t id = 0, found;
	int got;

	while ((got = next_holder(q, id, &found)) == 1) {
		id = found + 1;
		if (found == 0 || !is_gone(q, found))
			continue;
		if (has_lock(found) &&
		    (got = text_locked(q, lock_at(found))) == 1)
			continue;
		if (got == -1 || back_all(q, found) == -1)
			return -1;
	}
	if (got == -1)
		return -1;
	return journal_commit(q);
}

int
holder_lost(struct queue *q, uint64_t *id)
{
	int got;

	while ((got = next_holder(q, *id, id)) == 1 && (*id == 0 ||
	    has_lock(*id) || !is_gone(q, *id)))
		++*id;
	return got;
}

int
holder_list(struct queue *q, uint64_t *ids, size_t max)
{
	uint64_t id = 0, found;
	size_t n = 0;
	int got;

	while (n < max && (got = next_holder(q, id, &found)) == 1) {
		if (found != q->holder)
			ids[n++] = found;
		id = found + 1;
	}
	return n < max && got == -1 ? -1 : (int)n;
}

/* --- the directory ------------------------------------------------------- */

static DIR *
open_dir(struct queue *q)
{
	int fd = openat(q->holders_fd, ".", O_RDONLY | O_DIRECTORY |
	    O_CLOEXEC);
	DIR *dir = fd == -1 ? NULL : fdopendir(fd);

	if (dir == NULL && fd != -1)
		close(fd);
	return dir;
}

int
holder_count(struct queue *q, unsigned int kind, unsigned int *cnt)
{
	struct dirent *e;
	uint64_t id;
	int got = 0, saved;
	DIR *dir;

	*cnt = 0;
	if (q->holders_fd == -1)	/* not there, and not ours to make */
		return 0;
	if ((dir = open_dir(q)) == NULL)
		return -1;
	while (got != -1 && (errno = 0, e = readdir(dir)) != NULL)
		if (parse_name(e->d_name, &id) == 0 && KIND(id) == kind &&
		    (got = holder_alive(q, id, NULL)) == 1)
			++*cnt;
	saved = errno;
	closedir(dir);
	errno = saved;
	return got == -1 || (e == NULL && saved != 0) ? -1 : 0;
}

/* FIFOs of the dead that hold nothing (all: every FIFO). */
int
holder_tidy(struct queue *q, bool all)
{
	DIR *dir = open_dir(q);
	struct dirent *e;
	uint64_t id, found;
	int got = 0;

	if (dir == NULL)
		return -1;
	while (got != -1 && (e = readdir(dir)) != NULL) {
		if (parse_name(e->d_name, &id) == -1)
			continue;
		if (!all) {
			if (holder_alive(q, id, NULL) != 0)
				continue;
			got = next_holder(q, id, &found);
			if (got == -1 || (got == 1 && found == id))
				continue;
		}
		(void)unlinkat(q->holders_fd, e->d_name, 0);
	}
	closedir(dir);
	return got == -1 ? -1 : 0;
}
