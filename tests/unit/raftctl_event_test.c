/* raftctl_event_test: what status -f makes of the samples that it gets. */

#include "tap.h"
#include "cmd/raftctl/monitor/log_grid.h"
#include "cmd/raftctl/monitor/report_events.h"
#include "lib/base/num.h"

#define VOTERS		5
#define TIME_LEN	(sizeof("00:00:00.000 ") - 1)

static struct samples samples;
static struct events events;

static void
see_sample(struct sample sample)
{
	struct timeline *timeline = samples_find_timeline(&samples, sample.id);

	for (size_t i = 0; i < VOTERS && sample_has_answer(&sample); i++) {
		sample.members[sample.members_cnt++] = i + 1;
		sample.is_voter[i] = true;
	}
	events_report_node(&events, &samples, timeline, &sample);
	samples_update_node(&samples, timeline, &sample);
	events_report_cluster(&events, &samples, &sample);
}

static void
see_node(uint64_t id, enum node_role role, uint64_t term, uint64_t vote)
{
	see_sample((struct sample){ .id = id, .role = role, .term = term,
	    .vote = vote });
}

static void
begin_board(void)
{
	samples.cnt = 0;
	events = (struct events){ .output = EVENTS_DRAWN };
	for (uint64_t id = 1; id <= VOTERS; id++)
		(void)samples_add_timeline(&samples, id);
}

/* n1 and n2 have two votes each, and n5 has not voted. */
static void
begin_tie(void)
{
	begin_board();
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

static void
test_split_votes(void)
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
}

static void
see_drop(uint64_t id, struct drop drop)
{
	see_sample((struct sample){ .id = id, .role = ROLE_FOLLOWER,
	    .dropped = drop });
}

static void
test_drops(void)
{
	const struct drop two = { 5, 6, 2, 2 };

	begin_board();
	see_node(1, ROLE_SILENT, 0, 0);
	see_drop(1, two);
	is_uint(count_events("n1 drops"), 0, "an old drop is no news");
	see_drop(1, (struct drop){ 9, 9, 4, 4 });
	is_uint(count_events("n1 drops entry 9 of term 4"), 1, "a new one is");
	see_node(1, ROLE_SILENT, 0, 0);
	see_drop(1, (struct drop){ 9, 9, 4, 4 });
	is_uint(count_events("n1 drops"), 1, "a drop is reported once");
	see_drop(1, (struct drop){ 10, 12, 5, 6 });
	is_uint(count_events("n1 drops entries 10 to 12 of terms 5 to 6"), 1,
	    "a drop across terms");
	see_node(2, ROLE_DOWN, 0, 0);
	see_drop(2, two);
	is_uint(count_events("n2 drops entries 5 to 6 of term 2"), 1,
	    "a node that was down has just dropped them");
}

/* n1 leads, n2 knows no leader, n3 is not heard, and n4 is down. */
static void
see_partition(int64_t ms)
{
	struct sample node = { .wall_ns = ms * NUM_NS_PER_MS, .term = 2 };

	for (node.id = 1; node.id <= VOTERS; node.id++) {
		node.role = node.id == 1 ? ROLE_LEADER : ROLE_FOLLOWER;
		if (node.id == 4)
			node.role = ROLE_DOWN;
		node.leader = node.id == 2 ? 0 : 1;
		node.is_unheard[2] = node.is_unheard[3] = node.id == 1;
		see_sample(node);
	}
}

static void
test_reach(void)
{
	begin_board();
	see_partition(1000);
	see_partition(1900);
	is_str(events.reach, "", "news of a leader may take a moment");
	see_partition(2000);
	is_str(events.reach, "n2, n3 cannot reach the leader n1",
	    "either direction counts, but not a node that is down");
	see_node(1, ROLE_FOLLOWER, 2, 0);
	is_str(events.reach, "", "nobody is cut off from no leader");
}

static void
expect_row(const struct log_grid *grid, uint64_t id, const char *want,
    const char *title)
{
	char row[LOG_GRID_ROW_MAX];

	log_grid_format_row(grid, &samples_find_timeline(&samples, id)->now,
	    row);
	is_str(row, want, "%s", title);
}

static void
see_log(struct sample sample)
{
	sample.role = ROLE_FOLLOWER;
	while (sample.terms[sample.terms_cnt] != 0)
		sample.terms_cnt++;
	see_sample(sample);
}

static void
test_entries(void)
{
	char heading[LOG_GRID_ROW_MAX];
	struct log_grid grid;

	begin_board();
	see_log((struct sample){ .id = 1, .commit = 7, .last = 8,
	    .terms = { 2, 2, 1 } });
	see_log((struct sample){ .id = 2, .commit = 9, .last = 9,
	    .terms = { 10, 10, 2, 1 } });
	see_log((struct sample){ .id = 3, .commit = 6, .last = 7 });
	see_log((struct sample){ .id = 4, .commit = 2, .last = 3,
	    .terms = { 1, 1, 1 } });
	see_node(5, ROLE_DOWN, 0, 0);
	grid = log_grid_choose_columns(&samples, 40);
	log_grid_format_heading(&grid, heading);
	is_str(heading, "   6    7    8    9   terms; [committed]", "indexes");
	expect_row(&grid, 1, " [ 1] [ 2]   2 ", "an uncommitted entry");
	expect_row(&grid, 2, " [ 1] [ 2] [10] [10]", "the longest log");
	expect_row(&grid, 3, " [ ?]   ? ", "a node that gives no terms");
	expect_row(&grid, 4, " behind; entries 2 to 3: [ 1]   1 ",
	    "a log that ends before the others");
	expect_row(&grid, 5, "", "a node that is down");

	see_log((struct sample){ .id = 2, .last = 123456, .terms = { 3 } });
	grid = log_grid_choose_columns(&samples, 40);
	log_grid_format_heading(&grid, heading);
	is_str(heading, "     123454  123456   terms; [committed]",
	    "wide indexes leave columns out");
}

int
main(void)
{
	test_split_votes();
	test_drops();
	test_reach();
	test_entries();
	return tap_end();
}
