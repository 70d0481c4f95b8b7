/*
 * loop: an epoll loop with a heap of timers and a list of deferred tasks.
 *
 * One turn handles a bounded number of events, each of which moves a bounded
 * number of bytes.  Control connections have their own epoll set, which is
 * served first, and again whenever data has taken a while.  So heavy traffic
 * never holds up the answer to a verb.
 */

#include "loop.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/num.h"
#include "lib/base/syscalls.h"

#define DEFERRED_NS	(2 * NUM_NS_PER_MS)
#define SPIN_NS		(50 * NUM_NS_PER_US)
/* The most turns that skip busy polling after it has failed. */
#define SPIN_REST	255
#define SPIN_WINS	8
#define TIMERS_MAX	1024U
#define EVENTS_MAX	32		/* The epoll events in one turn. */
#define CONTROL_POLL_NS	(200 * NUM_NS_PER_US)

/* --- epoll and timers -------------------------------------------------- */

int
loop_watch(int epoll, int fd, struct watch *watch, uint32_t events)
{
	struct epoll_event ev = { .events = events, .data.ptr = watch };

	return epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &ev);
}

int
loop_rewatch(int epoll, int fd, struct watch *watch, uint32_t events)
{
	struct epoll_event ev = { .events = events, .data.ptr = watch };

	return epoll_ctl(epoll, EPOLL_CTL_MOD, fd, &ev);
}

void
loop_unwatch(int epoll, int fd)
{
	(void)epoll_ctl(epoll, EPOLL_CTL_DEL, fd, NULL);
}

int64_t
loop_now(struct loop *loop)
{
	return loop->now_ns = mono_now().ns;
}

bool
is_resource_shortage(int errnum)
{
	return errnum == EMFILE || errnum == ENFILE || errnum == ENOMEM ||
	    errnum == ENOBUFS;
}

static bool
fires_before(const struct timer *a, const struct timer *b)
{
	return a->at_ns < b->at_ns ||
	    (a->at_ns == b->at_ns && a->order < b->order);
}

static void
set_heap_slot(struct loop *loop, size_t i, struct timer *timer)
{
	loop->heap[i] = timer;
	timer->index = i;
}

static void
restore_heap_order(struct loop *loop, size_t i)
{
	struct timer *timer = loop->heap[i];
	size_t child;

	for (; i > 1 && fires_before(timer, loop->heap[i / 2]); i /= 2)
		set_heap_slot(loop, i, loop->heap[i / 2]);
	for (; (child = 2 * i) <= loop->heap_cnt; i = child) {
		if (child < loop->heap_cnt &&
		    fires_before(loop->heap[child + 1], loop->heap[child]))
			child++;
		if (!fires_before(loop->heap[child], timer))
			break;
		set_heap_slot(loop, i, loop->heap[child]);
	}
	set_heap_slot(loop, i, timer);
}

int
timers_reserve(struct loop *loop, size_t cnt)
{
	size_t cap = loop->heap_cap == 0 ? 64 : loop->heap_cap;
	struct timer **heap;

	while (loop->heap_reserved + cnt >= cap)
		cap *= 2;
	if (cap != loop->heap_cap) {
		if ((heap = reallocarray(loop->heap, cap,
		    sizeof(struct timer *))) == NULL)
			return -1;
		loop->heap = heap;
		loop->heap_cap = cap;
	}
	loop->heap_reserved += cnt;
	return 0;
}

void
timers_unreserve(struct loop *loop, size_t cnt)
{
	loop->heap_reserved -= cnt;
}

void
timer_arm(struct loop *loop, struct timer *timer, int64_t at_ns)
{
	if (timer->index != 0 && timer->at_ns == at_ns)
		return;
	timer->at_ns = at_ns;
	timer->order = loop->heap_order++;
	if (timer->index == 0) {
		assert(loop->heap_cnt < loop->heap_reserved);
		set_heap_slot(loop, ++loop->heap_cnt, timer);
	}
	restore_heap_order(loop, timer->index);
}

