/*
 * partition: partitions.  Whatever was asked for becomes a matrix of who is cut
 * from whom, and is logged as groups or pairs, or with all nodes in their order,
 * which needs no seed to replay.
 */

#include <inttypes.h>
#include <string.h>

#include "partition_shapes.h"
#include "verb.h"
#include "lib/base/exits.h"

#define PAIRS_MAX	(NETCTL_WORDS_MAX - 16)	/* in a line with all else */

int
format_modifiers(struct buf *b, const struct netctl *c)
{
	if (c->has_mode && buf_printf(b, " mode %s",
	    netctl_mode_name(c->mode)) == -1)
		return -1;
	if (c->p < 1 && buf_printf(b, " p %.17g", c->p) == -1)
		return -1;
	if (c->count > 0 && buf_printf(b, " count %" PRIu64, c->count) == -1)
		return -1;
	return c->chaos ? buf_put_str(b, " chaos") : 0;
}

static int
named_groups(struct net *n, const struct netctl *c, struct answer *a,
    unsigned int *group, size_t *groups)
{
	bool in[NETCTL_NODES_MAX + 1], named[NETCTL_NODES_MAX + 1] = { false };
	bool rest = false;

	for (size_t g = 0; g < c->list_cnt; g++) {
		if (node_set_parse(n, c->list[g], in, a) == -1)
			return -1;
		for (size_t i = 1; i < n->nodes_cnt; i++) {
			if (!in[i])
				continue;
			if (named[i]) {
				answer_fail(a, EX_USAGE, "%s is in two groups "
				    "of the partition", n->nodes[i]->name);
				return -1;
			}
			named[i] = true;
			group[i - 1] = (unsigned int)g;
		}
	}
	for (size_t i = 1; i < n->nodes_cnt; i++)
		if (!named[i]) {
			group[i - 1] = (unsigned int)c->list_cnt;
			rest = true;
		}
	*groups = c->list_cnt + (rest ? 1 : 0);
	return 0;
}

static int
primaries(struct net *n, const struct netctl *c, struct answer *a,
    unsigned int *group, size_t *groups)
{
	bool in[NETCTL_NODES_MAX + 1];
	unsigned int g = 0;

	if (node_set_parse(n, c->a, in, a) == -1)
		return -1;
	for (size_t i = 1; i < n->nodes_cnt; i++)
		group[i - 1] = in[i] ? ++g : 0;
	*groups = g + 1;
	return 0;
}

static int
named_pairs(struct net *n, const struct netctl *c, struct answer *a,
    bool *cut)
{
	char from[NETCTL_NAME_MAX + 1];
	const struct node *x, *y;
	const char *slash;
	size_t m = n->nodes_cnt - 1;

	memset(cut, 0, m * m * sizeof(*cut));
	for (size_t i = 0; i < c->list_cnt; i++) {
		slash = strchr(c->list[i], '/');
		(void)strlcpy(from, c->list[i],
		    (size_t)(slash - c->list[i]) + 1);
		x = node_find(n, from);
		y = node_find(n, slash + 1);
		if (x == NULL || y == NULL) {
			answer_fail(a, EX_NOINPUT, "no node \"%s\"",
			    x == NULL ? from : slash + 1);
			return -1;
		}
		cut[(x->index - 1) * m + y->index - 1] = true;
	}
	return 0;
}

/* The nodes that a shape was given, each once, in their order: -1, how many. */
static int
ordered(struct net *n, const char *list, size_t *order, struct answer *a)
{
	char name[NETCTL_NAME_MAX + 1];
	const struct node *b;
	size_t len;
	int cnt = 0;

	for (;; list += len + 1) {
		len = strcspn(list, ",");
		(void)strlcpy(name, list, len < sizeof(name) ? len + 1 :
		    sizeof(name));
		if ((b = node_find(n, name)) == NULL ||
		    b->index == NODE_UNKNOWN) {
			answer_fail(a, EX_NOINPUT, "no node \"%s\"", name);
			return -1;
		}
		for (int i = 0; i < cnt; i++)
			if (order[i] == b->index - 1) {
				answer_fail(a, EX_USAGE, "%s is named twice",
				    name);
				return -1;
			}
		order[cnt++] = b->index - 1;
		if (list[len] == '\0')
			return cnt;
	}
}

