/*
 * pull: the reply subject of a request is our inbox and "wPARTITION" if it
 * waits, or "pCOUNT" for a batch.  Only its end comes on that subject.
 */

#include "pull.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "try_notes.h"
#include "lib/base/num.h"

#define BYTES_MIN	(512U << 10)	/* that are worth a request */
#define BYTES_MAX	(32U << 20)	/* a server buffers twice that */
#define POSSIBLE_NS	(5 * NUM_NS_PER_MS)	/* for an uncertain message */
#define READY_NS	(50 * NUM_NS_PER_MS)	/* for one that should come */
#define BATCH_NS	NUM_NS_PER_S		/* for the answer to a batch */
#define LOST_NS		(5 * NUM_NS_PER_S)	/* for the end of a request */
#define TURN_TRIPS	100		/* round trips at one partition */

void
pull_init(struct pull *pull, struct jet *q, struct holds *holds,
    const struct queue_take *how)
{
	*pull = (struct pull){ .q = q, .how = how, .holds = holds,
	    .parts_cnt = (unsigned int)q->set.parts + 1,
	    .connection = line_losses(q->line) };
	held_list_init(&pull->arrived);
	turns_init(&pull->turns);
	for (unsigned int i = 0; i < pull->parts_cnt; i++)
		pull->parts[i] = (struct partition){ .keyed = i > 0 };
}

/*
 * Version 2.9 loses a message for ack-wait if it delivers it again to a request
 * that nobody listens to.  A question about its consumers removes these.
 */
void
pull_cancel(struct pull *pull)
{
	if (!pull->waited)
		return;
	line_drain(pull->q->line);
	(void)jet_send_api(pull->q, "CONSUMER.LIST", pull->q->stream, "", NULL);
}

/* --- choosing a partition ------------------------------------------------ */

void
pull_prefer(struct pull *pull, unsigned int part)
{
	pull->first = part;
}

bool
pull_covers(const struct pull *pull, unsigned int part)
{
	unsigned int of = pull->how->parts;

	return of == 0 || part == 0 || part % of == pull->how->part % of;
}

static uint64_t
count_offers(const struct pull *pull, unsigned int part)
{
	const struct partition *p = &pull->parts[part];
	bool only_retries = p->keyed ? p->head == HEAD_FAILED : p->pending == 0;

	if (!pull_covers(pull, part) || pull->returning[part] > 0 ||
	    (turns_prefer_untried(&pull->turns) && only_retries))
		return 0;
	return partition_offers(p);
}

bool
pull_has_offers(const struct pull *pull)
{
	for (unsigned int i = 0; i < pull->parts_cnt; i++)
		if (count_offers(pull, i) > 0)
			return true;
	return turns_prefer_untried(&pull->turns);
}

uint64_t
pull_expected(const struct pull *pull)
{
	uint64_t cnt = 0;

	for (unsigned int i = 0; i < pull->parts_cnt; i++)
		cnt += pull->parts[i].expected;
	return cnt;
}

static bool
has_turn(const struct pull *pull, unsigned int part)
{
	return pull->shared && !mono_passed(pull->turn_end[part]);
}

/*
 * Choose the partition that is furthest behind, from number lowest on; -1 if
 * none has an offer.  A request at a busy partition ends in a bounce, so beside
 * other workers keep to a partition for a while: our acknowledgement frees it.
 */
static int
choose_part(const struct pull *pull, unsigned int lowest)
{
	uint64_t least = UINT64_MAX;
	int found = -1;

	for (unsigned int i = lowest; i < pull->parts_cnt; i++) {
		uint64_t last = pull->parts[i].last;

		if (count_offers(pull, i) == 0)
			continue;
		if (has_turn(pull, i))
			return (int)i;
		if (last < least || (last == least && i == pull->first)) {
			least = last;
			found = (int)i;
		}
	}
	return found;
}

/* --- requests ------------------------------------------------------------ */

static int
send_request(struct jet *q, unsigned int part, const char *reply,
    const char *text)
{
	char path[JET_SUBJECT_MAX];

	(void)jet_consumer(q, q->group, part, path);
	return jet_send_api(q, "CONSUMER.MSG.NEXT", path, text, reply);
}

