/* exit_status: derive the exit status from the verdicts. */

#include "judge.h"
#include "lib/base/exits.h"

/*
 * Our replicas must behave CP at the strong level and AP at the eventual one,
 * and a refused write must never be read.
 */
static int
choose_run_status(const struct recording *recording,
    const struct results *results)
{
	bool violated = results->checks[REGWIRE_STRONG].status == CHECK_FAILED;
	bool undecided = !results->cut_blocked_traffic;
	bool undisturbed = recording->facts.foreign_verb[0] == '\0';

	for (unsigned int level = 0; level < LEVELS; level++) {
		enum verdict expected = level == REGWIRE_STRONG ?
		    BEHAVED_CP : BEHAVED_AP;

		if (results->verdict[level] == NOT_ASKED ||
		    results->verdict[level] == expected)
			continue;
		if (results->verdict[level] == INCONCLUSIVE)
			undecided = true;
		else
			violated = true;
		if (level == REGWIRE_EVENTUAL &&
		    results->availability[level].stopped != 0)
			violated |= undisturbed;
	}
	for (unsigned int class = 0; class < REGISTERS; class++) {
		const struct write_stats *writes = results->write_stats[class];

		for (unsigned int level = 0; level < LEVELS; level++) {
			violated |= writes[level].refused_but_read > 0;
			if (recording->options->skew_node != 0)
				violated |= writes[level].overtaken > 0;
		}
	}
	violated |= !results->converged && undisturbed;
	violated |= recording->options->weak_writer &&
	    results->weak_writer_check.status == CHECK_FAILED;
	return violated ? EX_NO : undecided ? EX_NOVERDICT : EX_OK;
}

/*
 * The user's store must be linearizable at the strong level and converge.  It
 * must not return corrupt values or refused writes.
 */
static int
choose_probe_status(const struct recording *recording,
    const struct results *results)
{
	const struct write_stats *strong = results->write_stats[STRONG_KEYS];
	const struct write_stats *eventual =
	    results->write_stats[EVENTUAL_KEYS];
	bool violated =
	    results->checks[REGWIRE_STRONG].status == CHECK_FAILED ||
	    judge_nodes_diverged(recording, results) ||
	    judge_keys_vanished(recording);
	bool undecided = !results->cut_blocked_traffic;

	for (unsigned int level = 0; level < LEVELS; level++) {
		undecided |= results->verdict[level] == INCONCLUSIVE;
		violated |= results->corrupt_reads[level] > 0 ||
		    strong[level].refused_but_read > 0 ||
		    eventual[level].refused_but_read > 0;
	}
	if (recording->healed_ns == -1)		/* No partition was made. */
		return EX_NOVERDICT;
	return violated ? EX_NO : undecided ? EX_NOVERDICT : EX_OK;
}

int
judge_exit_status(const struct recording *recording,
    const struct results *results)
{
	if (is_probe(recording))
		return choose_probe_status(recording, results);
	return choose_run_status(recording, results);
}
