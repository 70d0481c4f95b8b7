/*
 * lincheck_workload: when the final reads of lincheck run are complete, and
 * when a store has settled.  If either is said too early, a run gets a false
 * verdict.
 */

#include "cmd/lincheck/run/workload/workload.h"
#include "cmd/lincheck/run/workload/workload_table.h"

#include "tap.h"

#define LAST_NODE	(NODE_SET_MAX - 1)
#define LAST_KEY	(COVERAGE_KEYS_MAX - 1)

static struct workload *workload;
static struct client_state clients[NODE_SET_MAX];	/* one for each node */

static void
begin_run(const struct workload_type *type, size_t keys_cnt)
{
	struct workload_plan plan = { .type = type, .keys_cnt = keys_cnt };

	if (workload != NULL)
		workload_close(workload);
	workload = workload_open(&plan);
	for (size_t node = 0; node < NODE_SET_MAX; node++)
		clients[node] = (struct client_state){ .node = node,
		    .random = { 1, 2, 3 } };
}

/* The result NULL stands for a refusal. */
static void
answer(size_t node, const struct request *request, const char *result)
{
	if (result == NULL)
		workload_observe_failure(workload, &clients[node], request);
	else
		workload_observe_success(workload, &clients[node], request,
		    result);
}

static struct request
make_load(size_t node, const char *result)
{
	struct request request;

	if (!workload_choose_op(workload, &clients[node], &request))
		tap_bail("the client has no operation");
	answer(node, &request, result);
	return request;
}

static struct request
read_finally(size_t node, const char *result)
{
	struct request request;

	workload_choose_final_read(workload, &clients[node], &request);
	answer(node, &request, result);
	return request;
}

static void
begin_round(void)
{
	workload_begin_round(workload);
}

/* The node answers the final reads of the first two keys. */
static void
read_both(size_t node, const char *first, const char *second)
{
	(void)read_finally(node, first);
	(void)read_finally(node, second);
}

static bool
has_final(size_t node)
{
	return workload_has_final_read_left(workload, &clients[node]);
}

static enum coverage_state
judge(size_t node)
{
	return coverage_judge_node(workload_coverage(workload), node, false);
}

/* Node 0 takes the item 1 for the first key, and node 1 the item 2. */
static void
begin_two_shards(void)
{
	begin_run(&set_workload, 2);
	(void)make_load(0, "");
	(void)make_load(1, NULL);
	(void)make_load(1, "");
	begin_round();
}

static void
test_settling(void)
{
	uint64_t progress;

	begin_run(&set_workload, 1);
	(void)make_load(0, NULL);
	is_str(workload_missing_evidence(workload), "no add succeeded",
	    "set: a refused add is no evidence");
	for (int i = 2; i <= 9; i++)
		(void)make_load(0, "");
	is_str(workload_missing_evidence(workload), NULL, "set: an add is");
	begin_round();
	(void)read_finally(0, "2 3 4 5 6 7 8 10 word");
	ok(!workload_has_settled(workload), "set: the ninth item is missing");
	progress = workload_final_read_progress(workload);
	begin_round();
	ok(has_final(0), "set: each round reads again");
	(void)read_finally(0, "2 2 3 4 5 6 7 8");
	is_uint(workload_final_read_progress(workload), progress,
	    "set: no new item");
	begin_round();
	(void)read_finally(0, "9 8 7 6 5 4 3 2");
	ok(workload_final_read_progress(workload) > progress,
	    "set: a new item");
	ok(workload_has_settled(workload), "set: no item is missing");
	(void)read_finally(1, "1 2 3 4 5 6 7 8 9");
	ok(!workload_has_settled(workload), "set: a node has more items");
	begin_round();
	(void)read_finally(0, "1 2 3 4 5 6 7 8 9");
	ok(workload_has_settled(workload), "set: a new round forgets that");
	(void)read_finally(1, "2 3 4 5 6 7 8 9");
	ok(!workload_has_settled(workload), "set: a node has fewer items");
}

