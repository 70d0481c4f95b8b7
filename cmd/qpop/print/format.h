/* format: a message as the bytes that are printed. */
#ifndef CMD_QPOP_PRINT_FORMAT_H
#define CMD_QPOP_PRINT_FORMAT_H

#include "cmd/qpop/qpop.h"

struct format {
	const struct options *options;
	const struct queue *queue;
	struct buf code;		/* The compiled format of -o. */
};

/* Returns 0, or -1 if the format of -o is invalid; *why then has the reason. */
int	format_init(struct format *format, const struct options *options,
	    const struct queue *queue, const char **why);
void	format_release(struct format *format);

/* Append the message as printed.  Returns 0, or -1 with ENOMEM or EMSGSIZE. */
int	format_append_message(const struct format *format, struct buf *out,
	    const struct queue_claim *claim,
	    const struct queue_message *message);

#endif /* CMD_QPOP_PRINT_FORMAT_H */
