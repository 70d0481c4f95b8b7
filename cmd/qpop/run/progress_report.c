/* progress_report: print the progress of the jobs, and a summary at the end. */

#include "progress_report.h"

#include <sys/param.h>
#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cmd/qpop/io/progress_meter.h"
#include "cmd/qpop/missing_results.h"
#include "cmd/qpop/run/slot/spawn.h"
#include "lib/cli/progress.h"
#include "lib/qcli/diagnostics.h"
#include "lib/queue/admin.h"

/* Can the jobs' output reach the terminal without passing through qpop? */
static bool
may_jobs_write_to_terminal(const struct options *options)
{
	if (spawn_shares_terminal(options))
		return true;
	if (options->results != NULL || options->into != NULL)
		return false;
	return isatty(STDOUT_FILENO) && options->jobs == 1 &&
	    !options->keep_order;
}

void
report_start_progress_meter(const struct options *options)
{
	if (!options->quiet && !may_jobs_write_to_terminal(options))
		meter_start();
}

static void
add_counts(struct meter_counts *counts, const struct source *source)
{
	const struct consumer *consumer = source->consumer;
	const struct tally *tally = &source->tally;
	uint64_t counted = tally->retries_cnt + source->pending_messages_cnt;
	uint64_t depth;

	counts->done += tally->done + source->pending_messages_cnt;
	counts->running += source->in_hand;
	counts->failed += tally->dead + tally->lost + tally->retries_cnt;
	/* Under -m, a running message has already left the queue. */
	if (!consumer->options->once)
		counted += source->in_hand;
	if (queue_depth(consumer->queue, consumer->options->group,
	    &depth) == 0 && depth > counted)
		counts->left += depth - counted;
}

void
report_progress(const struct input_queues *inputs,
    const struct reorder_buffer *reorder)
{
	const struct consumer *operand = inputs->operand;
	struct meter_counts counts = { 0 };

	if (progress_is_due()) {
		for (size_t i = 0; i < inputs->sources_cnt; i++)
			add_counts(&counts, &inputs->sources[i]);
		counts.left = MIN(counts.left,
		    operand->options->count - operand->taken);
		if (reorder != NULL)
			reorder_adjust_progress_counts(reorder, &counts);
		meter_show(&counts);
	}
	progress_restore();
}

void
report_interrupt(const struct options *options, size_t busy_cnt)
{
	/* A command that has the terminal gets the ^C itself. */
	if (busy_cnt == 0 || options->quiet || !isatty(STDERR_FILENO) ||
	    spawn_shares_terminal(options))
		return;
	if (busy_cnt == 1)
		warnx("waiting for 1 command; interrupt again to stop it");
	else
		warnx("waiting for %zu commands; interrupt again to stop them",
		    busy_cnt);
}

/* --- the summary ---------------------------------------------------------- */

/* All figures are 0 if the queue cannot be read. */
static struct queue_group_stats
read_group_stats(const struct consumer *consumer)
{
	struct queue_group_stats group = { .depth = 0 };

	(void)queue_stats_of_group(consumer->queue, consumer->options->group,
	    &group);
	return group;
}

/* Print "QUEUE: 3 jobs TEXT", unless cnt is 0. */
static void
report_job_count(const struct options *options, uint64_t cnt, const char *text)
{
	if (cnt > 0)
		warnx("%s: %" PRIu64 " %s %s", options->path, cnt,
		    cnt == 1 ? "job" : "jobs", text);
}

/* Call report_job_count() with a text that advises to run qpop again. */
static void
report_jobs_left(const struct options *options, uint64_t cnt, const char *text)
{
	report_job_count(options, cnt, text);
	if (cnt > 0)
		missing_advise_appending(options);
}

static void
report_jobs_for_later(const struct options *options, uint64_t cnt,
    const char *state)
{
	char text[128];

	(void)snprintf(text, sizeof(text), "%s; run qpop again later%s", state,
	    missing_follow_option_hint(options));
	report_jobs_left(options, cnt, text);
}

static void
report_waiting_jobs(const struct source *source)
{
	const struct options *options = source->consumer->options;
	struct queue_group_stats group = read_group_stats(source->consumer);
	uint64_t retries = MIN(source->tally.retries_cnt, group.depth);
	bool meant_many = options->jobs > 1 || options->batch > 1 ||
	    options->worker || isatty(STDERR_FILENO);

	report_jobs_for_later(options, retries, "failed and can be retried");
	if (options->all && group.delayed > retries)
		report_jobs_for_later(options, group.delayed - retries,
		    "not yet due");
	if (options->one_by_default && meant_many)
		report_jobs_left(options, group.ready, "left, because qpop "
		    "takes one message by default; add -a to take all");
}

/* Users of xargs take -n for the size of a batch. */
static void
hint_count_is_not_batch_size(const struct consumer *consumer)
{
	const struct options *options = consumer->options;

	if (consumer->taken == options->count && options->batch == 1 &&
	    read_group_stats(consumer).depth > 0)
		warnx("-n ends qpop after %" PRIu64 " of the messages; to give "
		    "each command that many, use -b", options->count);
}

void
report_summary(const struct input_queues *inputs, bool halted)
{
	progress_erase();
	for (size_t i = 0; i < inputs->sources_cnt; i++)
		missing_count_dead_letters(inputs->sources[i].tally.dead);
	if (inputs->operand->options->quiet || inputs->operand->taken == 0 ||
	    inputs_error(inputs) != 0 || !isatty(STDERR_FILENO))
		return;
	for (size_t i = 0; i < inputs->sources_cnt; i++) {
		const struct source *source = &inputs->sources[i];
		const struct options *options = source->consumer->options;
		uint64_t depth;

		/* feed/ reports on the queue of "qpush | qpop". */
		if (options->nameless && !options->urgent) {
			hint_count_is_not_batch_size(source->consumer);
			continue;
		}
		if (options->keep_order)	/* missing_results.h reports. */
			continue;
		queue_warn_dead(options->path, options->group_name,
		    source->tally.dead);
		report_job_count(options, source->tally.lost, "failed, and -m "
		    "allows no retry");
		if (!halted)
			report_waiting_jobs(source);
		else if (queue_depth(source->consumer->queue, options->group,
		    &depth) == 0)
			report_jobs_left(options, depth, "left; run qpop again "
			    "to continue");
	}
}
