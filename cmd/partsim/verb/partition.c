/*
 * partition: the verb that splits the nodes into groups or other shapes.
 *
 * Every form becomes a matrix of the links to cut.  The log gets the chosen
 * groups, pairs or order of nodes, so a replay does not depend on the seed.
 */

#include <inttypes.h>
#include <string.h>

#include "partition_shapes.h"
#include "verb.h"
#include "lib/base/exits.h"

/* This many pairs fit into a line beside its other words. */
#define PAIRS_MAX	(NETCTL_WORDS_MAX - 16)

int
format_modifiers(struct buf *text, const struct netctl *command)
{
	if (command->has_mode && buf_printf(text, " mode %s",
	    netctl_mode_name(command->mode)) == -1)
		return -1;
	if (command->p < 1 && buf_printf(text, " p %.17g", command->p) == -1)
		return -1;
	if (command->count > 0 &&
	    buf_printf(text, " count %" PRIu64, command->count) == -1)
		return -1;
	return command->chaos ? buf_put_str(text, " chaos") : 0;
}

static int
assign_named_groups(struct net *net, const struct netctl *command,
    struct answer *answer, unsigned int *group, size_t *groups)
{
	bool in[NETCTL_NODES_MAX + 1], named[NETCTL_NODES_MAX + 1] = { false };
	bool rest = false;

	for (size_t g = 0; g < command->list_cnt; g++) {
		if (node_set_parse(net, command->list[g], in, answer) == -1)
			return -1;
		for (size_t i = 1; i < net->nodes_cnt; i++) {
			if (!in[i])
				continue;
			if (named[i]) {
				answer_fail(answer, EX_USAGE,
				    "%s is in two groups " "of the partition",
				    net->nodes[i]->name);
				return -1;
			}
			named[i] = true;
			group[i - 1] = (unsigned int)g;
		}
	}
	for (size_t i = 1; i < net->nodes_cnt; i++)
		if (!named[i]) {
			group[i - 1] = (unsigned int)command->list_cnt;
			rest = true;
		}
	*groups = command->list_cnt + (rest ? 1 : 0);
	return 0;
}

static int
isolate_each_primary(struct net *net, const struct netctl *command,
    struct answer *answer, unsigned int *group, size_t *groups)
{
	bool in[NETCTL_NODES_MAX + 1];
	unsigned int g = 0;

	if (node_set_parse(net, command->a, in, answer) == -1)
		return -1;
	for (size_t i = 1; i < net->nodes_cnt; i++)
		group[i - 1] = in[i] ? ++g : 0;
	*groups = g + 1;
	return 0;
}

static int
cut_named_pairs(struct net *net, const struct netctl *command,
    struct answer *answer, bool *cut)
{
	char from[NETCTL_NAME_MAX + 1];
	const struct node *sender, *receiver;
	const char *slash;
	size_t known_cnt = net->nodes_cnt - 1;

	memset(cut, 0, known_cnt * known_cnt * sizeof(*cut));
	for (size_t i = 0; i < command->list_cnt; i++) {
		slash = strchr(command->list[i], '/');
		(void)strlcpy(from, command->list[i],
		    (size_t)(slash - command->list[i]) + 1);
		sender = node_find(net, from);
		receiver = node_find(net, slash + 1);
		if (sender == NULL || receiver == NULL) {
			answer_fail(answer, EX_NOINPUT, "no node \"%s\"",
			    sender == NULL ? from : slash + 1);
			return -1;
		}
		cut[(sender->index - 1) * known_cnt + receiver->index - 1] =
		    true;
	}
	return 0;
}

/*
 * Store the nodes of a comma-separated list in order, and return their number.
 * If one is unknown or repeated, fail the answer and return -1.
 */
static int
parse_node_order(struct net *net, const char *list, size_t *order,
    struct answer *answer)
{
	char name[NETCTL_NAME_MAX + 1];
	const struct node *node;
	size_t len;
	int cnt = 0;

	for (;; list += len + 1) {
		len = strcspn(list, ",");
		(void)strlcpy(name, list, len < sizeof(name) ? len + 1 :
		    sizeof(name));
		if ((node = node_find(net, name)) == NULL ||
		    node->index == NODE_UNKNOWN) {
			answer_fail(answer, EX_NOINPUT, "no node \"%s\"", name);
			return -1;
		}
		for (int i = 0; i < cnt; i++)
			if (order[i] == node->index - 1) {
				answer_fail(answer, EX_USAGE,
				    "%s is named twice", name);
				return -1;
			}
		order[cnt++] = node->index - 1;
		if (list[len] == '\0')
			return cnt;
	}
}

