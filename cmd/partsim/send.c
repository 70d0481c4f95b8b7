/* send: verbs to a net that is up, one by one, and its answers. */

#include <sys/socket.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/partsim/control/netctl.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/exits.h"
#include "lib/num.h"
#include "lib/sock.h"
#include "partsim.h"

#define START_NS	(2 * NUM_NS_PER_S)	/* a net may need to come up */

struct session {
	const struct options *o;
	FILE *in;			/* the net's answers */
	int fd;
	unsigned long line_no;		/* of standard input, or 0 */
	bool mute;			/* print only errors */
	int status;
};

static int
open_control(const char *net, bool quiet)
{
	struct mono limit = mono_after(START_NS);
	struct buf path = { 0 };
	bool told = quiet;
	int fd, flags;

	if (buf_printf(&path, "%s/control", net) == -1 ||
	    buf_put_byte(&path, '\0') == -1)
		err(EX_OSERR, NULL);
	/* It may be on its way: "partsim up & partsim cut n1 n2". */
	while ((fd = sock_connect((char *)path.data)) == -1 &&
	    (errno == ENOENT || errno == ECONNREFUSED || errno == EAGAIN) &&
	    !mono_passed(limit)) {
		if (!told && mono_left_ns(limit) < START_NS / 2) {
			warnx("%s: no net is up there; waiting for one", net);
			told = true;
		}
		(void)usleep(10000);
	}
	if (fd == -1) {
		if (errno == EACCES || errno == EPERM)
			err(EX_NOPERM, "%s", path.data);
		if (errno == ENAMETOOLONG)
			err(EX_CANTCREAT, "%s", path.data);
		errx(EX_UNAVAILABLE, "%s: no net is up there (%s); "
		    "start one with: partsim -C %s up", net, strerror(errno),
		    net);
	}
	flags = fcntl(fd, F_GETFL);
	if (flags == -1 || fcntl(fd, F_SETFL, flags & ~O_NONBLOCK) == -1)
		err(EX_OSERR, NULL);
	buf_release(&path);
	return fd;
}

/* A net that has closed already may have said why: the answer tells. */
static void
send_all(int fd, const char *data, size_t len)
{
	ssize_t w;

	while (len > 0) {
		w = send(fd, data, len, MSG_NOSIGNAL);
		if (w == -1 && errno == EINTR)
			continue;
		if (w == -1)
			return;
		data += w;
		len -= (size_t)w;
	}
}

/*
 * Print one answer: its lines, and the ok line unless it only counts them.
 * -1: the net is gone.
 */
static int
take_answer(struct session *s)
{
	char *line = NULL, *text;
	bool body = false;
	size_t cap = 0;
	ssize_t len;
	long status;
	int rc = -1;

	while ((len = getline(&line, &cap, s->in)) != -1) {
		if (line[0] == ' ') {
			body = true;
			if (!s->mute)
				fputs(line + 1, stdout);
			continue;
		}
		rc = 0;
		if (len > 0 && line[len - 1] == '\n')
			line[len - 1] = '\0';
		if (strncmp(line, "err ", 4) == 0) {
			status = strtol(line + 4, &text, 10);
			text += strspn(text, " ");
			if (s->line_no > 0)
				warnx("stdin:%lu: %s", s->line_no, text);
			else
				warnx("%s", text);
			s->status = status > 0 && status < 126 ? (int)status :
			    EX_PROTOCOL;
		} else if (!body && !s->o->quiet && !s->mute) {
			puts(line);
		}
		break;
	}
	free(line);
	if (fflush(stdout) == EOF)
		err(EX_IOERR, "stdout");
	return rc;
}

/* Send a line and print its answer; false: the line asks for nothing. */
static bool
ask(struct session *s, const char *line)
{
	char err[NETCTL_ERR_MAX];
	const char *end = "\n";
	struct netctl c;
	size_t len;
	int rc;

	if ((rc = netctl_parse(&c, line, err)) == 0)
		return false;
	if (rc == 1 && s->o->json && c.what != NETCTL_JSON &&
	    (c.verb == NETCTL_STATUS || c.verb == NETCTL_LOG)) {
		line = c.text;
		end = " json\n";
	}
	len = strcspn(line, "\n");
	/* The net would end the connection, and not hear the lines after it. */
	if (s->line_no > 0 && len + strlen(end) > NETCTL_LINE_MAX) {
		warnx("stdin:%lu: a line of more than %d bytes", s->line_no,
		    NETCTL_LINE_MAX - 1);
		s->status = EX_DATAERR;
		return true;
	}
	send_all(s->fd, line, len);
	send_all(s->fd, end, strlen(end));
	if (take_answer(s) == -1)
		errx(EX_UNAVAILABLE, "no answer: the net went down, or has too "
		    "many clients");
	return true;
}

static void
from_stdin(struct session *s)
{
	char *line = NULL;
	size_t cap = 0;
	ssize_t len;

	while ((len = getline(&line, &cap, stdin)) != -1) {
		s->line_no++;
		if (memchr(line, '\0', (size_t)len) != NULL)
			errx(EX_DATAERR, "stdin:%lu: a NUL", s->line_no);
		(void)ask(s, line);
	}
	if (!feof(stdin))
		err(EX_IOERR, "stdin");
	free(line);
}

static void
begin(struct session *s)
{
	s->fd = open_control(s->o->net, s->o->quiet);
	if ((s->in = fdopen(s->fd, "r")) == NULL)
		err(EX_OSERR, NULL);
}

int
partsim_find(const struct options *o, const char *node)
{
	struct session s = { .o = o, .mute = true };
	char line[NETCTL_NAME_MAX + 8];

	(void)snprintf(line, sizeof(line), "peers %s", node);
	begin(&s);
	(void)ask(&s, line);
	fclose(s.in);
	return s.status;
}

int
partsim_send(const struct options *o, int argc, char *argv[])
{
	struct session s = { .o = o };
	struct buf line = { 0 };

	begin(&s);
	if (argc == 0) {
		from_stdin(&s);
		fclose(s.in);
		return s.status;
	}
	for (int i = 0; i < argc; i++) {
		if (strpbrk(argv[i], "\r\n") != NULL)
			errx(EX_USAGE, "a line break in an argument");
		/* Without its operands, a verb may mean all nodes, or any. */
		if (i > 0 && argv[i][strspn(argv[i], " \t")] == '\0')
			warnx("operand %d of %s is empty, and is left out", i,
			    argv[0]);
		if (buf_printf(&line, "%s%s", i > 0 ? " " : "", argv[i]) == -1)
			err(EX_OSERR, NULL);
	}
	if (line.len >= NETCTL_LINE_MAX)
		errx(EX_USAGE, "a line of more than %d bytes",
		    NETCTL_LINE_MAX - 1);
	if (buf_put_byte(&line, '\0') == -1)
		err(EX_OSERR, NULL);
	if (!ask(&s, (char *)line.data))
		errx(EX_USAGE, "no verb");
	buf_release(&line);
	fclose(s.in);
	return s.status;
}
