/*
 * clock: decide whether the order of a file is the order of its events.
 *
 * Threads read the clock before they append an event, so times step back a
 * little in ordinary histories.  They also step back where the files of several
 * clients were concatenated, whole or buffer by buffer, and there the order of
 * the file is wrong.  Three signs give that away: no process has events on both
 * sides of the step; the time of one process steps back; or the file and the
 * times put two whole operations in opposite orders, which no delay between
 * clock and append can do.  An index that rises through the file overrules all.
 */

#include "inside.h"

void
hist_clock_event(struct hist_reader *r, const struct hist_event *e,
    struct hist_seat *s)
{
	struct hist_clock *c = &r->times;
	struct hist_step step = { (uint32_t)e->line, c->latest_line };
	/* An end that is less than its start is a duration, not a time. */
	bool back = e->time > 0 && e->time < c->latest &&
	    (e->type == HIST_INVOKE || e->time >= s->call);

	c->unindexed |= !e->has_index || (r->clock > 1 && e->index <= c->index);
	c->index = e->index;
	if (back && c->first.line == 0)
		c->first = step;
	if (back && e->time < s->call && c->seam.line == 0)
		c->seam = step;
	if (back && e->type == HIST_OK && e->time < s->follows &&
	    c->seam.line == 0)
		c->seam = s->invoked;
	if (back && s->first == 0)
		s->step = step;
	if (s->first == 0)
		s->first = r->clock;
	s->last = r->clock;
	if (e->type == HIST_INVOKE) {
		s->call = e->time;
		s->follows = c->latest;
		s->invoked = step;
	} else if (s->open != 0 && s->call > c->latest) {
		c->latest = s->call;
		c->latest_line = r->h->ops[s->open - 1].call_line;
	}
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
	    "sort the events of concatenated or buffered files by time, or "
	    "remove the times if the order is right",
	    r->h->crowded ? "record" : "line", seam.before);
}
