/*
 * node_sockets: a node's directories and the sockets in them.  What a node
 * binds in its directory is noticed, and the others reach it by a socket of the
 * same name.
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

/* Its place in a list of names of sockets, or the length of the list. */
static size_t
name_at(const struct buf *b, const char *name)
{
	size_t at = 0;

	while (at < b->len && strcmp((char *)b->data + at, name) != 0)
		at += SOCKET_NAME_LEN;
	return at;
}

/* The user may have put a socket of the link there. */
static bool
listens_at(const struct link *l, const char *path)
{
	for (const struct listener *p = l->proxy->listeners; p != NULL;
	    p = p->link_next)
		if (owned_file_is_at(&p->file, path))
			return true;
	return false;
}

/* Add the name to such a list, or remove it. */
static void
note_name(struct buf *b, const char *name, bool listed)
{
	char entry[SOCKET_NAME_LEN] = "";
	size_t at = name_at(b, name);
	int saved = errno;

	(void)strlcpy(entry, name, sizeof(entry));
	if (listed && at == b->len) {
		(void)buf_put(b, entry, SOCKET_NAME_LEN);
	} else if (!listed && at < b->len) {
		b->len -= SOCKET_NAME_LEN;
		memmove(b->data + at, b->data + b->len, SOCKET_NAME_LEN);
	}
	errno = saved;
}

/* The socket by which a reaches b's NAME, "" for the default. */
static int
pair_socket(struct net *n, struct node *a, struct node *b,
    const char *name)
{
	struct address at = { 0 }, to = { 0 };
	struct link *l;
	struct listener *p;

	if ((l = link_get(n, a->index, b->index)) == NULL ||
	    link_get(n, b->index, a->index) == NULL)
		return -1;
	if (name_at(&l->proxy->served, name) < l->proxy->served.len)
		return 0;
	at.path = net_build_path(n->ctl->dir, a->name, "to", b->name, name);
	if (at.path != NULL && listens_at(l, at.path)) {
		address_release(&at);
		goto served;
	}
	to.path = net_build_path(n->ctl->dir, b->name, name[0] != '\0' ? name :
	    DEFAULT_SOCKET, NULL, NULL);
	if (at.path == NULL || to.path == NULL ||
	    listener_create(n, l, NULL, &at, &to, name, &p) == -1) {
		address_release(&at);
		address_release(&to);
		note_name(&l->proxy->unmade, name, true);
		return -1;
	}
	p->paired = true;
served:
	note_name(&l->proxy->served, name, true);
	note_name(&l->proxy->unmade, name, false);
	return 0;
}

/*
 * All others reach b's socket name.  What cannot be made now does not keep the
 * rest from being made; asked again, it is tried again.
 */
static int
node_socket(struct net *n, struct node *b, const char *name)
{
	int error = 0;

	for (size_t i = 1; i < n->nodes_cnt; i++)
		if (n->nodes[i] != b &&
		    pair_socket(n, n->nodes[i], b, name) == -1)
			error = errno;
	errno = error;
	return error == 0 ? 0 : -1;
}

/* A name appeared in the directory of b: is it a socket that was bound? */
static void
node_bound(struct net *n, struct node *b, const char *name)
{
	struct stat st;
	char *path;

	if (!netctl_socket_ok(name) || strcmp(name, DEFAULT_SOCKET) == 0)
		return;
	if ((path = net_build_path(n->ctl->dir, b->name, name, NULL,
	    NULL)) == NULL)
		return;
	if (lstat(path, &st) == 0 && S_ISSOCK(st.st_mode) &&
	    node_socket(n, b, name) == -1)
		log_note(n, "socket", "socket %s of %s: %s", name, b->name,
		    strerror(errno));
	free(path);
}

static void
node_scan(struct net *n, struct node *b)
{
	char *path = net_build_path(n->ctl->dir, b->name, NULL, NULL, NULL);
	struct dirent *de;
	DIR *d = path != NULL ? opendir(path) : NULL;

	while (d != NULL && (de = readdir(d)) != NULL)
		node_bound(n, b, de->d_name);
	if (d != NULL)
		closedir(d);
	free(path);
}

