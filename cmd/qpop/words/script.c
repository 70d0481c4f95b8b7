/* script: see script.h.  Patterns are the shell's; regcomp(3) can crash. */

#include "script.h"

#include <err.h>
#include <fnmatch.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "lib/exits.h"

#define BLANKS		" \t"
#define SEPARATORS	";&|()`\n"
#define MASK		'_'
#define NESTING_MAX	64U

static bool
matches(const char *text, const char *pattern)
{
	return fnmatch(pattern, text, FNM_EXTMATCH) == 0;
}

static bool
names_all_arguments(const char *code)
{
	return matches(code, "*$[@*#]*") || matches(code, "*${[@*!]*") ||
	    matches(code, "*${#[@*}]*") || matches(code, "*$argv*");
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

/* --- commands ------------------------------------------------------------ */

/* What the commands of a script do. */
struct findings {
	bool walks_arguments;	/* With shift, or a "for" without a list. */
	bool reads_file;	/* The file's commands see the arguments. */
	bool runs_text;		/* Masked text may be code after all. */
};

/* Return the name of a command; the words after it are left in *rest. */
static const char *
find_name(char *command, char **rest)
{
	const char *word = strtok_r(command, BLANKS, rest);

	while (word != NULL && matches(word, "@(if|then|elif|else|while|until|"
	    "do|{|!|time|command|builtin|*=*)"))
		word = strtok_r(NULL, BLANKS, rest);
	return word == NULL ? "" : word;
}

static void
examine_command(char *command, struct findings *findings)
{
	char *rest = NULL;
	const char *name = find_name(command, &rest);

	if (strcmp(name, "shift") == 0) {
		findings->walks_arguments = true;
	} else if (strcmp(name, "for") == 0) {
		const char *variable = strtok_r(NULL, BLANKS, &rest);
		const char *next = strtok_r(NULL, BLANKS, &rest);

		if (variable != NULL && (next == NULL || matches(next, "do")))
			findings->walks_arguments = true;
	} else if (matches(name, "@(.|source)")) {
		findings->reads_file = true;
	} else if (matches(name, "@(eval|trap)")) {
		findings->runs_text = true;
	}
}

static void
examine_script(const char *script, struct findings *findings)
{
	char *code = strdup(script), *rest = code, *command;

	if (code == NULL)
		err(EX_OSERR, NULL);
	mask_text(code);
	findings->walks_arguments = names_all_arguments(code);
	/* A quote in a here-document misleads mask_text(). */
	findings->runs_text = matches(code, "*[!<]<<[!<]*");
	while ((command = strsep(&rest, SEPARATORS)) != NULL)
		examine_command(command, findings);
	free(code);
}

enum script_reach
script_guess_reach(const char *script)
{
	struct findings findings = { false };

	if (!matches(script, "*$?({)[0-9]*"))
		return SCRIPT_NOT_FIXED;
	examine_script(script, &findings);
	if (findings.walks_arguments)
		return SCRIPT_NOT_FIXED;
	if (findings.reads_file)
		return SCRIPT_PERHAPS_FIXED;
	if (findings.runs_text && (names_all_arguments(script) ||
	    matches(script, "*@(for |shift|. |source )*")))
		return SCRIPT_PERHAPS_FIXED;
	return SCRIPT_FIXED;
}
