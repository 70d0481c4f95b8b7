/*
 * partition_sides: find the side of the partition that each node is on.  All
 * nodes of the net count, even those to which probe sends no operations.
 */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "partition_facts.h"
#include "lib/base/exits.h"

/* Return the index of the name, or cnt if it is not in the list. */
static size_t
find_name(const char *const *names, size_t cnt, const char *name)
{
	size_t i = 0;

	while (i < cnt && strcmp(names[i], name) != 0)
		i++;
	return i;
}

/*
 * apart[a * cnt + b] is true if the nodes a and b are cut off from
 * each other.
 */
static enum side
classify_side(const bool *apart, size_t cnt, size_t node)
{
	const bool *row = &apart[node * cnt];
	size_t reached = 0;
	bool all_reach_same = true;

	for (size_t i = 0; i < cnt; i++) {
		if (row[i])
			continue;
		reached++;
		all_reach_same &= memcmp(row, &apart[i * cnt],
		    cnt * sizeof(*row)) == 0;
	}
	if (reached == 1 && cnt > 1)
		return ISOLATED;
	return reached <= cnt / 2 ? MINORITY : all_reach_same ? MAJORITY :
	    BRIDGE;
}

/*
 * Is this node on the same side as one of the first asked_cnt nodes, which are
 * those that get operations?
 */
static bool
side_gets_load(const bool *apart, size_t cnt, size_t asked_cnt, size_t node)
{
	for (size_t i = 0; i < asked_cnt; i++)
		if (memcmp(&apart[i * cnt], &apart[node * cnt],
		    cnt * sizeof(*apart)) == 0)
			return true;
	return false;
}

void
facts_find_sides(struct facts *facts)
{
	const char **names = calloc(facts->nodes_cnt + facts->links_cnt,
	    sizeof(*names));
	const struct link_facts *links = facts->links;
	size_t cnt;
	bool *apart;

	if (names == NULL)
		err(EX_OSERR, NULL);
	for (cnt = 0; cnt < facts->nodes_cnt; cnt++)
		names[cnt] = facts->names[cnt + 1];
	for (size_t i = 0; i < facts->links_cnt; i++)
		/* The name "?" is an unidentified caller, not a node. */
		if (strcmp(links[i].from_name, "?") != 0 &&
		    find_name(names, cnt, links[i].from_name) == cnt)
			names[cnt++] = links[i].from_name;
	if ((apart = calloc(cnt * cnt + 1, sizeof(*apart))) == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < facts->links_cnt; i++) {
		size_t from = find_name(names, cnt, links[i].from_name);
		size_t to = find_name(names, cnt, links[i].to_name);

		if (links[i].blocked && from < cnt && to < cnt && from != to)
			apart[from * cnt + to] = apart[to * cnt + from] = true;
	}
	for (unsigned int i = 1; i <= facts->nodes_cnt; i++)
		facts->side[i] = classify_side(apart, cnt, i - 1);
	facts->left_out[0] = '\0';
	for (size_t i = facts->nodes_cnt; i < cnt; i++)
		if (!side_gets_load(apart, cnt, facts->nodes_cnt, i))
			(void)strlcpy(facts->left_out, names[i],
			    sizeof(facts->left_out));
	free(apart);
	free(names);
}
