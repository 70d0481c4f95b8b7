/*
 * web_page: write the page of --report.  It has no script and loads nothing,
 * and all text from the history is escaped.
 */

#include <stdlib.h>
#include <string.h>

#include "inside.h"

/* A block of text is cut after this many bytes. */
#define TEXT_MAX	65536
#define BOXES_MAX	50		/* A longer cycle is not drawn. */

static const char head[] =
    "<!DOCTYPE html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n"
    "<meta name=\"viewport\" content=\"width=device-width\">\n"
    "<meta http-equiv=\"Content-Security-Policy\" "
    "content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
    "<style>\n"
    "body { font-family: sans-serif; color: #222; background: white;\n"
    "  max-width: 960px; margin: 1.5em auto; padding: 0 1em }\n"
    "h1 { font-size: 1.5em; margin-bottom: 0.2em }\n"
    "h1 + p { font-size: 1.15em; margin-top: 0; overflow-wrap: anywhere }\n"
    "h2 { font-size: 1.15em }\n"
    "pre { background: #f5f5f5; padding: 0.8em; white-space: pre-wrap;\n"
    "  overflow-wrap: anywhere }\n"
    ".warning { background: #fff4dc; border-left: 4px solid #e69500;\n"
    "  margin: 0.3em 0; padding: 0.4em 0.8em; overflow-wrap: anywhere }\n"
    "th { text-align: left; vertical-align: baseline; padding-right: 1em }\n"
    "td { vertical-align: baseline; padding: 0.2em 0 }\n"
    "td code { white-space: pre-wrap; overflow-wrap: anywhere }\n"
    "figure { margin: 0; overflow-x: auto }\n"
    "svg[viewBox] { max-width: 100%; min-width: 600px; height: auto }\n"
    "</style>\n";

/* Write the output of print() as an escaped <pre> block. */
static void
write_pre_block(const struct report *report, report_writer *print, FILE *out)
{
	char *text = NULL;
	size_t len = 0;
	FILE *memory = open_memstream(&text, &len);

	if (memory == NULL)
		err(EX_OSERR, NULL);
	print(report, memory);
	if (ferror(memory) || fclose(memory) == EOF)
		err(EX_OSERR, NULL);
	if (len > TEXT_MAX)
		text[TEXT_MAX] = '\0';
	fputs("<pre>", out);
	xml_write_text(out, text);
	if (len > TEXT_MAX)
		fputs("...\n(lincheck prints the rest)", out);
	fputs("</pre>\n", out);
	free(text);
}

static void
write_title(const struct report *report, const char *element, FILE *out)
{
	fprintf(out, "<%s>", element);
	if (strcmp(report->file, "-") != 0) {
		xml_write_text(out, report->file);
		fputs(": ", out);
	}
	fprintf(out, "%s</%s>\n", verdict_word(report->verdict).text, element);
}

static void
write_warning(const char *text, void *out)
{
	fputs("<p class=\"warning\">Warning: ", out);
	xml_write_text(out, text);
	fputs("</p>\n", out);
}

static void
write_violation_time(const struct report *report, FILE *out)
{
	struct time_text time =
	    format_time_of_day(report, estimate_violation_time(report), true);

	if (time.text[0] != '\0')
		fprintf(out, "<p>In the logs of the servers, look around "
		    "<time>%s</time>.</p>\n", time.text);
}

/* --- the proof ----------------------------------------------------------- */

/* A report whose proof is in the order of time. */
struct sorted_proof {
	struct report report;
	struct verdict verdict;
	struct finding_op *shown;	/* A malloc'd sorted copy, or NULL. */
};

static int
compare_calls(const void *a, const void *b, void *arg)
{
	const struct op_history *history = arg;
	const struct finding_op *first = a, *second = b;
	int64_t first_call = history->ops[first->op].call;
	int64_t second_call = history->ops[second->op].call;

	if (first_call != second_call)
		return first_call < second_call ? -1 : 1;
	return first->op < second->op ? -1 : first->op > second->op;
}

/*
 * Copy the report, with the operations of its proof sorted by time.  A window
 * is already sorted, and a cycle must stay in the order of its edges.
 */
static void
copy_proof_in_time_order(const struct report *report,
    struct sorted_proof *sorted)
{
	const struct cycle *cycle = &report->verdict->cycle;
	struct op_history history = *report->history;
	size_t size = sizeof(*sorted->shown);

	*sorted = (struct sorted_proof){ .report = *report,
	    .verdict = *report->verdict };
	sorted->report.verdict = &sorted->verdict;
	sorted->report.names_units = true;
	if (report->verdict->proof != PROOF_CYCLE || cycle->shown_cnt == 0 ||
	    cycle->shown[0].edge != NULL)
		return;
	sorted->shown = need_memory(calloc(cycle->shown_cnt, size));
	memcpy(sorted->shown, cycle->shown, cycle->shown_cnt * size);
	qsort_r(sorted->shown, cycle->shown_cnt, size, compare_calls, &history);
	sorted->verdict.cycle.shown = sorted->shown;
}

void
page_write_proof_svg(const struct report *report, FILE *out)
{
	struct sorted_proof sorted;

	copy_proof_in_time_order(report, &sorted);
	if (report->verdict->proof == PROOF_CYCLE)
		cycle_draw_svg(&sorted.report, out);
	else
		timeline_draw_svg(&sorted.report, out);
	free(sorted.shown);
}

static void
write_proof(const struct report *report, FILE *out)
{
	struct sorted_proof sorted;

	fputs("<h2>The proof</h2>\n", out);
	write_violation_time(report, out);
	fputs("<figure>\n", out);
	if (report->verdict->proof == PROOF_WINDOW ||
	    report->verdict->cycle.shown_cnt <= BOXES_MAX)
		page_write_proof_svg(report, out);
	fputs("</figure>\n", out);
	copy_proof_in_time_order(report, &sorted);
	write_pre_block(&sorted.report, report_text, out);
	free(sorted.shown);
}

/* --- the page ------------------------------------------------------------ */

void
page_write_html(const struct report *report, FILE *out)
{
	fputs(head, out);
	write_title(report, "title", out);
	fputs("<h1>", out);
	headline_print(report, out);
	fputs("</h1>\n", out);
	write_title(report, "p", out);
	write_pre_block(report, summary_print, out);
	warnings_for_each(report, write_warning, out);
	tested_setup_write_html(report, out);
	if (report->history->cnt > 0) {
		fputs("<h2>The whole run</h2>\n<figure>\n", out);
		overview_draw_svg(report, out);
		fputs("</figure>\n", out);
	}
	if (report->verdict->answer == VERDICT_NO)
		write_proof(report, out);
	if (report->experiment != NULL &&
	    report->experiment->injections_cnt > 0) {
		fputs("<h2>The faults</h2>\n", out);
		write_pre_block(report, fault_table_print_with_files, out);
	}
	fputs("</html>\n", out);
}
