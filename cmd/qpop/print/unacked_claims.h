/*
 * unacked_claims: the claims that a stream has printed and not yet settled.
 *
 * Each claim waits in pending_acks.h until its output is safe, and the next
 * ones are printed meanwhile.  If the sink fails, the messages of a claim that
 * are safe are acknowledged, and the rest returns to the queue.
 *
 * Errors:  A failure of the queue is printed, and sets consumer->status.
 */
#ifndef CMD_QPOP_PRINT_UNACKED_CLAIMS_H
#define CMD_QPOP_PRINT_UNACKED_CLAIMS_H

#include "cmd/qpop/pending_acks.h"
#include "cmd/qpop/qpop.h"

/*
 * The most claims that can be pending.  qpush reads further ahead than that, so
 * its full queue never blocks our write.
 */
#define WINDOW_CLAIMS	6U

struct printed {
	uint64_t seq;
	uint64_t end;	/* The offset of its end in the claim's output. */
};

/* One claim, and how far its messages have been written. */
struct printout {
	struct queue_claim *claim;
	struct printed *messages;
	size_t cnt, cap;
	size_t skipped_cnt;	/* The messages that --into already had. */
	uint64_t written;	/* Bytes that the output has taken. */
	bool is_whole;		/* All messages of the claim have been read. */
	bool has_keys;
	bool is_pending;
	struct pending_item item;
};

struct window {
	struct consumer *consumer;
	struct printout printouts[WINDOW_CLAIMS];
	struct pending pending;
	struct mono sync_at;	/* When acknowledgements must become durable. */
	bool was_revoked;	/* Printed messages were taken away from us. */
};

/* The number of messages that have been written completely. */
size_t	printout_count_complete(const struct printout *printout);

/* The bytes of the first cnt messages. */
uint64_t printout_measure(const struct printout *printout, size_t cnt);

/* The written bytes of a message that is not complete. */
uint64_t printout_measure_incomplete(const struct printout *printout);

void	window_init(struct window *window, struct consumer *consumer);
/* The window must be empty.  This makes the acknowledgements durable. */
void	window_finish(struct window *window);

/* Can another claim be printed before one is settled? */
bool	window_has_room(const struct window *window);

/* Return an empty printout, or NULL if there is no room. */
struct printout *window_prepare(struct window *window);

/* Add the printout of window_prepare(), once its writing has ended. */
void	window_add(struct window *window, struct printout *printout);

/* Settle the claims whose output is safe or has failed, and sync if due. */
void	window_settle(struct window *window);

/* Wait a moment for the sink or a signal, and then window_settle(). */
void	window_wait(struct window *window);

bool	window_has_keys(const struct window *window);

/* Does the queue have no other messages than those in the window? */
bool	window_holds_all(const struct window *window);

#endif /* CMD_QPOP_PRINT_UNACKED_CLAIMS_H */
