/*
 * html_report: write one HTML page with all results.  A plot is 440 pixels
 * wide, so that it can be read on a telephone; wider pages show two beside each
 * other.
 */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "gnuplot.h"
#include "result_fields.h"
#include "show.h"
#include "cmd/cap-demo/base/signals.h"
#include "cmd/cap-demo/record/write_history.h"
#include "lib/base/exits.h"
#include "lib/os/durable_file.h"

/*
 * Plots are drawn for a light page.  In dark mode, a filter inverts their
 * lightness and keeps their hue.
 */
static const char style[] =
    ":root{color-scheme:light dark;--ink:#111;--page:#fff;--line:#ccc;"
    "--soft:#f4f4f4;--cut:#f6e7d8}"
    "body{font:16px/1.45 sans-serif;margin:0 auto;max-width:1340px;"
    "padding:0 12px;color:var(--ink);background:var(--page)}"
    "h1{font-size:1.4em}h2{font-size:1.15em;margin:1.6em 0 .4em}"
    ".plots{display:grid;gap:12px;"
    "grid-template-columns:repeat(auto-fill,minmax(min(100%,460px),1fr))}"
    "figure{margin:0;border:1px solid var(--line);padding:8px;min-width:0;"
    "break-inside:avoid}"
    "figcaption{font-size:.9em}"
    ".plot{color:#111;background:#fff}.plot svg{width:100%;height:auto}"
    ".legend{margin:0 0 .5em;font-size:.85em;text-align:center}"
    ".legend span{display:inline-block;margin:0 .6em}"
    ".legend i{display:inline-block;width:1.8em;margin-right:.4em;"
    "vertical-align:middle}.legend b{margin-right:.3em}"
    ".scroll{overflow-x:auto}table{border-collapse:collapse;font-size:.9em}"
    "th,td{padding:2px 8px;text-align:right;border-bottom:1px solid "
    "var(--line);white-space:nowrap}"
    ".text1 :is(th,td):nth-child(1),.text3 :is(th,td):nth-child(-n+3)"
    "{text-align:left}.cut td{background:var(--cut)}"
    "pre{white-space:pre-wrap;overflow-wrap:anywhere;font-size:.85em;"
    "background:var(--soft);padding:8px}"
    "pre.scroll{white-space:pre;overflow-wrap:normal}"
    ".verdict{font-size:1.1em}"
    "@media screen and (prefers-color-scheme:dark){"
    ":root{--ink:#eee;--page:#1a1a1a;--line:#555;--soft:#262626;"
    "--cut:#453420}.plot{filter:invert(.9) hue-rotate(180deg)}}"
    "@media print{body{font-size:11px;max-width:none;"
    "print-color-adjust:exact;-webkit-print-color-adjust:exact}"
    ".plots{grid-template-columns:1fr 1fr}.scroll{overflow:visible}"
    "th,td{padding:1px 5px}h2{break-after:avoid}tr{break-inside:avoid}}";

static bool
is_same_file(const char *path, const struct stat *other)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
	    st.st_dev == other->st_dev && st.st_ino == other->st_ino;
}

/*
 * Exit if the file cannot be written, or if our results go there too.  The file
 * is not truncated, so it keeps its contents until there are new ones.
 */
static void
require_writable_output(const struct options *options, const char *path)
{
	struct stat st;
	int fd;

	/* Do not open a FIFO: its reader would see our close as end of file. */
	if (path == NULL || (stat(path, &st) == 0 && S_ISFIFO(st.st_mode)))
		return;
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd == -1 || close(fd) == -1)
		err(exit_status_for_create(errno), "%s", path);
	if ((options->json || !options->quiet) &&
	    fstat(STDOUT_FILENO, &st) == 0 && is_same_file(path, &st))
		errx(EX_USAGE, "%s: standard output goes there, too; use two "
		    "files", path);
}

void
report_validate_output_paths(const struct options *options)
{
	if (options->report != NULL)
		plot_require_gnuplot();
	require_writable_output(options, options->report);
	if (options->history == NULL)
		return;
	/* pacelc writes only the table of operations. */
	for (int i = strcmp(options->verb, "pacelc") == 0 ? HISTORY_ALL : 0;
	    i <= HISTORY_ALL; i++) {
		char *path = history_path(options, (enum history)i);
		struct stat st;

		require_writable_output(options, path);
		if (options->report != NULL &&
		    stat(options->report, &st) == 0 && is_same_file(path, &st))
			errx(EX_USAGE, "%s: the report would overwrite the "
			    "history; use two files", options->report);
		free(path);
	}
}

/* --- the page ------------------------------------------------------------- */

static void
print_operations_table(FILE *out, const struct results *results)
{
	fputs("<h2>Availability and staleness</h2><div class=scroll>"
	    "<table class=text3><tr><th>phase<th>side<th>level", out);
	fields_print_headings(out, op_fields, FOR_BOTH, true);
	for (int phase = BEFORE; phase < FINAL; phase++)
		for (int side = 0; side < SIDES; side++)
			for (int level = 0; level < LEVELS; level++) {
				const struct op_stats *stats =
				    &results->op_stats[phase][side][level];

				if (stats->tried == 0)
					continue;
				fprintf(out, "\n<tr%s><td>%s<td>%s<td>%s",
				    phase == DURING || phase == MOVED ?
				    " class=cut" : "",
				    phase_names[phase], side_names[side],
				    level_names[level]);
				fields_print_row(out, op_fields, FOR_BOTH, true,
				    stats);
			}
	fputs("</table></div>\n", out);
}

