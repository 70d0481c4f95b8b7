/*
 * results_directory: store each job's files in the directory of --results.
 *
 * Users clean the directory up while jobs run, so each try puts back whatever
 * is missing of the directory and of its own files.
 */

#include "results_directory.h"

#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "epoll_events.h"
#include "results_copier.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"

#define OWNER_FILE	"queue"
#define STATUS_FILE	"status"
#define OWNER_MAX	(QUEUE_ID_MAX + QUEUE_NAME_MAX + 2)
#define OPEN_DIRECTORY	(O_RDONLY | O_DIRECTORY | O_CLOEXEC)
#define SAME_GROUP	((gid_t)-1)
#define CHUNK_SIZE	(64U << 10)
#define STORE_TRIES	5

/* The copier fills the first two files. */
enum { FILE_STDOUT, FILE_STDERR, FILE_ID, FILE_MESSAGE, FILES_CNT };

static const char *const file_names[FILES_CNT] = { "stdout", "stderr", "id",
    "message" };

struct results {
	const char *path;
	const struct queue *queue;
	char owner[OWNER_MAX];	/* OWNER_FILE must hold this text. */
	bool direct;
	int fd;
	mode_t directory_mode, file_mode;
};

struct result {
	struct results *results;
	char name[24];		/* The message's number, in decimal. */
	int fds[FILES_CNT];
	struct copier copier;
	/* result_sync() may run in a thread, so it uses only these copies. */
	int directory_fd, parent_fd;
	mode_t file_mode;
	bool superseded;	/* The files in the directory are not ours. */
};

/* --- the directory -------------------------------------------------------- */

/* Does the test accept each entry of this directory, temporary files aside? */
static bool
all_entries_pass(int parent_fd, const char *name,
    bool (*test)(int, const char *))
{
	int fd = openat(parent_fd, name, OPEN_DIRECTORY | O_NOFOLLOW);
	struct dirent **entries = NULL;
	bool accepted;
	int cnt;

	if (fd == -1)
		return errno == ENOENT;
	cnt = scandirat(fd, ".", &entries, NULL, NULL);
	accepted = cnt != -1;
	for (int i = 0; i < cnt; i++) {
		const char *entry = entries[i]->d_name;
		bool ignored = strcmp(entry, ".") == 0 ||
		    strcmp(entry, "..") == 0 ||
		    strstr(entry, FSDUR_TMP_PREFIX) == entry;

		if (accepted && !ignored)
			accepted = test(fd, entry);
		free(entries[i]);
	}
	free(entries);
	(void)close(fd);
	return accepted;
}

static bool
is_file_of_result(int directory_fd, const char *name)
{
	(void)directory_fd;
	for (int i = 0; i < FILES_CNT; i++)
		if (strcmp(name, file_names[i]) == 0)
			return true;
	return strcmp(name, STATUS_FILE) == 0;
}

static bool
is_result_directory(int directory_fd, const char *name)
{
	uint64_t seq;

	return num_u64(name, 0, UINT64_MAX, &seq) == 0 &&
	    all_entries_pass(directory_fd, name, is_file_of_result);
}

static int
write_owner_queue_file(const struct results *results)
{
	int parent_fd = openat(results->fd, "..", OPEN_DIRECTORY);
	int rc;

	if (parent_fd == -1)
		return -1;
	rc = fsdur_sync_dir(parent_fd);
	(void)close(parent_fd);
	if (rc == -1)
		return -1;
	return share_write_atomically(results->fd, OWNER_FILE, results->owner,
	    strlen(results->owner), results->file_mode, SAME_GROUP);
}

/* Returns NULL if the directory now serves our queue, or else the reason. */
static const char *
check_or_write_owner(const struct results *results, bool used_before)
{
	int fd = openat(results->fd, OWNER_FILE, O_RDONLY | FSDUR_INSIDE);
	const char *problem = NULL;
	char found[OWNER_MAX] = "";

	if (fd == -1 && errno == ENOENT) {
		if (!used_before &&
		    !all_entries_pass(results->fd, ".", is_result_directory))
			return "holds other files than results; name a new or "
			    "empty directory";
		return write_owner_queue_file(results) == -1 ?
		    strerror(errno) : NULL;
	}
	if (fd == -1 || read(fd, found, sizeof(found) - 1) == -1)
		problem = strerror(errno);
	else if (strcmp(found, results->owner) != 0)
		problem = "holds the results of another queue or group; name "
		    "another directory";
	else		/* A clean-up by age must not remove this file first. */
		(void)futimens(fd, NULL);
	close_if_open(&fd);
	return problem;
}

static bool
was_removed(int fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 && st.st_nlink == 0;
}