static const char *
describe_allowed_nodes(enum netctl_shape shape)
{
	if (shape == NETCTL_ONE)
		return "one node";
	if (shape == NETCTL_BRIDGE)
		return "one node, or all";
	return "all nodes, or none";
}

static int
pick_partition(struct net *net, const struct netctl *command,
    struct answer *answer,
    size_t *order, unsigned int *group, size_t *groups, bool *cut)
{
	size_t known_cnt = net->nodes_cnt - 1, given;
	struct rand_key key;
	int cnt = 0;

	if (command->a != NULL &&
	    (cnt = parse_node_order(net, command->a, order, answer)) == -1)
		return -1;
	given = (size_t)cnt;
	if ((given > 1 &&
	    (given != known_cnt || command->shape == NETCTL_ONE)) ||
	    (given == 1 && command->shape == NETCTL_MAJORITIES_RING)) {
		answer_fail(answer, EX_USAGE, "partition: name %s",
		    describe_allowed_nodes(command->shape));
		return -1;
	}
	key = rand_mix_text(rand_from_seed(net->seed), "partition");
	key = rand_mix_number(key, net->ctl->shapes++);
	if (shape_make(command->shape, key, known_cnt, order, given, group,
	    groups, cut) == -1) {
		answer_fail(answer, EX_USAGE,
		    "partition: %zu nodes are too few for " "this shape",
		    known_cnt);
		return -1;
	}
	return 0;
}

/*
 * Append "n1,n2 n3", or "pairs n1/n3 n2/n3" if there are no groups, and a NUL.
 */
static int
format_groups(struct net *net, struct buf *text, const unsigned int *group,
    size_t groups, const bool *cut, char separator)
{
	size_t known_cnt = net->nodes_cnt - 1, cnt = 0;
	bool first;

	if (groups == 0 && buf_put_str(text, "pairs") == -1)
		return -1;
	for (size_t i = 0; groups == 0 && i < known_cnt * known_cnt; i++)
		if (cut[i] && buf_printf(text, " %s/%s",
		    net->nodes[i / known_cnt + 1]->name,
		    net->nodes[i % known_cnt + 1]->name) == -1)
			return -1;
	for (unsigned int g = 0; g <= known_cnt && cnt < groups; g++) {
		first = true;
		for (size_t i = 0; i < known_cnt; i++) {
			if (group[i] != g)
				continue;
			if (buf_printf(text, "%s%.*s%s", first ? "" : ",",
			    first && cnt > 0 ? 1 : 0, &separator,
			    net->nodes[i + 1]->name) == -1)
				return -1;
			first = false;
		}
		cnt += first ? 0 : 1;
	}
	return buf_put_byte(text, '\0');
}

/* Append a verb that would make the same partition again. */
static int
format_partition(struct net *net, struct buf *text,
    const struct netctl *command, const size_t *order,
    const unsigned int *group, size_t groups, const bool *cut)
{
	size_t known_cnt = net->nodes_cnt - 1, pairs = 0, from;
	int rc = buf_put_str(text, "partition ");

	from = text->len;
	for (size_t i = 0; groups == 0 && i < known_cnt * known_cnt; i++)
		pairs += cut[i];
	if (rc == 0)
		rc = format_groups(net, text, group, groups, cut, ' ');
	if (rc == -1)
		return -1;
	text->len--;			/* Remove the NUL. */
	if (groups > 0 || command->shape == NETCTL_PAIRS ||
	    (pairs <= PAIRS_MAX && text->len <= NETCTL_LINE_MAX / 2))
		return 0;
	/*
	 * The pairs do not fit into a line, so write the shape and its order of
	 * nodes.
	 */
	text->len = from;
	rc = buf_put_str(text, command->shape == NETCTL_BRIDGE ? "bridge" :
	    "majorities-ring");
	for (size_t i = 0; rc == 0 && i < known_cnt; i++)
		rc = buf_printf(text, "%c%s", i == 0 ? ' ' : ',',
		    net->nodes[order[i] + 1]->name);
	return rc;
}

