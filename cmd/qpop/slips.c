/*
 * slips: command lines with which the command never sees its message.  Such a
 * command succeeds, and the queue is emptied without any work.  These are guesses
 * about a script, so they only warn.
 */

#include <err.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/qpop/words/loop.h"
#include "cmd/qpop/words/script.h"
#include "cmd/qpop/words/shell.h"
#include "qpop.h"

/* Shell patterns: glibc's regcomp(3) can crash when it runs out of memory. */
#define ANY(...)	((const char *const []){ __VA_ARGS__, NULL })

static bool
matches(const char *text, const char *const *patterns)
{
	while (*patterns != NULL && fnmatch(*patterns, text, FNM_EXTMATCH) != 0)
		patterns++;
	return *patterns != NULL;
}

static char *const *
find_word(char *const *words, const char *const *patterns)
{
	for (; words != NULL && *words != NULL; words++)
		if (matches(*words, patterns))
			return words;
	return NULL;
}

/* Braces in the code of another language are its own, also within sh -c. */
static char *const *
find_braces(char *const *command, const char *const *patterns)
{
	char *const *word = find_word(command, patterns);

	while (word != NULL && (shell_is_foreign_code(command, word) ||
	    matches(*word, ANY("*" SHELL_INTERPRETER " -*"))))
		word = find_word(word + 1, patterns);
	return word;
}

/* The script of "sh -c", followed by its $0, $1 and so on; or NULL. */
static char *const *
find_script(char *const *command)
{
	char *const *script = shell_find_script(command);

	if (script == NULL || strcmp(*script, "{}") == 0)
		return NULL;
	return script;
}

/* Does the word after a script, which becomes its $0, hold the message? */
static bool
passes_message_as_name(const struct options *o, char *const *script)
{
	if (script[1] == NULL)
		return true;
	if (o->expand)
		return matches(script[1], ANY("*{*}*"));
	return strcmp(script[1], "{}") == 0 && script[2] == NULL;
}

static void
check_argument(const struct options *o, char *const *script)
{
	if (passes_message_as_name(o, script)) {
		if (!matches(*script, ANY("*$0*", "*${0*")))
			warnx("the message becomes $0 of the script, not $1; "
			    "put the word sh after the script");
	} else if (!matches(*script, ANY("*$[0-9@*Q]*", "*${[0-9@*Q]*",
	    "*${[#!][0-9@*Q]*", "*for *", "*. *", "*source *", "*$#*"))) {
		warnx("the script does not use its message; -x and -e pass it "
		    "as \"$1\"");
	}
}

/* A script may name each message of a small batch, as in: diff "$1" "$2". */
static void
check_batch(const struct options *o, const char *script)
{
	if (o->batch == 1 || script_guess_reach(script) != SCRIPT_FIXED)
		return;
	if (o->batch > 9 || !matches(script, ANY("*$?({)[2-9]*")))
		warnx("the script uses only the first messages of a batch; all "
		    "of them are in \"$@\"");
}

/* GNU parallel and fd replace these words, but qpop does so only with -e. */
static void
check_unexpanded_placeholders(char *const *command)
{
	/* ${#} belongs to the shell. */
	char *const *word = find_braces(command,
	    ANY("?(*[!$]){@(.|/|//|/.|#|%)}*", "{[1-9]?(.|/|//|/.|:?)}",
	    "{.+([a-zA-Z_.])}"));

	if (word != NULL)
		warnx("%s is passed on as it is; -e replaces placeholders",
		    *word);
}