/* A user has few instances of inotify: without one, look now and then. */
static void
scan_fire(struct net *n, void *arg)
{
	(void)arg;
	for (size_t i = 1; i < n->nodes_cnt; i++)
		if (n->nodes[i]->proxy->watch == -1)
			node_scan(n, n->nodes[i]);
	timer_arm(&n->loop, &n->proxy->scan, n->loop.now_ns + SCAN_NS);
}

/* One that is there takes no descriptor, of which there may be none left. */
static int
dir_make(const char *path, struct owned_file *m)
{
	struct stat st;
	int fd;

	if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
		return access(path, R_OK);
	return (fd = open_or_make_dir(path, m)) == -1 ? -1 : close(fd);
}

static int
node_dirs(struct net *n, struct node *b)
{
	char *path = net_build_path(n->ctl->dir, b->name, NULL, NULL, NULL);
	char *to = net_build_path(n->ctl->dir, b->name, "to", NULL, NULL);
	bool there = path != NULL && to != NULL &&
	    dir_make(path, &b->proxy->dir) == 0 &&
	    dir_make(to, &b->proxy->to) == 0;

	if (there) {
		b->proxy->watch = inotify_add_watch(n->proxy->inotify, path,
		    IN_CREATE | IN_MOVED_TO | IN_ONLYDIR);
		if (b->proxy->watch == -1 && n->proxy->scan.index == 0)
			timer_arm(&n->loop, &n->proxy->scan,
			    n->loop.now_ns + SCAN_NS);
	}
	free(path);
	free(to);
	return there ? 0 : -1;
}

/* The directories of a new node, and a place among the others. */
static struct node *
node_new(struct net *n, const char *name)
{
	struct node *b;

	if (n->nodes_cnt > NETCTL_NODES_MAX) {
		errno = EMLINK;
		return NULL;
	}
	if ((b = calloc(1, sizeof(*b))) == NULL)
		return NULL;
	b->proxy = calloc(1, sizeof(*b->proxy));
	if (b->proxy == NULL) {
		free(b);
		return NULL;
	}
	(void)strlcpy(b->name, name, sizeof(b->name));
	b->index = (unsigned int)n->nodes_cnt;
	b->proxy->watch = -1;
	if (b->index != NODE_UNKNOWN && node_dirs(n, b) == -1) {
		free(b->proxy);
		free(b);
		return NULL;
	}
	n->nodes[n->nodes_cnt++] = b;
	trace_add_node(n);
	return b;
}

/* To wipe a node, a user may have removed its directory with our sockets. */
static int
node_restore(struct net *n, struct node *b)
{
	const struct link *l;
	int error = 0;

	if (node_dirs(n, b) == -1)
		return -1;
	for (size_t j = 1; j < n->nodes_cnt; j++) {
		if ((l = n->links[b->index][j]) == NULL)
			continue;
		for (struct listener *p = l->proxy->listeners; p != NULL;
		    p = p->link_next)
			if (p->paired && listener_restore(n, p) == -1)
				error = errno;
	}
	errno = error;
	return error == 0 ? 0 : -1;
}

int
net_declare_socket(struct net *n, const char *name)
{
	int error = 0;
	size_t i;

	for (i = 0; i < n->proxy->names_cnt; i++)
		if (strcmp(n->proxy->names[i], name) == 0)
			break;
	if (i == PROXY_NAMES_MAX) {
		errno = EMLINK;
		return -1;
	}
	if (i == n->proxy->names_cnt)
		(void)strlcpy(n->proxy->names[n->proxy->names_cnt++], name,
		    sizeof(n->proxy->names[0]));
	for (i = 1; i < n->nodes_cnt; i++)
		if (node_restore(n, n->nodes[i]) == -1)
			error = errno;
	for (i = 1; i < n->nodes_cnt; i++)
		if (node_socket(n, n->nodes[i], name) == -1)
			error = errno;
	errno = error;
	return error == 0 ? 0 : -1;
}

