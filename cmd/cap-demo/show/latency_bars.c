/*
 * latency_bars: the chart of latency against delay that pacelc shows at a
 * terminal.
 */

#include <sys/param.h>

#include <string.h>

#include "result_fields.h"
#include "show.h"
#include "lib/base/num.h"

#define BAR_WIDTH	38
#define SHOWN_MAX	6U	/* This many delays fit on a screen. */
#define ROW_FORMAT	"%-8s %7s %c%-*s %7s %7s %7s\n"

static const enum row read_rows[LEVELS] = { READ_STRONG, READ_EVENTUAL };
static const enum row write_rows[LEVELS] = { WRITE_STRONG, WRITE_EVENTUAL };

struct chart {
	const struct options *options;
	const struct sweep *sweep;
	size_t shown[DELAYS_MAX];	/* Indexes of delays, shortest first. */
	size_t shown_cnt;
	int64_t longest_ns;		/* This latency fills a bar. */
};

/*
 * Sort the delays.  If there are too many to show, keep the shortest, the
 * longest, and evenly spaced ones between them.
 */
static void
choose_delays_to_show(struct chart *chart)
{
	const int64_t *delays_ns = chart->options->delays_ns;
	size_t cnt = chart->options->delays_cnt, *shown = chart->shown;

	for (size_t i = 0; i < cnt; i++) {
		size_t at = i;

		for (; at > 0 && delays_ns[shown[at - 1]] > delays_ns[i]; at--)
			shown[at] = shown[at - 1];
		shown[at] = i;
	}
	chart->shown_cnt = MIN(cnt, SHOWN_MAX);
	for (size_t i = 1; i < chart->shown_cnt; i++)
		shown[i] = shown[i * (cnt - 1) / (chart->shown_cnt - 1)];
}

static int64_t
find_longest_latency(const struct chart *chart)
{
	int64_t longest_ns = 1;

	for (size_t i = 0; i < chart->shown_cnt; i++) {
		const struct point *at = chart->sweep->points[chart->shown[i]];

		for (int level = 0; level < LEVELS; level++) {
			longest_ns = MAX(longest_ns, at[read_rows[level]].p50);
			longest_ns = MAX(longest_ns, at[write_rows[level]].p50);
		}
	}
	return longest_ns;
}

/* A latency that was not measured is negative, and has no bar. */
static size_t
compute_bar_length(const struct chart *chart, int64_t latency_ns)
{
	if (latency_ns < 0)
		return 0;
	return (size_t)howmany(latency_ns * BAR_WIDTH, chart->longest_ns);
}

static void
print_row(const struct chart *chart, int level, size_t place)
{
	const struct sweep *sweep = chart->sweep;
	size_t index = chart->shown[place];
	int64_t read_ns = sweep->points[index][read_rows[level]].p50;
	int64_t write_ns = sweep->points[index][write_rows[level]].p50;
	unsigned int reads = sweep->reads[index][level];
	char bar[BAR_WIDTH + 1] = "", stale[24] = "-";
	char delay[24], read_text[24], write_text[24];

	memset(bar, '=', compute_bar_length(chart, write_ns));
	memset(bar, '#', compute_bar_length(chart, read_ns));
	if (reads > 0)
		(void)snprintf(stale, sizeof(stale), "%.1f%%",
		    100.0 * sweep->stale[index][level] / reads);
	(void)snprintf(delay, sizeof(delay), "%.3gms",
	    (double)chart->options->delays_ns[index] / NUM_NS_PER_MS);
	printf(ROW_FORMAT, place == 0 ? level_names[level] : "", delay, '|',
	    BAR_WIDTH, bar, format_time(read_ns, read_text),
	    format_time(write_ns, write_text), stale);
}

void
bars_print(const struct options *options, const struct sweep *sweep)
{
	struct chart chart = { .options = options, .sweep = sweep };

	choose_delays_to_show(&chart);
	chart.longest_ns = find_longest_latency(&chart);
	printf(ROW_FORMAT, "", "one-way", ' ', BAR_WIDTH, "", "", "", "stale");
	printf(ROW_FORMAT, "level", "delay", ' ', BAR_WIDTH,
	    "median latency: ## read, ##== write", "read", "write", "reads");
	for (int level = 0; level < LEVELS; level++)
		for (size_t place = 0; place < chart.shown_cnt; place++)
			print_row(&chart, level, place);
}
