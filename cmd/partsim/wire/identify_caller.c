/*
 * identify_caller: find the node that has connected to a shared listener.
 *
 * Only registered processes and their descendants are searched.  A Unix socket
 * reports its peer's pid.  For a local TCP peer, the kernel reports the inode
 * of its socket, which is then sought among the processes' descriptors.
 */

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "wire.h"
#include "lib/os/sock.h"
#include "lib/proc/proc.h"

/*
 * A lookup has failed for lack of descriptors or memory.  The caller must then
 * not be treated as the node "?", which has different faults.
 */
static _Thread_local bool lookup_failed;

static void
flag_resource_shortage(bool ok)
{
	lookup_failed |= !ok && is_resource_shortage(errno);
}

/* The first process whose descriptors we were not allowed to list, or 0. */
static _Thread_local pid_t hidden_pid;

/* The generations that are searched below a registered pid. */
#define DEPTH_MAX	64

static pid_t
find_parent(pid_t pid)
{
	struct proc_stat stat;
	int found = proc_stat(pid, &stat);

	flag_resource_shortage(found != -1);
	return found == 1 ? stat.parent : 0;
}

unsigned int
find_registered_node(const struct net *net, pid_t pid)
{
	for (size_t i = 1; i < net->nodes_cnt; i++)
		for (size_t k = 0; k < net->nodes[i]->proxy->procs_cnt; k++)
			if (net->nodes[i]->proxy->procs[k].pid == pid &&
			    process_is_alive(&net->nodes[i]->proxy->procs[k]))
				return (unsigned int)i;
	return NODE_UNKNOWN;
}

/* Return the node of this process, or of its nearest registered ancestor. */
static unsigned int
find_node_of_pid(const struct net *net, pid_t pid)
{
	unsigned int node;

	for (int depth = 0; pid > 0 && depth < DEPTH_MAX; depth++) {
		if ((node = find_registered_node(net, pid)) != NODE_UNKNOWN)
			return node;
		pid = find_parent(pid);
	}
	return NODE_UNKNOWN;
}

/* --- TCP --------------------------------------------------------------- */

static bool
has_command_line(pid_t pid)
{
	char start[2];

	return proc_read(pid, "cmdline", start, sizeof(start)) == 1 &&
	    start[0] != '\0';
}

/* Call this after listing the descriptors of a process has failed. */
static void
remember_unreadable_pid(pid_t pid)
{
	/* A zombie also gives EACCES, but it has no descriptors to hide. */
	if (errno == EACCES && hidden_pid == 0 && has_command_line(pid))
		hidden_pid = pid;
}

struct socket_search {
	char target[sizeof("socket:[18446744073709551615]")];
	int fd;			/* This is -1 until the socket is found. */
};

static bool
match_socket_fd(void *arg, int fd, const char *target)
{
	struct socket_search *search = arg;

	if (strcmp(target, search->target) == 0)
		search->fd = fd;
	return search->fd == -1;
}

/*
 * A process that connects repeatedly tends to reuse one descriptor, so try
 * *last_fd before scanning them all.
 */
static bool
process_has_socket(pid_t pid, uint64_t inode, int *last_fd)
{
	struct socket_search search = { .fd = -1 };
	char target[PROC_TARGET_MAX];

	(void)snprintf(search.target, sizeof(search.target),
	    "socket:[%" PRIu64 "]", inode);
	if (proc_fd_target(pid, *last_fd, target) == 1 &&
	    strcmp(target, search.target) == 0)
		return true;
	if (proc_each_fd(pid, match_socket_fd, &search) == -1) {
		flag_resource_shortage(false);
		remember_unreadable_pid(pid);
	}
	if (search.fd != -1)
		*last_fd = search.fd;
	return search.fd != -1;
}

/*
 * Return 1 if a descendant has the socket, 0 if none has, and -1 if the
 * children cannot be listed.  Other registered processes and their descendants
 * are skipped.
 */
