/* raw_results: the judges' own results, into which a verdict points. */
#ifndef CMD_LINCHECK_JUDGE_RAW_RESULTS_H
#define CMD_LINCHECK_JUDGE_RAW_RESULTS_H

#include "cmd/lincheck/judge/finding/finding.h"
#include "cmd/lincheck/judge/order/linz.h"

struct judge_results {
	struct linz_result search;
	struct finding finding;
};

#endif /* CMD_LINCHECK_JUDGE_RAW_RESULTS_H */
