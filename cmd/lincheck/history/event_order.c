/*
 * clock: decide whether the order of a file is the order of its events.
 *
 * Threads read the clock before they append an event, so times step back a
 * little in ordinary histories.  They also step back where the files of several
 * clients were concatenated, and there the order of the file is wrong.  Two
 * signs give a concatenation away: no process has events on both sides of the
 * step, or the time of one process steps back.
 *
 * No delay between clock and append puts two whole operations in opposite
 * orders.  Then either clients buffered their events or their clocks differ.
 * The file does not say which, so the judge gets both orders.  An index that
 * rises through the file overrules all of this.
 */

#include <float.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/array.h"

int
hist_clock_event(struct hist_reader *r, const struct hist_event *e,
    struct hist_seat *s)
{
	struct hist_clock *c = &r->times;
	struct hist_step step = { (uint32_t)e->line, c->latest_line };
	/* An end that is less than its start is a duration, not a time. */
	bool known = e->type == HIST_INVOKE ||
	    (e->time > 0 && e->time >= s->call);
	bool back = known && e->time > 0 && e->time < c->latest;

	if (array_room(&c->at, c->cnt, &c->cap, sizeof(*c->at)) == -1)
		return -1;
	c->at[c->cnt++] = known ? e->time : DBL_MAX;
	c->unindexed |= !e->has_index || (r->clock > 1 && e->index <= c->index);
	c->index = e->index;
	if (back && c->first.line == 0)
		c->first = step;
	if (back && e->time < s->call && c->seam.line == 0)
		c->seam = step;
	c->opposed |= back && e->type == HIST_OK && e->time < s->follows;
	if (back && s->first == 0)
		s->step = step;
	if (s->first == 0)
		s->first = r->clock;
	s->last = r->clock;
	if (e->type == HIST_INVOKE) {
		s->call = e->time;
		s->follows = c->latest;
	} else if (s->open != 0 && s->call > c->latest) {
		c->latest = s->call;
		c->latest_line = r->h->ops[s->open - 1].call_line;
	}
	return 0;
}

int
hist_clock_check(struct hist_reader *r)
{
	struct hist_step seam = r->times.seam;
	int64_t last = 0;		/* event of the processes so far */

	if (!r->times.unindexed)
		return 0;
	r->note->steps_back = r->times.first.line;
	for (size_t i = 0; i < r->seats_cnt && seam.line == 0; i++) {
		if (r->seats[i].first > last)
			seam = r->seats[i].step;
		if (r->seats[i].last > last)
			last = r->seats[i].last;
	}
	if (seam.line == 0)
		return 0;
	return hist_bad(r, seam.line, "by its time this comes before %s %u: "
	    "sort the events of concatenated files by time, or "
	    "remove the times if the order is right",
	    r->h->cites_records ? "record" : "line", seam.before);
}

static int
by_time(const void *a, const void *b)
{
	const double *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

/* The number of an event among the sorted times; equal times share one. */
static int64_t
rank(const struct hist_clock *c, const double *sorted, int64_t event)
{
	const double *found = event == OP_NEVER ? NULL :
	    bsearch(&c->at[event - 1], sorted, c->cnt, sizeof(*sorted), by_time);

	return found == NULL ? OP_NEVER : found - sorted + 1;
}

int
hist_clock_second(struct hist_reader *r)
{
	const struct hist_clock *c = &r->times;
	struct op_history *h = r->h;
	double *sorted;

	if (!c->unindexed || !c->opposed || h->cnt == 0)
		return 0;
	if ((h->by_time = calloc(h->cnt, sizeof(*h->by_time))) == NULL ||
	    (sorted = calloc(c->cnt, sizeof(*sorted))) == NULL)
		return -1;
	memcpy(sorted, c->at, c->cnt * sizeof(*sorted));
	qsort(sorted, c->cnt, sizeof(*sorted), by_time);
	for (size_t i = 0; i < h->cnt; i++) {
		h->by_time[i] = h->ops[i];
		h->by_time[i].call = rank(c, sorted, h->ops[i].call);
		h->by_time[i].ret = rank(c, sorted, h->ops[i].ret);
	}
	free(sorted);
	return 0;
}
