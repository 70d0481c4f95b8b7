/*
 * ack_nack_extend: the verbs ack, nack and extend, for messages that qpop has
 * taken.
 */

#include "qctl.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/exits.h"

static int *
allocate_errnums(int cnt)
{
	int *errnums = calloc((size_t)cnt + 1, sizeof(*errnums));

	if (errnums == NULL)
		err(EX_OSERR, NULL);
	return errnums;
}

/*
 * Settle the leases of the receipts, or extend them.  Return the exit status.
 */
static int
settle_or_extend_leases(const struct options *options, int argc, char *argv[],
    struct queue_disposition *disposition)
{
	struct queue *q = open_queue(argv[0], QUEUE_USE);
	int cnt = argc - 1, *errnums = allocate_errnums(cnt), status = EX_OK;
	char **receipts = argv + 1;

	if (disposition != NULL && options->delay_ns >= 0)
		disposition->due_ns = queue_due_after(q, options->delay_ns);
	if (queue_settle_receipts(q, receipts, errnums, (size_t)cnt,
	    disposition, options->lease_ns) == -1) {
		free(errnums);
		exit_with_queue_error(argv[0], NULL);
	}
	for (int i = 0; i < cnt; i++) {
		if (errnums[i] == EINVAL) {
			warnx("%s: not a receipt; qpop -l prints one with each "
			    "message", receipts[i]);
			status = EX_USAGE;
		} else if (errnums[i] == QUEUE_NO_TRY_LEFT) {
			if (!options->quiet)
				warnx("%s: that was the last try; the message "
				    "is now a dead letter", receipts[i]);
		} else if (errnums[i] != 0) {
			warnx("%s: stale: this receipt no longer holds the "
			    "message", receipts[i]);
			status = status == EX_OK ? EX_NO : status;
		}
	}
	free(errnums);
	queue_close(q);
	return status;
}

int
qctl_ack(const struct options *options, int argc, char *argv[])
{
	struct queue_disposition disposition = { .kind = QUEUE_ACK };

	return settle_or_extend_leases(options, argc, argv, &disposition);
}

/* Take messages away from the consumers that hold them. */
static int
nack_by_number(const struct options *options, int argc, char *argv[])
{
	struct queue *q;
	struct seqs seqs;
	int *errnums, status = EX_OK;

	seqs_parse(&seqs, argc - 1, argv + 1);
	errnums = allocate_errnums(argc);
	q = open_queue(argv[0], QUEUE_USE);
	if (queue_nack(q, find_group_or_exit(q, argv[0], options->group),
	    options->force, seqs.seq, errnums, seqs.cnt) == -1) {
		free(errnums);
		exit_with_queue_error(argv[0], NULL);
	}
	for (size_t i = 0; i < seqs.cnt; i++)
		if (errnums[i] != 0) {
			warnx("%" PRIu64 ": %s", seqs.seq[i],
			    errnums[i] == EBUSY ? "a consumer is writing it to "
			    "its output with others; --force takes all of them "
			    "back" : "not in flight");
			status = EX_NO;
		}
	free(errnums);
	seqs_release(&seqs);
	queue_close(q);
	return status;
}

int
qctl_nack(const struct options *options, int argc, char *argv[])
{
	struct queue_disposition disposition = { .kind = QUEUE_BACK };
	bool is_number = argv[1][strspn(argv[1], "0123456789")] == '\0';
	bool has_delay = options->due_ns != 0 || options->delay_ns >= 0;

	if (is_number || options->force) {
		if (options->dead || has_delay)
			errx(EX_USAGE, "--dead and -D need a receipt, not a "
			    "sequence number");
		return nack_by_number(options, argc, argv);
	}
	if (options->group != NULL)
		errx(EX_USAGE, "-g applies only to sequence numbers; a receipt "
		    "includes its group");
	if (options->dead && has_delay)
		errx(EX_USAGE, "use either --dead or -D");
	if (options->dead) {
		disposition.kind = QUEUE_DIE;
		disposition.reason = "nacked";
	} else if (has_delay) {
		disposition.kind = QUEUE_RETRY;
		disposition.due_ns = options->due_ns;
	}
	return settle_or_extend_leases(options, argc, argv, &disposition);
}

int
qctl_extend(const struct options *options, int argc, char *argv[])
{
	if (options->lease_ns < 0)
		errx(EX_USAGE, "extend needs the option -l lease");
	return settle_or_extend_leases(options, argc, argv, NULL);
}
