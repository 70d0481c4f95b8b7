/*
 * status_fields: one line of "status", as text or as a JSON object.
 *
 * A field is named as in JSON.  The text has "name=value", with a hyphen for
 * each underscore in the name.
 */
#ifndef CMD_PARTSIM_VERB_STATUS_FIELDS_H
#define CMD_PARTSIM_VERB_STATUS_FIELDS_H

#include "lib/json/json.h"

struct answer;

/* The caller sets answer and json, and can then write any number of lines. */
struct fields {
	struct answer *answer;
	bool json;
	/* Its buffer is used for plain text too. */
	struct json_writer writer;
	const char *list;		/* The name of the open list. */
};

void	fields_begin(struct fields *line);
/* Begin a line with its subject: "node n1". */
void	fields_begin_subject(struct fields *line, const char *name,
	    const char *value);
/* Add the line to the answer, or fail the answer for lack of memory. */
void	fields_end(struct fields *line);

void	fields_add_text(struct fields *line, const char *name,
	    const char *value);
void	fields_add_number(struct fields *line, const char *name,
	    uint64_t value);
void	fields_add_seconds(struct fields *line, const char *name, double value);
void	fields_add_bool(struct fields *line, const char *name, bool value);
/* Add a boolean that plain text shows only if it is true. */
void	fields_add_flag(struct fields *line, const char *name, bool value);
/* Add a field that plain text shows without its name. */
void	fields_add_positional(struct fields *line, const char *name,
	    const char *value);
/* Add a word to plain text only; JSON omits it. */
void	fields_add_text_only(struct fields *line, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));

/* A list is an array in JSON; the text repeats its name for each item. */
void	fields_open_list(struct fields *line, const char *name);
void	fields_add_item(struct fields *line, const char *value);
void	fields_close_list(struct fields *line);

#endif /* CMD_PARTSIM_VERB_STATUS_FIELDS_H */
