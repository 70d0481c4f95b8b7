/*
 * message_search: survey the consumers when needed, and deal with stuck ones.
 */

#include "message_search.h"

#include <inttypes.h>
#include <stdio.h>

#include "try_count_notes.h"
#include "lib/base/num.h"

/*
 * Cached settings are valid for this long, and are refreshed a little earlier.
 */
#define CURRENT_NS	NUM_NS_PER_S
#define REFRESH_NS	(CURRENT_NS * 3 / 4)
/* The longest time between two surveys, of an open and of a closed queue. */
#define SURVEY_NS	(10 * NUM_NS_PER_S)
#define SURVEY_CLOSED_NS	(NUM_NS_PER_S / 5)
/* We wait this long for each further request to a stuck consumer. */
#define STUCK_WAIT_NS	NUM_NS_PER_S
/* After so many failures in a row we replace the consumer, or give up. */
#define STUCK_REPLACE	5U
#define STUCK_FAIL	10U

static bool
is_older_than(struct mono time, int64_t age_ns)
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
	    !search->pull->q->is_stale && !mono_passed(search->restart_at);
}

bool
search_has_fresh_state(const struct search *search)
{
	const struct jet *q = search->pull->q;

	if (search->surveyed_at.ns == 0 || q->is_stale ||
	    search->awaiting == AWAITING_SETTINGS)
		return false;
	/* While one consumer elects a leader, the others go on delivering. */
	return search->awaiting == AWAITING_SURVEY ||
	    !is_older_than(q->read_at, CURRENT_NS);
}

struct mono
search_find_next_timer(const struct search *search)
{
	if (search_is_exhausted(search))
		return search->restart_at;
	return (struct mono){ search->pull->q->read_at.ns + REFRESH_NS };
}

int
search_watch_for_changes(struct search *search)
{
	struct jet *q = search->pull->q;
	char subject[JET_SUBJECT_MAX];

	if (!search->is_subscribed) {
		snprintf(subject, sizeof(subject),
		    "$JS.EVENT.ADVISORY.STREAM.*.%s", q->stream);
		if (connection_subscribe(q->connection, subject) == -1)
			return -1;
		search->is_subscribed = true;
		/*
		 * Search again soon, in case a change preceded the
		 * subscription.
		 */
		search->restart_at =
		    pick_earlier(search->restart_at, mono_after(CURRENT_NS));
	}
	return q->settings.paused ? 0 :
	    pull_long_poll_all_partitions(search->pull);
}

/* A caller that takes single messages wants the oldest one first. */
static int
prefer_oldest_partition(struct pull *pull)
{
	struct jet *q = pull->q;
	struct jet_raw_message raw;
	int rc;

	if (pull->how->max_messages > 1 || jet_sum_backlogs(q) ==
	    q->backlogs[0].pending + q->backlogs[0].in_flight)
		return 0;
	rc = jet_fetch_message(q, q->first_seq, ">", &raw);
	if (rc == 1)
		pull_prefer_partition(pull,
		    jet_parse_partition(q, raw.subject, NULL));
	return rc;
}

/*
 * May a survey end without the consumers that have no leader?  Each holds its
 * own election, and the slowest must not stop all work.  But if the last
 * partial survey brought nothing, we wait, so that the timeout applies.
 */
static bool
has_work_despite_leaderless(void *arg)
{
	const struct search *search = arg;
	const struct pull *pull = search->pull;

	if (search->surveyed_at.ns == 0)
		return false;
	if (pull->arrived.cnt > 0)
		return true;
	if (search->was_partial && search->surveyed_events == pull->events)
		return false;
	for (unsigned int i = 0; i < pull->parts_cnt; i++) {
		const struct jet_backlog *seen = &pull->q->backlogs[i];
		bool is_blocked = pull->parts[i].keyed && seen->in_flight > 0;

		if (pull_covers_partition(pull, i) && !seen->is_outdated &&
		    seen->pending > 0 && !is_blocked)
			return true;
	}
	return false;
}

static int
refresh_partition_states(struct search *search)
{
	struct pull *pull = search->pull;
	struct jet *q = pull->q;
	struct mono requested_at = mono_now();
	struct jet_work_test work = { has_work_despite_leaderless, search };
	int rc;

	search->stage = SEARCH_BEGUN;
	search->events = pull->events;
	search->awaiting = AWAITING_SURVEY;
	rc = jet_fetch_backlogs_until_work(q, search->group, &work);
	search->awaiting = AWAITING_OTHER;
	if (rc == -1 || (search->surveyed_at.ns == 0 &&
	    prefer_oldest_partition(pull) == -1))
		return -1;
	for (unsigned int i = 0; i < pull->parts_cnt; i++)
		if (!q->backlogs[i].is_outdated)
			partition_on_backlog_report(&pull->parts[i],
			    &q->backlogs[i], requested_at);
	search->was_partial = rc == 1;
	if (!search->was_partial)
		search->stage = SEARCH_SURVEYED;
	search->surveyed_at = mono_now();
	search->surveyed_events = pull->events;
	search->surveyed_seq = q->last_seq;
	return 1;
}

