/*
 * quote: make users' text safe to show at a terminal, or to paste into a shell.
 *
 * Source:  ECMA-48, the control characters C0 and C1; sh(1), "Quoting".
 * Errors:  int functions return 0, or -1 with ENOMEM.
 */
#ifndef LIB_CLI_QUOTE_H
#define LIB_CLI_QUOTE_H

#include <stddef.h>

#include "lib/base/buf.h"

/*
 * Return how many of the len bytes come before the first control character.
 * Newline and tab are control characters, too.  Text that is not UTF-8 is read
 * as Latin-1.
 */
size_t	quote_len_before_control(const void *data, size_t len);

/*
 * Append the word so that a shell reads it back as that one word.  The result
 * has no control character except newline, and no NUL at its end.
 */
int	quote_shell(struct buf *out, const char *word);

/*
 * Return the word quoted as by quote_shell(), for a command that a diagnostic
 * suggests.  quote_path() also puts "./" before a name that would be read as an
 * option.  The text is valid for the next QUOTE_RESULTS_MAX - 1 calls; it is
 * "..." if memory is lacking.  errno is kept.  Only one thread may call these
 * two.
 */
#define QUOTE_RESULTS_MAX	8U
const char	*quote_word(const char *word);
const char	*quote_path(const char *path);

#endif /* LIB_CLI_QUOTE_H */
