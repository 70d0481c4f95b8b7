/*
 * outlet: where the output of -k goes, and when its messages are acknowledged.
 *
 * On standard output, that is as soon as a job's last byte is written.  In the
 * file of --into it is after a commit, which many jobs share.
 */
#ifndef CMD_QPOP_RUN_OUTLET_H
#define CMD_QPOP_RUN_OUTLET_H

#include "cmd/qpop/io/relay.h"
#include "cmd/qpop/io/spool.h"
#include "source.h"

struct outlet {
	struct relay *relay;
	struct into *into;	/* It is NULL for standard output. */
	uint64_t written;	/* The offset in the current job's output. */
	struct deliveries uncommitted;
	size_t uncommitted_cnt;
	struct mono commit_at;
};

enum outlet_progress {
	OUTLET_WRITTEN,		/* The outlet has taken the messages over. */
	OUTLET_UNFINISHED,	/* Call again, after looking at events. */
	OUTLET_BLOCKED,		/* Call again after an event. */
	OUTLET_BROKEN,		/* See relay_error() or into_error(). */
	OUTLET_UNREADABLE,	/* The spool has failed with errno. */
};

void	outlet_init(struct outlet *outlet, struct relay *relay,
	    struct into *into);

/* Write more of one job's output. */
enum outlet_progress outlet_write(struct outlet *outlet,
	    const struct spool *output, struct deliveries *messages);

/* Take over a message whose output is in the file already. */
void	outlet_skip(struct outlet *outlet, struct delivery *delivery,
	    struct deliveries *list);

/* Commit, if that is due and no job is half written. */
void	outlet_step(struct outlet *outlet);

/* The time by which outlet_step() must be called again, or MONO_NEVER. */
struct mono outlet_deadline(const struct outlet *outlet);

/* Let the messages that wait for a commit have it in the next step. */
void	outlet_hurry(struct outlet *outlet);

/* No more will be written.  Settle all that waits for a commit. */
void	outlet_finish(struct outlet *outlet);

#endif /* CMD_QPOP_RUN_OUTLET_H */
