/*
 * key_store: store keys with their revisions and TTLs, and record each change.
 */

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/crc.h"

#define CACHE_SLOTS	65536
#define CACHE_MIN_KEYS	8	/* With fewer keys, the tree is fast enough. */

static int
key_cmp(const struct key *a, const struct key *b)
{
	return blob_cmp(a->name, b->name);
}

/* cppcheck-suppress unknownMacro */
TREE(key_tree, key, node, key_cmp)

/* Compare as blob_cmp() does, without making a blob. */
static int
name_cmp(const struct resp_arg *a, const struct blob *blob)
{
	int c = memcmp(a->data, blob->data,
	    a->len < blob->len ? a->len : blob->len);

	if (c != 0)
		return c;
	return a->len < blob->len ? -1 : a->len > blob->len;
}

/* This cache avoids the tree, where each level costs two CPU cache misses. */
static struct key **
find_cache_slot(const struct fsm *fsm, const void *name, size_t len)
{
	return fsm->key_cache == NULL ?
	    NULL : &fsm->key_cache[hash64(name, len, 0) % CACHE_SLOTS];
}

struct key *
key_find(struct fsm *fsm, const struct resp_arg *name)
{
	struct key *key = RB_ROOT(&fsm->keys), **cached;
	int c;

	assert(name != NULL);
	if (fsm->key_cache == NULL && fsm->key_cnt >= CACHE_MIN_KEYS)
		fsm->key_cache = calloc(CACHE_SLOTS, sizeof(struct key *));
	cached = find_cache_slot(fsm, name->data, name->len);
	if (cached != NULL && *cached != NULL &&
	    name_cmp(name, (*cached)->name) == 0)
		return *cached;
	while (key != NULL && (c = name_cmp(name, key->name)) != 0)
		key = c < 0 ? RB_LEFT(key, node) : RB_RIGHT(key, node);
	if (cached != NULL && key != NULL)
		*cached = key;
	return key;
}

struct key *
key_find_at_or_after(struct fsm *fsm, const struct resp_arg *name)
{
	struct key *key = RB_ROOT(&fsm->keys), *best = NULL;

	while (key != NULL) {
		if (name_cmp(name, key->name) <= 0) {
			best = key;
			key = RB_LEFT(key, node);
		} else {
			key = RB_RIGHT(key, node);
		}
	}
	return best;
}

struct key *
key_first(struct fsm *fsm)
{
	return RB_MIN(key_tree, &fsm->keys);
}

struct key *
key_next(struct key *key)
{
	return RB_NEXT(key_tree, NULL, key);
}

static uint64_t
count_quota_bytes(const struct key *key)
{
	return KEY_COST + key->name->len + key->value->len;
}

static void
key_free(struct key *key)
{
	blob_unref(key->name);
	blob_unref(key->value);
	free(key);
}

struct key *
key_insert(struct fsm *fsm, const struct resp_arg *name,
    const struct resp_arg *value)
{
	struct key *key = fsm_alloc(fsm, sizeof(*key));

	if (key == NULL)
		return NULL;
	key->name = blob_new(fsm, name->data, name->len);
	key->value = blob_new(fsm, value->data, value->len);
	if (key->name == NULL || key->value == NULL) {
		key_free(key);
		return NULL;
	}
	key->expiry.kind = EXPIRY_KEY;
	key->expiry.name = key->name;
	if (RB_INSERT(key_tree, &fsm->keys, key) != NULL) {
		key_free(key);
		return NULL;
	}
	fsm->key_cnt++;
	fsm->bytes += count_quota_bytes(key);
	return key;
}

static void
add_to_history(struct fsm *fsm, char kind, struct key *key)
{
	ring_add(fsm, &fsm->history, kind, blob_ref(key->name),
	    kind == ITEM_PUT ? blob_ref(key->value) : NULL);
	ring_trim(&fsm->history, fsm->limits.watch_cnt,
	    fsm->limits.watch_bytes);
}

