/*
 * report: write one HTML page with all results.  A plot is 440 pixels wide, so
 * that it can be read on a telephone; wider pages show two beside each other.
 */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fields.h"
#include "plot.h"
#include "show.h"
#include "cmd/cap-demo/base/signals.h"
#include "cmd/cap-demo/record/history.h"
#include "lib/base/exits.h"
#include "lib/os/durable_file.h"

/* Plots are drawn for a light page: for a dark one their lightness is turned,
 * and the hue stays. */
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
same_file(const char *path, const struct stat *other)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
	    st.st_dev == other->st_dev && st.st_ino == other->st_ino;
}

/* What is there stays until there is something new to write. */
static void
check_output(const struct options *o, const char *path)
{
	struct stat st;
	int fd;

	/* The reader of a FIFO would take the close for the end. */
	if (path == NULL || (stat(path, &st) == 0 && S_ISFIFO(st.st_mode)))
		return;
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd == -1 || close(fd) == -1)
		err(exit_status_made(errno), "%s", path);
	if ((o->json || !o->quiet) && fstat(STDOUT_FILENO, &st) == 0 &&
	    same_file(path, &st))
		errx(EX_USAGE, "%s: standard output goes there, too; use two "
		    "files", path);
}

void
report_check(const struct options *o)
{
	if (o->report != NULL)
		plot_check();
	check_output(o, o->report);
	if (o->history == NULL)
		return;
	/* pacelc has nothing for lincheck to judge. */
	for (int i = strcmp(o->job, "pacelc") == 0 ? OF_ALL : 0; i <= OF_ALL;
	    i++) {
		char *path = history_path(o, (enum history)i);
		struct stat st;

		check_output(o, path);
		if (o->report != NULL && stat(o->report, &st) == 0 &&
		    same_file(path, &st))
			errx(EX_USAGE, "%s: the report would overwrite the "
			    "history; use two files", o->report);
		free(path);
	}
}

/* --- the page ------------------------------------------------------------ */

static void
put_cells(FILE *f, const struct results *res)
{
	fputs("<h2>Availability and staleness</h2><div class=scroll>"
	    "<table class=text3><tr><th>phase<th>side<th>level", f);
	fields_head(f, cell_fields, BOTH, true);
	for (int p = BEFORE; p < FINAL; p++)
		for (int s = 0; s < SIDES; s++)
			for (int l = 0; l < LEVELS; l++) {
				const struct cell *c = &res->cells[p][s][l];

				if (c->tried == 0)
					continue;
				fprintf(f, "\n<tr%s><td>%s<td>%s<td>%s",
				    p == DURING || p == MOVED ?
				    " class=cut" : "",
				    phase_names[p], side_names[s],
				    level_names[l]);
				fields_row(f, cell_fields, BOTH, true, c);
			}
	fputs("</table></div>\n", f);
}

static void
put_fates(FILE *f, const struct recording *r, const struct results *res)
{
	int shown = is_probe(r) ? OTHERS : OURS;
	unsigned int unmeasured = 0;
	char name[32];

	fputs("<h2>Writes</h2><div class=scroll><table class=text1>"
	    "<tr><th>keys", f);
	fields_head(f, fate_fields, shown, true);
	for (int k = 0; k < REGISTERS; k++)
		for (int l = 0; l < LEVELS; l++) {
			if (!judge_has_writes(&res->fates[k][l]))
				continue;
			fprintf(f, "\n<tr><td>%s", fate_name(r, k, l, name));
			fields_row(f, fate_fields, shown, true,
			    &res->fates[k][l]);
			unmeasured += res->fates[k][l].unmeasured;
		}
	fputs("</table></div>\n", f);
	if (!is_probe(r) && unmeasured > 0)
		fprintf(f, "<p>%u acknowledged writes: the final read was "
		    "refused, their fate is unknown.</p>\n", unmeasured);
}

