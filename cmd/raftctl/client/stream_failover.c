/*
 * stream_failover: keep watch and tail going on another node when their node
 * fails or falls behind.
 */

#include <err.h>
#include <string.h>

#include "inside.h"
#include "retry.h"
#include "cmd/raftctl/base/signals.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define STREAM_TIMEOUT_NS	INT64_C(3000000000)

/*
 * A cluster that was created again, for example to load a backup, has its own
 * revision numbers, so our position means nothing there.  Only a new connection
 * can lead to such a cluster.
 */
bool
client_verify_same_cluster(struct client *client)
{
	char name[sizeof(client->cluster_name)];
	bool same = true;
	redisReply *reply;

	if (!client->is_unverified)
		return true;
	reply = client_record_refusal(client,
	    link_run_command(client->link, "INFO"));
	if (reply != NULL && reply->type == REDIS_REPLY_STRING) {
		client->is_unverified = false;
		(void)info_get_field(reply->str, "cluster", name, sizeof(name));
		same = name[0] == '\0' || client->cluster_name[0] == '\0' ||
		    strcmp(name, client->cluster_name) == 0;
		(void)strlcpy(client->cluster_name, name,
		    sizeof(client->cluster_name));
	}
	freeReplyObject(reply);
	if (!same)
		client->leader_next = 0;
	return same;
}

redisReply *
client_read_stream(struct client *client, const struct arguments *request)
{
	bool was_served = client->link != NULL;
	struct retry retry;
	struct mono warn_at;
	redisReply *reply;

	client_refresh_members(client, STREAM_TIMEOUT_NS);
	retry = retry_begin(client, client->wait_ns);
	warn_at = retry.warn_at;
	retry.warn_at = MONO_NEVER;
	for (;;) {
		bool may_have_arrived = false;

		reply = client_try_request(client, request, MONO_NEVER,
		    STREAM_TIMEOUT_NS, &may_have_arrived);
		if (reply != NULL && !client_verify_same_cluster(client)) {
			freeReplyObject(reply);
			return NULL;
		}
		/*
		 * A busy stream runs no idle check, so new data resets the
		 * count.
		 */
		if (reply != NULL && reply->type == REDIS_REPLY_ARRAY &&
		    reply->elements > 1)
			client->leaderless_checks = 0;
		if (reply != NULL && !client->is_unverified &&
		    !reply_is_error(reply, "BUSY"))
			return reply;
		if (reply != NULL)
			retry_discard_and_switch_node(&retry, reply);
		/*
		 * Restart -W after the first failure, since noticing a dead
		 * node takes time.
		 */
		if (was_served)
			retry.deadline = mono_after(client->wait_ns);
		was_served = false;
		/* Warn only after every node has been tried. */
		if (client->endpoints_tried >= client->endpoints_cnt &&
		    mono_passed(warn_at)) {
			retry.warn_at = warn_at;
			warn_at = MONO_NEVER;
		}
		if (!retry_pause(&retry))
			errx(EX_UNAVAILABLE, "%s",
			    client_describe_failure(client));
	}
}

/* Return the leader's next revision or record number, or 0 on failure. */
static int64_t
read_leader_position(struct client *client, const char *command)
{
	redisReply *reply = client->link == NULL ? NULL :
	    client_record_refusal(client,
	    link_run_command(client->link, command));
	int64_t next = 0;

	if (reply != NULL && reply->type == REDIS_REPLY_INTEGER)
		next = reply->integer + 1;
	else if (reply != NULL && reply->type == REDIS_REPLY_ARRAY &&
	    reply->elements == 2)
		next = reply->element[1]->integer;
	freeReplyObject(reply);
	return next;
}

void
client_fail_over_if_lagging(struct client *client, const char *command,
    int64_t from)
{
	redisReply *reply = client->link == NULL ? NULL :
	    client_record_refusal(client,
	    link_run_command(client->link, "INFO"));
	int64_t next = 0;

	if (reply != NULL && from >= client->leader_next &&
	    (reply->type != REDIS_REPLY_STRING ||
	    strstr(reply->str, "\nleader:n") != NULL))
		next = read_leader_position(client, command);
	if (next != 0) {
		client->leaderless_checks = 0;
		client->leader_next = next;
	} else {
		client_switch_node(client);
		if (++client->leaderless_checks == client->endpoints_cnt &&
		    !client->quiet)
			warnx("no node has a leader and all data; waiting for "
			    "one");
	}
	freeReplyObject(reply);
}

static int64_t
request_integer(struct client *client, const char *command, size_t element)
{
	struct arguments request = { 0 };
	redisReply *reply;
	int64_t number;

	arguments_add(&request, command);
	reply = client_read(client, &request);
	if (reply->type != REDIS_REPLY_INTEGER)
		reply_expect(reply, REDIS_REPLY_ARRAY, element + 1);
	number = reply->type == REDIS_REPLY_INTEGER ? reply->integer :
	    reply->element[element]->integer;
	freeReplyObject(reply);
	return number;
}

/*
 * A revision is valid in only one cluster.  If no local file names that
 * cluster, ask the node that gave the number.
 */
int64_t
client_query_integer(struct client *client, const char *command, size_t element)
{
	struct mono deadline = mono_after(client->wait_ns);

	for (;;) {
		int64_t number = request_integer(client, command, element);

		if (client->cluster_name[0] != '\0')
			return number;
		(void)client_verify_same_cluster(client);
		if (!client->is_unverified)
			return number;
		if (mono_passed(deadline))
			errx(EX_UNAVAILABLE, "%s did not say which cluster it "
			    "belongs to", client->node_name);
		client_switch_node(client);
		ctl_sleep_briefly();
	}
}
