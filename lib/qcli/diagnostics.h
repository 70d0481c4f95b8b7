/*
 * diagnostics: what the programs of the queue tell their users on stderr, each
 * in the same words.  lib/queue itself never prints.
 */
#ifndef LIB_QCLI_DIAGNOSTICS_H
#define LIB_QCLI_DIAGNOSTICS_H

#include <sys/types.h>

#include <stdint.h>

/*
 * "PATH: WHAT: WHY", as errno has it of a function of queue.h; what may be
 * NULL.  Returns the exit status.
 */
int	queue_warn(const char *path, const char *what);

/* For queue_open(), with the queue's name; the second one for -q. */
void	queue_warn_slow(const void *path, const char *what, pid_t pid);
void	queue_warn_once(const void *path, const char *what, pid_t pid);

/* For struct queue_group_stats, where it counts partly. */
void	queue_warn_partly(const char *path);

/* Unless cnt is 0, mention these dead letters, and how to list them. */
void	queue_warn_dead(const char *path, const char *group, uint64_t cnt);

#endif /* LIB_QCLI_DIAGNOSTICS_H */