static int
create_or_open_directory(struct results *results)
{
	struct stat st;

	close_if_open(&results->fd);
	if (mkdir(results->path, results->directory_mode) == -1 &&
	    errno != EEXIST)
		return -1;
	results->fd = open(results->path, OPEN_DIRECTORY);
	if (results->fd == -1 || fstat(results->fd, &st) == -1)
		return -1;
	results->directory_mode = st.st_mode & ACCESSPERMS;
	results->file_mode = st.st_mode & DEFFILEMODE;
	return 0;
}

/* Make sure that the directory exists and serves our queue.  Warn if not. */
static int
claim_directory(struct results *results)
{
	bool is_open = results->fd != -1 && !was_removed(results->fd);
	const char *problem;

	if ((!is_open && create_or_open_directory(results) == -1) ||
	    flock(results->fd, LOCK_EX) == -1) {
		warn("%s", results->path);
		return -1;
	}
	problem = check_or_write_owner(results, is_open);
	(void)flock(results->fd, LOCK_UN);
	if (problem == NULL)
		return 0;
	warnx("%s: %s", results->path, problem);
	return -1;
}

struct results *
results_open(const char *path, const struct queue *queue,
    const char *group_name, bool direct)
{
	struct results *results = malloc(sizeof(*results));

	if (results == NULL)
		err(EX_OSERR, NULL);
	*results = (struct results){ .path = path, .queue = queue, .fd = -1,
	    .direct = direct, .directory_mode = S_IRWXU };
	(void)snprintf(results->owner, sizeof(results->owner), "%s %s\n",
	    queue_id(queue), group_name);
	if (claim_directory(results) == -1) {
		results_close(results);
		return NULL;
	}
	return results;
}

int
results_check_unused(const char *path)
{
	struct results results = { .path = path, .fd = -1,
	    .directory_mode = S_IRWXU };
	int rc = create_or_open_directory(&results);

	if (rc == -1) {
		warn("%s", path);
	} else if (!all_entries_pass(results.fd, ".", is_result_directory)) {
		warnx("%s: holds the results of another queue, or other files; "
		    "name a new or empty directory", path);
		rc = -1;
	}
	close_if_open(&results.fd);
	return rc;
}

void
results_close(struct results *results)
{
	if (results != NULL)
		close_if_open(&results->fd);
	free(results);
}

/* --- the files of one try ------------------------------------------------- */

/* Create one file of the result again, and copy its old content, if any. */
static int
recreate_file(struct result *result, int directory_fd, int index)
{
	int old_fd = result->fds[index];
	off_t copied = 0;
	struct stat st;
	int fd, rc;

	fd = share_recreate_file(directory_fd, file_names[index],
	    result->results->file_mode, SAME_GROUP);
	if (fd == -1)
		return -1;
	if (old_fd == -1) {
		result->fds[index] = fd;
		return fcntl(fd, F_SETFL, O_APPEND);
	}
	rc = fstat(old_fd, &st);
	while (rc == 0 && copied < st.st_size)
		if (sendfile(fd, old_fd, &copied, CHUNK_SIZE) <= 0)
			rc = -1;
	/* Callers know the file by its descriptor, so that number stays. */
	if (rc == 0 && dup3(fd, old_fd, O_CLOEXEC) == -1)
		rc = -1;
	(void)close(fd);
	return rc;
}

/* With new files, no process of an earlier try can write to this result. */
static int
create_files(struct result *result, int directory_fd)
{
	if (fsdur_unlink(directory_fd, STATUS_FILE) == -1 && errno != ENOENT)
		return -1;
	for (int i = 0; i < FILES_CNT; i++)
		if (recreate_file(result, directory_fd, i) == -1)
			return -1;
	return 0;
}

/* Put back the files that a clean-up has removed since. */
static int
restore_removed_files(struct result *result, int directory_fd)
{
	/* After qctl nack --force, a later try may have replaced our files. */
	result->superseded = was_removed(result->fds[FILE_STDOUT]) &&
	    faccessat(directory_fd, file_names[FILE_STDOUT], F_OK, 0) == 0;
	for (int i = 0; i < FILES_CNT && !result->superseded; i++)
		if (was_removed(result->fds[i]) &&
		    recreate_file(result, directory_fd, i) == -1)
			return -1;
	close_if_open(&result->parent_fd);
	result->parent_fd = fcntl(result->results->fd, F_DUPFD_CLOEXEC, 0);
	result->file_mode = result->results->file_mode;
	return result->parent_fd == -1 ? -1 : 0;
}

static int
report_failure(const struct result *result, int errnum)
{
	warnc(errnum, "%s/%s", result->results->path, result->name);
	return -1;
}

/*
 * Open the result's directory, and create or restore its files.  Start again if
 * a clean-up removes the directory in the middle of that.
 */
