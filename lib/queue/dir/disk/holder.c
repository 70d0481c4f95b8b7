/*
 * holder: who has taken messages, and are they alive?
 *
 * A holder is a FIFO in holders/ whose reading end is open in the consumer and
 * in what inherited it.  Opening it for writing without blocking fails with
 * ENXIO when the last reader is gone; one that was opened before then polls
 * POLLERR at that instant.  Names are random and never used again.
 *
 * Somebody may delete the FIFO.  So the consumer, or the command, also has a
 * shared lock on byte 2^62 + id / 4 of the file `queue`, inherited in the same way;
 * it is asked when there is no FIFO.  The first release has no such lock: then nobody
 * can tell, and the messages stay taken.
 */

#include "holder.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "lib/base/random.h"
#include "lib/os/durable_file.h"
#include "lib/os/shared_file.h"
#include "lib/queue/ops.h"

#define MAKE_TRIES	5

/*
 * An id: 16 bits of the boot's stamp, 32 random ones, 14 that follow from these
 * if the holder has a lock (random in released versions), 2 of the kind.
 */
#define KIND(id)	((unsigned int)(id) & 3U)
#define MARK_MASK	UINT64_C(0xfffc)

static uint64_t
boot_bits(const struct disk *disk)
{
	return disk->page.stamp >> 48 << 48;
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

bool
holder_uses_lock(uint64_t id)
{
	return (id & MARK_MASK) == mark_of(id);
}

/* Its FIFO is gone.  Does it live?  1, 0, -1. */
static int
lives_without(const struct disk *disk, uint64_t id)
{
	return holder_uses_lock(id) ? settings_byte_is_locked(&disk->files,
	    lock_at(id)) : id >> 48 << 48 == boot_bits(disk);
}

/*
 * What a command inherits is a description of its own, *lock; the others' locks
 * are on that of the queue.
 */
static int
take_lock(struct disk *disk, uint64_t id, int *lock)
{
	if (lock == NULL)
		return settings_lock_byte(disk->files.settings_fd, lock_at(id),
		    true);
	*lock = openat(disk->files.dirfd, "queue", O_RDONLY | FSDUR_INSIDE);
	return *lock == -1 ? -1 : settings_lock_byte(*lock, lock_at(id), true);
}

/* Return -1 with the same errno, and explain it if FIFOs are impossible. */
static int
explain_fifo_failure(const struct disk *disk)
{
	int errnum = errno;

	if (fs_lacks_fifos(&disk->files))
		return queue_fail(errnum, "its file system has no FIFOs, which "
		    "consumers need; use qpop -l, or qctl move the messages to "
		    "a queue on another file system");
	errno = errnum;
	return -1;
}

int
holder_make(struct disk *disk, unsigned int kind, uint64_t *id, int *fd,
    int *lock)
{
	char name[24];
	int saved;

	for (int i = 0; i < MAKE_TRIES; i++) {
		*id = (random64() & UINT64_C(0x0000ffffffff0000)) |
		    boot_bits(disk);
		*id |= mark_of(*id) | kind;
		holder_name(*id, name);
		*fd = share_fifo(disk->files.holders_fd, name,
		    disk->files.file_mode, disk->files.gid);
		/* ENOENT: it was swept away before we had it open. */
		if (*fd != -1 || (errno != EEXIST && errno != ENOENT))
			break;
	}
	if (*fd == -1)
		return explain_fifo_failure(disk);
	if (take_lock(disk, *id, lock) == 0)
		return 0;
	saved = errno;
	holder_remove(disk, *id, *fd);
	*fd = -1;
	errno = saved;
	return -1;
}

void
holder_remove(struct disk *disk, uint64_t id, int fd)
{
	char name[24];

	if (id == 0)
		return;
	holder_name(id, name);
	(void)unlinkat(disk->files.holders_fd, name, 0);
	if (KIND(id) == HOLDER_PRODUCER)
		(void)settings_lock_byte(disk->files.settings_fd, lock_at(id),
		    false);
	if (fd != -1)
		close(fd);
}

int
holder_alive(struct disk *disk, uint64_t id, int *fd)
{
	char name[24];
	int w;

	if (fd != NULL)
		*fd = -1;
	holder_name(id, name);
	w = openat(disk->files.holders_fd, name,
	    O_WRONLY | O_NONBLOCK | FSDUR_INSIDE);
	if (w == -1) {
		if (errno == ENOENT)
			return lives_without(disk, id);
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

bool
holder_is_for_commands(uint64_t id)
{
	return KIND(id) == HOLDER_RUN;
}

/* The byte of a second lock, which commands do not inherit. */
static off_t
attendance_at(uint64_t id)
{
	return (off_t)(UINT64_C(1) << 61 | id >> 3);
}

/*
 * This is a POSIX record lock, which belongs to the process.  A lock of the
 * open file would outlive a killed consumer in a child that has not yet reached
 * exec.  Older releases see both kinds of lock.
 */
int
holder_mark_consumer_alive(const struct disk *disk, uint64_t id, bool on)
{
	struct flock lock = { .l_type = on ? F_RDLCK : F_UNLCK,
	    .l_whence = SEEK_SET, .l_start = attendance_at(id), .l_len = 1 };

	return fcntl(disk->files.settings_fd, F_SETLK, &lock);
}

int
holder_consumer_is_alive(const struct disk *disk, uint64_t id)
{
	return settings_byte_is_locked(&disk->files, attendance_at(id));
}

/* --- the directory ------------------------------------------------------- */

bool
holder_fifo_gone(const struct disk *disk, uint64_t id)
{
	char name[24];

	holder_name(id, name);
	return faccessat(disk->files.holders_fd, name, F_OK, 0) == -1 &&
	    errno == ENOENT;
}

int
holder_is_locked(const struct disk *disk, uint64_t id)
{
	return holder_uses_lock(id) ?
	    settings_byte_is_locked(&disk->files, lock_at(id)) : 0;
}

void
holder_notify_cancel(const struct disk *disk, uint64_t id)
{
	char name[24];
	int fd;

	holder_name(id, name);
	fd = openat(disk->files.holders_fd, name,
	    O_WRONLY | O_NONBLOCK | FSDUR_INSIDE);
	if (fd == -1)
		return;
	(void)!write(fd, "c", 1);
	close(fd);
}

struct counting {
	struct disk *disk;
	unsigned int kind, cnt;
};

static int
count_alive(void *arg, int dirfd, const char *name)
{
	struct counting *c = arg;
	uint64_t id;
	int alive;

	(void)dirfd;
	if (wal_name_parse(name, &id) == -1 || KIND(id) != c->kind)
		return 0;
	alive = holder_alive(c->disk, id, NULL);
	c->cnt += alive == 1;
	return alive == -1 ? -1 : 0;
}

int
holder_count(struct disk *disk, unsigned int kind, unsigned int *cnt)
{
	struct counting c = { .disk = disk, .kind = kind };
	int fd = disk->files.holders_fd;

	if (fd != -1 && for_each_dir_entry(fd, ".", count_alive, &c) == -1)
		return -1;
	*cnt = c.cnt;
	return 0;
}

static int
remove_fifo(void *arg, int dirfd, const char *name)
{
	uint64_t id;

	(void)arg;
	if (wal_name_parse(name, &id) == 0)
		(void)unlinkat(dirfd, name, 0);
	return 0;
}

int
holder_remove_all(const struct disk *disk)
{
	return for_each_dir_entry(disk->files.holders_fd, ".", remove_fifo,
	    NULL);
}
