/*
 * fail: record an error, which main() prints with the count of stored messages.
 */

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "qpush.h"
#include "lib/base/exits.h"

int
fail(struct failure *failure, int status, const char *format, ...)
{
	va_list ap;

	failure->status = status;
	va_start(ap, format);
	vsnprintf(failure->text, sizeof(failure->text), format, ap);
	va_end(ap);
	return -1;
}

int
fail_bad_record(struct failure *failure, const struct maker *maker,
    const char *format, ...)
{
	char cause[2 * SELECTOR_MAX];
	va_list ap;

	va_start(ap, format);
	vsnprintf(cause, sizeof(cause), format, ap);
	va_end(ap);
	/*
	 * When fields are selected by name, headers and blank lines are
	 * skipped.  A record number would then mislead, so print the line
	 * number.
	 */
	if (maker->lines && (has_selector_kind(maker->options, FIELD_COLUMN) ||
	    has_selector_kind(maker->options, FIELD_MEMBER)))
		return fail(failure, EX_DATAERR, "line %" PRIu64 ": %s",
		    maker->line, cause);
	return fail(failure, EX_DATAERR, "record %" PRIu64 ": %s",
	    maker->records + 1, cause);
}

int
fail_errno(struct failure *failure, const char *what, int errnum)
{
	return fail(failure, exit_status(errnum), "%s: %s", what,
	    strerror(errnum));
}
