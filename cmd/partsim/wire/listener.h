/*
 * listener: the proxy's listening sockets, and the nodes that connect to them.
 */
#ifndef CMD_PARTSIM_WIRE_LISTENER_H
#define CMD_PARTSIM_WIRE_LISTENER_H

#include "proxy_state.h"

#define LISTENERS_MAX	16384U

struct address {
	bool tcp;
	struct sockaddr_storage sa;
	socklen_t sa_len;
	char *path;			/* The path of a Unix socket. */
};

struct listener {
	struct watch watch;
	/* It is -1 if binding again has failed. */
	int fd;
	struct owned_file file;		/* The file of a Unix socket. */
	/* It is NULL if all callers of the node share this listener. */
	struct link *link;
	struct node *node;		/* The node that callers reach here. */
	struct address listen, to;
	char name[NETCTL_NAME_MAX + 1];	/* It is "" for the default socket. */
	/* partsim made this DIR/A/to/B.name itself, without the verb link. */
	bool paired;
	bool refusing;
	/* The socket should listen again, but cannot. */
	bool cannot_listen;
	bool polled;
	/* The connections so far, for each calling node. */
	uint64_t *ordinals;
	struct listener *next;		/* The next listener of the net. */
	struct listener *link_next;
	/* An accepted socket that waits for memory or descriptors, or -1. */
	int caller;
	/* The errno that keeps callers waiting, or 0. */
	int shortage;
	/* The errno of the last attempt to reach the target, or 0. */
	int down;
	struct timer again;
};

/* address.c */
int	address_parse(const char *text, struct address *address);
int	address_format(const struct address *address, char *buf, size_t len);
/*
 * Would a connection to `to` arrive at this listener?  Both are TCP addresses.
 */
bool	address_reaches(const struct address *to, const struct address *listen);
/* Convert an IPv4-mapped IPv6 address to plain IPv4. */
void	address_unmap_ipv4(struct sockaddr_storage *sa);
void	address_release(struct address *address);

/* listener.c */
/*
 * Create a listener for one link, or for all callers of the node `shared`.  On
 * success it takes over both addresses.  EDEADLK means that it would forward
 * connections to itself.
 */
int	listener_create(struct net *net, struct link *link, struct node *shared,
	    struct address *listen, const struct address *to, const char *name,
	    struct listener **pp);
/* Stop accepting connections. */
void	listener_stop(struct net *net, struct listener *listener);
/* Let a new listener replace the older ones of its link that had its path. */
void	listener_replace_older(struct net *net,
	    const struct listener *listener);
/*
 * Start or stop refusing connections.  Return -1 if the socket cannot listen
 * again; a timer then keeps trying.
 */
int	listener_set_refusing(struct net *net, struct listener *listener,
	    bool refuse);
/* Make a Unix socket again, unless it is there or another server answers. */
int	listener_recreate_file(struct net *net, struct listener *listener);
/* Accept waiting connections.  Return true if there may be more. */
bool	listener_accept(struct net *net, struct listener *listener);
void	listener_free(struct net *net, struct listener *listener);

/* identify_caller.c */
/*
 * Return the index of the node that has connected on fd, or NODE_UNKNOWN.
 * Return -1 if descriptors or memory ran out.  Unless it is NULL, *unreadable
 * gets the pid of a node's process that we may not examine, or 0.
 */
int	identify_caller(struct net *net, int fd, bool local, pid_t *unreadable);
/* Return the node for which this pid itself is registered, or NODE_UNKNOWN. */
unsigned int find_registered_node(const struct net *net, pid_t pid);

/* detect_bypass.c */
/*
 * Count the connections that bypass each link, log new ones, and return the
 * total.
 */
unsigned int count_direct_connections(struct net *net);

#endif /* CMD_PARTSIM_WIRE_LISTENER_H */
