/*
 * detect_reboot: detect a reboot, a copy or a restored backup of a queue.
 *
 * The control page is a cache that the kernel writes out at any time.  It is
 * exact as long as the machine runs and the file system stays mounted.  It is
 * stale after a reboot, after the disk was detached, after a backup was
 * restored, and in a copy of the queue.
 *
 * A running user of the queue proves that there was no reboot, whatever the
 * boot id says: containers may have their own ids, or none.  Each user holds a
 * lock on the file `queue`.  Old releases take no such lock, but their
 * consumers keep a FIFO open.  If the queue has no other user, the boot id
 * decides, and both logs must end where the page says.
 *
 * A failed system call decides nothing.  The functions here store its errno in
 * *errnum, and the whole check then fails.
 */

#include "detect_reboot.h"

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

#define BOOT_ID_SIZE	64

/* --- the boot ------------------------------------------------------------ */

/* Read the kernel's boot id.  The text is empty if it cannot be read. */
static void
read_boot_id(char id[BOOT_ID_SIZE])
{
	const char *test_id = fault_get_fake_boot_id();
	ssize_t len;
	int fd;

	memset(id, 0, BOOT_ID_SIZE);
	if (test_id != NULL) {
		(void)snprintf(id, BOOT_ID_SIZE, "%s", test_id);
		return;
	}
	fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
	len = fd == -1 ? 0 : read(fd, id, BOOT_ID_SIZE - 1);
	if (len <= 0)
		id[0] = '\0';
	if (fd != -1)
		close(fd);
}

/*
 * Hash the boot id with the identities of the directory and the control file.
 * The result is never 0, and must equal the one that older releases compute.
 */
static uint64_t
compute_boot_stamp(const struct disk *disk, const char *boot_id, int *errnum)
{
	uint64_t words[8] = { 0 }, hash;
	struct statx st;

	if (statx(disk->files.dirfd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME,
	    &st) == 0) {
		words[0] = makedev(st.stx_dev_major, st.stx_dev_minor);
		words[1] = st.stx_ino;
		words[2] = (uint64_t)st.stx_btime.tv_sec;
		words[3] = st.stx_btime.tv_nsec;
	} else {
		*errnum = errno;
	}
	if (statx(disk->page.fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME,
	    &st) == 0) {
		words[4] = st.stx_ino;
		words[5] = (uint64_t)st.stx_btime.tv_sec;
		words[6] = st.stx_btime.tv_nsec;
	} else {
		*errnum = errno;
	}
	hash = hash64(words, sizeof(words),
	    hash64(boot_id, strlen(boot_id), 0));
	return hash == 0 ? 1 : hash;
}

/* --- the boot record (struct witness) ------------------------------------ */

/*
 * Hash the creation times of log/ and journal/, which change when a backup is
 * restored.  Inode numbers would not do, because they can change on overlayfs.
 * Return 0 if the times are unknown.
 */
static uint64_t
hash_log_dir_times(const struct disk *disk, int *errnum)
{
	uint64_t words[4];
	struct statx st;
	size_t cnt = 0;

	for (int i = 0; i < 2; i++) {
		if (statx(i == 0 ? disk->files.log_fd : disk->files.journal_fd,
		    "", AT_EMPTY_PATH, STATX_BTIME, &st) == -1) {
			*errnum = errno;
			return 0;
		}
		if ((st.stx_mask & STATX_BTIME) == 0)
			return 0;
		words[cnt++] = (uint64_t)st.stx_btime.tv_sec;
		words[cnt++] = st.stx_btime.tv_nsec;
	}
	return hash64(words, sizeof(words), 0);
}

static struct witness
make_boot_record(const struct disk *disk, const char *boot_id, int *errnum)
{
	struct witness witness = { .stamp = disk->page.stamp,
	    .boot = *boot_id == '\0' ? 0 : hash64(boot_id, strlen(boot_id), 0),
	    .dirs = hash_log_dir_times(disk, errnum) };

	/*
	 * The wall clock is read first, so that a pause between the two reads
	 * cannot make boot_steady_wall_ns() run ahead.
	 */
	witness.wall_ns = (uint64_t)wall_now_ns();
	witness.up_ns = (uint64_t)boot_now_ns();
	return witness;
}

static uint64_t
checksum_boot_record(const struct witness *witness)
{
	return hash64(witness, offsetof(struct witness, sum), 0);
}

/* Return false if the page has no valid witness; old releases write none. */
static bool
read_boot_record(const struct disk *disk, struct witness *witness)
{
	memcpy(witness, disk->page.witness, sizeof(*witness));
	return witness->sum == checksum_boot_record(witness) &&
	    witness->stamp == word_get(&disk->page.ctl->stamp);
}

