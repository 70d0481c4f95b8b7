/* stream: watch; propose and tail, a pipe that is everywhere. */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/buf.h"
#include "lib/exits.h"
#include "lib/num.h"
#include "lib/raft/limits.h"
#include "raftctl.h"

#define BLOCK_MS	1000
#define BLOCK_NS	INT64_C(3000000000)	/* until a node is given up */
#define BATCH_CNT	500
#define BATCH_BYTES	262144
#define READ_SIZE	65536

static int64_t leader_next;	/* what came next at the leader, at the last look */
static size_t leaderless;	/* looks in a row that found no leader */

/*
 * A cluster that was made again, for example to load a backup, counts from 1 again:
 * our numbers mean something else there, or nothing yet.  Its nodes are new, and so
 * is the connection.
 */
bool
ctl_same_cluster(struct ctl *c)
{
	char name[sizeof(c->home.name)];
	bool same = true;
	redisReply *r;

	if (!c->fresh)
		return true;
	r = ctl_heard(c, redisCommand(c->ctx, "INFO"));
	if (r != NULL && r->type == REDIS_REPLY_STRING) {
		c->fresh = false;
		(void)info_field(r->str, "cluster", name, sizeof(name));
		same = name[0] == '\0' || c->home.name[0] == '\0' ||
		    strcmp(name, c->home.name) == 0;
		(void)strlcpy(c->home.name, name, sizeof(c->home.name));
	}
	freeReplyObject(r);
	if (!same)
		leader_next = 0;
	return same;
}

/*
 * Ask until there is an answer, from whichever node: the number to go on from
 * is ours, so nothing is missed or told twice.  -W bounds how long nobody may
 * answer, not how long nothing may happen.  NULL: this is another cluster.
 */
static redisReply *
stream_ask(struct ctl *c, const struct words *w)
{
	struct mono deadline = mono_after(c->wait_ns);
	struct mono tell = c->quiet ? MONO_NEVER : mono_after(NUM_NS_PER_S);
	redisReply *r;

	ctl_begin(c);
	for (;;) {
		bool maybe = false;

		r = ctl_try(c, w, MONO_NEVER, BLOCK_NS, &maybe);
		if (r != NULL && !ctl_same_cluster(c)) {
			freeReplyObject(r);
			return NULL;
		}
		if (r != NULL && r->type == REDIS_REPLY_ARRAY && r->elements > 1)
			leaderless = 0;	/* a busy stream has no time for a look */
		if (r != NULL && !c->fresh && !ctl_error_is(r, "BUSY"))
			return r;
		if (r != NULL)
			ctl_rotate(c);
		freeReplyObject(r);
		if (mono_passed(deadline))
			errx(EX_UNAVAILABLE, "%s", ctl_reason(c));
		if (c->doors_tried >= c->doors_cnt)
			ctl_tell_retry(c, &tell, deadline);
		ctl_nap();
	}
}

/* Or end the program. */
static redisReply *
checked(redisReply *r)
{
	if (r == NULL)
		errx(EX_NO, "compacted: these nodes are another cluster now, and "
		    "its numbers are others");
	if (ctl_error_is(r, "COMPACTED"))
		errx(EX_NO, "compacted: %s", r->str + strlen("COMPACTED "));
	ctl_expect(r, REDIS_REPLY_ARRAY, 1);
	return r;
}

/* The number that comes next, as the leader says; 0: it does not say it. */
static int64_t
next_number(struct ctl *c, const char *command)
{
	redisReply *r = c->ctx == NULL ? NULL :
	    ctl_heard(c, redisCommand(c->ctx, command));
	int64_t next = 0;

	if (r != NULL && r->type == REDIS_REPLY_INTEGER)
		next = r->integer + 1;
	else if (r != NULL && r->type == REDIS_REPLY_ARRAY && r->elements == 2)
		next = r->element[1]->integer;
	freeReplyObject(r);
	return next;
}

/*
 * Nothing has come for a while, up to this number.  That is no answer from a node
 * that knows no leader or cannot reach it, nor from one that has not got what the
 * leader had at the last look.  Then another one is asked.
 */
static void
look_for_leader(struct ctl *c, const char *command, int64_t from)
{
	redisReply *r = c->ctx == NULL ? NULL :
	    ctl_heard(c, redisCommand(c->ctx, "INFO"));
	int64_t next = 0;

	if (r != NULL && from >= leader_next && (r->type != REDIS_REPLY_STRING ||
	    strstr(r->str, "\nleader:n") != NULL))
		next = next_number(c, command);
	if (next != 0) {
		leaderless = 0;
		leader_next = next;
	} else {
		ctl_rotate(c);
		if (++leaderless == c->doors_cnt && !c->quiet)
			warnx("no node has a leader and all data; waiting for "
			    "one");
	}
	freeReplyObject(r);
}

