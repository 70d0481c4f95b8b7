/* show: print the results as text, 80 columns wide. */

#include "show.h"

#include <err.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fields.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define WIDTH		80U

/* One line, and what does not fit on further ones. */
static void
put_wrapped(FILE *f, const char *indent, const char *line, size_t len)
{
	size_t part, width = WIDTH - strlen(indent);
	const char *more = indent[0] == '\0' ? "  " : "      ";

	while (len > 0) {
		part = len;
		if (part > width) {
			for (part = width; part > 1 && line[part] != ' ';)
				part--;
			if (part == 1)
				part = width;
		}
		fprintf(f, "%s%.*s\n", indent, (int)part, line);
		part += part < len && line[part] == ' ';
		line += part;
		len -= part;
		indent = more;
		width = WIDTH - strlen(indent);
	}
}

/* --- the verdicts -------------------------------------------------------- */

static void
show_sentences(const struct recording *r, const struct results *res)
{
	for (int l = 0; l < LEVELS; l++) {
		char *text;

		if (res->verdict[l] == NOT_ASKED)
			continue;
		text = judge_sentence(r, res, l);
		put_wrapped(stdout, "", text, strlen(text));
		free(text);
	}
}

/* lincheck cites lines of the history, which only --history keeps. */
static void
show_counterexample(FILE *f, const struct options *o, const struct judged *j)
{
	size_t len;

	if (j->proof == NULL)
		return;
	for (const char *line = j->proof; *line != '\0'; line += len + 1) {
		int cited = 0;

		if (o->history == NULL)
			(void)sscanf(line, "%*[ ]line %*[0-9]: %n", &cited);
		line += cited;
		len = strcspn(line, "\n");
		put_wrapped(f, cited > 0 ? "    " : "  ", line, len);
	}
}

static void
show_verdicts(FILE *f, const struct options *o, const struct results *res)
{
	for (int l = 0; l < LEVELS; l++) {
		const struct judged *j = &res->judged[l];
		const struct available *a = &res->available[l];

		if (res->verdict[l] == NOT_ASKED)
			continue;
		fprintf(f, "%s: %s\n", level_names[l],
		    verdict_names[res->verdict[l]]);
		fprintf(f, "  %s, %u operations; unanswered during the "
		    "partition: %u of %u\n", j->verdict, j->ops, a->unanswered,
		    a->asked);
		if (j->status == 1)
			show_counterexample(f, o, j);
	}
}

/* A verdict is worth nothing without what was asked. */
void
show_commands(FILE *f, const struct options *o)
{
	const struct { const char *name, *command; } c[] = {
		{ "get", o->get }, { "put", o->put },
		{ "eventual get", o->eventual_get },
		{ "eventual put", o->eventual_put },
	};

	for (size_t i = 0; i < 4; i++)
		if (c[i].command != NULL) {
			fprintf(f, "%s:\n", c[i].name);
			put_wrapped(f, "  ", c[i].command,
			    strlen(c[i].command));
		}
}

/* --- operations ---------------------------------------------------------- */

static const char *
whole_ms(int64_t ns, char buf[24])
{
	return num_format_duration(ns / NUM_NS_PER_MS * NUM_NS_PER_MS, buf, 24);
}

/* A clause moves to the next line as a whole.  Returns the new column. */
static int
put_clause(int column, const char *clause)
{
	if ((size_t)column + 1 + strlen(clause) <= WIDTH)
		return column + printf(" %s", clause);
	putchar('\n');
	return printf("  %s", clause);
}

static void
show_title(const struct recording *r)
{
	const struct options *o = r->o;
	char seed[32], *cut;
	int column;

	if (asprintf(&cut, "partition %s (%s),", o->shape,
	    r->healed_ns == -1 ? "not made" : r->net.groups) == -1)
		err(EX_OSERR, NULL);
	(void)snprintf(seed, sizeof(seed), "seed %" PRIu64, o->seed);
	column = printf("cap-demo: %u %s,", r->net.cnt, is_probe(r) ? "nodes" :
	    o->siblings ? "replicas, siblings" : "replicas, last writer wins");
	(void)put_clause(put_clause(column, cut), seed);
	putchar('\n');
	free(cut);
}

