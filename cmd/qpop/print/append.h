/*
 * append: --into without a command, which appends the messages themselves.
 *
 * Unlike a reader of standard output, the file takes a claim whole or not at
 * all.  So each claim is one commit, and a signal is noticed between two.
 */
#ifndef CMD_QPOP_PRINT_APPEND_H
#define CMD_QPOP_PRINT_APPEND_H

#include <signal.h>

#include "form.h"

/* Work until *stop is set at the latest.  A failure sets consumer->status. */
void	append_messages(struct consumer *consumer, const struct form *form,
	    const volatile sig_atomic_t *stop);

#endif /* CMD_QPOP_PRINT_APPEND_H */
