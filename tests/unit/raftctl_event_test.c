/* raftctl_event_test: when status -f speaks of a split vote. */

#include "cmd/raftctl/monitor/event.h"
#include "tap.h"

#define VOTERS		5
#define TIME_LEN	(sizeof("00:00:00.000 ") - 1)

static struct board board;
static struct events events;

static void
see_node(uint64_t id, enum node_role role, uint64_t term, uint64_t vote)
{
	struct sample sample = { .id = id, .role = role, .term = term,
	    .vote = vote };
	struct lane *lane = board_find_lane(&board, id);

	for (size_t i = 0; i < VOTERS && sample_answers(&sample); i++) {
		sample.members[sample.members_cnt++] = i + 1;
		sample.is_voter[i] = true;
	}
	events_compare(&events, &board, lane, &sample);
	board_update(&board, lane, &sample);
	events_review(&events, &board, &sample);
}

/* n1 and n2 have two votes each, and n5 has not voted. */
static void
begin_tie(void)
{
	board.cnt = 0;
	events = (struct events){ .output = EVENTS_DRAWN };
	for (uint64_t id = 1; id <= VOTERS; id++)
		(void)board_add_lane(&board, id);
	see_node(5, ROLE_FOLLOWER, 2, 0);
	see_node(3, ROLE_FOLLOWER, 3, 1);
	see_node(4, ROLE_FOLLOWER, 3, 2);
	see_node(1, ROLE_CANDIDATE, 3, 1);
	see_node(2, ROLE_CANDIDATE, 3, 2);
}

static size_t
count_events(const char *start)
{
	size_t cnt = 0;

	for (size_t i = 0; i < events.cnt; i++)
		if (strncmp(events.kept[i] + TIME_LEN, start,
		    strlen(start)) == 0)
			cnt++;
	return cnt;
}

int
main(void)
{
	const char *tie = "split vote in term 3: n1 has 2, n2 has 2; 3 needed";

	begin_tie();
	is_uint(count_events("split"), 0, "a voter may still decide");
	see_node(1, ROLE_PRE_CANDIDATE, 3, 1);
	is_uint(count_events(tie), 1, "a candidate gives up");

	begin_tie();
	see_node(5, ROLE_DOWN, 0, 0);
	see_node(1, ROLE_CANDIDATE, 3, 1);
	is_uint(count_events(tie), 1, "the last voter is down");
	see_node(1, ROLE_PRE_CANDIDATE, 3, 1);
	is_uint(count_events("split"), 1, "a term is reported once");

	begin_tie();
	see_node(5, ROLE_FOLLOWER, 3, 2);
	see_node(1, ROLE_PRE_CANDIDATE, 3, 1);
	is_uint(count_events("split"), 0, "a majority is no split");

	begin_tie();
	see_node(5, ROLE_SILENT, 0, 0);
	see_node(2, ROLE_LEADER, 3, 2);
	see_node(1, ROLE_PRE_CANDIDATE, 3, 1);
	is_uint(count_events("split"), 0, "nor is a win by an unseen vote");
	return tap_end();
}
