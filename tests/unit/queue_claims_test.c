/* queue: claims while administrators and the reclaimer are at work, and when
 * the index has lost some of what it is to find. */

#include <dirent.h>
#include <lmdb.h>

#include "lib/base/num.h"
#include "lib/queue/admin.h"
#include "lib/queue/claim.h"

#include "tap.h"

static struct queue *
fresh(const char *name)
{
	struct queue *q = NULL;
	char path[300];

	(void)snprintf(path, sizeof(path), "%s/%s", tap_tmpdir(), name);
	if (queue_create(path, NULL) == -1 ||
	    queue_open(&q, path, QUEUE_USE, NULL, NULL) == -1)
		tap_bail("%s", path);
	return q;
}

static struct queue *
again(const char *name)
{
	struct queue *q = NULL;
	char path[300];

	(void)snprintf(path, sizeof(path), "%s/%s", tap_tmpdir(), name);
	if (queue_open(&q, path, QUEUE_USE, NULL, NULL) == -1)
		tap_bail("%s", path);
	return q;
}

static void
push(struct queue *q, const char *key, unsigned int count)
{
	struct queue_batch b;
	struct queue_pushed p;
	char text[16];

	queue_batch_init(&b);
	for (unsigned int i = 0; i < count; i++) {
		struct queue_message m = { .payload = text, .key = key,
			.key_len = key == NULL ? 0 : strlen(key) };

		m.payload_len = (size_t)snprintf(text, sizeof(text), "%u", i);
		if (queue_batch_add(&b, &m) == -1)
			tap_bail("batch");
	}
	if (queue_push(q, &b, 0, &p, NULL) == -1 ||
	    queue_push_commit(q, &p) == -1)
		tap_bail("push");
	queue_batch_release(&b);
}

static uint64_t
take(struct queue *q, uint64_t most, bool once, struct queue_claim *c)
{
	struct queue_take how = { .max_messages = most,
		.max_bytes = UINT64_MAX, .at_most_once = once };
	uint32_t group;
	int64_t due;
	int got;

	if (queue_find_group(q, "main", &group) == -1 ||
	    (got = queue_take(q, group, &how, c, &due)) == -1)
		tap_bail("take");
	return got == 0 ? 0 : c->messages;
}

/* A stream's run of messages, and a reset to one in its middle. */
static void
test_reset_within(void)
{
	struct queue *a = fresh("reset"), *b = again("reset");
	struct queue_claim c, d;
	struct queue_message m;
	uint64_t first = 0, findings, rest;
	uint32_t group;

	push(a, NULL, 10);
	is_uint(take(a, 8, false, &c), 8, "reset: eight taken");
	ok(queue_find_group(b, "main", &group) == 0 &&
	    queue_group_reset(b, group, QUEUE_SEQ, 5, &first) == 0,
	    "reset: to the middle of them");
	is_uint(first, 5, "reset: where it begins");
	is_uint(take(b, 10, false, &d), 2, "reset: two are not held");
	while (queue_claim_next(a, &c, &m) == 1)
		;
	is_err(queue_settle(a, &c, UINT64_MAX), ESTALE,
	    "reset: their claim has ended");
	queue_claim_release(&c);
	rest = take(b, 10, false, &c);
	is_uint(rest, 3, "reset: the others come again");
	is_int(queue_claim_next(b, &c, &m), 1, "reset: read");
	is_uint(m.seq, 5, "reset: the first of them");
	ok(queue_settle(b, &c, UINT64_MAX) == 0 &&
	    queue_settle(b, &d, UINT64_MAX) == 0,
	    "reset: put back");
	queue_claim_release(&c);
	queue_claim_release(&d);
	ok(queue_verify(b, NULL, NULL, &findings) == 0 && findings == 0,
	    "reset: all is well");
	queue_close(a);
	queue_close(b);
}

