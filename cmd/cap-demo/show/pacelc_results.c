/*
 * pacelc_results: print the measurements of the verb pacelc as text, JSON or
 * HTML.
 */

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "gnuplot.h"
#include "result_fields.h"
#include "show.h"
#include "lib/base/num.h"

struct pacelc_row {
	const char *name;
	/* In theory, the operation waits for this many one-way delays. */
	double expected_slope;
};

static const struct pacelc_row pacelc_rows[ROWS] = {
	{ "strong write", 4 },
	{ "strong read, one round", 2 },
	{ "strong read, written back", 4 },
	{ "eventual write", 0 },
	{ "eventual read", 0 },
};

static double
to_percent(unsigned int part, unsigned int all)
{
	return all == 0 ? (double)NAN : 100.0 * part / all;
}

/* Format the range of a PBS step in milliseconds, such as "5-10". */
static const char *
format_age_bucket_range(int step, char buf[24])
{
	(void)snprintf(buf, 24, "%d-%d",
	    step == 0 ? 0 : (int)pbs_steps_ms[step - 1],
	    (int)pbs_steps_ms[step]);
	return buf;
}

static bool
are_all_delays_equal(const struct options *options)
{
	for (size_t delay = 1; delay < options->delays_cnt; delay++)
		if (options->delays_ns[delay] != options->delays_ns[0])
			return false;
	return true;
}

/*
 * Print how many delays each level waited for, and how many of its reads were
 * stale.  Each sentence is enclosed in prefix and suffix.
 */
static void
print_conclusion(FILE *out, const struct options *options,
    const struct sweep *sweep, const char *prefix, const char *suffix)
{
	static const int rows[LEVELS][2] = { { WRITE_STRONG, READ_STRONG },
	    { WRITE_EVENTUAL, READ_EVENTUAL } };

	for (int level = 0; level < LEVELS; level++) {
		const struct fit *write = &sweep->fits[rows[level][0]];
		const struct fit *read = &sweep->fits[rows[level][1]];
		unsigned int reads = 0, stale = 0;

		for (size_t delay = 0; delay < options->delays_cnt; delay++) {
			reads += sweep->reads[delay][level];
			stale += sweep->stale[delay][level];
		}
		fputs(prefix, out);
		if (are_all_delays_equal(options))
			fprintf(out, "One delay cannot show what %s operations "
			    "wait for; add one to --delays.%s",
			    level_names[level], suffix);
		else if (write->points < 2 || read->points < 2)
			fprintf(out,
			    "Too few %s operations were answered to say "
			    "what they wait for.%s",
			    level_names[level], suffix);
		else if (isnan(write->slope) || isnan(read->slope))
			fprintf(out, "Noise hides what %s operations wait for; "
			    "try --delays further apart.%s", level_names[level],
			    suffix);
		else
			fprintf(out,
			    "%s writes waited %.1f one-way delays, reads "
			    "%.1f; stale reads: %u of %u.%s",
			    level == REGWIRE_STRONG ? "Strong" : "Eventual",
			    fmax(write->slope, 0), fmax(read->slope, 0), stale,
			    reads, suffix);
	}
	/* With many writes or long delays, most strong reads write back. */
	if (!isnan(sweep->fits[READ_WRITTEN_BACK].slope))
		fprintf(out,
		    "%sStrong reads that were written back waited %.1f "
		    "one-way delays.%s",
		    prefix, fmax(sweep->fits[READ_WRITTEN_BACK].slope, 0),
		    suffix);
}

static void
print_latency_table(FILE *out, const struct options *options,
    const struct sweep *sweep)
{
	char buf[24];

	fprintf(out, "%-26s", "median, one-way delay");
	for (size_t delay = 0; delay < options->delays_cnt; delay++)
		fprintf(out, " %8s",
		    num_format_duration(options->delays_ns[delay], buf,
		    sizeof(buf)));
	putc('\n', out);
	for (int row = 0; row < ROWS; row++) {
		fprintf(out, "%-26s", pacelc_rows[row].name);
		for (size_t delay = 0; delay < options->delays_cnt; delay++)
			fprintf(out, " %8s",
			    format_time(sweep->points[delay][row].p50, buf));
		putc('\n', out);
	}
	for (unsigned int level = 0; level < LEVELS; level++) {
		fprintf(out, "stale %s reads, %%%*s", level_names[level],
		    (int)(11 - strlen(level_names[level])), "");
		for (size_t delay = 0; delay < options->delays_cnt; delay++)
			if (sweep->reads[delay][level] == 0)
				fprintf(out, " %8s", "-");
			else
				fprintf(out, " %8.1f",
				    to_percent(sweep->stale[delay][level],
				    sweep->reads[delay][level]));
		putc('\n', out);
	}
}

