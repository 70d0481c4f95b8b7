/* id_rule: decide whether an id that the server remembers is still taken. */

#include "id_rule.h"

int
jet_id_facts_fetch(struct jet *q, struct jet_id_facts *facts)
{
	int has_relay;

	facts->freed = jet_freed_open(q);
	if (facts->freed == NULL)
		return -1;
	if ((facts->flags & QUEUE_PUSH_CHAINED) == 0)
		return 0;
	has_relay = jet_has_relay(q);
	if (has_relay == -1)
		return -1;
	facts->has_relay = has_relay == 1;
	facts->in_flight = jet_freed_open_in_flight(q);
	return facts->in_flight == NULL ? -1 : 0;
}

void
jet_id_facts_release(struct jet_id_facts *facts)
{
	jet_freed_close(facts->freed);
	jet_freed_close(facts->in_flight);
}

/* May the pushed message be the original, back from a ring? */
static bool
may_have_come_back(const struct jet_id_facts *facts,
    const struct jet_original *original)
{
	return (facts->flags & QUEUE_PUSH_UNDATED) != 0 || facts->has_relay ||
	    original->has_same_time;
}

enum jet_id_verdict
jet_id_judge(const struct jet_id_facts *facts,
    const struct jet_original *original)
{
	if (original->may_be_own_copy)
		return JET_ID_TAKEN;

	/* A message that is dead, discarded or replaced has freed its id. */
	if (facts->freed == NULL)
		return JET_ID_NEEDS_FACTS;
	if (jet_freed_has(facts->freed, original->seq))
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

	/* In a ring, this push is what finishes the running job. */
	if (!jet_is_in_flight(facts->in_flight, original->part, original->seq))
		return JET_ID_TAKEN;
	if (may_have_come_back(facts, original))
		return JET_ID_PASSES_ON;
	return JET_ID_TAKEN_BY_JOB;
}
