/*
 * signals: SIGINT, SIGTERM and SIGHUP while messages are printed.
 *
 * A signal interrupts write(2) and the wait.  A signal just before such a call
 * would go unnoticed until the call returns, so the handler sets an alarm,
 * which repeats until qpop ends.
 */
#ifndef CMD_QPOP_PRINT_SIGNALS_H
#define CMD_QPOP_PRINT_SIGNALS_H

#include <stdbool.h>

/*
 * Install the handlers, and ignore SIGPIPE.  Returns true if SIGPIPE was
 * already ignored.
 */
bool	signals_catch(void);

int	signals_count(void);
int	signals_latest(void);	/* Returns 0 if no signal has come. */

/* While this is on, a call that blocks is interrupted five times a second. */
void	signals_set_periodic_alarm(bool on);

/* Let the sink know of the signals so far. */
void	signals_forward_to_sink(void);

#endif /* CMD_QPOP_PRINT_SIGNALS_H */
