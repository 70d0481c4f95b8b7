/*
 * worker_health: tell a broken worker from bad jobs, so that a broken worker
 * cannot turn a whole queue into dead letters.  All workers of a qpop share one
 * such struct, which starts zeroed.
 */
#ifndef CMD_QPOP_RUN_SLOT_WORKER_HEALTH_H
#define CMD_QPOP_RUN_SLOT_WORKER_HEALTH_H

#include "cmd/qpop/run/delivery/delivery.h"

#define HEALTH_ENDS_MAX	3U

struct health {
	bool ever_answered;	/* Some worker has answered a message. */
	bool output_broke;	/* Stdout broke, so workers are not to blame. */
	/* The number of workers in a row that ended before their first read. */
	unsigned int failed_starts;
	/* Workers have ended on these messages since the last answer. */
	struct {
		const struct source *source;
		uint64_t seq;
	} culprits[HEALTH_ENDS_MAX];
	size_t culprits_cnt;
	bool warned_silence;	/* The user knows that we wait for an answer. */
	bool warned_descriptor;	/* The user has been told of Q_ANSWER. */
};

void	health_record_answer(struct health *health);

/* A new worker has ended before it read a message. */
void	health_record_failed_start(struct health *health);

/* A worker has ended while it had only this message. */
void	health_record_fatal_message(struct health *health,
	    const struct delivery *culprit, bool timed_out);

/* Returns the symptom if the worker must be considered broken, or NULL. */
const char *health_explain_if_broken(const struct health *health);

#endif /* CMD_QPOP_RUN_SLOT_WORKER_HEALTH_H */
