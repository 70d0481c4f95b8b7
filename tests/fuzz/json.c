/*
 * json: compare our reader and writer with json-c.
 *
 * If we accept a text, json-c must find the same values in it.  json-c accepts
 * more than JSON, so the other direction uses its output: we must accept that.
 * Finally, any bytes are written as json-c writes them, and are read back.
 *
 * Words:   lib/json/scan.c
 */

#include <string.h>

#include <json-c/json.h>
#include <json-c/json_visit.h>

#include "fuzz.h"
#include "lib/base/utf8.h"
#include "lib/json/json.h"

static bool
is_utf8(const void *data, size_t len)
{
	size_t size = 1;

	for (size_t at = 0; at < len && size > 0; at += size)
		size = utf8_char_len((const char *)data + at, len - at);
	return size > 0;
}

#define COMPACT	(JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE)

static void compare_value(const struct json_value *ours,
    struct json_object *theirs);

static void
compare_bytes(const void *a, size_t a_len, const void *b, size_t b_len)
{
	must(a != NULL && a_len == b_len && memcmp(a, b, a_len) == 0);
}

static void
compare_array(const struct json_value *ours, struct json_object *theirs)
{
	struct json_cursor cursor = json_iterate(ours);
	struct json_value item;
	size_t cnt = 0;

	while (json_next(&cursor, NULL, &item))
		compare_value(&item, json_object_array_get_idx(theirs, cnt++));
	must(cnt == json_object_array_length(theirs));
}

static void
compare_object(const struct json_value *ours, struct json_object *theirs)
{
	struct json_cursor cursor = json_iterate(ours);
	struct json_value name, value;
	struct json_object_iter member;
	struct buf scratch = { 0 };
	bool name_has_nul = false;

	while (json_next(&cursor, &name, &value)) {
		const char *text = json_to_text(&name, &scratch);

		must(text != NULL);
		must(json_object_object_get_ex(theirs, text, NULL));
		name_has_nul |= strlen(text) != scratch.len;
	}
	buf_release(&scratch);
	if (name_has_nul)
		return;		/* json-c has cut the name at the NUL. */
	json_object_object_foreachC(theirs, member) {
		value = json_find_member(ours, member.key);
		compare_value(&value, member.val);
	}
}

static void
compare_value(const struct json_value *ours, struct json_object *theirs)
{
	struct buf scratch = { 0 };
	uint64_t natural = 0;
	int64_t integer = 0;
	size_t len;
	const char *bytes = json_to_bytes(ours, &scratch, &len);

	switch (json_object_get_type(theirs)) {
	case json_type_null:
		must(ours->kind == JSON_NULL);
		break;
	case json_type_boolean:
		must(ours->kind == JSON_TRUE || ours->kind == JSON_FALSE);
		must(json_is_truthy(ours) == json_object_get_boolean(theirs));
		break;
	case json_type_int:
		must(ours->kind == JSON_INTEGER);
		(void)json_to_int64(ours, &integer);
		(void)json_to_uint64(ours, &natural);
		must(integer == json_object_get_int64(theirs));
		must(natural == json_object_get_uint64(theirs));
		break;
	case json_type_double:
		must(ours->kind == JSON_REAL);
		compare_bytes(bytes, len, json_object_get_string(theirs),
		    strlen(json_object_get_string(theirs)));
		break;
	case json_type_string:
		must(ours->kind == JSON_STRING);
		compare_bytes(bytes, len, json_object_get_string(theirs),
		    json_object_get_string_len(theirs));
		break;
	case json_type_array:
		must(ours->kind == JSON_ARRAY);
		compare_array(ours, theirs);
		break;
	case json_type_object:
		must(ours->kind == JSON_OBJECT);
		compare_object(ours, theirs);
		break;
	}
	buf_release(&scratch);
}

/* json-c repeats a real number as it was spelt, even NaN or "1.". */
static int
spell_real_as_json(struct json_object *value, int flags,
    struct json_object *parent, const char *name, size_t *index, void *arg)
{
	(void)flags;
	(void)parent;
	(void)name;
	(void)index;
	(void)arg;
	if (json_object_is_type(value, json_type_double))
		json_object_set_double(value, -1.5e-300);
	return JSON_C_VISIT_RETURN_CONTINUE;
}

static void
read_output_of_json_c(struct json_object *theirs)
{
	struct json_value ours;
	const char *why;
	char *text;

	must(json_c_visit(theirs, 0, spell_real_as_json, NULL) == 0);
	text = strdup(json_object_to_json_string(theirs));
	must(text != NULL);
	if (json_parse(text, strlen(text), &ours, &why) == 0)
		compare_value(&ours, theirs);
	else
		must(!is_utf8(text, strlen(text)) ||
		    strstr(why, "too deep") != NULL);
	free(text);
}

static void
compare_readers(const char *text, size_t len)
{
	struct json_tokener *tokener = json_tokener_new_ex(JSON_DEPTH_MAX + 1);
	char *terminated = strndup(text, len);
	struct json_object *theirs;
	struct json_value ours;
	const char *why = NULL;

	must(tokener != NULL && terminated != NULL);
	theirs = json_tokener_parse_ex(tokener, terminated, -1);
	if (json_parse(text, len, &ours, &why) == 0) {
		must(json_tokener_get_error(tokener) == json_tokener_success);
		must(is_utf8(text, len));
		compare_value(&ours, theirs);
	} else {
		must(why != NULL);
	}
	read_output_of_json_c(theirs);
	json_object_put(theirs);
	json_tokener_free(tokener);
	free(terminated);
}

static void
compare_writers(const char *data, size_t len)
{
	static const char *const names[] = { "data", "data_b64" };
	struct json_object *theirs = json_object_new_string_len(data, (int)len);
	const char *quoted = json_object_to_json_string_ext(theirs, COMPACT);
	struct json_writer writer = { 0 };
	struct buf scratch = { 0 };
	struct json_value pair[2];
	const void *back;
	size_t back_len;
	const char *why;

	json_start(&writer);
	json_add_bytes(&writer, "data", data, len);
	json_add_text_len(&writer, "text", data, len);
	must(json_finish(&writer) == 0);
	must(json_parse_object((const char *)writer.text.data, writer.text.len,
	    names, pair, 2, &why) == 0);
	must(json_read_text_or_base64(pair, &scratch, &back, &back_len,
	    &why) == 0);
	compare_bytes(back, back_len, data, len);
	if (is_utf8(data, len))
		compare_bytes(pair[0].text, pair[0].len, quoted + 1,
		    strlen(quoted) - 2);
	json_object_put(theirs);
	json_release(&writer);
	buf_release(&scratch);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *text = size == 0 ? "" : (const char *)data;

	compare_readers(text, size);
	compare_writers(text, size);
	return 0;
}
