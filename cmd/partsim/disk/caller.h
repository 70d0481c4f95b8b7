/*
 * caller: a look into the thread whose system call is held.
 *
 * Source:  process_vm_readv(2), proc(5).
 * Errors:  0, or -1 with errno; EFAULT is a bad address in the thread.
 */
#ifndef CMD_PARTSIM_DISK_CALLER_H
#define CMD_PARTSIM_DISK_CALLER_H

#include <sys/types.h>

#include <stddef.h>
#include <stdint.h>

int	caller_read(pid_t thread, uint64_t address, void *to, size_t len);

/* Find the position of a descriptor, and its flags as open(2) has them. */
int	caller_describe_fd(pid_t thread, int fd, uint64_t *position,
	    uint64_t *flags);

#endif /* CMD_PARTSIM_DISK_CALLER_H */
