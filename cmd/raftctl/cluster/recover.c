/*
 * recover: a new cluster from what one node has, when a majority of the old one
 * is lost for ever.  raftnode reads the logs and does the work; here the node
 * is chosen, all others are retired, and the cluster file of the one gets a new
 * name, so that whoever is left of the old cluster is a stranger to it.
 *
 * The others are retired first: whenever we die, recover may be run again.
 *
 * Voters without a directory here may be alive on other machines, and so may
 * those whose directory was copied there and left here.  They cannot be retired
 * and would go on as the old cluster, so the user must say that they are lost.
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
#include "cmd/raftctl/base/usage.h"
#include "cmd/raftctl/client/local_nodes.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/proc/child.h"

#define VOTERS_LEN	(CLUSTER_NODES_MAX * (CLUSTER_ADDRESS_MAX + 16))

/* FAILED: nothing is known of it; it may know most, or run again one day. */
enum found { USABLE, RUNNING, UNREADABLE, RETIRED, FAILED };

struct survivor {
	struct cluster cluster;
	enum found found;
	uint64_t term, index;
	char voters[VOTERS_LEN];	/* n1,n2=tcp:HOST:PORT,... by its log */
};

static struct local_nodes here;	/* the survivors have the same order */

/* Run raftnode --last; its exit status, and what it says. */
static int
run_raftnode(const struct options *opt, uint64_t id, char *out, size_t out_len)
{
	char name[24], dir_opt[] = "-C", id_opt[] = "-i", last[] = "--last";
	char prog[] = "raftnode", *dir = strdup(opt->dir), more[] = "-v";
	char *argv[] = { prog, dir_opt, dir, id_opt, name, last, more, NULL };
	struct child_fd fd = { .its = STDOUT_FILENO };
	struct child_plan plan = { .argv = argv, .fds = &fd, .fds_cnt = 1,
	    .foreground = child_foreground() };
	int fds[2], status;
	ssize_t n;
	pid_t pid;

	(void)snprintf(name, sizeof(name), "n%" PRIu64, id);
	if (dir == NULL || pipe2(fds, O_CLOEXEC) == -1)
		err(EX_OSERR, NULL);
	fd.ours = fds[1];
	if ((pid = child_start(&plan)) <= 0)
		err(EX_OSERR, "cannot run raftnode");
	(void)close(fds[1]);
	while ((n = read(fds[0], out, out_len - 1)) > 0) {
		out += n;
		out_len -= (size_t)n;
	}
	*out = '\0';
	(void)close(fds[0]);
	free(dir);
	while (waitpid(pid, &status, 0) == -1)
		if (errno != EINTR)
			err(EX_OSERR, "cannot wait for a child process");
	return WIFEXITED(status) ? WEXITSTATUS(status) : EX_OSERR;
}

/* raftnode keeps its log locked.  It also says "later" when the disk is full. */
static bool
runs(const struct options *opt, uint64_t id)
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

static void
look(const struct options *opt, uint64_t id, struct survivor *survivor)
{
	char text[VOTERS_LEN + 64], *index, *voters;
	int status;

	survivor->found = UNREADABLE;
	if (cluster_read(opt->dir, id, &survivor->cluster) == -1) {
		if (errno != ENOENT)
			survivor->found = FAILED;
		warn("n%" PRIu64 ": cannot read data/cluster", id);
		survivor->cluster.id = 0;	/* it may name another node */
		return;
	}
	if (survivor->cluster.state == CLUSTER_RETIRED) {
		survivor->found = RETIRED;
		return;
	}
	switch (status = run_raftnode(opt, id, text, sizeof(text))) {
	case EX_TEMPFAIL:
		survivor->found = runs(opt, id) ? RUNNING : FAILED;
		return;
	case EX_DATAERR:
	case EX_CONFIG:
		return;
	default:	/* the log may have been read, but not the snapshot */
		break;
	}
	voters = text;
	index = strsep(&voters, "\n");
	if (voters != NULL && strncmp(voters, "voters ", 7) == 0)
		(void)strlcpy(survivor->voters, voters + 7,
		    sizeof(survivor->voters));
	survivor->voters[strcspn(survivor->voters, "\n")] = '\0';
	/* What cannot be understood may be the newest log. */
	survivor->found = FAILED;
	if ((index = strchr(index, ' ')) == NULL)
		return;
	*index++ = '\0';
	if (num_u64(text, 0, UINT64_MAX, &survivor->term) == 0 && num_u64(index,
	    0, UINT64_MAX, &survivor->index) == 0 && status == EX_OK)
		survivor->found = survivor->index > 0 ? USABLE : UNREADABLE;
}

