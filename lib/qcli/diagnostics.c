/* diagnostics: print the errors and warnings of a queue to standard error. */

#include "diagnostics.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/cli/quote.h"
#include "lib/queue/queue.h"

int
queue_report_error(const char *path, const char *what)
{
	int errnum = errno;

	/* If the queue does not exist, it does not matter which step failed. */
	if (what == NULL || errnum == ENOENT)
		warnx("%s: %s", path, queue_strerror(errnum));
	else
		warnx("%s: %s: %s", path, what, queue_strerror(errnum));
	if (errnum == ESHUTDOWN && isatty(STDERR_FILENO))
		warnx("to open it, type: qctl open %s", quote_path(path));
	return queue_exit_status(errnum);
}

void
queue_print_warning(const void *path, const char *what, pid_t pid)
{
	if (pid <= 0) {
		warnx("%s: %s", (const char *)path, what);
		return;
	}
	warnx("%s: process %jd holds %s; waiting", (const char *)path,
	    (intmax_t)pid, what);
}

void
queue_print_one_time_warning(const void *path, const char *what, pid_t pid)
{
	if (pid == QUEUE_WARNING_ONCE)
		queue_print_warning(path, what, pid);
}

void
queue_warn_inexact_counts(const char *path)
{
	warnx("%s: too many messages ahead of the consumers; some delayed ones "
	    "are counted as ready", path);
}

void
queue_warn_dead(const char *path, const char *group, uint64_t cnt)
{
	const char *noun = cnt == 1 ? "dead letter" : "dead letters";
	char option[QUEUE_NAME_MAX + sizeof("-g  ")] = "";

	if (cnt == 0)
		return;
	if (strcmp(group, "main") != 0)
		(void)snprintf(option, sizeof(option), "-g %s ", group);
	warnx("%s: %" PRIu64 " %s; see \"qctl dead ls %s%s\"", path, cnt, noun,
	    option, quote_path(path));
}
