/*
 * report_plots: draw the report's plots of availability, latency, stale reads
 * and writes.
 */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "gnuplot.h"
#include "result_fields.h"
#include "show.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define SLOTS		48
/*
 * The plot of staleness has this many time slots, with at most two
 * reads each.
 */
#define POINT_SLOTS	400

static const char *const colours[LEVELS] = { "#0072B2", "#D55E00" };

static double
to_seconds(int64_t ns)
{
	return (double)ns / 1e9;
}

/* Begin a plot with time on its x axis, and a band that marks the partition. */
static void
begin_time_plot(struct plot *plot, const struct recording *recording,
    const char *name, const char *y_label)
{
	plot_begin(plot, name, "seconds since the start", y_label);
	plot_append_script(plot, "set xrange [0:%.3f]\n",
	    to_seconds(recording->end_ns));
	if (recording->healed_ns == -1)
		return;
	plot_append_script(plot,
	    "set object 1 rect from %.3f, graph 0 to %.3f, graph 1 fc "
	    "rgb '#f6e7d8' fs solid noborder behind\n",
	    to_seconds(recording->cut_ns), to_seconds(recording->heal_ns));
	plot_append_script(plot,
	    "set label 1 'partition' at %.3f, graph 0.5 center tc rgb "
	    "'#885522'\n",
	    to_seconds((recording->cut_ns + recording->heal_ns) / 2));
	if (!recording->erased)
		return;
	plot_append_script(plot,
	    "set object 2 rect from %.3f, graph 0 to %.3f, graph 1 fc "
	    "rgb '#e8cdb2' fs solid noborder behind\n",
	    to_seconds(recording->moved_ns), to_seconds(recording->heal_ns));
	plot_append_script(plot,
	    "set label 2 'moved' at %.3f, graph 0.15 center rotate tc "
	    "rgb '#885522'\n",
	    to_seconds((recording->moved_ns + recording->heal_ns) / 2));
}

static const char *
format_series_title(int level, const char *subject, char buf[40])
{
	(void)snprintf(buf, 40, "%s, %s", level_names[level], subject);
	return buf;
}

/*
 * Append the success rate of each time slot as a step.  A slot without
 * operations leaves a gap, since a line across it would suggest answers.
 */
static void
append_success_rates(struct plot *plot, const unsigned int *ok,
    const unsigned int *asked, int64_t slot_ns)
{
	for (int slot = 0; slot < SLOTS; slot++) {
		if (asked[slot] > 0)
			for (int end = slot; end <= slot + 1; end++)
				plot_append_script(plot, "%.3f %.1f\n",
				    to_seconds(end * slot_ns),
				    100.0 * ok[slot] / asked[slot]);
		else
			plot_append_script(plot, "\n");
	}
}

static void
plot_availability(FILE *out, const struct recording *recording,
    const struct results *results)
{
	/* MAJORITY and BRIDGE can share a mark, since no partition has both. */
	static const enum plot_mark marks[SIDES] = { [MAJORITY] = PLOT_LINE,
	    [BRIDGE] = PLOT_LINE, [MINORITY] = PLOT_DOTTED,
	    [ISOLATED] = PLOT_DASHED };
	unsigned int asked[SIDES][LEVELS][SLOTS] = { 0 };
	unsigned int ok[SIDES][LEVELS][SLOTS] = { 0 };
	int64_t slot_ns = recording->end_ns / SLOTS + 1;
	struct plot plot = { 0 };
	char title[40];

	for (size_t i = 0; i < recording->ops_cnt; i++) {
		const struct op *op = &recording->ops[i];
		enum side side = recording->facts.side[op->node];
		int64_t slot = op->start / slot_ns;

		if (op->phase == FINAL || slot >= SLOTS)
			continue;
		asked[side][op->level][slot]++;
		ok[side][op->level][slot] += op_succeeded_in_time(op);
	}
	begin_time_plot(&plot, recording, "available",
	    "operations answered, %");
	plot_append_script(&plot, "set yrange [-4:106]\n");
	for (int side = 0; side < SIDES; side++)
		for (int level = 0; level < LEVELS; level++) {
			if (results->op_stats[DURING][side][level].tried == 0)
				continue;
			plot_append_script(&plot, "$d%d%d << EOD\n", side,
			    level);
			append_success_rates(&plot, ok[side][level],
			    asked[side][level], slot_ns);
			plot_append_script(&plot, "EOD\n");
			plot_add_series(&plot, marks[side], colours[level],
			    format_series_title(level, side_names[side], title),
			    "$d%d%d", side, level);
		}
	plot_write_html(&plot, out,
	    "Availability: the share of operations that were "
	    "answered, by the time when they were started. A line has a gap "
	    "where no operation was started. A CP store stops on the side "
	    "without a majority; an AP store goes on everywhere.");
}

