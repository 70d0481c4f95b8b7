/*
 * pipe_peer_startup: examine in /proc the processes at the other end of a pipe.
 *
 * The peers are children of the shell that made the pipe.  That shell is our
 * parent, unless wrappers such as timeout(1) are in between, which hold our end
 * of the pipe, too.
 */

#include "pipe_peer_startup.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/num.h"
#include "lib/proc/proc.h"

#define WRAPPERS_MAX	16
#define PROCESSES_MAX	1024
/* Even an interpreter needs less processor time than this to start. */
#define START_CPU_MS	500
/* The wait has this limit because a disk may never answer. */
#define START_MAX_NS	(60 * NUM_NS_PER_S)
/* A shell forks the next command of a pipeline within this time. */
#define FORK_MAX_NS	(2 * NUM_NS_PER_S)
/* A shell needs at most this much processor time for that fork. */
#define FORK_CPU_TICKS	2
#define PAUSE_MAX_NS	(100 * NUM_NS_PER_MS)
/* A shell has fewer open descriptors than this. */
#define DESCRIPTORS_MAX	64

/* One end of a pipe, as /proc/PID/fd shows it. */
struct end {
	int fd;			/* The descriptor that this end usually has. */
	mode_t mode;		/* The mode of the link has this bit. */
};

static const struct end reading_end = { STDIN_FILENO, S_IRUSR };
static const struct end writing_end = { STDOUT_FILENO, S_IWUSR };

/* A snapshot of the peers and their descendants. */
struct snapshot {
	/* The pipe's name in /proc, such as "pipe:[123]". */
	char pipe[PROC_TARGET_MAX];
	bool is_fifo;
	struct end ours, theirs;
	pid_t pids[PROCESSES_MAX];
	size_t count;
	int64_t waited_ns;
	/*
	 * The wait has just begun, so our reader may still be forked, or be
	 * exiting.
	 */
	bool is_early;
	/* A process that may be starting is awake, or about to be woken. */
	bool runnable;
	/* This sum of pids and page faults changes while processes start. */
	uint64_t progress;
};

typedef bool process_test(const struct snapshot *snapshot, pid_t pid);

/* Return false if the process cannot be examined; it then is not a peer. */
static bool
read_process(pid_t pid, struct proc_stat *process)
{
	return proc_stat(pid, process) == 1;
}

/* A zombie does not wake its parent until its other threads have exited. */
static bool
is_runnable(const struct snapshot *snapshot, const struct proc_stat *process)
{
	if (process->state == 'Z')
		return snapshot->is_early && process->threads_cnt > 1;
	return process->state == 'R' || process->state == 'D';
}

/* A process that exits hides its descriptors before it closes them. */
static bool
is_exiting(const struct snapshot *snapshot, pid_t pid)
{
	struct proc_stat process;

	return read_process(pid, &process) && is_runnable(snapshot, &process) &&
	    process.is_exiting;
}

static bool
fd_has_mode(pid_t pid, int fd, mode_t mode)
{
	char path[sizeof("/proc/-2147483648/fd/-2147483648")];
	struct stat st;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", pid, fd);
	return lstat(path, &st) == 0 && (st.st_mode & mode) != 0;
}

static bool
is_pipe_end(const struct snapshot *snapshot, pid_t pid, struct end end)
{
	char target[PROC_TARGET_MAX];

	return proc_fd_target(pid, end.fd, target) == 1 &&
	    strcmp(target, snapshot->pipe) == 0 &&
	    fd_has_mode(pid, end.fd, end.mode);
}

struct end_search {
	const struct snapshot *snapshot;
	pid_t pid;
	mode_t mode;
	int visited_cnt;
	bool found;
};

static bool
test_fd_for_end(void *arg, int fd, const char *target)
{
	struct end_search *search = arg;

	search->found = strcmp(target, search->snapshot->pipe) == 0 &&
	    fd_has_mode(search->pid, fd, search->mode);
	search->visited_cnt++;
	return !search->found && search->visited_cnt < DESCRIPTORS_MAX;
}

/* Does the process hold this end of the pipe, under any number? */
static bool
holds_end(const struct snapshot *snapshot, pid_t pid, struct end end)
{
	struct end_search search = { .snapshot = snapshot, .pid = pid,
	    .mode = end.mode };

	(void)proc_each_fd(pid, test_fd_for_end, &search);
	return search.found;
}

/*
 * A shell keeps the pipe under another number just after its fork, and while it
 * redirects a command.  The usual descriptor is tested again after the others,
 * because the pipe may move in between.
 */
static bool
holds_other_end_rechecked(const struct snapshot *snapshot, pid_t pid)
{
	return is_pipe_end(snapshot, pid, snapshot->theirs) ||
	    holds_end(snapshot, pid, snapshot->theirs) ||
	    is_pipe_end(snapshot, pid, snapshot->theirs);
}

static bool
may_hold_other_end(const struct snapshot *snapshot, pid_t pid)
{
	return holds_other_end_rechecked(snapshot, pid) ||
	    is_exiting(snapshot, pid);
}

/*
 * The reader of a FIFO waits in open(2) for a writer.  Once woken, it has no
 * descriptor until it gets a processor.
 */
static bool
may_be_opening_fifo(const struct snapshot *snapshot, pid_t pid)
{
	struct proc_stat process;

	return read_process(pid, &process) && is_runnable(snapshot, &process) &&
	    !is_pipe_end(snapshot, pid, snapshot->ours);
}

