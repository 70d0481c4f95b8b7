/*
 * node_sockets: create the directories of nodes, and the proxy's sockets in
 * them.
 *
 * When a server binds DIR/B/NAME, the proxy notices it, and gives every other
 * node A the socket DIR/A/to/B.NAME, which leads there.
 */

#include <sys/epoll.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/num.h"

#define DEFAULT_SOCKET	"raft"
#define SCAN_NS		(200 * NUM_NS_PER_MS)

/*
 * Return the offset of a name in a list, or the list's length if it is absent.
 */
static size_t
find_name_offset(const struct buf *list, const char *name)
{
	size_t at = 0;

	while (at < list->len && strcmp((char *)list->data + at, name) != 0)
		at += SOCKET_NAME_LEN;
	return at;
}

/*
 * Does the link listen at this path?  The user may have declared such a socket.
 */
static bool
listens_at(const struct link *link, const char *path)
{
	for (const struct listener *listener = link->proxy->listeners;
	    listener != NULL; listener = listener->link_next)
		if (owned_file_is_at(&listener->file, path))
			return true;
	return false;
}

/* Add a socket's name to a list, or remove it. */
static void
add_or_remove_name(struct buf *list, const char *name, bool listed)
{
	char entry[SOCKET_NAME_LEN] = "";
	size_t at = find_name_offset(list, name);
	int saved = errno;

	(void)strlcpy(entry, name, sizeof(entry));
	if (listed && at == list->len) {
		(void)buf_put(list, entry, SOCKET_NAME_LEN);
	} else if (!listed && at < list->len) {
		list->len -= SOCKET_NAME_LEN;
		memmove(list->data + at, list->data + list->len,
		    SOCKET_NAME_LEN);
	}
	errno = saved;
}

/*
 * Create the socket by which one node reaches a named socket of another.  An
 * empty name means the default socket.
 */
static int
make_link_listener(struct net *net, struct node *client, struct node *server,
    const char *name)
{
	struct address at = { 0 }, to = { 0 };
	struct link *link;
	struct listener *listener;

	if ((link = link_ensure(net, client->index, server->index)) == NULL ||
	    link_ensure(net, server->index, client->index) == NULL)
		return -1;
	if (find_name_offset(&link->proxy->served,
	    name) < link->proxy->served.len)
		return 0;
	at.path = net_build_path(net->ctl->dir, client->name, "to",
	    server->name, name);
	if (at.path != NULL && listens_at(link, at.path)) {
		address_release(&at);
		goto served;
	}
	to.path = net_build_path(net->ctl->dir, server->name, name[0] != '\0' ?
	    name : DEFAULT_SOCKET, NULL, NULL);
	if (at.path == NULL || to.path == NULL ||
	    listener_create(net, link, NULL, &at, &to, name, &listener) == -1) {
		address_release(&at);
		address_release(&to);
		add_or_remove_name(&link->proxy->unmade, name, true);
		return -1;
	}
	listener->paired = true;
served:
	add_or_remove_name(&link->proxy->served, name, true);
	add_or_remove_name(&link->proxy->unmade, name, false);
	return 0;
}

/*
 * Make a node's socket reachable from all other nodes.  One failure does not
 * stop the rest, and the next call tries the failed ones again.
 */
static int
expose_socket(struct net *net, struct node *node, const char *name)
{
	int error = 0;

	for (size_t i = 1; i < net->nodes_cnt; i++)
		if (net->nodes[i] != node &&
		    make_link_listener(net, net->nodes[i], node, name) == -1)
			error = errno;
	errno = error;
	return error == 0 ? 0 : -1;
}

/*
 * If this entry of the node's directory is a socket, let the other nodes reach
 * it.
 */
static void
expose_if_socket(struct net *net, struct node *node, const char *name)
{
	struct stat st;
	char *path;

	if (!netctl_is_socket_name(name) || strcmp(name, DEFAULT_SOCKET) == 0)
		return;
	if ((path = net_build_path(net->ctl->dir, node->name, name, NULL,
	    NULL)) == NULL)
		return;
	if (lstat(path, &st) == 0 && S_ISSOCK(st.st_mode) &&
	    expose_socket(net, node, name) == -1)
		log_note(net, "socket", "socket %s of %s: %s", name, node->name,
		    strerror(errno));
	free(path);
}

