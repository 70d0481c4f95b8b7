/* inspect: raftnode --last. */

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"

/* As in the cluster file: a node that is reached by its socket has no address. */
static void
print_voters(const struct consensus_members *m)
{
	const char *before = "voters ";

	for (size_t i = 0; i < m->cnt; i++) {
		if (m->list[i].role != CONSENSUS_VOTER)
			continue;
		printf("%sn%" PRIu64, before, m->list[i].id);
		if (strncmp(m->list[i].address, "tcp:", 4) == 0)
			printf("=%s", m->list[i].address);
		before = ",";
	}
	if (*before == ',')
		printf("\n");
}

void
disk_inspect(struct disk *d)
{
	struct consensus_end end;

	consensus_inspect(d->consensus, &end);
	preview_remove(d);
	if (end.lost > 0)
		warnx("%s: the log is damaged, %" PRIu64 " entries are lost",
		    d->log_dir, end.lost);
	printf("%" PRIu64 " %" PRIu64 "\n", end.term, end.index);
	if (d->verbose)
		print_voters(&end.members);
	if (fflush(stdout) == EOF || ferror(stdout))
		node_die(EX_IOERR, "stdout");
	/* recover must not choose a node that cannot start. */
	if (end.snapshot && end.record.len == 0)
		node_die(EX_DATAERR, "a snapshot is not readable");
	if (end.snapshot)
		fsm_close(state_load(d, &end.record));
	_exit(EX_OK);		/* the log in memory goes with us */
}
