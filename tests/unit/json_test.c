/* json: what the reader accepts and finds, and what the writer spells. */

#include "lib/json/json.h"

#include <math.h>

#include "tap.h"
#include "lib/qcli/msgjson.h"

/* Is the text taken?  With the reason, if not. */
static bool
taken(const char *text, size_t len, const char **why)
{
	const char *name = "x";
	struct json_value value;

	*why = "";
	return json_parse_object(text, len, &name, &value, 1, why) == 0;
}

/* As a member that no program knows, which must be JSON nevertheless. */
static void
test_values(void)
{
	static const struct {
		const char *text;
		bool good;
	} values[] = {
		{ "\"Gr\xc3\xbc\xc3\x9f" "e\"", true },
		{ "\"\xf0\x9f\x98\x80\"", true },
		{ "\"\\ud83d\\ude00 \\u0000 \\n\\/\\\"\"", true },
		{ "\"\x7f\"", true },
		{ "\"/* no comment */ // 'x' NaN ,]\"", true },
		{ "[ ]", true }, { "{ }", true },
		{ "[1, [2], {\"a\":3}]", true },
		{ "true", true }, { "false", true }, { "null", true },
		{ "0", true }, { "-0", true }, { "-1.50", true },
		{ "1e5", true }, { "1E+05", true }, { "0.1e-7", true },
		{ "99999999999999999999999", true },
		/* strings */
		{ "'a'", false }, { "\"\t\"", false }, { "\"\x01\"", false },
		{ "\"\n\"", false }, { "\"\\q\"", false },
		{ "\"\\u12g4\"", false },
		{ "\"\xff\"", false }, { "\"\xc3\"", false },
		{ "\"\xc0\x80\"", false }, { "\"\xed\xa0\x80\"", false },
		{ "\"\\udcff\"", false }, { "\"\\ud83d\"", false },
		{ "\"\\ud83d\\n\"", false }, { "\"\\ud83d\\ud83d\"", false },
		{ "\"\\ud83d\\", false }, { "\"a", false },
		/* numbers and words */
		{ "NaN", false }, { "nan", false }, { "Infinity", false },
		{ "-Infinity", false }, { "-", false }, { "+1", false },
		{ "007", false }, { "-07", false }, { ".5", false },
		{ "1.", false }, { "1.e3", false }, { "1e", false },
		{ "1e+", false }, { "0x10", false }, { "1-2", false },
		{ "1 2", false }, { "1.2.3", false }, { "True", false },
		{ "NULL", false }, { "nul", false }, { "truefalse", false },
		/* what stands between them */
		{ "[1,]", false }, { "[1, ]", false }, { "{\"a\":1,}", false },
		{ "[,1]", false }, { "[1,,2]", false }, { "[1 2]", false },
		{ "{\"a\"}", false }, { "{\"a\":}", false }, { "{1:2}", false },
		{ "{a:1}", false }, { "[1}", false }, { "1 /* one */", false },
		{ "1 // one\n", false }, { "1 # one\n", false },
		{ "1\f", false }, { "1\xc2\xa0", false }, { "", false },
	};
	struct msgjson j = { 0 };
	struct queue_message m;
	const char *why;
	char text[128];

	for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
		(void)snprintf(text, sizeof(text),
		    "{\"payload\":\"\",\"x\":%s}", values[i].text);
		if (!ok(taken(text, strlen(text), &why) == values[i].good,
		    "%s: %s", values[i].good ? "taken" : "refused",
		    values[i].text))
			printf("# %s\n", why);
		ok((msgjson_parse(&j, text, strlen(text), &m, &why) == 0) ==
		    values[i].good, "and so is the message");
	}
	msgjson_release(&j);
}

static void
test_whole(void)
{
	static const char *const good[] = { "{}", " \t\r\n{} \t\r\n" },
	    *const bad[] = { "", " ", "{", "{\"a\":1", "}", "{}}", "{}{}",
	    "{} x", "{},", "{}/**/", "/**/{}", "\xef\xbb\xbf{}", "[]", "1",
	    "\"a\"", "null" };
	const char *why;

	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		ok(taken(good[i], strlen(good[i]), &why), "whole: %s", good[i]);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ok(!taken(bad[i], strlen(bad[i]), &why) && *why != '\0',
		    "not whole: '%s'", bad[i]);
	ok(!taken("{}\0", 3, &why), "not whole: a NUL after it");
	ok(!taken("{\"a\0\":1}", 8, &why), "not whole: a NUL within");
	ok(taken("{}}", 2, &why), "only len bytes are looked at");
}

