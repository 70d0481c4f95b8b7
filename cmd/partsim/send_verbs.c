/* send_verbs: verbs to a net that is up, one by one, and its answers. */

#include <err.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "partsim.h"
#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/opt.h"
#include "lib/cli/quote.h"
#include "lib/json/json.h"
#include "lib/netctl/client.h"
#include "lib/netctl/netctl.h"

#define START_NS	(2 * NUM_NS_PER_S)	/* a net may need to come up */
#define STDIN_LINE_MAX	(128U << 20)		/* bytes, even of a comment */

struct session {
	const struct options *o;
	struct netctl_client client;
	unsigned long line_no;		/* of standard input, or 0 */
	bool mute;			/* print only errors */
	int status;
};

static void
open_session(struct session *s)
{
	struct mono limit = mono_after(START_NS);
	const char *net = s->o->net;
	bool told = s->o->quiet;

	while (netctl_connect(&s->client, net) == -1) {
		/* It may be on its way: "partsim up & partsim cut n1 n2". */
		bool may_come = errno == ENOENT || errno == ECONNREFUSED ||
		    errno == EAGAIN;

		if (errno == EACCES || errno == EPERM)
			err(EX_NOPERM, "%s/control", net);
		if (errno == ENAMETOOLONG)
			err(EX_CANTCREAT, "%s/control", net);
		if (!may_come || mono_passed(limit))
			errx(EX_UNAVAILABLE, "%s: no net is up there (%s); "
			    "start one with: partsim -C %s up %s &", net,
			    strerror(errno), quote_word(net),
			    s->o->suitable_net);
		if (!told && mono_left_ns(limit) < START_NS / 2) {
			warnx("%s: no net is up there; waiting for one", net);
			told = true;
		}
		(void)usleep(10000);
	}
}

/* Print the lines of a reply, and its ok line unless that only counts them. */
static void
print_reply(struct session *s, const struct netctl_reply *reply)
{
	if (!s->mute)
		fputs(reply->body, stdout);
	if (reply->status != EX_OK) {
		if (s->line_no > 0)
			warnx("stdin:%lu: %s", s->line_no, reply->text);
		else
			warnx("%s", reply->text);
		s->status = reply->status;
	} else if (reply->body[0] == '\0' && !s->o->quiet && !s->mute) {
		printf("ok%s%s\n", reply->text[0] != '\0' ? " " : "",
		    reply->text);
	}
	if (fflush(stdout) == EOF || ferror(stdout))
		err(EX_IOERR, "stdout");
	if (reply->warning[0] != '\0' && !s->o->quiet)
		warnx("%s", reply->warning);
}

/* Is the node in a set such as "n1,n2" or "all"? */
static bool
is_in_set(const char *set, const char *node)
{
	if (strcmp(set, "all") == 0)
		return true;
	while (*set != '\0') {
		size_t len = strcspn(set, ",");

		if (len == strlen(node) && strncmp(set, node, len) == 0)
			return true;
		set += len + strspn(set + len, ",");
	}
	return false;
}

/* Return a string of a status line, kept in text; NULL if it has none. */
static const char *
read_member(const struct json_value *line, const char *name, struct buf *text)
{
	struct json_value value = json_find_member(line, name);

	if (value.kind != JSON_STRING)
		return NULL;
	return json_to_text(&value, text);
}

/*
 * Name the files that a power cut has changed on these nodes.  Scripts read its
 * answer and its warnings, so the names are in the status instead.
 */
static void
name_undone_files(struct session *s, const char *nodes)
{
	struct netctl_reply reply;
	const char *rest;

	if (netctl_ask(&s->client, "status json", &reply, MONO_NEVER) == -1)
		return;
	for (rest = reply.body; *rest != '\0'; rest += strspn(rest, "\n")) {
		struct buf node_text = { 0 }, undone_text = { 0 };
		const char *node, *undone, *why;
		size_t len = strcspn(rest, "\n");
		struct json_value line;

		if (json_parse(rest, len, &line, &why) == -1)
			return;
		node = read_member(&line, "node", &node_text);
		undone = read_member(&line, "undone", &undone_text);
		if (node != NULL && undone != NULL && is_in_set(nodes, node))
			warnx("%s: %s", node, undone);
		buf_release(&node_text);
		buf_release(&undone_text);
		rest += len;
	}
}

