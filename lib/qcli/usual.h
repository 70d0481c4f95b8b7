/*
 * usual: read a message in JSON without building a tree, if it has the usual form:
 * only the members below and attempt, strings without \u, and blanks only after
 * commas and colons.  It never judges: all other text is left to json-c.
 */
#ifndef LIB_QCLI_USUAL_H
#define LIB_QCLI_USUAL_H

#include <stdbool.h>

#include "lib/buf.h"

struct usual {
	const char *payload, *key, *id, *ts, *due;	/* NULL: absent */
	bool has_seq;
	uint64_t seq;
};

/* The strings are put into room.  false: another form, or no memory. */
bool	usual_read(struct usual *u, struct buf *room, const char *text,
	    size_t len);

#endif /* LIB_QCLI_USUAL_H */
