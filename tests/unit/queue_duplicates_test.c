/*
 * queue: the table of which pushes are duplicates.
 *
 * The queues are directories.  With an operand nats://host:port they are on
 * that server; tests/queue/nats_same.bats does that.
 */

#include "lib/base/num.h"
#include "lib/queue/admin.h"

#include "tap.h"

#define HOUR_NS		(3600 * NUM_NS_PER_S)
#define PUSHED_NS	(1700000000 * NUM_NS_PER_S)
#define CHAINED		(QUEUE_PUSH_MOVED | QUEUE_PUSH_CHAINED)

/* What a group has done with the original. */
enum state {
	NO_GROUP, WAITING, STREAMED, LEASED, RUNNING, AT_WORKER, RETRYING,
	FINISHED, DEAD, REMOVED, PURGED,
};

/* The columns: how the id is pushed again.  A relay stays, so it is last. */
static const struct push {
	int flags;
	bool has_other_time;
	bool has_relay;
} pushes[] = {
	{ .flags = 0 },
	{ .flags = QUEUE_PUSH_RESUME },
	{ .flags = QUEUE_PUSH_RESUME | CHAINED },
	{ .flags = QUEUE_PUSH_MOVED },
	{ .flags = QUEUE_PUSH_MOVED | QUEUE_PUSH_UNDATED },
	{ .flags = CHAINED },
	{ .flags = CHAINED, .has_other_time = true },
	{ .flags = CHAINED | QUEUE_PUSH_UNDATED, .has_other_time = true },
	{ .flags = CHAINED, .has_other_time = true, .has_relay = true },
};
#define PUSHES	(sizeof(pushes) / sizeof(pushes[0]))

/*
 * A letter for each push: S it is stored, d it is dropped, r it is dropped
 * with has_running_original, and - a server does not offer that push.
 */
static const struct row {
	const char *title;
	enum state states[2];
	const char *in_directory;
	const char *on_server;
} rows[] = {
	{ "waiting", { WAITING },		"ddddddddd", "d--dddddd" },
	{ "held by a stream", { STREAMED },	"dddSSSSSS", "d--ddSrSS" },
	{ "leased", { LEASED },			"dddddSrSS", "d--ddSrSS" },
	{ "held by a command", { RUNNING },	"dddddSrSS", "d--ddSrSS" },
	{ "held by a worker", { AT_WORKER },	"dddddSrSS", "d--ddSrSS" },
	{ "waiting for a retry", { RETRYING },	"ddddddddd", "d--ddSrSS" },
	{ "finished", { FINISHED },		"dddSSSSSS", "d--SSSSSS" },
	{ "dead", { DEAD },			"SddSSSSSS", "S--SSSSSS" },
	{ "dead, then removed", { REMOVED },	"SSSSSSSSS", "S--SSSSSS" },
	{ "purged", { PURGED },			"SSSSSSSSS", "S--SSSSSS" },
	{ "finished in both groups", { FINISHED, FINISHED },
						"dddSSSSSS", "d--SSSSSS" },
	{ "finished and waiting", { FINISHED, WAITING },
						"ddddddddd", "d--dddddd" },
	{ "finished and running", { FINISHED, RUNNING },
						"dddddSrSS", "d--ddSrSS" },
	{ "waiting and running", { WAITING, RUNNING },
						"ddddddrdd", "d--ddSrSS" },
	{ "running and dead", { RUNNING, DEAD },
						"SddSSSSSS", "S--SSSSSS" },
};

static void
must(int rc, const char *what)
{
	if (rc == -1)
		tap_bail("%s: %s", what, queue_strerror(errno));
}

/* Push the id of a column, and return the letter of the answer. */
static char
push_id(struct queue *q, size_t column, int flags, int64_t ts_ns)
{
	char id = (char)('a' + column);
	struct queue_message m = { .payload = "", .id = &id, .id_len = 1,
	    .ts_ns = ts_ns };
	struct queue_pushed pushed;
	struct queue_batch batch;

	queue_batch_init(&batch);
	must(queue_batch_add(&batch, &m), "batch");
	must(queue_push(q, &batch, flags, &pushed, NULL), "push");
	must(queue_push_commit(q, &pushed), "commit");
	queue_batch_release(&batch);
	if (pushed.stored == 1)
		return 'S';
	return pushed.has_running_original ? 'r' : 'd';
}

/* Take one original, and do with it what the state says. */
static void
handle_original(struct queue *q, uint32_t group, enum state state,
    struct queue_claim *claim)
{
	struct queue_take how = { .taker = QUEUE_COMMAND, .max_messages = 1,
	    .max_bytes = UINT64_MAX };
	struct queue_disposition disposition = { .kind = QUEUE_ACK };
	struct queue_message m;
	int64_t again_ns;

