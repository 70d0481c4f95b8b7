/* local_nodes: find and check the node directories on this machine. */

#include "local_nodes.h"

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

#include "cmd/raftctl/base/options.h"
#include "cmd/raftctl/base/signals.h"
#include "lib/base/exits.h"
#include "lib/os/durable_file.h"
#include "lib/os/sock.h"

static int
compare_ids(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return x < y ? -1 : x > y;
}

/* Has raftctl recover excluded this node from the cluster? */
static bool
is_retired(const char *dir, uint64_t id)
{
	struct cluster cluster;

	return cluster_read(dir, id, &cluster) == 0 &&
	    cluster.state == CLUSTER_RETIRED;
}

int
local_scan(struct local_nodes *nodes, const char *dir)
{
	struct dirent *entry;
	uint64_t id;
	int saved_errno;
	DIR *directory;

	nodes->cnt = 0;
	if ((directory = opendir(dir)) == NULL)
		return errno == ENOENT ? 0 : -1;
	while (errno = 0, (entry = readdir(directory)) != NULL) {
		if (entry->d_name[0] != 'n' ||
		    cluster_parse_id(entry->d_name, &id) == -1)
			continue;
		if (nodes->cnt == CTL_NODES_MAX) {
			errno = E2BIG;
			break;
		}
		nodes->ids[nodes->cnt++] = id;
	}
	saved_errno = errno;
	(void)closedir(directory);
	errno = saved_errno;
	return saved_errno == 0 ? 0 : -1;
}

void
local_scan_or_exit(struct local_nodes *nodes, const char *dir)
{
	if (local_scan(nodes, dir) == 0)
		return;
	if (errno == E2BIG)
		errx(EX_DATAERR, "%s: more than %d nodes; delete the "
		    "directories of former members", dir, CTL_NODES_MAX);
	err(exit_status(errno), "%s", dir);
}

/* List the nodes that are not retired, in the order of their ids. */
static void
list_unretired_nodes(struct local_nodes *nodes, const char *dir)
{
	size_t i, kept = 0;

	local_scan_or_exit(nodes, dir);
	for (i = 0; i < nodes->cnt; i++)
		if (!is_retired(dir, nodes->ids[i]))
			nodes->ids[kept++] = nodes->ids[i];
	nodes->cnt = kept;
	qsort(nodes->ids, nodes->cnt, sizeof(nodes->ids[0]), compare_ids);
}

static void
warn_if_dir_looks_like_address(const char *dir)
{
	if (strchr(dir, ':') != NULL)
		warnx("if %s is an address, write -C tcp:%s", dir, dir);
}

static _Noreturn void
exit_without_nodes(const char *dir)
{
	errx(EX_NOINPUT, "%s: no node has its directory here; see "
	    "raftctl init; " CTL_TRY_RUN, dir);
}

void
local_find_unretired(struct local_nodes *nodes, const char *dir)
{
	list_unretired_nodes(nodes, dir);
	if (nodes->cnt > 0)
		return;
	warn_if_dir_looks_like_address(dir);
	exit_without_nodes(dir);
}

void
local_await_node_dir(const char *dir, uint64_t id, struct mono deadline)
{
	struct local_nodes nodes;

	list_unretired_nodes(&nodes, dir);
	if (nodes.cnt > 0)
		return;
	warn_if_dir_looks_like_address(dir);
	while (!mono_passed(deadline)) {
		ctl_sleep_briefly();
		list_unretired_nodes(&nodes, dir);
		if (id == 0 ? nodes.cnt > 0 : local_has_node(&nodes, id))
			return;
	}
	if (nodes.cnt == 0)
		exit_without_nodes(dir);
}

bool
local_has_node(const struct local_nodes *nodes, uint64_t id)
{
	return nodes->cnt > 0 && bsearch(&id, nodes->ids, nodes->cnt,
	    sizeof(nodes->ids[0]), compare_ids) != NULL;
}

void
local_verify_log_owner(const char *dir, const struct cluster *cluster)
{
	char path[PATH_MAX], expected[CLUSTER_OWNER_LEN],
	    found[sizeof(expected)] = "";
	int fd;

	if (snprintf(path, sizeof(path), "%s/n%" PRIu64 "/data/log/owner", dir,
	    cluster->id) >= (int)sizeof(path))
		errc(EX_CANTCREAT, ENAMETOOLONG, "%s", dir);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd == -1 && (errno == ENOENT || errno == ENOTDIR)) {
		if (cluster->state == CLUSTER_STARTED)
			errx(EX_CANTCREAT, "%s/n%" PRIu64
			    " has started before, and its log is gone; "
			    "add a node with a new number", dir, cluster->id);
		return;
	}
	if (fd == -1 || fsdur_pread_all(fd, found, sizeof(found) - 1, 0) == -1)
		err(exit_status_for_create(errno), "%s", path);
	(void)close(fd);
	(void)cluster_format_log_owner(cluster, expected);
	if (strcmp(found, expected) != 0)
		errx(EX_CANTCREAT, "%s/n%" PRIu64 "/data/log is the log of "
		    "another node or cluster; move it away first", dir,
		    cluster->id);
}

/*
 * A leftover copy has a TCP address, and has never run here.  The existence of
 * the socket proves nothing, because a start on the wrong machine fails and
 * leaves the socket behind.
 */
bool
local_has_node_moved_away(const char *dir, const struct cluster *cluster)
{
	char path[PATH_MAX];

	return cluster->address[0] != '\0' &&
	    (cluster->state == CLUSTER_NEW ||
	    cluster->state == CLUSTER_JOINING) &&
	    snprintf(path, sizeof(path), "%s/n%" PRIu64 "/client", dir,
	    cluster->id) < (int)sizeof(path) &&
	    sock_probe(path) != 1;
}
