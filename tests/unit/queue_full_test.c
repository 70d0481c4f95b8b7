/*
 * queue: a full disk, a small one of our own.  Producers are refused; consumers
 * and compaction go on, however long, and make room for producers again.
 */

#include <sys/mount.h>

#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>

#include "lib/queue/admin.h"
#include "lib/queue/claim.h"

#include "tap.h"

static char disk[300], path[320];

static bool
mount_disk(void)
{
	(void)snprintf(disk, sizeof(disk), "%s/disk", tap_tmpdir());
	(void)snprintf(path, sizeof(path), "%s/q", disk);
	return mkdir(disk, 0700) == 0 && unshare(CLONE_NEWNS) == 0 &&
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
	    mount("tmpfs", disk, "tmpfs", 0, "size=12m") == 0;
}

static struct queue *
fresh(void)
{
	static const struct queue_create how = { .gid = (gid_t)-1,
		.segment = 1 << 20 };
	struct queue *q = NULL;

	if (queue_create(path, &how) == -1 ||
	    queue_open(&q, path, QUEUE_USE, NULL, NULL) == -1)
		tap_bail("%s", path);
	return q;
}

static int
push(struct queue *q, unsigned int count)
{
	static const char text[300];
	struct queue_message m = { .payload = text, .payload_len = sizeof(text) };
	struct queue_batch b;
	struct queue_pushed p;
	int r = -1;

	queue_batch_init(&b);
	for (unsigned int i = 0; i < count; i++)
		if (queue_batch_add(&b, &m) == -1)
			tap_bail("batch");
	if (queue_push(q, &b, 0, &p, NULL) == 0)
		r = queue_push_commit(q, &p);
	queue_batch_release(&b);
	return r;
}

static void
fill_with_other_file(void)
{
	static const char zeros[4096];
	char filler[320];
	int fd;

	(void)snprintf(filler, sizeof(filler), "%s/filler", disk);
	fd = open(filler, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	while (write(fd, zeros, sizeof(zeros)) > 0)
		;
	(void)close(fd);
}

/* Until nothing more finds room, ours or anybody's. */
static uint64_t
fill(struct queue *q)
{
	uint64_t n = 0;

	while (push(q, 100) == 0)
		n += 100;
	fill_with_other_file();
	return n;
}

/* Take one at a time, each a command's; all but every spare-th are settled. */
static uint64_t
drain(struct queue *q, uint64_t count, uint64_t spare)
{
	struct queue_take how = { .max_messages = 1, .max_bytes = UINT64_MAX,
		.taker = QUEUE_LEASE, .lease_ns = INT64_C(3600000000000) };
	struct queue_claim c;
	struct queue_message m;
	struct queue_disposition disposition = { .kind = QUEUE_ACK };
	uint64_t n;
	int64_t due;

	for (n = 0; n < count; n++) {
		if (queue_take(q, 1, &how, &c, &due) != 1 ||
		    queue_claim_next(q, &c, &m) != 1)
			break;
		disposition.seq = m.seq;
		if ((spare == 0 || n % spare != 0) &&
		    queue_settle_each(q, &c, &disposition, 1) == -1)
			break;
		queue_claim_release(&c);
	}
	if (n < count)
		printf("# after %" PRIu64 ": %s\n", n, strerror(errno));
	return n;
}

static void
resize_disk(const char *option)
{
	if (mount("tmpfs", disk, "tmpfs", MS_REMOUNT, option) == -1)
		tap_bail("remount");
}

static void
push_distinct_keys(struct queue *q, unsigned int count)
{
	struct queue_batch b;
	struct queue_pushed p;

	queue_batch_init(&b);
	for (unsigned int key = 0; key < count; key++) {
		struct queue_message m = { .payload = "", .key = &key,
			.key_len = sizeof(key) };

		if (queue_batch_add(&b, &m) == -1)
			tap_bail("batch");
	}
	if (queue_push(q, &b, 0, &p, NULL) == -1 ||
	    queue_push_commit(q, &p) == -1)
		tap_bail("push");
	queue_batch_release(&b);
}

/* A stream takes much while there is room, and dies when there is none. */
static void
test_large_claims_return(void)
{
	struct queue_take how = { .max_messages = 20000,
		.max_bytes = UINT64_MAX };
	struct queue_claim c;
	struct queue *q;
	int64_t due;

	if (queue_remove(path) == -1)
		tap_bail("remove");
	resize_disk("size=64m");
	q = fresh();
	push_distinct_keys(q, 60000);
	for (int i = 0; i < 3; i++) {
		if (queue_take(q, 1, &how, &c, &due) != 1)
			tap_bail("take");
		queue_claim_release(&c);
	}
	queue_close(q);
	fill_with_other_file();
	if (queue_open(&q, path, QUEUE_USE, NULL, NULL) == -1)
		tap_bail("open");
	is_uint(drain(q, 10, 0), 10, "large claims return on a full disk");
	queue_close(q);
}

int
main(void)
{
	struct queue *q;
	uint64_t all, freed;

	if (!mount_disk()) {
		tap_skip("a full disk", "cannot mount here");
		return tap_end();
	}
	q = fresh();
	all = fill(q);
	ok(all > 10000, "full with %" PRIu64 " messages", all);
	is_err(push(q, 100), ENOSPC, "producers are refused");
	is_uint(drain(q, all, 0), all, "consumers take them all");
	ok(push(q, 100) == 0, "then there is room");
	is_uint(drain(q, 100, 0), 100, "and it is an ordinary queue");

	all = fill(q);
	is_uint(drain(q, all, 3000), all, "all but a few are finished");
	ok(queue_compact(q, &freed) == 0, "compaction goes on");
	ok(push(q, 100) == 0, "then there is room, too");
	queue_close(q);

	q = NULL;
	(void)setenv("DSUTILS_BOOT_ID", "another", 1);
	ok(queue_open(&q, path, QUEUE_USE, NULL, NULL) == 0, "another boot");
	(void)fill(q);
	queue_close(q);
	for (int i = 0; i < 4; i++) {
		char boot[32];

		(void)snprintf(boot, sizeof(boot), "boot-%d", i);
		(void)setenv("DSUTILS_BOOT_ID", boot, 1);
		q = NULL;
		if (queue_open(&q, path, QUEUE_USE, NULL, NULL) == -1)
			break;
		is_uint(drain(q, 1000, 0), 1000, "full, after a boot");
		queue_close(q);
	}
	ok(q != NULL, "and another");
	test_large_claims_return();
	(void)umount2(disk, MNT_DETACH);
	return tap_end();
}
