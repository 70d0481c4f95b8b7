/*
 * snapshot_file: create, load and delete the files state-INDEX, which hold the
 * data of snapshots.  Like libraft, it keeps those of the last two snapshots.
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

/* At most this many old files are deleted after each snapshot. */
#define DELETES_MAX	16
#define NAME_LEN	32

static void
format_file_name(uint64_t index, char name[NAME_LEN])
{
	(void)snprintf(name, NAME_LEN, "state-%" PRIu64, index);
}

int
snapshot_file_open(const struct disk *disk, uint64_t index)
{
	char path[sizeof(disk->log_dir) + NAME_LEN], name[NAME_LEN];

	format_file_name(index, name);
	(void)snprintf(path, sizeof(path), "%s/%s", disk->log_dir, name);
	return open(path, O_RDONLY | O_CLOEXEC);
}

int
snapshot_file_create_temp(const struct disk *disk)
{
	if (fsdur_fault_point("tmpfile") == -1)
		return -1;
	return open(disk->log_dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
}

/* Sync an unnamed file, and link it durably as state-INDEX. */
int
snapshot_file_publish(const struct disk *disk, int fd, uint64_t index)
{
	char name[NAME_LEN], self[32];
	int dir, rc = -1;

	if (fsdur_sync(fd) == -1 || (dir = open(disk->log_dir, O_RDONLY |
	    O_DIRECTORY | O_CLOEXEC)) == -1)
		return -1;
	format_file_name(index, name);
	(void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
	/* An existing file was left by a crash, or has the same content. */
	if ((unlinkat(dir, name, 0) == 0 || errno == ENOENT) &&
	    linkat(AT_FDCWD, self, dir, name, AT_SYMLINK_FOLLOW) == 0)
		rc = fsdur_sync_dir(dir);
	(void)close(dir);
	return rc;
}

/*
 * Load a state file.  Return NULL with EBADMSG if it does not match the record.
 */
struct fsm *
snapshot_file_load(int fd, const struct state_record *record)
{
	struct fsm *fsm = NULL;
	struct stat st;
	unsigned char *p;

	if (fstat(fd, &st) == -1)
		return NULL;
	errno = EBADMSG;
	if ((uint64_t)st.st_size != record->len || record->len < 8)
		return NULL;
	p = mmap(NULL, (size_t)record->len, PROT_READ, MAP_PRIVATE, fd, 0);
	if (p == MAP_FAILED)
		return NULL;
	if (le_get32(p + 4) == record->check && fsm_open(&fsm, NULL) == 0 &&
	    fsm_load(fsm, p, (size_t)record->len) == -1) {
		fsm_close(fsm);
		fsm = NULL;
	}
	(void)munmap(p, (size_t)record->len);
	return fsm;
}

struct fsm *
snapshot_file_load_or_die(void *arg, const struct state_record *record)
{
	int fd = snapshot_file_open(arg, record->index);
	struct fsm *fsm = fd == -1 ? NULL : snapshot_file_load(fd, record);

	if (fsm == NULL && (errno == ENOENT || errno == EBADMSG))
		node_die(EX_DATAERR,
		    "a snapshot's data file is missing or damaged");
	if (fsm == NULL)
		node_die(exit_status(errno), strerror(errno));
	(void)close(fd);
	return fsm;
}

/* --- deleting old files -------------------------------------------------- */

struct delete_task {
	uv_work_t work;
	char dir[sizeof(((struct disk *)NULL)->log_dir)];
	uint64_t newest;	/* Files from this index on are kept. */
};

/* Return the number that follows prefix in name, or 0 without that prefix. */
static uint64_t
parse_number_after(const char *name, const char *prefix, char **end)
{
	size_t len = strlen(prefix);

	return strncmp(name, prefix, len) != 0 ? 0 :
	    strtoull(name + len, end, 10);
}

/* Does libraft still have the snapshot of that index?  If unsure, yes. */
static bool
has_snapshot(DIR *dir, uint64_t index)
{
	const struct dirent *file;
	char *rest;

	rewinddir(dir);
	while (errno = 0, (file = readdir(dir)) != NULL)
		if (parse_number_after(file->d_name, "snapshot-", &rest) != 0 &&
		    parse_number_after(rest, "-", NULL) == index)
			return true;
	return errno != 0;
}

static void
delete_old_files(uv_work_t *w)
{
	struct delete_task *task = w->data;
	uint64_t old[DELETES_MAX], index;
	const struct dirent *file;
	char name[NAME_LEN];
	size_t cnt = 0;
	DIR *dir = opendir(task->dir);

	if (dir == NULL)
		return;
	while ((file = readdir(dir)) != NULL && cnt < DELETES_MAX)
		if ((index = parse_number_after(file->d_name, "state-",
		    NULL)) != 0 &&
		    index < task->newest)
			old[cnt++] = index;
	while (cnt-- > 0) {
		format_file_name(old[cnt], name);
		if (!has_snapshot(dir, old[cnt]))
			(void)unlinkat(dirfd(dir), name, 0);
	}
	(void)closedir(dir);
}

static void
on_files_deleted(uv_work_t *w, int status)
{
	(void)status;
	free(w->data);
}

void
snapshot_file_delete_old(struct disk *disk, uint64_t newest)
{
	struct delete_task *task = calloc(1, sizeof(*task));

	if (task == NULL)
		node_die(EX_OSERR, "out of memory");
	task->work.data = task;
	task->newest = newest;
	(void)strlcpy(task->dir, disk->log_dir, sizeof(task->dir));
	if (uv_queue_work(disk->loop, &task->work, delete_old_files,
	    on_files_deleted) != 0)
		free(task);
}

/* --- freeing ------------------------------------------------------------- */

struct free_task {
	uv_work_t work;
	struct fsm *fsm;
};

static void
free_state(uv_work_t *w)
{
	fsm_close(((struct free_task *)w->data)->fsm);
}

static void
on_freed(uv_work_t *w, int status)
{
	(void)status;
	free(w->data);
}

/* A large state takes long to free, so a worker thread does it. */
void
state_free_in_background(void *arg, struct fsm *fsm)
{
	const struct disk *disk = arg;
	struct free_task *task = calloc(1, sizeof(*task));

	if (task == NULL)
		node_die(EX_OSERR, "out of memory");
	task->work.data = task;
	task->fsm = fsm;
	if (uv_queue_work(disk->loop, &task->work, free_state, on_freed) != 0)
		node_die(EX_OSERR, "cannot start a background task");
}
