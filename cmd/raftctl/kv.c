/* kv: get, put, cas, del, list. */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/buf.h"
#include "lib/exits.h"
#include "lib/num.h"
#include "lib/raft/limits.h"
#include "raftctl.h"

#define DEL_MAX		500		/* keys in one request */

/* [value, revision, created, ms to live or less than 0] */
static void
print_value(const struct ctl *c, const char *key, const redisReply *r)
{
	const redisReply *value = r->element[0];
	struct buf b = { 0 };
	struct json_object *o;

	if (c->json) {
		o = ctl_json();
		ctl_json_text(o, "key", key);
		ctl_json_bytes(o, "value", value);
		ctl_json_int(o, "rev", r->element[1]->integer);
		ctl_json_int(o, "created", r->element[2]->integer);
		if (r->element[3]->integer >= 0)
			ctl_json_int(o, "ttl_ms", r->element[3]->integer);
		ctl_json_record(c, o);
		return;
	}
	if (c->longer)
		ctl_must(buf_printf(&b, "%lld\t", r->element[1]->integer));
	ctl_must(buf_put(&b, value->str, value->len));
	ctl_record(c, &b);
	buf_release(&b);
}

int
ctl_get(struct ctl *c, int argc, char *argv[])
{
	struct words w = { 0 };
	redisReply *r;
	bool there;

	if (argc != 1)
		ctl_usage();
	words_add(&w, "GETREV");
	words_add(&w, argv[0]);
	r = ctl_read(c, &w);
	if ((there = ctl_some(r, REDIS_REPLY_ARRAY, 4)))
		print_value(c, argv[0], r);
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
	char path[64];
	struct stat ours, theirs;

	(void)snprintf(path, sizeof(path), "/proc/%d/fd/0", (int)getppid());
	if (isatty(STDIN_FILENO) || fstat(STDIN_FILENO, &ours) == -1 ||
	    stat(path, &theirs) == -1 || ours.st_dev != theirs.st_dev ||
	    ours.st_ino != theirs.st_ino || S_ISCHR(ours.st_mode))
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
			errx(EX_DATAERR, "a value has at most %d bytes",
			    FSM_VALUE_MAX);
	} while (n != 0);
}

static void
add_terms(const struct ctl *c, struct words *w, char room[3][32])
{
	if (c->absent)
		words_add(w, "NX");
	if (c->has_rev) {
		words_add(w, "IFREV");
		words_add_int(w, room[0], 32, (int64_t)c->rev);
	}
	if (c->old_value != NULL) {
		words_add(w, "IFEQ");
		words_add(w, c->old_value);
	}
	if (c->ttl_ns > 0) {
		words_add(w, "PX");
		words_add_int(w, room[1], 32, c->ttl_ns / NUM_NS_PER_MS);
	}
	if (c->fence != NULL) {
		words_add(w, "FENCE");
		words_add(w, c->fence);
	}
}

/*
 * $(raftctl get key) has lost the newline that echo had put there: should the
 * value not be the old one, it may be that with a newline.  False: that was
 * asked.
 */
static bool
with_newline(struct ctl *c)
{
	static struct buf old;

	if (c->old_value == NULL || old.len > 0)
		return false;
	ctl_must(buf_printf(&old, "%s\n", c->old_value));
	ctl_must(buf_put_byte(&old, '\0'));
	c->old_value = (const char *)old.data;
	return true;
}

static int
set_value(struct ctl *c, const char *key, const char *value, size_t len)
{
	struct words w = { 0 };
	char room[3][32];
	redisReply *r;
	int rc;

	words_add(&w, "SET");
	words_add(&w, key);
	words_add_bytes(&w, value, len);
	add_terms(c, &w, room);
	r = ctl_write(c, &w);
	rc = ctl_some(r, REDIS_REPLY_STATUS, 0) ? EX_OK : EX_NO;
	freeReplyObject(r);
	return rc;
}

