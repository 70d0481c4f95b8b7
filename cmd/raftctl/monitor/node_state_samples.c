/*
 * node_state_samples: update the timelines of the nodes, and count the quorum
 * from them.
 */

#include "node_state_samples.h"

#include <sys/param.h>

#include <string.h>

#include "lib/base/num.h"

/*
 * A node needs time to learn of a new leader, so it counts as cut off only
 * after this long without contact.
 */
#define CUT_OFF_NS	NUM_NS_PER_S
#define CELL_NS		(TIMELINE_CELL_MS * NUM_NS_PER_MS)

const char *
sample_get_role_name(const struct sample *sample)
{
	static const char *const names[] = {
		[ROLE_UNSEEN] = "",
		[ROLE_DOWN] = node_down,
		[ROLE_SILENT] = node_silent,
		[ROLE_LEARNER] = "learner",
		[ROLE_FOLLOWER] = "follower",
		[ROLE_LEADER] = "leader",
		[ROLE_PRE_CANDIDATE] = "pre-vote",
		[ROLE_CANDIDATE] = "candidate",
	};

	return names[sample->role];
}

bool
sample_has_answer(const struct sample *sample)
{
	return sample->role >= ROLE_LEARNER;
}

struct timeline *
samples_find_timeline(struct samples *samples, uint64_t id)
{
	for (size_t i = 0; i < samples->cnt; i++)
		if (samples->timelines[i].now.id == id)
			return &samples->timelines[i];
	return NULL;
}

struct timeline *
samples_add_timeline(struct samples *samples, uint64_t id)
{
	size_t at = samples->cnt;

	if (samples->cnt == VIEW_NODES_MAX)
		return NULL;
	for (; at > 0 && samples->timelines[at - 1].now.id > id; at--)
		samples->timelines[at] = samples->timelines[at - 1];
	samples->cnt++;
	samples->timelines[at] = (struct timeline){ .now.id = id };
	return &samples->timelines[at];
}

void
samples_remove_timeline(struct samples *samples, struct timeline *timeline)
{
	samples->cnt--;
	for (; timeline < samples->timelines + samples->cnt; timeline++)
		timeline[0] = timeline[1];
}

static bool
has_fresher_member_list(const struct sample *a, const struct sample *b)
{
	if ((a->role == ROLE_LEADER) != (b->role == ROLE_LEADER))
		return a->role == ROLE_LEADER;
	if (a->role == ROLE_LEADER)
		return a->term > b->term;
	return a->commit > b->commit;
}

/*
 * Keep the sample with the best member list, or the old one if no node answers.
 */
static void
choose_member_list(struct samples *samples)
{
	const struct sample *best = NULL;

	for (size_t i = 0; i < samples->cnt; i++) {
		const struct sample *node = &samples->timelines[i].now;

		if (node->members_cnt == 0)
			continue;
		if (best == NULL || has_fresher_member_list(node, best))
			best = node;
	}
	if (best != NULL)
		samples->authority = *best;
}

static bool
lacks_leader_contact(const struct sample *leader, const struct sample *node)
{
	if (!sample_has_answer(node) || node->id == leader->id)
		return false;
	for (size_t i = 0; i < leader->members_cnt; i++)
		if (leader->members[i] == node->id)
			return leader->is_unheard[i] ||
			    node->leader != leader->id;
	return false;
}

static void
update_leader_contacts(struct samples *samples, bool is_new_leader,
    int64_t wall_ns)
{
	bool has_leader = samples_count_quorum(samples).leader != 0;

	for (size_t i = 0; i < samples->cnt; i++) {
		struct timeline *timeline = &samples->timelines[i];
		bool lacks_contact = has_leader &&
		    lacks_leader_contact(&samples->authority, &timeline->now);

		if (!lacks_contact)
			timeline->contact_lost_ns = 0;
		else if (timeline->contact_lost_ns == 0 || is_new_leader)
			timeline->contact_lost_ns = wall_ns;
	}
}

bool
is_cut_off_from_leader(const struct timeline *timeline)
{
	return timeline->contact_lost_ns != 0 &&
	    timeline->now.wall_ns - timeline->contact_lost_ns >= CUT_OFF_NS;
}

void
samples_update_node(struct samples *samples, struct timeline *timeline,
    const struct sample *sample)
{
	enum node_role *cell = &timeline->cells[0];
	uint64_t old_authority = samples->authority.id;

	timeline->now = *sample;
	/*
	 * Keep a candidate's role in the cell, so that a short election shows.
	 */
	if (*cell < ROLE_PRE_CANDIDATE || sample->role > *cell)
		*cell = sample->role;
	choose_member_list(samples);
	update_leader_contacts(samples, samples->authority.id != old_authority,
	    sample->wall_ns);
}

/* A cell stays empty until its node is seen, or known to be silent. */
void
samples_advance_time(struct samples *samples)
{
	int64_t late_ns = mono_now().ns - samples->next_cell.ns;
	int64_t due_cnt = late_ns / CELL_NS + 1;
	size_t new_cnt = (size_t)MIN(due_cnt, TIMELINE_CELLS);

	if (late_ns < 0)
		return;
	samples->next_cell.ns += due_cnt * CELL_NS;
	for (size_t i = 0; i < samples->cnt; i++) {
		struct timeline *timeline = &samples->timelines[i];

		memmove(timeline->cells + new_cnt, timeline->cells,
		    (TIMELINE_CELLS - new_cnt) * sizeof(timeline->cells[0]));
		for (size_t cell = 0; cell < new_cnt; cell++)
			timeline->cells[cell] = ROLE_UNSEEN;
		if (timeline->now.role == ROLE_SILENT)
			timeline->cells[0] = ROLE_SILENT;
	}
}

bool
samples_cover_all_nodes(const struct samples *samples)
{
	for (size_t i = 0; i < samples->cnt; i++)
		if (samples->timelines[i].now.role == ROLE_UNSEEN)
			return false;
	return true;
}

bool
samples_is_member(const struct samples *samples, uint64_t id)
{
	for (size_t i = 0; i < samples->authority.members_cnt; i++)
		if (samples->authority.members[i] == id)
			return true;
	return false;
}

bool
samples_is_voter(const struct samples *samples, uint64_t id)
{
	for (size_t i = 0; i < samples->authority.members_cnt; i++)
		if (samples->authority.members[i] == id)
			return samples->authority.is_voter[i];
	return false;
}

struct quorum
samples_count_quorum(const struct samples *samples)
{
	const struct sample *best = &samples->authority;
	struct quorum quorum = { 0 };

	for (size_t i = 0; i < samples->cnt; i++) {
		const struct sample *node = &samples->timelines[i].now;

		if (node->id == best->id && node->role == ROLE_LEADER)
			quorum.leader = node->id;
		if (!samples_is_voter(samples, node->id))
			continue;
		quorum.voters++;
		if (sample_has_answer(node))
			quorum.answering++;
		if (node->leader == best->id && node->term == best->term)
			quorum.led++;
	}
	quorum.majority = quorum.voters / 2 + 1;
	return quorum;
}
