/* id_rows: see id_rows.h. */

#include "id_rows.h"

#include <sha2.h>
#include <string.h>

struct id_digest
id_compute_digest(const void *id, size_t len)
{
	struct id_digest sum;
	SHA2_CTX context;

	SHA256Init(&context);
	SHA256Update(&context, id, len);
	SHA256Final(sum.bytes, &context);
	return sum;
}

static void
id_key(struct ikey *k, const struct id_digest *sum)
{
	ikey_init(k, T_ID);
	ikey_append_bytes(k, sum->bytes, sizeof(sum->bytes));
}

int
id_row_get(struct txn *tx, const struct id_digest *sum, struct id_row *row)
{
	struct ikey k;
	struct ival v;
	int got;

	id_key(&k, sum);
	if ((got = index_get(tx->index, &k, &v)) == 1)
		*row = (struct id_row){ v.w[0], v.w[1], v.w[2], v.w[3] };
	return got;
}

int
id_row_put(struct txn *tx, const struct id_digest *sum,
    const struct id_row *row)
{
	struct ikey k;
	struct ival v;		/* It is too large to be zeroed for each id. */

	id_key(&k, sum);
	v.n = 4;
	v.tail_len = 0;
	v.w[0] = row->seq;
	v.w[1] = row->end;
	v.w[2] = row->number;
	v.w[3] = row->stored_ns;
	return index_put(tx->index, &k, &v);
}

int
id_row_del(struct txn *tx, const struct id_digest *sum)
{
	struct ikey k;

	id_key(&k, sum);
	return index_del(tx->index, &k) == -1 ? -1 : 0;
}

int
id_rows_del_from(struct txn *tx, uint64_t number)
{
	struct ikey k;
	struct ival v;
	int got;

	ikey_init(&k, T_ID);
	while ((got = index_seek(tx->index, &k, 1, &v)) == 1) {
		if (v.w[2] >= number && index_del(tx->index, &k) == -1)
			return -1;
		ikey_advance(&k);
	}
	return got;
}

void
id_order_make_key(struct ikey *k, uint64_t number)
{
	ikey_init(k, T_ID_ORDER);
	ikey_append_u64(k, number);
}

int
id_order_append(struct txn *tx, const struct id_digest *sum)
{
	struct ikey k;
	struct ival v;

	id_order_make_key(&k, tx->root->ids_next++);
	v.n = 0;
	v.tail_len = sizeof(sum->bytes);
	memcpy(v.tail, sum->bytes, sizeof(sum->bytes));
	return index_put(tx->index, &k, &v);
}
