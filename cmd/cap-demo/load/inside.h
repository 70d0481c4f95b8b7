/*
 * inside: the private functions of the load on our own replicas.
 * replica_clients.c drives these files, and each file calls only those that are
 * listed after it.
 */
#ifndef CMD_CAP_DEMO_LOAD_INSIDE_H
#define CMD_CAP_DEMO_LOAD_INSIDE_H

#include "load.h"

/*
 * choose_operation.c: choose the key, node and kind of a new operation at
 * random.
 */
void	choose_operation(struct run *run, struct op *op);

/*
 * poll_connections.c: wait for replies until the deadline at most, and
 * handle them.
 */
void	connections_poll(struct run *run, int64_t until_ns);

/* record_answer.c: record a REGWIRE_RESULT in the operation that it answers. */
void	record_answer(struct run *run, const struct regwire_msg *msg);

/* --- read_modify_write.c -------------------------------------------------- */

/*
 * Send the write that follows the read of a read-modify-write.  This adds an
 * operation, so pointers to other operations become invalid.
 */
void	rmw_send_write(struct run *run, const struct op *get,
	    const struct dvv *entry);
/* Store the union of a set's sibling versions in out, as in "3,15,40". */
void	rmw_union_siblings(struct buf *out, const struct dvv *entry);

/* --- client_operation.c --------------------------------------------------- */

/* Assign the operation to an idle client, and send its request. */
void	operation_begin(struct run *run, struct op *op);
/*
 * Send the request as the client op->session.  value and context may
 * be NULL.
 */
void	operation_send(struct run *run, struct op *op, const struct buf *value,
	    const uint64_t *context);
void	operation_end(struct run *run, struct op *op, enum abd_outcome outcome,
	    uint8_t reason);
/* End all open operations of a replica whose connection is lost. */
void	operation_fail_all_on_node(struct run *run, unsigned int node);
/*
 * End the overdue operations for which no replica has even reported a
 * timeout.
 */
void	operation_expire_overdue(struct run *run, int64_t now);

/* --- compare_digests.c ---------------------------------------------------- */

void	digests_request(struct run *run, int64_t now);
/* Record a replica's REGWIRE_INFO, and compare the digests once all are in. */
void	digests_on_reply(struct run *run, const struct regwire_msg *msg);
/* Have all replicas answered the latest request for their digests? */
bool	digests_all_received(const struct run *run);
/* Are we measuring the time from the healing until the replicas are equal? */
bool	is_timing_convergence(const struct run *run);
uint64_t digests_sum_sync_bytes(const struct run *run);

#endif /* CMD_CAP_DEMO_LOAD_INSIDE_H */