static void
show_head(const struct recording *r)
{
	const struct options *o = r->o;
	char a[24], b[24];

	show_title(r);
	if (is_probe(r))
		show_commands(stdout, o);
	printf("%g operations/s; before %s, during %s, ", o->rate,
	    whole_ms(r->cut_ns, a), whole_ms(during_end(r) - r->cut_ns, b));
	if (r->erased)
		printf("moved %s,\n  ", whole_ms(r->heal_ns - r->moved_ns, a));
	printf("after %s; timeout %s\n\n", whole_ms(r->end_ns - r->heal_ns, a),
	    num_format_duration(o->timeout_ns, b, sizeof(b)));
}

void
show_missed(FILE *f, const struct recording *r, const struct results *res)
{
	unsigned int late = 0;

	for (int s = 0; s < SIDES; s++)
		for (int l = 0; l < LEVELS; l++)
			late += res->cells[DURING][s][l].late;
	if (late > 0)
		fprintf(f, "%u of the unknown operations were answered, but "
		    "only after %s\n", late, r->erased ? "the move" : "healing");
	if (r->skipped > 0)
		fprintf(f, "%zu more operations could not be started in time; "
		    "try a lower rate (-r)\n", r->skipped);
}

static void
show_cells(const struct results *res)
{
	printf("%-6s %-8s %-8s", "phase", "side", "level");
	fields_head(stdout, cell_fields, BOTH, false);
	putchar('\n');
	for (int p = BEFORE; p < FINAL; p++)
		for (int s = 0; s < SIDES; s++)
			for (int l = 0; l < LEVELS; l++) {
				const struct cell *c = &res->cells[p][s][l];

				if (c->tried == 0)
					continue;
				printf("%-6s %-8s %-8s", phase_names[p],
				    side_names[s], level_names[l]);
				fields_row(stdout, cell_fields, BOTH, false, c);
				putchar('\n');
			}
	putchar('\n');
}

static void
show_stale(const struct recording *r, const struct results *res)
{
	for (int l = 0; l < LEVELS; l++) {
		struct cell all = { 0 };
		char buf[24];

		for (int p = BEFORE; p < FINAL; p++)
			for (int s = 0; s < SIDES; s++) {
				const struct cell *c = &res->cells[p][s][l];

				all.reads += c->reads;
				all.stale += c->stale;
				if (c->stale_max_ns > all.stale_max_ns)
					all.stale_max_ns = c->stale_max_ns;
				if (c->stale_max_k > all.stale_max_k)
					all.stale_max_k = c->stale_max_k;
			}
		if (all.reads == 0)
			continue;
		printf("stale %s reads: %u of %u", level_names[l], all.stale,
		    all.reads);
		if (all.stale > 0)
			printf(", up to %s and %u versions behind",
			    show_ms(all.stale_max_ns, buf), all.stale_max_k);
		if (l == REGWIRE_STRONG && r->o->weak_writer)
			fputs("\n  reads that missed only eventual writes are "
			    "not counted", stdout);
		putchar('\n');
	}
}

static void
show_refusals(const struct results *res)
{
	char buf[24];

	for (int s = 0; s < SIDES; s++) {
		const struct cell *c = &res->cells[DURING][s][REGWIRE_STRONG];

		if (c->refused > 0)
			printf("the %s side %s after %s (median)\n",
			    side_names[s], c->timed_out > c->refused / 2 ?
			    "let strong operations time out" :
			    "refused strong operations",
			    show_ms(c->refuse50, buf));
	}
}

/* --- writes -------------------------------------------------------------- */

static void
show_fate(const struct recording *r, const struct fate *f)
{
	const struct { unsigned int cnt; const char *what; } notes[] = {
		{ is_probe(r) ? 0 : f->unmeasured, "acknowledged writes: the "
		    "final read was refused, their fate is unknown" },
		{ f->revived, "unknown writes were first read after healing" },
		{ is_probe(r) ? 0 : f->undone, "acknowledged strong writes "
		    "were undone by an eventual one" },
		{ is_probe(r) ? 0 : f->overtaken, "lost to a write "
		    "acknowledged before they began" },
	};

	for (size_t i = 0; i < sizeof(notes) / sizeof(*notes); i++)
		if (notes[i].cnt > 0)
			printf("  %u %s\n", notes[i].cnt, notes[i].what);
}

