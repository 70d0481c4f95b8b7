/* headline: a verdict as one plain sentence, for the top of the web page. */

#include <inttypes.h>
#include <string.h>

#include "inside.h"

static const struct {
	const char *anomaly, *sentence;
} sentences[] = {
	{ "stale read", "A read missed a write that had been acknowledged" },
	{ "new/old inversion", "A read returned an older value than an "
	    "earlier read did" },
	{ "lost update", "An acknowledged update was lost" },
	{ "lost item", "An acknowledged write was lost" },
	{ "read of a failed write", "A read saw a write that had failed" },
	{ "read of a value nobody wrote", "A read returned a value that "
	    "nobody wrote" },
	{ "read of a value not yet written", "A read returned a value before "
	    "it was written" },
	{ "reads that diverge", "Two reads contradict each other" },
	{ "two holders", "Two clients held the lock at the same time" },
	{ "release of a lock not held", "A client released a lock that it did "
	    "not hold" },
	{ "item delivered twice", "An item was delivered twice" },
	{ "items out of order", "Items were delivered out of order" },
	{ "empty, but it was not", "A queue seemed empty while it had items" },
	{ "wrong sum", "A counter differs from the sum of its updates" },
	{ "duplicate id", "The same id was handed out twice" },
	{ "missing balance", "A read lacks the balance of an account" },
	{ "wrong total", "The balances do not add up to the right total" },
	{ "negative balance", "An account had a negative balance" },
	{ NULL, NULL }
};

static void
print_violation(const struct verdict *verdict, FILE *out)
{
	for (size_t i = 0; sentences[i].anomaly != NULL; i++) {
		if (strcmp(sentences[i].anomaly, verdict->anomaly) == 0) {
			fputs(sentences[i].sentence, out);
			return;
		}
	}
	if (verdict->proof == PROOF_CYCLE)
		fprintf(out, "The history shows an anomaly: %s",
		    verdict->anomaly);
	else
		fputs("No order of the operations explains their results", out);
}

static void
print_loss(const struct finding_items *items, FILE *out)
{
	if (items->acknowledged == 1)
		fputs("The only acknowledged write was lost", out);
	else
		fprintf(out, "%" PRIu64 " of %" PRIu64 " acknowledged writes "
		    "%s lost", items->lost, items->acknowledged,
		    items->lost == 1 ? "was" : "were");
}

static void
print_pass(const struct verdict *verdict, FILE *out)
{
	const struct finding_items *items = verdict->items;

	if (verdict->no_evidence != NULL)
		fputs("This history proves nothing", out);
	else if (items != NULL && items->acknowledged > 1 &&
	    items->excused == 0)
		fprintf(out, "None of %" PRIu64 " acknowledged writes was lost",
		    items->acknowledged);
	else
		fputs("No violation was found", out);
}

void
headline_print(const struct report *report, FILE *out)
{
	const struct verdict *verdict = report->verdict;
	const struct finding_items *items = verdict->items;

	if (verdict->answer == VERDICT_UNKNOWN)
		fputs("The test reached no verdict", out);
	else if (items != NULL && items->lost > 0)
		print_loss(items, out);
	else if (items != NULL && items->diverged > 0)
		fprintf(out, "The final reads disagree about %" PRIu64 " of "
		    "the writes", items->diverged);
	else if (verdict->answer == VERDICT_NO)
		print_violation(verdict, out);
	else
		print_pass(verdict, out);
}
