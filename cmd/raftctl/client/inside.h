/* inside: the state of the client, for the files of this folder. */
#ifndef CMD_RAFTCTL_CLIENT_INSIDE_H
#define CMD_RAFTCTL_CLIENT_INSIDE_H

#include "client.h"
#include "link.h"
#include "local_nodes.h"

/* A way into the cluster. */
struct endpoint {
	uint64_t id;		/* 0: not known */
	char address[CLUSTER_ADDRESS_MAX];	/* "": its socket in dir */
	bool is_peer_port;		/* the address is that for other nodes */
	size_t ip_index;		/* which IP address of a name is tried first */
};

struct client {
	const char *dir;	/* or tcp:HOST:PORT,... */
	uint64_t id;		/* -i: only this node; 0: any */
	const char *consistency, *password_file;
	const char *user;	/* whose password that is; NULL: default */
	struct tls_files tls;
	int64_t wait_ns, try_ns;	/* in all; for one answer */
	int64_t overtime_ns;	/* longer, when a write may be done; 0 with -W */
	bool by_address, quiet, verbose;

	/* the connection */
	struct link *link;
	struct attempt *attempts;	/* greetings that are still open; see choose_node.c */
	bool is_unverified;		/* it may go to another cluster than the last one */
	char node_name[CLUSTER_ADDRESS_MAX];	/* where it goes, for messages */
	int refusal_status;		/* a node does not take us: the status; 0 */
	char refusal[CLUSTER_ADDRESS_MAX + 512];	/* and why */
	bool is_partly_done;		/* a part is done: a failure is 79 */
	bool was_resent;		/* what was answered had been sent before */
	struct local_nodes local;
	struct endpoint *endpoints;	/* the near ones first */
	size_t endpoints_cnt, current;
	bool has_remote_nodes;		/* members may be on other machines */
	struct cluster *learned;	/* their addresses; shared with a lock's guardian */
	struct mono next_rescan, next_member_list;	/* when to look for new ones again */
	size_t endpoints_tried;	/* in vain, for this request */
	char error[256];	/* the last one that a node answered to it */
	struct cluster local_file;	/* of a node here */
	struct keys keys;	/* of the same; none: they could not be read */
	char hint[512];		/* why a node may not have answered */
	bool has_dns_timeout;	/* a call failed for want of a name server */
	void (*undo)(void);	/* before the end, if nothing was done */
	char client[48];
	uint64_t seq;

	/* a stream */
	char cluster_name[CLUSTER_NAME_LEN + 1];	/* its cluster; "": not known */
	int64_t leader_next;	/* what came next at the leader, at the last look */
	size_t leaderless_checks;	/* looks in a row that found no leader */
};

/* endpoint.c */
void	endpoint_find_all(struct client *client);
/* Read c->keys again, if possible; false with errno if there are none. */
bool	endpoint_read_keys(struct client *client);
/* The same address with tcp: for tls:; true if that has changed it. */
bool	endpoint_strip_tls(const char *address, char tcp[CLUSTER_ADDRESS_MAX]);
/*
 * Add the nodes that are new in the directory, or a further IP address of the
 * name in use.  The other doors keep their numbers.
 */
void	endpoint_rescan(struct client *client);
/* Follow this reply to MEMBER LIST.  Only the door in use is certain to stay. */
void	endpoint_set_members(struct client *client, const redisReply *members);

/* access_refusal.c: nodes get a new password one by one, so another may take us. */
void	refusal_record(struct client *client, int status, const char *fmt, ...)
	    __attribute__((format(printf, 3, 4)));
void	refusal_record_wrong_owner(struct client *client);	/* The nodes are not ours. */
/*
 * Takes the reply that was read from link, or NULL, and returns the answer.  A
 * node that does not serve us says so and hangs up, perhaps before we have
 * written anything.
 */
redisReply	*refusal_check(struct client *client, struct link *link,
		    const char *node, redisReply *reply);

/* choose_node.c */
/* Keep the connection, or make one to the first node that answers. */
bool	client_connect_any(struct client *client, int64_t timeout_ns);
/* The node in use serves us, so the greetings of the others are needless. */
void	client_cancel_attempts(struct client *client);
bool	client_connect(struct client *client, const struct endpoint *endpoint,
    int64_t timeout_ns);
/* To the socket of a node that is here, whatever -c says; false: see errno. */
bool	client_connect_local(struct client *client, uint64_t id,
    int64_t timeout_ns);
redisReply	*client_check_refusal(struct client *client, redisReply *reply);	/* notes a refusal */
/* Does the node in use answer on a second connection? */
bool	client_node_is_alive(const struct client *client, int64_t timeout_ns);

/* node_query.c: info_add_members() of the first node that knows them, or of our file. */
size_t	client_find_members(struct client *client, uint64_t ids[], size_t cnt,
    size_t max);

#endif /* CMD_RAFTCTL_CLIENT_INSIDE_H */
