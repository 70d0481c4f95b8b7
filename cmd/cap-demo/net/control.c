/* control: send verbs to partsim, and read its answers. */

#include "control.h"

#include <sys/socket.h>

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/cap-demo/base/signals.h"
#include "lib/clock.h"
#include "lib/exits.h"
#include "lib/num.h"
#include "lib/sock.h"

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
	char *path;

	if (asprintf(&path, "%s/control", n->dir) == -1)
		err(EX_OSERR, NULL);
	if ((n->control = sock_connect(path)) == -1)
		err(EX_UNAVAILABLE, "%s: no net is up there; "
		    "start one with partsim up", path);
	free(path);
}

static _Noreturn void
net_gone(void)
{
	errx(EX_UNAVAILABLE, "the net stopped answering; partsim says why");
}

static void
wait_control(struct net *n, short events, struct mono deadline)
{
	struct pollfd p = { .fd = n->control, .events = events };
	int rc = poll(&p, 1, mono_left_ms(deadline));

	signals_check();
	if (rc == 0)
		net_gone();
}

/* The start of the last line if it is the answer's last, else NULL. */
static char *
last_line(struct buf *b)
{
	char *p;

	if (b->len == 0 || b->data[b->len - 1] != '\n')
		return NULL;
	if (buf_reserve(b, 1) == -1)
		err(EX_OSERR, NULL);
	b->data[b->len - 1] = '\0';
	p = strrchr((char *)b->data, '\n');
	p = p == NULL ? (char *)b->data : p + 1;
	if (strncmp(p, "ok", 2) == 0 || strncmp(p, "err ", 4) == 0)
		return p;
	b->data[b->len - 1] = '\n';
	return NULL;
}

void
net_tell(struct net *n, struct buf *out, const char *format, ...)
{
	struct mono deadline = mono_after(TELL_NS);
	struct buf answer = { 0 };
	char *line, *last;
	va_list ap;
	int len;
	ssize_t r;

	va_start(ap, format);
	len = vasprintf(&line, format, ap);
	va_end(ap);
	if (len == -1)
		err(EX_OSERR, NULL);
	if (write(n->control, line, (size_t)len) != len ||
	    write(n->control, "\n", 1) != 1)
		net_gone();
	while ((last = last_line(&answer)) == NULL) {
		wait_control(n, POLLIN, deadline);
		if (buf_reserve(&answer, 65536) == -1)
			err(EX_OSERR, NULL);
		r = read(n->control, answer.data + answer.len, 65536);
		if (r == 0 || (r == -1 && errno != EAGAIN && errno != EINTR))
			net_gone();
		answer.len += r > 0 ? (size_t)r : 0;
	}
	if (last[0] == 'e') {
		char *why;
		long status = strtol(last + 4, &why, 10);

		errx((int)status, "%s:%s", line, why);
	}
	if (out != NULL) {
		buf_release(out);
		*out = answer;
	} else {
		buf_release(&answer);
	}
	free(line);
}

void
net_heal(struct net *n)
{
	net_tell(n, NULL, LIFT, n->facts->names[1], n->facts->names[1]);
	n->cut = false;
	n->changes++;
}

/* Read to the end of the control connection; false: it did not come in time. */
static bool
read_answers(const struct net *n)
{
	struct pollfd p = { .fd = n->control, .events = POLLIN };
	struct mono deadline = mono_after(HEAL_NS);
	char answer[4096];

	(void)shutdown(n->control, SHUT_WR);
	while (poll(&p, 1, mono_left_ms(deadline)) == 1)
		if (read(n->control, answer, sizeof(answer)) <= 0)
			return true;
	return false;
}

/*
 * A net of the user goes on when we end, without our partition.  The answer to
 * an earlier verb may be under way, and the net obeys only after it was read.
 */
void
control_lift(struct net *n)
{
	if (n->cut && n->partsim.pid == 0 && n->control != -1 &&
	    dprintf(n->control, LIFT "\n", n->facts->names[1],
	    n->facts->names[1]) > 0 && !read_answers(n))
		warnx("%s: the net does not answer, so the partition may "
		    "remain; end it with partsim heal", n->dir);
	n->cut = false;
}