static void
plot_latency(FILE *out, const struct recording *recording)
{
	int64_t *latencies = calloc(recording->ops_cnt + 1, sizeof(*latencies));
	struct plot plot = { 0 };
	char title[40];

	if (latencies == NULL)
		err(EX_OSERR, NULL);
	plot_begin(&plot, "latency", "answered within this many ms",
	    "operations, %");
	plot_append_script(&plot, "set logscale x\nset yrange [0:100]\n");
	for (int phase = BEFORE; phase <= DURING; phase++)
		for (int level = 0; level < LEVELS; level++) {
			size_t cnt = 0;

			for (size_t i = 0; i < recording->ops_cnt; i++) {
				const struct op *op = &recording->ops[i];

				if (op->phase == phase && op->level == level &&
				    op_succeeded(op))
					latencies[cnt++] = op->end - op->due;
			}
			if (cnt == 0)
				continue;
			judge_sort_times(latencies, cnt);
			plot_append_script(&plot, "$d%d%d << EOD\n", phase,
			    level);
			for (unsigned int percent = 0; percent <= 100;
			    percent++)
				plot_append_script(&plot, "%.4f %u\n",
				    (double)judge_percentile(latencies, cnt,
				    percent) / 1e6, percent);
			plot_append_script(&plot, "EOD\n");
			plot_add_series(&plot,
			    phase == BEFORE ? PLOT_LINE : PLOT_DASHED,
			    colours[level],
			    format_series_title(level, phase_names[phase],
			    title), "$d%d%d", phase, level);
		}
	plot_write_html(&plot, out,
	    is_probe(recording) ? "Latency: how many of the answered "
	    "operations took at most this long, before and during the "
	    "partition. Each operation includes the start of a process." :
	    "Latency: how many of the answered operations took at most this "
	    "long, before and during the partition. Without delays between the "
	    "replicas both levels look alike; cap-demo pacelc shows the "
	    "difference.");
	free(latencies);
}

/*
 * Append only the freshest and the stalest read of each time slot.  A long run
 * has more reads than a plot can show.
 */
static void
append_read_ages(struct plot *plot, const struct recording *recording,
    const int64_t *age, int level)
{
	int64_t slot_ns = recording->end_ns / POINT_SLOTS + 1;
	size_t freshest[POINT_SLOTS] = { 0 }, stalest[POINT_SLOTS] = { 0 };

	/* Both arrays hold an operation's index plus 1, or 0 for no read. */
	for (size_t i = 0; i < recording->ops_cnt; i++) {
		const struct op *op = &recording->ops[i];
		int64_t slot = op->start / slot_ns;

		if (!op_is_valid_read(recording, op) || op->level != level ||
		    op->phase == FINAL || slot >= POINT_SLOTS)
			continue;
		if (freshest[slot] == 0 || age[i] < age[freshest[slot] - 1])
			freshest[slot] = i + 1;
		if (stalest[slot] == 0 || age[i] > age[stalest[slot] - 1])
			stalest[slot] = i + 1;
	}
	for (int slot = 0; slot < POINT_SLOTS; slot++) {
		if (freshest[slot] == 0)
			continue;
		plot_append_script(plot, "%.3f %.4f\n",
		    to_seconds(recording->ops[freshest[slot] - 1].start),
		    to_seconds(age[freshest[slot] - 1]));
		if (stalest[slot] != freshest[slot])
			plot_append_script(plot, "%.3f %.4f\n",
			    to_seconds(recording->ops[stalest[slot] - 1].start),
			    to_seconds(age[stalest[slot] - 1]));
	}
}

