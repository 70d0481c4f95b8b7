/* explain: name an anomaly of transactions, and explain it in the finding. */
#ifndef CMD_LINCHECK_JUDGE_TXN_EXPLAIN_H
#define CMD_LINCHECK_JUDGE_TXN_EXPLAIN_H

#include "graph.h"

void	txn_explain_bad_read(const struct lists *lists, enum flaw_kind kind,
	    struct finding *finding);
void	txn_explain_cycle(const struct lists *lists, const struct path *path,
	    struct finding *finding);

#endif /* CMD_LINCHECK_JUDGE_TXN_EXPLAIN_H */
