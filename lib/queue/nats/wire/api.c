/* api: single questions to the server's API, and warnings to the user. */

#include "wire.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int
jet_send_api(struct jet *q, const char *what, const char *name, const char *text,
    const char *reply)
{
	char subject[2 * JET_SUBJECT_MAX];

	if (text == NULL)
		return fail_with(ENOMEM);
	snprintf(subject, sizeof(subject), "%s.%s.%s", q->api, what, name);
	return line_say(q->line, subject, reply, text);
}

/* Consumers are made again when they are missed. */
static bool
changes(const char *what)
{
	return strncmp(what, "STREAM.", 7) == 0 &&
	    strcmp(what, "STREAM.INFO") != 0 &&
	    strcmp(what, "STREAM.MSG.GET") != 0;
}

/*
 * A server that is cut off passes its requests on when the partition heals.
 * These two would then undo later work, so no other server may confirm them.
 */
static bool
is_harmful_when_late(const char *what)
{
	return strcmp(what, "STREAM.UPDATE") == 0 ||
	    strcmp(what, "STREAM.DELETE") == 0;
}

int
jet_api(struct jet *q, const char *what, const char *name, const char *format, ...)
{
	char subject[2 * JET_SUBJECT_MAX], *text;
	va_list ap;
	int rc;

	va_start(ap, format);
	rc = vasprintf(&text, format, ap);
	va_end(ap);
	if (rc == -1)
		return -1;
	snprintf(subject, sizeof(subject), "%s.%s%s%s", q->api, what,
	    *name == '\0' ? "" : ".", name);
	q->must_stay = is_harmful_when_late(what);
	rc = jet_ask(q, &(struct jet_ask){ .cnt = 1, .api = true, .change = changes(what),
	    .letter = &(struct jet_letter){ NULL, subject, NULL, text, (size_t)rc } });
	q->must_stay = false;
	free(text);
	return rc == -1 && errno == ENOENT && name == q->aside ?
	    queue_fail(EBADMSG, JET_MISSING_FORMAT, name) : rc;
}

int
jet_info(struct jet *q, const char *stream)
{
	return jet_api(q, "STREAM.INFO", stream, "{}");
}

int
jet_do(struct jet *q, const char *what, const char *name, struct json_object *o)
{
	const char *text = json_object_get_string(o);

	return text == NULL ? fail_with(ENOMEM) : jet_api(q, what, name, "%s", text);
}

void
jet_warn(struct jet *q, enum jet_warning kind, const char *format, ...)
{
	char text[2 * JET_SUBJECT_MAX];
	va_list ap;

	va_start(ap, format);
	vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	if (q->warn != NULL && (q->warned & kind) == 0)
		q->warn(q->warn_arg, text, QUEUE_WARNING);
	q->warned |= kind;
}
