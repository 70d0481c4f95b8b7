/* partsim_control: send verbs to partsim, and read its answers. */

#include "partsim_control.h"

#include <sys/socket.h>

#include <err.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "cmd/cap-demo/base/signals.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define REPLY_NS	(10 * NUM_NS_PER_S)
#define HEAL_NS		NUM_NS_PER_S

/*
 * The verb "heal" would also lift the user's own faults.  This verb instead
 * replaces our partition with one that only cuts a node off from itself.
 */
#define LIFT		"partition pairs %s/%s"

void
control_open(struct net *net)
{
	if (netctl_connect(&net->control, net->dir) == -1)
		err(EX_UNAVAILABLE, "%s/control: no net is up there; "
		    "start one with partsim up", net->dir);
}

/* Send a verb and await its reply.  Unlike netctl_ask(), exit on a signal. */
static int
send_and_await_reply(struct net *net, const char *line,
    struct netctl_reply *reply)
{
	struct mono deadline = mono_after(REPLY_NS);
	int rc;

	if (netctl_send(&net->control, line, deadline) == -1)
		return -1;
	do {
		signals_exit_if_caught();
		rc = netctl_receive(&net->control, reply, deadline);
	} while (rc == -1 && errno == EINTR);
	return rc;
}

struct netctl_reply
net_send_verb(struct net *net, const char *format, ...)
{
	struct netctl_reply reply;
	char *line;
	va_list ap;

	va_start(ap, format);
	if (vasprintf(&line, format, ap) == -1)
		err(EX_OSERR, NULL);
	va_end(ap);
	if (send_and_await_reply(net, line, &reply) == -1) {
		if (errno == ENOMEM)
			err(EX_OSERR, NULL);
		errx(EX_UNAVAILABLE,
		    "the net stopped answering; see partsim's messages for the "
		    "cause");
	}
	if (reply.status != EX_OK)
		errx(reply.status, "%s: %s", line, reply.text);
	free(line);
	return reply;
}

void
net_heal(struct net *net)
{
	(void)net_send_verb(net, LIFT, net->facts->names[1],
	    net->facts->names[1]);
	net->is_cut = false;
	net->expected_changes++;
}

/*
 * Send a verb, and return whether partsim has handled it.  partsim does so only
 * after we have read any earlier reply, so read until it closes the connection.
 */
static bool
send_verb_and_await_close(struct netctl_client *control, const char *line)
{
	struct mono deadline = mono_after(HEAL_NS);
	struct netctl_reply reply;

	if (netctl_send(control, line, deadline) == -1)
		return false;
	(void)shutdown(control->fd, SHUT_WR);
	while (netctl_receive(control, &reply, deadline) == 0)
		;
	return errno == EPIPE;
}

/* The user's net outlives us, and must not be left partitioned. */
void
control_lift_partition(struct net *net)
{
	char line[sizeof(LIFT) + 2 * sizeof(net->facts->names[1])];

	if (!net->is_cut || net->partsim.pid != 0)
		return;
	(void)snprintf(line, sizeof(line), LIFT, net->facts->names[1],
	    net->facts->names[1]);
	if (!send_verb_and_await_close(&net->control, line))
		warnx("%s: the net does not answer, so the partition may "
		    "remain; end it with partsim heal", net->dir);
	net->is_cut = false;
}
