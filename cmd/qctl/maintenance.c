/* maintenance: the verbs purge, compact, verify and repair. */

#include "qctl.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/exits.h"

/* --- purge --------------------------------------------------------------- */

static uint64_t
purge_group(struct queue *q, uint32_t group, const char *path)
{
	uint64_t count;

	if (queue_purge(q, group, &count) == -1)
		exit_with_queue_error(path, NULL);
	return count;
}

/* Print a count for each group, with the group's name if there are several. */
static void
purge_all_groups(const struct options *options, struct queue *q,
    const char *path)
{
	struct queue_stats stats;
	uint64_t count;

	if (queue_stats(q, &stats) == -1)
		exit_with_queue_error(path, NULL);
	for (size_t i = 0; i < stats.groups_cnt; i++) {
		count = purge_group(q, stats.groups[i].group, path);
		if (options->quiet)
			continue;
		printf("%" PRIu64, count);
		if (stats.groups_cnt > 1)
			printf("\t%s", stats.groups[i].name);
		printf("\n");
	}
	free(stats.groups);
}

int
qctl_purge(const struct options *options, int argc, char *argv[])
{
	struct queue *q = open_queue(argv[0], QUEUE_USE);
	uint64_t count;

	(void)argc;
	if (options->group == NULL) {
		purge_all_groups(options, q, argv[0]);
	} else {
		count = purge_group(q,
		    find_group_or_exit(q, argv[0], options->group), argv[0]);
		if (!options->quiet)
			printf("%" PRIu64 "\n", count);
	}
	queue_close(q);
	flush_output();
	return EX_OK;
}

/* --- compact, verify, repair --------------------------------------------- */

int
qctl_compact(const struct options *options, int argc, char *argv[])
{
	struct queue *q = open_queue(argv[0], QUEUE_USE);
	uint64_t freed;

	(void)argc;
	if (queue_compact(q, &freed) == -1)
		exit_with_queue_error(argv[0], NULL);
	queue_close(q);
	if (!options->quiet)
		printf("%" PRIu64 "\n", freed);
	flush_output();
	return EX_OK;
}

static void
print_finding(void *arg, const char *text)
{
	const struct options *options = arg;

	if (!options->quiet)
		printf("%s\n", text);
}

int
qctl_verify(const struct options *options, int argc, char *argv[])
{
	struct options copy = *options;
	struct queue *q = open_queue(argv[0], QUEUE_READ);
	uint64_t findings;

	(void)argc;
	if (queue_verify(q, print_finding, &copy, &findings) == -1)
		exit_with_queue_error(argv[0], NULL);
	queue_close(q);
	flush_output();
	return findings == 0 ? EX_OK : EX_NO;
}

int
qctl_repair(const struct options *options, int argc, char *argv[])
{
	struct options copy = *options;
	struct queue *q = open_queue(argv[0], QUEUE_REPAIR);

	(void)argc;
	if (queue_salvage(q, print_finding, &copy) == -1 ||
	    queue_repair(q) == -1)
		exit_with_queue_error(argv[0], NULL);
	queue_close(q);
	flush_output();
	return EX_OK;
}
