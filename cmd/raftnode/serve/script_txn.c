/*
 * script_txn: a script at the leader.  It runs on copies of its keys, and its
 * writes become a transaction that watches these keys.  The client gets the
 * result, an error too, only if none of them has changed; otherwise the script
 * runs again.  So the copies may be old, and Lua has no part in applying the
 * log.
 *
 * Scripts that share a key take turns: they would only spoil each other's runs.
 * When plain writes keep doing that, the leader reads no requests until the
 * script is through.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "serve.h"
#include "lib/base/array.h"
#include "lib/base/crc.h"

#define JOBS_MAX	4096
#define ACTIVE_MAX	64	/* running, or waiting for room in an entry */
#define UNSENT_MAX	((size_t)1 << 20)
#define RUNS_MAX	100
#define STARVING	4		/* conflicts */
#define SILENT_SWEEPS	10
#define BUCKETS		16384

struct job_key {
	size_t at, len;		/* in names */
	size_t bucket;
};

struct job {
	TAILQ_ENTRY(job) entry, running_entry;
	enum { WAITING, RUNNING, RAN, PROPOSED } state;
	struct node *node;
	struct slot *slot;
	struct buf request, names;
	struct job_key *keys;
	size_t keys_cnt, keys_cap;
	unsigned int runs, conflicts;

	/* of the last run */
	size_t copied;		/* keys */
	struct fsm_txn txn;
	struct buf result;
	const char *error;
};

TAILQ_HEAD(job_list, job);

/* The scripts of one node. */
struct jobs {
	struct runner runner;
	struct job_list all, running;
	size_t active_cnt;
	unsigned int silent_sweeps;
};

/* With error NULL, the slot has its answer. */
static void
end(struct job *j, const char *error)
{
	if (error != NULL)
		slot_error(j->slot, error);
	TAILQ_REMOVE(&j->node->jobs->all, j, entry);
	j->node->jobs_cnt--;
	buf_release(&j->request);
	buf_release(&j->names);
	buf_release(&j->txn.body);
	buf_release(&j->result);
	free(j->keys);
	free(j);
}

static void
add_key(struct job *j, const struct resp_arg *key)
{
	node_must(
	    array_room(&j->keys, j->keys_cnt, &j->keys_cap, sizeof(*j->keys)));
	j->keys[j->keys_cnt++] = (struct job_key){ j->names.len, key->len,
	    hash64(key->data, key->len, 0) % BUCKETS };
	/* an empty name has an address, too */
	node_must(buf_reserve(&j->names, 1));
	node_must(buf_put(&j->names, key->data, key->len));
}

/* --- a run --------------------------------------------------------------- */

/* Watch the keys and send their copies, both as of the same moment. */
static const char *
copy_keys(struct node *n, struct job *j)
{
	struct jobs *jobs = n->jobs;
	size_t before = jobs->runner.out.len;
	int64_t clock = node_clock(n);
	struct buf stamp = { 0 };
	const char *error = NULL;

	for (j->copied = 0; j->copied < j->keys_cnt && error == NULL;
	    j->copied++) {
		const struct job_key *k = &j->keys[j->copied];
		struct resp_arg argv[] = { resp_word(FSM_STAMP),
		    { j->names.data + k->at, k->len } };

		stamp.len = 0;
		node_must(fsm_read(n->fsm, argv, 2, clock, &stamp));
		node_must(fsm_encode_key_copy(n->fsm, &argv[1], clock,
		    &jobs->runner.out));
		error = fsm_txn_watch(&j->txn,
		    &(struct resp_arg){ stamp.data, stamp.len }, 1);
		if (jobs->runner.out.len - before > FSM_TXN_BYTES)
			error =
			    "TOOBIG the keys of a script have at most 16 MiB";
	}
	if (error != NULL)
		jobs->runner.out.len = before;
	buf_release(&stamp);
	return error;
}

