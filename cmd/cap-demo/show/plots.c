/* plots: draw what an experiment showed. */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "fields.h"
#include "plot.h"
#include "show.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define SLOTS		48
#define POINT_SLOTS	400	/* of time; each shows two reads at most */

static const char *const colours[LEVELS] = { "#0072B2", "#D55E00" };

static double
seconds(int64_t ns)
{
	return (double)ns / 1e9;
}

/* Over time, the partition shaded. */
static void
begin(struct plot *p, const struct recording *r, const char *name,
    const char *y)
{
	plot_begin(p, name, "seconds since the start", y);
	plot_put(p, "set xrange [0:%.3f]\n", seconds(r->end_ns));
	if (r->healed_ns == -1)
		return;
	plot_put(p, "set object 1 rect from %.3f, graph 0 to %.3f, graph 1 fc "
	    "rgb '#f6e7d8' fs solid noborder behind\n", seconds(r->cut_ns),
	    seconds(r->heal_ns));
	plot_put(p, "set label 1 'partition' at %.3f, graph 0.5 center tc rgb "
	    "'#885522'\n", seconds((r->cut_ns + r->heal_ns) / 2));
	if (!r->erased)
		return;
	plot_put(p, "set object 2 rect from %.3f, graph 0 to %.3f, graph 1 fc "
	    "rgb '#e8cdb2' fs solid noborder behind\n", seconds(r->moved_ns),
	    seconds(r->heal_ns));
	plot_put(p, "set label 2 'moved' at %.3f, graph 0.15 center rotate tc "
	    "rgb '#885522'\n", seconds((r->moved_ns + r->heal_ns) / 2));
}

static const char *
title_of(int level, const char *of, char buf[40])
{
	(void)snprintf(buf, 40, "%s, %s", level_names[level], of);
	return buf;
}

/* A step for each slot.  Where nothing was asked the line has a gap: joined, it
 * would show answers that nobody gave. */
static void
put_shares(struct plot *p, const unsigned int *ok, const unsigned int *asked,
    int64_t slot)
{
	for (int t = 0; t < SLOTS; t++) {
		if (asked[t] > 0)
			for (int end = t; end <= t + 1; end++)
				plot_put(p, "%.3f %.1f\n", seconds(end * slot),
				    100.0 * ok[t] / asked[t]);
		else
			plot_put(p, "\n");
	}
}

static void
plot_available(FILE *f, const struct recording *r, const struct results *res)
{
	/* No partition has both a majority and a bridge. */
	static const enum plot_mark marks[SIDES] = { [MAJORITY] = PLOT_LINE,
	    [BRIDGE] = PLOT_LINE, [MINORITY] = PLOT_DOTTED,
	    [ISOLATED] = PLOT_DASHED };
	unsigned int asked[SIDES][LEVELS][SLOTS] = { 0 };
	unsigned int ok[SIDES][LEVELS][SLOTS] = { 0 };
	int64_t slot = r->end_ns / SLOTS + 1;
	struct plot p = { 0 };
	char title[40];

	for (size_t i = 0; i < r->recs_cnt; i++) {
		const struct rec *c = &r->recs[i];
		enum side s = r->net.side[c->node];
		int64_t at = c->start / slot;

		if (c->phase == FINAL || at >= SLOTS)
			continue;
		asked[s][c->level][at]++;
		ok[s][c->level][at] += rec_in_time(c);
	}
	begin(&p, r, "available", "operations answered, %");
	plot_put(&p, "set yrange [-4:106]\n");
	for (int s = 0; s < SIDES; s++)
		for (int l = 0; l < LEVELS; l++) {
			if (res->cells[DURING][s][l].tried == 0)
				continue;
			plot_put(&p, "$d%d%d << EOD\n", s, l);
			put_shares(&p, ok[s][l], asked[s][l], slot);
			plot_put(&p, "EOD\n");
			plot_series(&p, marks[s], colours[l], title_of(l,
			    side_names[s], title), "$d%d%d", s, l);
		}
	plot_end(&p, f, "Availability: the share of operations that were "
	    "answered, by the time when they were started. A line has a gap "
	    "where no operation was started. A CP store stops on the side "
	    "without a majority; an AP store goes on everywhere.");
}

