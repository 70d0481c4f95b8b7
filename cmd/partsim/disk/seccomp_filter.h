/*
 * seccomp_filter: the system calls that are held on a host with a disk, and the
 * filter that holds them; see intercept_writes.h.
 *
 * Errors:  -1 with errno; never prints, never exits.
 */
#ifndef CMD_PARTSIM_DISK_SECCOMP_FILTER_H
#define CMD_PARTSIM_DISK_SECCOMP_FILTER_H

#include <stdbool.h>

enum effect {
	WRITES_FILE,
	CLONES_FILE,
	MAPS_FILE,
	RESIZES_FILE,
	FLUSHES_RANGE,
	SYNCS_FILE,
	SYNCS_MAPPING,
	SYNCS_FILE_SYSTEM,
	SYNCS_ALL,
	SUBMITS_AIO,
	IS_REFUSED
};

/*
 * A system call.  The fields after the effect say which argument has a value,
 * counting from 1; 0 means that the call has no such argument.
 */
struct call {
	int number;
	enum effect effect;
	int fd;
	int len;
	int vectors;		/* The next argument is their number. */
	int offset;
	int offset_pointer;
	int flags;		/* The RWF_* flags of pwritev2(2). */
};

/*
 * Look up a system call.  Return NULL for one that intercept_path_calls.c
 * handles.
 */
const struct call *filter_find_call(int number);

/*
 * Hold the calls of this process and its future children, and return the
 * listener that receives them.  The process needs CAP_SYS_ADMIN in its user
 * namespace, and must pass the listener on before it calls write(2).
 * EBUSY: its calls already go to another listener.
 */
int	filter_install(bool strict);
/*
 * Find out whether the kernel would give a listener, and hold no call.  This
 * needs no capability, but later programs of the process gain no privileges.
 */
int	filter_probe_support(void);

#endif /* CMD_PARTSIM_DISK_SECCOMP_FILTER_H */
