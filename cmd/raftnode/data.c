/*
 * data: is this data ours, and all of it?  The log's directory bears a
 * mark that is made once, before the first start is noted in the cluster file.
 * A node that has started and finds no mark has lost its log: it may have
 * voted, and must not do so again.
 * Nor if it has lost the end of it: last.c.
 */

#include <sys/file.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/buf.h"
#include "lib/exits.h"
#include "lib/fsdur.h"
#include "lib/log.h"
#include "lib/share.h"
#include "raftnode.h"

static int log_fd;	/* locked for life: two processes would ruin the log */

void
data_own(struct node *n)
{
	char text[CLUSTER_MARK_LEN];
	int len = cluster_mark(&n->cluster, text);

	if (share_write(log_fd, "owner", text, (size_t)len, 0600,
	    (gid_t)-1) == -1)
		err(exit_status(errno), "%s/owner", n->log_dir);
}

/* The next start needs it.  When the disk is full, a later call will do it. */
void
data_keep(const struct node *n)
{
	struct cluster there;

	if (cluster_read(n->o.dir, n->o.id, &there) == -1 && errno == ENOENT &&
	    cluster_write(n->o.dir, &n->cluster) == 0)
		log_warn("cluster_file_restored");
}

static void
check_mark(struct node *n)
{
	char want[CLUSTER_MARK_LEN], have[CLUSTER_MARK_LEN] = "";
	size_t from = 0;
	int fd, len = cluster_mark(&n->cluster, want);
	ssize_t got;

	fd = openat(log_fd, "owner", O_RDONLY | O_CLOEXEC);
	if (fd == -1 && errno == ENOENT &&
	    (n->cluster.state == CLUSTER_NEW ||
	    n->cluster.state == CLUSTER_JOINING)) {
		data_own(n);
		return;
	}
	if (fd == -1 && errno == ENOENT)
		errx(EX_CONFIG, "%s: this node has started before, and its log "
		    "is gone: it may have voted and must not come back as n%"
		    PRIu64 "; bring in a new node with raftctl member add",
		    n->log_dir, n->o.id);
	if (fd == -1 ||
	    (got = fsdur_pread_all(fd, have, sizeof(have) - 1, 0)) == -1)
		err(exit_status(errno), "%s/owner", n->log_dir);
	(void)close(fd);
	/* The log of the cluster before becomes this one's. */
	if (n->cluster.state == CLUSTER_RECOVERING)
		from = CLUSTER_NAME_LEN;
	if (got != len || memcmp(want + from, have + from,
	    (size_t)len - from) != 0)
		errx(EX_CONFIG, "%s: the log of another node or cluster",
		    n->log_dir);
}

static void
read_cluster(struct node *n)
{
	if (cluster_read(n->o.dir, n->o.id, &n->cluster) == -1) {
		if (errno == ENOENT)
			errx(EX_CONFIG, "%s/n%" PRIu64 "/data: no cluster file: "
			    "raftctl init or raftctl member add makes it",
			    n->o.dir, n->o.id);
		err(errno == EBADMSG ? EX_CONFIG : exit_status(errno),
		    "%s/n%" PRIu64 "/data/cluster", n->o.dir, n->o.id);
	}
	if (n->cluster.state == CLUSTER_RETIRED)
		errx(EX_CONFIG, "n%" PRIu64 ": the cluster was recovered without "
		    "this node; bring in a new one with raftctl member add",
		    n->o.id);
}

/*
 * Files that root made would keep the owner of the directory from starting his
 * node again.  libraft makes most of them, so this process becomes the owner.
 */
static void
become_owner(const struct node *n)
{
	char path[PATH_MAX];
	struct stat st;

	if (geteuid() != 0 || snprintf(path, sizeof(path), "%s/n%" PRIu64
	    "/data", n->o.dir, n->o.id) >= (int)sizeof(path) ||
	    stat(path, &st) == -1 || st.st_uid == 0)
		return;
	if (setgroups(0, NULL) == -1 || setgid(st.st_gid) == -1 ||
	    setuid(st.st_uid) == -1)
		err(exit_status(errno), "%s: cannot become its owner", path);
}

void
data_open(struct node *n)
{
	become_owner(n);
	read_cluster(n);
	if (snprintf(n->log_dir, sizeof(n->log_dir), "%s/n%" PRIu64 "/data/log",
	    n->o.dir, n->o.id) >= (int)sizeof(n->log_dir))
		errx(EX_CANTCREAT, "%s: the path has more than %zu bytes",
		    n->o.dir, sizeof(n->log_dir) - 24);
	log_fd = open(n->log_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (log_fd == -1 && errno == ENOENT) {
		if (mkdir(n->log_dir, 0700) == -1)
			err(EX_CANTCREAT, "%s", n->log_dir);
		log_fd = open(n->log_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	if (log_fd == -1)
		err(exit_status(errno), "%s", n->log_dir);
	if (flock(log_fd, LOCK_EX | LOCK_NB) == -1)
		errx(EX_TEMPFAIL, "n%" PRIu64 " is running already", n->o.id);
	/* It may have changed while we did not hold the lock. */
	read_cluster(n);
	if (cluster_term_read(n->o.dir, n->o.id, &n->added_term) == -1)
		err(errno == EBADMSG ? EX_CONFIG : exit_status(errno),
		    "%s/n%" PRIu64 "/data/term", n->o.dir, n->o.id);
	check_mark(n);
	last_open(n, log_fd);
	/*
	 * It is older than the log if somebody has copied the directory here once
	 * more, as it was before the first start.
	 */
	if (n->cluster.state < CLUSTER_STARTED && !last_ended(0)) {
		n->cluster.state = CLUSTER_STARTED;
		if (cluster_write(n->o.dir, &n->cluster) == -1)
			err(exit_status(errno), "%s/n%" PRIu64 "/data/cluster",
			    n->o.dir, n->o.id);
	}
	join_open(n, log_fd);
	clear_leftovers(n, log_fd);
}