static int
shaped(struct net *n, const struct netctl *c, struct answer *a,
    size_t *order, unsigned int *group, size_t *groups, bool *cut)
{
	size_t m = n->nodes_cnt - 1, given;
	struct rand_key key;
	int cnt = 0;

	if (c->a != NULL && (cnt = ordered(n, c->a, order, a)) == -1)
		return -1;
	given = (size_t)cnt;
	if ((given > 1 && (given != m || c->shape == NETCTL_ONE)) ||
	    (given == 1 && c->shape == NETCTL_MAJORITIES_RING)) {
		answer_fail(a, EX_USAGE, "partition: name %s", c->shape ==
		    NETCTL_ONE ? "one node" : c->shape == NETCTL_BRIDGE ?
		    "one node, or all" : "all nodes, or none");
		return -1;
	}
	key = rand_mix_text(rand_from_seed(n->seed), "partition");
	key = rand_mix_number(key, n->ctl->shapes++);
	if (shape_make(c->shape, key, m, order, given, group, groups,
	    cut) == -1) {
		answer_fail(a, EX_USAGE, "partition: %zu nodes are too few for "
		    "this shape", m);
		return -1;
	}
	return 0;
}

/* "n1,n2 n3" or "pairs n1/n3 n2/n3"; sep goes between groups. */
static int
put_groups(struct net *n, struct buf *b, const unsigned int *group,
    size_t groups, const bool *cut, char sep)
{
	size_t m = n->nodes_cnt - 1, cnt = 0;
	bool first;

	if (groups == 0 && buf_put_str(b, "pairs") == -1)
		return -1;
	for (size_t i = 0; groups == 0 && i < m * m; i++)
		if (cut[i] && buf_printf(b, " %s/%s",
		    n->nodes[i / m + 1]->name, n->nodes[i % m + 1]->name) == -1)
			return -1;
	for (unsigned int g = 0; g <= m && cnt < groups; g++) {
		first = true;
		for (size_t i = 0; i < m; i++) {
			if (group[i] != g)
				continue;
			if (buf_printf(b, "%s%.*s%s", first ? "" : ",",
			    first && cnt > 0 ? 1 : 0, &sep,
			    n->nodes[i + 1]->name) == -1)
				return -1;
			first = false;
		}
		cnt += first ? 0 : 1;
	}
	return buf_put_byte(b, '\0');
}

/* What was made, in words that replay. */
static int
put_partition(struct net *n, struct buf *b, const struct netctl *c,
    const size_t *order, const unsigned int *group, size_t groups,
    const bool *cut)
{
	size_t m = n->nodes_cnt - 1, pairs = 0, from;
	int rc = buf_put_str(b, "partition ");

	from = b->len;
	for (size_t i = 0; groups == 0 && i < m * m; i++)
		pairs += cut[i];
	if (rc == 0)
		rc = put_groups(n, b, group, groups, cut, ' ');
	if (rc == -1)
		return -1;
	b->len--;				/* the NUL */
	if (groups > 0 || c->shape == NETCTL_PAIRS ||
	    (pairs <= PAIRS_MAX && b->len <= NETCTL_LINE_MAX / 2))
		return 0;
	/* So many pairs would be no line. */
	b->len = from;
	rc = buf_put_str(b, c->shape == NETCTL_BRIDGE ? "bridge" :
	    "majorities-ring");
	for (size_t i = 0; rc == 0 && i < m; i++)
		rc = buf_printf(b, "%c%s", i == 0 ? ' ' : ',',
		    n->nodes[order[i] + 1]->name);
	return rc;
}

