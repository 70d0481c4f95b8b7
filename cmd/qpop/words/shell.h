/*
 * shell: recognize "sh -c script" in a command, also after env or timeout.
 *
 * Source:  sh(1p) and bash(1), "Options".
 */
#ifndef CMD_QPOP_WORDS_SHELL_H
#define CMD_QPOP_WORDS_SHELL_H

#include <stdbool.h>

/* Return the first script, which its $0, $1 and so on follow; or NULL. */
char *const	*shell_find_script(char *const *command);

/* A guess: does the script reach its arguments only as $1, $2 and so on? */
bool	shell_has_fixed_arguments(const char *script);

#endif /* CMD_QPOP_WORDS_SHELL_H */
