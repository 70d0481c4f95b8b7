/* expiry_list: the keys and leases that expire, sorted by their time. */

#include "inside.h"

static int
compare_expiries(const struct expiry *a, const struct expiry *b)
{
	int c;

	if (a->at != b->at)
		return a->at < b->at ? -1 : 1;
	if (a->kind != b->kind)
		return a->kind < b->kind ? -1 : 1;
	if ((c = blob_cmp(a->name, b->name)) != 0 || a->kind == EXPIRY_KEY)
		return c;
	return blob_cmp(a->owner, b->owner);
}

/* cppcheck-suppress unknownMacro */
TREE(expiry_tree, expiry, node, compare_expiries)

void
expiry_set_time(struct fsm *fsm, struct expiry *d, int64_t at)
{
	if (d->at != 0)
		(void)RB_REMOVE(expiry_tree, &fsm->expiries, d);
	if (d->kind == EXPIRY_KEY)
		fsm->expiring_cnt += (at != 0) - (d->at != 0);
	d->at = at;
	if (at != 0)
		(void)RB_INSERT(expiry_tree, &fsm->expiries, d);
}

struct expiry *
expiry_find_first(struct fsm *fsm)
{
	return RB_MIN(expiry_tree, &fsm->expiries);
}

/* An overdue key or lease reports 1 ms until an entry removes it. */
int64_t
expiry_get_ms_left(const struct fsm *fsm, const struct expiry *expiry)
{
	return expiry->at == 0 ? -1 :
	    expiry->at > fsm->now ? expiry->at - fsm->now : 1;
}
