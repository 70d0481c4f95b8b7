/* print_log_end: print the term and index at which the log ends, for --last. */

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"

/* Use the format of the cluster file, where only TCP nodes have an address. */
static void
print_voters(const struct consensus_members *members)
{
	const char *before = "voters ";

	for (size_t i = 0; i < members->cnt; i++) {
		if (members->list[i].role != CONSENSUS_VOTER)
			continue;
		printf("%sn%" PRIu64, before, members->list[i].id);
		if (strncmp(members->list[i].address, "tcp:", 4) == 0)
			printf("=%s", members->list[i].address);
		before = ",";
	}
	if (*before == ',')
		printf("\n");
}

void
disk_print_log_end_and_exit(struct disk *disk)
{
	struct consensus_end end;

	consensus_load_log_end(disk->consensus, &end);
	preview_remove_dir(disk);
	if (end.lost > 0)
		warnx("%s: the log is damaged, %" PRIu64 " entries are lost",
		    disk->log_dir, end.lost);
	printf("%" PRIu64 " %" PRIu64 "\n", end.term, end.index);
	if (disk->verbose)
		print_voters(&end.members);
	if (fflush(stdout) == EOF || ferror(stdout))
		node_die(EX_IOERR, "stdout");
	/* recover must not choose a node that cannot start. */
	if (end.snapshot && end.record.len == 0)
		node_die(EX_DATAERR, "a snapshot is not readable");
	if (end.snapshot)
		fsm_close(snapshot_file_load_or_die(disk, &end.record));
	_exit(EX_OK);		/* The loaded log need not be freed. */
}
