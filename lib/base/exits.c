/* exits: convert errno to an exit status, and exit by a signal. */

#include "exits.h"

#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <unistd.h>

static const struct {
	int errnum;
	int status;
} map[] = {
	{ ENOENT, EX_NOINPUT },		{ ENOTDIR, EX_NOINPUT },
	{ EBADMSG, EX_DATAERR },	{ EMSGSIZE, EX_DATAERR },
	{ EILSEQ, EX_DATAERR },		{ EINVAL, EX_USAGE },
	{ ENOSPC, EX_TEMPFAIL },	{ EDQUOT, EX_TEMPFAIL },
	{ EFBIG, EX_TEMPFAIL },		{ EAGAIN, EX_TEMPFAIL },
	{ EBUSY, EX_TEMPFAIL },		{ ETIMEDOUT, EX_TEMPFAIL },
	{ EIO, EX_IOERR },		{ EPIPE, EX_IOERR },
	{ EACCES, EX_NOPERM },		{ EPERM, EX_NOPERM },
	{ EPROTONOSUPPORT, EX_CONFIG },	{ EOPNOTSUPP, EX_CONFIG },
	{ ECONNREFUSED, EX_UNAVAILABLE }, { ECONNRESET, EX_UNAVAILABLE },
	{ EPROTO, EX_UNAVAILABLE },	{ EINPROGRESS, EX_UNKNOWN },
	{ EHOSTUNREACH, EX_UNAVAILABLE }, { ENETUNREACH, EX_UNAVAILABLE },
	{ ENAMETOOLONG, EX_CANTCREAT },	{ EROFS, EX_CANTCREAT },
	{ EEXIST, EX_CANTCREAT },
	{ ENOMSG, EX_NO },		{ ESTALE, EX_NO },
};

int
exit_status(int errnum)
{
	for (size_t i = 0; i < sizeof(map) / sizeof(map[0]); i++)
		if (map[i].errnum == errnum)
			return map[i].status;
	return EX_OSERR;
}

int
exit_status_for_create(int errnum)
{
	int status = exit_status(errnum);

	if (errnum == ENOMEM || errnum == EMFILE || errnum == ENFILE)
		return EX_OSERR;
	return status == EX_NOINPUT || status == EX_OSERR ? EX_CANTCREAT :
	    status;
}

void
exit_by_signal(int sig)
{
	sigset_t set;

	(void)signal(sig, SIG_DFL);
	(void)sigemptyset(&set);
	(void)sigaddset(&set, sig);
	(void)kill(getpid(), sig);
	(void)sigprocmask(SIG_UNBLOCK, &set, NULL);
	_exit(128 + sig);		/* This is not reached. */
}
