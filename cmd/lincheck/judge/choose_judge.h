/* choose_judge: pass the user's question about a history to the right judge. */
#ifndef CMD_LINCHECK_JUDGE_CHOOSE_JUDGE_H
#define CMD_LINCHECK_JUDGE_CHOOSE_JUDGE_H

#include "cmd/lincheck/history/hist.h"
#include "cmd/lincheck/judge/order/linz.h"
#include "cmd/lincheck/judge/rules/rules.h"
#include "cmd/lincheck/judge/txn/txn.h"
#include "verdict.h"

/* MODEL_OBJECT stands for all the models that order/ judges. */
enum question_model { MODEL_AUTO, MODEL_OBJECT, MODEL_LISTS, MODEL_IDS,
	MODEL_BANK };

/* The kind of consistency level that the option -c named. */
enum question_ask { ASK_DEFAULT, ASK_ALL, ASK_ORDER, ASK_ISOLATION,
	ASK_EVENTUAL };

struct question {
	struct linz_conf linz;
	struct rules_bank bank;
	enum question_model model;
	enum question_ask ask;
	/*
	 * The level for transactions, or TXN_LEVELS if -c names one that they
	 * do not have, such as regular or eventual.
	 */
	enum txn_level isolation;
	/* The argument of -c, or NULL if it is absent or "all". */
	const char *level;
	bool has_init;
	bool wants_items;		/* Count lost items even after a yes. */
};

/*
 * Judge the history.  Return 0, or -1 with errno.  After EBADMSG, only misfit
 * and reason of the verdict are set.  Call verdict_release() in any case.
 */
int	judge_history(const struct question *question,
	    struct op_history *history, const struct hist_note *note,
	    struct verdict *verdict);

/* Append the names of the unknown functions whose operations were skipped. */
void	format_skipped_functions(const struct op_history *history,
	    const struct hist_note *note, struct buf *out);

#endif /* CMD_LINCHECK_JUDGE_CHOOSE_JUDGE_H */
