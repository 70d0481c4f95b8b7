/* admit: which requests a leader lets into its next round. */

#include "serve.h"

static const char *
refusal(struct node *n, const struct request *q)
{
	struct fsm_info info;

	fsm_info(n->fsm, &info);
	if (info.level < 2 && (fsm_traits(q->argv, q->argc) & FSM_LEVEL_2) != 0)
		return consensus_serves(n->consensus) ? ADMIT_TOO_OLD : CONSENSUS_TOO_NEW;
	if (n->disk.full && fsm_grows(n->fsm, q->argv) &&
	    !fsm_answered(n->fsm, q->client, q->client_len, q->seq))
		return survey_seeking(n) ?
		    "BUSY the leader's disk is full; looking for another" :
		    "NOSPACE the leader's disk is full";
	return NULL;
}

void
admit(struct node *n, const struct request *q, bool write)
{
	const char *error = write ? refusal(n, q) : NULL;

	if (error != NULL)
		slot_error(q->slot, error);
	else
		round_add(n, q, write);
}
