/*
 * holder_processes: find the processes that hold a message.
 *
 * A claim lasts as long as some process has the read end of its FIFO open.
 * Waiting consumers open the write end, and do not count.  One scan of /proc
 * finds the readers of all FIFOs, and serves many messages.
 */

#include "qctl.h"

#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* /proc is scanned again only if the last scan is older than this. */
#define SCAN_NS		NUM_NS_PER_S

/* A process that has a FIFO open for reading. */
struct fifo_reader {
	ino_t ino;
	struct holder who;
};

static struct {
	struct buf readers;		/* An array of struct fifo_reader. */
	/* The number of processes whose descriptors we may not inspect. */
	size_t unseen;
	struct mono at;
	bool done;
} scan;

/*
 * Call this after a failed access to /proc.  A process may have ended, or
 * belong to another user.  Any other error is fatal, since it could hide a
 * holder.
 */
static void
exit_if_unexpected_errno(void)
{
	if (errno != ENOENT && errno != ESRCH && errno != EACCES &&
	    errno != EPERM)
		err(EX_OSERR, "/proc");
}

/* Is the process's descriptor of this name the read end of a FIFO on dev? */
static bool
is_fifo_read_end(int process_fd, int fd_dir, const char *name, dev_t dev,
    ino_t *ino)
{
	char path[NAME_MAX + 16], text[256], *flags;
	struct stat st;
	ssize_t len;
	int fd;

	if (fstatat(fd_dir, name, &st, 0) == -1 || !S_ISFIFO(st.st_mode) ||
	    st.st_dev != dev)
		return false;
	*ino = st.st_ino;
	snprintf(path, sizeof(path), "fdinfo/%s", name);
	if ((fd = openat(process_fd, path, O_RDONLY | O_CLOEXEC)) == -1) {
		exit_if_unexpected_errno();
		return false;
	}
	len = read(fd, text, sizeof(text) - 1);
	close(fd);
	if (len <= 0)
		return false;
	text[len] = '\0';
	return (flags = strstr(text, "flags:")) != NULL &&
	    (strtol(flags + 6, NULL, 8) & O_ACCMODE) == O_RDONLY;
}

static void
read_process_name(int process_fd, struct holder *holder)
{
	ssize_t len = -1;
	int fd;

	if ((fd = openat(process_fd, "comm", O_RDONLY | O_CLOEXEC)) == -1) {
		exit_if_unexpected_errno();
	} else {
		len = read(fd, holder->name, sizeof(holder->name) - 1);
		close(fd);
	}
	holder->name[len > 0 ? len : 0] = '\0';
	holder->name[strcspn(holder->name, "\n")] = '\0';
	for (char *p = holder->name; *p != '\0'; p++)
		if ((unsigned char)*p < 0x20 || *p == 0x7f)
			*p = '?';
}

/* Add the FIFOs that a process reads.  Return false if permission is denied. */
static bool
collect_fifos_of_process(int process_fd, pid_t pid, dev_t dev)
{
	struct fifo_reader reader = { .who = { .pid = pid } };
	struct dirent *entry;
	bool is_permitted;
	DIR *dir;
	int fd;

	fd = openat(process_fd, "fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd == -1) {
		exit_if_unexpected_errno();
		return errno != EACCES;
	}
	if ((dir = fdopendir(fd)) == NULL) {
		if (errno != ENOENT && errno != ESRCH)
			err(EX_OSERR, "/proc");
		close(fd);		/* The process has just ended. */
		return true;
	}
	while (errno = 0, (entry = readdir(dir)) != NULL) {
		if (entry->d_name[0] == '.' || !is_fifo_read_end(process_fd, fd,
		    entry->d_name, dev, &reader.ino))
			continue;
		if (reader.who.name[0] == '\0')
			read_process_name(process_fd, &reader.who);
		if (buf_put(&scan.readers, &reader, sizeof(reader)) == -1)
			err(EX_OSERR, NULL);
	}
	if (errno != 0)
		exit_if_unexpected_errno();
	is_permitted = errno != EACCES && errno != EPERM;
	closedir(dir);
	return is_permitted;
}

