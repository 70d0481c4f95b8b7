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
print_value(const struct options *opt, const char *key, const redisReply *r)
{
	const redisReply *value = r->element[0];
	struct buf b = { 0 };
	struct json_writer *o;

	if (opt->json) {
		o = ctl_json();
		ctl_json_text(o, "key", key);
		ctl_json_bytes(o, "value", value);
		json_add_int(o, "rev", r->element[1]->integer);
		json_add_int(o, "created", r->element[2]->integer);
		if (r->element[3]->integer >= 0)
			json_add_int(o, "ttl_ms", r->element[3]->integer);
		ctl_json_record(opt, o);
		return;
	}
	if (opt->longer)
		ctl_must(buf_printf(&b, "%lld\t", r->element[1]->integer));
	ctl_must(buf_put(&b, value->str, value->len));
	ctl_record(opt, &b);
	buf_release(&b);
}

int
ctl_get(struct client *c, const struct options *opt, int argc, char *argv[])
{
	struct words w = { 0 };
	redisReply *r;
	bool there;

	ctl_check_operands(argc, argv, 1, 1);
	words_add(&w, "GETREV");
	words_add(&w, argv[0]);
	r = client_read(c, &w);
	if ((there = reply_some(r, REDIS_REPLY_ARRAY, 4)))
		print_value(opt, argv[0], r);
	ctl_flush();
	freeReplyObject(r);
	return there ? EX_OK : EX_NO;
}

/*
 * In a loop of the shell that reads the same input, a value that is empty and
 * not quoted makes us take the rest of it.
 */
