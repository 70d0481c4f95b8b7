/* missing_results: warn when the output of -k or --into is not whole. */

#include "missing_results.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <err.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cmd/qpop/sink/into/result_count_memo.h"
#include "cmd/qpop/sink/sink.h"
#include "lib/base/exits.h"
#include "lib/cli/quote.h"
#include "lib/qpipe/qpush_presence.h"
#include "lib/queue/admin.h"

#define NEW_FILE_S	60

/* A queue may hold the only copy of its jobs, which qpop cannot know. */
#define START_OVER	"if you can push all input again, to start over: "

/*
 * The number of jobs that were done, or in the file of --into, before this run.
 */
static uint64_t earlier_jobs;
/* The numbers of dead letters from before this run, and from this run. */
static uint64_t earlier_dead, new_dead;
static bool warned_to_append;

static bool
are_warnings_enabled(const struct options *options)
{
	return options->keep_order && !options->quiet;
}

/*
 * Some warnings are only for a person, because a cron job routinely has a new
 * file, dated arguments and old dead letters.
 */
static bool
is_verbose_or_terminal(const struct options *options)
{
	return options->verbose || isatty(STDERR_FILENO);
}

/* All figures are 0 if the queue cannot be read. */
static struct queue_group_stats
read_group_stats(const struct consumer *consumer)
{
	struct queue_group_stats group = { .depth = 0 };

	(void)queue_stats_of_group(consumer->queue, consumer->options->group,
	    &group);
	return group;
}

/* Print "NAME: 3 results are missing, because ...", unless cnt is 0. */
static void __attribute__((format(printf, 3, 4)))
warn_of_missing(const char *name, uint64_t cnt, const char *format, ...)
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
quote_group_and_queue(const struct options *options)
{
	static char text[PATH_MAX];

	if (strcmp(options->group_name, "main") == 0)
		return quote_path(options->path);
	(void)snprintf(text, sizeof(text), "-g %s %s", options->group_name,
	    quote_path(options->path));
	return text;
}

void
missing_advise_appending(const struct options *options)
{
	struct stat st;

	/* A terminal and /dev/null have nothing to lose. */
	if (warned_to_append || options->into != NULL ||
	    options->results != NULL || fstat(STDOUT_FILENO, &st) == -1 ||
	    S_ISCHR(st.st_mode))
		return;
	warned_to_append = true;
	warnx("to keep the output so far, append that of the next run with >>");
}

/* --- earlier runs --------------------------------------------------------- */

/*
 * The queue counts cancelled and removed jobs as done, but they have no result,
 * and qpush --resume stores them again.  Take them out of both figures.
 */
static void
deduct_cancelled_jobs(const struct consumer *consumer,
    struct memo_findings *findings)
{
	uint64_t withdrawn, deducted;

	if (findings->missing + findings->unrecorded == 0 ||
	    queue_count_freed_ids(consumer->queue, &withdrawn) == -1)
		return;
	deducted = MIN(withdrawn, findings->missing);
	findings->missing -= deducted;
	findings->unrecorded -= MIN(withdrawn - deducted, findings->unrecorded);
}

/* Keep only the findings that would be unusual in a nightly cron job. */
static void
drop_findings_usual_in_cron(struct memo_findings *findings)
{
	uint64_t deducted = MIN(findings->earlier, findings->unrecorded);

	findings->unrecorded -= deducted;
	findings->missing -= MIN(findings->earlier - deducted,
	    findings->missing);
	if (findings->has_same_program)
		findings->by_other_command = 0;
}

/*
 * Is it safe to advise removing the queue and starting over?  Without a
 * command, the messages may be the only copy of some results.  Other groups, if
 * any, still need the queue.
 */
static bool
is_safe_to_start_over(const struct consumer *consumer)
{
	struct queue_stats stats;

	if (consumer->options->command == NULL ||
	    queue_stats(consumer->queue, &stats) == -1)
		return false;
	free(stats.groups);
	return stats.groups_cnt == 1;
}

