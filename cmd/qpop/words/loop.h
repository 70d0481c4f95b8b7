/*
 * loop: guess whether a shell script reads its standard input with "while
 * read", which skips a last line that has no newline.
 *
 * Source:  sh(1p), "Token Recognition" and "Shell Grammar".
 * Errors:  None.  Any text is accepted; if in doubt, the answer is no.
 */
#ifndef CMD_QPOP_WORDS_LOOP_H
#define CMD_QPOP_WORDS_LOOP_H

#include <stdbool.h>

struct loop_script {
	const char *text;
	bool has_arguments;	/* "${1:-/dev/stdin}" then names a file. */
	bool loop_must_be_first;	/* Nothing may read stdin before it. */
};

bool	loop_skips_last_line(const struct loop_script *script);

#endif /* CMD_QPOP_WORDS_LOOP_H */
