/* command_escape: see command_escape.h. */

#include "command_escape.h"

#include <string.h>

#include "quote.h"
#include "lib/base/buf.h"

/* Both stand between single quotes.  The tab is that of quote_shell(). */
#define SPELLED_NEWLINE	"'$'\\n''"
#define SPELLED_TAB	"'\"$(printf '\\011')\"'"

static int
put_word(struct buf *line, const char *word)
{
	struct buf quoted = { 0 };
	int rc = quote_shell(&quoted, word);

	for (size_t i = 0; rc == 0 && i < quoted.len; i++) {
		if (quoted.data[i] == '\n')
			rc = buf_put_str(line, SPELLED_NEWLINE);
		else
			rc = buf_put_byte(line, quoted.data[i]);
	}
	buf_release(&quoted);
	return rc;
}

/* The beginning of a URL would show a password without the "@" that tells. */
static void
copy_whole_words(const char *whole, char *line, size_t size)
{
	size_t len = size - sizeof(ONELINE_CUT_MARK);

	if (strlcpy(line, whole, size) < size)
		return;
	while (len > 0 && whole[len] != ' ')
		len--;
	(void)strlcpy(line + len, ONELINE_CUT_MARK, size - len);
}

int
oneline_spell(char *const *argv, char *line, size_t size)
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
oneline_restore(char *line)
{
	const char *from = line;
	bool is_cut = false;

	while (*from != '\0' && !is_cut) {
		if (skip_prefix(&from, SPELLED_NEWLINE))
			*line++ = '\n';
		else if (skip_prefix(&from, SPELLED_TAB))
			*line++ = '\t';
		else if (strcmp(from, ONELINE_CUT_MARK) == 0)
			is_cut = true;
		else
			*line++ = *from++;
	}
	*line = '\0';
	return is_cut;
}
