/*
 * statefile: the state in files of its own, state-INDEX in the log's directory.
 * Files older than the last two snapshots are deleted, as libraft does.
 */

#include <sys/mman.h>
#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/os/durable_file.h"

#define NAME_LEN	32

static void
name_of(uint64_t index, char name[NAME_LEN])
{
	(void)snprintf(name, NAME_LEN, "state-%" PRIu64, index);
}

int
state_open(const struct disk *d, uint64_t index)
{
	char path[sizeof(d->log_dir) + NAME_LEN], name[NAME_LEN];

	name_of(index, name);
	(void)snprintf(path, sizeof(path), "%s/%s", d->log_dir, name);
	return open(path, O_RDONLY | O_CLOEXEC);
}

int
state_new(const struct disk *d)
{
	if (fsdur_fault_point("tmpfile") == -1)
		return -1;
	return open(d->log_dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
}

/* Give a file without a name its name, for good. */
int
state_publish(const struct disk *d, int fd, uint64_t index)
{
	char name[NAME_LEN], self[32];
	int dir, rc = -1;

	if (fsdur_sync(fd) == -1 || (dir = open(d->log_dir, O_RDONLY |
	    O_DIRECTORY | O_CLOEXEC)) == -1)
		return -1;
	name_of(index, name);
	(void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
	/* One that is there was left by a crash, or is the very same. */
	if ((unlinkat(dir, name, 0) == 0 || errno == ENOENT) &&
	    linkat(AT_FDCWD, self, dir, name, AT_SYMLINK_FOLLOW) == 0)
		rc = fsdur_sync_dir(dir);
	(void)close(dir);
	return rc;
}

/* The state in a file: NULL with EBADMSG if it is not what the record says. */
struct fsm *
state_read(int fd, const struct state_record *r)
{
	struct fsm *f = NULL;
	struct stat st;
	unsigned char *p;

	if (fstat(fd, &st) == -1)
		return NULL;
	errno = EBADMSG;
	if ((uint64_t)st.st_size != r->len || r->len < 8)
		return NULL;
	p = mmap(NULL, (size_t)r->len, PROT_READ, MAP_PRIVATE, fd, 0);
	if (p == MAP_FAILED)
		return NULL;
	if (le_get32(p + 4) == r->check && fsm_open(&f, NULL) == 0 &&
	    fsm_load(f, p, (size_t)r->len) == -1) {
		fsm_close(f);
		f = NULL;
	}
	(void)munmap(p, (size_t)r->len);
	return f;
}

struct fsm *
state_load(void *arg, const struct state_record *r)
{
	int fd = state_open(arg, r->index);
	struct fsm *f = fd == -1 ? NULL : state_read(fd, r);

	if (f == NULL && (errno == ENOENT || errno == EBADMSG))
		node_die(EX_DATAERR,
		    "a snapshot's data file is missing or damaged");
	if (f == NULL)
		node_die(exit_status(errno), strerror(errno));
	(void)close(fd);
	return f;
}

/* --- deleting what is old ------------------------------------------------ */

struct sweep {
	uv_work_t work;
	char dir[sizeof(((struct disk *)NULL)->log_dir)];
	uint64_t newest;	/* and later ones stay */
};

/* The number in a name that begins so; 0: it does not. */
static uint64_t
number_after(const char *name, const char *prefix, char **end)
{
	size_t len = strlen(prefix);

	return strncmp(name, prefix, len) != 0 ? 0 :
	    strtoull(name + len, end, 10);
}

/* Does libraft still have the snapshot of that index?  If unsure, yes. */
static bool
wanted(DIR *dir, uint64_t index)
{
	const struct dirent *e;
	char *rest;

	rewinddir(dir);
	while (errno = 0, (e = readdir(dir)) != NULL)
		if (number_after(e->d_name, "snapshot-", &rest) != 0 &&
		    number_after(rest, "-", NULL) == index)
			return true;
	return errno != 0;
}

static void
on_sweep(uv_work_t *w)
{
	struct sweep *s = w->data;
	uint64_t old[16], index;
	const struct dirent *e;
	char name[NAME_LEN];
	size_t cnt = 0;
	DIR *dir = opendir(s->dir);

	if (dir == NULL)
		return;
	while ((e = readdir(dir)) != NULL && cnt < 16)
		if ((index = number_after(e->d_name, "state-", NULL)) != 0 &&
		    index < s->newest)
			old[cnt++] = index;
	while (cnt-- > 0) {
		name_of(old[cnt], name);
		if (!wanted(dir, old[cnt]))
			(void)unlinkat(dirfd(dir), name, 0);
	}
	(void)closedir(dir);
}

static void
on_swept(uv_work_t *w, int status)
{
	(void)status;
	free(w->data);
}

void
state_sweep(struct disk *d, uint64_t newest)
{
	struct sweep *s = calloc(1, sizeof(*s));

	if (s == NULL)
		node_die(EX_OSERR, "out of memory");
	s->work.data = s;
	s->newest = newest;
	(void)strlcpy(s->dir, d->log_dir, sizeof(s->dir));
	if (uv_queue_work(d->loop, &s->work, on_sweep, on_swept) != 0)
		free(s);
}

/* --- freeing ------------------------------------------------------------- */

struct corpse {
	uv_work_t work;
	struct fsm *fsm;
};

static void
on_free(uv_work_t *w)
{
	fsm_close(((struct corpse *)w->data)->fsm);
}

static void
on_freed(uv_work_t *w, int status)
{
	(void)status;
	free(w->data);
}

/* A big state takes a while to free. */
void
state_free(void *arg, struct fsm *f)
{
	const struct disk *d = arg;
	struct corpse *c = calloc(1, sizeof(*c));

	if (c == NULL)
		node_die(EX_OSERR, "out of memory");
	c->work.data = c;
	c->fsm = f;
	if (uv_queue_work(d->loop, &c->work, on_free, on_freed) != 0)
		node_die(EX_OSERR, "cannot start a background task");
}
