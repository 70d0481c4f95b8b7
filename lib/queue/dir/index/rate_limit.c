/*
 * rate_limit: store the time at which a group may take its next message.
 *
 * This time is not journaled, so after a rebuild of the index the group may
 * take one message at once.
 */

#include "attributes.h"

static void
make_rate_limit_key(struct ikey *key, uint32_t group_no)
{
	ikey_init(key, T_RATE_LIMIT);
	ikey_append_u32(key, group_no);
}

int
rate_limit_get(struct txn *tx, uint32_t group_no, struct rate_limit *limit)
{
	struct ikey key;
	struct ival value;
	uint64_t rate;
	int got;

	if (attr_get(tx, ATTR_RATE, &rate) == -1)
		return -1;
	*limit = (struct rate_limit){
	    .interval_ns = rate == 0 ? 0 : attr_rate_to_interval_ns(rate) };
	if (rate == 0)
		return 0;
	make_rate_limit_key(&key, group_no);
	if ((got = index_get(tx->index, &key, &value)) != 1)
		return got;
	limit->next_ns = (int64_t)value.words[0];
	if (limit->next_ns <= boot_now_ns() + limit->interval_ns)
		return 0;
	/* The rate was raised: wait for one new interval, from now. */
	limit->next_ns = boot_now_ns() + limit->interval_ns;
	return rate_limit_put(tx, group_no, limit);
}

int
rate_limit_put(struct txn *tx, uint32_t group_no,
    const struct rate_limit *limit)
{
	struct ival value = { .words_cnt = 1,
	    .words = { (uint64_t)limit->next_ns } };
	struct ikey key;

	make_rate_limit_key(&key, group_no);
	return index_put(tx->index, &key, &value);
}
