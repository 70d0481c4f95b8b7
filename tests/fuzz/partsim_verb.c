/*
 * partsim_verb: bytes as lines for partsim, obeyed by a net in this process:
 * asked directly, over its control socket, or as a scenario, as the first byte
 * says.  What reaches outside (link, node listen, pid) is only parsed.  A line
 * means the same once it has been stripped for the log, and an answer ends its
 * line.
 *
 * Words:   lib/netctl cmd/partsim/verb/verb.c
 */

#include <sys/socket.h>

#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "fuzz.h"
#include "cmd/partsim/net/net.h"
#include "lib/netctl/netctl.h"
#include "lib/os/sock.h"

#define LINES_MAX	64
#define CALLERS		4

static struct net *net;
static int listener = -1, callers[CALLERS];

static void
open_net(void)
{
	struct net_options o = { .seed = 1 };
	struct buf reply = { 0 };

	must(net_open(&net, "net", &o) == 0);
	(void)net_run_command(net, "node n1", &reply);
	(void)net_run_command(net, "node n2", &reply);
	(void)net_run_command(net, "node n3", &reply);
	(void)net_run_command(net, "frame n1 n2 line", &reply);
	must((listener = sock_listen("net/n2/raft", 0600)) != -1);
	for (int i = 0; i < CALLERS; i++)
		callers[i] = sock_connect("net/n1/to/n2");
	buf_release(&reply);
}

static void
close_net(void)
{
	for (int i = 0; i < CALLERS; i++)
		if (callers[i] != -1)
			close(callers[i]);
	close(listener);
	net_close(net);
	net = NULL;
}

/* May the net see it? */
static bool
harmless(const char *line)
{
	static struct netctl c, again;
	char why[NETCTL_ERR_MAX];

	if (netctl_parse(&c, line, why) != 1)
		return true;
	must(netctl_parse(&again, c.text, why) == 1 &&
	    again.verb == c.verb && again.words_cnt == c.words_cnt);
	return c.verb != NETCTL_LINK && c.verb != NETCTL_SOCKET &&
	    (c.verb != NETCTL_NODE || c.what == NETCTL_PLAIN) &&
	    c.repeat <= 10 && strchr(c.rest, '/') == NULL;
}

static void
turn(void)
{
	int fd;

	for (int i = 0; i < CALLERS; i++)
		if (callers[i] != -1)
			(void)send(callers[i], "x\n", 2,
			    MSG_NOSIGNAL | MSG_DONTWAIT);
	(void)net_step(net, mono_after(0));
	if ((fd = sock_accept(listener)) != -1)
		close(fd);
}

static void
obey(const char *line)
{
	struct buf reply = { 0 };

	(void)net_run_command(net, line, &reply);
	must(reply.len == 0 || reply.data[reply.len - 1] == '\n');
	buf_release(&reply);
	turn();
}

/* All lines over the control socket, in pieces, some of it never read. */
static void
ask(const struct buf *lines, size_t step)
{
	char answers[65536];
	size_t at = 0;
	ssize_t w;
	int fd;

	if ((fd = sock_connect("net/control")) == -1)
		return;
	for (int turns = 0; turns < 200 && at < lines->len; turns++) {
		w = send(fd, lines->data + at, lines->len - at < step ?
		    lines->len - at : step, MSG_NOSIGNAL | MSG_DONTWAIT);
		at += w > 0 ? (size_t)w : 0;
		turn();
		if (step % 2 == 0)
			(void)recv(fd, answers, sizeof(answers), MSG_DONTWAIT);
	}
	close(fd);
	turn();
}

static void
play(const struct buf *lines)
{
	char why[512];
	int fds[2];

	if (net_state(net) == NET_RUNNING || lines->len > 60000 ||
	    pipe2(fds, O_CLOEXEC) == -1)
		return;
	must(write(fds[1], lines->data, lines->len) ==
	    (ssize_t)lines->len);
	close(fds[1]);
	(void)net_start_scenario(net, fds[0], "fuzz", why, sizeof(why));
	for (int i = 0; i < 5; i++)
		turn();
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static unsigned int runs;
	char line[NETCTL_LINE_MAX + 64];
	struct buf lines = { 0 };
	size_t at = 1, len;

	if (size < 2)
		return 0;
	if (net == NULL)
		open_net();
	for (int cnt = 0; at < size && cnt < LINES_MAX; cnt++) {
		const uint8_t *nl = memchr(data + at, '\n', size - at);

		len = nl != NULL ? (size_t)(nl - data) - at : size - at;
		if (len < sizeof(line)) {
			memcpy(line, data + at, len);
			line[len] = '\0';
			if (!harmless(line))
				len = 0;
			else if (data[0] % 3 == 0)
				obey(line);
			must(buf_put(&lines, data + at, len) == 0 &&
			    buf_put_byte(&lines, '\n') == 0);
		}
		at += (nl != NULL ? (size_t)(nl - data) : size) + 1 - at;
	}
	if (data[0] % 3 == 1)
		ask(&lines, data[0] + (size_t)1);
	else if (data[0] % 3 == 2)
		play(&lines);
	buf_release(&lines);
	/* A net of its own now and then, for what close must clean up. */
	if (++runs % 16 == 0)
		close_net();
	return 0;
}
