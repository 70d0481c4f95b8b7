/*
 * group_commit: group commit.  Commands that have come go through the log as
 * one entry, one entry at a time; those that come meanwhile make up the next.
 * Reads wait for the entry that is submitted after they came, or for the
 * voters' confirmation when there is nothing to write: then this node was still
 * the leader after they came, and all that was acknowledged before is in the
 * state.  While a confirmation is overdue, reads get an entry without commands.
 *
 * Clients that only keep their places in line for a lock need no entry either.
 * Who is in line, and who has been silent for too long, is decided when a round
 * begins: before that, the entry on its way may change it.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "serve.h"
#include "lib/base/array.h"
#include "lib/base/random.h"

static _Noreturn void
fail(void)
{
	node_die(EX_OSERR, "out of memory");
}

static void
add_read(struct round *r, const struct request *q)
{
	unsigned char word[8];
	size_t i;

	if (array_room(&r->reads, r->reads_cnt, &r->reads_cap,
	    sizeof(*r->reads)) == -1)
		fail();
	r->reads[r->reads_cnt++] = (struct waiting_read){ q->slot,
	    r->writes_cnt, r->args.len, q->argc };
	for (i = 0; i < q->argc; i++) {
		le_put64(word, q->argv[i].len);
		if (buf_put(&r->args, word, sizeof(word)) == -1 ||
		    buf_put(&r->args, q->argv[i].data, q->argv[i].len) == -1)
			fail();
	}
}

static void
add_write(struct node *n, const struct request *q)
{
	struct round *r = n->next;
	struct slot *s = q->slot;

	if (array_room(&r->writes, r->writes_cnt, &r->writes_cap,
	    sizeof(struct slot *)) == -1 ||
	    fsm_batch_add(&r->batch, q->client, q->client_len, q->seq,
	    q->argv, q->argc) == -1)
		fail();
	if (s != NULL)
		s->in_line = fsm_refresh_waiter(n->fsm, q->argv, q->argc,
		    mono_now().ns / 1000000);
	r->writes[r->writes_cnt++] = s;
}

/* The caller knows that this node leads. */
void
round_add(struct node *n, const struct request *q, bool write)
{
	if (write)
		add_write(n, q);
	else
		add_read(n->next, q);
	n->entry_full = fsm_batch_size(&n->next->batch) >= NODE_ENTRY_BYTES ||
	    n->next->writes_cnt + n->next->reads_cnt >= NODE_ENTRY_CNT;
}

void
round_propose(struct node *n, const struct resp_arg *argv, size_t argc)
{
	struct request q = { .argv = argv, .argc = argc,
	    .client = (const unsigned char *)"" };

	round_add(n, &q, true);
}

/* --- the end of a round -------------------------------------------------- */

static void
empty(struct round *r)
{
	r->writes_cnt = r->reads_cnt = r->read_next = r->answered = 0;
	r->args.len = 0;
	r->origin = 0;
	if (r->args.cap > NODE_ENTRY_BYTES)
		buf_release(&r->args);
	buf_release(&r->batch.b);
	r->batch.count = 0;
	r->batch.level = 0;
}

/* Those that came before the next write of the round. */
static void
answer_reads(struct node *n, struct round *r)
{
	static struct resp_arg argv[RESP_ARGS_MAX];
	struct buf out = { 0 };
	size_t i, j, at;

	for (; r->read_next < r->reads_cnt; r->read_next++) {
		i = r->read_next;
		if (r->reads[i].after > r->answered)
			break;
		at = r->reads[i].at;
		for (j = 0; j < r->reads[i].argc; j++) {
			argv[j].len = le_get64(r->args.data + at);
			argv[j].data = r->args.data + at + 8;
			at += 8 + argv[j].len;
		}
		out.len = 0;
		n->read(n, argv, r->reads[i].argc, &out);
		slot_reply(r->reads[i].slot, out.data, out.len);
	}
	buf_release(&out);
}

