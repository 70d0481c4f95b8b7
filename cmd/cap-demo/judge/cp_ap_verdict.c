/*
 * cp_ap_verdict: decide whether each level behaved CP or AP, and explain why.
 *
 * lincheck has judged its consistency, and availability.c its availability.
 */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "judge.h"
#include "lib/base/exits.h"

/*
 * A probed node that cannot be read at the end has crashed, whatever the
 * partition did.  clients_wait_converged() detects a crash of our replicas.
 */
static bool
has_crashed_node(const struct recording *recording,
    const struct availability *availability)
{
	return is_probe(recording) && availability->unreadable != 0;
}

/*
 * Did our replicas fail more than a quarter of the operations even before the
 * partition?  Such a run says nothing about the partition.
 */
static bool
was_overloaded_before_cut(const struct recording *recording,
    const struct availability *availability)
{
	return !is_probe(recording) &&
	    availability->base_unanswered > availability->base_asked / 4;
}

/*
 * Did the nodes end up different under a fault that we did not set?  They
 * cannot be expected to agree then.
 */
static bool
diverged_under_other_fault(const struct recording *recording,
    unsigned int level)
{
	return recording->nodes_differ[level] &&
	    recording->facts.other_fault[0] != '\0';
}

/* May traffic have crossed the partition, or did it end too early? */
static bool
partition_may_have_leaked(const struct facts *facts)
{
	return facts->is_partial || facts->bypassed ||
	    facts_cut_was_lifted(facts) ||
	    facts_exited_callers_crossed(facts) ||
	    facts_find_leaking_node(facts) != NULL;
}

/*
 * Does the run show how the partition affected this level?
 * explain_inconclusive() has a sentence for each reason why it may not.
 */
static bool
is_conclusive(const struct recording *recording, const struct results *results,
    unsigned int level)
{
	const struct availability *availability = &results->availability[level];
	const struct facts *facts = &recording->facts;

	/* The partition must have held, and no other fault have interfered. */
	if (!results->cut_blocked_traffic || partition_may_have_leaked(facts) ||
	    facts->foreign_verb[0] != '\0' ||
	    diverged_under_other_fault(recording, level))
		return false;
	/* The load must have reached every side, and got clear answers. */
	if (availability->asked == 0 || facts->left_out[0] != '\0' ||
	    recording->unexpected_puts[level].cnt > 0)
		return false;
	/* The store must have worked before and after the partition. */
	if (was_overloaded_before_cut(recording, availability) ||
	    has_crashed_node(recording, availability) ||
	    availability->down != 0)
		return false;
	/* Either some node clearly stopped, or all clearly kept answering. */
	return availability->stopped != 0 ||
	    (!availability->rate_dropped && availability->unproven == 0);
}

enum verdict
judge_choose_verdict(const struct recording *recording,
    const struct results *results, unsigned int level)
{
	const struct check_result *check = &results->checks[level];
	const struct availability *availability = &results->availability[level];
	bool answered = availability->stopped == 0;

	if (check->status == CHECK_NOT_RUN)
		return NOT_ASKED;
	if (!is_conclusive(recording, results, level))
		return INCONCLUSIVE;
	if (check->status == CHECK_PASSED && !answered)
		return BEHAVED_CP;
	if (check->status == CHECK_FAILED)
		return answered ? BEHAVED_AP : BEHAVED_NEITHER;
	return INCONCLUSIVE;
}

bool
judge_nodes_diverged(const struct recording *recording,
    const struct results *results)
{
	bool excused = false;

	for (unsigned int level = 0; level < LEVELS; level++)
		excused |= results->availability[level].unreadable != 0 ||
		    diverged_under_other_fault(recording, level);
	return is_probe(recording) && recording->healed_ns != -1 &&
	    !results->converged && !excused;
}

bool
judge_keys_vanished(const struct recording *recording)
{
	bool written[KEYS_MAX] = { false }, empty[KEYS_MAX] = { false };
	bool any = false;

	for (size_t i = 0; is_probe(recording) && i < recording->ops_cnt; i++) {
		const struct op *op = &recording->ops[i];

		if (op->level != REGWIRE_EVENTUAL || !op_succeeded(op))
			continue;
		if (op->is_put)
			written[op->key] = true;
		else if (op->phase == FINAL)
			empty[op->key] = !op_read_known_value(recording, op) &&
			    !op->torn;
	}
	for (size_t key = 0; key < KEYS_MAX; key++)
		any |= written[key] && empty[key];
	return any && !diverged_under_other_fault(recording, REGWIRE_EVENTUAL);
}

