/*
 * read_commands: the read-only commands on keys, such as GET, TTL, SCAN and
 * LIST.
 */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/crc.h"

#define LIST_MAX	1000		/* keys in one reply of LIST */
#define LIST_BYTES	(UINT64_C(4) << 20)
#define CURSORS		1024
#define CURSOR_STEP	10000

static void
reply_value(struct fsm *fsm, const struct resp_arg *name, struct buf *out)
{
	if (fsm->in_txn && out->len > FSM_TXN_BYTES)
		reply_error(fsm, out, ANSWER_TOOBIG);
	else
		key_reply_value(fsm, key_find(fsm, name), out);
}

void
read_get(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	(void)argc;
	reply_value(fsm, &argv[1], out);
}

/*
 * GETREV replies [value, revision, revision of creation, TTL in ms or -1], or
 * nil if the key does not exist.
 */
void
read_value_and_revisions(struct fsm *fsm, const struct resp_arg *argv,
    size_t argc, struct buf *out)
{
	struct key *key = key_find(fsm, &argv[1]);

	(void)argc;
	if (key == NULL) {
		(void)fsm_check_alloc(fsm, buf_put(out, "*-1\r\n", 5));
		return;
	}
	if (fsm_check_alloc(fsm, resp_array(out, 4)) &&
	    fsm_check_alloc(fsm,
	    resp_bulk(out, key->value->data, key->value->len)) &&
	    fsm_check_alloc(fsm, resp_int(out, (int64_t)key->mod_rev)) &&
	    fsm_check_alloc(fsm, resp_int(out, (int64_t)key->create_rev)))
		(void)fsm_check_alloc(fsm,
		    resp_int(out, expiry_get_ms_left(fsm, &key->expiry)));
}

void
read_mget(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	size_t i;

	if (!fsm_check_alloc(fsm, resp_array(out, argc - 1)))
		return;
	for (i = 1; i < argc; i++)
		reply_value(fsm, &argv[i], out);
}

void
read_exists(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	int64_t n = 0;
	size_t i;

	for (i = 1; i < argc; i++)
		n += key_find(fsm, &argv[i]) != NULL;
	(void)fsm_check_alloc(fsm, resp_int(out, n));
}

void
read_ttl(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct key *key = key_find(fsm, &argv[1]);
	int64_t left = -2;

	(void)argc;
	if (key != NULL)
		left = expiry_get_ms_left(fsm, &key->expiry);
	if (left > 0 && resp_is(&argv[0], "TTL"))
		left = (left + 999) / 1000;
	(void)fsm_check_alloc(fsm, resp_int(out, left));
}

void
read_strlen(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct key *key = key_find(fsm, &argv[1]);

	(void)argc;
	(void)fsm_check_alloc(fsm,
	    resp_int(out, key == NULL ? 0 : key->value->len));
}

void
read_type(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	(void)argc;
	(void)fsm_check_alloc(fsm, buf_put_str(out,
	    key_find(fsm, &argv[1]) != NULL ? "+string\r\n" : "+none\r\n"));
}

void
read_dbsize(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	(void)argv;
	(void)argc;
	(void)fsm_check_alloc(fsm, resp_int(out, (int64_t)fsm->key_cnt));
}

/* REVISION replies with the revision of the last change. */
void
read_revision(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	(void)argv;
	(void)argc;
	(void)fsm_check_alloc(fsm, resp_int(out, (int64_t)fsm->rev));
}

/* RECORDS replies with the numbers of the oldest record and of the next one. */
void
read_record_number_range(struct fsm *fsm, const struct resp_arg *argv,
    size_t argc, struct buf *out)
{
	(void)argv;
	(void)argc;
	if (fsm_check_alloc(fsm, resp_array(out, 2)) &&
	    fsm_check_alloc(fsm, resp_int(out, (int64_t)fsm->records.first)))
		(void)fsm_check_alloc(fsm,
		    resp_int(out, (int64_t)fsm->next_record));
}

/* --- many keys ----------------------------------------------------------- */

