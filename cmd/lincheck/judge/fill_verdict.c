/* fill_verdict: translate each judge's own result into a struct verdict. */

#include "fill_verdict.h"

#include <stdlib.h>

#include "cmd/lincheck/common/out_of_memory.h"

_Static_assert(TXN_LEVELS <= VERDICT_LEVELS_MAX, "a verdict has every level");

static const char *const reasons[] = {
	[LINZ_DECIDED] = "decided",
	[LINZ_EMPTY] = "no completed operation: nothing to check",
	[LINZ_TIME] = "time limit (-W) hit",
	[LINZ_MEMORY] = "memory limit (--memory) hit",
	[LINZ_STATES] = "limit of states hit",
	[LINZ_NO_MEANING] = "the level is defined for reads and writes of "
	    "registers only",
	[LINZ_OVERLAP] = "a process has operations that overlap, so it has "
	    "no order of its own",
	[LINZ_NO_PROCESS] = "operations without a process have no order of "
	    "their own",
	[LINZ_AMBIGUOUS] = "the history fits two models, and their verdicts "
	    "differ: name one with -m",
	[LINZ_CUT] = "the last line is cut off, and the operation lost with "
	    "it may change the verdict: remove the line to judge the rest",
	[LINZ_SKIPPED] = "operations that no model knows were skipped and may "
	    "change the verdict",
	[LINZ_UNKNOWN_START] = "too much may have been there at the start: "
	    "--init-unknown is not for this model and level",
	[LINZ_WEAKER] = "not strict-serializable; " ONLY_LISTS_HAVE_ISOLATION,
	[LINZ_NO_REGISTER] = "single values are written and lists are read, "
	    "which no model does: -m register judges it anyway",
	[LINZ_TWO_ORDERS] = "the order of the file shows a violation that the "
	    "times do not confirm: sort buffered events by time, or remove the "
	    "times if the clocks differ",
};

const char *
describe_unknown_reason(enum linz_reason reason)
{
	return reasons[reason];
}

enum verdict_answer
convert_search_answer(enum linz_verdict answer)
{
	if (answer == LINZ_UNKNOWN)
		return VERDICT_UNKNOWN;
	return answer == LINZ_YES ? VERDICT_YES : VERDICT_NO;
}

enum verdict_answer
convert_finding_answer(enum finding_verdict answer)
{
	if (answer == FINDING_UNKNOWN)
		return VERDICT_UNKNOWN;
	return answer == FINDING_YES ? VERDICT_YES : VERDICT_NO;
}

static void
copy_search_proof(struct window *window, const struct linz_result *search)
{
	*window = (struct window){
		.keyed = search->keyed,
		.key = search->key,
		.placed = search->placed,
		.to_place = search->to_place,
		.cnt = search->window_cnt,
		.culprit = search->culprit,
		.is_least = search->window_least,
		.cropped = search->cropped,
		.start = search->start,
		.longest = search->placed_ops,
		.longest_cnt = search->placed_cnt,
		.why = &search->why,
	};
	window->hit_limit = search->reason >= LINZ_TIME &&
	    search->reason <= LINZ_STATES;
	window->of_lock = search->model == LINZ_LOCK ||
	    search->model == LINZ_MUTEX;
	if (search->reason == LINZ_AMBIGUOUS)
		window->other_model = linz_model_name(search->other);
	window->steps = need_memory(calloc(window->cnt + 1,
	    sizeof(*window->steps)));
	for (size_t i = 0; i < window->cnt; i++) {
		window->steps[i].op = search->window[i].op;
		window->steps[i].optional = search->window[i].optional;
	}
}

void
fill_verdict_from_search(struct verdict *verdict, enum linz_level level)
{
	const struct linz_result *search = &verdict->results->search;

	verdict->answer = convert_search_answer(search->verdict);
	verdict->model = linz_model_name(search->model);
	verdict->reason = reasons[search->reason];
	verdict->anomaly = linz_anomaly_name(search->anomaly);
	verdict->words = &search->words;
	verdict->focus = search->focus;
	verdict->ops = search->ops;
	verdict->keys = search->keys;
	verdict->states = search->states;
	verdict->proof = PROOF_WINDOW;
	copy_search_proof(&verdict->window, search);
	verdict->window.needs_one_order = level != LINZ_REGULAR;
	if (verdict->answer != VERDICT_YES)
		return;
	verdict->order_cnt = search->order_cnt;
	verdict->order = need_memory(calloc(search->order_cnt + 1,
	    sizeof(*verdict->order)));
	for (size_t i = 0; i < search->order_cnt; i++)
		verdict->order[i] = search->order[i].op;
}

/* Without a final read, "0 lost" would be a claim that nothing supports. */
void
fill_verdict_item_counts(struct verdict *verdict)
{
	const struct finding *finding = &verdict->results->finding;
	const struct finding_items *items = &finding->items;

	if (items->is_lost == NULL || finding->verdict == FINDING_UNKNOWN)
		return;
	if (!items->incomplete || items->lost > 0)
		verdict->items = items;
}

void
fill_verdict_from_finding(struct verdict *verdict)
{
	struct finding *finding = &verdict->results->finding;

	verdict->answer = convert_finding_answer(finding->verdict);
	verdict->model = finding->model;
	verdict->reason = finding->reason;
	verdict->anomaly = finding->anomaly;
	verdict->words = &finding->words;
	verdict->focus = finding->focus;
	verdict->ops = finding->ops;
	verdict->keys = finding->keys;
	verdict->proof = PROOF_CYCLE;
	verdict->cycle = (struct cycle){
		.shown = finding->shown,
		.shown_cnt = finding->shown_cnt,
		.term = finding->term,
		.by_time = finding->by_time,
	};
	fill_verdict_item_counts(verdict);
	if (verdict->answer != VERDICT_YES)
		return;
	verdict->no_evidence = finding->no_evidence;
	verdict->missing_appends = finding->missing_appends;
	verdict->order_cnt = finding->order_cnt;
	verdict->order = finding->order;
	finding->order = NULL;
}

void
fill_verdict_levels(struct verdict *verdict, const struct txn_levels *all)
{
	struct verdict_levels *levels = &verdict->levels;

	for (enum txn_level i = 0; i < TXN_LEVELS; i++) {
		levels->list[i].name = txn_level_name(i);
		levels->list[i].answer = convert_finding_answer(all->of[i]);
	}
	levels->cnt = TXN_LEVELS;
	levels->strongest = all->strongest;
	levels->open = all->open;
}
