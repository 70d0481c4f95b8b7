/*
 * host: give each node its own network, host name, mounts and processes.
 *
 * Source:  namespaces(7), user_namespaces(7), pid_namespaces(7), veth(4).
 * Layout:  partsim stays in the namespaces of the machine.  The eth0 of each
 *          host is one end of a veth pair.  The other ends are in the hub, a
 *          network without addresses, where only partsim reads and writes.
 *          Process 1 of a host is a fork of partsim that ends when partsim
 *          does; the kernel then kills the rest.
 *          Host 0 is the client's, whose processes are those of the machine.
 *          Its init is not process 1, so it kills them when partsim has exited.
 * Users:   without privileges there are two nested user namespaces.  The outer
 *          one owns the client's host and the inner one all others, because
 *          only a process of a parent namespace may enter a host.  Root needs
 *          neither, and so keeps its rights over the files of other users.
 * Errors:  0, or -1 with errno or a struct host_error.
 */
#ifndef CMD_PARTSIM_HOST_HOST_H
#define CMD_PARTSIM_HOST_HOST_H

#include <sys/types.h>

#include <stdbool.h>
#include <stdint.h>

#include "cmd/partsim/disk/undo_log.h"
#include "cmd/partsim/disk/unsynced_names.h"
#include "cmd/partsim/model/socket_diag.h"

#define HOST_CLIENT	0U		/* A host has the index of its node. */
#define HOST_SUBNET	0x0a4d0000U	/* 10.77.0.0/24 */
#define HOST_BROADCAST	(HOST_SUBNET + 255)
#define HOST_ADDR(i)	(HOST_SUBNET + ((i) == HOST_CLIENT ? 100 : (i)))
#define HOST_MAC(i)	{ 2, 0, 10, 77, 0, (unsigned char)HOST_ADDR(i) }
/* The index of the host's interface in the hub. */
#define HOST_PORT(i)	((int)(i) + 100)
/* The most bytes that a host sends in one packet. */
#define HOST_PACKET_MAX	65280U
#define HOST_TAPS	3		/* The packet sockets in the hub. */
#define HOST_PRIVATE_MAX 16U
/*
 * The path of a host's entry socket, from the net's directory and the node's
 * name.
 */
#define HOST_ENTRY_PATH	"%s/%s.host"

struct hosts;

struct host_error {
	int status;			/* The status to exit with. */
	char text[256];			/* The failed step, and its remedy. */
};

/* The changes that a power cut has made to the disk of a host. */
struct host_cut {
	struct undo_report writes;
	struct names_report names;	/* Only a strict disk sets this. */
};

/* Describe errno as the failure of a step, such as "mount /proc"; return -1. */
int	host_fail(struct host_error *error, const char *step);

/*
 * Make the hub.  Each host except the clients' will have an empty directory at
 * each of the absolute paths in private, which ends with NULL and stays the
 * caller's.  taps gets packet sockets that are not bound yet; they become the
 * caller's.
 */
int	hosts_open(struct hosts **hp, const char *const *private,
	    int taps[HOST_TAPS], struct host_error *error);
/* Kill the processes of all nodes, and free the hosts.  NULL is allowed. */
void	hosts_close(struct hosts *hosts);

/* Create the next host, with its entry socket in dir. */
int	host_add(struct hosts *hosts, const char *dir, const char *name,
	    struct host_error *error);

/*
 * Signal all processes of a host, and return their number.  Signal 0 only
 * counts them.
 */
int	host_signal(struct hosts *hosts, unsigned int index, int sig);
bool	host_is_paused(const struct hosts *hosts, unsigned int index);
/* Return the pid of the host's init. */
pid_t	host_init_pid(const struct hosts *hosts, unsigned int index);
/* Return the host's IP address as a text, which the next call overwrites. */
const char *host_address(unsigned int index);

/* Wait until a host that got SIGKILL has no processes; ETIMEDOUT after 30 s. */
int	host_await_kill(struct hosts *hosts, unsigned int index);
/* Return 1 if a socket of the host listens on the TCP port, else 0 or -1. */
int	host_find_listener(struct hosts *hosts, unsigned int index, int port);

/* Call diag_each_unix_in() for the host.  This never waits for its init. */
int	host_each_unix_socket(const struct hosts *hosts, unsigned int index,
	    uint32_t states, diag_unix_visitor *visit, void *arg);

/*
 * From now on, the init notes what new commands of the host write below the
 * directory; see disk/undo_log.h, and for a strict disk disk/unsynced_names.h.
 * Call this once, and before the following.
 */
int	host_add_disk(struct hosts *hosts, unsigned int index,
	    const char *directory, bool strict);
int	host_sync_disk(struct hosts *hosts, unsigned int index);
bool	host_disk_was_written(struct hosts *hosts, unsigned int index);
unsigned int host_count_syncs(struct hosts *hosts, unsigned int index);
/* Leave new syncs unanswered; host_undo_writes() must follow. */
void	host_stall_syncs(struct hosts *hosts, unsigned int index);
/*
 * Stop the processes for their SIGKILL, and end the host's TCP sockets so that
 * no peer hears of it.  The host then neither sends nor answers any packet,
 * until host_go_online() is called or a process asks to enter.
 */
int	host_go_offline(struct hosts *hosts, unsigned int index);
int	host_go_online(struct hosts *hosts, unsigned int index);
/* This begins with host_await_kill().  *report is set even on failure. */
int	host_undo_writes(struct hosts *hosts, unsigned int index,
	    struct host_cut *report);

/* Close all descriptors of this process except the given ones. */
void	host_close_other_fds(const int *kept, size_t kept_cnt);

/*
 * Move this process into the host that has this entry socket, and keep the
 * working directory.  Return 1 if only its children will be processes of the
 * host, 0 if it can exec the command itself, and -1 on error.
 */
int	host_enter(const char *entry_socket, struct host_error *error);

#endif /* CMD_PARTSIM_HOST_HOST_H */
