/*
 * inside: the declarations that the files of host/ share.
 *
 * The files run in different processes:
 *
 * partsim       host.c starts the helpers, and talks to the inits.
 * a helper      This short-lived fork makes namespaces and mounts in
 *               setup_namespaces.c, and network interfaces in netlink.c.
 * an init       Process 1 of a host runs init_process.c, which calls
 *               find_listener.c, abort_sockets.c and netlink.c.
 * partsim exec  enter.c joins a host.
 */
#ifndef CMD_PARTSIM_HOST_INSIDE_H
#define CMD_PARTSIM_HOST_INSIDE_H

#include <limits.h>

#include "host.h"
#include "lib/os/fd_passing.h"

/* This cannot clash with a node, whose name has no dot. */
#define CLIENT_NAME	"client.partsim"

/* These descriptors keep the hub's namespaces and files alive. */
enum hub_fd {
	HUB_OUTER, HUB_INNER,		/* The two user namespaces. */
	HUB_MOUNTS, HUB_NET,
	/* The file that hosts see as /etc/hosts. */
	HUB_NAMES,
	HUB_TAP, HUB_FDS = HUB_TAP + HOST_TAPS
};

struct host_plan {
	const int *hub;			/* It is indexed by enum hub_fd. */
	const char *const *private;
	const char *name;
	unsigned int index;
	/* The listening entry socket. */
	int entry_socket;
};

/* A helper or a new init sends this to partsim. */
struct host_report {
	/* The init that a helper started, or 0. */
	pid_t init;
	struct host_error error;	/* Its status is 0 on success. */
};

enum init_task {
	INIT_SIGNAL, INIT_AWAIT_KILL, INIT_FIND_LISTENER, INIT_ADD_DISK,
	INIT_SYNC_DISK, INIT_WAS_WRITTEN, INIT_COUNT_SYNCS, INIT_STALL_SYNCS,
	INIT_UNDO_WRITES, INIT_SILENCE, INIT_END_SILENCE
};

/*
 * partsim sends this to an init.  Each task serves one function of host.h.
 */
struct init_request {
	enum init_task task;
	int number;			/* A signal, a port, or 1 for strict. */
	char directory[PATH_MAX];
};

struct init_reply {
	int result;			/* The result of the task. */
	int errnum;			/* This is valid if result is -1. */
	struct host_cut report;
};

/* These descriptors are passed along with a struct host_key. */
enum key_fd {
	KEY_INIT,	/* A pidfd of the init. */
	/* With a disk, the caller sends its seccomp listener here. */
	KEY_INBOX,
	KEY_FDS
};

/* An init sends this to each process that connects to its entry socket. */
struct host_key {
	/* The namespaces to enter, as CLONE_NEW*. */
	uint32_t namespaces;
	/* It is 1 if the host has a strict disk. */
	uint32_t strict;
	/* The inode of the network namespace. */
	uint64_t net;
};

_Static_assert(HUB_FDS <= PASS_FDS_MAX, "one message must hold the hub");

/* enter.c */
/* Can this process make hosts without a user namespace? */
bool	host_is_privileged(void);
/* Return the inode of our network namespace, or 0 if it is unknown. */
uint64_t host_netns_inode(void);

/* setup_namespaces.c: each sends a report to sock, and so does the new init. */
_Noreturn void	setup_hub(int sock);
_Noreturn void	setup_host(int sock, const struct host_plan *plan);

/* netlink.c */
/* Call this in the hub's network namespace. */
int	netlink_create_veth(unsigned int index, int host_net);
/* Call this and the following in the host's network namespace. */
int	netlink_configure(unsigned int index);

int	netlink_remove_address(unsigned int index);
int	netlink_add_address(unsigned int index);

/* abort_sockets.c: return 0, or -1 with errno. */
int	abort_tcp_sockets(void);

/*
 * find_listener.c: return 1 if the port has a listener, 0 if not, -1 on error.
 */
int	find_tcp_listener(int port);

/* init_process.c: serve partsim's requests on sock, and the entry socket. */
_Noreturn void	init_serve(int sock, int entry_socket, unsigned int index);

#endif /* CMD_PARTSIM_HOST_INSIDE_H */
