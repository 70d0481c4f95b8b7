/*
 * endpoint: the ways into the cluster.
 *
 * Nodes that have a directory here are reached by their sockets.  Those on
 * other machines come after them, at the addresses that they have for other
 * nodes: the cluster file of a node names them all, so a machine can work while
 * its own node is down.  Without any node here, -C names the addresses for
 * clients.
 *
 * A lock or a watch may outlive every node that it started with, so the doors
 * follow the directory and the list of members.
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

static void
add_door(struct client *client, uint64_t id, const char *address,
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
endpoint_strip_tls(const char *address, char tcp[CLUSTER_ADDRESS_MAX])
{
	bool tls = strncmp(address, "tls:", 4) == 0;

	(void)strlcpy(tcp, address, CLUSTER_ADDRESS_MAX);
	if (tls)
		memcpy(tcp, "tcp", sizeof("tcp") - 1);
	return tls;
}

/* The first node here may have been replaced and deleted by now. */
bool
endpoint_read_keys(struct client *client)
{
	int rc = keys_read(client->dir, client->local_file.id, &client->keys);

	for (size_t i = 0;
	    rc == -1 && client->keys.has_file && i < client->endpoints_cnt; i++)
		if (!client->endpoints[i].is_peer_port)
			rc = keys_read(client->dir, client->endpoints[i].id,
			    &client->keys);
	return client->keys.cnt > 0;
}

/* tcp:HOST:PORT,... */
static void
listed_doors(struct client *client)
{
	char *list = strdup(client->dir), *rest = list, *one,
	    tcp[CLUSTER_ADDRESS_MAX];

	if (list == NULL)
		err(EX_OSERR, NULL);
	while ((one = strsep(&rest, ",")) != NULL) {
		bool tls = endpoint_strip_tls(one, tcp);

		if (!sock_tcp_valid(tcp))
			errx(EX_USAGE,
			    "-C %s: not tls:HOST:PORT or " SOCK_TCP_FORM, one);
		if (!tls &&
		    (client->tls.ca != NULL || client->tls.cert != NULL))
			errx(EX_USAGE, "-C %s: not encrypted, but a "
			    "certificate is given by --tls-* or RAFT_TLS_*; "
			    "write tls: instead of tcp:", one);
		add_door(client, 0, one, false);
	}
	free(list);
}

/*
 * The members that the cluster files here name.  If these are of two clusters, a
 * write would go to one of them, and a read to the other.
 */
static void
distant_doors(struct client *client)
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
				add_door(client, cluster.voters[j],
				    cluster.addresses[j], true);
	}
}

static void
forget_left(struct client *client)
{
	struct cluster cluster;
	size_t i, kept = 0;

	for (i = 0; i < client->local.cnt; i++)
		if (cluster_read(client->dir, client->local.ids[i], &cluster) ==
		    -1 || !local_is_leftover_copy(client->dir, &cluster))
			client->local.ids[kept++] = client->local.ids[i];
	if (kept > 0)			/* or a new cluster, all of it here */
		client->local.cnt = kept;
}

