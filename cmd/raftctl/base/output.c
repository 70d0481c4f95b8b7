/* output: write whole records to standard output, and exit if that fails. */

#include "output.h"

#include <err.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <string.h>
#include <unistd.h>

#include "signals.h"
#include "lib/base/exits.h"
#include "lib/cli/column_escape.h"

/*
 * A node that goes away must not end us; a reader of our output that goes away
 * ends us as it would any filter.
 */
void
ctl_exit_on_stdout_error(void)
{
	if (errno == EPIPE) {
		(void)signal(SIGPIPE, SIG_DFL);
		(void)raise(SIGPIPE);
	}
	err(EX_IOERR, "stdout");
}

void
ctl_check_alloc(int rc)
{
	if (rc != 0)
		err(EX_OSERR, NULL);
}

/* When the output is buffered by lines, fwrite(3) may count what it has lost. */
static void
put(const struct buf *b)
{
	if (b->len > 0 && (fwrite(b->data, 1, b->len, stdout) != b->len ||
	    ferror(stdout)))
		ctl_exit_on_stdout_error();
}

/*
 * A reader takes half a record at the end of its input for a whole one, so no
 * signal may end us within a record.  A pipe takes up to PIPE_BUF bytes at once
 * or not at all; during a longer record, signals wait.
 */
void
ctl_print_record(const struct options *opt, const struct buf *record)
{
	static struct buf b;
	sigset_t before;

	b.len = 0;
	if (frame_put(&opt->framing, &b, record->data, record->len) == -1)
		err(EX_OSERR, NULL);
	if (__fpending(stdout) + b.len > PIPE_BUF)
		ctl_flush_stdout();
	if (b.len <= PIPE_BUF) {
		put(&b);
		return;
	}
	ctl_block_signals(&before);
	put(&b);
	ctl_flush_stdout();
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
}

void
ctl_add_column(const struct options *opt, struct buf *line,
    const redisReply *reply, bool last)
{
	bool lines = opt->framing.kind == FRAME_DELIM &&
	    opt->framing.delim == '\n';

	ctl_check_alloc(lines ? column_put(line, reply->str, reply->len, last) :
	    buf_put(line, reply->str, reply->len));
}

void
ctl_flush_stdout(void)
{
	if (fflush(stdout) == EOF)
		ctl_exit_on_stdout_error();
}

void
ctl_flush_and_check_reader(void)
{
	struct pollfd out = { .fd = STDOUT_FILENO };

	ctl_flush_stdout();
	if (poll(&out, 1, 0) == 1 && (out.revents & POLLERR) != 0) {
		errno = EPIPE;
		ctl_exit_on_stdout_error();
	}
}

struct json_writer *
ctl_json_begin(void)
{
	static struct json_writer writer;

	json_start(&writer);
	return &writer;
}

void
ctl_json_add_reply(struct json_writer *json, const char *name,
    const redisReply *reply)
{
	json_add_bytes(json, name, reply->str, reply->len);
}

void
ctl_json_add_text(struct json_writer *json, const char *name, const char *text)
{
	json_add_bytes(json, name, text, strlen(text));
}

void
ctl_json_print_record(const struct options *opt, struct json_writer *json)
{
	ctl_check_alloc(json_finish(json));
	ctl_print_record(opt, &json->text);
}

void
ctl_json_print_line(struct json_writer *json)
{
	static const struct options lines =
	    { .framing = { FRAME_DELIM, '\n' } };

	ctl_json_print_record(&lines, json);
}
