/* partition: see partition.h. */

#include "partition.h"

#include <sys/param.h>

#include "lib/base/num.h"

#define CROWDED_NS	NUM_NS_PER_S	/* the pause when too many wait there */

static bool
has_waiting_request(const struct partition *p)
{
	return p->request == REQUEST_EXPECTED || p->request == REQUEST_WAITING;
}

static void
set_request(struct partition *p, enum partition_request request)
{
	p->request = request;
	p->expected = 0;
}

/* A request that seems lost may still bring a message from long ago. */
static void
note_request(struct partition *p, struct mono now)
{
	if (p->request == REQUEST_NONE)
		p->unsent_at = now;
	p->asked_at = now;
}

static void
expect_fewer(struct partition *p, uint64_t cnt)
{
	if (p->expected > cnt)
		p->expected -= cnt;
	else
		set_request(p, REQUEST_NONE);
}

static enum partition_supply
judge_supply(const struct partition *p, const struct jet_part *seen)
{
	if (seen->paused)
		return SUPPLY_PAUSED;
	if (seen->pending + seen->out == 0)
		return SUPPLY_NONE;
	if (seen->out == 0)
		return SUPPLY_READY;
	/* The message in flight is ours, and we have acknowledged it since. */
	if (p->keyed && seen->last == p->finished && seen->pending > 0)
		return SUPPLY_READY;
	return SUPPLY_POSSIBLE;
}

void
partition_looked(struct partition *p, const struct jet_part *seen,
    struct mono asked_at)
{
	if (seen->last > p->last || seen->pending + seen->out == 0)
		p->strikes = 0;
	p->supply = judge_supply(p, seen);
	p->pending = seen->pending;
	p->last = seen->last;
	if (seen->out == 0) {
		p->head = HEAD_NEW;
		p->unsent_at.ns = MAX(p->unsent_at.ns, asked_at.ns);
	} else if (p->head == HEAD_NEW) {
		p->head = HEAD_REPEATED;
	}
	if (p->request == REQUEST_WAITING && seen->waiting == 0 &&
	    p->asked_at.ns < asked_at.ns)
		set_request(p, REQUEST_LOST);
}

void
partition_asked_batch(struct partition *p, uint64_t cnt, struct mono now,
    struct mono due_at)
{
	note_request(p, now);
	p->request = REQUEST_BATCH;
	p->expected += cnt;
	p->due_at = due_at;
}

void
partition_asked_next(struct partition *p, struct mono now, struct mono lost_at)
{
	note_request(p, now);
	set_request(p, REQUEST_WAITING);
	p->lost_at = lost_at;
}

void
partition_expect(struct partition *p, struct mono due_at)
{
	p->request = REQUEST_EXPECTED;
	p->expected = 1;
	p->due_at = due_at;
}

void
partition_delivered(struct partition *p, const struct jet_reply *r, size_t len)
{
	expect_fewer(p, 1);
	p->pending = r->pending;
	p->last = r->seq;
	p->mean_size = (7 * p->mean_size + len) / 8;
	p->strikes = 0;
	p->held++;
	p->supply = r->pending > 0 ? SUPPLY_READY : SUPPLY_NONE;
	if (r->delivered == 1) {
		p->head = HEAD_NEW;
	} else if (!p->keyed) {
		/* Redeliveries come first, and more of them may follow. */
		p->head = HEAD_REPEATED;
		p->supply = SUPPLY_POSSIBLE;
	}
}

void
partition_bounced(struct partition *p)
{
	expect_fewer(p, 1);
	p->supply = SUPPLY_POSSIBLE;
}

void
partition_batch_ended(struct partition *p, enum partition_end end,
    uint64_t asked, uint64_t missing)
{
	bool got_none = MIN(missing, p->expected) == asked;

	if (p->request != REQUEST_BATCH)
		return;
	expect_fewer(p, missing);
	if (end == END_EMPTY) {
		p->supply = SUPPLY_NONE;
		p->pending = 0;
	} else if (end == END_BROKEN || asked == 1) {
		p->supply = SUPPLY_SILENT;
	} else if (got_none) {
		p->supply = SUPPLY_LARGE;
	}
}

void
partition_wait_ended(struct partition *p, enum partition_end end,
    struct mono now)
{
	if (!has_waiting_request(p))
		return;
	if (end == END_EMPTY) {
		set_request(p, REQUEST_NONE);
		return;
	}
	/* Pretend that it still waits, so that the next one comes later. */
	set_request(p, REQUEST_WAITING);
	p->lost_at.ns = now.ns + CROWDED_NS;
	p->asked_at = p->lost_at;
	p->unsent_at = now;
}

bool
partition_timed(struct partition *p, struct mono now)
{
	if (p->request == REQUEST_WAITING && now.ns >= p->lost_at.ns)
		set_request(p, REQUEST_LOST);
	if (p->expected == 0 || now.ns < p->due_at.ns)
		return false;
	if (p->request == REQUEST_BATCH) {
		set_request(p, REQUEST_LOST);
		p->supply = SUPPLY_SILENT;
	} else {
		set_request(p, REQUEST_WAITING);
		p->supply = SUPPLY_NONE;
	}
	return true;
}

void
partition_settled(struct partition *p, uint64_t seq,
    enum partition_outcome outcome)
{
	p->held--;
	if (outcome != OUTCOME_DONE) {
		p->supply = SUPPLY_POSSIBLE;
		if (p->keyed && outcome != OUTCOME_FAILED)
			p->supply = SUPPLY_READY;
		if (outcome != OUTCOME_BACK)
			p->head = HEAD_FAILED;
		return;
	}
	p->finished = seq;
	if (p->keyed) {
		p->supply = p->pending > 0 ? SUPPLY_READY : SUPPLY_NONE;
		p->head = HEAD_NEW;
	}
}

void
partition_reconnected(struct partition *p)
{
	set_request(p, REQUEST_NONE);
	p->strikes = 0;
}

unsigned int
partition_stuck(struct partition *p)
{
	return ++p->strikes;
}

bool
partition_is_free(const struct partition *p)
{
	return (p->request == REQUEST_NONE || p->request == REQUEST_LOST) &&
	    !(p->keyed && p->held > 0);
}

uint64_t
partition_offers(const struct partition *p)
{
	/* Batches may overlap while the server is known to have enough. */
	if (p->request == REQUEST_BATCH && p->supply != SUPPLY_LARGE)
		return p->pending - MIN(p->pending, p->expected);
	if (!partition_is_free(p))
		return 0;
	switch (p->supply) {
	case SUPPLY_POSSIBLE:
		return p->keyed ? 1 : UINT64_MAX;
	case SUPPLY_READY:
		return p->keyed ? 1 : p->pending;
	case SUPPLY_LARGE:
		return 1;
	default:
		return 0;
	}
}
