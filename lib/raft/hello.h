/*
 * hello: the first message on a connection to a node's peer port.  It names the
 * sender, its cluster, and the purpose of the connection.
 *
 * Source:  raft-wire(5), "Hello".
 */
#ifndef LIB_RAFT_HELLO_H
#define LIB_RAFT_HELLO_H

#include <stdint.h>

#define HELLO_LEN	48

/* These values are sent on the wire, so they must not change. */
enum hello_kind {
	HELLO_RAFT = 1,		/* Messages of libraft follow. */
	HELLO_ASK = 2,		/* Queries from another node follow. */
	/* Client commands follow, without a password. */
	HELLO_CLIENT = 3,
};

struct hello {
	/* The cluster's name, as in the cluster file. */
	const char *cluster;
	/*
	 * These are node ids.  A client sends the id of a node on its machine.
	 */
	uint64_t from, to;
	enum hello_kind kind;
};

void	hello_encode(const struct hello *hello, unsigned char out[HELLO_LEN]);

/*
 * Check a received message against hello->cluster and hello->to, which the
 * caller has set.  If it is valid, fill in the other members and return NULL.
 * Otherwise return the reason for refusing it, as one word.
 */
const char	*hello_decode(const unsigned char in[HELLO_LEN],
		    struct hello *hello);

#endif /* LIB_RAFT_HELLO_H */