/* Text of ours and of lincheck's, safe in HTML. */
static void
put_escaped(FILE *f, const char *text)
{
	for (; *text != '\0'; text++)
		switch (*text) {
		case '<': fputs("&lt;", f); break;
		case '>': fputs("&gt;", f); break;
		case '&': fputs("&amp;", f); break;
		default: putc(*text, f);
		}
}

static void
put_verdicts(FILE *f, const struct recording *r, const struct results *res)
{
	for (int l = 0; l < LEVELS; l++) {
		char *sentence;

		if (res->verdict[l] == NOT_ASKED)
			continue;
		sentence = judge_sentence(r, res, l);
		fputs("<p class=verdict>", f);
		put_escaped(f, sentence);
		fprintf(f, "<br><b>%s</b>: %s</p>\n", level_names[l],
		    verdict_names[res->verdict[l]]);
		free(sentence);
	}
}

/* In the words of the terminal, so that the two cannot disagree. */
static void
put_details(FILE *f, const struct recording *r, const struct results *res)
{
	char *text = NULL;
	size_t len = 0;
	FILE *m = open_memstream(&text, &len);

	if (m == NULL)
		err(EX_OSERR, NULL);
	show_missed(m, r, res);
	show_findings(m, r, res);
	if (is_probe(r))
		show_commands(m, r->o);
	if (fclose(m) == EOF)
		err(EX_OSERR, NULL);
	fputs("<h2>Verdicts</h2>\n<pre>", f);
	put_escaped(f, text);
	fputs("</pre>\n", f);
	free(text);
}

FILE *
report_begin(const struct options *o, const char *title, int *status)
{
	FILE *f = fsdur_output(o->report);

	if (f == NULL) {
		*status = exit_status_made(errno);
		warn("%s", o->report);
		return NULL;
	}
	fprintf(f, "<!DOCTYPE html>\n<html lang=en><meta charset=utf-8>"
	    "<meta name=viewport content=\"width=device-width\">"
	    "<link rel=icon href=\"data:,\">"
	    "<title>cap-demo: %s</title>"
	    "<style>%s</style>\n<h1>%s</h1>\n", title, style, title);
	return f;
}

void
report_end(const struct options *o, FILE *f, int *status)
{
	fputs("</html>\n", f);
	if (plot_failed() && signal_caught == 0) {
		warnx("%s: gnuplot could not draw every plot", o->report);
		*status = EX_SOFTWARE;
	}
	if (history_close(f, o->report) != EX_OK)
		*status = EX_IOERR;
}

void
report_write(const struct recording *r, struct results *res)
{
	FILE *f = report_begin(r->o, "What the partition cost", &res->status);

	if (f == NULL)
		return;
	put_verdicts(f, r, res);
	fprintf(f, "<p>%u %s, partition <b>", r->net.cnt, is_probe(r) ?
	    "nodes" : r->o->siblings ? "replicas, siblings" :
	    "replicas, last writer wins");
	put_escaped(f, r->o->shape);
	fputs("</b> (", f);
	put_escaped(f, r->healed_ns == -1 ? "not made" : r->net.groups);
	putc(')', f);
	if (r->healed_ns != -1)
		fprintf(f, " from %.1f s to %.1f s of %.1f s, %g operations a "
		    "second", (double)r->cut_ns / 1e9, (double)r->heal_ns / 1e9,
		    (double)r->end_ns / 1e9, r->o->rate);
	fprintf(f, ", seed %" PRIu64 ".</p>\n", r->o->seed);
	if (r->erased)
		fprintf(f, "<p>At %.1f s the partition moved and cut off other "
		    "replicas. Plots and tables keep the names of the first "
		    "sides.</p>\n", (double)r->moved_ns / 1e9);
	plots_write(f, r, res);
	put_cells(f, res);
	put_fates(f, r, res);
	put_details(f, r, res);
	report_end(r->o, f, &res->status);
}
