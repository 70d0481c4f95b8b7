/*
 * boot: what is the control page worth?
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

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/crc.h"
#include "lib/fault.h"
#include "lib/fsdur.h"
#include "inside.h"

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
stamp_of(const struct queue *q, const char *id, int *why)
{
	uint64_t words[8] = { 0 }, h;
	struct statx st;

	if (statx(q->dirfd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME,
	    &st) == 0) {
		words[0] = makedev(st.stx_dev_major, st.stx_dev_minor);
		words[1] = st.stx_ino;
		words[2] = (uint64_t)st.stx_btime.tv_sec;
		words[3] = st.stx_btime.tv_nsec;
	} else {
		*why = errno;
	}
	if (statx(q->control_fd, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME,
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
dirs_of(const struct queue *q, int *why)
{
	uint64_t words[4];
	struct statx st;
	size_t n = 0;

	for (int i = 0; i < 2; i++) {
		if (statx(i == 0 ? q->log_fd : q->journal_fd, "",
		    AT_EMPTY_PATH, STATX_BTIME, &st) == -1) {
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
witness_now(const struct queue *q, const char *id, int *why)
{
	struct witness w = { .stamp = q->stamp, .boot = *id == '\0' ? 0 :
	    hash64(id, strlen(id), 0), .dirs = dirs_of(q, why) };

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

/* What was said of this stamp: by whoever set it, unless he is of a released
 * version, which knows of no witness. */
static bool
witness_read(const struct queue *q, struct witness *w)
{
	memcpy(w, q->witness, sizeof(*w));
	return w->sum == witness_sum(w) &&
	    w->stamp == word_get(&q->ctl->stamp);
}

uint64_t
boot_wall_ns(const struct queue *q)
{
	struct witness w;

	return q->ctl_readonly || !witness_read(q, &w) ? 0 :
	    w.wall_ns + (uint64_t)boot_now_ns() - w.up_ns;
}

void
boot_testify(struct queue *q)
{
	struct witness w;
	char id[64];
	int why = 0;

	boot_id(id);
	w = witness_now(q, id, &why);
	w.sum = witness_sum(&w);
	if (why == 0)		/* else there is none, as after a release */
		memcpy(q->witness, &w, sizeof(w));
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

static int
lock_text(int fd, int cmd, short type, off_t at)
{
	struct flock fl = { .l_type = type, .l_whence = SEEK_SET,
		.l_start = at, .l_len = 1 };

	return fcntl(fd, cmd, &fl) == -1 ? -1 : fl.l_type != F_UNLCK;
}

int
text_locked(const struct queue *q, off_t at)
{
	return lock_text(q->text_fd, F_OFD_GETLK, F_WRLCK, at);
}

int
text_lock(int fd, off_t at, bool on)
{
	return lock_text(fd, F_OFD_SETLK, on ? F_RDLCK : F_UNLCK, at) == -1 ?
	    -1 : 0;
}

static bool
others(const struct queue *q, int *why)
{
	int fd;
	DIR *dir;
	struct dirent *e;
	uint64_t id;
	int locked = text_locked(q, TEXT_OPEN);
	bool found = locked == 1;

	if (found)
		return true;
	if (locked == -1) {
		*why = errno;
		return false;
	}
	if (q->holders_fd == -1)	/* not there, and not ours to make */
		return false;
	fd = openat(q->holders_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if ((dir = fd == -1 ? NULL : fdopendir(fd)) == NULL) {
		*why = errno;
		if (fd != -1)
			close(fd);
		return false;
	}
	while (!found && (errno = 0, e = readdir(dir)) != NULL) {
		if (wal_name_parse(e->d_name, &id) == -1)
			continue;
		fd = openat(q->holders_fd, e->d_name, O_WRONLY | O_NONBLOCK |
		    FSDUR_INSIDE);
		found = fd != -1;
		if (found)
			close(fd);
		else if (errno != ENXIO && errno != ENOENT && errno != EACCES)
			*why = errno;
	}
	if (!found && e == NULL && errno != 0)
		*why = errno;
	closedir(dir);
	return found;
}

bool
boot_others(const struct queue *q)
{
	int why = 0;

	return others(q, &why) || why != 0;
}

/* --- the verdict --------------------------------------------------------- */

static enum worth
judge(struct queue *q, int *why)
{
	bool known = word_get(&q->ctl->magic) == CONTROL_MAGIC, told, same;
	uint64_t stamp;
	struct witness then, now;
	enum wal_ending log, journal;
	char id[64];

	boot_id(id);
	stamp = stamp_of(q, id, why);
	now = witness_now(q, id, why);
	told = known && witness_read(q, &then);
	if (known && now.boot != 0 && word_get(&q->ctl->stamp) == stamp)
		same = true;
	else
		same = (told && same_boot(&then, &now)) || q->settled ||
		    others(q, why);
	if (!same || !known) {
		q->stamp = stamp;
		return same ? WORTH_NOTHING : WORTH_BOOT;
	}
	q->stamp = word_get(&q->ctl->stamp);
	if (!control_whole(q))
		return WORTH_LOGS;
	log = wal_check_end(&q->log, why);
	journal = wal_check_end(&q->journal, why);
	if (((told && then.dirs != now.dirs) || log != WAL_END_RIGHT ||
	    journal != WAL_END_RIGHT) && !others(q, why)) {
		if ((told && then.dirs != now.dirs) || journal == WAL_END_EARLY)
			return WORTH_OTHER;
		if (log == WAL_END_LATE || journal == WAL_END_LATE)
			return WORTH_OLD;
	}
	return WORTH_ALL;
}

enum worth
boot_judge(struct queue *q)
{
	int why = 0;
	enum worth worth = judge(q, &why);

	if (why == 0)
		return worth;
	errno = why;
	return WORTH_FAILED;
}