static void
print_fit_table(FILE *out, const struct options *options,
    const struct sweep *sweep)
{
	fprintf(out, "\n%-26s %9s %7s %9s %9s\n", "fastest tenth = a + b x d",
	    "a", "b", "expected", "residual");
	for (int row = 0; row < ROWS; row++) {
		const struct fit *fit = &sweep->fits[row];

		if (isnan(fit->slope))
			fprintf(out, "%-26s   %s\n", pacelc_rows[row].name,
			    are_all_delays_equal(options) ?
			    "too few different delays" : fit->points < 2 ?
			    "too few of them" : "too noisy for these delays");
		else
			fprintf(out, "%-26s %7.2fms %7.2f %9.0f %7.2fms\n",
			    pacelc_rows[row].name, fit->intercept * 1e3,
			    fabs(fit->slope) < 0.005 ? 0 : fit->slope,
			    pacelc_rows[row].expected_slope, fit->rms * 1e3);
	}
}

static void
print_freshness_table(FILE *out, const struct options *options,
    const struct sweep *sweep)
{
	char buf[24];

	fputs("\neventual reads that return the last write, % by time since "
	    "its answer\n", out);
	fprintf(out, "%-20s", "ms");
	for (int step = 0; step < PBS_STEPS; step++)
		fprintf(out, " %7s", format_age_bucket_range(step, buf));
	putc('\n', out);
	for (size_t delay = 0; delay < options->delays_cnt; delay++) {
		fprintf(out, "delay %-14s",
		    num_format_duration(options->delays_ns[delay], buf,
		    sizeof(buf)));
		for (int step = 0; step < PBS_STEPS; step++)
			if (sweep->pbs_reads[delay][step] == 0)
				fprintf(out, " %7s", "-");
			else
				fprintf(out, " %7.0f",
				    to_percent(sweep->pbs_fresh[delay][step],
				    sweep->pbs_reads[delay][step]));
		putc('\n', out);
	}
}

static void
print_tables(FILE *out, const struct options *options,
    const struct sweep *sweep)
{
	print_latency_table(out, options, sweep);
	print_fit_table(out, options, sweep);
	print_freshness_table(out, options, sweep);
}

static void
print_delay_as_json(const struct options *options, const struct sweep *sweep,
    size_t delay)
{
	struct json_writer *json = start_json_line("delay");

	add_json_decimal(json, "delay_ms",
	    (double)options->delays_ns[delay] / 1e6);
	json_add_uint(json, "seed", options->seed);
	add_json_ms(json, "from_ms", sweep->from_ns[delay]);
	for (int row = 0; row < ROWS; row++)
		if (sweep->points[delay][row].p50 >= 0)
			add_json_ms(json, pacelc_rows[row].name,
			    sweep->points[delay][row].p50);
	add_json_decimal(json, "stale_strong",
	    to_percent(sweep->stale[delay][REGWIRE_STRONG],
	    sweep->reads[delay][REGWIRE_STRONG]) / 100);
	add_json_decimal(json, "stale_eventual",
	    to_percent(sweep->stale[delay][REGWIRE_EVENTUAL],
	    sweep->reads[delay][REGWIRE_EVENTUAL]) / 100);
	json_open_array(json, "pbs");
	for (int step = 0; step < PBS_STEPS; step++) {
		json_open_object(json, NULL);
		add_json_decimal(json, "up_to_ms", (double)pbs_steps_ms[step]);
		json_add_uint(json, "reads", sweep->pbs_reads[delay][step]);
		json_add_uint(json, "fresh", sweep->pbs_fresh[delay][step]);
		json_close_object(json);
	}
	json_close_array(json);
	print_json_line(json);
}

