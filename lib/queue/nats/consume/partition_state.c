/* partition_state: the transitions of a partition's state, by event. */

#include "partition_state.h"

#include <sys/param.h>

#include "lib/base/num.h"

/* We pause for this long when the server refuses a waiting request. */
#define CROWDED_NS	NUM_NS_PER_S

static bool
has_waiting_request(const struct partition *partition)
{
	return partition->request == REQUEST_EXPECTED ||
	    partition->request == REQUEST_WAITING;
}

static void
set_request_state(struct partition *partition, enum partition_request request)
{
	partition->request = request;
	partition->expected = 0;
}

/*
 * A request that seems lost may still bring a message that was sent long ago,
 * so earliest_send moves only if the last request has ended.
 */
static void
record_request_time(struct partition *partition, struct mono now)
{
	if (partition->request == REQUEST_NONE)
		partition->earliest_send = now;
	partition->requested_at = now;
}

static void
expect_fewer_messages(struct partition *partition, uint64_t cnt)
{
	if (partition->expected > cnt)
		partition->expected -= cnt;
	else
		set_request_state(partition, REQUEST_NONE);
}

static enum partition_supply
infer_message_availability(const struct partition *partition,
    const struct jet_backlog *seen)
{
	if (seen->paused)
		return SUPPLY_PAUSED;
	if (seen->pending + seen->in_flight == 0)
		return SUPPLY_NONE;
	if (seen->in_flight == 0)
		return SUPPLY_READY;
	/* The message in flight is ours, and we have acknowledged it since. */
	if (partition->keyed &&
	    seen->last_delivered == partition->last_finished &&
	    seen->pending > 0)
		return SUPPLY_READY;
	return SUPPLY_POSSIBLE;
}

void
partition_on_backlog_report(struct partition *partition,
    const struct jet_backlog *seen, struct mono requested_at)
{
	if (seen->last_delivered > partition->last_delivered ||
	    seen->pending + seen->in_flight == 0)
		partition->stuck_cnt = 0;
	partition->supply = infer_message_availability(partition, seen);
	partition->pending = seen->pending;
	partition->last_delivered = seen->last_delivered;
	if (seen->in_flight == 0) {
		partition->head = HEAD_NEW;
		partition->earliest_send.ns =
		    MAX(partition->earliest_send.ns, requested_at.ns);
	} else if (partition->head == HEAD_NEW) {
		partition->head = HEAD_REPEATED;
	}
	if (partition->request == REQUEST_WAITING && seen->waiting == 0 &&
	    partition->requested_at.ns < requested_at.ns)
		set_request_state(partition, REQUEST_LOST);
}

void
partition_on_batch_request(struct partition *partition, uint64_t cnt,
    struct mono now, struct mono due_at)
{
	record_request_time(partition, now);
	partition->request = REQUEST_BATCH;
	partition->expected += cnt;
	partition->due_at = due_at;
}

void
partition_on_waiting_request(struct partition *partition, struct mono now,
    struct mono lost_at)
{
	record_request_time(partition, now);
	set_request_state(partition, REQUEST_WAITING);
	partition->lost_at = lost_at;
}

void
partition_expect_message(struct partition *partition, struct mono due_at)
{
	partition->request = REQUEST_EXPECTED;
	partition->expected = 1;
	partition->due_at = due_at;
}

void
partition_on_delivery(struct partition *partition,
    const struct jet_delivery *delivery, size_t len)
{
	expect_fewer_messages(partition, 1);
	partition->pending = delivery->pending;
	partition->last_delivered = delivery->seq;
	partition->mean_size = (7 * partition->mean_size + len) / 8;
	partition->stuck_cnt = 0;
	partition->held_cnt++;
	partition->supply = delivery->pending > 0 ? SUPPLY_READY : SUPPLY_NONE;
	if (delivery->deliveries == 1) {
		partition->head = HEAD_NEW;
	} else if (!partition->keyed) {
		/* Redeliveries come first, and more of them may follow. */
		partition->head = HEAD_REPEATED;
		partition->supply = SUPPLY_POSSIBLE;
	}
}

