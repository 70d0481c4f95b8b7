/* crash_log: on a crash, append the program's name to $DSUTILS_CRASH_LOG. */

#include "crash_log.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char log_path[PATH_MAX];
static char log_line[64];

/* The signal has its default action again when this handler runs. */
static void
log_crash(int signo)
{
	int fd;

	fd = open(log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	if (fd != -1) {
		(void)!write(fd, log_line, strlen(log_line));
		(void)close(fd);
	}
	(void)raise(signo);
}

void
crash_log_init(void)
{
	const int signals[] = { SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV };
	const char *path = secure_getenv("DSUTILS_CRASH_LOG");
	struct sigaction old, action = {
		.sa_handler = log_crash,
		.sa_flags = SA_RESETHAND,
	};

	if (path == NULL)
		return;
	if (strlcpy(log_path, path, sizeof(log_path)) >= sizeof(log_path))
		return;
	(void)snprintf(log_line, sizeof(log_line), "%.40s has crashed\n",
	    getprogname());
	for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++) {
		/* A sanitizer's own handler writes a better report. */
		if (sigaction(signals[i], NULL, &old) == 0 &&
		    old.sa_handler == SIG_DFL)
			(void)sigaction(signals[i], &action, NULL);
	}
}
