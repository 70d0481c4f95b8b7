/*
 * start_stop_nodes: start and stop the trial cluster.  The start runs these
 * commands:
 *
 *	raftctl init -n 3
 *	partsim up -n n1,n2,n3 &
 *	partsim start -o nodes.log n1 raftnode -i n1 --links --times ...
 *	raftctl wait
 */

#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/signals.h"
#include "cmd/raftctl/client/client.h"
#include "cmd/raftctl/client/local_nodes.h"
#include "cmd/raftctl/cluster/verbs.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/netctl/client.h"
#include "lib/os/sock.h"
#include "lib/proc/child.h"

#define NODES_DEFAULT		3
#define ELECTION_DEFAULT_NS	(300 * NUM_NS_PER_MS)
#define HEARTBEATS_PER_TIMEOUT	6
#define START_NS		(60 * NUM_NS_PER_S)
/* The wait for the first leader is longer by this many election timeouts. */
#define START_ELECTIONS		10
#define STOP_NS			(10 * NUM_NS_PER_S)
#define ARGS_MAX		16
#define WORD_LEN		32

static struct netctl_client net = { .fd = -1 };
static pid_t net_pid;
static char log_path[WORK_PATH_LEN];
/*
 * This is set while a temporary cluster starts.  A failure would then delete
 * the nodes' log, so its problems are printed first.
 */
static bool log_explains_exit;

/* --- other programs ------------------------------------------------------ */

static char *
find_program(const char *name)
{
	char *path = child_find_sibling_program(name);

	if (path == NULL)
		err(child_exec_error_status(errno), "run needs %s", name);
	return path;
}

/* The program gets its own process group, so that ^C and ^Z do not reach it. */
static pid_t
start_program(const char *const args[ARGS_MAX])
{
	char *argv[ARGS_MAX], *path = find_program(args[0]);
	struct child_plan plan = { .argv = argv, .path = path,
	    .on_death = SIGTERM };
	pid_t pid;

	memcpy(argv, args, sizeof(argv));
	pid = child_start(&plan);
	if (pid <= 0)
		err(pid == 0 ?
		    child_exec_error_status(errno) : EX_OSERR, "%s", path);
	free(path);
	return pid;
}

/*
 * Wait for a child, and exit if it has failed.  It has printed the reason
 * itself.
 */
static void
wait_for_child_or_exit(pid_t pid)
{
	int status;

	if (waitpid(pid, &status, 0) == -1)
		err(EX_OSERR, "cannot wait for a child process");
	if (status != 0)
		exit(child_shell_status(status));
}

/* --- the steps ----------------------------------------------------------- */

static bool
is_node_listening(const char *dir, uint64_t id)
{
	char path[WORK_PATH_LEN];

	(void)snprintf(path, sizeof(path), "%s/n%" PRIu64 "/client", dir, id);
	return sock_probe(path) == 1;
}

static void
create_cluster(const struct options *opt)
{
	char count[WORD_LEN];
	const char *const args[ARGS_MAX] = { "raftctl", "init", "-n", count,
	    opt->quiet ? "-q" : NULL };

	(void)snprintf(count, sizeof(count), "%" PRIu64,
	    opt->count > 0 ? opt->count : NODES_DEFAULT);
	wait_for_child_or_exit(start_program(args));
}

static void
find_or_create_nodes(struct local_nodes *nodes, const struct options *opt)
{
	local_scan_or_exit(nodes, opt->dir);
	if (nodes->cnt == 0)
		create_cluster(opt);
	local_find_unretired(nodes, opt->dir);
	if (opt->count > 0 && opt->count != nodes->cnt)
		errx(EX_USAGE, "-n %" PRIu64 ": the cluster in %s has %zu; "
		    "leave -n out, or name a new directory", opt->count,
		    opt->dir, nodes->cnt);
	for (size_t i = 0; i < nodes->cnt; i++)
		if (is_node_listening(opt->dir, nodes->ids[i]))
			errx(EX_TEMPFAIL, "%s: the cluster is running already",
			    opt->dir);
}

static void
start_partsim(const struct local_nodes *nodes, const char *dir)
{
	char ready_fd[WORD_LEN], byte;
	struct buf names = { 0 };
	int ready[2];
	pid_t pid;

	for (size_t i = 0; i < nodes->cnt; i++)
		ctl_check_alloc(buf_printf(&names, "%sn%" PRIu64,
		    i > 0 ? "," : "", nodes->ids[i]));
	ctl_check_alloc(buf_put_byte(&names, '\0'));
	if (pipe2(ready, O_CLOEXEC) == -1 || fcntl(ready[1], F_SETFD, 0) == -1)
		err(EX_OSERR, "cannot create a pipe");
	(void)snprintf(ready_fd, sizeof(ready_fd), "%d", ready[1]);
	pid = start_program((const char *const[ARGS_MAX]){ "partsim", "up",
	    "-q", "-n", (char *)names.data, "--ready-fd", ready_fd });
	buf_release(&names);
	(void)close(ready[1]);
	if (read(ready[0], &byte, 1) != 1)
		wait_for_child_or_exit(pid);
	(void)close(ready[0]);
	if (netctl_connect(&net, dir) == -1)
		err(EX_UNAVAILABLE,
		    "cannot connect to the partsim net in %s", dir);
	net_pid = pid;
}

