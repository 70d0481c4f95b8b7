/* monitor: samples come in from the observers, and events go out. */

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

#include "screen.h"
#include "cmd/raftctl/base/output.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/progress.h"

#define FRAME_NS	(100 * NUM_NS_PER_MS)

struct monitor {
	struct client *client;
	int sample_pipe[2];		/* the pipe that all observers write to */
	struct samples samples;
	struct events events;
};

static void
follow_node(struct monitor *monitor, uint64_t id)
{
	struct timeline *timeline;

	if (samples_find_timeline(&monitor->samples, id) != NULL)
		return;
	if ((timeline = samples_add_timeline(&monitor->samples, id)) == NULL)
		return;
	ctl_flush_stdout();		/* or the child would have the output, too */
	timeline->observer = observer_start(monitor->client, id,
	    monitor->sample_pipe[1]);
}

/* A former member is shown for as long as it runs. */
static void
follow_members(struct monitor *monitor, struct timeline *sampled)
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
		follow_node(monitor, samples->authority.members[i]);
}

/* While a password is being changed, only some of the nodes refuse it. */
static void
exit_if_refused(const struct samples *samples, const struct sample *sample)
{
	if (sample->refusal_status == 0 || !samples_cover_all_nodes(samples))
		return;
	if (samples_count_quorum(samples).answering == 0)
		errx(sample->refusal_status, "%s", sample->refusal);
}

static void
read_sample(struct monitor *monitor)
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
	follow_members(monitor, timeline);
	events_report_cluster(&monitor->events, samples, &sample);
}

/* A reader that has gone is noticed, although there may be nothing to say. */
static void
read_samples(struct monitor *monitor, struct mono until)
{
	struct pollfd fds[] = { { .fd = monitor->sample_pipe[0],
	    .events = POLLIN }, { .fd = STDOUT_FILENO } };

	while (!mono_passed(until) && poll(fds, 2, mono_left_ms(until)) > 0) {
		if (fds[1].revents != 0) {
			errno = (fds[1].revents & POLLNVAL) ? EBADF : EPIPE;
			ctl_exit_on_stdout_error();
		}
		samples_advance_time(&monitor->samples);
		read_sample(monitor);
		ctl_flush_stdout();
	}
	samples_advance_time(&monitor->samples);
}

/* A lane without its observer would show an old state for ever. */
static void
check_observers(const struct samples *samples)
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
		screen_make_room();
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
		follow_node(&monitor, ids[i]);
	for (;;) {
		if (!opt->json)
			draw_if_in_foreground(&monitor);
		read_samples(&monitor, mono_after(FRAME_NS));
		check_observers(&monitor.samples);
	}
}
