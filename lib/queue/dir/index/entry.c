/*
 * entry: read and write the entries of the index.
 *
 * To detect damage, every value carries a tag over key and value, and the root
 * carries the sum of the tags of all state entries.
 */

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <string.h>

#include "inside.h"
#include "lib/base/buf.h"
#include "lib/base/crc.h"

#define TAG		8U

/* --- values --------------------------------------------------------------- */

static uint64_t
tag_of(const void *key, size_t key_len, const void *val, size_t val_len)
{
	return hash64(val, val_len, hash64(key, key_len, 0));
}

static bool
is_state(const void *key)
{
	const unsigned char *b = key;

	return b[0] >= 'A' && b[0] <= 'Z';
}

/* Layout: u32 words, u32 tail_len, words, tail, tag. */
static bool
is_whole(const MDB_val *key, const MDB_val *val)
{
	const unsigned char *p = val->mv_data;
	size_t n, tail_len;

	if (val->mv_size < 8 + TAG || val->mv_size > 8 + TAG +
	    8 * IVAL_WORDS + IVAL_TAIL)
		return false;
	n = le_get32(p);
	tail_len = le_get32(p + 4);
	return n <= IVAL_WORDS && tail_len <= IVAL_TAIL &&
	    val->mv_size == 8 + 8 * n + tail_len + TAG &&
	    le_get64(p + val->mv_size - TAG) == tag_of(key->mv_data,
	    key->mv_size, p, val->mv_size - TAG);
}

static int
decode(struct index *ix, const MDB_val *key, const MDB_val *val, struct ival *v)
{
	const unsigned char *p = val->mv_data;

	if (!is_whole(key, val)) {
		index_mark_broken(ix);
		return -1;
	}
	if (v == NULL)
		return 1;
	v->n = le_get32(p);
	v->tail_len = le_get32(p + 4);
	for (size_t i = 0; i < IVAL_WORDS; i++)
		v->w[i] = i < v->n ? le_get64(p + 8 + 8 * i) : 0;
	if (v->tail_len > 0)
		memcpy(v->tail, p + 8 + 8 * v->n, v->tail_len);
	return 1;
}

/* --- entries -------------------------------------------------------------- */

static uint64_t
be_get64(const unsigned char *p)
{
	uint64_t v;

	memcpy(&v, p, sizeof(v));
	return be64toh(v);
}

/* LMDB's own order, that of the bytes, but faster for keys as short as ours. */
int
index_compare_keys(const MDB_val *a, const MDB_val *b)
{
	size_t len = a->mv_size < b->mv_size ? a->mv_size : b->mv_size;
	const unsigned char *p = a->mv_data, *q = b->mv_data;
	uint64_t x = 0, y = 0;

	for (size_t i = 0; len < 8 && i < len && x == y; i++) {
		x = p[i];
		y = q[i];
	}
	for (size_t i = 0; len >= 8 && i < len && x == y; i += 8) {
		size_t at = i < len - 8 ? i : len - 8;	/* the last overlaps */

		x = be_get64(p + at);
		y = be_get64(q + at);
	}
	if (x == y) {
		x = a->mv_size;
		y = b->mv_size;
	}
	return (x > y) - (x < y);
}

/* Each table has a cursor: a key on its page is found without a descent. */
static int
use_table(struct index *ix, unsigned char table)
{
	MDB_cursor **cur = &ix->cursors[table % CURSORS];
	int rc = 0;

	assert(disk_holds(ix->disk, LOCK_INDEX) && !ix->suspended);
	if (ix->txn == NULL)
		return EINVAL;
	if (*cur == NULL)
		rc = mdb_cursor_open(ix->txn, ix->dbi, cur);
	ix->cur = *cur;
	return rc;
}

static int
move(struct index *ix, MDB_val *key, MDB_val *val, MDB_cursor_op op)
{
	int rc;

	ix->lookups++;
	GUARDED(rc, mdb_cursor_get(ix->cur, key, val, op));
	return rc;
}

static int
find(struct index *ix, MDB_val *key, MDB_val *val, MDB_cursor_op op)
{
	int rc = use_table(ix, *(unsigned char *)key->mv_data);

	return rc != 0 ? rc : move(ix, key, val, op);
}

int
index_get(struct index *ix, const struct ikey *k, struct ival *v)
{
	struct ikey copy = *k;
	MDB_val key = { copy.len, copy.b }, val;
	int rc = find(ix, &key, &val, MDB_SET);

	if (rc != 0)
		return rc == MDB_NOTFOUND ? 0 : index_fail(ix, rc);
	return decode(ix, &key, &val, v);
}

static uint64_t
tag_in(const MDB_val *val)
{
	return le_get64((unsigned char *)val->mv_data + val->mv_size - TAG);
}

/* A state entry is about to be replaced or deleted: take it off the sum. */
static int
forget_tag(struct index *ix, const MDB_val *key, const MDB_val *val)
{
	if (decode(ix, key, val, NULL) == -1)
		return -1;
	ix->root.sum -= tag_in(val);
	return 0;
}

static int
insert(struct index *ix, MDB_val *key, MDB_val *val, unsigned int flags)
{
	int rc;

	ix->written = true;
	GUARDED(rc, mdb_cursor_put(ix->cur, key, val, flags));
	return rc;
}

static int
store(struct index *ix, MDB_val *key, MDB_val *val)
{
	MDB_val old = *val;
	int rc = use_table(ix, *(unsigned char *)key->mv_data);

	if (rc != 0)
		return index_fail(ix, rc);
	if (is_state(key->mv_data)) {
		ix->root.sum += tag_in(val);
		if ((rc = insert(ix, key, &old, MDB_NOOVERWRITE)) != MDB_KEYEXIST)
			return rc == 0 ? 0 : index_fail(ix, rc);
		if (forget_tag(ix, key, &old) == -1)
			return -1;
	}
	return (rc = insert(ix, key, val, 0)) == 0 ? 0 : index_fail(ix, rc);
}