/* A reader that has gone is noticed, although there may be nothing to say. */
static void
flush(void)
{
	struct pollfd out = { .fd = STDOUT_FILENO };

	ctl_flush();
	if (poll(&out, 1, 0) == 1 && (out.revents & POLLERR) != 0) {
		errno = EPIPE;
		ctl_stdout_failed();
	}
}

static int64_t
read_number(struct ctl *c, const char *command, size_t element)
{
	struct words w = { 0 };
	redisReply *r;
	int64_t v;

	words_add(&w, command);
	r = ctl_read(c, &w);
	if (r->type != REDIS_REPLY_INTEGER)
		ctl_expect(r, REDIS_REPLY_ARRAY, element + 1);
	v = r->type == REDIS_REPLY_INTEGER ? r->integer :
	    r->element[element]->integer;
	freeReplyObject(r);
	return v;
}

/* If no file here names the cluster that the number belongs to, the node must. */
int64_t
ctl_number(struct ctl *c, const char *command, size_t element)
{
	struct mono deadline = mono_after(c->wait_ns);

	for (;;) {
		int64_t v = read_number(c, command, element);

		if (c->home.name[0] != '\0')
			return v;
		(void)ctl_same_cluster(c);
		if (!c->fresh)
			return v;
		if (mono_passed(deadline))
			errx(EX_UNAVAILABLE, "%s did not say which cluster it "
			    "belongs to", c->at);
		ctl_rotate(c);
		ctl_nap();
	}
}

static void
print_event(const struct ctl *c, const redisReply *e)
{
	static struct buf b;
	struct json_object *o;

	ctl_expect(e, REDIS_REPLY_ARRAY, 4);
	if (c->json) {
		o = ctl_json();
		ctl_json_int(o, "rev", e->element[0]->integer);
		ctl_json_text(o, "op", e->element[1]->str);
		ctl_json_bytes(o, "key", e->element[2]);
		if (e->element[3]->type == REDIS_REPLY_STRING)
			ctl_json_bytes(o, "value", e->element[3]);
		ctl_json_record(c, o);
		return;
	}
	b.len = 0;
	ctl_must(buf_printf(&b, "%lld\t%s\t", e->element[0]->integer,
	    e->element[1]->str));
	ctl_column(c, &b, e->element[2],
	    e->element[3]->type != REDIS_REPLY_STRING);
	if (e->element[3]->type == REDIS_REPLY_STRING) {
		ctl_must(buf_put(&b, "\t", 1));
		ctl_column(c, &b, e->element[3], true);
	}
	ctl_record(c, &b);
}

/* How many items one request may bring: -n bounds them in all. */
static int64_t
page(const struct ctl *c, uint64_t done)
{
	uint64_t left = c->count == 0 ? 1000 : c->count - done;

	return left < 1000 ? (int64_t)left : 1000;
}

redisReply *
ctl_changes(struct ctl *c, const char *prefix, int64_t from, int64_t max)
{
	struct words w = { 0 };
	char room[3][32];
	redisReply *r;

	words_add(&w, "RWATCH");
	words_add(&w, prefix);
	words_add_int(&w, room[0], 32, from);
	words_add_int(&w, room[1], 32, BLOCK_MS);
	words_add_int(&w, room[2], 32, max);
	r = stream_ask(c, &w);
	if (r != NULL && r->type == REDIS_REPLY_ARRAY && r->elements == 1)
		look_for_leader(c, "REVISION", r->element[0]->integer);
	return r;
}

int
ctl_watch(struct ctl *c, int argc, char *argv[])
{
	int64_t from = c->has_rev ? (int64_t)c->rev : 0, next;
	uint64_t done = 0;
	redisReply *r;
	size_t i;

	if (argc > 1)
		ctl_usage();
	/* "Now" is what a majority agrees on, not what one node has seen. */
	next = ctl_number(c, "REVISION", 0) + 1;
	if (from > next)
		errx(EX_NO, "revision %" PRId64 " does not exist yet; the last "
		    "one is %" PRId64, from, next - 1);
	if (from == 0)
		from = next;
	while (c->count == 0 || done < c->count) {
		r = checked(ctl_changes(c, argc == 1 ? argv[0] : "", from,
		    page(c, done)));
		for (i = 1; i < r->elements; i++, done++)
			print_event(c, r->element[i]);
		from = r->element[0]->integer;
		freeReplyObject(r);
		flush();
	}
	return EX_OK;
}

