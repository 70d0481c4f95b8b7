/*
 * walk_messages: through the messages that options ask for.
 *
 * Damaged ones cannot be shown: the index knows that they are there, but their
 * bytes are not those that were pushed.  They are reported.
 */

#include "qctl.h"

#include <err.h>
#include <inttypes.h>
#include <limits.h>

#include "lib/base/exits.h"

/* --- damage ---------------------------------------------------------------- */

/* The first number from d->next up to end that should be shown. */
static bool
expected(struct damage *d, uint64_t end, uint64_t *first)
{
	enum queue_state state = 0;
	int rc;

	*first = end;
	for (size_t i = 0; i < d->groups_cnt; i++) {
		uint64_t seq = d->next;

		while ((rc = queue_expect(d->q, d->groups[i], &seq, *first,
		    &state)) == 1 && (state & d->states) == 0)
			seq++;
		if (rc == -1)
			die(d->path, NULL);
		if (rc == 1)
			*first = seq;
	}
	return *first < end;
}

static void
tell(struct damage *d, uint64_t first, uint64_t last)
{
	if (first == last)
		warnx("%s: message %" PRIu64 " is damaged and not %s",
		    d->path, first, d->where);
	else
		warnx("%s: messages %" PRIu64 " to %" PRIu64 " are damaged and "
		    "not %s", d->path, first, last, d->where);
	d->any = true;
}

void
damage_pass(struct damage *d, uint64_t seq)
{
	uint64_t first, last = 0, at;
	bool any = false;

	for (first = 0; d->next < seq && expected(d, seq, &at);
	    d->next = at + 1) {
		if (any && at != last + 1)
			tell(d, first, last);
		if (!any || at != last + 1)
			first = at;
		last = at;
		any = true;
	}
	if (any)
		tell(d, first, last);
	d->next = seq == UINT64_MAX ? seq : seq + 1;
}

/* --- a walk through the messages ----------------------------------------- */

void
walk_init(struct walk *w, const struct options *o, struct queue *q,
    const char *path, uint32_t group, const struct seqs *seqs,
    unsigned int usual)
{
	*w = (struct walk){ .q = q, .path = path, .group = group,
	    .seqs = seqs };
	/* One asked for by its number is shown in any state. */
	w->states = o->states != 0 ? o->states :
	    seqs->cnt > 0 ? UINT_MAX : usual;
	w->damage = (struct damage){ .q = q, .path = path,
	    .groups = &w->group, .groups_cnt = 1, .states = w->states,
	    .where = "shown" };
	selection_init(&w->sel, o, q);
}

void
walk_release(struct walk *w)
{
	selection_release(&w->sel);
}

int
walk_status(const struct walk *w)
{
	return w->any && !w->damage.any ? EX_OK : EX_NO;
}

/* The next one of the numbers that is stored. */
static int
step_numbers(struct walk *w, struct queue_message *m, enum queue_state *state)
{
	int rc = 0;

	while (rc == 0 && w->at < w->seqs->cnt) {
		w->damage.next = w->seqs->seq[w->at++];
		rc = queue_find(w->q, w->group, w->damage.next, m, state);
		if (rc == 0 && w->damage.next < UINT64_MAX)
			damage_pass(&w->damage, w->damage.next + 1);
	}
	return rc;
}

static int
step(struct walk *w, struct queue_message *m, enum queue_state *state)
{
	int rc;

	if (w->seqs->cnt > 0)
		return step_numbers(w, m, state);
	rc = queue_browse(w->q, w->group, &w->pos, m, state);
	if (rc != -1)
		damage_pass(&w->damage, rc == 1 ? m->seq : UINT64_MAX);
	return rc;
}

bool
walk_next(struct walk *w, struct queue_message *m, enum queue_state *state)
{
	int rc;

	while ((rc = step(w, m, state)) == 1)
		if ((*state & w->states) != 0 && selected(&w->sel, m))
			return w->any = true;
	if (rc == -1)
		die(w->path, NULL);
	return false;
}