/* Try again those sockets of a link that could not be made. */
static int
remake_sockets(struct net *n, const struct link *l)
{
	char name[SOCKET_NAME_LEN];
	int error = 0;

	/* From the end, as one that is made leaves the list. */
	for (size_t at = l != NULL ? l->proxy->unmade.len : 0; at > 0;) {
		at -= SOCKET_NAME_LEN;
		memcpy(name, l->proxy->unmade.data + at, SOCKET_NAME_LEN);
		if (pair_socket(n, l->from, l->to, name) == -1)
			error = errno;
	}
	errno = error;
	return error == 0 ? 0 : -1;
}

int
node_make(struct net *n, const char *name, struct node **np)
{
	struct node *b = node_find(n, name);
	int error = 0;

	if (b == NULL && (b = node_new(n, name)) == NULL)
		return -1;
	*np = b;
	if (b->index == NODE_UNKNOWN)
		return 0;
	if (node_restore(n, b) == -1)
		error = errno;
	/* Also for one that is there: something may have been in the way. */
	for (size_t i = 1; i < n->nodes_cnt; i++) {
		if (node_socket(n, n->nodes[i], "") == -1)
			error = errno;
		for (size_t k = 0; k < n->proxy->names_cnt; k++)
			if (node_socket(n, n->nodes[i],
			    n->proxy->names[k]) == -1)
				error = errno;
	}
	for (size_t i = 1; i < n->nodes_cnt; i++)
		node_scan(n, n->nodes[i]);
	errno = error;
	return error == 0 ? 0 : -1;
}

int
node_retry_sockets(struct net *n, const struct node *b)
{
	int error = 0;

	for (size_t i = 1; i < n->nodes_cnt; i++) {
		if (remake_sockets(n, n->links[b->index][i]) == -1)
			error = errno;
		if (remake_sockets(n, n->links[i][b->index]) == -1)
			error = errno;
	}
	errno = error;
	return error == 0 ? 0 : -1;
}

/* Something has appeared in the directory of a node. */
static void
node_noticed(struct net *n, struct watch *w, uint32_t events)
{
	union {
		struct inotify_event ev;
		char bytes[4096];
	} u;
	const struct inotify_event *ev;
	ssize_t len;

	(void)w;
	(void)events;
	if ((len = read(n->proxy->inotify, u.bytes, sizeof(u.bytes))) <= 0)
		return;
	for (char *p = u.bytes; p < u.bytes + len;
	    p += sizeof(*ev) + ev->len) {
		ev = (const void *)p;
		if (ev->mask & IN_Q_OVERFLOW)
			for (size_t i = 1; i < n->nodes_cnt; i++)
				node_scan(n, n->nodes[i]);
		for (size_t i = 1; ev->len > 0 && i < n->nodes_cnt; i++)
			if (n->nodes[i]->proxy->watch == ev->wd)
				node_bound(n, n->nodes[i], ev->name);
	}
}

void
node_remove(struct net *n, struct node *b)
{
	char *path = net_build_path(n->ctl->dir, b->name, NULL, NULL, NULL);
	char *to = net_build_path(n->ctl->dir, b->name, "to", NULL, NULL);

	/* Not empty: somebody else's things are in it, so it stays. */
	if (to != NULL)
		owned_file_remove(&b->proxy->to, to);
	if (path != NULL)
		owned_file_remove(&b->proxy->dir, path);
	free(path);
	free(to);
}

int
nodes_open(struct net *n)
{
	struct node *unknown;

	n->proxy->scan.fire = scan_fire;
	n->proxy->inotify_watch.event = node_noticed;
	n->proxy->inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (n->proxy->inotify != -1 && loop_watch(n->loop.epoll,
	    n->proxy->inotify, &n->proxy->inotify_watch, EPOLLIN) == -1)
		return -1;
	return node_make(n, "?", &unknown);
}
