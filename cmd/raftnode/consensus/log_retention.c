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

#define TRAILING		1024U
#define TRAILING_MIN		16U
#define TRAILING_BYTES		(UINT64_C(2) << 20)
/* One long message may take this long to arrive. */
#define PROGRESS_TIMEOUT_NS	INT64_C(60000000000)
#define SILENT_MS		10000
#define BACKLOG_BYTES		(UINT64_C(64) << 20)
#define ENTRY_BYTES		128	/* libraft's overhead for each entry. */

unsigned int
retention_count_kept_entries(struct consensus *c)
{
	uint64_t since = raft_last_applied(&c->raft) - c->snapshot.index,
	    budget = TRAILING_BYTES, entries = TRAILING;

	if (entries > c->host.snapshot_entries)
		entries = c->host.snapshot_entries;
	/* A large state takes long to fetch, so keep more entries with it. */
	if (c->snapshot.entries > c->host.snapshot_entries) {
		budget = c->snapshot.bytes / 2;
		entries = c->snapshot.entries;
	}
	if (c->snapshot.applied_bytes > budget &&
	    since * budget / c->snapshot.applied_bytes < entries)
		entries = since * budget / c->snapshot.applied_bytes;
	return entries < TRAILING_MIN ? TRAILING_MIN : (unsigned int)entries;
}

/* Fetching counts as progress, because a node aborts a stalled fetch itself. */
void
retention_track_progress(struct consensus *c, struct peer *peer,
    const struct raft_append_entries_result *result, raft_index match)
{
	raft_index stored = result->last_log_index;

	if (!consensus_is_leader(c))
		return;
	if (peer->fetching) {
		peer->catching_up_ns = now_ns(c);
	} else if (result->rejected == 0 && stored > match) {
		bool is_far_behind = stored + retention_count_kept_entries(c) <
		    raft_commit_index(&c->raft);

		peer->catching_up_ns = is_far_behind ? now_ns(c) : 0;
	}
}

/* Once the log is larger than the state, a snapshot is cheaper to send. */
static bool
can_log_grow(struct consensus *c)
{
	uint64_t entries = raft_last_applied(&c->raft) - c->snapshot.index;
	uint64_t bytes = c->snapshot.applied_bytes + entries * ENTRY_BYTES;

	return bytes < MAX(BACKLOG_BYTES, c->snapshot.len) && !c->store.full;
}

bool
retention_is_catching_up(const struct consensus *c, uint64_t id)
{
	const struct peer *peer = members_get_peer(c, id);

	return peer->catching_up_ns != 0 &&
	    members_seen_within(c, id, SILENT_MS) &&
	    now_ns(c) - peer->catching_up_ns < PROGRESS_TIMEOUT_NS;
}

bool
retention_delays_snapshot(struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;

	if (!consensus_is_leader(c) || !can_log_grow(c))
		return false;
	for (unsigned int i = 0; i < conf->n; i++)
		if (retention_is_catching_up(c, conf->servers[i].id))
			return true;
	return false;
}
