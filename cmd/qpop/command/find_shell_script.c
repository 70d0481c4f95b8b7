/* find_shell_script: find the script or the foreign code in a command line. */

#include "find_shell_script.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/durable_file.h"
#include "lib/proc/child.h"

#define HEAD_SIZE	256U	/* Linux reads no more of a line with "#!". */

static bool
is_shell(const char *word)
{
	return matches(basename(word),
	    "@(ash|?(r)bash|?(t)csh|dash|fish|?(m)ksh|ksh93|posh|sh|yash|zsh)");
}

static bool
takes_argument(const char *option)
{
	if (option[1] != '-')
		return strpbrk(option, "oO") != NULL;
	return strcmp(option, "--rcfile") == 0 ||
	    strcmp(option, "--init-file") == 0;
}

/* The first operand of a shell is a script with -c, and otherwise a file. */
static char *const *
find_operand(char *const *word, bool wants_c)
{
	bool has_c = false;

	for (; *word != NULL; word++) {
		const char *option = *word;

		if (option[0] != '-' && option[0] != '+')
			return has_c == wants_c ? word : NULL;
		if (option[1] != '-' && strchr(option, 'c') != NULL)
			has_c = true;
		if (takes_argument(option) && word[1] != NULL)
			word++;
	}
	return NULL;
}

char *const *
shell_find_inline_script(char *const *command)
{
	char *const *script = NULL;

	for (; *command != NULL && script == NULL; command++)
		if (is_shell(*command))
			script = find_operand(command + 1, true);
	return script;
}

/* --- script files --------------------------------------------------------- */

/* A text without "#!" is run by sh, too.  A binary has a NUL near its start. */
static bool
is_shell_script_text(const char *text, size_t len)
{
	char head[HEAD_SIZE], *rest = head + strlen("#!");

	if (strlcpy(head, text, sizeof(head)) < MIN(len, sizeof(head) - 1))
		return false;
	if (strncmp(head, "#!", 2) != 0)
		return true;
	head[strcspn(head, "\n")] = '\0';
	while (rest != NULL)
		if (is_shell(strsep(&rest, " \t")))
			return true;
	return false;
}

/* The wrapped command is the first word that names a program. */
static char *
read_script_after_wrapper(char *const *wrapper, char *const **arguments)
{
	bool needs_lock_file = matches(*wrapper, "*flock");

	for (char *const *word = wrapper + 1; *word != NULL; word++) {
		char *path, *text;

		if (matches(*word, SHELL_WRAPPER_OPTION))
			continue;
		path = needs_lock_file ? NULL : child_find_in_path(*word);
		needs_lock_file = false;
		if (path == NULL)
			continue;
		text = shell_read_script_file(word, path, arguments);
		free(path);
		return text;
	}
	return NULL;
}

char *
shell_read_script_file(char *const *command, const char *path,
    char *const **arguments)
{
	char *const *operand = NULL;
	static char text[SHELL_FILE_MAX + 1];
	struct stat st;
	ssize_t len;
	int fd;

	if (matches(command[0], SHELL_WRAPPER))
		return read_script_after_wrapper(command, arguments);
	if (is_shell(command[0]))
		operand = find_operand(command + 1, false);
	if (operand != NULL) {
		command = operand;
		path = *operand;
	}
	/* Merely opening a FIFO or a device can have an effect. */
	if (stat(path, &st) == -1 || !S_ISREG(st.st_mode))
		return NULL;
	fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd == -1)
		return NULL;
	len = fsdur_pread_all(fd, text, SHELL_FILE_MAX, 0);
	(void)close(fd);
	if (len == -1)
		return NULL;
	text[len] = '\0';
	*arguments = command + 1;
	if (operand == NULL && !is_shell_script_text(text, (size_t)len))
		return NULL;
	return text;
}

/* --- other languages ------------------------------------------------------ */

bool
is_inline_interpreter_code(char *const *command, char *const *word)
{
	if (word == command ||
	    !matches(word[-1], "@(-*([[:alnum:]])[ceEp]|--eval|--print)"))
		return false;
	/* After "python3 script.py", an option belongs to that script. */
	while (word > command && word[-1][0] == '-')
		word--;
	return word > command && matches(word[-1], "?(*/)" SHELL_INTERPRETER);
}
