/* control: send verbs to partsim, and read its answers. */

#include "control.h"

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

#define TELL_NS		(10 * NUM_NS_PER_S)
#define HEAL_NS		NUM_NS_PER_S

/*
 * "heal" would also lift what the user of a net has cut or held.  A partition that
 * only keeps a node from itself ends ours, and nothing else.
 */
#define LIFT		"partition pairs %s/%s"

void
control_open(struct net *n)
{
	if (netctl_connect(&n->control, n->dir) == -1)
		err(EX_UNAVAILABLE, "%s/control: no net is up there; "
		    "start one with partsim up", n->dir);
}

/* Unlike netctl_ask(), this lets a signal end the program. */
static int
ask_net(struct net *n, const char *line, struct netctl_reply *reply)
{
	struct mono deadline = mono_after(TELL_NS);
	int rc;

	if (netctl_send(&n->control, line, deadline) == -1)
		return -1;
	do {
		signals_check();
		rc = netctl_receive(&n->control, reply, deadline);
	} while (rc == -1 && errno == EINTR);
	return rc;
}

struct netctl_reply
net_tell(struct net *n, const char *format, ...)
{
	struct netctl_reply reply;
	char *line;
	va_list ap;

	va_start(ap, format);
	if (vasprintf(&line, format, ap) == -1)
		err(EX_OSERR, NULL);
	va_end(ap);
	if (ask_net(n, line, &reply) == -1) {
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
net_heal(struct net *n)
{
	(void)net_tell(n, LIFT, n->facts->names[1], n->facts->names[1]);
	n->cut = false;
	n->changes++;
}

/*
 * The answer to an earlier verb may be under way, and the net obeys only after
 * it was read.  So read until the net closes the connection.
 */
static bool
send_last_verb(struct netctl_client *control, const char *line)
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

/* A net of the user goes on when we end, without our partition. */
void
control_lift(struct net *n)
{
	char line[sizeof(LIFT) + 2 * sizeof(n->facts->names[1])];

	if (!n->cut || n->partsim.pid != 0)
		return;
	(void)snprintf(line, sizeof(line), LIFT, n->facts->names[1],
	    n->facts->names[1]);
	if (!send_last_verb(&n->control, line))
		warnx("%s: the net does not answer, so the partition may "
		    "remain; end it with partsim heal", n->dir);
	n->cut = false;
}
