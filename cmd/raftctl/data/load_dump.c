/* load_dump: put the keys of a dump into an empty cluster; raft-dump(5). */

#include <sys/param.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "backup_entries.h"
#include "data.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/signals.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/cli/record_framing.h"
#include "lib/json/json.h"
#include "lib/raft/limits.h"

#define BATCH_BYTES	262144		/* The size of one write request. */
#define READ_SIZE	65536
/* The longest line that dump writes has 6.4 MiB. */
#define LINE_LEN_MAX	(16U << 20)
/* Each jump of the revisions costs a write.  A usual load needs two. */
#define JUMPS_MAX	10000

static _Noreturn void
exit_bad_line(size_t line, const char *why)
{
	errx(EX_DATAERR, "line %zu: %s; nothing was loaded", line, why);
}

/* Each NAME_b64 follows its NAME, as json_read_text_or_base64() requires. */
enum member {
	M_KEY, M_KEY_B64, M_VALUE, M_VALUE_B64, M_TTL, M_VERSION, M_REV,
	M_TOKEN, M_KEYS, M_CNT
};

static const char *const member_names[M_CNT] = {
	"key", "key_b64", "value", "value_b64", "ttl_ms", "raft_dump", "rev",
	"token", "keys"
};

/*
 * Read a JSON integer, clamped to 64 bits.  Return false for any other value.
 */
static bool
read_integer(const struct json_value *member, int64_t *number)
{
	return json_to_int64(member, number) == 0 || errno == ERANGE;
}

static bool
has_key_member(const struct json_value members[])
{
	return json_is_set(&members[M_KEY]) || json_is_set(&members[M_KEY_B64]);
}

/* Return a copy of the key or value of a line, which the caller frees. */
static void *
copy_bytes_member(const struct json_value pair[2], size_t line, size_t *len)
{
	struct buf decoded = { 0 };
	const char *why;
	const void *data;
	void *bytes = NULL;

	if (json_read_text_or_base64(pair, &decoded, &data, len, &why) == -1) {
		if (errno != EILSEQ)
			err(EX_OSERR, NULL);
		exit_bad_line(line, why);
	}
	if (data == NULL)
		exit_bad_line(line, "there is no key or no value");
	else
		bytes = backup_copy_bytes(data, *len);
	buf_release(&decoded);
	return bytes;
}

static void
parse_key_line(const struct json_value members[], size_t line,
    struct entries *entries)
{
	struct entry *entry = backup_add_entry(entries);
	int64_t ttl;

	entry->key = copy_bytes_member(&members[M_KEY], line, &entry->key_len);
	entry->value =
	    copy_bytes_member(&members[M_VALUE], line, &entry->value_len);
	if (entry->key_len > FSM_KEY_MAX || entry->value_len > FSM_VALUE_MAX)
		exit_bad_line(line, "the key or the value is too long");
	if (read_integer(&members[M_TTL], &ttl)) {
		if (ttl < 0 || ttl > FSM_TTL_MAX)
			exit_bad_line(line, "ttl_ms is out of range");
		entry->ttl_ms = ttl > 0 ? ttl : 1;
	} else if (json_is_set(&members[M_TTL])) {
		exit_bad_line(line, "ttl_ms is not a whole number");
	}
}

/* A dump, as far as it has been read. */
struct dump {
	struct entries keys;
	/*
	 * The revision and token come from the dump's first line, and are -1 if
	 * it lacks them.
	 */
	int64_t rev, token;
	size_t line;		/* The number of the last line read. */
	/* The final line, which counts the keys, has been read. */
	bool is_complete;
};

static void
parse_header_line(const struct json_value members[], struct dump *dump)
{
	int64_t version;

	if (!read_integer(&members[M_VERSION], &version) || version != 1)
		exit_bad_line(1, "this is not a dump of raftctl");
	(void)read_integer(&members[M_REV], &dump->rev);
	(void)read_integer(&members[M_TOKEN], &dump->token);
}

static bool
is_blank(const char *text, size_t len)
{
	for (size_t i = 0; i < len; i++)
		if (text[i] != ' ' && text[i] != '\t' && text[i] != '\r')
			return false;
	return true;
}

static void
parse_line(struct dump *dump, const char *text, size_t len)
{
	struct json_value members[M_CNT];
	size_t line = ++dump->line;
	const char *why = "";
	int64_t keys_cnt;

	if (line > 1 && is_blank(text, len))
		return;
	if (dump->is_complete)
		exit_bad_line(line,
		    "unexpected data after the last line of the dump");
	if (json_parse_object(text, len, member_names, members, M_CNT,
	    &why) == -1)
		exit_bad_line(line, why);
	if (line == 1)
		parse_header_line(members, dump);
	else if (has_key_member(members) ||
	    !read_integer(&members[M_KEYS], &keys_cnt))
		parse_key_line(members, line, &dump->keys);
	else if ((uint64_t)keys_cnt == dump->keys.cnt)
		dump->is_complete = true;
	else
		errx(EX_DATAERR, "line %zu: it counts %" PRId64 " keys, but "
		    "the dump has %zu; nothing was loaded", line, keys_cnt,
		    dump->keys.cnt);
}