static int
set(struct ctl *c, int argc, char *argv[])
{
	struct buf value = { 0 };
	const char *text;
	size_t len;
	int rc;

	if (argc < 1 || argc > 2)
		ctl_usage();
	if (argc == 1 && !c->quiet)
		warn_of_loop(argv[0]);
	if (argc == 1)
		read_value(&value);
	text = argc == 2 ? argv[1] : value.data == NULL ? "" :
	    (const char *)value.data;
	len = argc == 2 ? strlen(argv[1]) : value.len;
	rc = set_value(c, argv[0], text, len);
	if (rc == EX_NO && with_newline(c))
		rc = set_value(c, argv[0], text, len);
	buf_release(&value);
	return rc;
}

int
ctl_put(struct ctl *c, int argc, char *argv[])
{
	if (c->has_rev || c->old_value != NULL || c->absent)
		errx(EX_USAGE, "put takes no condition; use cas");
	return set(c, argc, argv);
}

int
ctl_cas(struct ctl *c, int argc, char *argv[])
{
	if (c->has_rev + (c->old_value != NULL) + c->absent != 1)
		errx(EX_USAGE, "cas needs one of -a, -o and -r");
	return set(c, argc, argv);
}

/* How many of them were there. */
static int64_t
del_some(struct ctl *c, int argc, char *argv[], bool terms)
{
	struct words w = { 0 };
	char room[3][32];
	redisReply *r;
	int64_t cnt;
	int i;

	words_add(&w, terms ? "DELIF" : "DEL");
	for (i = 0; i < argc; i++)
		words_add(&w, argv[i]);
	add_terms(c, &w, room);
	r = ctl_write(c, &w);
	if (c->begun && r->type == REDIS_REPLY_ERROR) {
		warnx("%s", r->str);
		freeReplyObject(r);
		exit(EX_UNKNOWN);
	}
	ctl_expect(r, REDIS_REPLY_INTEGER, 0);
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
ctl_del(struct ctl *c, int argc, char *argv[])
{
	bool terms = c->has_rev || c->old_value != NULL || c->fence != NULL;
	int64_t cnt = 0;
	int i, n;

	if (argc < 1 || (terms && argc != 1))
		ctl_usage();
	if (argc > DEL_MAX)
		ctl_tell(tell_deleted);
	for (i = 0; i < argc; i += n) {
		n = argc - i < DEL_MAX ? argc - i : DEL_MAX;
		cnt += del_some(c, n, argv + i, terms);
		deleted = i + n < argc ? cnt : 0;
		c->begun = deleted > 0;
	}
	if (cnt == 0 && with_newline(c))
		cnt = del_some(c, 1, argv, terms);
	return cnt > 0 ? EX_OK : EX_NO;
}

/* [key, value, revision] */
static void
print_key(const struct ctl *c, const redisReply *e)
{
	static struct buf b;
	struct json_object *o;

	if (c->json) {
		o = ctl_json();
		ctl_json_bytes(o, "key", e->element[0]);
		ctl_json_bytes(o, "value", e->element[1]);
		ctl_json_int(o, "rev", e->element[2]->integer);
		ctl_json_record(c, o);
		return;
	}
	b.len = 0;
	ctl_column(c, &b, e->element[0], !c->longer);
	if (c->longer) {
		ctl_must(buf_printf(&b, "\t%lld\t", e->element[2]->integer));
		ctl_column(c, &b, e->element[1], true);
	}
	ctl_record(c, &b);
}

/* One page of the list; false: that was the last. */
static bool
list_page(struct ctl *c, const char *prefix, char **after, size_t *after_len,
    bool *any)
{
	struct words w = { 0 };
	const redisReply *e;
	redisReply *r;
	bool more;
	size_t i;

	words_add(&w, "LIST");
	words_add(&w, prefix);
	words_add_bytes(&w, *after == NULL ? "" : *after, *after_len);
	r = ctl_read(c, &w);
	ctl_expect(r, REDIS_REPLY_ARRAY, 1);
	for (i = 1; i < r->elements; i++) {
		e = r->element[i];
		ctl_expect(e, REDIS_REPLY_ARRAY, 3);
		*any = true;
		print_key(c, e);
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
ctl_list(struct ctl *c, int argc, char *argv[])
{
	char *after = NULL;
	size_t after_len = 0;
	bool any = false, more;

	if (argc > 1)
		ctl_usage();
	do
		more = list_page(c, argc == 1 ? argv[0] : "", &after,
		    &after_len, &any);
	while (more);
	ctl_flush();
	free(after);
	return any ? EX_OK : EX_NO;
}
