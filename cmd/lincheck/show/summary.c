/* summary: a whole run in a few lines, for lincheck run and for the report. */

#include <inttypes.h>

#include "inside.h"

struct summary
summarize_history(const struct op_history *history)
{
	struct summary summary = { 0 };

	if (history->cnt > 0)
		summary.from = summary.until = history->ops[0].call;
	for (size_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];
		int64_t end = op->ret == OP_NEVER ? op->call : op->ret;

		summary.outcomes[op->class]++;
		if (end > summary.until)
			summary.until = end;
	}
	return summary;
}

bool
summary_overlaps_fault(const struct summary *summary, const struct span *span)
{
	return span->from <= summary->until && span->until >= summary->from;
}

static void
print_operation_counts(const struct op_history *history,
    const struct summary *summary, FILE *out)
{
	fprintf(out, "operations: %zu", history->cnt);
	if (history->timed)
		fprintf(out, " in %.1fs",
		    ((double)summary->until - (double)summary->from) / 1e9);
	fprintf(out, ": %" PRIu64 " ok, %" PRIu64 " failed, %" PRIu64
	    " indeterminate", summary->outcomes[OP_OK],
	    summary->outcomes[OP_FAIL], summary->outcomes[OP_INFO]);
}

static void
print_seeds(const struct report *report, FILE *out)
{
	fprintf(out, " (seed %" PRIu64, report->experiment->seed);
	if (report->faults->has_seed)
		fprintf(out, ", partsim %" PRIu64, report->faults->seed);
	fputc(')', out);
}

/* Print a line such as "faults: 2 partition, 1 kill". */
static void
print_fault_counts(const struct faults *faults,
    const struct summary *summary, FILE *out)
{
	/* The verbs, in the order of their first appearance. */
	enum netctl_verb verbs[NETCTL_VERBS];
	size_t counts[NETCTL_VERBS] = { 0 };
	size_t verbs_cnt = 0, lasting_cnt = 0;

	for (size_t i = 0; i < faults->spans.cnt; i++) {
		const struct span *span = &faults->spans.list[i];

		if (!summary_overlaps_fault(summary, span))
			continue;
		if (counts[span->verb] == 0)
			verbs[verbs_cnt++] = span->verb;
		counts[span->verb]++;
		if (span->until > summary->until)
			lasting_cnt++;
	}
	fputs("faults:", out);
	if (!faults->known)
		fputs(" none known (no log of partsim)", out);
	else if (verbs_cnt == 0)
		fputs(" none", out);
	for (size_t k = 0; k < verbs_cnt; k++)
		fprintf(out, "%s %zu %s", k > 0 ? "," : "", counts[verbs[k]],
		    netctl_verb_name(verbs[k]));
	if (lasting_cnt > 0)
		fprintf(out, "; %zu still in force at the end", lasting_cnt);
	fputc('\n', out);
}

static void
print_verdict(const struct report *report, FILE *out)
{
	fprintf(out, "verdict: %s", verdict_word(report->verdict).text);
	if (report->verdict->answer == VERDICT_UNKNOWN)
		fprintf(out, " (%s)", report->verdict->reason);
	else if (report->verdict->answer == VERDICT_NO)
		fprintf(out, " (%s)", report->verdict->anomaly);
	else if (report->verdict->no_evidence != NULL)
		fprintf(out, " (this proves nothing: %s)",
		    report->verdict->no_evidence);
	fputc('\n', out);
}

void
summary_print_violation(const struct report *report, FILE *out)
{
	fprintf(out, "%s (%s) at %s", verdict_word(report->verdict).text,
	    report->verdict->anomaly, format_time_of_day(report,
	    estimate_violation_time(report), false).text);
}

void
summary_print(const struct report *report, FILE *out)
{
	struct summary summary = summarize_history(report->history);

	print_operation_counts(report->history, &summary, out);
	if (report->experiment != NULL)
		print_seeds(report, out);
	fputc('\n', out);
	print_fault_counts(report->faults, &summary, out);
	print_verdict(report, out);
	if (report->verdict->items != NULL)
		report_item_counts(report->verdict->items, out);
}
