/*
 * duplicate_rule: the rule on duplicates in a directory.
 *
 * produce.h states the rule, and tests/unit/queue_duplicates_test.c has
 * the table of its answers.
 */
#ifndef LIB_QUEUE_DIR_VERBS_DUPLICATE_RULE_H
#define LIB_QUEUE_DIR_VERBS_DUPLICATE_RULE_H

#include "lib/queue/dir/index/txn.h"

enum id_status {
	ID_ERROR = -1,		/* See errno. */
	ID_FREE,		/* The pushed message is stored. */
	ID_TAKEN,		/* It is dropped as a duplicate. */
	/* It is dropped, and its original is running. */
	ID_TAKEN_BY_JOB,
};

/*
 * Decide whether a pushed message with a remembered id is a duplicate.
 * `original` is the number of the latest message with that id, and flags are
 * those of queue_push().
 */
enum id_status duplicate_rule_classify(struct txn *tx, uint64_t original,
	    const struct queue_message *pushed, int flags);

#endif /* LIB_QUEUE_DIR_VERBS_DUPLICATE_RULE_H */
