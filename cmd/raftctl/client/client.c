/* client: create the client, and give the verbs access to its state. */

#include "client.h"

#include <string.h>

#include "inside.h"

struct client *
client_open(const struct options *opt)
{
	static struct client client;

	client = (struct client){ .dir = opt->dir,
	    .by_address = opt->by_address, .id = opt->id,
	    .consistency = opt->consistency, .user = opt->user,
	    .password_file = opt->password_file, .tls = opt->tls,
	    .wait_ns = opt->wait_ns, .try_ns = CLIENT_TRY_NS,
	    .overtime_ns = opt->overtime_ns, .quiet = opt->quiet,
	    .verbose = opt->verbose };
	endpoint_find_all(&client);
	(void)strlcpy(client.cluster_name, client.local_file.name,
	    sizeof(client.cluster_name));
	return &client;
}

void
client_use_linearizable_reads(struct client *client)
{
	client->consistency = NULL;
}

void
client_set_quiet(struct client *client)
{
	client->quiet = true;
}

void
client_extend_try_timeout(struct client *client)
{
	if (client->try_ns < client->wait_ns)
		client->try_ns = client->wait_ns;
}

void
client_set_failure_cleanup(struct client *client, void (*undo)(void))
{
	client->undo = undo;
}

bool
client_is_partly_done(const struct client *client)
{
	return client->is_partly_done;
}

void
client_set_partly_done(struct client *client, bool is_partly_done)
{
	client->is_partly_done = is_partly_done;
}

bool
client_was_write_resent(const struct client *client)
{
	return client->was_resent;
}

const char *
client_get_error(const struct client *client)
{
	return client->error;
}

void
client_set_error(struct client *client, const char *text)
{
	(void)strlcpy(client->error, text, sizeof(client->error));
}

const char *
client_get_node_name(const struct client *client)
{
	return client->node_name;
}

size_t
client_get_endpoint_index(const struct client *client)
{
	return client->current;
}

bool
client_is_cluster_unverified(const struct client *client)
{
	return client->is_unverified;
}

void
client_set_cluster_verified(struct client *client)
{
	client->is_unverified = false;
}

bool
client_has_remote_nodes(const struct client *client)
{
	return client->has_remote_nodes || client->by_address;
}

bool
client_is_local_node(const struct client *client, uint64_t id)
{
	return local_has_node(&client->local, id);
}
