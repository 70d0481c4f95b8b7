/*
 * crash_log: let a test notice that a program has crashed, even in the
 * background.
 *
 * If DSUTILS_CRASH_LOG names a file, a program that aborts or executes a bad
 * instruction appends its name to that file before it dies.
 */
#ifndef LIB_TESTHOOK_CRASH_LOG_H
#define LIB_TESTHOOK_CRASH_LOG_H

/* Install the signal handlers.  Without the variable, do nothing. */
void	crash_log_init(void);

#endif /* LIB_TESTHOOK_CRASH_LOG_H */
