/*
 * pull: choose partitions, send pull requests, and handle their answers.
 *
 * A request's reply subject is our inbox and "wPARTITION" if it waits, or
 * "pCOUNT" for a batch.  Only the status that ends it has that subject;
 * deliveries keep their own.
 */

#include "pull.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "try_count_notes.h"
#include "lib/base/num.h"

#define BYTES_MIN	(512U << 10)	/* A smaller batch wastes a request. */
#define BYTES_MAX	(32U << 20)	/* A server buffers twice this much. */
/* We wait this long for a message that another worker may have. */
#define POSSIBLE_NS	(5 * NUM_NS_PER_MS)
/* We wait this long for a message that is known to be ready. */
#define READY_NS	(50 * NUM_NS_PER_MS)
/* We wait this long for the answer to a batch request. */
#define BATCH_NS	NUM_NS_PER_S
/* A request is lost if its end is overdue by this time. */
#define LOST_NS		(5 * NUM_NS_PER_S)
/* If there are rivals, we stay at a partition for this many round trips. */
#define STAY_TRIPS	100

void
pull_init(struct pull *pull, struct jet *q, struct holds *holds,
    const struct queue_take *how)
{
	*pull = (struct pull){ .q = q, .how = how, .holds = holds,
	    .parts_cnt = (unsigned int)q->settings.partitions + 1,
	    .seen_losses = connection_count_disruptions(q->connection) };
	held_list_init(&pull->arrived);
	fairness_init(&pull->fairness);
	for (unsigned int i = 0; i < pull->parts_cnt; i++)
		pull->parts[i] = (struct partition){ .keyed = i > 0 };
}

/*
 * NATS 2.9 loses a message for ack-wait if it redelivers it to a request that
 * nobody listens to.  Listing the consumers makes it drop such requests.
 */
void
pull_cancel_requests(struct pull *pull)
{
	if (!pull->has_waited)
		return;
	connection_drain(pull->q->connection);
	(void)jet_send_api(pull->q, "CONSUMER.LIST", pull->q->stream, "", NULL);
}

/* --- choosing a partition ------------------------------------------------ */

void
pull_prefer_partition(struct pull *pull, unsigned int part)
{
	pull->preferred = part;
}

bool
pull_covers_partition(const struct pull *pull, unsigned int part)
{
	unsigned int shares = pull->how->parts;

	return shares == 0 || part == 0 ||
	    part % shares == pull->how->part % shares;
}

static uint64_t
count_available(const struct pull *pull, unsigned int part)
{
	const struct partition *partition = &pull->parts[part];
	bool only_retries = partition->keyed ? partition->head == HEAD_FAILED :
	    partition->pending == 0;

	if (!pull_covers_partition(pull, part) || pull->returning[part] > 0 ||
	    (fairness_prefers_untried(&pull->fairness) && only_retries))
		return 0;
	return partition_count_available(partition);
}

bool
pull_has_available(const struct pull *pull)
{
	for (unsigned int i = 0; i < pull->parts_cnt; i++)
		if (count_available(pull, i) > 0)
			return true;
	return fairness_prefers_untried(&pull->fairness);
}

uint64_t
pull_count_expected(const struct pull *pull)
{
	uint64_t cnt = 0;

	for (unsigned int i = 0; i < pull->parts_cnt; i++)
		cnt += pull->parts[i].expected;
	return cnt;
}

static bool
is_partition_sticky(const struct pull *pull, unsigned int part)
{
	return pull->has_rivals && !mono_passed(pull->stay_until[part]);
}

/*
 * Return the partition, from number lowest on, that is furthest behind, or -1
 * if none has a message.  A request at a busy partition brings a message that
 * we must put back.  So if there are other workers, we stay at one partition
 * for a while, since our own acknowledgement frees it.
 */
static int
choose_partition(const struct pull *pull, unsigned int lowest)
{
	uint64_t least = UINT64_MAX;
	int found = -1;

	for (unsigned int i = lowest; i < pull->parts_cnt; i++) {
		uint64_t last = pull->parts[i].last_delivered;

		if (count_available(pull, i) == 0)
			continue;
		if (is_partition_sticky(pull, i))
			return (int)i;
		if (last < least || (last == least && i == pull->preferred)) {
			least = last;
			found = (int)i;
		}
	}
	return found;
}

/* --- requests ------------------------------------------------------------ */

static int
send_pull_request(struct jet *q, unsigned int part, const char *reply,
    const char *text)
{
	char path[JET_SUBJECT_MAX];

	(void)jet_format_consumer_name(q, q->group, part, path);
	return jet_send_api(q, "CONSUMER.MSG.NEXT", path, text, reply);
}

