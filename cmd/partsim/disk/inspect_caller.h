/*
 * inspect_caller: inspect the thread whose system call is held.
 *
 * Source:  process_vm_readv(2), proc(5).
 * Errors:  0, or -1 with errno; EFAULT is a bad address in the thread.
 */
#ifndef CMD_PARTSIM_DISK_INSPECT_CALLER_H
#define CMD_PARTSIM_DISK_INSPECT_CALLER_H

#include <sys/types.h>

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CALLER_ARGUMENTS	3

/* These fields tell a system call from the next one of its thread. */
struct caller_call {
	pid_t thread;
	int number;
	uint64_t arguments[CALLER_ARGUMENTS];
};

int	caller_read_memory(pid_t thread, uint64_t address, void *to,
	    size_t len);

/* Find the position of a descriptor, and its flags as open(2) has them. */
int	caller_read_fdinfo(pid_t thread, int fd, uint64_t *position,
	    uint64_t *flags);

/*
 * Convert a path of the thread, relative to its descriptor "at" or AT_FDCWD,
 * into a path below /proc/THREAD/ that this process can use.
 */
int	caller_translate_path(pid_t thread, int at, const char *given,
	    char path[PATH_MAX]);
/* Read a path from the thread's memory, and convert it in the same way. */
int	caller_read_path(pid_t thread, int at, uint64_t address,
	    char path[PATH_MAX]);

/* Is the thread known to have left the call?  A running thread never is. */
bool	caller_has_returned(const struct caller_call *call);

/*
 * Has the thread used far more processor time than the lookup of a path takes?
 * It may still be in its call.  Not even its user time would tell, for /proc
 * divides all its time by a ratio; see cputime_adjust() in Linux.
 * *first_ticks begins as CALLER_NO_TICKS, and is kept between the questions.
 */
#define CALLER_NO_TICKS	UINT64_MAX
bool	caller_has_used_much_cpu(pid_t thread, uint64_t *first_ticks);

#endif /* CMD_PARTSIM_DISK_INSPECT_CALLER_H */
