/* init: the verb that writes the node directories of a new cluster. */

#include <sys/file.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "verbs.h"
#include "cmd/raftctl/base/signals.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/local_nodes.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/sock.h"

/* Add the voter that an operand such as n1=tcp:HOST:PORT describes. */
static void
add_voter(struct cluster *cluster, const char *text)
{
	char *address = cluster->addresses[cluster->voters_cnt];
	uint64_t id;
	size_t i;

	if (cluster_parse_member(text, &id, address) == -1 ||
	    address[0] == '\0')
		errx(EX_USAGE, "%s: expected nK=" SOCK_TCP_FORM, text);
	for (i = 0; i < cluster->voters_cnt; i++) {
		if (cluster->voters[i] == id)
			errx(EX_USAGE, "%s: n%" PRIu64 " is listed twice", text,
			    id);
		if (strcmp(address, cluster->addresses[i]) == 0)
			errx(EX_USAGE, "%s: n%" PRIu64 " has this address too",
			    text, cluster->voters[i]);
	}
	cluster->voters[cluster->voters_cnt++] = id;
}

/*
 * Exit if the directory already has a node.  With two clusters in one
 * directory, each would get some of the requests that are meant for the other.
 */
static void
refuse_existing_cluster(const struct options *opt)
{
	struct local_nodes nodes;
	struct cluster cluster;
	size_t i;

	local_scan_or_exit(&nodes, opt->dir);
	for (i = 0; i < nodes.cnt; i++) {
		if (cluster_read(opt->dir, nodes.ids[i], &cluster) == 0 ||
		    errno == EBADMSG)
			errx(EX_CANTCREAT,
			    "%s/n%" PRIu64 " belongs to a cluster already; "
			    "to add or replace one of its nodes, "
			    "use raftctl member", opt->dir, nodes.ids[i]);
		if (errno != ENOENT && errno != ENOTDIR)
			err(exit_status_for_create(errno),
			    "cannot use %s/n%" PRIu64, opt->dir, nodes.ids[i]);
	}
}

/*
 * Two concurrent runs of init would each create half of the nodes.  The
 * cluster's directory may not exist yet, so lock its parent until we exit.  Go
 * on without the lock after a second: its holder is then not another init, but
 * probably a flock(1) that runs us.
 */
static void
lock_parent_directory(const struct options *opt)
{
	struct mono deadline = mono_after(NUM_NS_PER_S);
	char *dir = strdup(opt->dir);
	int fd;

	if (dir == NULL)
		err(EX_OSERR, NULL);
	fd = open(dirname(dir), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	free(dir);
	while (fd != -1 && flock(fd, LOCK_EX | LOCK_NB) == -1 &&
	    errno == EWOULDBLOCK && !mono_passed(deadline))
		ctl_sleep_briefly();
}

/* Create all nodes or none, since half a cluster would block the next init. */
static void
create_node_directories(const struct options *opt, struct cluster *cluster)
{
	struct keys keys;
	size_t i;
	int errnum;

	if (keys_generate(&keys) == -1)
		err(EX_OSERR, "cannot get random bytes");
	for (i = 0; i < cluster->voters_cnt; i++) {
		cluster->id = cluster->voters[i];
		(void)strlcpy(cluster->address, cluster->addresses[i],
		    sizeof(cluster->address));
		if (cluster_create_node_dir(opt->dir, cluster,
		    opt->plain ? NULL : keys_format_file(&keys)) == -1)
			break;
	}
	if (i == cluster->voters_cnt)
		return;
	errnum = errno;
	while (i-- > 0)
		cluster_delete_node_dir(opt->dir, cluster->voters[i]);
	errc(exit_status_for_create(errnum), errnum, "%s/n%" PRIu64, opt->dir,
	    cluster->id);
}

int
ctl_init(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	struct cluster cluster = { .state = CLUSTER_NEW };
	size_t cnt = argc > 0 ? (size_t)argc : opt->count, i;

	(void)client;
	if ((argc == 0) == (opt->count == 0))
		ctl_usage_error("give either the number of nodes, as in -n 3, "
		    "or their addresses");
	if (cnt > CLUSTER_NODES_MAX)
		errx(EX_USAGE,
		    "a cluster can have at most %d nodes", CLUSTER_NODES_MAX);
	if (cluster_generate_name(cluster.name) == -1)
		err(EX_OSERR, "cannot get random bytes");
	for (i = 0; i < cnt; i++) {
		if (argc > 0)
			add_voter(&cluster, argv[i]);
		else
			cluster.voters[cluster.voters_cnt++] = i + 1;
	}
	lock_parent_directory(opt);
	refuse_existing_cluster(opt);
	for (i = 0; i < cnt; i++) {
		cluster.id = cluster.voters[i];
		local_verify_log_owner(opt->dir, &cluster);
	}
	create_node_directories(opt, &cluster);
	if (cnt % 2 == 0 && !opt->quiet)
		warnx("%zu voters tolerate no more failures than %zu", cnt,
		    cnt - 1);
	return EX_OK;
}
