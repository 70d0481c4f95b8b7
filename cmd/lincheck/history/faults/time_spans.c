/* time_spans: replay partsim's log to find when each fault began and ended. */

#include "time_spans.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/common/out_of_memory.h"
#include "lib/base/array.h"
#include "lib/base/num.h"
#include "lib/netctl/fault_change.h"

/* Besides the nodes of the net, the log can name the node "?". */
#define NODES_MAX	(NETCTL_NODES_MAX + 1)
#define CHAOS_SUFFIX	" chaos"
/* With this share of packets lost, TCP backs off for seconds. */
#define HEAVY_LOSS	0.2
/* A replica may need a message of this many bytes to catch up. */
#define MESSAGE_LEN	16384.0

/*
 * A link or a node.  For each kind of fault, owner has the index of the active
 * span plus 1, or 0.
 */
struct target {
	uint32_t owner[FAULT_KINDS];
};

struct known_node {
	char name[NETCTL_NAME_MAX + 1];
	bool has_server;
	struct target itself, link_to[NODES_MAX];
};

struct owners {
	struct known_node nodes[NODES_MAX];
	size_t nodes_cnt;
};

static struct owners *
get_active_fault_table(struct spans *spans)
{
	if (spans->owners == NULL)
		spans->owners = need_memory(calloc(1, sizeof(*spans->owners)));
	return spans->owners;
}

/*
 * Find or add a node.  Return NULL if its name is too long, or the table is
 * full.
 */
static struct known_node *
find_or_add_node(struct owners *owners, const char *name, size_t len)
{
	struct known_node *node = owners->nodes;

	for (; node < owners->nodes + owners->nodes_cnt; node++)
		if (strlen(node->name) == len &&
		    memcmp(node->name, name, len) == 0)
			return node;
	if (owners->nodes_cnt == NODES_MAX || len > NETCTL_NAME_MAX)
		return NULL;
	memcpy(node->name, name, len);
	owners->nodes_cnt++;
	return node;
}

static void
add_named_nodes(struct owners *owners, const char *set)
{
	if (set == NULL || strcmp(set, "all") == 0)
		return;
	while (*set != '\0') {
		size_t len = strcspn(set, ",/");

		(void)find_or_add_node(owners, set, len);
		set += len;
		set += strspn(set, ",/");
	}
}

/* End these kinds of fault on a link or node.  Return true if it had any. */
static bool
end_faults(struct spans *spans, struct target *target, unsigned int kinds,
    int64_t at)
{
	bool had_fault = false;

	for (unsigned int kind = 0; kind < FAULT_KINDS; kind++) {
		struct span *span;

		if (!(kinds & FAULT_BIT(kind)) || target->owner[kind] == 0)
			continue;
		span = &spans->list[target->owner[kind] - 1];
		target->owner[kind] = 0;
		span->owned_cnt--;
		if (span->owned_cnt == 0)
			span->until = at;
		had_fault = true;
	}
	return had_fault;
}

/*
 * Apply a change to a link or node; new faults belong to the newest span.
 * Return true if an earlier fault has ended.
 */
static bool
update_faults_of_target(struct spans *spans, struct target *target,
    struct netctl_change change, int64_t at)
{
	bool ended = end_faults(spans, target, change.begins | change.ends, at);

	for (unsigned int kind = 0; kind < FAULT_KINDS; kind++) {
		if (!(change.begins & ~FAULT_EVENTS & FAULT_BIT(kind)))
			continue;
		target->owner[kind] = (uint32_t)spans->cnt;
		spans->list[spans->cnt - 1].owned_cnt++;
		spans->list[spans->cnt - 1].until = SPAN_OPEN;
	}
	return ended;
}

/* Apply a verb to all links and nodes.  Return true if a node's fault ended. */
static bool
apply_to_links_and_nodes(struct spans *spans, int64_t at,
    const struct netctl *command)
{
	struct owners *owners = spans->owners;
	bool ended = false;

	for (size_t i = 0; i < owners->nodes_cnt; i++) {
		struct known_node *from = &owners->nodes[i];

		/* Most lines of a large net concern few of its nodes. */
		if (command->b != NULL && !netctl_set_has(command->a,
		    from->name) && !netctl_set_has(command->b, from->name))
			continue;
		ended |= update_faults_of_target(spans, &from->itself,
		    netctl_node_change(command, from->name), at);
		for (size_t j = 0; j < owners->nodes_cnt; j++) {
			const char *to = owners->nodes[j].name;

			(void)update_faults_of_target(spans, &from->link_to[j],
			    netctl_link_change(command, from->name, to), at);
		}
	}
	return ended;
}

/*
 * Estimate how long the fault can delay a message.  Return INFINITY if it may
 * let no message through.
 */
