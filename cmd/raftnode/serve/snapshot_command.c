/* snapshot_command: the command SNAPSHOT, and the last snapshot's error. */

#include <errno.h>
#include <string.h>

#include "serve.h"

#define WAITING_MAX	16

/* The clients of SNAPSHOT WAIT, each with the index that its snapshot needs. */
static struct {
	struct slot *slot;	/* NULL marks an unused element. */
	uint64_t applied;
} waiting[WAITING_MAX];
static int last_errno;		/* 0 if the last attempt succeeded. */

static const char *
describe_error(int errnum)
{
	if (errnum == DISK_IN_LIBRAFT)
		return "libraft cannot create its files";
	return errnum == ECHILD ? "its writer was killed" : strerror(errnum);
}

const char *
snapshot_command_get_error(void)
{
	return last_errno == 0 ? "" : describe_error(last_errno);
}

void
snapshot_command_on_failed(int errnum, bool attempt)
{
	char text[160];

	if (attempt) {
		log_warn("snapshot_failed why=\"%s\"", describe_error(errnum));
		last_errno = errnum;
	}
	(void)snprintf(text, sizeof(text),
	    "%s the snapshot is not written yet: %s; the node keeps trying",
	    errnum == ENOSPC || errnum == EDQUOT ? "NOSPACE" : "ERR",
	    describe_error(errnum));
	for (size_t i = 0; i < WAITING_MAX; i++) {
		slot_reply_error(waiting[i].slot, text);
		waiting[i].slot = NULL;
	}
}

void
snapshot_command_on_stored(void *arg, uint64_t applied)
{
	(void)arg;
	last_errno = 0;
	for (size_t i = 0; i < WAITING_MAX; i++) {
		if (waiting[i].applied > applied)
			continue;
		slot_reply(waiting[i].slot, "+OK\r\n", 5);
		waiting[i].slot = NULL;
	}
}

void
snapshot_command_run(struct node *node, struct slot *slot, bool wait)
{
	struct consensus_status status;
	size_t i = 0;

	consensus_get_status(node->consensus, &status);
	while (i < WAITING_MAX && waiting[i].slot != NULL)
		i++;
	if (node->disk.no_snapshots) {
		slot_reply_error(slot, "ERR " DISK_NO_SNAPSHOTS);
	} else if (!wait || status.snapshot_fresh) {
		if (!wait)
			(void)consensus_request_snapshot(node->consensus);
		slot_reply(slot, "+OK\r\n", 5);
	} else if (i == WAITING_MAX) {
		slot_reply_error(slot, "BUSY too many wait for a snapshot");
	} else {
		waiting[i].slot = slot;
		waiting[i].applied =
		    consensus_request_snapshot(node->consensus);
		/*
		 * libraft has failed already, and tries again only after
		 * seconds.
		 */
		if (node->disk.no_room && status.snapshot_storing)
			snapshot_command_on_failed(ENOSPC, false);
	}
}
