/* judges: the results of the judges in their own types; see verdict.h. */
#ifndef CMD_LINCHECK_VERDICT_JUDGES_H
#define CMD_LINCHECK_VERDICT_JUDGES_H

#include "cmd/lincheck/finding/finding.h"
#include "cmd/lincheck/judge/linz.h"

struct judges {
	struct linz_result search;
	struct finding finding;
};

#endif /* CMD_LINCHECK_VERDICT_JUDGES_H */
