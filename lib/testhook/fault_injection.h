/*
 * fault_injection: the hooks through which tests fake failures, boots and file
 * systems.
 *
 * Faults:  DSUTILS_FAULT=OP:N:ACTION in the environment, read once a process.
 *          OP      write, sync (files and directories), rename, unlink,
 *                  truncate, a name given to fsdur_fault_point(), or any.
 *          N       the N-th such call of this process, from 1; N+ that one
 *                  and all after it.
 *          ACTION  kill: SIGKILL before the call; killafter: once it has
 *                  succeeded; torn: half of a write, then SIGKILL; short: the
 *                  kernel takes half of a write; EIO, ENOSPC, EDQUOT, EROFS,
 *                  EINTR, EOPNOTSUPP: the call fails without being made.
 *          Several faults are separated by commas.  A specification that
 *          cannot be read makes every operation fail with EINVAL, so that a
 *          test with a typing error does not pass.  Always compiled in: unset,
 *          it costs one load and a branch a call.
 * Threads: safe.
 */
#ifndef LIB_TESTHOOK_FAULT_INJECTION_H
#define LIB_TESTHOOK_FAULT_INJECTION_H

enum inject {
	INJECT_NONE, INJECT_KILL, INJECT_KILLAFTER, INJECT_TORN, INJECT_SHORT,
	INJECT_ERROR		/* Skip the call and fail; errno is set. */
};

/* Count a call of op, and return the fault to inject.  This may kill us. */
enum inject fault_before(const char *op);
/* Return rc, the call's result, unless the action kills the process now. */
int	fault_maybe_kill_after(enum inject action, int rc);

/* Return the fake boot id or file system type that a test has set, or NULL. */
const char *fault_get_fake_boot_id(void);	/* From DSUTILS_BOOT_ID. */
const char *fault_get_fake_fs_type(void);	/* From DSUTILS_FS. */

#endif /* LIB_TESTHOOK_FAULT_INJECTION_H */