static void
print_writes_table(FILE *out, const struct recording *recording,
    const struct results *results)
{
	int verbs = is_probe(recording) ? FOR_PROBE : FOR_RUN;
	unsigned int unmeasured = 0;
	char name[32];

	fputs("<h2>Writes</h2><div class=scroll><table class=text1>"
	    "<tr><th>keys", out);
	fields_print_headings(out, write_fields, verbs, true);
	for (int class = 0; class < REGISTERS; class++)
		for (int level = 0; level < LEVELS; level++) {
			const struct write_stats *stats =
			    &results->write_stats[class][level];

			if (!judge_has_writes(stats))
				continue;
			fprintf(out, "\n<tr><td>%s",
			    format_writes_label(recording, class, level, name));
			fields_print_row(out, write_fields, verbs, true, stats);
			unmeasured += stats->unmeasured;
		}
	fputs("</table></div>\n", out);
	if (!is_probe(recording) && unmeasured > 0)
		fprintf(out, "<p>%u acknowledged writes: the final read was "
		    "refused, their fate is unknown.</p>\n", unmeasured);
}

static void
print_html_escaped(FILE *out, const char *text)
{
	for (; *text != '\0'; text++)
		switch (*text) {
		case '<': fputs("&lt;", out); break;
		case '>': fputs("&gt;", out); break;
		case '&': fputs("&amp;", out); break;
		default: putc(*text, out);
		}
}

static void
print_verdicts(FILE *out, const struct recording *recording,
    const struct results *results)
{
	for (int level = 0; level < LEVELS; level++) {
		char *sentence;

		if (results->verdict[level] == NOT_ASKED)
			continue;
		sentence = judge_explain_verdict(recording, results, level);
		fputs("<p class=verdict>", out);
		print_html_escaped(out, sentence);
		fprintf(out, "<br><b>%s</b>: %s</p>\n", level_names[level],
		    verdict_names[results->verdict[level]]);
		free(sentence);
	}
}

/* Embed the findings of the text output, so that the two cannot disagree. */
static void
print_findings(FILE *out, const struct recording *recording,
    const struct results *results)
{
	char *text = NULL;
	size_t len = 0;
	FILE *memory = open_memstream(&text, &len);

	if (memory == NULL)
		err(EX_OSERR, NULL);
	show_late_and_skipped(memory, recording, results);
	show_findings(memory, recording, results);
	if (is_probe(recording))
		show_probe_commands(memory, recording->options);
	if (fclose(memory) == EOF)
		err(EX_OSERR, NULL);
	fputs("<h2>Verdicts</h2>\n<pre>", out);
	print_html_escaped(out, text);
	fputs("</pre>\n", out);
	free(text);
}

FILE *
report_begin(const struct options *options, const char *title, int *status)
{
	FILE *out = fsdur_fopen_private_output(options->report);

	if (out == NULL) {
		*status = exit_status_for_create(errno);
		warn("%s", options->report);
		return NULL;
	}
	fprintf(out, "<!DOCTYPE html>\n<html lang=en><meta charset=utf-8>"
	    "<meta name=viewport content=\"width=device-width\">"
	    "<link rel=icon href=\"data:,\">"
	    "<title>cap-demo: %s</title>"
	    "<style>%s</style>\n<h1>%s</h1>\n", title, style, title);
	return out;
}

void
report_end(const struct options *options, FILE *out, int *status)
{
	fputs("</html>\n", out);
	if (plot_any_failed() && signal_caught == 0) {
		warnx("%s: gnuplot could not draw every plot", options->report);
		*status = EX_SOFTWARE;
	}
	if (close_output_or_warn(out, options->report) != EX_OK)
		*status = EX_IOERR;
}

void
report_write(const struct recording *recording, struct results *results)
{
	FILE *out = report_begin(recording->options, "What the partition cost",
	    &results->status);

	if (out == NULL)
		return;
	print_verdicts(out, recording, results);
	fprintf(out, "<p>%u %s, partition <b>", recording->facts.nodes_cnt,
	    is_probe(recording) ? "nodes" : recording->options->siblings ?
	    "replicas, siblings" : "replicas, last writer wins");
	print_html_escaped(out, recording->options->shape);
	fputs("</b> (", out);
	print_html_escaped(out,
	    recording->healed_ns == -1 ? "not made" : recording->facts.groups);
	putc(')', out);
	if (recording->healed_ns != -1)
		fprintf(out,
		    " from %.1f s to %.1f s of %.1f s, %g operations a "
		    "second",
		    (double)recording->cut_ns / 1e9,
		    (double)recording->heal_ns / 1e9,
		    (double)recording->end_ns / 1e9, recording->options->rate);
	fprintf(out, ", seed %" PRIu64 ".</p>\n", recording->options->seed);
	if (recording->erased)
		fprintf(out,
		    "<p>At %.1f s the partition moved and cut off other "
		    "replicas. Plots and tables keep the names of the first "
		    "sides.</p>\n",
		    (double)recording->moved_ns / 1e9);
	plots_write(out, recording, results);
	print_operations_table(out, results);
	print_writes_table(out, recording, results);
	print_findings(out, recording, results);
	report_end(recording->options, out, &results->status);
}