unsigned int
judge_count_weak_writer_losses(const struct recording *recording,
    const struct results *results)
{
	const struct write_stats *strong =
	    &results->write_stats[STRONG_KEYS][REGWIRE_STRONG];

	if (!recording->options->weak_writer)
		return 0;
	return strong->lost_read + strong->lost_unread;
}

/*
 * Were strong operations correct only if the eventual writes of --weak-writer
 * are ignored?
 */
static bool
was_hurt_by_weak_writer(const struct recording *recording,
    const struct results *results, int level)
{
	if (level != REGWIRE_STRONG || results->checks[level].status != 0)
		return false;
	return results->weak_writer_check.status == CHECK_FAILED ||
	    judge_count_weak_writer_losses(recording, results) > 0;
}

/* Did the nodes of a store agree on a value that had been overwritten? */
static bool
agreed_on_stale_value(const struct recording *recording,
    const struct results *results, int level)
{
	bool any = false;

	for (size_t key = 0; key < recording->keys_cnt; key++)
		any |= (int)recording->keys[key].level == level &&
		    results->ended_stale[key];
	return any && is_probe(recording) && !recording->nodes_differ[level];
}

/* --- the verdict in words ------------------------------------------------- */

static void
append_text(struct buf *out, const char *text)
{
	if (buf_put_str(out, text) == -1)
		err(EX_OSERR, NULL);
}

/* Append the names of a set of nodes, as in "n1, n2 and n3". */
static void
append_node_names(struct buf *out, const struct recording *recording,
    uint32_t set)
{
	int left = __builtin_popcount(set);

	for (unsigned int i = 1; i <= recording->facts.nodes_cnt; i++) {
		if ((set & 1U << i) == 0)
			continue;
		append_text(out, recording->facts.names[i]);
		left--;
		append_text(out, left > 1 ? ", " : left == 1 ? " and " : "");
	}
}

/* Append a set of nodes by side, as in "n1 and n2 (minority side)". */
static void
append_nodes_by_side(struct buf *out, const struct recording *recording,
    uint32_t set)
{
	for (int side = 0; side < SIDES; side++) {
		uint32_t on_side = 0;

		for (unsigned int i = 1; i <= recording->facts.nodes_cnt; i++)
			if (recording->facts.side[i] == (enum side)side)
				on_side |= set & 1U << i;
		if (on_side == 0)
			continue;
		append_node_names(out, recording, on_side);
		append_text(out, " (");
		append_text(out, side_names[side]);
		append_text(out, " side)");
		set &= ~on_side;
		append_text(out, set != 0 ? " and " : "");
	}
}

/*
 * Explain which operations failed in probe's warm-up, so that it made no
 * partition.  They may belong to the other level.
 */
static void
explain_failed_warm_up(struct buf *out, const struct recording *recording,
    const struct results *results, int level)
{
	const struct availability *availability = &results->availability[level];

	append_text(out, "no ");
	if (judge_worked_before_cut(availability)) {
		availability = &results->availability[LEVELS - 1 - level];
		append_text(out, level_names[LEVELS - 1 - level]);
		append_text(out, " ");
	}
	if (availability->base_puts == 0) {
		append_text(out, "put succeeded before the partition");
	} else if (availability->no_gets != 0) {
		append_text(out, "get succeeded before the partition at ");
		append_node_names(out, recording, availability->no_gets);
	} else {
		append_text(out,
		    "get returned a value before the partition at ");
		append_node_names(out, recording, availability->no_values);
	}
}

/*
 * Return advice on an option that makes strong operations fail at any load, or
 * else the fallback.
 */
static const char *
choose_option_advice(const struct recording *recording, int level,
    const char *fallback)
{
	if (level != REGWIRE_STRONG)
		return fallback;
	if (recording->declined > 0)
		return "replicas refused each other's clocks; try a larger "
		    "--max-skew";
	if (recording->options->timeout_ns <= 4 * recording->options->delay_ns)
		return "a write takes four times --delay; try a longer "
		    "--timeout";
	return fallback;
}

