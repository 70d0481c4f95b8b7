/* command_escape: quote a command so that it fits on one line of a log. */

#include "command_escape.h"

#include <string.h>

#include "quote.h"
#include "lib/base/buf.h"

/*
 * These replace a newline and a tab inside single quotes.  The tab is written
 * as quote_shell() writes it.
 */
#define QUOTED_NEWLINE	"'$'\\n''"
#define QUOTED_TAB	"'\"$(printf '\\011')\"'"

static int
put_word(struct buf *line, const char *word)
{
	struct buf quoted = { 0 };
	int rc = quote_shell(&quoted, word);

	for (size_t i = 0; rc == 0 && i < quoted.len; i++) {
		if (quoted.data[i] == '\n')
			rc = buf_put_str(line, QUOTED_NEWLINE);
		else
			rc = buf_put_byte(line, quoted.data[i]);
	}
	buf_release(&quoted);
	return rc;
}

/*
 * Copy the command, and truncate it only between words.  A truncated URL could
 * show a password without the "@" by which it is recognized.
 */
static void
copy_whole_words(const char *whole, char *line, size_t size)
{
	size_t len = size - sizeof(COMMAND_CUT_MARK);

	if (strlcpy(line, whole, size) < size)
		return;
	while (len > 0 && whole[len] != ' ')
		len--;
	(void)strlcpy(line + len, COMMAND_CUT_MARK, size - len);
}

int
command_escape(char *const *argv, char *line, size_t size)
{
	struct buf whole = { 0 };
	int rc = 0;

	for (size_t i = 0; rc == 0 && argv[i] != NULL; i++) {
		if (i > 0)
			rc = buf_put_byte(&whole, ' ');
		if (rc == 0)
			rc = put_word(&whole, argv[i]);
	}
	if (rc == 0)
		rc = buf_put_byte(&whole, '\0');
	if (rc == 0)
		copy_whole_words((const char *)whole.data, line, size);
	buf_release(&whole);
	return rc;
}

static bool
skip_prefix(const char **text, const char *prefix)
{
	if (strncmp(*text, prefix, strlen(prefix)) != 0)
		return false;
	*text += strlen(prefix);
	return true;
}

bool
command_unescape(char *line)
{
	const char *from = line;
	bool is_cut = false;

	while (*from != '\0' && !is_cut) {
		if (skip_prefix(&from, QUOTED_NEWLINE))
			*line++ = '\n';
		else if (skip_prefix(&from, QUOTED_TAB))
			*line++ = '\t';
		else if (strcmp(from, COMMAND_CUT_MARK) == 0)
			is_cut = true;
		else
			*line++ = *from++;
	}
	*line = '\0';
	return is_cut;
}
