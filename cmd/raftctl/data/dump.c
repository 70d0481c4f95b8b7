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
read_page(struct client *client, struct entries *all)
{
	const struct entry *last = all->cnt == 0 ? NULL :
	    &all->list[all->cnt - 1];
	struct arguments request = { 0 };
	redisReply *reply;
	bool more;
	size_t i;

	arguments_add(&request, "LIST");
	arguments_add(&request, "");
	arguments_add_bytes(&request, last == NULL ? "" : last->key,
	    last == NULL ? 0 : last->key_len);
	arguments_add(&request, PAGE);
	arguments_add(&request, "TTL");
	reply = client_read(client, &request);
	if (reply_is_error(reply, "ERR") &&
	    strstr(reply->str, "wrong number") != NULL)
		errx(EX_CONFIG, "%s or the leader runs an older release, which "
		    "cannot report when keys expire; see raftctl status",
		    client_get_node_name(client));
	reply_expect(reply, REDIS_REPLY_ARRAY, 1);
	for (i = 1; i < reply->elements; i++) {
		redisReply *const *e = reply->element[i]->element;
		struct entry *new = backup_add_entry(all);

		reply_expect(reply->element[i], REDIS_REPLY_ARRAY, 4);
		new->key = backup_copy_bytes(e[0]->str, e[0]->len);
		new->key_len = e[0]->len;
		new->value = backup_copy_bytes(e[1]->str, e[1]->len);
		new->value_len = e[1]->len;
		new->ttl_ms = e[3]->integer;
	}
	more = reply->element[0]->integer == 1 && reply->elements > 1;
	freeReplyObject(reply);
	return more;
}

/* [revision, put or del or expire, key, value] */
static void
add_change(struct entries *all, redisReply *const e[4])
{
	struct entry *new = backup_add_entry(all);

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
read_changes(struct client *client, const struct options *opt,
    struct entries *all, int64_t from, int64_t to)
{
	struct mono deadline = mono_after(opt->wait_ns);
	int64_t next = from + 1;
	redisReply *reply;
	size_t i;

	while (next <= to) {
		struct arguments request = { 0 };
		char buffer[24];

		arguments_add(&request, "RWATCH");
		arguments_add(&request, "");
		arguments_add_int(&request, buffer, sizeof(buffer), next);
		arguments_add(&request, LOOK_MS);
		reply = client_read(client, &request);
		if (reply_is_error(reply, "COMPACTED"))
			too_many();
		reply_expect(reply, REDIS_REPLY_ARRAY, 1);
		for (i = 1; i < reply->elements; i++) {
			reply_expect(reply->element[i], REDIS_REPLY_ARRAY, 4);
			if (reply->element[i]->element[0]->integer <= to)
				add_change(all, reply->element[i]->element);
		}
		if (reply->element[0]->integer == next) {
			/* This node is behind, or cut off. */
			client_switch_node(client);
			if (mono_passed(deadline))
				errx(EX_UNAVAILABLE, "no node has revision %"
				    PRId64, to);
		}
		next = reply->element[0]->integer;
		freeReplyObject(reply);
	}
}

/*
 * [value, revision, created, ms to live]: false if the key is gone.  One that
 * was written again meanwhile has the time that it has now.
 */
static bool
find_ttl(struct client *client, struct entry *entry)
{
	struct arguments request = { 0 };
	redisReply *reply;
	bool there;

	arguments_add(&request, "GETREV");
	arguments_add_bytes(&request, entry->key, entry->key_len);
	reply = client_read(client, &request);
	if ((there = reply_expect_or_nil(reply, REDIS_REPLY_ARRAY, 4)))
		entry->ttl_ms = reply->element[3]->integer;
	freeReplyObject(reply);
	return there;
}

/*
 * False if a key is gone: when it would have ended is not known any more.  What
 * came in its place is in the next changes.
 */
static bool
find_ttls(struct client *client, struct entries *all)
{
	bool found = true;
	size_t i;

	for (i = 0; i < all->cnt; i++) {
		if (all->list[i].rev == 0)
			continue;
		if (find_ttl(client, &all->list[i]))
			all->list[i].rev = 0;
		else
			found = false;
	}
	return found;
}

static void
print_entry(const struct entry *entry)
{
	struct json_writer *json = ctl_json_begin();

	json_add_bytes(json, "key", entry->key, entry->key_len);
	json_add_bytes(json, "value", entry->value, entry->value_len);
	if (entry->ttl_ms >= 0)
		json_add_int(json, "ttl_ms", entry->ttl_ms);
	ctl_json_print_line(json);
}

/* Without a majority, -c stale settles for the copy of one node. */
static void
choose_source(struct client *client, const struct options *opt)
{
	const char *why;
	uint64_t id;

	client_set_linear(client);		/* pages of several nodes differ */
	if (opt->consistency == NULL || strcmp(opt->consistency,
	    "stale") != 0 || client_finds_majority(client))
		return;
	why = client_describe_failure(client);
	if ((id = client_choose_newest_replica(client)) == 0)
		errx(EX_UNAVAILABLE, "%s; found no copy of the data; if a "
		    "majority is permanently lost, 'raftctl recover' reads the "
		    "logs", why);
	/* Even with -q: nothing in the dump shows it. */
	warnx("no majority answers; dumping the copy of n%" PRIu64
	    ", which may be old", id);
}

int
ctl_dump(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	struct entries all = { 0 };
	struct json_writer *json;
	int64_t from, to, token;
	size_t i, tries = 0;

	ctl_check_operands(argc, argv, 0, 0);
	choose_source(client, opt);
	token = client_read_last_token(client);
	from = client_read_number(client, "REVISION", 0);
	while (read_page(client, &all))
		;
	do {
		if (tries++ == TRIES)
			too_many();
		to = client_read_number(client, "REVISION", 0);
		read_changes(client, opt, &all, from, to);
		backup_keep_newest(&all);
		from = to;
	} while (!find_ttls(client, &all));
	if (!client_verify_cluster(client))
		errx(EX_TEMPFAIL, "these nodes now belong to another cluster; "
		    "no dump was written");
	if (client_is_cluster_unverified(client))
		errx(EX_TEMPFAIL, "%s did not say which cluster it belongs to; "
		    "no dump was written", client_get_node_name(client));
	json = ctl_json_begin();
	json_add_int(json, "raft_dump", 1);
	json_add_int(json, "rev", to);
	if (token > 0)
		json_add_int(json, "token", token);
	ctl_json_print_line(json);
	for (i = 0; i < all.cnt; i++)
		print_entry(&all.list[i]);
	json = ctl_json_begin();
	json_add_int(json, "keys", (int64_t)all.cnt);
	ctl_json_print_line(json);
	ctl_flush_stdout();
	backup_release(&all);
	return EX_OK;
}
