/* json: read and write the members of the API's JSON objects. */

#include "wire.h"

struct json_object *
json_get_member(struct json_object *object, const char *name)
{
	return json_object_object_get(object, name);
}

size_t
json_get_length(struct json_object *object)
{
	return json_object_is_type(object, json_type_array) ?
	    json_object_array_length(object) : 0;
}

uint64_t
json_get_u64(struct json_object *object, const char *name)
{
	int saved = errno;
	int64_t value = json_object_get_int64(json_get_member(object, name));

	/* The caller may still need its errno. */
	errno = saved;
	return value < 0 ? 0 : (uint64_t)value;
}

const char *
json_get_text(struct json_object *object, const char *name)
{
	const char *text =
	    json_object_get_string(json_get_member(object, name));

	return text == NULL ? "" : text;
}

void
json_put_member(struct json_object *object, const char *name,
    struct json_object *value)
{
	if (json_object_object_add(object, name, value) != 0)
		json_object_put(value);
}

void
json_put_u64(struct json_object *object, const char *name, uint64_t value)
{
	json_put_member(object, name, json_object_new_int64((int64_t)value));
}

void
json_put_text(struct json_object *object, const char *name, const char *text)
{
	json_put_member(object, name, json_object_new_string(text));
}