static void
scan_all_processes(dev_t dev)
{
	struct dirent *entry;
	uint64_t pid;
	DIR *dir;
	int process_fd;

	scan.readers.len = scan.unseen = 0;
	scan.at = mono_now();
	scan.done = true;
	if ((dir = opendir("/proc")) == NULL)
		err(EX_OSERR, "/proc");
	while (errno = 0, (entry = readdir(dir)) != NULL) {
		if (num_u64(entry->d_name, 1, INT_MAX, &pid) == -1)
			continue;
		process_fd = openat(dirfd(dir), entry->d_name,
		    O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		if (process_fd == -1) {
			exit_if_unexpected_errno();
			continue;
		}
		scan.unseen += !collect_fifos_of_process(process_fd, (pid_t)pid,
		    dev);
		close(process_fd);
	}
	if (errno != 0)
		err(EX_OSERR, "/proc");
	closedir(dir);
}

/* Copy the processes that read this FIFO from the last scan, each only once. */
static void
list_readers_of_fifo(struct hold_info *held, ino_t ino)
{
	struct fifo_reader reader;

	held->cnt = 0;
	for (size_t at = 0; at < scan.readers.len && held->cnt < HOLDERS_MAX;
	    at += sizeof(reader)) {
		memcpy(&reader, scan.readers.data + at, sizeof(reader));
		if (reader.ino == ino && (held->cnt == 0 ||
		    held->who[held->cnt - 1].pid != reader.who.pid))
			held->who[held->cnt++] = reader.who;
	}
	held->unseen = scan.unseen;
}

static void
find_holders(struct hold_info *held, const char *path)
{
	char fifo[PATH_MAX];
	struct statx st;
	dev_t dev;

	errno = ENAMETOOLONG;
	if (snprintf(fifo, sizeof(fifo), "%s/%s", path,
	    held->hold.holder) >= (int)sizeof(fifo) ||
	    statx(AT_FDCWD, fifo, 0, STATX_INO | STATX_MTIME, &st) == -1) {
		if (errno == ENOENT)
			return;		/* The claim has just ended. */
		exit_with_queue_error(path, "cannot list its consumers");
	}
	dev = makedev(st.stx_dev_major, st.stx_dev_minor);
	held->since_ns = st.stx_mtime.tv_sec * NUM_NS_PER_S +
	    st.stx_mtime.tv_nsec;
	if (!scan.done)
		scan_all_processes(dev);
	list_readers_of_fifo(held, st.stx_ino);
	if (held->cnt == 0 && mono_now().ns - scan.at.ns > SCAN_NS) {
		scan_all_processes(dev);
		list_readers_of_fifo(held, st.stx_ino);
	}
}

bool
find_hold_info(struct queue *q, const char *path, uint32_t group, uint64_t seq,
    struct hold_info *held)
{
	int rc;

	*held = (struct hold_info){ .cnt = 0 };
	if ((rc = queue_get_hold_info(q, group, seq, &held->hold)) == -1)
		exit_with_queue_error(path, NULL);
	if (rc == 1 && held->hold.holder[0] != '\0')
		find_holders(held, path);
	return rc == 1;
}

void
add_hold_to_json(struct json_writer *json, const struct hold_info *held)
{
	if (held->hold.lease_left_ns >= 0)
		json_add_int(json, "lease_left_ms",
		    held->hold.lease_left_ns / NUM_NS_PER_MS);
	json_open_array(json, "holders");
	for (size_t i = 0; i < held->cnt; i++) {
		const struct holder *holder = &held->who[i];

		json_open_object(json, NULL);
		json_add_int(json, "pid", holder->pid);
		json_add_bytes(json, "name", holder->name,
		    strlen(holder->name));
		json_close_object(json);
	}
	json_close_array(json);
	if (held->since_ns != 0)
		msgjson_add_time(json, "held_since", held->since_ns);
	if (held->unseen > 0 && held->hold.holder[0] != '\0')
		json_add_uint(json, "unseen_processes", held->unseen);
	json_add_bool(json, "fenced", held->hold.fenced);
}