static void
start_node(uint64_t id, int64_t election_ns)
{
	char name[WORD_LEN], election[WORD_LEN], heartbeat[WORD_LEN];
	char *raftnode = find_program("raftnode");
	const char *const args[ARGS_MAX] = { "partsim", "start", "-o", log_path,
	    name, raftnode, "-i", name, "--links", "--times", "-e", election,
	    "-b", heartbeat };
	int64_t election_ms = election_ns / NUM_NS_PER_MS;
	pid_t pid;

	(void)snprintf(name, sizeof(name), "n%" PRIu64, id);
	(void)snprintf(election, sizeof(election), "%" PRId64 "ms",
	    election_ms);
	(void)snprintf(heartbeat, sizeof(heartbeat), "%" PRId64 "ms",
	    election_ms / HEARTBEATS_PER_TIMEOUT);
	pid = start_program(args);
	free(raftnode);
	wait_for_child_or_exit(pid);
}

/* Look for the node's exit event in partsim's log; see partsim-log(5). */
static bool
node_has_exited(uint64_t id)
{
	struct netctl_reply reply;
	char event[2 * WORD_LEN];

	if (netctl_ask(&net, "log", &reply, mono_after(START_NS)) == -1)
		err(EX_UNAVAILABLE, "the net does not answer");
	(void)snprintf(event, sizeof(event), " exit n%" PRIu64 " # ", id);
	return strstr(reply.body, event) != NULL;
}

/*
 * Wait for every node, since a majority can elect a leader before all are up.
 */
static void
wait_for_nodes(const struct local_nodes *nodes, const struct options *opt)
{
	struct mono deadline = mono_after(opt->wait_ns);
	size_t running = 0;

	for (size_t i = 0; i < nodes->cnt; i++) {
		while (!node_has_exited(nodes->ids[i]) &&
		    !mono_passed(deadline)) {
			if (is_node_listening(opt->dir, nodes->ids[i])) {
				running++;
				break;
			}
			ctl_sleep_briefly();
		}
	}
	if (running <= nodes->cnt / 2)
		errx(EX_UNAVAILABLE, "%zu of %zu nodes have started", running,
		    nodes->cnt);
}

static void
wait_for_leader(const struct options *opt)
{
	char *no_operands[] = { NULL };
	struct client *client = client_open(opt);

	if (opt->election_ns >= NUM_NS_PER_S && !opt->quiet)
		warnx("waiting for the first election");
	(void)ctl_wait(client, opt, 0, no_operands);
	client_disconnect(client);
}

void
nodes_start(const struct work_dir *work_dir, const struct options *given)
{
	static struct options opt;
	bool has_wait = given->overtime_ns == 0;
	struct local_nodes nodes;

	opt = *given;
	opt.dir = work_dir->dir;
	if (opt.election_ns == 0)
		opt.election_ns = ELECTION_DEFAULT_NS;
	if (!has_wait)
		opt.wait_ns = START_NS + START_ELECTIONS * opt.election_ns;
	(void)snprintf(log_path, sizeof(log_path), "%s/nodes.log", opt.dir);

	find_or_create_nodes(&nodes, &opt);
	start_partsim(&nodes, opt.dir);
	log_explains_exit = work_dir->is_temporary;
	for (size_t i = 0; i < nodes.cnt; i++)
		start_node(nodes.ids[i], opt.election_ns);
	wait_for_nodes(&nodes, &opt);
	wait_for_leader(&opt);
	log_explains_exit = false;
}

static void
print_logged_problems(void)
{
	FILE *log = fopen(log_path, "re");
	char *line = NULL;
	size_t cap = 0;

	if (log == NULL)
		return;
	while (getline(&line, &cap, log) != -1)
		if (strstr(line, "] info ") == NULL)
			fputs(line, stderr);
	free(line);
	(void)fclose(log);
}

void
nodes_stop(void)
{
	/*
	 * partsim exits at once only if no node sends, and no data is delayed.
	 */
	static const char *const verbs[] = { "stop", "chaos stop", "kill all",
	    "clear" };
	struct mono deadline = mono_after(STOP_NS);
	struct netctl_reply reply;

	if (net_pid == 0)
		return;
	for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
		(void)netctl_ask(&net, verbs[i], &reply, deadline);
	netctl_close(&net);
	/* The command may have ended partsim, which is then already reaped. */
	if (waitpid(net_pid, NULL, WNOHANG) == 0) {
		child_signal(net_pid, SIGTERM);
		(void)waitpid(net_pid, NULL, 0);
	}
	if (log_explains_exit)
		print_logged_problems();
}
