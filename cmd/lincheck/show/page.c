/*
 * page: the web page of --report.  It has no script and loads nothing, and all
 * text from the history is escaped.
 */

#include <stdlib.h>
#include <string.h>

#include "inside.h"

#define TEXT_MAX	65536		/* bytes of a proof that are shown */
#define BOXES_MAX	50		/* A longer cycle is not drawn. */

static const char head[] =
    "<!DOCTYPE html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n"
    "<meta name=\"viewport\" content=\"width=device-width\">\n"
    "<meta http-equiv=\"Content-Security-Policy\" "
    "content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
    "<style>\n"
    "body { font-family: sans-serif; color: #222; background: white;\n"
    "  max-width: 960px; margin: 1.5em auto; padding: 0 1em }\n"
    "h1 { font-size: 1.5em; overflow-wrap: anywhere }\n"
    "h2 { font-size: 1.15em }\n"
    "pre { background: #f5f5f5; padding: 0.8em; white-space: pre-wrap;\n"
    "  overflow-wrap: anywhere }\n"
    ".warning { background: #fff4dc; border-left: 4px solid #e69500;\n"
    "  margin: 0.3em 0; padding: 0.4em 0.8em; overflow-wrap: anywhere }\n"
    "figure { margin: 0; overflow-x: auto }\n"
    "svg[viewBox] { max-width: 100%; min-width: 600px; height: auto }\n"
    "</style>\n";

/* Show as text what this function prints. */
static void
write_block(const struct report *p, report_writer *print, FILE *out)
{
	char *text = NULL;
	size_t len = 0;
	FILE *memory = open_memstream(&text, &len);

	if (memory == NULL)
		err(EX_OSERR, NULL);
	print(p, memory);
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
write_title(const struct report *p, const char *element, FILE *out)
{
	fprintf(out, "<%s>", element);
	if (strcmp(p->file, "-") != 0) {
		xml_write_text(out, p->file);
		fputs(": ", out);
	}
	fprintf(out, "%s</%s>\n", verdict_word(p->verdict).text, element);
}

static void
write_warning(const char *text, void *out)
{
	fputs("<p class=\"warning\">Warning: ", out);
	xml_write_text(out, text);
	fputs("</p>\n", out);
}

static void
write_proof_time(const struct report *p, FILE *out)
{
	struct time_text time = time_of_day(p, timeline_find_violation(p),
	    true);

	if (time.text[0] != '\0')
		fprintf(out, "<p>In the logs of the servers, look around "
		    "<time>%s</time>.</p>\n", time.text);
}

static void
write_experiment(const struct report *p, FILE *out)
{
	if (p->experiment->strikes_cnt > 0) {
		fputs("<h2>The faults</h2>\n", out);
		write_block(p, strikes_print_with_files, out);
	}
	fputs("<h2>To repeat the run</h2>\n<pre>", out);
	xml_write_text(out, p->experiment->command);
	fputs("</pre>\n", out);
	if (p->faults->has_seed)
		fprintf(out, "<p>Start partsim with <code>-s %ju</code>.</p>\n",
		    (uintmax_t)p->faults->seed);
}

void
page_proof_svg(const struct report *p, FILE *out)
{
	if (p->verdict->proof == PROOF_CYCLE)
		cycle_svg(p, out);
	else
		timeline_svg(p, out);
}

void
page_html(const struct report *p, FILE *out)
{
	fputs(head, out);
	write_title(p, "title", out);
	write_title(p, "h1", out);
	write_block(p, summary_print, out);
	warnings_each(p, write_warning, out);
	if (p->h->cnt > 0) {
		fputs("<h2>The whole run</h2>\n<figure>\n", out);
		overview_svg(p, out);
		fputs("</figure>\n", out);
	}
	if (p->verdict->answer == VERDICT_NO) {
		fputs("<h2>The proof</h2>\n", out);
		write_proof_time(p, out);
		fputs("<figure>\n", out);
		if (p->verdict->proof == PROOF_WINDOW ||
		    p->verdict->cycle.shown_cnt <= BOXES_MAX)
			page_proof_svg(p, out);
		fputs("</figure>\n", out);
		write_block(p, report_text, out);
	}
	if (p->experiment != NULL)
		write_experiment(p, out);
	fputs("</html>\n", out);
}
