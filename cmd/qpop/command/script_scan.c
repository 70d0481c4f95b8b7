/*
 * script_scan: find out how a shell script uses its arguments and its input.
 *
 * Each scan_*() function consumes a part of the script, and returns the first
 * thing in it that reads the script's own standard input.  A part that follows
 * a pipe, or has a "<", reads something else, except after a plain cat.
 */

#include "script_scan.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "find_shell_script.h"
#include "shell_token.h"
#include "lib/base/exits.h"

#define NESTING_MAX	32U
#define FUNCTIONS_MAX	16U
/* The name of a command may follow these words. */
#define PREFIXES	"if|then|elif|else|while|until|do|{|!|time|command|" \
			"builtin"
#define UNCLEAR		"eval|trap|alias|case"

enum reader {
	READER_NONE,
	READER_LOOP,		/* "while read" skips an unterminated line. */
	READER_CAT,		/* cat passes the message on unchanged. */
	READER_OTHER,
};

struct scanner {
	struct script *script;
	struct token token;
	/* The reader within a $(command) of the current word. */
	enum reader word_reader;
	unsigned int depth;
	/* Only the functions that read standard input are noted. */
	struct function {
		char name[TOKEN_WORD_SIZE];
		enum reader reader;
	} functions[FUNCTIONS_MAX];
	size_t functions_cnt;
};

struct simple_command {
	char name[TOKEN_WORD_SIZE];
	unsigned int operands_cnt;
	/* With -d, -n, -N or -u, "read" does not read a plain line. */
	bool has_unusual_option;
	bool is_redirected, is_wrapped;
	enum reader substituted;
};

static enum reader	scan_command(struct scanner *scanner);
static enum reader	scan_list(struct scanner *scanner);

/* Match only the start, because fnmatch(3) is slow on a whole script. */
static bool
start_matches(const char *text, const char *pattern)
{
	char start[TOKEN_WORD_SIZE] = "";

	memcpy(start, text, strnlen(text, sizeof(start) - 1));
	return matches(start, pattern);
}

static enum reader
choose_first_stdin_reader(enum reader first, enum reader later)
{
	return first != READER_NONE ? first : later;
}

/* --- tokens --------------------------------------------------------------- */

