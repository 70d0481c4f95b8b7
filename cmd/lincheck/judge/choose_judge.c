/* choose_judge: pass a history to its judge, and withdraw doubtful verdicts. */

#include "choose_judge.h"

#include <errno.h>
#include <stdlib.h>

#include "fill_verdict.h"
#include "cmd/lincheck/common/out_of_memory.h"

/* Names and values in advice are cut off after this many bytes. */
#define FUNCTION_NAME_MAX	40
#define VALUE_MAX		60

/* One attempt to answer a question. */
struct trial {
	const struct question *question;
	struct op_history *history;
	const struct hist_note *note;
	struct verdict *verdict;
	/*
	 * This is the second attempt, with the events ordered by their times.
	 */
	bool by_time;
};

void
format_skipped_functions(const struct op_history *history,
    const struct hist_note *note, struct buf *out)
{
	for (size_t i = 0; i < note->unknown_cnt; i++) {
		size_t len;
		const char *name =
		    op_text(history->values, note->unknown_f[i], &len);

		need(buf_put_str(out, i > 0 ? ", " : ""));
		need(op_print_text(name, len, true, FUNCTION_NAME_MAX, out));
	}
}

/*
 * An operation that was lost or skipped may explain a violation, or be one.
 * Returns why the verdict does not count, or LINZ_DECIDED.
 */
static enum linz_reason
find_doubt_about_history(const struct trial *trial)
{
	const struct hist_note *note = trial->note;
	bool violated = trial->verdict->answer == VERDICT_NO;

	if (trial->by_time && !violated)
		return LINZ_TWO_ORDERS;
	if (note->lost_op)
		return LINZ_CUT;
	if (note->unknown_op || (note->unknown > 0 && violated))
		return LINZ_SKIPPED;
	return LINZ_DECIDED;
}

/* --- objects: is there an order of the operations? ----------------------- */

static bool
reason_applies_to_all_levels(enum linz_reason reason)
{
	return reason == LINZ_EMPTY || reason == LINZ_AMBIGUOUS ||
	    reason == LINZ_CUT || reason == LINZ_SKIPPED ||
	    reason == LINZ_NO_REGISTER || reason == LINZ_TWO_ORDERS;
}

/* For -c all, judge the weaker levels unless linearizability holds. */
static int
judge_weaker_levels(const struct trial *trial, enum linz_reason reason)
{
	struct verdict *verdict = trial->verdict;
	struct verdict_levels *levels = &verdict->levels;
	struct linz_conf conf = trial->question->linz;

	for (enum linz_level i = 0; i <= LINZ_REGULAR; i++)
		levels->list[levels->cnt++] = (struct verdict_level){
		    .name = linz_level_name(i), .answer = verdict->answer };
	if (verdict->answer == VERDICT_YES ||
	    reason_applies_to_all_levels(reason))
		return 0;
	conf.want_order = conf.want_window = false;
	for (enum linz_level i = LINZ_SEQUENTIAL; i <= LINZ_REGULAR; i++) {
		struct verdict_level *level = &levels->list[i];
		struct linz_result weaker;

		conf.level = i;
		if (linz_judge(trial->history, &conf, &weaker) == -1)
			return -1;
		level->answer = convert_search_answer(weaker.verdict);
		level->is_undefined = weaker.reason == LINZ_NO_MEANING;
		verdict->states += weaker.states;
		linz_release_result(&weaker);
	}
	return 0;
}

static void
find_strongest_level(struct verdict_levels *levels)
{
	for (size_t i = 0; i < levels->cnt; i++) {
		const struct verdict_level *level = &levels->list[i];

		if (level->answer == VERDICT_YES) {
			levels->strongest = level->name;
			return;
		}
		if (level->answer == VERDICT_UNKNOWN && !level->is_undefined)
			levels->open = true;
	}
}

static void
add_convergence_advice(struct verdict *verdict)
{
	static const char *const words[] = {
		[VERDICT_YES] = "converged: -c eventual holds",
		[VERDICT_NO] = "did not converge: -c eventual shows why",
		[VERDICT_UNKNOWN] = "may or may not have converged: ",
	};
	const struct finding *eventual = &verdict->results->finding;

	verdict->converged = convert_finding_answer(eventual->verdict);
	need(buf_printf(&verdict->advice, "the %s %s%s\n", eventual->model,
	    words[verdict->converged],
	    verdict->converged == VERDICT_UNKNOWN ? eventual->reason : ""));
}

