/*
 * results: keep what the last try of each message printed, and its status.
 *
 * DIR/queue names the queue and group that DIR serves.  DIR/SEQ/ holds id, stdout,
 * stderr and status.  A try removes status first and writes it last, so a result
 * is complete exactly when it has a status, even after a power cut.
 */

#include <sys/file.h>
#include <sys/stat.h>

#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/fsdur.h"
#include "lib/share.h"
#include "run.h"

#define OWNER		"queue"
#define OWNER_MAX	(QUEUE_ID_MAX + QUEUE_NAME_MAX + 2)
#define DIRECTORY	(O_RDONLY | O_DIRECTORY | O_CLOEXEC)
#define SAME_GROUP	((gid_t)-1)

static int
is_foreign(const struct dirent *e)
{
	return strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0 &&
	    strncmp(e->d_name, FSDUR_TMP_PREFIX, strlen(FSDUR_TMP_PREFIX)) != 0;
}

/* Make an empty directory ours. */
static void
adopt(const struct run *r, const char *owner)
{
	struct dirent **names = NULL;
	int cnt = scandirat(r->results_fd, ".", &names, is_foreign, NULL);
	int parent;

	for (int i = 0; i < cnt; i++)
		free(names[i]);
	free(names);
	if (cnt > 0)
		errx(EX_CANTCREAT, "%s: holds other files than results; name a "
		    "new or empty directory", r->o->results);
	if (cnt == -1 ||
	    (parent = openat(r->results_fd, "..", DIRECTORY)) == -1 ||
	    fsdur_sync_dir(parent) == -1 || close(parent) == -1 ||
	    share_write(r->results_fd, OWNER, owner, strlen(owner),
	    r->results_mode & DEFFILEMODE, SAME_GROUP) == -1)
		err(EX_CANTCREAT, "%s", r->o->results);
}

void
results_open(struct run *r)
{
	char ours[OWNER_MAX], found[OWNER_MAX] = "";
	const char *path = r->o->results;
	struct stat st;
	int fd;

	if ((mkdir(path, S_IRWXU) == -1 && errno != EEXIST) ||
	    (r->results_fd = open(path, DIRECTORY)) == -1 ||
	    fstat(r->results_fd, &st) == -1 ||
	    flock(r->results_fd, LOCK_EX) == -1)
		err(EX_CANTCREAT, "%s", path);
	r->results_mode = st.st_mode & ACCESSPERMS;
	(void)snprintf(ours, sizeof(ours), "%s %s\n", queue_id(r->c->q),
	    r->o->group_name);
	fd = openat(r->results_fd, OWNER, O_RDONLY | FSDUR_INSIDE);
	if (fd == -1 && errno == ENOENT)
		adopt(r, ours);
	else if (fd == -1 || read(fd, found, sizeof(found) - 1) == -1 ||
	    close(fd) == -1)
		err(EX_CANTCREAT, "%s/" OWNER, path);
	else if (strcmp(found, ours) != 0)
		errx(EX_CANTCREAT, "%s: holds the results of another queue or "
		    "group; name another directory", path);
	(void)flock(r->results_fd, LOCK_UN);
}

static int
failed(const struct run *r, const struct slot *s)
{
	warn("%s/%" PRIu64, r->o->results, s->taken[0].seq);
	if (r->c->status == 0)
		r->c->status = EX_IOERR;
	return -1;
}

/* A new file, so that no process of an earlier try can write to it. */
static int
output(int dir, const char *name, mode_t mode, int *fd)
{
	*fd = share_new(dir, name, mode, SAME_GROUP);
	return *fd == -1 ? -1 : fcntl(*fd, F_SETFL, O_APPEND);
}

static int
write_line(int dir, const char *name, mode_t mode, const char *text)
{
	struct buf line = { 0 };
	int rc = buf_printf(&line, "%s\n", text) == -1 ? -1 :
	    share_write(dir, name, line.data, line.len, mode, SAME_GROUP);

	buf_release(&line);
	return rc;
}

int
results_begin(const struct run *r, struct slot *s, const char *id)
{
	mode_t mode = r->results_mode & DEFFILEMODE;
	char name[24];
	int dir;

	(void)snprintf(name, sizeof(name), "%" PRIu64, s->taken[0].seq);
	dir = share_dir(r->results_fd, name, r->results_mode, SAME_GROUP);
	s->result_dir = dir;
	if (dir == -1 || (fsdur_unlink(dir, "status") == -1 &&
	    errno != ENOENT) ||
	    output(dir, "stdout", mode, &s->result_out) == -1 ||
	    output(dir, "stderr", mode, &s->err_fd) == -1 ||
	    write_line(dir, "id", mode, id) == -1)
		return failed(r, s);
	return 0;
}

int
results_end(const struct run *r, const struct slot *s)
{
	struct stat st;
	char text[32];

	/* After qctl nack --force, a later try may have replaced the files. */
	if (fstat(s->result_out, &st) == 0 && st.st_nlink == 0)
		return 0;
	(void)snprintf(text, sizeof(text), "%d%s", child_shell_status(s->status),
	    s->put_back ? " stopped" : s->late ? " time limit" : "");
	if (fsdur_sync(s->result_out) == -1 || fsdur_sync(s->err_fd) == -1 ||
	    write_line(s->result_dir, "status", r->results_mode & DEFFILEMODE,
	    text) == -1 || fsdur_sync_dir(r->results_fd) == -1)
		return failed(r, s);
	return 0;
}
