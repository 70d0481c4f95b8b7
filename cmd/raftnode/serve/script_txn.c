/*
 * script_txn: run a script at the leader, with optimistic concurrency control.
 * The script works on copies of its keys, and its writes become a transaction
 * that watches those keys.  The client gets the result, even an error, only if
 * no key has changed; otherwise the script runs again.  So the copies may be
 * stale, and applying the log needs no Lua.
 *
 * Scripts that share a key take turns, since they would conflict.  If plain
 * writes keep causing conflicts, the leader reads no requests until the script
 * has finished.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "serve.h"
#include "lib/base/array.h"
#include "lib/base/crc.h"

#define SCRIPT_RUNS_MAX		4096
/* This many scripts may be running, or waiting for space in an entry. */
#define ACTIVE_MAX		64
#define UNSENT_MAX		((size_t)1 << 20)
#define ATTEMPTS_MAX		100
#define STARVING_CONFLICTS	4
#define SILENT_SWEEPS		10
#define BUCKETS			16384

struct script_key {
	size_t at, len;		/* The key's position in script_run.names. */
	size_t bucket;
};

struct script_run {
	TAILQ_ENTRY(script_run) entry, running_entry;
	enum { WAITING, RUNNING, RAN, PROPOSED } state;
	struct node *node;
	struct slot *slot;
	struct buf request, names;
	struct script_key *keys;
	size_t keys_cnt, keys_cap;
	unsigned int attempts, conflicts;

	/* The rest describes the latest attempt. */
	size_t copied;		/* The number of keys that it was given. */
	struct fsm_txn txn;
	struct buf result;
	const char *error;
};

TAILQ_HEAD(script_run_list, script_run);

/* The scripts of one node. */
struct scripts {
	struct runner runner;
	struct script_run_list all, running;
	size_t active_cnt;
	unsigned int silent_sweeps;
};

/* If error is NULL, the caller has already replied. */
static void
finish_script(struct script_run *run, const char *error)
{
	if (error != NULL)
		slot_reply_error(run->slot, error);
	TAILQ_REMOVE(&run->node->scripts->all, run, entry);
	run->node->script_runs_cnt--;
	buf_release(&run->request);
	buf_release(&run->names);
	buf_release(&run->txn.body);
	buf_release(&run->result);
	free(run->keys);
	free(run);
}

static void
add_key(struct script_run *run, const struct resp_arg *key)
{
	node_check_alloc(array_room(&run->keys, run->keys_cnt, &run->keys_cap,
	    sizeof(*run->keys)));
	run->keys[run->keys_cnt++] = (struct script_key){ run->names.len,
	    key->len, hash64(key->data, key->len, 0) % BUCKETS };
	/* Make sure that names.data is not NULL, even for an empty key. */
	node_check_alloc(buf_reserve(&run->names, 1));
	node_check_alloc(buf_put(&run->names, key->data, key->len));
}

/* --- one attempt --------------------------------------------------------- */

/* Watch the keys and send their copies, both as of the same moment. */
static const char *
watch_and_send_keys(struct node *node, struct script_run *run)
{
	struct scripts *scripts = node->scripts;
	size_t before = scripts->runner.out.len;
	int64_t clock = node_read_clock(node);
	struct buf stamp = { 0 };
	const char *error = NULL;

	for (run->copied = 0; run->copied < run->keys_cnt && error == NULL;
	    run->copied++) {
		const struct script_key *k = &run->keys[run->copied];
		struct resp_arg argv[] = { resp_str_arg(FSM_STAMP),
		    { run->names.data + k->at, k->len } };

		stamp.len = 0;
		node_check_alloc(fsm_read(node->fsm, argv, 2, clock, &stamp));
		node_check_alloc(fsm_encode_key_copy(node->fsm, &argv[1], clock,
		    &scripts->runner.out));
		error = fsm_txn_watch(&run->txn,
		    &(struct resp_arg){ stamp.data, stamp.len }, 1);
		if (scripts->runner.out.len - before > FSM_TXN_BYTES)
			error =
			    "TOOBIG the keys of a script have at most 16 MiB";
	}
	if (error != NULL)
		scripts->runner.out.len = before;
	buf_release(&stamp);
	return error;
}

