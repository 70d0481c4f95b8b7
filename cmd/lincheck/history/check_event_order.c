/*
 * check_event_order: decide whether a file has its events in their true order.
 *
 * Threads read the clock before they append an event, so times step back a
 * little in ordinary histories.  They also step back where the files of several
 * clients were concatenated, and there the order of the file is wrong.  Two
 * signs give a concatenation away: no process has events on both sides of the
 * step, or the time of one process steps back.
 *
 * No delay between clock and append puts two whole operations in opposite
 * orders.  Then either clients buffered their events or their clocks differ.
 * The file does not say which, so the judge gets both orders.  An index that
 * rises through the file overrules all of this.
 */

#include <float.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/array.h"

int
hist_track_timestamp(struct hist_reader *reader, const struct hist_event *event,
    struct hist_process *process)
{
	struct hist_clock *clock = &reader->timestamps;
	struct hist_step_back step =
	    { (uint32_t)event->line, clock->latest_line };
	/* An end that is less than its start is a duration, not a time. */
	bool has_time = event->type == HIST_INVOKE ||
	    (event->time > 0 && event->time >= process->call);
	bool steps_back = has_time && event->time > 0 &&
	    event->time < clock->latest_call;

	if (array_room(&clock->times, clock->cnt, &clock->cap,
	    sizeof(*clock->times)) == -1)
		return -1;
	clock->times[clock->cnt++] = has_time ? event->time : DBL_MAX;
	clock->lacks_rising_index |= !event->has_index ||
	    (reader->events_cnt > 1 && event->index <= clock->index);
	clock->index = event->index;
	if (steps_back && clock->first_step.line == 0)
		clock->first_step = step;
	if (steps_back && event->time < process->call &&
	    clock->step_in_process.line == 0)
		clock->step_in_process = step;
	clock->swaps_operations |= steps_back && event->type == HIST_OK &&
	    event->time < process->latest_before_call;
	if (steps_back && process->first_event == 0)
		process->step = step;
	if (process->first_event == 0)
		process->first_event = reader->events_cnt;
	process->last_event = reader->events_cnt;
	if (event->type == HIST_INVOKE) {
		process->call = event->time;
		process->latest_before_call = clock->latest_call;
	} else if (process->open_op != 0 &&
	    process->call > clock->latest_call) {
		clock->latest_call = process->call;
		clock->latest_line =
		    reader->history->ops[process->open_op - 1].call_line;
	}
	return 0;
}

int
hist_refuse_concatenated_files(struct hist_reader *reader)
{
	struct hist_step_back junction = reader->timestamps.step_in_process;
	/* The last event of any process that the loop has passed. */
	int64_t last = 0;

	if (!reader->timestamps.lacks_rising_index)
		return 0;
	reader->note->steps_back = reader->timestamps.first_step.line;
	for (size_t i = 0; i < reader->processes_cnt && junction.line == 0;
	    i++) {
		/* If all earlier processes had ended, a new file may begin. */
		if (reader->processes[i].first_event > last)
			junction = reader->processes[i].step;
		if (reader->processes[i].last_event > last)
			last = reader->processes[i].last_event;
	}
	if (junction.line == 0)
		return 0;
	return hist_refuse(reader, junction.line,
	    "by its time this comes before %s %u: "
	    "sort the events of concatenated files by time, or "
	    "remove the times if the order is right",
	    reader->history->cites_records ? "record" : "line",
	    junction.before);
}

static int
compare_times(const void *a, const void *b)
{
	const double *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

/* Return the rank of an event's timestamp.  Equal timestamps share a rank. */
static int64_t
rank_event_by_time(const struct hist_clock *clock, const double *sorted,
    int64_t event)
{
	const double *found = event == OP_NEVER ? NULL :
	    bsearch(&clock->times[event - 1], sorted, clock->cnt,
	    sizeof(*sorted), compare_times);

	return found == NULL ? OP_NEVER : found - sorted + 1;
}

int
hist_copy_ops_with_time_ranks(struct hist_reader *reader)
{
	const struct hist_clock *clock = &reader->timestamps;
	struct op_history *history = reader->history;
	double *sorted;

	if (!clock->lacks_rising_index || !clock->swaps_operations ||
	    history->cnt == 0)
		return 0;
	if ((history->by_time =
	    calloc(history->cnt, sizeof(*history->by_time))) == NULL ||
	    (sorted = calloc(clock->cnt, sizeof(*sorted))) == NULL)
		return -1;
	memcpy(sorted, clock->times, clock->cnt * sizeof(*sorted));
	qsort(sorted, clock->cnt, sizeof(*sorted), compare_times);
	for (size_t i = 0; i < history->cnt; i++) {
		history->by_time[i] = history->ops[i];
		history->by_time[i].call =
		    rank_event_by_time(clock, sorted, history->ops[i].call);
		history->by_time[i].ret =
		    rank_event_by_time(clock, sorted, history->ops[i].ret);
	}
	free(sorted);
	return 0;
}
