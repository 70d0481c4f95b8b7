/*
 * duplicate_rule: decide whether a pushed message is a duplicate.
 *
 * The server calls every message a duplicate whose id it remembers, and this
 * rule says whether the id is really taken.  Each fact costs a round trip, so
 * the decision may be that a fact is missing: fetch it, and decide again.
 *
 * produce.h states the rule, and tests/unit/queue_duplicates_test.c has the
 * table of its answers.
 */
#ifndef LIB_QUEUE_NATS_VERBS_DUPLICATE_RULE_H
#define LIB_QUEUE_NATS_VERBS_DUPLICATE_RULE_H

#include "lib/queue/nats/stream/freed_ids.h"

/* The facts that serve a whole batch.  At first, only flags is set. */
struct jet_id_facts {
	int flags;			/* The flags of queue_push(). */
	struct jet_seq_set *freed;
	/* These two are fetched only with QUEUE_PUSH_CHAINED. */
	struct jet_seq_set *in_flight;
	bool has_chained_consumer;
};

/* Release the facts even if fetching them has failed. */
int	jet_id_facts_fetch(struct jet *q, struct jet_id_facts *facts);
void	jet_id_facts_release(struct jet_id_facts *facts);

/* The facts about the message that the server has named as the original. */
struct jet_original {
	uint64_t seq;
	bool may_be_own_copy;		/* An answer to our push was lost. */
	bool is_fetched;		/* The members below are known. */
	bool is_finished;		/* The server no longer has it. */
	/* These two are needed only with QUEUE_PUSH_CHAINED. */
	unsigned int part;
	bool has_same_time;		/* Both messages have one push time. */
};

enum jet_id_decision {
	JET_ID_NEEDS_FACTS,	/* Call jet_id_facts_fetch(). */
	JET_ID_NEEDS_ORIGINAL,	/* Fetch the original message. */
	JET_ID_FREE,		/* Send the message under an alias. */
	JET_ID_PASSES_ON,	/* Use an alias; free the original's id. */
	JET_ID_TAKEN,		/* Drop the message. */
	JET_ID_TAKEN_BY_JOB,	/* Drop it; set has_running_original. */
};

enum jet_id_decision jet_decide_duplicate(const struct jet_id_facts *facts,
	    const struct jet_original *original);

#endif /* LIB_QUEUE_NATS_VERBS_DUPLICATE_RULE_H */
