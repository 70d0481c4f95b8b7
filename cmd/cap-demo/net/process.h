/* process: start and stop a program of dsutils that reports when it is ready. */
#ifndef CMD_CAP_DEMO_NET_PROCESS_H
#define CMD_CAP_DEMO_NET_PROCESS_H

#include <sys/types.h>

struct process {
	pid_t pid;			/* 0: none */
	int ready;			/* read end of its ready descriptor */
};

/*
 * Start it with --ready-fd, out of reach of the terminal's ^C; it dies when we
 * do.  args holds cnt words and has room for three more.
 */
void	process_start(struct process *c, const char *program, char *args[],
	    size_t cnt);
void	process_await(struct process *c, const char *what);	/* or exit */
void	process_stop(struct process *c, int sig);

#endif /* CMD_CAP_DEMO_NET_PROCESS_H */
