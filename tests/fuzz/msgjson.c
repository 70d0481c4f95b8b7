/*
 * msgjson: bytes as a message in JSON, as qpush -J reads it.  A message that
 * is taken is the same when it is written and read again.
 *
 * Words:   lib/qcli/msgjson.c
 */

#include <stdbool.h>
#include <string.h>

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

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct msgjson j = { 0 }, again = { 0 };
	struct queue_message m, n;
	struct json_writer writer = { 0 };
	struct buf line = { 0 };
	const char *why = NULL;

	if (msgjson_parse(&j, data, size, &m, &why) == -1) {
		must(why != NULL);
		goto out;
	}
	/* Without an id it would get one of a queue. */
	if (m.id == NULL) {
		m.id = "";
		m.id_len = 0;
	}
	msgjson_start(&writer, NULL, &m);
	must(msgjson_finish(&writer, &FRAME_LINES, &line) == 0);
	must(memchr(line.data, '\n', line.len) == line.data + line.len - 1);
	must(msgjson_parse(&again, line.data, line.len - 1, &n, &why) == 0);
	same_message(&m, &n);
out:
	json_release(&writer);
	buf_release(&line);
	msgjson_release(&j);
	msgjson_release(&again);
	return 0;
}