static void
scan_node_dir(struct net *net, struct node *node)
{
	char *path = net_build_path(net->ctl->dir, node->name, NULL, NULL,
	    NULL);
	struct dirent *entry;
	DIR *dir = path != NULL ? opendir(path) : NULL;

	while (dir != NULL && (entry = readdir(dir)) != NULL)
		expose_if_socket(net, node, entry->d_name);
	if (dir != NULL)
		closedir(dir);
	free(path);
}

/*
 * Poll the directories that have no inotify watch; a user gets only a few
 * instances of inotify.
 */
static void
on_scan_timer(struct net *net, void *arg)
{
	(void)arg;
	for (size_t i = 1; i < net->nodes_cnt; i++)
		if (net->nodes[i]->proxy->watch == -1)
			scan_node_dir(net, net->nodes[i]);
	timer_arm(&net->loop, &net->proxy->scan, net->loop.now_ns + SCAN_NS);
}

/* An existing directory is not opened, because descriptors may have run out. */
static int
ensure_dir(const char *path, struct owned_file *file)
{
	struct stat st;
	int fd;

	if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
		return access(path, R_OK);
	return (fd = open_or_make_dir(path, file)) == -1 ? -1 : close(fd);
}

static int
make_node_dirs(struct net *net, struct node *node)
{
	char *path = net_build_path(net->ctl->dir, node->name, NULL, NULL,
	    NULL);
	char *to = net_build_path(net->ctl->dir, node->name, "to", NULL, NULL);
	bool exists = path != NULL && to != NULL &&
	    ensure_dir(path, &node->proxy->dir) == 0 &&
	    ensure_dir(to, &node->proxy->to) == 0;

	if (exists) {
		node->proxy->watch = inotify_add_watch(net->proxy->inotify,
		    path, IN_CREATE | IN_MOVED_TO | IN_ONLYDIR);
		if (node->proxy->watch == -1 && net->proxy->scan.index == 0)
			timer_arm(&net->loop, &net->proxy->scan,
			    net->loop.now_ns + SCAN_NS);
	}
	free(path);
	free(to);
	return exists ? 0 : -1;
}

/* Add a node to the net, and create its directories.  Return NULL on error. */
static struct node *
add_node(struct net *net, const char *name)
{
	struct node *node;

	if (net->nodes_cnt > NETCTL_NODES_MAX) {
		errno = EMLINK;
		return NULL;
	}
	if ((node = calloc(1, sizeof(*node))) == NULL)
		return NULL;
	node->proxy = calloc(1, sizeof(*node->proxy));
	if (node->proxy == NULL) {
		free(node);
		return NULL;
	}
	(void)strlcpy(node->name, name, sizeof(node->name));
	node->index = (unsigned int)net->nodes_cnt;
	node->proxy->watch = -1;
	if (node->index != NODE_UNKNOWN && make_node_dirs(net, node) == -1) {
		free(node->proxy);
		free(node);
		return NULL;
	}
	net->nodes[net->nodes_cnt++] = node;
	trace_init_node_clock(net);
	return node;
}

/* To wipe a node, a user may have removed its directory with our sockets. */
static int
restore_node_files(struct net *net, struct node *node)
{
	const struct link *link;
	int error = 0;

	if (make_node_dirs(net, node) == -1)
		return -1;
	for (size_t j = 1; j < net->nodes_cnt; j++) {
		if ((link = net->links[node->index][j]) == NULL)
			continue;
		for (struct listener *listener = link->proxy->listeners;
		    listener != NULL; listener = listener->link_next)
			if (listener->paired &&
			    listener_recreate_file(net, listener) == -1)
				error = errno;
	}
	errno = error;
	return error == 0 ? 0 : -1;
}

int
net_declare_socket(struct net *net, const char *name)
{
	int error = 0;
	size_t i;

	for (i = 0; i < net->proxy->names_cnt; i++)
		if (strcmp(net->proxy->names[i], name) == 0)
			break;
	if (i == PROXY_NAMES_MAX) {
		errno = EMLINK;
		return -1;
	}
	if (i == net->proxy->names_cnt)
		(void)strlcpy(net->proxy->names[net->proxy->names_cnt++], name,
		    sizeof(net->proxy->names[0]));
	for (i = 1; i < net->nodes_cnt; i++)
		if (restore_node_files(net, net->nodes[i]) == -1)
			error = errno;
	for (i = 1; i < net->nodes_cnt; i++)
		if (expose_socket(net, net->nodes[i], name) == -1)
			error = errno;
	errno = error;
	return error == 0 ? 0 : -1;
}

