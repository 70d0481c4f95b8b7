/*
 * partner: see partner.h.
 *
 * The partners are children of the shell that made the pipe.  That shell is our
 * parent, unless wrappers such as timeout(1) are in between, which hold our end
 * of the pipe, too.
 */

#include "partner.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/num.h"

#define WRAPPERS_MAX	16
#define PROCESSES_MAX	1024
#define START_CPU_MS	500	/* An interpreter starts in less. */
#define START_MAX_NS	(60 * NUM_NS_PER_S)	/* A disk may never answer. */
#define FORK_MAX_NS	(2 * NUM_NS_PER_S)	/* A shell forks in less. */
#define FORK_CPU_TICKS	2	/* It also needs no more processor time. */
#define PAUSE_MAX_NS	(100 * NUM_NS_PER_MS)
#define PF_EXITING	4	/* This is a bit of STAT_FLAGS. */
#define DESCRIPTORS_MAX	64	/* A shell has fewer. */
#define PROC_PATH_MAX	320

/* The fields of /proc/PID/stat, as proc(5) numbers them. */
enum {
	STAT_PARENT = 4, STAT_FLAGS = 9,
	STAT_FAULTS = 10, STAT_CHILD_FAULTS = 11,
	STAT_USER_TIME = 14, STAT_SYSTEM_TIME = 15, STAT_CHILD_SYSTEM_TIME = 17,
	STAT_THREADS = 20, STAT_MAY_SEE_WAIT = 35,
};

/* One end of a pipe, as /proc/PID/fd shows it. */
struct end {
	const char *fd;		/* Its usual descriptor. */
	mode_t mode;		/* The mode of the link has this bit. */
};

static const struct end reading_end = { "0", S_IRUSR };
static const struct end writing_end = { "1", S_IWUSR };

struct process {
	char state;
	long long field[STAT_MAY_SEE_WAIT + 1];
};

/* One look at the partners and their descendants. */
struct survey {
	char pipe[PROC_PATH_MAX];	/* Its name in /proc: "pipe:[123]". */
	struct end ours, theirs;
	pid_t pids[PROCESSES_MAX];
	size_t count;
	bool is_early;		/* Our reader may just be forked or exit. */
	bool runnable;		/* A young process is not asleep. */
	long long progress;	/* This sum changes as young processes work. */
};

typedef bool process_test(const struct survey *survey, pid_t pid);

