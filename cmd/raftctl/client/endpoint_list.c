/*
 * endpoint_list: keep the list of sockets and addresses at which nodes can be
 * reached.
 *
 * Nodes that have a local directory are reached by their Unix sockets.  Remote
 * nodes come next, and are reached at their peer ports.  Each cluster file
 * lists those ports, so raftctl works even while the local node is down.  On a
 * machine without a node, -C lists the client ports instead.
 *
 * A lock or a watch may outlive every node that it started with, so the list
 * follows changes of the directory and of the membership.
 */

#include <sys/mman.h>
#include <sys/random.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dial.h"
#include "inside.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/sock.h"

#define RESCAN_NS	(NUM_NS_PER_S / 10)

/* Add an endpoint, unless its node has one already, or -i excludes the node. */
static void
add_endpoint(struct client *client, uint64_t id, const char *address,
    bool is_peer_port)
{
	struct endpoint *endpoint;
	size_t i;

	if (client->id != 0 && id != 0 && id != client->id)
		return;
	for (i = 0; i < client->endpoints_cnt; i++)
		if (id != 0 && client->endpoints[i].id == id)
			return;
	endpoint = reallocarray(client->endpoints, client->endpoints_cnt + 1,
	    sizeof(*endpoint));
	if (endpoint == NULL)
		err(EX_OSERR, NULL);
	client->endpoints = endpoint;
	endpoint += client->endpoints_cnt++;
	*endpoint = (struct endpoint){ .id = id, .is_peer_port = is_peer_port };
	if (strlcpy(endpoint->address, address, sizeof(endpoint->address)) >=
	    sizeof(endpoint->address))
		errx(EX_USAGE, "%s: too long for an address", address);
}

bool
endpoint_tls_to_tcp(const char *address, char tcp[CLUSTER_ADDRESS_MAX])
{
	bool tls = strncmp(address, "tls:", 4) == 0;

	(void)strlcpy(tcp, address, CLUSTER_ADDRESS_MAX);
	if (tls)
		memcpy(tcp, "tcp", sizeof("tcp") - 1);
	return tls;
}

/* The node whose keys we read before may have been deleted; then try others. */
bool
endpoint_read_peer_keys(struct client *client)
{
	int rc = keys_read(client->dir, client->local_file.id, &client->keys);

	for (size_t i = 0;
	    rc == -1 && client->keys.has_file && i < client->endpoints_cnt; i++)
		if (!client->endpoints[i].is_peer_port)
			rc = keys_read(client->dir, client->endpoints[i].id,
			    &client->keys);
	return client->keys.cnt > 0;
}

/* Add an endpoint for each of the comma-separated addresses of -C. */
static void
add_listed_endpoints(struct client *client)
{
	char *list = strdup(client->dir), *rest = list, *address,
	    tcp[CLUSTER_ADDRESS_MAX];

	if (list == NULL)
		err(EX_OSERR, NULL);
	while ((address = strsep(&rest, ",")) != NULL) {
		bool tls = endpoint_tls_to_tcp(address, tcp);

		if (!sock_tcp_is_valid_address(tcp))
			errx(EX_USAGE, "-C %s: "
			    "not tls:HOST:PORT or " SOCK_TCP_FORM, address);
		if (!tls &&
		    (client->tls.ca != NULL || client->tls.cert != NULL))
			errx(EX_USAGE, "-C %s: not encrypted, but a "
			    "certificate is given by --tls-* or RAFT_TLS_*; "
			    "write tls: instead of tcp:", address);
		add_endpoint(client, 0, address, false);
	}
	free(list);
}

/*
 * Add the remote members that the local cluster files list.  Refuse files of
 * two clusters, because a write could go to one and a read to the other.
 */
