/*
 * usage_errors: refuse a command that cannot work, and show what to type
 * instead.
 */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/qpop/command/argv_template.h"
#include "cmd/qpop/command/find_shell_script.h"
#include "cmd/qpop/command/script_scan.h"
#include "cmd/qpop/qpop.h"
#include "lib/base/exits.h"
#include "lib/cli/quote.h"
#include "lib/proc/child.h"

/* --- "qpush | qpop command", without the "-" ------------------------------ */

bool
usage_lacks_dash_operand(const struct options *options)
{
	int saved_errno = errno;
	char *program = NULL;
	struct stat st;
	bool found;

	if (options->path != NULL && options->path == options->operands[0] &&
	    fstat(STDIN_FILENO, &st) == 0 && S_ISFIFO(st.st_mode) &&
	    (stat(options->path, &st) == -1 || !S_ISDIR(st.st_mode)))
		program = child_find_in_path(options->path);
	found = program != NULL;
	free(program);
	errno = saved_errno;
	return found;
}

void
usage_exit_if_dash_missing(const struct options *options, int status)
{
	static struct buf line;

	if (!usage_lacks_dash_operand(options))
		return;
	for (char *const *word = options->arguments; *word != NULL; word++) {
		const char *gap = word == options->operands ? " - " : " ";

		if (buf_put_str(&line, gap) == -1 ||
		    quote_shell(&line, *word) == -1)
			err(EX_OSERR, NULL);
	}
	errx(status, "%s: no such queue; to run this command after "
	    "\"qpush |\", type: qpop%.*s", options->path, (int)line.len,
	    (const char *)line.data);
}

/* --- placeholders --------------------------------------------------------- */

/* Code that reads argv gets the message there, so its braces are its own. */
static bool
is_inline_code_using_argv(char *const *command, char *const *word)
{
	return is_inline_interpreter_code(command, word) &&
	    (strcasestr(*word, "argv") != NULL ||
	    strstr(*word, "shift") != NULL);
}

/* -x replaces {} only as a whole word, so refuse it inside a longer one. */
static void
refuse_braces_inside_words(const struct options *options)
{
	char *const *script = shell_find_inline_script(options->command);

	for (char *const *word = options->command; *word != NULL; word++) {
		if (strstr(*word, "{}") == NULL ||
		    is_inline_code_using_argv(options->command, word))
			continue;
		if (strcmp(*word, "{}") != 0)
			errx(EX_USAGE, "-x: %s: {} must be a word of its own; "
			    "-e replaces it inside words, but in a script of "
			    "sh -c, use \"$1\"", *word);
		if (word == script && options->batch > 1)
			errx(EX_USAGE, "-b: the shell would run only the first "
			    "message of each batch as its script");
	}
}

static _Noreturn void
refuse_placeholder_in_script(const char *script, const char *name)
{
	if (strcmp(script, "{}") == 0)
		errx(EX_USAGE, "-e does not insert a message into a shell "
		    "script; to run each message as a command, use -x");
	errx(EX_USAGE, "-e: {%s} is in the script of a shell, which would run "
	    "the message as code; write sh -c '... \"$1\" ...' sh '{%s}', or "
	    "\\{%s} for the braces themselves", name, name, name);
}

static void
refuse_unsafe_placeholders(const struct options *options)
{
	struct template *template = template_open(options->command, true);
	char *const *script = options->command;

	if (template_first_placeholder(template, 0) != NULL) {
		usage_exit_if_dash_missing(options, EX_USAGE);
		if (strchr(options->command[0], ' ') != NULL)
			errx(EX_USAGE, "-e: %s: no shell reads the command; "
			    "write sh -c '... \"$1\" ...' sh {}",
			    options->command[0]);
		errx(EX_USAGE, "-e: %s: the name of the command cannot have a "
		    "placeholder; put env before it", options->command[0]);
	}
	while ((script = shell_find_inline_script(script)) != NULL) {
		const char *name = template_first_placeholder(template,
		    (size_t)(script - options->command));

		if (name != NULL)
			refuse_placeholder_in_script(*script, name);
	}
	template_close(template);
}

/* In a batch, sh -c 'zcat "$1" >"$2"' sh {} {.} would overwrite an input. */
static void
check_batch_shifts_no_args(const struct options *options)
{
	char *const *script = shell_find_inline_script(options->command);
	struct script facts = { 0 };
	struct template *template;
	enum script_reach reach;
	bool moves_words;

	if (script == NULL)
		return;
	template = template_open(options->command, options->expand);
	moves_words = template_batch_shifts_args(template,
	    (size_t)(script - options->command));
	template_close(template);
	facts.text = *script;
	script_analyze(&facts);
	reach = script_guess_argument_use(&facts);
	if (!moves_words || reach == SCRIPT_NOT_FIXED)
		return;
	warnx("-b repeats each word that has the message, so the script %s get "
	    "other messages in place of its later arguments; leave out -b, or "
	    "use \"$@\"", reach == SCRIPT_FIXED ? "would" : "may");
	if (reach == SCRIPT_FIXED)
		exit(EX_USAGE);
}

void
usage_check_placeholders(const struct options *options)
{
	if (options->expand)
		refuse_unsafe_placeholders(options);
	else if (options->argument)
		refuse_braces_inside_words(options);
	if (options->argument && options->batch > 1)
		check_batch_shifts_no_args(options);
}