void
partition_on_unused_delivery(struct partition *partition)
{
	expect_fewer_messages(partition, 1);
	partition->supply = SUPPLY_POSSIBLE;
}

void
partition_on_batch_end(struct partition *partition, enum partition_end end,
    uint64_t requested, uint64_t missing)
{
	bool got_none = MIN(missing, partition->expected) == requested;

	if (partition->request != REQUEST_BATCH)
		return;
	expect_fewer_messages(partition, missing);
	if (end == END_EMPTY) {
		partition->supply = SUPPLY_NONE;
		partition->pending = 0;
	} else if (end == END_BROKEN || requested == 1) {
		partition->supply = SUPPLY_SILENT;
	} else if (got_none) {
		partition->supply = SUPPLY_LARGE;
	}
}

void
partition_on_wait_end(struct partition *partition, enum partition_end end,
    struct mono now)
{
	if (!has_waiting_request(partition))
		return;
	if (end == END_EMPTY) {
		set_request_state(partition, REQUEST_NONE);
		return;
	}
	/* Treat the refused request as waiting, to delay the next one. */
	set_request_state(partition, REQUEST_WAITING);
	partition->lost_at.ns = now.ns + CROWDED_NS;
	partition->requested_at = partition->lost_at;
	partition->earliest_send = now;
}

bool
partition_check_timeouts(struct partition *partition, struct mono now)
{
	if (partition->request == REQUEST_WAITING &&
	    now.ns >= partition->lost_at.ns)
		set_request_state(partition, REQUEST_LOST);
	if (partition->expected == 0 || now.ns < partition->due_at.ns)
		return false;
	if (partition->request == REQUEST_BATCH) {
		set_request_state(partition, REQUEST_LOST);
		partition->supply = SUPPLY_SILENT;
	} else {
		set_request_state(partition, REQUEST_WAITING);
		partition->supply = SUPPLY_NONE;
	}
	return true;
}

void
partition_on_settle(struct partition *partition, uint64_t seq,
    enum partition_outcome outcome)
{
	partition->held_cnt--;
	if (outcome != OUTCOME_DONE) {
		partition->supply = SUPPLY_POSSIBLE;
		if (partition->keyed && outcome != OUTCOME_FAILED)
			partition->supply = SUPPLY_READY;
		if (outcome != OUTCOME_BACK)
			partition->head = HEAD_FAILED;
		return;
	}
	partition->last_finished = seq;
	if (partition->keyed) {
		partition->supply = partition->pending > 0 ? SUPPLY_READY :
		    SUPPLY_NONE;
		partition->head = HEAD_NEW;
	}
}

void
partition_on_reconnect(struct partition *partition)
{
	set_request_state(partition, REQUEST_NONE);
	partition->stuck_cnt = 0;
}

unsigned int
partition_increment_stuck(struct partition *partition)
{
	return ++partition->stuck_cnt;
}

bool
partition_may_request(const struct partition *partition)
{
	return (partition->request == REQUEST_NONE ||
	    partition->request == REQUEST_LOST) &&
	    !(partition->keyed && partition->held_cnt > 0);
}

uint64_t
partition_count_available(const struct partition *partition)
{
	/* Batches may overlap while the server is known to have enough. */
	if (partition->request == REQUEST_BATCH &&
	    partition->supply != SUPPLY_LARGE)
		return partition->pending - MIN(partition->pending,
		    partition->expected);
	if (!partition_may_request(partition))
		return 0;
	switch (partition->supply) {
	case SUPPLY_POSSIBLE:
		return partition->keyed ? 1 : UINT64_MAX;
	case SUPPLY_READY:
		return partition->keyed ? 1 : partition->pending;
	case SUPPLY_LARGE:
		return 1;
	default:
		return 0;
	}
}
