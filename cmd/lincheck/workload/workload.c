/*
 * workload: see workload.h.
 *
 * Every value is written only once, so that the fast judges apply.  The keys
 * are new in each run, so that the data of an earlier run does no harm.
 */

#include "workload.h"

#include <err.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/buf.h"
#include "lib/exits.h"
#include "lib/random.h"

#define ACTIVE_KEYS	3	/* Few keys make operations meet. */
#define TXNS_PER_LIST	16	/* Then a new list replaces the oldest one. */
#define STEPS_MAX	4	/* in a transaction */
#define ENQUEUE_SHARE	0.6	/* A backlog gives faults something to lose. */
#define WRITE_ODDS	2	/* One in so many operations is a write, */
#define UNREAD_ODDS	16	/* or in so many, until the register is read. */
#define BLANKS		" \t"

struct workload {
	enum workload_kind kind;
	unsigned int run_id;		/* It is a part of each key. */
	uint64_t last_item;
	uint64_t keys_cnt;		/* The final reads cover these. */
	uint64_t writes_done;		/* for a lock, the releases */
	uint64_t progress;
	struct buf acknowledged;	/* A bit for each item. */
	struct buf received;		/* by a dequeue, or by the last read */
	struct buf first_read;		/* of the set in this round */
	bool is_unread[ACTIVE_KEYS];	/* A register, since the last fault. */
	bool only_writes;
	bool has_first_read, reads_differ;
	bool lock_is_held;		/* No release has been sent yet. */
	bool lock_was_contended;
};

struct workload *
workload_open(enum workload_kind kind)
{
	struct workload *workload = calloc(1, sizeof(*workload));

	if (workload == NULL)
		err(EX_OSERR, NULL);
	workload->kind = kind;
	workload->run_id = random64() & 0xffffff;
	return workload;
}

void
workload_close(struct workload *workload)
{
	buf_release(&workload->acknowledged);
	buf_release(&workload->received);
	buf_release(&workload->first_read);
	free(workload);
}

/* --- sets of items, as bits ---------------------------------------------- */

/* Returns false if the bit was set already. */
static bool
set_bit(struct buf *bits, uint64_t item)
{
	size_t at = item / CHAR_BIT;
	unsigned char bit = (unsigned char)(1U << item % CHAR_BIT);

	while (bits->len <= at)
		if (buf_put_byte(bits, 0) == -1)
			err(EX_OSERR, NULL);
	if ((bits->data[at] & bit) != 0)
		return false;
	bits->data[at] |= bit;
	return true;
}

static bool
is_subset(const struct buf *part, const struct buf *whole)
{
	if (part->len > whole->len)
		return false;
	for (size_t i = 0; i < part->len; i++)
		if ((part->data[i] & ~whole->data[i]) != 0)
			return false;
	return true;
}

/* --- choosing operations ------------------------------------------------- */

static unsigned int
random_below(struct actor *actor, unsigned int limit)
{
	return (unsigned int)(erand48(actor->random) * limit);
}

static void
use_key(struct workload *workload, uint64_t key, char name[WORKLOAD_KEY_MAX])
{
	if (key >= workload->keys_cnt)
		workload->keys_cnt = key + 1;
	(void)snprintf(name, WORKLOAD_KEY_MAX, "k%06x_%" PRIu64,
	    workload->run_id, key);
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
	workload->last_item++;
	*request = (struct request){ .function = function,
	    .item = workload->last_item };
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
	bool reads = actor->only_reads || random_below(actor, odds) != 1;

	if (reads && !workload->only_writes)
		make_read(workload, "read", key, request);
	else
		make_write(workload, "write", key, request);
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
	return request->item != 0 || workload->kind == WORKLOAD_LOCK;
}

