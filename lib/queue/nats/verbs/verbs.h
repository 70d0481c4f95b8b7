/* verbs: the operations of queue.h on a server. */
#ifndef LIB_QUEUE_NATS_VERBS_VERBS_H
#define LIB_QUEUE_NATS_VERBS_VERBS_H

#include "lib/queue/nats/stream/stream.h"

JET_OP(create); JET_OP(remove);
JET_OP(push);
JET_OP(take); JET_OP(claim_next);
JET_OP(settle); JET_OP(settle_each);
JET_OP(receipt); JET_OP(receipts);
JET_OP(depth); JET_OP(stats); JET_OP(browse); JET_OP(find);
JET_OP(dead_next); JET_OP(dead_many);

/* --- make.c ---------------------------------------------------------- */

int	jet_finish(struct jet *q);	/* making it, if nobody did */
int	jet_make_aside(struct jet *q);	/* if it is missing */

/* --- settle.c -------------------------------------------------------- */

/* Acknowledge messages of the claim, and know that it was heard. */
int	jet_ack(struct jet *q, const struct queue_claim *c, size_t from,
	    size_t to);
/* All of the claim comes again then, unless it is settled. */
int	jet_lease(struct jet *q, const struct queue_claim *c, int64_t lease_ns);

/* --- look.c, dead.c -------------------------------------------------- */

/* What the server says of the stream aside, with subjects from offset on. */
struct json_object *jet_read_aside(struct jet *q, const char *filter,
	    uint64_t offset);
/* How many subjects of the stream aside match, or messages of one. */
int	jet_count_aside(struct jet *q, const char *filter, bool messages,
	    uint64_t *cnt);
int	jet_die(struct jet *q, struct line_msg *m, uint32_t attempt,
	    const struct queue_fate *fate);

#endif /* LIB_QUEUE_NATS_VERBS_VERBS_H */