static void
show_fates(const struct recording *r, const struct results *res)
{
	int shown = is_probe(r) ? OTHERS : OURS;

	printf("\n%-16s", "writes, by key");
	fields_head(stdout, fate_fields, shown, false);
	putchar('\n');
	for (int k = 0; k < REGISTERS; k++)
		for (int l = 0; l < LEVELS; l++) {
			const struct fate *f = &res->fates[k][l];
			char name[32];

			if (!judge_has_writes(f))
				continue;
			printf("%-16s", fate_name(r, k, l, name));
			fields_row(stdout, fate_fields, shown, false, f);
			putchar('\n');
			show_fate(r, f);
		}
}

static void
show_lost(const char *what, const struct rmw *m)
{
	if (m->measured)
		printf("%s lost %u of %u", what, m->lost, m->acked);
	else
		printf("%s unreadable", what);
}

static void
show_rmw(const struct results *res)
{
	for (int l = 0; l < LEVELS; l++) {
		const struct rmw *s = &res->sets[l], *c = &res->counters[l];

		if (s->acked + c->acked == 0)
			continue;
		printf("%s read-modify-write: ", level_names[l]);
		show_lost("set", s);
		show_lost(", counter", c);
		putchar('\n');
		if (l == REGWIRE_STRONG && ((s->measured && s->lost > 0) ||
		    (c->measured && c->lost > 0)))
			puts("  even correct reads and writes lose updates: two "
			    "clients can read the same\n  value before either "
			    "writes; only compare-and-set prevents that");
	}
}

static void
show_sessions(const struct results *res)
{
	unsigned int all = 0;

	for (int i = 0; i < GUARANTEES; i++)
		all += res->session[i][0] + res->session[i][1];
	if (all == 0)
		return;
	puts("session guarantees broken on eventual keys:\n"
	    "  clients that           stay    roam");
	for (int i = 0; i < GUARANTEES; i++)
		printf("  %-19s %7u %7u\n", guarantee_names[i],
		    res->session[i][0], res->session[i][1]);
}

/* --- the net ------------------------------------------------------------- */

static void
show_proof(FILE *f, const struct recording *r, const struct results *res)
{
	uint64_t unknown = facts_unknown_bytes(&r->net);
	char buf[24];
	unsigned int n = 0;

	fputs("\ncut links, bytes held:", f);
	for (size_t i = 0; i < r->net.proofs_cnt; i++) {
		const struct link_proof *p = &r->net.proofs[i];

		if (!p->blocked)
			continue;
		if (n++ % 4 == 3)
			fputs("\n ", f);
		fprintf(f, " %s>%s %s", p->from_name, p->to_name,
		    num_format_size(p->held + p->dropped, buf, sizeof(buf)));
	}
	fputs(n == 0 ? " none\n" : "\n", f);
	if (unknown > 0)
		fprintf(f, "bytes of unknown callers that passed the partition: "
		    "%s\n", num_format_size(unknown, buf, sizeof(buf)));
	if (!res->bit)
		fputs("the partition held up no traffic, so this run proves "
		    "nothing\n", f);
}

static void
show_converged(FILE *f, const struct recording *r, const struct results *res)
{
	char a[24], b[24];

	if (is_probe(r)) {
		fprintf(f, "%s the same in the end\n", res->converged ?
		    "all nodes returned" : "the nodes did not return");
		return;
	}
	if (!res->converged)
		fputs("the replicas did NOT become equal after healing\n", f);
	else if (r->converged_ns >= 0)
		fprintf(f, "replicas equal %s after healing, %s sent to "
		    "reconcile\n", show_ms(r->converged_ns, a),
		    num_format_size(r->sync_bytes, b, sizeof(b)));
	else
		fprintf(f, "replicas found equal only after writes had "
		    "resumed, %s sent to reconcile\n",
		    num_format_size(r->sync_bytes, b, sizeof(b)));
	if (res->siblings_max > 1)
		fprintf(f, "up to %u siblings of one key\n", res->siblings_max);
	if (r->declined > 0)
		fprintf(f, "%" PRIu64 " entries declined for a clock too far "
		    "ahead\n", r->declined);
}

/* --- lessons ------------------------------------------------------------- */

