/* fail: why qpush ends early, kept until what was stored is told. */

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "qpush.h"
#include "lib/base/exits.h"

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
fail_record(struct failure *f, const struct maker *m, const char *format, ...)
{
	char cause[2 * SELECTOR_MAX];
	va_list ap;

	va_start(ap, format);
	vsnprintf(cause, sizeof(cause), format, ap);
	va_end(ap);
	/* With names, many lines are no records, so a count would mislead. */
	if (m->lines && (selects_by(m->o, FIELD_COLUMN) ||
	    selects_by(m->o, FIELD_MEMBER)))
		return fail(f, EX_DATAERR, "line %" PRIu64 ": %s", m->line,
		    cause);
	return fail(f, EX_DATAERR, "record %" PRIu64 ": %s", m->records + 1,
	    cause);
}

int
fail_errno(struct failure *f, const char *what, int errnum)
{
	return fail(f, exit_status(errnum), "%s: %s", what, strerror(errnum));
}
