/*
 * shell_loop: bytes as a shell script, in which qpop looks for "while read".
 * The search always ends, and finds no loop once stdin has been replaced.
 *
 * Words:   cmd/qpop/words/loop.c
 */

#include "cmd/qpop/words/loop.h"
#include "fuzz.h"
#include "lib/buf.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char redirection[] = "exec <file\n";
	struct loop_script script = { .has_arguments = size % 2 == 0,
	    .loop_must_be_first = size % 4 < 2 };
	struct buf text = { 0 };

	must(buf_put_str(&text, redirection) == 0 &&
	    buf_put(&text, data, size) == 0 && buf_put_byte(&text, '\0') == 0);
	script.text = (const char *)text.data;
	must(!loop_skips_last_line(&script));
	buf_release(&text);
	return 0;
}
