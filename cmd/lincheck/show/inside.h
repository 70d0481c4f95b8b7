/* inside: the parts that several printers use. */
#ifndef CMD_LINCHECK_SHOW_INSIDE_H
#define CMD_LINCHECK_SHOW_INSIDE_H

#include "show.h"
#include "cmd/lincheck/common/out_of_memory.h"

/* Write a string as the text of an element. */
void	xml_write_text(FILE *f, const char *s);

/* Write a text element of SVG; style has further attributes. */
void	xml_draw_text(FILE *out, int x, int y, const char *style,
	    const char *text);

/* The text is in a struct so that a function can return it. */
struct time_text {
	char text[56];
};

/* Return the local time for a time of the history, or "" if it is unknown. */
struct time_text format_time_of_day(const struct report *report, int64_t at,
	    bool with_date);

/* Estimate when the store went wrong.  The verdict must be VERDICT_NO. */
int64_t	estimate_violation_time(const struct report *report);

void	report_item_counts(const struct finding_items *items, FILE *out);

/* Draw the proof as a space-time diagram, in 80 columns of text or as SVG. */
void	timeline_draw_text(const struct report *report, FILE *out);
void	timeline_draw_svg(const struct report *report, FILE *out);

/* Show the operations of a finding and their cycle, as text or as SVG. */
void	cycle_print_text(const struct report *report, FILE *out);
void	cycle_draw_svg(const struct report *report, FILE *out);

struct summary {
	int64_t from, until;		/* The first start and the last end. */
	uint64_t outcomes[OP_FAIL + 1];
};

struct summary summarize_history(const struct op_history *history);
bool	summary_overlaps_fault(const struct summary *summary,
	    const struct span *span);

/* Print the verdict as a sentence.  It has no text from the history. */
void	headline_print(const struct report *report, FILE *out);

void	tested_setup_write_html(const struct report *report, FILE *out);

/* Draw all operations and faults; the history must not be empty. */
void	overview_draw_svg(const struct report *report, FILE *out);

#endif /* CMD_LINCHECK_SHOW_INSIDE_H */