static void
start_attempt(struct node *node, struct script_run *run)
{
	struct scripts *scripts = node->scripts;
	char text[128];

	buf_release(&run->txn.body);
	run->txn = (struct fsm_txn){ 0 };
	run->result.len = 0;
	if (run->attempts == ATTEMPTS_MAX) {
		finish_script(run,
		    "BUSY in 100 runs of the script, its keys changed or were "
		    "not in KEYS; nothing was written");
	} else if (runner_start(&scripts->runner) == -1) {
		(void)snprintf(text, sizeof(text),
		    "ERR the leader cannot start the process for scripts: %s",
		    strerror(errno));
		finish_script(run, text);
	} else if ((run->error = watch_and_send_keys(node, run)) != NULL) {
		finish_script(run, run->error);
	} else {
		node_check_alloc(buf_put(&scripts->runner.out,
		    run->request.data, run->request.len));
		TAILQ_INSERT_TAIL(&scripts->running, run, running_entry);
		run->state = RUNNING;
		scripts->active_cnt++;
	}
}

static void
on_runner_message(struct runner *runner, const struct resp_arg *argv,
    size_t argc)
{
	struct scripts *scripts = runner->node->scripts;
	struct script_run *run = TAILQ_FIRST(&scripts->running);
	size_t len;

	if (run == NULL)
		return;
	if (argc == 2 && resp_is(argv, "DONE")) {
		if (resp_measure_reply(argv[1].data, argv[1].len, &len) != 1 ||
		    len != argv[1].len)
			run->error =
			    "ERR the result of the script is not readable";
		node_check_alloc(
		    resp_bulk(&run->result, argv[1].data, argv[1].len));
		TAILQ_REMOVE(&scripts->running, run, running_entry);
		run->state = RAN;
		run->attempts++;
		scripts->silent_sweeps = 0;
	} else if (argc == 2 && resp_is(argv, "NEED")) {
		/* Over these limits, the next attempt is refused anyway. */
		if (run->keys_cnt <= FSM_TXN_CNT &&
		    run->names.len <= FSM_TXN_BYTES)
			add_key(run, &argv[1]);
	} else if (run->error == NULL) {
		run->error = fsm_txn_add(&run->txn, argv, argc);
	}
}

/*
 * Fail the script that was running, and queue again those that had not begun.
 */
static void
on_runner_ended(struct runner *runner, const char *error)
{
	struct scripts *scripts = runner->node->scripts;
	struct script_run *first = TAILQ_FIRST(&scripts->running);

	for (struct script_run *run = first; run != NULL;
	    run = TAILQ_NEXT(run, running_entry)) {
		run->state = WAITING;
		scripts->active_cnt--;
	}
	TAILQ_INIT(&scripts->running);
	scripts->silent_sweeps = 0;
	if (first != NULL) {
		log_warn("script_stopped why=\"%s\"", error);
		finish_script(first, error);
	}
}

/* --- its transaction ----------------------------------------------------- */

/* Retry only after a conflict.  After -UNKNOWN, a retry could write twice. */
static void
on_txn_reply(struct slot *slot, struct resp_arg *reply)
{
	struct script_run *run = slot->context;

	if (resp_is(reply, FSM_TXN_CHANGED)) {
		run->conflicts++;
		run->state = WAITING;
		return;
	}
	if (reply->data[0] == '-')
		slot_reply(run->slot, reply->data, reply->len);
	else
		slot_reply(run->slot, run->result.data, run->result.len);
	finish_script(run, NULL);
}

/*
 * On slow disks a script fails, because waiting would block others on its keys.
 */
static void
propose_txn(struct node *node, struct script_run *run)
{
	struct request request = { .client = (const unsigned char *)"" };
	struct fsm_txn_request packed;

	fsm_txn_build_request(&run->txn, &packed);
	request.argv = packed.argv;
	request.argc = packed.argc;
	request.command = command_find(packed.argv);
	if (admit_must_wait_for_disks(node, &request)) {
		finish_script(run, ADMIT_LATER);
		return;
	}
	request.slot = node_alloc(sizeof(*request.slot));
	*request.slot = (struct slot){ .answered = on_txn_reply,
	    .context = run };
	run->state = PROPOSED;
	admit_request(node, &request);
}

/* --- scheduling ---------------------------------------------------------- */

