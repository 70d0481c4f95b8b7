/*
 * net: what was made is remembered, and removed at the end if it is still
 * as it was made; a lock on the directory keeps nets apart, and the kernel
 * lets go of it whatever happens.
 */

#include "net.h"

#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "cmd/partsim/verb/proxy/proxy.h"
#include "lib/base/num.h"
#include "lib/os/sock.h"

#define NET_TIMERS	2		/* chaos, scan */

/* Remove sockets in one to/ that nobody listens on any more. */
static void
sweep_to(const char *path)
{
	struct dirent *de;
	struct stat st;
	char *sock;
	DIR *d;

	if ((d = opendir(path)) == NULL)
		return;
	while ((de = readdir(d)) != NULL) {
		if (fstatat(dirfd(d), de->d_name, &st, AT_SYMLINK_NOFOLLOW) ==
		    -1 || !S_ISSOCK(st.st_mode))
			continue;
		sock = net_build_path(path, de->d_name, NULL, NULL, NULL);
		if (sock != NULL && sock_probe(sock) == 0)
			(void)unlinkat(dirfd(d), de->d_name, 0);
		free(sock);
	}
	closedir(d);
}

/* What a killed net left behind. */
static void
sweep(const char *dir)
{
	struct dirent *de;
	char *to;
	DIR *d;

	if ((d = opendir(dir)) == NULL)
		return;
	while ((de = readdir(d)) != NULL) {
		if (!netctl_name_ok(de->d_name))
			continue;
		if ((to = net_build_path(dir, de->d_name, "to", NULL,
		    NULL)) == NULL)
			break;
		sweep_to(to);
		free(to);
	}
	closedir(d);
}

/* The directory, and nobody else in it. */
static int
open_dir(struct net *n, const char *dir)
{
	struct control *ctl = n->ctl;

	if ((ctl->dir = strdup(dir)) == NULL ||
	    (ctl->dir_fd = open_or_make_dir(dir, &ctl->owned_dir)) == -1)
		return -1;
	if (flock(ctl->dir_fd, LOCK_EX | LOCK_NB) == 0)
		return 0;
	ctl->owned_dir.created = false;	/* others are in it */
	if (errno == EWOULDBLOCK)
		errno = EBUSY;
	return -1;
}

/* The socket by which verbs come. */
static int
open_listener(struct net *n)
{
	char *path = net_build_path(n->ctl->dir, "control", NULL, NULL, NULL);
	int saved;

	if (path == NULL)
		return -1;
	n->ctl->listener = sock_listen(path, 0600);
	saved = errno == EADDRINUSE ? EBUSY : errno;
	if (n->ctl->listener != -1)
		owned_file_record(&n->ctl->owned_control, path);
	free(path);
	errno = saved;
	n->loop.control_watch.event = control_accept_clients;
	return n->ctl->listener == -1 ? -1 : loop_watch(n->loop.controls,
	    n->ctl->listener, &n->loop.control_watch, EPOLLIN);
}

static struct net *
net_new(void)
{
	struct net *n = calloc(1, sizeof(*n));

	if (n == NULL || (n->ctl = calloc(1, sizeof(*n->ctl))) == NULL) {
		free(n);
		return NULL;
	}
	loop_init(&n->loop, n);
	n->ctl->dir_fd = n->ctl->listener = -1;
	n->ctl->run_line = net_run_background_line;
	n->ctl->state = NET_IDLE;
	n->start_ns = loop_now(&n->loop);
	return n;
}

int
net_open(struct net **np, const char *dir, const struct net_options *o)
{
	struct net *n = net_new();
	struct net_options lo = *o;
	int64_t wall_ns;
	int saved;

	if (n == NULL)
		return -1;
	if (timers_reserve(&n->loop, NET_TIMERS) == -1 ||
	    open_dir(n, dir) == -1)
		goto fail;
	if (lo.open_files != NULL && lo.open_files(&lo) == -1)
		goto fail;
	n->seed = lo.seed;
	n->ctl->has_seed = lo.has_seed;
	n->link_buffer = lo.buffer != 0 ? lo.buffer : LINK_BUFFER;
	n->net_buffer = n->link_buffer * (LINK_TOTAL / LINK_BUFFER);
	sweep(dir);
	if (loop_open(&n->loop) == -1 || open_listener(n) == -1 ||
	    log_open(n, lo.logs, lo.log_json) == -1 ||
	    trace_open(n, lo.trace) == -1)
		goto fail;
	if (!lo.hosts && proxy_attach(n) == -1)
		goto fail;
	/* Other tools find the place of the log on their clocks by these. */
	wall_ns = wall_now_ns() - (loop_now(&n->loop) - n->start_ns);
	log_note(n, "up", "partsim %s clock=%" PRId64 ".%09" PRId64 " wall=%"
	    PRId64 ".%09" PRId64, VERSION, n->start_ns / NUM_NS_PER_S,
	    n->start_ns % NUM_NS_PER_S, wall_ns / NUM_NS_PER_S,
	    wall_ns % NUM_NS_PER_S);
	*np = n;
	return 0;
fail:
	saved = errno;
	net_close(n);
	errno = saved;
	return -1;
}