/* Acknowledged before they are read: their segment must wait. */
static void
test_once_and_compaction(void)
{
	struct queue *a = fresh("once"), *b = again("once");
	struct queue_claim c;
	struct queue_message m;
	uint64_t freed, got = 0;

	push(a, NULL, 5);
	is_uint(take(a, 5, true, &c), 5, "once: five taken");
	ok(queue_compact(b, &freed) == 0, "once: somebody compacts");
	while (queue_claim_next(a, &c, &m) == 1)
		got++;
	is_uint(got, 5, "once: they are still there to be read");
	ok(queue_settle(a, &c, UINT64_MAX) == 0, "once: settled");
	queue_claim_release(&c);
	ok(queue_compact(b, &freed) == 0 && freed > 0, "once: then they go");
	queue_close(a);
	queue_close(b);
}

/* A producer killed between its append and its sync. */
static void
test_left_unsynced(void)
{
	struct queue *a = fresh("left"), *b;
	struct queue_message m = { .payload = "x", .payload_len = 1 };
	struct queue_batch batch;
	struct queue_pushed p;
	struct queue_claim c;

	ok(queue_set_attribute(a, "max-messages", "1") == 0,
	    "left: room for one");
	queue_batch_init(&batch);
	ok(queue_batch_add(&batch, &m) == 0 &&
	    queue_push(a, &batch, 0, &p, NULL) == 0, "left: appended");
	queue_close(a);
	b = again("left");
	queue_batch_clear(&batch);
	ok(queue_batch_add(&batch, &m) == 0, "left: another");
	is_err(queue_push(b, &batch, 0, &p, NULL), EAGAIN, "left: no room");
	is_uint(take(b, 1, false, &c), 1, "left: but it can be taken");
	ok(queue_claim_next(b, &c, &m) == 1 &&
	    queue_settle(b, &c, UINT64_MAX) == 0,
	    "left: acknowledged");
	queue_claim_release(&c);
	m = (struct queue_message){ .payload = "y", .payload_len = 1 };
	queue_batch_clear(&batch);
	ok(queue_batch_add(&batch, &m) == 0 &&
	    queue_push(b, &batch, 0, &p, NULL) == 0 &&
	    queue_push_commit(b, &p) == 0, "left: then there is room");
	queue_batch_release(&batch);
	queue_close(b);
}

/* Entries of the table vanish from the queue's index, as if its pages had. */
static void
lose(const char *name, char table)
{
	char path[700];
	struct dirent *e;
	MDB_env *env;
	MDB_txn *txn;
	MDB_cursor *cur;
	MDB_val key, val;
	MDB_dbi dbi;
	DIR *dir;

	(void)snprintf(path, sizeof(path), "%s/%s/index", tap_tmpdir(), name);
	if ((dir = opendir(path)) == NULL)
		tap_bail("%s", path);
	while ((e = readdir(dir)) != NULL && e->d_name[0] == '.')
		;
	if (e == NULL)
		tap_bail("%s: empty", path);
	(void)snprintf(path, sizeof(path), "%s/%s/index/%s", tap_tmpdir(),
	    name, e->d_name);
	(void)closedir(dir);
	if (mdb_env_create(&env) != 0 || mdb_env_set_mapsize(env, 1 << 30) !=
	    0 || mdb_env_open(env, path, MDB_NOSUBDIR | MDB_NOLOCK |
	    MDB_NOSYNC, 0600) != 0 || mdb_txn_begin(env, NULL, 0, &txn) != 0 ||
	    mdb_dbi_open(txn, NULL, 0, &dbi) != 0 ||
	    mdb_cursor_open(txn, dbi, &cur) != 0)
		tap_bail("%s", path);
	while (mdb_cursor_get(cur, &key, &val, MDB_NEXT) == 0)
		if (*(char *)key.mv_data == table)
			(void)mdb_cursor_del(cur, 0);
	mdb_cursor_close(cur);
	if (mdb_txn_commit(txn) != 0)
		tap_bail("%s", path);
	mdb_env_close(env);
}

/* How often index files are mapped; -1 if that cannot be told. */
static int
mapped(void)
{
	FILE *maps = fopen("/proc/self/maps", "re");
	char line[1024];
	int cnt = 0;

	if (maps == NULL)
		return -1;
	while (fgets(line, sizeof(line), maps) != NULL)
		cnt += strstr(line, "/index/") != NULL;
	(void)fclose(maps);
	return cnt;
}

