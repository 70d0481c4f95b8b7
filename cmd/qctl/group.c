/* group: the verbs that list, add, reset and remove groups of consumers. */

#include "qctl.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/qcli/diagnostics.h"
#include "lib/qcli/due_parse.h"

struct start {
	enum queue_from from;
	uint64_t value;
};

/*
 * Parse a date, or a time in the past such as "-5m".  Return false if invalid.
 */
static bool
parse_time(const char *text, uint64_t *wall_ns)
{
	int64_t ns = 0, now = wall_now_ns();
	int rc;

	if (text[0] == '-') {
		rc = num_duration(text + 1, &ns);
		ns = now - ns;
	} else {
		rc = due_parse_date(text, &ns);
	}
	*wall_ns = rc == -1 || ns < 0 ? 0 : (uint64_t)ns;
	return rc == 0;
}

static struct start
parse_start_position(const char *arg)
{
	struct start start = { QUEUE_OLDEST, 0 };
	const char *value = arg + 5;

	if (strncmp(arg, "from=", 5) != 0)
		errx(EX_USAGE,
		    "%s: expected from=START, such as from=oldest", arg);
	if (strcmp(value, "oldest") == 0)
		start.from = QUEUE_OLDEST;
	else if (strcmp(value, "new") == 0)
		start.from = QUEUE_NEW;
	else if (num_u64(value, 0, UINT64_MAX, &start.value) == 0)
		start.from = QUEUE_SEQ;
	else if (parse_time(value, &start.value))
		start.from = QUEUE_TIME;
	else
		errx(EX_USAGE, "%s: expected oldest, new, a sequence number, "
		    "@seconds, -duration, or a time such as "
		    "2026-11-23T10:00:00Z", arg);
	return start;
}

static void
print_first_seq(const struct options *options, uint64_t first)
{
	if (!options->quiet)
		printf("%" PRIu64 "\n", first);
	flush_output();
}

int
qctl_group_add(const struct options *options, int argc, char *argv[])
{
	struct start start = { QUEUE_OLDEST, 0 };
	struct queue *q;
	uint64_t first;

	if (argc == 3)
		start = parse_start_position(argv[2]);
	q = open_queue(argv[0], QUEUE_USE);
	if (queue_group_add(q, argv[1], start.from, start.value,
	    &first) == -1) {
		if (errno == EINVAL)
			errx(EX_USAGE, "%s: a group's name may contain only "
			    "letters, digits, and . _ -", argv[1]);
		exit_with_queue_error(argv[0], argv[1]);
	}
	queue_close(q);
	print_first_seq(options, first);
	return EX_OK;
}

int
qctl_group_reset(const struct options *options, int argc, char *argv[])
{
	struct start start = parse_start_position(argv[2]);
	struct queue *q;
	uint64_t first;

	(void)argc;
	q = open_queue(argv[0], QUEUE_USE);
	if (queue_group_reset(q, find_group_or_exit(q, argv[0], argv[1]),
	    start.from, start.value, &first) == -1)
		exit_with_queue_error(argv[0], argv[1]);
	queue_close(q);
	print_first_seq(options, first);
	return EX_OK;
}

int
qctl_group_rm(const struct options *options, int argc, char *argv[])
{
	struct queue *q = open_queue(argv[0], QUEUE_USE);

	(void)options;
	(void)argc;
	if (queue_group_remove(q,
	    find_group_or_exit(q, argv[0], argv[1])) == -1) {
		if (errno == EBUSY)
			errx(EX_NO, "%s: %s is the only group, and cannot be "
			    "removed", argv[0], argv[1]);
		exit_with_queue_error(argv[0], argv[1]);
	}
	queue_close(q);
	return EX_OK;
}

static void
print_group_as_json(const struct queue_group_stats *group)
{
	struct json_writer *json = start_json();

	json_add_text(json, "group", group->name);
	json_add_uint(json, "depth", group->depth);
	json_add_uint(json, "ready", group->ready);
	json_add_uint(json, "in_flight", group->in_flight);
	json_add_uint(json, "delayed", group->delayed);
	json_add_uint(json, "dead", group->dead);
	if (group->oldest_ns != 0)
		msgjson_add_time(json, "oldest", group->oldest_ns);
	put_json(json);
}

int
qctl_group_ls(const struct options *options, int argc, char *argv[])
{
	struct queue_stats stats;
	struct queue *q = open_queue(argv[0], QUEUE_READ);

	(void)argc;
	if (queue_stats(q, &stats) == -1)
		exit_with_queue_error(argv[0], NULL);
	for (size_t i = 0; i < stats.groups_cnt; i++)
		if (options->json) {
			print_group_as_json(&stats.groups[i]);
			if (stats.groups[i].partly)
				queue_warn_inexact_counts(argv[0]);
		} else {
			printf("%s\t%" PRIu64 "\t%" PRIu64 "\n",
			    stats.groups[i].name, stats.groups[i].depth,
			    stats.groups[i].dead);
		}
	free(stats.groups);
	queue_close(q);
	flush_output();
	return EX_OK;
}
