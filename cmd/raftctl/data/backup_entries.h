/* backup_entries: the keys of a dump, in memory.  Without memory the program ends. */
#ifndef CMD_RAFTCTL_DATA_BACKUP_ENTRIES_H
#define CMD_RAFTCTL_DATA_BACKUP_ENTRIES_H

#include <stddef.h>
#include <stdint.h>

struct entry {
	char *key, *value;	/* value: NULL if it was deleted */
	size_t key_len, value_len;
	int64_t ttl_ms;		/* -1: none */
	int64_t rev;		/* of a change, which tells no ttl_ms; 0 */
	size_t order;		/* of two with the same key the later one counts */
};

struct entries {
	struct entry *list;
	size_t cnt, cap;
};

/* Append an entry without a key, a value or a time to live. */
struct entry	*backup_add_entry(struct entries *all);
/* Make a key or a value, which its entry then owns. */
char	*backup_copy_bytes(const void *data, size_t len);
/* Sort them, and keep the last entry of each key, unless that is a deletion. */
void	backup_keep_newest(struct entries *all);
void	backup_release(struct entries *all);

#endif /* CMD_RAFTCTL_DATA_BACKUP_ENTRIES_H */
