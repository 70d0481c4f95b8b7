/* output: buffer and write qctl's records, columns and JSON. */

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

/* The output is written once this many bytes are buffered. */
#define OUT_FULL	262144

static struct buf out;
static struct json_writer shared_writer;

/* Exit if appending to the output has failed, and flush a full buffer. */
static void
check_append_and_flush_if_full(int rc)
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
	ssize_t written;

	if (fflush(stdout) == EOF)
		err(EX_IOERR, "stdout");
	for (; done < out.len; done += (size_t)written)
		if ((written = write(STDOUT_FILENO, out.data + done,
		    out.len - done)) == -1)
			err(EX_IOERR, "stdout");
	out.len = 0;
}

void
print_escaped_cell(const void *data, size_t len, bool last)
{
	static struct buf escaped;

	escaped.len = 0;
	if (column_put_escaped(&escaped, data, len, last) == -1)
		err(EX_OSERR, NULL);
	if (escaped.len > 0)
		(void)fwrite(escaped.data, 1, escaped.len, stdout);
}

void
put_record(const struct options *options, const struct queue_message *message)
{
	check_append_and_flush_if_full(frame_put(&options->frame, &out,
	    message->payload, message->payload_len));
}

/* --- JSON ---------------------------------------------------------------- */

struct json_writer *
start_json(void)
{
	json_start(&shared_writer);
	return &shared_writer;
}

struct json_writer *
start_message_json(const struct queue *q, const struct queue_message *message)
{
	msgjson_start(&shared_writer, q, message);
	return &shared_writer;
}

void
put_json(struct json_writer *writer)
{
	check_append_and_flush_if_full(msgjson_finish(writer, &FRAME_LINES,
	    &out));
}

void
put_json_record(const struct options *options, struct json_writer *writer)
{
	check_append_and_flush_if_full(msgjson_finish(writer, &options->frame,
	    &out));
}
