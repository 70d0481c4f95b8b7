/* view: look at a queue, and what follows from the numbers; see qdepth(1). */

#include <err.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "qdepth.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/cli/quote.h"
#include "lib/qcli/diagnostics.h"

int64_t
view_age_ns(int64_t ts_ns)
{
	int64_t age;

	if (ts_ns == 0 || __builtin_sub_overflow(wall_now_ns(), ts_ns, &age) ||
	    age < 0)
		return 0;
	return age;
}

double
view_drain(const struct queue_stats *st)
{
	if (st->depth == 0)
		return 0;
	return st->drain_rate > 0 ? (double)st->depth / st->drain_rate : -1;
}

double
view_ready_age(const struct queue_group_stats *g)
{
	if (!g->ready_since_known)
		return -1;
	return (double)view_age_ns(g->ready_since_ns) / 1e9;
}

bool
view_wants(const struct view *v, const struct queue_group_stats *g)
{
	return v->group == 0 || v->group == g->group;
}

static uint64_t
in_state(const struct queue_group_stats *g, enum queue_state state)
{
	switch (state) {
	case QUEUE_READY:
		return g->ready;
	case QUEUE_IN_FLIGHT:
		return g->in_flight;
	case QUEUE_DELAYED:
		return g->delayed;
	case QUEUE_DEAD:
		return g->dead;
	default:
		return 0;
	}
}

uint64_t
view_depth(const struct view *v)
{
	for (size_t i = 0; i < v->st.groups_cnt; i++)
		if (v->group != 0 && view_wants(v, &v->st.groups[i]))
			return v->st.groups[i].depth;
	return v->st.depth;
}

/* What -S asks for, over the groups asked for. */
static uint64_t
view_state(const struct view *v, enum queue_state state)
{
	uint64_t n = 0;

	for (size_t i = 0; i < v->st.groups_cnt; i++)
		if (view_wants(v, &v->st.groups[i]))
			n += in_state(&v->st.groups[i], state);
	return n;
}

/* Ready and delayed ones may be shown that are not told apart: say so, once. */
static void
view_partly(struct view *v, const struct options *o)
{
	if (o->quiet || v->partly || (o->form == FORM_NUMBER &&
	    o->state != QUEUE_READY && o->state != QUEUE_DELAYED))
		return;
	for (size_t i = 0; i < v->st.groups_cnt && !v->partly; i++)
		v->partly = view_wants(v, &v->st.groups[i]) &&
		    v->st.groups[i].partly;
	if (v->partly)
		queue_warn_partly(v->path);
}

/* Has an unfinished message been due for longer than age_ns?  1, 0, -1. */
static int
overdue(struct queue *q, uint32_t group, int64_t age_ns)
{
	struct queue_message m;
	enum queue_state state;
	uint64_t pos = 0;
	int got;

	while ((got = queue_browse(q, group, &pos, &m, &state)) == 1) {
		if (state == QUEUE_FINISHED || state == QUEUE_DEAD)
			continue;
		if (view_age_ns(m.ts_ns) <= age_ns)
			return 0;	/* the rest is younger */
		if (m.due_ns == 0 || queue_due_left(q, m.due_ns) < -age_ns)
			return 1;
	}
	return got;
}

static int
view_age(struct view *v, const struct options *o)
{
	int got = 0;

	for (size_t i = 0; i < v->st.groups_cnt && got == 0; i++) {
		const struct queue_group_stats *g = &v->st.groups[i];

		if (view_wants(v, g) && view_age_ns(g->oldest_ns) > o->age_ns)
			got = o->state != QUEUE_READY ? 1 :
			    overdue(v->q, g->group, o->age_ns);
	}
	v->old = got == 1;
	return got;
}

static int
read_figures(struct view *v, const struct options *o)
{
	bool enough = o->form == FORM_NUMBER && o->state == 0 &&
	    o->age_ns < 0 && !(o->follow && isatty(STDOUT_FILENO));
	struct queue_limits limits;

	if (o->group != NULL && queue_group(v->q, o->group, &v->group) == -1)
		return -1;
	if (enough)
		return queue_depth(v->q, v->group, &v->number);
	free(v->st.groups);
	memset(&v->st, 0, sizeof(v->st));
	if (queue_stats(v->q, &v->st) == -1 ||
	    (o->age_ns >= 0 && view_age(v, o) == -1))
		return -1;
	if (o->form != FORM_NUMBER && queue_complete_stats(v->q, &v->st) == -1)
		return -1;
	queue_limits(v->q, &limits);
	v->paused = limits.paused;
	view_partly(v, o);
	v->number = o->state == 0 ? view_depth(v) : view_state(v, o->state);
	return 0;
}

int
view_look(struct view *v, const struct options *o)
{
	queue_slow warn_slow = o->quiet ? queue_warn_once : queue_warn_slow;
	int status = EX_OK;

	if (queue_open(&v->q, v->path, QUEUE_READ, warn_slow, v->path) == -1 ||
	    read_figures(v, o) == -1) {
		bool is_missing = v->q == NULL && errno == ENOENT;

		status = queue_warn(v->path, NULL);
		/* A user may expect -f to wait for the queue, as qpop does. */
		if (is_missing && o->follow && !v->was_seen)
			warnx("to watch a new queue, create it first: "
			    "qctl create %s", quote_path(v->path));
		if (is_missing && !o->follow && !o->quiet &&
		    isatty(STDERR_FILENO))
			warnx("the first push creates a queue, as in: "
			    "qpush %s hello", quote_path(v->path));
		v->bad = true;
	} else {
		v->was_seen = true;
	}
	queue_close(v->q);
	v->q = NULL;
	return status;
}

bool
view_above(const struct view *v, const struct options *o)
{
	return !v->bad && (v->old || (o->has_max && v->number > o->max));
}
