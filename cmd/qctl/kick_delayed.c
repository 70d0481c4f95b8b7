/* kick_delayed: end the delay or backoff of messages. */

#include "qctl.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/exits.h"

int
qctl_kick(const struct options *options, int argc, char *argv[])
{
	struct queue *q;
	struct seqs seqs;
	size_t kicked = 0;
	int *errnums, status = EX_OK;

	seqs_parse(&seqs, argc - 1, argv + 1);
	if ((errnums = calloc(seqs.cnt, sizeof(*errnums))) == NULL)
		err(EX_OSERR, NULL);
	q = open_queue(argv[0], QUEUE_USE);
	if (queue_kick(q, find_group_or_exit(q, argv[0], options->group),
	    seqs.seq, errnums, seqs.cnt) == -1) {
		free(errnums);
		exit_with_queue_error(argv[0], NULL);
	}
	for (size_t i = 0; i < seqs.cnt; i++) {
		kicked += errnums[i] == 0;
		if (errnums[i] != ENOMSG)
			continue;
		warnx("message %" PRIu64 ": not waiting for a delay or a retry",
		    seqs.seq[i]);
		status = EX_NO;
	}
	if (!options->quiet)
		printf("%zu\n", kicked);
	free(errnums);
	seqs_release(&seqs);
	queue_close(q);
	flush_output();
	return status;
}
