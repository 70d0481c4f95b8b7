/* pick: find a selected field in a record; see field.h. */

#include <string.h>

#include "cell.h"
#include "field.h"

static void
set_value(struct field_value *value, const unsigned char *start,
    const unsigned char *end)
{
	value->at = start;
	value->len = (size_t)(end - start);
}

enum field_result
field_pick_first(unsigned char separator, const unsigned char *start,
    const unsigned char *end, const unsigned char **stop,
    struct field_value *value)
{
	struct cell cell;

	if (start == end || *start != '"' ||
	    !field_sep_allows_quotes(separator)) {
		*stop = memchr(start, separator, (size_t)(end - start));
		if (*stop == NULL)
			*stop = end;
		set_value(value, start, *stop);
		return FIELD_FOUND;
	}
	if (!cell_read(&cell, start, end, separator)) {
		set_value(value, start, end);
		return FIELD_OPEN_QUOTE;
	}
	if (cell_unquote(&cell, &value->text) == -1)
		return FIELD_NO_MEMORY;
	*stop = cell.stop;
	set_value(value, cell.text, cell.text + cell.len);
	return FIELD_FOUND;
}

/*
 * Check that the rest of the record closes all its quotes.  Otherwise a field
 * continues in the next record, which would be mistaken for a row.
 */
static enum field_result
check_later_quotes_closed(unsigned char separator, const unsigned char *at,
    const unsigned char *end, struct field_value *value)
{
	struct cell cell;

	if (!field_sep_allows_quotes(separator))
		return FIELD_FOUND;
	while (at < end && memchr(at, '"', (size_t)(end - at)) != NULL) {
		if (!cell_read(&cell, at + 1, end, separator)) {
			set_value(value, at + 1, end);
			return FIELD_OPEN_QUOTE;
		}
		at = cell.stop;
	}
	return FIELD_FOUND;
}

static enum field_result
pick_between_blanks(uint64_t number, const unsigned char *at,
    const unsigned char *end, struct field_value *value)
{
	const unsigned char *start = at;

	for (uint64_t i = 0; i < number; i++) {
		while (at < end && (*at == ' ' || *at == '\t'))
			at++;
		if (at == end)
			return FIELD_MISSING;
		start = at;
		while (at < end && *at != ' ' && *at != '\t')
			at++;
	}
	set_value(value, start, at);
	return FIELD_FOUND;
}

enum field_result
field_pick_by_number(const struct field *field, const unsigned char *start,
    const unsigned char *end, struct field_value *value)
{
	if (field->blanks)
		return pick_between_blanks(field->number, start, end, value);
	for (uint64_t number = 1;; number++) {
		const unsigned char *stop = end;
		enum field_result result = field_pick_first(field->sep, start,
		    end, &stop, value);

		if (result != FIELD_FOUND)
			return result;
		if (number == field->number)
			return check_later_quotes_closed(field->sep, stop, end,
			    value);
		if (stop == end)
			return FIELD_MISSING;
		start = stop + 1;
	}
}

enum field_result
field_pick_json_member(const struct field *field,
    const struct json_value *outermost, struct field_value *value)
{
	struct json_value member = *outermost;

	for (size_t i = 1; i < field->depth; i++)
		member = json_find_member(&member, field->path[i]);
	if (member.kind == JSON_ABSENT)
		return FIELD_MISSING;
	if (member.kind == JSON_NULL)
		return FIELD_NULL;
	value->at = (const void *)json_to_bytes(&member, &value->text,
	    &value->len);
	if (value->at == NULL)
		return FIELD_NO_MEMORY;
	if (member.kind == JSON_STRING || member.kind == JSON_INTEGER ||
	    member.kind == JSON_REAL)
		return FIELD_FOUND;
	return FIELD_OTHER_JSON;
}
