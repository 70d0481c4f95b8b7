/*
 * proc: what the kernel tells about other processes.
 *
 *	struct proc_stat stat;
 *
 *	if (proc_stat(pid, &stat) == 1 && proc_has_ended(&stat))
 *		... the process is a zombie
 *
 * Source:  proc(5).
 * Timing:  Processes run on while they are read.  A list may lack what began or
 *          moved meanwhile, and may name what has ended since.
 * Errors:  Every int function returns 1 if it found the process, 0 if there is
 *          no such process, and -1 with errno if it could not look.  EACCES or
 *          EPERM means that the process is not ours to examine.  A zombie is
 *          still found.  The mount option hidepid=2 makes the processes of
 *          other users absent, and without /proc all of them are.
 * Threads: Any thread may call these functions.
 */
#ifndef LIB_PROC_PROC_H
#define LIB_PROC_PROC_H

#include <sys/types.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Read the start of the file /proc/PID/name as a string.  A file that the
 * process or this kernel lacks also gives 0; errno is then ENOENT or ESRCH.
 */
int	proc_read(pid_t pid, const char *name, char *text, size_t size);

/* --- the state of a process ---------------------------------------------- */

/* Times are in ticks, of which a second has sysconf(_SC_CLK_TCK). */
struct proc_stat {
	char state;		/* R, S, D, T, Z and so on, as in ps(1). */
	pid_t parent, group;
	uint64_t threads_cnt;
	uint64_t start_ticks;	/* This tells it from others with its pid. */
	uint64_t cpu_ticks;	/* User and system time. */
	uint64_t minor_faults;
	/* These two count the children that it has waited for. */
	uint64_t children_cpu_ticks, children_minor_faults;
	uint64_t ignored_signals;	/* See proc_ignores(). */
	bool is_exiting;
	bool shows_wait_channel;	/* It sleeps, and we may see where. */
};

/* The pid may also be the id of a thread; the state is then that thread's. */
int	proc_stat(pid_t pid, struct proc_stat *stat);

/* Have all threads ended?  The state Z alone only says that the first has. */
bool	proc_has_ended(const struct proc_stat *stat);

/* Is this signal, from 1 to 31, set to SIG_IGN?  A zombie still shows that. */
bool	proc_ignores(const struct proc_stat *stat, int sig);

/* --- lists of processes -------------------------------------------------- */

/*
 * The functions below set the list whatever they return: after an error it has
 * the part that they could read.  The caller always frees pids.
 */
struct proc_list {
	pid_t *pids;
	size_t cnt, cap;
};

int	proc_list_all(struct proc_list *list);
int	proc_list_threads(pid_t pid, struct proc_list *list);

/*
 * List the children of all threads.  This normally reads the kernel's lists.
 * It scans all processes instead if the kernel lacks CONFIG_PROC_CHILDREN, or
 * if a thread has just ended and left its children to another.
 */
int	proc_list_children(pid_t pid, struct proc_list *list);

/* --- descriptors --------------------------------------------------------- */

#define PROC_TARGET_MAX	320	/* A longer target is cut off. */

/*
 * Get the target of a descriptor: a path, "pipe:[123]" or "socket:[123]".
 * A descriptor that is not open also gives 0.
 */
int	proc_fd_target(pid_t pid, int fd, char target[PROC_TARGET_MAX]);

/* Visit the open descriptors in ascending order, while visit returns true. */
typedef bool proc_fd_visitor(void *arg, int fd, const char *target);
int	proc_each_fd(pid_t pid, proc_fd_visitor *visit, void *arg);

#endif /* LIB_PROC_PROC_H */
