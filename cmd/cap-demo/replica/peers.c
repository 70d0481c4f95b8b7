/*
 * peers: track which replicas are reachable, send them messages, and merge the
 * entries that they send.
 */

#include <err.h>

#include "node.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/service/log.h"

/* Messages to a peer are dropped while this many bytes are unsent. */
#define UNSENT_MAX	(1U << 20)
/* A peer counts as reachable for this long after its last reply. */
#define REACHABLE_NS	(500 * NUM_NS_PER_MS)

int64_t
node_skewed_wall_ms(const struct node *node)
{
	return wall_now_ns() / NUM_NS_PER_MS + node->options->skew_ms;
}

struct conn *
node_find_conn(const struct node *node, uint64_t serial)
{
	for (size_t i = 0; i < node->conns_cnt; i++)
		if (node->conns[i]->serial == serial)
			return node->conns[i];
	return NULL;
}

uint32_t
node_get_reachable_set(const struct node *node)
{
	int64_t now = mono_now().ns;
	uint32_t set = 1U << node->id;

	for (unsigned int i = 1; i <= node->replicas_cnt; i++)
		if (i != node->id && node->peers[i].has_replied &&
		    now - node->peers[i].replied_at.ns < REACHABLE_NS)
			set |= 1U << i;
	return set;
}

bool
node_can_send(const struct peer *peer)
{
	return peer->conn.fd != -1 && peer->conn.out.len < UNSENT_MAX;
}

void
node_send_to_peer(struct node *node, unsigned int peer_id,
    const struct regwire_msg *msg)
{
	struct peer *peer = &node->peers[peer_id];

	if (node_can_send(peer))
		conn_queue_message(&peer->conn, msg);
}

void
node_broadcast(struct node *node, const struct regwire_msg *msg)
{
	for (unsigned int i = 1; i <= node->replicas_cnt; i++)
		if (i != node->id)
			node_send_to_peer(node, i, msg);
}

const struct dvv *
node_get_entry(const struct node *node, const unsigned char *key, size_t len)
{
	static const struct dvv empty;
	const struct regstore_key *item = regstore_find(node->store, key, len);

	return item == NULL ? &empty : &item->entry;
}

bool
node_merge_entry(struct node *node, const unsigned char *key, size_t len,
    const struct dvv *entry)
{
	if (hlc_receive(&node->clock, dvv_newest_stamp(entry).hlc,
	    node_skewed_wall_ms(node), node->options->max_skew_ms) == -1) {
		if (node->declined++ == 0)
			log_warn("clock-ahead ms=%jd",
			    (intmax_t)(hlc_to_ms(dvv_newest_stamp(entry).hlc) -
			    node_skewed_wall_ms(node)));
		return false;
	}
	if (regstore_merge(node->store, key, len, entry) == -1)
		err(EX_OSERR, NULL);
	return true;
}
