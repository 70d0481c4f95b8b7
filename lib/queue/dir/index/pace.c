/*
 * pace: when a group may take its next message, and whose turn it is.
 *
 * The row is a hint and is not journaled: a new index allows the earliest message
 * at once.  Released programs know at most its first word.
 */

#include "attr.h"

static void
pace_key(struct ikey *k, uint32_t group)
{
	ikey_init(k, T_PACE);
	ikey_u32(k, group);
}

int
pace_get(struct txn *tx, uint32_t group, struct pace *p)
{
	struct ikey k;
	struct ival v;
	uint64_t rate;
	int got;

	if (attr_get(tx, ATTR_RATE, &rate) == -1)
		return -1;
	*p = (struct pace){ .every_ns = rate == 0 ? 0 : attr_rate_ns(rate) };
	pace_key(&k, group);
	if ((got = index_get(tx->index, &k, &v)) != 1)
		return got;
	p->next_ns = rate == 0 ? 0 : (int64_t)v.w[0];
	if (v.n >= 3) {
		p->retry_from = v.w[1];
		p->untried_first = v.w[2] != 0;
	}
	if (p->next_ns <= boot_now_ns() + p->every_ns)
		return 0;
	/* The rate was raised: wait for one new interval, from now. */
	p->next_ns = boot_now_ns() + p->every_ns;
	return pace_put(tx, group, p);
}

int
pace_put(struct txn *tx, uint32_t group, const struct pace *p)
{
	struct ival v = { .n = 3, .w = { (uint64_t)p->next_ns, p->retry_from,
		p->untried_first } };
	struct ikey k;

	pace_key(&k, group);
	return index_put(tx->index, &k, &v);
}