/* Print the nodes that the status names, each once. */
static void
list_nodes(struct session *s)
{
	char seen[NETCTL_NODES_MAX * (NETCTL_NAME_MAX + 1) + 1] = "";
	struct netctl_reply reply;
	struct buf text = { 0 };
	const char *rest;
	int column = 0;

	if (netctl_ask(&s->client, "status json", &reply, MONO_NEVER) == -1)
		return;
	for (rest = reply.body; *rest != '\0'; rest += strspn(rest, "\n")) {
		size_t len = strcspn(rest, "\n"), used = strlen(seen);
		struct json_value line;
		const char *node, *why;

		if (json_parse(rest, len, &line, &why) == -1)
			break;
		rest += len;
		text.len = 0;
		if ((node = read_member(&line, "from", &text)) == NULL)
			node = read_member(&line, "node", &text);
		if (node == NULL || !netctl_name_ok(node) ||
		    is_in_set(seen, node))
			continue;
		(void)snprintf(seen + used, sizeof(seen) - used, "%s,", node);
		opt_list_name("Nodes", node, &column);
	}
	if (column > 0)
		putc('\n', stderr);
	buf_release(&text);
}

/* Help a user who has named a node that does not exist. */
static void
suggest_nodes(struct session *s, const char *error)
{
	const char *cluster = getenv("RAFT_DIR");

	if (strcmp(error, "no node \"leader\"") == 0 && cluster != NULL &&
	    cluster[0] != '\0')
		warnx("for the leader of the Raft cluster, write "
		    "$(raftctl leader)");
	list_nodes(s);
}

static bool
cuts_power_now(const struct netctl *c)
{
	return c->verb == NETCTL_POWERCUT && !c->has_at && c->every_ns == 0;
}

/* Send a line and print its answer; false: the line asks for nothing. */
static bool
ask(struct session *s, const char *line)
{
	char why[NETCTL_ERR_MAX], *request;
	const char *end = "";
	struct netctl_reply reply;
	struct netctl c;
	bool is_valid;
	size_t len;
	int rc;

	if ((rc = netctl_parse(&c, line, why)) == 0)
		return false;
	is_valid = rc == 1;
	if (is_valid && s->o->json && c.what != NETCTL_JSON &&
	    (c.verb == NETCTL_STATUS || c.verb == NETCTL_LOG)) {
		line = c.text;
		end = " json";
	}
	len = strcspn(line, "\n");
	/* The net would end the connection, and not hear the lines after it. */
	if (s->line_no > 0 && len + strlen(end) >= NETCTL_LINE_MAX) {
		warnx("stdin:%lu: a line of more than %d bytes", s->line_no,
		    NETCTL_LINE_MAX - 1);
		s->status = EX_DATAERR;
		return true;
	}
	if (asprintf(&request, "%.*s%s", (int)len, line, end) == -1)
		err(EX_OSERR, NULL);
	rc = netctl_ask(&s->client, request, &reply, MONO_NEVER);
	free(request);
	if (rc == -1 && errno == ENOMEM)
		err(EX_OSERR, NULL);
	if (rc == -1)
		errx(EX_UNAVAILABLE, "no answer: the net went down, or has too "
		    "many clients");
	if (reply.status == EX_USAGE && s->line_no == 0)
		help_show_usage(line, reply.text);
	print_reply(s, &reply);
	if (is_valid && cuts_power_now(&c) && reply.status == EX_OK &&
	    !s->o->quiet && isatty(STDERR_FILENO))
		name_undone_files(s, c.a);
	else if (reply.status == EX_NOINPUT && s->line_no == 0 &&
	    strncmp(reply.text, "no node ", 8) == 0)
		suggest_nodes(s, reply.text);
	else if (strcmp(reply.text, "stopped=0") == 0 && s->line_no == 0 &&
	    !s->o->quiet && isatty(STDERR_FILENO))
		warnx("nothing was scheduled, and the net is still up; quit "
		    "takes the net down");
	return true;
}

