/*
 * parse_selector: parse how a user names a field: by number, column or member.
 */

#include <ctype.h>
#include <string.h>

#include "field.h"
#include "lib/base/num.h"

#define FIELD_MAX	65535U

/* Split a path such as .event."trace.id" into its names. */
static const char *
parse_json_path(struct field *field)
{
	char *at = field->name;

	field->kind = FIELD_MEMBER;
	while (*at == '.') {
		char *name = at + 1;

		*at = '\0';
		if (*name == '"') {
			name++;
			at = strchr(name, '"');
			if (at == NULL)
				return "a quote is not closed";
			*at++ = '\0';
		} else {
			at = name + strcspn(name, ".");
		}
		if (at == name || (*at != '.' && *at != '\0'))
			return "not a member, such as .id or .user.name";
		if (field->depth == MEMBER_DEPTH_MAX)
			return "more than 32 names";
		field->path[field->depth++] = name;
	}
	return NULL;
}

static const char *
parse_field_number(struct field *field)
{
	char *separator = field->name;
	const char *number = strsep(&separator, ":");

	field->kind = FIELD_NUMBER;
	field->blanks = separator == NULL;
	if (num_u64(number, 1, FIELD_MAX, &field->number) == -1 ||
	    (separator != NULL &&
	    num_parse_delimiter(separator, &field->sep) == -1))
		return "not a field's number from 1, perhaps with "
		    ":separator";
	return NULL;
}

/* A colon is part of the name, as in "dc:title", unless a separator follows. */
static const char *
parse_column_name(struct field *field)
{
	field->kind = FIELD_COLUMN;
	for (char *at = field->name; (at = strchr(at, ':')) != NULL; at++) {
		unsigned char byte;

		if (num_parse_delimiter(at + 1, &byte) == -1 || isalnum(byte))
			continue;
		if (byte == '\0' || strchr("\"\r\n", byte) != NULL)
			return "this byte cannot separate columns";
		field->sep = byte;
		*at = '\0';
		break;
	}
	return NULL;
}

const char *
field_parse(struct field *field, const char *text)
{
	*field = (struct field){ .typed = text };
	if (strlcpy(field->name, text, SELECTOR_MAX) >= SELECTOR_MAX)
		return "longer than 1023 bytes";
	if (text[0] == '.')
		return parse_json_path(field);
	if (text[0] == '-' || strspn(text, "0123456789") == strcspn(text, ":"))
		return parse_field_number(field);
	return parse_column_name(field);
}
