/*
 * shell_loop: bytes as a shell script, in which qpop looks for "while read".
 * The search always ends, and stays within the text.
 *
 * Words:   cmd/qpop/words/loop.c
 */

#include <string.h>

#include "cmd/qpop/words/loop.h"
#include "fuzz.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct loop_script script = { .has_arguments = size % 2 == 0 };
	struct buf text = { 0 };
	bool skips;

	must(buf_put(&text, data, size) == 0 && buf_put_byte(&text, '\0') == 0);
	script.text = (const char *)text.data;
	skips = loop_skips_last_line(&script);
	script.loop_must_be_first = true;
	/* The more careful guess never finds more. */
	must(skips || !loop_skips_last_line(&script));
	buf_release(&text);
	return 0;
}
