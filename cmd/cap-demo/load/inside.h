/*
 * inside: the parts of the load on our own replicas.  clients.c drives them,
 * and each calls only those that follow it here.
 */
#ifndef CMD_CAP_DEMO_LOAD_INSIDE_H
#define CMD_CAP_DEMO_LOAD_INSIDE_H

#include "load.h"

/* choice.c: fill in the key, node and kind of a new record. */
void	choice_draw(struct run *r, struct rec *c);

/* connections.c: handle answers, and wait for some at most until then. */
void	connections_wait(struct run *r, int64_t until);

/* answer.c: the message is a REGWIRE_RESULT. */
void	answer_take(struct run *r, const struct regwire_msg *m);

/* --- update.c ------------------------------------------------------------ */

/* This adds a record, so pointers to other records become invalid. */
void	update_write(struct run *r, const struct rec *get, const struct dvv *e);
void	update_join_set(struct buf *b, const struct dvv *e);

/* --- operation.c --------------------------------------------------------- */

/* Find a client for the record, and send its request. */
void	operation_begin(struct run *r, struct rec *c);
/* Send for the client in c->session.  value and context may be NULL. */
void	operation_send(struct run *r, struct rec *c, const struct buf *value,
	    const uint64_t *context);
void	operation_end(struct run *r, struct rec *c, enum abd_outcome outcome,
	    uint8_t reason);
/* End all open operations of a replica whose connection is lost. */
void	operation_abandon(struct run *r, unsigned int node);
/* End those of which not even a timeout was reported. */
void	operation_expire(struct run *r, int64_t now);

/* --- digests.c ----------------------------------------------------------- */

void	digests_ask(struct run *r, int64_t now);
/* The message is a REGWIRE_INFO. */
void	digests_take(struct run *r, const struct regwire_msg *m);
/* Have all replicas answered the last question? */
bool	digests_are_complete(const struct run *r);
/* Are we measuring the time from the healing until the replicas are equal? */
bool	digests_are_watched(const struct run *r);
uint64_t digests_synced_bytes(const struct run *r);

#endif /* CMD_CAP_DEMO_LOAD_INSIDE_H */
