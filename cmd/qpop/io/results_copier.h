/*
 * results_copier: a process that copies the output of one command into files.
 *
 * The command writes to pipes, because it would truncate a file by opening
 * /dev/stdout.  The copier reads them until their last writer has gone, so the
 * command and its descendants can print while qpop is suspended or dead.
 *
 * Errors:  0, or -1 with errno.
 */
#ifndef CMD_QPOP_IO_RESULTS_COPIER_H
#define CMD_QPOP_IO_RESULTS_COPIER_H

#define COPIER_STREAMS	2	/* The streams are stdout and stderr. */

struct copier {
	int socket;
	int pipe_fds[COPIER_STREAMS];	/* The command writes to these. */
};

#define COPIER_NONE	((struct copier){ -1, { -1, -1 } })

/*
 * Start the process that forks all copiers.  Call this before a queue is
 * opened: a process that inherits a queue's mappings keeps its locks alive.
 */
int	copier_start_fork_server(void);

/* End the process that forks copiers, if it runs.  The copiers go on. */
void	copier_stop_fork_server(void);

/* The files stay the caller's.  Call copier_release() even after a failure. */
int	copier_start(struct copier *copier, const int file_fds[COPIER_STREAMS]);

/* Wait until all output so far is in the files; fail if any of it was lost. */
int	copier_flush(const struct copier *copier);

/* Close the pipes.  The process serves another command, or ends by itself. */
void	copier_release(struct copier *copier);

#endif /* CMD_QPOP_IO_RESULTS_COPIER_H */
