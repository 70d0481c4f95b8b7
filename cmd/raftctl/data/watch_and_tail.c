/* watch_and_tail: watch and tail, which print what the cluster commits. */

#include <err.h>
#include <inttypes.h>
#include <string.h>

#include "data.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/usage.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define BLOCK_MS	1000

/* Or end the program. */
static redisReply *
checked(redisReply *r)
{
	if (r == NULL)
		errx(EX_NO, "compacted: these nodes are another cluster "
		    "now, which numbers its revisions and records "
		    "differently");
	if (reply_is(r, "COMPACTED"))
		errx(EX_NO, "compacted: %s", r->str + strlen("COMPACTED "));
	reply_expect(r, REDIS_REPLY_ARRAY, 1);
	return r;
}

static void
print_event(const struct options *opt, const redisReply *e)
{
	static struct buf b;
	struct json_writer *o;

	reply_expect(e, REDIS_REPLY_ARRAY, 4);
	if (opt->json) {
		o = ctl_json();
		json_add_int(o, "rev", e->element[0]->integer);
		ctl_json_text(o, "op", e->element[1]->str);
		ctl_json_bytes(o, "key", e->element[2]);
		if (e->element[3]->type == REDIS_REPLY_STRING)
			ctl_json_bytes(o, "value", e->element[3]);
		ctl_json_record(opt, o);
		return;
	}
	b.len = 0;
	ctl_must(buf_printf(&b, "%lld\t%s\t", e->element[0]->integer,
	    e->element[1]->str));
	ctl_column(opt, &b, e->element[2],
	    e->element[3]->type != REDIS_REPLY_STRING);
	if (e->element[3]->type == REDIS_REPLY_STRING) {
		ctl_must(buf_put(&b, "\t", 1));
		ctl_column(opt, &b, e->element[3], true);
	}
	ctl_record(opt, &b);
}

/* How many items one request may bring: -n bounds them in all. */
static int64_t
page(const struct options *opt, uint64_t done)
{
	uint64_t left = opt->count == 0 ? 1000 : opt->count - done;

	return left < 1000 ? (int64_t)left : 1000;
}

redisReply *
ctl_changes(struct client *c, const char *prefix, int64_t from, int64_t max)
{
	struct words w = { 0 };
	char room[3][32];
	redisReply *r;

	words_add(&w, "RWATCH");
	words_add(&w, prefix);
	words_add_int(&w, room[0], 32, from);
	words_add_int(&w, room[1], 32, BLOCK_MS);
	words_add_int(&w, room[2], 32, max);
	r = client_stream(c, &w);
	if (r != NULL && r->type == REDIS_REPLY_ARRAY && r->elements == 1)
		client_stream_idle(c, "REVISION", r->element[0]->integer);
	return r;
}

int
ctl_watch(struct client *c, const struct options *opt, int argc, char *argv[])
{
	int64_t from = opt->has_rev ? (int64_t)opt->rev : 0, next;
	uint64_t done = 0;
	redisReply *r;
	size_t i;

	ctl_check_operands(argc, argv, 0, 1);
	/* "Now" is what a majority agrees on, not what one node has seen. */
	next = client_number(c, "REVISION", 0) + 1;
	if (from > next)
		errx(EX_NO, "revision %" PRId64 " does not exist yet; the last "
		    "one is %" PRId64, from, next - 1);
	if (from == 0)
		from = next;
	while (opt->count == 0 || done < opt->count) {
		r = checked(ctl_changes(c, argc == 1 ? argv[0] : "", from,
		    page(opt, done)));
		for (i = 1; i < r->elements; i++, done++)
			print_event(opt, r->element[i]);
		from = r->element[0]->integer;
		freeReplyObject(r);
		ctl_flush_stream();
	}
	return EX_OK;
}

int
ctl_tail(struct client *c, const struct options *opt, int argc, char *argv[])
{
	int64_t from = opt->has_rev ? (int64_t)opt->rev : 0, end;
	struct mono deadline;
	static struct buf b;
	uint64_t done = 0;
	char room[3][32];
	redisReply *r;
	size_t i;

	ctl_check_operands(argc, argv, 0, 0);
	if (from == 0) {
		from = client_number(c, "RECORDS", 0);
		if (from > 1 && !opt->quiet)
			warnx("records before %" PRId64 " are no longer kept",
			    from);
	}
	end = client_number(c, "RECORDS", 1);
	if (from > end)
		errx(EX_NO, "record %" PRId64 " does not exist yet; the last one "
		    "is %" PRId64, from, end - 1);
	if (opt->follow)
		end = INT64_MAX;
	deadline = mono_after(opt->wait_ns);
	while (from < end && (opt->count == 0 || done < opt->count)) {
		struct words w = { 0 };

		words_add(&w, "TAIL");
		words_add_int(&w, room[0], 32, from);
		words_add_int(&w, room[1], 32, BLOCK_MS);
		words_add_int(&w, room[2], 32, page(opt, done));
		r = checked(client_stream(c, &w));
		for (i = 1; i < r->elements; i++, done++) {
			const redisReply *e = r->element[i];

			reply_expect(e, REDIS_REPLY_ARRAY, 2);
			if (e->element[0]->integer >= end)
				break;
			b.len = 0;
			if (opt->longer)
				ctl_must(buf_printf(&b, "%lld\t",
				    e->element[0]->integer));
			ctl_must(buf_put(&b, e->element[1]->str,
			    e->element[1]->len));
			ctl_record(opt, &b);
		}
		from = r->element[0]->integer;
		if (r->elements > 1)
			deadline = mono_after(opt->wait_ns);
		else if (!opt->follow && mono_passed(deadline))
			errx(EX_UNAVAILABLE, "no node that answers has record %"
			    PRId64, from);
		else
			client_stream_idle(c, "RECORDS", from);
		freeReplyObject(r);
		ctl_flush_stream();
	}
	return EX_OK;
}
