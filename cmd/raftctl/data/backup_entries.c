/* backup_entries: see backup_entries.h. */

#include "backup_entries.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/exits.h"

char *
backup_copy_bytes(const void *data, size_t len)
{
	char *p = malloc(len + 1);

	if (p == NULL)
		err(EX_OSERR, NULL);
	memcpy(p, data, len);
	p[len] = '\0';
	return p;
}

struct entry *
backup_add(struct entries *all)
{
	struct entry *e;

	if (all->cnt == all->cap) {
		all->cap = all->cap == 0 ? 1024 : all->cap * 2;
		e = reallocarray(all->v, all->cap, sizeof(*e));
		if (e == NULL)
			err(EX_OSERR, NULL);
		all->v = e;
	}
	e = &all->v[all->cnt];
	*e = (struct entry){ .ttl_ms = -1, .order = all->cnt++ };
	return e;
}

static void
release(struct entry *e)
{
	free(e->key);
	free(e->value);
}

void
backup_release(struct entries *all)
{
	while (all->cnt > 0)
		release(&all->v[--all->cnt]);
	free(all->v);
}

static int
compare(const void *a, const void *b)
{
	const struct entry *x = a, *y = b;
	size_t len = x->key_len < y->key_len ? x->key_len : y->key_len;
	int c = memcmp(x->key, y->key, len);

	if (c != 0)
		return c;
	if (x->key_len != y->key_len)
		return x->key_len < y->key_len ? -1 : 1;
	return x->order < y->order ? -1 : 1;
}

void
backup_settle(struct entries *all)
{
	size_t i, kept = 0;

	if (all->cnt > 0)
		qsort(all->v, all->cnt, sizeof(all->v[0]), compare);
	for (i = 0; i < all->cnt; i++) {
		struct entry *e = &all->v[i];

		if (e->value == NULL || (i + 1 < all->cnt &&
		    e->key_len == e[1].key_len &&
		    memcmp(e->key, e[1].key, e->key_len) == 0)) {
			release(e);
			continue;
		}
		e->order = kept;
		memmove(&all->v[kept++], e, sizeof(*e));
	}
	all->cnt = kept;
}
