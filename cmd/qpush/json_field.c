/* json_field: keys and ids from the members of a JSON object. */

#include <errno.h>
#include <string.h>

#include "qpush.h"
#include "lib/json/json.h"

/* value is the member that the first name of the path selects. */
static int
follow_path(const struct maker *m, const struct field *field,
    const struct json_value *value, struct field_value *part, struct failure *f)
{
	const char *misfit;

	switch (field_pick_member(field, value, part)) {
	case FIELD_FOUND:
		return 0;
	case FIELD_NO_MEMORY:
		return fail_errno(f, "cannot read the JSON input", ENOMEM);
	case FIELD_MISSING:
		misfit = "is missing";
		break;
	case FIELD_NULL:
		misfit = "is null";
		break;
	default:
		misfit = "is neither a string nor a number";
	}
	return fail_record(f, m, "the member %s %s", field->typed, misfit);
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
member_take(struct maker *m, const char *text, size_t len, struct failure *f)
{
	const struct field *key = &m->o->key_field, *id = &m->o->id_field;
	size_t mark = cell_measure_mark(text, len), count = 0;
	struct json_value values[2];
	const char *names[2] = { NULL, NULL }, *why;

	/* One pass finds both; their paths may begin with the same name. */
	if (key->kind == FIELD_MEMBER)
		names[count++] = key->path[0];
	if (id->kind == FIELD_MEMBER &&
	    (count == 0 || strcmp(names[0], id->path[0]) != 0))
		names[count++] = id->path[0];
	text += mark;
	len -= mark;
	if (json_parse_record(text, len, names, values, count, &why) == -1)
		return fail_record(f, m, "bad JSON: %s%s", why,
		    suggest_conversion(text, len));
	if (id->kind == FIELD_MEMBER &&
	    follow_path(m, id, &values[count - 1], &m->id, f) == -1)
		return -1;
	if (key->kind == FIELD_MEMBER)
		return follow_path(m, key, &values[0], &m->key, f);
	return 0;
}
