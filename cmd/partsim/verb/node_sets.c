/*
 * node_sets: find the nodes and links for operands such as "n1,n2" and "all".
 */

#include <errno.h>
#include <string.h>

#include "verb.h"
#include "lib/base/exits.h"

int
node_set_parse(struct net *net, const char *set, bool *named,
    struct answer *answer)
{
	char name[NETCTL_NAME_MAX + 1];
	struct node *node;
	size_t len;

	memset(named, 0, (NETCTL_NODES_MAX + 1) * sizeof(*named));
	if (strcmp(set, "all") == 0) {
		for (size_t i = 1; i < net->nodes_cnt; i++)
			named[i] = true;
		return 0;
	}
	for (;; set += len + 1) {
		len = strcspn(set, ",");
		if (len >= sizeof(name))
			len = sizeof(name) - 1;
		memcpy(name, set, len);
		name[len] = '\0';
		if ((node = node_find(net, name)) == NULL) {
			answer_fail(answer, EX_NOINPUT, "no node \"%s\"", name);
			return -1;
		}
		named[node->index] = true;
		if (set[len] == '\0')
			return 0;
	}
}

int
for_each_link(struct net *net, const char *a, const char *b, bool both_ways,
    struct answer *answer, link_visitor visit, void *arg)
{
	bool from[NETCTL_NODES_MAX + 1], to[NETCTL_NODES_MAX + 1];
	struct link *link;
	size_t cnt = 0;

	if (node_set_parse(net, a, from, answer) == -1 ||
	    node_set_parse(net, b, to, answer) == -1)
		return -1;
	for (unsigned int i = 0; i < net->nodes_cnt; i++) {
		for (unsigned int j = 0; j < net->nodes_cnt; j++) {
			if (i == j || !((from[i] && to[j]) ||
			    (both_ways && from[j] && to[i])))
				continue;
			if ((link = link_ensure(net, i, j)) == NULL) {
				answer_fail(answer, EX_OSERR, "%s",
				    strerror(errno));
				return -1;
			}
			visit(net, link, arg);
			cnt++;
		}
	}
	if (cnt == 0) {
		answer_fail(answer, EX_USAGE, "there is no link from %s to %s",
		    a, b);
		return -1;
	}
	return 0;
}