static void
show(const struct survivor *all)
{
	size_t i;

	for (i = 0; i < here.cnt; i++) {
		printf("n%" PRIu64 "\t", here.ids[i]);
		if (all[i].found == USABLE)
			printf("term %" PRIu64 "\tindex %" PRIu64 "\n",
			    all[i].term, all[i].index);
		else
			printf("%s\n", all[i].found == RUNNING ? "running" :
			    all[i].found == RETIRED ? "retired" :
			    all[i].found == FAILED ? "unknown" :
			    "not readable");
	}
}

static bool
ahead(const struct survivor *a, const struct survivor *b)
{
	return a->term != b->term ? a->term > b->term : a->index > b->index;
}

/* The one that would win an election; of equals the one that is wanted, or the first. */
static size_t
choose(const struct options *opt, const struct survivor *all, uint64_t want)
{
	size_t i, best = SIZE_MAX;

	for (i = 0; i < here.cnt; i++) {
		if (all[i].found != USABLE)
			continue;
		if (best != SIZE_MAX && strcmp(all[i].cluster.name,
		    all[best].cluster.name) != 0)
			errx(EX_DATAERR, "n%" PRIu64 " and n%" PRIu64 " are of "
			    "different clusters", here.ids[best], here.ids[i]);
		if (best == SIZE_MAX || ahead(&all[i], &all[best]) ||
		    (here.ids[i] == want && !ahead(&all[best], &all[i])))
			best = i;
	}
	if (best == SIZE_MAX)
		errx(EX_NOINPUT,
		    "%s: found no node whose log can be read", opt->dir);
	return best;
}

/* Is the node one of those in the list? */
static bool
listed(const char *list, uint64_t id)
{
	char copy[512], *rest = copy, *one;
	uint64_t is;

	if (list == NULL)
		return false;
	(void)strlcpy(copy, list, sizeof(copy));
	while ((one = strsep(&rest, ",")) != NULL) {
		if (cluster_parse_id(one, &is) == -1)
			errx(EX_USAGE, "--lost %s: not a list of nodes", list);
		if (is == id)
			return true;
	}
	return false;
}

/* Is the end of its log known, and does a usable node have as much? */
static bool
covered(const struct survivor *all, const struct survivor *survivor)
{
	for (size_t i = 0; survivor->index > 0 && i < here.cnt; i++)
		if (all[i].found == USABLE && !ahead(survivor, &all[i]) &&
		    strcmp(survivor->cluster.name, all[i].cluster.name) == 0)
			return true;
	return false;
}

/* Where a node cannot be read, the user has to say that it is lost. */
static void
check_failed(const struct options *opt, const struct survivor *all)
{
	size_t i;

	for (i = 0; i < here.cnt; i++)
		if (all[i].found == FAILED && !covered(all, &all[i]) &&
		    !listed(opt->lost, here.ids[i]))
			errx(EX_NO, "nothing done: n%" PRIu64
			    " cannot be read, and it may have a newer log than "
			    "the others.  Repair that; or, if the node is lost "
			    "for ever, add it to --lost", here.ids[i]);
}

static bool
failed(const struct survivor *all, uint64_t id)
{
	size_t i;

	for (i = 0; i < here.cnt; i++)
		if (here.ids[i] == id)
			return all[i].found == FAILED;
	return false;
}

/*
 * Is this cluster file that of the voter with its number?  A removed member or a
 * node of a former cluster may have had the same number.  A voter without an
 * address (NULL) cannot be on another machine.  The survivor is here whatever
 * its address: the user may have changed that for another machine.
 */
static bool
is_voter(const struct survivor *survivor, const struct cluster *cluster,
    const char *address)
{
	if (cluster->id != survivor->cluster.id && address != NULL &&
	    strcmp(cluster->address, address) != 0)
		return false;
	/* A finished run has renamed the survivor, and has asked about all voters. */
	return survivor->cluster.state == CLUSTER_RECOVERING ||
	    strcmp(cluster->name, survivor->cluster.name) == 0;
}