static void
close_nodes(struct net *n)
{
	for (size_t i = 0; i < n->nodes_cnt; i++) {
		for (size_t j = 0; j < n->nodes_cnt; j++) {
			if (n->links[i][j] == NULL)
				continue;
			timer_disarm(&n->loop, &n->links[i][j]->flap.timer);
			free(n->links[i][j]);
		}
	}
	for (size_t i = 0; i < n->nodes_cnt; i++)
		free(n->nodes[i]);
}

void
net_close(struct net *n)
{
	char *control;

	if (n == NULL)
		return;
	if (n->traffic != NULL)
		n->traffic->close(n);
	sched_free_all(n);
	chaos_abandon(n);
	trace_free(n);			/* its last line names nodes */
	close_nodes(n);
	if (n->ctl->listener != -1) {
		close(n->ctl->listener);
		control = net_build_path(n->ctl->dir, "control", NULL, NULL,
		    NULL);
		if (control != NULL)
			owned_file_remove(&n->ctl->owned_control, control);
		free(control);
	}
	if (n->ctl->dir != NULL)
		owned_file_remove(&n->ctl->owned_dir, n->ctl->dir);
	log_free(n);
	if (n->ctl->dir_fd != -1)
		close(n->ctl->dir_fd);
	n->ctl->dir_fd = -1;
	source_free_all(n);
	loop_release(&n->loop);
	free(n->ctl->scenario_name);
	free(n->ctl->dir);
	free(n->ctl);
	free(n);
}

enum net_state
net_state(const struct net *n)
{
	return n->ctl->state;
}

/* Of two numbers of lines; 0 is none. */
static uint64_t
earlier(uint64_t a, uint64_t b)
{
	return a == 0 || (b != 0 && b < a) ? b : a;
}

uint64_t
net_find_unfinished_line(const struct net *n)
{
	const struct source *scenario = n->ctl->scenario;
	uint64_t line = scenario != NULL && scenario->waiting ?
	    scenario->line_no : n->ctl->late_line_no;

	/* A line that comes for ever has done its part when it came once. */
	for (const struct sched *s = n->ctl->scheds; s != NULL; s = s->next)
		if (!s->has_run || s->left > 0)
			line = earlier(line, s->line_no);
	/* So have chaos and flaps when they have broken something. */
	if (n->ctl->chaos.running && n->ctl->chaos.idle)
		line = earlier(line, n->ctl->chaos.line_no);
	for (size_t i = 0; i < n->nodes_cnt; i++)
		for (size_t j = 0; j < n->nodes_cnt; j++)
			if (n->links[i][j] != NULL)
				line = earlier(line,
				    n->links[i][j]->flap.line_no);
	return line;
}

uint64_t
net_seed(const struct net *n)
{
	return n->seed;
}

uint64_t
net_count_trace_events(const struct net *n)
{
	return n->trace->traced;
}

bool
net_log_has_gap(const struct net *n)
{
	return n->log->gap;
}

bool
net_trace_has_gap(const struct net *n)
{
	return n->trace->gap;
}

const char *
net_failure(const struct net *n, int *status)
{
	*status = n->ctl->failure_status;
	return n->ctl->failure;
}

int
net_step(struct net *n, struct mono deadline)
{
	n->running = true;
	/* What a timer did may be what a source waits for. */
	if (timers_fire(&n->loop))
		sources_check_waits(n);
	if (loop_turn(&n->loop, deadline) == -1)
		return -1;
	if (n->traffic->end_turn != NULL)
		n->traffic->end_turn(n);
	sources_check_waits(n);
	return 0;
}

void
net_pause_again(struct net *n)
{
	for (size_t i = 0; i < n->nodes_cnt; i++)
		n->traffic->pause_again(n, n->nodes[i]);
}

int
net_wake_on(struct net *n, int fd)
{
	return loop_watch(n->loop.epoll, fd, &n->loop.wake_watch, EPOLLIN);
}

bool
net_was_woken(struct net *n)
{
	bool woken = n->loop.woken;

	n->loop.woken = false;
	return woken;
}

void
net_wake(struct net *n)
{
	uint64_t one = 1;
	int saved = errno;

	/* A full counter wakes as well as a fresh one. */
	if (write(n->loop.wake, &one, sizeof(one)) == -1)
		errno = saved;
}
