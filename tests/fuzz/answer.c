/*
 * answer: bytes as the answer of a worker.  Its reason is safe in a listing.
 *
 * Words:   cmd/qpop/worker_answer.c
 */

#include <string.h>

#include "fuzz.h"
#include "cmd/qpop/worker_answer.h"
#include "lib/base/buf.h"
#include "lib/base/utf8.h"

static void
decode(const char *prefix, const uint8_t *data, size_t size, bool numbered)
{
	struct buf line = { 0 };
	struct answer a;
	size_t step;

	must(buf_put_str(&line, prefix) == 0 &&
	    buf_put(&line, data, size) == 0 && buf_put_byte(&line, '\n') == 0);
	if (answer_decode(&a, (char *)line.data, line.len, numbered) == 0) {
		must(a.status >= 0 && a.status <= 255);
		must(strncmp(a.text, a.reason, strlen(a.reason)) == 0);
		for (const char *p = a.reason; *p != '\0'; p += step) {
			step = utf8_char_len(p, strlen(p));
			must(step > 0 && (unsigned char)*p >= ' ');
		}
	} else {
		must(prefix[0] == '\0');
	}
	buf_release(&line);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	decode("", data, size, false);
	decode("", data, size, true);
	decode("7 1 ", data, size, true);
	return 0;
}
