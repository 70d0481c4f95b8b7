/*
 * log_end_file: where the log ended.  libraft takes a damaged entry in the
 * segment it was writing for a write that the power cut short, and forgets it
 * and all behind it, acknowledged or not (Alagappan et al., "Protocol-Aware
 * Recovery for Consensus-Based Storage", FAST 2018).  So a file beside the log
 * says where that ended: never beyond what was on disk, and after a power cut
 * perhaps less.
 *
 * It also has the last commit index, written before a client hears that its
 * write is done: a process that is killed then still knows.  At its start the
 * node applies the log up to there.  A leader that makes us take back what was
 * committed is one that has lost it: somebody was restored from an older copy,
 * and is part of its majority.
 *
 * And it has the last vote: libraft takes a file of votes that is missing or cut
 * off for one that was never written, and the node could vote a second time.
 */

#include <err.h>
#include <inttypes.h>

#include "inside.h"

#define NOTE_LEN	64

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
say(struct consensus *c, uint64_t end, uint64_t committed, bool sync)
{
	const struct consensus_disk *d = &c->host.disk;
	unsigned char raw[NOTE_LEN];

	put(raw, end);
	put(raw + 16, committed);
	put(raw + 32, c->last.term);
	put(raw + 48, c->last.vote);
	if (d->note_write(d->arg, NOTE_LAST, raw, sizeof(raw), sync) == -1)
		return -1;
	c->last.end = end;
	c->last.committed = committed;
	return 0;
}

void
last_open(struct consensus *c)
{
	unsigned char raw[NOTE_LEN] = { 0 };

	(void)c->host.disk.note_read(c->host.disk.arg, NOTE_LAST, raw, sizeof(raw));
	c->last.end = get(raw);
	c->last.committed = get(raw + 16);
	c->last.term = get(raw + 32);
	c->last.vote = get(raw + 48);
}

uint64_t
consensus_noted_end(const struct consensus *c)
{
	return c->last.end;
}

/* Has libraft loaded all that was noted?  Only a recovery goes on with less. */
void
last_loaded(struct consensus *c, uint64_t end, uint64_t term, uint64_t vote)
{
	const char *name = c->host.disk.name;
	bool recovering = c->host.disk.cluster->state == CLUSTER_RECOVERING;
	bool remembers = term > c->last.term || (term == c->last.term &&
	    (c->last.vote == 0 || vote == c->last.vote));

	if (end < c->last.end && !recovering)
		errx(EX_DATAERR, "%s: the log is damaged, %" PRIu64
		    " entries are lost: others may count on them, and this "
		    "node must not come back as n%" PRIu64 "; bring in a new "
		    "node with raftctl member add", name, c->last.end - end, c->id);
	if (!remembers && !recovering)
		errx(EX_DATAERR, "%s: metadata1 or metadata2 is damaged or "
		    "missing: this node has forgotten how it voted, and must not "
		    "come back as n%" PRIu64 "; bring in a new node with raftctl "
		    "member replace", name, c->id);
	if (end < c->last.end && say(c, end, c->last.committed < end ?
	    c->last.committed : end, true) == -1)
		err(EX_IOERR, "%s/last", name);
	c->last.term = term;
	c->last.vote = vote;
}

/* Only after libraft has written it: it may be newer there, but never older. */
void
last_voted(struct consensus *c, uint64_t term, uint64_t vote)
{
	c->last.term = term;
	c->last.vote = vote;
	(void)say(c, c->last.end, c->last.committed, false);
}

/*
 * The log on the disk reaches at least to end.  A follower may hear of a commit before it
 * has stored the entries, while others with their numbers wait to be taken back: only
 * what is stored counts as committed here.  A failed write notes too little: no harm.
 */
void
last_stored(struct consensus *c, uint64_t end)
{
	uint64_t commit = raft_commit_index(&c->raft);

	if (end < c->last.end)
		end = c->last.end;
	if (commit > c->raft.last_stored)
		commit = c->raft.last_stored;
	if (commit > end)
		commit = end;
	if (commit < c->last.committed)
		commit = c->last.committed;
	if (end > c->last.end || commit > c->last.committed)
		(void)say(c, end, commit, false);
}

/* Before the log is cut.  0, or -1. */
int
last_shorten(struct consensus *c, uint64_t end)
{
	return end >= c->last.end ? 0 : say(c, end, c->last.committed, true);
}
