/*
 * dump: write the keys of one revision; raft-dump(5).
 *
 * Keys are read page by page, and others may change them meanwhile.  The
 * history of changes since the first page makes the pages agree: what it says
 * last of a key is what the key was at the last revision.
 */

#include <err.h>
#include <inttypes.h>
#include <string.h>

#include "backup_entries.h"
#include "data.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/usage.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/exits.h"
#include "lib/json/json.h"

#define PAGE		"1000"
#define LOOK_MS		"1000"
#define TRIES		1000		/* each looks at less than the one before */

/* A page of the keys; false: it was the last. */
static bool
read_page(struct client *c, struct entries *all)
{
	const struct entry *last = all->cnt == 0 ? NULL :
	    &all->v[all->cnt - 1];
	struct words w = { 0 };
	redisReply *r;
	bool more;
	size_t i;

	words_add(&w, "LIST");
	words_add(&w, "");
	words_add_bytes(&w, last == NULL ? "" : last->key,
	    last == NULL ? 0 : last->key_len);
	words_add(&w, PAGE);
	words_add(&w, "TTL");
	r = client_read(c, &w);
	if (reply_is(r, "ERR") && strstr(r->str, "wrong number") != NULL)
		errx(EX_CONFIG, "%s or the leader runs an older release, which "
		    "cannot report when keys expire; see raftctl status",
		    client_at(c));
	reply_expect(r, REDIS_REPLY_ARRAY, 1);
	for (i = 1; i < r->elements; i++) {
		redisReply *const *e = r->element[i]->element;
		struct entry *new = backup_add(all);

		reply_expect(r->element[i], REDIS_REPLY_ARRAY, 4);
		new->key = backup_copy_bytes(e[0]->str, e[0]->len);
		new->key_len = e[0]->len;
		new->value = backup_copy_bytes(e[1]->str, e[1]->len);
		new->value_len = e[1]->len;
		new->ttl_ms = e[3]->integer;
	}
	more = r->element[0]->integer == 1 && r->elements > 1;
	freeReplyObject(r);
	return more;
}

/* [revision, put or del or expire, key, value] */
static void
add_change(struct entries *all, redisReply *const e[4])
{
	struct entry *new = backup_add(all);

	new->key = backup_copy_bytes(e[2]->str, e[2]->len);
	new->key_len = e[2]->len;
	if (e[3]->type != REDIS_REPLY_STRING)
		return;
	new->value = backup_copy_bytes(e[3]->str, e[3]->len);
	new->value_len = e[3]->len;
	new->rev = e[0]->integer;
}

static _Noreturn void
too_many(void)
{
	errx(EX_TEMPFAIL,
	    "there were too many changes during the dump; try again");
}

/* What was changed between the two revisions. */
static void
read_changes(struct client *c, const struct options *opt, struct entries *all,
    int64_t from, int64_t to)
{
	struct mono deadline = mono_after(opt->wait_ns);
	int64_t next = from + 1;
	redisReply *r;
	size_t i;

	while (next <= to) {
		struct words w = { 0 };
		char room[24];

		words_add(&w, "RWATCH");
		words_add(&w, "");
		words_add_int(&w, room, sizeof(room), next);
		words_add(&w, LOOK_MS);
		r = client_read(c, &w);
		if (reply_is(r, "COMPACTED"))
			too_many();
		reply_expect(r, REDIS_REPLY_ARRAY, 1);
		for (i = 1; i < r->elements; i++) {
			reply_expect(r->element[i], REDIS_REPLY_ARRAY, 4);
			if (r->element[i]->element[0]->integer <= to)
				add_change(all, r->element[i]->element);
		}
		if (r->element[0]->integer == next) {
			/* This node is behind, or cut off. */
			client_rotate(c);
			if (mono_passed(deadline))
				errx(EX_UNAVAILABLE, "no node has revision %"
				    PRId64, to);
		}
		next = r->element[0]->integer;
		freeReplyObject(r);
	}
}

/*
 * [value, revision, created, ms to live]: false if the key is gone.  One that
 * was written again meanwhile has the time that it has now.
 */
static bool
find_ttl(struct client *c, struct entry *e)
{
	struct words w = { 0 };
	redisReply *r;
	bool there;

	words_add(&w, "GETREV");
	words_add_bytes(&w, e->key, e->key_len);
	r = client_read(c, &w);
	if ((there = reply_some(r, REDIS_REPLY_ARRAY, 4)))
		e->ttl_ms = r->element[3]->integer;
	freeReplyObject(r);
	return there;
}

/*
 * False if a key is gone: when it would have ended is not known any more.  What
 * came in its place is in the next changes.
 */
static bool
find_ttls(struct client *c, struct entries *all)
{
	bool found = true;
	size_t i;

	for (i = 0; i < all->cnt; i++) {
		if (all->v[i].rev == 0)
			continue;
		if (find_ttl(c, &all->v[i]))
			all->v[i].rev = 0;
		else
			found = false;
	}
	return found;
}

static void
print_entry(const struct entry *e)
{
	struct json_writer *o = ctl_json();

	json_add_bytes(o, "key", e->key, e->key_len);
	json_add_bytes(o, "value", e->value, e->value_len);
	if (e->ttl_ms >= 0)
		json_add_int(o, "ttl_ms", e->ttl_ms);
	ctl_json_line(o);
}

/* Without a majority, -c stale settles for the copy of one node. */
static void
choose_source(struct client *c, const struct options *opt)
{
	const char *why;
	uint64_t id;

	client_set_linear(c);		/* pages of several nodes differ */
	if (opt->consistency == NULL ||
	    strcmp(opt->consistency, "stale") != 0 || client_finds_majority(c))
		return;
	why = client_reason(c);
	if ((id = client_choose_copy(c)) == 0)
		errx(EX_UNAVAILABLE, "%s; found no copy of the data; if a "
		    "majority is permanently lost, 'raftctl recover' reads the "
		    "logs", why);
	/* Even with -q: nothing in the dump shows it. */
	warnx("no majority answers; dumping the copy of n%" PRIu64
	    ", which may be old", id);
}

int
ctl_dump(struct client *c, const struct options *opt, int argc, char *argv[])
{
	struct entries all = { 0 };
	struct json_writer *o;
	int64_t from, to, token;
	size_t i, tries = 0;

	ctl_check_operands(argc, argv, 0, 0);
	choose_source(c, opt);
	token = client_last_token(c);
	from = client_number(c, "REVISION", 0);
	while (read_page(c, &all))
		;
	do {
		if (tries++ == TRIES)
			too_many();
		to = client_number(c, "REVISION", 0);
		read_changes(c, opt, &all, from, to);
		backup_settle(&all);
		from = to;
	} while (!find_ttls(c, &all));
	if (!client_same_cluster(c))
		errx(EX_TEMPFAIL, "these nodes now belong to another cluster; "
		    "no dump was written");
	if (client_is_fresh(c))
		errx(EX_TEMPFAIL, "%s did not say which cluster it belongs to; "
		    "no dump was written", client_at(c));
	o = ctl_json();
	json_add_int(o, "raft_dump", 1);
	json_add_int(o, "rev", to);
	if (token > 0)
		json_add_int(o, "token", token);
	ctl_json_line(o);
	for (i = 0; i < all.cnt; i++)
		print_entry(&all.v[i]);
	o = ctl_json();
	json_add_int(o, "keys", (int64_t)all.cnt);
	ctl_json_line(o);
	ctl_flush();
	backup_release(&all);
	return EX_OK;
}