/* Add hints about convergence, lost items and other initial values. */
static void
add_advice_to_verdict(const struct trial *trial)
{
	struct verdict *verdict = trial->verdict;
	const struct linz_conf *conf = &trial->question->linz;
	const struct linz_result *search = &verdict->results->search;
	struct buf *out = &verdict->advice;
	uint32_t init;
	int found;

	if (search->model == LINZ_SET || search->model == LINZ_COUNTER)
		add_convergence_advice(verdict);
	else if (verdict->results->finding.items.lost > 0 &&
	    search->anomaly != LINZ_LOST_ITEM)
		need(buf_put_str(out, "the queue lost items: -c eventual "
		    "shows the first\n"));
	if (verdict->answer != VERDICT_NO)
		return;
	if (search->model == LINZ_MULTI_REGISTER)
		need(buf_put_str(out, ONLY_LISTS_HAVE_ISOLATION "\n"));
	found = linz_find_initial_value(trial->history, conf, search, &init);
	need(found);
	if (found == 0)
		return;
	need(buf_printf(out, "the history is %s if the initial value was ",
	    linz_level_name(conf->level)));
	need(op_print(trial->history->values, init, VALUE_MAX, out));
	need(buf_put_str(out, ": see --init\n"));
}

/*
 * Return true if single values are written but lists are read, as in Jepsen's
 * comments workload.
 */
static bool
writes_look_like_inserts(const struct op_history *history)
{
	bool written = false, listed = false;

	for (size_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];
		enum op_fn fn = op_fn(history->values, op->f);

		if (fn == OP_WRITE &&
		    op_kind(history->values, op->arg) < OP_LIST) {
			written = true;
		} else if (fn != OP_READ) {
			return false;
		} else if (op->class == OP_OK) {
			if (op_kind(history->values, op->result) < OP_LIST)
				return false;
			listed = true;
		}
	}
	return written && listed;
}

/* Judge the level eventual, too, if its counts or its verdict will be shown. */
static void
judge_eventual_for_counts(const struct trial *trial)
{
	struct verdict *verdict = trial->verdict;
	struct linz_conf conf = trial->question->linz;

	conf.model = verdict->results->search.model;
	if (!conf.want_window)
		return;
	if (!rules_is_set_or_queue(conf.model) && conf.model != LINZ_COUNTER)
		return;
	/* Only at-least-once can lose items and still be linearizable. */
	if (verdict->answer == VERDICT_YES && !trial->question->wants_items &&
	    conf.model != LINZ_AT_LEAST_ONCE)
		return;
	need(rules_check_eventual(trial->history, &conf,
	    &verdict->results->finding));
	fill_verdict_item_counts(verdict);
}

/* Return why the answer of the search does not count, or LINZ_DECIDED. */
static enum linz_reason
find_doubt_about_search(const struct trial *trial)
{
	const struct question *question = trial->question;
	enum linz_reason doubt = find_doubt_about_history(trial);

	if (trial->verdict->answer != VERDICT_NO)
		return doubt;
	if (question->model == MODEL_AUTO && !question->has_init &&
	    writes_look_like_inserts(trial->history))
		return LINZ_NO_REGISTER;
	if (doubt == LINZ_DECIDED && question->ask == ASK_ISOLATION &&
	    question->isolation != TXN_STRICT)
		return LINZ_WEAKER;
	return doubt;
}

static int
judge_by_order_search(const struct trial *trial)
{
	const struct linz_conf *conf = &trial->question->linz;
	struct verdict *verdict = trial->verdict;
	struct linz_result *search = &verdict->results->search;
	enum linz_reason reason;

	verdict->level = linz_level_name(conf->level);
	if (linz_judge(trial->history, conf, search) == -1)
		return -1;
	fill_verdict_from_search(verdict, conf->level);
	reason = find_doubt_about_search(trial);
	if (reason == LINZ_DECIDED || search->reason == LINZ_EMPTY)
		reason = search->reason;
	else
		verdict_set_unknown(verdict, describe_unknown_reason(reason));
	if (verdict->levels.asked && judge_weaker_levels(trial, reason) == -1)
		return -1;
	find_strongest_level(&verdict->levels);
	if (verdict->answer == VERDICT_UNKNOWN && !verdict->window.hit_limit)
		return 0;
	judge_eventual_for_counts(trial);
	if (conf->want_window && verdict->answer != VERDICT_YES)
		add_advice_to_verdict(trial);
	return 0;
}

/* --- the judges that answer with a finding ------------------------------- */

static void
set_verdict_unless_doubtful(const struct trial *trial)
{
	enum linz_reason doubt;

	fill_verdict_from_finding(trial->verdict);
	doubt = find_doubt_about_history(trial);
	if (doubt != LINZ_DECIDED)
		verdict_set_unknown(trial->verdict,
		    describe_unknown_reason(doubt));
}

static int
judge_eventual(const struct trial *trial)
{
	if (rules_check_eventual(trial->history, &trial->question->linz,
	    &trial->verdict->results->finding) == -1)
		return -1;
	set_verdict_unless_doubtful(trial);
	return 0;
}

static int
judge_lists(const struct trial *trial)
{
	const struct question *question = trial->question;
	struct verdict *verdict = trial->verdict;
	bool is_defined = question->isolation != TXN_LEVELS;
	const struct txn_conf conf = {
		.level = is_defined ? question->isolation : TXN_STRICT,
		.nil_any = question->linz.nil_any,
		.init_unknown = question->linz.init_unknown,
		.want_order = question->linz.want_order,
		.want_proof = question->linz.want_window,
		.deadline = question->linz.deadline,
	};
	struct txn_levels all = { 0 };

	verdict->level = txn_level_name(conf.level);
	if (txn_judge(trial->history, &conf, &all,
	    &verdict->results->finding) == -1)
		return -1;
	fill_verdict_levels(verdict, &all);
	set_verdict_unless_doubtful(trial);
	if (!is_defined)
		verdict_set_unknown(verdict, "the level is not defined for "
		    "transactions");
	return 0;
}

