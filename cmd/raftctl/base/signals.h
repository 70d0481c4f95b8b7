/*
 * signals: handle SIGINT, SIGTERM and SIGHUP.
 *
 * A verb that works in batches catches these signals.  It finishes the current
 * batch, reports how far it has come, and then dies of the signal.
 */
#ifndef CMD_RAFTCTL_BASE_SIGNALS_H
#define CMD_RAFTCTL_BASE_SIGNALS_H

#include <signal.h>

/*
 * Catch the signals, and call report whenever the program exits.  If a signal
 * was caught, the program then dies of it.
 */
void	ctl_register_exit_report(void (*report)(void));
void	ctl_exit_if_signalled(void);

/* Wait until fd is readable, but exit if a signal is caught. */
void	ctl_await_input(int fd);

/* Let the signals kill raftctl even if it is process 1 of a container. */
void	ctl_allow_signals_as_pid1(void);

/* From now on, only record the signals instead of dying of them. */
void	ctl_catch_signals(void);

/* Return the last signal that was caught, or 0. */
int	ctl_get_caught_signal(void);

/* Block the signals, and store the previous mask unless old_mask is NULL. */
void	ctl_block_signals(sigset_t *old_mask);

/* Sleep for 20 ms, or until a signal is caught. */
void	ctl_sleep_briefly(void);

#endif /* CMD_RAFTCTL_BASE_SIGNALS_H */
