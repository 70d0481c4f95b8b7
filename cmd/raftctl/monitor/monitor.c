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
	int samples[2];		/* the pipe that all observers write to */
	struct board board;
	struct events events;
};

static void
follow_node(struct monitor *monitor, uint64_t id)
{
	struct lane *lane;

	if (board_find_lane(&monitor->board, id) != NULL)
		return;
	if ((lane = board_add_lane(&monitor->board, id)) == NULL)
		return;
	ctl_flush();		/* or the child would have the output, too */
	lane->observer = observer_start(monitor->client, id,
	    monitor->samples[1]);
}

/* A former member is shown for as long as it runs. */
static void
follow_members(struct monitor *monitor, struct lane *sampled)
{
	struct board *board = &monitor->board;

	if (board->authority.role == ROLE_LEADER &&
	    !sample_answers(&sampled->now) &&
	    !board_is_member(board, sampled->now.id)) {
		(void)kill(sampled->observer, SIGKILL);
		(void)waitpid(sampled->observer, NULL, 0);
		board_remove_lane(board, sampled);
	}
	for (size_t i = 0; i < board->authority.members_cnt; i++)
		follow_node(monitor, board->authority.members[i]);
}

/* While a password is being changed, only some of the nodes refuse it. */
static void
exit_if_refused(const struct board *board, const struct sample *sample)
{
	if (sample->refused == 0 || !board_has_seen_all(board))
		return;
	if (board_count_quorum(board).answering == 0)
		errx(sample->refused, "%s", sample->refusal);
}

static void
read_sample(struct monitor *monitor)
{
	struct board *board = &monitor->board;
	struct sample sample;
	struct lane *lane;

	if (read(monitor->samples[0], &sample, sizeof(sample)) !=
	    sizeof(sample))
		err(EX_OSERR, "cannot read the state of a node");
	if ((lane = board_find_lane(board, sample.id)) == NULL)
		return;
	events_compare(&monitor->events, board, lane, &sample);
	board_update(board, lane, &sample);
	exit_if_refused(board, &sample);
	follow_members(monitor, lane);
	events_review(&monitor->events, board, &sample);
}

/* A reader that has gone is noticed, although there may be nothing to say. */
static void
read_samples(struct monitor *monitor, struct mono until)
{
	struct pollfd fds[] = { { .fd = monitor->samples[0], .events = POLLIN },
	    { .fd = STDOUT_FILENO } };

	while (!mono_passed(until) && poll(fds, 2, mono_left_ms(until)) > 0) {
		if (fds[1].revents != 0) {
			errno = (fds[1].revents & POLLNVAL) ? EBADF : EPIPE;
			ctl_stdout_failed();
		}
		board_advance(&monitor->board);
		read_sample(monitor);
		ctl_flush();
	}
	board_advance(&monitor->board);
}

/* A lane without its observer would show an old state for ever. */
static void
check_observers(const struct board *board)
{
	for (size_t i = 0; i < board->cnt; i++)
		if (waitpid(board->lanes[i].observer, NULL, WNOHANG) != 0)
			errx(EX_OSERR, "the helper process that monitors "
			    "n%" PRIu64 " has exited", board->lanes[i].now.id);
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
	screen_draw(&monitor->board, events);
	ctl_flush();
}

void
monitor_run(struct client *c, const struct options *opt)
{
	static struct monitor monitor;
	uint64_t ids[SEEN_MAX];
	size_t cnt = observer_find_nodes(c, ids, SEEN_MAX);

	monitor.client = c;
	monitor.events.output = opt->json ? EVENTS_AS_JSON : EVENTS_AS_LINES;
	if (pipe2(monitor.samples, O_CLOEXEC) == -1)
		err(EX_OSERR, "cannot create a pipe");
	(void)setvbuf(stdout, NULL, _IOFBF, 0);
	for (size_t i = 0; i < cnt; i++)
		follow_node(&monitor, ids[i]);
	for (;;) {
		if (!opt->json)
			draw_if_in_foreground(&monitor);
		read_samples(&monitor, mono_after(FRAME_NS));
		check_observers(&monitor.board);
	}
}
