/*
 * recover_lost_quorum: build a new cluster from one node's log, after a
 * majority has been lost for ever.
 *
 * This verb chooses the node with the newest log, marks all others as retired,
 * and gives the cluster a new name, so that it rejects nodes of the old one.
 * raftnode reads the logs, and does the rest at its next start.  The other
 * nodes are retired first, so recover can be run again after a crash at any
 * point.
 *
 * Voters without a local directory, or with only a leftover copy, may be alive
 * on other machines.  We cannot retire them, and they could continue as the old
 * cluster.  So the user must declare them lost.
 */

#include <sys/file.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "verbs.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/local_nodes.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/proc/child.h"

#define VOTERS_LEN	(CLUSTER_NODES_MAX * (CLUSTER_ADDRESS_MAX + 16))

/*
 * A node is UNKNOWN if inspecting it has failed.  It may still have the newest
 * log, or run again one day.
 */
enum condition { USABLE, RUNNING, UNREADABLE, RETIRED, UNKNOWN };

struct survivor {
	struct cluster cluster;
	enum condition condition;
	uint64_t term, index;
	/*
	 * The voters according to the node's log, as in "n1,n2=tcp:HOST:PORT".
	 */
	char voters[VOTERS_LEN];
};

/* The array of survivors has the same order as this list. */
static struct local_nodes local_nodes;

/* Run raftnode --last, store its output in out, and return its exit status. */
static int
query_raftnode_log_end(const struct options *opt, uint64_t id, char *out,
    size_t out_len)
{
	char name[24], dir_opt[] = "-C", id_opt[] = "-i", last[] = "--last";
	char prog[] = "raftnode", *dir = strdup(opt->dir), verbose[] = "-v";
	char *argv[] =
	    { prog, dir_opt, dir, id_opt, name, last, verbose, NULL };
	struct child_fd fd = { .its = STDOUT_FILENO };
	struct child_plan plan = { .argv = argv, .fds = &fd, .fds_cnt = 1,
	    .foreground = child_we_own_terminal() };
	int fds[2], status;
	ssize_t len;
	pid_t pid;

	(void)snprintf(name, sizeof(name), "n%" PRIu64, id);
	if (dir == NULL || pipe2(fds, O_CLOEXEC) == -1)
		err(EX_OSERR, NULL);
	fd.ours = fds[1];
	if ((pid = child_start(&plan)) <= 0)
		err(EX_OSERR, "cannot run raftnode");
	(void)close(fds[1]);
	while ((len = read(fds[0], out, out_len - 1)) > 0) {
		out += len;
		out_len -= (size_t)len;
	}
	*out = '\0';
	(void)close(fds[0]);
	free(dir);
	while (waitpid(pid, &status, 0) == -1)
		if (errno != EINTR)
			err(EX_OSERR, "cannot wait for a child process");
	return WIFEXITED(status) ? WEXITSTATUS(status) : EX_OSERR;
}

/*
 * A running raftnode keeps its log locked.  Status 75 of raftnode --last does
 * not prove that, because a full disk gives the same status.
 */
static bool
is_node_running(const struct options *opt, uint64_t id)
{
	char path[PATH_MAX];
	bool locked;
	int fd;

	(void)snprintf(path, sizeof(path), "%s/n%" PRIu64 "/data/log", opt->dir,
	    id);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd == -1)
		return false;
	locked = flock(fd, LOCK_EX | LOCK_NB) == -1;
	(void)close(fd);
	return locked;
}

/* Find a node's condition, the end of its log, and the voters in that log. */
static void
inspect_node_log(const struct options *opt, uint64_t id,
    struct survivor *survivor)
{
	char text[VOTERS_LEN + 64], *index, *voters;
	int status;