/* What is ready is lost from the index: whoever looks next finds it again. */
static void
test_lost(const char *name, unsigned int parts)
{
	struct queue *q = fresh(name);
	struct queue_take how = { .max_messages = 100, .max_bytes = UINT64_MAX,
		.part = 1, .parts = 2 };
	struct queue_claim c;
	uint64_t left = 0;
	uint32_t group;
	int64_t due;
	char key[16];

	for (int i = 0; i < 20; i++) {
		(void)snprintf(key, sizeof(key), "%d", i);
		push(q, key, 1);
	}
	ok(queue_find_group(q, "main", &group) == 0 &&
	    queue_take(q, group, &how, &c, &due) == 1, "%s: a part", name);
	left = 20 - c.messages;
	while (queue_claim_next(q, &c, &(struct queue_message){ .seq = 0 }) ==
	    1)
		;
	ok(left > 0 && queue_settle(q, &c, UINT64_MAX) == 0, "%s: settled", name);
	queue_claim_release(&c);
	queue_close(q);
	lose(name, 'r');
	q = again(name);
	how.part = how.parts = parts;
	is_int(queue_take(q, group, &how, &c, &due), 1, "%s: found", name);
	is_uint(c.messages, left, "%s: all of them", name);
	queue_claim_release(&c);
	queue_close(q);
	ok(mapped() <= 0, "%s: no index stays mapped", name);
}

/* Take for part 1 of 2, and settle all below end; returns how many were taken. */
static uint64_t
take_part(struct queue *q, uint64_t most, uint64_t end)
{
	struct queue_take how = { .max_messages = most, .max_bytes = UINT64_MAX,
		.part = 1, .parts = 2 };
	struct queue_message m;
	struct queue_claim c;
	uint64_t cnt;
	int64_t due;

	if (queue_take(q, 1, &how, &c, &due) != 1)
		return 0;
	cnt = c.messages;
	while (queue_claim_next(q, &c, &m) == 1)
		;
	if (queue_settle(q, &c, end) == -1)
		tap_bail("settle");
	queue_claim_release(&c);
	return cnt;
}

/* Messages are put back before, across and after the group's cursor. */
static void
test_back_behind_part(void)
{
	struct queue *q = fresh("behind");

	push(q, NULL, 10);
	is_uint(take_part(q, 1, 0), 1, "behind: the group's cursor passes one");
	is_uint(take_part(q, 5, 0), 5, "behind: our own passes four more");
	is_uint(take_part(q, 99, UINT64_MAX), 10, "behind: each comes again, once");
	queue_close(q);
}

static void
test_settle_and_take(void)
{
	struct queue_take how = { .max_messages = 1, .max_bytes = UINT64_MAX,
		.taker = QUEUE_COMMAND };
	struct queue_claim *first = queue_claim_open();
	struct queue_claim *second = queue_claim_open();
	struct queue_disposition disposition = { .seq = 0, .kind = QUEUE_ACK };
	struct queue_settlement done = { first, &disposition, 1, -1 };
	struct queue *q = fresh("both");
	uint64_t count;
	int64_t due;

	push(q, "key", 3);
	if (queue_take(q, 1, &how, first, &due) != 1)
		tap_bail("take");
	is_int(queue_settle_and_take(q, &done, 1, 1, &how, second, &due), 1,
	    "a take gets the key that its settlement frees");
	is_int(done.errnum, 0, "that settlement succeeds");
	queue_claim_release(first);

	done.claim = second;
	disposition.seq++;
	is_err(queue_settle_and_take(q, &done, 1, 99, &how, first, &due), ESRCH,
	    "a take from an unknown group fails");
	ok(done.errnum == 0 && queue_depth(q, 1, &count) == 0 && count == 1,
	    "a settlement stands although its take has failed");
	queue_claim_release(second);

	disposition.seq++;
	if (queue_take(q, 1, &how, second, &due) != 1 ||
	    queue_purge(q, 1, &count) == -1)
		tap_bail("purge");
	push(q, "key", 1);
	is_int(queue_settle_and_take(q, &done, 1, 1, &how, first, &due), 1,
	    "a stale settlement does not prevent the take");
	ok(done.errnum == ESTALE && disposition.stale,
	    "it is reported as stale");
	ok(queue_verify(q, NULL, NULL, &count) == 0 && count == 0,
	    "the index agrees with the journal afterwards");
	queue_claim_close(first);
	queue_claim_close(second);
	queue_close(q);
}

