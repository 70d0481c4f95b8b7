/* missing: see missing.h. */

#include "missing.h"

#include <sys/stat.h>

#include <err.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cmd/qpop/sink/into/memo.h"
#include "lib/exits.h"
#include "lib/qpipe/presence.h"
#include "lib/queue/admin.h"
#include "lib/quote.h"

#define NEW_FILE_S	60

static bool
is_rule_in_force(const struct options *options)
{
	return options->keep_order && !options->quiet;
}

/* All figures are 0 if the queue cannot be read. */
static struct queue_group_stats
read_figures(const struct consumer *consumer)
{
	struct queue_group_stats group = { .depth = 0 };

	(void)queue_stats_of_group(consumer->q, consumer->o->group, &group);
	return group;
}

/* Print "NAME: 3 results are missing, because ...", unless cnt is 0. */
static void __attribute__((format(printf, 3, 4)))
say_missing(const char *name, uint64_t cnt, const char *format, ...)
{
	va_list arguments;
	char *reason;

	if (cnt == 0)
		return;
	va_start(arguments, format);
	if (vasprintf(&reason, format, arguments) == -1)
		err(EX_OSERR, NULL);
	va_end(arguments);
	warnx("%s: %" PRIu64 " %s missing, because %s", name, cnt,
	    cnt == 1 ? "result is" : "results are", reason);
	free(reason);
}

/* Return the words for qctl that name the group, if any, and the queue. */
static const char *
quote_source(const struct options *options)
{
	static char text[PATH_MAX];

	if (strcmp(options->group_name, "main") == 0)
		return quote_path(options->path);
	(void)snprintf(text, sizeof(text), "-g %s %s", options->group_name,
	    quote_path(options->path));
	return text;
}

/* --- earlier runs -------------------------------------------------------- */

/*
 * A queue of qpush --resume stands for one piece of work, which the same line
 * can push again.  Other queues may fill one file after another.
 */
static bool
is_resumable(const struct consumer *consumer)
{
	struct queue_limits limits;

	queue_limits(consumer->q, &limits);
	return limits.dedup_ns >= QUEUE_RESUME_NS;
}

/*
 * Has the shell just created or emptied the file?  An old one may be empty
 * because no job has printed.  cron collects output in a file without a name.
 */
static bool
is_stdout_new_file(void)
{
	struct stat st;

	if (fstat(STDOUT_FILENO, &st) == -1 || !S_ISREG(st.st_mode) ||
	    st.st_size > 0 || st.st_nlink == 0)
		return false;
	return (fcntl(STDOUT_FILENO, F_GETFL) & O_APPEND) == 0 ||
	    time(NULL) - st.st_mtime < NEW_FILE_S;
}

void
missing_report_stdout(const struct consumer *consumer)
{
	const struct options *options = consumer->o;

	if (is_rule_in_force(options) && is_stdout_new_file() &&
	    is_resumable(consumer))
		say_missing("stdout", read_figures(consumer).done, "jobs were "
		    "finished before this file was created; to start over, "
		    "type: qctl rm %s", quote_path(options->path));
}

void
missing_report_file(const void *arg, const struct memo_news *news)
{
	const struct consumer *consumer = arg;
	const struct options *options = consumer->o;
	const char *file = news->path;

	if (!is_rule_in_force(options))
		return;
	if (news->by_other_command > 0)
		warnx("%s: the command has changed; %" PRIu64 " %s from an "
		    "earlier one", file, news->by_other_command,
		    news->by_other_command == 1 ? "result is" : "results are");
	if (!is_resumable(consumer))
		return;
	say_missing(file, news->missing, "jobs were finished before this file "
	    "was created");
	if (news->unrecorded > 0)
		warnx("%s: up to %" PRIu64 " of the results may be missing, "
		    "because jobs were finished before qpop began its record "
		    "of this file", file, news->unrecorded);
	if (news->by_other_command + news->missing + news->unrecorded > 0)
		warnx("to start over: qctl rm %s; rm %s %s.qpop*",
		    quote_path(options->path), quote_path(file),
		    quote_path(file));
}

/* --- this run ------------------------------------------------------------ */

