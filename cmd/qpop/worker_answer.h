/*
 * worker_answer: the line with which a worker reports on a message.
 *
 * Layout:  [NUMBER " "] STATUS [" " REASON] "\n"; see qpop-worker(1).
 */
#ifndef CMD_QPOP_WORKER_ANSWER_H
#define CMD_QPOP_WORKER_ANSWER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ANSWER_MAX	65536U		/* bytes, with the newline */

struct answer {
	uint64_t number;		/* The seq or tag of its message. */
	int status;
	const char *text;	/* the whole reason; points into the line */
	char reason[32];		/* as much as a dead letter holds */
};

/*
 * Read a line of len bytes, of which the last is its newline, and overwrite it.
 * numbered says that it begins with a number.  0, or -1: it is malformed.
 */
int	answer_decode(struct answer *answer, char *line, size_t len,
	    bool numbered);

#endif /* CMD_QPOP_WORKER_ANSWER_H */