static void
run(struct node *n, struct job *j)
{
	struct jobs *jobs = n->jobs;
	char text[128];

	buf_release(&j->txn.body);
	j->txn = (struct fsm_txn){ 0 };
	j->result.len = 0;
	if (j->runs == RUNS_MAX) {
		end(j,
		    "BUSY in 100 runs of the script, its keys changed or were "
		    "not in KEYS; nothing was written");
	} else if (runner_start(&jobs->runner) == -1) {
		(void)snprintf(text, sizeof(text),
		    "ERR the leader cannot start the process for scripts: %s",
		    strerror(errno));
		end(j, text);
	} else if ((j->error = copy_keys(n, j)) != NULL) {
		end(j, j->error);
	} else {
		node_must(buf_put(&jobs->runner.out, j->request.data,
		    j->request.len));
		TAILQ_INSERT_TAIL(&jobs->running, j, running_entry);
		j->state = RUNNING;
		jobs->active_cnt++;
	}
}

static void
on_said(struct runner *r, const struct resp_arg *argv, size_t argc)
{
	struct jobs *jobs = r->node->jobs;
	struct job *j = TAILQ_FIRST(&jobs->running);
	size_t len;

	if (j == NULL)
		return;
	if (argc == 2 && resp_is(argv, "DONE")) {
		if (resp_measure_reply(argv[1].data, argv[1].len, &len) != 1 ||
		    len != argv[1].len)
			j->error =
			    "ERR the result of the script is not readable";
		node_must(resp_bulk(&j->result, argv[1].data, argv[1].len));
		TAILQ_REMOVE(&jobs->running, j, running_entry);
		j->state = RAN;
		j->runs++;
		jobs->silent_sweeps = 0;
	} else if (argc == 2 && resp_is(argv, "NEED")) {
		if (j->keys_cnt <= FSM_TXN_CNT && j->names.len <= FSM_TXN_BYTES)
			/* beyond that, the next run is refused */
			add_key(j, &argv[1]);
	} else if (j->error == NULL) {
		j->error = fsm_txn_add(&j->txn, argv, argc);
	}
}

/* The first one is to blame; the others have not begun. */
static void
on_ended(struct runner *r, const char *error)
{
	struct jobs *jobs = r->node->jobs;
	struct job *first = TAILQ_FIRST(&jobs->running);

	for (struct job *j = first; j != NULL;
	    j = TAILQ_NEXT(j, running_entry)) {
		j->state = WAITING;
		jobs->active_cnt--;
	}
	TAILQ_INIT(&jobs->running);
	jobs->silent_sweeps = 0;
	if (first != NULL) {
		log_warn("script_stopped why=\"%s\"", error);
		end(first, error);
	}
}

/* --- its transaction ----------------------------------------------------- */

/*
 * Any error ends the job: after -UNKNOWN, another run could write a second
 * time.
 */
static void
on_decided(struct slot *s, struct resp_arg *reply)
{
	struct job *j = s->waits;

	if (resp_is(reply, FSM_TXN_CHANGED)) {
		j->conflicts++;
		j->state = WAITING;
		return;
	}
	if (reply->data[0] == '-')
		slot_reply(j->slot, reply->data, reply->len);
	else
		slot_reply(j->slot, j->result.data, j->result.len);
	end(j, NULL);
}

/* A job that waited for slow disks would hold up all scripts with its keys. */
static void
propose(struct node *n, struct job *j)
{
	struct request q = { .client = (const unsigned char *)"" };
	struct fsm_txn_request r;

	fsm_txn_build_request(&j->txn, &r);
	q.argv = r.argv;
	q.argc = r.argc;
	q.command = command_find(r.argv);
	if (admit_later(n, &q)) {
		end(j, ADMIT_LATER);
		return;
	}
	q.slot = node_alloc(sizeof(*q.slot));
	*q.slot = (struct slot){ .answered = on_decided, .waits = j };
	j->state = PROPOSED;
	admit(n, &q);
}

/* --- all jobs ------------------------------------------------------------ */

