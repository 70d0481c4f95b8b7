/* text_results: print the results as text, 80 columns wide. */

#include "show.h"

#include <err.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "result_fields.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define WIDTH		80U

/* Print a line, wrapped at spaces to WIDTH, and indent its continuations. */
static void
print_wrapped(FILE *out, const char *indent, const char *line, size_t len)
{
	size_t part, width = WIDTH - strlen(indent);
	const char *next_indent = indent[0] == '\0' ? "  " : "      ";

	while (len > 0) {
		part = len;
		if (part > width) {
			for (part = width; part > 1 && line[part] != ' ';)
				part--;
			if (part == 1)
				part = width;
		}
		fprintf(out, "%s%.*s\n", indent, (int)part, line);
		part += part < len && line[part] == ' ';
		line += part;
		len -= part;
		indent = next_indent;
		width = WIDTH - strlen(indent);
	}
}

/* --- the verdicts --------------------------------------------------------- */

static void
print_verdict_sentences(const struct recording *recording,
    const struct results *results)
{
	for (int level = 0; level < LEVELS; level++) {
		char *text;

		if (results->verdict[level] == NOT_ASKED)
			continue;
		text = judge_explain_verdict(recording, results, level);
		print_wrapped(stdout, "", text, strlen(text));
		free(text);
	}
}

/*
 * Print lincheck's explanation of a violation.  Omit its line numbers unless
 * --history has saved the file that they refer to.
 */
static void
print_counterexample(FILE *out, const struct options *options,
    const struct check_result *check)
{
	size_t len;

	if (check->explanation == NULL)
		return;
	for (const char *line = check->explanation; *line != '\0';
	    line += len + 1) {
		int cited = 0;

		if (options->history == NULL)
			(void)sscanf(line, "%*[ ]line %*[0-9]: %n", &cited);
		line += cited;
		len = strcspn(line, "\n");
		print_wrapped(out, cited > 0 ? "    " : "  ", line, len);
	}
}

static void
print_verdicts(FILE *out, const struct options *options,
    const struct results *results)
{
	for (int level = 0; level < LEVELS; level++) {
		const struct check_result *check = &results->checks[level];
		const struct availability *availability =
		    &results->availability[level];

		if (results->verdict[level] == NOT_ASKED)
			continue;
		fprintf(out, "%s: %s\n", level_names[level],
		    verdict_names[results->verdict[level]]);
		fprintf(out, "  %s, %u operations; unanswered during the "
		    "partition: %u of %u\n", check->verdict, check->ops,
		    availability->unanswered, availability->asked);
		if (check->status == CHECK_FAILED)
			print_counterexample(out, options, check);
	}
}

/* A verdict applies only to the commands that were tested, so print them. */
void
show_probe_commands(FILE *out, const struct options *options)
{
	const struct { const char *name, *command; } commands[] = {
		{ "get", options->get }, { "put", options->put },
		{ "eventual get", options->eventual_get },
		{ "eventual put", options->eventual_put },
	};

	for (size_t i = 0; i < sizeof(commands) / sizeof(*commands); i++)
		if (commands[i].command != NULL) {
			fprintf(out, "%s:\n", commands[i].name);
			print_wrapped(out, "  ", commands[i].command,
			    strlen(commands[i].command));
		}
}

/* --- operations ----------------------------------------------------------- */

static const char *
format_whole_ms(int64_t ns, char buf[24])
{
	return num_format_duration(ns / NUM_NS_PER_MS * NUM_NS_PER_MS, buf, 24);
}

/* Print a clause, on a new line if it does not fit.  Return the new column. */
static int
print_clause_or_wrap(int column, const char *clause)
{
	if ((size_t)column + 1 + strlen(clause) <= WIDTH)
		return column + printf(" %s", clause);
	putchar('\n');
	return printf("  %s", clause);
}

static void
print_title(const struct recording *recording)
{
	const struct options *options = recording->options;
	char seed[32], *cut;
	int column;

	if (asprintf(&cut, "partition %s (%s),", options->shape,
	    recording->healed_ns == -1 ?
	    "not made" : recording->facts.groups) == -1)
		err(EX_OSERR, NULL);
	(void)snprintf(seed, sizeof(seed), "seed %" PRIu64, options->seed);
	column = printf("cap-demo: %u %s,", recording->facts.nodes_cnt,
	    is_probe(recording) ? "nodes" : options->siblings ?
	    "replicas, siblings" : "replicas, last writer wins");
	(void)print_clause_or_wrap(print_clause_or_wrap(column, cut), seed);
	putchar('\n');
	free(cut);
}

