/*
 * jsonline: the same answers with every version of json-c, and the same to
 * qpush -J and lincheck, which both read through it.
 */

#include "lib/jsonline.h"

#include <json-c/json.h>

#include "lib/qcli/msgjson.h"
#include "tap.h"

static struct json_tokener *tok;

/* Is the text taken?  With the reason, if not. */
static bool
taken(const char *text, size_t len, const char **why)
{
	struct json_object *object;

	*why = "";
	object = jsonline_read(&tok, text, len, why);
	if (object == NULL && errno != EILSEQ)
		tap_bail("jsonline_read: %s", strerror(errno));
	json_object_put(object);
	return object != NULL;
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
		{ "[ ]", true }, { "{ }", true }, { "[1, [2], {\"a\":3}]", true },
		{ "true", true }, { "false", true }, { "null", true },
		{ "0", true }, { "-0", true }, { "-1.50", true },
		{ "1e5", true }, { "1E+05", true }, { "0.1e-7", true },
		{ "99999999999999999999999", true },
		/* strings */
		{ "'a'", false }, { "\"\t\"", false }, { "\"\x01\"", false },
		{ "\"\n\"", false }, { "\"\\q\"", false }, { "\"\\u12g4\"", false },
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
		(void)snprintf(text, sizeof(text), "{\"payload\":\"\",\"x\":%s}",
		    values[i].text);
		if (!ok(taken(text, strlen(text), &why) == values[i].good,
		    "%s: %s", values[i].good ? "taken" : "refused",
		    values[i].text))
			printf("# %s\n", why);
		ok((msgjson_get(&j, text, strlen(text), &m, &why) == 0) ==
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
	char deep[2 * JSONLINE_DEPTH_MAX + 8];
	const char *why;
	int len = snprintf(deep, sizeof(deep), "{\"x\":%*s%*s}", cnt, "", cnt,
	    "");

	for (int i = 0; i < cnt; i++) {
		deep[5 + i] = '[';
		deep[5 + cnt + i] = ']';
	}
	return taken(deep, (size_t)len, &why);
}

int
main(void)
{
	test_values();
	test_whole();
	ok(nested_taken(40), "40 levels are taken");
	ok(!nested_taken(JSONLINE_DEPTH_MAX), "%d levels are refused",
	    JSONLINE_DEPTH_MAX);
	ok(nested_taken(1), "and the next object is taken");
	json_tokener_free(tok);
	return tap_end();
}
