/*
 * qpush_presence: publish the state of qpush through locks and mode bits of its
 * pipe.
 *
 * The offsets of the pipe are divided into regions: two fixed ones, and three
 * for each queue.  A qpush locks the byte of its process id in a region, so
 * that several of them can write to one pipe.
 */

#include "qpush_presence.h"

#include <sys/stat.h>
#include <sys/vfs.h>

#include <linux/magic.h>

#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/crc.h"

#define REGION_LEN	(INT64_C(1) << 22)	/* Linux has no larger pids. */
#define QUEUE_REGIONS	(PRESENCE_STILL_FULL - PRESENCE_PUSHING + 1)
#define NO_REGION	(-1)

enum { REGION_UNRELATED, REGION_OPENING, REGION_FIRST_QUEUE };

/*
 * We clear the pipe's sticky bit only if we set it, because another qpush that
 * set it may have failed.
 */
static bool has_set_mark;

/*
 * Get the mode of an anonymous pipe.  Return false for anything else: a named
 * FIFO is the user's file, whose mode we must not change.
 */
static bool
read_pipe_mode(int fd, mode_t *mode)
{
	struct statfs fs;
	struct stat st;

	if (fstat(fd, &st) == -1 || !S_ISFIFO(st.st_mode) ||
	    fstatfs(fd, &fs) == -1 || fs.f_type != PIPEFS_MAGIC)
		return false;
	*mode = st.st_mode & ALLPERMS;
	return true;
}

static void
mark_pipe_unfinished(void)
{
	mode_t mode;

	if (read_pipe_mode(STDOUT_FILENO, &mode) && (mode & S_ISVTX) == 0)
		has_set_mark = fchmod(STDOUT_FILENO,
		    mode | S_ISVTX | S_IXUSR) == 0;
}

void
presence_publish_exit(bool succeeded)
{
	mode_t mode;

	if (!succeeded)
		mark_pipe_unfinished();
	else if (has_set_mark && read_pipe_mode(STDOUT_FILENO, &mode))
		(void)fchmod(STDOUT_FILENO, mode & ~S_ISVTX);
}

/*
 * Return the region that stands for a state and a queue.  The queue's id is
 * used, because a queue can have many names.
 */
static int64_t
region_for_state(enum presence state, const struct queue *queue)
{
	const char *id;
	int64_t hash;

	if (state == PRESENCE_OPENING)
		return REGION_OPENING;
	if (state == PRESENCE_UNRELATED)
		return REGION_UNRELATED;
	id = queue_id(queue);
	hash = crc32c(id, strlen(id));
	return REGION_FIRST_QUEUE + QUEUE_REGIONS * hash +
	    (state - PRESENCE_PUSHING);
}

static void
set_lock(int64_t region, short type)
{
	struct flock lock = { .l_type = type, .l_whence = SEEK_SET,
	    .l_start = region * REGION_LEN + getpid(), .l_len = 1 };

	(void)fcntl(STDOUT_FILENO, F_SETLK, &lock);
}

void
presence_publish_state(enum presence state, const struct queue *queue)
{
	static int64_t shown = NO_REGION;
	struct stat st;
	int64_t region;

	if (fstat(STDOUT_FILENO, &st) == -1 || !S_ISFIFO(st.st_mode))
		return;
	/* The new lock comes first, so that qpush is never invisible. */
	region = region_for_state(state, queue);
	set_lock(region, F_WRLCK);
	if (shown == NO_REGION)
		mark_pipe_unfinished();
	else if (shown != region)
		set_lock(shown, F_UNLCK);
	shown = region;
}

/*
 * Search count regions for a lock, or all regions if count is 0.  Return a
 * locked region, or NO_REGION.
 */
static int64_t
find_locked_region(int64_t first, int64_t count)
{
	struct flock lock = { .l_type = F_RDLCK, .l_whence = SEEK_SET,
	    .l_start = first * REGION_LEN, .l_len = count * REGION_LEN };

	if (fcntl(STDIN_FILENO, F_GETLK, &lock) == -1 || lock.l_type == F_UNLCK)
		return NO_REGION;
	return lock.l_start / REGION_LEN;
}

enum presence
presence_read_state(const struct queue *queue)
{
	int64_t region = find_locked_region(REGION_OPENING, 1);

	/*
	 * If the pipe has several writers, prefer one that may push to this
	 * queue.
	 */
	if (region == NO_REGION && queue != NULL)
		region =
		    find_locked_region(region_for_state(PRESENCE_PUSHING,
		    queue), QUEUE_REGIONS);
	if (region == NO_REGION)
		region = find_locked_region(0, 0);

	if (region == NO_REGION)
		return PRESENCE_NONE;
	if (region == REGION_OPENING)
		return PRESENCE_OPENING;
	if (queue == NULL)
		return PRESENCE_UNRELATED;
	region -= region_for_state(PRESENCE_PUSHING, queue);
	if (region >= 0 && region < QUEUE_REGIONS)
		return (enum presence)(PRESENCE_PUSHING + region);
	return PRESENCE_UNRELATED;
}

static bool
is_marked_unfinished(void)
{
	mode_t mode;

	return read_pipe_mode(STDIN_FILENO, &mode) && (mode & S_ISVTX) != 0;
}

/*
 * The sticky bit without a lock means that qpush has failed.  The bit is read
 * twice, because a qpush may begin or end between the tests.
 */
bool
presence_has_failed(void)
{
	return is_marked_unfinished() &&
	    presence_read_state(NULL) == PRESENCE_NONE &&
	    is_marked_unfinished();
}

bool
presence_has_begun(void)
{
	mode_t mode;

	return read_pipe_mode(STDIN_FILENO, &mode) && (mode & S_IXUSR) != 0;
}

bool
presence_await_hangup(int wait_ms)
{
	struct pollfd input = { .fd = STDIN_FILENO };

	return poll(&input, 1, wait_ms) == 1;
}
