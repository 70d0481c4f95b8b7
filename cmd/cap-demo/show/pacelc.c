/* pacelc: print what pacelc measured as text, JSON and a page. */

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fields.h"
#include "plot.h"
#include "show.h"
#include "lib/base/num.h"

struct pacelc_row {
	const char *name;
	double delays;			/* expected */
};

static const struct pacelc_row pacelc_rows[ROWS] = {
	{ "strong write", 4 },
	{ "strong read, one round", 2 },
	{ "strong read, written back", 4 },
	{ "eventual write", 0 },
	{ "eventual read", 0 },
};

static double
share(unsigned int part, unsigned int all)
{
	return all == 0 ? (double)NAN : 100.0 * part / all;
}

/* Each read counts in one step only: "5-10". */
static const char *
step_name(int step, char buf[24])
{
	(void)snprintf(buf, 24, "%d-%d", step == 0 ? 0 :
	    (int)sweep_steps[step - 1], (int)sweep_steps[step]);
	return buf;
}

static bool
has_one_delay(const struct options *o)
{
	for (size_t d = 1; d < o->delays_cnt; d++)
		if (o->delays_ns[d] != o->delays_ns[0])
			return false;
	return true;
}

/* What did waiting cost, and what did it buy? */
static void
pacelc_answer(FILE *f, const struct options *o, const struct sweep *s,
    const char *begin, const char *end)
{
	static const int rows[LEVELS][2] = { { WRITE_STRONG, READ_STRONG },
	    { WRITE_EVENTUAL, READ_EVENTUAL } };

	for (int l = 0; l < LEVELS; l++) {
		const struct fit *w = &s->fits[rows[l][0]];
		const struct fit *r = &s->fits[rows[l][1]];
		unsigned int reads = 0, stale = 0;

		for (size_t d = 0; d < o->delays_cnt; d++) {
			reads += s->reads[d][l];
			stale += s->stale[d][l];
		}
		fputs(begin, f);
		if (has_one_delay(o))
			fprintf(f, "One delay cannot show what %s operations "
			    "wait for; add one to --delays.%s",
			    level_names[l], end);
		else if (w->points < 2 || r->points < 2)
			fprintf(f, "Too few %s operations were answered to say "
			    "what they wait for.%s", level_names[l], end);
		else if (isnan(w->b) || isnan(r->b))
			fprintf(f, "Noise hides what %s operations wait for; "
			    "try --delays further apart.%s", level_names[l],
			    end);
		else
			fprintf(f, "%s writes waited %.1f one-way delays, reads "
			    "%.1f; stale reads: %u of %u.%s",
			    l == REGWIRE_STRONG ? "Strong" : "Eventual",
			    fmax(w->b, 0), fmax(r->b, 0), stale, reads, end);
	}
	/* With many writes or long delays, these are most strong reads. */
	if (!isnan(s->fits[READ_TWICE].b))
		fprintf(f, "%sStrong reads that were written back waited %.1f "
		    "one-way delays.%s", begin, fmax(s->fits[READ_TWICE].b, 0),
		    end);
}

static void
show_delays(FILE *f, const struct options *o, const struct sweep *s)
{
	char buf[24];

	fprintf(f, "%-26s", "median, one-way delay");
	for (size_t d = 0; d < o->delays_cnt; d++)
		fprintf(f, " %8s", num_format_duration(o->delays_ns[d], buf,
		    sizeof(buf)));
	putc('\n', f);
	for (int row = 0; row < ROWS; row++) {
		fprintf(f, "%-26s", pacelc_rows[row].name);
		for (size_t d = 0; d < o->delays_cnt; d++)
			fprintf(f, " %8s", show_ms(s->points[d][row].p50, buf));
		putc('\n', f);
	}
	for (unsigned int l = 0; l < LEVELS; l++) {
		fprintf(f, "stale %s reads, %%%*s", level_names[l],
		    (int)(11 - strlen(level_names[l])), "");
		for (size_t d = 0; d < o->delays_cnt; d++)
			if (s->reads[d][l] == 0)
				fprintf(f, " %8s", "-");
			else
				fprintf(f, " %8.1f", share(s->stale[d][l],
				    s->reads[d][l]));
		putc('\n', f);
	}
}

static void
show_fits(FILE *f, const struct options *o, const struct sweep *s)
{
	fprintf(f, "\n%-26s %9s %7s %9s %9s\n", "fastest tenth = a + b x d",
	    "a", "b", "expected", "residual");
	for (int row = 0; row < ROWS; row++) {
		const struct fit *t = &s->fits[row];

		if (isnan(t->b))
			fprintf(f, "%-26s   %s\n", pacelc_rows[row].name,
			    has_one_delay(o) ? "too few different delays" :
			    t->points < 2 ? "too few of them" :
			    "too noisy for these delays");
		else
			fprintf(f, "%-26s %7.2fms %7.2f %9.0f %7.2fms\n",
			    pacelc_rows[row].name, t->a * 1e3,
			    fabs(t->b) < 0.005 ? 0 : t->b,
			    pacelc_rows[row].delays, t->rms * 1e3);
	}
}

