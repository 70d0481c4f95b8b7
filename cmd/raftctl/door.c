/*
 * door: the ways into the cluster.
 *
 * Nodes that have a directory here are reached by their sockets.  Those on
 * other machines come after them, at the addresses that they have for other
 * nodes: the cluster file of a node names them all, so a machine can work while
 * its own node is down.  Without any node here, -C names the addresses for
 * clients.
 */

#include <sys/random.h>

#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/fsdur.h"
#include "lib/sock.h"
#include "raftctl.h"

/* --- nodes --------------------------------------------------------------- */

static int
by_number(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return x < y ? -1 : x > y;
}

/* By recover. */
static bool
is_retired(const struct ctl *c, uint64_t id)
{
	struct cluster cl;

	return cluster_read(c->dir, id, &cl) == 0 &&
	    cl.state == CLUSTER_RETIRED;
}

void
ctl_find_directories(struct ctl *c)
{
	struct dirent *e;
	uint64_t id;
	DIR *d;

	c->nodes_cnt = 0;
	if ((d = opendir(c->dir)) == NULL && errno == ENOENT)
		return;
	if (d == NULL)
		err(exit_status(errno), "%s", c->dir);
	while (errno = 0, (e = readdir(d)) != NULL) {
		if (e->d_name[0] != 'n' ||
		    cluster_parse_id(e->d_name, &id) == -1)
			continue;
		if (c->nodes_cnt == CTL_NODES_MAX)
			errx(EX_DATAERR, "%s: more than %d nodes; delete the "
			    "directories of former members", c->dir,
			    CTL_NODES_MAX);
		c->nodes[c->nodes_cnt++] = id;
	}
	if (errno != 0)
		err(exit_status(errno), "%s", c->dir);
	(void)closedir(d);
}

void
ctl_find_nodes(struct ctl *c)
{
	size_t i, kept = 0;

	ctl_find_directories(c);
	for (i = 0; i < c->nodes_cnt; i++)
		if (!is_retired(c, c->nodes[i]))
			c->nodes[kept++] = c->nodes[i];
	c->nodes_cnt = kept;
	if (c->nodes_cnt == 0)
		errx(EX_NOINPUT, "%s: no node has its directory here; see "
		    "raftctl init", c->dir);
	qsort(c->nodes, c->nodes_cnt, sizeof(c->nodes[0]), by_number);
}

bool
ctl_is_here(const struct ctl *c, uint64_t id)
{
	return c->nodes_cnt > 0 && bsearch(&id, c->nodes, c->nodes_cnt,
	    sizeof(c->nodes[0]), by_number) != NULL;
}

void
ctl_check_log(const char *dir, const struct cluster *cl)
{
	char path[PATH_MAX], want[CLUSTER_MARK_LEN], have[sizeof(want)] = "";
	int fd;

	if (snprintf(path, sizeof(path), "%s/n%" PRIu64 "/data/log/owner", dir,
	    cl->id) >= (int)sizeof(path))
		errc(EX_CANTCREAT, ENAMETOOLONG, "%s", dir);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd == -1 && (errno == ENOENT || errno == ENOTDIR)) {
		if (cl->state == CLUSTER_STARTED)
			errx(EX_CANTCREAT, "%s/n%" PRIu64 " has started before, "
			    "and its log is gone; add a node with a new number",
			    dir, cl->id);
		return;
	}
	if (fd == -1 || fsdur_pread_all(fd, have, sizeof(have) - 1, 0) == -1)
		err(exit_status_made(errno), "%s", path);
	(void)close(fd);
	(void)cluster_mark(cl, want);
	if (strcmp(have, want) != 0)
		errx(EX_CANTCREAT, "%s/n%" PRIu64 "/data/log is the log of "
		    "another node or cluster; move it away first", dir, cl->id);
}

/* --- doors --------------------------------------------------------------- */

