/*
 * endpoint: the ways into the cluster.
 *
 * Nodes that have a directory here are reached by their sockets.  Those on
 * other machines come after them, at the addresses that they have for other
 * nodes: the cluster file of a node names them all, so a machine can work while
 * its own node is down.  Without any node here, -C names the addresses for
 * clients.
 *
 * A lock or a watch may outlive every node that it started with, so the doors
 * follow the directory and the list of members.
 */

#include <sys/mman.h>
#include <sys/random.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dial.h"
#include "inside.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/sock.h"

#define RESCAN_NS	(NUM_NS_PER_S / 10)

static void
add_door(struct client *c, uint64_t id, const char *address, bool inner)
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

bool
door_tcp(const char *address, char tcp[CLUSTER_ADDRESS_MAX])
{
	bool tls = strncmp(address, "tls:", 4) == 0;

	(void)strlcpy(tcp, address, CLUSTER_ADDRESS_MAX);
	if (tls)
		memcpy(tcp, "tcp", sizeof("tcp") - 1);
	return tls;
}

/* The first node here may have been replaced and deleted by now. */
bool
door_read_keys(struct client *c)
{
	int rc = keys_read(c->dir, c->home.id, &c->keys);

	for (size_t i = 0; rc == -1 && c->keys.has_file && i < c->doors_cnt;
	    i++)
		if (!c->doors[i].inner)
			rc = keys_read(c->dir, c->doors[i].id, &c->keys);
	return c->keys.cnt > 0;
}

/* tcp:HOST:PORT,... */
static void
listed_doors(struct client *c)
{
	char *list = strdup(c->dir), *rest = list, *one, tcp[CLUSTER_ADDRESS_MAX];

	if (list == NULL)
		err(EX_OSERR, NULL);
	while ((one = strsep(&rest, ",")) != NULL) {
		bool tls = door_tcp(one, tcp);

		if (!sock_tcp_valid(tcp))
			errx(EX_USAGE, "-C %s: not tls:HOST:PORT or " SOCK_TCP_FORM, one);
		if (!tls && (c->tls.ca != NULL || c->tls.cert != NULL))
			errx(EX_USAGE, "-C %s: not encrypted, but a "
			    "certificate is given by --tls-* or RAFT_TLS_*; "
			    "write tls: instead of tcp:", one);
		add_door(c, 0, one, false);
	}
	free(list);
}

/*
 * The members that the cluster files here name.  If these are of two clusters, a
 * write would go to one of them, and a read to the other.
 */
static void
distant_doors(struct client *c)
{
	struct cluster cl;
	size_t i, j;

	for (i = 0; i < c->here.cnt; i++) {
		if (cluster_read(c->dir, c->here.ids[i], &cl) == -1)
			continue;
		if (c->home.id != 0 && strcmp(cl.name, c->home.name) != 0)
			errx(EX_DATAERR, "%s: n%" PRIu64 " and n%" PRIu64
			    " belong to different clusters; move one of them to "
			    "another directory", c->dir, c->home.id, cl.id);
		c->home = cl;
		c->spread |= cl.address[0] != '\0';
		for (j = 0; j < cl.voters_cnt; j++)
			if (cl.addresses[j][0] != '\0' &&
			    !local_has(&c->here, cl.voters[j]))
				add_door(c, cl.voters[j], cl.addresses[j],
				    true);
	}
}

static void
forget_left(struct client *c)
{
	struct cluster cl;
	size_t i, kept = 0;

	for (i = 0; i < c->here.cnt; i++)
		if (cluster_read(c->dir, c->here.ids[i], &cl) == -1 ||
		    !local_is_left(c->dir, &cl))
			c->here.ids[kept++] = c->here.ids[i];
	if (kept > 0)			/* or a new cluster, all of it here */
		c->here.cnt = kept;
}

