/*
 * find_shell_script: find the code in a command: the script of "sh -c", also
 * after env or timeout; a script in a file; or a program in another language.
 *
 * Source:  sh(1p) and bash(1), "Options"; execve(2), "Interpreter scripts".
 */
#ifndef CMD_QPOP_COMMAND_FIND_SHELL_SCRIPT_H
#define CMD_QPOP_COMMAND_FIND_SHELL_SCRIPT_H

#include <fnmatch.h>
#include <stdbool.h>

#define SHELL_FILE_MAX	65536U

/* The interpreters of other languages, as a pattern for FNM_EXTMATCH. */
#define SHELL_INTERPRETER	"@(python*([0-9.])|node?(js)|perl|ruby)"
/* These programs run the command that follows, with their standard input. */
#define SHELL_WRAPPER	"?(*/)@(chrt|doas|env|flock|ionice|nice|nohup|" \
			"setsid|stdbuf|sudo|taskset|timeout|time)"
#define SHELL_WRAPPER_OPTION	"@(-*|*=*|[0-9]*([-0-9.,])?([smhd]))"

/*
 * Match a shell pattern.  Regular expressions are avoided, because glibc's
 * regcomp(3) can crash when it runs out of memory.
 */
static inline bool
matches(const char *word, const char *pattern)
{
	return fnmatch(pattern, word, FNM_EXTMATCH) == 0;
}

/* Return the place of the first "sh -c" script in the command, or NULL. */
char *const	*shell_find_inline_script(char *const *command);

/*
 * If the command, which is found at this path, is a shell script or "sh file",
 * also after wrappers, return the first SHELL_FILE_MAX bytes of the script, and
 * set *arguments to the words after it.  The text lasts until the next call.
 * Otherwise, and after any failure, return NULL.
 */
char	*shell_read_script_file(char *const *command, const char *path,
	    char *const **arguments);

/* Is this word of the command the code of "python3 -c", "node -e" and so on? */
bool	is_inline_interpreter_code(char *const *command, char *const *word);

#endif /* CMD_QPOP_COMMAND_FIND_SHELL_SCRIPT_H */