/* Does it differ from the partition in force, on any link? */
static bool
is_new(const struct net *n, const struct netctl *c, enum fault_kind kind,
    const bool *cut)
{
	size_t m = n->nodes_cnt - 1;
	const struct link *l;

	for (size_t i = 0; i < m * m; i++) {
		l = n->links[i / m + 1][i % m + 1];
		if (l != NULL && (cut[i] ?
		    !fault_matches(n, &l->fault[kind], c) : l->fault[kind].on))
			return true;
	}
	return false;
}

static void
partition_apply(struct net *n, const struct netctl *c, const bool *cut,
    struct fault_hits *h)
{
	enum fault_kind kind = c->chaos ? FAULT_CHAOS : FAULT_PARTITION;
	bool begins = is_new(n, c, kind, cut);
	struct fault_hits lifted = { 0 };
	size_t m = n->nodes_cnt - 1;
	struct link *l;

	/* First set, then lift: what stays blocked is never open between. */
	for (unsigned int i = 0; i < m; i++)
		for (unsigned int j = 0; j < m; j++)
			if (i != j && cut[i * m + j] &&
			    (l = link_get(n, i + 1, j + 1)) != NULL) {
				if (begins)
					fault_begin(n, l, kind);
				l->faulted = n->verbs;
				fault_set(n, l, kind, c, h);
			}
	for (unsigned int i = 0; i < m; i++)
		for (unsigned int j = 0; j < m; j++)
			if (!cut[i * m + j] &&
			    (l = n->links[i + 1][j + 1]) != NULL)
				fault_lift(n, l, FAULT_BIT(kind), &lifted);
	if (lifted.cannot_listen != NULL) {
		h->cannot_listen = lifted.cannot_listen;
		h->error = lifted.error;
	}
	/* "pairs n1/n1" is the way to end a partition and no other fault. */
	if (h->links == 0 && c->shape == NETCTL_PAIRS)
		return;
	if (h->links == 0)
		fault_begin_without_links(n);
	n->fault_ever[kind] = true;
	fault_recount(n, kind);
}

void
verb_partition(struct net *n, const struct netctl *c, struct answer *a)
{
	unsigned int group[NETCTL_NODES_MAX] = { 0 };
	bool cut[NETCTL_NODES_MAX * NETCTL_NODES_MAX] = { false };
	struct fault_hits h = { 0 };
	struct buf line = { 0 }, shown = { 0 };
	size_t order[NETCTL_NODES_MAX], groups = 0, m = n->nodes_cnt - 1;
	int rc;

	if (m < 2) {
		answer_fail(a, EX_USAGE,
		    "partition: the net has fewer than two nodes");
		return;
	}
	if (c->shape == NETCTL_GROUPS)
		rc = named_groups(n, c, a, group, &groups);
	else if (c->shape == NETCTL_PRIMARIES)
		rc = primaries(n, c, a, group, &groups);
	else if (c->shape == NETCTL_PAIRS)
		rc = named_pairs(n, c, a, cut);
	else
		rc = shaped(n, c, a, order, group, &groups, cut);
	if (rc == -1)
		return;
	if (groups > 0)
		shape_separate_groups(group, m, cut);
	partition_apply(n, c, cut, &h);
	answer_add_hits(a, &h);
	if (put_groups(n, &shown, group, groups, cut, '/') == 0 && groups > 0)
		answer_result(a, "groups=%s", (char *)shown.data);
	buf_release(&shown);
	if (strchr(c->rest, '?') != NULL)
		answer_result(a, "ignored=?");
	if (put_partition(n, &line, c, order, group, groups, cut) == 0 &&
	    format_modifiers(&line, c) == 0 && buf_put_byte(&line, '\0') == 0) {
		(void)buf_put_byte(&a->result, '\0');
		log_verb(n, "partition", (char *)line.data,
		    (char *)a->result.data,
		    c->shape == NETCTL_GROUPS ? a->by : c->rest);
		a->result.len--;
		a->logged = true;
	}
	buf_release(&line);
}
