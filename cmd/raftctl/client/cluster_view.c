/* cluster_view: query all nodes, and find the leader among their replies. */

#include "cluster_view.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/signals.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define QUERY_TIMEOUT_NS		(NUM_NS_PER_S / 2)

/*
 * Find the serving leader with the highest term.  Its member list is the most
 * reliable; without a leader, use that of the node that has committed most.
 */
static void
identify_leader(struct view *view)
{
	uint64_t commit, highest_commit = 0;
	char buffer[64];
	size_t i;

	view->leader = view->best_info = NULL;
	for (i = 0; i < view->cnt; i++) {
		const char *info;

		if (view->info[i] == NULL)
			continue;
		info = view->info[i]->str;
		if (info_field_equals(info, "role", "leader") &&
		    info_field_equals(info, "serving", "1") &&
		    (view->leader == NULL || info_get_number(info, "term") >
		    info_get_number(view->leader, "term")))
			view->leader = info;
		commit = info_get_number(info, "commit");
		if (view->best_info == NULL || commit > highest_commit ||
		    info_field_equals(view->best_info, "members", "")) {
			view->best_info = info;
			highest_commit = commit;
		}
	}
	if (view->leader != NULL)
		view->best_info = view->leader;
	view->has_leader = view->leader != NULL;
	view->leader_silent = false;
	for (i = 0; i < view->cnt && view->best_info != NULL; i++) {
		(void)snprintf(buffer, sizeof(buffer), "n%" PRIu64,
		    view->ids[i]);
		if (view->info[i] != NULL ||
		    !info_field_equals(view->best_info, "leader", buffer))
			continue;
		if (view->why[i] == node_too_old)
			view->has_leader = true;
		else
			view->leader_silent = true;
	}
}

void
view_query_node(struct client *client, struct view *view, size_t i)
{
	redisReply *reply = client_query_node(client, view->ids[i],
	    QUERY_TIMEOUT_NS, "INFO", &view->why[i]);

	if (reply != NULL && reply->type != REDIS_REPLY_STRING) {
		view->why[i] = node_silent;
		freeReplyObject(reply);
		reply = NULL;
	}
	view->info[i] = reply;
}

static bool
is_silent_remote_node(const struct client *client, const struct view *view,
    size_t i)
{
	return view->info[i] == NULL && view->why[i] == node_silent &&
	    !local_has_node(&client->local, view->ids[i]);
}

/*
 * While no leader is found, query the silent nodes through each other endpoint.
 * The node that forwarded our first queries may be the one that is cut off.
 */
static void
query_through_other_nodes(struct client *client, struct view *view)
{
	size_t first = client->current;

	for (size_t endpoint = 0;
	    endpoint < client->endpoints_cnt && !view->has_leader; endpoint++) {
		for (size_t i = 0; endpoint != first && i < view->cnt; i++) {
			if (!is_silent_remote_node(client, view, i))
				continue;
			if (!client_connect(client,
			    &client->endpoints[endpoint], QUERY_TIMEOUT_NS))
				break;
			client->current = endpoint;
			view_query_node(client, view, i);
			/*
			 * This endpoint is too old to forward the query, so
			 * keep the earlier result.
			 */
			if (view->why[i] == node_unasked)
				view->why[i] = node_silent;
		}
		identify_leader(view);
	}
}

const char *
view_get_follower_text(const struct view *view, uint64_t id, const char *field,
    char buffer[128])
{
	char name[32];
	const char *found;

	if (view->leader == NULL)
		return NULL;
	(void)snprintf(name, sizeof(name), "peer_n%" PRIu64, id);
	found = strstr(info_get_field(view->leader, name, buffer, 128), field);
	return found == NULL ? NULL : found + strlen(field);
}

int64_t
view_get_follower_int(const struct view *view, uint64_t id, const char *field)
{
	char buffer[128];
	const char *text = view_get_follower_text(view, id, field, buffer);

	return text == NULL ? -1 : strtoll(text, NULL, 10);
}

int64_t
view_get_lag(const struct view *view, size_t i)
{
	uint64_t leader_last, own_commit;

	/* The match index stays 0 until the node has answered this leader. */
	if (view_get_follower_int(view, view->ids[i], "match=") != 0)
		return view_get_follower_int(view, view->ids[i], "lag=");
	if (view->info[i] == NULL)
		return -1;
	/* The node's uncommitted entries may differ from the leader's. */
	own_commit = info_get_number(view->info[i]->str, "commit");
	leader_last = info_get_number(view->leader, "last");
	if (own_commit > leader_last)
		return 0;
	return (int64_t)(leader_last - own_commit);
}

bool
view_is_non_member(const struct view *view, uint64_t id)
{
	char members[1024] = "", name[32];

	if (view->leader != NULL)
		(void)info_get_field(view->leader, "members", members,
		    sizeof(members));
	(void)snprintf(name, sizeof(name), "n%" PRIu64 "=", id);
	return members[0] != '\0' && strstr(members, name) == NULL;
}

/* Leave out removed nodes that do not answer, but still have a directory. */
static void
drop_former_members(struct view *view)
{
	size_t kept = 0;

	for (size_t i = 0; i < view->cnt; i++) {
		if (view->info[i] == NULL &&
		    view_is_non_member(view, view->ids[i]))
			continue;
		view->ids[kept] = view->ids[i];
		view->info[kept] = view->info[i];
		view->why[kept++] = view->why[i];
	}
	view->cnt = kept;
}

