/*
 * data_dir: is this data ours, and all of it?  The log's directory bears a
 * mark that is made once, before the first start is noted in the cluster file.
 * A node that has started and finds no mark has lost its log: it may have
 * voted, and must not do so again.
 * Nor if it has lost the end of it: consensus/log_end_file.c.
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

#include "inside.h"
#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/cli/quote.h"
#include "lib/os/durable_file.h"
#include "lib/os/shared_file.h"
#include "lib/service/log.h"

void
data_own(void *arg)
{
	const struct disk *d = arg;
	char text[CLUSTER_OWNER_LEN];
	int len = cluster_format_owner(&d->cluster, text);

	if (share_write(d->log_fd, "owner", text, (size_t)len, 0600,
	    (gid_t)-1) == -1)
		err(exit_status(errno), "%s/owner", d->log_dir);
}

void
data_started(void *arg)
{
	struct disk *d = arg;

	d->cluster.state = CLUSTER_STARTED;
	if (cluster_write(d->dir, &d->cluster) == -1)
		node_die(exit_status(errno), strerror(errno));
}

/*
 * raftctl finds the other members in the cluster file when this node is down.
 * For such a hint the newest list is good enough, committed or not.
 */
static void
note_members(struct disk *d)
{
	struct cluster now = d->cluster;
	struct consensus_members m;
	struct consensus_status s;

	consensus_get_members(d->consensus, false, &m);
	consensus_get_status(d->consensus, &s);
	if (now.state != CLUSTER_STARTED || m.cnt == 0 || s.joining)
		return;
	memset(now.voters, 0, sizeof(now.voters));
	memset(now.addresses, 0, sizeof(now.addresses));
	now.voters_cnt = m.cnt;
	for (size_t i = 0; i < m.cnt; i++) {
		now.voters[i] = m.list[i].id;
		if (strncmp(m.list[i].address, "tcp:", 4) == 0)
			(void)strlcpy(now.addresses[i], m.list[i].address,
			    CLUSTER_ADDRESS_MAX);
	}
	if ((memcmp(now.voters, d->cluster.voters, sizeof(now.voters)) != 0 ||
	    memcmp(now.addresses, d->cluster.addresses,
	    sizeof(now.addresses)) != 0) && cluster_write(d->dir, &now) == 0)
		d->cluster = now;
}

/*
 * The next start needs the cluster file.  On a full disk, a later call writes
 * it.
 */
void
data_sweep(struct disk *d)
{
	struct cluster there;

	if (cluster_read(d->dir, d->id, &there) == -1 && errno == ENOENT &&
	    cluster_write(d->dir, &d->cluster) == 0)
		log_warn("cluster_file_restored");
	note_members(d);
}

static void
check_mark(struct disk *d)
{
	char want[CLUSTER_OWNER_LEN], have[CLUSTER_OWNER_LEN] = "";
	size_t from = 0;
	int fd, len = cluster_format_owner(&d->cluster, want);
	ssize_t got;

	fd = openat(d->log_fd, "owner", O_RDONLY | O_CLOEXEC);
	if (fd == -1 && errno == ENOENT &&
	    (d->cluster.state == CLUSTER_NEW ||
	    d->cluster.state == CLUSTER_JOINING)) {
		data_own(d);
		return;
	}
	if (fd == -1 && errno == ENOENT)
		errx(EX_CONFIG, "%s: this node has started before, and its log "
		    "is gone: it may have voted and must not come back as n%"
		    PRIu64 "; bring in a new node with raftctl member add",
		    d->log_dir, d->id);
	if (fd == -1 ||
	    (got = fsdur_pread_all(fd, have, sizeof(have) - 1, 0)) == -1)
		err(exit_status(errno), "%s/owner", d->log_dir);
	(void)close(fd);
	/* The log of the cluster before becomes this one's. */
	if (d->cluster.state == CLUSTER_RECOVERING)
		from = CLUSTER_NAME_LEN;
	if (got != len || memcmp(want + from, have + from,
	    (size_t)len - from) != 0)
		errx(EX_CONFIG, "%s: this is the log of another node or "
		    "cluster", d->log_dir);
}

static void
read_cluster(struct disk *d)
{
	if (cluster_read(d->dir, d->id, &d->cluster) == -1) {
		if (errno == ENOENT)
			errx(EX_CONFIG,
			    "%s/n%" PRIu64
			    "/data: no cluster file: raftctl init or raftctl "
			    "member add makes it\n"
			    "For a new cluster of one node, type: raftctl -C "
			    "%s init -n 1",
			    d->dir, d->id, quote_word(d->dir));
		if (errno == EBADMSG)
			errx(EX_CONFIG, "%s/n%" PRIu64 "/data/cluster: the "
			    "file is damaged; see raft-wire(5) for its format",
			    d->dir, d->id);
		err(exit_status(errno), "%s/n%" PRIu64 "/data/cluster", d->dir,
		    d->id);
	}
	if (d->cluster.state == CLUSTER_RETIRED)
		errx(EX_CONFIG,
		    "n%" PRIu64
		    ": the cluster was recovered without this node; bring in a "
		    "new one with raftctl member add",
		    d->id);
}

/*
 * Files that root made would keep the owner of the directory from starting his
 * node again.  libraft makes most of them, so this process becomes the owner.
 */
static void
become_owner(const struct disk *d)
{
	char path[PATH_MAX];
	struct stat st;

	if (geteuid() != 0 || snprintf(path, sizeof(path), "%s/n%" PRIu64
	    "/data", d->dir, d->id) >= (int)sizeof(path) ||
	    stat(path, &st) == -1 || st.st_uid == 0)
		return;
	if (setgroups(0, NULL) == -1 || setgid(st.st_gid) == -1 ||
	    setuid(st.st_uid) == -1)
		err(exit_status(errno),
		    "%s: cannot switch to the user who owns it", path);
}

void
data_open(struct disk *d)
{
	become_owner(d);
	read_cluster(d);
	if (snprintf(d->log_dir, sizeof(d->log_dir), "%s/n%" PRIu64 "/data/log",
	    d->dir, d->id) >= (int)sizeof(d->log_dir))
		errx(EX_CANTCREAT, "%s: the path has more than %zu bytes",
		    d->dir, sizeof(d->log_dir) - 24);
	d->log_fd = open(d->log_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (d->log_fd == -1 && errno == ENOENT) {
		if (mkdir(d->log_dir, 0700) == -1)
			err(EX_CANTCREAT, "%s", d->log_dir);
		d->log_fd = open(d->log_dir,
		    O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	if (d->log_fd == -1)
		err(exit_status(errno), "%s", d->log_dir);
	if (flock(d->log_fd, LOCK_EX | LOCK_NB) == -1)
		errx(EX_TEMPFAIL, "n%" PRIu64 " is running already", d->id);
	/* It may have changed while we did not hold the lock. */
	read_cluster(d);
	if (cluster_term_read(d->dir, d->id, &d->added_term) == -1)
		err(errno == EBADMSG ? EX_CONFIG : exit_status(errno),
		    "%s/n%" PRIu64 "/data/term", d->dir, d->id);
	check_mark(d);
}
