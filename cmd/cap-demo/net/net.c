/* net: start and stop partsim and the replicas, or attach to the user's net. */

#include "net.h"

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <ftw.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "partsim_control.h"
#include "cmd/cap-demo/base/signals.h"
#include "lib/base/exits.h"
#include "lib/os/sock.h"

#define ARGS_MAX	24

static struct net *running;		/* The exit handler stops this net. */

static char *
copy_string(const char *text)
{
	char *duplicate = strdup(text);

	if (duplicate == NULL)
		err(EX_OSERR, NULL);
	return duplicate;
}

/* --- signals -------------------------------------------------------------- */

static void
stop_net_at_exit(void)
{
	if (running != NULL)
		net_stop(running);
	if (signal_caught != 0)
		exit_by_signal((int)signal_caught);
}

void
net_install_cleanup(void)
{
	signals_catch();
	/* An exit handler also runs after err(3). */
	if (atexit(stop_net_at_exit) != 0)
		errx(EX_OSERR, "cannot register the exit handler");
}

/* --- the directory -------------------------------------------------------- */

static int
remove_tree_entry(const char *path, const struct stat *st, int kind,
    struct FTW *ftw)
{
	(void)st;
	(void)kind;
	(void)ftw;
	return remove(path);
}

/* Create the directory of -C, or a temporary one, and return its path. */
static char *
make_work_dir(const struct options *options, bool *is_temporary)
{
	const char *tmpdir = getenv("TMPDIR");
	char *dir;

	*is_temporary = options->dir == NULL;
	if (options->dir != NULL) {
		if (mkdir(options->dir, 0700) == -1 && errno != EEXIST)
			err(exit_status_for_create(errno), "%s", options->dir);
		return copy_string(options->dir);
	}
	if (asprintf(&dir, "%s/cap-demo.XXXXXX",
	    tmpdir == NULL || *tmpdir == '\0' ? "/tmp" : tmpdir) == -1)
		err(EX_OSERR, NULL);
	if (mkdtemp(dir) == NULL)
		err(exit_status_for_create(errno), "%s", dir);
	return dir;
}

/* --- replicas ------------------------------------------------------------- */

void
net_start_node(struct net *net, const struct options *options, unsigned int id)
{
	char number[8], cnt[8], skew[32], max_skew[32], *args[ARGS_MAX];
	size_t args_cnt = 0;

	(void)snprintf(number, sizeof(number), "n%u", id);
	(void)snprintf(cnt, sizeof(cnt), "%u", net->facts->nodes_cnt);
	(void)snprintf(max_skew, sizeof(max_skew), "%" PRId64 "ms",
	    options->max_skew_ms);
	(void)snprintf(skew, sizeof(skew), "%" PRId64 "ms", options->skew_ms);
#define ARG(x)	(args[args_cnt++] = (char *)(uintptr_t)(x))
	ARG("cap-demo");
	ARG("node");
	ARG("-q");
	ARG("--links");
	ARG("-C");
	ARG(net->dir);
	ARG("-i");
	ARG(number);
	ARG("-n");
	ARG(cnt);
	ARG("--max-skew");
	ARG(max_skew);
	if (options->verbose)
		ARG("-v");
	if (options->siblings)
		ARG("--siblings");
	if (options->no_write_back)
		ARG("--no-write-back");
	if (options->skew_node == id) {
		ARG("--skew");
		ARG(skew);
	}
#undef ARG
	process_start(&net->nodes[id], "cap-demo", args, args_cnt);
}

void
net_wait_node_ready(struct net *net, unsigned int id)
{
	process_await_ready(&net->nodes[id], "a replica");
}

void
net_kill_node(struct net *net, unsigned int id)
{
	process_stop(&net->nodes[id], SIGKILL);
}

void
net_erase_node_data(struct net *net, unsigned int id)
{
	char *path = make_replica_path(net->dir, id, "data/log");

	if (unlink(path) == -1)
		warn("%s", path);
	free(path);
}

void
net_connect_node(struct net *net, unsigned int id)
{
	char *path = make_replica_path(net->dir, id, "client");

	net->conns[id].fd = sock_connect(path);
	free(path);
}

void
net_start(struct net *net, const struct options *options)
{
	char cnt[8], seed[24], *args[ARGS_MAX];
	size_t args_cnt = 0;

	running = net;
	net->facts->nodes_cnt = options->replicas;
	net->watches_faults = true;
	net->control.fd = -1;
	net->dir = make_work_dir(options, &net->dir_is_temporary);
	for (unsigned int i = 0; i <= DVV_NODES_MAX; i++) {
		net->conns[i].fd = -1;
		(void)snprintf(net->facts->names[i],
		    sizeof(net->facts->names[i]), "n%u", i);
	}
	(void)snprintf(cnt, sizeof(cnt), "%u", net->facts->nodes_cnt);
	(void)snprintf(seed, sizeof(seed), "%" PRIu64, options->seed);
	for (const char *const *word = (const char *const[]){ "partsim", "-C",
	    net->dir, "up", options->verbose ? "-qv" : "-q", "-n", cnt,
	    "-s", seed, NULL };
	    *word != NULL; word++)
		args[args_cnt++] = (char *)(uintptr_t)*word;
	process_start(&net->partsim, "partsim", args, args_cnt);
	process_await_ready(&net->partsim, "partsim");
	control_open(net);
	for (unsigned int i = 1; i <= net->facts->nodes_cnt; i++)
		net_start_node(net, options, i);
	for (unsigned int i = 1; i <= net->facts->nodes_cnt; i++) {
		net_wait_node_ready(net, i);
		net_connect_node(net, i);
	}
}

void
net_attach(struct net *net, const struct options *options)
{
	running = net;
	for (unsigned int i = 0; i <= DVV_NODES_MAX; i++)
		net->conns[i].fd = -1;
	net->facts->nodes_cnt = (unsigned int)options->nodes_cnt;
	for (unsigned int i = 1; i <= net->facts->nodes_cnt; i++)
		(void)snprintf(net->facts->names[i],
		    sizeof(net->facts->names[i]), "%s",
		    options->nodes[i - 1].name);
	net->dir = copy_string(options->dir);
	net->control.fd = -1;
	control_open(net);
}

void
net_stop(struct net *net)
{
	control_lift_partition(net);
	for (unsigned int i = 1; i <= DVV_NODES_MAX; i++) {
		process_stop(&net->nodes[i], SIGTERM);
		conn_close(&net->conns[i]);
	}
	process_stop(&net->partsim, SIGTERM);
	netctl_close(&net->control);
	if (net->dir_is_temporary && net->dir != NULL)
		(void)nftw(net->dir, remove_tree_entry, 16,
		    FTW_DEPTH | FTW_PHYS);
	free(net->dir);
	memset(net, 0, sizeof(*net));
	net->control.fd = -1;
	running = NULL;
}
