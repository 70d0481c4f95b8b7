/* fill_verdict: fill a verdict from the result that a judge has left in it. */
#ifndef CMD_LINCHECK_JUDGE_FILL_VERDICT_H
#define CMD_LINCHECK_JUDGE_FILL_VERDICT_H

#include "cmd/lincheck/judge/txn/txn.h"
#include "judges.h"
#include "verdict.h"

enum verdict_answer adopt_search_answer(enum linz_verdict answer);
enum verdict_answer adopt_finding_answer(enum finding_verdict answer);
const char *adopt_reason(enum linz_reason reason);

void	adopt_search(struct verdict *verdict, enum linz_level level);
void	adopt_finding(struct verdict *verdict);
void	adopt_isolation(struct verdict *verdict, const struct txn_levels *all);

/* Take only the finding's counts of items, if anything supports them. */
void	adopt_items(struct verdict *verdict);

#define ADOPT_ONLY_LISTS \
	"weaker isolation levels are judged for the model list-append only"

#endif /* CMD_LINCHECK_JUDGE_FILL_VERDICT_H */
