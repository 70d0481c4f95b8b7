/*
 * diagnostics: the warnings that all queue programs print in the same words.
 * lib/queue itself never prints.
 */
#ifndef LIB_QCLI_DIAGNOSTICS_H
#define LIB_QCLI_DIAGNOSTICS_H

#include <sys/types.h>

#include <stdint.h>

/*
 * Print "PATH: WHAT: ERROR" after a function of queue.h has failed, and return
 * the exit status for errno.  what may be NULL.
 */
int	queue_report_error(const char *path, const char *what);

/*
 * These are warning callbacks for queue_open(), with the queue's name as their
 * argument.  The second is for -q, and prints only a QUEUE_WARNING_ONCE.
 */
void	queue_print_warning(const void *path, const char *what, pid_t pid);
void	queue_print_one_time_warning(const void *path, const char *what,
	    pid_t pid);

/* Warn that the statistics count some delayed messages as ready. */
void	queue_warn_inexact_counts(const char *path);

/* Unless cnt is 0, mention these dead letters, and how to list them. */
void	queue_warn_dead(const char *path, const char *group, uint64_t cnt);

#endif /* LIB_QCLI_DIAGNOSTICS_H */
