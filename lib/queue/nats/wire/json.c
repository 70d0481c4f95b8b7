/* json: fields of the server's answers and of our questions. */

#include "wire.h"

struct json_object *
json_get(struct json_object *o, const char *name)
{
	return json_object_object_get(o, name);
}

size_t
json_length(struct json_object *o)
{
	return json_object_is_type(o, json_type_array) ?
	    json_object_array_length(o) : 0;
}

uint64_t
json_u64(struct json_object *o, const char *name)
{
	int saved = errno;
	int64_t n = json_object_get_int64(json_get(o, name));

	errno = saved;			/* of a question that failed */
	return n < 0 ? 0 : (uint64_t)n;
}

const char *
json_text(struct json_object *o, const char *name)
{
	const char *text = json_object_get_string(json_get(o, name));

	return text == NULL ? "" : text;
}

void
json_put(struct json_object *o, const char *name, struct json_object *value)
{
	if (json_object_object_add(o, name, value) != 0)
		json_object_put(value);
}

void
json_put_u64(struct json_object *o, const char *name, uint64_t v)
{
	json_put(o, name, json_object_new_int64((int64_t)v));
}

void
json_put_text(struct json_object *o, const char *name, const char *text)
{
	json_put(o, name, json_object_new_string(text));
}