static int
judge_ids_or_bank(const struct trial *trial, enum question_model model)
{
	struct verdict *verdict = trial->verdict;
	struct finding *finding = &verdict->results->finding;
	int rc;

	verdict->level = "valid";
	verdict->word_for_no = "invalid";
	if (model == MODEL_IDS)
		rc = rules_check_unique_ids(trial->history, finding);
	else
		rc = rules_check_bank(trial->history, &trial->question->bank,
		    finding);
	if (rc == -1)
		return -1;
	set_verdict_unless_doubtful(trial);
	if (trial->question->level != NULL)
		verdict_set_unknown(verdict, "the model has no levels: leave "
		    "out -c");
	return 0;
}

/* --- choosing the judge -------------------------------------------------- */

static enum question_model
choose_model(const struct question *question, const struct op_history *history)
{
	if (question->model != MODEL_AUTO)
		return question->model;
	for (size_t i = 0; i < history->cnt; i++) {
		enum op_fn fn = op_fn(history->values, history->ops[i].f);

		if (fn == OP_GENERATE || fn == OP_TRANSFER)
			return fn == OP_GENERATE ? MODEL_IDS : MODEL_BANK;
		if (fn != OP_READ)
			return txn_looks_like_list_append(history) ?
			    MODEL_LISTS : MODEL_OBJECT;
	}
	if (question->has_init || question->linz.init_unknown)
		return MODEL_OBJECT;
	return rules_looks_like_bank(history) ? MODEL_BANK : MODEL_OBJECT;
}

static int
call_judge(const struct trial *trial, enum question_model model)
{
	if (model == MODEL_LISTS)
		return judge_lists(trial);
	if (model != MODEL_OBJECT)
		return judge_ids_or_bank(trial, model);
	if (trial->question->ask == ASK_EVENTUAL)
		return judge_eventual(trial);
	return judge_by_order_search(trial);
}

static void
report_refused_op(struct verdict *verdict)
{
	struct judge_results *results = verdict->results;

	if (results->finding.reason != NULL) {
		verdict->misfit = results->finding.bad_op;
		verdict->reason = results->finding.reason;
	} else {
		need(buf_put_byte(&results->search.words, '\0'));
		verdict->misfit = results->search.bad_op;
		verdict->reason = (const char *)results->search.words.data;
	}
	errno = EBADMSG;
}

/*
 * With -c all, name the strongest level that holds, if all above are decided.
 */
static void
choose_verdict_words(struct verdict *verdict, const struct question *question)
{
	const struct verdict_levels *levels = &verdict->levels;

	if (question->level != NULL)
		verdict->level = question->level;
	if (!levels->asked || levels->cnt == 0 || levels->open)
		return;
	verdict->word_for_no = levels->strongest;
	if (levels->strongest == NULL)
		verdict->word_for_no = "none";
}

static int
judge_history_once(const struct trial *trial)
{
	const struct op_history *history = trial->history;
	enum question_model model = choose_model(trial->question, history);
	struct verdict *verdict = trial->verdict;

	*verdict = (struct verdict){ 0 };
	verdict->results = need_memory(calloc(1, sizeof(*verdict->results)));
	verdict->levels.asked = trial->question->ask == ASK_ALL;
	if (call_judge(trial, model) == -1) {
		if (errno == EBADMSG)
			report_refused_op(verdict);
		return -1;
	}
	choose_verdict_words(verdict, trial->question);
	if (verdict->answer == VERDICT_YES && model == MODEL_OBJECT)
		verdict->no_evidence = rules_find_missing_evidence(history,
		    verdict->results->search.model == LINZ_LOG &&
		    history->timed);
	if (verdict->answer == VERDICT_UNKNOWN && trial->note->unknown > 0) {
		need(buf_put_str(&verdict->advice, "no model for this history "
		    "has these functions: "));
		format_skipped_functions(history, trial->note,
		    &verdict->advice);
	}
	return 0;
}

/*
 * If the timestamps order the events differently than the file does, a
 * violation counts only if it shows in both orders.
 */
int
judge_history(const struct question *question, struct op_history *history,
    const struct hist_note *note, struct verdict *verdict)
{
	struct trial trial = { .question = question, .history = history,
	    .note = note, .verdict = verdict };
	size_t cnt = history->cnt;	/* A judge may add operations. */

	if (judge_history_once(&trial) == -1)
		return -1;
	if (verdict->answer != VERDICT_NO || history->by_time == NULL)
		return 0;
	verdict_release(verdict);
	free(history->ops);
	history->ops = history->by_time;
	history->cnt = history->cap = cnt;
	history->by_time = NULL;
	trial.by_time = true;
	return judge_history_once(&trial);
}
