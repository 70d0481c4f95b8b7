/*
 * usage_warnings: command lines with which the command never sees its message.
 * Such a command succeeds, and the queue is emptied without any work.  These
 * are guesses about a script, so they only warn.
 */

#include <err.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "cmd/qpop/command/find_shell_script.h"
#include "cmd/qpop/command/script_scan.h"
#include "cmd/qpop/qpop.h"

#define ANY(...)	((const char *const []){ __VA_ARGS__, NULL })

static char *const *
find_word(char *const *words, const char *const *patterns)
{
	for (; words != NULL && *words != NULL; words++)
		for (size_t i = 0; patterns[i] != NULL; i++)
			if (matches(*words, patterns[i]))
				return words;
	return NULL;
}

/*
 * Like find_word(), but skip code in other languages, also within sh -c,
 * because its braces are not placeholders.
 */
static char *const *
find_word_outside_code(char *const *command, const char *const *patterns)
{
	char *const *word = find_word(command, patterns);

	while (word != NULL && (is_inline_interpreter_code(command, word) ||
	    matches(*word, "*" SHELL_INTERPRETER " -*")))
		word = find_word(word + 1, patterns);
	return word;
}

/*
 * Do the words mention a program whose whole name matches the pattern?  It may
 * be inside a word, such as the command of ssh or su -c.
 */
static bool
mentions_program(char *const *words, const char *pattern)
{
	for (; *words != NULL; words++) {
		for (const char *at = *words; *at != '\0';) {
			int len = (int)strcspn(at, " \t\n;&|()<>`'\"=");
			char path[PATH_MAX];

			(void)snprintf(path, sizeof(path), "%.*s", len, at);
			if (matches(basename(path), pattern))
				return true;
			at += len > 0 ? len : 1;
		}
	}
	return false;
}

/* Scan the script of "sh -c".  Return its place in the command, or NULL. */
static char *const *
analyze_inline_script(char *const *command, struct script *script)
{
	char *const *word = shell_find_inline_script(command);

	*script = (struct script){ 0 };
	if (word == NULL || strcmp(*word, "{}") == 0)
		return NULL;
	script->text = *word;
	script->has_arguments = word[1] != NULL && word[2] != NULL;
	script_analyze(script);
	return word;
}

/* Does the word after a script, which becomes its $0, hold the message? */
static bool
passes_message_as_arg0(const struct options *options, char *const *script)
{
	if (script[1] == NULL)
		return true;
	if (options->expand)
		return matches(script[1], "*{*}*");
	return strcmp(script[1], "{}") == 0 && script[2] == NULL;
}

static void
warn_if_argument_unused(const struct options *options, char *const *word,
    const struct script *script)
{
	/* The script's commands inherit the variables. */
	unsigned int used = script->expands |
	    (script->mentions & SCRIPT_VARIABLE);

	if (script->is_unclear)
		used |= script->mentions;
	if (passes_message_as_arg0(options, word)) {
		if ((used & SCRIPT_NAME) == 0)
			warnx("the message becomes $0 of the script, not $1; "
			    "put the word sh after the script");
	} else if (used == 0 && !script->reads_file) {
		warnx("the script does not use its message; -x and -e pass it "
		    "as \"$1\"");
	}
}

/* A script may name each message of a small batch, as in: diff "$1" "$2". */
static void
warn_if_batch_partly_used(const struct options *options,
    const struct script *script)
{
	if (options->batch == 1 ||
	    script_guess_argument_use(script) != SCRIPT_FIXED)
		return;
	if (options->batch > 9 || (script->mentions & SCRIPT_LATER) == 0)
		warnx("the script uses only the first messages of a batch; all "
		    "of them are in \"$@\"");
}

/* Warn of placeholders of GNU parallel and fd, which need -e in qpop. */
static void
warn_of_unexpanded_placeholder(char *const *command)
{
	/* ${#} belongs to the shell. */
	char *const *word = find_word_outside_code(command,
	    ANY("?(*[!$]){@(.|/|//|/.|#|%)}*", "{[1-9]?(.|/|//|/.|:?)}",
	    "{.+([a-zA-Z_.])}"));

	if (word != NULL)
		warnx("%s is passed on as it is; -e replaces placeholders",
		    *word);
}