static void
print_run_settings(const struct recording *recording)
{
	const struct options *options = recording->options;
	char first[24], second[24];

	print_title(recording);
	if (is_probe(recording))
		show_probe_commands(stdout, options);
	printf("%g operations/s; before %s, during %s, ", options->rate,
	    format_whole_ms(recording->cut_ns, first),
	    format_whole_ms(partition_end_ns(recording) - recording->cut_ns,
	    second));
	if (recording->erased)
		printf("moved %s,\n  ",
		    format_whole_ms(recording->heal_ns - recording->moved_ns,
		    first));
	printf("after %s; timeout %s\n\n",
	    format_whole_ms(recording->end_ns - recording->heal_ns, first),
	    num_format_duration(options->timeout_ns, second, sizeof(second)));
}

void
show_late_and_skipped(FILE *out, const struct recording *recording,
    const struct results *results)
{
	unsigned int late = 0;

	for (int side = 0; side < SIDES; side++)
		for (int level = 0; level < LEVELS; level++)
			late += results->op_stats[DURING][side][level].late;
	if (late > 0)
		fprintf(out, "%u of the unknown operations were answered, but "
		    "only after %s\n", late,
		    recording->erased ? "the move" : "healing");
	if (recording->skipped > 0)
		fprintf(out,
		    "%zu more operations could not be started in time; "
		    "try a lower rate (-r)\n",
		    recording->skipped);
}

static void
print_operations_table(const struct results *results)
{
	printf("%-6s %-8s %-8s", "phase", "side", "level");
	fields_print_headings(stdout, op_fields, FOR_BOTH, false);
	putchar('\n');
	for (int phase = BEFORE; phase < FINAL; phase++)
		for (int side = 0; side < SIDES; side++)
			for (int level = 0; level < LEVELS; level++) {
				const struct op_stats *stats =
				    &results->op_stats[phase][side][level];

				if (stats->tried == 0)
					continue;
				printf("%-6s %-8s %-8s", phase_names[phase],
				    side_names[side], level_names[level]);
				fields_print_row(stdout, op_fields, FOR_BOTH,
				    false, stats);
				putchar('\n');
			}
	putchar('\n');
}

static void
print_stale_reads(const struct recording *recording,
    const struct results *results)
{
	for (int level = 0; level < LEVELS; level++) {
		struct op_stats all = { 0 };
		char buf[24];

		for (int phase = BEFORE; phase < FINAL; phase++)
			for (int side = 0; side < SIDES; side++) {
				const struct op_stats *stats =
				    &results->op_stats[phase][side][level];

				all.reads += stats->reads;
				all.stale += stats->stale;
				if (stats->stale_max_ns > all.stale_max_ns)
					all.stale_max_ns = stats->stale_max_ns;
				if (stats->stale_max_versions >
				    all.stale_max_versions)
					all.stale_max_versions =
					    stats->stale_max_versions;
			}
		if (all.reads == 0)
			continue;
		printf("stale %s reads: %u of %u", level_names[level],
		    all.stale, all.reads);
		if (all.stale > 0)
			printf(", up to %s and %u versions behind",
			    format_time(all.stale_max_ns, buf),
			    all.stale_max_versions);
		if (level == REGWIRE_STRONG && recording->options->weak_writer)
			fputs("\n  reads that missed only eventual writes are "
			    "not counted", stdout);
		putchar('\n');
	}
}

static void
print_refusal_latency(const struct results *results)
{
	char buf[24];

	for (int side = 0; side < SIDES; side++) {
		const struct op_stats *stats =
		    &results->op_stats[DURING][side][REGWIRE_STRONG];

		if (stats->refused > 0)
			printf("the %s side %s after %s (median)\n",
			    side_names[side],
			    stats->timed_out > stats->refused / 2 ?
			    "let strong operations time out" :
			    "refused strong operations",
			    format_time(stats->refusal_p50, buf));
	}
}

/* --- writes --------------------------------------------------------------- */

static void
print_unusual_write_counts(const struct recording *recording,
    const struct write_stats *stats)
{
	const struct { unsigned int cnt; const char *what; } notes[] = {
		{ is_probe(recording) ? 0 : stats->unmeasured,
		    "acknowledged writes: the "
		    "final read was refused, their fate is unknown" },
		{ stats->revived,
		    "unknown writes were first read after healing" },
		{ is_probe(recording) ? 0 : stats->undone,
		    "acknowledged strong writes "
		    "were undone by an eventual one" },
		{ is_probe(recording) ? 0 : stats->overtaken, "lost to a write "
		    "acknowledged before they began" },
	};

	for (size_t i = 0; i < sizeof(notes) / sizeof(*notes); i++)
		if (notes[i].cnt > 0)
			printf("  %u %s\n", notes[i].cnt, notes[i].what);
}

