/*
 * child_process: start and stop a program of dsutils that reports when it is
 * ready.
 */
#ifndef CMD_CAP_DEMO_NET_CHILD_PROCESS_H
#define CMD_CAP_DEMO_NET_CHILD_PROCESS_H

#include <sys/types.h>

struct process {
	pid_t pid;			/* This is 0 if it is not running. */
	int ready_fd;			/* Our end of its --ready-fd pipe. */
};

/*
 * Start a program with --ready-fd.  It does not get the terminal's ^C, and ends
 * when we do.  args holds cnt words, and has room for three more.
 */
void	process_start(struct process *process, const char *program,
	    char *args[], size_t cnt);
/* Wait until the process is ready.  Exit if it ends or takes too long. */
void	process_await_ready(struct process *process, const char *description);
void	process_stop(struct process *process, int sig);

#endif /* CMD_CAP_DEMO_NET_CHILD_PROCESS_H */
