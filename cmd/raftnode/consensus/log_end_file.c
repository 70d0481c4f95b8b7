/*
 * log_end_file: the file "last", which detects lost entries and votes.
 *
 * libraft takes a damaged entry in an open segment for a torn write, and drops
 * it with all later entries, even acknowledged ones (Alagappan et al.,
 * "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018).  So the
 * file records the last stored index.  That index is never too high, but after
 * a power cut it may be too low.
 *
 * The file also has the commit index, which is written before a client gets its
 * reply.  A restarted node applies the log up to there.  A leader that wants to
 * replace a committed entry has lost it: a node of its majority was restored
 * from an older copy.
 *
 * Finally, the file has the last vote.  libraft treats a missing or truncated
 * metadata file as never written, so the node could vote twice in a term.
 */

#include <err.h>
#include <inttypes.h>

#include "inside.h"

#define NOTE_LEN	64

/* Store the number and its complement, so that damage can be detected. */
static void
put_checked_number(unsigned char *p, uint64_t v)
{
	le_put64(p, v);
	le_put64(p + 8, ~v);
}

/* Return the stored number, or 0 if it is damaged or missing. */
static uint64_t
get_checked_number(const unsigned char *p)
{
	return le_get64(p) == ~le_get64(p + 8) ? le_get64(p) : 0;
}

static int
write_end_file(struct consensus *c, uint64_t end, uint64_t committed, bool sync)
{
	const struct consensus_disk *disk = &c->host.disk;
	unsigned char raw[NOTE_LEN];

	put_checked_number(raw, end);
	put_checked_number(raw + 16, committed);
	put_checked_number(raw + 32, c->end_file.term);
	put_checked_number(raw + 48, c->end_file.vote);
	if (disk->note_write(disk->arg, NOTE_LAST, raw, sizeof(raw),
	    sync) == -1)
		return -1;
	c->end_file.end = end;
	c->end_file.committed = committed;
	return 0;
}

void
end_file_read(struct consensus *c)
{
	unsigned char raw[NOTE_LEN] = { 0 };

	(void)c->host.disk.note_read(c->host.disk.arg, NOTE_LAST, raw,
	    sizeof(raw));
	c->end_file.end = get_checked_number(raw);
	c->end_file.committed = get_checked_number(raw + 16);
	c->end_file.term = get_checked_number(raw + 32);
	c->end_file.vote = get_checked_number(raw + 48);
}

uint64_t
consensus_get_saved_log_end(const struct consensus *c)
{
	return c->end_file.end;
}

/* Exit if libraft has lost recorded entries or a vote, except in a recovery. */
void
end_file_die_if_data_lost(struct consensus *c, uint64_t end, uint64_t term,
    uint64_t vote)
{
	const char *name = c->host.disk.name;
	bool recovering = c->host.disk.cluster->state == CLUSTER_RECOVERING;
	bool has_vote = term > c->end_file.term || (term == c->end_file.term &&
	    (c->end_file.vote == 0 || vote == c->end_file.vote));

	if (end < c->end_file.end && !recovering)
		errx(EX_DATAERR,
		    "%s: the log is damaged, %" PRIu64
		    " entries are lost: others may count on them, and this "
		    "node must not come back as n%" PRIu64
		    "; bring in a new node with raftctl member add",
		    name, c->end_file.end - end, c->id);
	if (!has_vote && !recovering)
		errx(EX_DATAERR,
		    "%s: metadata1 or metadata2 is damaged or missing: this "
		    "node has forgotten how it voted, and must not come back "
		    "as n%" PRIu64
		    "; bring in a new node with raftctl member replace",
		    name, c->id);
	if (end < c->end_file.end &&
	    write_end_file(c, end,
	    c->end_file.committed < end ? c->end_file.committed : end,
	    true) == -1)
		err(EX_IOERR, "%s/last", name);
	c->end_file.term = term;
	c->end_file.vote = vote;
}

/* Call this after libraft has stored the vote: our copy must never be newer. */
void
end_file_record_vote(struct consensus *c, uint64_t term, uint64_t vote)
{
	c->end_file.term = term;
	c->end_file.vote = vote;
	(void)write_end_file(c, c->end_file.end, c->end_file.committed, false);
}

/*
 * Record that the log is stored up to end, and the commit index.  That index is
 * limited to the stored entries, because a follower's disk may still hold
 * conflicting ones beyond them.  A failed write is harmless: the file then only
 * lags.
 */
void
end_file_record_log_end(struct consensus *c, uint64_t end)
{
	uint64_t commit = raft_commit_index(&c->raft);

	if (end < c->end_file.end)
		end = c->end_file.end;
	if (commit > c->raft.last_stored)
		commit = c->raft.last_stored;
	if (commit > end)
		commit = end;
	if (commit < c->end_file.committed)
		commit = c->end_file.committed;
	if (end > c->end_file.end || commit > c->end_file.committed)
		(void)write_end_file(c, end, commit, false);
}

/* Lower the recorded end durably before a truncation.  Return -1 on error. */
int
end_file_record_truncation(struct consensus *c, uint64_t end)
{
	return end >= c->end_file.end ?
	    0 : write_end_file(c, end, c->end_file.committed, true);
}
