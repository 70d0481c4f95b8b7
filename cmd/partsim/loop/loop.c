/*
 * loop: one turn takes a bounded number of events, each of which moves a
 * bounded number of bytes.  Control connections have an epoll set of their own,
 * looked at first and again whenever data has taken a while, so that an answer
 * never waits for data, however many connections there are.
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

#define RUN_NS		(2 * NUM_NS_PER_MS)
#define SPIN_NS		(50 * NUM_NS_PER_US)
#define SPIN_REST	255		/* turns without */
#define SPIN_WINS	8
#define TIMERS_MAX	1024U
#define EVENTS_MAX	32		/* epoll events in a turn */
#define LOOK_NS		(200 * NUM_NS_PER_US)

/* --- epoll and timers -------------------------------------------------- */

int
loop_watch(int epoll, int fd, struct watch *w, uint32_t events)
{
	struct epoll_event ev = { .events = events, .data.ptr = w };

	return epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &ev);
}

int
loop_rewatch(int epoll, int fd, struct watch *w, uint32_t events)
{
	struct epoll_event ev = { .events = events, .data.ptr = w };

	return epoll_ctl(epoll, EPOLL_CTL_MOD, fd, &ev);
}

void
loop_unwatch(int epoll, int fd)
{
	(void)epoll_ctl(epoll, EPOLL_CTL_DEL, fd, NULL);
}

int64_t
loop_now(struct loop *lp)
{
	return lp->now_ns = mono_now().ns;
}

bool
is_resource_shortage(int errnum)
{
	return errnum == EMFILE || errnum == ENFILE || errnum == ENOMEM ||
	    errnum == ENOBUFS;
}

static bool
sooner(const struct timer *a, const struct timer *b)
{
	return a->at_ns < b->at_ns ||
	    (a->at_ns == b->at_ns && a->order < b->order);
}

static void
heap_put(struct loop *lp, size_t i, struct timer *t)
{
	lp->heap[i] = t;
	t->index = i;
}

static void
heap_fix(struct loop *lp, size_t i)
{
	struct timer *t = lp->heap[i];
	size_t child;

	for (; i > 1 && sooner(t, lp->heap[i / 2]); i /= 2)
		heap_put(lp, i, lp->heap[i / 2]);
	for (; (child = 2 * i) <= lp->heap_cnt; i = child) {
		if (child < lp->heap_cnt &&
		    sooner(lp->heap[child + 1], lp->heap[child]))
			child++;
		if (!sooner(lp->heap[child], t))
			break;
		heap_put(lp, i, lp->heap[child]);
	}
	heap_put(lp, i, t);
}

int
timers_reserve(struct loop *lp, size_t cnt)
{
	size_t cap = lp->heap_cap == 0 ? 64 : lp->heap_cap;
	struct timer **heap;

	while (lp->heap_reserved + cnt >= cap)
		cap *= 2;
	if (cap != lp->heap_cap) {
		if ((heap = reallocarray(lp->heap, cap,
		    sizeof(struct timer *))) == NULL)
			return -1;
		lp->heap = heap;
		lp->heap_cap = cap;
	}
	lp->heap_reserved += cnt;
	return 0;
}

void
timers_release(struct loop *lp, size_t cnt)
{
	lp->heap_reserved -= cnt;
}

void
timer_arm(struct loop *lp, struct timer *t, int64_t at_ns)
{
	if (t->index != 0 && t->at_ns == at_ns)
		return;
	t->at_ns = at_ns;
	t->order = lp->heap_order++;
	if (t->index == 0) {
		assert(lp->heap_cnt < lp->heap_reserved);
		heap_put(lp, ++lp->heap_cnt, t);
	}
	heap_fix(lp, t->index);
}

void
timer_repeat(struct loop *lp, struct timer *t, int64_t step_ns,
    int64_t period_ns)
{
	int64_t at = t->at_ns + step_ns;

	if (at < lp->now_ns)
		at += (lp->now_ns - at) / period_ns * period_ns;
	timer_arm(lp, t, at);
}

void
timer_disarm(struct loop *lp, struct timer *t)
{
	struct timer *last;
	size_t i = t->index;

	if (i == 0)
		return;
	last = lp->heap[lp->heap_cnt--];
	if (last != t) {
		heap_put(lp, i, last);
		heap_fix(lp, i);
	}
	t->index = 0;
}

/* --- turns ------------------------------------------------------------- */

/* Answer verbs, and only then take in who else has some. */
static void
controls(struct loop *lp)
{
	struct epoll_event ev[EVENTS_MAX];
	uint32_t calls = 0;
	struct watch *w;
	int cnt;

	lp->polled_ns = lp->now_ns;
	cnt = epoll_wait(lp->controls, ev, EVENTS_MAX, 0);
	for (int i = 0; i < cnt; i++) {
		w = ev[i].data.ptr;
		if (w == &lp->control_watch)
			calls = ev[i].events;
		else
			w->event(lp->net, w, ev[i].events);
	}
	/* Last, as a new one may push out an old one. */
	if (calls != 0)
		lp->control_watch.event(lp->net, &lp->control_watch, calls);
}

/* Ask for verbs if data has kept us from it; what is gone is freed later. */
static void
look_up(struct loop *lp)
{
	if (loop_now(lp) - lp->polled_ns >= LOOK_NS)
		controls(lp);
}

bool
timers_are_due(const struct loop *lp)
{
	return lp->heap_cnt > 0 && lp->heap[1]->at_ns <= lp->now_ns;
}

