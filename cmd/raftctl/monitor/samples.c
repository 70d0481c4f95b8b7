/*
 * samples: a lane for each node, with its last sample and its roles over time.
 */

#include "samples.h"

#include <sys/param.h>

#include <string.h>

#include "lib/base/num.h"

#define CUT_OFF_NS	NUM_NS_PER_S	/* News of an election takes time. */
#define CELL_NS		(BOARD_CELL_MS * NUM_NS_PER_MS)

const char *
sample_role_name(const struct sample *sample)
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
sample_answers(const struct sample *sample)
{
	return sample->role >= ROLE_LEARNER;
}

struct lane *
board_find_lane(struct board *board, uint64_t id)
{
	for (size_t i = 0; i < board->cnt; i++)
		if (board->lanes[i].now.id == id)
			return &board->lanes[i];
	return NULL;
}

struct lane *
board_add_lane(struct board *board, uint64_t id)
{
	size_t at = board->cnt;

	if (board->cnt == SEEN_MAX)
		return NULL;
	for (; at > 0 && board->lanes[at - 1].now.id > id; at--)
		board->lanes[at] = board->lanes[at - 1];
	board->cnt++;
	board->lanes[at] = (struct lane){ .now.id = id };
	return &board->lanes[at];
}

void
board_remove_lane(struct board *board, struct lane *lane)
{
	board->cnt--;
	for (; lane < board->lanes + board->cnt; lane++)
		lane[0] = lane[1];
}

static bool
knows_members_better(const struct sample *a, const struct sample *b)
{
	if ((a->role == ROLE_LEADER) != (b->role == ROLE_LEADER))
		return a->role == ROLE_LEADER;
	if (a->role == ROLE_LEADER)
		return a->term > b->term;
	return a->commit > b->commit;
}

/* If no node answers, the last list stays. */
static void
choose_authority(struct board *board)
{
	const struct sample *best = NULL;

	for (size_t i = 0; i < board->cnt; i++) {
		const struct sample *node = &board->lanes[i].now;

		if (node->members_cnt == 0)
			continue;
		if (best == NULL || knows_members_better(node, best))
			best = node;
	}
	if (best != NULL)
		board->authority = *best;
}

static bool
is_out_of_touch(const struct sample *leader, const struct sample *node)
{
	if (!sample_answers(node) || node->id == leader->id)
		return false;
	for (size_t i = 0; i < leader->members_cnt; i++)
		if (leader->members[i] == node->id)
			return leader->is_unheard[i] ||
			    node->leader != leader->id;
	return false;
}

static void
note_contacts(struct board *board, bool is_new_leader, int64_t wall_ns)
{
	bool has_leader = board_count_quorum(board).leader != 0;

	for (size_t i = 0; i < board->cnt; i++) {
		struct lane *lane = &board->lanes[i];
		bool is_apart = has_leader &&
		    is_out_of_touch(&board->authority, &lane->now);

		if (!is_apart)
			lane->apart_ns = 0;
		else if (lane->apart_ns == 0 || is_new_leader)
			lane->apart_ns = wall_ns;
	}
}

bool
lane_is_cut_off(const struct lane *lane)
{
	return lane->apart_ns != 0 &&
	    lane->now.wall_ns - lane->apart_ns >= CUT_OFF_NS;
}

void
board_update(struct board *board, struct lane *lane,
    const struct sample *sample)
{
	enum node_role *cell = &lane->cells[0];
	uint64_t old_authority = board->authority.id;

	lane->now = *sample;
	/* An election may be shorter than a cell, and must still show. */
	if (*cell < ROLE_PRE_CANDIDATE || sample->role > *cell)
		*cell = sample->role;
	choose_authority(board);
	note_contacts(board, board->authority.id != old_authority,
	    sample->wall_ns);
}

/* A cell stays empty until its node is seen, or known to be silent. */
void
board_advance(struct board *board)
{
	int64_t late_ns = mono_now().ns - board->next_cell.ns;
	int64_t due_cnt = late_ns / CELL_NS + 1;
	size_t new_cnt = (size_t)MIN(due_cnt, BOARD_CELLS);

	if (late_ns < 0)
		return;
	board->next_cell.ns += due_cnt * CELL_NS;
	for (size_t i = 0; i < board->cnt; i++) {
		struct lane *lane = &board->lanes[i];

		memmove(lane->cells + new_cnt, lane->cells,
		    (BOARD_CELLS - new_cnt) * sizeof(lane->cells[0]));
		for (size_t cell = 0; cell < new_cnt; cell++)
			lane->cells[cell] = ROLE_UNSEEN;
		if (lane->now.role == ROLE_SILENT)
			lane->cells[0] = ROLE_SILENT;
	}
}

bool
board_has_seen_all(const struct board *board)
{
	for (size_t i = 0; i < board->cnt; i++)
		if (board->lanes[i].now.role == ROLE_UNSEEN)
			return false;
	return true;
}

bool
board_is_member(const struct board *board, uint64_t id)
{
	for (size_t i = 0; i < board->authority.members_cnt; i++)
		if (board->authority.members[i] == id)
			return true;
	return false;
}

bool
board_is_voter(const struct board *board, uint64_t id)
{
	for (size_t i = 0; i < board->authority.members_cnt; i++)
		if (board->authority.members[i] == id)
			return board->authority.is_voter[i];
	return false;
}

struct quorum
board_count_quorum(const struct board *board)
{
	const struct sample *best = &board->authority;
	struct quorum quorum = { 0 };

	for (size_t i = 0; i < board->cnt; i++) {
		const struct sample *node = &board->lanes[i].now;

		if (node->id == best->id && node->role == ROLE_LEADER)
			quorum.leader = node->id;
		if (!board_is_voter(board, node->id))
			continue;
		quorum.voters++;
		if (sample_answers(node))
			quorum.answering++;
		if (node->leader == best->id && node->term == best->term)
			quorum.led++;
	}
	quorum.majority = quorum.voters / 2 + 1;
	return quorum;
}
