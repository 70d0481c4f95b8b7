/*
 * net: open, run and close a net.
 *
 * A lock on the directory keeps other nets out; the kernel releases it even
 * after a crash.  At the end, the net removes only the files that it created.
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

/* One timer is for chaos, and one scans the nodes' directories. */
#define NET_TIMERS	2

/* Remove the sockets in a node's to/ directory on which nobody listens. */
static void
remove_stale_sockets(const char *path)
{
	struct dirent *entry;
	struct stat st;
	char *sock;
	DIR *listing;

	if ((listing = opendir(path)) == NULL)
		return;
	while ((entry = readdir(listing)) != NULL) {
		if (fstatat(dirfd(listing), entry->d_name, &st,
		    AT_SYMLINK_NOFOLLOW) == -1 || !S_ISSOCK(st.st_mode))
			continue;
		sock = net_build_path(path, entry->d_name, NULL, NULL, NULL);
		if (sock != NULL && sock_probe(sock) == 0)
			(void)unlinkat(dirfd(listing), entry->d_name, 0);
		free(sock);
	}
	closedir(listing);
}

/* Remove the sockets that a killed net has left in the directory. */
static void
clean_up_after_crash(const char *dir)
{
	struct dirent *entry;
	char *to;
	DIR *listing;

	if ((listing = opendir(dir)) == NULL)
		return;
	while ((entry = readdir(listing)) != NULL) {
		if (!netctl_is_node_name(entry->d_name))
			continue;
		if ((to = net_build_path(dir, entry->d_name, "to", NULL,
		    NULL)) == NULL)
			break;
		remove_stale_sockets(to);
		free(to);
	}
	closedir(listing);
}

/* This fails with EBUSY if another net has the directory. */
static int
open_and_lock_dir(struct net *net, const char *dir)
{
	struct control *ctl = net->ctl;

	if ((ctl->dir = strdup(dir)) == NULL ||
	    (ctl->dir_fd = open_or_make_dir(dir, &ctl->owned_dir)) == -1)
		return -1;
	if (flock(ctl->dir_fd, LOCK_EX | LOCK_NB) == 0)
		return 0;
	/* Another net may be using the directory, so never remove it. */
	ctl->owned_dir.created = false;
	if (errno == EWOULDBLOCK)
		errno = EBUSY;
	return -1;
}

static int
open_control_socket(struct net *net)
{
	char *path = net_build_path(net->ctl->dir, "control", NULL, NULL, NULL);
	int saved;

	if (path == NULL)
		return -1;
	net->ctl->listener = sock_listen(path, 0600);
	saved = errno == EADDRINUSE ? EBUSY : errno;
	if (net->ctl->listener != -1)
		owned_file_record(&net->ctl->owned_control, path);
	free(path);
	errno = saved;
	net->loop.control_watch.event = control_accept_clients;
	return net->ctl->listener == -1 ? -1 : loop_watch(net->loop.controls,
	    net->ctl->listener, &net->loop.control_watch, EPOLLIN);
}

static struct net *
allocate_net(void)
{
	struct net *net = calloc(1, sizeof(*net));

	if (net == NULL || (net->ctl = calloc(1, sizeof(*net->ctl))) == NULL) {
		free(net);
		return NULL;
	}
	loop_init(&net->loop, net);
	net->ctl->dir_fd = net->ctl->listener = -1;
	net->ctl->run_line = net_run_background_line;
	net->ctl->state = NET_IDLE;
	net->start_ns = loop_now(&net->loop);
	return net;
}

int
net_open(struct net **np, const char *dir, const struct net_options *options)
{
	struct net *net = allocate_net();
	struct net_options settings = *options;
	int64_t wall_ns;
	int saved;

	if (net == NULL)
		return -1;
	if (timers_reserve(&net->loop, NET_TIMERS) == -1 ||
	    open_and_lock_dir(net, dir) == -1)
		goto fail;
	if (settings.open_files != NULL && settings.open_files(&settings) == -1)
		goto fail;
	net->seed = settings.seed;
	net->ctl->has_seed = settings.has_seed;
	net->link_buffer = settings.buffer != 0 ? settings.buffer : LINK_BUFFER;
	net->net_buffer = net->link_buffer * (LINK_TOTAL / LINK_BUFFER);
	clean_up_after_crash(dir);
	if (loop_open(&net->loop) == -1 || open_control_socket(net) == -1 ||
	    log_open(net, settings.logs, settings.log_json) == -1 ||
	    trace_open(net, settings.trace) == -1)
		goto fail;
	if (!settings.hosts && proxy_attach(net) == -1)
		goto fail;
	/*
	 * With these start times, other tools can align the log with their own
	 * clocks.
	 */
	wall_ns = wall_now_ns() - (loop_now(&net->loop) - net->start_ns);
	log_note(net, "up", "partsim %s clock=%" PRId64 ".%09" PRId64 " wall=%"
	    PRId64 ".%09" PRId64, VERSION, net->start_ns / NUM_NS_PER_S,
	    net->start_ns % NUM_NS_PER_S, wall_ns / NUM_NS_PER_S,
	    wall_ns % NUM_NS_PER_S);
	*np = net;
	return 0;
fail:
	saved = errno;
	net_close(net);
	errno = saved;
	return -1;
}

