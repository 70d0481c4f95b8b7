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
#include <string.h>

#include "inside.h"

#define NOBODY		UINT64_MAX
#define NOTE_LEN	(16 + CLUSTER_NAME_LEN)

/* Store the goal, or that there is none any more. */
static void
set_pending(struct consensus *c, bool pending)
{
	const struct consensus_disk *d = &c->host.disk;
	unsigned char raw[NOTE_LEN];

	le_put64(raw, c->join.term);
	le_put64(raw + 8, c->join.index);
	memcpy(raw + 16, d->cluster->name, CLUSTER_NAME_LEN);
	if (d->note_write(d->arg, NOTE_JOINING, raw, pending ? sizeof(raw) : 0,
	    true) == -1)
		node_die(exit_status(errno), strerror(errno));
	c->join.pending = pending;
}

void
join_open(struct consensus *c)
{
	const struct consensus_disk *d = &c->host.disk;
	unsigned char raw[NOTE_LEN];
	ssize_t got = d->note_read(d->arg, NOTE_JOINING, raw, sizeof(raw));

	if (got == -1)
		return;
	if (got != sizeof(raw))
		errx(EX_DATAERR, "%s/joining is damaged; bring in a new node with "
		    "raftctl member replace", d->name);
	c->join.pending = true;
	c->join.term = le_get64(raw);
	c->join.index = le_get64(raw + 8);
	/* It was recovered from, perhaps by a release that leaves the file. */
	if (memcmp(raw + 16, d->cluster->name, CLUSTER_NAME_LEN) != 0)
		set_pending(c, false);
}

/* Less than 0 for an entry before the goal, more than 0 for one after it. */
static int
compare(const struct consensus *c, raft_term term, raft_index index)
{
	if (term != c->join.term)
		return term < c->join.term ? -1 : 1;
	return index < c->join.index ? -1 : index > c->join.index;
}

void
join_hear(struct consensus *c, const struct raft_message *m)
{
	const struct raft_append_entries *a = &m->append_entries;
	raft_term term;
	raft_index index;

	if (!cures(c, FAULT_PAST_VOTER) || m->type != RAFT_APPEND_ENTRIES ||
	    raft_last_index(&c->raft) != 0)
		return;
	term = a->prev_log_term;
	index = a->prev_log_index;
	if (index == 0 && a->term > c->join.heard) {
		term = a->term;
		index = a->leader_commit;
	}
	if (a->term > c->join.heard)
		c->join.heard = a->term;
	if (compare(c, term, index) <= 0)
		return;
	c->join.term = term;
	c->join.index = index;
	set_pending(c, true);
	c->raft.id = NOBODY;
}

/* The log on the disk ends with this entry. */
void
join_stored(struct consensus *c, raft_term term, raft_index index)
{
	if (c->join.pending && compare(c, term, index) >= 0) {
		set_pending(c, false);
		log_info("joined index=%llu", index);
	}
	c->raft.id = c->join.pending ? NOBODY : c->id;
}