/* The advice keeps the file, and never overwrites one that it kept earlier. */
static void
advise_starting_over(const struct consumer *consumer,
    const struct memo_findings *findings)
{
	const char *queue = quote_path(consumer->options->path);

	/* After a rotation, starting over would repeat every old job. */
	if (!is_safe_to_start_over(consumer) ||
	    (findings->earlier > 0 &&
	    !is_verbose_or_terminal(consumer->options)))
		warnx("see \"Missing results\" in qpop-output(7)");
	else if (findings->path == NULL)
		warnx(START_OVER "qctl rm %s", queue);
	else
		warnx(START_OVER "mv --backup=t %s %s.old && rm %s && "
		    "qctl rm %s", quote_path(findings->path),
		    quote_path(findings->path),
		    quote_path(findings->record_path), queue);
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

/*
 * Only a queue of --resume is meant for a single output file.  Other queues may
 * fill one file after another, and -p fills several.
 */
static bool
expects_all_results(const struct consumer *consumer)
{
	return queue_is_resumable(consumer->queue) &&
	    consumer->options->parts <= 1;
}

void
missing_warn_of_new_stdout(const struct consumer *consumer)
{
	struct memo_findings findings = { .path = NULL };
	struct queue_group_stats group;

	if (!are_warnings_enabled(consumer->options))
		return;
	group = read_group_stats(consumer);
	earlier_jobs = group.done;
	earlier_dead = group.dead;
	if (!is_verbose_or_terminal(consumer->options) ||
	    !expects_all_results(consumer) || !is_stdout_new_file())
		return;
	findings.missing = earlier_jobs;
	deduct_cancelled_jobs(consumer, &findings);
	warn_of_missing("stdout", findings.missing,
	    "jobs were finished before this file was created");
	if (findings.missing > 0)
		advise_starting_over(consumer, &findings);
}

void
missing_warn_of_into_file(const void *arg,
    const struct memo_findings *from_memo)
{
	const struct consumer *consumer = arg;
	struct memo_findings findings = *from_memo;

	if (!are_warnings_enabled(consumer->options))
		return;
	if (expects_all_results(consumer))
		deduct_cancelled_jobs(consumer, &findings);
	if (!is_verbose_or_terminal(consumer->options))
		drop_findings_usual_in_cron(&findings);
	if (findings.by_other_command > 0)
		warnx("%s: the command has changed; %" PRIu64 " %s from an "
		    "earlier one", findings.path, findings.by_other_command,
		    findings.by_other_command == 1 ? "result is"
		    : "results are");
	if (!expects_all_results(consumer))
		return;
	earlier_jobs = findings.jobs;
	warn_of_missing(findings.path, findings.missing,
	    "jobs were finished before this file was created, or by another "
	    "consumer");
	if (findings.unrecorded > 0)
		warnx("%s: up to %" PRIu64 " of the results may be missing, "
		    "because jobs were finished before qpop began its record "
		    "of this file", findings.path, findings.unrecorded);
	if (findings.by_other_command + findings.missing +
	    findings.unrecorded > 0)
		advise_starting_over(consumer, &findings);
}

/* --- this run ------------------------------------------------------------- */

/* If all jobs have started, cron may just be waiting for an ordinary retry. */
void
missing_report_stall(const struct consumer *consumer, uint64_t seq,
    uint64_t in_hand, bool is_endless)
{
	const struct options *options = consumer->options;
	static bool has_warned;
	uint64_t depth;

	if (has_warned || !are_warnings_enabled(options) ||
	    queue_depth(consumer->queue, options->group, &depth) == -1)
		return;
	if (depth <= in_hand && !is_endless && !isatty(STDERR_FILENO))
		return;
	has_warned = true;
	warn_of_missing(options->path, depth, "all output waits for a retry of "
	    "message %" PRIu64, seq);
	if (queue_is_directory(options->path))
		warnx("to go on without it: qctl cancel %s %" PRIu64,
		    quote_group_and_queue(options), seq);
	else
		warnx("to see it: qctl ls %s", quote_group_and_queue(options));
}

static void
report_failed_qpush(const struct consumer *consumer)
{
	const char *advice = "push the rest, and run qpop again";

	/* The signal that ends qpop has usually reached qpush, too. */
	if (consumer->fatal_signal != 0 || !presence_has_failed())
		return;
	if (queue_is_resumable(consumer->queue))
		advice = "run the whole pipeline again";
	warnx("%s: results may be missing, because qpush failed or was killed "
	    "before it had stored all input; %s", consumer->options->path,
	    advice);
	missing_advise_appending(consumer->options);
}

/* Warn if the queue has finished more jobs than this run accounts for. */
static void
report_finished_elsewhere(const struct consumer *consumer, uint64_t done)
{
	uint64_t known = earlier_jobs + sink_count_messages() +
	    consumer->cancelled;

	if (expects_all_results(consumer) && done > known)
		warn_of_missing(consumer->options->path, done - known,
		    "jobs were removed, or finished by another consumer, "
		    "during this run");
}

void
missing_count_dead_letters(uint64_t cnt)
{
	new_dead += cnt;
}

/*
 * The file of --into is meant to be whole, but the output of -k belongs to one
 * run.  That run may have failed again on an earlier dead letter, which qpush
 * --resume had requeued, and other consumers may have made more.
 */
static void
report_dead_letters(const struct options *options, uint64_t cnt)
{
	if (options->into == NULL && !is_verbose_or_terminal(options))
		cnt = MAX(MIN(new_dead, cnt), cnt - MIN(earlier_dead, cnt));
	warn_of_missing(options->path, cnt, "of %" PRIu64 " dead letter%s; see "
	    "\"qctl dead ls %s\"", cnt, cnt == 1 ? "" : "s",
	    quote_group_and_queue(options));
}

/* Did qpop end because it found nothing more to take? */
static bool
has_run_out_of_messages(const struct consumer *consumer, int status)
{
	const struct options *options = consumer->options;

	if (consumer->taken == options->count ||
	    (options->follow && options->wait_ns < 0))
		return false;
	return status == EX_OK || status == EX_NO || status == EX_SOMEFAILED;
}

const char *
missing_follow_option_hint(const struct options *options)
{
	return options->follow ? "" : ", or with -f to wait";
}

/* A server holds the messages of a dead consumer like those of a live one. */
static void
report_held_by_server(const struct consumer *consumer, uint64_t cnt)
{
	warn_of_missing(consumer->options->path, cnt,
	    "the server holds messages for a "
	    "retry or for another consumer, which may have died; run qpop "
	    "again after ack-wait%s",
	    missing_follow_option_hint(consumer->options));
}

/* Explain messages that are neither delayed nor held. */
static void
report_untaken(const struct consumer *consumer, uint64_t cnt)
{
	const struct options *options = consumer->options;
	struct queue_limits limits;

	queue_limits(consumer->queue, &limits);
	if (limits.paused)
		warn_of_missing(options->path, cnt,
		    "the queue is paused; to go "
		    "on, type: qctl set %s paused=no",
		    quote_path(options->path));
	else if (consumer->taken == options->count)
		warn_of_missing(options->path, cnt, "-n has ended qpop; run it "
		    "again to continue");
	else
		warn_of_missing(options->path, cnt,
		    "jobs are left in the queue; "
		    "run qpop again to continue");
}

static void
report_jobs_left_by_state(const struct consumer *consumer,
    const struct queue_group_stats *group)
{
	const struct options *options = consumer->options;

	/* A server counts the messages that we have put back as in flight. */
	if (!queue_is_directory(options->path)) {
		report_untaken(consumer, group->depth);
		return;
	}
	warn_of_missing(options->path, group->delayed,
	    "jobs are not yet due; run qpop again later%s",
	    missing_follow_option_hint(options));
	warn_of_missing(options->path, group->in_flight, "other consumers have "
	    "messages; see \"qctl ls %s\"", quote_group_and_queue(options));
	report_untaken(consumer, group->ready);
}

static void
report_jobs_left(const struct consumer *consumer, int status)
{
	const struct options *options = consumer->options;
	struct queue_group_stats group;

	if (!are_warnings_enabled(options))
		return;
	warn_of_missing(options->path, consumer->cancelled,
	    "jobs were cancelled");
	/* tempqueue.h reports all that is left of "qpush | qpop". */
	if (options->nameless || consumer->status != 0)
		return;
	report_failed_qpush(consumer);
	group = read_group_stats(consumer);
	report_finished_elsewhere(consumer, group.done);
	report_dead_letters(options, group.dead);
	if (!queue_is_directory(options->path) && group.in_flight > 0 &&
	    has_run_out_of_messages(consumer, status))
		report_held_by_server(consumer, group.depth);
	else if (isatty(STDERR_FILENO) && status != EX_NO) /* empty_queue.c */
		report_jobs_left_by_state(consumer, &group);
	else
		return;
	if (group.depth > 0)
		missing_advise_appending(options);
}

static bool
options_allow_into(const struct options *options)
{
	return queue_is_directory(options->path) && !options->nameless &&
	    !options->once && !options->worker && options->first_cnt == 0;
}

/* ^C also ends a gzip or sort after qpop, with the results in its buffer. */
static void
report_interrupted_reader(const struct consumer *consumer)
{
	const struct options *options = consumer->options;
	bool has_printed = consumer->taken > 0 && options->results == NULL;

	if (options->keep_order)
		has_printed = sink_count_messages() > 0;
	if (consumer->fatal_signal != SIGINT || options->quiet ||
	    !has_printed || !sink_has_unconfirming_reader())
		return;
	/* tempqueue.h gives its own advice to append. */
	if (!warned_to_append && !options->keep_order && !options->nameless)
		return;
	warnx("if the reader of the pipe was interrupted too, it may have lost "
	    "results, and the next run will not repeat them");
	if (options_allow_into(options))
		warnx("to lose none, use --into file, and give the finished "
		    "file to the reader");
}

void
missing_report_end(const struct consumer *consumer, int status)
{
	report_jobs_left(consumer, status);
	if (is_verbose_or_terminal(consumer->options))
		report_interrupted_reader(consumer);
}
