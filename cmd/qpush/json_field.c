/* json_field: extract keys and ids from the members of a JSON object. */

#include <errno.h>
#include <string.h>

#include "qpush.h"
#include "lib/json/json.h"

/*
 * Follow a path such as .user.id, starting at value, which is the member that
 * the path names first.
 */
static int
extract_nested_member(const struct maker *maker, const struct field *field,
    const struct json_value *value, struct field_value *part,
    struct failure *failure)
{
	const char *problem;

	switch (field_pick_json_member(field, value, part)) {
	case FIELD_FOUND:
		return 0;
	case FIELD_NO_MEMORY:
		return fail_errno(failure, "cannot read the JSON input",
		    ENOMEM);
	case FIELD_MISSING:
		problem = "is missing";
		break;
	case FIELD_NULL:
		problem = "is null";
		break;
	default:
		problem = "is neither a string nor a number";
	}
	return fail_bad_record(failure, maker, "the member %s %s", field->typed,
	    problem);
}

static const char *
suggest_conversion(const char *text, size_t len)
{
	if (memchr(text, '\0', len) != NULL)
		return "; convert UTF-16 with iconv -f UTF-16 -t UTF-8";
	if (len > 0 && text[0] == '[')
		return "; split an array with jq -c '.[]'";
	if (len > 0 && len <= strlen("{\r") && text[0] == '{')
		return "; put each object on one line with jq -c .";
	return "";
}

int
json_field_extract(struct maker *maker, const char *text, size_t len,
    struct failure *failure)
{
	const struct field *key = &maker->options->key_field,
	    *id = &maker->options->id_field;
	size_t bom_len = cell_measure_bom(text, len), count = 0;
	struct json_value values[2];
	const char *names[2] = { NULL, NULL }, *why;

	/*
	 * One pass finds both the key and the id, whose paths may begin with
	 * the same name.
	 */
	if (key->kind == FIELD_MEMBER)
		names[count++] = key->path[0];
	if (id->kind == FIELD_MEMBER &&
	    (count == 0 || strcmp(names[0], id->path[0]) != 0))
		names[count++] = id->path[0];
	text += bom_len;
	len -= bom_len;
	if (json_parse_object_lenient(text, len, names, values, count,
	    &why) == -1)
		return fail_bad_record(failure, maker, "bad JSON: %s%s", why,
		    suggest_conversion(text, len));
	if (id->kind == FIELD_MEMBER && extract_nested_member(maker, id,
	    &values[count - 1], &maker->id, failure) == -1)
		return -1;
	if (key->kind == FIELD_MEMBER)
		return extract_nested_member(maker, key, &values[0],
		    &maker->key, failure);
	return 0;
}
