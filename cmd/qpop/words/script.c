/* script: see script.h.  Patterns are the shell's; regcomp(3) can crash. */

#include "script.h"

#include <err.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "lib/exits.h"

#define BLANKS		" \t"
#define SEPARATORS	";&|()`\n"
#define MASK		'_'
#define NESTING_MAX	64U
#define ANY_ARGUMENT	"*$?({)[0-9]*"

static bool
matches(const char *text, const char *pattern)
{
	return fnmatch(pattern, text, FNM_EXTMATCH) == 0;
}

static bool
names_all_arguments(const char *code)
{
	return matches(code, "*$[@*#]*") || matches(code, "*${[@*!]*") ||
	    matches(code, "*${#[@*}]*") ||
	    matches(code, "*$?({)@(argv|BASH_ARGV)*");
}

/* --- text and code ------------------------------------------------------- */

/* Mask the bytes before the first of the ends.  Return the place of that. */
static char *
mask_until(char *at, const char *ends)
{
	size_t len = strcspn(at, ends);

	memset(at, MASK, len);
	return at + len;
}

/*
 * If a comment, an escape or single quotes begin here, mask them and return
 * their end.  Otherwise return NULL.
 */
static char *
mask_literal(char *at, bool begins_word, bool is_quoted)
{
	if (*at == '\\' && at[1] != '\0') {
		memset(at, at[1] == '\n' ? ' ' : MASK, 2);
		return at + 2;
	}
	if (is_quoted)
		return NULL;
	if (*at == '#' && begins_word)
		return mask_until(at, "\n");
	if (*at != '\'')
		return NULL;
	at = mask_until(at + 1, "'");
	return *at == '\0' ? at : at + 1;
}

/*
 * Mask whatever is text to the shell, so that no word of it looks like a
 * command.  Parameters and $(commands) within double quotes stay.
 */
static void
mask_text(char *script)
{
	/* For each open parenthesis: are we within double quotes? */
	bool is_quoted[NESTING_MAX] = { false };
	char *at = script, previous = ' ';
	size_t depth = 0;

	while (*at != '\0') {
		bool begins_word = strchr(BLANKS SEPARATORS, previous) != NULL;
		char *next = mask_literal(at, begins_word, is_quoted[depth]);

		if (next != NULL) {
			at = next;
			previous = at[-1];
			continue;
		}
		if (*at == '"')
			is_quoted[depth] = !is_quoted[depth];
		else if (*at == '(' && depth + 1 < NESTING_MAX &&
		    (!is_quoted[depth] || previous == '$'))
			is_quoted[++depth] = false;
		else if (*at == ')' && depth > 0 && !is_quoted[depth])
			depth--;
		else if (is_quoted[depth] && strchr(";&|()\n", *at) != NULL)
			*at = MASK;
		previous = *at++;
	}
}

bool
script_uses_first_argument(const char *script)
{
	char *code = strdup(script);
	bool uses;

	if (code == NULL)
		err(EX_OSERR, NULL);
	mask_text(code);
	uses = matches(code, "*$?({)[1@*]*");
	free(code);
	return uses;
}

/* --- commands ------------------------------------------------------------ */

/* What the code of a script does. */
struct findings {
	bool names_argument;	/* It has $0, $1 or a later one. */
	bool names_later_argument;	/* It has $2 or a later one. */
	bool reaches_all;	/* With "$@" or a "for" without a list. */
	bool loops;
	bool shifts;
	bool reads_file;	/* The file's commands see the arguments. */
	bool is_unclear;	/* Masked text may be code after all. */
};

/* Return the name of a command; the words after it are left in *rest. */
static const char *
find_name(char *command, char **rest, struct findings *findings)
{
	const char *word = strtok_r(command, BLANKS "<>", rest);

	while (word != NULL && matches(word, "@(if|then|elif|else|while|until|"
	    "do|{|!|time|command|builtin|*=*)")) {
		if (strcmp(word, "do") == 0)
			findings->loops = true;
		word = strtok_r(NULL, BLANKS "<>", rest);
	}
	return word == NULL ? "" : word;
}

static void
examine_command(char *command, struct findings *findings)
{
	char *rest = NULL;
	const char *name = find_name(command, &rest, findings);

	if (strcmp(name, "shift") == 0) {
		findings->shifts = true;
	} else if (strcmp(name, "for") == 0) {
		const char *variable = strtok_r(NULL, BLANKS, &rest);
		const char *next = strtok_r(NULL, BLANKS, &rest);

		if (variable != NULL && (next == NULL || matches(next, "do")))
			findings->reaches_all = true;
	} else if (matches(name, "@(.|source)")) {
		findings->reads_file = true;
	} else if (matches(name, "@(eval|trap|alias|case)")) {
		findings->is_unclear = true;
	}
}

static void
examine_script(const char *script, struct findings *findings)
{
	char *code = strdup(script), *rest = code, *command;

	if (code == NULL)
		err(EX_OSERR, NULL);
	mask_text(code);
	findings->names_argument = matches(code, ANY_ARGUMENT);
	findings->names_later_argument = matches(code, "*$?({)[2-9]*");
	findings->reaches_all = names_all_arguments(code);
	/* mask_text() knows no here-documents, backquotes or $'strings'. */
	findings->is_unclear = matches(code, "*[!<]<<[!<]*") ||
	    strchr(code, '`') != NULL || strstr(code, "$'") != NULL;
	while ((command = strsep(&rest, SEPARATORS)) != NULL)
		examine_command(command, findings);
	if (findings->loops && strstr(script, "shift") != NULL)
		findings->is_unclear = true;
	free(code);
}

/* Is there any word, even in a text, with which a script reaches them all? */
static bool
has_reaching_word(const char *script)
{
	return names_all_arguments(script) ||
	    matches(script, "*@(for |shift|. |source )*");
}

enum script_reach
script_guess_reach(const char *script)
{
	struct findings findings = { false };

	if (!matches(script, ANY_ARGUMENT))
		return SCRIPT_NOT_FIXED;
	examine_script(script, &findings);
	/* "$@" may serve only a log, while $2 names the output. */
	if (findings.reaches_all || (findings.shifts && findings.loops)) {
		if (findings.names_later_argument)
			return SCRIPT_PERHAPS_FIXED;
		return SCRIPT_NOT_FIXED;
	}
	if (!has_reaching_word(script))
		return SCRIPT_FIXED;
	if (findings.shifts || findings.reads_file || findings.is_unclear ||
	    !findings.names_argument)
		return SCRIPT_PERHAPS_FIXED;
	return SCRIPT_FIXED;
}
