/*
 * lincheck_verdict: what a run of lincheck knows beside its history, and which
 * verdicts it withdraws for that.
 */

#include "cmd/lincheck/history/faults/experiment_record.h"
#include "cmd/lincheck/judge/order/linz.h"
#include "cmd/lincheck/judge/verdict.h"
#include "cmd/lincheck/run/drive/node_tally.h"

#include "tap.h"

static const struct finding_items lost = { .lost = 1 };
static const struct finding_items diverged = { .diverged = 1 };
static const struct finding_items invented = { .lost = 1, .invented = 1 };

static const struct verdict_doubts none = { .was_interrupted = false };
static const struct verdict_doubts unread = { .unread = "unread" };
static const struct verdict_doubts apart = { .apart = "apart" };
static const struct verdict_doubts untested = { .untested = "untested" };
static const struct verdict_doubts interrupted = { .was_interrupted = true };

static int
status_after(struct verdict verdict, const struct verdict_doubts *doubts)
{
	verdict_withdraw_if_doubtful(&verdict, doubts);
	return verdict_exit_status(&verdict);
}

/* Compare the exit statuses under the five doubts above, in their order. */
static void
has_statuses(struct verdict verdict, const char *want, const char *title)
{
	char got[64];

	(void)snprintf(got, sizeof(got), "%d %d %d %d %d",
	    status_after(verdict, &none), status_after(verdict, &unread),
	    status_after(verdict, &apart), status_after(verdict, &untested),
	    status_after(verdict, &interrupted));
	is_str(got, want, "verdict: %s", title);
}

static struct verdict
blame_items(const struct finding_items *items)
{
	return (struct verdict){ .answer = VERDICT_NO, .level = "eventual",
	    .proof = PROOF_CYCLE, .items = items,
	    .anomaly = linz_anomaly_name(LINZ_LOST_ITEM) };
}

static void
test_verdicts(void)
{
	struct verdict verdict = { .answer = VERDICT_YES,
	    .level = "linearizable", .proof = PROOF_WINDOW };

	has_statuses(verdict, "0 2 0 2 2", "a pass needs a complete run");
	verdict.no_evidence = "no write succeeded";
	has_statuses(verdict, "2 2 2 2 2", "and evidence");
	verdict.answer = VERDICT_NO;
	verdict.anomaly = "stale read";
	has_statuses(verdict, "1 1 1 1 1", "a stale read is beyond doubt");
	verdict.anomaly = linz_anomaly_name(LINZ_LOST_ITEM);
	has_statuses(verdict, "1 1 1 1 2", "an interrupt calls no item lost");
	has_statuses(blame_items(&lost), "1 2 1 1 2",
	    "an item may be at a node that was not read");
	has_statuses(blame_items(&diverged), "1 2 2 1 2",
	    "a replica may have been kept behind");
	has_statuses(blame_items(&invented), "1 1 1 1 2",
	    "no final read excuses an invented item");
	verdict = blame_items(&invented);
	verdict_withdraw_if_doubtful(&verdict, &unread);
	ok(verdict.items == NULL, "verdict: but the lost ones are not counted");
}

/* The final reads last from 1000 to 2000. */
static bool
keeps_apart(int64_t from, int64_t until, double lag_ns)
{
	struct experiment experiment = { .settled_from = 1000, .until = 2000 };
	struct span spans[] = { { .from = 0, .until = 1, .lag_ns = 1e9 },
	    { .from = from, .until = until, .lag_ns = lag_ns } };
	struct faults faults = { .spans = { .list = spans, .cnt = 2 } };

	return experiment_ended_under_fault(&experiment, &faults);
}

/* faults/experiment_record.c: CATCH_UP_TRIPS */
static void
test_apart(void)
{
	ok(keeps_apart(0, 1001, 51), "apart: a slow link reaches the reads");
	ok(keeps_apart(1999, 3000, 51), "apart: it begins during them");
	ok(!keeps_apart(0, 3000, 50), "apart: not if 20 trips fit into them");
	ok(!keeps_apart(0, 1000, 51), "apart: not if it was healed before");
	ok(!keeps_apart(2000, 3000, 51), "apart: not if it begins after them");
}

