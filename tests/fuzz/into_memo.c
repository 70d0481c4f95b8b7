/*
 * into_memo: bytes as the memo of qpop --into, after a valid beginning.  Only a
 * text with all its lines is accepted, and only for its own queue.
 *
 * Words:   cmd/qpop/sink/into/result_count_memo.c
 */

#include <string.h>

#include "fuzz.h"
#include "cmd/qpop/sink/into/result_count_memo.h"

static bool
is_accepted(const uint8_t *data, size_t size, const char *queue_id)
{
	struct buf text = { 0 };
	struct memo memo;
	bool accepted;

	must(buf_put_str(&text, "qpop-memo 1\nqueue a\n") == 0 &&
	    buf_put(&text, data, size) == 0 && buf_put_byte(&text, '\0') == 0);
	accepted = memo_parse((char *)text.data, queue_id, &memo);
	buf_release(&text);
	return accepted;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char last_line[] = "\nstamp ";

	if (is_accepted(data, size, "a"))
		must(memmem(data, size, last_line, strlen(last_line)) != NULL);
	must(!is_accepted(data, size, "b"));
	return 0;
}
