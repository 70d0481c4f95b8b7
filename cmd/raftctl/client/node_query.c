/* node_query: query one specific node, directly or through another node. */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"
#include "lib/base/num.h"

/* The node that forwards a query gets this much time for itself. */
#define FORWARDER_NS	NUM_NS_PER_S
/* Nodes refuse to forward a query with a longer timeout than this. */
#define QUERY_NS_MAX	(3600 * NUM_NS_PER_S)

const char node_down[] = "down";
const char node_silent[] = "no answer";
const char node_too_old[] = "answers, but is too old to say more";
const char node_unasked[] = "not known: older nodes cannot ask others";

/*
 * Ask some node to forward the command.  Go on to the next endpoint if that
 * node is silent, has too many connections, or is too old to forward.
 */
static redisReply *
query_through_any_node(struct client *client, uint64_t id, int64_t timeout_ns,
    const char *command, const char **why)
{
	char name[24], ms[24], copy[32], *rest = copy, *word;
	struct arguments request = { 0 };
	redisReply *reply = NULL;
	size_t i;
	bool may_have_arrived;

	if (timeout_ns > QUERY_NS_MAX)
		timeout_ns = QUERY_NS_MAX;
	(void)snprintf(name, sizeof(name), "n%" PRIu64, id);
	(void)strlcpy(copy, command, sizeof(copy));
	arguments_add(&request, "NODE");
	arguments_add(&request, name);
	arguments_add_int(&request, ms, sizeof(ms), timeout_ns / NUM_NS_PER_MS);
	while ((word = strsep(&rest, " ")) != NULL)
		arguments_add(&request, word);
	for (i = 0; i < client->endpoints_cnt; i++) {
		may_have_arrived = false;
		reply = client_try_request(client, &request,
		    mono_after(timeout_ns + FORWARDER_NS),
		    timeout_ns + FORWARDER_NS, &may_have_arrived);
		if (reply == NULL && may_have_arrived)
			continue;
		if (reply != NULL && reply_is_error(reply, "ERR") &&
		    strstr(reply->str, "unknown command") != NULL)
			*why = node_unasked;
		else if (!reply_is_connection_limit(reply))
			break;
		freeReplyObject(reply);
		reply = NULL;
		client_switch_node(client);
	}
	return reply;
}

redisReply *
client_query_node(struct client *client, uint64_t id, int64_t timeout_ns,
    const char *command, const char **why)
{
	redisReply *reply = NULL;

	*why = node_silent;
	if (local_has_node(&client->local, id) &&
	    (client->id == 0 || client->id == id)) {
		if (client_connect_local(client, id, timeout_ns)) {
			reply = client_record_refusal(client,
			    link_run_command(client->link, command));
			client_exit_if_refused(client);
		} else if (errno == ECONNREFUSED || errno == ENOENT ||
		    errno == ENOTDIR) {
			*why = node_down;
		}
		client_disconnect(client);
		if (!reply_is_connection_limit(reply))
			return reply;
		/* The node still accepts connections from its peers. */
		*why = "too many connections";
		freeReplyObject(reply);
	}
	reply = query_through_any_node(client, id, timeout_ns, command, why);
	if (reply != NULL && reply_is_error(reply, "NOANSWER")) {
		freeReplyObject(reply);
		reply = NULL;
	} else if (reply != NULL && reply_is_error(reply, "ERR") &&
	    strstr(reply->str, "not a forwarded request") != NULL) {
		*why = node_too_old;
		freeReplyObject(reply);
		reply = NULL;
	}
	return reply;
}

/*
 * Return the INFO of a node that lists members, or NULL.  New nodes list none.
 */
static redisReply *
fetch_info_with_members(struct client *client)
{
	struct arguments request = { 0 };
	redisReply *reply;

	arguments_add(&request, "INFO");
	for (size_t i = 0; i < client->endpoints_cnt; i++) {
		bool may_have_arrived = false;

		reply = client_try_request(client, &request,
		    mono_after(2 * FORWARDER_NS), FORWARDER_NS,
		    &may_have_arrived);
		if (reply == NULL || reply->type != REDIS_REPLY_STRING ||
		    !info_field_equals(reply->str, "members", ""))
			return reply;
		freeReplyObject(reply);
		(void)strlcpy(client->error, CTL_NO_MEMBERS,
		    sizeof(client->error));
		client_switch_node(client);
	}
	return NULL;
}

size_t
client_find_members(struct client *client, uint64_t ids[], size_t cnt,
    size_t max)
{
	redisReply *reply = fetch_info_with_members(client);
	size_t i, j;

	if (reply != NULL && reply->type == REDIS_REPLY_STRING)
		cnt = info_collect_member_ids(reply->str, ids, cnt, max);
	/* If no node has answered, use the members in the cluster file. */
	for (i = 0; reply == NULL && client->id == 0 &&
	    i < client->local_file.voters_cnt && cnt < max; i++) {
		for (j = 0; j < cnt && ids[j] != client->local_file.voters[i];
		    j++)
			;
		if (j == cnt)
			ids[cnt++] = client->local_file.voters[i];
	}
	freeReplyObject(reply);
	return cnt;
}

/* Return the INFO of the node at this endpoint, or NULL. */
static redisReply *
fetch_endpoint_info(struct client *client, const struct endpoint *endpoint)
{
	redisReply *reply;

	if (!client_connect(client, endpoint, CLIENT_TRY_NS))
		return NULL;
	reply = client_record_refusal(client,
	    link_run_command(client->link, "INFO"));
	if (reply != NULL && reply->type == REDIS_REPLY_STRING)
		return reply;
	freeReplyObject(reply);
	return NULL;
}

uint64_t
client_choose_newest_replica(struct client *client)
{
	uint64_t most_entries = 0, chosen_id = 0;
	size_t chosen_endpoint = 0;

	for (size_t i = 0; i < client->endpoints_cnt; i++) {
		redisReply *reply =
		    fetch_endpoint_info(client, &client->endpoints[i]);
		uint64_t entries;
		char name[24];

		if (reply == NULL)
			continue;
		entries = info_get_number(reply->str, "entries");
		(void)info_get_field(reply->str, "id", name, sizeof(name));
		if (entries > most_entries &&
		    cluster_parse_id(name, &chosen_id) == 0) {
			most_entries = entries;
			chosen_endpoint = i;
		}
		freeReplyObject(reply);
	}
	client_disconnect(client);
	if (chosen_id == 0)
		return 0;
	client->endpoints[0] = client->endpoints[chosen_endpoint];
	client->endpoints_cnt = 1;
	client->current = 0;
	client->id = chosen_id;
	client->consistency = "stale";
	return chosen_id;
}
