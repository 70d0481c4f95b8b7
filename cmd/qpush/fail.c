/* fail: why qpush ends early, kept until what was stored is told. */

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/exits.h"
#include "qpush.h"

int
fail(struct failure *f, int status, const char *format, ...)
{
	va_list ap;

	f->status = status;
	va_start(ap, format);
	vsnprintf(f->text, sizeof(f->text), format, ap);
	va_end(ap);
	return -1;
}

int
fail_errno(struct failure *f, const char *what, int errnum)
{
	return fail(f, exit_status(errnum), "%s: %s", what, strerror(errnum));
}
