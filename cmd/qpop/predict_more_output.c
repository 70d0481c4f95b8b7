/* predict_more_output: predict whether qpop will soon have more to write. */

#include "predict_more_output.h"

/*
 * Keys need no test here, because under -u a take passes the keys of our own
 * pending messages.
 */
enum sink_forecast
more_output_predict(struct consumer *consumer,
    const struct more_output_facts *facts)
{
	if (facts->has_jobs)
		return SINK_MORE_LATER;
	if (!facts->may_take)
		return SINK_NO_MORE;
	if (facts->is_taking)
		return SINK_MORE_LATER;
	if (queue_is_throttled(consumer->queue) && take_should_wait(consumer))
		return SINK_MORE_LATER;
	return SINK_NO_MORE;
}