/*
 * A request waits long, because version 2.9 loses a message for ack-wait if it
 * delivers it again when all requests have just expired.  But a strict hold is
 * counted from the request, which must therefore be young.
 */
int
pull_request_next(struct pull *pull, unsigned int part, int64_t expect_ns)
{
	struct jet *q = pull->q;
	int64_t wait_ns = q->parts[part].wait_ns;
	struct mono now = mono_now();
	char reply[64], text[64];

	if (pull->how->strict_hold)
		wait_ns = MIN(wait_ns, (int64_t)q->set.ack_wait_ns / 4);
	snprintf(reply, sizeof(reply), "%sw%u", q->inbox, part);
	snprintf(text, sizeof(text), "{\"batch\":1,\"expires\":%" PRId64 "}",
	    wait_ns);
	if (send_request(q, part, reply, text) == -1)
		return -1;
	pull->waited = true;
	partition_asked_next(&pull->parts[part], now,
	    mono_after(wait_ns + LOST_NS));
	if (expect_ns > 0)
		partition_expect(&pull->parts[part], mono_after(expect_ns));
	return 0;
}

int
pull_request_all(struct pull *pull)
{
	for (unsigned int i = 0; i < pull->parts_cnt; i++)
		if (pull_covers(pull, i) &&
		    partition_is_free(&pull->parts[i]) &&
		    pull_request_next(pull, i, 0) == -1)
			return -1;
	return 0;
}

/*
 * How many messages without a key fit into one take.  The count should end a
 * request, not max_bytes: when a redelivery exceeds that, version 2.9 skips the
 * message until its old lease or ack-wait ends, and delivers the newest one in
 * flight a second time.
 */
static uint64_t
count_fitting(const struct pull *pull)
{
	const struct jet *q = pull->q;
	const struct partition *p = &pull->parts[0];
	uint64_t bytes = pull->how->max_bytes, size = p->mean_size;

	if (!pull->how->at_most_once)
		bytes = MAX(bytes, BYTES_MIN);
	if (p->head != HEAD_NEW && bytes < BYTES_MIN)
		return 1;
	if (q->messages > 0)
		size = MAX(size, q->bytes / q->messages);
	bytes = MIN(bytes, q->parts[0].bytes_max);
	return MAX(1, bytes / (size + size / 4 + 1));
}

/* Returns how many it asked for.  No more than fit are ever on their way. */
static int64_t
request_batch(struct pull *pull, uint64_t cnt)
{
	struct jet *q = pull->q;
	struct partition *p = &pull->parts[0];
	uint64_t room = MIN(count_fitting(pull), q->parts[0].batch_max);
	uint64_t bytes = MIN(BYTES_MAX, q->parts[0].bytes_max);
	struct mono now = mono_now();
	char reply[64], text[96];

	if (queue_runs_command(pull->how) || pull->how->at_most_once)
		bytes = MIN(bytes, pull->how->max_bytes);
	room -= MIN(room, p->expected + pull->arrived.cnt);
	cnt = MIN(cnt, MIN(room, partition_offers(p)));
	/* Overlapping requests would never let a strict hold begin anew. */
	if (cnt == 0 || (pull->how->strict_hold && p->expected > 0 &&
	    now.ns - p->unsent_at.ns > (int64_t)q->set.ack_wait_ns / 6))
		return 0;
	snprintf(reply, sizeof(reply), "%sp%" PRIu64, q->inbox, cnt);
	snprintf(text, sizeof(text), "{\"batch\":%" PRIu64 ",\"no_wait\":true,"
	    "\"max_bytes\":%" PRIu64 "}", cnt, cnt > 1 ? bytes : 0);
	if (send_request(q, 0, reply, text) == -1)
		return -1;
	partition_asked_batch(p, cnt, now,
	    mono_after(BATCH_NS + 4 * q->calls.trip_ns));
	return (int64_t)cnt;
}