/* Match c against a class such as [a-z], and report the class's length. */
static bool
matches_char_class(const unsigned char *p, size_t left, unsigned char c,
    size_t *consumed)
{
	bool negated = false, found = false;
	size_t i = 1;

	if (i < left && p[i] == '^') {
		negated = true;
		i++;
	}
	for (; i < left && p[i] != ']'; i++) {
		if (p[i] == '\\' && i + 1 < left) {
			found |= p[++i] == c;
		} else if (i + 2 < left && p[i + 1] == '-' &&
		    p[i + 2] != ']') {
			unsigned char lo = p[i], hi = p[i + 2];

			found |= lo <= hi ? lo <= c && c <= hi :
			    hi <= c && c <= lo;
			i += 2;
		} else {
			found |= p[i] == c;
		}
	}
	*consumed = i < left ? i + 1 : left;
	return found != negated;
}

/*
 * Match a name against a pattern with * ? [a-z] [^a] and \, as Redis does.
 * Only the last * is backtracked, so the cost is at most the product of both
 * lengths.
 */
static bool
matches_glob(const struct resp_arg *pattern, const struct blob *name)
{
	const unsigned char *p = pattern->data;
	size_t pi = 0, ni = 0, back_p = 0, back_n = 0, consumed;
	bool star = false;

	while (ni < name->len || pi < pattern->len) {
		if (pi < pattern->len && p[pi] == '*') {
			star = true;
			back_p = ++pi;
			back_n = ni;
			continue;
		}
		if (pi < pattern->len && ni < name->len) {
			consumed = 1;
			if (p[pi] == '?' ||
			    (p[pi] == '[' ? matches_char_class(p + pi,
			    pattern->len - pi,
			    name->data[ni], &consumed) :
			    p[pi] == '\\' && pi + 1 < pattern->len ?
			    (consumed = 2,
			    p[pi + 1] == name->data[ni]) :
			    p[pi] == name->data[ni])) {
				pi += consumed;
				ni++;
				continue;
			}
		}
		if (!star || back_n >= name->len)
			return false;
		pi = back_p;
		ni = ++back_n;
	}
	return true;
}

void
read_keys(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct key *key;
	size_t n = 0;

	(void)argc;
	for (key = key_first(fsm); key != NULL; key = key_next(key))
		n += matches_glob(&argv[1], key->name);
	if (!fsm_check_alloc(fsm, resp_array(out, n)))
		return;
	for (key = key_first(fsm); key != NULL; key = key_next(key))
		if (matches_glob(&argv[1], key->name))
			(void)fsm_check_alloc(fsm,
			    resp_bulk(out, key->name->data, key->name->len));
}

/*
 * A SCAN cursor is a hash of the next key's name.  It is so large that an older
 * node refuses it instead of taking it for an offset.  It has only 15
 * significant digits, because some clients keep it in a double.
 */
static int64_t
compute_cursor(const struct blob *name)
{
	return (int64_t)(UINT64_C(470000000000000) +
	    hash64(name->data, name->len, 0) %
	    UINT64_C(450000000000000)) *
	    CURSOR_STEP;
}

/* Remember the cursor's key name, because the key may be deleted meanwhile. */
static int64_t
issue_cursor(struct fsm *fsm, const struct key *key)
{
	int64_t cursor = compute_cursor(key->name);

	if (fsm->cursors == NULL)
		fsm->cursors = calloc(CURSORS, sizeof(struct blob *));
	if (fsm->cursors != NULL) {
		struct blob **kept =
		    &fsm->cursors[cursor / CURSOR_STEP % CURSORS];

		blob_unref(*kept);
		*kept = blob_ref(key->name);
	}
	return cursor;
}

/* Return the key at which a SCAN resumes.  An unknown cursor starts over. */
static struct key *
find_key_at_cursor(struct fsm *fsm, int64_t cursor)
{
	const struct blob *name = fsm->cursors == NULL ? NULL :
	    fsm->cursors[cursor / CURSOR_STEP % CURSORS];

	if (name != NULL && compute_cursor(name) == cursor)
		return key_find_at_or_after(fsm,
		    &(struct resp_arg){ name->data, name->len });
	for (struct key *key = key_first(fsm); cursor != 0 && key != NULL;
	    key = key_next(key))
		if (compute_cursor(key->name) == cursor)
			return key;
	return key_first(fsm);
}

void
read_free_scan_cursors(struct fsm *fsm)
{
	for (size_t i = 0; fsm->cursors != NULL && i < CURSORS; i++)
		blob_unref(fsm->cursors[i]);
	free(fsm->cursors);
}