int
ctl_tail(struct ctl *c, int argc, char *argv[])
{
	int64_t from = c->has_rev ? (int64_t)c->rev : 0, end;
	struct mono deadline;
	static struct buf b;
	uint64_t done = 0;
	char room[3][32];
	redisReply *r;
	size_t i;

	(void)argv;
	if (argc != 0)
		ctl_usage();
	if (from == 0) {
		from = ctl_number(c, "RECORDS", 0);
		if (from > 1 && !c->quiet)
			warnx("records before %" PRId64 " are no longer kept",
			    from);
	}
	end = ctl_number(c, "RECORDS", 1);
	if (from > end)
		errx(EX_NO, "record %" PRId64 " does not exist yet; the last one "
		    "is %" PRId64, from, end - 1);
	if (c->follow)
		end = INT64_MAX;
	deadline = mono_after(c->wait_ns);
	while (from < end && (c->count == 0 || done < c->count)) {
		struct words w = { 0 };

		words_add(&w, "TAIL");
		words_add_int(&w, room[0], 32, from);
		words_add_int(&w, room[1], 32, BLOCK_MS);
		words_add_int(&w, room[2], 32, page(c, done));
		r = checked(stream_ask(c, &w));
		for (i = 1; i < r->elements; i++, done++) {
			const redisReply *e = r->element[i];

			ctl_expect(e, REDIS_REPLY_ARRAY, 2);
			if (e->element[0]->integer >= end)
				break;
			b.len = 0;
			if (c->longer)
				ctl_must(buf_printf(&b, "%lld\t",
				    e->element[0]->integer));
			ctl_must(buf_put(&b, e->element[1]->str,
			    e->element[1]->len));
			ctl_record(c, &b);
		}
		from = r->element[0]->integer;
		if (r->elements > 1)
			deadline = mono_after(c->wait_ns);
		else if (!c->follow && mono_passed(deadline))
			errx(EX_UNAVAILABLE, "no node that answers has record %"
			    PRId64, from);
		else
			look_for_leader(c, "RECORDS", from);
		freeReplyObject(r);
		flush();
	}
	return EX_OK;
}

/* --- propose ------------------------------------------------------------- */

struct proposal {
	struct words w;
	unsigned char *records[BATCH_CNT];
	size_t bytes;
};

static uint64_t proposed;
static bool proposing;

static void
tell_proposed(void)
{
	if (proposing)
		fprintf(stderr, "%s: proposed %" PRIu64 "\n", getprogname(),
		    proposed);
}

static void
send_batch(struct ctl *c, struct proposal *p)
{
	redisReply *r;
	int i;

	if (p->w.cnt <= 1)
		return;
	r = ctl_write(c, &p->w);
	ctl_expect(r, REDIS_REPLY_INTEGER, 0);
	freeReplyObject(r);
	proposed += (uint64_t)p->w.cnt - 1;
	c->begun = true;
	for (i = 1; i < p->w.cnt; i++)
		free(p->records[i - 1]);
	p->w.cnt = 1;
	p->bytes = 0;
}

static void
add_record(struct ctl *c, struct proposal *p, const struct frame_record *rec)
{
	unsigned char *copy;

	if (p->w.cnt > BATCH_CNT - 1 || p->bytes + rec->len > BATCH_BYTES)
		send_batch(c, p);
	if ((copy = malloc(rec->len + 1)) == NULL)
		err(EX_OSERR, NULL);
	memcpy(copy, rec->data, rec->len);
	p->records[p->w.cnt - 1] = copy;
	words_add_bytes(&p->w, copy, rec->len);
	p->bytes += rec->len;
}

/* All records that are whole in the input that has come. */
static void
take_records(struct ctl *c, struct proposal *p, struct frame_reader *r,
    struct buf *in, bool eof)
{
	struct frame_record rec;
	size_t used = 0;
	int rc;

	while ((rc = frame_next(r, in->data + used, in->len - used, eof,
	    &rec)) == 1) {
		add_record(c, p, &rec);
		used += rec.used;
	}
	if (rc == -1 && errno == EMSGSIZE)
		errx(EX_DATAERR, "a record has at most %d bytes",
		    FSM_VALUE_MAX);
	if (rc == -1)
		errx(EX_DATAERR, "the input ends within a record");
	buf_drop(in, used);
}

int
ctl_propose(struct ctl *c, int argc, char *argv[])
{
	static struct proposal p;
	struct pollfd more = { .fd = STDIN_FILENO, .events = POLLIN };
	struct frame_reader r;
	struct buf in = { 0 };
	ssize_t n;

	(void)argv;
	if (argc != 0)
		ctl_usage();
	proposing = true;
	ctl_tell(tell_proposed);
	words_add(&p.w, "PROPOSE");
	frame_reader_init(&r, &c->how, FSM_VALUE_MAX);
	do {
		if (buf_reserve(&in, READ_SIZE) == -1)
			err(EX_OSERR, NULL);
		ctl_await_input(STDIN_FILENO);
		n = read(STDIN_FILENO, in.data + in.len, READ_SIZE);
		if (n == -1 && errno == EINTR)
			continue;
		if (n == -1)
			err(EX_IOERR, "stdin");
		in.len += (size_t)n;
		take_records(c, &p, &r, &in, n == 0);
		/* A live stream: who writes it wants to see them arrive. */
		if (poll(&more, 1, 0) == 0)
			send_batch(c, &p);
	} while (n != 0);
	buf_release(&in);
	send_batch(c, &p);
	ctl_stop_if_caught();
	proposing = false;
	return EX_OK;
}
