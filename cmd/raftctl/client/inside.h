/* inside: the state of the client, for the files of this folder. */
#ifndef CMD_RAFTCTL_CLIENT_INSIDE_H
#define CMD_RAFTCTL_CLIENT_INSIDE_H

#include "client.h"
#include "link.h"
#include "local_nodes.h"

/* A way into the cluster. */
struct door {
	uint64_t id;		/* 0: not known */
	char address[CLUSTER_ADDRESS_MAX];	/* "": its socket in dir */
	bool inner;		/* the address is that for other nodes */
	size_t place;		/* which IP address of a name is tried first */
};

struct client {
	const char *dir;	/* or tcp:HOST:PORT,... */
	uint64_t id;		/* -i: only this node; 0: any */
	const char *consistency, *password_file;
	const char *user;	/* whose password that is; NULL: default */
	struct tls_files tls;
	int64_t wait_ns, try_ns;	/* in all; for one answer */
	int64_t sure_ns;	/* longer, when a write may be done; 0 with -W */
	bool away, quiet, verbose;

	/* the connection */
	struct link *link;
	struct call *calls;	/* greetings that are still open; see choose_node.c */
	bool fresh;		/* it may go to another cluster than the last one */
	char at[CLUSTER_ADDRESS_MAX];	/* where it goes, for messages */
	int refused;		/* a node does not take us: the status; 0 */
	char refusal[CLUSTER_ADDRESS_MAX + 512];	/* and why */
	bool begun;		/* a part is done: a failure is 79 */
	bool again;		/* what was answered had been sent before */
	struct local here;
	struct door *doors;	/* the near ones first */
	size_t doors_cnt, next_door;
	bool spread;		/* members may be on other machines */
	struct cluster *learnt;	/* their addresses; shared with a lock's guardian */
	struct mono rescan, learn;	/* when to look for new ones again */
	size_t doors_tried;	/* in vain, for this request */
	char error[256];	/* the last one that a node answered to it */
	struct cluster home;	/* of a node here */
	struct keys keys;	/* of the same; none: they could not be read */
	char hint[512];		/* why a node may not have answered */
	bool unresolved;	/* a call failed for want of a name server */
	void (*undo)(void);	/* before the end, if nothing was done */
	char client[48];
	uint64_t seq;

	/* a stream */
	char followed[CLUSTER_NAME_LEN + 1];	/* its cluster; "": not known */
	int64_t leader_next;	/* what came next at the leader, at the last look */
	size_t leaderless;	/* looks in a row that found no leader */
};

/* endpoint.c */
void	door_find_all(struct client *c);
/* Read c->keys again, if possible; false with errno if there are none. */
bool	door_read_keys(struct client *c);
/* The same address with tcp: for tls:; true if that has changed it. */
bool	door_tcp(const char *address, char tcp[CLUSTER_ADDRESS_MAX]);
/*
 * Add the nodes that are new in the directory, or a further IP address of the
 * name in use.  The other doors keep their numbers.
 */
void	door_rescan(struct client *c);
/* Follow this reply to MEMBER LIST.  Only the door in use is certain to stay. */
void	door_set_members(struct client *c, const redisReply *members);

/* access_refusal.c: nodes get a new password one by one, so another may take us. */
void	refusal_note(struct client *c, int status, const char *fmt, ...)
	    __attribute__((format(printf, 3, 4)));
void	refusal_note_owner(struct client *c);	/* The nodes are not ours. */
/*
 * Takes the reply that was read from link, or NULL, and returns the answer.  A
 * node that does not serve us says so and hangs up, perhaps before we have
 * written anything.
 */
redisReply	*refusal_check(struct client *c, struct link *link,
		    const char *node, redisReply *r);

/* choose_node.c */
/* Keep the connection, or make one to the first node that answers. */
bool	client_connect_any(struct client *c, int64_t timeout_ns);
/* The node in use serves us, so the greetings of the others are needless. */
void	client_end_calls(struct client *c);
bool	client_connect(struct client *c, const struct door *d,
    int64_t timeout_ns);
/* To the socket of a node that is here, whatever -c says; false: see errno. */
bool	client_connect_here(struct client *c, uint64_t id, int64_t timeout_ns);
redisReply	*client_heard(struct client *c, redisReply *r);	/* notes a refusal */
/* Does the node in use answer on a second connection? */
bool	client_node_is_alive(const struct client *c, int64_t timeout_ns);

/* node_query.c: info_members() of the first node that knows them, or of our file. */
size_t	client_members(struct client *c, uint64_t ids[], size_t cnt,
    size_t max);

#endif /* CMD_RAFTCTL_CLIENT_INSIDE_H */
