/*
 * node_tally: count the answers of each node, from which the nemesis sees
 * recovery.
 */

#include "node_tally.h"

#include <sys/param.h>

void
tally_reset(struct tally *tally)
{
	*tally = (struct tally){
		.since = mono_now(),
		.last_attempt = tally->last_attempt,
		.last_write = tally->last_write,
	};
}

static void
add_node_to_set(struct tally *tally, uint64_t *set, size_t node)
{
	if (!(*set & NODE_BIT(node)))
		tally->last_joined = mono_now();
	*set |= NODE_BIT(node);
}

/*
 * Note that a node serves reads.  That marks the time of a recovery only after
 * a failed probe, because otherwise the node may have been ready long before.
 */
static void
mark_node_as_serving_reads(struct tally *tally, size_t node)
{
	if (tally->unread & NODE_BIT(node))
		add_node_to_set(tally, &tally->reading, node);
	tally->reading |= NODE_BIT(node);
}

void
tally_add(struct tally *tally, size_t node, struct mono sent,
    enum op_class outcome, bool is_write)
{
	bool has_written = is_write && outcome == OP_OK;

	if (is_write)
		tally->last_attempt.ns = MAX(tally->last_attempt.ns, sent.ns);
	if (has_written)
		tally->last_write.ns = MAX(tally->last_write.ns, sent.ns);
	if (sent.ns < tally->since.ns)
		return;
	if (outcome != OP_INFO)
		add_node_to_set(tally, &tally->answering, node);
	if (has_written) {
		add_node_to_set(tally, &tally->writing, node);
		if (tally->writes[node] == 0)
			tally->first_write[node] = mono_now();
		tally->writes[node]++;
	} else if (is_write) {
		tally->unacked_writes[node]++;
	} else if (outcome == OP_OK) {
		mark_node_as_serving_reads(tally, node);
	}
}

void
tally_add_probe(struct tally *tally, size_t node, struct mono sent,
    enum op_class outcome)
{
	if (sent.ns < tally->since.ns)
		return;
	if (outcome == OP_OK)
		mark_node_as_serving_reads(tally, node);
	else
		tally->unread |= NODE_BIT(node);
}

uint64_t
tally_count_writes(const struct tally *tally, uint64_t nodes)
{
	uint64_t sum = 0;

	for (size_t node = 0; node < NODE_SET_MAX; node++)
		if (nodes & NODE_BIT(node))
			sum += tally->writes[node];
	return sum;
}
