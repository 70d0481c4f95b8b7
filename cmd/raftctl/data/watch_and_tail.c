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
checked(redisReply *reply)
{
	if (reply == NULL)
		errx(EX_NO, "compacted: these nodes are another cluster "
		    "now, which numbers its revisions and records "
		    "differently");
	if (reply_is_error(reply, "COMPACTED"))
		errx(EX_NO, "compacted: %s", reply->str + strlen("COMPACTED "));
	reply_expect(reply, REDIS_REPLY_ARRAY, 1);
	return reply;
}

static void
print_event(const struct options *opt, const redisReply *e)
{
	static struct buf b;
	struct json_writer *json;

	reply_expect(e, REDIS_REPLY_ARRAY, 4);
	if (opt->json) {
		json = ctl_json_begin();
		json_add_int(json, "rev", e->element[0]->integer);
		ctl_json_add_text(json, "op", e->element[1]->str);
		ctl_json_add_reply(json, "key", e->element[2]);
		if (e->element[3]->type == REDIS_REPLY_STRING)
			ctl_json_add_reply(json, "value", e->element[3]);
		ctl_json_print_record(opt, json);
		return;
	}
	b.len = 0;
	ctl_check_alloc(buf_printf(&b, "%lld\t%s\t", e->element[0]->integer,
	    e->element[1]->str));
	ctl_add_column(opt, &b, e->element[2],
	    e->element[3]->type != REDIS_REPLY_STRING);
	if (e->element[3]->type == REDIS_REPLY_STRING) {
		ctl_check_alloc(buf_put(&b, "\t", 1));
		ctl_add_column(opt, &b, e->element[3], true);
	}
	ctl_print_record(opt, &b);
}

/* How many items one request may bring: -n bounds them in all. */
static int64_t
page(const struct options *opt, uint64_t done)
{
	uint64_t left = opt->count == 0 ? 1000 : opt->count - done;

	return left < 1000 ? (int64_t)left : 1000;
}

redisReply *
ctl_read_changes(struct client *client, const char *prefix, int64_t from,
    int64_t max)
{
	struct arguments request = { 0 };
	char buffer[3][32];
	redisReply *reply;

	arguments_add(&request, "RWATCH");
	arguments_add(&request, prefix);
	arguments_add_int(&request, buffer[0], 32, from);
	arguments_add_int(&request, buffer[1], 32, BLOCK_MS);
	arguments_add_int(&request, buffer[2], 32, max);
	reply = client_read_stream(client, &request);
	if (reply != NULL && reply->type == REDIS_REPLY_ARRAY &&
	    reply->elements == 1)
		client_check_idle_stream(client, "REVISION",
		    reply->element[0]->integer);
	return reply;
}

int
ctl_print_changes(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	int64_t from = opt->has_rev ? (int64_t)opt->rev : 0, next;
	uint64_t done = 0;
	redisReply *reply;
	size_t i;

	ctl_check_operands(argc, argv, 0, 1);
	/* "Now" is what a majority agrees on, not what one node has seen. */
	next = client_read_number(client, "REVISION", 0) + 1;
	if (from > next)
		errx(EX_NO, "revision %" PRId64 " does not exist yet; the last "
		    "one is %" PRId64, from, next - 1);
	if (from == 0)
		from = next;
	while (opt->count == 0 || done < opt->count) {
		reply = checked(ctl_read_changes(client,
		    argc == 1 ? argv[0] : "", from, page(opt, done)));
		for (i = 1; i < reply->elements; i++, done++)
			print_event(opt, reply->element[i]);
		from = reply->element[0]->integer;
		freeReplyObject(reply);
		ctl_flush_and_check_reader();
	}
	return EX_OK;
}

int
ctl_tail(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	int64_t from = opt->has_rev ? (int64_t)opt->rev : 0, end;
	struct mono deadline;
	static struct buf b;
	uint64_t done = 0;
	char buffer[3][32];
	redisReply *reply;
	size_t i;

	ctl_check_operands(argc, argv, 0, 0);
	if (from == 0) {
		from = client_read_number(client, "RECORDS", 0);
		if (from > 1 && !opt->quiet)
			warnx("records before %" PRId64 " are no longer kept",
			    from);
	}
	end = client_read_number(client, "RECORDS", 1);
	if (from > end)
		errx(EX_NO, "record %" PRId64 " does not exist yet; "
		    "the last one is %" PRId64, from, end - 1);
	if (opt->follow)
		end = INT64_MAX;
	deadline = mono_after(opt->wait_ns);
	while (from < end && (opt->count == 0 || done < opt->count)) {
		struct arguments request = { 0 };

		arguments_add(&request, "TAIL");
		arguments_add_int(&request, buffer[0], 32, from);
		arguments_add_int(&request, buffer[1], 32, BLOCK_MS);
		arguments_add_int(&request, buffer[2], 32, page(opt, done));
		reply = checked(client_read_stream(client, &request));
		for (i = 1; i < reply->elements; i++, done++) {
			const redisReply *e = reply->element[i];

			reply_expect(e, REDIS_REPLY_ARRAY, 2);
			if (e->element[0]->integer >= end)
				break;
			b.len = 0;
			if (opt->long_format)
				ctl_check_alloc(buf_printf(&b, "%lld\t",
				    e->element[0]->integer));
			ctl_check_alloc(buf_put(&b, e->element[1]->str,
			    e->element[1]->len));
			ctl_print_record(opt, &b);
		}
		from = reply->element[0]->integer;
		if (reply->elements > 1)
			deadline = mono_after(opt->wait_ns);
		else if (!opt->follow && mono_passed(deadline))
			errx(EX_UNAVAILABLE, "no node that answers has record %"
			    PRId64, from);
		else
			client_check_idle_stream(client, "RECORDS", from);
		freeReplyObject(reply);
		ctl_flush_and_check_reader();
	}
	return EX_OK;
}
