/* worker_health: count the failures that show a worker to be broken. */

#include "worker_health.h"

void
health_record_answer(struct health *health)
{
	health->ever_answered = true;
	health->failed_starts = 0;
	health->culprits_cnt = 0;
}

void
health_record_failed_start(struct health *health)
{
	health->failed_starts++;
}

void
health_record_fatal_message(struct health *health,
    const struct delivery *culprit, bool timed_out)
{
	size_t cnt = health->culprits_cnt;

	health->failed_starts = 0;
	/*
	 * Once the worker has shown that it works, a time limit or a repeated
	 * failure is the fault of the job.  Retries of bad jobs come in a row.
	 */
	if (health->ever_answered &&
	    (timed_out || culprit->message.attempt > 1))
		return;
	for (size_t i = 0; i < cnt; i++)
		if (health->culprits[i].source == culprit->source &&
		    health->culprits[i].seq == culprit->message.seq)
			return;
	if (cnt == HEALTH_ENDS_MAX)
		return;
	health->culprits[cnt].source = culprit->source;
	health->culprits[cnt].seq = culprit->message.seq;
	health->culprits_cnt++;
}

const char *
health_explain_if_broken(const struct health *health)
{
	if (health->output_broke)
		return NULL;
	if (health->failed_starts >= HEALTH_ENDS_MAX)
		return "ended three times before it read a message";
	if (health->culprits_cnt == HEALTH_ENDS_MAX)
		return "ended on three different messages without an answer";
	return NULL;
}