void
key_drop(struct fsm *fsm, struct key *key, char kind)
{
	struct key **cached = find_cache_slot(fsm, key->name->data,
	    key->name->len);

	if (cached != NULL)
		*cached = NULL;
	fsm->rev++;
	add_to_history(fsm, kind, key);
	expiry_set_time(fsm, &key->expiry, 0);
	(void)RB_REMOVE(key_tree, &fsm->keys, key);
	fsm->key_cnt--;
	fsm->bytes -= count_quota_bytes(key);
	key_free(key);
}

void
key_drop_expired(struct fsm *fsm, struct expiry *d)
{
	/* Find the key in which the expiry is embedded. */
	key_drop(fsm,
	    (struct key *)(void *)((char *)d - offsetof(struct key, expiry)),
	    ITEM_EXPIRE);
}

void
key_free_all(struct fsm *fsm)
{
	struct key *key;

	free(fsm->key_cache);
	fsm->key_cache = NULL;
	while ((key = RB_ROOT(&fsm->keys)) != NULL) {
		if (key->expiry.at != 0)
			expiry_set_time(fsm, &key->expiry, 0);
		(void)RB_REMOVE(key_tree, &fsm->keys, key);
		key_free(key);
	}
}

static bool
refuse_too_big(struct fsm *fsm, const struct resp_arg *name,
    const struct resp_arg *value, struct buf *out)
{
	if (name->len > FSM_KEY_MAX)
		reply_error(fsm, out, "TOOBIG a key has at most 65536 bytes");
	else if (value != NULL && value->len > FSM_VALUE_MAX)
		reply_error(fsm, out, VALUE_TOOBIG);
	else
		return false;
	return true;
}

/* The caller has checked sizes and quota. */
static struct key *
put_value(struct fsm *fsm, const struct resp_arg *name,
    const struct resp_arg *value)
{
	struct key *key = key_find(fsm, name);
	struct blob *blob;

	fsm->rev++;
	if (key == NULL) {
		if ((key = key_insert(fsm, name, value)) == NULL)
			return NULL;
		key->create_rev = fsm->rev;
	} else {
		if ((blob = blob_new(fsm, value->data, value->len)) == NULL)
			return NULL;
		fsm->bytes = fsm->bytes - key->value->len + blob->len;
		blob_unref(key->value);
		key->value = blob;
	}
	key->mod_rev = fsm->rev;
	add_to_history(fsm, ITEM_PUT, key);
	return key;
}

/* A value may always shrink, even if the state is over its quota. */
static bool
refuse_growth_over_quota(struct fsm *fsm, const struct key *key,
    const struct resp_arg *name, const struct resp_arg *value, struct buf *out)
{
	if (key == NULL)
		return refuse_over_quota(fsm, KEY_COST + name->len + value->len,
		    out);
	return value->len > key->value->len &&
	    refuse_over_quota(fsm, value->len - key->value->len, out);
}

bool
key_store(struct fsm *fsm, const struct resp_arg *name,
    const struct resp_arg *value, struct buf *out)
{
	return !refuse_too_big(fsm, name, value, out) &&
	    !refuse_growth_over_quota(fsm, key_find(fsm, name), name, value,
	    out) &&
	    put_value(fsm, name, value) != NULL;
}

void
key_reply_value(struct fsm *fsm, const struct key *key, struct buf *out)
{
	(void)fsm_check_alloc(fsm, key == NULL ? resp_nil(out) :
	    resp_bulk(out, key->value->data, key->value->len));
}

size_t
key_find_option(const struct resp_arg *argv, size_t argc, const char *word)
{
	for (size_t i = resp_is(argv, "SET") ? 3 : 2; i < argc; i++) {
		if (resp_is(&argv[i], word))
			return i;
		/* Skip the value of IFEQ, which could look like an option. */
		i += resp_is(&argv[i], "IFEQ");
	}
	return 0;
}

/* The options of SET and DELIF. */
struct write_options {
	bool absent, present, keep_ttl, get;
	const struct resp_arg *if_value, *if_rev, *fence;
	uint64_t rev;
	int64_t ttl;
};

