/* sim: virtual time is a heap of events; chance is SplitMix64. */

#include "sim.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/array.h"

struct event {
	int64_t at;
	uint32_t number;	/* orders those of one moment */
	unsigned int life;
	struct node *node;
	event_fn *fn;
	void *arg;
};

struct events {
	struct event *list;
	size_t cnt, cap;
};

struct sim sim;
static struct events heap, missed[NODES + 1];

uint64_t
below(uint64_t limit)
{
	uint64_t z = sim.random += UINT64_C(0x9e3779b97f4a7c15);

	z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
	return (z >> 32) * limit >> 32;
}

int64_t
up_to(int64_t us)
{
	return 1 + (int64_t)below((uint64_t)us);
}

void *
copy_of(const void *data, size_t len)
{
	return memcpy(raft_malloc(len), data, len);
}

void
say(const char *format, ...)
{
	va_list ap;

	if (!sim.tracing)
		return;
	fprintf(stderr, "%9.4f ", (double)sim.now / 1e6);
	va_start(ap, format);
	vfprintf(stderr, format, ap);
	va_end(ap);
	fputc('\n', stderr);
}

void
fail(const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(sim.verdict, VERDICT_MAX, format, ap);
	va_end(ap);
	say("FAILED: %s", sim.verdict);
	_exit(1);
}

static size_t
grow(struct events *l)
{
	if (l->cnt == l->cap &&
	    array_room(&l->list, l->cnt, &l->cap, sizeof(*l->list)) == -1)
		fail("out of memory");
	return l->cnt++;
}

static bool
earlier(const struct event *a, const struct event *b)
{
	return a->at != b->at ? a->at < b->at : a->number < b->number;
}

void
after(int64_t us, struct node *n, event_fn *fn, void *arg)
{
	static uint32_t number;
	struct event e = { sim.now + us, number++, n == NULL ? 0 : n->life, n, fn, arg };
	size_t i = grow(&heap);

	for (; i > 0 && earlier(&e, &heap.list[(i - 1) / 2]); i = (i - 1) / 2)
		heap.list[i] = heap.list[(i - 1) / 2];
	heap.list[i] = e;
}

static struct event
next(void)
{
	struct event *h = heap.list, first = h[0], last = h[--heap.cnt];
	size_t i = 0;

	for (size_t j = 1; j < heap.cnt; i = j, j = 2 * j + 1) {
		j += j + 1 < heap.cnt && earlier(&h[j + 1], &h[j]);
		if (!earlier(&h[j], &last))
			break;
		h[i] = h[j];
	}
	h[i] = last;
	return first;
}

void
resume(struct node *n)
{
	struct events *l = &missed[n->id];

	if (n->p.paused)
		say("n%d wakes up", (int)n->id);
	n->p.paused = false;
	for (size_t i = 0; i < l->cnt; i++)
		if (l->list[i].life == n->life)
			after(0, n, l->list[i].fn, l->list[i].arg);
	l->cnt = 0;
}

void
run_us(int64_t us)
{
	int64_t end = sim.now + us;

	while (heap.cnt > 0 && heap.list[0].at <= end) {
		struct event e = next();

		sim.now = e.at;
		if (e.node == NULL) {
			e.fn(NULL, e.arg);
		} else if (e.life == e.node->life && e.node->p.paused) {
			size_t i = grow(&missed[e.node->id]);

			missed[e.node->id].list[i] = e;
		} else if (e.life == e.node->life &&
		    e.at < e.node->p.blocked_until) {
			after(e.node->p.blocked_until - e.at, e.node, e.fn,
			    e.arg);
		} else if (e.life == e.node->life && e.node->p.c != NULL) {
			node_enter(e.node, e.fn, e.arg);
		}
	}
	sim.now = end;
}

void
run_ms(int64_t ms)
{
	run_us(ms * MS);
}
