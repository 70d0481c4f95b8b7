/* expiry_list: the keys and leases that expire, sorted by their time. */

#include "inside.h"

static int
due_cmp(const struct due *a, const struct due *b)
{
	int c;

	if (a->at != b->at)
		return a->at < b->at ? -1 : 1;
	if (a->kind != b->kind)
		return a->kind < b->kind ? -1 : 1;
	if ((c = blob_cmp(a->name, b->name)) != 0 || a->kind == DUE_KEY)
		return c;
	return blob_cmp(a->sub, b->sub);
}

/* cppcheck-suppress unknownMacro */
TREE(due_tree, due, node, due_cmp)

void
due_set(struct fsm *f, struct due *d, int64_t at)
{
	if (d->at != 0)
		(void)RB_REMOVE(due_tree, &f->dues, d);
	if (d->kind == DUE_KEY)
		f->expiring_cnt += (at != 0) - (d->at != 0);
	d->at = at;
	if (at != 0)
		(void)RB_INSERT(due_tree, &f->dues, d);
}

struct due *
due_first(struct fsm *f)
{
	return RB_MIN(due_tree, &f->dues);
}

/* At least 1: what is due is there until the entry that ends it. */
int64_t
due_left(const struct fsm *f, const struct due *d)
{
	return d->at == 0 ? -1 : d->at > f->now ? d->at - f->now : 1;
}