static void
explain_overload(struct buf *out, const struct recording *recording,
    const struct availability *availability, int level)
{
	unsigned int failed_early = availability->base_unanswered -
	    availability->base_cut_off;

	if (buf_printf(out, "%u of %u that began before the partition went "
	    "unanswered; %s", availability->base_unanswered,
	    availability->base_asked, choose_option_advice(recording, level,
	    failed_early > availability->base_asked / 4 ?
	    "try a lower rate (-r)" : "try a longer run (-W)")) == -1)
		err(EX_OSERR, NULL);
}

static void
append_other_fault(struct buf *out, const struct recording *recording)
{
	if (recording->facts.other_fault[0] != '\0' &&
	    buf_printf(out, "; another fault %s",
	    recording->facts.other_fault) == -1)
		err(EX_OSERR, NULL);
}

/* Append the first reason that applies for giving this level no verdict. */
static void
explain_inconclusive(struct buf *out, const struct recording *recording,
    const struct results *results, int level)
{
	const struct availability *availability = &results->availability[level];
	const struct unexpected_output *output =
	    &recording->unexpected_puts[level];

	if (recording->healed_ns == -1) {
		explain_failed_warm_up(out, recording, results, level);
	} else if (output->cnt > 0) {
		if (buf_printf(out,
		    "%zu puts exited with 0 but printed something "
		    "new, such as \"%s\"; a put that fails must exit with "
		    "another status",
		    output->cnt, output->text) == -1)
			err(EX_OSERR, NULL);
	} else if (was_overloaded_before_cut(recording, availability)) {
		explain_overload(out, recording, availability, level);
	} else if (availability->asked == 0) {
		append_text(out, "nothing was asked during the partition");
	} else if (has_crashed_node(recording, availability)) {
		append_text(out,
		    "a key could not be read after the partition at ");
		append_node_names(out, recording, availability->unreadable);
	} else if (recording->facts.is_partial) {
		append_text(out,
		    "the partition need not block every connection; give it "
		    "no p or count");
	} else if (recording->facts.bypassed) {
		append_text(out,
		    "a direct connection between nodes bypasses the "
		    "partition; see partsim log");
	} else if (facts_cut_was_lifted(&recording->facts)) {
		append_text(out,
		    "another user of the net ended or changed the partition");
	} else if (facts_exited_callers_crossed(&recording->facts)) {
		append_text(out,
		    "callers that were gone too soon to be recognised may "
		    "have talked past the partition; give the nodes links or "
		    "source addresses of their own");
	} else if (facts_find_leaking_node(&recording->facts) != NULL) {
		append_text(out,
		    "an unknown caller talked past the partition; tell partsim "
		    "the pid of ");
		append_text(out, facts_find_leaking_node(&recording->facts));
	} else if (!results->cut_blocked_traffic) {
		append_text(out, "the partition held up no traffic");
		append_other_fault(out, recording);
	} else if (diverged_under_other_fault(recording, (unsigned int)level)) {
		append_text(out, "the nodes differ in the end");
		append_other_fault(out, recording);
	} else if (recording->facts.foreign_verb[0] != '\0') {
		/* Refer to partsim's log only if the net outlives the run. */
		if (buf_printf(out,
		    "another user of the net changed its faults "
		    "during the %s (%s \"%s\"%s)",
		    recording->options->verb,
		    is_probe(recording) ? "see" : "with",
		    recording->facts.foreign_verb,
		    is_probe(recording) ? " in partsim log" : "") == -1)
			err(EX_OSERR, NULL);
	} else if (availability->down != 0) {
		append_node_names(out, recording, availability->down);
		append_text(out, " stopped answering and did not recover after "
		    "healing; ");
		append_text(out,
		    choose_option_advice(recording, level,
		    "check the store, or try a lower rate "
		    "(-r) or a longer run (-W)"));
	} else if (results->checks[level].status == CHECK_UNDECIDED) {
		append_text(out, "lincheck could not judge the history");
	} else if (recording->facts.left_out[0] != '\0') {
		append_text(out, "no --node is on the side of ");
		append_text(out, recording->facts.left_out);
	} else if (availability->rate_dropped) {
		append_text(out,
		    "fewer were answered during the partition, but no node "
		    "clearly stopped; try a longer run (-W)");
	} else if (availability->unproven != 0) {
		append_text(out,
		    "too little was asked during the partition at ");
		append_node_names(out, recording, availability->unproven);
	} else if (was_hurt_by_weak_writer(recording, results, level)) {
		append_text(out, "no node stopped answering");
	} else {
		append_text(out,
		    "they stayed right and no node stopped answering, so "
		    "the partition did not show");
	}
}