static double
estimate_message_delay_ns(const struct netctl *command)
{
	if ((netctl_change(command).begins & FAULT_BLOCKS) != 0 ||
	    netctl_table[command->verb].nodes.begins != 0)
		return INFINITY;
	switch (command->verb) {
	case NETCTL_DELAY:
		return (double)command->time_ns + (double)command->time2_ns;
	case NETCTL_RATE:
		return MESSAGE_LEN / (double)command->number * NUM_NS_PER_S;
	case NETCTL_SLICE:
		return MESSAGE_LEN / (double)command->number *
		    (double)command->time2_ns;
	case NETCTL_LIMIT:
		return (double)command->number < MESSAGE_LEN ? INFINITY : 0;
	case NETCTL_LOSS:
	case NETCTL_CORRUPT:
		/* With a count, the fault ends without a line in the log. */
		return command->p >= HEAVY_LOSS &&
		    command->count == 0 ? INFINITY : 0;
	default:
		return 0;
	}
}

/*
 * Return the malloc'd names of the affected nodes, or NULL for all nodes.  A
 * fault between one node and "all" affects only that node.
 */
static char *
format_affected_nodes(const struct netctl *command)
{
	bool names_a = command->a != NULL && strcmp(command->a, "all") != 0;
	bool names_b = command->b != NULL && strcmp(command->b, "all") != 0;
	char *victims = NULL;

	if (command->verb == NETCTL_PARTITION)
		return NULL;
	if (names_a && names_b)
		need(asprintf(&victims, "%s,%s", command->a, command->b));
	else if (names_a || names_b)
		victims =
		    need_memory(strdup(names_a ? command->a : command->b));
	return victims;
}

/* The span has no duration until its fault is set on a link or a node. */
static void
begin_span(struct spans *spans, int64_t at, const struct netctl *command)
{
	struct span span = { .from = at, .until = at, .verb = command->verb };
	char *last_word;

	span.lag_ns = estimate_message_delay_ns(command);
	span.text = need_memory(strdup(command->text));
	span.victims = format_affected_nodes(command);
	last_word = strrchr(span.text, ' ');
	if (last_word != NULL && strcmp(last_word, CHAOS_SUFFIX) == 0)
		*last_word = '\0';
	need(array_room(&spans->list, spans->cnt, &spans->cap, sizeof(span)));
	spans->list[spans->cnt++] = span;
}

bool
spans_apply_command(struct spans *spans, int64_t at,
    const struct netctl *command)
{
	struct owners *owners = get_active_fault_table(spans);
	struct netctl_change links = netctl_change(command);
	struct netctl_change nodes = netctl_table[command->verb].nodes;
	bool begins = links.begins != 0 || nodes.begins != 0;
	bool revived;

	add_named_nodes(owners, command->a);
	add_named_nodes(owners, command->b);
	if (!begins && links.ends == 0 && nodes.ends == 0)
		return false;
	for (size_t i = 0; i < command->list_cnt; i++)
		add_named_nodes(owners, command->list[i]);
	if (begins)
		begin_span(spans, at, command);
	revived = apply_to_links_and_nodes(spans, at, command);
	/* A restart is a fault of its own only if the node was running. */
	if (command->verb == NETCTL_RESTART && !revived)
		begin_span(spans, at, command);
	return true;
}

bool
spans_record_server_start(struct spans *spans, int64_t at, const char *name)
{
	struct known_node *node =
	    find_or_add_node(get_active_fault_table(spans), name, strlen(name));

	if (node == NULL)
		return false;
	node->has_server = true;
	return end_faults(spans, &node->itself, NETCTL_NODE_DOWN, at);
}

void
spans_finish(struct spans *spans, int64_t offset)
{
	struct owners *owners = get_active_fault_table(spans);

	/*
	 * The log does not show a restart by "partsim exec".  So the kill of a
	 * node that never had a server is only an instant.
	 */
	for (size_t i = 0; i < owners->nodes_cnt; i++)
		if (!owners->nodes[i].has_server)
			(void)end_faults(spans, &owners->nodes[i].itself,
			    NETCTL_NODE_DOWN, 0);
	for (size_t i = 0; i < spans->cnt; i++) {
		struct span *span = &spans->list[i];

		if (span->until < span->from)
			span->until = span->from;
		span->from += offset;
		if (span->until != SPAN_OPEN)
			span->until += offset;
	}
}

void
spans_release(struct spans *spans)
{
	for (size_t i = 0; i < spans->cnt; i++) {
		free(spans->list[i].text);
		free(spans->list[i].victims);
	}
	free(spans->list);
	free(spans->owners);
	*spans = (struct spans){ 0 };
}
