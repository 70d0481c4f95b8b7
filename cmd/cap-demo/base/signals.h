/* signals: HUP, INT, QUIT and TERM ask a driver or a replica to end. */
#ifndef CMD_CAP_DEMO_BASE_SIGNALS_H
#define CMD_CAP_DEMO_BASE_SIGNALS_H

#include <signal.h>

extern volatile sig_atomic_t signal_caught;	/* the last one; 0: none */

void	signals_catch(void);
/* After job_signals_open(), let them and ^Z interrupt any wait again. */
void	signals_unblock(void);
/* Exit if one was caught.  The exit handler of net_signals() dies of it. */
void	signals_check(void);

#endif /* CMD_CAP_DEMO_BASE_SIGNALS_H */
