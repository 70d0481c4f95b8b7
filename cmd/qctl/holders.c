/*
 * holders: which processes hold a message.
 *
 * A claim lives as long as some process has the read end of its FIFO open;
 * waiting consumers have the other end, to be told when the last one is gone.
 * proc(5) knows which process has what.  It is read as a whole, once for many
 * messages.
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

#define SCAN_NS		NUM_NS_PER_S	/* what is younger is not read again */

struct end {				/* a FIFO's, open for reading */
	ino_t ino;
	struct holder who;
};

static struct {
	struct buf ends;		/* struct end */
	size_t unseen;			/* processes that we may not look into */
	struct mono at;
	bool done;
} scan;

/*
 * Opening or listing a part of /proc failed.  A process may have ended, or not
 * be ours to look into; anything else must not look like that.
 */
static void
check_open(void)
{
	if (errno != ENOENT && errno != ESRCH && errno != EACCES &&
	    errno != EPERM)
		err(EX_OSERR, "/proc");
}

/* Is descriptor NAME of the process the read end of a FIFO on dev? */
static bool
reads(int proc, int fds, const char *name, dev_t dev, ino_t *ino)
{
	char path[NAME_MAX + 16], text[256], *flags;
	struct stat st;
	ssize_t n;
	int fd;

	if (fstatat(fds, name, &st, 0) == -1 || !S_ISFIFO(st.st_mode) ||
	    st.st_dev != dev)
		return false;
	*ino = st.st_ino;
	snprintf(path, sizeof(path), "fdinfo/%s", name);
	if ((fd = openat(proc, path, O_RDONLY | O_CLOEXEC)) == -1) {
		check_open();
		return false;
	}
	n = read(fd, text, sizeof(text) - 1);
	close(fd);
	if (n <= 0)
		return false;
	text[n] = '\0';
	return (flags = strstr(text, "flags:")) != NULL &&
	    (strtol(flags + 6, NULL, 8) & O_ACCMODE) == O_RDONLY;
}

static void
name_of(int proc, struct holder *h)
{
	ssize_t n = -1;
	int fd;

	if ((fd = openat(proc, "comm", O_RDONLY | O_CLOEXEC)) == -1) {
		check_open();
	} else {
		n = read(fd, h->name, sizeof(h->name) - 1);
		close(fd);
	}
	h->name[n > 0 ? n : 0] = '\0';
	h->name[strcspn(h->name, "\n")] = '\0';
	for (char *p = h->name; *p != '\0'; p++)
		if ((unsigned char)*p < 0x20 || *p == 0x7f)
			*p = '?';
}

/* Add the FIFOs of a process to the list; false: not for us to know. */
static bool
look_into(int proc, pid_t pid, dev_t dev)
{
	struct end end = { .who = { .pid = pid } };
	struct dirent *e;
	bool seen;
	DIR *dir;
	int fd;

	fd = openat(proc, "fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd == -1) {
		check_open();
		return errno != EACCES;
	}
	if ((dir = fdopendir(fd)) == NULL) {
		if (errno != ENOENT && errno != ESRCH)
			err(EX_OSERR, "/proc");
		close(fd);		/* the process has just ended */
		return true;
	}
	while (errno = 0, (e = readdir(dir)) != NULL) {
		if (e->d_name[0] == '.' ||
		    !reads(proc, fd, e->d_name, dev, &end.ino))
			continue;
		if (end.who.name[0] == '\0')
			name_of(proc, &end.who);
		if (buf_put(&scan.ends, &end, sizeof(end)) == -1)
			err(EX_OSERR, NULL);
	}
	if (errno != 0)
		check_open();
	seen = errno != EACCES && errno != EPERM;
	closedir(dir);
	return seen;
}

static void
scan_all(dev_t dev)
{
	struct dirent *e;
	uint64_t pid;
	DIR *dir;
	int proc;

	scan.ends.len = scan.unseen = 0;
	scan.at = mono_now();
	scan.done = true;
	if ((dir = opendir("/proc")) == NULL)
		err(EX_OSERR, "/proc");
	while (errno = 0, (e = readdir(dir)) != NULL) {
		if (num_u64(e->d_name, 1, INT_MAX, &pid) == -1)
			continue;
		proc = openat(dirfd(dir), e->d_name,
		    O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		if (proc == -1) {
			check_open();
			continue;
		}
		scan.unseen += !look_into(proc, (pid_t)pid, dev);
		close(proc);
	}
	if (errno != 0)
		err(EX_OSERR, "/proc");
	closedir(dir);
}

/* Those that have this FIFO, each once. */
static void
pick(struct held *h, ino_t ino)
{
	struct end end;

	h->cnt = 0;
	for (size_t at = 0; at < scan.ends.len && h->cnt < HOLDERS_MAX;
	    at += sizeof(end)) {
		memcpy(&end, scan.ends.data + at, sizeof(end));
		if (end.ino == ino && (h->cnt == 0 ||
		    h->who[h->cnt - 1].pid != end.who.pid))
			h->who[h->cnt++] = end.who;
	}
	h->unseen = scan.unseen;
}

static void
find_holders(struct held *h, const char *path)
{
	char fifo[PATH_MAX];
	struct statx st;
	dev_t dev;

	errno = ENAMETOOLONG;
	if (snprintf(fifo, sizeof(fifo), "%s/%s", path, h->hold.holder) >=
	    (int)sizeof(fifo) || statx(AT_FDCWD, fifo, 0, STATX_INO |
	    STATX_MTIME, &st) == -1) {
		if (errno == ENOENT)
			return;		/* the last one has gone just now */
		die(path, "cannot list its consumers");
	}
	dev = makedev(st.stx_dev_major, st.stx_dev_minor);
	h->since_ns = st.stx_mtime.tv_sec * NUM_NS_PER_S +
	    st.stx_mtime.tv_nsec;
	if (!scan.done)
		scan_all(dev);
	pick(h, st.stx_ino);
	if (h->cnt == 0 && mono_now().ns - scan.at.ns > SCAN_NS) {
		scan_all(dev);
		pick(h, st.stx_ino);
	}
}

bool
held_look(struct queue *q, const char *path, uint32_t group, uint64_t seq,
    struct held *h)
{
	int rc;

	*h = (struct held){ .cnt = 0 };
	if ((rc = queue_hold(q, group, seq, &h->hold)) == -1)
		die(path, NULL);
	if (rc == 1 && h->hold.holder[0] != '\0')
		find_holders(h, path);
	return rc == 1;
}

void
held_json(struct json_writer *j, const struct held *h)
{
	if (h->hold.lease_left_ns >= 0)
		json_add_int(j, "lease_left_ms",
		    h->hold.lease_left_ns / NUM_NS_PER_MS);
	json_open_array(j, "holders");
	for (size_t i = 0; i < h->cnt; i++) {
		const struct holder *holder = &h->who[i];

		json_open_object(j, NULL);
		json_add_int(j, "pid", holder->pid);
		json_add_bytes(j, "name", holder->name, strlen(holder->name));
		json_close_object(j);
	}
	json_close_array(j);
	if (h->since_ns != 0)
		msgjson_add_time(j, "held_since", h->since_ns);
	if (h->unseen > 0 && h->hold.holder[0] != '\0')
		json_add_uint(j, "unseen_processes", h->unseen);
	json_add_bool(j, "fenced", h->hold.fenced);
}