static void
lease_message(struct queue *q, char receipt[QUEUE_RECEIPT_MAX])
{
	struct queue_take how = { .max_messages = 1, .max_bytes = UINT64_MAX,
		.taker = QUEUE_LEASE, .lease_ns = 3600 * NUM_NS_PER_S };
	struct queue_message message;
	struct queue_claim claim;
	int64_t due;

	if (queue_take(q, 1, &how, &claim, &due) != 1 ||
	    queue_claim_next(q, &claim, &message) != 1)
		tap_bail("lease");
	queue_format_receipt(q, &claim, &message, receipt);
	queue_claim_release(&claim);
}

/* Returns 0, or the errno with which the receipt was refused. */
static int
use_receipt(struct queue *q, char *receipt, enum queue_disposition_kind kind)
{
	struct queue_disposition disposition = { .kind = kind };
	int errnum;

	if (queue_settle_receipts(q, &receipt, &errnum, 1, &disposition,
	    0) == -1)
		tap_bail("receipt");
	return errnum;
}

static void
test_receipt_of_earlier_lease(void)
{
	char earlier[QUEUE_RECEIPT_MAX], current[QUEUE_RECEIPT_MAX];
	struct queue *q = fresh("leases");

	push(q, NULL, 1);
	lease_message(q, earlier);
	is_int(use_receipt(q, earlier, QUEUE_BACK), 0, "a lease is given back");
	lease_message(q, current);
	is_int(use_receipt(q, earlier, QUEUE_ACK), ESTALE,
	    "its receipt cannot acknowledge the message for the next holder");
	is_int(use_receipt(q, earlier, QUEUE_BACK), ESTALE,
	    "its receipt cannot take the message from the next holder");
	is_int(use_receipt(q, current, QUEUE_ACK), 0,
	    "the receipt of the next holder is still good");
	queue_close(q);
}

static void
push_at(struct queue *q, const char *key, int64_t ts_s, int64_t due_s)
{
	struct queue_message m = { .key = key, .key_len = strlen(key),
		.ts_ns = ts_s * NUM_NS_PER_S, .due_ns = due_s * NUM_NS_PER_S };
	struct queue_batch b;
	struct queue_pushed p;

	queue_batch_init(&b);
	if (queue_batch_add(&b, &m) == -1 ||
	    queue_push(q, &b, 0, &p, NULL) == -1 ||
	    queue_push_commit(q, &p) == -1)
		tap_bail("push");
	queue_batch_release(&b);
}

/* A take for another part enters both messages among the delayed ones. */
static void
test_ready_age_of_overdue(void)
{
	struct queue_take how = { .max_messages = 1, .max_bytes = UINT64_MAX,
		.part = 1, .parts = QUEUE_PARTS_MAX };
	struct queue *q = fresh("overdue");
	struct queue_claim claim;
	struct queue_stats stats;
	int64_t due;

	push_at(q, "a", 30, 20);
	push_at(q, "b", 40, 10);
	if (queue_take(q, 1, &how, &claim, &due) != 0 ||
	    queue_stats(q, &stats) == -1 ||
	    queue_add_slow_stats(q, &stats) == -1)
		tap_bail("stats");
	is_int(stats.groups[0].ready_since_ns / NUM_NS_PER_S, 30,
	    "a message that was due before its push is ready since the push");
	free(stats.groups);
	queue_close(q);
}

int
main(void)
{
	test_ready_age_of_overdue();
	test_receipt_of_earlier_lease();
	test_settle_and_take();
	test_back_behind_part();
	test_lost("lost", 0);
	test_lost("lost-part", 2);
	test_left_unsynced();
	test_reset_within();
	test_once_and_compaction();
	return tap_end();
}
