/*
 * supervised_servers: track the commands of "partsim start", and restart them.
 */

#include "supervised_servers.h"

#include <sys/epoll.h>
#include <sys/socket.h>

#include <err.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/partsim/host/supervisor_protocol.h"
#include "lib/base/exits.h"
#include "lib/os/sock.h"

#define ANSWER_MS	30000	/* The time limit for a supervisor's answer. */
#define END_MS		2000	/* The wait for a supervisor at shutdown. */
#define STATUS_KILLED	(128 + SIGKILL)

enum server_state {
	SERVER_RUNNING,
	SERVER_KILLED,		/* A verb has killed the node's processes. */
	SERVER_EXITED		/* It ended by itself, or became a daemon. */
};

struct server {
	struct server *next;
	int sock;		/* The connection to its supervisor. */
	pid_t supervisor;
	struct watch watch;
	struct node *node;	/* NULL before its start and once forgotten. */
	enum server_state state;
	int exit_status;	/* This is valid in SERVER_EXITED. */
	char output[SUPERVISOR_OUTPUT_LEN];
};

struct servers {
	struct server *first;		/* The oldest is first. */
	int listener;			/* -1 if it could not be made. */
	struct watch watch;
	char *path;
	struct owned_file file;
};

/* If server is NULL, this finds the end of the list. */
static struct server **
find_list_slot(struct servers *servers, const struct server *server)
{
	struct server **pointer = &servers->first;

	while (*pointer != NULL && *pointer != server)
		pointer = &(*pointer)->next;
	return pointer;
}

/* --- the life of a server ------------------------------------------------ */

/*
 * Make the supervisor exit.  The loop may still hold an event for the server,
 * so the server is freed only when its connection closes.
 */
static void
dismiss_supervisor(struct server *server)
{
	if (server->node != NULL)
		server->node->servers_cnt--;
	server->node = NULL;
	(void)shutdown(server->sock, SHUT_WR);
}

static void
free_server(struct net *net, struct server *server)
{
	dismiss_supervisor(server);
	loop_unwatch(net->loop.epoll, server->sock);
	close(server->sock);
	*find_list_slot(net->servers, server) = server->next;
	free(server);
}

static void
record_server_exit(struct net *net, struct server *server, int status)
{
	char detail[32];

	if (server->node == NULL ||
	    (server->state == SERVER_KILLED && status == STATUS_KILLED))
		return;
	(void)snprintf(detail, sizeof(detail), "status=%d", status);
	log_node_event(net, "exit", server->node, detail);
	if (status != 0)
		warnx("%s: a server has exited with status %d; see %s",
		    server->node->name, status, server->output);
	if (server->state == SERVER_KILLED)
		return;
	server->state = SERVER_EXITED;
	server->exit_status = status;
	if (status != 0)
		server->node->crashed = true;
}

/* Have the supervisor run its command, and wait for its report. */
static int
request_run(struct net *net, struct server *server,
    struct supervisor_message *report)
{
	*report = (struct supervisor_message){ .kind = SUPERVISOR_RUN };
	if (supervisor_send(server->sock, report) == -1)
		return -1;
	while (supervisor_receive(server->sock, report, ANSWER_MS) == 0) {
		if (report->kind != SUPERVISOR_EXITED)
			return 0;
		record_server_exit(net, server, report->status);
	}
	return -1;
}

static bool
run_server(struct net *net, struct server *server, struct answer *answer)
{
	const char *name = server->node->name;
	struct supervisor_message report;

	if (request_run(net, server, &report) == -1) {
		answer_fail(answer, EX_UNAVAILABLE,
		    "%s: the process that restarts "
		    "a server does not answer; start the server again", name);
		dismiss_supervisor(server);
		return false;
	}
	if (report.status != EX_OK) {
		log_blank_control_chars(report.text);
		answer_fail(answer, report.status, "%s: %s", name, report.text);
		return false;
	}
	server->state = SERVER_RUNNING;
	return true;
}