static int64_t
request_keyed(struct pull *pull, unsigned int part)
{
	int64_t trip_ns = pull->q->calls.trip_ns;
	int64_t expect_ns = POSSIBLE_NS + 2 * trip_ns;

	if (pull->parts[part].supply == SUPPLY_READY &&
	    (!pull->shared || has_turn(pull, part)))
		expect_ns = READY_NS + 4 * trip_ns;
	return pull_request_next(pull, part, expect_ns) == -1 ? -1 : 1;
}

static bool
is_returning(const struct pull *pull)
{
	for (unsigned int i = 0; i < pull->parts_cnt; i++)
		if (pull->returning[i] > 0)
			return true;
	return false;
}

int
pull_request(struct pull *pull, uint64_t cnt)
{
	int64_t turn_ns = TURN_TRIPS * pull->q->calls.trip_ns, asked;
	unsigned int lowest = 0;
	int part;

	turns_begin_if_due(&pull->turns);
	if (turns_prefer_untried(&pull->turns) && choose_part(pull, 0) == -1 &&
	    pull_expected(pull) == 0 && !is_returning(pull)) {
		cnt -= MIN(cnt, pull->turns.passed.cnt);
		turns_end(&pull->turns, &pull->arrived);
	}
	while (cnt > 0 && (part = choose_part(pull, lowest)) != -1) {
		if (part == 0) {
			asked = request_batch(pull, cnt);
			lowest = 1;
		} else {
			asked = request_keyed(pull, (unsigned int)part);
		}
		if (asked == -1)
			return -1;
		if (!has_turn(pull, (unsigned int)part))
			pull->turn_end[part] = mono_after(turn_ns);
		cnt -= (uint64_t)asked;
	}
	return 0;
}

/* --- what comes ---------------------------------------------------------- */

/* Is this delivery a retry that may keep untried messages waiting? */
static bool
hides_untried(const struct partition *p, const struct jet_reply *r)
{
	if (r->delivered == 1)
		return false;
	return p->keyed ? p->head == HEAD_FAILED : p->pending > 0;
}

/* Returns NULL if the message is left to come again after ack-wait. */
static struct jet_held *
hold_delivery(struct pull *pull, struct line_msg *m, const struct jet_reply *r)
{
	const struct partition *p = &pull->parts[r->part];

	/* Our hold has lapsed, or the message that we hold was purged. */
	if (p->keyed && p->held > 0)
		return NULL;
	if (!pull->how->strict_hold)
		return holds_add(pull->holds, m, r, MONO_NEVER);
	/* It was so long on its way that another worker has finished it. */
	if (r->seq <= pull->q->parts[r->part].floor)
		return NULL;
	return holds_add(pull->holds, m, r, p->unsent_at);
}

static void
receive_delivery(struct pull *pull, struct line_msg *m,
    const struct jet_reply *r)
{
	struct partition *p = &pull->parts[r->part];
	struct jet_held *h = hold_delivery(pull, m, r);
	size_t len;

	pull->events++;
	if (h == NULL) {
		if (r->delivered == 1)
			notes_bounce(pull->q, &(struct jet_held){ .r = *r });
		partition_bounced(p);
		line_free(m);
		return;
	}
	if (queue_runs_command(pull->how) && !pull->how->at_most_once)
		holds_send_first_renewal(pull->holds, h,
		    pull->how->strict_hold);
	(void)line_data(m, &len);
	partition_delivered(p, r, len);
	h->after = p->finished;
	turns_receive(&pull->turns, h, hides_untried(p, r), &pull->arrived);
}

static enum partition_end
judge_end(struct line_msg *m, const char *status)
{
	const char *why = line_header(m, "Description");

	if (strcmp(status, "404") == 0 || strcmp(status, "408") == 0)
		return END_EMPTY;
	if (why != NULL && (strstr(why, "Exceed") != NULL ||
	    strstr(why, "Batch Completed") != NULL))
		return END_LIMIT;
	return END_BROKEN;
}

/*
 * From version 2.11 a cluster sends messages only after it has replicated their
 * delivery, so the end of a request may overtake them.  It says how many lack.
 */
