/*
 * answer: the line with which a worker reports on a message.
 *
 * Layout:  [SEQ " "] STATUS [" " REASON] "\n"; see qpop-worker(1).
 */
#ifndef CMD_QPOP_ANSWER_H
#define CMD_QPOP_ANSWER_H

#include <stddef.h>
#include <stdint.h>

#define ANSWER_MAX	65536U		/* bytes, with the newline */

struct answer {
	int status;
	const char *text;		/* the whole reason; points into the line */
	char reason[32];		/* as much as a dead letter holds */
};

/*
 * Read a line of len bytes, of which the last is its newline, and overwrite it.
 * The line must begin with *seq, unless seq is NULL.  0, or -1: it is malformed.
 */
int	answer_decode(struct answer *a, char *line, size_t len,
	    const uint64_t *seq);

#endif /* CMD_QPOP_ANSWER_H */