static void
print_writes_table(const struct recording *recording,
    const struct results *results)
{
	int verbs = is_probe(recording) ? FOR_PROBE : FOR_RUN;

	printf("\n%-16s", "writes, by key");
	fields_print_headings(stdout, write_fields, verbs, false);
	putchar('\n');
	for (int class = 0; class < REGISTERS; class++)
		for (int level = 0; level < LEVELS; level++) {
			const struct write_stats *stats =
			    &results->write_stats[class][level];
			char name[32];

			if (!judge_has_writes(stats))
				continue;
			printf("%-16s",
			    format_writes_label(recording, class, level, name));
			fields_print_row(stdout, write_fields, verbs, false,
			    stats);
			putchar('\n');
			print_unusual_write_counts(recording, stats);
		}
}

static void
print_lost_count(const char *what, const struct rmw_stats *stats)
{
	if (stats->measured)
		printf("%s lost %u of %u", what, stats->lost, stats->acked);
	else
		printf("%s unreadable", what);
}

static void
print_lost_updates(const struct results *results)
{
	for (int level = 0; level < LEVELS; level++) {
		const struct rmw_stats *set = &results->sets[level],
		    *counter = &results->counters[level];

		if (set->acked + counter->acked == 0)
			continue;
		printf("%s read-modify-write: ", level_names[level]);
		print_lost_count("set", set);
		print_lost_count(", counter", counter);
		putchar('\n');
		if (level == REGWIRE_STRONG &&
		    ((set->measured && set->lost > 0) ||
		    (counter->measured && counter->lost > 0)))
			puts(
			    "  even correct reads and writes lose updates: two "
			    "clients can read the same\n  value before either "
			    "writes; only compare-and-set prevents that");
	}
}

static void
print_session_violations(const struct results *results)
{
	unsigned int all = 0;

	for (int i = 0; i < GUARANTEES; i++)
		all += results->session_violations[i][0] +
		    results->session_violations[i][1];
	if (all == 0)
		return;
	puts("session guarantees broken on eventual keys:\n"
	    "  clients that           stay    roam");
	for (int i = 0; i < GUARANTEES; i++)
		printf("  %-19s %7u %7u\n", guarantee_names[i],
		    results->session_violations[i][0],
		    results->session_violations[i][1]);
}

/* --- the net -------------------------------------------------------------- */

static void
print_cut_links(FILE *out, const struct recording *recording,
    const struct results *results)
{
	uint64_t unknown = facts_count_anonymous_bytes(&recording->facts);
	char buf[24];
	unsigned int cut_cnt = 0;

	fputs("\ncut links, bytes held:", out);
	for (size_t i = 0; i < recording->facts.links_cnt; i++) {
		const struct link_facts *link = &recording->facts.links[i];

		if (!link->blocked)
			continue;
		if (cut_cnt++ % 4 == 3)
			fputs("\n ", out);
		fprintf(out, " %s>%s %s", link->from_name, link->to_name,
		    num_format_size(link->held + link->dropped, buf,
		    sizeof(buf)));
	}
	fputs(cut_cnt == 0 ? " none\n" : "\n", out);
	if (unknown > 0)
		fprintf(out,
		    "bytes of unknown callers that passed the partition: "
		    "%s\n",
		    num_format_size(unknown, buf, sizeof(buf)));
	if (!results->cut_blocked_traffic)
		fputs("the partition held up no traffic, so this run proves "
		    "nothing\n", out);
}

static void
print_convergence(FILE *out, const struct recording *recording,
    const struct results *results)
{
	char time_text[24], size_text[24];

	if (is_probe(recording)) {
		fprintf(out, "%s the same in the end\n", results->converged ?
		    "all nodes returned" : "the nodes did not return");
		return;
	}
	if (!results->converged)
		fputs("the replicas did NOT become equal after healing\n", out);
	else if (recording->converged_ns >= 0)
		fprintf(out,
		    "replicas equal %s after healing, %s sent to "
		    "reconcile\n",
		    format_time(recording->converged_ns, time_text),
		    num_format_size(recording->sync_bytes, size_text,
		    sizeof(size_text)));
	else
		fprintf(out,
		    "replicas found equal only after writes had "
		    "resumed, %s sent to reconcile\n",
		    num_format_size(recording->sync_bytes, size_text,
		    sizeof(size_text)));
	if (results->siblings_max > 1)
		fprintf(out, "up to %u siblings of one key\n",
		    results->siblings_max);
	if (recording->declined > 0)
		fprintf(out, "%" PRIu64 " entries declined for a clock too far "
		    "ahead\n", recording->declined);
}

/* --- the options that break an assumption --------------------------------- */

static const char *
describe_lincheck_result(const struct check_result *check)
{
	/* The text "no known anomaly" would read as if all were well. */
	if (check->unnamed)
		return check->verdict;
	if (check->status == CHECK_FAILED)
		return check->anomaly;
	if (check->status == CHECK_PASSED)
		return "no violation this time; try another seed";
	return "nothing was judged";
}

