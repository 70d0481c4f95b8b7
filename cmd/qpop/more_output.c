/* more_output: see more_output.h. */

#include "more_output.h"

/* Our own keys hold back no take; see struct sink_limits. */
enum sink_outlook
outlook_find(struct consumer *consumer, const struct outlook_facts *facts)
{
	if (facts->has_jobs)
		return SINK_MORE_LATER;
	if (!facts->may_take)
		return SINK_NO_MORE;
	if (facts->is_taking)
		return SINK_MORE_LATER;
	if (queue_paced(consumer->q) && take_patient(consumer))
		return SINK_MORE_LATER;
	return SINK_NO_MORE;
}
