/*
 * watch_and_tail: print changes of keys, or records of the log, as the cluster
 * commits them.
 */

#include <err.h>
#include <inttypes.h>
#include <string.h>

#include "data.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define BLOCK_MS	1000	/* A node waits this long for new data. */
#define PAGE_MAX	1000

/* These are the positions of the numbers in a reply to RECORDS. */
enum { RECORDS_OLDEST, RECORDS_NEXT };

/*
 * Return the reply if it holds the next position, followed by any items.  Exit
 * if the stream cannot continue without a gap.
 */
static redisReply *
expect_stream_page(redisReply *reply)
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
print_change(const struct options *opt, const redisReply *change)
{
	static struct buf line;
	struct json_writer *json;

	reply_expect(change, REDIS_REPLY_ARRAY, CHANGE_FIELDS);
	if (opt->json) {
		json = ctl_json_begin();
		json_add_int(json, "rev",
		    change->element[CHANGE_REVISION]->integer);
		ctl_json_add_text(json, "op",
		    change->element[CHANGE_KIND]->str);
		ctl_json_add_reply_text(json, "key",
		    change->element[CHANGE_KEY]);
		if (change->element[CHANGE_VALUE]->type == REDIS_REPLY_STRING)
			ctl_json_add_reply_text(json, "value",
			    change->element[CHANGE_VALUE]);
		ctl_json_print_record(opt, json);
		return;
	}
	line.len = 0;
	ctl_check_alloc(buf_printf(&line, "%lld\t%s\t",
	    change->element[CHANGE_REVISION]->integer,
	    change->element[CHANGE_KIND]->str));
	ctl_append_field(opt, &line, change->element[CHANGE_KEY],
	    change->element[CHANGE_VALUE]->type != REDIS_REPLY_STRING);
	if (change->element[CHANGE_VALUE]->type == REDIS_REPLY_STRING) {
		ctl_check_alloc(buf_put(&line, "\t", 1));
		ctl_append_field(opt, &line, change->element[CHANGE_VALUE],
		    true);
	}
	ctl_print_record(opt, &line);
}

/* Return how many items to request next, without exceeding the total of -n. */
static int64_t
choose_page_size(const struct options *opt, uint64_t printed)
{
	uint64_t left = opt->count == 0 ? PAGE_MAX : opt->count - printed;

	return left < PAGE_MAX ? (int64_t)left : PAGE_MAX;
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
		client_fail_over_if_lagging(client, "REVISION",
		    reply->element[0]->integer);
	return reply;
}

int
ctl_print_changes(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	int64_t from = opt->has_rev ? (int64_t)opt->rev : 0, next;
	uint64_t printed = 0;
	redisReply *reply;
	size_t i;

	ctl_require_operand_count(argc, argv, 0, 1);
	/*
	 * By default, start after the last revision that a majority confirms.
	 */
	next = client_query_integer(client, "REVISION", 0) + 1;
	if (from > next)
		errx(EX_NO, "revision %" PRId64 " does not exist yet; the last "
		    "one is %" PRId64, from, next - 1);
	if (from == 0)
		from = next;
	while (opt->count == 0 || printed < opt->count) {
		reply = expect_stream_page(ctl_read_changes(client,
		    argc == 1 ? argv[0] : "", from,
		    choose_page_size(opt, printed)));
		for (i = 1; i < reply->elements; i++, printed++)
			print_change(opt, reply->element[i]);
		from = reply->element[0]->integer;
		freeReplyObject(reply);
		ctl_flush_or_die_if_no_reader();
	}
	return EX_OK;
}

int
ctl_tail(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	int64_t from = opt->has_rev ? (int64_t)opt->rev : 0, end;
	struct mono deadline;
	static struct buf line;
	uint64_t printed = 0;
	char buffer[3][32];
	redisReply *reply;
	size_t i;

	ctl_require_operand_count(argc, argv, 0, 0);
	if (from == 0) {
		from = client_query_integer(client, "RECORDS", RECORDS_OLDEST);
		if (from > 1 && !opt->quiet)
			warnx("records before %" PRId64 " are no longer kept",
			    from);
	}
	end = client_query_integer(client, "RECORDS", RECORDS_NEXT);
	if (from > end)
		errx(EX_NO, "record %" PRId64 " does not exist yet; "
		    "the last one is %" PRId64, from, end - 1);
	if (opt->follow)
		end = INT64_MAX;
	deadline = mono_after(opt->wait_ns);
	while (from < end && (opt->count == 0 || printed < opt->count)) {
		struct arguments request = { 0 };

		arguments_add(&request, "TAIL");
		arguments_add_int(&request, buffer[0], 32, from);
		arguments_add_int(&request, buffer[1], 32, BLOCK_MS);
		arguments_add_int(&request, buffer[2], 32,
		    choose_page_size(opt, printed));
		reply =
		    expect_stream_page(client_read_stream(client, &request));
		for (i = 1; i < reply->elements; i++, printed++) {
			const redisReply *record = reply->element[i];

			reply_expect(record, REDIS_REPLY_ARRAY, RECORD_FIELDS);
			if (record->element[RECORD_NUMBER]->integer >= end)
				break;
			line.len = 0;
			if (opt->long_format)
				ctl_check_alloc(buf_printf(&line, "%lld\t",
				    record->element[RECORD_NUMBER]->integer));
			ctl_check_alloc(buf_put(&line,
			    record->element[RECORD_DATA]->str,
			    record->element[RECORD_DATA]->len));
			ctl_print_record(opt, &line);
		}
		from = reply->element[0]->integer;
		if (reply->elements > 1)
			deadline = mono_after(opt->wait_ns);
		else if (!opt->follow && mono_passed(deadline))
			errx(EX_UNAVAILABLE, "no node that answers has record %"
			    PRId64, from);
		else
			client_fail_over_if_lagging(client, "RECORDS", from);
		freeReplyObject(reply);
		ctl_flush_or_die_if_no_reader();
	}
	return EX_OK;
}
