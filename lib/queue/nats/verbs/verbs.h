/* verbs: the operations of ops.h on a server. */
#ifndef LIB_QUEUE_NATS_VERBS_VERBS_H
#define LIB_QUEUE_NATS_VERBS_VERBS_H

#include "lib/queue/nats/consume/taker.h"
#include "lib/queue/nats/consume/try_count_notes.h"
#include "lib/queue/nats/stream/freed_ids.h"
#include "lib/queue/nats/stream/requeued_seq_map.h"
#include "lib/queue/nats/stream/stream.h"

JET_OP(create); JET_OP(remove); JET_OP(repair); JET_OP(warn_if_lossy);
JET_OP(push); JET_OP(room); JET_OP(announce_chained);
JET_OP(take); JET_OP(claim_next); JET_OP(hold_safety); JET_OP(begin_retry);
JET_OP(settle); JET_OP(settle_each);
JET_OP(format_receipt); JET_OP(settle_receipts);
JET_OP(depth); JET_OP(stats); JET_OP(add_slow_stats);
JET_OP(browse); JET_OP(find);
JET_OP(dead_next); JET_OP(requeue_or_rm_dead); JET_OP(find_new_seq);
JET_OP(purge); JET_OP(cancel);

void	jet_producer_close(struct jet *q);

/* --- create_remove.c, repair.c --------------------------------------- */

/* Complete a half-created queue.  Do nothing if it is complete. */
int	jet_complete_creation(struct jet *q);
/* Create the stream of dead letters and notes, if it is missing. */
int	jet_create_side_stream(struct jet *q);
int	jet_repair_description(struct jet *q);

/* --- take_settle.c --------------------------------------------------- */

#define DISPOSITION(what, why) \
	(&(const struct queue_disposition){ .kind = (what), .reason = (why) })

/* A lease lasts at most 100 years, because times overflow in the year 2262. */
#define JET_LEASE_MAX_NS	(NUM_NS_PER_S * 86400 * 36500)

/* Return the claim's unsettled message with this number, or NULL. */
struct jet_held *jet_find_held(const struct queue_claim *claim, uint64_t seq);

/* --- oldest_message.c ----------------------------------------------------- */

/* Get the time of the oldest unfinished message of q->group, or 0. */
int	jet_find_oldest(struct jet *q, int64_t *oldest_ns);

/* --- dead_letters.c ------------------------------------------------------- */

/* Count a group's dead letters, and get the size of the whole side stream. */
int	jet_count_dead_letters(struct jet *q, uint32_t group, uint64_t *cnt,
	    uint64_t *side_bytes);
/*
 * Advance *seq to the first dead letter from that number on.  Return 1, 0 if
 * there is none, or -1 on error.  The list is cached, and fetched again when
 * *seq is 0.
 */
int	jet_find_next_dead_seq(struct jet *q, uint32_t group, uint64_t *seq);
/* Fetch and decode a dead letter.  Return 1, 0 if it is absent, or -1. */
int	jet_read_dead_letter(struct jet *q, uint32_t group, uint64_t seq,
	    struct jet_raw_message *raw, struct queue_dead *dead);
void	jet_free_dead_lists(struct jet *q);

#endif /* LIB_QUEUE_NATS_VERBS_VERBS_H */