void
workload_choose(struct workload *workload, struct actor *actor,
    struct request *request)
{
	switch (workload->kind) {
	case WORKLOAD_REGISTER:
		choose_register_step(workload, actor, request);
		break;
	case WORKLOAD_SET:
		make_write(workload, "add", 0, request);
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
}

/* --- answers ------------------------------------------------------------- */

/*
 * Add the items of a result to those received; returns how many are new.
 * Other words are left to the judge.
 */
static uint64_t
receive_items(struct workload *workload, const char *result)
{
	uint64_t new_cnt = 0;

	while (*result != '\0') {
		uint64_t item = strtoull(result, NULL, 10);

		if (item >= 1 && item <= workload->last_item &&
		    set_bit(&workload->received, item))
			new_cnt++;
		result += strcspn(result, BLANKS);
		result += strspn(result, BLANKS);
	}
	return new_cnt;
}

static void
observe_set_read(struct workload *workload, struct actor *actor,
    const char *result)
{
	struct buf *read = &workload->received, *first = &workload->first_read;
	uint64_t items_cnt;

	read->len = 0;
	items_cnt = receive_items(workload, result);
	/* A replica gets more time for as long as it is catching up. */
	if (items_cnt > actor->most_items) {
		actor->most_items = items_cnt;
		if (actor->has_read_set)
			workload->progress++;
	}
	actor->has_read_set = true;
	if (!workload->has_first_read) {
		workload->has_first_read = true;
		first->len = 0;
		if (buf_put(first, read->data, read->len) == -1)
			err(EX_OSERR, NULL);
	}
	if (!is_subset(read, first) || !is_subset(first, read))
		workload->reads_differ = true;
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

void
workload_observe(struct workload *workload, struct actor *actor,
    const struct request *request, const char *result)
{
	if (workload->kind == WORKLOAD_LOCK) {
		observe_lock_step(workload, actor, request);
	} else if (request->item != 0) {
		workload->writes_done++;
		(void)set_bit(&workload->acknowledged, request->item);
	} else if (workload->kind == WORKLOAD_QUEUE) {
		workload->progress += receive_items(workload, result);
		if (request->is_final && *result == '\0')
			actor->keys_read++;
	} else if (workload->kind == WORKLOAD_SET) {
		observe_set_read(workload, actor, result);
		actor->keys_read++;
	} else if (request->is_final) {
		actor->keys_read += request->reads_cnt;
		workload->progress++;
	} else if (workload->kind == WORKLOAD_REGISTER) {
		workload->is_unread[request->key_index] = false;
	}
}

/* Only a refused acquire says something about the store. */
void
workload_observe_failure(struct workload *workload, struct actor *actor,
    const struct request *request)
{
	if (workload->kind != WORKLOAD_LOCK || actor->holds_lock)
		return;
	workload->lock_was_contended = true;
	if (request->is_final)
		actor->keys_read++;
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
		return reasons[workload->kind];
	if (workload->kind == WORKLOAD_LOCK && !workload->lock_was_contended)
		return "no client asked for the lock while it was held";
	return NULL;
}

/* --- final reads --------------------------------------------------------- */

/* An item may turn up late, so these workloads read again in each round. */
static bool
counts_items(const struct workload *workload)
{
	return workload->kind == WORKLOAD_SET ||
	    workload->kind == WORKLOAD_QUEUE;
}

void
workload_begin_round(struct workload *workload, struct actor *actor)
{
	workload->has_first_read = false;
	workload->reads_differ = false;
	if (counts_items(workload))
		actor->keys_read = 0;
}

bool
workload_has_final(const struct workload *workload, const struct actor *actor)
{
	return actor->holds_lock || actor->keys_read < workload->keys_cnt;
}

void
workload_choose_final(struct workload *workload, const struct actor *actor,
    struct request *request)
{
	uint64_t key = actor->keys_read;

	if (workload->kind == WORKLOAD_LISTS) {
		*request = (struct request){ .function = "txn", .key = "-" };
		for (; key < workload->keys_cnt &&
		    request->reads_cnt < STEPS_MAX; key++)
			add_txn_step(workload, false, key, request);
	} else if (workload->kind == WORKLOAD_QUEUE) {
		make_read(workload, "dequeue", key, request);
	} else if (workload->kind == WORKLOAD_LOCK) {
		choose_lock_step(workload, actor, request);
	} else {
		make_read(workload, "read", key, request);
	}
	request->is_final = true;
}

bool
workload_has_settled(const struct workload *workload)
{
	if (!counts_items(workload))
		return true;
	return !workload->reads_differ &&
	    is_subset(&workload->acknowledged, &workload->received);
}

uint64_t
workload_progress(const struct workload *workload)
{
	return workload->progress;
}
