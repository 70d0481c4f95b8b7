/* shell: see shell.h. */

#include "shell.h"

#include <sys/stat.h>

#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/fsdur.h"

#define HEAD_SIZE	256U	/* Linux reads no more of a line with "#!". */

static bool
is_shell(const char *word)
{
	static const char *const shells[] = { "ash", "bash", "csh", "dash",
	    "fish", "ksh", "ksh93", "mksh", "posh", "rbash", "sh", "tcsh",
	    "yash", "zsh" };
	const char *slash = strrchr(word, '/');

	if (slash != NULL)
		word = slash + 1;
	for (size_t i = 0; i < sizeof(shells) / sizeof(*shells); i++)
		if (strcmp(word, shells[i]) == 0)
			return true;
	return false;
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
shell_find_script(char *const *command)
{
	char *const *script = NULL;

	for (; *command != NULL && script == NULL; command++)
		if (is_shell(*command))
			script = find_operand(command + 1, true);
	return script;
}

/* --- script files -------------------------------------------------------- */

/* A text without "#!" is run by sh, too.  A binary has a NUL near its start. */
static bool
is_run_by_shell(int fd)
{
	char head[HEAD_SIZE], *rest = head + strlen("#!");
	ssize_t len = fsdur_pread_all(fd, head, sizeof(head) - 1, 0);

	if (len == -1 || memchr(head, '\0', (size_t)len) != NULL)
		return false;
	head[len] = '\0';
	if (strncmp(head, "#!", 2) != 0)
		return true;
	head[strcspn(head, "\n")] = '\0';
	while (rest != NULL)
		if (is_shell(strsep(&rest, " \t")))
			return true;
	return false;
}

static char *
read_text(int fd)
{
	char *text = malloc(SHELL_FILE_MAX + 1);
	ssize_t len = -1;

	if (text != NULL)
		len = fsdur_pread_all(fd, text, SHELL_FILE_MAX, 0);
	if (len == -1) {
		free(text);
		return NULL;
	}
	text[len] = '\0';
	return text;
}

char *
shell_read_script(char *const *command, const char *path,
    char *const **arguments)
{
	char *const *operand = NULL;
	char *text = NULL;
	struct stat st;
	int fd;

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
	if (operand != NULL || is_run_by_shell(fd))
		text = read_text(fd);
	(void)close(fd);
	*arguments = command + 1;
	return text;
}

/* --- other languages ----------------------------------------------------- */

static bool
matches(const char *word, const char *pattern)
{
	return fnmatch(pattern, word, FNM_EXTMATCH) == 0;
}

bool
shell_is_foreign_code(char *const *command, char *const *word)
{
	if (word == command ||
	    !matches(word[-1], "@(-*([[:alnum:]])[ceEp]|--eval|--print)"))
		return false;
	/* After "python3 script.py", an option belongs to that script. */
	while (word > command && word[-1][0] == '-')
		word--;
	return word > command && matches(word[-1], "?(*/)" SHELL_INTERPRETER);
}