static void
give_up(struct round *r, const char *writes, const char *reads)
{
	size_t i;

	for (i = r->answered; i < r->writes_cnt; i++)
		slot_error(r->writes[i], writes);
	for (i = r->read_next; i < r->reads_cnt; i++)
		slot_error(r->reads[i].slot, reads);
	empty(r);
}

static void
not_done(struct round *r)
{
	give_up(r, "CLUSTERDOWN leadership was lost",
	    "CLUSTERDOWN leadership was lost");
}

/* Clients in line need no room, so they may ask again, as readers do. */
static void
no_room(struct round *r)
{
	static const char again[] =
	    "CLUSTERDOWN the disks of a majority are full";

	for (size_t i = 0; i < r->writes_cnt; i++) {
		if (r->writes[i] == NULL || !r->writes[i]->in_line)
			continue;
		slot_error(r->writes[i], again);
		r->writes[i] = NULL;
	}
	give_up(r, "NOSPACE the disks of a majority are full", again);
}

/* A round without an entry; its turn in the loop goes on to submit the next. */
static void
confirmed(void *arg)
{
	struct node *n = arg;
	struct round *r = n->flying;

	if (r == NULL || r->origin != 0)
		return;
	n->flying = NULL;
	while (r->answered < r->writes_cnt)
		slot_reply(r->writes[r->answered++], ":0\r\n", 4);
	answer_reads(n, r);
	empty(r);
}

static void
lost(void *arg)
{
	struct node *n = arg;
	struct round *r = n->flying;

	if (r == NULL)		/* the next leader has committed it */
		return;
	n->flying = NULL;
	give_up(r, "UNKNOWN leadership was lost; perhaps done",
	    "CLUSTERDOWN leadership was lost");
}

struct replies {
	struct node *node;
	struct round *round;
};

static void
one_reply(void *arg, const void *reply, size_t len)
{
	struct replies *to = arg;
	struct round *r = to->round;

	if (r == NULL || r->answered >= r->writes_cnt)
		return;
	slot_reply(r->writes[r->answered++], reply, len);
	answer_reads(to->node, r);
}

/* An entry is committed, here or elsewhere made. */
static void
apply(void *arg, const void *entry, size_t len)
{
	struct node *n = arg;
	struct replies to = { n, NULL };
	uint64_t origin = fsm_entry_origin(entry, len);

	if (n->flying != NULL && n->flying->origin != 0 &&
	    n->flying->origin == origin) {
		to.round = n->flying;
		/* What was over when they came is not to be read any more. */
		fsm_expire(n->fsm, to.round->clock);
		answer_reads(n, to.round);
	}
	if (fsm_apply(n->fsm, entry, len, one_reply, &to) == -1)
		node_die(EX_SOFTWARE, "a committed entry is not readable");
	node_clock_set(n);
	n->applied_something = true;
	if (to.round != NULL) {
		n->flying = NULL;
		empty(to.round);
	}
}

/* --- the beginning of one ------------------------------------------------ */

/*
 * Also when a confirmation is overdue: all later requests wait behind its
 * reads.
 */
static void
through_log(void *arg)
{
	struct node *n = arg;
	struct round *r = n->flying;
	struct fsm_info info;

	r->origin = ++n->origin == 0 ? ++n->origin : n->origin;
	fsm_get_info(n->fsm, &info);
	if (r->batch.level < info.level)
		r->batch.level = info.level;
	r->clock = node_clock(n);
	if (fsm_batch_end(&r->batch, r->clock, r->origin) == -1)
		fail();
	if (consensus_submit(n->consensus, &r->batch.b) == 0)
		return;
	n->flying = NULL;
	if (errno == ENOSPC)
		no_room(r);
	else
		not_done(r);
}

/* Removals have room of their own in an entry: clients may fill every one. */
struct removals {
	struct node *node;
	size_t size_max, cnt;
};