/* Append more of standard input to the buffer.  Return false at its end. */
static bool
read_more_input(struct buf *in)
{
	ssize_t got;

	ctl_check_alloc(buf_reserve(in, READ_SIZE));
	do
		got = read(STDIN_FILENO, in->data + in->len, READ_SIZE);
	while (got == -1 && errno == EINTR);
	if (got == -1)
		err(EX_IOERR, "stdin");
	in->len += (size_t)got;
	return got > 0;
}

/*
 * Read the whole dump before any write, so that a truncated one changes
 * nothing.
 */
static void
read_dump(struct dump *dump)
{
	struct frame_reader reader;
	struct frame_record line;
	struct buf in = { 0 };
	bool ended = false;

	frame_reader_init(&reader, &FRAME_LINES, LINE_LEN_MAX);
	while (!ended) {
		size_t used = 0;
		int rc;

		ended = !read_more_input(&in);
		while ((rc = frame_next(&reader, in.data + used, in.len - used,
		    ended, &line)) == 1) {
			parse_line(dump, (const char *)line.data, line.len);
			used += line.used;
		}
		if (rc == -1)
			exit_bad_line(dump->line + 1,
			    "it is longer than 16 MiB");
		buf_drop(&in, used);
	}
	if (!dump->is_complete)
		exit_bad_line(dump->line, "the last line is missing");
	buf_release(&in);
}

/*
 * Raise revisions and fencing tokens at least FSM_RECOVERED_JUMP above highest,
 * because the old cluster may have issued more of them after the dump.  *rev is
 * the current revision, and is updated.  If this is impossible, warn and return
 * false.
 */
static bool
raise_rev_and_token_above(struct client *client, int64_t highest, int64_t *rev)
{
	const int64_t jump = (int64_t)FSM_RECOVERED_JUMP;
	int64_t token = client_read_fencing_token(client);
	int64_t short_by = highest - MIN(*rev, token);
	const char *why = NULL;
	struct arguments request = { 0 };

	if (short_by / jump > JUMPS_MAX)
		why = "rev or token in line 1 is too high";
	arguments_add(&request, FSM_RECOVERED);
	for (; why == NULL && short_by > -jump; short_by -= jump) {
		redisReply *reply = client_write(client, &request);

		if (reply_is_error(reply, "ERR unknown command")) {
			why = "a node runs an older release";
		} else {
			reply_expect(reply, REDIS_REPLY_INTEGER, 0);
			*rev += jump;
		}
		freeReplyObject(reply);
	}
	/* Warn even with -q, because nothing else reveals this risk. */
	if (why != NULL)
		warnx("%s, so fencing tokens and revisions may repeat those of "
		    "the dumped cluster; stop its former clients", why);
	return why == NULL;
}

/* Warn of the locks that were granted before the tokens were raised. */
static void
warn_of_locks_with_old_tokens(struct client *client, const struct options *opt,
    int64_t highest)
{
	const int64_t jump = (int64_t)FSM_RECOVERED_JUMP;
	struct arguments request = { 0 };
	struct buf name = { 0 };
	redisReply *locks;

	arguments_add(&request, "LOCKS");
	locks = client_read(client, &request);
	reply_expect(locks, REDIS_REPLY_ARRAY, 0);
	for (size_t i = 0; i < locks->elements; i++) {
		const redisReply *lock = locks->element[i];

		reply_expect(lock, REDIS_REPLY_ARRAY, HOLDER_FIELDS);
		if (lock->element[HOLDER_TOKEN]->integer > highest + jump)
			continue;
		name.len = 0;
		ctl_append_field(opt, &name, lock->element[HOLDER_NAME], true);
		ctl_check_alloc(buf_put_byte(&name, '\0'));
		warnx("the lock %s is held with token %lld, "
		    "which the dumped cluster may have used or passed; "
		    "to renew the token, restart the holder's command, "
		    "or unlock and lock again", (const char *)name.data,
		    lock->element[HOLDER_TOKEN]->integer);
	}
	buf_release(&name);
	freeReplyObject(locks);
}

/*
 * These count the keys that are confirmed, and those sent but not yet
 * confirmed.  loaded_cnt becomes SIZE_MAX when the load is complete.
 */
static size_t loaded_cnt, unconfirmed_cnt;

/*
 * Exit with 79 if another client has written during the load.
 *
 * Every write and every deletion takes one revision.  Add the revisions used to
 * the keys that exist now.  Each of our cnt keys contributes 2 to that sum: one
 * for its write, and one for either existing or having been deleted.  A larger
 * sum means that there were other writes.
 */
