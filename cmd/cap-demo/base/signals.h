/* signals: catch HUP, INT, QUIT and TERM, which ask cap-demo to end. */
#ifndef CMD_CAP_DEMO_BASE_SIGNALS_H
#define CMD_CAP_DEMO_BASE_SIGNALS_H

#include <signal.h>

/* The last signal that was caught, or 0. */
extern volatile sig_atomic_t signal_caught;

void	signals_catch(void);
/*
 * Unblock HUP, INT, TERM and TSTP after job_signals_open(), so that they
 * interrupt any wait again.
 */
void	signals_unblock(void);
/*
 * Exit if a signal was caught.  The exit handler from net_install_cleanup()
 * then cleans up, and ends the process with that signal.
 */
void	signals_exit_if_caught(void);

#endif /* CMD_CAP_DEMO_BASE_SIGNALS_H */