static void
add_door(struct ctl *c, uint64_t id, const char *address, bool inner)
{
	struct door *d;
	size_t i;

	if (c->id != 0 && id != 0 && id != c->id)
		return;
	for (i = 0; i < c->doors_cnt; i++)
		if (id != 0 && c->doors[i].id == id)
			return;
	d = reallocarray(c->doors, c->doors_cnt + 1, sizeof(*d));
	if (d == NULL)
		err(EX_OSERR, NULL);
	c->doors = d;
	d += c->doors_cnt++;
	*d = (struct door){ .id = id, .inner = inner };
	if (strlcpy(d->address, address, sizeof(d->address)) >=
	    sizeof(d->address))
		errx(EX_USAGE, "%s: too long for an address", address);
}

/* tcp:HOST:PORT,... */
static void
listed_doors(struct ctl *c)
{
	char *list = strdup(c->dir), *rest = list, *one;

	if (list == NULL)
		err(EX_OSERR, NULL);
	while ((one = strsep(&rest, ",")) != NULL) {
		if (!sock_tcp_valid(one))
			errx(EX_USAGE, "-C %s: not tcp:HOST:PORT, where HOST "
			    "is an IP address", one);
		add_door(c, 0, one, false);
	}
	free(list);
}

/*
 * The members that the cluster files here name.  If these are of two clusters, a
 * write would go to one of them, and a read to the other.
 */
static void
distant_doors(struct ctl *c)
{
	struct cluster cl;
	size_t i, j;

	for (i = 0; i < c->nodes_cnt; i++) {
		if (cluster_read(c->dir, c->nodes[i], &cl) == -1)
			continue;
		if (c->home.id != 0 && strcmp(cl.name, c->home.name) != 0)
			errx(EX_DATAERR, "%s: n%" PRIu64 " and n%" PRIu64
			    " belong to different clusters; move one of them to "
			    "another directory", c->dir, c->home.id, cl.id);
		c->home = cl;
		for (j = 0; j < cl.voters_cnt; j++)
			if (cl.addresses[j][0] != '\0' &&
			    !ctl_is_here(c, cl.voters[j]))
				add_door(c, cl.voters[j], cl.addresses[j],
				    true);
	}
}

/*
 * Then its node never ran here, and has an address.  The file of the socket proves
 * nothing: a start that fails, as it does on the wrong machine, leaves it behind.
 */
bool
ctl_is_left(const struct ctl *c, const struct cluster *cl)
{
	char path[PATH_MAX];

	return cl->address[0] != '\0' &&
	    (cl->state == CLUSTER_NEW || cl->state == CLUSTER_JOINING) &&
	    snprintf(path, sizeof(path), "%s/n%" PRIu64 "/client", c->dir,
	    cl->id) < (int)sizeof(path) && sock_probe(path) != 1;
}

static void
forget_left(struct ctl *c)
{
	struct cluster cl;
	size_t i, kept = 0;

	for (i = 0; i < c->nodes_cnt; i++)
		if (cluster_read(c->dir, c->nodes[i], &cl) == -1 ||
		    !ctl_is_left(c, &cl))
			c->nodes[kept++] = c->nodes[i];
	if (kept > 0)			/* or a new cluster, all of it here */
		c->nodes_cnt = kept;
}

void
ctl_find_doors(struct ctl *c)
{
	uint32_t first = 0;
	size_t i, near;

	if (ctl_is_away(c)) {
		listed_doors(c);
		near = c->doors_cnt;
	} else {
		ctl_find_nodes(c);
		forget_left(c);
		for (i = 0; i < c->nodes_cnt; i++)
			add_door(c, c->nodes[i], "", false);
		near = c->doors_cnt;
		distant_doors(c);
	}
	if (c->doors_cnt == 0)
		errx(EX_UNAVAILABLE, "n%" PRIu64 ": no such member, or its "
		    "directory is not in %s", c->id, c->dir);
	if (getrandom(&first, sizeof(first), 0) != sizeof(first))
		err(EX_OSERR, "getrandom");
	c->next_door = near == 0 ? 0 : first % near;
}

bool
ctl_is_away(const struct ctl *c)
{
	return strncmp(c->dir, "tcp:", 4) == 0;
}
