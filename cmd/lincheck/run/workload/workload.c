/*
 * workload: see workload.h.
 *
 * Every value is written only once, so that the fast judges apply.  The keys
 * are new in each run, so that the data of an earlier run does no harm.
 */

#include "workload.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bits.h"
#include "cmd/lincheck/common/need.h"
#include "lib/random.h"
#include "sets.h"

#define ACTIVE_KEYS	3	/* Few keys make operations meet. */
#define TXNS_PER_LIST	16	/* Then a new list replaces the oldest one. */
#define STEPS_MAX	4	/* in a transaction */
#define ENQUEUE_SHARE	0.6	/* A backlog gives faults something to lose. */
#define WRITE_ODDS	2	/* One in so many operations is a write, */
#define UNREAD_ODDS	16	/* or in so many, until the register is read. */
#define SET_READ_ODDS	4	/* A set's writer reads once in so many. */

struct workload {
	struct workload_plan plan;
	unsigned int run_id;		/* It is a part of each key. */
	uint64_t last_item;
	uint64_t keys_cnt;		/* The final reads cover these. */
	uint64_t writes_done;		/* for a lock, the releases */
	uint64_t progress;
	struct coverage coverage;
	struct uptake uptake;
	uint64_t involved_nodes;
	size_t next_set[NODE_SET_MAX];	/* to which each node adds */
	size_t probe_key[NODE_SET_MAX];	/* The node probably serves it. */
	size_t freshest_set;		/* It took the last add. */
	struct sets *sets;
	struct buf enqueued, dequeued;	/* A bit for each item. */
	bool is_unread[ACTIVE_KEYS];	/* A register, since the last fault. */
	bool only_writes;
	bool lock_is_held;		/* No release has been sent yet. */
	bool lock_was_contended;
};

/* A store may keep the keys of these workloads in different shards. */
static bool
has_separate_keys(const struct workload *workload)
{
	return workload->plan.kind == WORKLOAD_SET ||
	    workload->plan.kind == WORKLOAD_REGISTER;
}

struct workload *
workload_open(const struct workload_plan *plan)
{
	struct workload *workload = need_memory(calloc(1, sizeof(*workload)));

	workload->plan = *plan;
	workload->run_id = random64() & 0xffffff;
	workload->sets = sets_open(plan->sets_cnt);
	coverage_use_key(&workload->coverage, 0);
	/* The other workloads belong to all nodes, as a whole. */
	if (!has_separate_keys(workload))
		workload->coverage.keys[0].served = UINT64_MAX;
	return workload;
}

void
workload_close(struct workload *workload)
{
	sets_close(workload->sets);
	buf_release(&workload->enqueued);
	buf_release(&workload->dequeued);
	free(workload);
}

/* --- choosing operations ------------------------------------------------- */

static unsigned int
random_below(struct actor *actor, unsigned int limit)
{
	return (unsigned int)(erand48(actor->random) * limit);
}

void
workload_name_key(const struct workload *workload, uint64_t key,
    char name[WORKLOAD_KEY_MAX])
{
	(void)snprintf(name, WORKLOAD_KEY_MAX, "k%06x_%" PRIu64,
	    workload->run_id, key);
}

static void
use_key(struct workload *workload, uint64_t key, char name[WORKLOAD_KEY_MAX])
{
	if (key >= workload->keys_cnt)
		workload->keys_cnt = key + 1;
	if (has_separate_keys(workload))
		coverage_use_key(&workload->coverage, key);
	workload_name_key(workload, key, name);
}

static void
make_read(struct workload *workload, const char *function, uint64_t key,
    struct request *request)
{
	*request = (struct request){ .function = function, .argument = "-",
	    .key_index = key, .reads_cnt = 1 };
	use_key(workload, key, request->key);
}

static void
make_write(struct workload *workload, const char *function, uint64_t key,
    struct request *request)
{
	*request = (struct request){ .function = function, .key_index = key };
	if (workload->plan.kind == WORKLOAD_SET)
		request->item = sets_new_item(workload->sets, key);
	else
		request->item = ++workload->last_item;
	use_key(workload, key, request->key);
	(void)snprintf(request->argument, sizeof(request->argument),
	    "%" PRIu64, request->item);
}