/*
 * A request waits long, because NATS 2.9 loses a message for ack-wait if it
 * redelivers it when all requests have just expired.  But a strict hold counts
 * from the time of the request, which must therefore be recent.
 */
int
pull_send_long_poll(struct pull *pull, unsigned int part, int64_t expect_ns)
{
	struct jet *q = pull->q;
	int64_t wait_ns = q->backlogs[part].wait_ns;
	struct mono now = mono_now();
	char reply[64], text[64];

	if (pull->how->strict_hold)
		wait_ns = MIN(wait_ns, (int64_t)q->settings.ack_wait_ns / 4);
	snprintf(reply, sizeof(reply), "%sw%u", q->inbox, part);
	snprintf(text, sizeof(text), "{\"batch\":1,\"expires\":%" PRId64 "}",
	    wait_ns);
	if (send_pull_request(q, part, reply, text) == -1)
		return -1;
	pull->has_waited = true;
	partition_on_waiting_request(&pull->parts[part], now,
	    mono_after(wait_ns + LOST_NS));
	if (expect_ns > 0)
		partition_expect_message(&pull->parts[part],
		    mono_after(expect_ns));
	return 0;
}

int
pull_long_poll_all_partitions(struct pull *pull)
{
	for (unsigned int i = 0; i < pull->parts_cnt; i++)
		if (pull_covers_partition(pull, i) &&
		    partition_may_request(&pull->parts[i]) &&
		    pull_send_long_poll(pull, i, 0) == -1)
			return -1;
	return 0;
}

/*
 * Estimate how many messages without a key fit into one take.  This count
 * should end a request, not max_bytes: when a redelivery exceeds that, NATS 2.9
 * skips the message until its old lease or ack-wait ends, and delivers the
 * newest one in flight a second time.
 */
static uint64_t
count_fitting_messages(const struct pull *pull)
{
	const struct jet *q = pull->q;
	const struct partition *partition = &pull->parts[0];
	uint64_t bytes = pull->how->max_bytes, size = partition->mean_size;

	if (!pull->how->at_most_once)
		bytes = MAX(bytes, BYTES_MIN);
	if (partition->head != HEAD_NEW && bytes < BYTES_MIN)
		return 1;
	if (q->messages > 0)
		size = MAX(size, q->bytes / q->messages);
	bytes = MIN(bytes, q->backlogs[0].bytes_max);
	return MAX(1, bytes / (size + size / 4 + 1));
}

/*
 * Request up to cnt messages without a key, as far as they fit into one take.
 * Return the number requested, or -1 on error.
 */
static int64_t
request_batch(struct pull *pull, uint64_t cnt)
{
	struct jet *q = pull->q;
	struct partition *partition = &pull->parts[0];
	uint64_t room =
	    MIN(count_fitting_messages(pull), q->backlogs[0].batch_max);
	uint64_t bytes = MIN(BYTES_MAX, q->backlogs[0].bytes_max);
	struct mono now = mono_now();
	char reply[64], text[96];

	if (queue_runs_command(pull->how) || pull->how->at_most_once)
		bytes = MIN(bytes, pull->how->max_bytes);
	room -= MIN(room, partition->expected + pull->arrived.cnt);
	cnt = MIN(cnt, MIN(room, partition_count_available(partition)));
	/*
	 * A strict hold counts from the first of overlapping requests, so these
	 * must not go on for long.
	 */
	if (cnt == 0 ||
	    (pull->how->strict_hold && partition->expected > 0 && now.ns -
	    partition->earliest_send.ns > (int64_t)q->settings.ack_wait_ns / 6))
		return 0;
	snprintf(reply, sizeof(reply), "%sp%" PRIu64, q->inbox, cnt);
	snprintf(text, sizeof(text), "{\"batch\":%" PRIu64 ",\"no_wait\":true,"
	    "\"max_bytes\":%" PRIu64 "}", cnt, cnt > 1 ? bytes : 0);
	if (send_pull_request(q, 0, reply, text) == -1)
		return -1;
	partition_on_batch_request(partition, cnt, now,
	    mono_after(BATCH_NS + 4 * q->calls.trip_ns));
	return (int64_t)cnt;
}

