/* placeholder: parse a placeholder of -e, and compute its value. */

#include "placeholder.h"

#include <ctype.h>
#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/exits.h"
#include "lib/field/cell.h"

static const char *const fixed_names[PLACEHOLDER_FIELD] = {
	[PLACEHOLDER_MESSAGE] = "",
	[PLACEHOLDER_NO_EXTENSION] = ".",
	[PLACEHOLDER_BASENAME] = "/",
	[PLACEHOLDER_DIRECTORY] = "//",
	[PLACEHOLDER_STEM] = "/.",
	[PLACEHOLDER_JOB] = "#",
	[PLACEHOLDER_SLOT] = "%",
};

/* --- reading -------------------------------------------------------------- */

/*
 * Does the path consist only of plain or quoted member names?  Words such as
 * "{.c,.h}" and "{.items[0]}" are meant for other programs.
 */
static bool
is_plain_json_path(const char *path)
{
	bool quoted = false;

	for (; *path != '\0'; path++) {
		unsigned char byte = (unsigned char)*path;

		if (byte == '"')
			quoted = !quoted;
		else if (!quoted && isascii(byte) && !isalnum(byte) &&
		    strchr("._-@$", byte) == NULL)
			return false;
	}
	return true;
}

size_t
placeholder_parse(struct placeholder *placeholder, const char *word,
    size_t offset)
{
	const char *name = word + offset + 1;
	size_t len;

	if (word[offset] != '{')
		return 0;
	len = strcspn(name, "{}");
	if (name[len] != '}' || len >= sizeof(placeholder->name))
		return 0;
	memcpy(placeholder->name, name, len);
	placeholder->name[len] = '\0';
	for (int kind = 0; kind < PLACEHOLDER_FIELD; kind++) {
		placeholder->kind = kind;
		if (strcmp(placeholder->name, fixed_names[kind]) == 0)
			return len + 2;
	}
	placeholder->kind = PLACEHOLDER_FIELD;
	if (field_parse(&placeholder->field, placeholder->name) != NULL ||
	    placeholder->field.kind == FIELD_COLUMN)
		return 0;
	if (placeholder->field.kind == FIELD_NUMBER)
		return len + 2;
	/* "{{.Id}}" is a template of Go, as docker and kubectl take it. */
	if (offset > 0 && word[offset - 1] == '{' && name[len + 1] == '}')
		return 0;
	return is_plain_json_path(placeholder->name) ? len + 2 : 0;
}

bool
placeholder_uses_message(const struct placeholder *placeholder)
{
	return placeholder->kind != PLACEHOLDER_JOB &&
	    placeholder->kind != PLACEHOLDER_SLOT;
}

/* --- parts of a path ------------------------------------------------------ */

/* Return the length of the path up to and including its last slash. */
static size_t
measure_directory_prefix(const struct field_value *path)
{
	const unsigned char *slash = memrchr(path->at, '/', path->len);

	return slash == NULL ? 0 : (size_t)(slash - path->at) + 1;
}

static void
reduce_to_basename(struct field_value *path)
{
	size_t len = measure_directory_prefix(path);

	path->at += len;
	path->len -= len;
}

static void
remove_extension(struct field_value *path)
{
	const unsigned char *dot = memrchr(path->at, '.', path->len);

	if (dot != NULL && dot >= path->at + measure_directory_prefix(path))
		path->len = (size_t)(dot - path->at);
}

static void
remove_final_slashes(struct field_value *path)
{
	while (path->len > 1 && path->at[path->len - 1] == '/')
		path->len--;
}

/* Shorten the path to its directory, as dirname(1) does. */
static void
reduce_to_dirname(struct field_value *path)
{
	remove_final_slashes(path);
	path->len = measure_directory_prefix(path);
	remove_final_slashes(path);
	if (path->len == 0) {
		path->at = (const unsigned char *)".";
		path->len = 1;
	}
}

/* --- fields and numbers --------------------------------------------------- */

/* Replace the record by its field.  Returns NULL, or why that fails. */
static const char *
reduce_record_to_field(const struct field *field, struct field_value *record)
{
	const unsigned char *start = record->at, *end = start + record->len;
	enum field_result result;
	struct json_value outermost;
	const char *why;

	start += cell_measure_bom(start, record->len);
	if (end > start && end[-1] == '\r')
		end--;
	if (field->kind == FIELD_NUMBER)
		result = field_pick_by_number(field, start, end, record);
	else if (json_parse_object_lenient((const char *)start,
	    (size_t)(end - start), field->path, &outermost, 1, &why) == 0)
		result = field_pick_json_member(field, &outermost, record);
	else
		return "bad JSON for";
	switch (result) {
	case FIELD_MISSING:
		return "no field";
	case FIELD_NULL:
		return "null in";
	case FIELD_OPEN_QUOTE:
		return "open quote for";
	case FIELD_NO_MEMORY:
		errc(EX_OSERR, ENOMEM, NULL);
	default:
		return NULL;
	}
}

static void
format_number(struct field_value *value, uint64_t number)
{
	value->text.len = 0;
	if (buf_printf(&value->text, "%" PRIu64, number) == -1)
		err(EX_OSERR, NULL);
	value->at = value->text.data;
	value->len = value->text.len;
}

/* If the name is too long, it is cut between two characters of UTF-8. */
static void
format_failure_reason(char reason[PLACEHOLDER_REASON_MAX], const char *problem,
    const char *name)
{
	size_t room = PLACEHOLDER_REASON_MAX - strlen(problem) - sizeof(" ");
	int len = (int)strnlen(name, room);

	while ((name[len] & 0xc0) == 0x80)
		len--;
	(void)snprintf(reason, PLACEHOLDER_REASON_MAX, "%s %.*s", problem, len,
	    name);
}

int
placeholder_evaluate(const struct placeholder *placeholder,
    const struct placeholder_input *input, struct field_value *value,
    char reason[PLACEHOLDER_REASON_MAX])
{
	const char *problem = NULL;

	value->at = input->message;
	value->len = input->message_len;
	switch (placeholder->kind) {
	case PLACEHOLDER_MESSAGE:
		break;
	case PLACEHOLDER_NO_EXTENSION:
		remove_extension(value);
		break;
	case PLACEHOLDER_BASENAME:
		reduce_to_basename(value);
		break;
	case PLACEHOLDER_DIRECTORY:
		reduce_to_dirname(value);
		break;
	case PLACEHOLDER_STEM:
		reduce_to_basename(value);
		remove_extension(value);
		break;
	case PLACEHOLDER_JOB:
		format_number(value, input->job);
		break;
	case PLACEHOLDER_SLOT:
		format_number(value, input->slot);
		break;
	case PLACEHOLDER_FIELD:
		problem = reduce_record_to_field(&placeholder->field, value);
		break;
	}
	if (problem == NULL)
		return 0;
	format_failure_reason(reason, problem, placeholder->name);
	return -1;
}