static void
append_verdict(struct buf *out, const struct recording *recording,
    const struct results *results, int level)
{
	const char *name = level == REGWIRE_STRONG ?
	    "Strong operations " : "Eventual operations ";
	const struct check_result *check = &results->checks[level];
	const struct availability *availability = &results->availability[level];

	switch (results->verdict[level]) {
	case BEHAVED_CP:
		append_text(out, name);
		if (was_hurt_by_weak_writer(recording, results, level))
			append_text(out,
			    "were right only among themselves, and ");
		else
			append_text(out, "stayed right, but ");
		append_nodes_by_side(out, recording, availability->stopped);
		append_text(out, " stopped answering");
		break;
	case BEHAVED_AP:
		append_text(out, name);
		append_text(out,
		    "were answered on every side, but were not always "
		    "right");
		break;
	case BEHAVED_NEITHER:
		append_text(out, name);
		append_text(out, "were not always right, and ");
		append_nodes_by_side(out, recording, availability->stopped);
		append_text(out, " stopped answering");
		break;
	case INCONCLUSIVE:
	case NOT_ASKED:
		if (check->status == CHECK_FAILED &&
		    recording->healed_ns != -1) {
			append_text(out, name);
			append_text(out,
			    "were not always right; no verdict on their "
			    "availability: ");
		} else {
			append_text(out,
			    level == REGWIRE_STRONG ? "No verdict on strong "
			    "operations: " : "No verdict on eventual "
			    "operations: ");
		}
		explain_inconclusive(out, recording, results, level);
		break;
	}
	append_text(out, ".");
}

static void
explain_weak_writer_damage(struct buf *out, const struct recording *recording,
    const struct results *results)
{
	unsigned int undone = judge_count_weak_writer_losses(recording,
	    results);
	bool reads_were_wrong =
	    results->weak_writer_check.status == CHECK_FAILED;

	append_text(out, " Eventual writes to their keys ");
	if (undone > 0 && buf_printf(out, "undid %u acknowledged write%s",
	    undone, undone == 1 ? "" : "s") == -1)
		err(EX_OSERR, NULL);
	if (undone > 0 && reads_were_wrong)
		append_text(out, " and ");
	if (reads_were_wrong)
		append_text(out, "made reads wrong");
	append_text(out, ".");
}

char *
judge_explain_verdict(const struct recording *recording,
    const struct results *results, int level)
{
	const struct availability *availability = &results->availability[level];
	const struct unexpected_output *output =
	    &recording->unexpected_gets[level];
	struct buf out = { 0 };
	unsigned int refused_but_read = 0;

	append_verdict(&out, recording, results, level);
	if (was_hurt_by_weak_writer(recording, results, level))
		explain_weak_writer_damage(&out, recording, results);
	if (results->corrupt_reads[level] > 0 &&
	    buf_printf(&out,
	    " %u gets returned a "
	    "value that was never written to their key.",
	    results->corrupt_reads[level]) == -1)
		err(EX_OSERR, NULL);
	for (int class = 0; class < REGISTERS; class++)
		refused_but_read +=
		    results->write_stats[class][level].refused_but_read;
	if (refused_but_read > 0 &&
	    buf_printf(&out, " %u refused writes were read: "
	    "%s.", refused_but_read,
	    is_probe(recording) ? "a status of --fail-status proves "
	    "nothing" : "this is a bug") == -1)
		err(EX_OSERR, NULL);
	if (is_probe(recording) && availability->no_puts != 0 &&
	    availability->base_puts > 0) {
		append_text(&out, " No put succeeded before the partition at ");
		append_node_names(&out, recording, availability->no_puts);
		append_text(&out, ".");
	}
	if (recording->nodes_differ[level] &&
	    judge_nodes_diverged(recording, results))
		append_text(&out,
		    " After the partition the nodes stayed different.");
	if (agreed_on_stale_value(recording, results, level))
		append_text(&out,
		    " In the end the nodes agreed on a value that a later, "
		    "acknowledged write should have replaced.");
	if (level == REGWIRE_EVENTUAL && judge_keys_vanished(recording))
		append_text(&out,
		    " Keys that had been written were empty at the end.");
	if ((output->cnt > 0 && buf_printf(&out, " %zu gets printed something "
	    "that was never put, such as \"%s\".", output->cnt,
	    output->text) == -1) || buf_put_byte(&out, '\0') == -1)
		err(EX_OSERR, NULL);
	return (char *)out.data;
}
