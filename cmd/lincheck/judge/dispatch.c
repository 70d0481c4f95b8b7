/* dispatch: see dispatch.h. */

#include "dispatch.h"

#include <errno.h>
#include <stdlib.h>

#include "fill_verdict.h"
#include "cmd/lincheck/common/need.h"

/* One attempt to answer a question. */
struct trial {
	const struct question *question;
	struct op_history *h;
	const struct hist_note *note;
	struct verdict *verdict;
	bool by_time;			/* The order of the file has failed. */
};

void
question_list_skipped(const struct op_history *h, const struct hist_note *note,
    struct buf *out)
{
	for (size_t i = 0; i < note->unknown_cnt; i++) {
		size_t len;
		const char *name = op_text(h->values, note->unknown_f[i], &len);

		need(buf_put_str(out, i > 0 ? ", " : ""));
		need(op_print_text(name, len, true, 40, out));
	}
}

/*
 * An operation that was lost or skipped may explain a violation, or be one.
 * Returns why the verdict does not count, or LINZ_DECIDED.
 */
static enum linz_reason
doubt_history(const struct trial *trial)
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
applies_to_all_levels(enum linz_reason reason)
{
	return reason == LINZ_EMPTY || reason == LINZ_AMBIGUOUS ||
	    reason == LINZ_CUT || reason == LINZ_SKIPPED ||
	    reason == LINZ_NO_REGISTER || reason == LINZ_TWO_ORDERS;
}

