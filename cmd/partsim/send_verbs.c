/* send_verbs: send verbs to a running net, and print its answers. */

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

/* The wait for a net that is still starting. */
#define START_NS	(2 * NUM_NS_PER_S)
#define RETRY_US	10000
/* The longest line on standard input, even for a comment. */
#define STDIN_LINE_MAX	(128U << 20)

struct session {
	const struct options *options;
	struct netctl_client client;
	unsigned long line_no;		/* The line of standard input, or 0. */
	bool mute;			/* Print only errors. */
	int status;
};

static void
open_session(struct session *session)
{
	struct mono limit = mono_after(START_NS);
	const char *net = session->options->net;
	bool has_warned = session->options->quiet;

	while (netctl_connect(&session->client, net) == -1) {
		/*
		 * The net may still be starting, as in "partsim up & partsim
		 * cut n1 n2".
		 */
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
			    session->options->suitable_net);
		if (!has_warned && mono_left_ns(limit) < START_NS / 2) {
			warnx("%s: no net is up there; waiting for one", net);
			has_warned = true;
		}
		(void)usleep(RETRY_US);
	}
}

/* Print the lines of a reply, and its ok line unless that only counts them. */
static void
print_reply(struct session *session, const struct netctl_reply *reply)
{
	if (!session->mute)
		fputs(reply->body, stdout);
	if (reply->status != EX_OK) {
		if (session->line_no > 0)
			warnx("stdin:%lu: %s", session->line_no, reply->text);
		else
			warnx("%s", reply->text);
		session->status = reply->status;
	} else if (reply->body[0] == '\0' && !session->options->quiet &&
	    !session->mute) {
		printf("ok%s%s\n", reply->text[0] != '\0' ? " " : "",
		    reply->text);
	}
	if (fflush(stdout) == EOF || ferror(stdout))
		err(EX_IOERR, "stdout");
	if (reply->warning[0] != '\0' && !session->options->quiet)
		warnx("%s", reply->warning);
}

/* Is the node in a set such as "n1,n2" or "all"? */
static bool
is_in_node_set(const char *set, const char *node)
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
read_json_string(const struct json_value *line, const char *name,
    struct buf *text)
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
print_rolled_back_files(struct session *session, const char *nodes)
{
	struct netctl_reply reply;
	const char *rest;

	if (netctl_ask(&session->client, "status json", &reply,
	    MONO_NEVER) == -1)
		return;
	for (rest = reply.body; *rest != '\0'; rest += strspn(rest, "\n")) {
		struct buf node_text = { 0 }, undone_text = { 0 };
		const char *node, *undone, *why;
		size_t len = strcspn(rest, "\n");
		struct json_value line;

		if (json_parse(rest, len, &line, &why) == -1)
			return;
		node = read_json_string(&line, "node", &node_text);
		undone = read_json_string(&line, "undone", &undone_text);
		if (node != NULL && undone != NULL &&
		    is_in_node_set(nodes, node))
			warnx("%s: %s", node, undone);
		buf_release(&node_text);
		buf_release(&undone_text);
		rest += len;
	}
}

/* Print the nodes that the status names, each once. */
static void
list_nodes(struct session *session)
{
	char seen[NETCTL_NODES_MAX * (NETCTL_NAME_MAX + 1) + 1] = "";
	struct netctl_reply reply;
	struct buf text = { 0 };
	const char *rest;
	int column = 0;

	if (netctl_ask(&session->client, "status json", &reply,
	    MONO_NEVER) == -1)
		return;
	for (rest = reply.body; *rest != '\0'; rest += strspn(rest, "\n")) {
		size_t len = strcspn(rest, "\n"), used = strlen(seen);
		struct json_value line;
		const char *node, *why;

		if (json_parse(rest, len, &line, &why) == -1)
			break;
		rest += len;
		text.len = 0;
		if ((node = read_json_string(&line, "from", &text)) == NULL)
			node = read_json_string(&line, "node", &text);
		if (node == NULL || !netctl_is_node_name(node) ||
		    is_in_node_set(seen, node))
			continue;
		(void)snprintf(seen + used, sizeof(seen) - used, "%s,", node);
		opt_print_list_item("Nodes", node, &column);
	}
	if (column > 0)
		putc('\n', stderr);
	buf_release(&text);
}

/* Help a user who has named a node that does not exist. */
static void
suggest_nodes(struct session *session, const char *error)
{
	const char *cluster = getenv("RAFT_DIR");

	if (strcmp(error, "no node \"leader\"") == 0 && cluster != NULL &&
	    cluster[0] != '\0')
		warnx("for the leader of the Raft cluster, write "
		    "$(raftctl leader)");
	list_nodes(session);
}

static bool
is_immediate_powercut(const struct netctl *command)
{
	return command->verb == NETCTL_POWERCUT && !command->has_at &&
	    command->every_ns == 0;
}

/*
 * Send a line and print its answer.  Return false if it is blank or a comment.
 */
