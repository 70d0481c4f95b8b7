/*
 * entry_access: read and write the entries of the index.
 *
 * A stored value consists of the number of words (u32), the length of the tail
 * (u32), the words, the tail, and a checksum over key and value.  The root
 * holds the sum of the checksums of all state entries, which reveals missing
 * ones.
 */

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <string.h>

#include "inside.h"
#include "lib/base/buf.h"
#include "lib/base/crc.h"

#define VALUE_HEAD_SIZE	8
#define TAIL_LEN_OFFSET	4
#define WORD_SIZE	8
#define CHECKSUM_SIZE	8U

/* --- values -------------------------------------------------------------- */

static uint64_t
compute_checksum(const void *raw_key, size_t key_len, const void *raw_value,
    size_t val_len)
{
	return hash64(raw_value, val_len, hash64(raw_key, key_len, 0));
}

/* Does this entry belong in a checkpoint?  Such tables have capital letters. */
static bool
belongs_in_checkpoint(const void *raw_key)
{
	const unsigned char *bytes = raw_key;

	return bytes[0] >= 'A' && bytes[0] <= 'Z';
}

/* Are the lengths and the checksum of this stored value correct? */
static bool
is_entry_intact(const MDB_val *raw_key, const MDB_val *raw_value)
{
	const unsigned char *bytes = raw_value->mv_data;
	size_t words_cnt, tail_len;

	if (raw_value->mv_size < VALUE_HEAD_SIZE + CHECKSUM_SIZE ||
	    raw_value->mv_size > VALUE_HEAD_SIZE + CHECKSUM_SIZE +
	    WORD_SIZE * IVAL_WORDS + IVAL_TAIL)
		return false;
	words_cnt = le_get32(bytes);
	tail_len = le_get32(bytes + TAIL_LEN_OFFSET);
	return words_cnt <= IVAL_WORDS && tail_len <= IVAL_TAIL &&
	    raw_value->mv_size == VALUE_HEAD_SIZE +
	    WORD_SIZE * words_cnt + tail_len + CHECKSUM_SIZE &&
	    le_get64(bytes + raw_value->mv_size - CHECKSUM_SIZE) ==
	    compute_checksum(raw_key->mv_data, raw_key->mv_size, bytes,
	    raw_value->mv_size - CHECKSUM_SIZE);
}

/*
 * Verify a stored value, and decode it unless `value` is NULL.  Return 1, or -1
 * if it is damaged.
 */
static int
decode_value(struct index *ix, const MDB_val *raw_key, const MDB_val *raw_value,
    struct ival *value)
{
	const unsigned char *bytes = raw_value->mv_data;

	if (!is_entry_intact(raw_key, raw_value)) {
		index_mark_broken(ix);
		return -1;
	}
	if (value == NULL)
		return 1;
	value->words_cnt = le_get32(bytes);
	value->tail_len = le_get32(bytes + TAIL_LEN_OFFSET);
	for (size_t i = 0; i < IVAL_WORDS; i++)
		value->words[i] = i < value->words_cnt ?
		    le_get64(bytes + VALUE_HEAD_SIZE + WORD_SIZE * i) : 0;
	if (value->tail_len > 0)
		memcpy(value->tail,
		    bytes + VALUE_HEAD_SIZE + WORD_SIZE * value->words_cnt,
		    value->tail_len);
	return 1;
}

/* --- entries ------------------------------------------------------------- */

static uint64_t
read_big_endian64(const unsigned char *bytes)
{
	uint64_t word;

	memcpy(&word, bytes, sizeof(word));
	return be64toh(word);
}

/* Compare keys in LMDB's default byte order, but faster for short keys. */
int
index_compare_keys(const MDB_val *a, const MDB_val *b)
{
	size_t len = a->mv_size < b->mv_size ? a->mv_size : b->mv_size;
	const unsigned char *a_bytes = a->mv_data, *b_bytes = b->mv_data;
	uint64_t a_part = 0, b_part = 0;

	for (size_t i = 0; len < WORD_SIZE && i < len && a_part == b_part;
	    i++) {
		a_part = a_bytes[i];
		b_part = b_bytes[i];
	}
	for (size_t i = 0; len >= WORD_SIZE && i < len && a_part == b_part;
	    i += WORD_SIZE) {
		/* The last word may overlap the one before it. */
		size_t at = i < len - WORD_SIZE ? i : len - WORD_SIZE;

		a_part = read_big_endian64(a_bytes + at);
		b_part = read_big_endian64(b_bytes + at);
	}
	if (a_part == b_part) {
		a_part = a->mv_size;
		b_part = b->mv_size;
	}
	return (a_part > b_part) - (a_part < b_part);
}

/*
 * Make the table's cursor the current one, and return an LMDB code.  With a
 * cursor for each table, LMDB can often find a key on the cursor's page,
 * without descending the tree.
 */
