/* nats_partition_test: a partition's states after each series of events. */

#include "lib/queue/nats/consume/partition_state.h"

#include "tap.h"
#include "lib/base/num.h"

#define DUE_S		5		/* an expected message is overdue */
#define LOST_S		60		/* a waiting request is lost */
#define ANY		UINT64_MAX

enum event {
	NO_EVENT,
	SEE_EMPTY, SEE_TEN, SEE_BUSY, SEE_PAUSED, SEE_OUR_REQUEST,
	ASK_NEXT, ASK_EXPECTING, ASK_FOUR,
	DELIVER, DELIVER_LAST, DELIVER_AGAIN, BOUNCE,
	BATCH_EMPTY, BATCH_ONE_COMING, BATCH_LIMIT, BATCH_BROKEN,
	WAIT_EXPIRED, WAIT_CROWDED,
	PASS_DUE, PASS_LOST, RECONNECT,
	ACK, PUT_BACK, FAIL,
};

struct row {
	const char *title;
	enum event events[8];
	enum partition_supply supply;
	enum partition_request request;
	uint64_t offers;
};

static const struct row with_keys[] = {
	{ "an empty partition is not asked",
	    { SEE_EMPTY }, SUPPLY_NONE, REQUEST_NONE, 0 },
	{ "a backlog offers one message",
	    { SEE_TEN }, SUPPLY_READY, REQUEST_NONE, 1 },
	{ "a message in flight may have come back",
	    { SEE_BUSY }, SUPPLY_POSSIBLE, REQUEST_NONE, 1 },
	{ "a paused partition is not asked",
	    { SEE_PAUSED }, SUPPLY_PAUSED, REQUEST_NONE, 0 },
	{ "it is asked only once",
	    { SEE_TEN, ASK_EXPECTING }, SUPPLY_READY, REQUEST_EXPECTED, 0 },
	{ "it is not asked while we hold its message",
	    { SEE_TEN, ASK_EXPECTING, DELIVER },
	    SUPPLY_READY, REQUEST_NONE, 0 },
	{ "an acknowledgement frees the next message",
	    { ASK_NEXT, DELIVER, ACK }, SUPPLY_READY, REQUEST_NONE, 1 },
	{ "nothing follows the last message",
	    { ASK_NEXT, DELIVER_LAST, ACK }, SUPPLY_NONE, REQUEST_NONE, 0 },
	{ "a look from before the acknowledgement does not undo it",
	    { ASK_NEXT, DELIVER, ACK, SEE_BUSY },
	    SUPPLY_READY, REQUEST_NONE, 1 },
	{ "a message that was put back is asked for",
	    { ASK_NEXT, DELIVER_LAST, PUT_BACK },
	    SUPPLY_READY, REQUEST_NONE, 1 },
	{ "a retry may be due",
	    { ASK_NEXT, DELIVER_LAST, FAIL },
	    SUPPLY_POSSIBLE, REQUEST_NONE, 1 },
	{ "a bounced message is asked for",
	    { ASK_NEXT, BOUNCE }, SUPPLY_POSSIBLE, REQUEST_NONE, 1 },
	{ "an overdue request goes on waiting",
	    { SEE_BUSY, ASK_EXPECTING, PASS_DUE },
	    SUPPLY_NONE, REQUEST_WAITING, 0 },
	{ "a request without an end is lost",
	    { ASK_NEXT, PASS_LOST }, SUPPLY_NONE, REQUEST_LOST, 0 },
	{ "a request that the server does not know is lost",
	    { ASK_NEXT, SEE_TEN }, SUPPLY_READY, REQUEST_LOST, 1 },
	{ "a request that the server knows is not repeated",
	    { ASK_NEXT, SEE_OUR_REQUEST },
	    SUPPLY_POSSIBLE, REQUEST_WAITING, 0 },
	{ "a request expires",
	    { ASK_NEXT, WAIT_EXPIRED }, SUPPLY_NONE, REQUEST_NONE, 0 },
	{ "a refused request is not repeated at once",
	    { ASK_NEXT, WAIT_CROWDED, SEE_TEN },
	    SUPPLY_READY, REQUEST_WAITING, 0 },
	{ "a refused request is repeated later",
	    { SEE_TEN, ASK_NEXT, WAIT_CROWDED, PASS_DUE },
	    SUPPLY_READY, REQUEST_LOST, 1 },
	{ "a new connection has no requests",
	    { SEE_TEN, ASK_EXPECTING, RECONNECT },
	    SUPPLY_READY, REQUEST_NONE, 1 },
	{ .title = NULL }
};