/* A member with arrays in arrays, so many. */
static bool
nested_taken(int cnt)
{
	char deep[2 * JSON_DEPTH_MAX + 8];
	const char *why;
	int len = snprintf(deep, sizeof(deep), "{\"x\":%*s%*s}", cnt, "", cnt,
	    "");

	for (int i = 0; i < cnt; i++) {
		deep[5 + i] = '[';
		deep[5 + cnt + i] = ']';
	}
	return taken(deep, (size_t)len, &why);
}

static struct json_value
parse_or_bail(const char *text)
{
	struct json_value value;
	const char *why;

	if (json_parse(text, strlen(text), &value, &why) == -1)
		tap_bail("%s: %s", text, why);
	return value;
}

static void
test_nested_members(void)
{
	struct json_value top = parse_or_bail("{\"a\":1, \"\\u0061\": {\"b\":"
	    "123456789012345678901234567890,\"c\":\"\\ud83d\\ude00\\n\"},"
	    "\"ab\":2, \"a\\u0000\":3}");
	struct json_value a = json_find_member(&top, "a");
	struct json_value b = json_find_member(&a, "b");
	struct json_value c = json_find_member(&a, "c");
	struct buf scratch = { 0 };

	is_int(a.kind, JSON_OBJECT, "the last member of a name counts");
	is_str(json_to_text(&b, &scratch), "123456789012345678901234567890",
	    "a large integer keeps all its digits");
	is_str(json_to_text(&c, &scratch), "\xf0\x9f\x98\x80\n",
	    "escapes are decoded");
	is_int(json_find_member(&top, "b").kind, JSON_ABSENT,
	    "a nested member is not found at the top");
	is_int(json_find_member(&b, "b").kind, JSON_ABSENT,
	    "a number has no members");
	buf_release(&scratch);
}

static void
test_integer_limits(void)
{
	struct json_value value = parse_or_bail("-9223372036854775808");
	uint64_t natural;
	int64_t number;

	ok(json_to_int64(&value, &number) == 0 && number == INT64_MIN,
	    "the least int64_t is read");
	is_err(json_to_uint64(&value, &natural), ERANGE, "it is no uint64_t");
	value = parse_or_bail("9223372036854775808");
	is_err(json_to_int64(&value, &number), ERANGE, "2^63 is no int64_t");
	value = parse_or_bail("18446744073709551616");
	is_err(json_to_uint64(&value, &natural), ERANGE, "2^64 is too large");
	is_uint(natural, UINT64_MAX, "the nearest number is returned");
	value = parse_or_bail("1.0");
	is_err(json_to_int64(&value, &number), EINVAL, "1.0 is no integer");
}

static void
test_writer(void)
{
	static const char want[] = "{\"list\":[-9223372036854775808,0.50,null,"
	    "\"[\",{},true],\"text\":\"a\\u00ff\\t\",\"none\":null,"
	    "\"empty\":\"\",\"exact_b64\":\"Yf8=\"}";
	struct json_writer writer = { 0 };

	json_start(&writer);
	json_open_array(&writer, "list");
	json_add_int(&writer, NULL, INT64_MIN);
	json_add_real(&writer, NULL, 0.5, 2);
	json_add_real(&writer, NULL, NAN, 2);
	json_add_text(&writer, NULL, "[");
	json_open_object(&writer, NULL);
	json_close_object(&writer);
	json_add_bool(&writer, NULL, true);
	json_close_array(&writer);
	json_add_text(&writer, "text", "a\xff\t");
	json_add_text(&writer, "none", NULL);
	json_add_bytes(&writer, "empty", NULL, 0);
	json_add_bytes(&writer, "exact", "a\xff", 2);
	is_int(json_finish(&writer), 0, "the writer succeeds");
	is_mem(writer.text.data, writer.text.len, want, sizeof(want) - 1,
	    "the writer spells every kind of value");
	json_release(&writer);
}

int
main(void)
{
	test_values();
	test_whole();
	ok(nested_taken(40), "40 levels are taken");
	ok(!nested_taken(JSON_DEPTH_MAX), "%d levels are refused",
	    JSON_DEPTH_MAX);
	ok(nested_taken(1), "and the next object is taken");
	test_nested_members();
	test_integer_limits();
	test_writer();
	return tap_end();
}