uint64_t
boot_steady_wall_ns(const struct disk *disk)
{
	struct witness witness;

	return disk->page.readonly || !read_boot_record(disk, &witness) ? 0 :
	    witness.wall_ns + (uint64_t)boot_now_ns() - witness.up_ns;
}

void
boot_write_record(struct disk *disk)
{
	struct witness witness;
	char id[BOOT_ID_SIZE];
	int errnum = 0;

	read_boot_id(id);
	witness = make_boot_record(disk, id, &errnum);
	witness.sum = checksum_boot_record(&witness);
	/* After an error no witness is written, as with an old release. */
	if (errnum == 0)
		memcpy(disk->page.witness, &witness, sizeof(witness));
}

/*
 * Compare the boot ids, or the clocks if an id is missing.  After a reboot, the
 * uptime is less than the time that has passed since the old witness.
 */
static bool
is_same_boot(const struct witness *then, const struct witness *now)
{
	if (then->boot != 0 && now->boot != 0)
		return then->boot == now->boot;
	return now->up_ns >= then->up_ns &&
	    (int64_t)now->up_ns >= (int64_t)(now->wall_ns - then->wall_ns);
}

/* --- other users of the queue -------------------------------------------- */

/* Return 1 if a process has this holder's FIFO open for reading, and else 0. */
static int
fifo_has_reader(void *errnum, int dirfd, const char *name)
{
	uint64_t id;
	int fd;

	if (wal_name_parse(name, &id) == -1)
		return 0;
	fd = openat(dirfd, name, O_WRONLY | O_NONBLOCK | FSDUR_INSIDE);
	if (fd != -1)
		close(fd);
	else if (errno != ENXIO && errno != ENOENT && errno != EACCES)
		*(int *)errnum = errno;
	return fd != -1;
}

static bool
has_other_users(const struct disk *disk, int *errnum)
{
	int found = settings_byte_is_locked(&disk->files, BYTE_QUEUE_OPEN);

	if (found == 0 && disk->files.holders_fd != -1)
		found = for_each_dir_entry(disk->files.holders_fd, ".",
		    fifo_has_reader, errnum);
	if (found == -1)
		*errnum = errno;
	return found == 1;
}

bool
boot_may_have_other_users(const struct disk *disk)
{
	int errnum = 0;

	return has_other_users(disk, &errnum) || errnum != 0;
}

/* --- checking the page --------------------------------------------------- */

static enum page_validity
check_page_against_logs(const struct disk *disk, bool has_new_dirs, int *errnum)
{
	enum wal_ending log_end = wal_compare_end_to_tail(&disk->log, errnum);
	enum wal_ending journal_end = wal_compare_end_to_tail(&disk->journal,
	    errnum);

	if (!has_new_dirs && log_end == WAL_END_RIGHT &&
	    journal_end == WAL_END_RIGHT)
		return PAGE_VALID;
	/* The logs may differ from the page while another process appends. */
	if (has_other_users(disk, errnum))
		return PAGE_VALID;
	if (has_new_dirs || journal_end == WAL_END_EARLY)
		return PAGE_OF_OTHER_FILES;
	if (log_end == WAL_END_LATE || journal_end == WAL_END_LATE)
		return PAGE_OLDER_THAN_LOGS;
	return PAGE_VALID;
}

static enum page_validity
decide_page_validity(struct disk *disk, int *errnum)
{
	struct page *page = &disk->page;
	bool is_initialized = word_get(&page->ctl->magic) == CONTROL_MAGIC;
	bool has_witness, same_boot;
	uint64_t stamp;
	struct witness then, now;
	char id[BOOT_ID_SIZE];

	read_boot_id(id);
	stamp = compute_boot_stamp(disk, id, errnum);
	now = make_boot_record(disk, id, errnum);
	has_witness = is_initialized && read_boot_record(disk, &then);
	if (is_initialized && now.boot != 0 &&
	    word_get(&page->ctl->stamp) == stamp)
		same_boot = true;
	else
		same_boot = (has_witness && is_same_boot(&then, &now)) ||
		    page->trusted || has_other_users(disk, errnum);
	if (!same_boot || !is_initialized) {
		page->stamp = stamp;
		return same_boot ? PAGE_RECREATED : PAGE_OF_OTHER_BOOT;
	}
	page->stamp = word_get(&page->ctl->stamp);
	if (!page_is_consistent(page))
		return PAGE_INCONSISTENT;
	return check_page_against_logs(disk,
	    has_witness && then.dirs != now.dirs, errnum);
}

enum page_validity
boot_check_page(struct disk *disk)
{
	int errnum = 0;
	enum page_validity validity = decide_page_validity(disk, &errnum);

	if (errnum == 0)
		return validity;
	errno = errnum;
	return PAGE_CHECK_FAILED;
}