static void
show_pbs(FILE *f, const struct options *o, const struct sweep *s)
{
	char buf[24];

	fputs("\neventual reads that return the last write, % by time since "
	    "its answer\n", f);
	fprintf(f, "%-20s", "ms");
	for (int k = 0; k < PBS_STEPS; k++)
		fprintf(f, " %7s", step_name(k, buf));
	putc('\n', f);
	for (size_t d = 0; d < o->delays_cnt; d++) {
		fprintf(f, "delay %-14s", num_format_duration(o->delays_ns[d],
		    buf, sizeof(buf)));
		for (int k = 0; k < PBS_STEPS; k++)
			if (s->asked[d][k] == 0)
				fprintf(f, " %7s", "-");
			else
				fprintf(f, " %7.0f", share(s->fresh[d][k],
				    s->asked[d][k]));
		putc('\n', f);
	}
}

static void
pacelc_tables(FILE *f, const struct options *o, const struct sweep *s)
{
	show_delays(f, o, s);
	show_fits(f, o, s);
	show_pbs(f, o, s);
}

static void
json_delay(const struct options *o, const struct sweep *s, size_t d)
{
	struct json_writer *j = start_json_line("delay");

	add_decimal(j, "delay_ms", (double)o->delays_ns[d] / 1e6);
	json_add_uint(j, "seed", o->seed);
	add_ms(j, "from_ms", s->from_ns[d]);
	for (int row = 0; row < ROWS; row++)
		if (s->points[d][row].p50 >= 0)
			add_ms(j, pacelc_rows[row].name,
			    s->points[d][row].p50);
	add_decimal(j, "stale_strong",
	    share(s->stale[d][0], s->reads[d][0]) / 100);
	add_decimal(j, "stale_eventual",
	    share(s->stale[d][1], s->reads[d][1]) / 100);
	json_open_array(j, "pbs");
	for (int k = 0; k < PBS_STEPS; k++) {
		json_open_object(j, NULL);
		add_decimal(j, "up_to_ms", (double)sweep_steps[k]);
		json_add_uint(j, "reads", s->asked[d][k]);
		json_add_uint(j, "fresh", s->fresh[d][k]);
		json_close_object(j);
	}
	json_close_array(j);
	print_json_line(j);
}

void
pacelc_json(const struct options *o, const struct sweep *s)
{
	for (size_t d = 0; d < o->delays_cnt; d++)
		json_delay(o, s, d);
	for (int row = 0; row < ROWS; row++) {
		struct json_writer *j = start_json_line("fit");

		json_add_text(j, "operation", pacelc_rows[row].name);
		json_add_uint(j, "points", s->fits[row].points);
		add_decimal(j, "a_ms", s->fits[row].a * 1e3);
		add_decimal(j, "b", s->fits[row].b);
		add_decimal(j, "expected", pacelc_rows[row].delays);
		add_decimal(j, "residual_ms", s->fits[row].rms * 1e3);
		print_json_line(j);
	}
}

/* --- the page ------------------------------------------------------------ */

static const struct { enum plot_mark mark; const char *colour; } lines[ROWS] = {
	[WRITE_STRONG] = { PLOT_LINE, "#0072B2" },
	[READ_STRONG] = { PLOT_DASHED, "#0072B2" },
	[READ_TWICE] = { PLOT_DOTTED, "#56B4E9" },
	[WRITE_EVENTUAL] = { PLOT_LINE, "#D55E00" },
	[READ_EVENTUAL] = { PLOT_DASHED, "#E69F00" },
};

/* What was measured as points, what was fitted as lines. */
static void
plot_latency(FILE *f, const struct options *o, const struct sweep *s)
{
	struct plot p = { 0 };

	plot_begin(&p, "latency", "one-way delay, ms",
	    "fastest tenth, ms");
	plot_put(&p, "set yrange [0:*]\n");
	for (int row = 0; row < ROWS; row++) {
		const struct fit *t = &s->fits[row];

		if (t->points < 2)
			continue;
		plot_put(&p, "$d%d << EOD\n", row);
		for (size_t d = 0; d < o->delays_cnt; d++)
			if (s->points[d][row].p50 >= 0)
				plot_put(&p, "%.3f %.4f %.4f\n",
				    (double)o->delays_ns[d] / 1e6,
				    (double)s->points[d][row].p10 / 1e6,
				    t->a * 1e3 + t->b *
				    (double)o->delays_ns[d] / 1e6);
		plot_put(&p, "EOD\n");
		if (!isnan(t->b))
			plot_series(&p, lines[row].mark, lines[row].colour,
			    pacelc_rows[row].name, "$d%d using 1:3", row);
		plot_series(&p, PLOT_CIRCLE, lines[row].colour, isnan(t->b) ?
		    pacelc_rows[row].name : NULL, "$d%d using 1:2", row);
	}
	plot_end(&p, f, "Latency = a + b x delay. Strong operations wait for "
	    "answers from other replicas, eventual ones for nobody. Circles: "
	    "measured; lines: fitted.");
}