static int
refetch_queue_settings(struct search *search)
{
	struct jet *q = search->pull->q;
	uint64_t closed = q->settings.closed, paused = q->settings.paused;
	int rc;

	if (q->is_stale)
		search->awaiting = AWAITING_SETTINGS;
	rc = jet_fetch_state(q);
	if (search->awaiting == AWAITING_SETTINGS ||
	    q->settings.closed != closed || q->settings.paused != paused)
		search_restart(search);
	search->awaiting = AWAITING_OTHER;
	return rc == -1 ? -1 : 1;
}

/* A consumer is stuck if it withholds a ready message, or does not answer. */
static bool
is_consumer_stuck(const struct pull *pull, unsigned int part)
{
	const struct jet_backlog *seen = &pull->q->backlogs[part];
	const struct partition *partition = &pull->parts[part];

	if (seen->halt_reason != NULL)
		return false;
	if (partition->keyed)
		return seen->pending > 0 && seen->in_flight == 0 &&
		    partition->held_cnt == 0;
	return seen->pending > 0 || partition->supply == SUPPLY_SILENT;
}

/*
 * The first time, another worker may just have been quicker.  After that our
 * request may be lost, and a new one wakes the consumer.  After a crash some
 * servers have consumers that deliver nothing; we replace them if that is safe.
 */
static int
revive_stuck_consumer(struct pull *pull, unsigned int part)
{
	struct jet *q = pull->q;
	unsigned int stuck_cnt = partition_increment_stuck(&pull->parts[part]);
	char path[JET_SUBJECT_MAX];

	if (stuck_cnt == 1)
		return 0;
	if (stuck_cnt == STUCK_REPLACE)
		return jet_replace_consumer(q, part, 0);
	if (stuck_cnt >= STUCK_FAIL)
		return queue_fail(ECONNRESET, "the server's consumer %s "
		    "delivers nothing, with %" PRIu64 " in flight",
		    jet_format_consumer_name(q, q->group, part, path),
		    q->backlogs[part].in_flight);
	if (pull_send_long_poll(pull, part, STUCK_WAIT_NS) == -1 &&
	    errno != ENOTCONN)
		return -1;
	return 0;
}

/*
 * Before the queue is called empty, check that its consumers work.  Return 0 if
 * they do, 1 if the search must start again, and -1 on error.
 */
static int
check_for_stuck_consumers(struct search *search)
{
	struct pull *pull = search->pull;
	struct jet *q = pull->q;
	char path[JET_SUBJECT_MAX];

	for (unsigned int i = 0; i < pull->parts_cnt; i++) {
		if (!pull_covers_partition(pull, i) || q->settings.paused)
			continue;
		if (q->backlogs[i].halt_reason != NULL &&
		    q->backlogs[i].pending > 0)
			jet_warn_once(q, JET_WARN_HALTED,
			    "the server's consumer %s %s",
			    jet_format_consumer_name(q, q->group, i, path),
			    q->backlogs[i].halt_reason);
		if (is_consumer_stuck(pull, i))
			return revive_stuck_consumer(pull, i) == -1 ? -1 : 1;
	}
	/* Older workers and qpop without a command leave our due notes. */
	if (q->has_due_notes && jet_sum_backlogs(q) == 0) {
		q->has_due_notes = false;
		(void)notes_purge_if_queue_empty(q);
		return 1;	/* The sweep may have read new settings. */
	}
	if (!mono_passed(search->correct_at))
		return 0;
	search->correct_at = mono_after(SURVEY_NS);
	return jet_correct_in_flight_counts(q);
}

static int
confirm_nothing_available(struct search *search)
{
	struct jet *q = search->pull->q;
	int rc;

	/*
	 * This round trip lets deliveries arrive that are still on their way.
	 */
	if (jet_sum_backlogs(q) > 0 && refetch_queue_settings(search) == -1)
		return -1;
	if (get_stage(search) != SEARCH_SURVEYED)
		return 1;
	rc = check_for_stuck_consumers(search);
	search->stage = rc == 0 ? SEARCH_EXHAUSTED : SEARCH_BEGUN;
	search->restart_at =
	    mono_after(q->settings.closed ? SURVEY_CLOSED_NS : SURVEY_NS);
	return rc == -1 ? -1 : 1;
}

/* A busy worker must notice messages in partitions that were empty. */
static bool
is_backlog_refresh_due(const struct search *search)
{
	if (search->surveyed_at.ns == 0 ||
	    is_older_than(search->surveyed_at, SURVEY_NS))
		return true;
	return search->pull->q->last_seq != search->surveyed_seq &&
	    is_older_than(search->surveyed_at, REFRESH_NS / 2);
}

int
search_advance(struct search *search, bool stalled)
{
	const struct jet *q = search->pull->q;

	if (search_is_exhausted(search))
		return 0;
	if (search->stage == SEARCH_EXHAUSTED)
		search_restart(search);
	if (q->is_stale || is_older_than(q->read_at, REFRESH_NS)) {
		if (refetch_queue_settings(search) == -1)
			return -1;
		if (!is_backlog_refresh_due(search) ||
		    get_stage(search) == SEARCH_SURVEYED)
			return 1;
		return refresh_partition_states(search);
	}
	if (get_stage(search) == SEARCH_SURVEYED)
		return stalled ? confirm_nothing_available(search) : 0;
	if (stalled || is_backlog_refresh_due(search))
		return refresh_partition_states(search);
	return 0;
}
