/*
 * std_streams: guard closed standard streams, detect failed output at exit, and
 * escape diagnostics at a terminal.
 */

#include "std_streams.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "progress.h"
#include "quote.h"
#include "lib/base/exits.h"
#include "lib/testhook/crash_log.h"

/*
 * Turn exit status 0 into EX_IOERR if output was lost.  Any other status stays,
 * since it does not claim success.
 */
static void
check_stdout_at_exit(int status, void *arg)
{
	(void)arg;
	if (status != EX_OK)
		return;
	/* A network file system may report a full disk only at close(2). */
	if (fflush(stdout) == EOF || close(STDOUT_FILENO) == -1)
		warn("stdout");
	else if (ferror(stdout))	/* That write's errno is lost. */
		warnx("stdout: not all of it could be written");
	else
		return;
	_exit(EX_IOERR);
}

/* Newline and tab are the only control characters that diagnostics need. */
static size_t
count_printable_bytes(const char *text, size_t len)
{
	size_t cnt = quote_len_before_control(text, len);

	while (cnt < len && (text[cnt] == '\n' || text[cnt] == '\t')) {
		cnt++;
		cnt += quote_len_before_control(text + cnt, len - cnt);
	}
	return cnt;
}

static ssize_t
write_escaped_to_stderr(void *cookie, const char *text, size_t len)
{
	int errnum = errno;

	(void)cookie;
	progress_erase_before_output(text, len);
	for (size_t at = 0; at < len; at++) {
		size_t cnt = count_printable_bytes(text + at, len - at);

		(void)!write(STDERR_FILENO, text + at, cnt);
		at += cnt;
		if (at < len)
			(void)dprintf(STDERR_FILENO, "\\x%02x",
			    (unsigned char)text[at]);
	}
	errno = errnum;
	return (ssize_t)len;
}

static void
install_escaping_stderr(void)
{
	const cookie_io_functions_t functions =
	    { .write = write_escaped_to_stderr };
	FILE *stream = fopencookie(NULL, "w", functions);

	if (stream == NULL)
		err(EX_OSERR, "cannot set up the standard streams");
	(void)setvbuf(stream, NULL, _IOLBF, 0);
	stderr = stream;	/* glibc allows an assignment to stderr. */
}

void
standard_streams(void)
{
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if (fcntl(fd, F_GETFD) == -1 && open("/", O_PATH) != fd)
			err(EX_OSERR, "cannot set up the standard streams");
	if (isatty(STDERR_FILENO))
		install_escaping_stderr();
	(void)on_exit(check_stdout_at_exit, NULL);
	crash_log_init();
}

void
closed_stream_to_dev_null(int fd)
{
	int flags = fcntl(fd, F_GETFL), null;

	if (flags == -1 || (flags & O_PATH) == 0)
		return;
	null = open("/dev/null", O_RDWR | O_CLOEXEC);
	if (null == -1)
		return;
	(void)dup2(null, fd);
	(void)close(null);
}

void
closed_streams_to_dev_null(void)
{
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		closed_stream_to_dev_null(fd);
}
