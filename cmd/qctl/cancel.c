/*
 * cancel: discard messages by their numbers.  If a command is working on such a
 * message, its consumer ends the command, and qctl waits for that.
 */

#include "qctl.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* The consumer gives a command 5 seconds between SIGTERM and SIGKILL. */
#define WAIT_NS		(10 * NUM_NS_PER_S)

static const char *
explain_refusal(int errnum)
{
	if (errnum == EREMOTE)
		return "the server has delivered it; it was not cancelled";
	return errnum == EBUSY ? "a consumer is writing it to its output; it "
	    "was not cancelled" : "not waiting and not running";
}

/* Return true if the message's command ends before the deadline. */
static bool
wait_for_command_end(struct queue *q, const char *path, uint32_t group,
    uint64_t seq, struct mono deadline)
{
	struct queue_hold hold;
	int rc;

	for (;;) {
		if (queue_prepare_wait(q) == -1 ||
		    (rc = queue_get_hold_info(q, group, seq, &hold)) == -1)
			exit_with_queue_error(path, NULL);
		if (rc == 0 || mono_passed(deadline))
			return rc == 0;
		if (queue_wait(q, 0, -1, deadline) == -1 &&
		    errno != ETIMEDOUT && errno != EINTR)
			exit_with_queue_error(path, NULL);
	}
}

int
qctl_cancel(const struct options *options, int argc, char *argv[])
{
	struct mono deadline;
	struct queue *q;
	struct seqs seqs;
	uint32_t group;
	uint64_t cancelled = 0;
	int *errnums, status = EX_OK;

	seqs_parse(&seqs, argc - 1, argv + 1);
	if ((errnums = calloc(seqs.cnt, sizeof(*errnums))) == NULL)
		err(EX_OSERR, NULL);
	q = open_queue(argv[0], QUEUE_USE);
	group = find_group_or_exit(q, argv[0], options->group);
	if (queue_cancel(q, group, seqs.seq, errnums, seqs.cnt) == -1)
		exit_with_queue_error(argv[0], NULL);
	deadline = mono_after(options->wait_ns == -1 ? WAIT_NS :
	    options->wait_ns);
	for (size_t i = 0; i < seqs.cnt; i++) {
		if (errnums[i] != 0 && errnums[i] != EINPROGRESS) {
			warnx("message %" PRIu64 ": %s", seqs.seq[i],
			    explain_refusal(errnums[i]));
			status = status == EX_OK ? EX_NO : status;
			continue;
		}
		cancelled++;
		if (errnums[i] == 0 || wait_for_command_end(q, argv[0], group,
		    seqs.seq[i], deadline))
			continue;
		warnx("message %" PRIu64 ": cancelled, but its command still "
		    "runs", seqs.seq[i]);
		status = EX_TEMPFAIL;
	}
	if (!options->quiet)
		printf("%" PRIu64 "\n", cancelled);
	free(errnums);
	seqs_release(&seqs);
	queue_close(q);
	flush_output();
	return status;
}