/* Name the voters that may go on elsewhere; false: there are some. */
static bool
all_here(const struct options *opt, const struct survivor *all,
    const struct survivor *survivor)
{
	char copy[sizeof(survivor->voters)], *rest = copy, *one;
	struct buf away = { 0 };
	struct cluster cluster;
	uint64_t id;
	bool ours;

	if (survivor->voters[0] == '\0')
		errx(EX_CONFIG, "raftnode did not report the voters in the log "
		    "of n%" PRIu64 "; it may be from an older release",
		    survivor->cluster.id);
	(void)strlcpy(copy, survivor->voters, sizeof(copy));
	while ((one = strsep(&rest, ",")) != NULL) {
		if (cluster_parse_id(strsep(&one, "="), &id) == -1)
			continue;
		ours = cluster_read(opt->dir, id, &cluster) == 0 &&
		    is_voter(survivor, &cluster, one);
		/* check_failed() or an earlier run has dealt with it. */
		if (ours &&
		    (failed(all, id) || cluster.state == CLUSTER_RETIRED))
			continue;
		if (ours && !local_is_leftover_copy(opt->dir, &cluster)) {
			if (listed(opt->lost, id))
				errx(EX_USAGE, "--lost %s: n%" PRIu64 " is not "
				    "lost; its directory is here", opt->lost,
				    id);
		} else if (!listed(opt->lost, id) && buf_printf(&away, "%sn%"
		    PRIu64, away.len == 0 ? "" : ",", id) == -1) {
			err(EX_OSERR, NULL);
		}
	}
	if (away.len == 0)
		return true;
	warnx("%s: %.*s: voters without a directory here, "
	    "or whose node never ran here.  If they run on another machine, "
	    "there will be two clusters.  If they are gone for ever, "
	    "add --lost %.*s", opt->dir, (int)away.len, (const char *)away.data,
	    (int)away.len, (const char *)away.data);
	buf_release(&away);
	return false;
}

static void
must_write(const struct options *opt, const struct cluster *cluster)
{
	if (cluster_write(opt->dir, cluster) == -1)
		err(exit_status(errno), "n%" PRIu64, cluster->id);
}

static void
go_on_with(const struct options *opt, struct survivor *all, size_t best)
{
	struct cluster *cluster = &all[best].cluster;
	size_t i;

	for (i = 0; i < here.cnt; i++) {
		if (i == best || all[i].cluster.id == 0)
			continue;
		all[i].cluster.state = CLUSTER_RETIRED;
		if (all[i].found != FAILED)
			must_write(opt, &all[i].cluster);
		else if (cluster_write(opt->dir, &all[i].cluster) == -1)
			warn("cannot mark n%" PRIu64 " as retired",
			    here.ids[i]);
	}
	if (cluster_generate_name(cluster->name) == -1)
		err(EX_OSERR, "cannot get random bytes");
	cluster->state = CLUSTER_RECOVERING;
	cluster->voters_cnt = 1;
	cluster->voters[0] = cluster->id;
	(void)strlcpy(cluster->addresses[0], cluster->address,
	    sizeof(cluster->address));
	must_write(opt, cluster);
}

int
ctl_recover(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	static struct survivor all[CTL_NODES_MAX];
	uint64_t want = 0;
	size_t i, best;
	bool whole;

	(void)client;
	ctl_check_operands(argc, argv, 0, 1);
	if (argc == 1 && cluster_parse_id(argv[0], &want) == -1)
		errx(EX_USAGE, "%s: not a node name, such as n2", argv[0]);
	if (want != 0 && opt->id != 0 && want != opt->id)
		errx(EX_USAGE, "-i n%" PRIu64 " and the operand n%" PRIu64
		    " name different nodes; give only one", opt->id, want);
	if (want == 0)
		want = opt->id;
	local_find_active(&here, opt->dir);
	for (i = 0; i < here.cnt; i++)
		look(opt, here.ids[i], &all[i]);
	show(all);
	if (fflush(stdout) == EOF)
		ctl_exit_on_stdout_error();
	for (i = 0; i < here.cnt; i++)
		if (all[i].found == RUNNING)
			errx(EX_TEMPFAIL, "n%" PRIu64 " is running: stop all "
			    "nodes first", here.ids[i]);
	check_failed(opt, all);
	best = choose(opt, all, want);
	if (want != 0 && want != here.ids[best])
		errx(EX_DATAERR, "n%" PRIu64 " does not have the newest log; "
		    "n%" PRIu64 " has", want, here.ids[best]);
	whole = all_here(opt, all, &all[best]);
	if (opt->yes && !whole)
		errx(EX_NO, "nothing done");
	if (!opt->yes) {
		warnx("nothing done.  With -y, n%" PRIu64 " becomes the only "
		    "voter of a new cluster, and the others never start again; "
		    "entries that are not in its log are lost",
		    here.ids[best]);
		return EX_NO;
	}
	go_on_with(opt, all, best);
	if (!opt->quiet)
		warnx("n%" PRIu64 " is the only voter of cluster %s; start it, "
		    "then add new nodes with raftctl member add",
		    here.ids[best], all[best].cluster.name);
	return EX_OK;
}
