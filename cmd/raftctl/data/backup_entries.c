/* backup_entries: collect, sort and deduplicate the keys of a dump. */

#include "backup_entries.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/exits.h"

char *
backup_copy_bytes(const void *data, size_t len)
{
	char *copy = malloc(len + 1);

	if (copy == NULL)
		err(EX_OSERR, NULL);
	memcpy(copy, data, len);
	copy[len] = '\0';
	return copy;
}

struct entry *
backup_add_entry(struct entries *entries)
{
	struct entry *entry;

	if (entries->cnt == entries->cap) {
		entries->cap = entries->cap == 0 ? 1024 : entries->cap * 2;
		entry =
		    reallocarray(entries->list, entries->cap, sizeof(*entry));
		if (entry == NULL)
			err(EX_OSERR, NULL);
		entries->list = entry;
	}
	entry = &entries->list[entries->cnt];
	*entry = (struct entry){ .ttl_ms = -1, .order = entries->cnt++ };
	return entry;
}

static void
release_entry(struct entry *entry)
{
	free(entry->key);
	free(entry->value);
}

void
backup_release(struct entries *entries)
{
	while (entries->cnt > 0)
		release_entry(&entries->list[--entries->cnt]);
	free(entries->list);
}

static int
compare_entries(const void *a, const void *b)
{
	const struct entry *x = a, *y = b;
	size_t len = x->key_len < y->key_len ? x->key_len : y->key_len;
	int difference = memcmp(x->key, y->key, len);

	if (difference != 0)
		return difference;
	if (x->key_len != y->key_len)
		return x->key_len < y->key_len ? -1 : 1;
	return x->order < y->order ? -1 : 1;
}

void
backup_keep_newest_per_key(struct entries *entries)
{
	size_t i, kept = 0;

	if (entries->cnt > 0)
		qsort(entries->list, entries->cnt, sizeof(entries->list[0]),
		    compare_entries);
	for (i = 0; i < entries->cnt; i++) {
		struct entry *entry = &entries->list[i];

		if (entry->value == NULL || (i + 1 < entries->cnt &&
		    entry->key_len == entry[1].key_len &&
		    memcmp(entry->key, entry[1].key, entry->key_len) == 0)) {
			release_entry(entry);
			continue;
		}
		entry->order = kept;
		memmove(&entries->list[kept++], entry, sizeof(*entry));
	}
	entries->cnt = kept;
}