/* If all jobs have started, cron may just be waiting for an ordinary retry. */
void
missing_report_stall(const struct consumer *consumer, uint64_t seq,
    uint64_t in_hand)
{
	const struct options *options = consumer->o;
	static bool was_said;
	uint64_t depth;

	if (was_said || !is_rule_in_force(options) ||
	    queue_depth(consumer->q, options->group, &depth) == -1)
		return;
	if (depth <= in_hand && !isatty(STDERR_FILENO))
		return;
	was_said = true;
	say_missing(options->path, depth, "all output waits for a retry of "
	    "message %" PRIu64 ", and no new job can start", seq);
	if (queue_is_directory(options->path))
		warnx("to go on without it: qctl cancel %s %" PRIu64,
		    quote_source(options), seq);
	else
		warnx("to see it: qctl ls %s", quote_source(options));
}

static void
report_failed_qpush(const struct consumer *consumer)
{
	const char *advice = "push the rest, and run qpop again";

	/* The signal that ends qpop has usually reached qpush, too. */
	if (consumer->fatal_signal != 0 || !presence_has_failed())
		return;
	if (is_resumable(consumer))
		advice = "run the whole pipeline again";
	warnx("%s: results may be missing, because qpush failed or was killed "
	    "before it had stored all input; %s", consumer->o->path, advice);
}

/* Did qpop end because it found nothing more to take? */
static bool
has_run_dry(const struct consumer *consumer, int status)
{
	const struct options *options = consumer->o;

	if (consumer->taken == options->count ||
	    (options->follow && options->wait_ns < 0))
		return false;
	return status == EX_OK || status == EX_NO || status == EX_SOMEFAILED;
}

/* A server holds the messages of a dead consumer like those of a live one. */
static void
report_held_by_server(const struct consumer *consumer, uint64_t cnt)
{
	say_missing(consumer->o->path, cnt, "the server holds messages for a "
	    "retry or for another consumer, which may have died; run qpop "
	    "again after ack-wait, or with -f to wait");
}

/* Explain messages that are neither delayed nor held. */
static void
report_untaken(const struct consumer *consumer, uint64_t cnt)
{
	const struct options *options = consumer->o;
	struct queue_limits limits;

	queue_limits(consumer->q, &limits);
	if (limits.paused)
		say_missing(options->path, cnt, "the queue is paused; to go "
		    "on, type: qctl set %s paused=no",
		    quote_path(options->path));
	else if (consumer->taken == options->count)
		say_missing(options->path, cnt, "-n has ended qpop; run it "
		    "again to continue");
	else
		say_missing(options->path, cnt, "jobs are left in the queue; "
		    "run qpop again to continue");
}

static void
report_to_terminal(const struct consumer *consumer,
    const struct queue_group_stats *group)
{
	const struct options *options = consumer->o;

	/* A server counts the messages that we have put back as in flight. */
	if (!queue_is_directory(options->path)) {
		report_untaken(consumer, group->depth);
		return;
	}
	say_missing(options->path, group->delayed, "jobs are not yet due; run "
	    "qpop again later, or with -f to wait");
	say_missing(options->path, group->in_flight, "other consumers have "
	    "messages; see \"qctl ls %s\"", quote_source(options));
	report_untaken(consumer, group->ready);
}

void
missing_report_end(const struct consumer *consumer, int status)
{
	const struct options *options = consumer->o;
	struct queue_group_stats group;

	/* tempqueue.h reports all that is left of "qpush | qpop". */
	if (!is_rule_in_force(options) || options->nameless ||
	    consumer->status != 0)
		return;
	report_failed_qpush(consumer);
	group = read_figures(consumer);
	say_missing(options->path, group.dead, "of %" PRIu64 " dead letter%s; "
	    "see \"qctl dead ls %s\"", group.dead, group.dead == 1 ? "" : "s",
	    quote_source(options));
	if (!queue_is_directory(options->path) && group.in_flight > 0 &&
	    has_run_dry(consumer, status))
		report_held_by_server(consumer, group.depth);
	else if (isatty(STDERR_FILENO) && status != EX_NO)	/* empty.c */
		report_to_terminal(consumer, &group);
}
