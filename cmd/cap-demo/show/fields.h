/*
 * fields: what the results are made of, once for all who print them: lines
 * of text, JSON, and tables of a page.
 */
#ifndef CMD_CAP_DEMO_SHOW_FIELDS_H
#define CMD_CAP_DEMO_SHOW_FIELDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "cmd/cap-demo/judge/judge.h"
#include "lib/json/json.h"

/* Whose results have a column for it.  JSON has all fields, but those that are
 * OURS alone are null for another store. */
enum { OURS = 1, OTHERS = 2, BOTH = 3 };

struct field {
	const char *name;		/* in JSON */
	const char *head;		/* of its column, or NULL */
	uint16_t at;			/* in its struct */
	uint8_t width;			/* of the column */
	uint8_t shown;
	bool time;			/* int64_t, ns; else unsigned int */
};

extern const char *const verdict_names[], *const guarantee_names[];

const char *show_ms(int64_t ns, char buf[24]);
/* Of which writes a row of fates tells. */
const char *fate_name(const struct recording *r, int class, int level,
    char buf[32]);

/* The last one has no name. */
extern const struct field cell_fields[], fate_fields[], rmw_fields[];

/* The heads of columns, and a row of them, without the newline. */
void	fields_head(FILE *f, const struct field *fields, int shown, bool html);
void	fields_row(FILE *f, const struct field *fields, int shown, bool html,
	    const void *of);

/* --- JSON: an object a line ------------------------------------------ */

/* There is one writer, so a line is printed before the next one is started. */
struct json_writer *start_json_line(const char *type);
void	print_json_line(struct json_writer *o);

/* Add a number with four decimals, or null for NAN. */
void	add_decimal(struct json_writer *o, const char *name, double value);
/* Add a time in milliseconds, or null if it is negative. */
void	add_ms(struct json_writer *o, const char *name, int64_t ns);
void	add_fields(struct json_writer *o, const struct field *fields,
	    int whose, const void *of);

#endif /* CMD_CAP_DEMO_SHOW_FIELDS_H */
