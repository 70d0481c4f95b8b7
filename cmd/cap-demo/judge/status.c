/* status: the exit status that the verdicts add up to. */

#include "judge.h"
#include "lib/base/exits.h"

/* Each level has its promise; and nothing may come of what was refused. */
static int
of_replicas(const struct recording *r, const struct results *res)
{
	bool wrong = res->judged[REGWIRE_STRONG].status == 1, open = !res->bit;
	bool undisturbed = r->net.changed[0] == '\0';

	for (unsigned int l = 0; l < LEVELS; l++) {
		enum verdict want = l == REGWIRE_STRONG ? BEHAVED_CP :
		    BEHAVED_AP;

		if (res->verdict[l] == NOT_ASKED || res->verdict[l] == want)
			continue;
		if (res->verdict[l] == INCONCLUSIVE)
			open = true;
		else
			wrong = true;
		if (l == REGWIRE_EVENTUAL && res->available[l].stopped != 0)
			wrong |= undisturbed;
	}
	for (unsigned int k = 0; k < REGISTERS; k++)
		for (unsigned int l = 0; l < LEVELS; l++)
			wrong |= res->fates[k][l].unexpected > 0 ||
			    (r->o->skew_node != 0 &&
			    res->fates[k][l].overtaken > 0);
	wrong |= !res->converged && undisturbed;
	wrong |= r->o->weak_writer && res->plain.status == 1;
	return wrong ? EX_NO : open ? EX_NOVERDICT : EX_OK;
}

/* What was called strong must be, and what was called eventual must come. */
static int
of_probe(const struct recording *r, const struct results *res)
{
	bool wrong = res->judged[REGWIRE_STRONG].status == 1 ||
	    judge_diverged(r, res) || judge_vanished(r), open = !res->bit;

	for (unsigned int l = 0; l < LEVELS; l++) {
		open |= res->verdict[l] == INCONCLUSIVE;
		wrong |= res->mixed_up[l] > 0 ||
		    res->fates[STRONG_KEYS][l].unexpected > 0 ||
		    res->fates[EVENTUAL_KEYS][l].unexpected > 0;
	}
	if (r->healed_ns == -1)		/* there was no partition at all */
		return EX_NOVERDICT;
	return wrong ? EX_NO : open ? EX_NOVERDICT : EX_OK;
}

int
judge_status(const struct recording *r, const struct results *res)
{
	return is_probe(r) ? of_probe(r, res) : of_replicas(r, res);
}
