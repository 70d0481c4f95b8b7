/* kv: get, put, cas, del, list. */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "data.h"
#include "shared_stdin.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/signals.h"
#include "cmd/raftctl/base/usage.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/raft/limits.h"

#define DEL_MAX		500		/* keys in one request */

/* [value, revision, created, ms to live or less than 0] */
static void
print_value(const struct options *opt, const char *key, const redisReply *reply)
{
	const redisReply *value = reply->element[0];
	struct buf b = { 0 };
	struct json_writer *json;

	if (opt->json) {
		json = ctl_json_begin();
		ctl_json_add_text(json, "key", key);
		ctl_json_add_reply(json, "value", value);
		json_add_int(json, "rev", reply->element[1]->integer);
		json_add_int(json, "created", reply->element[2]->integer);
		if (reply->element[3]->integer >= 0)
			json_add_int(json, "ttl_ms",
			    reply->element[3]->integer);
		ctl_json_print_record(opt, json);
		return;
	}
	if (opt->long_format)
		ctl_check_alloc(buf_printf(&b, "%lld\t",
		    reply->element[1]->integer));
	ctl_check_alloc(buf_put(&b, value->str, value->len));
	ctl_print_record(opt, &b);
	buf_release(&b);
}

int
ctl_get(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	struct arguments request = { 0 };
	redisReply *reply;
	bool there;

	ctl_check_operands(argc, argv, 1, 1);
	arguments_add(&request, "GETREV");
	arguments_add(&request, argv[0]);
	reply = client_read(client, &request);
	if ((there = reply_expect_or_nil(reply, REDIS_REPLY_ARRAY, 4)))
		print_value(opt, argv[0], reply);
	ctl_flush_stdout();
	freeReplyObject(reply);
	return there ? EX_OK : EX_NO;
}

/*
 * In a loop of the shell that reads the same input, a value that is empty and
 * not quoted makes us take the rest of it.
 */
static void
warn_of_loop(const char *key)
{
	if (!is_stdin_shared_with_caller())
		return;
	warnx("%s: no value given; reading the rest of standard input, from "
	    "which the calling program reads too (write an empty value as "
	    "\"\")", key);
}

static void
read_value(struct buf *b)
{
	ssize_t n;

	do {
		if (buf_reserve(b, 65536) == -1)
			err(EX_OSERR, NULL);
		n = read(STDIN_FILENO, b->data + b->len, 65536);
		if (n == -1 && errno == EINTR)
			continue;
		if (n == -1)
			err(EX_IOERR, "stdin");
		b->len += (size_t)n;
		if (b->len > FSM_VALUE_MAX)
			errx(EX_DATAERR, "the value is too long (limit: %d "
			    "bytes)", FSM_VALUE_MAX);
	} while (n != 0);
}