/* Add the children of a process to the snapshot: all, if is_wanted is NULL. */
static void
add_children(struct snapshot *snapshot, pid_t parent, process_test *is_wanted)
{
	struct proc_list children;

	(void)proc_list_children(parent, &children);
	for (size_t i = 0; i < children.cnt; i++) {
		pid_t child = children.pids[i];

		if (child == getpid() || snapshot->count == PROCESSES_MAX)
			continue;
		if (is_wanted == NULL || is_wanted(snapshot, child))
			snapshot->pids[snapshot->count++] = child;
	}
	free(children.pids);
}

/*
 * A shell holds the other end until it has forked the peer.  A program that
 * reads our output itself holds it too, but sleeps or goes on computing.
 */
static bool
is_about_to_fork(const struct snapshot *snapshot, pid_t pid,
    const struct proc_stat *process)
{
	static long long first_ticks = -1;
	long long ticks = (long long)process->cpu_ticks;

	if (!snapshot->is_early || !is_runnable(snapshot, process) ||
	    !holds_other_end_rechecked(snapshot, pid))
		return false;
	if (first_ticks == -1)
		first_ticks = ticks;
	return ticks - first_ticks <= FORK_CPU_TICKS;
}

static void
find_processes_at_other_end(struct snapshot *snapshot, process_test *is_wanted)
{
	struct proc_stat process;
	pid_t pid = getppid();

	add_children(snapshot, getpid(), is_wanted);
	for (int i = 0; i < WRAPPERS_MAX && read_process(pid, &process); i++) {
		if (is_about_to_fork(snapshot, pid, &process))
			snapshot->runnable = true;
		add_children(snapshot, pid, is_wanted);
		if (!is_pipe_end(snapshot, pid, snapshot->ours))
			return;
		pid = process.parent;
	}
}

/*
 * Has the process used no more processor time than a start takes?  The time of
 * its ended children counts, too.
 */
static bool
has_used_little_cpu(const struct proc_stat *process)
{
	uint64_t ticks = process->cpu_ticks + process->children_cpu_ticks;

	return ticks * 1000 <= START_CPU_MS * (uint64_t)sysconf(_SC_CLK_TCK);
}

/* Does the kernel name a function in which the process sleeps? */
static bool
has_wait_channel(pid_t pid)
{
	char name[sizeof("0")];

	return proc_read(pid, "wchan", name, sizeof(name)) == 1 &&
	    name[0] != '0' && name[0] != '\0';
}

/*
 * Is the process a wrapper that is reaping a failed qpush?  It then has state
 * S, even if it only waits for a processor.  Our parent shows whether this
 * kernel has wait channels.
 */
static bool
is_reaping_child(pid_t pid, const struct proc_stat *process)
{
	if (process->state != 'S' || process->children_minor_faults == 0 ||
	    !process->shows_wait_channel)
		return false;
	return !has_wait_channel(pid) && has_wait_channel(getppid());
}

/*
 * With job control, bash keeps the first process of a pipeline asleep until it
 * has forked the last one.  That process leads its group, and has not yet
 * closed our end of the pipe.
 */
static bool
awaits_rest_of_pipeline(const struct snapshot *snapshot, pid_t pid,
    const struct proc_stat *process)
{
	if (snapshot->is_fifo || snapshot->waited_ns >= FORK_MAX_NS)
		return false;
	return process->group == pid &&
	    holds_end(snapshot, pid, snapshot->ours);
}

static void
add_activity_to_snapshot(struct snapshot *snapshot, pid_t pid)
{
	struct proc_stat process;

	snapshot->progress += pid;
	if (!read_process(pid, &process) || !has_used_little_cpu(&process))
		return;
	if (is_runnable(snapshot, &process) ||
	    awaits_rest_of_pipeline(snapshot, pid, &process) ||
	    (snapshot->is_early && is_reaping_child(pid, &process)))
		snapshot->runnable = true;
	snapshot->progress += process.minor_faults;
	snapshot->progress += process.children_minor_faults;
	add_children(snapshot, pid, NULL);
}

static void
snapshot_peer_activity(struct snapshot *snapshot, int fd, int64_t waited_ns)
{
	char path[sizeof("/proc/self/fd/-2147483648")];

	*snapshot = (struct snapshot){ .ours = reading_end,
	    .theirs = writing_end, .waited_ns = waited_ns };
	if (fd == STDOUT_FILENO) {
		snapshot->ours = writing_end;
		snapshot->theirs = reading_end;
		snapshot->is_early = waited_ns < FORK_MAX_NS;
	}
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	if (readlink(path, snapshot->pipe, sizeof(snapshot->pipe) - 1) == -1)
		return;
	snapshot->is_fifo = snapshot->pipe[0] == '/';
	find_processes_at_other_end(snapshot, may_hold_other_end);
	if (snapshot->is_fifo && snapshot->is_early && snapshot->count == 0)
		find_processes_at_other_end(snapshot, may_be_opening_fifo);
	for (size_t i = 0; i < snapshot->count && !snapshot->runnable; i++)
		add_activity_to_snapshot(snapshot, snapshot->pids[i]);
}

/*
 * Processes wake each other while we look, so each may be seen asleep although
 * one of them runs at all times.  A second snapshot then shows their progress.
 */
bool
pipe_peer_is_starting(int fd, struct mono since)
{
	int64_t waited_ns = mono_now().ns - since.ns;
	struct snapshot first, second;

	if (waited_ns > START_MAX_NS)
		return false;
	snapshot_peer_activity(&first, fd, waited_ns);
	if (first.runnable)
		return true;
	snapshot_peer_activity(&second, fd, waited_ns);
	return second.runnable || second.progress != first.progress;
}

void
pipe_peer_sleep_before_retry(struct mono since)
{
	int64_t pause_ns = (mono_now().ns - since.ns) / 4;
	struct timespec pause = { .tv_nsec = MIN(pause_ns, PAUSE_MAX_NS) };

	(void)nanosleep(&pause, NULL);
}