/* experiment_record.h: WARNING_SUBJECTS_MAX and EXPERIMENT_WARNINGS_MAX */
static void
test_warnings(void)
{
	struct experiment experiment = { .seed = 0 };
	const struct warning *first = &experiment.warnings[0];
	const struct warning *last =
	    &experiment.warnings[EXPERIMENT_WARNINGS_MAX - 1];
	char node[16];

	for (int i = 0; i < 2 * WARNING_SUBJECTS_MAX; i++) {
		(void)snprintf(node, sizeof(node), "n%d", i / 2);
		experiment_warn_of(&experiment, node, "%s has exited", node);
	}
	ok(first->subjects_cnt == WARNING_SUBJECTS_MAX &&
	    !first->has_more_subjects, "warnings: each node is named once");
	experiment_warn_of(&experiment, "other", "%s has exited", "other");
	ok(first->subjects_cnt == WARNING_SUBJECTS_MAX &&
	    first->has_more_subjects, "warnings: one more is not concealed");
	is_uint(first->times, 2 * WARNING_SUBJECTS_MAX + 1,
	    "warnings: all of one kind are counted");
	for (int i = 0; i < EXPERIMENT_WARNINGS_MAX; i++)
		experiment_warn(&experiment, "warning %d", i);
	is_uint(experiment.warnings_cnt, EXPERIMENT_WARNINGS_MAX,
	    "warnings: their number is limited");
	ok(last->times == 2 && strstr(last->text, "left out") != NULL,
	    "warnings: the last one counts those that were left out");
	experiment_release(&experiment);
}

/* The nemesis takes a store for recovered by these counts. */
static void
test_tally(void)
{
	static const size_t last = NODE_SET_MAX - 1;
	struct tally tally = { .answering = 0 };
	struct mono early, late;

	tally_reset(&tally);
	early.ns = tally.since.ns - 1;
	late.ns = tally.since.ns + 1;
	tally_add(&tally, 0, early, OP_OK, true);
	tally_add_probe(&tally, 0, early, OP_OK);
	tally_add(&tally, 1, late, OP_INFO, true);
	is_uint(tally.answering | tally.writing | tally.reading, 0,
	    "tally: neither an old operation nor a timeout is an answer");
	ok(tally.last_write.ns == early.ns && tally.last_attempt.ns == late.ns,
	    "tally: but their times count");
	tally_add(&tally, 2, late, OP_FAIL, true);
	tally_add(&tally, 3, late, OP_FAIL, false);
	tally_add(&tally, 4, late, OP_OK, false);
	tally_add(&tally, last, late, OP_OK, true);
	tally_add_probe(&tally, 5, late, OP_FAIL);
	tally_add_probe(&tally, 6, late, OP_OK);
	is_uint(tally.answering, NODE_BIT(2) | NODE_BIT(3) | NODE_BIT(4) |
	    NODE_BIT(last), "tally: a refusal is an answer");
	is_uint(tally.writing, NODE_BIT(last), "tally: but it is no write");
	is_uint(tally.reading, NODE_BIT(4) | NODE_BIT(6), "tally: and no read");
	is_uint(tally.unread, NODE_BIT(5), "tally: a probe was missed");
	ok(tally.unacked_writes[1] == 1 && tally.unacked_writes[2] == 1 &&
	    tally.unacked_writes[3] == 0, "tally: the vain writes");
	ok(tally_count_writes(&tally, NODE_BIT(last)) == 1 &&
	    tally_count_writes(&tally, ~NODE_BIT(last)) == 0,
	    "tally: the writes of some nodes");
	tally_reset(&tally);
	ok(tally.writing == 0 && tally.last_write.ns == late.ns,
	    "tally: a restart keeps only the times");
}

int
main(void)
{
	test_verdicts();
	test_apart();
	test_warnings();
	test_tally();
	return tap_end();
}
