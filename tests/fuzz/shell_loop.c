/*
 * shell_loop: bytes as a shell script that qpop reads.  The reading always
 * ends, finds no "while read" once stdin has been replaced, and invents no
 * parameter.
 *
 * Words:   cmd/qpop/command/script_scan.c cmd/qpop/command/shell_token.c
 */

#include "fuzz.h"
#include "cmd/qpop/command/script_scan.h"
#include "lib/base/buf.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char redirection[] = "exec <file\n";
	struct script script = { .has_arguments = size % 2 == 0,
	    .loop_must_be_first = size % 4 < 2 };
	struct buf text = { 0 };

	must(buf_put_str(&text, redirection) == 0 &&
	    buf_put(&text, data, size) == 0 && buf_put_byte(&text, '\0') == 0);
	script.text = (const char *)text.data;
	script_analyze(&script);
	must(!script.skips_last_line);
	must((script.expands & ~script.mentions & ~SCRIPT_INDIRECT) == 0);
	buf_release(&text);
	return 0;
}
