/* kv: the verbs get, put, cas, del and list. */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "data.h"
#include "detect_shared_stdin.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/signals.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/raft/limits.h"

#define READ_SIZE	65536
/* One request deletes at most this many keys. */
#define DEL_MAX		500

/*
 * Print a reply to GETREV.  Its time to live is negative if the key has none.
 */
static void
print_value(const struct options *opt, const char *key, const redisReply *reply)
{
	const redisReply *value = reply->element[GETREV_VALUE];
	struct buf record = { 0 };
	struct json_writer *json;

	if (opt->json) {
		json = ctl_json_begin();
		ctl_json_add_text(json, "key", key);
		ctl_json_add_reply_text(json, "value", value);
		json_add_int(json, "rev",
		    reply->element[GETREV_REVISION]->integer);
		json_add_int(json, "created",
		    reply->element[GETREV_CREATED]->integer);
		if (reply->element[GETREV_TTL]->integer >= 0)
			json_add_int(json, "ttl_ms",
			    reply->element[GETREV_TTL]->integer);
		ctl_json_print_record(opt, json);
		return;
	}
	if (opt->long_format)
		ctl_check_alloc(buf_printf(&record, "%lld\t",
		    reply->element[GETREV_REVISION]->integer));
	ctl_check_alloc(buf_put(&record, value->str, value->len));
	ctl_print_record(opt, &record);
	buf_release(&record);
}

int
ctl_get(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	struct arguments request = { 0 };
	redisReply *reply;
	bool exists;

	ctl_require_operand_count(argc, argv, 1, 1);
	arguments_add(&request, "GETREV");
	arguments_add(&request, argv[0]);
	reply = client_read(client, &request);
	if ((exists =
	    reply_expect_or_nil(reply, REDIS_REPLY_ARRAY, GETREV_FIELDS)))
		print_value(opt, argv[0], reply);
	ctl_flush_stdout();
	freeReplyObject(reply);
	return exists ? EX_OK : EX_NO;
}

/*
 * In a "while read" loop, an empty and unquoted value vanishes from the command
 * line.  put would then consume the rest of the loop's input as the value.
 */
static void
warn_if_stdin_is_shared(const char *key)
{
	if (!is_stdin_shared_with_caller())
		return;
	warnx("%s: no value given; reading the rest of standard input, from "
	    "which the calling program reads too (write an empty value as "
	    "\"\")", key);
}

static void
read_value_from_stdin(struct buf *value)
{
	ssize_t len;

	do {
		if (buf_reserve(value, READ_SIZE) == -1)
			err(EX_OSERR, NULL);
		len = read(STDIN_FILENO, value->data + value->len, READ_SIZE);
		if (len == -1 && errno == EINTR)
			continue;
		if (len == -1)
			err(EX_IOERR, "stdin");
		value->len += (size_t)len;
		if (value->len > FSM_VALUE_MAX)
			errx(EX_DATAERR, "the value is too long (limit: %d "
			    "bytes)", FSM_VALUE_MAX);
	} while (len != 0);
}

/* Append the conditions, the time to live and the fence to a write request. */
static void
add_write_options(const struct options *opt, struct arguments *request,
    char buffer[3][32])
{
	if (opt->absent)
		arguments_add(request, "NX");
	if (opt->has_rev) {
		arguments_add(request, "IFREV");
		arguments_add_int(request, buffer[0], 32, (int64_t)opt->rev);
	}
	if (opt->old_value != NULL) {
		arguments_add(request, "IFEQ");
		arguments_add(request, opt->old_value);
	}
	if (opt->ttl_ns > 0) {
		arguments_add(request, "PX");
		arguments_add_int(request, buffer[1], 32,
		    opt->ttl_ns / NUM_NS_PER_MS);
	}
	if (opt->fence != NULL) {
		arguments_add(request, "FENCE");
		arguments_add(request, opt->fence);
	}
}

/*
 * The shell strips the final newline from $(raftctl get key).  So if -o does
 * not match, it is tried again with a newline.  Return the options for that
 * try.
 */
static const struct options *
add_newline_to_old_value(const struct options *opt)
{
	static struct options second;
	static struct buf old;

	ctl_check_alloc(buf_printf(&old, "%s\n", opt->old_value));
	ctl_check_alloc(buf_put_byte(&old, '\0'));
	second = *opt;
	second.old_value = (const char *)old.data;
	return &second;
}

static int
send_set_request(struct client *client, const struct options *opt,
    const char *key, const char *value, size_t len)
{
	struct arguments request = { 0 };
	char buffer[3][32];
	redisReply *reply;
	int rc;

	arguments_add(&request, "SET");
	arguments_add(&request, key);
	arguments_add_bytes(&request, value, len);
	add_write_options(opt, &request, buffer);
	reply = client_write(client, &request);
	rc = reply_expect_or_nil(reply, REDIS_REPLY_STATUS, 0) ? EX_OK : EX_NO;
	freeReplyObject(reply);
	return rc;
}

static int
set_key(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	struct buf value = { 0 };
	const char *text;
	size_t len;
	int rc;

	ctl_require_operand_count(argc, argv, 1, 2);
	if (argc == 2) {
		text = argv[1];
		len = strlen(text);
	} else {
		if (!opt->quiet)
			warn_if_stdin_is_shared(argv[0]);
		read_value_from_stdin(&value);
		text = value.data == NULL ? "" : (const char *)value.data;
		len = value.len;
	}
	rc = send_set_request(client, opt, argv[0], text, len);
	if (rc == EX_NO && opt->old_value != NULL)
		rc = send_set_request(client, add_newline_to_old_value(opt),
		    argv[0], text, len);
	buf_release(&value);
	return rc;
}