static bool
read_process(pid_t pid, struct process *process)
{
	char path[PROC_PATH_MAX], text[512], *at;
	FILE *file;
	size_t len;

	(void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
	file = fopen(path, "re");
	if (file == NULL)
		return false;
	len = fread(text, 1, sizeof(text) - 1, file);
	(void)fclose(file);
	text[len] = '\0';
	at = strrchr(text, ')');
	if (at == NULL || strlen(at) < strlen(") S"))
		return false;
	process->state = at[2];
	at += strlen(") S");
	for (int i = STAT_PARENT; i <= STAT_MAY_SEE_WAIT; i++)
		process->field[i] = strtoll(at, &at, 10);
	return true;
}

/* A zombie does not wake its parent until its other threads have exited. */
static bool
is_runnable(const struct survey *survey, const struct process *process)
{
	if (process->state == 'Z')
		return survey->is_early && process->field[STAT_THREADS] > 1;
	return process->state == 'R' || process->state == 'D';
}

/* A process that exits hides its descriptors before it closes them. */
static bool
is_exiting(const struct survey *survey, pid_t pid)
{
	struct process process;

	return read_process(pid, &process) && is_runnable(survey, &process) &&
	    (process.field[STAT_FLAGS] & PF_EXITING) != 0;
}

static bool
is_pipe_end(const struct survey *survey, pid_t pid, struct end end)
{
	char path[PROC_PATH_MAX], target[PROC_PATH_MAX] = "";
	struct stat st;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%s", pid, end.fd);
	if (readlink(path, target, sizeof(target) - 1) == -1 ||
	    strcmp(target, survey->pipe) != 0)
		return false;
	return lstat(path, &st) == 0 && (st.st_mode & end.mode) != 0;
}

static bool
holds_their_end(const struct survey *survey, pid_t pid)
{
	char path[PROC_PATH_MAX];
	bool found = false;
	DIR *fds;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd", pid);
	fds = opendir(path);
	if (fds == NULL)
		return false;
	for (int i = 0; i < DESCRIPTORS_MAX && !found; i++) {
		const struct dirent *entry = readdir(fds);

		if (entry == NULL)
			break;
		found = is_pipe_end(survey, pid,
		    (struct end){ entry->d_name, survey->theirs.mode });
	}
	(void)closedir(fds);
	return found;
}

/*
 * A shell keeps the pipe under another number just after its fork, and while it
 * redirects a command.  The usual descriptor is tested again after the others,
 * because the pipe may move in between.
 */
static bool
is_partner(const struct survey *survey, pid_t pid)
{
	return is_pipe_end(survey, pid, survey->theirs) ||
	    holds_their_end(survey, pid) ||
	    is_pipe_end(survey, pid, survey->theirs);
}

static bool
may_be_partner(const struct survey *survey, pid_t pid)
{
	return is_partner(survey, pid) || is_exiting(survey, pid);
}

/*
 * The reader of a FIFO waits in open(2) for a writer.  Once woken, it has no
 * descriptor until it gets a processor.
 */
static bool
may_be_opening(const struct survey *survey, pid_t pid)
{
	struct process process;

	return read_process(pid, &process) && is_runnable(survey, &process) &&
	    !is_pipe_end(survey, pid, survey->ours);
}

/* Add the children of a process to the survey: all, if is_wanted is NULL. */
static void
add_children(struct survey *survey, pid_t parent, process_test *is_wanted)
{
	char path[PROC_PATH_MAX], word[16];
	FILE *file;

	(void)snprintf(path, sizeof(path), "/proc/%d/task/%d/children", parent,
	    parent);
	file = fopen(path, "re");
	if (file == NULL)
		return;
	while (survey->count < PROCESSES_MAX &&
	    fscanf(file, "%15s", word) == 1) {
		pid_t child = (pid_t)strtol(word, NULL, 10);

		if (child == getpid())
			continue;
		if (is_wanted == NULL || is_wanted(survey, child))
			survey->pids[survey->count++] = child;
	}
	(void)fclose(file);
}

/*
 * A shell holds the other end until it has forked the partner.  A program that
 * reads our output itself holds it too, but sleeps or goes on computing.
 */
static bool
is_about_to_fork(const struct survey *survey, pid_t pid,
    const struct process *process)
{
	static long long first_ticks = -1;
	long long ticks = process->field[STAT_USER_TIME] +
	    process->field[STAT_SYSTEM_TIME];

	if (!survey->is_early || !is_runnable(survey, process) ||
	    !is_partner(survey, pid))
		return false;
	if (first_ticks == -1)
		first_ticks = ticks;
	return ticks - first_ticks <= FORK_CPU_TICKS;
}

static void
find_partners(struct survey *survey, process_test *is_wanted)
{
	struct process process;
	pid_t pid = getppid();

	add_children(survey, getpid(), is_wanted);
	for (int i = 0; i < WRAPPERS_MAX && read_process(pid, &process); i++) {
		if (is_about_to_fork(survey, pid, &process))
			survey->runnable = true;
		add_children(survey, pid, is_wanted);
		if (!is_pipe_end(survey, pid, survey->ours))
			return;
		pid = (pid_t)process.field[STAT_PARENT];
	}
}

/* This counts user and system time, also of children that have ended. */
static bool
is_young(const struct process *process)
{
	long long ticks = 0;

	for (int i = STAT_USER_TIME; i <= STAT_CHILD_SYSTEM_TIME; i++)
		ticks += process->field[i];
	return ticks * 1000 <= START_CPU_MS * sysconf(_SC_CLK_TCK);
}

/* Does the kernel name a function in which the process sleeps? */
static bool
has_wait_channel(pid_t pid)
{
	char path[PROC_PATH_MAX];
	FILE *file;
	int first;

	(void)snprintf(path, sizeof(path), "/proc/%d/wchan", pid);
	file = fopen(path, "re");
	if (file == NULL)
		return false;
	first = getc(file);
	(void)fclose(file);
	return first != '0' && first != EOF;
}

/*
 * A wrapper has state S while it reaps a failed qpush, even if it only waits
 * for a processor.  Our parent shows whether this kernel has wait channels.
 */
static bool
is_reaping(pid_t pid, const struct process *process)
{
	if (process->state != 'S' || process->field[STAT_CHILD_FAULTS] == 0 ||
	    process->field[STAT_MAY_SEE_WAIT] == 0)
		return false;
	return !has_wait_channel(pid) && has_wait_channel(getppid());
}

static void
examine_process(struct survey *survey, pid_t pid)
{
	struct process process;

	survey->progress += pid;
	if (!read_process(pid, &process) || !is_young(&process))
		return;
	if (is_runnable(survey, &process) ||
	    (survey->is_early && is_reaping(pid, &process)))
		survey->runnable = true;
	survey->progress += process.field[STAT_FAULTS];
	survey->progress += process.field[STAT_CHILD_FAULTS];
	add_children(survey, pid, NULL);
}

static void
take_survey(struct survey *survey, int fd, int64_t waited_ns)
{
	char path[PROC_PATH_MAX];
	bool is_fifo;

	*survey = (struct survey){ .ours = reading_end, .theirs = writing_end };
	if (fd == STDOUT_FILENO) {
		survey->ours = writing_end;
		survey->theirs = reading_end;
		survey->is_early = waited_ns < FORK_MAX_NS;
	}
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	if (readlink(path, survey->pipe, PROC_PATH_MAX - 1) == -1)
		return;
	find_partners(survey, may_be_partner);
	is_fifo = survey->pipe[0] == '/';
	if (is_fifo && survey->is_early && survey->count == 0)
		find_partners(survey, may_be_opening);
	for (size_t i = 0; i < survey->count && !survey->runnable; i++)
		examine_process(survey, survey->pids[i]);
}

/*
 * Processes wake each other while we look, so each may be seen asleep although
 * one of them runs at all times.  A second survey then shows their progress.
 */
bool
partner_is_starting(int fd, struct mono since)
{
	int64_t waited_ns = mono_now().ns - since.ns;
	struct survey first, second;

	if (waited_ns > START_MAX_NS)
		return false;
	take_survey(&first, fd, waited_ns);
	if (first.runnable)
		return true;
	take_survey(&second, fd, waited_ns);
	return second.runnable || second.progress != first.progress;
}

void
partner_pause(struct mono since)
{
	int64_t pause_ns = (mono_now().ns - since.ns) / 4;
	struct timespec pause = { .tv_nsec = MIN(pause_ns, PAUSE_MAX_NS) };

	(void)nanosleep(&pause, NULL);
}
