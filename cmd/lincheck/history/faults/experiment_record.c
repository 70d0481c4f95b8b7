/* experiment_record: collect the warnings of a run, and merge repeated ones. */

#include "experiment_record.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/common/out_of_memory.h"

#define WARNING_LEN_MAX	2048
/*
 * A replica may need this many one-way trips to connect, log in and catch up.
 */
#define CATCH_UP_TRIPS	20

static bool
is_same_warning(const struct warning *warning, const char *kind,
    const char *text)
{
	if (kind != NULL && warning->kind != NULL)
		return strcmp(warning->kind, kind) == 0;
	return strcmp(warning->text, text) == 0;
}

static void
add_warning_subject(struct warning *warning, const char *subject)
{
	for (size_t i = 0; i < warning->subjects_cnt; i++)
		if (strcmp(warning->subjects[i], subject) == 0)
			return;
	if (warning->subjects_cnt == WARNING_SUBJECTS_MAX)
		warning->has_more_subjects = true;
	else
		warning->subjects[warning->subjects_cnt++] =
		    need_memory(strdup(subject));
}

/*
 * Find or add a warning, count one occurrence, and return it.  kind and subject
 * are both NULL, or neither is.
 */
static struct warning *
add_or_count_warning(struct experiment *experiment, const char *kind,
    const char *subject, const char *text)
{
	struct warning *warnings = experiment->warnings;
	size_t i = 0;

	while (i < experiment->warnings_cnt &&
	    !is_same_warning(&warnings[i], kind, text))
		i++;
	if (i >= EXPERIMENT_WARNINGS_MAX - 1) {
		i = EXPERIMENT_WARNINGS_MAX - 1;
		kind = NULL;
		text = "a warning was left out; see the log of partsim";
	}
	if (i == experiment->warnings_cnt) {
		warnings[i].text = need_memory(strdup(text));
		warnings[i].kind = kind;
		experiment->warnings_cnt++;
	}
	if (kind != NULL)
		add_warning_subject(&warnings[i], subject);
	warnings[i].times++;
	return &warnings[i];
}

void
experiment_warn(struct experiment *experiment, const char *format, ...)
{
	char text[WARNING_LEN_MAX];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	(void)add_or_count_warning(experiment, NULL, NULL, text);
}

void
experiment_warn_of(struct experiment *experiment, const char *subject,
    const char *format, ...)
{
	char text[WARNING_LEN_MAX];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	(void)add_or_count_warning(experiment, format, subject, text);
}

void
experiment_warn_if_passing(struct experiment *experiment, const char *text)
{
	add_or_count_warning(experiment, NULL, NULL, text)->concerns_pass =
	    true;
}

static void
warn_if_writes_ceased(struct experiment *experiment,
    const struct fault_events *verbs)
{
	if (experiment->last_write == 0)
		return;
	for (size_t i = 0; i < verbs->cnt; i++) {
		const struct fault_event *verb = &verbs->list[i];

		if (verb->at > experiment->last_write &&
		    verb->at < experiment->last_attempt) {
			experiment_warn(experiment, "no write has succeeded "
			    "since \"%s\"", verb->text);
			return;
		}
	}
}

void
experiment_add_log_warnings(struct experiment *experiment,
    const struct faults *faults)
{
	if (experiment->is_reviewed)
		return;
	experiment->is_reviewed = true;
	warn_if_writes_ceased(experiment, &faults->verbs);
	for (size_t i = 0; i < faults->problems.cnt; i++) {
		const struct fault_event *problem = &faults->problems.list[i];
		struct warning *warning;

		if (problem->at < experiment->from)
			continue;
		warning = add_or_count_warning(experiment, problem->kind,
		    problem->subject, problem->text);
		warning->concerns_pass = problem->concerns_pass;
	}
}

bool
experiment_ended_under_fault(const struct experiment *experiment,
    const struct faults *faults)
{
	int64_t reading_ns = experiment->until - experiment->settled_from;

	for (size_t i = 0; i < faults->spans.cnt; i++) {
		const struct span *span = &faults->spans.list[i];

		if (span->from < experiment->until &&
		    span->until > experiment->settled_from &&
		    CATCH_UP_TRIPS * span->lag_ns > (double)reading_ns)
			return true;
	}
	return false;
}

void
experiment_release(struct experiment *experiment)
{
	for (size_t i = 0; i < experiment->injections_cnt; i++) {
		free(experiment->injections[i].victims);
		free(experiment->injections[i].undone);
	}
	for (size_t i = 0; i < experiment->warnings_cnt; i++) {
		struct warning *warning = &experiment->warnings[i];

		for (size_t j = 0; j < warning->subjects_cnt; j++)
			free(warning->subjects[j]);
		free(warning->text);
	}
	free(experiment->injections);
	free(experiment->client);
}
