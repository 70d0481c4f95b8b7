/*
 * client_process: the processes of one client, and the pipes to them.  Nothing
 * here blocks.  The caller has opened the signals of lib/proc/job.h, and
 * ignores SIGPIPE.
 */
#ifndef CMD_LINCHECK_RUN_DRIVE_CLIENT_PROCESS_H
#define CMD_LINCHECK_RUN_DRIVE_CLIENT_PROCESS_H

#include "cmd/lincheck/run/workload/request.h"
#include "lib/base/buf.h"
#include "lib/proc/job.h"

#define CLIENT_NODE_MARK	"{node}"

struct client {
	char **argv;			/* The command, with the node's name. */
	/* The client's processes, or NULL while it has none. */
	struct job *job;
	int request_fd, answer_fd;	/* Each is -1 when closed. */
	/* The client's output since the last request. */
	struct buf received;
};

enum client_event {
	CLIENT_SILENT,			/* No complete line has arrived. */
	CLIENT_WROTE,			/* A line is complete, or too long. */
	CLIENT_GONE,			/* The client has closed its pipe. */
};

/* Each "{node}" in the command becomes node.  Ends the program on ENOMEM. */
void	client_init(struct client *client, char *const *command,
	    const char *node);
void	client_release(struct client *client);

/*
 * Start the command, with its output and errors going to log_fd.  Return the
 * status of job_start().
 */
int	client_start(struct client *client, int log_fd);

/* Write a request.  A failed write shows later, as an exit or a timeout. */
void	client_send(struct client *client, const struct request *request);
bool	client_has_read_request(const struct client *client);

/* Append what the client wrote to client->received. */
enum client_event client_receive(struct client *client);
void	client_forget_received(struct client *client);

/* Close the client's standard input, which normally makes it exit. */
void	client_close_input(struct client *client);

/* Begin to end all processes of the client.  An answer may still arrive. */
void	client_stop(struct client *client);

/* Has the command exited?  After client_stop(), all its processes must have. */
bool	client_has_ended(struct client *client);

/* Forget a client that was stopped and has ended.  It can then start again. */
void	client_close(struct client *client);

#endif /* CMD_LINCHECK_RUN_DRIVE_CLIENT_PROCESS_H */
