/* net: start and stop partsim and the replicas, and send verbs to partsim. */

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/child.h"
#include "lib/exits.h"
#include "lib/num.h"
#include "lib/sock.h"
#include "run.h"

#define READY_NS	(20 * NUM_NS_PER_S)
#define TELL_NS		(10 * NUM_NS_PER_S)
#define HEAL_NS		NUM_NS_PER_S
#define ARGS_MAX	24

/*
 * "heal" would also lift what the user of a net has cut or held.  A partition that
 * only keeps a node from itself ends ours, and nothing else.
 */
#define LIFT		"partition pairs %s/%s"

static struct net *running;		/* what to take down on the way out */

static char *
copy(const char *text)
{
	char *s = strdup(text);

	if (s == NULL)
		err(EX_OSERR, NULL);
	return s;
}

/* --- children ------------------------------------------------------------ */

/* The program beside this one, else whatever PATH has. */
char *
net_program(const char *name)
{
	char self[4096], *path, *slash;
	ssize_t len = readlink("/proc/self/exe", self, sizeof(self) - 1);

	if (len > 0) {
		self[len] = '\0';
		if ((slash = strrchr(self, '/')) != NULL)
			*slash = '\0';
		if (asprintf(&path, "%s/%s", self, name) == -1)
			err(EX_OSERR, NULL);
		if (access(path, X_OK) == 0)
			return path;
		free(path);
	}
	return copy(name);
}

/* Start it with --ready-fd, out of reach of the terminal's ^C, which is for us;
 * it dies when we do. */
static void
start(struct child *c, const char *program, char *args[], size_t cnt)
{
	char number[16], *path = net_program(program);
	int ends[2];
	struct child_fd fd;
	struct child_plan plan = { .argv = args, .fds = &fd, .fds_cnt = 1,
	    .on_death = SIGTERM };

	if (pipe2(ends, O_CLOEXEC) == -1)
		err(EX_OSERR, "pipe");
	fd.ours = fd.its = ends[1];
	(void)snprintf(number, sizeof(number), "%d", ends[1]);
	args[cnt] = (char *)(uintptr_t)"--ready-fd";
	args[cnt + 1] = number;
	args[cnt + 2] = NULL;
	plan.path = child_find(path);
	c->pid = plan.path == NULL ? 0 : child_start(&plan);
	if (c->pid <= 0) {
		c->pid = 0;
		err(EX_UNAVAILABLE, "%s", path);
	}
	free((char *)(uintptr_t)plan.path);
	(void)close(ends[1]);
	c->ready = ends[0];
	free(path);
}

static void
wait_ready(struct child *c, const char *what)
{
	struct pollfd p = { .fd = c->ready, .events = POLLIN };
	struct mono deadline = mono_after(READY_NS);
	char byte;
	int rc;

	do
		rc = poll(&p, 1, mono_left_ms(deadline));
	while (rc == -1 && errno == EINTR && signal_caught == 0);
	if (signal_caught != 0)
		net_die(running);
	if (rc <= 0 || read(c->ready, &byte, 1) != 1) {
		if (running != NULL)
			net_stop(running);
		if (rc > 0)
			errx(EX_UNAVAILABLE, "%s ended before it was ready",
			    what);
		errx(EX_UNAVAILABLE, "%s did not start within %d s; -v shows "
		    "why", what, (int)(READY_NS / NUM_NS_PER_S));
	}
	(void)close(c->ready);
	c->ready = -1;
}

static void
stop(struct child *c, int sig)
{
	if (c->pid == 0)
		return;
	(void)kill(c->pid, SIGCONT);	/* a stopped one would never end */
	(void)kill(c->pid, sig);
	while (waitpid(c->pid, NULL, 0) == -1 && errno == EINTR)
		;
	c->pid = 0;
}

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
		errx(EX_OSERR, "atexit");
}

