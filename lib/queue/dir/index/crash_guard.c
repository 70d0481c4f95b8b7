/*
 * crash_guard: LMDB trusts its pages, so a crash inside it means a damaged
 * index.
 */

#include <errno.h>
#include <pthread.h>

#include "inside.h"
#include "lib/queue/dir/disk/sigbus.h"

_Thread_local sigjmp_buf index_guard_jump;
_Thread_local volatile sig_atomic_t index_guard_armed;

/* The actions before index_catch_faults(), by the number of the signal. */
static struct sigaction earlier_actions[NSIG];

static void
on_fault(int sig, siginfo_t *info, void *context)
{
	bool sent_by_process = info->si_code <= 0;

	(void)context;
	if (index_guard_armed) {
		index_guard_armed = 0;
		siglongjmp(index_guard_jump, 1);
	}
	if (sig == SIGBUS && !sent_by_process)
		sigbus_exit_if_watched(info->si_addr);
	/* The queue is not the cause.  The instruction will fault again. */
	sigaction(sig, &earlier_actions[sig], NULL);
	if (sent_by_process)
		(void)raise(sig);
}

static void
on_assert(MDB_env *env, const char *msg)
{
	(void)env;
	(void)msg;
	if (index_guard_armed) {
		index_guard_armed = 0;
		siglongjmp(index_guard_jump, 1);
	}
}

static void
install_handlers(void)
{
	struct sigaction sa = { .sa_sigaction = on_fault,
		.sa_flags = SA_NODEFER | SA_SIGINFO };

	sigaction(SIGSEGV, &sa, &earlier_actions[SIGSEGV]);
	sigaction(SIGBUS, &sa, &earlier_actions[SIGBUS]);
	/* LMDB divides by the page size that it reads from the file. */
	sigaction(SIGFPE, &sa, &earlier_actions[SIGFPE]);
}

void
index_catch_faults(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, install_handlers);
}

void
index_install_guard(MDB_env *env)
{
	index_catch_faults();
	mdb_env_set_assert(env, on_assert);
}

void
index_mark_broken(struct index *ix)
{
	ix->broken = true;
	errno = EBADMSG;
}

/* A code that only damage explains counts as damage. */
int
index_fail(struct index *ix, int rc)
{
	ix->faulted |= rc == MDB_PANIC;
	if (fs_refused_space(rc) ||
	    (rc == EIO && fs_nearly_full(&ix->disk->files)))
		ix->lacks_room = true;
	if (rc == MDB_MAP_FULL && ix->headroom < MAP_MAX) {
		ix->outgrew_map = true;
		ix->headroom *= 4;
	}
	/* Its word for a write that the disk took in part. */
	if (rc == EIO && fs_full(&ix->disk->files))
		rc = ENOSPC;
	if (rc > 0)
		errno = rc;
	else if (rc == MDB_MAP_FULL || rc == MDB_TXN_FULL)
		errno = ENOSPC;
	else
		index_mark_broken(ix);
	return -1;
}