/* Warn of words that resemble placeholders, but that -e does not know. */
static void
warn_of_unknown_placeholder(char *const *command)
{
	/* Do not warn of ${HOME}, %{http_code}, @{u} or awk's {print}. */
	char *const *word = find_word_outside_code(command,
	    ANY("?(*[!$%@^{\\\\]){[a-zA-Z_]*([-a-zA-Z0-9_])}*"));

	if (word != NULL && !mentions_program(command, "@(*awk|*jq)"))
		warnx("%s is passed on as it is; write {.name} for a member of "
		    "JSON, and see qpop-xargs(7) for the columns of a table",
		    *word);
	word = find_word_outside_code(command,
	    ANY("?(*[!$]){[1-9]@(.|/|//|/.)}*",
	    "*{@(-[1-9]|..|/..|+.|+/|=*=)}*", "*{.[a-zA-Z_]*\\[*\\]*}*"));
	if (word != NULL)
		warnx("%s is passed on as it is; qpop-xargs(7) lists the "
		    "placeholders of -e", *word);
}

static void
warn_of_gnu_parallel_syntax(const struct options *options)
{
	if (mentions_program(options->command, "@(parallel|fd|fdfind)"))
		return;
	if (find_word(options->command, ANY(":::?(:)?(+)")) != NULL)
		warnx("::: is passed on as it is; put the arguments into the "
		    "queue with qpush");
	if (options->expand)
		warn_of_unknown_placeholder(options->command);
	else
		warn_of_unexpanded_placeholder(options->command);
}

/* Does the command have a {}, and no program that gives it a meaning itself? */
static bool
has_stray_placeholder(char *const *command)
{
	return find_word(command, ANY("{}", "{}[ \"';]*", "*[ \"']{}",
	    "*[ \"']{}[ \"';]*")) != NULL &&
	    !mentions_program(command, "@(*xargs|*find|*parallel|*jq|"
	    "*awk|*sql*|*" SHELL_INTERPRETER ")");
}

static bool
uses_absent_argument(const struct script *script)
{
	return (script->expands & (SCRIPT_FIRST | SCRIPT_LIST)) != 0 &&
	    !script->has_arguments && !script->sets_arguments;
}

/* The input is a file, so wc or fstat(2) can get its size without a read. */
static bool
may_need_only_stdin_size(char *const *command)
{
	return mentions_program(command, "wc") ||
	    find_word(command, ANY("*@(fstat|stdin|STDIN|/fd/0)*")) != NULL;
}

bool
usage_is_stdin_hint_needless(const struct options *options)
{
	struct script script;

	(void)analyze_inline_script(options->command, &script);
	return has_stray_placeholder(options->command) ||
	    uses_absent_argument(&script) ||
	    find_word(options->command, ANY("*Q_@(ID|KEY|SEQ)*")) != NULL ||
	    may_need_only_stdin_size(options->command);
}

/*
 * Would the command's script file skip a line that lacks a newline?  A file may
 * have several uses, so its loop counts only if it is the first reader.
 */
static bool
script_file_skips_last_line(char *const *command, const char *path)
{
	char *const *arguments = NULL;
	char *text = shell_read_script_file(command, path, &arguments);
	struct script script = { .text = text, .loop_must_be_first = true };

	if (text != NULL && strstr(text, "while") != NULL) {
		script.has_arguments = *arguments != NULL;
		script_analyze(&script);
	}
	return script.skips_last_line;
}

bool
usage_warn_of_command(const struct options *options, const char *path)
{
	struct script script;
	char *const *word;

	if (options->quiet)
		return false;
	word = analyze_inline_script(options->command, &script);
	warn_of_gnu_parallel_syntax(options);
	if (options->argument && word != NULL) {
		warn_if_argument_unused(options, word, &script);
		warn_if_batch_partly_used(options, &script);
	}
	if (options->argument || options->worker)
		return false;
	if (has_stray_placeholder(options->command))
		warnx("{} stands for the message only with -x or -e");
	if (uses_absent_argument(&script))
		warnx("the script uses $1, which is the message only with -x "
		    "or -e");
	if (options->batch > 1 || options->json || options->lines)
		return false;
	if (word != NULL)
		return script.skips_last_line;
	return script_file_skips_last_line(options->command, path);
}
