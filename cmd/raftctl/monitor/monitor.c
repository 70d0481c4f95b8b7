/*
 * monitor: the main loop of status -f.  It reads samples from one observer
 * process for each node, and prints or draws the changes.
 */

#include "monitor.h"

#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "draw_screen.h"
#include "cmd/raftctl/base/output.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/progress.h"

#define FRAME_NS	(100 * NUM_NS_PER_MS)

struct monitor {
	struct client *client;
	int sample_pipe[2];	/* All observers write to this pipe. */
	struct samples samples;
	struct events events;
};

static void
start_observing_node(struct monitor *monitor, uint64_t id)
{
	struct timeline *timeline;

	if (samples_find_timeline(&monitor->samples, id) != NULL)
		return;
	if ((timeline = samples_add_timeline(&monitor->samples, id)) == NULL)
		return;
	/* Flush first, or the child would inherit our buffered output. */
	ctl_flush_stdout();
	timeline->observer =
	    observer_start(monitor->client, id, monitor->sample_pipe[1]);
}

/* Observe new members.  Drop a removed member once it no longer answers. */
static void
update_observed_nodes(struct monitor *monitor, struct timeline *sampled)
{
	struct samples *samples = &monitor->samples;

	if (samples->authority.role == ROLE_LEADER &&
	    !sample_has_answer(&sampled->now) &&
	    !samples_is_member(samples, sampled->now.id)) {
		(void)kill(sampled->observer, SIGKILL);
		(void)waitpid(sampled->observer, NULL, 0);
		samples_remove_timeline(samples, sampled);
	}
	for (size_t i = 0; i < samples->authority.members_cnt; i++)
		start_observing_node(monitor, samples->authority.members[i]);
}

/*
 * Exit over refused access only if no voter answers.  While a password is being
 * changed, only some of the nodes refuse ours.
 */
static void
exit_if_refused(const struct samples *samples, const struct sample *sample)
{
	if (sample->refusal_status == 0 || !samples_cover_all_nodes(samples))
		return;
	if (samples_count_quorum(samples).answering == 0)
		errx(sample->refusal_status, "%s", sample->refusal);
}

static void
read_and_apply_sample(struct monitor *monitor)
{
	struct samples *samples = &monitor->samples;
	struct sample sample;
	struct timeline *timeline;

	if (read(monitor->sample_pipe[0], &sample, sizeof(sample)) !=
	    sizeof(sample))
		err(EX_OSERR, "cannot read the state of a node");
	if ((timeline = samples_find_timeline(samples, sample.id)) == NULL)
		return;
	events_report_node(&monitor->events, samples, timeline, &sample);
	samples_update_node(samples, timeline, &sample);
	exit_if_refused(samples, &sample);
	update_observed_nodes(monitor, timeline);
	events_report_cluster(&monitor->events, samples, &sample);
}

/*
 * Process samples until the given time.  Exit if the reader of stdout goes
 * away.
 */
static void
apply_samples_until(struct monitor *monitor, struct mono until)
{
	struct pollfd fds[] = { { .fd = monitor->sample_pipe[0],
	    .events = POLLIN }, { .fd = STDOUT_FILENO } };

	while (!mono_passed(until) && poll(fds, 2, mono_left_ms(until)) > 0) {
		if (fds[1].revents != 0) {
			errno = (fds[1].revents & POLLNVAL) ? EBADF : EPIPE;
			ctl_exit_on_stdout_error();
		}
		samples_advance_time(&monitor->samples);
		read_and_apply_sample(monitor);
		ctl_flush_stdout();
	}
	samples_advance_time(&monitor->samples);
}

/*
 * Exit if an observer has died, since its node's state would never change
 * again.
 */
static void
exit_if_observer_died(const struct samples *samples)
{
	for (size_t i = 0; i < samples->cnt; i++)
		if (waitpid(samples->timelines[i].observer, NULL, WNOHANG) != 0)
			errx(EX_OSERR,
			    "the helper process that monitors n%" PRIu64
			    " has exited", samples->timelines[i].now.id);
}

/* The shell may move the program to the background and back. */
static void
draw_if_in_foreground(struct monitor *monitor)
{
	struct events *events = &monitor->events;

	if (!progress_owns_terminal(STDOUT_FILENO)) {
		events->output = EVENTS_AS_LINES;
		return;
	}
	if (events->output != EVENTS_DRAWN)
		screen_scroll_old_output_away();
	events->output = EVENTS_DRAWN;
	screen_draw(&monitor->samples, events);
	ctl_flush_stdout();
}

void
monitor_run(struct client *client, const struct options *opt)
{
	static struct monitor monitor;
	uint64_t ids[VIEW_NODES_MAX];
	size_t cnt = observer_find_nodes(client, ids, VIEW_NODES_MAX);

	monitor.client = client;
	monitor.events.output = opt->json ? EVENTS_AS_JSON : EVENTS_AS_LINES;
	if (pipe2(monitor.sample_pipe, O_CLOEXEC) == -1)
		err(EX_OSERR, "cannot create a pipe");
	(void)setvbuf(stdout, NULL, _IOFBF, 0);
	for (size_t i = 0; i < cnt; i++)
		start_observing_node(&monitor, ids[i]);
	for (;;) {
		if (!opt->json)
			draw_if_in_foreground(&monitor);
		apply_samples_until(&monitor, mono_after(FRAME_NS));
		exit_if_observer_died(&monitor.samples);
	}
}