static int
select_table_cursor(struct index *ix, unsigned char table)
{
	MDB_cursor **cursor = &ix->cursors[table % CURSORS];
	int rc = 0;

	assert(disk_holds_lock(ix->disk, LOCK_INDEX) && !ix->suspended);
	if (ix->txn == NULL)
		return EINVAL;
	if (*cursor == NULL)
		rc = mdb_cursor_open(ix->txn, ix->dbi, cursor);
	ix->cursor = *cursor;
	return rc;
}

static int
move_cursor(struct index *ix, MDB_val *raw_key, MDB_val *raw_value,
    MDB_cursor_op op)
{
	int rc;

	ix->lookups++;
	GUARDED(rc, mdb_cursor_get(ix->cursor, raw_key, raw_value, op));
	return rc;
}

static int
look_up_key(struct index *ix, MDB_val *raw_key, MDB_val *raw_value,
    MDB_cursor_op op)
{
	int rc = select_table_cursor(ix, *(unsigned char *)raw_key->mv_data);

	return rc != 0 ? rc : move_cursor(ix, raw_key, raw_value, op);
}

int
index_get(struct index *ix, const struct ikey *key, struct ival *value)
{
	struct ikey copy = *key;
	MDB_val raw_key = { copy.len, copy.bytes }, raw_value;
	int rc = look_up_key(ix, &raw_key, &raw_value, MDB_SET);

	if (rc != 0)
		return rc == MDB_NOTFOUND ? 0 : index_fail_lmdb(ix, rc);
	return decode_value(ix, &raw_key, &raw_value, value);
}

static uint64_t
read_stored_checksum(const MDB_val *raw_value)
{
	return le_get64((unsigned char *)raw_value->mv_data +
	    raw_value->mv_size - CHECKSUM_SIZE);
}

/*
 * Before an entry is replaced or deleted, take its checksum off the root's sum.
 */
static int
subtract_checksum(struct index *ix, const MDB_val *raw_key,
    const MDB_val *raw_value)
{
	if (decode_value(ix, raw_key, raw_value, NULL) == -1)
		return -1;
	ix->root.sum -= read_stored_checksum(raw_value);
	return 0;
}

static int
put_at_cursor(struct index *ix, MDB_val *raw_key, MDB_val *raw_value,
    unsigned int flags)
{
	int rc;

	ix->written = true;
	GUARDED(rc, mdb_cursor_put(ix->cursor, raw_key, raw_value, flags));
	return rc;
}

static int
store_entry(struct index *ix, MDB_val *raw_key, MDB_val *raw_value)
{
	MDB_val old = *raw_value;
	int rc = select_table_cursor(ix, *(unsigned char *)raw_key->mv_data);

	if (rc != 0)
		return index_fail_lmdb(ix, rc);
	if (belongs_in_checkpoint(raw_key->mv_data)) {
		ix->root.sum += read_stored_checksum(raw_value);
		/* If the entry exists, LMDB returns its value in `old`. */
		if ((rc = put_at_cursor(ix, raw_key, &old,
		    MDB_NOOVERWRITE)) != MDB_KEYEXIST)
			return rc == 0 ? 0 : index_fail_lmdb(ix, rc);
		if (subtract_checksum(ix, raw_key, &old) == -1)
			return -1;
	}
	return (rc = put_at_cursor(ix, raw_key, raw_value, 0)) == 0 ? 0 :
	    index_fail_lmdb(ix, rc);
}

int
index_restore_entry(struct index *ix, unsigned char *key, size_t key_len,
    unsigned char *val, size_t val_len)
{
	static const unsigned char key_sizes['Z' + 1] = {
		[T_GROUP] = 5, [T_DONE] = 13, [T_CLAIM] = 13, [T_HELD] = 21,
		[T_LEASE] = 21, [T_NOTE] = 13, [T_DEAD] = 13, [T_ID] = 33,
		[T_ID_ORDER] = 9, [T_ATTR] = 3,
	};
	MDB_val raw_key = { key_len, key }, raw_value = { val_len, val };

	if (key_len == 0 || *key >= sizeof(key_sizes) ||
	    key_sizes[*key] != key_len ||
	    !is_entry_intact(&raw_key, &raw_value)) {
		errno = EBADMSG;
		return -1;
	}
	return store_entry(ix, &raw_key, &raw_value);
}

int
index_put(struct index *ix, const struct ikey *key, const struct ival *value)
{
	unsigned char raw[VALUE_HEAD_SIZE + WORD_SIZE * IVAL_WORDS + IVAL_TAIL +
	    CHECKSUM_SIZE];
	size_t len = VALUE_HEAD_SIZE + WORD_SIZE * value->words_cnt +
	    value->tail_len;
	struct ikey copy = *key;
	MDB_val raw_key = { copy.len, copy.bytes },
	    raw_value = { len + CHECKSUM_SIZE, raw };

	le_put32(raw, (uint32_t)value->words_cnt);
	le_put32(raw + TAIL_LEN_OFFSET, (uint32_t)value->tail_len);
	for (size_t i = 0; i < value->words_cnt; i++)
		le_put64(raw + VALUE_HEAD_SIZE + WORD_SIZE * i,
		    value->words[i]);
	memcpy(raw + VALUE_HEAD_SIZE + WORD_SIZE * value->words_cnt,
	    value->tail, value->tail_len);
	le_put64(raw + len, compute_checksum(key->bytes, key->len, raw, len));
	return store_entry(ix, &raw_key, &raw_value);
}

