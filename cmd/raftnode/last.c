/*
 * last: where the log ended.  libraft takes a damaged entry in the segment it
 * was writing for a write that the power cut short, and forgets it and all
 * behind it, acknowledged or not (Alagappan et al., "Protocol-Aware Recovery
 * for Consensus-Based Storage", FAST 2018).  So a file beside the log says
 * where that ended: never beyond what was on disk, and after a power cut
 * perhaps less.
 *
 * It also has the last commit index, written before a client hears that its
 * write is done: a process that is killed then still knows.  A leader that makes
 * us take back what was committed is one that has lost it: somebody was restored
 * from an older copy, and is part of its majority.  libraft notices only what
 * was committed since the start.
 *
 * And it has the last vote: libraft takes a file of votes that is missing or cut
 * off for one that was never written, and the node could vote a second time.
 */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>

#include "lib/exits.h"
#include "lib/fsdur.h"
#include "raftnode.h"

static int fd = -1;		/* of the file */
static uint64_t said, committed, term, vote;	/* in it */

/* Each number is there twice. */
static void
put(unsigned char *p, uint64_t v)
{
	le_put64(p, v);
	le_put64(p + 8, ~v);
}

/* What is damaged or not there says nothing. */
static uint64_t
get(const unsigned char *p)
{
	return le_get64(p) == ~le_get64(p + 8) ? le_get64(p) : 0;
}

static int
say(uint64_t last, uint64_t commit)
{
	unsigned char raw[64];

	put(raw, last);
	put(raw + 16, commit);
	put(raw + 32, term);
	put(raw + 48, vote);
	if (fsdur_pwrite_all(fd, raw, sizeof(raw), 0) == -1)
		return -1;
	said = last;
	committed = commit;
	return 0;
}

void
last_open(const struct node *n, int dirfd)
{
	unsigned char raw[64] = { 0 };

	fd = openat(dirfd, "last", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd == -1 || fsdur_pread_all(fd, raw, sizeof(raw), 0) == -1)
		err(exit_status(errno), "%s/last", n->log_dir);
	said = get(raw);
	committed = get(raw + 16);
	term = get(raw + 32);
	vote = get(raw + 48);
}

bool
last_gone(const struct node *n)
{
	char path[sizeof(n->log_dir) + 8];
	struct stat ours, there;

	(void)snprintf(path, sizeof(path), "%s/last", n->log_dir);
	return fstat(fd, &ours) == -1 || stat(path, &there) == -1 ||
	    ours.st_ino != there.st_ino || ours.st_dev != there.st_dev;
}

/* Only after libraft has written it: it may be newer there, but never older. */
void
last_voted(uint64_t in_term, uint64_t voted_for)
{
	term = in_term;
	vote = voted_for;
	(void)say(said, committed);
}

void
last_remembers(const struct node *n, uint64_t in_term, uint64_t voted_for)
{
	bool same = in_term > term || (in_term == term && (vote == 0 ||
	    voted_for == vote));

	/* Where it is the only voter, its votes do not matter. */
	if (!same && n->cluster.state != CLUSTER_RECOVERING)
		errx(EX_DATAERR, "%s: metadata1 or metadata2 is damaged or "
		    "missing: this node has forgotten how it voted, and must not "
		    "come back as n%" PRIu64 "; bring in a new node with raftctl "
		    "member replace", n->log_dir, n->o.id);
	term = in_term;
	vote = voted_for;
}

/*
 * A follower may hear of a commit before it has the entries on its disk, where
 * others with the same numbers wait to be taken back: only what is stored counts
 * as committed here.  If it cannot be written it says less than it could: no
 * harm.
 */
void
last_stored(uint64_t last, uint64_t commit)
{
	if (last < said)
		last = said;
	if (commit > last)
		commit = last;
	if (last > said || commit > committed)
		(void)say(last, commit > committed ? commit : committed);
}

int
last_shorten(uint64_t last)
{
	if (last >= said)
		return 0;
	return say(last, committed) == -1 ? -1 : fsdur_sync(fd);
}

uint64_t
last_committed(void)
{
	return committed;
}

uint64_t
last_lost(uint64_t last)
{
	return last < said ? said - last : 0;
}

bool
last_ended(uint64_t last)
{
	return last == said;
}

void
last_whole(const struct node *n, uint64_t last)
{
	uint64_t lost = last_lost(last);

	if (lost == 0)
		return;
	if (n->cluster.state != CLUSTER_RECOVERING)
		errx(EX_DATAERR, "%s: the log is damaged, %" PRIu64
		    " entries are lost: others may count on them, and this "
		    "node must not come back as n%" PRIu64 "; bring in a new "
		    "node with raftctl member add", n->log_dir, lost, n->o.id);
	/* From now on this is all. */
	if (say(last, committed < last ? committed : last) == -1 ||
	    fsdur_sync(fd) == -1)
		err(EX_IOERR, "%s/last", n->log_dir);
}
