/*
 * cost_summary: sum up what each level refused, served stale and lost
 * in a run.
 */

#include "result_fields.h"
#include "show.h"

#define LABEL_WIDTH	32
#define COLUMN_WIDTH	18

enum cost {
	COST_REFUSED, COST_UNKNOWN, COST_STALE, COST_LOST, COST_REFUSED_READ,
	COSTS
};

static const struct {
	const char *label;
	bool shown_if_zero;
} rows[COSTS] = {
	[COST_REFUSED] = { "operations refused", true },
	[COST_UNKNOWN] = { "operations with unknown outcome", false },
	[COST_STALE] = { "reads that were stale", true },
	[COST_LOST] = { "acknowledged writes lost", true },
	[COST_REFUSED_READ] = { "refused writes that were read", false },
};

/* A number that is printed as "part of whole". */
struct share {
	unsigned int part, whole;
};

static void
add_to_fraction(struct share *share, unsigned int part, unsigned int whole)
{
	share->part += part;
	share->whole += whole;
}

static void
count_failed_and_stale_ops(struct share costs[COSTS],
    const struct results *results, int level)
{
	for (int phase = BEFORE; phase < FINAL; phase++) {
		for (int side = 0; side < SIDES; side++) {
			const struct op_stats *stats =
			    &results->op_stats[phase][side][level];

			add_to_fraction(&costs[COST_REFUSED], stats->refused,
			    stats->tried);
			add_to_fraction(&costs[COST_UNKNOWN], stats->unknown,
			    stats->tried);
			add_to_fraction(&costs[COST_STALE], stats->stale,
			    stats->reads);
		}
	}
}

static void
count_write_anomalies(struct share costs[COSTS], const struct results *results,
    int level)
{
	for (int keys = 0; keys < REGISTERS; keys++) {
		const struct write_stats *stats =
		    &results->write_stats[keys][level];

		add_to_fraction(&costs[COST_REFUSED_READ],
		    stats->refused_but_read, stats->refused);
		/* On a mixed key, the other level may have caused the loss. */
		if (keys != MIXED_KEYS)
			add_to_fraction(&costs[COST_LOST],
			    stats->lost_read + stats->lost_unread,
			    stats->acked - stats->unmeasured);
	}
}

/* Print a row with a column for each level that the run has used. */
static void
print_row(const struct results *results, const char *label, const char *strong,
    const char *eventual)
{
	printf("%-*s", LABEL_WIDTH, label);
	if (results->verdict[REGWIRE_STRONG] != NOT_ASKED)
		printf(" %*s", COLUMN_WIDTH, strong);
	if (results->verdict[REGWIRE_EVENTUAL] != NOT_ASKED)
		printf(" %*s", COLUMN_WIDTH, eventual);
	putchar('\n');
}

static void
print_cost(const struct results *results, enum cost cost, struct share strong,
    struct share eventual)
{
	char left[32], right[32];

	if (strong.part + eventual.part == 0 && !rows[cost].shown_if_zero)
		return;
	snprintf(left, sizeof(left), "%u of %u", strong.part, strong.whole);
	snprintf(right, sizeof(right), "%u of %u", eventual.part,
	    eventual.whole);
	print_row(results, rows[cost].label, left, right);
}

void
costs_print(const struct recording *recording, const struct results *results)
{
	static const char *const verdicts[] = {
		[INCONCLUSIVE] = "inconclusive",
		[BEHAVED_CP] = "behaved CP",
		[BEHAVED_AP] = "behaved AP",
		[BEHAVED_NEITHER] = "neither CP nor AP",
		[NOT_ASKED] = "",
	};
	struct share costs[LEVELS][COSTS] = { 0 };

	for (int level = 0; level < LEVELS; level++) {
		count_failed_and_stale_ops(costs[level], results, level);
		count_write_anomalies(costs[level], results, level);
	}
	print_row(results, "", "strong", "eventual");
	for (enum cost cost = 0; cost < COSTS; cost++) {
		/* Only our own replicas reveal what became of each write. */
		if (cost == COST_LOST && is_probe(recording))
			continue;
		print_cost(results, cost, costs[REGWIRE_STRONG][cost],
		    costs[REGWIRE_EVENTUAL][cost]);
	}
	print_row(results, "verdict for this run",
	    verdicts[results->verdict[REGWIRE_STRONG]],
	    verdicts[results->verdict[REGWIRE_EVENTUAL]]);
}