int
index_load_entry(struct index *ix, unsigned char *key, size_t key_len,
    unsigned char *val, size_t val_len)
{
	static const unsigned char sizes['Z' + 1] = {	/* of keys */
		[T_GROUP] = 5, [T_DONE] = 13, [T_CLAIM] = 13, [T_HELD] = 21,
		[T_LEASE] = 21, [T_NOTE] = 13, [T_DEAD] = 13, [T_ID] = 33,
		[T_ID_ORDER] = 9, [T_ATTR] = 3,
	};
	MDB_val k = { key_len, key }, v = { val_len, val };

	if (key_len == 0 || *key >= sizeof(sizes) || sizes[*key] != key_len ||
	    !is_whole(&k, &v)) {
		errno = EBADMSG;
		return -1;
	}
	return store(ix, &k, &v);
}

int
index_put(struct index *ix, const struct ikey *k, const struct ival *v)
{
	unsigned char raw[8 + 8 * IVAL_WORDS + IVAL_TAIL + TAG];
	size_t len = 8 + 8 * v->n + v->tail_len;
	struct ikey copy = *k;
	MDB_val key = { copy.len, copy.b }, val = { len + TAG, raw };

	le_put32(raw, (uint32_t)v->n);
	le_put32(raw + 4, (uint32_t)v->tail_len);
	for (size_t i = 0; i < v->n; i++)
		le_put64(raw + 8 + 8 * i, v->w[i]);
	memcpy(raw + 8 + 8 * v->n, v->tail, v->tail_len);
	le_put64(raw + len, tag_of(k->b, k->len, raw, len));
	return store(ix, &key, &val);
}

int
index_del(struct index *ix, const struct ikey *k)
{
	struct ikey copy = *k;
	MDB_val key = { copy.len, copy.b }, val;
	int rc = find(ix, &key, &val, MDB_SET);

	if (rc != 0)
		return rc == MDB_NOTFOUND ? 0 : index_fail(ix, rc);
	if (is_state(k->b) && forget_tag(ix, &key, &val) == -1)
		return -1;
	ix->written = true;
	GUARDED(rc, mdb_cursor_del(ix->cur, 0));
	return rc == 0 ? 1 : index_fail(ix, rc);
}

/* What the cursor found, if it still begins with the prefix. */
static int
found(struct index *ix, struct ikey *k, size_t prefix, MDB_val *key,
    MDB_val *val, struct ival *v)
{
	if (key->mv_size < prefix || key->mv_size > sizeof(k->b) ||
	    memcmp(key->mv_data, k->b, prefix) != 0)
		return 0;
	if (decode(ix, key, val, v) == -1)
		return -1;
	memcpy(k->b, key->mv_data, key->mv_size);
	k->len = key->mv_size;
	return 1;
}

int
index_seek(struct index *ix, struct ikey *k, size_t prefix, struct ival *v)
{
	struct ikey copy = *k;
	MDB_val key = { copy.len, copy.b }, val;
	int rc;

	rc = find(ix, &key, &val, MDB_SET_RANGE);
	if (rc == MDB_NOTFOUND)
		return 0;
	if (rc != 0)
		return index_fail(ix, rc);
	return found(ix, k, prefix, &key, &val, v);
}

int
index_seek_back(struct index *ix, struct ikey *k, size_t prefix, struct ival *v)
{
	struct ikey copy = *k;
	MDB_val key = { copy.len, copy.b }, val;
	int rc;

	rc = find(ix, &key, &val, MDB_SET_RANGE);
	if (rc == 0 && key.mv_size == k->len &&
	    memcmp(key.mv_data, k->b, k->len) == 0)
		return found(ix, k, prefix, &key, &val, v);
	if (rc == MDB_NOTFOUND)
		rc = move(ix, &key, &val, MDB_LAST);
	else if (rc == 0)
		rc = move(ix, &key, &val, MDB_PREV);
	if (rc == MDB_NOTFOUND)
		return 0;
	if (rc != 0)
		return index_fail(ix, rc);
	return found(ix, k, prefix, &key, &val, v);
}

/* --- walking all ---------------------------------------------------------- */

/* Hand over every state entry as it is; -1 when put says so. */
int
index_dump_state(struct index *ix, int (*put)(void *arg, const void *key,
    size_t key_len, const void *val, size_t val_len), void *arg)
{
	MDB_val key, val;
	uint64_t sum = 0;
	int rc;

	if ((rc = use_table(ix, 0)) == 0)
		rc = move(ix, &key, &val, MDB_FIRST);
	while (rc == 0) {
		if (key.mv_size == 0 || key.mv_size > sizeof(struct ikey) ||
		    decode(ix, &key, &val, NULL) == -1) {
			index_mark_broken(ix);
			return -1;
		}
		if (is_state(key.mv_data)) {
			sum += tag_in(&val);
			if (put != NULL && put(arg, key.mv_data, key.mv_size,
			    val.mv_data, val.mv_size) == -1)
				return -1;
		} else if (put != NULL && *(unsigned char *)key.mv_data > 'Z') {
			break;		/* views come last */
		}
		rc = move(ix, &key, &val, MDB_NEXT);
	}
	if (rc != 0 && rc != MDB_NOTFOUND)
		return index_fail(ix, rc);
	if (sum != ix->root.sum) {
		index_mark_broken(ix);
		return -1;
	}
	return 0;
}
