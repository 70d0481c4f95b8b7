/*
 * experiment: run a load, cut the network in the middle of it, heal it, and
 * report what that cost.  The steps are the same for our own replicas
 * (run_verb.c) and for the user's store (probe_user_store.c).
 */

#include "experiment.h"

#include <sys/param.h>

#include <err.h>
#include <stdio.h>
#include <stdlib.h>

#include "run_lincheck.h"
#include "cmd/cap-demo/base/signals.h"
#include "cmd/cap-demo/record/write_history.h"
#include "cmd/cap-demo/show/show.h"
#include "lib/base/exits.h"

/*
 * While a node has not recovered, the load is extended by a quarter of its
 * duration, at most this many times.
 */
#define EXTRA_QUARTERS	4

void
experiment_init(struct run *run, const struct options *options)
{
	report_validate_output_paths(options);
	net_install_cleanup();
	load_init(run, options);
	run->recording.cut_ns = options->wait_ns / 4;
	run->recording.heal_ns = options->wait_ns / 4 * 3;
	run->recording.end_ns = options->wait_ns;
}

/*
 * Move the schedule by the time that this phase has overrun, so that the later
 * phases keep their full length.
 */
static void
shift_later_phases(struct run *run, enum phase ended)
{
	int64_t overrun_ns = load_now_ns(run) -
	    (ended == BEFORE ? run->recording.cut_ns : run->recording.heal_ns);

	if (ended == BEFORE)
		run->recording.cut_ns += overrun_ns;
	run->recording.heal_ns += overrun_ns;
	run->recording.end_ns += overrun_ns;
}

static bool
has_unrecovered_node(struct run *run)
{
	struct availability availability;

	judge_mark_late_answers(&run->recording);
	for (unsigned int level = 0; level < LEVELS; level++) {
		judge_availability(&run->recording, &availability, level);
		if (availability.down != 0)
			return true;
	}
	return false;
}

void
experiment_run_phases(struct run *run, const char *partition,
    void (*before_heal)(struct run *run))
{
	load_run_until(run, run->recording.cut_ns, BEFORE);
	net_partition(&run->net, partition);
	shift_later_phases(run, BEFORE);
	load_run_until(run, run->recording.heal_ns, DURING);
	net_refresh_links(&run->net, false);
	if (before_heal != NULL)
		before_heal(run);
	net_heal(&run->net);
	shift_later_phases(run, DURING);
	run->recording.healed_ns = load_now_ns(run);
	load_run_until(run, run->recording.end_ns, AFTER);
	/*
	 * Keep up the load while waiting for nodes to recover.  Without load, a
	 * store that is merely overloaded would recover too.
	 */
	for (int i = 0; i < EXTRA_QUARTERS && has_unrecovered_node(run); i++) {
		run->recording.end_ns = MAX(run->recording.end_ns,
		    load_last_sigcont_ns(run)) +
		    run->options->wait_ns / 4;
		load_run_until(run, run->recording.end_ns, AFTER);
	}
	load_start_overdue(run, run->recording.end_ns, AFTER);
}

/* Write every history file, so that none is left from an earlier run. */
static int
save_histories(const struct run *run)
{
	int worst = EX_OK, status;

	if (run->options->prints_history)
		return history_to_stdout(&run->recording);
	for (int i = 0; run->options->history != NULL && i <= HISTORY_ALL; i++)
		if ((status = history_save(&run->recording,
		    (enum history)i)) != EX_OK)
			worst = status;
	return worst;
}

int
experiment_judge_and_report(struct run *run)
{
	static struct results results;
	int save_status;

	/* Redraw the chart, now that all late answers have arrived. */
	if (run->recording.healed_ns != -1) {
		judge_mark_late_answers(&run->recording);
		timeline_draw(run, run->recording.end_ns);
	}
	/* Exit if partsim has died, rather than blame the store for that. */
	(void)net_send_verb(&run->net, "status");
	save_status = save_histories(run);
	lincheck_check_histories(&run->recording, &results);
	judge_recording(&run->recording, &results);
	if (save_status != EX_OK)
		results.status = save_status;
	if (run->options->json)
		show_json(&run->recording, &results);
	else if (!run->options->quiet)
		show_text(&run->recording, &results);
	if (run->options->report != NULL)
		report_write(&run->recording, &results);
	/* After a signal, do not print a status that we will not exit with. */
	signals_exit_if_caught();
	if (run->options->json)
		show_json_end(&run->recording, &results);
	net_stop(&run->net);
	recording_release(&run->recording);
	free(results.checks[REGWIRE_STRONG].explanation);
	free(results.checks[REGWIRE_EVENTUAL].explanation);
	free(results.weak_writer_check.explanation);
	if (fflush(stdout) == EOF)
		err(EX_IOERR, "stdout");
	return results.status;
}
