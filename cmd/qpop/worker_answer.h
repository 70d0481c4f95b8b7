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

#define ANSWER_MAX	65536U	/* The longest line, with its newline. */

struct answer {
	uint64_t number;		/* The seq or tag of its message. */
	int status;
	const char *text;	/* The whole reason, inside the parsed line. */
	char reason[32];	/* The part that a dead letter can hold. */
};

/*
 * Parse a line of len bytes, including its newline, and overwrite it.  If
 * numbered is set, the line begins with a seq or tag.  Returns 0, or -1 if the
 * line is malformed.
 */
int	answer_decode(struct answer *answer, char *line, size_t len,
	    bool numbered);

#endif /* CMD_QPOP_WORKER_ANSWER_H */
