/* inspect: find the depth and browse the messages, without changing them. */

#include <errno.h>
#include <string.h>
#include <time.h>

#include "verbs.h"
#include "lib/queue/dir/disk/holder_liveness.h"
#include "lib/queue/dir/index/dedup_ids.h"
#include "lib/queue/dir/journal/expire_claims.h"

struct depth_query {
	uint32_t group;
	uint64_t depth;
};

static int
count_group_depth(struct txn *tx, void *arg)
{
	struct depth_query *query = arg;
	const struct group *group = group_find(tx, query->group);
	uint64_t seq = wal_visible(&tx->disk->log).seq;

	if (group == NULL)
		return -1;
	query->depth = seq > group->finished ? seq - group->finished : 0;
	return 0;
}

/*
 * The totals in the control page lag behind the journal for microseconds during
 * a change, or for ever if the changing process was killed.  Wait briefly, and
 * then apply its records ourselves.
 */
static int
wait_for_current_totals(struct queue *q)
{
	static const struct timespec step = { 0, 50000 };
	int tries = 20;

	while (word_get(&q->disk.page.ctl->applied) <
	    wal_tail(&q->disk.journal)) {
		if (tries-- == 0)
			return q->disk.page.readonly ? 0 :
			    engine_catch_up(q->engine);
		(void)nanosleep(&step, NULL);
	}
	return 0;
}

int
dir_depth(struct queue *q, uint32_t group, uint64_t *depth)
{
	struct depth_query query = { .group = group };
	uint64_t finished, seq;

	if (group == q->taker.idle.group &&
	    idle_is_queue_unchanged(&q->taker.idle, &q->disk)) {
		*depth = q->taker.idle.depth;
		return 0;
	}
	if (group != 0) {
		if (txn_run_keep_deferred(q->engine, count_group_depth,
		    &query) == -1)
			return -1;
		*depth = query.depth;
		return 0;
	}
	if (engine_reopen_if_stale(q->engine) == -1 ||
	    wait_for_current_totals(q) == -1)
		return -1;
	finished = word_get(&q->disk.page.ctl->now.finished);
	seq = wal_visible(&q->disk.log).seq;
	*depth = seq > finished ? seq - finished : 0;
	return 0;
}

/* --- groups -------------------------------------------------------------- */

struct group_query {
	const char *name;
	uint32_t no;
};

static int
look_up_group(struct txn *tx, void *arg)
{
	struct group_query *query = arg;
	const struct group *group = group_find_by_name(tx, query->name);

	if (group == NULL) {
		errno = ESRCH;
		return -1;
	}
	query->no = group->no;
	return 0;
}

int
dir_find_group(struct queue *q, const char *name, uint32_t *group)
{
	struct group_query query = { .name = name };

	if (txn_run_keep_deferred(q->engine, look_up_group, &query) == -1)
		return -1;
	*group = query.no;
	return 0;
}

/* --- browsing ------------------------------------------------------------ */

struct state_query {
	uint32_t group;
	uint64_t seq;
	/*
	 * The due time of the push, unless a retry or a kick has replaced it.
	 */
	int64_t due_ns;
	uint32_t tries;
	enum queue_state state;
	/* Unless message is NULL, check whether a later message has its id. */
	const struct queue_message *message;
	bool id_passed_on;
	/* The messages [seq, same_end) have the same state; 0 if unknown. */
	uint64_t same_end;
};

/* Set same_end to the next message that has been claimed, finished or tried. */
static int
find_end_of_never_taken(struct txn *tx, const struct group *group,
    struct state_query *query)
{
	struct claim_row claim;
	struct range range;
	struct ikey key;
	int got;

	query->same_end = UINT64_MAX;
	if ((got = claim_find_next(tx, group->no, query->seq, &claim)) == -1)
		return -1;
	if (got == 1)
		query->same_end = claim.start;
	if ((got = done_find_next(tx, group->no, query->seq, &range)) == -1)
		return -1;
	if (got == 1 && range.start < query->same_end)
		query->same_end = range.start;
	row_make_key(&key, T_NOTE, group->no, query->seq);
	if (group->notes > 0 &&
	    (got = index_seek(tx->index, &key, GROUP_PREFIX, NULL)) == -1)
		return -1;
	if (group->notes > 0 && got == 1 &&
	    ikey_get64(&key, GROUP_PREFIX) < query->same_end)
		query->same_end = ikey_get64(&key, GROUP_PREFIX);
	return 0;
}

