/*
 * peer_keys: the shared secrets with which nodes authenticate each other over
 * TCP.
 *
 * Source:  raft-wire(5), "The key file".
 * Errors:  int functions return 0, or -1 with errno.  ENOKEY means that a
 *          required key file is missing, and EBADMSG that it is malformed.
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
/* An entry with this name allows connections without TLS. */
#define KEYS_PLAIN	"plain"

struct peer_key {
	char name[KEYS_NAME_SIZE];	/* A public hash of the secret. */
	unsigned char secret[KEYS_SECRET_LEN];
};

struct keys {
	/* Incoming connections may use any key; outgoing ones use the first. */
	struct peer_key list[KEYS_MAX];
	size_t cnt;
	/* Without a key file, the only entry is KEYS_PLAIN. */
	bool has_file;
};

/* Fill the list with one random key. */
int	keys_generate(struct keys *keys);

/*
 * Read a node's key file.  *keys must be zeroed, or hold the result of an
 * earlier call.  A failure leaves it unchanged.
 */
int	keys_read(const char *dir, uint64_t id, struct keys *keys);

/* Return the message for an errno of keys_read(). */
const char	*keys_strerror(int errnum);

/* Record on disk that the node must not start without a key file. */
int	keys_mark_required(const char *dir, uint64_t id);

/* Return the text of a key file.  It is valid until the next call. */
const char	*keys_format_file(const struct keys *keys);

/* Return the keys' names, separated by commas, in a static buffer. */
const char	*keys_format_names(const struct keys *keys);

/* Return the key with this name, or NULL. */
const struct peer_key	*keys_find(const struct keys *keys, const char *name);

/* Return the key for outgoing connections, or NULL if they use no TLS. */
const struct peer_key	*keys_get_outgoing(const struct keys *keys);

#endif /* LIB_RAFT_PEER_KEYS_H */
