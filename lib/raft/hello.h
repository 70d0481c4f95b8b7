/*
 * hello: the first message of whoever connects to the address that a node has
 * for other nodes: who it is, of which cluster, and what for.
 *
 * Source:  raft-wire(5), "Hello".
 */
#ifndef LIB_RAFT_HELLO_H
#define LIB_RAFT_HELLO_H

#include <stdint.h>

#define HELLO_LEN	48

/* The numbers are in the message. */
enum hello_kind {
	HELLO_RAFT = 1,		/* libraft's messages follow */
	HELLO_ASK = 2,		/* questions of another node */
	HELLO_CLIENT = 3,	/* a client of this cluster, without a password */
};

struct hello {
	const char *cluster;	/* its name, see cluster_file.h */
	uint64_t from, to;	/* numbers of nodes; a client's: where it is */
	enum hello_kind kind;
};

void	hello_write(const struct hello *h, unsigned char out[HELLO_LEN]);

/*
 * h->cluster and h->to are those of the node that was called.  NULL, and the
 * rest of h is set; or in a word why the caller is refused.
 */
const char	*hello_read(const unsigned char in[HELLO_LEN],
		    struct hello *h);

#endif /* LIB_RAFT_HELLO_H */
