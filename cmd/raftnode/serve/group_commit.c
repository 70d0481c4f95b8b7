/*
 * group_commit: batch the leader's requests into rounds.  The writes of a round
 * form one log entry.  One round is in flight at a time, and requests that
 * arrive meanwhile form the next.
 *
 * Reads are answered when their round's entry commits.  A round without writes
 * only asks the voters to confirm the leader.  Either proves that this node
 * still led after the reads arrived, so they are linearizable.  While a
 * confirmation is overdue, reads get an empty entry.
 *
 * Requests that only refresh a lock waiter need no entry either.  Waiters are
 * checked when a round is submitted, because the previous entry may change
 * them.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "serve.h"
#include "lib/base/array.h"
#include "lib/base/random.h"

static _Noreturn void
die_out_of_memory(void)
{
	node_die(EX_OSERR, "out of memory");
}

static void
add_read(struct round *round, const struct request *request)
{
	unsigned char word[8];
	size_t i;

	if (array_room(&round->reads, round->reads_cnt, &round->reads_cap,
	    sizeof(*round->reads)) == -1)
		die_out_of_memory();
	round->reads[round->reads_cnt++] = (struct waiting_read){ request->slot,
	    round->writes_cnt, round->args.len, request->argc };
	for (i = 0; i < request->argc; i++) {
		le_put64(word, request->argv[i].len);
		if (buf_put(&round->args, word, sizeof(word)) == -1 ||
		    buf_put(&round->args, request->argv[i].data,
		    request->argv[i].len) == -1)
			die_out_of_memory();
	}
}

static void
add_write(struct node *node, const struct request *request)
{
	struct round *round = node->next;
	struct slot *slot = request->slot;

	if (array_room(&round->writes, round->writes_cnt, &round->writes_cap,
	    sizeof(struct slot *)) == -1 ||
	    fsm_batch_add(&round->batch, request->client, request->client_len,
	    request->seq, request->argv, request->argc) == -1)
		die_out_of_memory();
	if (slot != NULL)
		slot->is_lock_waiter = fsm_touch_lock_waiter(node->fsm,
		    request->argv, request->argc, mono_now().ns / 1000000);
	round->writes[round->writes_cnt++] = slot;
}

/* Only the leader may call this. */
void
round_add_request(struct node *node, const struct request *request, bool write)
{
	if (write)
		add_write(node, request);
	else
		add_read(node->next, request);
	node->entry_full =
	    fsm_batch_size(&node->next->batch) >= NODE_ENTRY_BYTES ||
	    node->next->writes_cnt + node->next->reads_cnt >= NODE_ENTRY_CNT;
}

void
round_add_internal_write(struct node *node, const struct resp_arg *argv,
    size_t argc)
{
	struct request request = { .argv = argv, .argc = argc,
	    .client = (const unsigned char *)"" };

	round_add_request(node, &request, true);
}

/* --- the end of a round -------------------------------------------------- */

static void
reset_round(struct round *round)
{
	round->writes_cnt = round->reads_cnt = round->read_next =
	    round->answered = 0;
	round->args.len = 0;
	round->origin = 0;
	if (round->args.cap > NODE_ENTRY_BYTES)
		buf_release(&round->args);
	buf_release(&round->batch.b);
	round->batch.count = 0;
	round->batch.level = 0;
}

/* Answer the reads that arrived before the round's next unapplied write. */
static void
answer_reads(struct node *node, struct round *round)
{
	static struct resp_arg argv[RESP_ARGS_MAX];
	struct buf out = { 0 };
	size_t i, j, at;

	for (; round->read_next < round->reads_cnt; round->read_next++) {
		i = round->read_next;
		if (round->reads[i].after > round->answered)
			break;
		at = round->reads[i].at;
		for (j = 0; j < round->reads[i].argc; j++) {
			argv[j].len = le_get64(round->args.data + at);
			argv[j].data = round->args.data + at + 8;
			at += 8 + argv[j].len;
		}
		out.len = 0;
		node->read(node, argv, round->reads[i].argc, &out);
		slot_reply(round->reads[i].slot, out.data, out.len);
	}
	buf_release(&out);
}

