/* dispatch: what the user asks of a history, and which judge answers. */
#ifndef CMD_LINCHECK_JUDGE_DISPATCH_H
#define CMD_LINCHECK_JUDGE_DISPATCH_H

#include "cmd/lincheck/history/hist.h"
#include "cmd/lincheck/judge/order/linz.h"
#include "cmd/lincheck/judge/rules/rules.h"
#include "cmd/lincheck/judge/txn/txn.h"
#include "verdict.h"

/* The models outside order/; OBJECT stands for all those in it. */
enum question_model { MODEL_AUTO, MODEL_OBJECT, MODEL_LISTS, MODEL_IDS,
	MODEL_BANK };

/* What -c named. */
enum question_ask { ASK_DEFAULT, ASK_ALL, ASK_ORDER, ASK_ISOLATION,
	ASK_EVENTUAL };

struct question {
	struct linz_conf linz;
	struct rules_bank bank;
	enum question_model model;
	enum question_ask ask;
	enum txn_level isolation;	/* TXN_LEVELS: -c has no such meaning */
	const char *level;		/* as given; NULL: none, or all */
	bool has_init;
	bool wants_items;		/* Count them even after a yes. */
};

/*
 * Returns 0, or -1 with errno.  After EBADMSG, the verdict has only the misfit
 * and the reason.  It goes to verdict_release() in any case.
 */
int	question_answer(const struct question *question, struct op_history *h,
	    const struct hist_note *note, struct verdict *verdict);

/* Append the names of the functions that no judge was asked about. */
void	question_list_skipped(const struct op_history *h,
	    const struct hist_note *note, struct buf *out);

#endif /* CMD_LINCHECK_JUDGE_DISPATCH_H */