static bool
parse_ttl(const struct resp_arg *arg, int64_t unit, int64_t *ttl)
{
	return arg_parse_int(arg, 1, FSM_TTL_MAX / unit, ttl) &&
	    !__builtin_mul_overflow(*ttl, unit, ttl);
}

static bool
parse_write_options(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct write_options *options, struct buf *out)
{
	const char *why = "ERR syntax error";
	size_t i;
	int64_t n;

	memset(options, 0, sizeof(*options));
	for (i = 0; i < argc; i++) {
		bool more = i + 1 < argc;

		if (resp_is(&argv[i], "NX")) {
			options->absent = true;
		} else if (resp_is(&argv[i], "XX")) {
			options->present = true;
		} else if (resp_is(&argv[i], "KEEPTTL")) {
			options->keep_ttl = true;
		} else if (fsm->level >= 2 && resp_is(&argv[i], "GET")) {
			options->get = true;
		} else if (more && resp_is(&argv[i], "IFEQ")) {
			options->if_value = &argv[++i];
		} else if (more && resp_is(&argv[i], "FENCE")) {
			options->fence = &argv[++i];
		} else if (more && resp_is(&argv[i], "IFREV")) {
			options->if_rev = &argv[++i];
			if (!arg_parse_int(options->if_rev, 0, INT64_MAX, &n))
				goto bad;
			options->rev = (uint64_t)n;
		} else if (more && (resp_is(&argv[i], "EX") ||
		    resp_is(&argv[i], "PX"))) {
			why = "ERR invalid expire time in 'set' command";
			if (!parse_ttl(&argv[i + 1],
			    resp_is(&argv[i], "EX") ? 1000 : 1, &options->ttl))
				goto bad;
			why = "ERR syntax error";
			i++;
		} else {
			goto bad;
		}
	}
	if ((options->absent && options->present) ||
	    (options->keep_ttl && options->ttl != 0))
		goto bad;
	return true;
bad:
	reply_error(fsm, out, why);
	return false;
}

/*
 * If a condition or a TTL is repeated, parse_write_options() uses only the last
 * one, as release 0.1 does.  Such requests are therefore refused before they
 * enter the log.
 */
bool
fsm_has_repeated_option(const struct resp_arg *argv, size_t argc)
{
	static const char *const words[] = { "IFEQ", "IFREV", "FENCE", "EX",
	    "PX" };
	bool set = resp_is(&argv[0], "SET"), seen[4] = { false };
	size_t i, word;

	if (!set && !resp_is(&argv[0], "DELIF"))
		return false;
	for (i = set ? 3 : 2; i + 1 < argc; i++) {
		for (word = 0; word < 5; word++)
			if (resp_is(&argv[i], words[word]))
				break;
		if (word == 5)
			continue;
		/* EX and PX count as the same option. */
		word = word == 4 ? 3 : word;
		if (seen[word])
			return true;
		seen[word] = true;
		i++;
	}
	return false;
}

/* "IFREV 0" requires that the key does not exist. */
static bool
meets_conditions(const struct write_options *options, const struct key *key)
{
	if (options->absent && key != NULL)
		return false;
	if (options->present && key == NULL)
		return false;
	if (options->if_rev != NULL &&
	    options->rev != (key == NULL ? 0 : key->mod_rev))
		return false;
	if (options->if_value != NULL &&
	    (key == NULL || name_cmp(options->if_value, key->value) != 0))
		return false;
	return true;
}

/*
 * SET key value [NX|XX] [GET] [EX s|PX ms|KEEPTTL] [IFEQ v] [IFREV n]
 * [FENCE lock:token]
 */