void
timer_repeat(struct loop *loop, struct timer *timer, int64_t step_ns,
    int64_t period_ns)
{
	int64_t at = timer->at_ns + step_ns;

	if (at < loop->now_ns)
		at += (loop->now_ns - at) / period_ns * period_ns;
	timer_arm(loop, timer, at);
}

void
timer_disarm(struct loop *loop, struct timer *timer)
{
	struct timer *last;
	size_t i = timer->index;

	if (i == 0)
		return;
	last = loop->heap[loop->heap_cnt--];
	if (last != timer) {
		set_heap_slot(loop, i, last);
		restore_heap_order(loop, i);
	}
	timer->index = 0;
}

/* --- turns ------------------------------------------------------------- */

/* Serve the connected control clients, and then accept new ones. */
static void
serve_control_events(struct loop *loop)
{
	struct epoll_event ev[EVENTS_MAX];
	uint32_t accept_events = 0;
	struct watch *watch;
	int cnt;

	loop->polled_ns = loop->now_ns;
	cnt = epoll_wait(loop->controls, ev, EVENTS_MAX, 0);
	for (int i = 0; i < cnt; i++) {
		watch = ev[i].data.ptr;
		if (watch == &loop->control_watch)
			accept_events = ev[i].events;
		else
			watch->event(loop->net, watch, ev[i].events);
	}
	/*
	 * This comes last, because a new client may evict one that has an event
	 * above.
	 */
	if (accept_events != 0)
		loop->control_watch.event(loop->net, &loop->control_watch,
		    accept_events);
}

/*
 * Serve the control clients if traffic has kept the loop busy for a while.
 * Connections that a verb closes are freed only after the turn.
 */
static void
serve_control_if_due(struct loop *loop)
{
	if (loop_now(loop) - loop->polled_ns >= CONTROL_POLL_NS)
		serve_control_events(loop);
}

bool
timers_are_due(const struct loop *loop)
{
	return loop->heap_cnt > 0 && loop->heap[1]->at_ns <= loop->now_ns;
}

bool
timers_fire(struct loop *loop)
{
	struct timer *timer;
	int64_t now = loop_now(loop);
	unsigned int budget = TIMERS_MAX;

	while (loop->heap_cnt > 0 && loop->heap[1]->at_ns <= now &&
	    budget-- > 0) {
		timer = loop->heap[1];
		timer_disarm(loop, timer);
		timer->fire(loop->net, timer->arg);
		serve_control_if_due(loop);
	}
	return budget < TIMERS_MAX;
}

/*
 * Poll briefly for the next event before sleeping, because a wake-up is the
 * largest cost of forwarding a message.  Without traffic or a spare processor,
 * polling costs ten times what it can save, so it backs off exponentially until
 * it has succeeded several times in a row.  Return the result of epoll_wait(2).
 */
static int
busy_poll(struct loop *loop, int64_t left, struct epoll_event *ev)
{
	int64_t until = loop->now_ns + (left < SPIN_NS ? left : SPIN_NS);
	int cnt;

	if (!loop->had_events || loop->spin_skip-- > 0)
		return 0;
	loop->spin_skip = 0;
	do {
		cnt = epoll_wait(loop->epoll, ev, EVENTS_MAX, 0);
		if (cnt != 0) {
			if (++loop->spin_won >= SPIN_WINS)
				loop->spin_rest = 0;
			return cnt;
		}
	} while (loop_now(loop) < until);
	loop->spin_won = 0;
	loop->spin_rest = loop->spin_rest < SPIN_REST ?
	    2 * loop->spin_rest + 1 : SPIN_REST;
	loop->spin_skip = loop->spin_rest;
	return 0;
}

