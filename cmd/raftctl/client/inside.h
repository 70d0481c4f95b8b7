/* inside: the state of the client, for the files of this folder. */
#ifndef CMD_RAFTCTL_CLIENT_INSIDE_H
#define CMD_RAFTCTL_CLIENT_INSIDE_H

#include "client.h"
#include "local_nodes.h"
#include "resp_link.h"

/*
 * An endpoint is a Unix socket or TCP address at which a node can be reached.
 */
struct endpoint {
	uint64_t id;		/* The node's id, or 0 if it is unknown. */
	/* The address is empty for the Unix socket of a local node. */
	char address[CLUSTER_ADDRESS_MAX];
	/* The port is the one that other nodes use. */
	bool is_peer_port;
	/* Which IP address of the host to try first. */
	size_t ip_index;
};

struct client {
	/* These settings come from struct options, which describes them. */
	const char *dir;
	uint64_t id;
	const char *consistency, *password_file;
	const char *user;
	struct tls_files tls;
	/* The time limits of a request and of one try. */
	int64_t wait_ns, try_ns;
	int64_t overtime_ns;
	bool by_address, quiet, verbose;

	struct link *link;	/* The current connection, or NULL. */
	/* Connections that are still being set up. */
	struct attempt *attempts;
	/* The link may lead to another cluster. */
	bool is_unverified;
	char node_name[CLUSTER_ADDRESS_MAX];
	/* If access was refused, these are the exit status and message. */
	int refusal_status;
	char refusal[CLUSTER_ADDRESS_MAX + 512];
	/* The verb has already changed something. */
	bool is_partly_done;
	/* The last write may have arrived twice. */
	bool was_resent;
	struct local_nodes local;
	struct endpoint *endpoints;	/* Local sockets come first. */
	size_t endpoints_cnt;
	size_t current;		/* The index of the endpoint in use. */
	bool has_remote_nodes;
	/* The last member list, in memory shared with a lock's guardian. */
	struct cluster *learned;
	struct mono next_rescan, next_member_list;
	size_t endpoints_tried;	/* The failed tries of this request. */
	char error[256];	/* The last error reply to this request. */
	struct cluster local_file;	/* The cluster file of a local node. */
	/* The peer keys; empty if they are unreadable. */
	struct keys keys;
	char hint[512];		/* A likely reason why no node answers. */
	bool has_dns_timeout;
	/*
	 * This is called before exiting over a request that definitely failed.
	 */
	void (*undo)(void);
	/* The cluster recognizes a repeated write by its session and number. */
	char session[48];
	uint64_t seq;

	/* Streams must stay in this cluster.  The name is empty until known. */
	char cluster_name[CLUSTER_NAME_LEN + 1];
	/*
	 * The leader's next revision or record number, when it was last read.
	 */
	int64_t leader_next;
	/* This many checks in a row have found no usable node for a stream. */
	size_t leaderless_checks;
};

/* --- endpoint_list.c ----------------------------------------------------- */

/* Build the list of endpoints from -C, and start at a random one. */
void	endpoint_find_all(struct client *client);

/*
 * Reread the peer keys if possible.  Return false with errno if we have none.
 */
bool	endpoint_read_peer_keys(struct client *client);

/*
 * Copy the address with "tls:" changed to "tcp:".  Return true if it was TLS.
 */
bool	endpoint_tls_to_tcp(const char *address, char tcp[CLUSTER_ADDRESS_MAX]);

/*
 * Add endpoints for nodes that are new in the directory, or for one more IP
 * address of the current host.  The existing endpoints keep their indexes.
 */
void	endpoint_rescan(struct client *client);

/*
 * Rebuild the endpoints from a reply to MEMBER LIST, keeping the current one.
 */
void	endpoint_set_members(struct client *client, const redisReply *members);

/* --- access_refusal.c ---------------------------------------------------- */

/*
 * Record that access was refused, without exiting.  Passwords are changed node
 * by node, so another node may still accept us.
 */
void	refusal_record(struct client *client, int status, const char *fmt, ...)
	    __attribute__((format(printf, 3, 4)));

/* Record that the local nodes belong to another user. */
void	refusal_record_wrong_owner(struct client *client);

/*
 * Record any refusal in the reply, and return the reply.  If the reply is NULL,
 * look for an error that the node sent before it closed the connection; return
 * that error only if it reports too many connections.
 */
redisReply	*refusal_record_from_reply(struct client *client,
	    struct link *link, const char *node, redisReply *reply);

/* --- connect_to_node.c --------------------------------------------------- */

/* Keep the connection, or make one to the first node that answers. */
bool	client_connect_any(struct client *client, int64_t timeout_ns);

/* Close the connections to other nodes that are still being set up. */
void	client_cancel_attempts(struct client *client);

/* Replace the connection by one to this endpoint.  Return false on failure. */
bool	client_connect(struct client *client, const struct endpoint *endpoint,
    int64_t timeout_ns);

/*
 * Connect to a local node, and ignore -c from now on.  Return false with errno
 * on failure.
 */
bool	client_connect_local(struct client *client, uint64_t id,
    int64_t timeout_ns);

/* Apply refusal_record_from_reply() to a reply from the current connection. */
redisReply	*client_record_refusal(struct client *client,
	    redisReply *reply);

/* Does the node in use answer on a second connection? */
bool	client_node_is_alive(const struct client *client, int64_t timeout_ns);

/* --- node_query.c -------------------------------------------------------- */

/*
 * Add the cluster's members to the cnt ids, and return the new count.  If no
 * node lists the members, take them from the local cluster file.
 */
size_t	client_find_members(struct client *client, uint64_t ids[], size_t cnt,
    size_t max);

#endif /* CMD_RAFTCTL_CLIENT_INSIDE_H */