void
door_find_all(struct client *c)
{
	uint32_t first = 0;
	size_t i, near;

	if (c->away) {
		listed_doors(c);
		near = c->doors_cnt;
	} else {
		local_find(&c->here, c->dir);
		forget_left(c);
		for (i = 0; i < c->here.cnt; i++)
			add_door(c, c->here.ids[i], "", false);
		near = c->doors_cnt;
		distant_doors(c);
		(void)door_read_keys(c);
	}
	if (c->doors_cnt == 0)
		errx(EX_UNAVAILABLE, "n%" PRIu64 ": no such member, or its "
		    "directory is not in %s", c->id, c->dir);
	if (getrandom(&first, sizeof(first), 0) != sizeof(first))
		err(EX_OSERR, "cannot get random bytes");
	c->next_door = near == 0 ? 0 : first % near;
	c->learnt = mmap(NULL, sizeof(*c->learnt), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (c->learnt == MAP_FAILED)
		err(EX_OSERR, "cannot map memory");
	c->rescan = mono_after(RESCAN_NS);
}

/* Does a node of our cluster run from this directory? */
static bool
is_ours(const struct client *c, uint64_t id, struct cluster *cl)
{
	return cluster_read(c->dir, id, cl) == 0 &&
	    cl->state == CLUSTER_STARTED && strcmp(cl->name, c->home.name) == 0;
}

/* One name may stand for several nodes, so each IP address becomes a door. */
static void
add_next_place(struct client *c)
{
	struct door next = c->doors[c->next_door];
	char address[CLUSTER_ADDRESS_MAX];
	struct dns_answer name;

	next.place = 0;
	for (size_t i = 0; i < c->doors_cnt; i++)
		next.place += strcmp(c->doors[i].address, next.address) == 0;
	(void)door_tcp(next.address, address);
	dns_cache_find(address, &name);
	if (next.place >= name.places.cnt)
		return;
	add_door(c, 0, next.address, false);
	c->doors[c->doors_cnt - 1].place = next.place;
}

void
client_keep_names(const struct client *c)
{
	char address[CLUSTER_ADDRESS_MAX];

	for (size_t i = 0; i < c->doors_cnt; i++) {
		(void)door_tcp(c->doors[i].address, address);
		if (address[0] != '\0')
			dns_cache_keep_fresh(address);
	}
}

bool
client_lacks_names(const struct client *c)
{
	return c->unresolved;
}

void
client_await_names(struct client *c)
{
	struct mono deadline = mono_after(c->wait_ns);
	char address[CLUSTER_ADDRESS_MAX];

	for (size_t i = 0; i < c->doors_cnt; i++) {
		(void)door_tcp(c->doors[i].address, address);
		if (address[0] != '\0')
			dial_await_name(address, mono_left_ns(deadline));
	}
	c->unresolved = false;
}

/*
 * A recovery renames the cluster, and nodes refuse a call with the former name.
 * Once no node here has that name, take the one that a new raftctl would find.
 */
static void
follow_renaming(struct client *c, const struct local *found)
{
	struct cluster cl, renamed = { 0 };

	for (size_t i = 0; i < found->cnt; i++) {
		if (cluster_read(c->dir, found->ids[i], &cl) == -1) {
			if (errno != ENOENT)
				return;
		} else if (cl.state == CLUSTER_STARTED) {
			if (strcmp(cl.name, c->home.name) == 0)
				return;
			renamed = cl;
		}
	}
	if (renamed.id != 0)
		c->home = renamed;
}

void
door_rescan(struct client *c)
{
	struct local found;
	struct cluster cl;

	if (c->away)
		add_next_place(c);
	if (c->away || !mono_passed(c->rescan))
		return;
	c->rescan = mono_after(RESCAN_NS);
	/* After an error, the known doors may still do. */
	if (local_scan(&found, c->dir) == 0)
		follow_renaming(c, &found);
	for (size_t i = 0; i < found.cnt; i++) {
		if (!is_ours(c, found.ids[i], &cl))
			continue;
		add_door(c, cl.id, "", false);
		c->spread |= cl.address[0] != '\0';
	}
}

void
client_use_learnt(struct client *c)
{
	size_t i, kept = 0, in_use = c->next_door;
	struct cluster cl;

	if (c->learnt->voters_cnt == 0)
		return;
	/* The address of a machine that is gone costs a timeout in each round. */
	for (i = 0; i < c->doors_cnt; i++) {
		if (i == in_use)
			c->next_door = kept;
		else if (c->doors[i].inner || !is_ours(c, c->doors[i].id, &cl))
			continue;
		c->doors[kept++] = c->doors[i];
	}
	c->doors_cnt = kept;
	door_rescan(c);
	for (i = 0; i < c->learnt->voters_cnt; i++)
		add_door(c, c->learnt->voters[i], c->learnt->addresses[i], true);
}

void
door_set_members(struct client *c, const redisReply *members)
{
	struct cluster *cl = c->learnt;
	size_t cnt = 0;

	for (size_t i = 0; i < members->elements && i < CLUSTER_NODES_MAX; i++) {
		redisReply *const *m = members->element[i]->element;

		if (members->element[i]->elements >= 3 && m[0]->len > 0 &&
		    cluster_parse_id(m[0]->str, &cl->voters[cnt]) == 0 &&
		    m[2]->len > 0 && strncmp(m[2]->str, "tcp:", 4) == 0)
			(void)strlcpy(cl->addresses[cnt++], m[2]->str,
			    CLUSTER_ADDRESS_MAX);
	}
	cl->voters_cnt = cnt;
	client_use_learnt(c);
}