static bool
send_line(struct session *session, const char *line)
{
	char why[NETCTL_ERR_MAX], *request;
	const char *end = "";
	struct netctl_reply reply;
	struct netctl command;
	bool is_valid;
	size_t len;
	int rc;

	if ((rc = netctl_parse(&command, line, why)) == 0)
		return false;
	is_valid = rc == 1;
	if (is_valid && session->options->json && command.what != NETCTL_JSON &&
	    (command.verb == NETCTL_STATUS || command.verb == NETCTL_LOG)) {
		line = command.text;
		end = " json";
	}
	len = strcspn(line, "\n");
	/*
	 * The net would close the connection, and the following lines would be
	 * lost.
	 */
	if (session->line_no > 0 && len + strlen(end) >= NETCTL_LINE_MAX) {
		warnx("stdin:%lu: a line of more than %d bytes",
		    session->line_no, NETCTL_LINE_MAX - 1);
		session->status = EX_DATAERR;
		return true;
	}
	if (asprintf(&request, "%.*s%s", (int)len, line, end) == -1)
		err(EX_OSERR, NULL);
	rc = netctl_ask(&session->client, request, &reply, MONO_NEVER);
	free(request);
	if (rc == -1 && errno == ENOMEM)
		err(EX_OSERR, NULL);
	if (rc == -1)
		errx(EX_UNAVAILABLE, "no answer: the net went down, or has too "
		    "many clients");
	if (reply.status == EX_USAGE && session->line_no == 0)
		help_show_usage_if_bad(line, reply.text);
	print_reply(session, &reply);
	if (is_valid && is_immediate_powercut(&command) &&
	    reply.status == EX_OK &&
	    !session->options->quiet && isatty(STDERR_FILENO))
		print_rolled_back_files(session, command.a);
	else if (reply.status == EX_NOINPUT && session->line_no == 0 &&
	    strncmp(reply.text, "no node ", 8) == 0)
		suggest_nodes(session, reply.text);
	else if (strcmp(reply.text, "stopped=0") == 0 &&
	    session->line_no == 0 && !session->options->quiet &&
	    isatty(STDERR_FILENO))
		warnx("nothing was scheduled, and the net is still up; quit "
		    "takes the net down");
	return true;
}

/* Append the lines of an answer to text; return false if the verb fails. */
static bool
ask_and_append_reply(struct session *session, const char *line,
    struct buf *text)
{
	struct netctl_reply reply;

	if (netctl_ask(&session->client, line, &reply, MONO_NEVER) == -1 ||
	    reply.status != EX_OK)
		return false;
	if (buf_put_str(text, reply.body) == -1)
		err(EX_OSERR, NULL);
	return true;
}

static bool
wants_status_screen(const struct options *options, const char *line)
{
	return strcmp(line, "status") == 0 && !options->json &&
	    isatty(STDOUT_FILENO);
}

/* Print the net's status for a terminal, or report why there is none. */
static void
show_status_screen(struct session *session)
{
	struct buf status = { 0 };

	if (!ask_and_append_reply(session, "status json", &status)) {
		(void)send_line(session, "status");
		return;
	}
	/* The first answer omits unused links of "?", even if they are slow. */
	(void)ask_and_append_reply(session, "status ? all json", &status);
	if (buf_put_byte(&status, '\0') == -1)
		err(EX_OSERR, NULL);
	status_print_screen((const char *)status.data);
	buf_release(&status);
	if (fflush(stdout) == EOF || ferror(stdout))
		err(EX_IOERR, "stdout");
}

/* Read the next line as a string.  Return false at the end of the input. */
static bool
read_line(struct session *session, struct buf *line)
{
	int byte;

	session->line_no++;
	line->len = 0;
	while ((byte = getchar_unlocked()) != EOF && byte != '\n') {
		if (byte == '\0')
			errx(EX_DATAERR, "stdin:%lu: the line contains a NUL "
			    "byte", session->line_no);
		if (line->len == STDIN_LINE_MAX)
			errx(EX_DATAERR, "stdin:%lu: a line of more than %uM; "
			    "the rest of the input is not read",
			    session->line_no, STDIN_LINE_MAX >> 20);
		if (line->len == line->cap && buf_reserve(line, 1) == -1)
			err(EX_IOERR, "stdin");
		line->data[line->len++] = (unsigned char)byte;
	}
	if (ferror(stdin) || buf_put_byte(line, '\0') == -1)
		err(EX_IOERR, "stdin");
	return byte != EOF || line->len > 1;
}

static void
send_stdin_lines(struct session *session)
{
	struct buf line = { 0 };

	while (read_line(session, &line))
		(void)send_line(session, (char *)line.data);
	buf_release(&line);
}

int
partsim_check_node_exists(const struct options *options, const char *node)
{
	struct session session = { .options = options, .mute = true };
	char line[NETCTL_NAME_MAX + 8];

	(void)snprintf(line, sizeof(line), "peers %s", node);
	open_session(&session);
	(void)send_line(&session, line);
	netctl_close(&session.client);
	return session.status;
}

int
partsim_send(const struct options *options, int argc, char *argv[])
{
	struct session session = { .options = options };
	struct buf line = { 0 };

	open_session(&session);
	if (argc == 0) {
		send_stdin_lines(&session);
		netctl_close(&session.client);
		return session.status;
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
	if (wants_status_screen(options, (char *)line.data))
		show_status_screen(&session);
	else if (!send_line(&session, (char *)line.data))
		errx(EX_USAGE, "no verb given; partsim -h lists the verbs");
	buf_release(&line);
	netctl_close(&session.client);
	return session.status;
}