/* Does the new partition differ from the current one on any link? */
static bool
differs_from_current(const struct net *net, const struct netctl *command,
    enum fault_kind kind, const bool *cut)
{
	size_t known_cnt = net->nodes_cnt - 1;
	const struct link *link;

	for (size_t i = 0; i < known_cnt * known_cnt; i++) {
		link = net->links[i / known_cnt + 1][i % known_cnt + 1];
		if (link != NULL && (cut[i] ? !fault_is_same_as(net,
		    &link->fault[kind], command) : link->fault[kind].on))
			return true;
	}
	return false;
}

static void
apply_partition(struct net *net, const struct netctl *command, const bool *cut,
    struct fault_hits *hits)
{
	enum fault_kind kind = command->chaos ? FAULT_CHAOS : FAULT_PARTITION;
	bool begins = differs_from_current(net, command, kind, cut);
	struct fault_hits lifted = { 0 };
	size_t known_cnt = net->nodes_cnt - 1;
	struct link *link;

	/*
	 * Set before lifting, so that a link that stays blocked is never
	 * briefly open.
	 */
	for (unsigned int i = 0; i < known_cnt; i++)
		for (unsigned int j = 0; j < known_cnt; j++)
			if (i != j && cut[i * known_cnt + j] &&
			    (link = link_ensure(net, i + 1, j + 1)) != NULL) {
				if (begins)
					fault_reset_effects(net, link, kind);
				link->faulted = net->verbs;
				fault_set(net, link, kind, command, hits);
			}
	for (unsigned int i = 0; i < known_cnt; i++)
		for (unsigned int j = 0; j < known_cnt; j++)
			if (!cut[i * known_cnt + j] &&
			    (link = net->links[i + 1][j + 1]) != NULL)
				fault_lift(net, link, FAULT_BIT(kind), &lifted);
	if (lifted.cannot_listen != NULL) {
		hits->cannot_listen = lifted.cannot_listen;
		hits->error = lifted.error;
	}
	/* "pairs n1/n1" is the way to end a partition and no other fault. */
	if (hits->links == 0 && command->shape == NETCTL_PAIRS)
		return;
	if (hits->links == 0)
		fault_expire_old_effects(net);
	net->fault_ever[kind] = true;
	fault_recount_effects(net, kind);
}

void
verb_partition(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	unsigned int group[NETCTL_NODES_MAX] = { 0 };
	bool cut[NETCTL_NODES_MAX * NETCTL_NODES_MAX] = { false };
	struct fault_hits hits = { 0 };
	struct buf line = { 0 }, shown = { 0 };
	size_t order[NETCTL_NODES_MAX], groups = 0,
	    known_cnt = net->nodes_cnt - 1;
	int rc;

	if (known_cnt < 2) {
		answer_fail(answer, EX_USAGE,
		    "partition: the net has fewer than two nodes");
		return;
	}
	if (command->shape == NETCTL_GROUPS)
		rc = assign_named_groups(net, command, answer, group, &groups);
	else if (command->shape == NETCTL_PRIMARIES)
		rc = isolate_each_primary(net, command, answer, group, &groups);
	else if (command->shape == NETCTL_PAIRS)
		rc = cut_named_pairs(net, command, answer, cut);
	else
		rc = pick_partition(net, command, answer, order, group, &groups,
		    cut);
	if (rc == -1)
		return;
	if (groups > 0)
		shape_separate_groups(group, known_cnt, cut);
	apply_partition(net, command, cut, &hits);
	answer_add_fault_counts(answer, &hits);
	if (format_groups(net, &shown, group, groups, cut, '/') == 0 &&
	    groups > 0)
		answer_result(answer, "groups=%s", (char *)shown.data);
	buf_release(&shown);
	if (strchr(command->rest, '?') != NULL)
		answer_result(answer, "ignored=?");
	if (format_partition(net, &line, command, order, group, groups,
	    cut) == 0 && format_modifiers(&line, command) == 0 &&
	    buf_put_byte(&line, '\0') == 0) {
		(void)buf_put_byte(&answer->result, '\0');
		log_verb(net, "partition", (char *)line.data,
		    (char *)answer->result.data,
		    command->shape == NETCTL_GROUPS ?
		    answer->by : command->rest);
		answer->result.len--;
		answer->logged = true;
	}
	buf_release(&line);
}
