/* attributes: store and load the queue's attributes in the index. */

#include "attributes.h"

static void
make_attr_key(struct ikey *key, enum attr which)
{
	ikey_init(key, T_ATTR);
	ikey_append_u16(key, which);
}

int
attr_put(struct txn *tx, enum attr which, uint64_t value)
{
	struct ival stored = { .words_cnt = 1, .tail_len = 0 };
	struct ikey key;

	make_attr_key(&key, which);
	stored.words[0] = value;
	tx->attrs_changed = true;
	return index_put(tx->index, &key, &stored);
}

int
attrs_load(struct txn *tx, uint64_t values[ATTR_CACHED])
{
	struct ikey key;
	struct ival stored;
	int got;

	for (int i = 0; i < ATTR_CACHED; i++)
		values[i] = attr_table[i].initial;
	ikey_init(&key, T_ATTR);
	while ((got = index_seek(tx->index, &key, TABLE_PREFIX,
	    &stored)) == 1) {
		if (ikey_get16(&key, TABLE_PREFIX) < ATTR_CACHED)
			values[ikey_get16(&key, TABLE_PREFIX)] =
			    stored.words[0];
		ikey_make_successor(&key);
	}
	return got;
}

int
attr_get(struct txn *tx, enum attr which, uint64_t *value)
{
	struct ikey key;
	struct ival stored;
	int got;

	make_attr_key(&key, which);
	got = index_get(tx->index, &key, &stored);
	*value = got == 1 ? stored.words[0] : attr_table[which].initial;
	return got == -1 ? -1 : 0;
}
