/*
 * boot_check: what is the control page worth?
 *
 * It is a cache in memory that the kernel writes out when it likes.  As long as
 * the machine runs and the file system stays mounted it is exact.  After a boot
 * it is old; so it is when a disk was away, when a backup was put back, and in
 * a copy.
 *
 * Programs at work prove that the boot is the same, whatever its id says:
 * containers may have ids of their own, or none.  They are known by a lock that
 * each has on the file `queue` while it has the queue open, and released
 * versions by a holder's FIFO that somebody reads.  When nobody is there the
 * boot id decides, and the ends of both logs must be where the page says.
 *
 * A call that fails decides nothing: its errno is kept in *why, and goes up.
 */

#include "boot_check.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "lib/os/durable_file.h"
#include "lib/testhook/fault_injection.h"

/* --- the boot ------------------------------------------------------------ */

/* The boot's id as text; "" if it cannot be read. */
static void
boot_id(char id[64])
{
	const char *set = fault_boot_id();
	ssize_t n;
	int fd;

	memset(id, 0, 64);
	if (set != NULL) {
		(void)snprintf(id, 64, "%s", set);
		return;
	}
	fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
	n = fd == -1 ? 0 : read(fd, id, 63);
	if (n <= 0)
		id[0] = '\0';
	if (fd != -1)
		close(fd);
}

/*
 * A number for this boot and these files, never 0; released versions compute
 * the same one.
 */
static uint64_t
stamp_of(const struct disk *disk, const char *id, int *why)
{
	uint64_t words[8] = { 0 }, h;
	struct statx st;

	if (statx(disk->files.dirfd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME,
	    &st) == 0) {
		words[0] = makedev(st.stx_dev_major, st.stx_dev_minor);
		words[1] = st.stx_ino;
		words[2] = (uint64_t)st.stx_btime.tv_sec;
		words[3] = st.stx_btime.tv_nsec;
	} else {
		*why = errno;
	}
	if (statx(disk->page.fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME,
	    &st) == 0) {
		words[4] = st.stx_ino;
		words[5] = (uint64_t)st.stx_btime.tv_sec;
		words[6] = st.stx_btime.tv_nsec;
	} else {
		*why = errno;
	}
	h = hash64(words, sizeof(words), hash64(id, strlen(id), 0));
	return h == 0 ? 1 : h;
}

/* --- the witness --------------------------------------------------------- */

/*
 * When the directories of both logs were made: a backup that is put back brings
 * new ones.  Their inode numbers may change on overlayfs.  0: nobody knows.
 */
static uint64_t
dirs_of(const struct disk *disk, int *why)
{
	uint64_t words[4];
	struct statx st;
	size_t n = 0;

	for (int i = 0; i < 2; i++) {
		if (statx(i == 0 ? disk->files.log_fd : disk->files.journal_fd,
		    "", AT_EMPTY_PATH, STATX_BTIME, &st) == -1) {
			*why = errno;
			return 0;
		}
		if ((st.stx_mask & STATX_BTIME) == 0)
			return 0;
		words[n++] = (uint64_t)st.stx_btime.tv_sec;
		words[n++] = st.stx_btime.tv_nsec;
	}
	return hash64(words, sizeof(words), 0);
}

static struct witness
witness_now(const struct disk *disk, const char *id, int *why)
{
	struct witness w = { .stamp = disk->page.stamp, .boot = *id == '\0' ?
	    0 : hash64(id, strlen(id), 0), .dirs = dirs_of(disk, why) };

	/* In this order, a pause between them cannot put boot_wall_ns() ahead. */
	w.wall_ns = (uint64_t)wall_now_ns();
	w.up_ns = (uint64_t)boot_now_ns();
	return w;
}

static uint64_t
witness_sum(const struct witness *w)
{
	return hash64(w, offsetof(struct witness, sum), 0);
}

/* False if this stamp has no witness: old versions write none. */
static bool
witness_read(const struct disk *disk, struct witness *w)
{
	memcpy(w, disk->page.witness, sizeof(*w));
	return w->sum == witness_sum(w) &&
	    w->stamp == word_get(&disk->page.ctl->stamp);
}

