/*
 * child: start, signal and find child processes.  Most callers want job.h.
 *
 * Source:  clone(2) as vfork(2) uses it, credentials(7) on process groups,
 *          prctl(2) on subreapers.
 * Signals: a command inherits the signal settings and the limit of open files
 *          with which our program started.  It ignores only the signals that
 *          were ignored then (nohup, trap '' HUP).
 * Terminal: a program that owns the terminal keeps its command in its own
 *          process group.  Then the command can read the terminal, the keys ^C
 *          and ^Z reach both (and the rest of a pipeline or script), and the
 *          shell's fg continues both.  Any other command gets a group of its
 *          own, so that no key reaches it and child_signal() reaches all of it.
 * Errors:  -1 with errno; never prints, never exits.
 * Threads: one thread starts and ends children.
 */
#ifndef LIB_PROC_CHILD_H
#define LIB_PROC_CHILD_H

#include <sys/types.h>

#include <stdbool.h>
#include <stddef.h>

struct child_fd {
	/*
	 * Our descriptor, and its number in the command.  The two may be equal.
	 */
	int ours, its;
};

struct child_plan {
	char *const *argv;
	/* The result of child_find_in_path(), or NULL to search for argv[0]. */
	const char *path;
	char *const *env;	/* The environment, or NULL for our own. */
	/*
	 * The descriptors are duplicated in this order, so an entry's "ours"
	 * must not equal the "its" of an earlier entry.
	 */
	const struct child_fd *fds;
	size_t fds_cnt;
	/*
	 * Keep the command in our process group, so that it can use the
	 * terminal; see child_we_own_terminal().  Otherwise it gets a group of
	 * its own.
	 */
	bool foreground;
	/* The signal that the command gets when our thread dies, or 0. */
	int on_death;
};

/*
 * Start a command, and return its pid once the exec has succeeded.
 *
 * Return 0 with errno if the command is missing or cannot be executed;
 * child_exec_error_status() gives the exit status for that.  Return -1 if the
 * system is at fault, as with EAGAIN, EMFILE or ENOMEM.
 *
 * The command inherits all descriptors that are not close-on-exec.  It gets
 * /dev/null for a standard stream that was closed when our program began.
 */
pid_t	child_start(const struct child_plan *plan);

/*
 * Search PATH for a command as execvp(3) does.  Return its path, which the
 * caller frees, or NULL with errno.
 */
char	*child_find_in_path(const char *name);

/*
 * Like child_find_in_path(), but first search the directory of our own
 * executable.
 */
char	*child_find_sibling_program(const char *name);

/* Return EX_NOTFOUND or EX_CANNOTRUN for the errno of a failed start. */
int	child_exec_error_status(int errnum);

/* Convert a status of wait(2) to the number that a shell has in $?. */
int	child_shell_status(int status);

/* --- at a terminal ------------------------------------------------------- */

/* Does the terminal belong to our process group now? */
bool	child_we_own_terminal(void);

/*
 * Did the terminal send this signal to all of our process group, so that a
 * command in the foreground has it already?  code is its si_code.  A hangup
 * goes to the leader of the session alone.  Safe in a signal handler.
 */
bool	child_is_signal_from_tty(int sig, int code);

/*
 * Forward a signal from the terminal to a command that has missed it because it
 * made its own process group, as timeout(1) does.  A signal handler may call
 * this.
 */
void	child_signal_if_own_group(pid_t pid, int sig);

/*
 * Signal the process group of a command that has not been reaped.  If the
 * command shares a group, signal only the command and its descendants in that
 * group.  SIGCONT follows INT, TERM, HUP and QUIT, because a stopped process
 * would not act on them.
 */
void	child_signal(pid_t pid, int sig);

/*
 * Has the kernel stopped this command for using the terminal from the
 * background?  A pid of 0 means any command.  No shell can see that, so the
 * caller should warn the user.
 */
bool	child_is_stopped_for_tty(pid_t pid);

#define CHILD_NO_TERMINAL	"stopped, because it wants the terminal and " \
	"is not in the foreground"

/*
 * Has the command stopped since the last call?  Call this after each SIGCHLD.
 *
 * The program of a command in the foreground ignores SIGTSTP while that runs,
 * and calls child_suspend_our_group() when the command has stopped.  So a
 * command has time to tidy up the screen, or may stop by itself, as ssh(1) does
 * for "~^Z".
 */
bool	child_stopped(pid_t pid);

/*
 * Stop our process group, so that the shell gives its prompt, until fg or bg.
 */
void	child_suspend_our_group(void);

/* --- our descendants ----------------------------------------------------- */

/*
 * Become the subreaper: from now on an orphaned descendant becomes our child,
 * so it cannot escape child_list_descendants().  The children that we already
 * have are never counted.
 */
int	child_become_subreaper(void);

/*
 * List the living descendants of root in *pids, which the caller frees.  Return
 * their number, or -1 if /proc cannot be read.  /proc may hide the processes of
 * other users, but child_all_reaped() notices them.
 */
ssize_t	child_list_descendants(pid_t root, pid_t **pids);

/*
 * After child_become_subreaper(), have all our descendants ended and been
 * reaped?
 */
bool	child_all_reaped(void);

/* --- ending a command with all that it started --------------------------- */

/*
 * The processes of a command: itself, its group, their descendants in any
 * group, and those that have lost their parents.  A program with one command
 * keeps such orphans by child_become_subreaper().  A program with several knows
 * them by a file that the command inherited, as mark or as standard error, and
 * from earlier searches.
 */
struct child_tree {
	pid_t command;		/* The command's pid, or 0 once it is reaped. */
	/* The process group that the command may lead, or 0. */
	pid_t group;
	/* All our descendants belong to this command. */
	bool adopted;
	/*
	 * Unless adopted is set, a descriptor that only we and this command
	 * have.
	 */
	int mark;
	pid_t spared;		/* A process that is never signalled, or 0. */
	struct process *seen;	/* The result of the last search, or NULL. */
	size_t seen_cnt;
};

/*
 * Send sig once to each process of the tree, and continue those that are
 * stopped; a sig of 0 only tests for processes.  Return false if none is alive.
 * Each call reads all of /proc.  If /proc is missing or hides processes, the
 * command and its group are still reached.
 */
bool	child_tree_signal(struct child_tree *tree, int sig);
void	child_tree_release(struct child_tree *tree);

#endif /* LIB_PROC_CHILD_H */