static int
by_delay(const void *a, const void *b)
{
	const double *x = a, *y = b;

	return x[0] < y[0] ? -1 : x[0] > y[0];
}

static void
plot_stale(FILE *f, const struct options *o, const struct sweep *s)
{
	static const int rows[LEVELS] = { WRITE_STRONG, WRITE_EVENTUAL };
	struct plot p = { 0 };
	double most = 1, points[DELAYS_MAX][1 + LEVELS];

	for (size_t d = 0; d < o->delays_cnt; d++) {
		points[d][0] = (double)o->delays_ns[d] / 1e6;
		for (int l = 0; l < LEVELS; l++) {
			points[d][1 + l] = share(s->stale[d][l], s->reads[d][l]);
			most = fmax(most, points[d][1 + l]);
		}
	}
	qsort(points, o->delays_cnt, sizeof(*points), by_delay);
	plot_begin(&p, "stale", "one-way delay, ms", "stale reads, %");
	plot_put(&p, "set yrange [0:%.1f]\n$d << EOD\n", 1.05 * most);
	for (size_t d = 0; d < o->delays_cnt; d++)
		plot_put(&p, "%.3f %.2f %.2f\n", points[d][0], points[d][1],
		    points[d][2]);
	plot_put(&p, "\n0 -1 -1\nEOD\n");	/* never empty, never seen */
	for (int l = 0; l < LEVELS; l++)
		plot_series(&p, PLOT_LINKED, lines[rows[l]].colour,
		    level_names[l], "$d using 1:%d", l + 2);
	plot_end(&p, f, "What the latency buys: the share of reads that missed "
	    "a write that was acknowledged before they began.");
}

static void
plot_pbs(FILE *f, const struct options *o, const struct sweep *s)
{
	struct plot p = { 0 };
	char delay[24], colour[8];

	plot_begin(&p, "pbs", "ms since the write was acknowledged",
	    "fresh reads, %");
	plot_put(&p, "set logscale x\nset xrange [0.8:125]\n"
	    "set yrange [-4:106]\nset xtics (1,2,5,10,20,50,100)\n");
	for (size_t d = 0; d < o->delays_cnt; d++) {
		unsigned int dark = (unsigned int)(100 * d / o->delays_cnt);

		plot_put(&p, "$d%zu << EOD\n", d);
		for (int k = 0; k < PBS_STEPS; k++)
			if (s->asked[d][k] > 0)
				plot_put(&p, "%jd %.2f\n",
				    (intmax_t)sweep_steps[k],
				    share(s->fresh[d][k], s->asked[d][k]));
		plot_put(&p, "\n0.1 0\nEOD\n");	/* never empty, never seen */
		(void)snprintf(colour, sizeof(colour), "#%02x%02x%02x",
		    240 - dark, 170 - dark, 110 - dark);
		plot_series(&p, PLOT_LINKED, colour, num_format_duration(
		    o->delays_ns[d], delay, sizeof(delay)), "$d%zu", d);
	}
	plot_end(&p, f, "How long eventual reads stay stale: the share that "
	    "returned the last write, by the time since its acknowledgement, "
	    "with each one-way delay. A point stands for the reads between the "
	    "previous mark of the axis and its own.");
}

void
pacelc_report(const struct options *o, const struct sweep *s, int *status)
{
	FILE *f = report_begin(o, "What consistency costs without a partition",
	    status);

	if (f == NULL)
		return;
	for (size_t i = 0; i < s->doubts_cnt; i++)
		fprintf(f, "<p class=verdict><b>Warning: %s.</b></p>\n",
		    s->doubts[i]);
	pacelc_answer(f, o, s, "<p class=verdict>", "</p>\n");
	fprintf(f, "<p>%u replicas, %g operations a second, seed %" PRIu64
	    ".</p>\n<div class=plots>\n", o->replicas, o->rate, o->seed);
	plot_latency(f, o, s);
	plot_stale(f, o, s);
	plot_pbs(f, o, s);
	fputs("</div>\n<pre class=scroll>", f);
	pacelc_tables(f, o, s);		/* nothing in them needs escaping */
	fputs("</pre>\n", f);
	report_end(o, f, status);
}

/* As show_text() does, it ends with the conclusion at a terminal. */
void
pacelc_text(const struct options *o, const struct sweep *s)
{
	bool terminal = isatty(STDOUT_FILENO);

	if (!terminal) {
		pacelc_answer(stdout, o, s, "", "\n");
		putchar('\n');
	}
	printf("cap-demo: %u replicas, no partition, %g operations/s, "
	    "seed %ju\n\n", o->replicas, o->rate, (uintmax_t)o->seed);
	if (terminal && !o->details) {
		bars_print(o, s);
		puts("Run with -l for all figures, and for how long reads stay "
		    "stale.");
	} else {
		pacelc_tables(stdout, o, s);
	}
	if (terminal) {
		putchar('\n');
		pacelc_answer(stdout, o, s, "", "\n");
	}
}
