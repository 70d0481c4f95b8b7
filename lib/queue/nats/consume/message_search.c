/* search: see search.h. */

#include "message_search.h"

#include <inttypes.h>
#include <stdio.h>

#include "try_notes.h"
#include "lib/base/num.h"

#define CURRENT_NS	NUM_NS_PER_S		/* settings last this long */
#define REFRESH_NS	(CURRENT_NS * 3 / 4)	/* and are read again before */
#define LOOK_NS		(10 * NUM_NS_PER_S)	/* between looks, at most */
#define CLOSED_NS	(NUM_NS_PER_S / 5)	/* the same if it is closed */
#define INSIST_NS	NUM_NS_PER_S		/* for a stuck consumer */
#define STRIKES_REPLACE	5U			/* then it is made again */
#define STRIKES_FAIL	10U

static bool
is_older(struct mono time, int64_t age_ns)
{
	return mono_now().ns - time.ns >= age_ns;
}

static enum search_stage
get_stage(const struct search *search)
{
	if (search->events != search->pull->events)
		return SEARCH_BEGUN;
	return search->stage;
}

void
search_restart(struct search *search)
{
	search->stage = SEARCH_BEGUN;
}

bool
search_is_exhausted(const struct search *search)
{
	return get_stage(search) == SEARCH_EXHAUSTED &&
	    !search->pull->q->stale && !mono_passed(search->again_at);
}

bool
search_is_current(const struct search *search)
{
	const struct jet *q = search->pull->q;

	if (search->looked_at.ns == 0 || q->stale ||
	    search->dialogue == DIALOGUE_CHANGE)
		return false;
	/* While one consumer elects a leader, the others go on delivering. */
	return search->dialogue == DIALOGUE_LOOK ||
	    !is_older(q->read_at, CURRENT_NS);
}

struct mono
search_next_timer(const struct search *search)
{
	if (search_is_exhausted(search))
		return search->again_at;
	return (struct mono){ search->pull->q->read_at.ns + REFRESH_NS };
}

int
search_listen(struct search *search)
{
	struct jet *q = search->pull->q;
	char subject[JET_SUBJECT_MAX];

	if (!search->listens) {
		snprintf(subject, sizeof(subject),
		    "$JS.EVENT.ADVISORY.STREAM.*.%s", q->stream);
		if (line_listen(q->line, subject) == -1)
			return -1;
		search->listens = true;
		/* Look once more, for a change that came just before. */
		search->again_at = sooner(search->again_at,
		    mono_after(CURRENT_NS));
	}
	return q->set.paused ? 0 : pull_request_all(search->pull);
}

/* A caller that takes single messages wants the oldest one first. */
static int
prefer_oldest(struct pull *pull)
{
	struct jet *q = pull->q;
	struct jet_form form;
	int rc;

	if (pull->how->max_messages > 1 ||
	    jet_known(q) == q->parts[0].pending + q->parts[0].out)
		return 0;
	rc = jet_get(q, q->first_seq, ">", &form);
	if (rc == 1)
		pull_prefer(pull, jet_part_in(q, form.subject, NULL));
	return rc;
}

/*
 * Each consumer holds its own election, and the slowest must not stop all work.
 * But if a partial look has brought nothing, wait, so that the timeout applies.
 */
static bool
has_other_work(void *arg)
{
	const struct search *search = arg;
	const struct pull *pull = search->pull;

	if (search->looked_at.ns == 0)
		return false;
	if (pull->arrived.cnt > 0)
		return true;
	if (search->was_partial && search->looked_events == pull->events)
		return false;
	for (unsigned int i = 0; i < pull->parts_cnt; i++) {
		const struct jet_part *seen = &pull->q->parts[i];
		bool is_blocked = pull->parts[i].keyed && seen->out > 0;

		if (pull_covers(pull, i) && !seen->is_outdated &&
		    seen->pending > 0 && !is_blocked)
			return true;
	}
	return false;
}

static int
look_at_consumers(struct search *search)
{
	struct pull *pull = search->pull;
	struct jet *q = pull->q;
	struct mono asked_at = mono_now();
	struct jet_work work = { has_other_work, search };
	int rc;

	search->stage = SEARCH_BEGUN;
	search->events = pull->events;
	search->dialogue = DIALOGUE_LOOK;
	rc = jet_look_for_work(q, search->group, &work);
	search->dialogue = DIALOGUE_OTHER;
	if (rc == -1 ||
	    (search->looked_at.ns == 0 && prefer_oldest(pull) == -1))
		return -1;
	for (unsigned int i = 0; i < pull->parts_cnt; i++)
		if (!q->parts[i].is_outdated)
			partition_looked(&pull->parts[i], &q->parts[i],
			    asked_at);
	search->was_partial = rc == 1;
	if (!search->was_partial)
		search->stage = SEARCH_LOOKED;
	search->looked_at = mono_now();
	search->looked_events = pull->events;
	search->looked_seq = q->last_seq;
	return 1;
}

