/*
 * error: convert the errors of a queue to texts and exit statuses, and keep the
 * callback for warnings that arise while no queue is open.
 */

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "ops.h"
#include "lib/base/exits.h"

/* These error numbers have a special meaning for a queue. */
static const struct meaning {
	int errnum, status;
	const char *text;
} meanings[] = {
	{ ENOENT, EX_NOINPUT, "no such queue" },
	{ ESRCH, EX_NOINPUT, "no such group" },
	{ ENOTDIR, EX_DATAERR, "not a queue" },
	{ EBADMSG, EX_DATAERR, "damaged beyond use" },
	{ EPROTONOSUPPORT, EX_CONFIG, "made by a newer version" },
	{ EEXIST, EX_CANTCREAT, "the name is taken" },
	{ ENXIO, EX_CANTCREAT, "the directory above it does not exist" },
	{ ENAMETOOLONG, EX_CANTCREAT, "the name is too long" },
	{ EIO, EX_IOERR, "Input/output error; if reading keeps failing, run "
	    "qctl repair" },
	/* This is about a file.  Programs describe a stale claim themselves. */
	{ ESTALE, EX_IOERR, "Stale file handle" },
	{ EAGAIN, EX_TEMPFAIL, "the queue is full" },
	{ ESHUTDOWN, EX_TEMPFAIL, "the queue is closed" },
	{ ETIMEDOUT, EX_TEMPFAIL, "another process holds a lock" },
	{ EMSGSIZE, EX_DATAERR, "larger than the limits of the queue allow" },
	{ ENOMSG, EX_NO, "no such message" },
};

static _Thread_local char detail[QUEUE_ERROR_MAX];
static _Thread_local int detail_errnum;
static queue_warn_fn admin_warn_fn;

int
queue_fail(int errnum, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	vsnprintf(detail, sizeof(detail), format, ap);
	va_end(ap);
	detail_errnum = errnum;
	errno = errnum;
	return -1;
}

void
queue_clear_error(void)
{
	detail_errnum = 0;
}

static const struct meaning *
find_errno_entry(int errnum)
{
	for (size_t i = 0; i < sizeof(meanings) / sizeof(meanings[0]); i++)
		if (meanings[i].errnum == errnum)
			return &meanings[i];
	return NULL;
}

const char *
queue_strerror(int errnum)
{
	const struct meaning *meaning = find_errno_entry(errnum);

	if (errnum != 0 && errnum == detail_errnum)
		return detail;
	return meaning == NULL ? strerror(errnum) : meaning->text;
}

int
queue_exit_status(int errnum)
{
	const struct meaning *meaning = find_errno_entry(errnum);

	return meaning == NULL ? exit_status(errnum) : meaning->status;
}

void
queue_set_admin_warn_fn(queue_warn_fn warn)
{
	admin_warn_fn = warn;
}

queue_warn_fn
queue_get_admin_warn_fn(void)
{
	return admin_warn_fn;
}
