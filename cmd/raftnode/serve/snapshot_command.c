/*
 * snapshot_command: clients that ask for a snapshot, and why the last one has
 * failed.
 */

#include <errno.h>
#include <string.h>

#include "serve.h"

#define WAITING_MAX	16

/* Each waits for a snapshot with all that was applied when it asked. */
static struct {
	struct slot *slot;	/* NULL: free */
	uint64_t applied;
} waiting[WAITING_MAX];
static int failure;		/* of the last attempt; 0: it succeeded */

static const char *
cause(int errnum)
{
	if (errnum == DISK_IN_LIBRAFT)
		return "libraft cannot create its files";
	return errnum == ECHILD ? "its writer was killed" : strerror(errnum);
}

const char *
compact_error(void)
{
	return failure == 0 ? "" : cause(failure);
}

void
compact_failed(int errnum, bool attempt)
{
	char text[160];

	if (attempt) {
		log_warn("snapshot_failed why=\"%s\"", cause(errnum));
		failure = errnum;
	}
	(void)snprintf(text, sizeof(text),
	    "%s the snapshot is not written yet: %s; the node keeps trying",
	    errnum == ENOSPC || errnum == EDQUOT ? "NOSPACE" : "ERR",
	    cause(errnum));
	for (size_t i = 0; i < WAITING_MAX; i++) {
		slot_error(waiting[i].slot, text);
		waiting[i].slot = NULL;
	}
}

void
compact_stored(void *arg, uint64_t applied)
{
	(void)arg;
	failure = 0;
	for (size_t i = 0; i < WAITING_MAX; i++) {
		if (waiting[i].applied > applied)
			continue;
		slot_reply(waiting[i].slot, "+OK\r\n", 5);
		waiting[i].slot = NULL;
	}
}

void
compact_ask(struct node *n, struct slot *s, bool wait)
{
	struct consensus_status status;
	size_t i = 0;

	consensus_get_status(n->consensus, &status);
	while (i < WAITING_MAX && waiting[i].slot != NULL)
		i++;
	if (n->disk.no_snapshots) {
		slot_error(s, "ERR " DISK_NO_SNAPSHOTS);
	} else if (!wait || status.snapshot_fresh) {
		if (!wait)
			(void)consensus_request_snapshot(n->consensus);
		slot_reply(s, "+OK\r\n", 5);
	} else if (i == WAITING_MAX) {
		slot_error(s, "BUSY too many wait for a snapshot");
	} else {
		waiting[i].slot = s;
		waiting[i].applied = consensus_request_snapshot(n->consensus);
		/*
		 * libraft has failed already, and tries again only after
		 * seconds.
		 */
		if (n->disk.no_room && status.snapshot_storing)
			compact_failed(ENOSPC, false);
	}
}