/* -c all: the weaker levels, once the strongest does not hold. */
static int
judge_weaker_levels(const struct trial *trial, enum linz_reason reason)
{
	struct verdict *verdict = trial->verdict;
	struct verdict_levels *levels = &verdict->levels;
	struct linz_conf conf = trial->question->linz;

	for (enum linz_level i = 0; i <= LINZ_REGULAR; i++)
		levels->list[levels->cnt++] = (struct verdict_level){
		    .name = linz_level_name(i), .answer = verdict->answer };
	if (verdict->answer == VERDICT_YES || applies_to_all_levels(reason))
		return 0;
	conf.want_order = conf.want_window = false;
	for (enum linz_level i = LINZ_SEQUENTIAL; i <= LINZ_REGULAR; i++) {
		struct verdict_level *level = &levels->list[i];
		struct linz_result weaker;

		conf.level = i;
		if (linz_judge(trial->h, &conf, &weaker) == -1)
			return -1;
		level->answer = adopt_search_answer(weaker.verdict);
		level->is_undefined = weaker.reason == LINZ_NO_MEANING;
		verdict->states += weaker.states;
		linz_release(&weaker);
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
advise_eventual(struct verdict *verdict)
{
	static const char *const words[] = {
		[VERDICT_YES] = "converged: -c eventual holds",
		[VERDICT_NO] = "did not converge: -c eventual shows why",
		[VERDICT_UNKNOWN] = "may or may not have converged: ",
	};
	const struct finding *eventual = &verdict->judges->finding;

	verdict->converged = adopt_finding_answer(eventual->verdict);
	need(buf_printf(&verdict->advice, "the %s %s%s\n", eventual->model,
	    words[verdict->converged],
	    verdict->converged == VERDICT_UNKNOWN ? eventual->reason : ""));
}

/* What else is true of a history without an order. */
static void
advise(const struct trial *trial)
{
	struct verdict *verdict = trial->verdict;
	const struct linz_conf *conf = &trial->question->linz;
	const struct linz_result *search = &verdict->judges->search;
	struct buf *out = &verdict->advice;
	uint32_t init;
	int found;

	if (search->model == LINZ_SET || search->model == LINZ_COUNTER)
		advise_eventual(verdict);
	else if (verdict->judges->finding.items.lost > 0 &&
	    search->anomaly != LINZ_LOST_ITEM)
		need(buf_put_str(out, "the queue lost items: -c eventual "
		    "shows the first\n"));
	if (verdict->answer != VERDICT_NO)
		return;
	if (search->model == LINZ_MULTI_REGISTER)
		need(buf_put_str(out, ADOPT_ONLY_LISTS "\n"));
	found = linz_other_start(trial->h, conf, search, &init);
	need(found);
	if (found == 0)
		return;
	need(buf_printf(out, "the history is %s if the initial value was ",
	    linz_level_name(conf->level)));
	need(op_print(trial->h->values, init, 60, out));
	need(buf_put_str(out, ": see --init\n"));
}

/* Do writes insert and reads list, as in Jepsen's comments workload? */
static bool
writes_insert(const struct op_history *h)
{
	bool written = false, listed = false;

	for (size_t i = 0; i < h->cnt; i++) {
		const struct op *o = &h->ops[i];
		enum op_fn fn = op_fn(h->values, o->f);

		if (fn == OP_WRITE && op_kind(h->values, o->arg) < OP_LIST) {
			written = true;
		} else if (fn != OP_READ) {
			return false;
		} else if (o->class == OP_OK) {
			if (op_kind(h->values, o->result) < OP_LIST)
				return false;
			listed = true;
		}
	}
	return written && listed;
}

/* Judge the level eventual, too, if its counts or its verdict will be shown. */
static void
count_items(const struct trial *trial)
{
	struct verdict *verdict = trial->verdict;
	struct linz_conf conf = trial->question->linz;

	conf.model = verdict->judges->search.model;
	if (!conf.want_window)
		return;
	if (!rules_counts_items(conf.model) && conf.model != LINZ_COUNTER)
		return;
	/* Only at-least-once can lose items and still be linearizable. */
	if (verdict->answer == VERDICT_YES && !trial->question->wants_items &&
	    conf.model != LINZ_AT_LEAST_ONCE)
		return;
	need(rules_eventual(trial->h, &conf, &verdict->judges->finding));
	adopt_items(verdict);
}

/* Return why the answer of the search does not count, or LINZ_DECIDED. */
static enum linz_reason
doubt_search(const struct trial *trial)
{
	const struct question *question = trial->question;
	enum linz_reason doubt = doubt_history(trial);

	if (trial->verdict->answer != VERDICT_NO)
		return doubt;
	if (question->model == MODEL_AUTO && !question->has_init &&
	    writes_insert(trial->h))
		return LINZ_NO_REGISTER;
	if (doubt == LINZ_DECIDED && question->ask == ASK_ISOLATION &&
	    question->isolation != TXN_STRICT)
		return LINZ_WEAKER;
	return doubt;
}

static int
judge_order(const struct trial *trial)
{
	const struct linz_conf *conf = &trial->question->linz;
	struct verdict *verdict = trial->verdict;
	struct linz_result *search = &verdict->judges->search;
	enum linz_reason reason;

	verdict->level = linz_level_name(conf->level);
	if (linz_judge(trial->h, conf, search) == -1)
		return -1;
	adopt_search(verdict, conf->level);
	reason = doubt_search(trial);
	if (reason == LINZ_DECIDED || search->reason == LINZ_EMPTY)
		reason = search->reason;
	else
		verdict_withdraw(verdict, adopt_reason(reason));
	if (verdict->levels.asked && judge_weaker_levels(trial, reason) == -1)
		return -1;
	find_strongest_level(&verdict->levels);
	if (verdict->answer == VERDICT_UNKNOWN && !verdict->window.hit_limit)
		return 0;
	count_items(trial);
	if (conf->want_window && verdict->answer != VERDICT_YES)
		advise(trial);
	return 0;
}

/* --- the judges that answer with a finding ------------------------------- */

static void
take_finding(const struct trial *trial)
{
	enum linz_reason doubt;

	adopt_finding(trial->verdict);
	doubt = doubt_history(trial);
	if (doubt != LINZ_DECIDED)
		verdict_withdraw(trial->verdict, adopt_reason(doubt));
}

static int
judge_eventual(const struct trial *trial)
{
	if (rules_eventual(trial->h, &trial->question->linz,
	    &trial->verdict->judges->finding) == -1)
		return -1;
	take_finding(trial);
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
	if (txn_judge(trial->h, &conf, &all, &verdict->judges->finding) == -1)
		return -1;
	adopt_isolation(verdict, &all);
	take_finding(trial);
	if (!is_defined)
		verdict_withdraw(verdict, "the level is not defined for "
		    "transactions");
	return 0;
}

static int
judge_rule(const struct trial *trial, enum question_model model)
{
	struct verdict *verdict = trial->verdict;
	struct finding *finding = &verdict->judges->finding;
	int rc;

	verdict->level = "valid";
	verdict->word_for_no = "invalid";
	if (model == MODEL_IDS)
		rc = rules_ids(trial->h, finding);
	else
		rc = rules_bank(trial->h, &trial->question->bank, finding);
	if (rc == -1)
		return -1;
	take_finding(trial);
	if (trial->question->level != NULL)
		verdict_withdraw(verdict, "the model has no levels: leave "
		    "out -c");
	return 0;
}

/* --- choosing the judge -------------------------------------------------- */

static enum question_model
choose_model(const struct question *question, const struct op_history *h)
{
	if (question->model != MODEL_AUTO)
		return question->model;
	for (size_t i = 0; i < h->cnt; i++) {
		enum op_fn fn = op_fn(h->values, h->ops[i].f);

		if (fn == OP_GENERATE || fn == OP_TRANSFER)
			return fn == OP_GENERATE ? MODEL_IDS : MODEL_BANK;
		if (fn != OP_READ)
			return txn_fits(h) ? MODEL_LISTS : MODEL_OBJECT;
	}
	if (question->has_init || question->linz.init_unknown)
		return MODEL_OBJECT;
	return rules_only_balances(h) ? MODEL_BANK : MODEL_OBJECT;
}

static int
call_judge(const struct trial *trial, enum question_model model)
{
	if (model == MODEL_LISTS)
		return judge_lists(trial);
	if (model != MODEL_OBJECT)
		return judge_rule(trial, model);
	if (trial->question->ask == ASK_EVENTUAL)
		return judge_eventual(trial);
	return judge_order(trial);
}

static void
name_misfit(struct verdict *verdict)
{
	struct judges *judges = verdict->judges;

	if (judges->finding.reason != NULL) {
		verdict->misfit = judges->finding.bad_op;
		verdict->reason = judges->finding.reason;
	} else {
		need(buf_put_byte(&judges->search.words, '\0'));
		verdict->misfit = judges->search.bad_op;
		verdict->reason = (const char *)judges->search.words.data;
	}
	errno = EBADMSG;
}

/* -c all answers with the strongest level, unless a stronger one is open. */
static void
choose_words(struct verdict *verdict, const struct question *question)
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
hold_trial(const struct trial *trial)
{
	const struct op_history *h = trial->h;
	enum question_model model = choose_model(trial->question, h);
	struct verdict *verdict = trial->verdict;

	*verdict = (struct verdict){ 0 };
	verdict->judges = need_memory(calloc(1, sizeof(*verdict->judges)));
	verdict->levels.asked = trial->question->ask == ASK_ALL;
	if (call_judge(trial, model) == -1) {
		if (errno == EBADMSG)
			name_misfit(verdict);
		return -1;
	}
	choose_words(verdict, trial->question);
	if (verdict->answer == VERDICT_YES && model == MODEL_OBJECT)
		verdict->no_evidence = rules_missing_evidence(h,
		    verdict->judges->search.model == LINZ_LOG && h->timed);
	if (verdict->answer == VERDICT_UNKNOWN && trial->note->unknown > 0) {
		need(buf_put_str(&verdict->advice, "no model for this history "
		    "has these functions: "));
		question_list_skipped(h, trial->note, &verdict->advice);
	}
	return 0;
}

/* Where the times contradict the file, a violation must show in both orders. */
int
question_answer(const struct question *question, struct op_history *h,
    const struct hist_note *note, struct verdict *verdict)
{
	struct trial trial = { .question = question, .h = h, .note = note,
	    .verdict = verdict };
	size_t cnt = h->cnt;		/* A judge may add operations. */

	if (hold_trial(&trial) == -1)
		return -1;
	if (verdict->answer != VERDICT_NO || h->by_time == NULL)
		return 0;
	verdict_release(verdict);
	free(h->ops);
	h->ops = h->by_time;
	h->cnt = h->cap = cnt;
	h->by_time = NULL;
	trial.by_time = true;
	return hold_trial(&trial);
}
