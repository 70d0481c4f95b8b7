/*
 * verdict: read a verdict, and withdraw one that the evidence cannot support.
 */

#include "verdict.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raw_results.h"
#include "lib/base/exits.h"

int
verdict_exit_status(const struct verdict *verdict)
{
	static const int statuses[] = { [VERDICT_UNKNOWN] = EX_NOVERDICT,
	    [VERDICT_YES] = EX_OK, [VERDICT_NO] = EX_NO };

	return statuses[verdict->answer];
}

struct verdict_word
verdict_word(const struct verdict *verdict)
{
	const char *prefix = "", *name = verdict->level;
	struct verdict_word word;

	if (verdict->answer == VERDICT_UNKNOWN)
		name = "unknown";
	else if (verdict->answer == VERDICT_NO && verdict->word_for_no != NULL)
		name = verdict->word_for_no;
	else if (verdict->answer == VERDICT_NO)
		prefix = "not-";
	(void)snprintf(word.text, sizeof(word.text), "%s%s", prefix, name);
	return word;
}

size_t
verdict_proof_ops_cnt(const struct verdict *verdict)
{
	if (verdict->answer != VERDICT_NO)
		return 0;
	if (verdict->proof == PROOF_CYCLE)
		return verdict->cycle.shown_cnt;
	return verdict->window.cnt;
}

uint32_t
verdict_proof_op(const struct verdict *verdict, size_t i)
{
	if (verdict->proof == PROOF_CYCLE)
		return verdict->cycle.shown[i].op;
	return verdict->window.steps[verdict->window.cnt - 1 - i].op;
}

void
verdict_set_unknown(struct verdict *verdict, const char *reason)
{
	verdict->answer = VERDICT_UNKNOWN;
	verdict->reason = reason;
	verdict->items = NULL;
	verdict->order_cnt = 0;
	verdict->levels.cnt = 0;
	if (verdict->proof == PROOF_WINDOW) {
		verdict->window.hit_limit = false;
		verdict->window.other_model = NULL;
	}
}

/* Return true if missing items are the only violation of the level eventual. */
static bool
is_loss_the_only_violation(const struct verdict *verdict)
{
	if (verdict->proof != PROOF_CYCLE || verdict->items == NULL ||
	    verdict->items->invented > 0)
		return false;
	return strcmp(verdict->anomaly, linz_anomaly_name(LINZ_LOST_ITEM)) == 0;
}

/* Return true if the violation would remain even if missing items turned up. */
static bool
violation_survives_late_items(const struct verdict *verdict)
{
	if (verdict->answer != VERDICT_NO ||
	    strcmp(verdict->level, "eventual") == 0)
		return false;
	return verdict->anomaly == NULL ||
	    strcmp(verdict->anomaly, linz_anomaly_name(LINZ_LOST_ITEM)) != 0;
}

/* Return the reason for withdrawing the verdict, or NULL if it holds. */
static const char *
find_reason_to_withdraw(const struct verdict *verdict,
    const struct verdict_doubts *doubts)
{
	if (doubts->was_interrupted && !violation_survives_late_items(verdict))
		return "the run was interrupted";
	if (verdict->answer == VERDICT_NO) {
		if (!is_loss_the_only_violation(verdict))
			return NULL;
		/* If no item is lost everywhere, a replica may just be late. */
		if (doubts->unread == NULL && verdict->items->lost == 0)
			return doubts->apart;
		return doubts->unread;
	}
	if (doubts->untested != NULL)
		return doubts->untested;
	if (doubts->unread != NULL)
		return doubts->unread;
	return verdict->no_evidence;
}

void
verdict_withdraw_if_doubtful(struct verdict *verdict,
    const struct verdict_doubts *doubts)
{
	verdict->no_evidence = find_reason_to_withdraw(verdict, doubts);
	if (verdict->no_evidence != NULL)
		verdict_set_unknown(verdict, verdict->no_evidence);
	/*
	 * Even if the violation remains, the count of lost items is unreliable.
	 */
	if (doubts->unread != NULL || doubts->was_interrupted)
		verdict->items = NULL;
	if (doubts->was_interrupted)
		verdict->advice.len = 0;
}

void
verdict_release(struct verdict *verdict)
{
	if (verdict->proof == PROOF_WINDOW)
		free(verdict->window.steps);
	free(verdict->order);
	buf_release(&verdict->advice);
	linz_release_result(&verdict->results->search);
	finding_release(&verdict->results->finding);
	free(verdict->results);
}
