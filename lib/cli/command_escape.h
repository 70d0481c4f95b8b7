/*
 * command_escape: write a command as one line of partsim's log, and read it
 * back.
 *
 * Source:  partsim-log(5); sh(1), "Dollar-Single-Quotes".
 */
#ifndef LIB_CLI_COMMAND_ESCAPE_H
#define LIB_CLI_COMMAND_ESCAPE_H

#include <stdbool.h>
#include <stddef.h>

/*
 * This marks a truncated command.  A complete command cannot end like this,
 * because its brackets would be quoted.
 */
#define COMMAND_CUT_MARK	" [cut short]"

/*
 * Write the command as a shell would read it, without any control character.
 * If it does not fit, it ends at a blank, and COMMAND_CUT_MARK follows; size
 * has room for that.  Returns 0, or -1 with ENOMEM.
 */
int	command_escape(char *const *argv, char *line, size_t size);

/*
 * Restore the newlines and tabs in a command that command_escape() or
 * quote_shell() has written.  If COMMAND_CUT_MARK ends it, remove the mark and
 * return true.
 */
bool	command_unescape(char *line);

#endif /* LIB_CLI_COMMAND_ESCAPE_H */
