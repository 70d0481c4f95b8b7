/* partition_facts: decide from partsim's counters if the partition held. */

#include "partition_facts.h"

#include <string.h>

/*
 * One link is enough, because not every pair of nodes communicates: two
 * replicas of one primary never do.
 */
bool
facts_cut_blocked_traffic(const struct facts *facts)
{
	for (size_t i = 0; facts->links_before != NULL && i < facts->links_cnt;
	    i++) {
		const struct link_facts *link = &facts->links[i];

		if (link->blocked && !link->was_blocked &&
		    (link->held > 0 || link->dropped > 0 || link->deferred > 0))
			return true;
	}
	return false;
}

uint64_t
facts_count_anonymous_bytes(const struct facts *facts)
{
	uint64_t sum = 0;

	if (facts->has_hosts)
		return 0;
	for (size_t i = 0; facts->links_before != NULL && i < facts->links_cnt;
	    i++)
		if (strcmp(facts->links[i].from_name, "?") == 0 ||
		    strcmp(facts->links[i].to_name, "?") == 0)
			sum += facts->links[i].carried;
	return sum;
}

static const char *
find_node_without_known_pid(const struct link_facts *links, size_t cnt)
{
	while (cnt-- > 0)
		if (!links[cnt].registered &&
		    strcmp(links[cnt].from_name, "?") != 0)
			return links[cnt].from_name;
	return NULL;
}

/* If partsim knew every node's process, unknown callers must be clients. */
const char *
facts_find_leaking_node(const struct facts *facts)
{
	const char *suspect = find_node_without_known_pid(facts->links,
	    facts->links_cnt);

	if (facts_count_anonymous_bytes(facts) == 0)
		return NULL;
	return suspect != NULL ?
	    suspect : find_node_without_known_pid(facts->links_before,
	    facts->links_before_cnt);
}

bool
facts_exited_callers_crossed(const struct facts *facts)
{
	for (size_t i = 0; facts->links_before != NULL && i < facts->links_cnt;
	    i++)
		if (facts->links[i].vanished > 0 && facts->links[i].carried > 0)
			return true;
	return false;
}

bool
facts_cut_was_lifted(const struct facts *facts)
{
	for (size_t i = 0; i < facts->links_cnt; i++)
		if (facts->links[i].lifted)
			return true;
	return false;
}