int
ctl_put(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	if (opt->has_rev || opt->old_value != NULL || opt->absent)
		ctl_usage_error("put takes no condition; use cas");
	return set_key(client, opt, argc, argv);
}

int
ctl_cas(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	if (opt->has_rev + (opt->old_value != NULL) + opt->absent != 1)
		ctl_usage_error("cas needs one of -a, -o and -r");
	return set_key(client, opt, argc, argv);
}

/* Delete keys with one request, and return how many of them existed. */
static int64_t
delete_batch(struct client *client, const struct options *opt, int argc,
    char *argv[], bool is_conditional)
{
	struct arguments request = { 0 };
	char buffer[3][32];
	redisReply *reply;
	int64_t cnt;
	int i;

	arguments_add(&request, is_conditional ? "DELIF" : "DEL");
	for (i = 0; i < argc; i++)
		arguments_add(&request, argv[i]);
	add_write_options(opt, &request, buffer);
	reply = client_write(client, &request);
	if (client_is_partly_done(client) && reply->type == REDIS_REPLY_ERROR) {
		warnx("%s", reply->str);
		freeReplyObject(reply);
		exit(EX_UNKNOWN);
	}
	reply_expect(reply, REDIS_REPLY_INTEGER, 0);
	cnt = reply->integer;
	freeReplyObject(reply);
	return cnt;
}

/* The number of keys deleted so far, as long as more batches follow. */
static int64_t deleted_cnt;

static void
report_partial_deletion(void)
{
	if (deleted_cnt > 0)
		warnx("%" PRId64 " keys are deleted, the others may be left",
		    deleted_cnt);
}

/*
 * Delete the keys in batches.  The verb succeeds if at least one key existed.
 */
int
ctl_del(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	bool is_conditional = opt->has_rev || opt->old_value != NULL ||
	    opt->fence != NULL;
	int64_t cnt = 0;
	int i, batch_cnt;

	if (argc < 1)
		ctl_usage_error("name the keys to delete");
	if (is_conditional && argc != 1)
		ctl_usage_error("-o, -r and -F apply to one key only");
	if (argc > DEL_MAX)
		ctl_register_exit_report(report_partial_deletion);
	for (i = 0; i < argc; i += batch_cnt) {
		batch_cnt = argc - i < DEL_MAX ? argc - i : DEL_MAX;
		cnt += delete_batch(client, opt, batch_cnt, argv + i,
		    is_conditional);
		deleted_cnt = i + batch_cnt < argc ? cnt : 0;
		client_set_partly_done(client, deleted_cnt > 0);
	}
	if (cnt == 0 && opt->old_value != NULL)
		cnt = delete_batch(client, add_newline_to_old_value(opt), 1,
		    argv, is_conditional);
	return cnt > 0 ? EX_OK : EX_NO;
}

/* Print one item of a reply to LIST. */
static void
print_list_entry(const struct options *opt, const redisReply *item)
{
	static struct buf record;
	struct json_writer *json;

	if (opt->json) {
		json = ctl_json_begin();
		ctl_json_add_reply_text(json, "key", item->element[LISTED_KEY]);
		ctl_json_add_reply_text(json, "value",
		    item->element[LISTED_VALUE]);
		json_add_int(json, "rev",
		    item->element[LISTED_REVISION]->integer);
		ctl_json_print_record(opt, json);
		return;
	}
	record.len = 0;
	ctl_append_field(opt, &record, item->element[LISTED_KEY],
	    !opt->long_format);
	if (opt->long_format) {
		ctl_check_alloc(buf_printf(&record, "\t%lld\t",
		    item->element[LISTED_REVISION]->integer));
		ctl_append_field(opt, &record, item->element[LISTED_VALUE],
		    true);
	}
	ctl_print_record(opt, &record);
}

/*
 * Print the page after *last_key, and update it.  Return true if more follow.
 */
static bool
print_next_page(struct client *client, const struct options *opt,
    const char *prefix, char **last_key, size_t *last_key_len,
    bool *has_printed)
{
	struct arguments request = { 0 };
	const redisReply *item;
	redisReply *reply;
	bool more;
	size_t i;

	arguments_add(&request, "LIST");
	arguments_add(&request, prefix);
	arguments_add_bytes(&request, *last_key == NULL ? "" : *last_key,
	    *last_key_len);
	reply = client_read(client, &request);
	reply_expect(reply, REDIS_REPLY_ARRAY, 1);
	for (i = 1; i < reply->elements; i++) {
		item = reply->element[i];
		reply_expect(item, REDIS_REPLY_ARRAY, 3);
		*has_printed = true;
		print_list_entry(opt, item);
		*last_key_len = item->element[LISTED_KEY]->len;
		free(*last_key);
		if ((*last_key = malloc(*last_key_len + 1)) == NULL)
			err(EX_OSERR, NULL);
		memcpy(*last_key, item->element[LISTED_KEY]->str,
		    *last_key_len + 1);
	}
	more = reply->element[0]->integer == 1 && reply->elements > 1;
	freeReplyObject(reply);
	return more;
}

int
ctl_list(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	char *after = NULL;
	size_t after_len = 0;
	bool any = false, more;

	ctl_require_operand_count(argc, argv, 0, 1);
	do
		more = print_next_page(client, opt, argc == 1 ? argv[0] : "",
		    &after, &after_len, &any);
	while (more);
	ctl_flush_stdout();
	free(after);
	return any ? EX_OK : EX_NO;
}