/* Claim the keys for this pass.  Return false if an earlier script has one. */
static bool
claim_keys(const struct script_run *run, uint32_t pass)
{
	static uint32_t claimed[BUCKETS];
	bool first = true;

	for (size_t i = 0; i < run->keys_cnt; i++)
		first &= claimed[run->keys[i].bucket] != pass;
	for (size_t i = 0; i < run->keys_cnt; i++)
		claimed[run->keys[i].bucket] = pass;
	return first;
}

static void
advance_script(struct node *node, struct script_run *run, bool has_keys)
{
	struct scripts *scripts = node->scripts;

	if (run->state == RAN && !node->entry_full) {
		scripts->active_cnt--;
		if (run->copied < run->keys_cnt)
			run->state = WAITING;
	} else if (run->state != WAITING) {
		return;
	}
	if (node->closing || !consensus_is_leader(node->consensus) ||
	    run->slot->conn == NULL)
		finish_script(run, FORWARD_CHANGED);
	else if (run->state == RAN && run->error != NULL)
		finish_script(run, run->error);
	else if (run->state == RAN)
		propose_txn(node, run);
	else if (has_keys && scripts->active_cnt < ACTIVE_MAX &&
	    scripts->runner.out.len < UNSENT_MAX &&
	    consensus_is_serving(node->consensus))
		start_attempt(node, run);
}

void
script_txn_advance_all(struct node *node)
{
	static uint32_t pass;
	struct scripts *scripts = node->scripts;
	size_t before;

	runner_flush(&scripts->runner);
	do {	/* A finished script may unblock others, so repeat. */
		before = node->script_runs_cnt;
		node->script_is_starving = false;
		pass++;
		for (struct script_run *run = TAILQ_FIRST(&scripts->all), *next;
		    run != NULL; run = next) {
			next = TAILQ_NEXT(run, entry);
			node->script_is_starving |=
			    run->conflicts >= STARVING_CONFLICTS;
			advance_script(node, run, claim_keys(run, pass));
		}
	} while (node->script_runs_cnt < before);
	runner_flush(&scripts->runner);
}

void
script_txn_add(struct node *node, const struct request *request)
{
	struct resp_arg now;
	struct script_run *run;
	uint64_t keys;
	char text[24];

	if (request->argc < 3 ||
	    !resp_parse_number(&request->argv[2], request->argc - 3, &keys)) {
		slot_reply_error(request->slot,
		    "ERR the number of keys does not fit the arguments");
		return;
	}
	if (node->script_runs_cnt == SCRIPT_RUNS_MAX) {
		slot_reply_error(request->slot,
		    "BUSY too many requests are waiting");
		return;
	}
	run = node_alloc(sizeof(*run));
	run->node = node;
	run->slot = request->slot;
	if (request->seq != 0 && request->slot->conn != NULL &&
	    request->slot->conn->peer)
		run->slot = slot_defer_reply(request->slot, request->seq);
	now = resp_int_arg(text, wall_now_ns() / 1000);
	node_check_alloc(resp_array(&run->request, request->argc + 1));
	node_check_alloc(resp_bulk(&run->request, "RUN", 3));
	node_check_alloc(resp_bulk(&run->request, now.data, now.len));
	for (size_t i = 1; i < request->argc; i++)
		node_check_alloc(resp_bulk(&run->request, request->argv[i].data,
		    request->argv[i].len));
	for (size_t i = 0; i < keys; i++)
		add_key(run, &request->argv[3 + i]);
	TAILQ_INSERT_TAIL(&node->scripts->all, run, entry);
	node->script_runs_cnt++;
}

/* The CPU limit cannot end a process that is stopped, so kill a silent one. */
void
script_txn_stop_hung_runner(struct node *node)
{
	struct scripts *scripts = node->scripts;

	if (!TAILQ_EMPTY(&scripts->running) &&
	    ++scripts->silent_sweeps > SILENT_SWEEPS)
		runner_stop(&scripts->runner);
}

void
script_txn_init(struct node *node)
{
	struct scripts *scripts = node_alloc(sizeof(*scripts));

	scripts->runner = (struct runner){ .node = node,
	    .on_message = on_runner_message, .ended = on_runner_ended };
	TAILQ_INIT(&scripts->all);
	TAILQ_INIT(&scripts->running);
	node->scripts = scripts;
}

void
script_txn_close(struct node *node)
{
	runner_stop(&node->scripts->runner);
}
