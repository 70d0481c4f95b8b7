/* quote: find control characters in text, and quote words for a shell. */

#include "quote.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "lib/base/utf8.h"

#define PLAIN_BYTES	"abcdefghijklmnopqrstuvwxyz" \
			"ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=./:,@%"
/* UTF-8 encodes U+0080 to U+00BF as this byte, followed by the code itself. */
#define UTF8_LEAD_OF_C1	0xc2

static bool
is_control_code(unsigned char code)
{
	return code < 0x20 || (code >= 0x7f && code < 0xa0);
}

size_t
quote_len_before_control(const void *data, size_t len)
{
	const unsigned char *text = data;
	size_t at = 0;

	while (at < len && !is_control_code(text[at])) {
		size_t size = utf8_char_len(text + at, len - at);

		if (size == 2 && text[at] == UTF8_LEAD_OF_C1 &&
		    is_control_code(text[at + 1]))
			break;
		at += size > 0 ? size : 1;
	}
	return at;
}

/* Does the word need no quotes?  zsh expands a word that begins with "=". */
static bool
is_plain_word(const char *word)
{
	if (word[0] == '\0' || word[0] == '=')
		return false;
	return word[strspn(word, PLAIN_BYTES)] == '\0';
}

/*
 * Append a quote or a control character in the middle of a single-quoted word.
 * printf is used because dash lacks $'\e'.
 */
static int
put_escaped_quote_or_control(struct buf *out, unsigned char byte)
{
	if (byte == '\'')
		return buf_put_str(out, "'\\''");
	return buf_printf(out, "'\"$(printf '\\%03o')\"'", byte);
}

int
quote_shell(struct buf *out, const char *word)
{
	int rc;

	if (is_plain_word(word))
		return buf_put_str(out, word);
	rc = buf_put_byte(out, '\'');
	while (rc == 0 && *word != '\0') {
		size_t len = quote_len_before_control(word, strcspn(word, "'"));

		len += strspn(word + len, "\n");
		if (len > 0) {
			rc = buf_put(out, word, len);
			word += len;
		} else {
			rc = put_escaped_quote_or_control(out,
			    (unsigned char)*word);
			word++;
		}
	}
	if (rc == -1)
		return -1;
	return buf_put_byte(out, '\'');
}

static const char *
quote_with_prefix(const char *prefix, const char *word)
{
	static struct buf results[QUOTE_RESULTS_MAX];
	static size_t calls_cnt;
	struct buf *result = &results[calls_cnt % QUOTE_RESULTS_MAX];
	const char *text = "...";
	int errnum = errno;

	calls_cnt++;
	result->len = 0;
	if (buf_put_str(result, prefix) == 0 &&
	    quote_shell(result, word) == 0 && buf_put_byte(result, '\0') == 0)
		text = (const char *)result->data;
	errno = errnum;
	return text;
}

const char *
quote_word(const char *word)
{
	return quote_with_prefix("", word);
}

const char *
quote_path(const char *path)
{
	return quote_with_prefix(path[0] == '-' ? "./" : "", path);
}
