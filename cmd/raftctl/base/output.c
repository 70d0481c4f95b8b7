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
ctl_stdout_failed(void)
{
	if (errno == EPIPE) {
		(void)signal(SIGPIPE, SIG_DFL);
		(void)raise(SIGPIPE);
	}
	err(EX_IOERR, "stdout");
}

void
ctl_must(int rc)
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
		ctl_stdout_failed();
}

/*
 * A reader takes half a record at the end of its input for a whole one, so no
 * signal may end us within a record.  A pipe takes up to PIPE_BUF bytes at once
 * or not at all; during a longer record, signals wait.
 */
void
ctl_record(const struct options *opt, const struct buf *record)
{
	static struct buf b;
	sigset_t before;

	b.len = 0;
	if (frame_put(&opt->how, &b, record->data, record->len) == -1)
		err(EX_OSERR, NULL);
	if (__fpending(stdout) + b.len > PIPE_BUF)
		ctl_flush();
	if (b.len <= PIPE_BUF) {
		put(&b);
		return;
	}
	ctl_block(&before);
	put(&b);
	ctl_flush();
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
}

void
ctl_column(const struct options *opt, struct buf *line, const redisReply *r,
    bool last)
{
	bool lines = opt->how.kind == FRAME_DELIM && opt->how.delim == '\n';

	ctl_must(lines ? column_put(line, r->str, r->len, last) :
	    buf_put(line, r->str, r->len));
}

void
ctl_flush(void)
{
	if (fflush(stdout) == EOF)
		ctl_stdout_failed();
}

void
ctl_flush_stream(void)
{
	struct pollfd out = { .fd = STDOUT_FILENO };

	ctl_flush();
	if (poll(&out, 1, 0) == 1 && (out.revents & POLLERR) != 0) {
		errno = EPIPE;
		ctl_stdout_failed();
	}
}

struct json_writer *
ctl_json(void)
{
	static struct json_writer writer;

	json_start(&writer);
	return &writer;
}

void
ctl_json_bytes(struct json_writer *o, const char *name, const redisReply *r)
{
	json_add_bytes(o, name, r->str, r->len);
}

void
ctl_json_text(struct json_writer *o, const char *name, const char *text)
{
	json_add_bytes(o, name, text, strlen(text));
}

void
ctl_json_record(const struct options *opt, struct json_writer *o)
{
	ctl_must(json_finish(o));
	ctl_record(opt, &o->text);
}

void
ctl_json_line(struct json_writer *o)
{
	static const struct options lines = { .how = { FRAME_DELIM, '\n' } };

	ctl_json_record(&lines, o);
}