/* SCAN cursor [MATCH glob] [COUNT n] [TYPE t] */
void
read_scan(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	const struct resp_arg *match = NULL;
	int64_t cursor, count = 10;
	struct buf found = { 0 };
	struct key *key;
	size_t n = 0, j;
	char next[24];
	bool strings = true;

	if (!arg_parse_int(&argv[1], 0, INT64_MAX, &cursor)) {
		reply_error(fsm, out, "ERR invalid cursor");
		return;
	}
	for (j = 2; j + 1 < argc; j += 2) {
		if (resp_is(&argv[j], "MATCH"))
			match = &argv[j + 1];
		else if (resp_is(&argv[j], "TYPE"))
			strings = resp_is(&argv[j + 1], "STRING");
		else if (!resp_is(&argv[j], "COUNT") ||
		    !arg_parse_int(&argv[j + 1], 1, 1000000, &count))
			break;
	}
	if (j != argc) {
		reply_error(fsm, out, "ERR syntax error");
		return;
	}
	for (key = find_key_at_cursor(fsm, cursor); key != NULL && count-- > 0;
	    key = key_next(key)) {
		if (!strings ||
		    (match != NULL && !matches_glob(match, key->name)))
			continue;
		if (!fsm_check_alloc(fsm, resp_bulk(&found, key->name->data,
		    key->name->len)))
			break;
		n++;
	}
	(void)snprintf(next, sizeof(next), "%lld",
	    (long long)(key == NULL ? 0 : issue_cursor(fsm, key)));
	if (fsm_check_alloc(fsm, resp_array(out, 2)) &&
	    fsm_check_alloc(fsm, resp_bulk(out, next, strlen(next))) &&
	    fsm_check_alloc(fsm, resp_array(out, n)))
		(void)fsm_check_alloc(fsm, buf_put(out, found.data, found.len));
	buf_release(&found);
}

/*
 * "LIST prefix [after [count [TTL]]]" replies [more, [key, value, rev] ...],
 * where more is 1 if further keys follow.  An empty after starts at the first
 * key.  TTL adds each key's remaining milliseconds, or -1.
 */
void
read_list_by_prefix(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	const struct resp_arg *prefix = &argv[1];
	bool resume = argc > 2 && argv[2].len > 0, ttl = argc > 4;
	struct buf found = { 0 };
	struct key *key, *first = key_find_at_or_after(fsm, prefix);
	int64_t count = LIST_MAX, n = 0;

	if (argc > 3 && !arg_parse_int(&argv[3], 1, LIST_MAX, &count)) {
		reply_error(fsm, out, "ERR count is 1 to 1000");
		return;
	}
	if (ttl && !resp_is(&argv[4], "TTL")) {
		reply_error(fsm, out, "ERR syntax error");
		return;
	}
	key = resume ? key_find_at_or_after(fsm, &argv[2]) : first;
	/* The name in "after" may sort before the prefix. */
	if (key != NULL && first != NULL &&
	    blob_cmp(key->name, first->name) < 0)
		key = first;
	if (resume && key != NULL && key->name->len == argv[2].len &&
	    memcmp(key->name->data, argv[2].data, argv[2].len) == 0)
		key = key_next(key);
	for (; key != NULL && n < count && found.len < LIST_BYTES;
	    key = key_next(key), n++) {
		if (key->name->len < prefix->len ||
		    memcmp(key->name->data, prefix->data, prefix->len) != 0)
			break;
		if (!fsm_check_alloc(fsm, resp_array(&found, 3 + ttl)) ||
		    !fsm_check_alloc(fsm,
		    resp_bulk(&found, key->name->data, key->name->len)) ||
		    !fsm_check_alloc(fsm,
		    resp_bulk(&found, key->value->data, key->value->len)) ||
		    !fsm_check_alloc(fsm,
		    resp_int(&found, (int64_t)key->mod_rev)) ||
		    (ttl &&
		    !fsm_check_alloc(fsm,
		    resp_int(&found,
		    expiry_get_ms_left(fsm, &key->expiry)))))
			break;
	}
	if (key != NULL && (key->name->len < prefix->len ||
	    memcmp(key->name->data, prefix->data, prefix->len) != 0))
		key = NULL;
	if (fsm_check_alloc(fsm, resp_array(out, (size_t)n + 1)) &&
	    fsm_check_alloc(fsm, resp_int(out, key != NULL)))
		(void)fsm_check_alloc(fsm, buf_put(out, found.data, found.len));
	buf_release(&found);
}
