/*
 * sides: on which side of the partition is each node?  All nodes of the net
 * count, even those that a probe does not ask.
 */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "partition_facts.h"
#include "lib/base/exits.h"

/* cnt if it is not there. */
static size_t
find(const char *const *names, size_t cnt, const char *name)
{
	size_t i = 0;

	while (i < cnt && strcmp(names[i], name) != 0)
		i++;
	return i;
}

/* apart has a row for each node: the nodes that it is cut off from. */
static enum side
side_of(const bool *apart, size_t cnt, size_t node)
{
	const bool *row = &apart[node * cnt];
	size_t reached = 0;
	bool alike = true;

	for (size_t i = 0; i < cnt; i++) {
		if (row[i])
			continue;
		reached++;
		alike &= memcmp(row, &apart[i * cnt], cnt * sizeof(*row)) == 0;
	}
	if (reached == 1 && cnt > 1)
		return ISOLATED;
	return reached <= cnt / 2 ? MINORITY : alike ? MAJORITY : BRIDGE;
}

/* The nodes that are asked come first. */
static bool
side_is_asked(const bool *apart, size_t cnt, size_t asked_cnt, size_t node)
{
	for (size_t i = 0; i < asked_cnt; i++)
		if (memcmp(&apart[i * cnt], &apart[node * cnt],
		    cnt * sizeof(*apart)) == 0)
			return true;
	return false;
}

void
facts_find_sides(struct facts *n)
{
	const char **names = calloc(n->cnt + n->proofs_cnt, sizeof(*names));
	const struct link_proof *p = n->proofs;
	size_t cnt;
	bool *apart;

	if (names == NULL)
		err(EX_OSERR, NULL);
	for (cnt = 0; cnt < n->cnt; cnt++)
		names[cnt] = n->names[cnt + 1];
	for (size_t i = 0; i < n->proofs_cnt; i++)
		if (strcmp(p[i].from_name, "?") != 0 &&	/* an unknown caller */
		    find(names, cnt, p[i].from_name) == cnt)
			names[cnt++] = p[i].from_name;
	if ((apart = calloc(cnt * cnt + 1, sizeof(*apart))) == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < n->proofs_cnt; i++) {
		size_t a = find(names, cnt, p[i].from_name);
		size_t b = find(names, cnt, p[i].to_name);

		if (p[i].blocked && a < cnt && b < cnt && a != b)
			apart[a * cnt + b] = apart[b * cnt + a] = true;
	}
	for (unsigned int i = 1; i <= n->cnt; i++)
		n->side[i] = side_of(apart, cnt, i - 1);
	n->left_out[0] = '\0';
	for (size_t i = n->cnt; i < cnt; i++)
		if (!side_is_asked(apart, cnt, n->cnt, i))
			(void)strlcpy(n->left_out, names[i], sizeof(n->left_out));
	free(apart);
	free(names);
}
