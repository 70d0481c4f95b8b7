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

/* If so, each push needs store->seqs. */
bool	own_id_is_watched(const struct options *options);

/* Call these before a push, after its success, and after its commit. */
void	own_id_find(const struct store *store, const struct queue_batch *batch);
void	own_id_note(const struct store *store,
	    const struct queue_pushed *pushed);
void	own_id_report(const struct store *store);

#endif /* CMD_QPUSH_SELF_PUSH_WARNING_H */