static void
plot_staleness(FILE *out, const struct recording *recording)
{
	int64_t *age = calloc(recording->ops_cnt + 1, sizeof(*age));
	unsigned int *behind = calloc(recording->ops_cnt + 1, sizeof(*behind));
	/* The y axis reaches at least this age. */
	int64_t oldest = 100 * NUM_NS_PER_MS;
	struct plot plot = { 0 };
	char title[40];

	if (age == NULL || behind == NULL)
		err(EX_OSERR, NULL);
	judge_measure_staleness(recording, age, behind);
	begin_time_plot(&plot, recording, "stale", "age of what was read, s");
	for (size_t i = 0; i < recording->ops_cnt; i++)
		if (age[i] > oldest)
			oldest = age[i];
	plot_append_script(&plot, "set yrange [0:%.3f]\n",
	    to_seconds(oldest) * 1.05);
	for (int level = 0; level < LEVELS; level++) {
		size_t before;

		plot_append_script(&plot, "$d%d << EOD\n", level);
		before = plot.script.len;
		append_read_ages(&plot, recording, age, level);
		if (plot.script.len > before)
			plot_add_series(&plot,
			    level == REGWIRE_STRONG ? PLOT_CIRCLE : PLOT_CROSS,
			    colours[level],
			    format_series_title(level, "reads", title),
			    "$d%d", level);
		plot_append_script(&plot, "EOD\n");
	}
	plot_write_html(&plot, out,
	    "Staleness: each mark is a read, and how long before "
	    "it the oldest write was acknowledged that it missed. At 0 a read "
	    "was fresh; for a strong read only strong writes count. Of reads "
	    "at the same moment, the freshest and the stalest are shown.");
	free(age);
	free(behind);
}

static void
plot_write_outcomes(FILE *out, const struct recording *recording,
    const struct results *results)
{
	static const struct {
		const char *name, *colour;
		bool for_probe;		/* probe shows this part too. */
	} parts[] = {
		{ "current", "#009E73", true },
		{ "overwritten", "#56B4E9", false },
		{ "lost, read", "#E69F00", false },
		{ "lost, never read", "#D55E00", false },
		{ "acknowledged, fate unknown", "#CC79A7", false },
		{ "unknown", "#999999", true },
		{ "refused", "#cccccc", true },
	};
	struct plot plot = { 0 };
	char name[32];
	bool has_data = false;	/* gnuplot fails on a histogram without data. */

	plot_begin(&plot, "fates", "", "writes");
	plot_append_script(&plot, "set style data histograms\n"
	    "set style histogram rowstacked\nset style fill solid noborder\n"
	    "unset xlabel\nset boxwidth 0.7\nset yrange [0:1<*]\n"
	    "set bmargin 3.5\n$d << EOD\n");
	for (int class = 0; class < REGISTERS; class++)
		for (int level = 0; level < LEVELS; level++) {
			const struct write_stats *stats =
			    &results->write_stats[class][level];
			char *blank;

			if (!judge_has_writes(stats))
				continue;
			has_data = true;
			(void)format_writes_label(recording, class, level,
			    name);
			if ((blank = strchr(name, ' ')) != NULL)
				*blank = '\0';
			/* probe knows only how each write was answered. */
			plot_append_script(&plot,
			    "\"%s%s%s\" %u %u %u %u %u %u %u\n", name,
			    blank != NULL ? "\\n" : "",
			    blank != NULL ? blank + 1 : "",
			    is_probe(recording) ? stats->acked : stats->current,
			    stats->replaced, stats->lost_read,
			    stats->lost_unread, stats->unmeasured,
			    stats->unknown, stats->refused);
		}
	plot_append_script(&plot, "EOD\n");
	for (size_t i = 0; has_data && i < sizeof(parts) / sizeof(*parts); i++)
		if (!is_probe(recording) || parts[i].for_probe)
			plot_add_series(&plot, PLOT_BOX, parts[i].colour,
			    i == 0 && is_probe(recording) ? "acknowledged" :
			    parts[i].name,
			    "$d using %zu%s", i + 2, i == 0 ? ":xtic(1)" : "");
	plot_write_html(&plot, out,
	    is_probe(recording) ? "Writes, by the keys they went to: how "
	    "many were acknowledged, refused, or are unknown, which means that "
	    "they may have happened." :
	    "Writes, by the keys they went to, and what "
	    "became of them. Lost means acknowledged, then dropped when the "
	    "replicas were reconciled, although nobody had overwritten it.");
}

void
plots_write(FILE *out, const struct recording *recording,
    const struct results *results)
{
	fputs("<div class=plots>\n", out);
	plot_availability(out, recording, results);
	plot_latency(out, recording);
	plot_staleness(out, recording);
	plot_write_outcomes(out, recording, results);
	fputs("</div>\n", out);
}
