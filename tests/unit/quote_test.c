/* quote: a real shell reads each quoted word back as it was. */

#include "lib/cli/quote.h"

#include "tap.h"

/* Return whether the shell sees exactly this one word in its quoted form. */
static bool
is_read_back(const char *word)
{
	struct buf script = { 0 };
	int status = -1;

	if (setenv("WORD", word, 1) == 0 &&
	    buf_put_str(&script, "set -- ") == 0 &&
	    quote_shell(&script, word) == 0 &&
	    buf_put_str(&script, "; [ \"$#:$1\" = \"1:$WORD\" ]") == 0 &&
	    buf_put_byte(&script, '\0') == 0)
		/* NOLINTNEXTLINE(cert-env33-c): the shell is the judge. */
		status = system((const char *)script.data);
	buf_release(&script);
	return status == 0;
}

static void
test_words(void)
{
	static const char *const words[] = { "", "$HOME", "${HOME}", "$(echo)",
	    "`echo`", "~", "~/x", "#x", "*", "/*", "/???", "/[a-z]tc", "a b",
	    "a\tb", "a\nb", "a\n", "a;b", "a&b", "a|b", "(a)", "a\\b", "\"a\"",
	    "'", "it's $HOME", "\033[2J", "\xc2\x9b", "\xc3\xa4", "\xff" };

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		ok(is_read_back(words[i]), "a shell reads word %zu back", i);
}

/* Other shells than sh also expand "!", "^", braces and a leading "=". */
static void
test_punctuation(void)
{
	for (const char *byte = " !\"#$&()*;<>?[\\]^`{|}~"; *byte != '\0';
	    byte++) {
		char word[] = { 'a', *byte, 'b', '\0' };
		char quoted[] = { '\'', 'a', *byte, 'b', '\'', '\0' };

		is_str(quote_word(word), quoted, "%s is quoted", word);
	}
	is_str(quote_word("=ls"), "'=ls'", "so is a leading equals sign");
	is_str(quote_word("a-1_b+c=./:,@%"), "a-1_b+c=./:,@%",
	    "a plain word stays as it is");
}

static void
test_controls(void)
{
	static const char *const words[] = { "a\033b", "a\rb", "a\177b",
	    "a\xc2\x80z", "a\xc2\x9fz", "a\x9bz" };

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		const char *quoted = quote_word(words[i]);

		is_uint(quote_len_before_control(words[i], strlen(words[i])), 1,
		    "control character %zu is found", i);
		is_uint(quote_len_before_control(quoted, strlen(quoted)),
		    strlen(quoted), "and does not reach the terminal");
	}
	is_uint(quote_len_before_control("\xc2\xa0\xc3\x84", 4), 4,
	    "letters are no control characters");
}

static void
test_results(void)
{
	const char *first = quote_path("-$x");

	for (unsigned int i = 1; i < QUOTE_RESULTS_MAX; i++)
		(void)quote_word("other");
	is_str(first, "./'-$x'", "a path is no option, and a result lasts");
}

int
main(void)
{
	test_words();
	test_punctuation();
	test_controls();
	test_results();
	return tap_end();
}