static void
warn_of_loop(const char *key)
{
	if (!caller_reads_input())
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
add_terms(const struct options *opt, struct words *w, char room[3][32])
{
	if (opt->absent)
		words_add(w, "NX");
	if (opt->has_rev) {
		words_add(w, "IFREV");
		words_add_int(w, room[0], 32, (int64_t)opt->rev);
	}
	if (opt->old_value != NULL) {
		words_add(w, "IFEQ");
		words_add(w, opt->old_value);
	}
	if (opt->ttl_ns > 0) {
		words_add(w, "PX");
		words_add_int(w, room[1], 32, opt->ttl_ns / NUM_NS_PER_MS);
	}
	if (opt->fence != NULL) {
		words_add(w, "FENCE");
		words_add(w, opt->fence);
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

	ctl_must(buf_printf(&old, "%s\n", opt->old_value));
	ctl_must(buf_put_byte(&old, '\0'));
	second = *opt;
	second.old_value = (const char *)old.data;
	return &second;
}

static int
set_value(struct client *c, const struct options *opt, const char *key,
    const char *value, size_t len)
{
	struct words w = { 0 };
	char room[3][32];
	redisReply *r;
	int rc;

	words_add(&w, "SET");
	words_add(&w, key);
	words_add_bytes(&w, value, len);
	add_terms(opt, &w, room);
	r = client_write(c, &w);
	rc = reply_some(r, REDIS_REPLY_STATUS, 0) ? EX_OK : EX_NO;
	freeReplyObject(r);
	return rc;
}

static int
set(struct client *c, const struct options *opt, int argc, char *argv[])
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
	rc = set_value(c, opt, argv[0], text, len);
	if (rc == EX_NO && opt->old_value != NULL)
		rc = set_value(c, with_newline(opt), argv[0], text, len);
	buf_release(&value);
	return rc;
}

int
ctl_put(struct client *c, const struct options *opt, int argc, char *argv[])
{
	if (opt->has_rev || opt->old_value != NULL || opt->absent)
		ctl_usage("put takes no condition; use cas");
	return set(c, opt, argc, argv);
}

int
ctl_cas(struct client *c, const struct options *opt, int argc, char *argv[])
{
	if (opt->has_rev + (opt->old_value != NULL) + opt->absent != 1)
		ctl_usage("cas needs one of -a, -o and -r");
	return set(c, opt, argc, argv);
}

/* How many of them were there. */
static int64_t
del_some(struct client *c, const struct options *opt, int argc, char *argv[],
    bool terms)
{
	struct words w = { 0 };
	char room[3][32];
	redisReply *r;
	int64_t cnt;
	int i;

	words_add(&w, terms ? "DELIF" : "DEL");
	for (i = 0; i < argc; i++)
		words_add(&w, argv[i]);
	add_terms(opt, &w, room);
	r = client_write(c, &w);
	if (client_begun(c) && r->type == REDIS_REPLY_ERROR) {
		warnx("%s", r->str);
		freeReplyObject(r);
		exit(EX_UNKNOWN);
	}
	reply_expect(r, REDIS_REPLY_INTEGER, 0);
	cnt = r->integer;
	freeReplyObject(r);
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
ctl_del(struct client *c, const struct options *opt, int argc, char *argv[])
{
	bool terms = opt->has_rev || opt->old_value != NULL ||
	    opt->fence != NULL;
	int64_t cnt = 0;
	int i, n;

	if (argc < 1)
		ctl_usage("name the keys to delete");
	if (terms && argc != 1)
		ctl_usage("-o, -r and -F apply to one key only");
	if (argc > DEL_MAX)
		ctl_tell(tell_deleted);
	for (i = 0; i < argc; i += n) {
		n = argc - i < DEL_MAX ? argc - i : DEL_MAX;
		cnt += del_some(c, opt, n, argv + i, terms);
		deleted = i + n < argc ? cnt : 0;
		client_set_begun(c, deleted > 0);
	}
	if (cnt == 0 && opt->old_value != NULL)
		cnt = del_some(c, with_newline(opt), 1, argv, terms);
	return cnt > 0 ? EX_OK : EX_NO;
}

/* [key, value, revision] */
static void
print_key(const struct options *opt, const redisReply *e)
{
	static struct buf b;
	struct json_writer *o;

	if (opt->json) {
		o = ctl_json();
		ctl_json_bytes(o, "key", e->element[0]);
		ctl_json_bytes(o, "value", e->element[1]);
		json_add_int(o, "rev", e->element[2]->integer);
		ctl_json_record(opt, o);
		return;
	}
	b.len = 0;
	ctl_column(opt, &b, e->element[0], !opt->longer);
	if (opt->longer) {
		ctl_must(buf_printf(&b, "\t%lld\t", e->element[2]->integer));
		ctl_column(opt, &b, e->element[1], true);
	}
	ctl_record(opt, &b);
}

/* One page of the list; false: that was the last. */
static bool
list_page(struct client *c, const struct options *opt, const char *prefix,
    char **after, size_t *after_len, bool *any)
{
	struct words w = { 0 };
	const redisReply *e;
	redisReply *r;
	bool more;
	size_t i;

	words_add(&w, "LIST");
	words_add(&w, prefix);
	words_add_bytes(&w, *after == NULL ? "" : *after, *after_len);
	r = client_read(c, &w);
	reply_expect(r, REDIS_REPLY_ARRAY, 1);
	for (i = 1; i < r->elements; i++) {
		e = r->element[i];
		reply_expect(e, REDIS_REPLY_ARRAY, 3);
		*any = true;
		print_key(opt, e);
		*after_len = e->element[0]->len;
		free(*after);
		if ((*after = malloc(*after_len + 1)) == NULL)
			err(EX_OSERR, NULL);
		memcpy(*after, e->element[0]->str, *after_len + 1);
	}
	more = r->element[0]->integer == 1 && r->elements > 1;
	freeReplyObject(r);
	return more;
}

int
ctl_list(struct client *c, const struct options *opt, int argc, char *argv[])
{
	char *after = NULL;
	size_t after_len = 0;
	bool any = false, more;

	ctl_check_operands(argc, argv, 0, 1);
	do
		more = list_page(c, opt, argc == 1 ? argv[0] : "", &after,
		    &after_len, &any);
	while (more);
	ctl_flush();
	free(after);
	return any ? EX_OK : EX_NO;
}
