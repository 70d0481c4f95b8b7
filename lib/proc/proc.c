/* proc: read the state, children and descriptors of processes from /proc. */

#include "proc.h"

#include <assert.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/array.h"

#define PATH_LEN	64
#define STAT_LEN	1024	/* This holds the fields that we read. */
#define PF_EXITING	4	/* This is a bit of STAT_FLAGS. */

/* The fields of /proc/PID/stat, as proc(5) numbers them. */
enum {
	STAT_PARENT = 4,
	STAT_GROUP = 5,
	STAT_FLAGS = 9,
	STAT_FAULTS = 10,
	STAT_CHILD_FAULTS = 11,
	STAT_USER_TIME = 14,
	STAT_SYSTEM_TIME = 15,
	STAT_CHILD_USER_TIME = 16,
	STAT_CHILD_SYSTEM_TIME = 17,
	STAT_THREADS = 20,
	STAT_START = 22,
	STAT_IGNORED = 33,
	STAT_WAIT_CHANNEL = 35,
	STAT_FIELDS
};

/*
 * After a failed call, return 0 if the process or file is absent, or else -1.
 */
static int
absent_or_error(void)
{
	return errno == ENOENT || errno == ESRCH ? 0 : -1;
}

int
proc_read(pid_t pid, const char *name, char *text, size_t size)
{
	char path[PATH_LEN];
	ssize_t len;
	int fd;

	assert(size > 0);
	(void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd == -1)
		return absent_or_error();
	len = read(fd, text, size - 1);
	(void)close(fd);
	if (len == -1)
		return absent_or_error();
	text[len] = '\0';
	return 1;
}

/* The text is "PID (NAME) STATE PARENT ...", and NAME may hold any byte. */
int
proc_stat(pid_t pid, struct proc_stat *stat)
{
	uint64_t field[STAT_FIELDS];
	char text[STAT_LEN], *name_end, *rest;
	int found = proc_read(pid, "stat", text, sizeof(text));

	if (found != 1)
		return found;
	name_end = strrchr(text, ')');
	if (name_end == NULL || strlen(name_end) < strlen(") S")) {
		errno = EPROTO;
		return -1;
	}
	rest = name_end + strlen(") S");
	for (int i = STAT_PARENT; i < STAT_FIELDS; i++)
		field[i] = strtoull(rest, &rest, 10);
	*stat = (struct proc_stat){
		.state = name_end[strlen(") ")],
		.parent = (pid_t)field[STAT_PARENT],
		.group = (pid_t)field[STAT_GROUP],
		.threads_cnt = field[STAT_THREADS],
		.start_ticks = field[STAT_START],
		.cpu_ticks = field[STAT_USER_TIME] + field[STAT_SYSTEM_TIME],
		.minor_faults = field[STAT_FAULTS],
		.children_cpu_ticks = field[STAT_CHILD_USER_TIME] +
		    field[STAT_CHILD_SYSTEM_TIME],
		.children_minor_faults = field[STAT_CHILD_FAULTS],
		.ignored_signals = field[STAT_IGNORED],
		.is_exiting = (field[STAT_FLAGS] & PF_EXITING) != 0,
		.shows_wait_channel = field[STAT_WAIT_CHANNEL] != 0,
	};
	return 1;
}

bool
proc_has_ended(const struct proc_stat *stat)
{
	return stat->state == 'X' ||
	    (stat->state == 'Z' && stat->threads_cnt <= 1);
}

bool
proc_ignores(const struct proc_stat *stat, int sig)
{
	assert(sig >= 1 && sig <= 31);
	return (stat->ignored_signals & (UINT64_C(1) << (sig - 1))) != 0;
}

/* Return the next name that is a number.  At the end, errno is 0. */
static const char *
next_number(DIR *dir)
{
	for (;;) {
		const struct dirent *entry;

		errno = 0;
		entry = readdir(dir);
		if (entry == NULL)
			return NULL;
		if (isdigit((unsigned char)entry->d_name[0]))
			return entry->d_name;
	}
}