	if (state == STREAMED)
		how.taker = QUEUE_STREAM;
	if (state == AT_WORKER)
		how.taker = QUEUE_WORKER;
	if (state == LEASED) {
		how.taker = QUEUE_LEASE;
		how.lease_ns = HOUR_NS;
	}
	if (queue_take(q, group, &how, claim, &again_ns) != 1 ||
	    queue_claim_next(q, claim, &m) != 1)
		tap_bail("take");
	disposition.seq = m.seq;
	if (state == RETRYING) {
		disposition.kind = QUEUE_RETRY;
		disposition.due_ns = queue_due_after(q, HOUR_NS);
	} else if (state == DEAD || state == REMOVED) {
		disposition.kind = QUEUE_DIE;
	} else if (state != FINISHED) {
		return;
	}
	must(queue_settle_each(q, claim, &disposition, 1), "settle");
	must(queue_sync(q), "sync");
	if (state == REMOVED) {
		int errnum;

		must(queue_requeue_or_rm_dead(q, group, false, &disposition.seq,
		    &errnum, 1), "remove");
	}
}

struct consumer {
	struct queue *q;
	struct queue_claim *claims[PUSHES];
};

static void
start_consumer(struct consumer *consumer, const char *path, const char *name,
    enum state state)
{
	uint32_t group;
	uint64_t purged;

	*consumer = (struct consumer){ 0 };
	if (state == NO_GROUP)
		return;
	must(queue_open(&consumer->q, path, QUEUE_USE, NULL, NULL), path);
	must(queue_find_group(consumer->q, name, &group), name);
	if (state == PURGED)
		must(queue_purge(consumer->q, group, &purged), "purge");
	if (state == WAITING || state == PURGED)
		return;
	for (size_t i = 0; i < PUSHES; i++) {
		consumer->claims[i] = queue_claim_open();
		if (consumer->claims[i] == NULL)
			tap_bail("claim");
		handle_original(consumer->q, group, state, consumer->claims[i]);
	}
}

static void
stop_consumer(struct consumer *consumer)
{
	for (size_t i = 0; i < PUSHES; i++)
		queue_claim_close(consumer->claims[i]);
	queue_close(consumer->q);
}

/* A server removes a finished message some time after it has confirmed that. */
static void
wait_until_empty(struct queue *q)
{
	struct queue_stats stats;

	do {
		must(queue_stats(q, &stats), "stats");
		free(stats.groups);
	} while (stats.remote && stats.live_bytes > 0);
}

static void
check_row(const struct row *row, const char *path)
{
	static const char *const attributes[] = { "ack-wait=1h", "partitions=1",
	    NULL };
	struct queue_create how = { .mode = 0600, .gid = (gid_t)-1,
	    .groups = row->states[1] == NO_GROUP ? "a" : "a,b" };
	const char *want = row->in_directory;
	struct consumer first, second;
	char got[PUSHES + 1] = "";
	struct queue *q;

	if (!queue_is_directory(path)) {
		want = row->on_server;
		how.attributes = attributes;
	}
	must(queue_create(path, &how), path);
	must(queue_open(&q, path, QUEUE_USE, NULL, NULL), path);
	for (size_t i = 0; i < PUSHES; i++)
		(void)push_id(q, i, 0, PUSHED_NS);
	start_consumer(&first, path, "a", row->states[0]);
	start_consumer(&second, path, "b", row->states[1]);
	if (row->states[0] == FINISHED &&
	    (row->states[1] == FINISHED || row->states[1] == NO_GROUP))
		wait_until_empty(q);
	for (size_t i = 0; i < PUSHES; i++) {
		int64_t ts_ns = PUSHED_NS;

		if (pushes[i].has_other_time)
			ts_ns += HOUR_NS;
		if (pushes[i].has_relay)
			(void)queue_announce_chained(first.q);
		got[i] = '-';
		if (want[i] != '-')
			got[i] = push_id(q, i, pushes[i].flags, ts_ns);
	}
	is_str(got, want, "the original is %s", row->title);
	stop_consumer(&first);
	stop_consumer(&second);
	queue_close(q);
}

int
main(int argc, char *argv[])
{
	const char *place = argc > 1 ? argv[1] : tap_tmpdir();
	char path[300];

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		(void)snprintf(path, sizeof(path), "%s/q%zu", place, i);
		check_row(&rows[i], path);
	}
	return tap_end();
}
