/*
 * backup_entries: hold the keys and values of a dump in memory.  If memory runs
 * out, the program exits.
 */
#ifndef CMD_RAFTCTL_DATA_BACKUP_ENTRIES_H
#define CMD_RAFTCTL_DATA_BACKUP_ENTRIES_H

#include <stddef.h>
#include <stdint.h>

struct entry {
	char *key, *value;	/* The value is NULL for a deleted key. */
	size_t key_len, value_len;
	int64_t ttl_ms;		/* The time to live, or -1 for no expiry. */
	/*
	 * A change's revision while its ttl_ms is still unknown; otherwise 0.
	 */
	int64_t rev;
	/* Among entries with the same key, the highest order is the newest. */
	size_t order;
};

struct entries {
	struct entry *list;
	size_t cnt, cap;
};

/* Append an entry without a key, a value or a time to live. */
struct entry	*backup_add_entry(struct entries *entries);

/* Return an allocated copy of a key or value, to be stored in an entry. */
char	*backup_copy_bytes(const void *data, size_t len);

/* Sort by key, and keep each key's newest entry, unless that is a deletion. */
void	backup_keep_newest_per_key(struct entries *entries);
void	backup_release(struct entries *entries);

#endif /* CMD_RAFTCTL_DATA_BACKUP_ENTRIES_H */
