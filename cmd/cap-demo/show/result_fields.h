/*
 * result_fields: describe the fields of the results once, for text, JSON and
 * HTML.
 */
#ifndef CMD_CAP_DEMO_SHOW_RESULT_FIELDS_H
#define CMD_CAP_DEMO_SHOW_RESULT_FIELDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "cmd/cap-demo/judge/judge.h"
#include "lib/json/json.h"

/*
 * These bits select the verbs whose tables have a column for a field.  JSON has
 * every field, but probe prints null for those that are only FOR_RUN.
 */
enum { FOR_RUN = 1, FOR_PROBE = 2, FOR_BOTH = 3 };

struct field {
	const char *name;		/* The name of the member in JSON. */
	const char *heading;		/* The column's heading, or NULL. */
	uint16_t offset;		/* The field's offset in its struct. */
	uint8_t width;			/* The column's width in text. */
	uint8_t verbs;
	/*
	 * The field is an int64_t of nanoseconds, rather than an
	 * unsigned int.
	 */
	bool is_time;
};

extern const char *const verdict_names[], *const guarantee_names[];

/*
 * Format a time in ms or s into buf, and return buf.  A negative time
 * is "-".
 */
const char *format_time(int64_t ns, char buf[24]);
/* Format the label of a row in the table of writes, such as "mixed, strong". */
const char *format_writes_label(const struct recording *recording, int class,
	    int level, char buf[32]);

/* Each table ends with a field whose name is NULL. */
extern const struct field op_fields[], write_fields[], rmw_fields[];

/* Print the headings, or one row of figures, without a final newline. */
void	fields_print_headings(FILE *out, const struct field *fields, int verbs,
	    bool html);
void	fields_print_row(FILE *out, const struct field *fields, int verbs,
	    bool html, const void *stats);

/* --- JSON: an object a line ----------------------------------------------- */

/* There is one writer, so a line is printed before the next one is started. */
struct json_writer *start_json_line(const char *type);
void	print_json_line(struct json_writer *json);

/* Add a number with four decimals, or null for NAN. */
void	add_json_decimal(struct json_writer *json, const char *name,
	    double value);
/* Add a time in milliseconds, or null if it is negative. */
void	add_json_ms(struct json_writer *json, const char *name, int64_t ns);
void	add_json_fields(struct json_writer *json, const struct field *fields,
	    int verbs, const void *stats);

#endif /* CMD_CAP_DEMO_SHOW_RESULT_FIELDS_H */
