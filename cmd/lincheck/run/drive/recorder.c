/* recorder: write the history of a run, and the log of its clients. */

#include "recorder.h"

#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/lincheck/history/hist.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/durable_file.h"

#define PIECE_LEN	65536	/* A long result is escaped in pieces. */
/* The log quotes this many bytes of a malformed answer. */
#define QUOTE_MAX	200

/* Creating the file keeps a concurrent run from choosing the same name. */
static char *
create_numbered_history_file(const char *stem)
{
	for (unsigned int number = 1;; number++) {
		char *path;
		int fd;

		if (asprintf(&path, "%s-%u.tsv", stem, number) == -1)
			err(EX_OSERR, NULL);
		fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
		if (fd != -1) {
			(void)close(fd);
			return path;
		}
		if (errno != EEXIST)
			err(exit_status_for_create(errno), "%s", path);
		free(path);
	}
}

static FILE *
create_file(const char *path)
{
	FILE *file = fsdur_fopen_private_output(path);

	if (file == NULL || fcntl(fileno(file), F_SETFL, O_APPEND) == -1)
		err(exit_status_for_create(errno), "%s", path);
	return file;
}

void
recorder_init(struct recorder *recorder, const char *path, const char *stem)
{
	struct stat st;

	*recorder = (struct recorder){ 0 };
	if (path == NULL)
		recorder->history_path = create_numbered_history_file(stem);
	else if (strcmp(path, "-") == 0 ||
	    (stat(path, &st) == 0 && !S_ISREG(st.st_mode)))
		errx(EX_USAGE, "-o %s: the history must be a regular file, "
		    "because it is read again", path);
	else
		recorder->history_path = strdup(path);
	if (recorder->history_path == NULL || asprintf(&recorder->log_path,
	    "%s.log", recorder->history_path) == -1)
		err(EX_OSERR, NULL);
	recorder->history = create_file(recorder->history_path);
	recorder->log = create_file(recorder->log_path);
}

void
recorder_release(struct recorder *recorder)
{
	(void)fclose(recorder->history);
	(void)fclose(recorder->log);
	free(recorder->history_path);
	free(recorder->log_path);
	buf_release(&recorder->escaped);
}

static void
write_time(FILE *history, struct mono time, char separator)
{
	fprintf(history, "%" PRId64 ".%09" PRId64 "%c", time.ns / NUM_NS_PER_S,
	    time.ns % NUM_NS_PER_S, separator);
}

static void
write_escaped(struct recorder *recorder, FILE *history, const char *text)
{
	struct buf *escaped = &recorder->escaped;

	if (*text == '\0')
		fputc('-', history);
	while (*text != '\0') {
		size_t len = strnlen(text, PIECE_LEN);

		escaped->len = 0;
		if (hist_escape_tsv(escaped, text, len) == -1)
			err(EX_OSERR, NULL);
		fwrite(escaped->data, 1, escaped->len, history);
		text += len;
	}
}

static void
keep_first_error(struct recorder *recorder)
{
	if (recorder->write_errno == 0 && ferror(recorder->history))
		recorder->write_errno = errno;
}

static void
write_operation(struct recorder *recorder, FILE *history, const char *process,
    struct mono start, const struct request *request,
    const struct answer *answer)
{
	write_time(history, start, '\t');
	if (answer->outcome == OP_INFO)
		fputs("-\t", history);
	else
		write_time(history, mono_now(), '\t');
	write_escaped(recorder, history, process);
	fprintf(history, "\t%s\t%s\t%s\t", request->function, request->key,
	    request->argument);
	write_escaped(recorder, history, answer->result);
	fprintf(history, "\t%s\n", op_outcome_name(answer->outcome));
}

void
recorder_add(struct recorder *recorder, const char *process, struct mono start,
    const struct request *request, const struct answer *answer)
{
	write_operation(recorder, recorder->history, process, start, request,
	    answer);
	keep_first_error(recorder);
	recorder->outcomes[answer->outcome]++;
}

void
recorder_mark_end_of_load(struct recorder *recorder)
{
	fputs(HIST_FINAL_COMMENT, recorder->history);
	write_time(recorder->history, mono_now(), '\n');
	keep_first_error(recorder);
}

/* Seek to just after the first newline at or beyond this offset. */
static void
seek_to_next_line(int fd, off_t offset)
{
	char block[BUFSIZ];
	const char *newline = NULL;
	ssize_t len;

	while (newline == NULL &&
	    (len = pread(fd, block, sizeof(block), offset)) > 0) {
		newline = memchr(block, '\n', (size_t)len);
		offset += newline == NULL ? len : newline + 1 - block;
	}
	(void)lseek(fd, offset, SEEK_SET);
}

static int
copy_lines(const char *path, off_t skipped_len, int to_fd)
{
	int from_fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t len;

	if (from_fd == -1)
		return -1;
	if (skipped_len > 0)
		seek_to_next_line(from_fd, skipped_len);
	do
		len = sendfile(to_fd, from_fd, NULL, INT_MAX);
	while (len > 0);
	(void)close(from_fd);
	return len == 0 ? 0 : -1;
}

FILE *
recorder_copy_history(struct recorder *recorder, off_t skipped_len)
{
	int fd = memfd_create("history", MFD_CLOEXEC);
	FILE *copy = NULL;

	if (fd == -1)
		return NULL;
	if (recorder_flush(recorder) == 0 &&
	    copy_lines(recorder->history_path, skipped_len, fd) == 0)
		copy = fdopen(fd, "a+");
	if (copy == NULL)
		(void)close(fd);
	return copy;
}

void
recorder_copy_pending_op(struct recorder *recorder, FILE *copy,
    const char *process, struct mono start, const struct request *request)
{
	const struct answer unknown = { OP_INFO, "" };

	write_operation(recorder, copy, process, start, request, &unknown);
}

void
recorder_log_restart(struct recorder *recorder, const char *process,
    const char *reason, const struct buf *received)
{
	struct buf *quote = &recorder->escaped;

	fprintf(recorder->log, "lincheck: client %s: %s", process, reason);
	quote->len = 0;
	if (received->len > 0 && op_print_text((const char *)received->data,
	    received->len, true, QUOTE_MAX, quote) == 0)
		fprintf(recorder->log, ": %.*s", (int)quote->len, quote->data);
	fputc('\n', recorder->log);
	(void)fflush(recorder->log);
}

int
recorder_flush(struct recorder *recorder)
{
	(void)fflush(recorder->history);
	keep_first_error(recorder);
	if (recorder->write_errno == 0)
		return 0;
	errno = recorder->write_errno;
	return -1;
}