static enum queue_state
classify_ready_or_delayed(const struct disk *disk, int64_t due_ns)
{
	struct now now = due_read_clocks(disk);

	return due_passed(&now, (uint64_t)due_ns) ? QUEUE_READY : QUEUE_DELAYED;
}

static int
read_message_state(struct txn *tx, void *arg)
{
	struct state_query *query = arg;
	const struct group *group = group_find(tx, query->group);
	uint64_t seq = query->seq, tries, due;
	struct claim_row claim;
	struct dead_row dead;
	struct range range;
	int got;

	if (group == NULL)
		return -1;
	query->tries = 0;
	query->same_end = 0;
	if (query->message != NULL && query->message->id != NULL) {
		got = ids_is_reused_after(tx, query->message->id,
		    query->message->id_len, query->seq);
		if (got == -1)
			return -1;
		query->id_passed_on = got == 1;
	}
	if ((got = claim_find_covering(tx, query->group, query->seq,
	    &claim)) == -1)
		return -1;
	if (got == 1 && (claim.flags & CLAIM_ACKED) == 0) {
		query->tries = (uint32_t)claim.tries;
		query->state = QUEUE_IN_FLIGHT;
		return 0;
	}
	got = group->dead == 0 ? 0 :
	    dead_find_next(tx, query->group, &seq, &dead, NULL);
	if (got == -1)
		return -1;
	if (got == 1 && seq == query->seq) {
		query->tries = (uint32_t)dead.tries;
		query->state = QUEUE_DEAD;
		return 0;
	}
	if ((got = done_find(tx, query->group, query->seq, &range)) == -1)
		return -1;
	if (got == 1) {
		query->state = QUEUE_FINISHED;
		query->same_end = group->dead > 0 && seq > query->seq &&
		    seq < range.end ? seq : range.end;
		return 0;
	}
	if ((got = retry_note_get(tx, group, query->seq, &tries, &due)) == -1 ||
	    (got == 0 && find_end_of_never_taken(tx, group, query) == -1))
		return -1;
	query->tries = (uint32_t)tries;
	if (got == 1)
		query->due_ns = (int64_t)due;
	query->state = classify_ready_or_delayed(tx->disk, query->due_ns);
	return 0;
}

/* Find a message's state, from the cached range if the journal is unchanged. */
static int
look_up_state(struct queue *q, struct state_query *query)
{
	struct cached_range *cached = &q->browser.cached;
	uint64_t tail = wal_tail(&q->disk.journal);

	if (query->message->id == NULL && cached->group == query->group &&
	    cached->journal_end == tail && query->seq >= cached->start &&
	    query->seq < cached->end) {
		query->state = cached->finished ? QUEUE_FINISHED :
		    classify_ready_or_delayed(&q->disk, query->due_ns);
		return 0;
	}
	if (txn_run(q->engine, read_message_state, query) == -1)
		return -1;
	*cached = (struct cached_range){ .group = query->group,
	    .start = query->seq, .end = query->same_end,
	    .finished = query->state == QUEUE_FINISHED, .journal_end = tail };
	return 0;
}

int
dir_browse(struct queue *q, uint32_t group, uint64_t *pos,
    struct queue_message *message, enum queue_state *state)
{
	struct state_query query = { .group = group };
	struct wal_batch batch;
	struct msg_head head;
	uint64_t limit = wal_visible(&q->disk.log).pos;
	bool any_expired;
	int got;

	if (*pos == 0 &&
	    msg_find_log_end(&q->disk, &limit, &q->browser.end_seq) == -1)
		return -1;
	/* The messages of dead consumers must not be shown as in flight. */
	if (*pos == 0 && limit > 0 &&
	    txn_run(q->engine, expire_all_stale_claims, &any_expired) == -1)
		return -1;
	for (;;) {
		if (*pos >= limit)
			return 0;
		got = msg_read_item(&q->disk.data_rd, pos, limit, &batch, &head,
		    message);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			return 0;
		if (got == ITEM_BATCH)
			*pos += WAL_BATCH_SIZE;
		if (got == ITEM_MESSAGE)
			break;
	}
	if (q->browser.end_seq < head.seq)
		q->browser.end_seq = head.seq;
	query.seq = head.seq;
	query.due_ns = message->due_ns;
	query.message = message;
	if (look_up_state(q, &query) == -1)
		return -1;
	message->ready_ns = query.due_ns;
	if (query.due_ns != message->due_ns || query.state == QUEUE_IN_FLIGHT)
		message->due_ns = due_limit_to_now(&q->disk, message->due_ns);
	message->attempt = query.tries + 1;
	message->id_passed_on = query.id_passed_on;
	*state = query.state;
	*pos += head.size;
	return 1;
}

