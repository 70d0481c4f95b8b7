/*
 * client: the processes of one client, and the pipes to them.  Nothing here
 * blocks.  The caller has opened the signals of lib/proc/job.h, and ignores
 * SIGPIPE.
 */
#ifndef CMD_LINCHECK_RUN_DRIVE_CLIENT_H
#define CMD_LINCHECK_RUN_DRIVE_CLIENT_H

#include "cmd/lincheck/run/workload/request.h"
#include "lib/base/buf.h"
#include "lib/proc/job.h"

#define CLIENT_NODE_MARK	"{node}"

struct client {
	char **argv;			/* The command, with the node's name. */
	struct job *job;		/* NULL while it has no processes. */
	int request_fd, answer_fd;	/* Each is -1 when closed. */
	struct buf received;		/* What it wrote since the request. */
};

enum client_news {
	CLIENT_SILENT,			/* It has not completed a line. */
	CLIENT_WROTE,			/* It has, or the line is too long. */
	CLIENT_GONE,			/* It has closed its pipe. */
};

/* Each "{node}" in the command becomes node.  Ends the program on ENOMEM. */
void	client_init(struct client *client, char *const *command,
	    const char *node);
void	client_release(struct client *client);

/* Its output and errors go to log_fd.  Returns what job_start() returns. */
int	client_start(struct client *client, int log_fd);

/* A failure shows later, because the client is gone or does not answer. */
void	client_send(struct client *client, const struct request *request);
bool	client_has_read_request(const struct client *client);

/* Append what the client wrote to client->received. */
enum client_news client_receive(struct client *client);
void	client_forget_received(struct client *client);

/* Give it end of file, on which a client normally exits. */
void	client_close_input(struct client *client);

/* Begin to end all its processes.  Until then it can still write. */
void	client_stop(struct client *client);

/* Has the command exited, or after client_stop() every process? */
bool	client_has_ended(struct client *client);

/* Forget a client that was stopped and has ended.  It can then start again. */
void	client_close(struct client *client);

#endif /* CMD_LINCHECK_RUN_DRIVE_CLIENT_H */