int
index_del(struct index *ix, const struct ikey *key)
{
	struct ikey copy = *key;
	MDB_val raw_key = { copy.len, copy.bytes }, raw_value;
	int rc = look_up_key(ix, &raw_key, &raw_value, MDB_SET);

	if (rc != 0)
		return rc == MDB_NOTFOUND ? 0 : index_fail_lmdb(ix, rc);
	if (belongs_in_checkpoint(key->bytes) &&
	    subtract_checksum(ix, &raw_key, &raw_value) == -1)
		return -1;
	ix->written = true;
	GUARDED(rc, mdb_cursor_del(ix->cursor, 0));
	return rc == 0 ? 1 : index_fail_lmdb(ix, rc);
}

/*
 * Copy out the entry that a seek has found, and return 1.  Return 0 if its key
 * has another prefix, and -1 if it is damaged.
 */
static int
decode_if_prefix_matches(struct index *ix, struct ikey *key, size_t prefix_len,
    MDB_val *raw_key, MDB_val *raw_value, struct ival *value)
{
	if (raw_key->mv_size < prefix_len ||
	    raw_key->mv_size > sizeof(key->bytes) ||
	    memcmp(raw_key->mv_data, key->bytes, prefix_len) != 0)
		return 0;
	if (decode_value(ix, raw_key, raw_value, value) == -1)
		return -1;
	memcpy(key->bytes, raw_key->mv_data, raw_key->mv_size);
	key->len = raw_key->mv_size;
	return 1;
}

int
index_seek(struct index *ix, struct ikey *key, size_t prefix_len,
    struct ival *value)
{
	struct ikey copy = *key;
	MDB_val raw_key = { copy.len, copy.bytes }, raw_value;
	int rc;

	rc = look_up_key(ix, &raw_key, &raw_value, MDB_SET_RANGE);
	if (rc == MDB_NOTFOUND)
		return 0;
	if (rc != 0)
		return index_fail_lmdb(ix, rc);
	return decode_if_prefix_matches(ix, key, prefix_len, &raw_key,
	    &raw_value, value);
}

int
index_seek_back(struct index *ix, struct ikey *key, size_t prefix_len,
    struct ival *value)
{
	struct ikey copy = *key;
	MDB_val raw_key = { copy.len, copy.bytes }, raw_value;
	int rc;

	rc = look_up_key(ix, &raw_key, &raw_value, MDB_SET_RANGE);
	if (rc == 0 && raw_key.mv_size == key->len &&
	    memcmp(raw_key.mv_data, key->bytes, key->len) == 0)
		return decode_if_prefix_matches(ix, key, prefix_len, &raw_key,
		    &raw_value, value);
	if (rc == MDB_NOTFOUND)
		rc = move_cursor(ix, &raw_key, &raw_value, MDB_LAST);
	else if (rc == 0)
		rc = move_cursor(ix, &raw_key, &raw_value, MDB_PREV);
	if (rc == MDB_NOTFOUND)
		return 0;
	if (rc != 0)
		return index_fail_lmdb(ix, rc);
	return decode_if_prefix_matches(ix, key, prefix_len, &raw_key,
	    &raw_value, value);
}

/* --- reading the whole index --------------------------------------------- */

int
index_verify_and_dump(struct index *ix, int (*put)(void *arg, const void *key,
    size_t key_len, const void *val, size_t val_len), void *arg)
{
	MDB_val raw_key, raw_value;
	uint64_t sum = 0;
	int rc;

	if ((rc = select_table_cursor(ix, 0)) == 0)
		rc = move_cursor(ix, &raw_key, &raw_value, MDB_FIRST);
	while (rc == 0) {
		if (raw_key.mv_size == 0 ||
		    raw_key.mv_size > sizeof(struct ikey) ||
		    decode_value(ix, &raw_key, &raw_value, NULL) == -1) {
			index_mark_broken(ix);
			return -1;
		}
		if (belongs_in_checkpoint(raw_key.mv_data)) {
			sum += read_stored_checksum(&raw_value);
			if (put != NULL &&
			    put(arg, raw_key.mv_data, raw_key.mv_size,
			    raw_value.mv_data, raw_value.mv_size) == -1)
				return -1;
		} else if (put != NULL &&
		    *(unsigned char *)raw_key.mv_data > 'Z') {
			break;		/* No state entries follow. */
		}
		rc = move_cursor(ix, &raw_key, &raw_value, MDB_NEXT);
	}
	if (rc != 0 && rc != MDB_NOTFOUND)
		return index_fail_lmdb(ix, rc);
	if (sum != ix->root.sum) {
		index_mark_broken(ix);
		return -1;
	}
	return 0;
}