static void
add_txn_step(struct workload *workload, bool appends, uint64_t key,
    struct request *request)
{
	size_t len = strlen(request->argument);
	size_t room = sizeof(request->argument) - len;
	const char *separator = len > 0 ? ";" : "";
	char name[WORKLOAD_KEY_MAX];

	use_key(workload, key, name);
	if (appends) {
		workload->last_item++;
		request->item = workload->last_item;
		(void)snprintf(request->argument + len, room,
		    "%sappend %s %" PRIu64, separator, name, request->item);
	} else {
		request->reads_cnt++;
		(void)snprintf(request->argument + len, room, "%sr %s",
		    separator, name);
	}
}

static void
choose_txn(struct workload *workload, struct actor *actor,
    struct request *request)
{
	uint64_t oldest_key = workload->writes_done / TXNS_PER_LIST;
	unsigned int steps_cnt = 1 + random_below(actor, STEPS_MAX);

	*request = (struct request){ .function = "txn", .key = "-" };
	for (unsigned int i = 0; i < steps_cnt; i++) {
		bool appends = random_below(actor, 2) == 0;
		uint64_t key = oldest_key + random_below(actor, ACTIVE_KEYS);

		add_txn_step(workload, appends, key, request);
	}
}

static void
choose_lock_step(struct workload *workload, const struct actor *actor,
    struct request *request)
{
	*request = (struct request){ .argument = "-" };
	use_key(workload, 0, request->key);
	if (actor->holds_lock) {
		request->function = "release";
		workload->lock_is_held = false;
	} else {
		request->function = "acquire";
		request->meets_holder = workload->lock_is_held;
	}
}

static void
choose_register_step(struct workload *workload, struct actor *actor,
    struct request *request)
{
	uint64_t key = random_below(actor, ACTIVE_KEYS);
	unsigned int odds = workload->is_unread[key] ? UNREAD_ODDS : WRITE_ODDS;
	bool reads = actor->prefers_reads || random_below(actor, odds) != 1;

	if (reads && !workload->only_writes)
		make_read(workload, "read", key, request);
	else
		make_write(workload, "write", key, request);
}

/*
 * A replica that lags differs only in the keys that were just written.  Returns
 * false if the history has no room for a read now.
 */
static bool
choose_set_read(struct workload *workload, struct request *request)
{
	uint64_t key = workload->freshest_set;
	uint64_t reserved_len = sets_reserve_read(workload->sets, key);

	if (reserved_len == 0)
		return false;
	make_read(workload, "read", key, request);
	request->reserved_len = reserved_len;
	return true;
}

/*
 * A reader waits for room instead of adding, because an add may hang at a node
 * that still serves stale reads.  A node gets the keys in turn, so it soon
 * meets one of its own shard.
 */
static bool
choose_set_step(struct workload *workload, struct actor *actor,
    struct request *request)
{
	size_t *key = &workload->next_set[actor->node];
	bool may_read = workload->plan.reads_sets && !workload->only_writes;

	if (may_read && actor->prefers_reads)
		return choose_set_read(workload, request);
	if (may_read && random_below(actor, SET_READ_ODDS) == 0 &&
	    choose_set_read(workload, request))
		return true;
	if (workload->uptake.is_urgent)
		*key = uptake_next_awaited(&workload->uptake, *key);
	make_write(workload, "add", *key, request);
	*key = (*key + 1) % workload->plan.sets_cnt;
	return true;
}

void
workload_prefer_reads(struct workload *workload)
{
	for (size_t key = 0; key < ACTIVE_KEYS; key++)
		workload->is_unread[key] = true;
	workload->only_writes = false;
}

void
workload_only_write(struct workload *workload)
{
	workload->only_writes = true;
}

bool
workload_is_write(const struct workload *workload,
    const struct request *request)
{
	return request->item != 0 || workload->plan.kind == WORKLOAD_LOCK;
}

bool
workload_choose(struct workload *workload, struct actor *actor,
    struct request *request)
{
	switch (workload->plan.kind) {
	case WORKLOAD_REGISTER:
		choose_register_step(workload, actor, request);
		break;
	case WORKLOAD_SET:
		if (!choose_set_step(workload, actor, request))
			return false;
		break;
	case WORKLOAD_LISTS:
		choose_txn(workload, actor, request);
		break;
	case WORKLOAD_QUEUE:
		if (erand48(actor->random) < ENQUEUE_SHARE)
			make_write(workload, "enqueue", 0, request);
		else
			make_read(workload, "dequeue", 0, request);
		break;
	case WORKLOAD_LOCK:
		choose_lock_step(workload, actor, request);
		break;
	}
	if (request->item != 0)
		uptake_note_attempt(&workload->uptake, request->key_index,
		    actor->node);
	return true;
}