static int
add_pid(struct proc_list *list, const char *number)
{
	if (array_room(&list->pids, list->cnt, &list->cap,
	    sizeof(*list->pids)) == -1)
		return -1;
	list->pids[list->cnt++] = (pid_t)strtol(number, NULL, 10);
	return 1;
}

static int
list_directory(const char *path, struct proc_list *list)
{
	DIR *dir = opendir(path);
	const char *name = NULL;
	int found = 1;

	*list = (struct proc_list){ 0 };
	if (dir == NULL)
		return absent_or_error();
	while (found == 1 && (name = next_number(dir)) != NULL)
		found = add_pid(list, name);
	if (name == NULL && errno != 0)
		found = absent_or_error();
	(void)closedir(dir);
	return found == 1 && list->cnt == 0 ? 0 : found;
}

int
proc_list_all(struct proc_list *list)
{
	return list_directory("/proc", list);
}

int
proc_list_threads(pid_t pid, struct proc_list *list)
{
	char path[PATH_LEN];

	(void)snprintf(path, sizeof(path), "/proc/%d/task", (int)pid);
	return list_directory(path, list);
}

static int
add_children(pid_t pid, pid_t thread, struct proc_list *list)
{
	char path[PATH_LEN], number[16];
	int found = 1;
	FILE *file;

	(void)snprintf(path, sizeof(path), "/proc/%d/task/%d/children",
	    (int)pid, (int)thread);
	file = fopen(path, "re");
	if (file == NULL)
		return absent_or_error();
	while (found == 1 && fscanf(file, "%15s", number) == 1)
		found = add_pid(list, number);
	if (ferror(file))
		found = absent_or_error();
	(void)fclose(file);
	return found;
}

/* Replace the list by all the processes that have this parent. */
static int
scan_for_children(pid_t parent, struct proc_list *list)
{
	size_t children_cnt = 0;
	int found;

	free(list->pids);
	found = proc_list_all(list);
	for (size_t i = 0; i < list->cnt && found != -1; i++) {
		struct proc_stat stat;
		int rc = proc_stat(list->pids[i], &stat);

		if (rc == 1 && stat.parent == parent)
			list->pids[children_cnt++] = list->pids[i];
		/* The mount option hidepid=1 refuses other users' processes. */
		if (rc == -1 && errno != EPERM && errno != EACCES)
			found = -1;
	}
	list->cnt = children_cnt;
	return found;
}

int
proc_list_children(pid_t pid, struct proc_list *list)
{
	struct proc_list threads;
	int found = proc_list_threads(pid, &threads);
	bool lacks_list = false;

	*list = (struct proc_list){ 0 };
	for (size_t i = 0; i < threads.cnt && found != -1; i++) {
		found = add_children(pid, threads.pids[i], list);
		if (found == 0)
			lacks_list = true;
	}
	free(threads.pids);
	if (found != -1 && lacks_list)
		return scan_for_children(pid, list);
	return found;
}

static int
read_target(int dir_fd, const char *name, char target[PROC_TARGET_MAX])
{
	ssize_t len = readlinkat(dir_fd, name, target, PROC_TARGET_MAX - 1);

	if (len == -1)
		return absent_or_error();
	target[len] = '\0';
	return 1;
}

int
proc_fd_target(pid_t pid, int fd, char target[PROC_TARGET_MAX])
{
	char path[PATH_LEN];

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", (int)pid, fd);
	return read_target(AT_FDCWD, path, target);
}

static int
visit_fds(DIR *dir, proc_fd_visitor *visit, void *arg)
{
	const char *name;

	while ((name = next_number(dir)) != NULL) {
		char target[PROC_TARGET_MAX];
		int fd = (int)strtol(name, NULL, 10);
		int found = read_target(dirfd(dir), name, target);

		if (found == -1)
			return -1;
		if (found == 1 && !visit(arg, fd, target))
			return 1;
	}
	return errno == 0 ? 1 : absent_or_error();
}

int
proc_each_fd(pid_t pid, proc_fd_visitor *visit, void *arg)
{
	char path[PATH_LEN];
	DIR *dir;
	int found;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
	dir = opendir(path);
	if (dir == NULL)
		return absent_or_error();
	found = visit_fds(dir, visit, arg);
	(void)closedir(dir);
	return found;
}