static void
fail_round(struct round *round, const char *writes, const char *reads)
{
	size_t i;

	for (i = round->answered; i < round->writes_cnt; i++)
		slot_reply_error(round->writes[i], writes);
	for (i = round->read_next; i < round->reads_cnt; i++)
		slot_reply_error(round->reads[i].slot, reads);
	reset_round(round);
}

static void
fail_unsubmitted_round(struct round *round)
{
	fail_round(round, "CLUSTERDOWN leadership was lost",
	    "CLUSTERDOWN leadership was lost");
}

/*
 * Lock waiters need no disk space, so like readers they get a retryable error.
 */
static void
fail_round_disks_full(struct round *round)
{
	static const char again[] =
	    "CLUSTERDOWN the disks of a majority are full";

	for (size_t i = 0; i < round->writes_cnt; i++) {
		if (round->writes[i] == NULL ||
		    !round->writes[i]->is_lock_waiter)
			continue;
		slot_reply_error(round->writes[i], again);
		round->writes[i] = NULL;
	}
	fail_round(round, "NOSPACE the disks of a majority are full", again);
}

/*
 * Finish a round without an entry.  Its writes are from lock waiters, whose
 * reply is 0.
 */
static void
on_leadership_confirmed(void *arg)
{
	struct node *node = arg;
	struct round *round = node->in_flight;

	if (round == NULL || round->origin != 0)
		return;
	node->in_flight = NULL;
	while (round->answered < round->writes_cnt)
		slot_reply(round->writes[round->answered++], ":0\r\n", 4);
	answer_reads(node, round);
	reset_round(round);
}

static void
on_entry_lost(void *arg)
{
	struct node *node = arg;
	struct round *round = node->in_flight;

	if (round == NULL)		/* The entry was committed after all. */
		return;
	node->in_flight = NULL;
	fail_round(round, "UNKNOWN leadership was lost; perhaps done",
	    "CLUSTERDOWN leadership was lost");
}

struct replies {
	struct node *node;
	struct round *round;
};

static void
on_write_reply(void *arg, const void *reply, size_t len)
{
	struct replies *to = arg;
	struct round *round = to->round;

	if (round == NULL || round->answered >= round->writes_cnt)
		return;
	slot_reply(round->writes[round->answered++], reply, len);
	answer_reads(to->node, round);
}

/* Apply a committed entry.  If it is this node's round, answer the clients. */
static void
apply_entry(void *arg, const void *entry, size_t len)
{
	struct node *node = arg;
	struct replies to = { node, NULL };
	uint64_t origin = fsm_get_entry_id(entry, len);

	if (node->in_flight != NULL && node->in_flight->origin != 0 &&
	    node->in_flight->origin == origin) {
		to.round = node->in_flight;
		/* The reads must not see keys that have expired. */
		fsm_expire(node->fsm, to.round->clock);
		answer_reads(node, to.round);
	}
	if (fsm_apply(node->fsm, entry, len, on_write_reply, &to) == -1)
		node_die(EX_SOFTWARE, "a committed entry is not readable");
	node_set_clock_from_log(node);
	node->applied_something = true;
	if (to.round != NULL) {
		node->in_flight = NULL;
		reset_round(to.round);
	}
}

/* --- submitting a round -------------------------------------------------- */

/*
 * A round of reads comes here too if its confirmation is overdue, because it
 * blocks all later requests.
 */
static void
submit_round_as_entry(void *arg)
{
	struct node *node = arg;
	struct round *round = node->in_flight;
	struct fsm_info info;

	round->origin = ++node->origin == 0 ? ++node->origin : node->origin;
	fsm_get_info(node->fsm, &info);
	if (round->batch.level < info.level)
		round->batch.level = info.level;
	round->clock = node_read_clock(node);
	if (fsm_batch_end(&round->batch, round->clock, round->origin) == -1)
		die_out_of_memory();
	if (consensus_submit(node->consensus, &round->batch.b) == 0)
		return;
	node->in_flight = NULL;
	if (errno == ENOSPC)
		fail_round_disks_full(round);
	else
		fail_unsubmitted_round(round);
}

/*
 * Waiter removals have their own budget, because clients may fill every entry.
 */
struct removals {
	struct node *node;
	size_t size_max, cnt;
};

