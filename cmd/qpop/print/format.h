/* format: a message as the bytes that are printed. */
#ifndef CMD_QPOP_PRINT_FORMAT_H
#define CMD_QPOP_PRINT_FORMAT_H

#include "cmd/qpop/qpop.h"

struct format {
	const struct options *options;
	const struct queue *queue;
	struct buf code;		/* of -o: see format.c */
};

/* -1: options->format cannot be read; *why says what is wrong with it. */
int	format_init(struct format *format, const struct options *options,
	    const struct queue *queue, const char **why);
void	format_release(struct format *format);

/* Append m as it is printed.  ENOMEM, EMSGSIZE. */
int	format_append_message(const struct format *format, struct buf *out,
	    const struct queue_claim *claim,
	    const struct queue_message *message);

#endif /* CMD_QPOP_PRINT_FORMAT_H */