static void
test_shards(void)
{
	begin_two_shards();
	read_both(0, "1", NULL);
	is_int(judge(0), COVERAGE_UNREAD, "shards: nobody has read a key");
	is_int(judge(1), COVERAGE_UNREAD, "shards: a node was not asked");
	read_both(1, NULL, "2");
	read_both(2, NULL, NULL);
	ok(judge(0) == COVERAGE_DONE && judge(1) == COVERAGE_DONE,
	    "shards: each has read its own key");
	is_int(judge(2), COVERAGE_IDLE, "shards: a replica may be loading");
	ok(workload_has_settled(workload), "shards: all items are there");
	ok(workload_warning(workload) == NULL, "shards: each in its own set");
	is_uint(workload_nodes_with_data(workload), 3, "shards: two took part");

	begin_round();
	read_both(0, NULL, NULL);
	read_both(1, NULL, "2");
	is_uint(coverage_find_refused_key(workload_coverage(workload), 3), 2,
	    "shards: a node may still read the key");
	read_both(2, NULL, NULL);
	is_uint(coverage_find_refused_key(workload_coverage(workload), 3), 0,
	    "shards: all have refused the key");

	begin_round();
	read_both(0, NULL, NULL);
	read_both(1, NULL, "2");
	read_both(2, "1", NULL);
	is_int(judge(0), COVERAGE_UNREAD, "shards: an old read is not final");

	begin_two_shards();
	read_both(0, "1 2", "");
	ok(workload_warning(workload) != NULL,
	    "shards: an item of another set");
	ok(!workload_has_settled(workload), "shards: the second set lacks it");
}

static void
test_refusals(void)
{
	struct request probe;

	begin_two_shards();
	read_both(0, "1", "2");
	read_both(2, NULL, NULL);
	is_int(judge(2), COVERAGE_UNREAD, "without shards, all must read");
	is_int(coverage_judge_node(workload_coverage(workload), 2, true),
	    COVERAGE_DONE, "unless only the leader reads");

	begin_two_shards();
	workload_choose_probe(workload, &clients[3], &probe);
	answer(3, &probe, "1");
	read_both(0, NULL, NULL);
	read_both(1, NULL, "2");
	read_both(2, "1", NULL);
	read_both(3, NULL, NULL);
	is_uint(coverage_find_refusing_nodes(workload_coverage(workload)),
	    NODE_BIT(0) | NODE_BIT(3), "two refuse a key that they served");
	is_int(judge(0), COVERAGE_IDLE, "the primary may have been deposed");
	is_int(judge(3), COVERAGE_UNREAD, "a replica has no excuse");
}

/* common/node_set.h: NODE_SET_MAX; final_read_coverage.h: COVERAGE_KEYS_MAX */
static void
test_last_key_and_node(void)
{
	struct writable_keys *writable;
	char item[24];

	begin_run(&set_workload, COVERAGE_KEYS_MAX);
	for (size_t key = 0; key < LAST_KEY; key++)
		(void)make_load(LAST_NODE, NULL);
	(void)strlcpy(item, make_load(LAST_NODE, "").argument, sizeof(item));
	is_uint(workload_nodes_with_data(workload), UINT64_C(1) << 63,
	    "last: the node has a bit of its own");
	begin_round();
	for (size_t key = 0; key < LAST_KEY; key++)
		(void)read_finally(LAST_NODE, "");
	ok(has_final(LAST_NODE) && judge(LAST_NODE) == COVERAGE_UNREAD &&
	    !workload_has_settled(workload), "last: the key must be read");
	(void)read_finally(LAST_NODE, item);
	ok(!has_final(LAST_NODE) && judge(LAST_NODE) == COVERAGE_DONE &&
	    workload_has_settled(workload), "last: then all is done");

	writable = workload_writable_keys(workload);
	writable_mark_keys_awaited(writable);
	writable->is_urgent = true;
	is_uint(make_load(0, NULL).key_index, LAST_KEY, "last: it is awaited");
	is_uint(writable->awaited_cnt, 1, "last: a refusal is no recovery");
	(void)make_load(0, "");
	is_uint(writable->awaited_cnt, 0, "last: a write is");
}

