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
verdict_status(const struct verdict *verdict)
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
verdict_proof_cnt(const struct verdict *verdict)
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
verdict_withdraw(struct verdict *verdict, const char *reason)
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
is_blamed_only_for_loss(const struct verdict *verdict)
{
	if (verdict->proof != PROOF_CYCLE || verdict->items == NULL ||
	    verdict->items->invented > 0)
		return false;
	return strcmp(verdict->anomaly, linz_anomaly_name(LINZ_LOST_ITEM)) == 0;
}

/* Return true if the violation would remain even if missing items turned up. */
static bool
is_proof_complete(const struct verdict *verdict)
{
	if (verdict->answer != VERDICT_NO ||
	    strcmp(verdict->level, "eventual") == 0)
		return false;
	return verdict->anomaly == NULL ||
	    strcmp(verdict->anomaly, linz_anomaly_name(LINZ_LOST_ITEM)) != 0;
}

/* Return the reason for withdrawing the verdict, or NULL if it holds. */
static const char *
choose_doubt(const struct verdict *verdict, const struct verdict_doubts *doubts)
{
	if (doubts->was_interrupted && !is_proof_complete(verdict))
		return "the run was interrupted";
	if (verdict->answer == VERDICT_NO) {
		if (!is_blamed_only_for_loss(verdict))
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
verdict_demand_evidence(struct verdict *verdict,
    const struct verdict_doubts *doubts)
{
	verdict->no_evidence = choose_doubt(verdict, doubts);
	if (verdict->no_evidence != NULL)
		verdict_withdraw(verdict, verdict->no_evidence);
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
	linz_release(&verdict->results->search);
	finding_release(&verdict->results->finding);
	free(verdict->results);
}
