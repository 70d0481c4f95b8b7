/*
 * memo: remember which command fills the file of --into, and which jobs were
 * finished before the file was begun.  The memo serves only for warnings, so
 * one that is absent or makes no sense is replaced without a word.
 *
 * Layout:  qpop-into(5).
 * Errors:  As in target.h.
 */
#ifndef CMD_QPOP_INTO_MEMO_H
#define CMD_QPOP_INTO_MEMO_H

#include "into.h"
#include "target.h"

struct memo {
	uint64_t command;	/* Its hash, or 0 if there is none. */
	uint64_t done_before;	/* The group's done jobs as the record began. */
	uint64_t missing;	/* Each run reports this many. */
};

/* Is the text a memo about this queue?  The text is overwritten. */
bool	memo_parse(char *text, const char *queue_id, struct memo *memo);

/* What the user may not know about the file.  These are numbers of jobs. */
struct memo_news {
	const char *path;
	uint64_t by_other_command;
	uint64_t missing;	/* They were done before the file existed. */
	uint64_t unrecorded;	/* It may or may not have their output. */
};

/*
 * Compare this run with the memo, report the news to the origin, and only then
 * replace the memo.  Call this before the first record is written.
 */
int	memo_update(const struct target *target, const struct ledger *ledger,
	    const struct into_origin *origin);

#endif /* CMD_QPOP_INTO_MEMO_H */
