/*
 * pacelc: measure, without a partition, how much latency each level pays for a
 * delay between the replicas, and how often its reads are stale.
 */

#include <sys/param.h>

#include <err.h>
#include <math.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "cap-demo.h"
#include "cmd/cap-demo/load/load.h"
#include "cmd/cap-demo/record/write_history.h"
#include "cmd/cap-demo/show/show.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/progress.h"

#define DEFAULT_RATE	100.0
#define PER_DELAY_NS	(3 * NUM_NS_PER_S)

static void
default_and_validate_options(struct options *options)
{
	static const int64_t delays_ms[] = { 0, 5, 10, 20, 50 };

	if (options->rate == 0)
		options->rate = DEFAULT_RATE;
	if (options->wait_ns == -1)
		options->wait_ns = PER_DELAY_NS;
	if (options->wait_ns < 200 * NUM_NS_PER_MS)
		errx(EX_USAGE, "-W must be at least 200ms");
	if (options->replicas < 3)
		errx(EX_USAGE, "-n: this experiment needs at least 3 replicas");
	options->shape = "none";
	options->level = LEVEL_MIX;
	if (options->delays_cnt == 0)
		for (size_t i = 0; i < sizeof(delays_ms) / sizeof(*delays_ms);
		    i++)
			options->delays_ns[options->delays_cnt++] =
			    delays_ms[i] * NUM_NS_PER_MS;
}

static void
measure_each_delay(struct run *run, struct sweep *sweep)
{
	const struct options *options = run->options;
	int64_t previous_ns = 0;
	char buf[24];

	clients_begin(run);
	for (size_t delay = 0; delay < options->delays_cnt; delay++) {
		(void)num_format_duration(options->delays_ns[delay], buf,
		    sizeof(buf));
		progress_show("cap-demo: measuring with delay %s, %zu of %zu",
		    buf, delay + 1, options->delays_cnt);
		net_set_fault(&run->net, "delay all all %jdus",
		    (intmax_t)(options->delays_ns[delay] / NUM_NS_PER_US));
		clients_wait_two_round_trips(run,
		    2 * MAX(previous_ns, options->delays_ns[delay]));
		previous_ns = options->delays_ns[delay];
		sweep->first_op[delay] = run->recording.ops_cnt;
		sweep->from_ns[delay] = run->next_due = load_now_ns(run);
		load_run_until(run, sweep->from_ns[delay] + options->wait_ns,
		    BEFORE);
		load_start_overdue(run,
		    sweep->from_ns[delay] + options->wait_ns, BEFORE);
		load_drain(run, options->timeout_ns + NUM_NS_PER_S);
		sweep->first_op[delay + 1] = run->recording.ops_cnt;
	}
	progress_erase();
}

static void __attribute__((format(printf, 2, 3)))
add_warning(struct sweep *sweep, const char *format, ...)
{
	char *text = sweep->warnings[sweep->warnings_cnt++];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text, sizeof(*sweep->warnings), format, ap);
	va_end(ap);
	warnx("%s", text);
}

/* Warn about anything that makes the figures unreliable. */
static void
warn_if_unreliable(const struct run *run, struct sweep *sweep)
{
	size_t unanswered = 0;

	for (size_t i = 0; i < run->recording.ops_cnt; i++)
		unanswered += !op_succeeded(&run->recording.ops[i]);
	if (unanswered > 0)
		add_warning(sweep,
		    "%zu of %zu operations were not answered and count in "
		    "no figure; try a longer --timeout or a lower rate (-r)",
		    unanswered, run->recording.ops_cnt);
	if (run->recording.skipped > 0)
		add_warning(sweep,
		    "%zu operations were left out, so the load was lower; "
		    "try a lower rate (-r)",
		    run->recording.skipped);
	if (run->recording.facts.foreign_verb[0] != '\0')
		add_warning(sweep,
		    "another user of the net changed its faults (\"%s\"), "
		    "so the figures need not belong to these delays",
		    run->recording.facts.foreign_verb);
}

int
pacelc_main(struct options *options, char *operands[])
{
	static struct run run;
	static struct sweep sweep;
	unsigned int failed = 0;
	int status = EX_OK;

	(void)operands;
	default_and_validate_options(options);
	report_validate_output_paths(options);
	net_install_cleanup();
	load_init(&run, options);
	clients_define_keys(&run);
	net_start(&run.net, options);
	clients_wait_replicas_linked(&run);
	measure_each_delay(&run, &sweep);
	clients_wait_converged(&run);
	if (!run.recording.nodes_agree)
		errx(EX_UNAVAILABLE, "the replicas did not converge after the "
		    "load ended; -v shows why");
	net_detect_fault_changes(&run.net);
	warn_if_unreliable(&run, &sweep);
	failed += run.recording.facts.foreign_verb[0] != '\0';
	sweep_compute_figures(&run.recording, &sweep);
	/*
	 * Without a fitted line for each kind of operation there is no verdict.
	 * Only written-back reads are optional.
	 */
	for (int row = 0; row < ROWS; row++)
		failed += isnan(sweep.fits[row].slope) &&
		    row != READ_WRITTEN_BACK;
	if (options->prints_history)
		status = history_to_stdout(&run.recording);
	if (options->json)
		pacelc_print_json(options, &sweep);
	else if (!options->quiet)
		pacelc_print_text(options, &sweep);
	if (options->history != NULL)
		status = history_save(&run.recording, HISTORY_ALL);
	if (options->report != NULL)
		pacelc_write_report(options, &sweep, &status);
	net_stop(&run.net);
	clients_end(&run);
	recording_release(&run.recording);
	if (fflush(stdout) == EOF)
		err(EX_IOERR, "stdout");
	return status == EX_OK && failed > 0 ? EX_NOVERDICT : status;
}
