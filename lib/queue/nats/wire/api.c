/* api: send single requests to the JetStream API, and warn the user. */

#include "wire.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int
jet_send_api(struct jet *q, const char *operation, const char *name,
    const char *text, const char *reply)
{
	char subject[2 * JET_SUBJECT_MAX];

	if (text == NULL)
		return fail_with_errno(ENOMEM);
	snprintf(subject, sizeof(subject), "%s.%s.%s", q->api_prefix, operation,
	    name);
	return connection_send_text(q->connection, subject, reply, text);
}

/* Operations on consumers do not count: a missing one is created again. */
static bool
changes_stream(const char *operation)
{
	return strncmp(operation, "STREAM.", 7) == 0 &&
	    strcmp(operation, "STREAM.INFO") != 0 &&
	    strcmp(operation, "STREAM.MSG.GET") != 0;
}

/*
 * A server that is cut off passes its requests on when the partition heals.  A
 * late update or deletion would undo later work, so we must not repeat it on
 * another server.
 */
static bool
is_harmful_when_late(const char *operation)
{
	return strcmp(operation, "STREAM.UPDATE") == 0 ||
	    strcmp(operation, "STREAM.DELETE") == 0;
}

int
jet_call_api(struct jet *q, const char *operation, const char *name,
    const char *format, ...)
{
	char subject[2 * JET_SUBJECT_MAX], *text;
	va_list ap;
	int rc;

	va_start(ap, format);
	rc = vasprintf(&text, format, ap);
	va_end(ap);
	if (rc == -1)
		return -1;
	snprintf(subject, sizeof(subject), "%s.%s%s%s", q->api_prefix,
	    operation, *name == '\0' ? "" : ".", name);
	q->forbids_failover = is_harmful_when_late(operation);
	rc = jet_call_run(q, &(struct jet_call){ .cnt = 1, .is_api = true,
	    .changes_data = changes_stream(operation),
	    .request = &(struct jet_publication){ NULL, subject, NULL, text,
	    (size_t)rc } });
	q->forbids_failover = false;
	free(text);
	if (rc == -1 && errno == ENOENT && name == q->side_stream)
		return queue_fail(EBADMSG, JET_MISSING_FORMAT, name);
	return rc;
}

int
jet_fetch_stream_info(struct jet *q, const char *stream)
{
	return jet_call_api(q, "STREAM.INFO", stream, "{}");
}

int
jet_call_api_object(struct jet *q, const char *operation, const char *name,
    struct json_object *object)
{
	const char *text = json_object_get_string(object);

	return text == NULL ? fail_with_errno(ENOMEM) :
	    jet_call_api(q, operation, name, "%s", text);
}

void
jet_warn_once(struct jet *q, enum jet_warning kind, const char *format, ...)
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
