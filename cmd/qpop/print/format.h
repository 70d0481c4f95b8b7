/* format: a message as the bytes that are printed. */
#ifndef CMD_QPOP_PRINT_FORMAT_H
#define CMD_QPOP_PRINT_FORMAT_H

#include "cmd/qpop/qpop.h"

struct form {
	const struct options *o;
	const struct queue *q;
	struct buf code;		/* of -o: see format.c */
};

/* -1: o->format cannot be read; *why says what is wrong with it. */
int	form_init(struct form *f, const struct options *o,
	    const struct queue *q, const char **why);
void	form_release(struct form *f);

/* Append m as it is printed.  ENOMEM, EMSGSIZE. */
int	form_put(const struct form *f, struct buf *out,
	    const struct queue_claim *c, const struct queue_message *m);

#endif /* CMD_QPOP_PRINT_FORMAT_H */