_Noreturn void
net_die(struct net *n)
{
	show_progress_end();
	net_stop(n);
	/* The exit handlers run, and stop_running() dies of the signal. */
	exit(EX_SOFTWARE);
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

/* --- words to the net ---------------------------------------------------- */

static void
connect_control(struct net *n)
{
	char *path;

	if (asprintf(&path, "%s/control", n->dir) == -1)
		err(EX_OSERR, NULL);
	if ((n->control = sock_connect(path)) == -1) {
		int saved = errno;

		net_stop(n);
		errc(EX_UNAVAILABLE, saved, "%s: no net is up there; "
		    "start one with partsim up", path);
	}
	free(path);
}

static _Noreturn void
net_gone(struct net *n)
{
	net_stop(n);
	errx(EX_UNAVAILABLE, "the net stopped answering; partsim says why");
}

static void
wait_control(struct net *n, short events, struct mono deadline)
{
	struct pollfd p = { .fd = n->control, .events = events };
	int rc = poll(&p, 1, mono_left_ms(deadline));

	if (signal_caught != 0)
		net_die(n);
	if (rc == 0)
		net_gone(n);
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
		net_gone(n);
	while ((last = last_line(&answer)) == NULL) {
		wait_control(n, POLLIN, deadline);
		if (buf_reserve(&answer, 65536) == -1)
			err(EX_OSERR, NULL);
		r = read(n->control, answer.data + answer.len, 65536);
		if (r == 0 || (r == -1 && errno != EAGAIN && errno != EINTR))
			net_gone(n);
		answer.len += r > 0 ? (size_t)r : 0;
	}
	if (last[0] == 'e') {
		char *why;
		long status = strtol(last + 4, &why, 10);

		net_stop(n);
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
	net_tell(n, NULL, LIFT, n->names[1], n->names[1]);
	n->cut = false;
	n->changes++;
}

/* --- replicas ------------------------------------------------------------ */

void
net_start_node(struct net *n, const struct options *o, unsigned int id)
{
	char number[8], cnt[8], skew[32], max[32], *args[ARGS_MAX];
	size_t k = 0;

	(void)snprintf(number, sizeof(number), "n%u", id);
	(void)snprintf(cnt, sizeof(cnt), "%u", n->cnt);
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
	start(&n->nodes[id], "cap-demo", args, k);
}

void
net_wait_node(struct net *n, unsigned int id)
{
	wait_ready(&n->nodes[id], "a replica");
}

void
net_kill_node(struct net *n, unsigned int id)
{
	stop(&n->nodes[id], SIGKILL);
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
	n->cnt = o->replicas;
	n->watched = true;
	n->control = -1;
	n->dir = dir_of(o, &n->own_dir);
	for (unsigned int i = 0; i <= DVV_NODES_MAX; i++) {
		n->conns[i].fd = -1;
		(void)snprintf(n->names[i], sizeof(n->names[i]), "n%u", i);
	}
	(void)snprintf(cnt, sizeof(cnt), "%u", n->cnt);
	(void)snprintf(seed, sizeof(seed), "%" PRIu64, o->seed);
	for (const char *const *w = (const char *const[]){ "partsim", "-C",
	    n->dir, "up", o->verbose ? "-qv" : "-q", "-n", cnt, "-s", seed,
	    NULL }; *w != NULL; w++)
		args[k++] = (char *)(uintptr_t)*w;
	start(&n->partsim, "partsim", args, k);
	wait_ready(&n->partsim, "partsim");
	connect_control(n);
	for (unsigned int i = 1; i <= n->cnt; i++)
		net_start_node(n, o, i);
	for (unsigned int i = 1; i <= n->cnt; i++) {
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
	n->cnt = (unsigned int)o->nodes_cnt;
	for (unsigned int i = 1; i <= n->cnt; i++)
		(void)snprintf(n->names[i], sizeof(n->names[i]), "%s",
		    o->nodes[i - 1].name);
	n->dir = copy(o->dir);
	n->control = -1;
	connect_control(n);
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
static void
lift_cut(struct net *n)
{
	if (n->cut && n->partsim.pid == 0 && n->control != -1 &&
	    dprintf(n->control, LIFT "\n", n->names[1], n->names[1]) > 0 &&
	    !read_answers(n))
		warnx("%s: the net does not answer, so the partition may "
		    "remain; end it with partsim heal", n->dir);
	n->cut = false;
}

void
net_stop(struct net *n)
{
	lift_cut(n);
	for (unsigned int i = 1; i <= DVV_NODES_MAX; i++) {
		stop(&n->nodes[i], SIGTERM);
		conn_close(&n->conns[i]);
	}
	stop(&n->partsim, SIGTERM);
	if (n->control != -1)
		(void)close(n->control);
	if (n->own_dir && n->dir != NULL)
		(void)nftw(n->dir, remove_one, 16, FTW_DEPTH | FTW_PHYS);
	free(n->dir);
	free(n->proofs);
	free(n->old);
	memset(n, 0, sizeof(*n));
	n->control = -1;
	running = NULL;
}
