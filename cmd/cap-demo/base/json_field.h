/*
 * json_field: read members of the JSON objects that partsim and lincheck print.
 * A missing member counts as 0, false or an empty text.
 */
#ifndef CMD_CAP_DEMO_BASE_JSON_FIELD_H
#define CMD_CAP_DEMO_BASE_JSON_FIELD_H

#include "lib/json/json.h"

bool	member_is_set(const struct json_value *object, const char *name);
bool	member_is_true(const struct json_value *object, const char *name);
bool	member_equals(const struct json_value *object, const char *name,
	    const char *text);
uint64_t member_to_number(const struct json_value *object, const char *name);
/* Copy the member's text into a buffer, and truncate it if it does not fit. */
void	member_copy_text(const struct json_value *object, const char *name,
	    char *to, size_t size);
struct json_cursor member_iterate_array(const struct json_value *object,
	    const char *name);

#endif /* CMD_CAP_DEMO_BASE_JSON_FIELD_H */
