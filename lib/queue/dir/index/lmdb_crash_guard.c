/*
 * lmdb_crash_guard: turn a crash inside LMDB into an error.
 *
 * LMDB trusts the pages of its file, so such a crash means that the index is
 * damaged.
 */

#include <errno.h>
#include <pthread.h>

#include "inside.h"
#include "lib/queue/dir/disk/sigbus.h"

#define HEADROOM_GROWTH	4

_Thread_local sigjmp_buf index_guard_jump;
_Thread_local volatile sig_atomic_t index_guard_armed;

/* The signal actions that we have replaced, indexed by signal number. */
static struct sigaction earlier_actions[NSIG];

static void
handle_fault_signal(int sig, siginfo_t *info, void *context)
{
	bool sent_by_process = info->si_code <= 0;

	(void)context;
	if (index_guard_armed) {
		index_guard_armed = 0;
		siglongjmp(index_guard_jump, 1);
	}
	if (sig == SIGBUS && !sent_by_process)
		sigbus_exit_if_watched(info->si_addr);
	/*
	 * The queue did not cause this signal, so restore the earlier action.
	 * A faulting instruction runs again, and raises it again.
	 */
	sigaction(sig, &earlier_actions[sig], NULL);
	if (sent_by_process)
		(void)raise(sig);
}

static void
handle_lmdb_assertion(MDB_env *env, const char *msg)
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
	struct sigaction action = { .sa_sigaction = handle_fault_signal,
	    .sa_flags = SA_NODEFER | SA_SIGINFO };

	sigaction(SIGSEGV, &action, &earlier_actions[SIGSEGV]);
	sigaction(SIGBUS, &action, &earlier_actions[SIGBUS]);
	/* LMDB divides by the page size that it reads from the file. */
	sigaction(SIGFPE, &action, &earlier_actions[SIGFPE]);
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
	mdb_env_set_assert(env, handle_lmdb_assertion);
}

void
index_mark_broken(struct index *ix)
{
	ix->broken = true;
	errno = EBADMSG;
}

/* Any error of LMDB's own, except a full map or transaction, means damage. */
int
index_fail_lmdb(struct index *ix, int rc)
{
	ix->faulted |= rc == MDB_PANIC;
	if (fs_is_full_errno(rc) ||
	    (rc == EIO && fs_nearly_full(&ix->disk->files)))
		ix->lacks_room = true;
	if (rc == MDB_MAP_FULL && ix->headroom < MAP_MAX) {
		ix->outgrew_map = true;
		ix->headroom *= HEADROOM_GROWTH;
	}
	/* LMDB reports a short write as EIO. */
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
