/*
 * json_field: read members of the JSON objects that partsim and
 * lincheck print.
 */

#include "json_field.h"

#include <err.h>
#include <string.h>

#include "lib/base/exits.h"

bool
member_is_set(const struct json_value *object, const char *name)
{
	struct json_value value = json_find_member(object, name);

	return json_is_set(&value);
}

bool
member_is_true(const struct json_value *object, const char *name)
{
	struct json_value value = json_find_member(object, name);

	return json_is_truthy(&value);
}

bool
member_equals(const struct json_value *object, const char *name,
    const char *text)
{
	struct json_value value = json_find_member(object, name);

	return json_equals_text(&value, text);
}

uint64_t
member_to_number(const struct json_value *object, const char *name)
{
	struct json_value value = json_find_member(object, name);
	uint64_t number = 0;

	(void)json_to_uint64(&value, &number);
	return number;
}

void
member_copy_text(const struct json_value *object, const char *name, char *to,
    size_t size)
{
	struct json_value value = json_find_member(object, name);
	struct buf scratch = { 0 };
	const char *text = "";

	if (json_is_set(&value))
		text = json_to_text(&value, &scratch);
	if (text == NULL)
		err(EX_OSERR, NULL);
	(void)strlcpy(to, text, size);
	buf_release(&scratch);
}

struct json_cursor
member_iterate_array(const struct json_value *object, const char *name)
{
	struct json_value value = json_find_member(object, name);

	return json_iterate(&value);
}