static int
wait_events(struct loop *loop, struct mono deadline, struct epoll_event *ev)
{
	int64_t at = deadline.ns, left;
	struct timespec ts;
	int cnt;

	if (loop->heap_cnt > 0 && loop->heap[1]->at_ns < at)
		at = loop->heap[1]->at_ns;
	left = at - loop->now_ns;
	if (left < 0 || loop->first_task != NULL || loop->skip_sleep)
		left = 0;
	loop->skip_sleep = false;
	if (left > 0 && (cnt = busy_poll(loop, left, ev)) != 0)
		return cnt;
	ts.tv_sec = left / NUM_NS_PER_S;
	ts.tv_nsec = left % NUM_NS_PER_S;
	return sys_epoll_pwait2(loop->epoll, ev, EVENTS_MAX,
	    at == INT64_MAX && left != 0 ? NULL : &ts);
}

void
loop_defer(struct loop *loop, struct loop_task *task)
{
	if (task->queued)
		return;
	task->queued = true;
	task->next = NULL;
	task->prev = loop->last_task;
	if (task->prev != NULL)
		task->prev->next = task;
	else
		loop->first_task = task;
	loop->last_task = task;
}

void
loop_cancel_deferred(struct loop *loop, struct loop_task *task)
{
	if (!task->queued)
		return;
	task->queued = false;
	if (task->prev != NULL)
		task->prev->next = task->next;
	else
		loop->first_task = task->next;
	if (task->next != NULL)
		task->next->prev = task->prev;
	else
		loop->last_task = task->prev;
}

/*
 * Run each queued task at most once.  The time is limited, because new events
 * may be waiting.
 */
static void
run_deferred_tasks(struct loop *loop)
{
	const struct loop_task *last = loop->last_task;
	int64_t start = loop_now(loop);
	struct loop_task *task;

	while ((task = loop->first_task) != NULL) {
		loop_cancel_deferred(loop, task);
		task->run(loop->net, task->arg);
		serve_control_if_due(loop);
		if (task == last || loop->now_ns - start >= DEFERRED_NS)
			break;
	}
}

void
loop_init(struct loop *loop, struct net *net)
{
	*loop = (struct loop){ .net = net, .epoll = -1, .controls = -1,
	    .wake = -1 };
}

void
loop_release(struct loop *loop)
{
	free(loop->heap);
	if (loop->controls != -1)
		close(loop->controls);
	if (loop->epoll != -1)
		close(loop->epoll);
	if (loop->wake != -1)
		close(loop->wake);
}

int
loop_open(struct loop *loop)
{
	if ((loop->epoll = epoll_create1(EPOLL_CLOEXEC)) == -1 ||
	    (loop->controls = epoll_create1(EPOLL_CLOEXEC)) == -1 ||
	    (loop->wake = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) == -1)
		return -1;
	return loop_watch(loop->epoll, loop->controls, &loop->controls_watch,
	    EPOLLIN) == -1 || loop_watch(loop->epoll, loop->wake,
	    &loop->wake_watch, EPOLLIN) == -1 ? -1 : 0;
}

int
loop_turn(struct loop *loop, struct mono deadline)
{
	struct epoll_event ev[EVENTS_MAX];
	struct watch *watch;
	int cnt;

	if ((cnt = wait_events(loop, deadline, ev)) == -1) {
		if (errno != EINTR)
			return -1;
		cnt = 0;
	}
	loop->had_events = cnt > 0;
	loop_now(loop);
	for (int i = 0; i < cnt; i++)
		if (ev[i].data.ptr == &loop->controls_watch)
			serve_control_events(loop);
	for (int i = 0; i < cnt; i++) {
		watch = ev[i].data.ptr;
		loop->woken |= watch == &loop->wake_watch;
		if (watch == &loop->wake_watch)
			(void)eventfd_read(loop->wake, &(eventfd_t){ 0 });
		else if (watch != &loop->controls_watch)
			watch->event(loop->net, watch, ev[i].events);
		serve_control_if_due(loop);
	}
	run_deferred_tasks(loop);
	return 0;
}
