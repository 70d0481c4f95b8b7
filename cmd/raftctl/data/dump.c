/*
 * dump: write all keys as they were at one revision; see raft-dump(5).
 *
 * The keys are read page by page, while other clients may change them.  To make
 * the pages consistent, all changes since the first page are then applied to
 * them.
 */

#include <err.h>
#include <inttypes.h>
#include <string.h>

#include "backup_entries.h"
#include "data.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/exits.h"
#include "lib/json/json.h"

#define PAGE			"1000"
#define BLOCK_MS		"1000"
#define CATCH_UP_ROUNDS_MAX	1000

/* Read the next page of keys.  Return true if more pages follow. */
static bool
fetch_page_of_keys(struct client *client, struct entries *entries)
{
	const struct entry *last = entries->cnt == 0 ? NULL :
	    &entries->list[entries->cnt - 1];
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
		errx(EX_CONFIG, "%s or the leader runs an older release, "
		    "which cannot report when keys expire; see raftctl status",
		    client_get_node_name(client));
	reply_expect(reply, REDIS_REPLY_ARRAY, 1);
	for (i = 1; i < reply->elements; i++) {
		redisReply *const *fields = reply->element[i]->element;
		struct entry *entry = backup_add_entry(entries);

		reply_expect(reply->element[i], REDIS_REPLY_ARRAY,
		    LISTED_FIELDS);
		entry->key = backup_copy_bytes(fields[LISTED_KEY]->str,
		    fields[LISTED_KEY]->len);
		entry->key_len = fields[LISTED_KEY]->len;
		entry->value = backup_copy_bytes(fields[LISTED_VALUE]->str,
		    fields[LISTED_VALUE]->len);
		entry->value_len = fields[LISTED_VALUE]->len;
		entry->ttl_ms = fields[LISTED_TTL]->integer;
	}
	more = reply->element[0]->integer == 1 && reply->elements > 1;
	freeReplyObject(reply);
	return more;
}

/* Add one change from RWATCH.  A deletion becomes an entry without a value. */
static void
add_change(struct entries *entries, redisReply *const fields[CHANGE_FIELDS])
{
	struct entry *entry = backup_add_entry(entries);

	entry->key =
	    backup_copy_bytes(fields[CHANGE_KEY]->str, fields[CHANGE_KEY]->len);
	entry->key_len = fields[CHANGE_KEY]->len;
	if (fields[CHANGE_VALUE]->type != REDIS_REPLY_STRING)
		return;
	entry->value = backup_copy_bytes(fields[CHANGE_VALUE]->str,
	    fields[CHANGE_VALUE]->len);
	entry->value_len = fields[CHANGE_VALUE]->len;
	entry->rev = fields[CHANGE_REVISION]->integer;
}

static _Noreturn void
exit_too_many_changes(void)
{
	errx(EX_TEMPFAIL,
	    "there were too many changes during the dump; try again");
}

/*
 * Add the changes after the revision from, up to and including the revision to.
 */
static void
read_changes(struct client *client, const struct options *opt,
    struct entries *entries, int64_t from, int64_t to)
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
		arguments_add(&request, BLOCK_MS);
		reply = client_read(client, &request);
		if (reply_is_error(reply, "COMPACTED"))
			exit_too_many_changes();
		reply_expect(reply, REDIS_REPLY_ARRAY, 1);
		for (i = 1; i < reply->elements; i++) {
			const redisReply *change = reply->element[i];

			reply_expect(change, REDIS_REPLY_ARRAY, CHANGE_FIELDS);
			if (change->element[CHANGE_REVISION]->integer <= to)
				add_change(entries, change->element);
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
 * Read the key's current time to live.  If the key was written again meanwhile,
 * that is the time of the newer write.  Return false if the key is gone.
 */
static bool
fetch_ttl(struct client *client, struct entry *entry)
{
	struct arguments request = { 0 };
	redisReply *reply;
	bool exists;

	arguments_add(&request, "GETREV");
	arguments_add_bytes(&request, entry->key, entry->key_len);
	reply = client_read(client, &request);
	if ((exists =
	    reply_expect_or_nil(reply, REDIS_REPLY_ARRAY, GETREV_FIELDS)))
		entry->ttl_ms = reply->element[GETREV_TTL]->integer;
	freeReplyObject(reply);
	return exists;
}

/*
 * Changes carry no time to live, so fetch it for each changed key.  Return
 * false if such a key is gone by now; the dump must then move on to a later
 * revision.
 */
static bool
fetch_missing_ttls(struct client *client, struct entries *entries)
{
	bool found = true;
	size_t i;

	for (i = 0; i < entries->cnt; i++) {
		if (entries->list[i].rev == 0)
			continue;
		if (fetch_ttl(client, &entries->list[i]))
			entries->list[i].rev = 0;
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

/* With -c stale, dump one node's own copy if no majority answers. */
static void
choose_quorum_or_stale_replica(struct client *client, const struct options *opt)
{
	const char *why;
	uint64_t id;

	/* Stale pages from different nodes would not be consistent. */
	client_use_linearizable_reads(client);
	if (opt->consistency == NULL ||
	    strcmp(opt->consistency, "stale") != 0 ||
	    client_can_reach_majority(client))
		return;
	why = client_describe_failure(client);
	if ((id = client_choose_newest_replica(client)) == 0)
		errx(EX_UNAVAILABLE, "%s; found no copy of the data; if a "
		    "majority is permanently lost, 'raftctl recover' reads the "
		    "logs", why);
	/*
	 * Warn even with -q, because the dump does not show that it is stale.
	 */
	warnx("no majority answers; dumping the copy of n%" PRIu64
	    ", which may be old", id);
}

int
ctl_dump(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	struct entries entries = { 0 };
	struct json_writer *json;
	int64_t from, to, token;
	size_t i, tries = 0;

	ctl_require_operand_count(argc, argv, 0, 0);
	choose_quorum_or_stale_replica(client, opt);
	token = client_read_fencing_token(client);
	from = client_query_integer(client, "REVISION", 0);
	while (fetch_page_of_keys(client, &entries))
		;
	do {
		if (tries++ == CATCH_UP_ROUNDS_MAX)
			exit_too_many_changes();
		to = client_query_integer(client, "REVISION", 0);
		read_changes(client, opt, &entries, from, to);
		backup_keep_newest_per_key(&entries);
		from = to;
	} while (!fetch_missing_ttls(client, &entries));
	if (!client_verify_same_cluster(client))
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
	for (i = 0; i < entries.cnt; i++)
		print_entry(&entries.list[i]);
	json = ctl_json_begin();
	json_add_int(json, "keys", (int64_t)entries.cnt);
	ctl_json_print_line(json);
	ctl_flush_stdout();
	backup_release(&entries);
	return EX_OK;
}
