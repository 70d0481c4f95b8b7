/*
 * pace: no more messages than the attribute `rate` allows, evenly spaced.
 *
 * The index says for each group when the next message may be taken.  That is not
 * journaled: a new index allows one at once.  Released programs know nothing of
 * it, and take what they find.
 */

#include "attr.h"

static void
pace_key(struct ikey *k, uint32_t group)
{
	ikey_init(k, T_PACE);
	ikey_u32(k, group);
}

int
pace_look(struct txn *tx, uint32_t group, int64_t *every_ns, int64_t *next_ns)
{
	struct ikey k;
	struct ival v;
	uint64_t rate;
	int got;

	*every_ns = *next_ns = 0;
	if (attr_get(tx, ATTR_RATE, &rate) == -1)
		return -1;
	if (rate == 0)
		return 0;
	*every_ns = attr_rate_ns(rate);
	pace_key(&k, group);
	if ((got = index_get(tx->index, &k, &v)) == 1)
		*next_ns = (int64_t)v.w[0];
	/* After a slower rate the next one is not far off. */
	if (*next_ns > boot_now_ns() + *every_ns)
		*next_ns = boot_now_ns() + *every_ns;
	return got == -1 ? -1 : 0;
}

int
pace_taken(struct txn *tx, uint32_t group, int64_t every_ns)
{
	struct ival v = { .n = 1, .tail_len = 0 };
	struct ikey k;

	pace_key(&k, group);
	v.w[0] = (uint64_t)(boot_now_ns() + every_ns);
	return index_put(tx->index, &k, &v);
}