static unsigned int
count_overtaken_writes(const struct results *results)
{
	unsigned int cnt = 0;

	for (int class = 0; class < REGISTERS; class++)
		for (int level = 0; level < LEVELS; level++)
			cnt += results->write_stats[class][level].overtaken;
	return cnt;
}

/* Explain what each option that breaks an assumption has caused. */
static void
explain_broken_assumptions(FILE *out, const struct recording *recording,
    const struct results *results, bool with_proof)
{
	const struct options *options = recording->options;
	const char *found =
	    describe_lincheck_result(&results->checks[REGWIRE_STRONG]);
	bool broken = results->checks[REGWIRE_STRONG].status == CHECK_FAILED;

	if (options->amnesia && !recording->erased)
		fprintf(out, "--amnesia: no replica was erased, because the "
		    "partition has no majority side\n");
	else if (options->amnesia)
		fprintf(out, "--amnesia: replicas forgot what they had "
		    "acknowledged, so majorities no longer\n  meet: %s\n",
		    found);
	if (options->no_write_back)
		fprintf(out, "--no-write-back: reads do not publish what they "
		    "saw, so the register is only\n  regular: %s\n", found);
	if (recording->erased && options->no_write_back && broken)
		fputs("  either of these two options may be the cause\n", out);
	if (options->weak_writer && broken) {
		fputs("--weak-writer: no conclusion, because the strong "
		    "operations were wrong anyway\n", out);
	} else if (options->weak_writer &&
	    results->weak_writer_check.status == CHECK_PASSED &&
	    judge_count_weak_writer_losses(recording, results) > 0) {
		fputs("--weak-writer: a key is as strong as its weakest "
		    "writer: no violation this time\n  in the reads, but "
		    "strong writes were lost\n", out);
	} else if (options->weak_writer) {
		fprintf(out, "--weak-writer: a key is as strong as its weakest "
		    "writer: %s\n",
		    results->weak_writer_check.status == CHECK_PASSED ?
		    "no violation this time" :
		    describe_lincheck_result(&results->weak_writer_check));
		if (with_proof)
			print_counterexample(out, options,
			    &results->weak_writer_check);
	}
	if (options->skew_node != 0)
		fprintf(out, "--skew: the newest stamp wins, not the latest "
		    "write: %u acknowledged writes\n  lost to one that was "
		    "acknowledged before they began\n",
		    count_overtaken_writes(results));
}

void
show_findings(FILE *out, const struct recording *recording,
    const struct results *results)
{
	if (recording->healed_ns != -1) {	/* There was a partition. */
		print_cut_links(out, recording, results);
		print_convergence(out, recording, results);
	}
	putc('\n', out);
	print_verdicts(out, recording->options, results);
	explain_broken_assumptions(out, recording, results, true);
}

static bool
breaks_an_assumption(const struct options *options)
{
	return options->amnesia || options->no_write_back ||
	    options->weak_writer || options->skew_node != 0;
}

/* Print a result that fits below the timeline on a screen of 24 lines. */
static void
print_summary(const struct recording *recording, const struct results *results)
{
	putchar('\n');
	print_title(recording);
	costs_print(recording, results);
	if (results->weak_writer_check.status == CHECK_FAILED)
		puts("strong reads that missed only eventual writes are not "
		    "counted as stale");
	show_late_and_skipped(stdout, recording, results);
	if (recording->healed_ns != -1 && !results->converged)
		print_convergence(stdout, recording, results);
	if (breaks_an_assumption(recording->options))
		explain_broken_assumptions(stdout, recording, results, false);
	else if (!is_probe(recording) && recording->options->level != LEVEL_MIX)
		/* With only one level, the screen has room for lost updates. */
		print_lost_updates(results);
	puts("Run with -l for latencies, each phase and side, and the proofs.");
	putchar('\n');
	print_verdict_sentences(recording, results);
}

/*
 * The conclusion comes last at a terminal, where it stays in view, and first
 * anywhere else.
 */
void
show_text(const struct recording *recording, const struct results *results)
{
	bool terminal = isatty(STDOUT_FILENO);

	if (terminal && !recording->options->details) {
		print_summary(recording, results);
		return;
	}
	if (!terminal)
		print_verdict_sentences(recording, results);
	putchar('\n');
	print_run_settings(recording);
	print_operations_table(results);
	show_late_and_skipped(stdout, recording, results);
	print_stale_reads(recording, results);
	print_refusal_latency(results);
	print_writes_table(recording, results);
	if (!is_probe(recording)) {
		putchar('\n');
		print_lost_updates(results);
		print_session_violations(results);
	}
	show_findings(stdout, recording, results);
	if (terminal) {
		putchar('\n');
		print_verdict_sentences(recording, results);
	}
}
