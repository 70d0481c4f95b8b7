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
backup_add_entry(struct entries *all)
{
	struct entry *entry;

	if (all->cnt == all->cap) {
		all->cap = all->cap == 0 ? 1024 : all->cap * 2;
		entry = reallocarray(all->list, all->cap, sizeof(*entry));
		if (entry == NULL)
			err(EX_OSERR, NULL);
		all->list = entry;
	}
	entry = &all->list[all->cnt];
	*entry = (struct entry){ .ttl_ms = -1, .order = all->cnt++ };
	return entry;
}

static void
release(struct entry *entry)
{
	free(entry->key);
	free(entry->value);
}

void
backup_release(struct entries *all)
{
	while (all->cnt > 0)
		release(&all->list[--all->cnt]);
	free(all->list);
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
backup_keep_newest(struct entries *all)
{
	size_t i, kept = 0;

	if (all->cnt > 0)
		qsort(all->list, all->cnt, sizeof(all->list[0]), compare);
	for (i = 0; i < all->cnt; i++) {
		struct entry *entry = &all->list[i];

		if (entry->value == NULL || (i + 1 < all->cnt &&
		    entry->key_len == entry[1].key_len &&
		    memcmp(entry->key, entry[1].key, entry->key_len) == 0)) {
			release(entry);
			continue;
		}
		entry->order = kept;
		memmove(&all->list[kept++], entry, sizeof(*entry));
	}
	all->cnt = kept;
}
