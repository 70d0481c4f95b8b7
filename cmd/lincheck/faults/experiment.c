/* experiment: see experiment.h. */

#include "experiment.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/common/need.h"

#define WARNING_LEN_MAX	1024
#define CATCH_UP_TRIPS	20	/* One way: to connect, log in, ask and load. */

void
experiment_warn(struct experiment *experiment, const char *format, ...)
{
	struct warning *warnings = experiment->warnings;
	char text[WARNING_LEN_MAX];
	size_t i = 0;
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	while (i < experiment->warnings_cnt &&
	    strcmp(warnings[i].text, text) != 0)
		i++;
	if (i >= EXPERIMENT_WARNINGS_MAX - 1) {
		i = EXPERIMENT_WARNINGS_MAX - 1;
		(void)strlcpy(text, "a warning was left out; see the log of "
		    "partsim", sizeof(text));
	}
	if (i == experiment->warnings_cnt) {
		warnings[i].text = need_memory(strdup(text));
		experiment->warnings_cnt++;
	}
	warnings[i].times++;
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
experiment_review(struct experiment *experiment, const struct faults *faults)
{
	warn_if_writes_ceased(experiment, &faults->verbs);
	for (size_t i = 0; i < faults->mishaps.cnt; i++) {
		const struct fault_event *mishap = &faults->mishaps.list[i];

		if (mishap->at >= experiment->from)
			experiment_warn(experiment, "%s", mishap->text);
	}
}

bool
experiment_ended_apart(const struct experiment *experiment,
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
	for (size_t i = 0; i < experiment->strikes_cnt; i++)
		free(experiment->strikes[i].victims);
	for (size_t i = 0; i < experiment->warnings_cnt; i++)
		free(experiment->warnings[i].text);
	free(experiment->strikes);
	free(experiment->command);
}
