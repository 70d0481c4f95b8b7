/*
 * watch_named_qpush: qpop's side of "qpush jobs | qpop jobs".
 *
 * A running qpush shows itself on the pipe; see lib/qpipe/qpush_presence.h.
 * But a shell starts both programs at once, so qpop may check too early.  It
 * therefore checks again for as long as a writer of the pipe is still starting.
 */

#include <sys/stat.h>

#include <stdlib.h>
#include <unistd.h>

#include "feed.h"
#include "lib/base/num.h"
#include "lib/qpipe/pipe_peer_startup.h"
#include "lib/qpipe/qpush_presence.h"
#include "lib/queue/admin.h"

#define PAUSE_MS	2

/*
 * qpush must fail this often, and for this long, before qpop believes that
 * there is no room.  The first try may have begun before qpop made room.  To
 * free bytes of the log, qpush needs two more tries, each after a quiet second.
 */
#define NOTICE_TRIES	2
#define NOTICE_ROOM_NS	NUM_NS_PER_S
#define FREE_TRIES	4
#define FREE_BYTES_NS	(4 * NUM_NS_PER_S)

struct watched {
	struct queue *queue;
	const int64_t *again_ns;
};

static bool may_have_qpush;
static struct watched queues[NAMED_QUEUES_MAX];
static size_t queues_cnt;

/* This tracks how long qpush has waited for room while qpop took nothing. */
static struct {
	bool begun;
	uint64_t taken;
	enum presence last_seen;
	int tries_left;
	struct mono give_up_at;
} stall;

void
named_detect_stdin_writer(void)
{
	struct stat st;

	may_have_qpush = fstat(STDIN_FILENO, &st) == 0 &&
	    S_ISFIFO(st.st_mode) && !presence_await_hangup(0);
}

void
named_add_queue(struct queue *queue, const int64_t *again_ns)
{
	queues[queues_cnt++] = (struct watched){ queue, again_ns };
}

/*
 * Wait while a qpush may be starting, and return what presence_read_state()
 * sees.
 */
static enum presence
await_starting_qpush(struct mono deadline)
{
	struct mono since = mono_now();

	while (!mono_passed(deadline)) {
		enum presence state = presence_read_state(NULL);

		if (state != PRESENCE_NONE || presence_await_hangup(0))
			return state;
		if (!pipe_peer_is_starting(STDIN_FILENO, since))
			break;
		pipe_peer_sleep_before_retry(since);
	}
	return presence_read_state(NULL);
}

bool
named_await_queue(struct mono deadline)
{
	if (!may_have_qpush)
		return false;
	while (await_starting_qpush(deadline) == PRESENCE_OPENING &&
	    !mono_passed(deadline))
		(void)presence_await_hangup(PAUSE_MS);
	return true;
}

static bool
is_queue_empty(struct queue *queue)
{
	struct queue_stats stats;

	if (queue_stats(queue, &stats) == -1)
		return false;
	free(stats.groups);
	return stats.depth == 0 && stats.dead == 0;
}

/*
 * qpush waits for room, and qpop finds nothing to take.  Usually qpush is about
 * to notice the room that qpop has made.  Otherwise the queue is full of dead
 * letters, leases, retained messages or those of other consumers.
 */
static bool
is_qpush_stuck_on_full_queue(struct queue *queue, uint64_t taken,
    enum presence state)
{
	struct queue_limits limits;

	queue_limits(queue, &limits);
	if (!stall.begun || stall.taken != taken) {
		stall.begun = true;
		stall.taken = taken;
		stall.tries_left = NOTICE_TRIES;
		stall.give_up_at = mono_after(NOTICE_ROOM_NS);
		if (limits.max_bytes != 0) {
			stall.tries_left = FREE_TRIES;
			stall.give_up_at = mono_after(FREE_BYTES_NS);
		}
	} else if (state != stall.last_seen && stall.tries_left > 0) {
		stall.tries_left--;
	}
	stall.last_seen = state;
	if (stall.tries_left > 0 || !mono_passed(stall.give_up_at))
		return false;
	if (limits.max_bytes != 0 &&
	    (limits.retain_ns != 0 || limits.retain_bytes != 0))
		return true;
	return !is_queue_empty(queue);
}

static bool
expects_messages(uint64_t taken, struct mono deadline)
{
	bool has_qpush = await_starting_qpush(deadline) != PRESENCE_NONE;

	for (size_t i = 0; has_qpush && i < queues_cnt; i++) {
		enum presence state = presence_read_state(queues[i].queue);
		bool has_delayed = *queues[i].again_ns != 0;

		/* A qpush that has just ended may have a successor. */
		if (state == PRESENCE_UNRELATED)
			continue;
		if ((state == PRESENCE_FULL || state == PRESENCE_STILL_FULL) &&
		    !has_delayed)
			return !is_qpush_stuck_on_full_queue(queues[i].queue,
			    taken, state);
		stall.begun = false;
		return true;
	}
	stall.begun = false;
	return false;
}

enum named_advice
named_decide_whether_to_wait(uint64_t taken, struct mono deadline)
{
	static bool advised_last_take;
	static uint64_t taken_before_advice;

	if (!may_have_qpush || mono_passed(deadline))
		return NAMED_GIVE_UP;
	if (advised_last_take && taken == taken_before_advice)
		return NAMED_GIVE_UP;
	if (expects_messages(taken, deadline))
		return NAMED_WAIT;
	advised_last_take = true;
	taken_before_advice = taken;
	return NAMED_TAKE_AGAIN;
}