static const char *
finding(const struct judged *j)
{
	if (j->unnamed)		/* its anomaly would read like an all-clear */
		return j->verdict;
	return j->status == 1 ? j->anomaly : j->status == 0 ?
	    "no violation this time; try another seed" : "nothing was judged";
}

/* Explain what each option that breaks an assumption has caused. */
static void
show_lesson(FILE *f, const struct recording *r, const struct results *res,
    bool with_proof)
{
	const struct options *o = r->o;
	const char *found = finding(&res->judged[REGWIRE_STRONG]);
	bool broken = res->judged[REGWIRE_STRONG].status == 1;

	if (o->amnesia && !r->erased)
		fprintf(f, "--amnesia: no replica was erased, because the "
		    "partition has no majority side\n");
	else if (o->amnesia)
		fprintf(f, "--amnesia: replicas forgot what they had "
		    "acknowledged, so majorities no longer\n  meet: %s\n",
		    found);
	if (o->no_write_back)
		fprintf(f, "--no-write-back: reads do not publish what they "
		    "saw, so the register is only\n  regular: %s\n", found);
	if (r->erased && o->no_write_back && broken)
		fputs("  either of these two options may be the cause\n", f);
	if (o->weak_writer && broken) {
		fputs("--weak-writer: no conclusion, because the strong "
		    "operations were wrong anyway\n", f);
	} else if (o->weak_writer && res->plain.status == 0 &&
	    judge_weakly_undone(r, res) > 0) {
		fputs("--weak-writer: a key is as strong as its weakest "
		    "writer: no violation this time\n  in the reads, but "
		    "strong writes were lost\n", f);
	} else if (o->weak_writer) {
		fprintf(f, "--weak-writer: a key is as strong as its weakest "
		    "writer: %s\n", res->plain.status == 0 ?
		    "no violation this time" : finding(&res->plain));
		if (with_proof)
			show_counterexample(f, o, &res->plain);
	}
	if (o->skew_node != 0) {
		unsigned int lost = 0;

		for (int k = 0; k < REGISTERS; k++)
			for (int l = 0; l < LEVELS; l++)
				lost += res->fates[k][l].overtaken;
		fprintf(f, "--skew: the newest stamp wins, not the latest "
		    "write: %u acknowledged writes\n  lost to one that was "
		    "acknowledged before they began\n", lost);
	}
}

void
show_findings(FILE *f, const struct recording *r, const struct results *res)
{
	if (r->healed_ns != -1) {	/* there was a partition */
		show_proof(f, r, res);
		show_converged(f, r, res);
	}
	putc('\n', f);
	show_verdicts(f, r->o, res);
	show_lesson(f, r, res, true);
}

static bool
breaks_an_assumption(const struct options *o)
{
	return o->amnesia || o->no_write_back || o->weak_writer ||
	    o->skew_node != 0;
}

/* Print a result that fits below the timeline on a screen of 24 lines. */
static void
show_summary(const struct recording *r, const struct results *res)
{
	putchar('\n');
	show_title(r);
	costs_print(r, res);
	if (res->plain.status == 1)
		puts("strong reads that missed only eventual writes are not "
		    "counted as stale");
	show_missed(stdout, r, res);
	if (r->healed_ns != -1 && !res->converged)
		show_converged(stdout, r, res);
	if (breaks_an_assumption(r->o))
		show_lesson(stdout, r, res, false);
	else if (!is_probe(r) && r->o->level != LEVEL_MIX)
		show_rmw(res);		/* One level leaves room for it. */
	puts("Run with -l for latencies, each phase and side, and the proofs.");
	putchar('\n');
	show_sentences(r, res);
}

/* The conclusion goes where a reader starts: on a screen, that is the end. */
void
show_text(const struct recording *r, const struct results *res)
{
	bool terminal = isatty(STDOUT_FILENO);

	if (terminal && !r->o->details) {
		show_summary(r, res);
		return;
	}
	if (!terminal)
		show_sentences(r, res);
	putchar('\n');
	show_head(r);
	show_cells(res);
	show_missed(stdout, r, res);
	show_stale(r, res);
	show_refusals(res);
	show_fates(r, res);
	if (!is_probe(r)) {
		putchar('\n');
		show_rmw(res);
		show_sessions(res);
	}
	show_findings(stdout, r, res);
	if (terminal) {
		putchar('\n');
		show_sentences(r, res);
	}
}
