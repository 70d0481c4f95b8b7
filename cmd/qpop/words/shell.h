/*
 * shell: recognize "sh -c script" in a command, also after env or timeout.
 *
 * Source:  sh(1p) and bash(1), "Options".
 */
#ifndef CMD_QPOP_WORDS_SHELL_H
#define CMD_QPOP_WORDS_SHELL_H

/* Return the first script, which its $0, $1 and so on follow; or NULL. */
char *const	*shell_find_script(char *const *command);

#endif /* CMD_QPOP_WORDS_SHELL_H */
