/* warnings: what weakens a verdict, in the same words for every printer. */

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

static void __attribute__((format(printf, 3, 4)))
say_warning(warning_taker *take, void *arg, const char *format, ...)
{
	va_list args;
	char *text;

	va_start(args, format);
	need(vasprintf(&text, format, args));
	va_end(args);
	take(text, arg);
	free(text);
}

static void
warn_of_weak_yes(const struct verdict *verdict, warning_taker *take, void *arg)
{
	const struct finding_items *items = verdict->items;

	if (verdict->no_evidence != NULL)
		say_warning(take, arg, "the verdict proves nothing: %s",
		    verdict->no_evidence);
	if (items != NULL && items->lost > 0)
		say_warning(take, arg, "the level holds, but %ju of %ju "
		    "acknowledged items are lost; see -c eventual",
		    (uintmax_t)items->lost, (uintmax_t)items->acknowledged);
	if (items != NULL && items->diverged > 0)
		say_warning(take, arg, "the level holds, but some final reads "
		    "lack %ju of the items; see -c eventual",
		    (uintmax_t)items->diverged);
	if (verdict->missing_appends > 0)
		say_warning(take, arg, "the level holds, but the last reads "
		    "lack %ju of the acknowledged appends; see "
		    "-c strict-serializable",
		    (uintmax_t)verdict->missing_appends);
}

/* "n1 never synced its disk (3 times; also n2, n3)" */
static void
say_counted_warning(const struct warning *warning, warning_taker *take,
    void *arg)
{
	struct buf others = { 0 };

	for (size_t i = 1; i < warning->subjects_cnt; i++)
		need(buf_printf(&others, "%s%s", i == 1 ? "; also " : ", ",
		    warning->subjects[i]));
	if (warning->has_more_subjects)
		need(buf_put_str(&others, ", ..."));
	need(buf_put_byte(&others, '\0'));
	say_warning(take, arg, "%s (%zu times%s)", warning->text,
	    warning->times, (const char *)others.data);
	buf_release(&others);
}

void
warnings_each(const struct report *p, warning_taker *take, void *arg)
{
	const struct verdict *verdict = p->verdict;

	if (verdict->answer == VERDICT_YES)
		warn_of_weak_yes(verdict, take, arg);
	if (p->experiment == NULL)
		return;
	for (size_t i = 0; i < p->experiment->warnings_cnt; i++) {
		const struct warning *warning = &p->experiment->warnings[i];

		/* The verdict itself gives its reason. */
		if (verdict->answer == VERDICT_UNKNOWN &&
		    strcmp(warning->text, verdict->reason) == 0)
			continue;
		if (verdict->answer == VERDICT_NO && warning->concerns_pass)
			continue;
		if (warning->times == 1)
			take(warning->text, arg);
		else
			say_counted_warning(warning, take, arg);
	}
}