void
servers_expect_kill(struct net *net, struct node *node)
{
	struct server *server;

	node->crashed = false;
	for (server = net->servers->first; server != NULL;
	    server = server->next)
		if (server->node == node)
			server->state = SERVER_KILLED;
}

/* A command that has exited with 0 may have left a daemon. */
static bool
may_be_running(const struct server *server)
{
	if (server->state == SERVER_EXITED)
		return server->exit_status == 0;
	return server->state == SERVER_RUNNING;
}

/* A new command replaces those of its node that have ended. */
static void
start_server(struct net *net, struct server *server, struct node *node,
    struct answer *answer)
{
	bool node_is_idle = net->traffic->count_processes(net, node) == 0;
	struct server *old;

	if (net->traffic->add_supervisor != NULL)
		net->traffic->add_supervisor(node, server->supervisor, answer);
	if (answer->status != EX_OK)
		return;
	server->node = node;
	node->servers_cnt++;
	if (!run_server(net, server, answer))
		return;
	for (old = net->servers->first; old != NULL; old = old->next)
		if (old != server && old->node == node &&
		    (node_is_idle || !may_be_running(old)))
			dismiss_supervisor(old);
	node->crashed = false;
	node->chaos_killed = false;
}

/* --- connections --------------------------------------------------------- */

static void
serve_start_or_disk(struct net *net, struct server *server,
    struct supervisor_message *request)
{
	struct supervisor_message reply = { .kind = SUPERVISOR_DONE };
	struct node *node = node_find(net, request->node);
	bool is_disk = request->kind == SUPERVISOR_DISK;
	struct answer answer = { 0 };

	log_blank_control_chars(request->output);
	(void)strlcpy(server->output, request->output, sizeof(server->output));
	if (node == NULL || node->index == NODE_UNKNOWN) {
		dismiss_supervisor(server);
		return;
	}
	if (is_disk)
		net->traffic->add_disk(net, node, request->text,
		    request->status == 1, &answer);
	else
		start_server(net, server, node, &answer);
	reply.status = answer.status;
	(void)strlcpy(reply.text, answer.err, sizeof(reply.text));
	(void)supervisor_send(server->sock, &reply);
	if (answer.status != EX_OK) {
		dismiss_supervisor(server);
		return;
	}
	log_node_event(net, is_disk ? "disk" : "start", node, request->text);
	if (is_disk && node->is_strict)
		log_note(net, "strict", "strict %s", node->name);
}

static void
on_supervisor_message(struct net *net, struct watch *watch, uint32_t events)
{
	struct server *server = watch->owner;
	struct supervisor_message message;

	(void)events;
	if (supervisor_receive(server->sock, &message, 0) == -1) {
		/* A restart in this turn may have taken the message. */
		if (errno != ETIMEDOUT)
			free_server(net, server);
	} else if (message.kind == SUPERVISOR_EXITED) {
		record_server_exit(net, server, message.status);
	} else if (server->node == NULL) {
		serve_start_or_disk(net, server, &message);
	}
}

static void
accept_supervisor(struct net *net, struct watch *watch, uint32_t events)
{
	int sock = sock_accept(net->servers->listener);
	struct server *server = NULL;
	struct sock_peer peer;

	(void)watch;
	(void)events;
	if (sock == -1)
		return;
	if (sock_check_peer_user(sock, false, &peer) == 0)
		server = calloc(1, sizeof(*server));
	if (server == NULL) {
		close(sock);
		return;
	}
	server->sock = sock;
	server->supervisor = peer.pid;
	server->watch =
	    (struct watch){ .event = on_supervisor_message, .owner = server };
	*find_list_slot(net->servers, NULL) = server;
	if (loop_watch(net->loop.epoll, sock, &server->watch, EPOLLIN) == -1)
		free_server(net, server);
}

