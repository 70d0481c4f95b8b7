/* net_status: query partsim, and parse its status; see partsim-log(5). */

#include "net_status.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/common/out_of_memory.h"
#include "lib/json/json.h"
#include "lib/os/durable_file.h"

#define QUERY_NS	(10 * NUM_NS_PER_S)

const char *
net_directory_from_env(void)
{
	const char *directory = getenv("PARTSIM_NET");

	if (directory == NULL || *directory == '\0')
		return NULL;
	return directory;
}

/* Return the index of the node with this name or address, or nodes_cnt. */
static size_t
find_node_index(const struct net_status *status, const char *word)
{
	size_t i = 0;

	while (i < status->nodes_cnt &&
	    strcmp(status->nodes[i].name, word) != 0 &&
	    strcmp(status->nodes[i].address, word) != 0)
		i++;
	return i;
}

const struct net_node *
net_find_node(const struct net_status *status, const char *word)
{
	size_t index = find_node_index(status, word);

	return index < status->nodes_cnt ? &status->nodes[index] : NULL;
}

/* Returns false if the line has no such string. */
static bool
copy_json_string(const struct json_value *line, const char *name, char *to,
    size_t size)
{
	struct json_value value = json_find_member(line, name);
	struct buf text = { 0 };

	if (value.kind != JSON_STRING)
		return false;
	if (json_to_text(&value, &text) == NULL)
		err(EX_OSERR, NULL);
	(void)strlcpy(to, (const char *)text.data, size);
	buf_release(&text);
	return true;
}

static bool
is_json_field_true(const struct json_value *line, const char *name)
{
	struct json_value value = json_find_member(line, name);

	return json_is_truthy(&value);
}

/* The proxy has a line for each registered process, without a count. */
static bool
shows_live_process(const struct json_value *line)
{
	if (json_find_member(line, "processes").kind != JSON_ABSENT)
		return is_json_field_true(line, "processes");
	return json_find_member(line, "ended").kind == JSON_FALSE;
}

static int
find_exit_status(const struct json_value *line)
{
	struct json_value member = json_find_member(line, "exit_status");
	uint64_t status;

	if (json_to_uint64(&member, &status) == -1 || status > UINT8_MAX)
		return -1;
	return (int)status;
}

/*
 * Update a node from one line of the status.  In proxy mode, a node without a
 * process appears only in the lines of its links.
 */
static void
parse_status_line(struct net_status *status, const struct json_value *line)
{
	char name[NETCTL_NAME_MAX + 1];
	bool is_node_line = copy_json_string(line, "node", name, sizeof(name));
	struct json_value syncs = json_find_member(line, "syncs");
	struct net_node *node;
	size_t index;

	if (!is_node_line &&
	    !copy_json_string(line, "from", name, sizeof(name)))
		return;
	index = find_node_index(status, name);
	if (index == NETCTL_NODES_MAX || !netctl_is_node_name(name))
		return;
	node = &status->nodes[index];
	if (index == status->nodes_cnt) {
		(void)strlcpy(node->name, name, sizeof(node->name));
		node->exit_status = -1;
		status->nodes_cnt++;
	}
	if (!is_node_line)
		return;
	(void)copy_json_string(line, "addr", node->address,
	    sizeof(node->address));
	node->has_processes |= shows_live_process(line);
	node->has_servers = is_json_field_true(line, "servers");
	node->has_disk = is_json_field_true(line, "disk");
	(void)json_to_uint64(&syncs, &node->syncs);
	node->has_crashed = is_json_field_true(line, "crashed");
	node->exit_status = find_exit_status(line);
	(void)copy_json_string(line, "outputs", node->outputs,
	    sizeof(node->outputs));
	if (!copy_json_string(line, "undone", node->undone,
	    sizeof(node->undone)))
		node->undone[0] = '\0';
}

void
net_parse_status(struct net_status *status, const char *body)
{
	for (size_t i = 0; i < status->nodes_cnt; i++)
		status->nodes[i].has_processes = false;
	while (*body != '\0') {
		size_t len = strcspn(body, "\n");
		struct json_value line;
		const char *why;

		if (json_parse(body, len, &line, &why) == 0)
			parse_status_line(status, &line);
		body += len;
		body += strspn(body, "\n");
	}
}

/* Returns the lines of the reply, or NULL with errno. */
static const char *
query_partsim(struct netctl_client *net, const char *verb)
{
	struct netctl_reply reply;

	if (netctl_ask(net, verb, &reply, mono_after(QUERY_NS)) == -1)
		return NULL;
	if (reply.status != 0) {
		errno = EPROTO;
		return NULL;
	}
	return reply.body;
}

int
net_read_status(struct netctl_client *net, struct net_status *status)
{
	const char *lines = query_partsim(net, NET_STATUS_VERB);

	if (lines == NULL)
		return -1;
	net_parse_status(status, lines);
	return 0;
}

int
net_save_log(struct netctl_client *net, const char *path)
{
	const char *lines = query_partsim(net, "log");
	bool failed;
	FILE *out;

	if (lines == NULL)
		return -1;
	out = fsdur_fopen_private_output(path);
	if (out == NULL)
		return -1;
	failed = fputs(lines, out) == EOF;
	if (fclose(out) == EOF || failed)
		return -1;
	return 0;
}