/* --- probes -------------------------------------------------------------- */

bool
workload_can_probe(const struct workload *workload)
{
	return has_separate_keys(workload) ||
	    workload->plan.kind == WORKLOAD_LISTS;
}

/* Unless the probe succeeds, the next one tries another key. */
void
workload_choose_probe(struct workload *workload, const struct actor *actor,
    struct request *request)
{
	size_t *key = &workload->probe_key[actor->node];

	if (workload->plan.kind == WORKLOAD_LISTS) {
		*request = (struct request){ .function = "txn", .key = "-" };
		add_txn_step(workload, false, 0, request);
	} else {
		make_read(workload, "read", *key, request);
		*key = (*key + 1) % workload->keys_cnt;
	}
	request->is_probe = true;
}

/* --- answers ------------------------------------------------------------- */

/* Words that are no items are left to the judge. */
static void
observe_dequeue(struct workload *workload, struct actor *actor,
    const struct request *request, const char *result)
{
	if (request->is_final && *result == '\0')
		actor->keys_read++;
	while (*result != '\0') {
		uint64_t item = bits_parse_item(&result);

		if (item >= 1 && item <= workload->last_item &&
		    bits_set(&workload->dequeued, item))
			workload->progress++;
	}
}

static void
observe_final_set(struct workload *workload, struct actor *actor, size_t key,
    const char *result)
{
	actor->items_read += sets_observe_final(workload->sets, key, result);
	/* A replica gets more time for as long as it is catching up. */
	if (actor->items_read > actor->most_items) {
		actor->most_items = actor->items_read;
		if (actor->has_read_set)
			workload->progress++;
	}
	actor->has_read_set = true;
}

static void
observe_lock_step(struct workload *workload, struct actor *actor,
    const struct request *request)
{
	if (actor->holds_lock)
		workload->writes_done++;
	else
		workload->lock_is_held = true;
	actor->holds_lock = !actor->holds_lock;
	/* A client may wait for the lock, and then it is never refused. */
	if (request->meets_holder)
		workload->lock_was_contended = true;
	if (request->is_final) {
		actor->keys_read++;
		workload->progress++;
	}
}

static void
observe_write(struct workload *workload, const struct request *request)
{
	workload->writes_done++;
	uptake_note_write(&workload->uptake, request->key_index);
	if (workload->plan.kind == WORKLOAD_SET) {
		sets_acknowledge(workload->sets, request->item);
		workload->freshest_set = request->key_index;
	} else if (workload->plan.kind == WORKLOAD_QUEUE) {
		(void)bits_set(&workload->enqueued, request->item);
	}
}

static void
observe_read(struct workload *workload, struct actor *actor,
    const struct request *request, const char *result)
{
	enum workload_kind kind = workload->plan.kind;

	if (kind == WORKLOAD_QUEUE) {
		observe_dequeue(workload, actor, request, result);
	} else if (request->is_final && kind == WORKLOAD_SET) {
		observe_final_set(workload, actor, request->key_index, result);
	} else if (request->is_final) {
		actor->keys_read += request->reads_cnt;
		workload->progress++;
	} else if (kind == WORKLOAD_REGISTER && !request->is_probe) {
		workload->is_unread[request->key_index] = false;
	} else if (request->reserved_len != 0) {
		sets_correct_reservation(workload->sets, request->reserved_len,
		    result);
	}
}

/* Has the client read one of the separate keys, or else the whole workload? */
static bool
completes_final_read(const struct workload *workload, const struct actor *actor)
{
	if (has_separate_keys(workload))
		return true;
	return !actor->holds_lock && actor->keys_read >= workload->keys_cnt;
}