void
endpoint_find_all(struct client *client)
{
	uint32_t first = 0;
	size_t i, near;

	if (client->by_address) {
		listed_doors(client);
		near = client->endpoints_cnt;
	} else {
		local_find_active(&client->local, client->dir);
		forget_left(client);
		for (i = 0; i < client->local.cnt; i++)
			add_door(client, client->local.ids[i], "", false);
		near = client->endpoints_cnt;
		distant_doors(client);
		(void)endpoint_read_keys(client);
	}
	if (client->endpoints_cnt == 0)
		errx(EX_UNAVAILABLE, "n%" PRIu64 ": no such member, or its "
		    "directory is not in %s", client->id, client->dir);
	if (getrandom(&first, sizeof(first), 0) != sizeof(first))
		err(EX_OSERR, "cannot get random bytes");
	client->current = near == 0 ? 0 : first % near;
	client->learned = mmap(NULL, sizeof(*client->learned),
	    PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (client->learned == MAP_FAILED)
		err(EX_OSERR, "cannot map memory");
	client->next_rescan = mono_after(RESCAN_NS);
}

/* Does a node of our cluster run from this directory? */
static bool
is_ours(const struct client *client, uint64_t id, struct cluster *cluster)
{
	return cluster_read(client->dir, id, cluster) == 0 &&
	    cluster->state == CLUSTER_STARTED &&
	    strcmp(cluster->name, client->local_file.name) == 0;
}

/* One name may stand for several nodes, so each IP address becomes a door. */
static void
add_next_place(struct client *client)
{
	struct endpoint next = client->endpoints[client->current];
	char address[CLUSTER_ADDRESS_MAX];
	struct dns_answer name;

	next.ip_index = 0;
	for (size_t i = 0; i < client->endpoints_cnt; i++)
		next.ip_index += strcmp(client->endpoints[i].address,
		    next.address) == 0;
	(void)endpoint_strip_tls(next.address, address);
	dns_cache_find(address, &name);
	if (next.ip_index >= name.places.cnt)
		return;
	add_door(client, 0, next.address, false);
	client->endpoints[client->endpoints_cnt - 1].ip_index = next.ip_index;
}

void
client_refresh_dns(const struct client *client)
{
	char address[CLUSTER_ADDRESS_MAX];

	for (size_t i = 0; i < client->endpoints_cnt; i++) {
		(void)endpoint_strip_tls(client->endpoints[i].address, address);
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
		(void)endpoint_strip_tls(client->endpoints[i].address, address);
		if (address[0] != '\0')
			dial_await_name(address, mono_left_ns(deadline));
	}
	client->has_dns_timeout = false;
}

/*
 * A recovery renames the cluster, and nodes refuse a call with the former name.
 * Once no node here has that name, take the one that a new raftctl would find.
 */
static void
follow_renaming(struct client *client, const struct local_nodes *found)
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
		add_next_place(client);
	if (client->by_address || !mono_passed(client->next_rescan))
		return;
	client->next_rescan = mono_after(RESCAN_NS);
	/* After an error, the known doors may still do. */
	if (local_scan(&found, client->dir) == 0)
		follow_renaming(client, &found);
	for (size_t i = 0; i < found.cnt; i++) {
		if (!is_ours(client, found.ids[i], &cluster))
			continue;
		add_door(client, cluster.id, "", false);
		client->has_remote_nodes |= cluster.address[0] != '\0';
	}
}

void
client_use_learned_members(struct client *client)
{
	size_t i, kept = 0, in_use = client->current;
	struct cluster cluster;

	if (client->learned->voters_cnt == 0)
		return;
	/* The address of a machine that is gone costs a timeout in each round. */
	for (i = 0; i < client->endpoints_cnt; i++) {
		if (i == in_use)
			client->current = kept;
		else if (client->endpoints[i].is_peer_port ||
		    !is_ours(client, client->endpoints[i].id, &cluster))
			continue;
		client->endpoints[kept++] = client->endpoints[i];
	}
	client->endpoints_cnt = kept;
	endpoint_rescan(client);
	for (i = 0; i < client->learned->voters_cnt; i++)
		add_door(client, client->learned->voters[i],
		    client->learned->addresses[i], true);
}

void
endpoint_set_members(struct client *client, const redisReply *members)
{
	struct cluster *cluster = client->learned;
	size_t cnt = 0;

	for (size_t i = 0; i < members->elements && i < CLUSTER_NODES_MAX;
	    i++) {
		redisReply *const *m = members->element[i]->element;

		if (members->element[i]->elements >= 3 && m[0]->len > 0 &&
		    cluster_parse_id(m[0]->str, &cluster->voters[cnt]) == 0 &&
		    m[2]->len > 0 && strncmp(m[2]->str, "tcp:", 4) == 0)
			(void)strlcpy(cluster->addresses[cnt++], m[2]->str,
			    CLUSTER_ADDRESS_MAX);
	}
	cluster->voters_cnt = cnt;
	client_use_learned_members(client);
}
