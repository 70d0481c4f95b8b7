/* partition_facts: see partition_facts.h. */

#include "partition_facts.h"

#include <string.h>

/* Not every pair of nodes talks: two replicas of one primary never do. */
bool
facts_bit(const struct facts *n)
{
	for (size_t i = 0; n->old != NULL && i < n->proofs_cnt; i++) {
		const struct link_proof *p = &n->proofs[i];

		if (p->blocked && !p->was_blocked &&
		    (p->held > 0 || p->dropped > 0 || p->deferred > 0))
			return true;
	}
	return false;
}

uint64_t
facts_unknown_bytes(const struct facts *n)
{
	uint64_t sum = 0;

	if (n->hosts)
		return 0;
	for (size_t i = 0; n->old != NULL && i < n->proofs_cnt; i++)
		if (strcmp(n->proofs[i].from_name, "?") == 0 ||
		    strcmp(n->proofs[i].to_name, "?") == 0)
			sum += n->proofs[i].carried;
	return sum;
}

static const char *
unregistered(const struct link_proof *proofs, size_t cnt)
{
	while (cnt-- > 0)
		if (!proofs[cnt].registered &&
		    strcmp(proofs[cnt].from_name, "?") != 0)
			return proofs[cnt].from_name;
	return NULL;
}

/* When every node had its process all along, unknown callers are clients. */
const char *
facts_leak(const struct facts *n)
{
	const char *suspect = unregistered(n->proofs, n->proofs_cnt);

	if (facts_unknown_bytes(n) == 0)
		return NULL;
	return suspect != NULL ? suspect : unregistered(n->old, n->old_cnt);
}

bool
facts_slipped(const struct facts *n)
{
	for (size_t i = 0; n->old != NULL && i < n->proofs_cnt; i++)
		if (n->proofs[i].vanished > 0 && n->proofs[i].carried > 0)
			return true;
	return false;
}

bool
facts_lifted(const struct facts *n)
{
	for (size_t i = 0; i < n->proofs_cnt; i++)
		if (n->proofs[i].lifted)
			return true;
	return false;
}
