/*
 * identify_caller: a caller is looked for among the registered processes and
 * their descendants only.  A Unix peer tells its pid; of a TCP peer on this
 * machine the kernel tells the inode of its socket, which is then among the
 * descriptors of some process.
 */

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "wire.h"
#include "lib/os/sock.h"
#include "lib/proc/proc.h"

/*
 * A look that failed for want of descriptors or memory tells nothing: the
 * caller must not pass for a stranger, whom other faults hit.
 */
static _Thread_local bool blind;

static void
looked(bool ok)
{
	blind |= !ok && is_resource_shortage(errno);
}

/* The first process whose descriptors the kernel did not show; 0: none. */
static _Thread_local pid_t hidden;

#define DEPTH_MAX	64		/* generations below a registered pid */

static pid_t
parent_of(pid_t pid)
{
	struct proc_stat stat;
	int found = proc_stat(pid, &stat);

	looked(found != -1);
	return found == 1 ? stat.parent : 0;
}

unsigned int
find_registered_node(const struct net *n, pid_t pid)
{
	for (size_t i = 1; i < n->nodes_cnt; i++)
		for (size_t k = 0; k < n->nodes[i]->proxy->procs_cnt; k++)
			if (n->nodes[i]->proxy->procs[k].pid == pid &&
			    process_is_alive(&n->nodes[i]->proxy->procs[k]))
				return (unsigned int)i;
	return NODE_UNKNOWN;
}

/* The node of this process, or of its nearest ancestor that has one. */
static unsigned int
node_of_pid(const struct net *n, pid_t pid)
{
	unsigned int node;

	for (int depth = 0; pid > 0 && depth < DEPTH_MAX; depth++) {
		if ((node = find_registered_node(n, pid)) != NODE_UNKNOWN)
			return node;
		pid = parent_of(pid);
	}
	return NODE_UNKNOWN;
}

/* --- TCP --------------------------------------------------------------- */

static bool
has_program(pid_t pid)
{
	char start[2];

	return proc_read(pid, "cmdline", start, sizeof(start)) == 1 &&
	    start[0] != '\0';
}

/* After a look at the descriptors of a process has failed. */
static void
check_hidden(pid_t pid)
{
	/* Those of a zombie are root's, but it has none. */
	if (errno == EACCES && hidden == 0 && has_program(pid))
		hidden = pid;
}

struct socket_search {
	char target[sizeof("socket:[18446744073709551615]")];
	int fd;			/* This is -1 until the socket is found. */
};

static bool
seek_socket(void *arg, int fd, const char *target)
{
	struct socket_search *search = arg;

	if (strcmp(target, search->target) == 0)
		search->fd = fd;
	return search->fd == -1;
}

/*
 * One that calls again and again gets the same descriptor each time: *last is
 * looked at first, so its other files cost nothing.
 */
static bool
process_has(pid_t pid, uint64_t inode, int *last)
{
	struct socket_search search = { .fd = -1 };
	char target[PROC_TARGET_MAX];

	(void)snprintf(search.target, sizeof(search.target),
	    "socket:[%" PRIu64 "]", inode);
	if (proc_fd_target(pid, *last, target) == 1 &&
	    strcmp(target, search.target) == 0)
		return true;
	if (proc_each_fd(pid, seek_socket, &search) == -1) {
		looked(false);
		check_hidden(pid);
	}
	if (search.fd != -1)
		*last = search.fd;
	return search.fd != -1;
}

/*
 * 1 a descendant has the socket, 0 none has, -1 the kernel does not tell.  The
 * descendants of another registered process are left to that one.
 */
static int
descendant_has(const struct net *n, pid_t pid, uint64_t inode, int *last,
    int depth)
{
	struct proc_list children;
	bool is_complete = proc_list_children(pid, &children) != -1;
	int rc = 0;

	looked(is_complete);
	for (size_t i = 0; rc == 0 && i < children.cnt; i++) {
		pid_t child = children.pids[i];

		if (find_registered_node(n, child) != NODE_UNKNOWN)
			continue;
		if (process_has(child, inode, last))
			rc = 1;
		else if (depth > 0)
			rc = descendant_has(n, child, inode, last, depth - 1);
	}
	free(children.pids);
	return rc == 0 && !is_complete ? -1 : rc;
}

/* Find the descendants by their parents, which takes longer. */
static unsigned int
search_all_processes(const struct net *n, uint64_t inode)
{
	unsigned int node = NODE_UNKNOWN;
	struct proc_list all;
	int last = -1;

	looked(proc_list_all(&all) != -1);
	for (size_t i = 0; node == NODE_UNKNOWN && i < all.cnt; i++) {
		node = node_of_pid(n, all.pids[i]);
		if (node != NODE_UNKNOWN &&
		    !process_has(all.pids[i], inode, &last))
			node = NODE_UNKNOWN;
	}
	free(all.pids);
	return node;
}

static unsigned int
node_of_inode(const struct net *n, uint64_t inode)
{
	struct process *pr;
	int r = 0;

	for (size_t i = 1; i < n->nodes_cnt; i++)
		for (size_t k = 0; k < n->nodes[i]->proxy->procs_cnt; k++) {
			pr = &n->nodes[i]->proxy->procs[k];
			if (process_is_alive(pr) &&
			    process_has(pr->pid, inode, &pr->last_fd))
				return (unsigned int)i;
		}
	/* Then their descendants. */
	for (size_t i = 1; i < n->nodes_cnt && r != -1; i++)
		for (size_t k = 0; k < n->nodes[i]->proxy->procs_cnt; k++) {
			pr = &n->nodes[i]->proxy->procs[k];
			if (!process_is_alive(pr))
				continue;
			r = descendant_has(n, pr->pid, inode, &pr->child_fd,
			    DEPTH_MAX);
			if (r == 1)
				return (unsigned int)i;
			if (r == -1)
				break;
		}
	return r == 0 ? NODE_UNKNOWN : search_all_processes(n, inode);
}

static unsigned int
who(struct net *n, int fd, bool local)
{
	struct inet_diag_msg peer;
	struct sock_peer cred;
	bool registered = false;
	unsigned int node;
	uint64_t inode;

	if (local)
		return sock_peer(fd, &cred) == 0 ? node_of_pid(n, cred.pid) :
		    NODE_UNKNOWN;
	if (!peer_get_ends(fd, &peer))
		return NODE_UNKNOWN;
	for (size_t i = 1; i < n->nodes_cnt; i++) {
		if (n->nodes[i]->proxy->has_addr &&
		    peer_has_host(&peer, &n->nodes[i]->proxy->addr))
			return (unsigned int)i;
		registered |= n->nodes[i]->proxy->procs_cnt > 0;
	}
	if (!registered)
		return NODE_UNKNOWN;
	looked(peer_find_socket(&peer) != -1);
	inode = peer.idiag_inode;
	if (inode == 0)
		return NODE_UNKNOWN;
	/*
	 * The caller runs on meanwhile.  It may move the socket to a descriptor
	 * that the search has passed, as a shell does for a redirection.
	 */
	node = node_of_inode(n, inode);
	return node != NODE_UNKNOWN ? node : node_of_inode(n, inode);
}

int
identify_caller(struct net *n, int fd, bool local, pid_t *unreadable)
{
	unsigned int node;

	blind = false;
	hidden = 0;
	node = who(n, fd, local);
	if (unreadable != NULL)
		*unreadable = hidden;
	if (node != NODE_UNKNOWN || !blind)
		return (int)node;
	errno = EMFILE;
	return -1;
}
