/* summary: a whole run in a few lines, for lincheck run and for the report. */

#include <inttypes.h>

#include "inside.h"

struct summary
summary_of(const struct op_history *h)
{
	struct summary summary = { 0 };

	if (h->cnt > 0)
		summary.from = summary.until = h->ops[0].call;
	for (size_t i = 0; i < h->cnt; i++) {
		const struct op *op = &h->ops[i];
		int64_t end = op->ret == OP_NEVER ? op->call : op->ret;

		summary.outcomes[op->class]++;
		if (end > summary.until)
			summary.until = end;
	}
	return summary;
}

bool
summary_meets_span(const struct summary *summary, const struct span *span)
{
	return span->from <= summary->until && span->until >= summary->from;
}

static void
print_operations(const struct op_history *h, const struct summary *summary,
    FILE *out)
{
	fprintf(out, "operations: %zu", h->cnt);
	if (h->timed)
		fprintf(out, " in %.1fs",
		    ((double)summary->until - (double)summary->from) / 1e9);
	fprintf(out, ": %" PRIu64 " ok, %" PRIu64 " failed, %" PRIu64
	    " indeterminate", summary->outcomes[OP_OK],
	    summary->outcomes[OP_FAIL], summary->outcomes[OP_INFO]);
}

static void
print_seeds(const struct report *p, FILE *out)
{
	fprintf(out, " (seed %" PRIu64, p->experiment->seed);
	if (p->faults->has_seed)
		fprintf(out, ", partsim %" PRIu64, p->faults->seed);
	fputc(')', out);
}

/* "faults: 2 partition, 1 kill" */
static void
print_faults(const struct faults *faults,
    const struct summary *summary, FILE *out)
{
	enum netctl_verb verbs[NETCTL_VERBS];	/* as they first appear */
	size_t counts[NETCTL_VERBS] = { 0 };
	size_t verbs_cnt = 0, lasting_cnt = 0;

	for (size_t i = 0; i < faults->spans.cnt; i++) {
		const struct span *span = &faults->spans.list[i];

		if (!summary_meets_span(summary, span))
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
print_verdict(const struct report *p, FILE *out)
{
	fprintf(out, "verdict: %s", verdict_word(p->verdict).text);
	if (p->verdict->answer == VERDICT_UNKNOWN)
		fprintf(out, " (%s)", p->verdict->reason);
	else if (p->verdict->answer == VERDICT_NO)
		fprintf(out, " (%s)", p->verdict->anomaly);
	else if (p->verdict->no_evidence != NULL)
		fprintf(out, " (this proves nothing: %s)",
		    p->verdict->no_evidence);
	fputc('\n', out);
}

void
summary_print_violation(const struct report *p, FILE *out)
{
	fprintf(out, "%s (%s) at %s", verdict_word(p->verdict).text,
	    p->verdict->anomaly,
	    time_of_day(p, timeline_find_violation(p), false).text);
}

void
summary_print(const struct report *p, FILE *out)
{
	struct summary summary = summary_of(p->h);

	print_operations(p->h, &summary, out);
	if (p->experiment != NULL)
		print_seeds(p, out);
	fputc('\n', out);
	print_faults(p->faults, &summary, out);
	print_verdict(p, out);
	if (p->verdict->items != NULL)
		report_items(p->verdict->items, out);
}