static void
add_terms(const struct options *opt, struct arguments *request,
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
 * $(raftctl get key) has lost the newline that echo had put there: should the
 * value not be the old one, it may be that with a newline.  Returns the options
 * for that second try.
 */
static const struct options *
with_newline(const struct options *opt)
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
set_value(struct client *client, const struct options *opt, const char *key,
    const char *value, size_t len)
{
	struct arguments request = { 0 };
	char buffer[3][32];
	redisReply *reply;
	int rc;

	arguments_add(&request, "SET");
	arguments_add(&request, key);
	arguments_add_bytes(&request, value, len);
	add_terms(opt, &request, buffer);
	reply = client_write(client, &request);
	rc = reply_expect_or_nil(reply, REDIS_REPLY_STATUS, 0) ? EX_OK : EX_NO;
	freeReplyObject(reply);
	return rc;
}

static int
set(struct client *client, const struct options *opt, int argc, char *argv[])
{
	struct buf value = { 0 };
	const char *text;
	size_t len;
	int rc;

	ctl_check_operands(argc, argv, 1, 2);
	if (argc == 1 && !opt->quiet)
		warn_of_loop(argv[0]);
	if (argc == 1)
		read_value(&value);
	text = argc == 2 ? argv[1] : value.data == NULL ? "" :
	    (const char *)value.data;
	len = argc == 2 ? strlen(argv[1]) : value.len;
	rc = set_value(client, opt, argv[0], text, len);
	if (rc == EX_NO && opt->old_value != NULL)
		rc = set_value(client, with_newline(opt), argv[0], text, len);
	buf_release(&value);
	return rc;
}

int
ctl_put(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	if (opt->has_rev || opt->old_value != NULL || opt->absent)
		ctl_usage_error("put takes no condition; use cas");
	return set(client, opt, argc, argv);
}

int
ctl_cas(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	if (opt->has_rev + (opt->old_value != NULL) + opt->absent != 1)
		ctl_usage_error("cas needs one of -a, -o and -r");
	return set(client, opt, argc, argv);
}

/* How many of them were there. */
static int64_t
del_some(struct client *client, const struct options *opt, int argc,
    char *argv[], bool terms)
{
	struct arguments request = { 0 };
	char buffer[3][32];
	redisReply *reply;
	int64_t cnt;
	int i;

	arguments_add(&request, terms ? "DELIF" : "DEL");
	for (i = 0; i < argc; i++)
		arguments_add(&request, argv[i]);
	add_terms(opt, &request, buffer);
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

static int64_t deleted;		/* in the parts that are done */

static void
tell_deleted(void)
{
	if (deleted > 0)
		warnx("%" PRId64 " keys are deleted, the others may be left",
		    deleted);
}

/* 0 if one at least was there.  More keys than fit into a request go in parts. */
int
ctl_del(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	bool terms = opt->has_rev || opt->old_value != NULL ||
	    opt->fence != NULL;
	int64_t cnt = 0;
	int i, n;

	if (argc < 1)
		ctl_usage_error("name the keys to delete");
	if (terms && argc != 1)
		ctl_usage_error("-o, -r and -F apply to one key only");
	if (argc > DEL_MAX)
		ctl_report_at_exit(tell_deleted);
	for (i = 0; i < argc; i += n) {
		n = argc - i < DEL_MAX ? argc - i : DEL_MAX;
		cnt += del_some(client, opt, n, argv + i, terms);
		deleted = i + n < argc ? cnt : 0;
		client_set_partly_done(client, deleted > 0);
	}
	if (cnt == 0 && opt->old_value != NULL)
		cnt = del_some(client, with_newline(opt), 1, argv, terms);
	return cnt > 0 ? EX_OK : EX_NO;
}

/* [key, value, revision] */
static void
print_key(const struct options *opt, const redisReply *e)
{
	static struct buf b;
	struct json_writer *json;

	if (opt->json) {
		json = ctl_json_begin();
		ctl_json_add_reply(json, "key", e->element[0]);
		ctl_json_add_reply(json, "value", e->element[1]);
		json_add_int(json, "rev", e->element[2]->integer);
		ctl_json_print_record(opt, json);
		return;
	}
	b.len = 0;
	ctl_add_column(opt, &b, e->element[0], !opt->long_format);
	if (opt->long_format) {
		ctl_check_alloc(buf_printf(&b, "\t%lld\t",
		    e->element[2]->integer));
		ctl_add_column(opt, &b, e->element[1], true);
	}
	ctl_print_record(opt, &b);
}

/* One page of the list; false: that was the last. */
static bool
list_page(struct client *client, const struct options *opt, const char *prefix,
    char **after, size_t *after_len, bool *any)
{
	struct arguments request = { 0 };
	const redisReply *e;
	redisReply *reply;
	bool more;
	size_t i;

	arguments_add(&request, "LIST");
	arguments_add(&request, prefix);
	arguments_add_bytes(&request, *after == NULL ? "" : *after, *after_len);
	reply = client_read(client, &request);
	reply_expect(reply, REDIS_REPLY_ARRAY, 1);
	for (i = 1; i < reply->elements; i++) {
		e = reply->element[i];
		reply_expect(e, REDIS_REPLY_ARRAY, 3);
		*any = true;
		print_key(opt, e);
		*after_len = e->element[0]->len;
		free(*after);
		if ((*after = malloc(*after_len + 1)) == NULL)
			err(EX_OSERR, NULL);
		memcpy(*after, e->element[0]->str, *after_len + 1);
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

	ctl_check_operands(argc, argv, 0, 1);
	do
		more = list_page(client, opt, argc == 1 ? argv[0] : "", &after,
		    &after_len, &any);
	while (more);
	ctl_flush_stdout();
	free(after);
	return any ? EX_OK : EX_NO;
}
