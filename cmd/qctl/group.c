/* group: groups, each of which gets every message. */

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
#include "lib/qcli/due.h"

struct start {
	enum queue_from from;
	uint64_t value;
};

/* -DURATION ago, or a date. */
static bool
parse_time(const char *text, uint64_t *wall_ns)
{
	int64_t ns = 0, now = wall_now_ns();
	int rc;

	if (text[0] == '-') {
		rc = num_duration(text + 1, &ns);
		ns = now - ns;
	} else {
		rc = due_date(text, &ns);
	}
	*wall_ns = rc == -1 || ns < 0 ? 0 : (uint64_t)ns;
	return rc == 0;
}

static struct start
parse_start(const char *arg)
{
	struct start s = { QUEUE_OLDEST, 0 };
	const char *value = arg + 5;

	if (strncmp(arg, "from=", 5) != 0)
		errx(EX_USAGE,
		    "%s: expected from=START, such as from=oldest", arg);
	if (strcmp(value, "oldest") == 0)
		s.from = QUEUE_OLDEST;
	else if (strcmp(value, "new") == 0)
		s.from = QUEUE_NEW;
	else if (num_u64(value, 0, UINT64_MAX, &s.value) == 0)
		s.from = QUEUE_SEQ;
	else if (parse_time(value, &s.value))
		s.from = QUEUE_TIME;
	else
		errx(EX_USAGE, "%s: expected oldest, new, a sequence number, "
		    "@seconds, -duration, or a time such as "
		    "2026-11-23T10:00:00Z", arg);
	return s;
}

static void
tell_first(const struct options *o, uint64_t first)
{
	if (!o->quiet)
		printf("%" PRIu64 "\n", first);
	flush_output();
}

int
qctl_group_add(const struct options *o, int argc, char *argv[])
{
	struct start s = { QUEUE_OLDEST, 0 };
	struct queue *q;
	uint64_t first;

	if (argc == 3)
		s = parse_start(argv[2]);
	q = open_queue(argv[0], QUEUE_USE);
	if (queue_group_add(q, argv[1], s.from, s.value, &first) == -1) {
		if (errno == EINVAL)
			errx(EX_USAGE, "%s: a group's name may contain only "
			    "letters, digits, and . _ -", argv[1]);
		die(argv[0], argv[1]);
	}
	queue_close(q);
	tell_first(o, first);
	return EX_OK;
}

int
qctl_group_reset(const struct options *o, int argc, char *argv[])
{
	struct start s = parse_start(argv[2]);
	struct queue *q;
	uint64_t first;

	(void)argc;
	q = open_queue(argv[0], QUEUE_USE);
	if (queue_group_reset(q, group_number(q, argv[0], argv[1]), s.from,
	    s.value, &first) == -1)
		die(argv[0], argv[1]);
	queue_close(q);
	tell_first(o, first);
	return EX_OK;
}

int
qctl_group_rm(const struct options *o, int argc, char *argv[])
{
	struct queue *q = open_queue(argv[0], QUEUE_USE);

	(void)o;
	(void)argc;
	if (queue_group_remove(q, group_number(q, argv[0], argv[1])) == -1) {
		if (errno == EBUSY)
			errx(EX_NO, "%s: %s is the only group, and cannot be "
			    "removed", argv[0], argv[1]);
		die(argv[0], argv[1]);
	}
	queue_close(q);
	return EX_OK;
}

static void
group_json(const struct queue_group_stats *g)
{
	struct json_writer *j = start_json();

	json_add_text(j, "group", g->name);
	json_add_uint(j, "depth", g->depth);
	json_add_uint(j, "ready", g->ready);
	json_add_uint(j, "in_flight", g->in_flight);
	json_add_uint(j, "delayed", g->delayed);
	json_add_uint(j, "dead", g->dead);
	if (g->oldest_ns != 0)
		msgjson_add_time(j, "oldest", g->oldest_ns);
	put_json(j);
}

int
qctl_group_ls(const struct options *o, int argc, char *argv[])
{
	struct queue_stats stats;
	struct queue *q = open_queue(argv[0], QUEUE_READ);

	(void)argc;
	if (queue_stats(q, &stats) == -1)
		die(argv[0], NULL);
	for (size_t i = 0; i < stats.groups_cnt; i++)
		if (o->json) {
			group_json(&stats.groups[i]);
			if (stats.groups[i].partly)
				queue_warn_partly(argv[0]);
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