static void
free_nodes_and_links(struct net *net)
{
	for (size_t i = 0; i < net->nodes_cnt; i++) {
		for (size_t j = 0; j < net->nodes_cnt; j++) {
			if (net->links[i][j] == NULL)
				continue;
			timer_disarm(&net->loop, &net->links[i][j]->flap.timer);
			free(net->links[i][j]);
		}
	}
	for (size_t i = 0; i < net->nodes_cnt; i++)
		free(net->nodes[i]);
}

void
net_close(struct net *net)
{
	char *control;

	if (net == NULL)
		return;
	if (net->traffic != NULL)
		net->traffic->close(net);
	sched_free_all(net);
	chaos_stop_without_repair(net);
	/* The trace's last line needs the nodes' names. */
	trace_free(net);
	free_nodes_and_links(net);
	if (net->ctl->listener != -1) {
		close(net->ctl->listener);
		control = net_build_path(net->ctl->dir, "control", NULL, NULL,
		    NULL);
		if (control != NULL)
			owned_file_remove(&net->ctl->owned_control, control);
		free(control);
	}
	if (net->ctl->dir != NULL)
		owned_file_remove(&net->ctl->owned_dir, net->ctl->dir);
	log_free(net);
	if (net->ctl->dir_fd != -1)
		close(net->ctl->dir_fd);
	net->ctl->dir_fd = -1;
	source_free_all(net);
	loop_release(&net->loop);
	free(net->ctl->scenario_name);
	free(net->ctl->dir);
	free(net->ctl);
	free(net);
}

enum net_state
net_state(const struct net *net)
{
	return net->ctl->state;
}

/* Return the lower of two line numbers, where 0 means no line. */
static uint64_t
pick_earlier_line(uint64_t a, uint64_t b)
{
	return a == 0 || (b != 0 && b < a) ? b : a;
}

uint64_t
net_find_unfinished_line(const struct net *net)
{
	const struct source *scenario = net->ctl->scenario;
	uint64_t line = scenario != NULL && scenario->waiting ?
	    scenario->line_no : net->ctl->late_line_no;

	/* A line that repeats for ever counts as finished once it has run. */
	for (const struct sched *entry = net->ctl->scheds; entry != NULL;
	    entry = entry->next)
		if (!entry->has_run || entry->left > 0)
			line = pick_earlier_line(line, entry->line_no);
	/* Chaos and flaps count as finished once they have injected a fault. */
	if (net->ctl->chaos.running && net->ctl->chaos.idle)
		line = pick_earlier_line(line, net->ctl->chaos.line_no);
	for (size_t i = 0; i < net->nodes_cnt; i++)
		for (size_t j = 0; j < net->nodes_cnt; j++)
			if (net->links[i][j] != NULL)
				line = pick_earlier_line(line,
				    net->links[i][j]->flap.line_no);
	return line;
}

uint64_t
net_seed(const struct net *net)
{
	return net->seed;
}

uint64_t
net_count_trace_events(const struct net *net)
{
	return net->trace->traced;
}

bool
net_log_has_gap(const struct net *net)
{
	return net->log->gap;
}

bool
net_trace_has_gap(const struct net *net)
{
	return net->trace->gap;
}

const char *
net_scenario_failure(const struct net *net, int *status)
{
	*status = net->ctl->failure_status;
	return net->ctl->failure;
}

int
net_step(struct net *net, struct mono deadline)
{
	net->running = true;
	/* A timer may have satisfied a wait. */
	if (timers_fire(&net->loop))
		sources_check_waits(net);
	if (loop_turn(&net->loop, deadline) == -1)
		return -1;
	if (net->traffic->end_turn != NULL)
		net->traffic->end_turn(net);
	sources_check_waits(net);
	return 0;
}

void
net_reapply_pauses(struct net *net)
{
	for (size_t i = 0; i < net->nodes_cnt; i++)
		net->traffic->pause_again(net, net->nodes[i]);
}

int
net_wake_on_fd(struct net *net, int fd)
{
	return loop_watch(net->loop.epoll, fd, &net->loop.wake_watch, EPOLLIN);
}

bool
net_was_woken(struct net *net)
{
	bool woken = net->loop.woken;

	net->loop.woken = false;
	return woken;
}

void
net_wake(struct net *net)
{
	uint64_t one = 1;
	int saved = errno;

	/* A failure is harmless: a full eventfd wakes the loop too. */
	if (write(net->loop.wake, &one, sizeof(one)) == -1)
		errno = saved;
}
