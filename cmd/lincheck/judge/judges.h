/* judges: the results of the judges in their own types; see verdict.h. */
#ifndef CMD_LINCHECK_JUDGE_JUDGES_H
#define CMD_LINCHECK_JUDGE_JUDGES_H

#include "cmd/lincheck/judge/finding/finding.h"
#include "cmd/lincheck/judge/order/linz.h"

struct judges {
	struct linz_result search;
	struct finding finding;
};

#endif /* CMD_LINCHECK_JUDGE_JUDGES_H */