uint64_t
boot_wall_ns(const struct disk *disk)
{
	struct witness w;

	return disk->page.readonly || !witness_read(disk, &w) ? 0 :
	    w.wall_ns + (uint64_t)boot_now_ns() - w.up_ns;
}

void
boot_write_witness(struct disk *disk)
{
	struct witness w;
	char id[64];
	int why = 0;

	boot_id(id);
	w = witness_now(disk, id, &why);
	w.sum = witness_sum(&w);
	if (why == 0)		/* else there is none, as after a release */
		memcpy(disk->page.witness, &w, sizeof(w));
}

/*
 * Without a boot id the clocks tell: a machine that was booted since has not
 * been up for as long as that was ago.
 */
static bool
same_boot(const struct witness *then, const struct witness *now)
{
	if (then->boot != 0 && now->boot != 0)
		return then->boot == now->boot;
	return now->up_ns >= then->up_ns &&
	    (int64_t)now->up_ns >= (int64_t)(now->wall_ns - then->wall_ns);
}

/* --- who is there -------------------------------------------------------- */

/* 1: a process reads this FIFO.  An unexpected errno goes to *why. */
static int
has_reader(void *why, int dirfd, const char *name)
{
	uint64_t id;
	int fd;

	if (wal_name_parse(name, &id) == -1)
		return 0;
	fd = openat(dirfd, name, O_WRONLY | O_NONBLOCK | FSDUR_INSIDE);
	if (fd != -1)
		close(fd);
	else if (errno != ENXIO && errno != ENOENT && errno != EACCES)
		*(int *)why = errno;
	return fd != -1;
}

static bool
others(const struct disk *disk, int *why)
{
	int found = settings_byte_is_locked(&disk->files, BYTE_QUEUE_OPEN);

	if (found == 0 && disk->files.holders_fd != -1)
		found = for_each_dir_entry(disk->files.holders_fd, ".",
		    has_reader, why);
	if (found == -1)
		*why = errno;
	return found == 1;
}

bool
boot_may_have_other_users(const struct disk *disk)
{
	int why = 0;

	return others(disk, &why) || why != 0;
}

/* --- the verdict --------------------------------------------------------- */

static enum page_validity
judge(struct disk *disk, int *why)
{
	struct page *page = &disk->page;
	bool known = word_get(&page->ctl->magic) == CONTROL_MAGIC, told, same;
	uint64_t stamp;
	struct witness then, now;
	enum wal_ending log, journal;
	char id[64];

	boot_id(id);
	stamp = stamp_of(disk, id, why);
	now = witness_now(disk, id, why);
	told = known && witness_read(disk, &then);
	if (known && now.boot != 0 && word_get(&page->ctl->stamp) == stamp)
		same = true;
	else
		same = (told && same_boot(&then, &now)) || page->trusted ||
		    others(disk, why);
	if (!same || !known) {
		page->stamp = stamp;
		return same ? PAGE_RECREATED : PAGE_OF_OTHER_BOOT;
	}
	page->stamp = word_get(&page->ctl->stamp);
	if (!page_is_consistent(page))
		return PAGE_INCONSISTENT;
	log = wal_check_end(&disk->log, why);
	journal = wal_check_end(&disk->journal, why);
	if (((told && then.dirs != now.dirs) || log != WAL_END_RIGHT ||
	    journal != WAL_END_RIGHT) && !others(disk, why)) {
		if ((told && then.dirs != now.dirs) || journal == WAL_END_EARLY)
			return PAGE_OF_OTHER_FILES;
		if (log == WAL_END_LATE || journal == WAL_END_LATE)
			return PAGE_OLDER_THAN_LOGS;
	}
	return PAGE_VALID;
}

enum page_validity
boot_check_page(struct disk *disk)
{
	int why = 0;
	enum page_validity worth = judge(disk, &why);

	if (why == 0)
		return worth;
	errno = why;
	return PAGE_CHECK_FAILED;
}
