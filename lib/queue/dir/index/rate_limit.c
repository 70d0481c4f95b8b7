/*
 * rate_limit: when a group may take its next message.
 *
 * The row is a hint and is not journaled: a new index allows the earliest message
 * at once.
 */

#include "attributes.h"

static void
pace_key(struct ikey *k, uint32_t group)
{
	ikey_init(k, T_RATE_LIMIT);
	ikey_append_u32(k, group);
}

int
rate_limit_get(struct txn *tx, uint32_t group, struct rate_limit *p)
{
	struct ikey k;
	struct ival v;
	uint64_t rate;
	int got;

	if (attr_get(tx, ATTR_RATE, &rate) == -1)
		return -1;
	*p = (struct rate_limit){
	    .interval_ns = rate == 0 ? 0 : attr_rate_ns(rate) };
	if (rate == 0)
		return 0;
	pace_key(&k, group);
	if ((got = index_get(tx->index, &k, &v)) != 1)
		return got;
	p->next_ns = (int64_t)v.w[0];
	if (p->next_ns <= boot_now_ns() + p->interval_ns)
		return 0;
	/* The rate was raised: wait for one new interval, from now. */
	p->next_ns = boot_now_ns() + p->interval_ns;
	return rate_limit_put(tx, group, p);
}

int
rate_limit_put(struct txn *tx, uint32_t group, const struct rate_limit *p)
{
	struct ival v = { .n = 1, .w = { (uint64_t)p->next_ns } };
	struct ikey k;

	pace_key(&k, group);
	return index_put(tx->index, &k, &v);
}
