/*
 * into: append the output of each message to a file exactly once.
 *
 * The caller writes output, names its messages, commits, and only then
 * acknowledges them.  A commit syncs the file and replaces the record beside
 * it.  After a crash before that, the next qpop cuts the output off.  After a
 * crash later on, into_has_message() tells it to acknowledge without writing.
 *
 * Layout:  qpop-into(5).
 * Errors:  0, or -1 after a message to the user.  Once a write or a commit has
 *          failed, all later ones fail, and into_error() has the exit status.
 */
#ifndef CMD_QPOP_SINK_INTO_INTO_H
#define CMD_QPOP_SINK_INTO_INTO_H

#include "lib/queue/consume.h"

struct into;
struct memo_findings;

/* The queue and the command that fill the file.  The caller owns them. */
struct into_origin {
	struct queue *queue;
	const char *path, *group_name;
	uint32_t group;
	char *const *command;	/* NULL if messages are printed. */
	char passing;		/* The option 'x' or 'e', or 0. */
	/*
	 * into_open() calls this with what result_count_memo.h knows of earlier
	 * runs.
	 */
	void (*report_findings)(const void *arg,
	    const struct memo_findings *findings);
	const void *arg;
};

/* Returns an exit status.  *intop is set only with EX_OK. */
int	into_open(struct into **intop, const char *path,
	    const struct into_origin *origin);

/*
 * Remove output that was not committed, and free.  Call this after the last
 * acknowledgement.  Returns an exit status; NULL is allowed.
 */
int	into_close(struct into *into, bool queue_failed);

/* Is the message's output in the file, at the latest after the next commit? */
bool	into_has_message(const struct into *into,
	    const struct queue_message *message);

int	into_write(struct into *into, const void *data, size_t len);

/* Add a message whose output will be complete by the next commit. */
void	into_record_message(struct into *into,
	    const struct queue_message *message);

int	into_commit(struct into *into);
int	into_error(const struct into *into);

#endif /* CMD_QPOP_SINK_INTO_INTO_H */