void
workload_observe(struct workload *workload, struct actor *actor,
    const struct request *request, const char *result)
{
	/* Newlines separate the lists of a transaction. */
	bool has_value = result[strspn(result, " \n")] != '\0';
	bool is_write = workload_is_write(workload, request);
	size_t key = request->key_index;

	if (workload->plan.kind == WORKLOAD_LOCK)
		observe_lock_step(workload, actor, request);
	else if (request->item != 0)
		observe_write(workload, request);
	else
		observe_read(workload, actor, request, result);
	if (has_value || is_write)
		workload->involved_nodes |= NODE_BIT(actor->node);
	workload->probe_key[actor->node] = key;
	coverage_note_served(&workload->coverage, key, actor->node, is_write);
	if (request->is_final && completes_final_read(workload, actor))
		coverage_note_read(&workload->coverage, key, actor->node);
}

void
workload_observe_failure(struct workload *workload, struct actor *actor,
    const struct request *request)
{
	struct coverage *coverage = &workload->coverage;
	/* A refused acquire says something about the store. */
	bool found_lock_taken = workload->plan.kind == WORKLOAD_LOCK &&
	    !actor->holds_lock;

	if (found_lock_taken)
		workload->lock_was_contended = true;
	if (request->reserved_len != 0)
		sets_correct_reservation(workload->sets, request->reserved_len,
		    "");
	if (!request->is_final)
		return;
	if (found_lock_taken)
		coverage_note_read(coverage, 0, actor->node);
	else
		coverage_note_refusal(coverage, request->key_index,
		    actor->node);
}

const char *
workload_missing_evidence(const struct workload *workload)
{
	static const char *const reasons[] = {
		[WORKLOAD_REGISTER] = "no write succeeded",
		[WORKLOAD_SET] = "no add succeeded",
		[WORKLOAD_LISTS] = "no append succeeded",
		[WORKLOAD_QUEUE] = "no enqueue succeeded",
		[WORKLOAD_LOCK] = "the lock was never acquired and released",
	};

	if (workload->writes_done == 0)
		return reasons[workload->plan.kind];
	if (workload->plan.kind == WORKLOAD_LOCK &&
	    !workload->lock_was_contended)
		return "no client asked for the lock while it was held";
	return NULL;
}

uint64_t
workload_involved_nodes(const struct workload *workload)
{
	return workload->involved_nodes;
}

struct uptake *
workload_uptake(struct workload *workload)
{
	return &workload->uptake;
}

bool
workload_has_mixed_sets(const struct workload *workload)
{
	return sets_are_mixed(workload->sets);
}

/* --- final reads --------------------------------------------------------- */

/* An item may turn up late, so these workloads read again in each round. */
static bool
counts_items(const struct workload *workload)
{
	return workload->plan.kind == WORKLOAD_SET ||
	    workload->plan.kind == WORKLOAD_QUEUE;
}

void
workload_begin_round(struct workload *workload, struct actor *actor)
{
	sets_begin_round(workload->sets);
	coverage_begin_round(&workload->coverage, counts_items(workload));
	actor->items_read = 0;
	if (counts_items(workload))
		actor->keys_read = 0;
}

bool
workload_has_final(const struct workload *workload, const struct actor *actor)
{
	return coverage_next_key(&workload->coverage, actor->node) <
	    workload->coverage.keys_cnt;
}

void
workload_choose_final(struct workload *workload, const struct actor *actor,
    struct request *request)
{
	uint64_t key = actor->keys_read;

	if (workload->plan.kind == WORKLOAD_LISTS) {
		*request = (struct request){ .function = "txn", .key = "-" };
		for (; key < workload->keys_cnt &&
		    request->reads_cnt < STEPS_MAX; key++)
			add_txn_step(workload, false, key, request);
	} else if (workload->plan.kind == WORKLOAD_QUEUE) {
		make_read(workload, "dequeue", key, request);
	} else if (workload->plan.kind == WORKLOAD_LOCK) {
		choose_lock_step(workload, actor, request);
	} else {
		key = coverage_next_key(&workload->coverage, actor->node);
		make_read(workload, "read", key, request);
	}
	request->is_final = true;
}

const struct coverage *
workload_coverage(const struct workload *workload)
{
	return &workload->coverage;
}

bool
workload_has_settled(const struct workload *workload)
{
	return sets_have_settled(workload->sets) &&
	    bits_are_subset(&workload->enqueued, &workload->dequeued);
}

uint64_t
workload_progress(const struct workload *workload)
{
	return workload->progress;
}
