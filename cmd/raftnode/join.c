/*
 * join: a node that was added neither votes nor stands for election until its
 * log has reached its addition.
 *
 * It replays all earlier lists of members on the way.  If a former member had
 * its number, those lists make it a voter, perhaps the only one, and libraft
 * would act on them.  So libraft knows the node by a number that is in no list,
 * until the old ones are past; other nodes see the number of the hello only.
 *
 * A leader first asks a new member for the entry that ended its log when it
 * added that member, or when it was elected.  That entry follows the removal of
 * any former member, and precedes the promotion of this one.  It may still be
 * replaced by one of a later term, so logs are compared as in an election.
 * Heartbeats for the former member may still wait in the queue of an earlier
 * leader, so the goal is the newest entry asked for while the log is empty.
 * Messages in that queue may ask for no entry, if the former member had none
 * either.  If a leader begins with such a message, its term and commit index count
 * as the entry that it asked for.
 */

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/fsdur.h"
#include "lib/log.h"
#include "lib/share.h"
#include "raftnode.h"

#define FILE_NAME	"joining"
#define NOBODY		UINT64_MAX

static int log_fd;
static struct {			/* as in the file */
	unsigned char term[8], index[8];
	char cluster[CLUSTER_NAME_LEN];
} goal;
static bool pending;
static raft_term heard;		/* of the newest leader so far */

static void
forget(void)
{
	if (fsdur_unlink(log_fd, FILE_NAME) == -1)
		node_die(exit_status(errno), strerror(errno));
	pending = false;
}

void
join_open(const struct node *n, int dirfd)
{
	int fd = openat(dirfd, FILE_NAME, O_RDONLY | O_CLOEXEC);
	ssize_t got;

	log_fd = dirfd;
	if (fd == -1 && errno == ENOENT)
		return;
	if (fd == -1 || (got = fsdur_pread_all(fd, &goal, sizeof(goal), 0)) == -1)
		err(exit_status(errno), "%s/" FILE_NAME, n->log_dir);
	(void)close(fd);
	if (got != sizeof(goal))
		errx(EX_DATAERR, "%s/" FILE_NAME " is damaged; bring in a new "
		    "node with raftctl member replace", n->log_dir);
	pending = true;
	/* It was recovered from, perhaps by a release that leaves the file. */
	if (memcmp(goal.cluster, n->cluster.name, sizeof(goal.cluster)) != 0)
		forget();
}

bool
join_pending(void)
{
	return pending;
}

/* Less than 0 for an entry before the goal, more than 0 for one after it. */
static int
compare(raft_term term, raft_index index)
{
	if (term != le_get64(goal.term))
		return term < le_get64(goal.term) ? -1 : 1;
	return index < le_get64(goal.index) ? -1 : index > le_get64(goal.index);
}

void
join_hear(struct node *n, const struct raft_message *m)
{
	const struct raft_append_entries *a = &m->append_entries;
	raft_term term;
	raft_index index;

	if (m->type != RAFT_APPEND_ENTRIES || raft_last_index(&n->raft) != 0)
		return;
	term = a->prev_log_term;
	index = a->prev_log_index;
	if (index == 0 && a->term > heard) {
		term = a->term;
		index = a->leader_commit;
	}
	if (a->term > heard)
		heard = a->term;
	if (compare(term, index) <= 0)
		return;
	le_put64(goal.term, term);
	le_put64(goal.index, index);
	memcpy(goal.cluster, n->cluster.name, sizeof(goal.cluster));
	if (share_write(log_fd, FILE_NAME, &goal, sizeof(goal), 0600,
	    (gid_t)-1) == -1)
		node_die(exit_status(errno), strerror(errno));
	pending = true;
	n->raft.id = NOBODY;
}

void
join_stored(struct node *n, raft_term term, raft_index index)
{
	if (pending && compare(term, index) >= 0) {
		forget();
		log_info("joined index=%llu", index);
	}
	n->raft.id = pending ? NOBODY : n->o.id;
}
