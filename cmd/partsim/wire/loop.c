/*
 * loop: one turn takes a bounded number of events, each of which moves a
 * bounded number of bytes.  Control connections have an epoll set of their own,
 * looked at first and again whenever data has taken a while, so that an answer
 * never waits for data, however many connections there are.
 */

#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/num.h"
#include "wire.h"

#define RUN_NS		(2 * NUM_NS_PER_MS)
#define SPIN_NS		(50 * NUM_NS_PER_US)
#define SPIN_REST	255		/* turns without */
#define SPIN_WINS	8
#define TIMERS_MAX	1024U
#define PIPE_SIZE	1048576		/* bytes, the most of a user */
#define LOOK_NS		(200 * NUM_NS_PER_US)

/* --- epoll and timers -------------------------------------------------- */

int
net_watch(int epoll, int fd, struct watch *w, uint32_t events)
{
	struct epoll_event ev = { .events = events, .data.ptr = w };

	return epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &ev);
}

int
net_rewatch(int epoll, int fd, struct watch *w, uint32_t events)
{
	struct epoll_event ev = { .events = events, .data.ptr = w };

	return epoll_ctl(epoll, EPOLL_CTL_MOD, fd, &ev);
}

void
net_unwatch(int epoll, int fd)
{
	(void)epoll_ctl(epoll, EPOLL_CTL_DEL, fd, NULL);
}

int64_t
net_now(struct link_net *n)
{
	return n->now_ns = mono_now().ns;
}

bool
link_scarce(int errnum)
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
heap_put(struct link_net *n, size_t i, struct timer *t)
{
	n->heap[i] = t;
	t->index = i;
}

static void
heap_fix(struct link_net *n, size_t i)
{
	struct timer *t = n->heap[i];
	size_t child;

	for (; i > 1 && sooner(t, n->heap[i / 2]); i /= 2)
		heap_put(n, i, n->heap[i / 2]);
	for (; (child = 2 * i) <= n->heap_cnt; i = child) {
		if (child < n->heap_cnt &&
		    sooner(n->heap[child + 1], n->heap[child]))
			child++;
		if (!sooner(n->heap[child], t))
			break;
		heap_put(n, i, n->heap[child]);
	}
	heap_put(n, i, t);
}

int
timers_reserve(struct link_net *n, size_t cnt)
{
	size_t cap = n->heap_cap == 0 ? 64 : n->heap_cap;
	struct timer **heap;

	while (n->heap_owed + cnt >= cap)
		cap *= 2;
	if (cap != n->heap_cap) {
		if ((heap = reallocarray(n->heap, cap,
		    sizeof(struct timer *))) == NULL)
			return -1;
		n->heap = heap;
		n->heap_cap = cap;
	}
	n->heap_owed += cnt;
	return 0;
}

void
timers_release(struct link_net *n, size_t cnt)
{
	n->heap_owed -= cnt;
}

void
timer_arm(struct link_net *n, struct timer *t, int64_t at_ns)
{
	if (t->index != 0 && t->at_ns == at_ns)
		return;
	t->at_ns = at_ns;
	t->order = n->heap_order++;
	if (t->index == 0) {
		assert(n->heap_cnt < n->heap_owed);
		heap_put(n, ++n->heap_cnt, t);
	}
	heap_fix(n, t->index);
}

void
timer_repeat(struct link_net *n, struct timer *t, int64_t step_ns,
    int64_t period_ns)
{
	int64_t at = t->at_ns + step_ns;

	if (at < n->now_ns)
		at += (n->now_ns - at) / period_ns * period_ns;
	timer_arm(n, t, at);
}

void
timer_disarm(struct link_net *n, struct timer *t)
{
	struct timer *last;
	size_t i = t->index;

	if (i == 0)
		return;
	last = n->heap[n->heap_cnt--];
	if (last != t) {
		heap_put(n, i, last);
		heap_fix(n, i);
	}
	t->index = 0;
}

/* --- turns ------------------------------------------------------------- */

static void
woken(struct link_net *n, struct watch *w, uint32_t events)
{
	uint64_t count;

	(void)w;
	(void)events;
	if (read(n->wake, &count, sizeof(count)) == -1)
		return;
}

/* Answer verbs, and only then take in who else has some. */
static void
controls(struct link_net *n, struct watch *w, uint32_t events)
{
	struct epoll_event ev[LINK_EVENTS_MAX];
	uint32_t calls = 0;
	int cnt;

	(void)w;
	(void)events;
	n->looked_ns = n->now_ns;
	cnt = epoll_wait(n->controls, ev, LINK_EVENTS_MAX, 0);
	for (int i = 0; i < cnt; i++) {
		w = ev[i].data.ptr;
		if (w == &n->control_watch)
			calls = ev[i].events;
		else
			w->event(n, w, ev[i].events);
	}
	/* Last, as a new one may push out an old one. */
	if (calls != 0)
		n->control_watch.event(n, &n->control_watch, calls);
}

