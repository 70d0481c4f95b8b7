/*
 * inside: what the files of host/ share.
 *
 * host.c     in partsim: starts the helpers, and talks to the inits
 * setup.c    in a helper, a short-lived fork: makes namespaces and mounts
 * netlink.c  likewise: the interfaces of a host
 * init.c     in process 1 of a host
 * enter.c    in "partsim exec"
 * pass.c     what these processes send each other
 */
#ifndef CMD_PARTSIM_HOST_INSIDE_H
#define CMD_PARTSIM_HOST_INSIDE_H

#include "host.h"

#define CLIENT_NAME	"client.partsim"	/* no node's name has a dot */

/* The descriptors that keep the hub. */
enum hub_fd {
	HUB_OUTER, HUB_INNER,		/* user namespaces */
	HUB_MOUNTS, HUB_NET,
	HUB_NAMES,			/* the file that hosts see as /etc/hosts */
	HUB_TAP, HUB_FDS = HUB_TAP + HOST_TAPS
};

struct host_plan {
	const int *hub;			/* by enum hub_fd */
	const char *const *private;
	const char *name;
	unsigned int index;
	int door;			/* listens */
};

/* From a helper or a new init to partsim. */
struct host_report {
	pid_t init;			/* that a helper has started, or 0 */
	struct host_error error;	/* status 0: none */
};

/* From an init to a caller of its door, with a pidfd of the init. */
struct host_key {
	uint64_t namespaces;		/* to enter, CLONE_NEW* */
	uint64_t net;			/* inode of the network namespace */
};

/* pass.c */
int	pass_send(int sock, void *data, size_t len, const int *fds, size_t cnt);
/* Descriptors that did not come are -1.  EPIPE: the sender has ended. */
int	pass_receive(int sock, void *data, size_t len, int *fds, size_t cnt);

/* enter.c */
bool	host_privileged(void);		/* no user namespace is needed */
uint64_t host_net_inode(void);		/* of this process; 0: unknown */

/* setup.c: each sends a report to sock, and so does the new init. */
_Noreturn void	setup_hub(int sock);
_Noreturn void	setup_host(int sock, const struct host_plan *plan);

/* netlink.c */
int	netlink_cable(unsigned int index, int host_net);	/* in the hub */
int	netlink_configure(unsigned int index);			/* in the host */

/* init.c: partsim sends a signal's number, and gets a count of processes. */
_Noreturn void	init_serve(int sock, int door, bool client);

#endif /* CMD_PARTSIM_HOST_INSIDE_H */