static int64_t
request_keyed_message(struct pull *pull, unsigned int part)
{
	int64_t trip_ns = pull->q->calls.trip_ns;
	int64_t expect_ns = POSSIBLE_NS + 2 * trip_ns;

	if (pull->parts[part].supply == SUPPLY_READY &&
	    (!pull->has_rivals || is_partition_sticky(pull, part)))
		expect_ns = READY_NS + 4 * trip_ns;
	return pull_send_long_poll(pull, part, expect_ns) == -1 ? -1 : 1;
}

static bool
has_unconfirmed_put_backs(const struct pull *pull)
{
	for (unsigned int i = 0; i < pull->parts_cnt; i++)
		if (pull->returning[i] > 0)
			return true;
	return false;
}

int
pull_request_messages(struct pull *pull, uint64_t cnt)
{
	int64_t turn_ns = STAY_TRIPS * pull->q->calls.trip_ns, requested;
	unsigned int lowest = 0;
	int part;

	fairness_begin_untried_if_due(&pull->fairness);
	if (fairness_prefers_untried(&pull->fairness) &&
	    choose_partition(pull, 0) == -1 && pull_count_expected(pull) == 0 &&
	    !has_unconfirmed_put_backs(pull)) {
		cnt -= MIN(cnt, pull->fairness.deferred.cnt);
		fairness_end_untried_turn(&pull->fairness, &pull->arrived);
	}
	while (cnt > 0 && (part = choose_partition(pull, lowest)) != -1) {
		if (part == 0) {
			requested = request_batch(pull, cnt);
			lowest = 1;
		} else {
			requested =
			    request_keyed_message(pull, (unsigned int)part);
		}
		if (requested == -1)
			return -1;
		if (!is_partition_sticky(pull, (unsigned int)part))
			pull->stay_until[part] = mono_after(turn_ns);
		cnt -= (uint64_t)requested;
	}
	return 0;
}

/* --- answers to pull requests --------------------------------------------- */

/* Is this delivery a retry that may keep untried messages waiting? */
static bool
is_retry_ahead_of_untried(const struct partition *partition,
    const struct jet_delivery *delivery)
{
	if (delivery->deliveries == 1)
		return false;
	return partition->keyed ? partition->head == HEAD_FAILED :
	    partition->pending > 0;
}

/* Begin to hold a delivered message.  Return NULL if we cannot use it. */
static struct jet_held *
hold_delivery(struct pull *pull, struct received *received,
    const struct jet_delivery *delivery)
{
	const struct partition *partition = &pull->parts[delivery->part];

	/*
	 * A partition of keys delivers a second message only if our hold on the
	 * first has expired, or the first was purged.
	 */
	if (partition->keyed && partition->held_cnt > 0)
		return NULL;
	if (!pull->how->strict_hold)
		return holds_add(pull->holds, received, delivery, MONO_NEVER);
	/* The delivery took so long that another worker has finished it. */
	if (delivery->seq <= pull->q->backlogs[delivery->part].ack_floor)
		return NULL;
	return holds_add(pull->holds, received, delivery,
	    partition->earliest_send);
}

static void
receive_delivery(struct pull *pull, struct received *received,
    const struct jet_delivery *delivery)
{
	struct partition *partition = &pull->parts[delivery->part];
	struct jet_held *held = hold_delivery(pull, received, delivery);
	size_t len;

	pull->events++;
	if (held == NULL) {
		if (delivery->deliveries == 1)
			notes_put_back_uncounted(pull->q,
			    &(struct jet_held){ .delivery = *delivery });
		partition_on_unused_delivery(partition);
		received_free(received);
		return;
	}
	if (queue_runs_command(pull->how) && !pull->how->at_most_once)
		holds_guard_and_renew_if_old(pull->holds, held,
		    pull->how->strict_hold);
	(void)received_get_data(received, &len);
	partition_on_delivery(partition, delivery, len);
	held->previous_seq = partition->last_finished;
	fairness_accept_or_defer(&pull->fairness, held,
	    is_retry_ahead_of_untried(partition, delivery), &pull->arrived);
}

static enum partition_end
classify_request_end(struct received *received, const char *status)
{
	const char *why = received_get_header(received, "Description");

	if (strcmp(status, "404") == 0 || strcmp(status, "408") == 0)
		return END_EMPTY;
	if (why != NULL && (strstr(why, "Exceed") != NULL ||
	    strstr(why, "Batch Completed") != NULL))
		return END_LIMIT;
	return END_BROKEN;
}

/*
 * Return how many messages of a batch will not come.  From NATS 2.11 on, a
 * cluster sends messages only after it has replicated their delivery.  The end
 * of a request may then overtake them, so we rely on the count in its header.
 */
