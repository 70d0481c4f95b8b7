/* output: what goes to stdout: records, lines, JSON. */

#include "qctl.h"

#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/cli/column_escape.h"
#include "lib/qcli/msgjson.h"

#define OUT_FULL	262144		/* bytes gathered before a write */

static struct buf out;
static struct json_writer shared_writer;

static void
full(int rc)
{
	if (rc == -1)
		err(EX_OSERR, NULL);
	if (out.len >= OUT_FULL)
		flush_output();
}

void
flush_output(void)
{
	size_t done = 0;
	ssize_t n;

	if (fflush(stdout) == EOF)
		err(EX_IOERR, "stdout");
	for (; done < out.len; done += (size_t)n)
		if ((n = write(STDOUT_FILENO, out.data + done,
		    out.len - done)) == -1)
			err(EX_IOERR, "stdout");
	out.len = 0;
}

void
put_column(const void *data, size_t len, bool last)
{
	static struct buf b;

	b.len = 0;
	if (column_put(&b, data, len, last) == -1)
		err(EX_OSERR, NULL);
	if (b.len > 0)
		(void)fwrite(b.data, 1, b.len, stdout);
}

void
put_record(const struct options *o, const struct queue_message *m)
{
	full(frame_put(&o->frame, &out, m->payload, m->payload_len));
}

/* --- JSON ---------------------------------------------------------------- */

struct json_writer *
start_json(void)
{
	json_start(&shared_writer);
	return &shared_writer;
}

struct json_writer *
start_message_json(const struct queue *q, const struct queue_message *m)
{
	msgjson_start(&shared_writer, q, m);
	return &shared_writer;
}

void
put_json(struct json_writer *writer)
{
	full(msgjson_finish(writer, &FRAME_LINES, &out));
}

void
put_json_record(const struct options *o, struct json_writer *writer)
{
	full(msgjson_finish(writer, &o->frame, &out));
}
