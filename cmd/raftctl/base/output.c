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
 * raftctl ignores SIGPIPE, so that it survives a lost node.  But when the
 * reader of its output goes away, it must die like any other filter.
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

/*
 * On a line-buffered stream, fwrite(3) can fail and still return the full
 * count, so check ferror(3) too.
 */
static void
write_stdout(const struct buf *bytes)
{
	if (bytes->len > 0 &&
	    (fwrite(bytes->data, 1, bytes->len, stdout) != bytes->len ||
	    ferror(stdout)))
		ctl_exit_on_stdout_error();
}

/*
 * A reader would mistake half a record at the end of its input for a whole one,
 * so no signal may kill us within a record.  Writes of up to PIPE_BUF bytes are
 * atomic; for a longer record, signals are blocked.
 */
void
ctl_print_record(const struct options *opt, const struct buf *record)
{
	static struct buf framed;
	sigset_t old_mask;

	framed.len = 0;
	if (frame_put(&opt->framing, &framed, record->data, record->len) == -1)
		err(EX_OSERR, NULL);
	if (__fpending(stdout) + framed.len > PIPE_BUF)
		ctl_flush_stdout();
	if (framed.len <= PIPE_BUF) {
		write_stdout(&framed);
		return;
	}
	ctl_block_signals(&old_mask);
	write_stdout(&framed);
	ctl_flush_stdout();
	(void)sigprocmask(SIG_SETMASK, &old_mask, NULL);
}

void
ctl_append_field(const struct options *opt, struct buf *line,
    const redisReply *reply, bool last)
{
	bool lines = opt->framing.kind == FRAME_DELIM &&
	    opt->framing.delim == '\n';

	ctl_check_alloc(lines ?
	    column_put_escaped(line, reply->str, reply->len, last) :
	    buf_put(line, reply->str, reply->len));
}

void
ctl_flush_stdout(void)
{
	if (fflush(stdout) == EOF)
		ctl_exit_on_stdout_error();
}

void
ctl_flush_or_die_if_no_reader(void)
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
ctl_json_add_reply_text(struct json_writer *json, const char *name,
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
