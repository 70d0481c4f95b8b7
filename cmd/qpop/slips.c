/*
 * slips: command lines with which the command never sees its message.  Such a
 * command succeeds, and the queue is emptied without any work.  These are guesses
 * about a script, so they only warn.
 */

#include <err.h>
#include <regex.h>
#include <string.h>

#include "run.h"

static bool
matches(const char *text, const char *pattern)
{
	regex_t r;
	bool found;

	if (regcomp(&r, pattern, REG_EXTENDED | REG_NOSUB) != 0)
		return false;
	found = regexec(&r, text, 0, NULL, 0) == 0;
	regfree(&r);
	return found;
}

static char *const *
find_word(char *const *words, const char *pattern)
{
	for (; words != NULL && *words != NULL; words++)
		if (matches(*words, pattern))
			return words;
	return NULL;
}

/* The script of "sh -c", followed by its $0, $1 and so on; or NULL. */
static char *const *
find_script(char *const *command)
{
	char *const *word = find_word(find_word(command,
	    "(^|/)(a|ba|da|k|mk|z)?sh$"), "^-[a-z]*c[a-z]*$");

	return word == NULL || word[1] == NULL || strcmp(word[1], "{}") == 0 ?
	    NULL : word + 1;
}

static void
check_argument(char *const *script)
{
	if (script[1] == NULL || (strcmp(script[1], "{}") == 0 &&
	    script[2] == NULL)) {
		if (!matches(*script, "\\$\\{?0"))
			warnx("the message becomes $0 of the script, not $1; "
			    "put the word sh after the script");
	} else if (!matches(*script, "\\$[{#!]*[0-9@*Q]|for |\\. |source ")) {
		warnx("the script does not use its message; -x passes it as "
		    "\"$1\"");
	}
}

bool
slips_check(const struct options *o)
{
	char *const *script = o->quiet ? NULL : find_script(o->command);

	if (o->argument && script != NULL)
		check_argument(script);
	if (o->argument || o->quiet || o->worker)
		return false;
	/* Some programs have a {} or a $1 of their own. */
	if (find_word(o->command, "(^|[ \"'])\\{\\}($|[ \"';])") != NULL &&
	    find_word(o->command, "xargs|find|parallel|jq|python|node|perl") ==
	    NULL)
		warnx("{} stands for the message only with -x");
	if (script == NULL)
		return false;
	if ((script[1] == NULL || script[2] == NULL) &&
	    matches(*script, "\\$\\{?[1@*]") &&
	    !matches(*script, "awk|perl|sh -c|set (--|\\$)|\\(\\)"))
		warnx("the script uses $1, which is the message only with -x");
	/* read(1) fails on a last line without a newline. */
	return o->batch == 1 && !o->json &&
	    matches(*script, "while [^;|\n]*read[^;|\n]*[;\n]");
}
