/* listener: the listening sockets of the proxy, and which node calls them. */
#ifndef CMD_PARTSIM_WIRE_LISTENER_H
#define CMD_PARTSIM_WIRE_LISTENER_H

#include "state.h"

#define LISTENERS_MAX	16384U

struct address {
	bool tcp;
	struct sockaddr_storage sa;
	socklen_t sa_len;
	char *path;			/* unix */
};

struct listener {
	struct watch watch;
	int fd;				/* -1: it could not be bound again */
	struct owned_file file;		/* unix */
	struct link *link;		/* NULL: shared by all that call node */
	struct node *node;		/* the one that is called */
	struct address listen, to;
	char name[NETCTL_NAME_MAX + 1];	/* "" for the default socket */
	bool paired;			/* DIR/A/to/B.name, not of a verb link */
	bool refusing;
	/* it should listen again, and cannot */
	bool cannot_listen;
	bool polled;
	uint64_t *ordinals;		/* connections so far, by caller */
	struct listener *next;		/* of the net */
	struct listener *link_next;
	int caller;			/* accepted, not taken in yet; or -1 */
	int shortage;			/* errno that they wait for */
	int down;			/* errno of the last call, 0: it got
					   through */
	struct timer again;
};

/* address.c */
int	address_parse(const char *text, struct address *a);
int	address_format(const struct address *a, char *buf, size_t len);
/* Does a call of `to` arrive at this listener?  Both are TCP. */
bool	address_reaches(const struct address *to, const struct address *listen);
/* An IPv4 address in the form of IPv6 gets its own form. */
void	address_unmap(struct sockaddr_storage *sa);
void	address_release(struct address *a);

/* listener.c */
/*
 * A listener of link l, or of `shared`, whom all may call by it.  EDEADLK: its
 * calls would come back to it.
 */
/* addresses are taken on success */
int	listener_create(struct net *n, struct link *l, struct node *shared,
	    struct address *listen, const struct address *to, const char *name,
	    struct listener **pp);
void	listener_stop(struct net *n, struct listener *p);	/* for good */
/* The newest listener takes over from those of its link that had its path. */
void	listener_replace_older(struct net *n, const struct listener *p);
/* -1: it cannot listen again, which is tried until it can. */
int	listener_set_refusing(struct net *n, struct listener *p, bool refuse);
/* Make a Unix socket again, unless it is there or another server answers. */
int	listener_restore(struct net *n, struct listener *p);
/* Take callers in; true: there may be more. */
bool	listener_accept(struct net *n, struct listener *p);
void	listener_free(struct net *n, struct listener *p);

/* identify_caller.c */
/*
 * -1: it could not be looked up for want of descriptors or memory.  Unless it
 * is NULL, *unreadable gets a process of a node that may not be examined, or 0.
 */
int	identify_caller(struct net *n, int fd, bool local, pid_t *unreadable);
/* The node that this very process is registered for, or NODE_UNKNOWN. */
unsigned int find_registered_node(const struct net *n, pid_t pid);

/* detect_bypass.c */
/* Count the connections that bypass each link, and log new ones: their sum. */
unsigned int count_direct_connections(struct net *n);

#endif /* CMD_PARTSIM_WIRE_LISTENER_H */