static void
add_remote_endpoints(struct client *client)
{
	struct cluster cluster;
	size_t i, j;

	for (i = 0; i < client->local.cnt; i++) {
		if (cluster_read(client->dir, client->local.ids[i],
		    &cluster) == -1)
			continue;
		if (client->local_file.id != 0 &&
		    strcmp(cluster.name, client->local_file.name) != 0)
			errx(EX_DATAERR, "%s: n%" PRIu64 " and n%" PRIu64
			    " belong to different clusters; "
			    "move one of them to another directory",
			    client->dir, client->local_file.id, cluster.id);
		client->local_file = cluster;
		client->has_remote_nodes |= cluster.address[0] != '\0';
		for (j = 0; j < cluster.voters_cnt; j++)
			if (cluster.addresses[j][0] != '\0' &&
			    !local_has_node(&client->local, cluster.voters[j]))
				add_endpoint(client, cluster.voters[j],
				    cluster.addresses[j], true);
	}
}

/* Do not treat a node as local if its directory was only left behind here. */
static void
ignore_nodes_moved_elsewhere(struct client *client)
{
	struct cluster cluster;
	size_t i, kept = 0;

	for (i = 0; i < client->local.cnt; i++)
		if (cluster_read(client->dir, client->local.ids[i],
		    &cluster) == -1 ||
		    !local_has_node_moved_away(client->dir, &cluster))
			client->local.ids[kept++] = client->local.ids[i];
	/*
	 * If no node would remain, this is a new cluster that has not run yet.
	 */
	if (kept > 0)
		client->local.cnt = kept;
}

