/* error: an errno of the queue's in words, and as an exit status. */

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "ops.h"
#include "lib/base/exits.h"

/* Where a queue means something else by it than other files do. */
static const struct meaning {
	int errnum, status;
	const char *words;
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
	/* Of a file: programs have words of their own for claims. */
	{ ESTALE, EX_IOERR, "Stale file handle" },
	{ EAGAIN, EX_TEMPFAIL, "the queue is full" },
	{ ESHUTDOWN, EX_TEMPFAIL, "the queue is closed" },
	{ ETIMEDOUT, EX_TEMPFAIL, "another process holds a lock" },
	{ EMSGSIZE, EX_DATAERR, "larger than the limits of the queue allow" },
	{ ENOMSG, EX_NO, "no such message" },
};

static _Thread_local char why[QUEUE_WHY_MAX];
static _Thread_local int why_errnum;

int
queue_fail(int errnum, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	vsnprintf(why, sizeof(why), format, ap);
	va_end(ap);
	why_errnum = errnum;
	errno = errnum;
	return -1;
}

void
queue_say_nothing(void)
{
	why_errnum = 0;
}

static const struct meaning *
meaning_of(int errnum)
{
	for (size_t i = 0; i < sizeof(meanings) / sizeof(meanings[0]); i++)
		if (meanings[i].errnum == errnum)
			return &meanings[i];
	return NULL;
}

const char *
queue_why(int errnum)
{
	const struct meaning *m = meaning_of(errnum);

	if (errnum != 0 && errnum == why_errnum)
		return why;
	return m == NULL ? strerror(errnum) : m->words;
}

int
queue_status(int errnum)
{
	const struct meaning *m = meaning_of(errnum);

	return m == NULL ? exit_status(errnum) : m->status;
}
