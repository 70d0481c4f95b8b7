/*
 * msgjson: bytes as a message in JSON, as qpush -J reads it.  A message that
 * is taken is the same when it is written and read again, and json-c would
 * read and write it the same way.
 *
 * Words:   lib/qcli/msgjson.c
 */

#include <stdbool.h>
#include <string.h>

#include <json-c/json.h>

#include "lib/jsonline.h"
#include "lib/qcli/msgjson.h"
#include "fuzz.h"

static void
same(const void *a, size_t a_len, const void *b, size_t b_len)
{
	must((a == NULL) == (b == NULL));
	must(a == NULL || (a_len == b_len &&
	    (a_len == 0 || memcmp(a, b, a_len) == 0)));
}

static void
same_message(const struct queue_message *m, const struct queue_message *n)
{
	same(m->payload, m->payload_len, n->payload, n->payload_len);
	same(m->key, m->key_len, n->key, n->key_len);
	same(m->id, m->id_len, n->id, n->id_len);
	must(m->ts_ns == n->ts_ns && m->due_ns == n->due_ns);
}

/* A blank before the text leaves it to json-c. */
static int
read_by_tree(struct msgjson *j, const void *text, size_t len,
    struct queue_message *m)
{
	struct buf copy = { 0 };
	const char *why;
	int rc;

	must(buf_put_byte(&copy, ' ') == 0 && buf_put(&copy, text, len) == 0);
	rc = msgjson_get(j, copy.data, copy.len, m, &why);
	buf_release(&copy);
	return rc;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct msgjson j = { 0 }, again = { 0 };
	struct queue_message m, n;
	struct buf begun = { 0 }, line = { 0 };
	const char *why = NULL;

	if (msgjson_get(&j, data, size, &m, &why) == -1) {
		must(why != NULL && read_by_tree(&again, data, size, &n) == -1);
		goto out;
	}
	must(read_by_tree(&again, data, size, &n) == 0);
	same_message(&m, &n);
	/* Without an id it would get one of a queue. */
	if (m.id == NULL) {
		m.id = "";
		m.id_len = 0;
	}
	must(msgjson_begin(&begun, NULL, &m) == 0 &&
	    msgjson_end(&FRAME_LINES, &line, &begun, NULL) == 0);
	must(memchr(line.data, '\n', line.len) == line.data + line.len - 1);
	must(msgjson_get(&again, line.data, line.len - 1, &n, &why) == 0);
	same_message(&m, &n);
	must(read_by_tree(&again, line.data, line.len, &n) == 0);
	same_message(&m, &n);
	must(jsonline_write(&begun, json_object_get(again.object)) == 0);
	same(line.data, line.len, begun.data, begun.len);
out:
	buf_release(&begun);
	buf_release(&line);
	msgjson_release(&j);
	msgjson_release(&again);
	return 0;
}
