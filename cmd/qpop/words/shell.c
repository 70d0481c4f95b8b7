/* shell: see shell.h. */

#include "shell.h"

#include <stdbool.h>
#include <string.h>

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

/* The first operand of a shell is a script if -c is among its options. */
static char *const *
find_operand_of_c(char *const *word)
{
	bool has_c = false;

	for (; *word != NULL; word++) {
		const char *option = *word;

		if (option[0] != '-' && option[0] != '+')
			return has_c ? word : NULL;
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
			script = find_operand_of_c(command + 1);
	return script;
}
