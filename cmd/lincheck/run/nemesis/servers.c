/* servers: see servers.h. */

#include "servers.h"

#include <string.h>

#include "cmd/lincheck/common/need.h"

#define DESCRIBED_MAX	3		/* nodes */

static void
put_exit(struct buf *text, const char *name, const struct server_exit *last)
{
	need(buf_printf(text, "a server of %s exited", name));
	if (last->status != -1)
		need(buf_printf(text, " with status %d", last->status));
	if (last->left_processes)
		need(buf_put_str(text, " and left processes running"));
}

static void
put_node(struct buf *text, const struct cluster *cluster, size_t index)
{
	const struct net_node *node = cluster->nodes[index];

	if (cluster->exits[index].has_happened)
		put_exit(text, node->name, &cluster->exits[index]);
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

/* Returns the nodes that there was no room for. */
static uint64_t
put_nodes(struct buf *text, const struct cluster *cluster, uint64_t nodes,
    size_t *described_cnt)
{
	for (size_t i = 0; i < cluster->nodes_cnt; i++) {
		if (!(nodes & NODE_BIT(i)) || *described_cnt == DESCRIBED_MAX)
			continue;
		put_node(text, cluster, i);
		nodes &= ~NODE_BIT(i);
		(*described_cnt)++;
	}
	return nodes;
}

struct servers_text
servers_describe(const struct cluster *cluster, uint64_t suspects)
{
	struct servers_text result;
	struct buf text = { 0 };
	uint64_t exited = 0, left_out;
	size_t described_cnt = 0;

	for (size_t i = 0; i < cluster->nodes_cnt; i++) {
		const struct server_exit *last = &cluster->exits[i];

		if (!cluster->nodes[i]->has_servers)
			suspects &= ~NODE_BIT(i);
		if (last->has_happened && !last->left_processes)
			exited |= NODE_BIT(i);
	}
	left_out = put_nodes(&text, cluster, exited, &described_cnt);
	left_out |= put_nodes(&text, cluster, suspects & ~exited,
	    &described_cnt);
	if (left_out != 0)
		need(buf_printf(&text, "see also the logs of %.100s; ",
		    cluster_name(cluster, left_out).text));
	need(buf_put_byte(&text, '\0'));
	(void)strlcpy(result.text, (const char *)text.data,
	    sizeof(result.text));
	buf_release(&text);
	return result;
}
