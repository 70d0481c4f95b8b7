/*
 * self_push_warning: warn a job that tries to postpone itself with "qpush -D -i
 * $Q_ID".
 *
 * That push is a duplicate.  It does no harm while the original still waits,
 * but the job is lost if the original is the job itself, or has finished.
 */
#ifndef CMD_QPUSH_SELF_PUSH_WARNING_H
#define CMD_QPUSH_SELF_PUSH_WARNING_H

#include "qpush.h"

/*
 * Does a job of qpop push with a delay, and without -q?  If so, each push needs
 * store->seqs.
 */
bool	self_push_is_possible(const struct options *options);

/* Call these before a push, after its success, and after its commit. */
void	self_push_find_own_id(const struct store *store,
	    const struct queue_batch *batch);
void	self_push_record_duplicate(const struct store *store,
	    const struct queue_pushed *pushed);
void	self_push_warn(const struct store *store);

#endif /* CMD_QPUSH_SELF_PUSH_WARNING_H */