/* These look like placeholders, but -e does not know them. */
static void
check_unknown_placeholders(char *const *command)
{
	/* ${HOME}, %{http_code}, @{u} and awk's {print} are no such words. */
	char *const *word = find_braces(command,
	    ANY("?(*[!$%@^{\\\\]){[a-zA-Z_]*([-a-zA-Z0-9_])}*"));

	if (word != NULL && find_word(command, ANY("*awk*", "*jq*")) == NULL)
		warnx("%s is passed on as it is; write {.name} for a member of "
		    "JSON, and see qpop-xargs(7) for the columns of a table",
		    *word);
	word = find_braces(command, ANY("?(*[!$]){[1-9]@(.|/|//|/.)}*",
	    "*{@(-[1-9]|..|/..|+.|+/|=*=)}*", "*{.[a-zA-Z_]*\\[*\\]*}*"));
	if (word != NULL)
		warnx("%s is passed on as it is; qpop-xargs(7) lists the "
		    "placeholders of -e", *word);
}

static void
check_foreign_placeholders(const struct options *o)
{
	if (find_word(o->command,
	    ANY("?(*[ /|;])@(parallel|fd|fdfind)?( *)")) != NULL)
		return;
	if (find_word(o->command, ANY(":::?(:)?(+)")) != NULL)
		warnx("::: is passed on as it is; put the arguments into the "
		    "queue with qpush");
	if (o->expand)
		check_unknown_placeholders(o->command);
	else
		check_unexpanded_placeholders(o->command);
}

/* Some programs have a {} or a $1 of their own. */
static bool
has_bare_braces(char *const *command)
{
	return find_word(command, ANY("{}", "{}[ \"';]*", "*[ \"']{}",
	    "*[ \"']{}[ \"';]*")) != NULL &&
	    find_word(command, ANY("*xargs*", "*find*", "*parallel*", "*jq*",
	    "*python*", "*node*", "*perl*", "*ruby*", "*awk*",
	    "*sql*")) == NULL;
}

static bool
uses_absent_argument(char *const *script)
{
	return script != NULL && (script[1] == NULL || script[2] == NULL) &&
	    script_uses_first_argument(*script) &&
	    !matches(*script, ANY("*awk*", "*perl*", "*sh -c*", "*set --*",
	    "*set $*", "*[(])*"));
}

/* The input is a file, so these learn its size without reading it. */
static bool
may_need_only_size(char *const *command)
{
	return find_word(command, ANY("?(*[ \t\n/(`;&|])wc?( *)",
	    "*@(fstat|stdin|STDIN|/fd/0)*")) != NULL;
}

bool
slips_explain_unread_input(const struct options *o)
{
	return has_bare_braces(o->command) ||
	    uses_absent_argument(find_script(o->command)) ||
	    find_word(o->command, ANY("*Q_@(ID|KEY|SEQ)*")) != NULL ||
	    may_need_only_size(o->command);
}

/* A file may be long and have several uses, so the guess is more careful. */
static bool
skips_last_line(char *const *command, const char *path)
{
	char *const *word = find_script(command), *const *arguments = NULL;
	struct loop_script script = { .text = NULL };
	char *text;
	bool skips;

	if (word != NULL) {
		script.text = *word;
		script.has_arguments = word[1] != NULL && word[2] != NULL;
		return loop_skips_last_line(&script);
	}
	text = shell_read_script(command, path, &arguments);
	if (text == NULL)
		return false;
	script.text = text;
	script.has_arguments = *arguments != NULL;
	script.loop_must_be_first = true;
	skips = loop_skips_last_line(&script);
	free(text);
	return skips;
}

bool
slips_check(const struct options *o, const char *path)
{
	char *const *script = o->quiet ? NULL : find_script(o->command);

	if (!o->quiet)
		check_foreign_placeholders(o);
	if (o->argument && script != NULL) {
		check_argument(o, script);
		check_batch(o, *script);
	}
	if (o->argument || o->quiet || o->worker)
		return false;
	if (has_bare_braces(o->command))
		warnx("{} stands for the message only with -x or -e");
	if (uses_absent_argument(script))
		warnx("the script uses $1, which is the message only with -x "
		    "or -e");
	if (o->batch > 1 || o->json || o->lines)
		return false;
	return skips_last_line(o->command, path);
}
