/* id_rows: encode and decode the entries of the tables T_ID and T_ID_ORDER. */

#include "id_rows.h"

#include <sha2.h>
#include <string.h>

enum { WORD_SEQ, WORD_END, WORD_NUMBER, WORD_STORED_NS, ID_ROW_WORDS };

struct id_digest
id_compute_digest(const void *id, size_t len)
{
	struct id_digest digest;
	SHA2_CTX context;

	SHA256Init(&context);
	SHA256Update(&context, id, len);
	SHA256Final(digest.bytes, &context);
	return digest;
}

static void
make_id_key(struct ikey *key, const struct id_digest *digest)
{
	ikey_init(key, T_ID);
	ikey_append_bytes(key, digest->bytes, sizeof(digest->bytes));
}

int
id_row_get(struct txn *tx, const struct id_digest *digest, struct id_row *row)
{
	struct ikey key;
	struct ival value;
	int got;

	make_id_key(&key, digest);
	if ((got = index_get(tx->index, &key, &value)) == 1)
		*row = (struct id_row){ value.words[WORD_SEQ],
		    value.words[WORD_END], value.words[WORD_NUMBER],
		    value.words[WORD_STORED_NS] };
	return got;
}

int
id_row_put(struct txn *tx, const struct id_digest *digest,
    const struct id_row *row)
{
	struct ikey key;
	/* This struct is too large to be zeroed for each id. */
	struct ival value;

	make_id_key(&key, digest);
	value.words_cnt = ID_ROW_WORDS;
	value.tail_len = 0;
	value.words[WORD_SEQ] = row->seq;
	value.words[WORD_END] = row->end;
	value.words[WORD_NUMBER] = row->number;
	value.words[WORD_STORED_NS] = row->stored_ns;
	return index_put(tx->index, &key, &value);
}

int
id_row_del(struct txn *tx, const struct id_digest *digest)
{
	struct ikey key;

	make_id_key(&key, digest);
	return index_del(tx->index, &key) == -1 ? -1 : 0;
}

int
id_rows_del_from(struct txn *tx, uint64_t number)
{
	struct ikey key;
	struct ival value;
	int got;

	ikey_init(&key, T_ID);
	while ((got = index_seek(tx->index, &key, TABLE_PREFIX, &value)) == 1) {
		if (value.words[WORD_NUMBER] >= number &&
		    index_del(tx->index, &key) == -1)
			return -1;
		ikey_make_successor(&key);
	}
	return got;
}

void
id_order_make_key(struct ikey *key, uint64_t number)
{
	ikey_init(key, T_ID_ORDER);
	ikey_append_u64(key, number);
}

int
id_order_append(struct txn *tx, const struct id_digest *digest)
{
	struct ikey key;
	struct ival value;

	id_order_make_key(&key, tx->root->ids_next++);
	value.words_cnt = 0;
	value.tail_len = sizeof(digest->bytes);
	memcpy(value.tail, digest->bytes, sizeof(digest->bytes));
	return index_put(tx->index, &key, &value);
}
