/* explain: name an anomaly of transactions, and explain it in the finding. */
#ifndef CMD_LINCHECK_JUDGE_TXN_EXPLAIN_H
#define CMD_LINCHECK_JUDGE_TXN_EXPLAIN_H

#include "graph.h"

void	words_flaw(const struct lists *l, enum flaw_kind kind,
	    struct finding *f);
void	words_cycle(const struct lists *l, const struct path *p,
	    struct finding *f);

#endif /* CMD_LINCHECK_JUDGE_TXN_EXPLAIN_H */
