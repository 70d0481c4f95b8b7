/*
 * holder_liveness: detect the death of a process that has taken messages.
 *
 * A holder is a FIFO in holders/.  Its read end is open in the consumer, and in
 * the commands that inherit it.  Once the last reader has ended, a non-blocking
 * open for writing fails with ENXIO, and a write end that is already open polls
 * POLLERR.  Names are random and never used again.
 *
 * A user may delete the FIFO.  So the consumer or command also inherits a
 * shared lock on byte 2^62 + id / 4 of the file `queue`, which is checked if
 * the FIFO is missing.  The first release takes no such lock, so its messages
 * then stay in flight.
 */

#include "holder_liveness.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "lib/base/random.h"
#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"
#include "lib/queue/ops.h"

#define MAKE_TRIES	5

/*
 * From the top, a holder's id has 16 bits of the boot's stamp, 32 random bits,
 * a mark of 14 bits, and 2 bits for the kind.  If the holder takes a lock, the
 * mark is a hash of the bits above it.  In the first release it was random.
 */
#define KIND(id)	((unsigned int)(id) & 3U)
#define MARK_MASK	UINT64_C(0xfffc)
#define RANDOM_MASK	UINT64_C(0x0000ffffffff0000)
#define BOOT_SHIFT	48

static uint64_t
get_boot_bits(const struct disk *disk)
{
	return disk->page.stamp >> BOOT_SHIFT << BOOT_SHIFT;
}

void
holder_fifo_name(uint64_t id, char name[24])
{
	snprintf(name, 24, "%016" PRIx64, id);
}

static uint64_t
compute_uses_lock_tag(uint64_t id)
{
	uint64_t high_bits = id >> 16;

	return hash64(&high_bits, sizeof(high_bits), 0) & MARK_MASK;
}

/* Return the offset of the byte that this holder locks in the file `queue`. */
static off_t
holder_lock_offset(uint64_t id)
{
	return (off_t)(UINT64_C(1) << 62 | id >> 2);
}

bool
holder_uses_lock(uint64_t id)
{
	return (id & MARK_MASK) == compute_uses_lock_tag(id);
}

/* A holder that takes no lock counts as alive until the next reboot. */
static int
is_alive_without_fifo(const struct disk *disk, uint64_t id)
{
	return holder_uses_lock(id) ?
	    settings_byte_is_locked(&disk->files, holder_lock_offset(id)) :
	    id >> BOOT_SHIFT << BOOT_SHIFT == get_boot_bits(disk);
}

/*
 * For a command, open the file `queue` again as *lock_fd, so that the command
 * inherits only its own lock.  Other holders lock through settings_fd.
 */
static int
take_holder_lock(struct disk *disk, uint64_t id, int *lock_fd)
{
	if (lock_fd == NULL)
		return settings_lock_byte(disk->files.settings_fd,
		    holder_lock_offset(id), true);
	*lock_fd = openat(disk->files.dirfd, "queue", O_RDONLY | FSDUR_INSIDE);
	return *lock_fd == -1 ? -1 :
	    settings_lock_byte(*lock_fd, holder_lock_offset(id), true);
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
    int *lock_fd)
{
	char name[24];
	int saved_errno;

	for (int i = 0; i < MAKE_TRIES; i++) {
		*id = (random64() & RANDOM_MASK) | get_boot_bits(disk);
		*id |= compute_uses_lock_tag(*id) | kind;
		holder_fifo_name(*id, name);
		*fd = share_create_fifo(disk->files.holders_fd, name,
		    disk->files.file_mode, disk->files.gid);
		/*
		 * ENOENT means that another process has deleted the new FIFO.
		 */
		if (*fd != -1 || (errno != EEXIST && errno != ENOENT))
			break;
	}
	if (*fd == -1)
		return explain_fifo_failure(disk);
	if (take_holder_lock(disk, *id, lock_fd) == 0)
		return 0;
	saved_errno = errno;
	holder_remove(disk, *id, *fd);
	*fd = -1;
	errno = saved_errno;
	return -1;
}

void
holder_remove(struct disk *disk, uint64_t id, int fd)
{
	char name[24];

	if (id == 0)
		return;
	holder_fifo_name(id, name);
	(void)unlinkat(disk->files.holders_fd, name, 0);
	if (KIND(id) == HOLDER_PRODUCER)
		(void)settings_lock_byte(disk->files.settings_fd,
		    holder_lock_offset(id), false);
	if (fd != -1)
		close(fd);
}

int
holder_alive(struct disk *disk, uint64_t id, int *fd)
{
	char name[24];
	int write_fd;

	if (fd != NULL)
		*fd = -1;
	holder_fifo_name(id, name);
	write_fd = openat(disk->files.holders_fd, name,
	    O_WRONLY | O_NONBLOCK | FSDUR_INSIDE);
	if (write_fd == -1) {
		if (errno == ENOENT)
			return is_alive_without_fifo(disk, id);
		if (errno == ENXIO)
			return 0;
		/* Without write access we cannot check, so assume it lives. */
		return errno == EACCES ? 1 : -1;
	}
	if (fd != NULL)
		*fd = write_fd;
	else
		close(write_fd);
	return 1;
}

bool
holder_is_for_commands(uint64_t id)
{
	return KIND(id) == HOLDER_RUN;
}

/*
 * Return the offset of the byte that only the consumer locks, not its commands.
 */
static off_t
consumer_lock_offset(uint64_t id)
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
	    .l_whence = SEEK_SET, .l_start = consumer_lock_offset(id),
	    .l_len = 1 };

	return fcntl(disk->files.settings_fd, F_SETLK, &lock);
}

int
holder_consumer_is_alive(const struct disk *disk, uint64_t id)
{
	return settings_byte_is_locked(&disk->files, consumer_lock_offset(id));
}

/* --- the directory ------------------------------------------------------- */

bool
holder_fifo_gone(const struct disk *disk, uint64_t id)
{
	char name[24];

	holder_fifo_name(id, name);
	return faccessat(disk->files.holders_fd, name, F_OK, 0) == -1 &&
	    errno == ENOENT;
}

int
holder_is_locked(const struct disk *disk, uint64_t id)
{
	return holder_uses_lock(id) ?
	    settings_byte_is_locked(&disk->files, holder_lock_offset(id)) : 0;
}

void
holder_notify_cancel(const struct disk *disk, uint64_t id)
{
	char name[24];
	int fd;

	holder_fifo_name(id, name);
	fd = openat(disk->files.holders_fd, name,
	    O_WRONLY | O_NONBLOCK | FSDUR_INSIDE);
	if (fd == -1)
		return;
	(void)!write(fd, "c", 1);
	close(fd);
}

struct holder_tally {
	struct disk *disk;
	unsigned int kind, cnt;
};

static int
count_if_alive(void *arg, int dirfd, const char *name)
{
	struct holder_tally *tally = arg;
	uint64_t id;
	int alive;

	(void)dirfd;
	if (wal_name_parse(name, &id) == -1 || KIND(id) != tally->kind)
		return 0;
	alive = holder_alive(tally->disk, id, NULL);
	tally->cnt += alive == 1;
	return alive == -1 ? -1 : 0;
}

int
holder_count_alive(struct disk *disk, unsigned int kind, unsigned int *cnt)
{
	struct holder_tally tally = { .disk = disk, .kind = kind };
	int fd = disk->files.holders_fd;

	if (fd != -1 &&
	    for_each_dir_entry(fd, ".", count_if_alive, &tally) == -1)
		return -1;
	*cnt = tally.cnt;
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