static bool
propose_waiter_removal(void *arg, const struct resp_arg *argv, size_t argc)
{
	struct removals *removals = arg;
	struct node *node = removals->node;

	round_add_internal_write(node, argv, argc);
	node->needs_entry = true;
	return fsm_batch_size(&node->next->batch) < removals->size_max &&
	    ++removals->cnt < NODE_ENTRY_CNT;
}

/*
 * Skip the check after a stall, when the waiters' requests may still be unread.
 * If the budget runs out, the next round continues.
 */
static void
remove_silent_lock_waiters(struct node *node, int64_t now_ms)
{
	struct removals removals = { node,
	    fsm_batch_size(&node->next->batch) + NODE_ENTRY_BYTES, 0 };

	if (node_was_stalled(node) ||
	    fsm_find_silent_waiters(node->fsm, now_ms, node->listening_since_ms,
	    node->read_until_ms, propose_waiter_removal, &removals))
		node->read_until_ms = 0;
}

void
round_submit(struct node *node)
{
	struct round *round = node->next;
	int64_t now_ms = mono_now().ns / 1000000;
	bool needs_no_entry;

	if (node->in_flight != NULL || !consensus_is_serving(node->consensus))
		return;
	needs_no_entry = fsm_batch_touch_lock_waiters(node->fsm, &round->batch,
	    now_ms);
	if (node->read_until_ms != 0)
		remove_silent_lock_waiters(node, now_ms);
	if (round->writes_cnt == 0 && round->reads_cnt == 0 &&
	    !node->needs_entry)
		return;
	node->in_flight = round;
	node->next = round == &node->rounds[0] ? &node->rounds[1] :
	    &node->rounds[0];
	node->entry_full = false;
	if (!needs_no_entry || node->needs_entry ||
	    consensus_is_confirming(node->consensus)) {
		node->needs_entry = false;
		submit_round_as_entry(node);
	} else {
		consensus_confirm_leadership(node->consensus);
	}
}

static void
on_deposed(void *arg)
{
	struct node *node = arg;
	struct round *round = node->in_flight;

	(void)uv_timer_stop(&node->expiry_timer);
	node->expiry_at = INT64_MAX;
	if (round != NULL && round->origin == 0) {
		node->in_flight = NULL;
		fail_unsubmitted_round(round);
	}
	fail_unsubmitted_round(node->next);
	node->entry_full = false;
	node->needs_entry = false;
}

/* --- expiry -------------------------------------------------------------- */

static void
on_expiry_timer(uv_timer_t *t)
{
	struct node *node = t->data;

	node->expiry_at = INT64_MAX;
	if (consensus_is_serving(node->consensus))
		node->needs_entry = true;
}

/*
 * Set the timer for the next expiry.  Check the cluster clock too, because it
 * keeps running while the machine is suspended, and timers do not.
 */
void
round_set_ttl_timer(struct node *node)
{
	int64_t at = consensus_is_serving(node->consensus) ?
	    fsm_get_next_expiry(node->fsm) : INT64_MAX,
	    left;

	if (node->needs_entry || node->in_flight != NULL)
		return;
	node->needs_entry = at <= node_read_clock(node);
	if (node->needs_entry || at == node->expiry_at)
		return;
	node->expiry_at = at;
	if (at == INT64_MAX) {
		(void)uv_timer_stop(&node->expiry_timer);
		return;
	}
	left = at - node_read_clock(node);
	(void)uv_timer_start(&node->expiry_timer, on_expiry_timer,
	    left < 0 ? 0 : (uint64_t)left + 1, 0);
}

/* --- callbacks for consensus --------------------------------------------- */

bool
round_has_requests(const struct node *node)
{
	return node->in_flight != NULL || node->next->writes_cnt +
	    node->next->reads_cnt + node->script_runs_cnt > 0;
}

static bool
has_pending_requests(void *arg)
{
	return round_has_requests(arg);
}

void
round_init(struct node *node, struct consensus_user *user)
{
	node->next = &node->rounds[0];
	node->origin = random64();
	node->expiry_at = INT64_MAX;
	(void)uv_timer_init(node->loop, &node->expiry_timer);
	node->expiry_timer.data = node;
	user->apply = apply_entry;
	user->deposed = on_deposed;
	user->lost = on_entry_lost;
	user->confirmed = on_leadership_confirmed;
	user->overdue = submit_round_as_entry;
	user->busy = has_pending_requests;
}