static void
query_all_nodes(struct client *client, struct view *view)
{
	size_t i = 0;

	if (client->id != 0)
		view->ids[view->cnt++] = client->id;
	for (; client->id == 0 && view->cnt < client->local.cnt; view->cnt++)
		view->ids[view->cnt] = client->local.ids[view->cnt];
	do {
		for (; i < view->cnt; i++)
			view_query_node(client, view, i);
		identify_leader(view);
		query_through_other_nodes(client, view);
		if (view->best_info != NULL)
			view->cnt =
			    info_collect_member_ids(view->best_info, view->ids,
			    view->cnt, VIEW_NODES_MAX);
		else
			view->cnt = client_find_members(client, view->ids,
			    view->cnt, VIEW_NODES_MAX);
	} while (i < view->cnt);
	drop_former_members(view);
}

void
view_release(struct view *view)
{
	while (view->cnt > 0)
		freeReplyObject(view->info[--view->cnt]);
}

void
view_collect(struct client *client, struct view *view)
{
	query_all_nodes(client, view);
	if (view->has_leader || !client_has_dns_timeout(client))
		return;
	/* A slow name server must not make the cluster seem down. */
	view_release(view);
	client_await_dns(client);
	query_all_nodes(client, view);
}

size_t
client_list_nodes(struct client *client, const uint64_t **ids)
{
	static struct view view;

	view_collect(client, &view);
	if (view.best_info != NULL &&
	    info_field_equals(view.best_info, "members", ""))
		errx(EX_UNAVAILABLE, CTL_NO_MEMBERS);
	for (size_t i = 0; i < view.cnt; i++)
		freeReplyObject(view.info[i]);
	*ids = view.ids;
	return view.cnt;
}

void
view_requery_leader_if_needed(struct client *client, struct view *view)
{
	struct mono later = mono_after(NUM_NS_PER_MS * RECENT_CONTACT_MS * 2);
	size_t i, leader = view->cnt;
	bool silent = false;

	for (i = 0; i < view->cnt; i++)
		if (view->info[i] == NULL)
			silent = silent || (view->why[i] != node_down &&
			    view->why[i] != node_too_old);
		else if (view->info[i]->str == view->leader)
			leader = i;
	if (!silent || leader == view->cnt)
		return;
	while (!mono_passed(later))
		ctl_sleep_briefly();
	freeReplyObject(view->info[leader]);
	view_query_node(client, view, leader);
	identify_leader(view);
}

/*
 * Return the id of the node at an endpoint, and store its cluster's name.  If
 * the node does not answer, the id is 0 and the name is empty.
 */
static uint64_t
fetch_node_id_and_cluster(struct client *client,
    const struct endpoint *endpoint, char *cluster_name, size_t name_size)
{
	redisReply *reply = client_connect(client, endpoint, QUERY_TIMEOUT_NS) ?
	    link_run_command(client->link, "INFO") : NULL;
	uint64_t id = 0;
	char buffer[32];

	cluster_name[0] = '\0';
	if (reply != NULL && reply->type == REDIS_REPLY_STRING &&
	    cluster_parse_id(info_get_field(reply->str, "id", buffer,
	    sizeof(buffer)), &id) == 0)
		(void)info_get_field(reply->str, "cluster", cluster_name,
		    name_size);
	freeReplyObject(reply);
	return id;
}

/*
 * With addresses of two clusters, two clients could hold the same lock.  The
 * status table does not reveal a dead address, because one node queries all
 * others for us.  Even a removed node does that, but it serves no other
 * request.
 */
void
view_verify_given_addresses(struct client *client, const struct view *view)
{
	char known_cluster[sizeof(client->local_file.name)] = "",
	    name[sizeof(known_cluster)];
	const char *known_address = NULL;
	/* The buffer is static, so that no leak is reported after errx(). */
	static struct buf silent;

	for (size_t i = 0; i < client->endpoints_cnt; i++) {
		uint64_t id = fetch_node_id_and_cluster(client,
		    &client->endpoints[i], name, sizeof(name));

		if (name[0] == '\0' && client->endpoints[i].ip_index > 0)
			continue;
		if (name[0] == '\0') {
			ctl_check_alloc(buf_printf(&silent, "%s%s",
			    silent.len > 0 ? "," : "",
			    client->endpoints[i].address));
			continue;
		}
		if (known_address != NULL && strcmp(name, known_cluster) != 0)
			errx(EX_DATAERR, "%s and %s belong to different "
			    "clusters; take one of them out of the list",
			    known_address, client->endpoints[i].address);
		if (view_is_non_member(view, id) &&
		    info_field_equals(view->leader, "cluster", name) &&
		    !client->quiet)
			warnx("%s: n%" PRIu64 " is not a member; take it out "
			    "of the list", client->endpoints[i].address, id);
		known_address = client->endpoints[i].address;
		(void)strlcpy(known_cluster, name, sizeof(known_cluster));
	}
	/* Do not warn with -i, which makes all other nodes look silent. */
	if (known_address != NULL && silent.len > 0 && client->id == 0 &&
	    !client->quiet)
		warnx("%.*s: not checked: no node answers there, or it refuses "
		    "this client", (int)silent.len, (const char *)silent.data);
	buf_release(&silent);
	client_disconnect(client);
}
