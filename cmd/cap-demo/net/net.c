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

#include "control.h"
#include "cmd/cap-demo/base/signals.h"
#include "lib/base/exits.h"
#include "lib/os/sock.h"

#define ARGS_MAX	24

static struct net *running;		/* what to take down on the way out */

static char *
copy(const char *text)
{
	char *s = strdup(text);

	if (s == NULL)
		err(EX_OSERR, NULL);
	return s;
}

/* --- signals ------------------------------------------------------------- */

static void
stop_running(void)
{
	if (running != NULL)
		net_stop(running);
	if (signal_caught != 0)
		exit_by_signal((int)signal_caught);
}

void
net_signals(void)
{
	signals_catch();
	if (atexit(stop_running) != 0)	/* also after an err(3) */
		errx(EX_OSERR, "cannot register the exit handler");
}

/* --- the directory ------------------------------------------------------- */

static int
remove_one(const char *path, const struct stat *st, int kind, struct FTW *ftw)
{
	(void)st;
	(void)kind;
	(void)ftw;
	return remove(path);
}

static char *
dir_of(const struct options *o, bool *own)
{
	const char *top = getenv("TMPDIR");
	char *dir;

	*own = o->dir == NULL;
	if (o->dir != NULL) {
		if (mkdir(o->dir, 0700) == -1 && errno != EEXIST)
			err(exit_status_made(errno), "%s", o->dir);
		return copy(o->dir);
	}
	if (asprintf(&dir, "%s/cap-demo.XXXXXX",
	    top == NULL || *top == '\0' ? "/tmp" : top) == -1)
		err(EX_OSERR, NULL);
	if (mkdtemp(dir) == NULL)
		err(exit_status_made(errno), "%s", dir);
	return dir;
}

/* --- replicas ------------------------------------------------------------ */

void
net_start_node(struct net *n, const struct options *o, unsigned int id)
{
	char number[8], cnt[8], skew[32], max[32], *args[ARGS_MAX];
	size_t k = 0;

	(void)snprintf(number, sizeof(number), "n%u", id);
	(void)snprintf(cnt, sizeof(cnt), "%u", n->facts->cnt);
	(void)snprintf(max, sizeof(max), "%" PRId64 "ms", o->max_skew_ms);
	(void)snprintf(skew, sizeof(skew), "%" PRId64 "ms", o->skew_ms);
#define ARG(x)	(args[k++] = (char *)(uintptr_t)(x))
	ARG("cap-demo");
	ARG("node");
	ARG("-q");
	ARG("--links");
	ARG("-C");
	ARG(n->dir);
	ARG("-i");
	ARG(number);
	ARG("-n");
	ARG(cnt);
	ARG("--max-skew");
	ARG(max);
	if (o->verbose)
		ARG("-v");
	if (o->siblings)
		ARG("--siblings");
	if (o->no_write_back)
		ARG("--no-write-back");
	if (o->skew_node == id) {
		ARG("--skew");
		ARG(skew);
	}
#undef ARG
	process_start(&n->nodes[id], "cap-demo", args, k);
}

void
net_wait_node(struct net *n, unsigned int id)
{
	process_await(&n->nodes[id], "a replica");
}

void
net_kill_node(struct net *n, unsigned int id)
{
	process_stop(&n->nodes[id], SIGKILL);
}

void
net_forget_data(struct net *n, unsigned int id)
{
	char *path = path_of(n->dir, id, "data/log");

	if (unlink(path) == -1)
		warn("%s", path);
	free(path);
}

void
net_connect(struct net *n, unsigned int id)
{
	char *path = path_of(n->dir, id, "client");

	n->conns[id].fd = sock_connect(path);
	free(path);
}

void
net_start(struct net *n, const struct options *o)
{
	char cnt[8], seed[24], *args[ARGS_MAX];
	size_t k = 0;

	running = n;
	n->facts->cnt = o->replicas;
	n->watched = true;
	n->control.fd = -1;
	n->dir = dir_of(o, &n->own_dir);
	for (unsigned int i = 0; i <= DVV_NODES_MAX; i++) {
		n->conns[i].fd = -1;
		(void)snprintf(n->facts->names[i], sizeof(n->facts->names[i]),
		    "n%u", i);
	}
	(void)snprintf(cnt, sizeof(cnt), "%u", n->facts->cnt);
	(void)snprintf(seed, sizeof(seed), "%" PRIu64, o->seed);
	for (const char *const *w = (const char *const[]){ "partsim", "-C",
	    n->dir, "up", o->verbose ? "-qv" : "-q", "-n", cnt, "-s", seed,
	    NULL }; *w != NULL; w++)
		args[k++] = (char *)(uintptr_t)*w;
	process_start(&n->partsim, "partsim", args, k);
	process_await(&n->partsim, "partsim");
	control_open(n);
	for (unsigned int i = 1; i <= n->facts->cnt; i++)
		net_start_node(n, o, i);
	for (unsigned int i = 1; i <= n->facts->cnt; i++) {
		net_wait_node(n, i);
		net_connect(n, i);
	}
}

void
net_attach(struct net *n, const struct options *o)
{
	running = n;
	for (unsigned int i = 0; i <= DVV_NODES_MAX; i++)
		n->conns[i].fd = -1;
	n->facts->cnt = (unsigned int)o->nodes_cnt;
	for (unsigned int i = 1; i <= n->facts->cnt; i++)
		(void)snprintf(n->facts->names[i], sizeof(n->facts->names[i]),
		    "%s", o->nodes[i - 1].name);
	n->dir = copy(o->dir);
	n->control.fd = -1;
	control_open(n);
}

void
net_stop(struct net *n)
{
	control_lift(n);
	for (unsigned int i = 1; i <= DVV_NODES_MAX; i++) {
		process_stop(&n->nodes[i], SIGTERM);
		conn_close(&n->conns[i]);
	}
	process_stop(&n->partsim, SIGTERM);
	netctl_close(&n->control);
	if (n->own_dir && n->dir != NULL)
		(void)nftw(n->dir, remove_one, 16, FTW_DEPTH | FTW_PHYS);
	free(n->dir);
	memset(n, 0, sizeof(*n));
	n->control.fd = -1;
	running = NULL;
}