bool
timers_fire(struct loop *lp)
{
	struct timer *t;
	int64_t now = loop_now(lp);
	unsigned int budget = TIMERS_MAX;

	while (lp->heap_cnt > 0 && lp->heap[1]->at_ns <= now && budget-- > 0) {
		t = lp->heap[1];
		timer_disarm(lp, t);
		t->fire(lp->net, t->arg);
		look_up(lp);
	}
	return budget < TIMERS_MAX;
}

/*
 * To be woken up costs more than all else in a hop, so after an event we look
 * for the next for a moment before we sleep.  In vain, for want of traffic or
 * of processors, that costs ten times what it saves: so it is tried ever more
 * rarely until it has gone well several times in a row.
 */
static int
spin(struct loop *lp, int64_t left, struct epoll_event *ev)
{
	int64_t until = lp->now_ns + (left < SPIN_NS ? left : SPIN_NS);
	int cnt;

	if (!lp->had_events || lp->spin_skip-- > 0)
		return 0;
	lp->spin_skip = 0;
	do {
		cnt = epoll_wait(lp->epoll, ev, EVENTS_MAX, 0);
		if (cnt != 0) {
			if (++lp->spin_won >= SPIN_WINS)
				lp->spin_rest = 0;
			return cnt;
		}
	} while (loop_now(lp) < until);
	lp->spin_won = 0;
	lp->spin_rest = lp->spin_rest < SPIN_REST ? 2 * lp->spin_rest + 1 :
	    SPIN_REST;
	lp->spin_skip = lp->spin_rest;
	return 0;
}

static int
wait_events(struct loop *lp, struct mono deadline, struct epoll_event *ev)
{
	int64_t at = deadline.ns, left;
	struct timespec ts;
	int cnt;

	if (lp->heap_cnt > 0 && lp->heap[1]->at_ns < at)
		at = lp->heap[1]->at_ns;
	left = at - lp->now_ns;
	if (left < 0 || lp->first_task != NULL || lp->skip_sleep)
		left = 0;
	lp->skip_sleep = false;
	if (left > 0 && (cnt = spin(lp, left, ev)) != 0)
		return cnt;
	ts.tv_sec = left / NUM_NS_PER_S;
	ts.tv_nsec = left % NUM_NS_PER_S;
	return sys_epoll_pwait2(lp->epoll, ev, EVENTS_MAX,
	    at == INT64_MAX && left != 0 ? NULL : &ts);
}

void
loop_defer(struct loop *lp, struct loop_task *l)
{
	if (l->queued)
		return;
	l->queued = true;
	l->next = NULL;
	l->prev = lp->last_task;
	if (l->prev != NULL)
		l->prev->next = l;
	else
		lp->first_task = l;
	lp->last_task = l;
}

void
loop_cancel_deferred(struct loop *lp, struct loop_task *l)
{
	if (!l->queued)
		return;
	l->queued = false;
	if (l->prev != NULL)
		l->prev->next = l->next;
	else
		lp->first_task = l->next;
	if (l->next != NULL)
		l->next->prev = l->prev;
	else
		lp->last_task = l->prev;
}

/* Each at most once, and not for long: others wait to be seen. */
static void
later_run(struct loop *lp)
{
	const struct loop_task *last = lp->last_task;
	int64_t start = loop_now(lp);
	struct loop_task *l;

	while ((l = lp->first_task) != NULL) {
		loop_cancel_deferred(lp, l);
		l->run(lp->net, l->arg);
		look_up(lp);
		if (l == last || lp->now_ns - start >= RUN_NS)
			break;
	}
}

void
loop_init(struct loop *lp, struct net *n)
{
	*lp = (struct loop){ .net = n, .epoll = -1, .controls = -1,
	    .wake = -1 };
}

void
loop_release(struct loop *lp)
{
	free(lp->heap);
	if (lp->controls != -1)
		close(lp->controls);
	if (lp->epoll != -1)
		close(lp->epoll);
	if (lp->wake != -1)
		close(lp->wake);
}

int
loop_open(struct loop *lp)
{
	if ((lp->epoll = epoll_create1(EPOLL_CLOEXEC)) == -1 ||
	    (lp->controls = epoll_create1(EPOLL_CLOEXEC)) == -1 ||
	    (lp->wake = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) == -1)
		return -1;
	return loop_watch(lp->epoll, lp->controls, &lp->controls_watch,
	    EPOLLIN) == -1 || loop_watch(lp->epoll, lp->wake, &lp->wake_watch,
	    EPOLLIN) == -1 ? -1 : 0;
}

int
loop_turn(struct loop *lp, struct mono deadline)
{
	struct epoll_event ev[EVENTS_MAX];
	struct watch *w;
	int cnt;

	if ((cnt = wait_events(lp, deadline, ev)) == -1) {
		if (errno != EINTR)
			return -1;
		cnt = 0;
	}
	lp->had_events = cnt > 0;
	loop_now(lp);
	for (int i = 0; i < cnt; i++)
		if (ev[i].data.ptr == &lp->controls_watch)
			controls(lp);
	for (int i = 0; i < cnt; i++) {
		w = ev[i].data.ptr;
		lp->woken |= w == &lp->wake_watch;
		if (w == &lp->wake_watch)
			(void)eventfd_read(lp->wake, &(eventfd_t){ 0 });
		else if (w != &lp->controls_watch)
			w->event(lp->net, w, ev[i].events);
		look_up(lp);
	}
	later_run(lp);
	return 0;
}