static int
read_settings(struct search *search)
{
	struct jet *q = search->pull->q;
	uint64_t closed = q->set.closed, paused = q->set.paused;
	int rc;

	if (q->stale)
		search->dialogue = DIALOGUE_CHANGE;
	rc = jet_read(q);
	if (search->dialogue == DIALOGUE_CHANGE || q->set.closed != closed ||
	    q->set.paused != paused)
		search_restart(search);
	search->dialogue = DIALOGUE_OTHER;
	return rc == -1 ? -1 : 1;
}

/* It has a message that nobody holds back, or it does not answer. */
static bool
is_stuck(const struct pull *pull, unsigned int part)
{
	const struct jet_part *seen = &pull->q->parts[part];
	const struct partition *p = &pull->parts[part];

	if (seen->halted != NULL)
		return false;
	if (p->keyed)
		return seen->pending > 0 && seen->out == 0 && p->held == 0;
	return seen->pending > 0 || p->supply == SUPPLY_SILENT;
}

/*
 * At first another worker may just have been quicker.  Then our request may be
 * lost, and a new one wakes the consumer.  Some versions have consumers after a
 * crash that deliver nothing: such a one is replaced if nobody loses by it.
 */
static int
insist_on_part(struct pull *pull, unsigned int part)
{
	struct jet *q = pull->q;
	unsigned int strikes = partition_stuck(&pull->parts[part]);
	char path[JET_SUBJECT_MAX];

	if (strikes == 1)
		return 0;
	if (strikes == STRIKES_REPLACE)
		return jet_replace_consumer(q, part, 0);
	if (strikes >= STRIKES_FAIL)
		return queue_fail(ECONNRESET, "the server's consumer %s "
		    "delivers nothing, with %" PRIu64 " in flight",
		    jet_consumer(q, q->group, part, path), q->parts[part].out);
	if (pull_request_next(pull, part, INSIST_NS) == -1 && errno != ENOTCONN)
		return -1;
	return 0;
}

/* 1: a consumer is stuck or was corrected, so look again; 0: all is well. */
static int
check_consumers(struct search *search)
{
	struct pull *pull = search->pull;
	struct jet *q = pull->q;
	char path[JET_SUBJECT_MAX];

	for (unsigned int i = 0; i < pull->parts_cnt; i++) {
		if (!pull_covers(pull, i) || q->set.paused)
			continue;
		if (q->parts[i].halted != NULL && q->parts[i].pending > 0)
			jet_warn(q, JET_WARN_HALTED,
			    "the server's consumer %s %s",
			    jet_consumer(q, q->group, i, path),
			    q->parts[i].halted);
		if (is_stuck(pull, i))
			return insist_on_part(pull, i) == -1 ? -1 : 1;
	}
	/* Older workers and qpop without a command leave our due notes. */
	if (q->has_due_notes && jet_known(q) == 0) {
		q->has_due_notes = false;
		(void)jet_sweep_notes(q);
		return 1;		/* It has read the settings again. */
	}
	if (!mono_passed(search->correct_at))
		return 0;
	search->correct_at = mono_after(LOOK_NS);
	return jet_correct_parts(q);
}

static int
conclude_search(struct search *search)
{
	struct jet *q = search->pull->q;
	int rc;

	/* A message that was sent arrives before this answer. */
	if (jet_known(q) > 0 && read_settings(search) == -1)
		return -1;
	if (get_stage(search) != SEARCH_LOOKED)
		return 1;
	rc = check_consumers(search);
	search->stage = rc == 0 ? SEARCH_EXHAUSTED : SEARCH_BEGUN;
	search->again_at = mono_after(q->set.closed ? CLOSED_NS : LOOK_NS);
	return rc == -1 ? -1 : 1;
}

/* A busy worker must notice messages in partitions that were empty. */
static bool
is_look_due(const struct search *search)
{
	if (search->looked_at.ns == 0 || is_older(search->looked_at, LOOK_NS))
		return true;
	return search->pull->q->last_seq != search->looked_seq &&
	    is_older(search->looked_at, REFRESH_NS / 2);
}

int
search_advance(struct search *search, bool stalled)
{
	const struct jet *q = search->pull->q;

	if (search_is_exhausted(search))
		return 0;
	if (search->stage == SEARCH_EXHAUSTED)
		search_restart(search);
	if (q->stale || is_older(q->read_at, REFRESH_NS)) {
		if (read_settings(search) == -1)
			return -1;
		if (!is_look_due(search) || get_stage(search) == SEARCH_LOOKED)
			return 1;
		return look_at_consumers(search);
	}
	if (get_stage(search) == SEARCH_LOOKED)
		return stalled ? conclude_search(search) : 0;
	if (stalled || is_look_due(search))
		return look_at_consumers(search);
	return 0;
}