int
servers_listen(struct net *net, const char *socket_name)
{
	struct servers *servers = calloc(1, sizeof(*servers));

	if (servers == NULL)
		return -1;
	net->servers = servers;
	servers->listener = -1;
	servers->path = net_build_path(net->ctl->dir, socket_name, NULL, NULL,
	    NULL);
	if (servers->path == NULL)
		return -1;
	servers->listener = sock_listen(servers->path, 0600);
	if (servers->listener == -1)
		return -1;
	owned_file_record(&servers->file, servers->path);
	servers->watch.event = accept_supervisor;
	return loop_watch(net->loop.epoll, servers->listener, &servers->watch,
	    EPOLLIN);
}

void
servers_close(struct net *net)
{
	struct servers *servers = net->servers;
	struct supervisor_message ignored;
	struct server *server, *next;

	if (servers == NULL)
		return;
	for (server = servers->first; server != NULL; server = server->next)
		dismiss_supervisor(server);
	/* Wait for the supervisors, so that no process outlives the net. */
	for (server = servers->first; server != NULL; server = next) {
		next = server->next;
		while (supervisor_receive(server->sock, &ignored, END_MS) == 0)
			;
		free_server(net, server);
	}
	if (servers->listener != -1)
		close(servers->listener);
	owned_file_remove(&servers->file, servers->path);
	free(servers->path);
	free(servers);
}

/* --- verbs --------------------------------------------------------------- */

int
servers_restart(struct net *net, const struct node *node, struct answer *answer)
{
	struct server *server;
	int started = 0;

	/* The old processes hold ports and locks until they have ended. */
	if (net->traffic->await_kill != NULL &&
	    net->traffic->await_kill(net, node) == -1) {
		answer_fail(answer, EX_TEMPFAIL,
		    "%s: its processes do not end: %s", node->name,
		    strerror(errno));
		return 0;
	}
	for (server = net->servers->first; server != NULL;
	    server = server->next)
		if (server->node == node && run_server(net, server, answer))
			started++;
	return started;
}

const char *
servers_find_exited_log(const struct net *net, const struct node *node)
{
	const struct server *server;

	for (server = net->servers->first; server != NULL;
	    server = server->next)
		if (server->node == node && server->state == SERVER_EXITED &&
		    net->traffic->count_processes(net, node) == 0)
			return server->output;
	return NULL;
}

static bool
shares_earlier_output(const struct net *net, const struct server *server)
{
	const struct server *old;

	for (old = net->servers->first; old != server; old = old->next)
		if (old->node == server->node &&
		    strcmp(old->output, server->output) == 0)
			return true;
	return false;
}

/* Add the servers' output files and one exit status, preferably a failure. */
static void
add_outputs_and_exit_status(const struct net *net, const struct node *node,
    struct fields *line)
{
	char outputs[4 * SUPERVISOR_OUTPUT_LEN] = "";
	const struct server *server;
	int status = -1;

	for (server = net->servers->first; server != NULL;
	    server = server->next) {
		if (server->node != node)
			continue;
		if (server->state == SERVER_EXITED && status <= 0)
			status = server->exit_status;
		if (shares_earlier_output(net, server))
			continue;
		if (outputs[0] != '\0')
			(void)strlcat(outputs, ", ", sizeof(outputs));
		(void)strlcat(outputs, server->output, sizeof(outputs));
	}
	fields_add_text(line, "outputs", outputs);
	if (status != -1)
		fields_add_number(line, "exit_status", (uint64_t)status);
}

void
servers_describe(const struct net *net, const struct node *node,
    struct fields *line)
{
	if (line->json || node->servers_cnt > 0) {
		fields_add_number(line, "processes",
		    net->traffic->count_processes(net, node));
		fields_add_number(line, "servers", node->servers_cnt);
	}
	fields_add_flag(line, "crashed",
	    node->crashed || servers_find_exited_log(net, node) != NULL);
	fields_add_flag(line, "disk", node->has_disk);
	if (line->json && node->servers_cnt > 0)
		add_outputs_and_exit_status(net, node, line);
}