	survivor->condition = UNREADABLE;
	if (cluster_read(opt->dir, id, &survivor->cluster) == -1) {
		if (errno != ENOENT)
			survivor->condition = UNKNOWN;
		warn("n%" PRIu64 ": cannot read data/cluster", id);
		/* The damaged file may have named another node. */
		survivor->cluster.id = 0;
		return;
	}
	if (survivor->cluster.state == CLUSTER_RETIRED) {
		survivor->condition = RETIRED;
		return;
	}
	switch (status = query_raftnode_log_end(opt, id, text, sizeof(text))) {
	case EX_TEMPFAIL:
		survivor->condition = is_node_running(opt, id) ? RUNNING :
		    UNKNOWN;
		return;
	case EX_DATAERR:
	case EX_CONFIG:
		return;
	default:
		/* The log may be readable even if the snapshot is not. */
		break;
	}
	voters = text;
	index = strsep(&voters, "\n");
	if (voters != NULL && strncmp(voters, "voters ", 7) == 0)
		(void)strlcpy(survivor->voters, voters + 7,
		    sizeof(survivor->voters));
	survivor->voters[strcspn(survivor->voters, "\n")] = '\0';
	/* If the output cannot be parsed, this log may still be the newest. */
	survivor->condition = UNKNOWN;
	if ((index = strchr(index, ' ')) == NULL)
		return;
	*index++ = '\0';
	if (num_u64(text, 0, UINT64_MAX, &survivor->term) == 0 &&
	    num_u64(index, 0, UINT64_MAX, &survivor->index) == 0 &&
	    status == EX_OK)
		survivor->condition = survivor->index > 0 ? USABLE : UNREADABLE;
}

static void
print_survivors(const struct survivor *survivors)
{
	static const char *const names[] = {
		[RUNNING] = "running",
		[UNREADABLE] = "not readable",
		[RETIRED] = "retired",
		[UNKNOWN] = "unknown",
	};
	size_t i;

	for (i = 0; i < local_nodes.cnt; i++) {
		printf("n%" PRIu64 "\t", local_nodes.ids[i]);
		if (survivors[i].condition == USABLE)
			printf("term %" PRIu64 "\tindex %" PRIu64 "\n",
			    survivors[i].term, survivors[i].index);
		else
			printf("%s\n", names[survivors[i].condition]);
	}
}

static bool
has_newer_log(const struct survivor *a, const struct survivor *b)
{
	return a->term != b->term ? a->term > b->term : a->index > b->index;
}

/*
 * Return the index of the usable node with the newest log.  In a tie, prefer
 * the node that the user has named, and otherwise the first.
 */
static size_t
choose_newest_survivor(const struct options *opt,
    const struct survivor *survivors, uint64_t wanted_id)
{
	size_t i, best = SIZE_MAX;

	for (i = 0; i < local_nodes.cnt; i++) {
		if (survivors[i].condition != USABLE)
			continue;
		if (best != SIZE_MAX && strcmp(survivors[i].cluster.name,
		    survivors[best].cluster.name) != 0)
			errx(EX_DATAERR, "n%" PRIu64 " and n%" PRIu64
			    " are of different clusters", local_nodes.ids[best],
			    local_nodes.ids[i]);
		if (best == SIZE_MAX ||
		    has_newer_log(&survivors[i], &survivors[best]) ||
		    (local_nodes.ids[i] == wanted_id &&
		    !has_newer_log(&survivors[best], &survivors[i])))
			best = i;
	}
	if (best == SIZE_MAX)
		errx(EX_NOINPUT,
		    "%s: found no node whose log can be read", opt->dir);
	return best;
}

/* Is the node in this comma-separated list, which may be NULL? */
static bool
is_node_in_list(const char *list, uint64_t id)
{
	char copy[512], *rest = copy, *name;
	uint64_t listed_id;

	if (list == NULL)
		return false;
	(void)strlcpy(copy, list, sizeof(copy));
	while ((name = strsep(&rest, ",")) != NULL) {
		if (cluster_parse_id(name, &listed_id) == -1)
			errx(EX_USAGE, "--lost %s: not a list of nodes", list);
		if (listed_id == id)
			return true;
	}
	return false;
}

