/*
 * signals: a verb that works in parts ends after one of them, and says how much is
 * done: tell is called at every end of the program.  Then it dies of the signal.
 */
#ifndef CMD_RAFTCTL_BASE_SIGNALS_H
#define CMD_RAFTCTL_BASE_SIGNALS_H

#include <signal.h>

void	ctl_report_at_exit(void (*tell)(void));
void	ctl_exit_if_signalled(void);
void	ctl_await_input(int fd);	/* or stop */

/* Without that, they end us at once, also as process 1 of a container. */
void	ctl_allow_signals_as_pid1(void);

/* The steps of it: note a signal; which one came, or 0; hold them back. */
void	ctl_catch_signals(void);
int	ctl_get_caught_signal(void);
void	ctl_block_signals(sigset_t *before);

void	ctl_sleep_briefly(void);		/* 20 ms, or until a signal comes */

#endif /* CMD_RAFTCTL_BASE_SIGNALS_H */