void
pacelc_print_json(const struct options *options, const struct sweep *sweep)
{
	for (size_t delay = 0; delay < options->delays_cnt; delay++)
		print_delay_as_json(options, sweep, delay);
	for (int row = 0; row < ROWS; row++) {
		struct json_writer *json = start_json_line("fit");

		json_add_text(json, "operation", pacelc_rows[row].name);
		json_add_uint(json, "points", sweep->fits[row].points);
		add_json_decimal(json, "a_ms",
		    sweep->fits[row].intercept * 1e3);
		add_json_decimal(json, "b", sweep->fits[row].slope);
		add_json_decimal(json, "expected",
		    pacelc_rows[row].expected_slope);
		add_json_decimal(json, "residual_ms",
		    sweep->fits[row].rms * 1e3);
		print_json_line(json);
	}
}

/* --- the HTML report ------------------------------------------------------ */

static const struct { enum plot_mark mark; const char *colour; } lines[ROWS] = {
	[WRITE_STRONG] = { PLOT_LINE, "#0072B2" },
	[READ_STRONG] = { PLOT_DASHED, "#0072B2" },
	[READ_WRITTEN_BACK] = { PLOT_DOTTED, "#56B4E9" },
	[WRITE_EVENTUAL] = { PLOT_LINE, "#D55E00" },
	[READ_EVENTUAL] = { PLOT_DASHED, "#E69F00" },
};

/* Plot the measured latencies as points, and their fits as lines. */
static void
plot_latency(FILE *out, const struct options *options,
    const struct sweep *sweep)
{
	struct plot plot = { 0 };

	plot_begin(&plot, "latency", "one-way delay, ms",
	    "fastest tenth, ms");
	plot_append_script(&plot, "set yrange [0:*]\n");
	for (int row = 0; row < ROWS; row++) {
		const struct fit *fit = &sweep->fits[row];

		if (fit->points < 2)
			continue;
		plot_append_script(&plot, "$d%d << EOD\n", row);
		for (size_t delay = 0; delay < options->delays_cnt; delay++)
			if (sweep->points[delay][row].p50 >= 0)
				plot_append_script(&plot, "%.3f %.4f %.4f\n",
				    (double)options->delays_ns[delay] / 1e6,
				    (double)sweep->points[delay][row].p10 / 1e6,
				    fit->intercept * 1e3 + fit->slope *
				    (double)options->delays_ns[delay] / 1e6);
		plot_append_script(&plot, "EOD\n");
		if (!isnan(fit->slope))
			plot_add_series(&plot, lines[row].mark,
			    lines[row].colour, pacelc_rows[row].name,
			    "$d%d using 1:3", row);
		plot_add_series(&plot, PLOT_CIRCLE, lines[row].colour,
		    isnan(fit->slope) ? pacelc_rows[row].name : NULL,
		    "$d%d using 1:2", row);
	}
	plot_write_html(&plot, out,
	    "Latency = a + b x delay. Strong operations wait for "
	    "answers from other replicas, eventual ones for nobody. Circles: "
	    "measured; lines: fitted.");
}

static int
compare_delays(const void *a, const void *b)
{
	const double *x = a, *y = b;

	return x[0] < y[0] ? -1 : x[0] > y[0];
}

static void
plot_stale_reads(FILE *out, const struct options *options,
    const struct sweep *sweep)
{
	static const int rows[LEVELS] = { WRITE_STRONG, WRITE_EVENTUAL };
	struct plot plot = { 0 };
	double highest = 1, points[DELAYS_MAX][1 + LEVELS];

	for (size_t delay = 0; delay < options->delays_cnt; delay++) {
		points[delay][0] = (double)options->delays_ns[delay] / 1e6;
		for (int level = 0; level < LEVELS; level++) {
			points[delay][1 + level] =
			    to_percent(sweep->stale[delay][level],
			    sweep->reads[delay][level]);
			highest = fmax(highest, points[delay][1 + level]);
		}
	}
	qsort(points, options->delays_cnt, sizeof(*points), compare_delays);
	plot_begin(&plot, "stale", "one-way delay, ms", "stale reads, %");
	plot_append_script(&plot, "set yrange [0:%.1f]\n$d << EOD\n",
	    1.05 * highest);
	for (size_t delay = 0; delay < options->delays_cnt; delay++)
		plot_append_script(&plot, "%.3f %.2f %.2f\n", points[delay][0],
		    points[delay][1], points[delay][2]);
	/* A point outside the axes keeps the data from being empty. */
	plot_append_script(&plot, "\n0 -1 -1\nEOD\n");
	for (int level = 0; level < LEVELS; level++)
		plot_add_series(&plot, PLOT_LINKED, lines[rows[level]].colour,
		    level_names[level], "$d using 1:%d", level + 2);
	plot_write_html(&plot, out,
	    "What the latency buys: the share of reads that missed "
	    "a write that was acknowledged before they began.");
}

