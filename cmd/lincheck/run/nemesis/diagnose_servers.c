/*
 * diagnose_servers: describe which servers have exited, and where their logs
 * are.
 */

#include "diagnose_servers.h"

#include <string.h>

#include "cmd/lincheck/common/out_of_memory.h"

#define DESCRIBED_MAX	3	/* At most this many nodes are described. */
/* The other nodes are only named, in this many bytes. */
#define LEFT_OUT_MAX	100

/* The state of the servers of one node. */
struct node_state {
	const struct net_node *node;
	struct server_exit last;
	bool is_suspect;
};

/* The nodes are described in this order. */
enum rank { RANK_EXITED, RANK_SUSPECT, RANK_NONE };

static void
describe_exit(struct buf *text, const char *name,
    const struct server_exit *last)
{
	need(buf_printf(text, "a server of %s exited", name));
	if (last->status != -1)
		need(buf_printf(text, " with status %d", last->status));
	if (last->left_processes)
		need(buf_put_str(text, " and left processes running"));
}

static void
describe_node(struct buf *text, const struct node_state *state)
{
	const struct net_node *node = state->node;

	if (state->last.has_happened)
		describe_exit(text, node->name, &state->last);
	else if (!node->has_processes)
		need(buf_printf(text, "no server of %s is running",
		    node->name));
	else
		need(buf_printf(text, "no server of %s has exited",
		    node->name));
	if (node->outputs[0] != '\0') {
		need(buf_put_str(text, " (see "));
		need(op_print_text(node->outputs, strlen(node->outputs), false,
		    sizeof(node->outputs), text));
		need(buf_put_byte(text, ')'));
	}
	need(buf_put_str(text, "; "));
}

static void
append_name(char list[LEFT_OUT_MAX], const char *name)
{
	if (list[0] != '\0')
		(void)strlcat(list, ",", LEFT_OUT_MAX);
	(void)strlcat(list, name, LEFT_OUT_MAX);
}

static enum rank
rank_node_by_suspicion(const struct node_state *state)
{
	if (state->last.has_happened && !state->last.left_processes)
		return RANK_EXITED;
	if (state->is_suspect && state->node->has_servers)
		return RANK_SUSPECT;
	return RANK_NONE;
}

static struct diagnosis
describe_nodes(const struct node_state *state, size_t cnt)
{
	struct diagnosis result;
	struct buf text = { 0 };
	char left_out[LEFT_OUT_MAX] = "";
	size_t described_cnt = 0;

	for (enum rank rank = 0; rank < RANK_NONE; rank++) {
		for (size_t i = 0; i < cnt; i++) {
			if (rank_node_by_suspicion(&state[i]) != rank)
				continue;
			if (described_cnt++ < DESCRIBED_MAX)
				describe_node(&text, &state[i]);
			else
				append_name(left_out, state[i].node->name);
		}
	}
	if (left_out[0] != '\0')
		need(buf_printf(&text, "see also the logs of %s; ", left_out));
	need(buf_put_byte(&text, '\0'));
	(void)strlcpy(result.text, (const char *)text.data,
	    sizeof(result.text));
	buf_release(&text);
	return result;
}

struct diagnosis
diagnose_cluster(const struct cluster *cluster, uint64_t suspects)
{
	struct node_state state[DRIVE_NODES_MAX] = { 0 };

	for (size_t i = 0; i < cluster->nodes_cnt; i++)
		state[i] = (struct node_state){ .node = cluster->nodes[i],
		    .last = cluster->exits[i],
		    .is_suspect = (suspects & NODE_BIT(i)) != 0 };
	return describe_nodes(state, cluster->nodes_cnt);
}

static bool
may_be_suspect(const struct net_status *status, const struct net_node *node,
    const struct drive_plan *load, uint64_t suspects)
{
	for (size_t i = 0; i < load->nodes_cnt; i++) {
		const struct net_node *named = net_find_node(status,
		    load->nodes[i]);

		if (!(suspects & NODE_BIT(i)))
			continue;
		if (named == node || named == NULL)
			return true;
	}
	return false;
}

struct diagnosis
diagnose_servers_in_net(const struct net_status *status,
    const struct drive_plan *load, uint64_t suspects)
{
	struct node_state state[NETCTL_NODES_MAX] = { 0 };

	for (size_t i = 0; i < status->nodes_cnt; i++) {
		const struct net_node *node = &status->nodes[i];

		state[i].node = node;
		state[i].is_suspect = may_be_suspect(status, node, load,
		    suspects);
		cluster_record_server_exit(&state[i].last, node);
	}
	return describe_nodes(state, status->nodes_cnt);
}
