/*
 * data_dir: open and lock the node's directory, and check that the log is its
 * own.  The file "owner" is written before the first start is recorded in the
 * cluster file.  A started node without it has lost its log and its votes, and
 * must not run again.  consensus/log_end_file.c detects a partial loss.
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
#include "lib/os/multiuser_file.h"
#include "lib/service/log.h"

void
data_dir_write_owner_file(void *arg)
{
	const struct disk *disk = arg;
	char text[CLUSTER_OWNER_LEN];
	int len = cluster_format_log_owner(&disk->cluster, text);

	if (share_write_atomically(disk->log_fd, "owner", text, (size_t)len,
	    0600, (gid_t)-1) == -1)
		err(exit_status(errno), "%s/owner", disk->log_dir);
}

void
data_dir_mark_started(void *arg)
{
	struct disk *disk = arg;

	disk->cluster.state = CLUSTER_STARTED;
	if (cluster_write(disk->dir, &disk->cluster) == -1)
		node_die(exit_status(errno), strerror(errno));
}

/*
 * raftctl finds the other members in the cluster file when this node is down.
 * For such a hint the newest list is good enough, committed or not.
 */
static void
save_members_to_cluster_file(struct disk *disk)
{
	struct cluster updated = disk->cluster;
	struct consensus_members members;
	struct consensus_status status;

	consensus_get_members(disk->consensus, false, &members);
	consensus_get_status(disk->consensus, &status);
	if (updated.state != CLUSTER_STARTED || members.cnt == 0 ||
	    status.joining)
		return;
	memset(updated.voters, 0, sizeof(updated.voters));
	memset(updated.addresses, 0, sizeof(updated.addresses));
	updated.voters_cnt = members.cnt;
	for (size_t i = 0; i < members.cnt; i++) {
		updated.voters[i] = members.list[i].id;
		if (strncmp(members.list[i].address, "tcp:", 4) == 0)
			(void)strlcpy(updated.addresses[i],
			    members.list[i].address, CLUSTER_ADDRESS_MAX);
	}
	if ((memcmp(updated.voters, disk->cluster.voters,
	    sizeof(updated.voters)) != 0 ||
	    memcmp(updated.addresses, disk->cluster.addresses,
	    sizeof(updated.addresses)) != 0) &&
	    cluster_write(disk->dir, &updated) == 0)
		disk->cluster = updated;
}

/*
 * Restore a deleted cluster file, which the next start needs.  If the disk is
 * full, a later call tries again.
 */
void
data_dir_update_cluster_file(struct disk *disk)
{
	struct cluster on_disk;

	if (cluster_read(disk->dir, disk->id, &on_disk) == -1 &&
	    errno == ENOENT && cluster_write(disk->dir, &disk->cluster) == 0)
		log_warn("cluster_file_restored");
	save_members_to_cluster_file(disk);
}

static void
verify_log_belongs_to_node(struct disk *disk)
{
	char want[CLUSTER_OWNER_LEN], have[CLUSTER_OWNER_LEN] = "";
	size_t from = 0;
	int fd, len = cluster_format_log_owner(&disk->cluster, want);
	ssize_t got;

	fd = openat(disk->log_fd, "owner", O_RDONLY | O_CLOEXEC);
	if (fd == -1 && errno == ENOENT &&
	    (disk->cluster.state == CLUSTER_NEW ||
	    disk->cluster.state == CLUSTER_JOINING)) {
		data_dir_write_owner_file(disk);
		return;
	}
	if (fd == -1 && errno == ENOENT)
		errx(EX_CONFIG, "%s: this node has started before, and its log "
		    "is gone: it may have voted and must not come back as n%"
		    PRIu64 "; bring in a new node with raftctl member add",
		    disk->log_dir, disk->id);
	if (fd == -1 ||
	    (got = fsdur_pread_all(fd, have, sizeof(have) - 1, 0)) == -1)
		err(exit_status(errno), "%s/owner", disk->log_dir);
	(void)close(fd);
	/*
	 * A recovery adopts the old cluster's log, so ignore the cluster name.
	 */
	if (disk->cluster.state == CLUSTER_RECOVERING)
		from = CLUSTER_NAME_LEN;
	if (got != len || memcmp(want + from, have + from,
	    (size_t)len - from) != 0)
		errx(EX_CONFIG, "%s: this is the log of another node or "
		    "cluster", disk->log_dir);
}

static void
read_cluster(struct disk *disk)
{
	if (cluster_read(disk->dir, disk->id, &disk->cluster) == -1) {
		if (errno == ENOENT)
			errx(EX_CONFIG,
			    "%s/n%" PRIu64
			    "/data: no cluster file: raftctl init or raftctl "
			    "member add makes it\n"
			    "For a new cluster of one node, type: raftctl -C "
			    "%s init -n 1",
			    disk->dir, disk->id, quote_word(disk->dir));
		if (errno == EBADMSG)
			errx(EX_CONFIG, "%s/n%" PRIu64 "/data/cluster: the "
			    "file is damaged; see raft-wire(5) for its format",
			    disk->dir, disk->id);
		err(exit_status(errno), "%s/n%" PRIu64 "/data/cluster",
		    disk->dir, disk->id);
	}
	if (disk->cluster.state == CLUSTER_RETIRED)
		errx(EX_CONFIG,
		    "n%" PRIu64
		    ": the cluster was recovered without this node; bring in a "
		    "new one with raftctl member add",
		    disk->id);
}

/*
 * When run as root, switch to the directory's owner.  Otherwise libraft would
 * create files that keep the owner from starting the node again.
 */
static void
drop_root_to_dir_owner(const struct disk *disk)
{
	char path[PATH_MAX];
	struct stat st;

	if (geteuid() != 0 || snprintf(path, sizeof(path), "%s/n%" PRIu64
	    "/data", disk->dir, disk->id) >= (int)sizeof(path) ||
	    stat(path, &st) == -1 || st.st_uid == 0)
		return;
	if (setgroups(0, NULL) == -1 || setgid(st.st_gid) == -1 ||
	    setuid(st.st_uid) == -1)
		err(exit_status(errno),
		    "%s: cannot switch to the user who owns it", path);
}

void
data_dir_open(struct disk *disk)
{
	drop_root_to_dir_owner(disk);
	read_cluster(disk);
	if (snprintf(disk->log_dir, sizeof(disk->log_dir),
	    "%s/n%" PRIu64 "/data/log", disk->dir,
	    disk->id) >= (int)sizeof(disk->log_dir))
		errx(EX_CANTCREAT, "%s: the path has more than %zu bytes",
		    disk->dir, sizeof(disk->log_dir) - 24);
	disk->log_fd = open(disk->log_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (disk->log_fd == -1 && errno == ENOENT) {
		if (mkdir(disk->log_dir, 0700) == -1)
			err(EX_CANTCREAT, "%s", disk->log_dir);
		disk->log_fd = open(disk->log_dir,
		    O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	if (disk->log_fd == -1)
		err(exit_status(errno), "%s", disk->log_dir);
	if (flock(disk->log_fd, LOCK_EX | LOCK_NB) == -1)
		errx(EX_TEMPFAIL, "n%" PRIu64 " is running already", disk->id);
	/* The cluster file may have changed before we got the lock. */
	read_cluster(disk);
	if (cluster_read_join_term(disk->dir, disk->id,
	    &disk->added_term) == -1)
		err(errno == EBADMSG ? EX_CONFIG : exit_status(errno),
		    "%s/n%" PRIu64 "/data/term", disk->dir, disk->id);
	verify_log_belongs_to_node(disk);
}