/* Claim its keys for this pass.  False: an earlier job has one of them. */
static bool
claim(const struct job *j, uint32_t pass)
{
	static uint32_t claimed[BUCKETS];
	bool first = true;

	for (size_t i = 0; i < j->keys_cnt; i++)
		first &= claimed[j->keys[i].bucket] != pass;
	for (size_t i = 0; i < j->keys_cnt; i++)
		claimed[j->keys[i].bucket] = pass;
	return first;
}

static void
advance(struct node *n, struct job *j, bool its_turn)
{
	struct jobs *jobs = n->jobs;

	if (j->state == RAN && !n->entry_full) {
		jobs->active_cnt--;
		if (j->copied < j->keys_cnt)
			j->state = WAITING;
	} else if (j->state != WAITING) {
		return;
	}
	if (n->closing || !consensus_is_leader(n->consensus) ||
	    j->slot->conn == NULL)
		end(j, FORWARD_CHANGED);
	else if (j->state == RAN && j->error != NULL)
		end(j, j->error);
	else if (j->state == RAN)
		propose(n, j);
	else if (its_turn && jobs->active_cnt < ACTIVE_MAX &&
	    jobs->runner.out.len < UNSENT_MAX &&
	    consensus_is_serving(n->consensus))
		run(n, j);
}

void
job_turn(struct node *n)
{
	static uint32_t pass;
	struct jobs *jobs = n->jobs;
	size_t before;

	runner_flush(&jobs->runner);
	do {	/* a job that has ended may have held up others */
		before = n->jobs_cnt;
		n->job_starves = false;
		pass++;
		for (struct job *j = TAILQ_FIRST(&jobs->all), *next; j != NULL;
		    j = next) {
			next = TAILQ_NEXT(j, entry);
			n->job_starves |= j->conflicts >= STARVING;
			advance(n, j, claim(j, pass));
		}
	} while (n->jobs_cnt < before);
	runner_flush(&jobs->runner);
}

void
job_add(struct node *n, const struct request *q)
{
	struct resp_arg now;
	struct job *j;
	uint64_t keys;
	char text[24];

	if (q->argc < 3 ||
	    !resp_parse_number(&q->argv[2], q->argc - 3, &keys)) {
		slot_error(q->slot,
		    "ERR the number of keys does not fit the arguments");
		return;
	}
	if (n->jobs_cnt == JOBS_MAX) {
		slot_error(q->slot, "BUSY too many requests are waiting");
		return;
	}
	j = node_alloc(sizeof(*j));
	j->node = n;
	j->slot = q->slot;
	if (q->seq != 0 && q->slot->conn != NULL && q->slot->conn->peer)
		j->slot = slot_detach(q->slot, q->seq);
	now = resp_decimal(text, wall_now_ns() / 1000);
	node_must(resp_array(&j->request, q->argc + 1));
	node_must(resp_bulk(&j->request, "RUN", 3));
	node_must(resp_bulk(&j->request, now.data, now.len));
	for (size_t i = 1; i < q->argc; i++)
		node_must(
		    resp_bulk(&j->request, q->argv[i].data, q->argv[i].len));
	for (size_t i = 0; i < keys; i++)
		add_key(j, &q->argv[3 + i]);
	TAILQ_INSERT_TAIL(&n->jobs->all, j, entry);
	n->jobs_cnt++;
}

/* The limit on processor time does not end a process that stands still. */
void
job_sweep(struct node *n)
{
	struct jobs *jobs = n->jobs;

	if (!TAILQ_EMPTY(&jobs->running) &&
	    ++jobs->silent_sweeps > SILENT_SWEEPS)
		runner_stop(&jobs->runner);
}

void
job_init(struct node *n)
{
	struct jobs *jobs = node_alloc(sizeof(*jobs));

	jobs->runner = (struct runner){ .node = n, .said = on_said,
	    .ended = on_ended };
	TAILQ_INIT(&jobs->all);
	TAILQ_INIT(&jobs->running);
	n->jobs = jobs;
}

void
job_close(struct node *n)
{
	runner_stop(&n->jobs->runner);
}
