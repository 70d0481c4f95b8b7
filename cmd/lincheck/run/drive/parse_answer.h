/* parse_answer: the line with which a client answers; see lincheck-run(1). */
#ifndef CMD_LINCHECK_RUN_DRIVE_PARSE_ANSWER_H
#define CMD_LINCHECK_RUN_DRIVE_PARSE_ANSWER_H

#include "cmd/lincheck/history/op_and_values.h"
#include "cmd/lincheck/run/workload/request.h"

/* Escapes can double a result, which must still fit a line of a history. */
#define ANSWER_MAX	(30U << 20)

struct answer {
	enum op_class outcome;
	/* The result in the syntax of a history; "" means nil. */
	const char *result;
};

/*
 * Parse all that a client wrote after a request.  Returns NULL and fills the
 * answer, which points into the changed text.  Otherwise returns what is wrong,
 * and leaves the text as it was.
 */
const char *answer_parse(char *text, size_t len, const struct request *request,
	    struct answer *answer);

#endif /* CMD_LINCHECK_RUN_DRIVE_PARSE_ANSWER_H */
