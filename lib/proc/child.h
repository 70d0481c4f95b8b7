/*
 * child: the parts of running other programs.  Most callers want job.h.
 *
 * Source:  clone(2) as vfork(2) uses it, credentials(7) on process groups,
 *          prctl(2) on subreapers.
 * Signals: a command gets signals and limit of open files as our program was
 *          given them: what was ignored then (nohup, trap '' HUP) is ignored,
 *          and nothing else is, whatever we have set since.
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
	int ours, its;		/* equal: the command just inherits it */
};

struct child_plan {
	char *const *argv;
	const char *path;	/* from child_find(); NULL: look for argv[0] */
	char *const *env;	/* NULL: ours */
	const struct child_fd *fds;	/* in this order; an ours is never */
	size_t fds_cnt;		/* the number of an earlier its */
	bool foreground;	/* child_foreground(), for a command that may use
				 * the terminal; false: a group of its own */
	int on_death;		/* it gets this signal when our thread dies; 0 */
};

/*
 * Start a command: its pid, once it is the command.
 * 0: the command is not there or cannot be executed; errno says why, and
 * child_status_of() has the exit status for that.
 * -1: the system refused (EAGAIN, EMFILE, ENOMEM): the command may be fine.
 *
 * Descriptors that are not close-on-exec are inherited.  A standard stream that
 * was closed when our program began is a /dev/null for the command.
 */
pid_t	child_start(const struct child_plan *plan);

/* The command's file by PATH, as execvp(3) looks; malloc'd.  NULL with errno. */
char	*child_find(const char *name);

/* The same for a program of dsutils, which is first sought beside our own. */
char	*child_find_sibling(const char *name);

/* EX_NOTFOUND or EX_CANNOTRUN, for the errno of a command that did not start. */
int	child_status_of(int errnum);

/* Of a command that ended: what a shell has in $?, from a status of wait(2). */
int	child_shell_status(int status);

/* --- at a terminal ------------------------------------------------------- */

/* Does the terminal belong to our process group now? */
bool	child_foreground(void);

/*
 * Did the terminal send this signal to all of our process group, so that a
 * command in the foreground has it already?  code is its si_code.  A hangup
 * goes to the leader of the session alone.  Safe in a signal handler.
 */
bool	child_has_signal(int sig, int code);

/*
 * Pass such a signal on if the command in the foreground has missed it, because it
 * made a group of its own, as timeout(1) does.  Safe in a signal handler.
 */
void	child_pass_key(pid_t pid, int sig);

/*
 * To a command that has not been waited for: its process group, or, if it shares
 * one, the command and what it started in that group.  SIGCONT follows INT, TERM,
 * HUP and QUIT, because a stopped process would not act on them.
 */
void	child_signal(pid_t pid, int sig);

/*
 * Has the kernel stopped this command (0: any) because it used the terminal from a
 * group of its own?  No shell can see that, so the user has to be told.
 */
bool	child_wants_terminal(pid_t pid);

#define CHILD_NO_TERMINAL	"stopped, because it wants the terminal and is " \
	"not in the foreground"

/*
 * Has the command stopped since this was last asked?  To be asked after each SIGCHLD.
 *
 * The program of a command in the foreground ignores SIGTSTP while that runs, and
 * calls child_stop_job() when the command has stopped.  So a command has time to
 * tidy up the screen, or may stop by itself, as ssh(1) does for "~^Z".
 */
bool	child_stopped(pid_t pid);

/* Stop our process group, so that the shell gives its prompt, until fg or bg. */
void	child_stop_job(void);

/* --- all that is below us ------------------------------------------------ */

/*
 * From now on a process that loses its parent, anywhere below us, becomes our
 * child, so that nothing can leave child_below().  What was there before is none
 * of our business, and is never counted.
 */
int	child_adopt(void);

/*
 * The living processes below root: children, their children, and so on.  Their
 * number, -1 when /proc cannot be read.  *pids is malloc'd, the caller's.
 * Another user's may be hidden; child_none() finds them.
 */
ssize_t	child_below(pid_t root, pid_t **pids);

/* After child_adopt(): is nothing left below us, dead ones waited for? */
bool	child_none(void);

/* --- ending a command with all that it started --------------------------- */

/*
 * The processes of a command: itself, its group, their descendants in any group,
 * and those that have lost their parents.  A program with one command keeps such
 * orphans by child_adopt().  A program with several knows them by a file that the
 * command inherited, as mark or as standard error, and from earlier searches.
 */
struct child_tree {
	pid_t command;		/* 0 once it has been waited for */
	pid_t group;		/* the command's pid, in case it leads one; 0 */
	bool adopted;		/* all below us belongs to it; or else */
	int mark;		/* a descriptor of ours and of this command alone */
	pid_t spared;		/* gets no signal; 0 */
	struct process *seen;	/* by the last search; NULL at first */
	size_t seen_cnt;
};

/*
 * Send sig (0: none) once to each process, and continue those that are stopped.
 * False: none is alive.  Each call reads all of /proc; where that is missing or
 * hides processes, the command and its group are still reached.
 */
bool	child_tree_signal(struct child_tree *t, int sig);
void	child_tree_release(struct child_tree *t);

#endif /* LIB_PROC_CHILD_H */
