/* partsim_status: decode partsim's reply to "status json". */

#include "partsim_status.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/cap-demo/base/json_field.h"
#include "lib/base/array.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define LONG_DELAY_NS	NUM_NS_PER_S

static int
read_duration(const struct json_value *fault, const char *name, int64_t *ns)
{
	char text[64];

	member_copy_text(fault, name, text, sizeof(text));
	return num_duration(text, ns);
}

/* A short delay leaves the nodes enough time to agree. */
static bool
is_short_delay(const struct json_value *fault)
{
	int64_t delay_ns, jitter_ns;
	char kind[32];

	member_copy_text(fault, "fault", kind, sizeof(kind));
	if (strstr(kind, "delay") == NULL ||
	    read_duration(fault, "with", &delay_ns) == -1)
		return false;
	if (read_duration(fault, "jitter", &jitter_ns) == -1)
		jitter_ns = 0;
	return delay_ns + jitter_ns < LONG_DELAY_NS;
}

static bool
does_fault_impair_link(const struct json_value *fault)
{
	/*
	 * partsim cannot count the callers that this fault refuses, so assume
	 * that it had an effect.
	 */
	if (member_equals(fault, "fault", "connect") &&
	    member_equals(fault, "with", "refuse"))
		return true;
	return member_is_true(fault, "bites") && !is_short_delay(fault);
}

static void
decode_faults(struct link_status *link, const struct json_value *line)
{
	struct json_cursor faults = member_iterate_array(line, "faults");
	struct json_value fault;

	while (json_next(&faults, NULL, &fault)) {
		if (does_fault_impair_link(&fault))
			link->hindered = true;
		if (member_equals(&fault, "fault", "partition"))
			link->partly_cut = member_equals(line, "state",
			    "partly");
	}
}

static void
decode_link_status(struct net_status *status, const struct json_value *line)
{
	struct link_status link = {
		.blocked = member_equals(line, "state", "blocked"),
		.hindered = member_is_true(line, "missing"),
		.bypassed = member_is_true(line, "direct"),
		.carried = member_to_number(line, "carried"),
		.held = member_to_number(line, "held_ever"),
		.dropped = member_to_number(line, "dropped"),
		.vanished = member_to_number(line, "vanished"),
		.deferred = member_to_number(line, "deferred") +
		    member_to_number(line, "refused") +
		    member_to_number(line, "reset"),
	};

	member_copy_text(line, "from", link.from, sizeof(link.from));
	member_copy_text(line, "to", link.to, sizeof(link.to));
	decode_faults(&link, line);
	if (array_room(&status->links, status->links_cnt, &status->links_cap,
	    sizeof(link)) == -1)
		err(EX_OSERR, NULL);
	status->links[status->links_cnt++] = link;
}

static void
decode_node_status(struct net_status *status, const struct json_value *line)
{
	struct node_status node = {
		.is_host = member_is_true(line, "addr"),
		.has_process = member_is_true(line, "pid") &&
		    !member_is_true(line, "ended"),
		.paused = member_is_true(line, "paused"),
	};

	member_copy_text(line, "node", node.name, sizeof(node.name));
	if (array_room(&status->nodes, status->nodes_cnt, &status->nodes_cap,
	    sizeof(node)) == -1)
		err(EX_OSERR, NULL);
	status->nodes[status->nodes_cnt++] = node;
}

static void
decode_line(struct net_status *status, const char *text, size_t len)
{
	struct json_value line;
	const char *why;

	if (json_parse(text, len, &line, &why) == -1)
		errx(EX_SOFTWARE, "the net's status cannot be read: %s", why);
	if (member_is_set(&line, "from")) {
		decode_link_status(status, &line);
	} else if (member_is_set(&line, "node")) {
		decode_node_status(status, &line);
	} else if (member_is_set(&line, "net")) {
		status->changes = member_to_number(&line, "changes");
		member_copy_text(&line, "changed_by", status->changed_by,
		    sizeof(status->changed_by));
	}
}

struct net_status
net_status_decode(const char *body)
{
	struct net_status status = { .changes = 0 };
	const char *end;

	for (; (end = strchr(body, '\n')) != NULL; body = end + 1)
		decode_line(&status, body, (size_t)(end - body));
	return status;
}

void
net_status_release(struct net_status *status)
{
	free(status->nodes);
	free(status->links);
}