/* Ask for verbs if data has kept us from it; what is gone is freed later. */
static void
look_up(struct link_net *n)
{
	if (net_now(n) - n->looked_ns >= LOOK_NS)
		controls(n, NULL, 0);
}

bool
timers_fire(struct link_net *n)
{
	struct timer *t;
	int64_t now = net_now(n);
	unsigned int budget = TIMERS_MAX;

	while (n->heap_cnt > 0 && n->heap[1]->at_ns <= now && budget-- > 0) {
		t = n->heap[1];
		timer_disarm(n, t);
		t->fire(n, t->arg);
		look_up(n);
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
spin(struct link_net *n, int64_t left, struct epoll_event *ev)
{
	int64_t until = n->now_ns + (left < SPIN_NS ? left : SPIN_NS);
	int cnt;

	if (!n->stirred || n->spin_skip-- > 0)
		return 0;
	n->spin_skip = 0;
	do {
		cnt = epoll_wait(n->epoll, ev, LINK_EVENTS_MAX, 0);
		if (cnt != 0) {
			if (++n->spin_won >= SPIN_WINS)
				n->spin_rest = 0;
			return cnt;
		}
	} while (net_now(n) < until);
	n->spin_won = 0;
	n->spin_rest = n->spin_rest < SPIN_REST ? 2 * n->spin_rest + 1 :
	    SPIN_REST;
	n->spin_skip = n->spin_rest;
	return 0;
}

static int
wait_events(struct link_net *n, struct mono deadline, struct epoll_event *ev)
{
	int64_t at = deadline.ns, left;
	struct timespec ts;
	int cnt;

	if (n->heap_cnt > 0 && n->heap[1]->at_ns < at)
		at = n->heap[1]->at_ns;
	left = at - n->now_ns;
	if (left < 0 || n->later != NULL || n->news)
		left = 0;
	n->news = false;
	if (left > 0 && (cnt = spin(n, left, ev)) != 0)
		return cnt;
	ts.tv_sec = left / NUM_NS_PER_S;
	ts.tv_nsec = left % NUM_NS_PER_S;
	return epoll_pwait2(n->epoll, ev, LINK_EVENTS_MAX,
	    at == INT64_MAX && left != 0 ? NULL : &ts, NULL);
}

void
later_add(struct link_net *n, struct later *l)
{
	if (l->queued)
		return;
	l->queued = true;
	l->next = NULL;
	l->prev = n->later_last;
	if (l->prev != NULL)
		l->prev->next = l;
	else
		n->later = l;
	n->later_last = l;
}

void
later_drop(struct link_net *n, struct later *l)
{
	if (!l->queued)
		return;
	l->queued = false;
	if (l->prev != NULL)
		l->prev->next = l->next;
	else
		n->later = l->next;
	if (l->next != NULL)
		l->next->prev = l->prev;
	else
		n->later_last = l->prev;
}

/* Each at most once, and not for long: others wait to be seen. */
static void
later_run(struct link_net *n)
{
	const struct later *last = n->later_last;
	int64_t start = net_now(n);
	struct later *l;

	while ((l = n->later) != NULL) {
		later_drop(n, l);
		l->run(n, l->arg);
		look_up(n);
		if (l == last || n->now_ns - start >= RUN_NS)
			break;
	}
}

int
loop_open(struct link_net *n)
{
	if ((n->epoll = epoll_create1(EPOLL_CLOEXEC)) == -1 ||
	    (n->controls = epoll_create1(EPOLL_CLOEXEC)) == -1 ||
	    (n->wake = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) == -1)
		return -1;
	/* Without one, large reads are copied. */
	if (pipe2(n->pipe, O_CLOEXEC | O_NONBLOCK) == 0)
		(void)fcntl(n->pipe[0], F_SETPIPE_SZ, PIPE_SIZE);
	else
		n->pipe[0] = n->pipe[1] = -1;
	n->controls_watch.event = controls;
	n->wake_watch.event = woken;
	return net_watch(n->epoll, n->controls, &n->controls_watch,
	    EPOLLIN) == -1 || net_watch(n->epoll, n->wake, &n->wake_watch,
	    EPOLLIN) == -1 ? -1 : 0;
}

int
loop_turn(struct link_net *n, struct mono deadline)
{
	struct epoll_event ev[LINK_EVENTS_MAX];
	struct watch *w;
	int cnt;

	if ((cnt = wait_events(n, deadline, ev)) == -1) {
		if (errno != EINTR)
			return -1;
		cnt = 0;
	}
	n->stirred = cnt > 0;
	net_now(n);
	for (int i = 0; i < cnt; i++)
		if (ev[i].data.ptr == &n->controls_watch)
			controls(n, NULL, 0);
	for (int i = 0; i < cnt; i++) {
		w = ev[i].data.ptr;
		if (w != &n->controls_watch)
			w->event(n, w, ev[i].events);
		look_up(n);
	}
	later_run(n);
	return 0;
}