void
endpoint_find_all(struct client *client)
{
	uint32_t random_number = 0;
	size_t i, preferred_cnt;

	if (client->by_address) {
		add_listed_endpoints(client);
		preferred_cnt = client->endpoints_cnt;
	} else {
		local_find_unretired(&client->local, client->dir);
		ignore_nodes_moved_elsewhere(client);
		for (i = 0; i < client->local.cnt; i++)
			add_endpoint(client, client->local.ids[i], "", false);
		preferred_cnt = client->endpoints_cnt;
		add_remote_endpoints(client);
		(void)endpoint_read_peer_keys(client);
	}
	if (client->endpoints_cnt == 0)
		errx(EX_UNAVAILABLE, "n%" PRIu64 ": no such member, "
		    "or its directory is not in %s", client->id, client->dir);
	if (getrandom(&random_number, sizeof(random_number), 0) !=
	    sizeof(random_number))
		err(EX_OSERR, "cannot get random bytes");
	client->current = preferred_cnt == 0 ? 0 :
	    random_number % preferred_cnt;
	client->learned = mmap(NULL, sizeof(*client->learned),
	    PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (client->learned == MAP_FAILED)
		err(EX_OSERR, "cannot map memory");
	client->next_rescan = mono_after(RESCAN_NS);
}

/* Has this local node ever started, and does it belong to our cluster? */
static bool
has_local_node_ever_run(const struct client *client, uint64_t id,
    struct cluster *cluster)
{
	return cluster_read(client->dir, id, cluster) == 0 &&
	    cluster->state == CLUSTER_STARTED &&
	    strcmp(cluster->name, client->local_file.name) == 0;
}

/* A host name may stand for several nodes, so each IP gets its own endpoint. */
static void
add_endpoint_for_next_ip(struct client *client)
{
	struct endpoint next = client->endpoints[client->current];
	char address[CLUSTER_ADDRESS_MAX];
	struct dns_answer name;

	next.ip_index = 0;
	for (size_t i = 0; i < client->endpoints_cnt; i++)
		next.ip_index +=
		    strcmp(client->endpoints[i].address, next.address) == 0;
	(void)endpoint_tls_to_tcp(next.address, address);
	dns_cache_find(address, &name);
	if (next.ip_index >= name.places.cnt)
		return;
	add_endpoint(client, 0, next.address, false);
	client->endpoints[client->endpoints_cnt - 1].ip_index = next.ip_index;
}

void
client_refresh_dns(const struct client *client)
{
	char address[CLUSTER_ADDRESS_MAX];

	for (size_t i = 0; i < client->endpoints_cnt; i++) {
		(void)endpoint_tls_to_tcp(client->endpoints[i].address,
		    address);
		if (address[0] != '\0')
			dns_cache_keep_fresh(address);
	}
}

bool
client_has_dns_timeout(const struct client *client)
{
	return client->has_dns_timeout;
}

void
client_await_dns(struct client *client)
{
	struct mono deadline = mono_after(client->wait_ns);
	char address[CLUSTER_ADDRESS_MAX];

	for (size_t i = 0; i < client->endpoints_cnt; i++) {
		(void)endpoint_tls_to_tcp(client->endpoints[i].address,
		    address);
		if (address[0] != '\0')
			dial_await_dns(address, mono_left_ns(deadline));
	}
	client->has_dns_timeout = false;
}

/*
 * Recovery renames the cluster, and nodes refuse a connection under the old
 * name.  Once no local node has the old name, use the new one.
 */
static void
adopt_new_cluster_name(struct client *client, const struct local_nodes *found)
{
	struct cluster cluster, renamed = { 0 };

	for (size_t i = 0; i < found->cnt; i++) {
		if (cluster_read(client->dir, found->ids[i], &cluster) == -1) {
			if (errno != ENOENT)
				return;
		} else if (cluster.state == CLUSTER_STARTED) {
			if (strcmp(cluster.name, client->local_file.name) == 0)
				return;
			renamed = cluster;
		}
	}
	if (renamed.id != 0)
		client->local_file = renamed;
}

void
endpoint_rescan(struct client *client)
{
	struct local_nodes found;
	struct cluster cluster;

	if (client->by_address)
		add_endpoint_for_next_ip(client);
	if (client->by_address || !mono_passed(client->next_rescan))
		return;
	client->next_rescan = mono_after(RESCAN_NS);
	/* If the scan fails, the known endpoints may still work. */
	if (local_scan(&found, client->dir) == 0)
		adopt_new_cluster_name(client, &found);
	for (size_t i = 0; i < found.cnt; i++) {
		if (!has_local_node_ever_run(client, found.ids[i], &cluster))
			continue;
		add_endpoint(client, cluster.id, "", false);
		client->has_remote_nodes |= cluster.address[0] != '\0';
	}
}

void
client_rebuild_endpoints(struct client *client)
{
	size_t i, kept = 0, in_use = client->current;
	struct cluster cluster;

	if (client->learned->voters_cnt == 0)
		return;
	/*
	 * Drop old addresses, since a vanished machine costs a timeout in each
	 * round.
	 */
	for (i = 0; i < client->endpoints_cnt; i++) {
		if (i == in_use)
			client->current = kept;
		else if (client->endpoints[i].is_peer_port ||
		    !has_local_node_ever_run(client, client->endpoints[i].id,
		    &cluster))
			continue;
		client->endpoints[kept++] = client->endpoints[i];
	}
	client->endpoints_cnt = kept;
	endpoint_rescan(client);
	for (i = 0; i < client->learned->voters_cnt; i++)
		add_endpoint(client, client->learned->voters[i],
		    client->learned->addresses[i], true);
}

void
endpoint_set_members(struct client *client, const redisReply *members)
{
	struct cluster *cluster = client->learned;
	size_t cnt = 0;

	for (size_t i = 0; i < members->elements && i < CLUSTER_NODES_MAX;
	    i++) {
		redisReply *const *fields = members->element[i]->element;

		if (members->element[i]->elements >= MEMBER_FIELDS &&
		    fields[MEMBER_NAME]->len > 0 &&
		    cluster_parse_id(fields[MEMBER_NAME]->str,
		    &cluster->voters[cnt]) == 0 &&
		    fields[MEMBER_ADDRESS]->len > 0 &&
		    strncmp(fields[MEMBER_ADDRESS]->str, "tcp:", 4) == 0)
			(void)strlcpy(cluster->addresses[cnt++],
			    fields[MEMBER_ADDRESS]->str, CLUSTER_ADDRESS_MAX);
	}
	cluster->voters_cnt = cnt;
	client_rebuild_endpoints(client);
}