/* Append the lines of an answer to text; return false if the verb fails. */
static bool
append_answer(struct session *s, const char *line, struct buf *text)
{
	struct netctl_reply reply;

	if (netctl_ask(&s->client, line, &reply, MONO_NEVER) == -1 ||
	    reply.status != EX_OK)
		return false;
	if (buf_put_str(text, reply.body) == -1)
		err(EX_OSERR, NULL);
	return true;
}

static bool
wants_status_screen(const struct options *o, const char *line)
{
	return strcmp(line, "status") == 0 && !o->json && isatty(STDOUT_FILENO);
}

/* Print the net's status for a terminal, or report why there is none. */
static void
show_status_screen(struct session *s)
{
	struct buf status = { 0 };

	if (!append_answer(s, "status json", &status)) {
		(void)ask(s, "status");
		return;
	}
	/* The first answer omits unused links of "?", even if they are slow. */
	(void)append_answer(s, "status ? all json", &status);
	if (buf_put_byte(&status, '\0') == -1)
		err(EX_OSERR, NULL);
	status_print_screen((const char *)status.data);
	buf_release(&status);
	if (fflush(stdout) == EOF || ferror(stdout))
		err(EX_IOERR, "stdout");
}

/* Read the next line as a string.  Return false at the end of the input. */
static bool
read_line(struct session *s, struct buf *line)
{
	int byte;

	s->line_no++;
	line->len = 0;
	while ((byte = getchar_unlocked()) != EOF && byte != '\n') {
		if (byte == '\0')
			errx(EX_DATAERR, "stdin:%lu: the line contains a NUL "
			    "byte", s->line_no);
		if (line->len == STDIN_LINE_MAX)
			errx(EX_DATAERR, "stdin:%lu: a line of more than %uM; "
			    "the rest of the input is not read", s->line_no,
			    STDIN_LINE_MAX >> 20);
		if (line->len == line->cap && buf_reserve(line, 1) == -1)
			err(EX_IOERR, "stdin");
		line->data[line->len++] = (unsigned char)byte;
	}
	if (ferror(stdin) || buf_put_byte(line, '\0') == -1)
		err(EX_IOERR, "stdin");
	return byte != EOF || line->len > 1;
}

static void
from_stdin(struct session *s)
{
	struct buf line = { 0 };

	while (read_line(s, &line))
		(void)ask(s, (char *)line.data);
	buf_release(&line);
}

int
partsim_check_node(const struct options *o, const char *node)
{
	struct session s = { .o = o, .mute = true };
	char line[NETCTL_NAME_MAX + 8];

	(void)snprintf(line, sizeof(line), "peers %s", node);
	open_session(&s);
	(void)ask(&s, line);
	netctl_close(&s.client);
	return s.status;
}

int
partsim_send(const struct options *o, int argc, char *argv[])
{
	struct session s = { .o = o };
	struct buf line = { 0 };

	open_session(&s);
	if (argc == 0) {
		from_stdin(&s);
		netctl_close(&s.client);
		return s.status;
	}
	for (int i = 0; i < argc; i++) {
		if (strpbrk(argv[i], "\r\n") != NULL)
			errx(EX_USAGE,
			    "an argument must not contain a line break");
		/* Without its operands, a verb may mean all nodes, or any. */
		if (i > 0 && argv[i][strspn(argv[i], " \t")] == '\0')
			warnx("operand %d of %s is empty, and is left out", i,
			    argv[0]);
		if (buf_printf(&line, "%s%s", i > 0 ? " " : "", argv[i]) == -1)
			err(EX_OSERR, NULL);
	}
	if (line.len >= NETCTL_LINE_MAX)
		errx(EX_USAGE,
		    "line too long (limit: %d bytes)", NETCTL_LINE_MAX - 1);
	if (buf_put_byte(&line, '\0') == -1)
		err(EX_OSERR, NULL);
	if (wants_status_screen(o, (char *)line.data))
		show_status_screen(&s);
	else if (!ask(&s, (char *)line.data))
		errx(EX_USAGE, "no verb given; partsim -h lists the verbs");
	buf_release(&line);
	netctl_close(&s.client);
	return s.status;
}