static void
exit_if_others_wrote(struct client *client, int64_t cnt, int64_t start_rev)
{
	int64_t rev, keys_cnt;

	/*
	 * Repeat until both numbers belong to the same revision, or the
	 * revisions alone prove that others have written.
	 */
	do {
		rev = client_query_integer(client, "REVISION", 0);
		keys_cnt = client_query_integer(client, "DBSIZE", 0);
	} while (rev - start_rev <= 2 * cnt &&
	    client_query_integer(client, "REVISION", 0) != rev);
	if (rev - start_rev < cnt || !client_verify_same_cluster(client))
		errx(EX_UNKNOWN, "the cluster was created again meanwhile, "
		    "so keys may be missing; delete all keys and try again");
	if (client_is_cluster_unverified(client))
		errx(EX_UNKNOWN, "%s did not say which cluster it belongs to, "
		    "so the load cannot be confirmed; check that all keys are "
		    "there", client_get_node_name(client));
	if (rev - start_rev + keys_cnt > 2 * cnt)
		errx(EX_UNKNOWN, "other clients wrote meanwhile, so some of "
		    "their values may have been overwritten, or have "
		    "overwritten those of the dump");
}

/*
 * Write one key with a time to live, or several without.  Return their count.
 */
static size_t
write_batch(struct client *client, const struct entry *entry, size_t cnt)
{
	size_t batch_cnt = 0, bytes = 0;
	struct arguments request = { 0 };
	char buffer[24];
	redisReply *reply;

	if (entry->ttl_ms >= 0) {
		arguments_add(&request, "SET");
		arguments_add_bytes(&request, entry->key, entry->key_len);
		arguments_add_bytes(&request, entry->value, entry->value_len);
		arguments_add(&request, "PX");
		arguments_add_int(&request, buffer, sizeof(buffer),
		    entry->ttl_ms);
		batch_cnt = 1;
	} else {
		arguments_add(&request, "MSET");
		for (; batch_cnt < cnt && entry[batch_cnt].ttl_ms < 0 &&
		    request.cnt + 6 < CTL_ARGS_MAX && bytes < BATCH_BYTES;
		    batch_cnt++) {
			arguments_add_bytes(&request, entry[batch_cnt].key,
			    entry[batch_cnt].key_len);
			arguments_add_bytes(&request, entry[batch_cnt].value,
			    entry[batch_cnt].value_len);
			bytes += entry[batch_cnt].key_len +
			    entry[batch_cnt].value_len;
		}
	}
	ctl_exit_if_signalled();
	unconfirmed_cnt = batch_cnt;
	reply = client_write(client, &request);
	unconfirmed_cnt = 0;
	reply_expect(reply, REDIS_REPLY_STATUS, 0);
	freeReplyObject(reply);
	return batch_cnt;
}

static void
clear_unconfirmed_count(void)
{
	unconfirmed_cnt = 0;
}

static void
report_partial_load(void)
{
	if (unconfirmed_cnt > 0)
		warnx("loaded only %zu keys, and perhaps %zu more; delete all "
		    "keys and try again", loaded_cnt, unconfirmed_cnt);
	else if (loaded_cnt != SIZE_MAX)
		warnx("loaded only %zu keys; delete them and try again",
		    loaded_cnt);
}

int
ctl_load(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	struct dump dump = { .rev = -1, .token = -1 };
	struct entries *entries = &dump.keys;
	int64_t from, highest;

	ctl_require_operand_count(argc, argv, 0, 0);
	read_dump(&dump);
	backup_keep_newest_per_key(entries);
	/* A stale read could make the cluster seem empty. */
	client_use_linearizable_reads(client);
	from = client_query_integer(client, "REVISION", 0);
	/* Only a later connection can lead to another cluster. */
	client_set_cluster_verified(client);
	if (client_query_integer(client, "DBSIZE", 0) != 0)
		errx(EX_CANTCREAT, "there are keys in this cluster already; "
		    "nothing was loaded");
	/*
	 * Revisions and tokens are raised together, so the revision can replace
	 * a missing or stale token.
	 */
	highest = MAX(dump.rev, dump.token);
	if (highest >= 0) {
		bool raised = raise_rev_and_token_above(client, highest, &from);

		if (raised && !opt->quiet)
			warn_of_locks_with_old_tokens(client, opt, highest);
	}
	client_set_failure_cleanup(client, clear_unconfirmed_count);
	ctl_register_exit_report(report_partial_load);
	while (loaded_cnt < entries->cnt) {
		loaded_cnt += write_batch(client, &entries->list[loaded_cnt],
		    entries->cnt - loaded_cnt);
		client_set_partly_done(client, true);
	}
	ctl_exit_if_signalled();
	loaded_cnt = SIZE_MAX;
	exit_if_others_wrote(client, (int64_t)entries->cnt, from);
	backup_release(entries);
	return EX_OK;
}