static int
descendant_has_socket(const struct net *net, pid_t pid, uint64_t inode,
    int *last_fd, int depth)
{
	struct proc_list children;
	bool is_complete = proc_list_children(pid, &children) != -1;
	int rc = 0;

	flag_resource_shortage(is_complete);
	for (size_t i = 0; rc == 0 && i < children.cnt; i++) {
		pid_t child = children.pids[i];

		if (find_registered_node(net, child) != NODE_UNKNOWN)
			continue;
		if (process_has_socket(child, inode, last_fd))
			rc = 1;
		else if (depth > 0)
			rc = descendant_has_socket(net, child, inode, last_fd,
			    depth - 1);
	}
	free(children.pids);
	return rc == 0 && !is_complete ? -1 : rc;
}

/* This slower search scans all of /proc, and follows each process's parents. */
static unsigned int
find_owner_in_proc(const struct net *net, uint64_t inode)
{
	unsigned int node = NODE_UNKNOWN;
	struct proc_list all;
	int last_fd = -1;

	flag_resource_shortage(proc_list_all(&all) != -1);
	for (size_t i = 0; node == NODE_UNKNOWN && i < all.cnt; i++) {
		node = find_node_of_pid(net, all.pids[i]);
		if (node != NODE_UNKNOWN &&
		    !process_has_socket(all.pids[i], inode, &last_fd))
			node = NODE_UNKNOWN;
	}
	free(all.pids);
	return node;
}

static unsigned int
find_node_of_socket(const struct net *net, uint64_t inode)
{
	struct process *process;
	int found = 0;

	for (size_t i = 1; i < net->nodes_cnt; i++)
		for (size_t k = 0; k < net->nodes[i]->proxy->procs_cnt; k++) {
			process = &net->nodes[i]->proxy->procs[k];
			if (process_is_alive(process) &&
			    process_has_socket(process->pid, inode,
			    &process->last_fd))
				return (unsigned int)i;
		}
	/* No registered process has the socket, so search their descendants. */
	for (size_t i = 1; i < net->nodes_cnt && found != -1; i++)
		for (size_t k = 0; k < net->nodes[i]->proxy->procs_cnt; k++) {
			process = &net->nodes[i]->proxy->procs[k];
			if (!process_is_alive(process))
				continue;
			found = descendant_has_socket(net, process->pid, inode,
			    &process->child_fd, DEPTH_MAX);
			if (found == 1)
				return (unsigned int)i;
			if (found == -1)
				break;
		}
	return found == 0 ? NODE_UNKNOWN : find_owner_in_proc(net, inode);
}

static unsigned int
find_calling_node(struct net *net, int fd, bool local)
{
	struct inet_diag_msg peer;
	struct sock_peer cred;
	bool registered = false;
	unsigned int node;
	uint64_t inode;

	if (local)
		return sock_get_peer_credentials(fd, &cred) == 0 ?
		    find_node_of_pid(net, cred.pid) : NODE_UNKNOWN;
	if (!peer_get_addresses(fd, &peer))
		return NODE_UNKNOWN;
	for (size_t i = 1; i < net->nodes_cnt; i++) {
		if (net->nodes[i]->proxy->has_addr &&
		    peer_has_ip(&peer, &net->nodes[i]->proxy->addr))
			return (unsigned int)i;
		registered |= net->nodes[i]->proxy->procs_cnt > 0;
	}
	if (!registered)
		return NODE_UNKNOWN;
	flag_resource_shortage(peer_find_socket(&peer) != -1);
	inode = peer.idiag_inode;
	if (inode == 0)
		return NODE_UNKNOWN;
	/*
	 * Search twice.  The caller keeps running, and may move the socket to a
	 * descriptor that the search has passed, as a shell does for a
	 * redirection.
	 */
	node = find_node_of_socket(net, inode);
	return node != NODE_UNKNOWN ? node : find_node_of_socket(net, inode);
}

int
identify_caller(struct net *net, int fd, bool local, pid_t *unreadable)
{
	unsigned int node;

	lookup_failed = false;
	hidden_pid = 0;
	node = find_calling_node(net, fd, local);
	if (unreadable != NULL)
		*unreadable = hidden_pid;
	if (node != NODE_UNKNOWN || !lookup_failed)
		return (int)node;
	errno = EMFILE;
	return -1;
}