static void
plot_freshness(FILE *out, const struct options *options,
    const struct sweep *sweep)
{
	struct plot plot = { 0 };
	char title[24], colour[8];

	plot_begin(&plot, "pbs", "ms since the write was acknowledged",
	    "fresh reads, %");
	plot_append_script(&plot, "set logscale x\nset xrange [0.8:125]\n"
	    "set yrange [-4:106]\nset xtics (1,2,5,10,20,50,100)\n");
	for (size_t delay = 0; delay < options->delays_cnt; delay++) {
		unsigned int dark =
		    (unsigned int)(100 * delay / options->delays_cnt);

		plot_append_script(&plot, "$d%zu << EOD\n", delay);
		for (int step = 0; step < PBS_STEPS; step++)
			if (sweep->pbs_reads[delay][step] > 0)
				plot_append_script(&plot, "%jd %.2f\n",
				    (intmax_t)pbs_steps_ms[step],
				    to_percent(sweep->pbs_fresh[delay][step],
				    sweep->pbs_reads[delay][step]));
		/* A point outside the axes keeps the data from being empty. */
		plot_append_script(&plot, "\n0.1 0\nEOD\n");
		(void)snprintf(colour, sizeof(colour), "#%02x%02x%02x",
		    240 - dark, 170 - dark, 110 - dark);
		plot_add_series(&plot, PLOT_LINKED, colour,
		    num_format_duration(options->delays_ns[delay], title,
		    sizeof(title)),
		    "$d%zu", delay);
	}
	plot_write_html(&plot, out,
	    "How long eventual reads stay stale: the share that "
	    "returned the last write, by the time since its acknowledgement, "
	    "with each one-way delay. A point stands for the reads between the "
	    "previous mark of the axis and its own.");
}

void
pacelc_write_report(const struct options *options, const struct sweep *sweep,
    int *status)
{
	FILE *out = report_begin(options,
	    "What consistency costs without a partition", status);

	if (out == NULL)
		return;
	for (size_t i = 0; i < sweep->warnings_cnt; i++)
		fprintf(out, "<p class=verdict><b>Warning: %s.</b></p>\n",
		    sweep->warnings[i]);
	print_conclusion(out, options, sweep, "<p class=verdict>", "</p>\n");
	fprintf(out, "<p>%u replicas, %g operations a second, seed %" PRIu64
	    ".</p>\n<div class=plots>\n", options->replicas, options->rate,
	    options->seed);
	plot_latency(out, options, sweep);
	plot_stale_reads(out, options, sweep);
	plot_freshness(out, options, sweep);
	fputs("</div>\n<pre class=scroll>", out);
	/* The tables contain nothing that needs escaping in HTML. */
	print_tables(out, options, sweep);
	fputs("</pre>\n", out);
	report_end(options, out, status);
}

/* The conclusion comes last at a terminal, and first anywhere else. */
void
pacelc_print_text(const struct options *options, const struct sweep *sweep)
{
	bool terminal = isatty(STDOUT_FILENO);

	if (!terminal) {
		print_conclusion(stdout, options, sweep, "", "\n");
		putchar('\n');
	}
	printf("cap-demo: %u replicas, no partition, %g operations/s, "
	    "seed %ju\n\n", options->replicas, options->rate,
	    (uintmax_t)options->seed);
	if (terminal && !options->details) {
		bars_print(options, sweep);
		puts("Run with -l for all figures, and for how long reads stay "
		    "stale.");
	} else {
		print_tables(stdout, options, sweep);
	}
	if (terminal) {
		putchar('\n');
		print_conclusion(stdout, options, sweep, "", "\n");
	}
}
