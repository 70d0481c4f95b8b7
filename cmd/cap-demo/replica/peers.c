/* peers: the entries of a replica, and its messages to the other replicas. */

#include <err.h>

#include "node.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/service/log.h"

#define DROP_MIN	(1U << 20)	/* from here on, messages get lost */
#define SEEN_NS		(500 * NUM_NS_PER_MS)

int64_t
node_wall_ms(const struct node *n)
{
	return wall_now_ns() / NUM_NS_PER_MS + n->o->skew_ms;
}

struct conn *
node_conn(const struct node *n, uint64_t serial)
{
	for (size_t i = 0; i < n->conns_cnt; i++)
		if (n->conns[i]->serial == serial)
			return n->conns[i];
	return NULL;
}

uint32_t
node_seen(const struct node *n)
{
	int64_t now = mono_now().ns;
	uint32_t set = 1U << n->id;

	for (unsigned int i = 1; i <= n->cnt; i++)
		if (i != n->id && n->peers[i].known &&
		    now - n->peers[i].answered.ns < SEEN_NS)
			set |= 1U << i;
	return set;
}

bool
node_has_room(const struct peer *p)
{
	return p->c.fd != -1 && p->c.out.len < DROP_MIN;
}

void
node_to_peer(struct node *n, unsigned int i, const struct regwire_msg *m)
{
	struct peer *p = &n->peers[i];

	if (node_has_room(p))
		conn_put(&p->c, m);
}

void
node_to_all(struct node *n, const struct regwire_msg *m)
{
	for (unsigned int i = 1; i <= n->cnt; i++)
		if (i != n->id)
			node_to_peer(n, i, m);
}

const struct dvv *
node_entry(const struct node *n, const unsigned char *key, size_t len)
{
	static const struct dvv nothing;
	const struct regstore_key *k = regstore_find(n->store, key, len);

	return k == NULL ? &nothing : &k->entry;
}

bool
node_merge(struct node *n, const unsigned char *key, size_t len,
    const struct dvv *entry)
{
	if (hlc_take(&n->clock, dvv_stamp(entry).hlc, node_wall_ms(n),
	    n->o->max_skew_ms) == -1) {
		if (n->declined++ == 0)
			log_warn("clock-ahead ms=%jd", (intmax_t)(hlc_ms(
			    dvv_stamp(entry).hlc) - node_wall_ms(n)));
		return false;
	}
	if (regstore_merge(n->store, key, len, entry) == -1)
		err(EX_OSERR, NULL);
	return true;
}