static const struct row without_keys[] = {
	{ "a backlog offers all its messages",
	    { SEE_TEN }, SUPPLY_READY, REQUEST_NONE, 10 },
	{ "batches overlap as far as the backlog goes",
	    { SEE_TEN, ASK_FOUR, ASK_FOUR }, SUPPLY_READY, REQUEST_BATCH, 2 },
	{ "a batch ends with its last message",
	    { ASK_FOUR, DELIVER, DELIVER, DELIVER, DELIVER },
	    SUPPLY_READY, REQUEST_NONE, 9 },
	{ "any number may follow a redelivery",
	    { ASK_NEXT, DELIVER_AGAIN }, SUPPLY_POSSIBLE, REQUEST_NONE, ANY },
	{ "others have taken the backlog",
	    { SEE_TEN, ASK_FOUR, BATCH_EMPTY }, SUPPLY_NONE, REQUEST_NONE, 0 },
	{ "the end of a batch may overtake a message",
	    { ASK_FOUR, BATCH_ONE_COMING }, SUPPLY_NONE, REQUEST_BATCH, 0 },
	{ "a large message is asked for alone",
	    { SEE_TEN, ASK_FOUR, BATCH_LIMIT }, SUPPLY_LARGE, REQUEST_NONE, 1 },
	{ "a batch that is full of bytes is followed by another",
	    { ASK_FOUR, DELIVER, BATCH_LIMIT }, SUPPLY_READY, REQUEST_NONE, 9 },
	{ "a missing consumer is not empty",
	    { ASK_FOUR, BATCH_BROKEN }, SUPPLY_SILENT, REQUEST_NONE, 0 },
	{ "a consumer that does not answer is not empty",
	    { ASK_FOUR, PASS_DUE }, SUPPLY_SILENT, REQUEST_LOST, 0 },
	{ "a late end does not end a later request",
	    { ASK_FOUR, PASS_DUE, ASK_NEXT, BATCH_EMPTY },
	    SUPPLY_SILENT, REQUEST_WAITING, 0 },
	{ .title = NULL }
};

static const struct jet_backlog looks[] = {
	[SEE_TEN] = { .pending = 10 },
	[SEE_BUSY] = { .pending = 9, .in_flight = 1, .last_delivered = 1 },
	[SEE_PAUSED] = { .pending = 10, .paused = true },
	[SEE_OUR_REQUEST] = { .in_flight = 1, .last_delivered = 1,
	    .waiting = 1 },
};

static const struct jet_delivery deliveries[] = {
	[DELIVER] = { .deliveries = 1, .seq = 1, .pending = 9 },
	[DELIVER_LAST] = { .deliveries = 1, .seq = 1 },
	[DELIVER_AGAIN] = { .deliveries = 2, .seq = 1 },
};

static struct mono now;

static struct mono
add_seconds(int seconds)
{
	return (struct mono){ now.ns + seconds * NUM_NS_PER_S };
}

static void
apply_event(struct partition *p, enum event event)
{
	now.ns++;
	switch (event) {
	case ASK_NEXT: case ASK_EXPECTING:
		partition_on_waiting_request(p, now, add_seconds(LOST_S));
		if (event == ASK_EXPECTING)
			partition_expect_message(p, add_seconds(DUE_S));
		break;
	case ASK_FOUR:
		partition_on_batch_request(p, 4, now, add_seconds(DUE_S));
		break;
	case DELIVER: case DELIVER_LAST: case DELIVER_AGAIN:
		partition_on_delivery(p, &deliveries[event], 100);
		break;
	case BOUNCE:
		partition_on_unused_delivery(p);
		break;
	case BATCH_EMPTY: case BATCH_ONE_COMING:
		partition_on_batch_end(p, END_EMPTY, 4,
		    event == BATCH_EMPTY ? 4 : 3);
		break;
	case BATCH_LIMIT: case BATCH_BROKEN:
		partition_on_batch_end(p,
		    event == BATCH_LIMIT ? END_LIMIT : END_BROKEN, 4, 4);
		break;
	case WAIT_EXPIRED: case WAIT_CROWDED:
		partition_on_wait_end(p,
		    event == WAIT_EXPIRED ? END_EMPTY : END_LIMIT, now);
		break;
	case PASS_DUE: case PASS_LOST:
		now = add_seconds(event == PASS_DUE ? DUE_S : LOST_S);
		(void)partition_check_timeouts(p, now);
		break;
	case RECONNECT:
		partition_on_reconnect(p);
		break;
	case ACK:
		partition_on_settle(p, 1, OUTCOME_DONE);
		break;
	case PUT_BACK: case FAIL:
		partition_on_settle(p, 1,
		    event == FAIL ? OUTCOME_FAILED : OUTCOME_BACK);
		break;
	default:
		partition_on_backlog_report(p, &looks[event], now);
	}
}

static void
test_rows(const struct row *row, bool keyed)
{
	for (; row->title != NULL; row++) {
		struct partition p = { .keyed = keyed };

		for (const enum event *e = row->events; *e != NO_EVENT; e++)
			apply_event(&p, *e);
		ok(p.supply == row->supply && p.request == row->request &&
		    partition_count_available(&p) == row->offers, "%s",
		    row->title);
	}
}

static void
test_start_of_hold(void)
{
	struct partition p = { .keyed = true };
	struct mono first;

	apply_event(&p, ASK_NEXT);
	first = now;
	apply_event(&p, PASS_LOST);
	apply_event(&p, ASK_NEXT);
	is_int(p.earliest_send.ns, first.ns,
	    "a hold counts from a lost request");
	apply_event(&p, WAIT_EXPIRED);
	apply_event(&p, ASK_NEXT);
	is_int(p.earliest_send.ns, now.ns,
	    "it does not count from an ended one");
}

static void
test_strikes(void)
{
	struct partition p = { .keyed = true };

	(void)partition_increment_stuck(&p);
	apply_event(&p, SEE_TEN);
	is_uint(partition_increment_stuck(&p), 2,
	    "strikes add up while nothing moves");
	apply_event(&p, SEE_BUSY);
	is_uint(partition_increment_stuck(&p), 1,
	    "a delivery to another clears them");
}

int
main(void)
{
	test_rows(with_keys, true);
	test_rows(without_keys, false);
	test_start_of_hold();
	test_strikes();
	return tap_end();
}
