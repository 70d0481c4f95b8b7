/*
 * supervisor_protocol: the messages of "partsim start" and "partsim disk".
 *
 * These are not verbs, because they depend on the caller's directory and
 * environment.  "start" leaves a process behind, the supervisor, which still
 * has these and runs the command whenever the net asks.  The supervisor is in
 * all namespaces of the host except that of its processes, so no kill reaches
 * it.  It ends when the net closes the connection.  A proxy net has no hosts:
 * there the supervisor adopts the command's orphans, and kills them all before
 * it ends.  ps(1) shows it as partsim-keeper.
 *
 *	start:	START ->, <- RUN, RAN ->, <- DONE
 *		then in any order:  EXITED ->  and  <- RUN, RAN ->
 *	disk:	DISK ->, <- DONE
 *
 * Errors:  0, or -1 with errno; EPIPE means that the other side has ended.
 */
#ifndef CMD_PARTSIM_HOST_SUPERVISOR_PROTOCOL_H
#define CMD_PARTSIM_HOST_SUPERVISOR_PROTOCOL_H

#include <limits.h>

#include "lib/netctl/netctl.h"

/* A net listens on one of these in its directory. */
#define SUPERVISOR_HOSTS_SOCKET	"hosts.setup"
#define SUPERVISOR_PROXY_SOCKET	".proxy.setup"

#define SUPERVISOR_OUTPUT_LEN	128

enum supervisor_kind {
	/* Register a server; node, output and text (the command) are set. */
	SUPERVISOR_START,
	/* Register the directory in text as a disk; status is 1 for strict. */
	SUPERVISOR_DISK,
	/* The net asks the supervisor to run its command. */
	SUPERVISOR_RUN,
	/* The answer to RUN.  Unless status is 0, text has the error. */
	SUPERVISOR_RAN,
	/* The net's answer to START or DISK, with status and text as in RAN. */
	SUPERVISOR_DONE,
	/* The command has exited; status is as in a shell. */
	SUPERVISOR_EXITED
};

struct supervisor_message {
	enum supervisor_kind kind;
	int status;
	char node[NETCTL_NAME_MAX + 1];
	/* A file's name, perhaps cut short. */
	char output[SUPERVISOR_OUTPUT_LEN];
	char text[PATH_MAX];
};

int	supervisor_send(int sock, struct supervisor_message *message);
/* Wait for at most wait_ms, or with -1 for ever; then fail with ETIMEDOUT. */
int	supervisor_receive(int sock, struct supervisor_message *message,
	    int wait_ms);

#endif /* CMD_PARTSIM_HOST_SUPERVISOR_PROTOCOL_H */
