/*
 * script_scan: read a shell script once, to learn how it gets its message.
 *
 * Source:  sh(1p), "Shell Grammar".
 * Errors:  Any text is accepted.  The program ends if it has no memory.
 */
#ifndef CMD_QPOP_COMMAND_SCRIPT_SCAN_H
#define CMD_QPOP_COMMAND_SCRIPT_SCAN_H

#include <stdbool.h>

/* The parameters that the shell itself expands; awk's '$1' is not one. */
enum {
	SCRIPT_NAME = 1,	/* $0 */
	SCRIPT_FIRST = 2,	/* $1 */
	SCRIPT_LATER = 4,	/* $2 to $9 */
	SCRIPT_LIST = 8,	/* $@ or $* */
	SCRIPT_INDIRECT = 16,	/* $#, ${!i}, $argv, or "for" without "in" */
	SCRIPT_LENGTH = 32,	/* ${#1} */
	SCRIPT_VARIABLE = 64,	/* $Q_ID and so on */
	SCRIPT_NUMBERED = SCRIPT_NAME | SCRIPT_FIRST | SCRIPT_LATER,
	SCRIPT_ALL = SCRIPT_LIST | SCRIPT_INDIRECT,
};

/* The caller sets the first three fields, and clears the others. */
struct script {
	const char *text;
	bool has_arguments;	/* "${1:-/dev/stdin}" then names a file. */
	/* A read loop counts only if nothing reads stdin before it. */
	bool loop_must_be_first;

	unsigned int expands;
	/* Parameters anywhere in the text, even in quotes or comments. */
	unsigned int mentions;
	bool is_unclear;	/* Quoted text may be code, as with eval. */
	bool shifts, loops;
	bool is_fixed;		/* See SCRIPT_FIXED. */
	/* The script sources a file, which sees the arguments. */
	bool reads_file;
	/* The script has "set --", or defines a function. */
	bool sets_arguments;
	bool skips_last_line;	/* "while read" reads its standard input. */
};

void	script_analyze(struct script *script);

enum script_reach {
	SCRIPT_FIXED,		/* The script uses only $1, $2 and so on. */
	SCRIPT_PERHAPS_FIXED,	/* The script is unclear, or also uses "$@". */
	SCRIPT_NOT_FIXED,	/* The script uses all arguments, or none. */
};

enum script_reach script_guess_argument_use(const struct script *script);

#endif /* CMD_QPOP_COMMAND_SCRIPT_SCAN_H */