/* workload/writable_keys.c: UNACKED_WRITES_PER_NODE */
static void
test_stuck_key(void)
{
	const struct writable_keys *writable;

	begin_run(&set_workload, 1);
	writable = workload_writable_keys(workload);
	for (size_t i = 0; i < 11; i++)
		(void)make_load(i % 2, NULL);
	ok(!writable_is_stuck(writable, 0, 2), "stuck: not after 11 refusals");
	(void)make_load(1, NULL);
	ok(writable_is_stuck(writable, 0, 2), "stuck: after six for each node");
	(void)make_load(1, "");
	for (size_t i = 0; i < 12; i++)
		(void)make_load(0, NULL);
	ok(!writable_is_stuck(writable, 0, 2),
	    "stuck: not if one node may write");
}

static void
test_queue(void)
{
	struct request request;
	uint64_t progress;

	begin_run(&queue_workload, 1);
	do {
		request = make_load(0, "");
	} while (request.item < 2);
	begin_round();
	(void)read_finally(0, "1");
	ok(has_final(0), "queue: a drain goes on while it gets items");
	progress = workload_final_read_progress(workload);
	(void)read_finally(0, "1 3");
	is_uint(workload_final_read_progress(workload), progress,
	    "queue: no new item");
	(void)read_finally(0, "");
	ok(!has_final(0), "queue: a drain ends when it gets none");
	ok(!workload_has_settled(workload), "queue: an item is missing");
	begin_round();
	(void)read_finally(0, "2");
	ok(has_final(0), "queue: the next round drains it again");
	ok(workload_has_settled(workload), "queue: the item has come late");
}

static void
test_lock(void)
{
	static const char *const unused = "the lock was never acquired and "
	    "released";

	begin_run(&lock_workload, 1);
	is_str(make_load(0, "").function, "acquire", "lock: first acquire");
	is_str(workload_missing_evidence(workload), unused, "lock: unused");
	is_str(make_load(0, "").function, "release", "lock: then release");
	(void)make_load(1, "");
	is_str(workload_missing_evidence(workload), "no client asked for the "
	    "lock while it was held", "lock: taking turns is no evidence");
	(void)make_load(0, NULL);
	is_str(workload_missing_evidence(workload), NULL, "lock: a refusal is");
	begin_round();
	(void)read_finally(0, NULL);
	is_int(judge(0), COVERAGE_DONE, "lock: a final refusal is an answer");
	(void)read_finally(2, "");
	ok(has_final(2), "lock: a final holder must release it");
	(void)read_finally(2, "");
	is_int(judge(2), COVERAGE_DONE, "lock: then it is done");
}

/* workload/list_append.c: TXNS_PER_LIST and STEPS_MAX */
static void
test_lists(void)
{
	char newest[WORKLOAD_KEY_MAX];
	struct request request;
	size_t reads_cnt = 0;

	begin_run(&lists_workload, 1);
	workload_name_key(workload, 4, newest);
	do {
		request = make_load(0, "");
	} while (strstr(request.argument, newest) == NULL);
	begin_round();
	while (has_final(0) && reads_cnt <= 5) {
		request = read_finally(0, "");
		reads_cnt += request.reads_cnt;
	}
	is_uint(reads_cnt, 5, "lists: the final reads cover each list once");
	ok(strstr(request.argument, newest) != NULL, "lists: the newest, too");
}

/* An add may hang where reads are stale, and then nobody would read there. */
static void
test_set_reader(void)
{
	const struct workload_plan plan = { .type = &set_workload,
	    .keys_cnt = 1, .has_readers = true };
	struct client_state reader = { .node = 1, .prefers_reads = true };
	unsigned int reads_cnt = 0, adds_cnt = 0, passes_cnt = 0;
	struct request request;

	workload_close(workload);
	workload = workload_open(&plan);
	for (int i = 0; i < 1000; i++) {
		(void)make_load(0, "");
		if (!workload_choose_op(workload, &reader, &request))
			passes_cnt++;
		else if (request.is_write)
			adds_cnt++;
		else
			reads_cnt++;
	}
	ok(reads_cnt > 0 && passes_cnt > 0, "set: a reader waits for room");
	is_uint(adds_cnt, 0, "set: it does not add instead");
}

int
main(void)
{
	test_settling();
	test_shards();
	test_refusals();
	test_last_key_and_node();
	test_stuck_key();
	test_queue();
	test_lock();
	test_lists();
	test_set_reader();
	workload_close(workload);
	return tap_end();
}
