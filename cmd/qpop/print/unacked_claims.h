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
#define UNACKED_CLAIMS_MAX	6U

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

struct unacked_claims {
	struct consumer *consumer;
	struct printout printouts[UNACKED_CLAIMS_MAX];
	struct pending pending;
	struct mono sync_at;	/* When acknowledgements must become durable. */
	bool was_revoked;	/* Printed messages were taken away from us. */
};

/* The number of messages that have been written completely. */
size_t	printout_count_written(const struct printout *printout);

/* The bytes of the first cnt messages. */
uint64_t printout_bytes_of_first(const struct printout *printout, size_t cnt);

/* The written bytes of a message that is not complete. */
uint64_t printout_half_written_bytes(const struct printout *printout);

void	unacked_init(struct unacked_claims *unacked, struct consumer *consumer);
/* No claim may be left.  This makes the acknowledgements durable. */
void	unacked_sync_and_release(struct unacked_claims *unacked);

/* Can another claim be printed before one is settled? */
bool	unacked_has_room(const struct unacked_claims *unacked);

/* Return an empty printout, or NULL if there is no room. */
struct printout *unacked_get_free_printout(struct unacked_claims *unacked);

/*
 * Add the printout of unacked_get_free_printout(), once its writing has ended.
 */
void	unacked_add_printout(struct unacked_claims *unacked,
	    struct printout *printout);

/* Settle the claims whose output is safe or has failed, and sync if due. */
void	unacked_settle_safe_claims(struct unacked_claims *unacked);

/*
 * Wait a moment for the sink or a signal, and then
 * unacked_settle_safe_claims().
 */
void	unacked_wait_and_settle(struct unacked_claims *unacked);

bool	unacked_has_keyed_messages(const struct unacked_claims *unacked);

/* Does the queue have no other messages than those of these claims? */
bool	unacked_holds_whole_queue(const struct unacked_claims *unacked);

#endif /* CMD_QPOP_PRINT_UNACKED_CLAIMS_H */
