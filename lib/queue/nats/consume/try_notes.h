/* try_notes: the tries of messages, which are kept in the stream aside. */
#ifndef LIB_QUEUE_NATS_CONSUME_TRY_NOTES_H
#define LIB_QUEUE_NATS_CONSUME_TRY_NOTES_H

#include "hold.h"

/* The arguments are q->name, the group, the message and its try note. */
#define JET_DUE_FORMAT	"dsqaside.%s.due.%" PRIu32 ".%" PRIu64 ".%" PRIu64

/* Read the message's last try note, with the results of jet_get_aside(). */
int	notes_get_last_try(struct jet *q, const struct jet_reply *r,
	    struct jet_form *note);

/* These prepare a call for jet_ask(); held must outlast the call. */

/* The call sets the attempt of each message. */
struct jet_ask notes_read_tries(struct jet_held **held, size_t cnt);
/* The call stores for each message what its member try says. */
struct jet_ask notes_write_tries(struct jet_held **held, size_t cnt);

/* This delivery is no try; notes_write_tries() then corrects the count. */
void	notes_withdraw(struct jet *q, struct jet_held *h);
/* Give a delivery back as no try, without waiting.  Any thread may call it. */
void	notes_bounce(struct jet *q, struct jet_held *h);

/* Remove notes without waiting; one that stays does no harm. */
void	jet_forget(struct jet *q, const char *subject);
void	jet_forget_tries(struct jet *q, const struct jet_held *h);
void	jet_forget_due_note(struct jet *q, const struct jet_held *h);
void	jet_forget_cancelled(struct jet *q, const struct jet_held *h);
int	jet_sweep_notes(struct jet *q);	/* all, if the queue is empty */

#endif /* LIB_QUEUE_NATS_CONSUME_TRY_NOTES_H */
