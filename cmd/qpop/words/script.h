/*
 * script: guess how the script of "sh -c" reaches its arguments.
 *
 * Source:  sh(1p), "Quoting" and "Shell Commands".
 * Errors:  The program ends if it has no memory.
 */
#ifndef CMD_QPOP_WORDS_SCRIPT_H
#define CMD_QPOP_WORDS_SCRIPT_H

#include <stdbool.h>

enum script_reach {
	SCRIPT_FIXED,		/* It uses only $1, $2 and so on. */
	SCRIPT_PERHAPS_FIXED,	/* We cannot tell, or it does both. */
	SCRIPT_NOT_FIXED,	/* It walks through them, or uses none. */
};

enum script_reach script_guess_reach(const char *script);

/* Does the shell itself expand $1, $@ or $*?  In single quotes it does not. */
bool	script_uses_first_argument(const char *script);

#endif /* CMD_QPOP_WORDS_SCRIPT_H */
