/* status_fields: format the fields of a status line, as text or JSON. */

#include "status_fields.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "verb.h"

#define WORD_LEN	32	/* Enough for a field's name, or a number. */

void
fields_add_text_only(struct fields *line, const char *format, ...)
{
	struct buf *text = &line->writer.text;
	va_list arguments;
	char *word;
	int rc;

	if (line->json)
		return;
	va_start(arguments, format);
	rc = vasprintf(&word, format, arguments);
	va_end(arguments);
	if (rc != -1) {
		rc = buf_printf(text, "%s%s", text->len > 0 ? " " : "", word);
		free(word);
	}
	if (rc == -1)
		line->writer.out_of_memory = true;
}

void
fields_begin(struct fields *line)
{
	line->writer = (struct json_writer){ 0 };
	if (line->json)
		json_start(&line->writer);
}

void
fields_begin_subject(struct fields *line, const char *name, const char *value)
{
	fields_begin(line);
	fields_add_text_only(line, "%s", name);
	fields_add_positional(line, name, value);
}

void
fields_end(struct fields *line)
{
	if (line->json)
		(void)json_finish(&line->writer);
	errno = ENOMEM;
	answer_add_buf(line->answer, line->writer.out_of_memory ? -1 : 0,
	    &line->writer.text);
	json_release(&line->writer);
}

void
fields_add_text(struct fields *line, const char *name, const char *value)
{
	char hyphenated[WORD_LEN], *underscore;

	if (line->json) {
		json_add_text(&line->writer, name, value);
		return;
	}
	(void)strlcpy(hyphenated, name, sizeof(hyphenated));
	while ((underscore = strchr(hyphenated, '_')) != NULL)
		*underscore = '-';
	fields_add_text_only(line, "%s=%s", hyphenated, value);
}

void
fields_add_number(struct fields *line, const char *name, uint64_t value)
{
	char digits[WORD_LEN];

	if (line->json) {
		json_add_uint(&line->writer, name, value);
		return;
	}
	(void)snprintf(digits, sizeof(digits), "%" PRIu64, value);
	fields_add_text(line, name, digits);
}

void
fields_add_seconds(struct fields *line, const char *name, double value)
{
	char digits[WORD_LEN];

	if (line->json) {
		json_add_real(&line->writer, name, value, 3);
		return;
	}
	(void)snprintf(digits, sizeof(digits), "%.3f", value);
	fields_add_text(line, name, digits);
}

void
fields_add_bool(struct fields *line, const char *name, bool value)
{
	if (line->json)
		json_add_bool(&line->writer, name, value);
	else
		fields_add_text(line, name, value ? "yes" : "no");
}

void
fields_add_flag(struct fields *line, const char *name, bool value)
{
	if (line->json || value)
		fields_add_bool(line, name, value);
}

void
fields_add_positional(struct fields *line, const char *name, const char *value)
{
	if (line->json)
		json_add_text(&line->writer, name, value);
	else
		fields_add_text_only(line, "%s", value);
}

void
fields_open_list(struct fields *line, const char *name)
{
	line->list = name;
	if (line->json)
		json_open_array(&line->writer, name);
}

void
fields_add_item(struct fields *line, const char *value)
{
	if (line->json)
		json_add_text(&line->writer, NULL, value);
	else
		fields_add_text(line, line->list, value);
}

void
fields_close_list(struct fields *line)
{
	if (line->json)
		json_close_array(&line->writer);
}
