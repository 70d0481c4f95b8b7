/* digests: ask the replicas for their state, to see when they are equal. */

#include "inside.h"

#define STATUS_ID	(UINT64_C(1) << 63)

bool
digests_are_watched(const struct run *r)
{
	return r->seen.healed_ns != -1 && !r->digests.watched;
}

bool
digests_are_complete(const struct run *r)
{
	return (unsigned int)__builtin_popcount(r->digests.answered) >=
	    r->seen.net.cnt;
}

/* Replicas reconcile all the time, and count the bytes since they started. */
uint64_t
digests_synced_bytes(const struct run *r)
{
	uint64_t sum = 0;

	for (unsigned int i = 1; i <= r->seen.net.cnt; i++)
		sum += r->digests.infos[i].sync_bytes;
	return sum;
}

void
digests_ask(struct run *r, int64_t now)
{
	struct regwire_msg m = { .type = REGWIRE_STATUS };

	r->digests.asked_at = now;
	r->digests.answered = 0;
	m.id = STATUS_ID | (uint64_t)now;
	for (unsigned int i = 1; i <= r->seen.net.cnt; i++) {
		if (r->net.conns[i].fd == -1)
			net_connect(&r->net, i);
		conn_put(&r->net.conns[i], &m);
	}
}

void
digests_take(struct run *r, const struct regwire_msg *m)
{
	bool equal = true;

	if (m->from == 0 || m->from > r->seen.net.cnt)
		return;
	r->digests.infos[m->from] = m->info;
	if (m->id != (STATUS_ID | (uint64_t)r->digests.asked_at))
		return;
	r->digests.answered |= 1U << m->from;
	if (!digests_are_complete(r))
		return;
	for (unsigned int i = 2; i <= r->seen.net.cnt; i++)
		if (r->digests.infos[i].digest != r->digests.infos[1].digest)
			equal = false;
	r->seen.equal_digests = equal;
	if (!digests_are_watched(r))
		return;
	r->seen.sync_bytes = digests_synced_bytes(r) - r->digests.synced_before;
	r->digests.watched = equal;
	/* New writes can keep replicas apart for as long as the load lasts. */
	if (equal && !r->digests.resumed)
		r->seen.converged_ns = run_now(r) - r->seen.healed_ns;
}
