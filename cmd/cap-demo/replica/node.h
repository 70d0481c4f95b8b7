/* node: the state of one replica, shared by the files of this folder. */
#ifndef CMD_CAP_DEMO_REPLICA_NODE_H
#define CMD_CAP_DEMO_REPLICA_NODE_H

#include "cmd/cap-demo/cap-demo.h"
#include "cmd/cap-demo/store/abd_quorum.h"
#include "cmd/cap-demo/store/buffered_conn.h"
#include "cmd/cap-demo/store/hlc.h"
#include "cmd/cap-demo/store/register_store.h"
#include "lib/base/clock.h"

#define OPS_MAX		1024		/* concurrent strong operations */
#define CONNS_MAX	512		/* accepted connections */

/* A strong read or write that this replica coordinates. */
struct strong_op {
	uint64_t id;
	/* The client's connection and request, for the reply. */
	uint64_t conn_serial, request_id;
	struct abd abd;
	/* The versions that a write replaces. */
	struct dvv replaced;
	unsigned char key[REGWIRE_KEY_MAX];
	size_t key_len;
	unsigned char *value;
	size_t value_len;
	uint8_t rounds;
	struct mono deadline;
};

struct peer {
	struct conn conn;
	char *path;
	struct mono retry_at;		/* The earliest time to reconnect. */
	struct mono replied_at;		/* The time of the peer's last reply. */
	/* The time when we last compared the peer's digest with ours. */
	struct mono compared_at;
	/* The key at which that comparison stopped. */
	const struct regstore_key *last_compared;
	bool has_replied;		/* It has replied on this connection. */
};

struct node {
	const struct options *options;
	unsigned int id, replicas_cnt;
	/* The limit on the versions of a key. */
	size_t versions_max;
	struct regstore *store;
	struct hlc clock;
	uint64_t seq, last_op_id, sync_bytes, declined;
	struct peer peers[DVV_NODES_MAX + 1];
	/*
	 * The accepted connections, on which clients and peers send requests.
	 */
	struct conn *conns[CONNS_MAX];
	size_t conns_cnt;
	uint64_t last_serial;
	struct strong_op *ops[OPS_MAX];
	size_t ops_cnt;
};

/* --- coordinator.c -------------------------------------------------------- */

void	coordinator_on_request(struct node *node, struct conn *conn,
	    const struct regwire_msg *msg);
void	coordinator_on_query_reply(struct node *node,
	    const struct regwire_msg *msg);
void	coordinator_on_store_reply(struct node *node,
	    const struct regwire_msg *msg);
/*
 * Repeat all open requests to a peer after reconnecting, since those on the old
 * connection may have been lost.
 */
void	coordinator_resend_requests(struct node *node, unsigned int peer);
void	coordinator_expire_ops(struct node *node);
/* Return the earliest deadline of an open operation, or MONO_NEVER. */
struct mono	coordinator_next_deadline(const struct node *node);
void	coordinator_release_ops(struct node *node);

/* --- peers.c -------------------------------------------------------------- */

/* Return the wall-clock time, shifted by --skew. */
int64_t		node_skewed_wall_ms(const struct node *node);
/* Is the peer connected, with room for a message in its output buffer? */
bool		node_can_send(const struct peer *peer);
/*
 * Queue a message for a peer.  If the peer is disconnected or too slow, drop
 * the message; the protocol tolerates that.
 */
void		node_send_to_peer(struct node *node, unsigned int peer_id,
		    const struct regwire_msg *msg);
void		node_broadcast(struct node *node,
	    const struct regwire_msg *msg);
/* Return the accepted connection with this serial, or NULL if it has closed. */
struct conn	*node_find_conn(const struct node *node, uint64_t serial);
/* Return the bit set of this replica and the peers that replied recently. */
uint32_t	node_get_reachable_set(const struct node *node);
/*
 * Merge an entry into the store.  Return false, and do not merge it, if its
 * clock is further ahead than --max-skew allows.
 */
bool		node_merge_entry(struct node *node, const unsigned char *key,
	    size_t len, const struct dvv *entry);
/* Return the key's entry, which is empty if the key was never written. */
const struct dvv *node_get_entry(const struct node *node,
	    const unsigned char *key, size_t len);

#endif /* CMD_CAP_DEMO_REPLICA_NODE_H */