int
dir_find(struct queue *q, uint32_t group, uint64_t seq,
    struct queue_message *message, enum queue_state *state)
{
	uint64_t found, pos;
	bool any_expired;

	if (engine_reopen_if_stale(q->engine) == -1 ||
	    txn_run(q->engine, expire_all_stale_claims, &any_expired) == -1)
		return -1;
	if (msg_find_log_end(&q->disk, &pos, &q->browser.end_seq) == -1 ||
	    msg_find(&q->disk, seq, &found, &pos) == -1)
		return -1;
	return found != seq ? 0 : dir_browse(q, group, &pos, message, state);
}

struct unacked_query {
	uint32_t group;
	uint64_t *seq, end;
	enum queue_state *state;
};

static int
find_unacked_message(struct txn *tx, void *arg)
{
	struct unacked_query *query = arg;
	struct state_query next = { .group = query->group, .seq = *query->seq };
	uint64_t dead_seq;
	struct dead_row dead;
	struct range range;
	int got;

	while (next.seq < query->end) {
		if (read_message_state(tx, &next) == -1)
			return -1;
		if (next.state != QUEUE_FINISHED) {
			*query->seq = next.seq;
			*query->state = next.state;
			return 1;
		}
		/* Skip the finished range, but stop at a dead letter in it. */
		dead_seq = next.seq;
		if ((got = done_find(tx, query->group, next.seq, &range)) != 1)
			return got;
		next.seq = range.end;
		if ((got = dead_find_next(tx, query->group, &dead_seq, &dead,
		    NULL)) == -1)
			return -1;
		if (got == 1 && dead_seq < next.seq)
			next.seq = dead_seq;
	}
	return 0;
}

int
dir_next_unacked(struct queue *q, uint32_t group, uint64_t *seq, uint64_t end,
    enum queue_state *state)
{
	uint64_t stored = wal_visible(&q->disk.log).seq;
	struct unacked_query query = { group, seq, end < stored ? end : stored,
	    state };

	/* A message that was pushed after browsing began is not missing. */
	if (query.end > q->browser.end_seq)
		query.end = q->browser.end_seq;
	return *seq >= query.end ? 0 :
	    txn_run(q->engine, find_unacked_message, &query);
}

/* --- holds --------------------------------------------------------------- */

struct hold_query {
	uint32_t group;
	uint64_t seq;
	struct queue_hold *hold;
};

static int
describe_hold(struct txn *tx, void *arg)
{
	struct hold_query *query = arg;
	struct queue_hold *hold = query->hold;
	struct claim_row claim;
	int got = claim_find_covering(tx, query->group, query->seq, &claim);
	char name[24];

	if (got != 1)
		return got;
	if ((claim.flags & CLAIM_LEASE) == 0 &&
	    claim.holder != tx->disk->holder &&
	    (got = holder_alive(tx->disk, claim.holder, NULL)) != 1)
		return got;
	memset(hold, 0, sizeof(*hold));
	hold->claim = claim.no;
	hold->fenced = (claim.flags & CLAIM_FENCED) != 0;
	hold->lease_left_ns = -1;
	if (claim.flags & CLAIM_LEASE) {
		hold->lease_left_ns =
		    (int64_t)(claim.deadline_ns - (uint64_t)boot_now_ns());
		if (hold->lease_left_ns < 0)
			hold->lease_left_ns = 0;
	} else {
		holder_fifo_name(claim.holder, name);
		strlcpy(hold->holder, "holders/", sizeof(hold->holder));
		strlcat(hold->holder, name, sizeof(hold->holder));
	}
	return 1;
}

int
dir_get_hold_info(struct queue *q, uint32_t group, uint64_t seq,
    struct queue_hold *hold)
{
	struct hold_query query = { group, seq, hold };

	return txn_run(q->engine, describe_hold, &query);
}
