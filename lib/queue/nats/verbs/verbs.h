/* verbs: the operations of ops.h on a server. */
#ifndef LIB_QUEUE_NATS_VERBS_VERBS_H
#define LIB_QUEUE_NATS_VERBS_VERBS_H

#include "lib/queue/nats/consume/taker.h"
#include "lib/queue/nats/consume/try_notes.h"
#include "lib/queue/nats/stream/freed_ids.h"
#include "lib/queue/nats/stream/requeued.h"
#include "lib/queue/nats/stream/stream.h"

JET_OP(create); JET_OP(remove); JET_OP(repair); JET_OP(warn_if_lossy);
JET_OP(push); JET_OP(room); JET_OP(announce_relay);
JET_OP(take); JET_OP(claim_next); JET_OP(grip); JET_OP(try_again);
JET_OP(settle); JET_OP(settle_each);
JET_OP(receipt); JET_OP(receipts);
JET_OP(depth); JET_OP(stats); JET_OP(complete_stats);
JET_OP(browse); JET_OP(find);
JET_OP(dead_next); JET_OP(dead_many); JET_OP(renumbered);
JET_OP(purge); JET_OP(cancel);

void	jet_producer_close(struct jet *q);

/* --- lifecycle.c, repair.c ------------------------------------------- */

int	jet_finish(struct jet *q);	/* making it, if nobody did */
int	jet_make_aside(struct jet *q);	/* if it is missing */
int	jet_mend_description(struct jet *q);

/* --- take.c ---------------------------------------------------------- */

#define FATE(what, why)	(&(const struct queue_fate){ .kind = (what), .reason = (why) })

/* Nanoseconds since the epoch end in 2262, here and in the server. */
#define JET_LEASE_MAX_NS	(NUM_NS_PER_S * 86400 * 36500)

/* The claim's message of that number, unless it is settled; or NULL. */
struct jet_held *jet_find_held(const struct queue_claim *c, uint64_t seq);

/* --- age.c ----------------------------------------------------------- */

/* The time of the oldest unfinished message of q->group, or 0. */
int	jet_find_oldest(struct jet *q, int64_t *oldest_ns);

/* --- dead.c ---------------------------------------------------------- */

/* The same answer gives the size of the whole stream aside. */
int	jet_count_dead(struct jet *q, uint32_t group, uint64_t *cnt,
	    uint64_t *aside_bytes);
/*
 * *seq becomes the first number of a dead letter from there on: 1, 0 none, -1.
 * The list is read when *seq is 0, and kept.
 */
int	jet_first_dead(struct jet *q, uint32_t group, uint64_t *seq);
/* As jet_get_dead(), and what the letter says. */
int	jet_read_dead(struct jet *q, uint32_t group, uint64_t seq,
	    struct jet_form *f, struct queue_dead *d);
void	jet_letters_close(struct jet *q);

#endif /* LIB_QUEUE_NATS_VERBS_VERBS_H */