static bool
propose_gone(void *arg, const struct resp_arg *argv, size_t argc)
{
	struct removals *r = arg;
	struct node *n = r->node;

	round_propose(n, argv, argc);
	n->tick_wanted = true;
	return fsm_batch_size(&n->next->batch) < r->size_max &&
	    ++r->cnt < NODE_ENTRY_CNT;
}

/*
 * After this node hung, their requests may still wait to be read.  When the
 * room is used up, the next round goes on.
 */
static void
remove_silent(struct node *n, int64_t now_ms)
{
	struct removals r = { n,
	    fsm_batch_size(&n->next->batch) + NODE_ENTRY_BYTES, 0 };

	if (node_hung(n) ||
	    fsm_find_silent_waiters(n->fsm, now_ms, n->hearing_ms,
	    n->read_until_ms, propose_gone, &r))
		n->read_until_ms = 0;
}

void
round_submit(struct node *n)
{
	struct round *r = n->next;
	int64_t now_ms = mono_now().ns / 1000000;
	bool waits;

	if (n->flying != NULL || !consensus_is_serving(n->consensus))
		return;
	waits = fsm_batch_refresh_waiters(n->fsm, &r->batch, now_ms);
	if (n->read_until_ms != 0)
		remove_silent(n, now_ms);
	if (r->writes_cnt == 0 && r->reads_cnt == 0 && !n->tick_wanted)
		return;
	n->flying = r;
	n->next = r == &n->rounds[0] ? &n->rounds[1] : &n->rounds[0];
	n->entry_full = false;
	if (!waits || n->tick_wanted || consensus_is_confirming(n->consensus)) {
		n->tick_wanted = false;
		through_log(n);
	} else {
		consensus_confirm_leadership(n->consensus);
	}
}

static void
deposed(void *arg)
{
	struct node *n = arg;
	struct round *r = n->flying;

	(void)uv_timer_stop(&n->due_timer);
	n->due_at = INT64_MAX;
	if (r != NULL && r->origin == 0) {
		n->flying = NULL;
		not_done(r);
	}
	not_done(n->next);
	n->entry_full = false;
	n->tick_wanted = false;
}

/* --- what expires -------------------------------------------------------- */

static void
on_due(uv_timer_t *t)
{
	struct node *n = t->data;

	n->due_at = INT64_MAX;
	if (consensus_is_serving(n->consensus))
		n->tick_wanted = true;
}

/*
 * Set the timer for the next thing that expires.  Timers stand still while the
 * machine sleeps, and the cluster clock does not.
 */
void
round_due(struct node *n)
{
	int64_t at = consensus_is_serving(n->consensus) ?
	    fsm_get_next_expiry(n->fsm) :
	    INT64_MAX,
	    left;

	if (n->tick_wanted || n->flying != NULL)
		return;
	n->tick_wanted = at <= node_clock(n);
	if (n->tick_wanted || at == n->due_at)
		return;
	n->due_at = at;
	if (at == INT64_MAX) {
		(void)uv_timer_stop(&n->due_timer);
		return;
	}
	left = at - node_clock(n);
	(void)uv_timer_start(&n->due_timer, on_due,
	    left < 0 ? 0 : (uint64_t)left + 1, 0);
}

/* --- for consensus ------------------------------------------------------- */

bool
round_busy(const struct node *n)
{
	return n->flying != NULL ||
	    n->next->writes_cnt + n->next->reads_cnt + n->jobs_cnt > 0;
}

static bool
busy(void *arg)
{
	return round_busy(arg);
}

void
round_init(struct node *n, struct consensus_user *user)
{
	n->next = &n->rounds[0];
	n->origin = random64();
	n->due_at = INT64_MAX;
	(void)uv_timer_init(n->loop, &n->due_timer);
	n->due_timer.data = n;
	user->apply = apply;
	user->deposed = deposed;
	user->lost = lost;
	user->confirmed = confirmed;
	user->overdue = through_log;
	user->busy = busy;
}
