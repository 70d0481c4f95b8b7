/* inside: the parts that several printers use. */
#ifndef CMD_LINCHECK_SHOW_INSIDE_H
#define CMD_LINCHECK_SHOW_INSIDE_H

#include "cmd/lincheck/common/need.h"
#include "show.h"

/* Write a string as the text of an element. */
void	xml_write_text(FILE *f, const char *s);

/* Write a text element of SVG; style has further attributes. */
void	xml_draw_text(FILE *out, int x, int y, const char *style,
	    const char *text);

struct time_text {			/* It lasts until its statement ends. */
	char text[56];
};

/* Return the local time for a time of the history, or "" if it is unknown. */
struct time_text time_of_day(const struct report *p, int64_t at,
	    bool with_date);

/* Estimate when the store went wrong.  The verdict must be a no. */
int64_t	timeline_find_violation(const struct report *p);

void	report_items(const struct finding_items *items, FILE *out);

/* A space-time diagram of the window: 80 columns of text, an SVG image. */
void	timeline_text(const struct report *p, FILE *out);
void	timeline_svg(const struct report *p, FILE *out);

/* The same for the operations of a finding, and the cycle that they form. */
void	cycle_text(const struct report *p, FILE *out);
void	cycle_svg(const struct report *p, FILE *out);

struct summary {
	int64_t from, until;		/* The first start and the last end. */
	uint64_t outcomes[OP_FAIL + 1];
};

struct summary summary_of(const struct op_history *h);
bool	summary_meets_span(const struct summary *summary,
	    const struct span *span);

/* Print the verdict as a sentence.  It has no text from the history. */
void	headline_print(const struct report *p, FILE *out);

void	setup_html(const struct report *p, FILE *out);

/* Draw all operations and faults; the history must not be empty. */
void	overview_svg(const struct report *p, FILE *out);

#endif /* CMD_LINCHECK_SHOW_INSIDE_H */
