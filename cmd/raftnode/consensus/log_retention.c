/*
 * log_retention: the log that a leader keeps for members that are behind.
 *
 * A snapshot cuts the log.  If the cut passes a member that is still fetching
 * the last snapshot, or the entries after it, that member must fetch the next
 * one, and on a narrow link that never ends.  So the leader takes no snapshot
 * while such a member makes progress.  Keeping more entries behind a new
 * snapshot would not do: libraft offers only the newest one, so a fetch that
 * broke off could not go on.
 */

#include <sys/param.h>

#include "inside.h"

#define TRAILING	1024U
#define TRAILING_MIN	16U
#define TRAILING_BYTES	(UINT64_C(2) << 20)
#define PATIENCE_NS	INT64_C(60000000000)	/* for a long message */
#define SILENT_MS	10000
#define BACKLOG_BYTES	(UINT64_C(64) << 20)
#define ENTRY_BYTES	128	/* that libraft needs beside an entry's data */

unsigned int
backlog_trailing(struct consensus *c)
{
	uint64_t since = raft_last_applied(&c->raft) -
	    c->snapshot.index, budget = TRAILING_BYTES, entries = TRAILING;

	if (entries > c->host.snapshot_entries)
		entries = c->host.snapshot_entries;
	/* Or is just being sent a state that took long to fetch. */
	if (c->snapshot.entries > c->host.snapshot_entries) {
		budget = c->snapshot.bytes / 2;
		entries = c->snapshot.entries;
	}
	if (c->snapshot.applied_bytes > budget &&
	    since * budget / c->snapshot.applied_bytes < entries)
		entries = since * budget / c->snapshot.applied_bytes;
	return entries < TRAILING_MIN ? TRAILING_MIN : (unsigned int)entries;
}

/* A node whose fetch stands still gives it up after seconds. */
void
backlog_hear(struct consensus *c, struct peer *p,
    const struct raft_append_entries_result *result, raft_index match)
{
	raft_index stored = result->last_log_index;

	if (!consensus_leads(c))
		return;
	if (p->fetching) {
		p->catching_up_ns = now_ns(c);
	} else if (result->rejected == 0 && stored > match) {
		bool is_far_behind = stored + backlog_trailing(c) <
		    raft_commit_index(&c->raft);

		p->catching_up_ns = is_far_behind ? now_ns(c) : 0;
	}
}

/* A log that is longer than the state costs the member more than a snapshot. */
static bool
has_room(struct consensus *c)
{
	uint64_t entries = raft_last_applied(&c->raft) - c->snapshot.index;
	uint64_t bytes = c->snapshot.applied_bytes + entries * ENTRY_BYTES;

	return bytes < MAX(BACKLOG_BYTES, c->snapshot.len) && !c->store.full;
}

bool
backlog_is_catching_up(const struct consensus *c, uint64_t id)
{
	const struct peer *p = members_known(c, id);

	return p->catching_up_ns != 0 && members_hears(c, id, SILENT_MS) &&
	    now_ns(c) - p->catching_up_ns < PATIENCE_NS;
}

bool
backlog_is_needed(struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;

	if (!consensus_leads(c) || !has_room(c))
		return false;
	for (unsigned int i = 0; i < conf->n; i++)
		if (backlog_is_catching_up(c, conf->servers[i].id))
			return true;
	return false;
}
