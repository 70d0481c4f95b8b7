/*
 * warnings: word the warnings about a verdict, for text, JSON and the web page.
 */

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

static void __attribute__((format(printf, 3, 4)))
emit_warning(warning_handler *handle, void *arg, const char *format, ...)
{
	va_list args;
	char *text;

	va_start(args, format);
	need(vasprintf(&text, format, args));
	va_end(args);
	handle(text, arg);
	free(text);
}

static void
warn_of_weak_pass(const struct verdict *verdict, warning_handler *handle,
    void *arg)
{
	const struct finding_items *items = verdict->items;

	if (verdict->no_evidence != NULL)
		emit_warning(handle, arg, "the verdict proves nothing: %s",
		    verdict->no_evidence);
	if (items != NULL && items->lost > 0)
		emit_warning(handle, arg, "the level holds, but %ju of %ju "
		    "acknowledged items are lost; see -c eventual",
		    (uintmax_t)items->lost, (uintmax_t)items->acknowledged);
	if (items != NULL && items->diverged > 0)
		emit_warning(handle, arg,
		    "the level holds, but some final reads "
		    "lack %ju of the items; see -c eventual",
		    (uintmax_t)items->diverged);
	if (verdict->missing_appends > 0)
		emit_warning(handle, arg, "the level holds, but the last reads "
		    "lack %ju of the acknowledged appends; see "
		    "-c strict-serializable",
		    (uintmax_t)verdict->missing_appends);
}

/*
 * Emit a repeated warning: "n1 never synced its disk (3 times; also n2, n3)".
 */
static void
emit_repeated_warning(const struct warning *warning, warning_handler *handle,
    void *arg)
{
	struct buf others = { 0 };

	for (size_t i = 1; i < warning->subjects_cnt; i++)
		need(buf_printf(&others, "%s%s", i == 1 ? "; also " : ", ",
		    warning->subjects[i]));
	if (warning->has_more_subjects)
		need(buf_put_str(&others, ", ..."));
	need(buf_put_byte(&others, '\0'));
	emit_warning(handle, arg, "%s (%zu times%s)", warning->text,
	    warning->times, (const char *)others.data);
	buf_release(&others);
}

void
warnings_for_each(const struct report *report, warning_handler *handle,
    void *arg)
{
	const struct verdict *verdict = report->verdict;

	if (verdict->answer == VERDICT_YES)
		warn_of_weak_pass(verdict, handle, arg);
	if (report->experiment == NULL)
		return;
	for (size_t i = 0; i < report->experiment->warnings_cnt; i++) {
		const struct warning *warning =
		    &report->experiment->warnings[i];

		/* The verdict itself gives its reason. */
		if (verdict->answer == VERDICT_UNKNOWN &&
		    strcmp(warning->text, verdict->reason) == 0)
			continue;
		if (verdict->answer == VERDICT_NO && warning->concerns_pass)
			continue;
		if (warning->times == 1)
			handle(warning->text, arg);
		else
			emit_repeated_warning(warning, handle, arg);
	}
}
