/*
 * duplicate_rule: decide whether an id that the server remembers is still
 * taken.
 */

#include "duplicate_rule.h"

int
jet_id_facts_fetch(struct jet *q, struct jet_id_facts *facts)
{
	int is_chained;

	facts->freed = jet_fetch_freed_set(q);
	if (facts->freed == NULL)
		return -1;
	if ((facts->flags & QUEUE_PUSH_CHAINED) == 0)
		return 0;
	is_chained = jet_has_chained_consumer(q);
	if (is_chained == -1)
		return -1;
	facts->has_chained_consumer = is_chained == 1;
	facts->in_flight = jet_fetch_in_flight_set(q);
	return facts->in_flight == NULL ? -1 : 0;
}

void
jet_id_facts_release(struct jet_id_facts *facts)
{
	jet_seq_set_free(facts->freed);
	jet_seq_set_free(facts->in_flight);
}

/* Could this be the original itself, returning through a cycle of queues? */
static bool
may_be_original_in_cycle(const struct jet_id_facts *facts,
    const struct jet_original *original)
{
	return (facts->flags & QUEUE_PUSH_UNDATED) != 0 ||
	    facts->has_chained_consumer || original->has_same_time;
}

enum jet_id_decision
jet_decide_duplicate(const struct jet_id_facts *facts,
    const struct jet_original *original)
{
	if (original->may_be_own_copy)
		return JET_ID_TAKEN;

	/* A message that is dead, discarded or replaced has freed its id. */
	if (facts->freed == NULL)
		return JET_ID_NEEDS_FACTS;
	if (jet_seq_set_contains(facts->freed, original->seq))
		return JET_ID_FREE;
	if ((facts->flags & QUEUE_PUSH_MOVED) == 0)
		return JET_ID_TAKEN;

	/* A moved message may return to a queue that has finished it. */
	if (!original->is_fetched)
		return JET_ID_NEEDS_ORIGINAL;
	if (original->is_finished)
		return JET_ID_PASSES_ON;
	if ((facts->flags & QUEUE_PUSH_CHAINED) == 0)
		return JET_ID_TAKEN;

	/*
	 * In a cycle of queues, the original's job ends only after this push.
	 */
	if (!jet_is_in_flight(facts->in_flight, original->part, original->seq))
		return JET_ID_TAKEN;
	if (may_be_original_in_cycle(facts, original))
		return JET_ID_PASSES_ON;
	return JET_ID_TAKEN_BY_JOB;
}
