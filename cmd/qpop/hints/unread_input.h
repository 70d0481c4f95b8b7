/*
 * unread_input: tell a person at a terminal, once, that a command has succeeded
 * without reading its message.  In "ls | qpush | qpop - rm -f", -x is missing.
 *
 * Threads: qpop has one command, so the state is static.
 */
#ifndef CMD_QPOP_HINTS_UNREAD_INPUT_H
#define CMD_QPOP_HINTS_UNREAD_INPUT_H

#include "cmd/qpop/qpop.h"

void	unread_input_init(const struct options *options);

/*
 * A command is about to get this file as its stdin.  Returns true if the caller
 * should keep it open for unread_input_hint_if_unread().
 */
bool	unread_input_watch(int input_fd);

/*
 * After the command has succeeded, print the hint if it left the file unread.
 */
void	unread_input_hint_if_unread(int input_fd);

#endif /* CMD_QPOP_HINTS_UNREAD_INPUT_H */