/* Is the end of this node's log known, and is a usable log at least as new? */
static bool
is_any_usable_log_as_new(const struct survivor *survivors,
    const struct survivor *survivor)
{
	for (size_t i = 0; survivor->index > 0 && i < local_nodes.cnt; i++)
		if (survivors[i].condition == USABLE &&
		    !has_newer_log(survivor, &survivors[i]) &&
		    strcmp(survivor->cluster.name,
		    survivors[i].cluster.name) == 0)
			return true;
	return false;
}

/*
 * Exit if a node may have a newer log that we cannot read, unless it is --lost.
 */
static void
exit_if_unread_log_may_be_newer(const struct options *opt,
    const struct survivor *survivors)
{
	size_t i;

	for (i = 0; i < local_nodes.cnt; i++)
		if (survivors[i].condition == UNKNOWN &&
		    !is_any_usable_log_as_new(survivors, &survivors[i]) &&
		    !is_node_in_list(opt->lost, local_nodes.ids[i]))
			errx(EX_NO, "nothing done: n%" PRIu64
			    " cannot be read, and it may have a newer log than "
			    "the others.  Repair that; or, if the node is lost "
			    "for ever, add it to --lost", local_nodes.ids[i]);
}

static bool
has_inspection_failed(const struct survivor *survivors, uint64_t id)
{
	size_t i;

	for (i = 0; i < local_nodes.cnt; i++)
		if (local_nodes.ids[i] == id)
			return survivors[i].condition == UNKNOWN;
	return false;
}

/*
 * Does this cluster file belong to the voter that the survivor's log lists with
 * this address?  A removed member, or a node of an earlier cluster, may have
 * had the same id.  If address is NULL, the voter cannot be on another machine.
 * The survivor's own address is not compared, since the user may have changed
 * it.
 */
static bool
cluster_file_matches_voter(const struct survivor *survivor,
    const struct cluster *cluster, const char *address)
{
	if (cluster->id != survivor->cluster.id && address != NULL &&
	    strcmp(cluster->address, address) != 0)
		return false;
	/*
	 * An earlier recover has changed the name, after checking all voters.
	 */
	return survivor->cluster.state == CLUSTER_RECOVERING ||
	    strcmp(cluster->name, survivor->cluster.name) == 0;
}

/*
 * Return true if each voter is local, or declared lost.  Otherwise warn of the
 * voters that may still run elsewhere.
 */
static bool
are_all_voters_local_or_lost(const struct options *opt,
    const struct survivor *survivors, const struct survivor *survivor)
{
	char copy[sizeof(survivor->voters)], *rest = copy, *address;
	struct buf missing = { 0 };
	struct cluster cluster;
	uint64_t id;
	bool has_local_file;

	if (survivor->voters[0] == '\0')
		errx(EX_CONFIG,
		    "raftnode did not report the voters in the log of n%" PRIu64
		    "; it may be from an older release", survivor->cluster.id);
	(void)strlcpy(copy, survivor->voters, sizeof(copy));
	while ((address = strsep(&rest, ",")) != NULL) {
		if (cluster_parse_id(strsep(&address, "="), &id) == -1)
			continue;
		has_local_file = cluster_read(opt->dir, id, &cluster) == 0 &&
		    cluster_file_matches_voter(survivor, &cluster, address);
		/* Unknown and retired nodes have been checked before. */
		if (has_local_file && (has_inspection_failed(survivors, id) ||
		    cluster.state == CLUSTER_RETIRED))
			continue;
		if (has_local_file &&
		    !local_has_node_moved_away(opt->dir, &cluster)) {
			if (is_node_in_list(opt->lost, id))
				errx(EX_USAGE, "--lost %s: n%" PRIu64 " is not "
				    "lost; its directory is here", opt->lost,
				    id);
		} else if (!is_node_in_list(opt->lost, id) &&
		    buf_printf(&missing, "%sn%" PRIu64,
		    missing.len == 0 ? "" : ",", id) == -1) {
			err(EX_OSERR, NULL);
		}
	}
	if (missing.len == 0)
		return true;
	warnx("%s: %.*s: voters without a directory here, or whose node never "
	    "ran here.  If they run on another machine, there will be two "
	    "clusters.  If they are gone for ever, add --lost %.*s", opt->dir,
	    (int)missing.len, (const char *)missing.data, (int)missing.len,
	    (const char *)missing.data);
	buf_release(&missing);
	return false;
}

