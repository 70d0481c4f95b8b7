/*
 * peer_keys: the secrets that nodes share, and prove to each other over TCP.
 *
 * Source:  raft-wire(5), "The key file".
 * Errors:  0, or -1 with errno.  ENOKEY: the node has had a key file, and it is
 *          gone.  EBADMSG: it is not a key file.
 */
#ifndef LIB_RAFT_PEER_KEYS_H
#define LIB_RAFT_PEER_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define KEYS_MAX	8
#define KEYS_SECRET_LEN	32
#define KEYS_NAME_SIZE	17
#define KEYS_NAMES_SIZE	((size_t)KEYS_MAX * KEYS_NAME_SIZE)
#define KEYS_PLAIN	"plain"		/* the name of the entry that is no key */

struct peer_key {
	char name[KEYS_NAME_SIZE];	/* a hash, which anybody may see */
	unsigned char secret[KEYS_SECRET_LEN];
};

struct keys {
	struct peer_key list[KEYS_MAX];	/* all are accepted; the first calls */
	size_t cnt;
	bool has_file;			/* without a file, the list is "plain" */
};

int	keys_generate(struct keys *k);	/* one random key */

/* k is zeroed or was read before, and stays as it is after a failure. */
int	keys_read(const char *dir, uint64_t id, struct keys *k);
const char	*keys_strerror(int errnum);	/* its errno, in words */

/* Note that the node must not start without a key file. */
int	keys_mark_required(const char *dir, uint64_t id);
/* The text of a key file, and the names with commas; good until the next call. */
const char	*keys_format_file(const struct keys *k);
const char	*keys_format_names(const struct keys *k);

const struct peer_key	*keys_find(const struct keys *k, const char *name);
/* The key to call with; NULL: call without TLS. */
const struct peer_key	*keys_get_outgoing(const struct keys *k);

#endif /* LIB_RAFT_PEER_KEYS_H */