/* Try again those sockets of a link that could not be made. */
static int
retry_link_sockets(struct net *net, const struct link *link)
{
	char name[SOCKET_NAME_LEN];
	int error = 0;

	/* Go backwards, because each socket that is created leaves the list. */
	for (size_t at = link != NULL ? link->proxy->unmade.len : 0; at > 0;) {
		at -= SOCKET_NAME_LEN;
		memcpy(name, link->proxy->unmade.data + at, SOCKET_NAME_LEN);
		if (make_link_listener(net, link->from, link->to, name) == -1)
			error = errno;
	}
	errno = error;
	return error == 0 ? 0 : -1;
}

int
node_make(struct net *net, const char *name, struct node **np)
{
	struct node *node = node_find(net, name);
	int error = 0;

	if (node == NULL && (node = add_node(net, name)) == NULL)
		return -1;
	*np = node;
	if (node->index == NODE_UNKNOWN)
		return 0;
	if (restore_node_files(net, node) == -1)
		error = errno;
	/*
	 * Do this for an existing node too: an earlier attempt may have failed.
	 */
	for (size_t i = 1; i < net->nodes_cnt; i++) {
		if (expose_socket(net, net->nodes[i], "") == -1)
			error = errno;
		for (size_t k = 0; k < net->proxy->names_cnt; k++)
			if (expose_socket(net, net->nodes[i],
			    net->proxy->names[k]) == -1)
				error = errno;
	}
	for (size_t i = 1; i < net->nodes_cnt; i++)
		scan_node_dir(net, net->nodes[i]);
	errno = error;
	return error == 0 ? 0 : -1;
}

int
node_retry_sockets(struct net *net, const struct node *node)
{
	int error = 0;

	for (size_t i = 1; i < net->nodes_cnt; i++) {
		if (retry_link_sockets(net, net->links[node->index][i]) == -1)
			error = errno;
		if (retry_link_sockets(net, net->links[i][node->index]) == -1)
			error = errno;
	}
	errno = error;
	return error == 0 ? 0 : -1;
}

/* Something has appeared in the directory of a node. */
static void
on_inotify_event(struct net *net, struct watch *watch, uint32_t events)
{
	union {
		struct inotify_event ev;
		char bytes[4096];
	} buffer;
	const struct inotify_event *ev;
	ssize_t len;

	(void)watch;
	(void)events;
	if ((len = read(net->proxy->inotify, buffer.bytes,
	    sizeof(buffer.bytes))) <= 0)
		return;
	for (char *p = buffer.bytes; p < buffer.bytes + len;
	    p += sizeof(*ev) + ev->len) {
		ev = (const void *)p;
		if (ev->mask & IN_Q_OVERFLOW)
			for (size_t i = 1; i < net->nodes_cnt; i++)
				scan_node_dir(net, net->nodes[i]);
		for (size_t i = 1; ev->len > 0 && i < net->nodes_cnt; i++)
			if (net->nodes[i]->proxy->watch == ev->wd)
				expose_if_socket(net, net->nodes[i], ev->name);
	}
}

void
node_remove_dirs(struct net *net, struct node *node)
{
	char *path = net_build_path(net->ctl->dir, node->name, NULL, NULL,
	    NULL);
	char *to = net_build_path(net->ctl->dir, node->name, "to", NULL, NULL);

	/* A directory that still holds other programs' files stays. */
	if (to != NULL)
		owned_file_remove(&node->proxy->to, to);
	if (path != NULL)
		owned_file_remove(&node->proxy->dir, path);
	free(path);
	free(to);
}

int
nodes_start_watching_dirs(struct net *net)
{
	struct node *unknown;

	net->proxy->scan.fire = on_scan_timer;
	net->proxy->inotify_watch.event = on_inotify_event;
	net->proxy->inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (net->proxy->inotify != -1 && loop_watch(net->loop.epoll,
	    net->proxy->inotify, &net->proxy->inotify_watch, EPOLLIN) == -1)
		return -1;
	return node_make(net, "?", &unknown);
}