static void
write_cluster_file_or_exit(const struct options *opt,
    const struct cluster *cluster)
{
	if (cluster_write(opt->dir, cluster) == -1)
		err(exit_status(errno), "n%" PRIu64, cluster->id);
}

/* Retire the other nodes, and then make the best one a cluster of its own. */
static void
make_sole_voter(const struct options *opt, struct survivor *survivors,
    size_t best)
{
	struct cluster *cluster = &survivors[best].cluster;
	size_t i;

	for (i = 0; i < local_nodes.cnt; i++) {
		if (i == best || survivors[i].cluster.id == 0)
			continue;
		survivors[i].cluster.state = CLUSTER_RETIRED;
		if (survivors[i].condition != UNKNOWN)
			write_cluster_file_or_exit(opt, &survivors[i].cluster);
		else if (cluster_write(opt->dir, &survivors[i].cluster) == -1)
			warn("cannot mark n%" PRIu64 " as retired",
			    local_nodes.ids[i]);
	}
	if (cluster_generate_name(cluster->name) == -1)
		err(EX_OSERR, "cannot get random bytes");
	cluster->state = CLUSTER_RECOVERING;
	cluster->voters_cnt = 1;
	cluster->voters[0] = cluster->id;
	(void)strlcpy(cluster->addresses[0], cluster->address,
	    sizeof(cluster->address));
	write_cluster_file_or_exit(opt, cluster);
}

int
ctl_recover(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	static struct survivor survivors[CTL_NODES_MAX];
	uint64_t wanted_id = 0;
	size_t i, best;
	bool is_safe;

	(void)client;
	ctl_require_operand_count(argc, argv, 0, 1);
	if (argc == 1 && cluster_parse_id(argv[0], &wanted_id) == -1)
		errx(EX_USAGE, "%s: not a node name, such as n2", argv[0]);
	if (wanted_id != 0 && opt->id != 0 && wanted_id != opt->id)
		errx(EX_USAGE, "-i n%" PRIu64 " and the operand n%" PRIu64
		    " name different nodes; give only one", opt->id, wanted_id);
	if (wanted_id == 0)
		wanted_id = opt->id;
	local_find_unretired(&local_nodes, opt->dir);
	for (i = 0; i < local_nodes.cnt; i++)
		inspect_node_log(opt, local_nodes.ids[i], &survivors[i]);
	print_survivors(survivors);
	if (fflush(stdout) == EOF)
		ctl_exit_on_stdout_error();
	for (i = 0; i < local_nodes.cnt; i++)
		if (survivors[i].condition == RUNNING)
			errx(EX_TEMPFAIL, "n%" PRIu64 " is running: "
			    "stop all nodes first", local_nodes.ids[i]);
	exit_if_unread_log_may_be_newer(opt, survivors);
	best = choose_newest_survivor(opt, survivors, wanted_id);
	if (wanted_id != 0 && wanted_id != local_nodes.ids[best])
		errx(EX_DATAERR, "n%" PRIu64 " does not have the newest log; "
		    "n%" PRIu64 " has", wanted_id, local_nodes.ids[best]);
	is_safe =
	    are_all_voters_local_or_lost(opt, survivors, &survivors[best]);
	if (opt->yes && !is_safe)
		errx(EX_NO, "nothing done");
	if (!opt->yes) {
		warnx("nothing done.  With -y, n%" PRIu64 " becomes the only "
		    "voter of a new cluster, and the others never start again; "
		    "entries that are not in its log are lost",
		    local_nodes.ids[best]);
		return EX_NO;
	}
	make_sole_voter(opt, survivors, best);
	if (!opt->quiet)
		warnx("n%" PRIu64 " is the only voter of cluster %s; start it, "
		    "then add new nodes with raftctl member add",
		    local_nodes.ids[best], survivors[best].cluster.name);
	return EX_OK;
}
