/* lincheck: run lincheck(1) on the histories of a recording. */
#ifndef CMD_CAP_DEMO_LINCHECK_H
#define CMD_CAP_DEMO_LINCHECK_H

#include "cmd/cap-demo/judge/judge.h"

/* Fills res->judged and res->plain; their proofs are the caller's. */
void	lincheck_ask(const struct recording *r, struct results *res);

#endif /* CMD_CAP_DEMO_LINCHECK_H */
