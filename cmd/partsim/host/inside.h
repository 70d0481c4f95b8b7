/*
 * inside: what the files of host/ share.
 *
 * host.c     in partsim: starts the helpers, and talks to the inits
 * setup.c    in a helper, a short-lived fork: makes namespaces and mounts
 * netlink.c  likewise: the interfaces of a host; in its init, its address
 * init.c     in process 1 of a host; find_listener.c finds its listeners, and abort_sockets.c
 *            ends its connections
 * enter.c    in "partsim exec"
 * error.c    in all of these: which step has failed
 * supervisor_protocol.c
 *            the messages between partsim and a keeper
 */
#ifndef CMD_PARTSIM_HOST_INSIDE_H
#define CMD_PARTSIM_HOST_INSIDE_H

#include <limits.h>

#include "host.h"
#include "lib/os/fd_passing.h"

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
	int entry_socket;			/* listens */
};

/* From a helper or a new init to partsim. */
struct host_report {
	pid_t init;			/* that a helper has started, or 0 */
	struct host_error error;	/* status 0: none */
};

enum init_task {
	INIT_SIGNAL, INIT_AWAIT_KILL, INIT_FIND_LISTENER, INIT_ADD_DISK,
	INIT_SYNC_DISK, INIT_WAS_WRITTEN, INIT_COUNT_SYNCS, INIT_STALL_SYNCS,
	INIT_UNDO_WRITES, INIT_SILENCE, INIT_END_SILENCE
};

/* From partsim to an init, for the function of host.h with the task's name. */
struct init_request {
	enum init_task task;
	int number;			/* A signal, a port, or 1 for strict. */
	char directory[PATH_MAX];
};

struct init_reply {
	int result;			/* What that function returns. */
	int errnum;			/* This is valid if result is -1. */
	struct host_cut report;
};

/* The descriptors that come with a key. */
enum key_fd {
	KEY_INIT,	/* A pidfd of the init. */
	KEY_INBOX,	/* With a disk: a socket for the caller's listener. */
	KEY_FDS
};

/* From an init to a caller of its door. */
struct host_key {
	uint32_t namespaces;		/* to enter, CLONE_NEW* */
	uint32_t strict;		/* 1 if it has a strict disk */
	uint64_t net;			/* inode of the network namespace */
};

_Static_assert(HUB_FDS <= PASS_FDS_MAX, "one message must hold the hub");

/* enter.c */
/* no user namespace is needed */
bool	host_is_privileged(void);
uint64_t host_net_inode(void);		/* of this process; 0: unknown */

/* setup.c: each sends a report to sock, and so does the new init. */
_Noreturn void	setup_hub(int sock);
_Noreturn void	setup_host(int sock, const struct host_plan *plan);

/* netlink.c */
int	netlink_create_veth(unsigned int index, int host_net);	/* in the hub */
int	netlink_configure(unsigned int index);			/* in the host */
int	netlink_remove_address(unsigned int index);
int	netlink_add_address(unsigned int index);

/* abort_sockets.c: 0, or -1 with errno. */
int	abort_tcp_sockets(void);

/* find_listener.c: 1, 0, or -1 with errno. */
int	find_tcp_listener(int port);

/* init.c: answer the requests from sock and the callers of the door. */
_Noreturn void	init_serve(int sock, int entry_socket, unsigned int index);

#endif /* CMD_PARTSIM_HOST_INSIDE_H */
