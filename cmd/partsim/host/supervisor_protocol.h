/*
 * supervisor_protocol: what "partsim start" and "partsim disk" say to the net.
 *
 * They are no verbs, because they depend on the caller's directory and
 * environment.  "start" leaves a process behind, the keeper, which still has
 * these and runs the command whenever the net asks.  The keeper is in all
 * namespaces of the host except that of its processes, so no kill reaches it.
 * It ends when the net closes the connection.  A proxy net has no hosts: there
 * the keeper adopts the command's orphans, and kills them all before it ends.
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
	/* It has node, output, and the command as text. */
	SUPERVISOR_START,
	/* It has node, dir as text, and status 1 for strict. */
	SUPERVISOR_DISK,
	SUPERVISOR_RUN,
	SUPERVISOR_RAN,	/* It has status, and unless that is 0 an error text. */
	/* It has status, and unless that is 0 an error text. */
	SUPERVISOR_DONE,
	/* It has the command's status, as in a shell. */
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