/* Return the parameter with which the text after a "$" begins, or 0. */
static unsigned int
classify_parameter(const char *text)
{
	static const struct {
		const char *pattern;
		unsigned int parameter;
	} rows[] = {
		{ "?({)0*", SCRIPT_NAME }, { "?({)1*", SCRIPT_FIRST },
		{ "?({)[2-9]*", SCRIPT_LATER }, { "?({)[@*]*", SCRIPT_LIST },
		{ "@(#|{!|{#[@*}]|?({)@(argv|BASH_ARGV))*", SCRIPT_INDIRECT },
		{ "{#[0-9]*", SCRIPT_LENGTH }, { "?({|{#)Q*", SCRIPT_VARIABLE },
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		if (start_matches(text, rows[i].pattern))
			return rows[i].parameter;
	return 0;
}

static void
record_expanded_parameter(void *arg, const char *text)
{
	struct scanner *scanner = arg;

	scanner->script->expands |= classify_parameter(text);
}

static void
scan_command_substitution(void *arg)
{
	struct scanner *scanner = arg;
	enum reader earlier = scanner->word_reader;

	scanner->word_reader = choose_first_stdin_reader(earlier,
	    scan_list(scanner));
}

static void
next_token(struct scanner *scanner)
{
	scanner->word_reader = READER_NONE;
	token_next(&scanner->token);
}

static bool
word_matches(const struct scanner *scanner, const char *pattern)
{
	return matches(scanner->token.word, pattern);
}

static bool
ends_list(const struct scanner *scanner)
{
	return scanner->token.kind == TOKEN_END ||
	    scanner->token.kind == TOKEN_CLOSE ||
	    word_matches(scanner, "@(}|done|esac|fi)");
}

/* --- simple commands ------------------------------------------------------ */

static bool
names_standard_input(const struct scanner *scanner)
{
	return word_matches(scanner, "@(/dev/stdin|0)") ||
	    (!scanner->script->has_arguments &&
	    word_matches(scanner, "${1?(:)-/dev/stdin}"));
}

/* The current word is the name of a command, or opens a compound command. */
static void
set_flags_for_command_name(const struct scanner *scanner)
{
	struct script *script = scanner->script;

	script->shifts |= word_matches(scanner, "shift?(?(&)>*)");
	script->loops |= word_matches(scanner, "@(for|select|until|while)");
	script->reads_file |= word_matches(scanner, "@(.|source)");
	script->is_unclear |= word_matches(scanner, "@(" UNCLEAR ")");
	if (word_matches(scanner, "for") && !start_matches(scanner->token.rest,
	    "*([ \t])@([(]|+([! \t\n;])+([ \t])in)*"))
		script->expands |= SCRIPT_INDIRECT;
}

static void
scan_word_of_command(const struct scanner *scanner,
    struct simple_command *command)
{
	const char *word = scanner->token.word;

	if (matches(command->name, "@(set|eval)") &&
	    matches(word, "@(--|set*|*[$`]*)"))
		scanner->script->sets_arguments = true;
	if (command->name[0] == '\0')
		set_flags_for_command_name(scanner);
	if (strchr(word, '>') != NULL)
		return;
	if (command->name[0] == '\0') {
		if (matches(word, SHELL_WRAPPER))
			command->is_wrapped = true;
		else if (!matches(word, command->is_wrapped ?
		    SHELL_WRAPPER_OPTION : "@(" PREFIXES "|*=*)"))
			(void)strlcpy(command->name, word, TOKEN_WORD_SIZE);
	} else if (word[0] != '-') {
		command->operands_cnt++;
	} else if (strpbrk(word, "dnNu") != NULL) {
		command->has_unusual_option = true;
	}
}

/* Read a simple command, or the redirections after a compound command. */
static struct simple_command
read_simple_command(struct scanner *scanner)
{
	struct simple_command command = { .substituted = READER_NONE };
	bool is_input = false, is_output = false;

	while (scanner->token.kind == TOKEN_WORD ||
	    scanner->token.kind == TOKEN_INPUT) {
		if (is_input && !names_standard_input(scanner))
			command.is_redirected = true;
		if (!is_input && !is_output)
			scan_word_of_command(scanner, &command);
		command.substituted =
		    choose_first_stdin_reader(command.substituted,
		    scanner->word_reader);
		is_input = scanner->token.kind == TOKEN_INPUT;
		is_output = word_matches(scanner, "*>");
		next_token(scanner);
	}
	if (is_input)		/* The "<" begins a "<(command)" of bash. */
		command.is_redirected = true;
	return command;
}

/*
 * Is the command known to read standard input?  Unknown programs count as not
 * reading, as most at the start of a script do not.
 */
static bool
is_known_to_read_stdin(const struct simple_command *command)
{
	const char *name = command->name;

	if (matches(name, "@(read|readarray|mapfile|dd|tee|tr|xargs)"))
		return true;
	if (matches(name, "@(?([gm])awk|cut|grep|head|jq|sed|tail)"))
		return command->operands_cnt <= 1;
	return matches(name, "@(cat|sort|wc)") && command->operands_cnt == 0;
}

static enum reader
classify_stdin_use(const struct scanner *scanner,
    const struct simple_command *command)
{
	if (command->substituted != READER_NONE)
		return command->substituted;
	/* After "exec <file", no loop can read the message. */
	if (command->is_redirected)
		return matches(command->name, "exec") ? READER_OTHER :
		    READER_NONE;
	for (size_t i = 0; i < scanner->functions_cnt; i++)
		if (strcmp(command->name, scanner->functions[i].name) == 0)
			return scanner->functions[i].reader;
	if (matches(command->name, "cat") && command->operands_cnt == 0 &&
	    scanner->token.kind == TOKEN_PIPE)
		return READER_CAT;
	if (scanner->script->loop_must_be_first &&
	    is_known_to_read_stdin(command))
		return READER_OTHER;
	return READER_NONE;
}

/* --- compound commands ---------------------------------------------------- */

/* A function reads nothing until it is called. */
static void
scan_function(struct scanner *scanner)
{
	struct function function;

	scanner->script->sets_arguments = true;
	(void)strlcpy(function.name, scanner->token.word, TOKEN_WORD_SIZE);
	do
		next_token(scanner);
	while (scanner->token.kind == TOKEN_SEPARATOR ||
	    scanner->token.kind == TOKEN_CLOSE ||
	    (scanner->token.kind == TOKEN_OPEN && *scanner->token.rest == ')'));
	if (scanner->token.kind != TOKEN_OPEN && !word_matches(scanner, "{"))
		return;
	function.reader = scan_command(scanner);
	if (function.reader != READER_NONE &&
	    scanner->functions_cnt < FUNCTIONS_MAX)
		scanner->functions[scanner->functions_cnt++] = function;
}

/*
 * Scan the condition of a while loop.  A loop with "||" is taken to be safe, as
 * in: while read line || [ -n "$line" ]
 */
static enum reader
scan_while_condition(struct scanner *scanner)
{
	struct simple_command command;
	bool is_unusual;

	next_token(scanner);
	is_unusual = word_matches(scanner, "!");
	command = read_simple_command(scanner);
	while (scanner->token.kind != TOKEN_END &&
	    !word_matches(scanner, "do")) {
		if (scanner->token.kind == TOKEN_OR)
			is_unusual = true;
		if (scanner->token.kind == TOKEN_WORD)
			(void)read_simple_command(scanner);
		else
			next_token(scanner);
	}
	if (matches(command.name, "read") && !command.is_redirected &&
	    !command.has_unusual_option && !is_unusual)
		return READER_LOOP;
	return classify_stdin_use(scanner, &command);
}

static enum reader
scan_compound_command(struct scanner *scanner)
{
	bool is_case = word_matches(scanner, "case");
	enum reader reader = READER_NONE;

	set_flags_for_command_name(scanner);
	if (word_matches(scanner, "while"))
		reader = scan_while_condition(scanner);
	/* Each pattern of a case ends with a parenthesis. */
	do
		reader = choose_first_stdin_reader(reader, scan_list(scanner));
	while (is_case && scanner->token.kind == TOKEN_CLOSE);
	if (scanner->token.kind == TOKEN_END)
		return READER_NONE;
	next_token(scanner);
	if (!ends_list(scanner) && read_simple_command(scanner).is_redirected)
		return READER_NONE;
	return reader;
}

static enum reader
scan_command(struct scanner *scanner)
{
	const char *rest = scanner->token.rest;
	struct simple_command command;

	if (scanner->token.kind == TOKEN_OPEN ||
	    word_matches(scanner, "@({|case|for|if|select|until|while)"))
		return scan_compound_command(scanner);
	if (word_matches(scanner, "function")) {
		next_token(scanner);
	} else if (strncmp(rest + strspn(rest, " \t"), "()", 2) != 0 ||
	    !word_matches(scanner, "+([-[:alnum:]_:.])")) {
		command = read_simple_command(scanner);
		return classify_stdin_use(scanner, &command);
	}
	scan_function(scanner);
	return READER_NONE;
}

/* The current token opens the list; on return, it is the one that closes it. */
static enum reader
scan_list(struct scanner *scanner)
{
	enum reader first = READER_NONE;
	bool is_piped = false;

	if (++scanner->depth > NESTING_MAX) {
		scanner->token.rest = strchr(scanner->token.rest, '\0');
		scanner->script->is_unclear = true;
	}
	next_token(scanner);
	while (!ends_list(scanner)) {
		enum token_kind token = scanner->token.kind;
		enum reader reader;

		if (token == TOKEN_PIPE)
			is_piped = true;
		if (token == TOKEN_PIPE || token == TOKEN_OR ||
		    token == TOKEN_SEPARATOR ||
		    word_matches(scanner, "@(!|do|elif|else|then|time)")) {
			next_token(scanner);
			continue;
		}
		reader = scan_command(scanner);
		if (!is_piped && reader == READER_CAT)
			next_token(scanner);
		else if (!is_piped)
			first = choose_first_stdin_reader(first, reader);
		is_piped = false;
	}
	scanner->depth--;
	return first;
}

/* --- the refusal of a batch ----------------------------------------------- */

static unsigned int
find_parameters(const char *text)
{
	unsigned int parameters = 0;

	while ((text = strchr(text, '$')) != NULL)
		parameters |= classify_parameter(++text);
	return parameters;
}

/*
 * qpop must refuse the same scripts as earlier releases.  Refusing more would
 * break working command lines, and refusing fewer would lose messages.  So this
 * rule must not become smarter.  It splits the code at blanks and separators,
 * and knows no grammar.
 */
static bool
uses_only_fixed_arguments(const struct token *token)
{
	const char *text = token->text;
	char *code = token->code, *command, *rest;
	unsigned int used = find_parameters(code);
	bool mentions_shift = strstr(text, "shift") != NULL;
	bool has_doubt = token->met_rare_quoting || (used & SCRIPT_ALL) != 0 ||
	    (used & SCRIPT_NUMBERED) == 0 || matches(code, "*[!<]<<[!<]*");

	while ((command = strsep(&code, TOKEN_SEPARATORS "`")) != NULL) {
		const char *word = strtok_r(command, " \t<>", &rest);

		while (word != NULL && matches(word, "@(" PREFIXES "|*=*)")) {
			has_doubt |= mentions_shift && matches(word, "do");
			word = strtok_r(NULL, " \t<>", &rest);
		}
		if (word == NULL)
			continue;
		has_doubt |= matches(word, "@(shift|.|source|" UNCLEAR ")");
		if (!matches(word, "for") ||
		    strtok_r(NULL, " \t", &rest) == NULL)
			continue;
		word = strtok_r(NULL, " \t", &rest);
		if (word == NULL || matches(word, "do"))
			return false;
	}
	/*
	 * Doubts matter only if the script has a word, even in quotes, that
	 * could give access to all arguments.
	 */
	if (mentions_shift || (find_parameters(text) & SCRIPT_ALL) != 0 ||
	    matches(text, "*for *") || matches(text, "*. *") ||
	    matches(text, "*source *"))
		return !has_doubt;
	return true;
}

void
script_analyze(struct script *script)
{
	struct scanner scanner = { .script = script };

	scanner.token = (struct token){ script->text, record_expanded_parameter,
	    scan_command_substitution, .arg = &scanner, .text = script->text,
	    .code = strdup(script->text) };
	if (scanner.token.code == NULL)
		err(EX_OSERR, NULL);
	script->skips_last_line = scan_list(&scanner) == READER_LOOP;
	if (scanner.token.kind != TOKEN_END || scanner.token.met_rare_quoting)
		script->is_unclear = true;
	while (scanner.token.kind != TOKEN_END)
		(void)scan_list(&scanner);
	script->mentions = find_parameters(script->text);
	script->is_fixed = uses_only_fixed_arguments(&scanner.token);
	free(scanner.token.code);
}

enum script_reach
script_guess_argument_use(const struct script *script)
{
	bool reaches_all = (script->expands & SCRIPT_ALL) != 0 ||
	    (script->shifts && script->loops);

	if ((script->mentions & SCRIPT_NUMBERED) == 0)
		return SCRIPT_NOT_FIXED;
	if (script->is_fixed)
		return SCRIPT_FIXED;
	/* "$@" may serve only a log, while $2 names the output. */
	if (reaches_all && (script->expands & SCRIPT_LATER) == 0)
		return SCRIPT_NOT_FIXED;
	return SCRIPT_PERHAPS_FIXED;
}