static uint64_t
count_unfilled_in_batch(const struct jet *q, struct received *end,
    uint64_t requested)
{
	const char *text = received_get_header(end, "Nats-Pending-Messages");
	uint64_t missing = text == NULL ? requested : strtoull(text, NULL, 10);

	return q->version > SERVER_2_10 || missing == 0 ? missing : requested;
}

static void
receive_request_end(struct pull *pull, const char *word,
    struct received *received)
{
	const char *status = received_get_header(received, "Status");
	uint64_t number = strtoull(word + 1, NULL, 10);
	enum partition_end end;

	if (status == NULL)
		return;
	end = classify_request_end(received, status);
	if (*word == INBOX_WAITING_PULL && number < pull->parts_cnt)
		partition_on_wait_end(&pull->parts[number], end, mono_now());
	else if (*word == INBOX_BATCH_PULL)
		partition_on_batch_end(&pull->parts[0], end, number,
		    count_unfilled_in_batch(pull->q, received, number));
	/* The queue may have been removed. */
	if (end == END_BROKEN)
		pull->q->is_stale = true;
}

static bool
parse_if_delivery(const struct pull *pull, struct received *received,
    struct jet_delivery *delivery)
{
	return jet_parse_delivery(received_get_reply(received),
	    delivery) == 0 && delivery->part < pull->parts_cnt;
}

void
pull_receive_message(struct pull *pull, struct received *received)
{
	struct jet_delivery delivery;
	const char *word;

	if (parse_if_delivery(pull, received, &delivery)) {
		receive_delivery(pull, received, &delivery);
		return;
	}
	word = jet_get_inbox_suffix(pull->q, received);
	if (*word != '\0')
		receive_request_end(pull, word, received);
	else
		/* The server has announced a change of the stream. */
		pull->q->is_stale = true;
	received_free(received);
}

bool
pull_put_back_delivery(struct pull *pull, struct received *received)
{
	struct jet_held held = { .received = received };

	if (!parse_if_delivery(pull, received, &held.delivery))
		return false;
	notes_put_back_uncounted(pull->q, &held);
	pull->was_put_back[held.delivery.part] = true;
	return true;
}

void
pull_run_timers(struct pull *pull)
{
	unsigned int losses = connection_count_disruptions(pull->q->connection);
	struct mono now = mono_now();

	for (unsigned int i = 0; i < pull->parts_cnt; i++) {
		struct partition *partition = &pull->parts[i];

		if (pull->was_put_back[i]) {
			pull->was_put_back[i] = false;
			partition_on_unused_delivery(partition);
		}
		if (losses != pull->seen_losses)
			partition_on_reconnect(partition);
		if (partition_check_timeouts(partition, now))
			pull->has_rivals = true;
	}
	if (losses != pull->seen_losses)
		pull->events++;
	pull->seen_losses = losses;
}

struct mono
pull_find_next_timer(const struct pull *pull)
{
	struct mono at = fairness_find_next_timer(&pull->fairness);

	for (unsigned int i = 0; i < pull->parts_cnt; i++) {
		const struct partition *partition = &pull->parts[i];

		if (partition->expected > 0)
			at = pick_earlier(at, partition->due_at);
		else if (partition->request == REQUEST_WAITING)
			at = pick_earlier(at, partition->lost_at);
	}
	return at;
}

/* --- outcomes ------------------------------------------------------------ */

static enum partition_outcome
classify_outcome(const struct jet_held *held)
{
	if (held->disposition == QUEUE_ACK || held->disposition == QUEUE_DIE)
		return OUTCOME_DONE;
	if (held->disposition == QUEUE_BACK)
		return OUTCOME_BACK;
	return held->due_ns <= wall_now_ns() ? OUTCOME_RETRY_NOW :
	    OUTCOME_FAILED;
}

void
pull_on_settle_begun(struct pull *pull, const struct jet_held *held)
{
	enum partition_outcome outcome = classify_outcome(held);
	bool failed = outcome == OUTCOME_RETRY_NOW || outcome == OUTCOME_FAILED;

	partition_on_settle(&pull->parts[held->delivery.part],
	    held->delivery.seq, outcome);
	if (held->disposition != QUEUE_ACK)
		pull->returning[held->delivery.part]++;
	if (failed && held->delivery.deliveries > 1 &&
	    queue_interleaves_retries(pull->how))
		fairness_count_failed_retry(&pull->fairness);
	pull->events++;
}

void
pull_on_settle_ended(struct pull *pull, const struct jet_held *held)
{
	if (held->disposition != QUEUE_ACK)
		pull->returning[held->delivery.part]--;
	pull->events++;
}
