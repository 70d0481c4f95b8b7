/*
 * shell: find the code in a command: the script of "sh -c", also after env or
 * timeout; a script in a file; or a program in another language.
 *
 * Source:  sh(1p) and bash(1), "Options"; execve(2), "Interpreter scripts".
 */
#ifndef CMD_QPOP_WORDS_SHELL_H
#define CMD_QPOP_WORDS_SHELL_H

#include <stdbool.h>

#define SHELL_FILE_MAX	65536U

/* The programs of those languages, as a pattern for FNM_EXTMATCH. */
#define SHELL_INTERPRETER	"@(python*([0-9.])|node?(js)|perl|ruby)"

/* Return the first script, which its $0, $1 and so on follow; or NULL. */
char *const	*shell_find_script(char *const *command);

/*
 * If the command, which is found at this path, is a shell script or "sh file",
 * return the first SHELL_FILE_MAX bytes of the script, and set *arguments to
 * the words after it.  The text becomes the caller's.  Otherwise, and after any
 * failure, return NULL.
 */
char	*shell_read_script(char *const *command, const char *path,
	    char *const **arguments);

/* Is this word of the command the code of "python3 -c", "node -e" and so on? */
bool	shell_is_foreign_code(char *const *command, char *const *word);

#endif /* CMD_QPOP_WORDS_SHELL_H */