static uint64_t
count_missing(const struct jet *q, struct line_msg *end, uint64_t asked)
{
	const char *text = line_header(end, "Nats-Pending-Messages");
	uint64_t missing = text == NULL ? asked : strtoull(text, NULL, 10);

	return q->version > 10 || missing == 0 ? missing : asked;
}

static void
receive_end(struct pull *pull, const char *word, struct line_msg *m)
{
	const char *status = line_header(m, "Status");
	uint64_t number = strtoull(word + 1, NULL, 10);
	enum partition_end end;

	if (status == NULL)
		return;
	end = judge_end(m, status);
	if (*word == 'w' && number < pull->parts_cnt)
		partition_wait_ended(&pull->parts[number], end, mono_now());
	else if (*word == 'p')
		partition_batch_ended(&pull->parts[0], end, number,
		    count_missing(pull->q, m, number));
	/* The queue may have been removed. */
	if (end == END_BROKEN)
		pull->q->stale = true;
}

static bool
is_delivery(const struct pull *pull, struct line_msg *m, struct jet_reply *r)
{
	return jet_reply(line_reply(m), r) == 0 && r->part < pull->parts_cnt;
}

void
pull_receive(struct pull *pull, struct line_msg *m)
{
	struct jet_reply r;
	const char *word;

	if (is_delivery(pull, m, &r)) {
		receive_delivery(pull, m, &r);
		return;
	}
	word = jet_inbox_word(pull->q, m);
	if (*word != '\0')
		receive_end(pull, word, m);
	else
		pull->q->stale = true;	/* the server announces a change */
	line_free(m);
}

bool
pull_bounce(struct pull *pull, struct line_msg *m)
{
	struct jet_held h = { .m = m };

	if (!is_delivery(pull, m, &h.r))
		return false;
	notes_bounce(pull->q, &h);
	pull->bounced[h.r.part] = true;
	return true;
}

void
pull_run_timers(struct pull *pull)
{
	unsigned int connection = line_losses(pull->q->line);
	struct mono now = mono_now();

	for (unsigned int i = 0; i < pull->parts_cnt; i++) {
		struct partition *p = &pull->parts[i];

		if (pull->bounced[i]) {
			pull->bounced[i] = false;
			partition_bounced(p);
		}
		if (connection != pull->connection)
			partition_reconnected(p);
		if (partition_timed(p, now))
			pull->shared = true;
	}
	if (connection != pull->connection)
		pull->events++;
	pull->connection = connection;
}

struct mono
pull_next_timer(const struct pull *pull)
{
	struct mono at = turns_next_timer(&pull->turns);

	for (unsigned int i = 0; i < pull->parts_cnt; i++) {
		const struct partition *p = &pull->parts[i];

		if (p->expected > 0)
			at = sooner(at, p->due_at);
		else if (p->request == REQUEST_WAITING)
			at = sooner(at, p->lost_at);
	}
	return at;
}

/* --- outcomes ------------------------------------------------------------ */

static enum partition_outcome
judge_outcome(const struct jet_held *h)
{
	if (h->fate == QUEUE_ACK || h->fate == QUEUE_DIE)
		return OUTCOME_DONE;
	if (h->fate == QUEUE_BACK)
		return OUTCOME_BACK;
	return h->due_ns <= wall_now_ns() ? OUTCOME_RETRY_NOW : OUTCOME_FAILED;
}

void
pull_settling(struct pull *pull, const struct jet_held *h)
{
	enum partition_outcome outcome = judge_outcome(h);
	bool failed = outcome == OUTCOME_RETRY_NOW || outcome == OUTCOME_FAILED;

	partition_settled(&pull->parts[h->r.part], h->r.seq, outcome);
	if (h->fate != QUEUE_ACK)
		pull->returning[h->r.part]++;
	if (failed && h->r.delivered > 1 && queue_takes_turns(pull->how))
		turns_count_failed_retry(&pull->turns);
	pull->events++;
}

void
pull_settled(struct pull *pull, const struct jet_held *h)
{
	if (h->fate != QUEUE_ACK)
		pull->returning[h->r.part]--;
	pull->events++;
}