static void
plot_latency(FILE *f, const struct recording *r)
{
	int64_t *took = calloc(r->recs_cnt + 1, sizeof(*took));
	struct plot p = { 0 };
	char title[40];

	if (took == NULL)
		err(EX_OSERR, NULL);
	plot_begin(&p, "latency", "answered within this many ms",
	    "operations, %");
	plot_put(&p, "set logscale x\nset yrange [0:100]\n");
	for (int phase = BEFORE; phase <= DURING; phase++)
		for (int l = 0; l < LEVELS; l++) {
			size_t n = 0;

			for (size_t i = 0; i < r->recs_cnt; i++) {
				const struct rec *c = &r->recs[i];

				if (c->phase == phase && c->level == l &&
				    rec_answered(c))
					took[n++] = c->end - c->due;
			}
			if (n == 0)
				continue;
			judge_sort(took, n);
			plot_put(&p, "$d%d%d << EOD\n", phase, l);
			for (unsigned int k = 0; k <= 100; k++)
				plot_put(&p, "%.4f %u\n", (double)
				    judge_percentile(took, n, k) / 1e6, k);
			plot_put(&p, "EOD\n");
			plot_series(&p, phase == BEFORE ? PLOT_LINE :
			    PLOT_DASHED, colours[l], title_of(l,
			    phase_names[phase], title), "$d%d%d", phase, l);
		}
	plot_end(&p, f, is_probe(r) ? "Latency: how many of the answered "
	    "operations took at most this long, before and during the "
	    "partition. Each operation includes the start of a process." :
	    "Latency: how many of the answered operations took at most this "
	    "long, before and during the partition. Without delays between the "
	    "replicas both levels look alike; cap-demo pacelc shows the "
	    "difference.");
	free(took);
}

/* Of each moment only the freshest and the stalest read: a long run has more
 * than can be told apart. */
static void
put_reads(struct plot *p, const struct recording *r, const int64_t *age,
    int level)
{
	int64_t slot = r->end_ns / POINT_SLOTS + 1;
	size_t least[POINT_SLOTS] = { 0 }, most[POINT_SLOTS] = { 0 };

	for (size_t i = 0; i < r->recs_cnt; i++) {	/* places are + 1 */
		const struct rec *c = &r->recs[i];
		int64_t at = c->start / slot;

		if (!rec_is_read(r, c) || c->level != level ||
		    c->phase == FINAL || at >= POINT_SLOTS)
			continue;
		if (least[at] == 0 || age[i] < age[least[at] - 1])
			least[at] = i + 1;
		if (most[at] == 0 || age[i] > age[most[at] - 1])
			most[at] = i + 1;
	}
	for (int t = 0; t < POINT_SLOTS; t++) {
		if (least[t] == 0)
			continue;
		plot_put(p, "%.3f %.4f\n", seconds(r->recs[least[t] - 1].start),
		    seconds(age[least[t] - 1]));
		if (most[t] != least[t])
			plot_put(p, "%.3f %.4f\n",
			    seconds(r->recs[most[t] - 1].start),
			    seconds(age[most[t] - 1]));
	}
}

