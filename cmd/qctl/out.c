/* out: what goes to stdout: records, lines, JSON. */

#include "qctl.h"

#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <json-c/json.h>

#include "lib/buf.h"
#include "lib/column.h"
#include "lib/exits.h"
#include "lib/jsonline.h"
#include "lib/qcli/msgjson.h"

#define OUT_FULL	262144		/* bytes gathered before a write */

static struct buf out;
static struct buf message;	/* from json_of(), until its object is put */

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

static struct json_object *
there(struct json_object *object)
{
	if (object == NULL)
		errx(EX_OSERR, "out of memory");
	return object;
}

struct json_object *
json_of(const struct queue *q, const struct queue_message *m)
{
	return there(msgjson_begin(&message, q, m) == -1 ? NULL :
	    json_object_new_object());
}

struct json_object *
json_new(void)
{
	return there(json_object_new_object());
}

struct json_object *
json_list(void)
{
	return there(json_object_new_array());
}

void
json_append(struct json_object *list, struct json_object *value)
{
	if (json_object_array_add(list, there(value)) != 0)
		errx(EX_OSERR, "out of memory");
}

void
json_append_text(struct json_object *list, const char *text)
{
	json_append(list, json_object_new_string(text));
}

void
add_object(struct json_object *object, const char *name,
    struct json_object *value)
{
	if (json_object_object_add(object, name, there(value)) != 0)
		errx(EX_OSERR, "out of memory");
}

void
add_bytes(struct json_object *object, const char *name, const void *data,
    size_t len)
{
	if (jsonline_add_bytes(object, name, data, len) == -1)
		err(EX_OSERR, NULL);
}

void
add_text(struct json_object *object, const char *name, const char *text)
{
	add_object(object, name, json_object_new_string(text));
}

void
add_number(struct json_object *object, const char *name, int64_t v)
{
	add_object(object, name, json_object_new_int64(v));
}

void
add_bool(struct json_object *object, const char *name, bool v)
{
	add_object(object, name, json_object_new_boolean(v));
}

void
add_time(struct json_object *object, const char *name, int64_t ns)
{
	char text[MSGJSON_TIME_MAX];

	add_text(object, name, msgjson_time(ns, text));
}

void
put_json(struct json_object *object)
{
	full(msgjson_end(&FRAME_LINES, &out, &message, object));
}

void
put_json_record(const struct options *o, struct json_object *object)
{
	full(msgjson_end(&o->frame, &out, &message, object));
}