void
key_set(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	const struct resp_arg *name = &argv[1], *value = &argv[2];
	struct write_options options;
	struct key *key;

	if (!parse_write_options(fsm, argv + 3, argc - 3, &options, out) ||
	    refuse_too_big(fsm, name, value, out))
		return;
	if (options.fence != NULL && !lock_check_fence(fsm, options.fence, out))
		return;
	key = key_find(fsm, name);
	if (!meets_conditions(&options, key)) {
		key_reply_value(fsm, options.get ? key : NULL, out);
		return;
	}
	if (refuse_growth_over_quota(fsm, key, name, value, out))
		return;
	if (options.get)
		key_reply_value(fsm, key, out);
	else
		(void)fsm_check_alloc(fsm, buf_put(out, "+OK\r\n", 5));
	if ((key = put_value(fsm, name, value)) == NULL)
		return;
	if (options.ttl != 0)
		expiry_set_time(fsm, &key->expiry, fsm->clock + options.ttl);
	else if (!options.keep_ttl)
		expiry_set_time(fsm, &key->expiry, 0);
}

void
key_mset(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	uint64_t more = 0;
	struct key *key;
	size_t i;

	if (argc % 2 == 0) {
		reply_error(fsm, out,
		    "ERR wrong number of arguments for 'mset' command");
		return;
	}
	for (i = 1; i < argc; i += 2) {
		if (refuse_too_big(fsm, &argv[i], &argv[i + 1], out))
			return;
		more += KEY_COST + argv[i].len + argv[i + 1].len;
	}
	if (refuse_over_quota(fsm, more, out))
		return;
	for (i = 1; i < argc; i += 2) {
		if ((key = put_value(fsm, &argv[i], &argv[i + 1])) == NULL)
			return;
		expiry_set_time(fsm, &key->expiry, 0);
	}
	(void)fsm_check_alloc(fsm, buf_put(out, "+OK\r\n", 5));
}

void
key_del(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct key *key;
	int64_t n = 0;
	size_t i;

	for (i = 1; i < argc; i++) {
		if ((key = key_find(fsm, &argv[i])) == NULL)
			continue;
		key_drop(fsm, key, ITEM_DELETE);
		n++;
	}
	(void)fsm_check_alloc(fsm, resp_int(out, n));
}

/* DELIF key [IFEQ v] [IFREV n] [FENCE lock:token] */
void
key_delif(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct write_options options;
	struct key *key;

	if (!parse_write_options(fsm, argv + 2, argc - 2, &options, out))
		return;
	if (options.absent || options.present || options.keep_ttl ||
	    options.get || options.ttl != 0) {
		reply_error(fsm, out, "ERR syntax error");
		return;
	}
	if (options.fence != NULL && !lock_check_fence(fsm, options.fence, out))
		return;
	key = key_find(fsm, &argv[1]);
	if (key == NULL || !meets_conditions(&options, key)) {
		(void)fsm_check_alloc(fsm, resp_int(out, 0));
		return;
	}
	key_drop(fsm, key, ITEM_DELETE);
	(void)fsm_check_alloc(fsm, resp_int(out, 1));
}

/* INCR key, DECR key, INCRBY key n, DECRBY key n; the TTL stays. */
void
key_incr(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	bool down = resp_is(&argv[0], "DECR") || resp_is(&argv[0], "DECRBY");
	struct resp_arg value;
	struct key *key;
	int64_t n = 0, by = 1;
	char text[24];

	if (refuse_too_big(fsm, &argv[1], NULL, out))
		return;
	if ((key = key_find(fsm, &argv[1])) != NULL) {
		value = (struct resp_arg){ key->value->data, key->value->len };
		if (!arg_parse_int(&value, INT64_MIN, INT64_MAX, &n))
			goto bad;
	}
	if (argc == 3 && !arg_parse_int(&argv[2], -INT64_MAX, INT64_MAX, &by))
		goto bad;
	if (__builtin_add_overflow(n, down ? -by : by, &n)) {
		reply_error(fsm, out,
		    "ERR increment or decrement would overflow");
		return;
	}
	if (key == NULL && refuse_over_quota(fsm, KEY_COST + argv[1].len, out))
		return;
	value.data = (const unsigned char *)text;
	value.len = (size_t)snprintf(text, sizeof(text), "%lld", (long long)n);
	if (put_value(fsm, &argv[1], &value) != NULL)
		(void)fsm_check_alloc(fsm, resp_int(out, n));
	return;
bad:
	reply_error(fsm, out, NOT_A_NUMBER);
}