static void
plot_stale(FILE *f, const struct recording *r)
{
	int64_t *age = calloc(r->recs_cnt + 1, sizeof(*age));
	unsigned int *behind = calloc(r->recs_cnt + 1, sizeof(*behind));
	int64_t oldest = 100 * NUM_NS_PER_MS;	/* so much is always shown */
	struct plot p = { 0 };
	char title[40];

	if (age == NULL || behind == NULL)
		err(EX_OSERR, NULL);
	judge_stale(r, age, behind);
	begin(&p, r, "stale", "age of what was read, s");
	for (size_t i = 0; i < r->recs_cnt; i++)
		if (age[i] > oldest)
			oldest = age[i];
	plot_put(&p, "set yrange [0:%.3f]\n", seconds(oldest) * 1.05);
	for (int l = 0; l < LEVELS; l++) {
		size_t before;

		plot_put(&p, "$d%d << EOD\n", l);
		before = p.script.len;
		put_reads(&p, r, age, l);
		if (p.script.len > before)
			plot_series(&p, l == REGWIRE_STRONG ? PLOT_CIRCLE :
			    PLOT_CROSS, colours[l], title_of(l, "reads",
			    title), "$d%d", l);
		plot_put(&p, "EOD\n");
	}
	plot_end(&p, f, "Staleness: each mark is a read, and how long before "
	    "it the oldest write was acknowledged that it missed. At 0 a read "
	    "was fresh; for a strong read only strong writes count. Of reads at "
	    "the same moment, the freshest and the stalest are shown.");
	free(age);
	free(behind);
}

static void
plot_fates(FILE *f, const struct recording *r, const struct results *res)
{
	static const struct {
		const char *name, *colour;
		bool others;		/* told of a store that is not ours */
	} parts[] = {
		{ "current", "#009E73", true },
		{ "overwritten", "#56B4E9", false },
		{ "lost, read", "#E69F00", false },
		{ "lost, never read", "#D55E00", false },
		{ "acknowledged, fate unknown", "#CC79A7", false },
		{ "unknown", "#999999", true },
		{ "refused", "#cccccc", true },
	};
	struct plot p = { 0 };
	char name[32];
	bool any = false;	/* gnuplot fails on a histogram of nothing */

	plot_begin(&p, "fates", "", "writes");
	plot_put(&p, "set style data histograms\n"
	    "set style histogram rowstacked\nset style fill solid noborder\n"
	    "unset xlabel\nset boxwidth 0.7\nset yrange [0:1<*]\n"
	    "set bmargin 3.5\n$d << EOD\n");
	for (int k = 0; k < REGISTERS; k++)
		for (int l = 0; l < LEVELS; l++) {
			const struct fate *v = &res->fates[k][l];
			char *blank;

			if (!judge_has_writes(v))
				continue;
			any = true;
			(void)fate_name(r, k, l, name);
			if ((blank = strchr(name, ' ')) != NULL)
				*blank = '\0';
			/* Of others' stores only the answers are known. */
			plot_put(&p, "\"%s%s%s\" %u %u %u %u %u %u %u\n", name,
			    blank != NULL ? "\\n" : "", blank != NULL ?
			    blank + 1 : "", is_probe(r) ? v->acked : v->current,
			    v->replaced, v->lost_read, v->lost_unread,
			    v->unmeasured, v->unknown, v->refused);
		}
	plot_put(&p, "EOD\n");
	for (size_t i = 0; any && i < sizeof(parts) / sizeof(*parts); i++)
		if (!is_probe(r) || parts[i].others)
			plot_series(&p, PLOT_BOX, parts[i].colour, i == 0 &&
			    is_probe(r) ? "acknowledged" : parts[i].name,
			    "$d using %zu%s", i + 2, i == 0 ? ":xtic(1)" : "");
	plot_end(&p, f, is_probe(r) ? "Writes, by the keys they went to: how "
	    "many were acknowledged, refused, or are unknown, which means that "
	    "they may have happened." : "Writes, by the keys they went to, and what "
	    "became of them. Lost means acknowledged, then dropped when the "
	    "replicas were reconciled, although nobody had overwritten it.");
}

void
plots_write(FILE *f, const struct recording *r, const struct results *res)
{
	fputs("<div class=plots>\n", f);
	plot_available(f, r, res);
	plot_latency(f, r);
	plot_stale(f, r);
	plot_fates(f, r, res);
	fputs("</div>\n", f);
}
