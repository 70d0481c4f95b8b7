/* attributes: store and load the queue's attributes in the index. */

#include "attributes.h"

static void
attr_key(struct ikey *k, enum attr which)
{
	ikey_init(k, T_ATTR);
	ikey_append_u16(k, which);
}

int
attr_put(struct txn *tx, enum attr which, uint64_t value)
{
	struct ival v = { .n = 1, .tail_len = 0 };
	struct ikey k;

	attr_key(&k, which);
	v.w[0] = value;
	tx->attrs_changed = true;
	return index_put(tx->index, &k, &v);
}

int
attrs_load(struct txn *tx, uint64_t values[ATTR_CACHED])
{
	struct ikey k;
	struct ival v;
	int got;

	for (int i = 0; i < ATTR_CACHED; i++)
		values[i] = attr_table[i].initial;
	ikey_init(&k, T_ATTR);
	while ((got = index_seek(tx->index, &k, 1, &v)) == 1) {
		if (ikey_get16(&k, 1) < ATTR_CACHED)
			values[ikey_get16(&k, 1)] = v.w[0];
		ikey_advance(&k);
	}
	return got;
}

int
attr_get(struct txn *tx, enum attr which, uint64_t *value)
{
	struct ikey k;
	struct ival v;
	int got;

	attr_key(&k, which);
	got = index_get(tx->index, &k, &v);
	*value = got == 1 ? v.w[0] : attr_table[which].initial;
	return got == -1 ? -1 : 0;
}
