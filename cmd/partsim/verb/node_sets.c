/* node_sets: the nodes and links that a line names: "n1,n2 all". */

#include <errno.h>
#include <string.h>

#include "verb.h"
#include "lib/base/exits.h"

int
node_set_parse(struct net *n, const char *set, bool *in, struct answer *a)
{
	char name[NETCTL_NAME_MAX + 1];
	struct node *b;
	size_t len;

	memset(in, 0, (NETCTL_NODES_MAX + 1) * sizeof(*in));
	if (strcmp(set, "all") == 0) {
		for (size_t i = 1; i < n->nodes_cnt; i++)
			in[i] = true;
		return 0;
	}
	for (;; set += len + 1) {
		len = strcspn(set, ",");
		if (len >= sizeof(name))
			len = sizeof(name) - 1;
		memcpy(name, set, len);
		name[len] = '\0';
		if ((b = node_find(n, name)) == NULL) {
			answer_fail(a, EX_NOINPUT, "no node \"%s\"", name);
			return -1;
		}
		in[b->index] = true;
		if (set[len] == '\0')
			return 0;
	}
}

int
for_each_link(struct net *n, const char *a, const char *b, bool both,
    struct answer *ans, link_visitor fn, void *arg)
{
	bool from[NETCTL_NODES_MAX + 1], to[NETCTL_NODES_MAX + 1];
	struct link *l;
	size_t cnt = 0;

	if (node_set_parse(n, a, from, ans) == -1 ||
	    node_set_parse(n, b, to, ans) == -1)
		return -1;
	for (unsigned int i = 0; i < n->nodes_cnt; i++) {
		for (unsigned int j = 0; j < n->nodes_cnt; j++) {
			if (i == j || !((from[i] && to[j]) ||
			    (both && from[j] && to[i])))
				continue;
			if ((l = link_get(n, i, j)) == NULL) {
				answer_fail(ans, EX_OSERR, "%s",
				    strerror(errno));
				return -1;
			}
			fn(n, l, arg);
			cnt++;
		}
	}
	if (cnt == 0) {
		answer_fail(ans, EX_USAGE, "there is no link from %s to %s", a,
		    b);
		return -1;
	}
	return 0;
}
