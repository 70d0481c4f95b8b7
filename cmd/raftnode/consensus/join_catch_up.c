/*
 * join_catch_up: a node that was added neither votes nor stands for election
 * until its log has reached its addition.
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
 * either.  If a leader begins with such a message, its term and commit index
 * count as the entry that it asked for.
 */

#include <err.h>
#include <errno.h>
#include <string.h>

#include "inside.h"

#define UNLISTED_ID	UINT64_MAX
#define NOTE_LEN	(16 + CLUSTER_NAME_LEN)

/* Write the goal to the file "joining", or remove the file if not pending. */
static void
save_joining_state(struct consensus *c, bool pending)
{
	const struct consensus_disk *disk = &c->host.disk;
	unsigned char raw[NOTE_LEN];

	le_put64(raw, c->join.term);
	le_put64(raw + 8, c->join.index);
	memcpy(raw + 16, disk->cluster->name, CLUSTER_NAME_LEN);
	if (disk->note_write(disk->arg, NOTE_JOINING, raw,
	    pending ? sizeof(raw) : 0, true) == -1)
		node_die(exit_status(errno), strerror(errno));
	c->join.pending = pending;
}

void
join_load_catch_up_target(struct consensus *c)
{
	const struct consensus_disk *disk = &c->host.disk;
	unsigned char raw[NOTE_LEN];
	ssize_t got = disk->note_read(disk->arg, NOTE_JOINING, raw,
	    sizeof(raw));

	if (got == -1)
		return;
	if (got != sizeof(raw))
		errx(EX_DATAERR,
		    "%s/joining is damaged; bring in a new node with raftctl "
		    "member replace",
		    disk->name);
	c->join.pending = true;
	c->join.term = le_get64(raw);
	c->join.index = le_get64(raw + 8);
	/* The file predates a recovery, which gave the cluster a new name. */
	if (memcmp(raw + 16, disk->cluster->name, CLUSTER_NAME_LEN) != 0)
		save_joining_state(c, false);
}

/* Return -1, 0 or 1 if the entry is before, at or after the goal. */
static int
compare_entry_to_target(const struct consensus *c, raft_term term,
    raft_index index)
{
	if (term != c->join.term)
		return term < c->join.term ? -1 : 1;
	return index < c->join.index ? -1 : index > c->join.index;
}

void
join_raise_catch_up_target(struct consensus *c,
    const struct raft_message *message)
{
	const struct raft_append_entries *append = &message->append_entries;
	raft_term term;
	raft_index index;

	if (!works_around(c, FAULT_PAST_VOTER) ||
	    message->type != RAFT_APPEND_ENTRIES ||
	    raft_last_index(&c->raft) != 0)
		return;
	term = append->prev_log_term;
	index = append->prev_log_index;
	if (index == 0 && append->term > c->join.leader_term) {
		term = append->term;
		index = append->leader_commit;
	}
	if (append->term > c->join.leader_term)
		c->join.leader_term = append->term;
	if (compare_entry_to_target(c, term, index) <= 0)
		return;
	c->join.term = term;
	c->join.index = index;
	save_joining_state(c, true);
	c->raft.id = UNLISTED_ID;
}

/* Finish joining if this entry, the last one on the disk, reaches the goal. */
void
join_finish_if_caught_up(struct consensus *c, raft_term term, raft_index index)
{
	if (c->join.pending && compare_entry_to_target(c, term, index) >= 0) {
		save_joining_state(c, false);
		log_info("joined index=%llu", index);
	}
	c->raft.id = c->join.pending ? UNLISTED_ID : c->id;
}