static int
store_in_result_directory(struct result *result,
    int (*store)(struct result *, int))
{
	struct results *results = result->results;
	int errnum = ENOENT;

	for (int i = 0; i < STORE_TRIES && errnum == ENOENT; i++) {
		if (claim_directory(results) == -1)
			return -1;
		close_if_open(&result->directory_fd);
		result->directory_fd = share_open_or_create_dir(results->fd,
		    result->name, results->directory_mode, SAME_GROUP);
		if (result->directory_fd != -1 &&
		    store(result, result->directory_fd) == 0)
			return 0;
		errnum = errno;
	}
	return report_failure(result, errnum);
}

static int
write_id_and_message(const struct result *result,
    const struct queue_message *message)
{
	const void *id = message->id;
	size_t id_len = message->id_len;
	int id_fd = result->fds[FILE_ID];
	char default_id[QUEUE_ID_MAX];

	if (id == NULL) {
		queue_default_id(result->results->queue, message, default_id);
		id = default_id;
		id_len = strlen(default_id);
	}
	if (fsdur_pwrite_all(id_fd, id, id_len, 0) == -1 ||
	    fsdur_pwrite_all(id_fd, "\n", 1, (off_t)id_len) == -1)
		return -1;
	if (message->payload_len > 0 &&
	    fsdur_pwrite_all(result->fds[FILE_MESSAGE], message->payload,
	    message->payload_len, 0) == -1)
		return -1;
	return 0;
}

struct result *
result_open(struct results *results, const struct queue_message *message)
{
	struct result *result = calloc(1, sizeof(*result));

	if (result == NULL)
		err(EX_OSERR, NULL);
	result->results = results;
	(void)num_format_u64(message->seq, result->name);
	for (int i = 0; i < FILES_CNT; i++)
		result->fds[i] = -1;
	result->copier = COPIER_NONE;
	result->directory_fd = -1;
	result->parent_fd = -1;
	if (store_in_result_directory(result, create_files) == -1) {
		result_close(result);
		return NULL;
	}
	close_if_open(&result->directory_fd);
	if (write_id_and_message(result, message) == -1 || (!results->direct &&
	    copier_start(&result->copier, result->fds) == -1)) {
		(void)report_failure(result, errno);
		result_close(result);
		return NULL;
	}
	return result;
}

/* --- the output ----------------------------------------------------------- */

int
result_stdout(const struct result *result)
{
	if (result->results->direct)
		return result->fds[FILE_STDOUT];
	return result->copier.pipe_fds[FILE_STDOUT];
}

int
result_stderr(const struct result *result)
{
	if (result->results->direct)
		return result->fds[FILE_STDERR];
	return result->copier.pipe_fds[FILE_STDERR];
}

int
result_stderr_file(const struct result *result)
{
	return result->fds[FILE_STDERR];
}

/* --- completing ----------------------------------------------------------- */

int
result_end_output(struct result *result)
{
	if (!result->results->direct && copier_flush(&result->copier) == -1)
		return report_failure(result, errno);
	copier_release(&result->copier);
	return store_in_result_directory(result, restore_removed_files);
}

/* All writes begin first, so that one sync does most of the others' work. */
static int
sync_files(const struct result *result, int status_fd)
{
	for (int i = 0; i < FILES_CNT; i++)
		(void)sync_file_range(result->fds[i], 0, 0,
		    SYNC_FILE_RANGE_WRITE);
	(void)sync_file_range(status_fd, 0, 0, SYNC_FILE_RANGE_WRITE);
	for (int i = 0; i < FILES_CNT; i++)
		if (fsdur_sync(result->fds[i]) == -1)
			return -1;
	return fsdur_sync(status_fd);
}

int
result_sync(const struct result *result, const char *status)
{
	char draft[SHARE_TMP_SIZE];
	int fd, errnum = 0;

	if (result->superseded)
		return 0;
	fd = share_create_temp_file(result->directory_fd, result->file_mode,
	    SAME_GROUP, draft);
	if (fd == -1)
		return errno;
	if (fsdur_pwrite_all(fd, status, strlen(status), 0) == -1 ||
	    sync_files(result, fd) == -1 ||
	    fsdur_rename(result->directory_fd, draft, STATUS_FILE) == -1 ||
	    fsdur_sync_dir(result->parent_fd) == -1) {
		errnum = errno;
		(void)unlinkat(result->directory_fd, draft, 0);
	}
	(void)close(fd);
	return errnum;
}

int
result_retry_sync_or_report(struct result *result, const char *status,
    int errnum)
{
	for (int i = 0; i < STORE_TRIES && errnum == ENOENT; i++) {
		if (store_in_result_directory(result,
		    restore_removed_files) == -1)
			return -1;
		errnum = result_sync(result, status);
	}
	return errnum == 0 ? 0 : report_failure(result, errnum);
}

void
result_close(struct result *result)
{
	if (result == NULL)
		return;
	copier_release(&result->copier);
	for (int i = 0; i < FILES_CNT; i++)
		close_if_open(&result->fds[i]);
	close_if_open(&result->directory_fd);
	close_if_open(&result->parent_fd);
	free(result);
}
