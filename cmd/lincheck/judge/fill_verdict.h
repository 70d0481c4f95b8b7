/* fill_verdict: fill a verdict from the result that a judge has left in it. */
#ifndef CMD_LINCHECK_JUDGE_FILL_VERDICT_H
#define CMD_LINCHECK_JUDGE_FILL_VERDICT_H

#include "cmd/lincheck/judge/txn/txn.h"
#include "raw_results.h"
#include "verdict.h"

enum verdict_answer convert_search_answer(enum linz_verdict answer);
enum verdict_answer convert_finding_answer(enum finding_verdict answer);
const char *describe_unknown_reason(enum linz_reason reason);

void	fill_verdict_from_search(struct verdict *verdict,
	    enum linz_level level);
void	fill_verdict_from_finding(struct verdict *verdict);
void	fill_verdict_levels(struct verdict *verdict,
	    const struct txn_levels *all);

/* Copy the finding's item counts, unless the history cannot support them. */
void	fill_verdict_item_counts(struct verdict *verdict);

#define ONLY_LISTS_HAVE_ISOLATION \
	"weaker isolation levels are judged for the model list-append only"

#endif /* CMD_LINCHECK_JUDGE_FILL_VERDICT_H */
