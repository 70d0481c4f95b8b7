/*
 * loop: see loop.h.
 *
 * Each scan_*() function consumes a part of the script, and returns the first
 * thing in it that reads the script's own standard input.  A part that follows
 * a pipe, or has a "<", reads something else, except after a plain cat.
 */

#include "loop.h"

#include <fnmatch.h>
#include <string.h>

#define WORD_SIZE	64U	/* A longer word is cut. */
#define NESTING_MAX	32U
#define FUNCTIONS_MAX	16U

enum reader {
	READER_NONE,
	READER_LOOP,		/* It skips a line without a newline. */
	READER_CAT,		/* It passes the message on unchanged. */
	READER_OTHER,
};

enum token {
	TOKEN_END,
	TOKEN_WORD,
	TOKEN_SEPARATOR,	/* ; & or a newline */
	TOKEN_OR,
	TOKEN_PIPE,
	TOKEN_INPUT,		/* < << <<< or <& */
	TOKEN_OPEN,
	TOKEN_CLOSE,
};

struct scanner {
	const struct loop_script *script;
	const char *rest;	/* The text after the current token. */
	enum token token;
	char word[WORD_SIZE];	/* It has no quotes; "" for other tokens. */
	enum reader word_reader;	/* This is in a $(command). */
	char delimiter[WORD_SIZE];	/* A here-document follows this line. */
	unsigned int depth;
	/* Only the functions that read standard input are noted. */
	struct {
		char name[WORD_SIZE];
		enum reader reader;
	} functions[FUNCTIONS_MAX];
	size_t functions_cnt;
};

struct simple_command {
	char name[WORD_SIZE];
	unsigned int operands_cnt;
	bool has_unusual_option;	/* "read" then reads no plain line. */
	bool is_redirected;
	enum reader substituted;
};

static enum reader	scan_command(struct scanner *scanner);
static enum reader	scan_list(struct scanner *scanner);

static bool
matches(const char *word, const char *pattern)
{
	return fnmatch(pattern, word, FNM_EXTMATCH) == 0;
}

static enum reader
keep_first(enum reader first, enum reader later)
{
	return first != READER_NONE ? first : later;
}

/* --- tokens -------------------------------------------------------------- */

/* Return the place after the next such byte, or the end of the text. */
static const char *
skip_past(const char *at, char byte)
{
	at = strchrnul(at, byte);
	return *at == '\0' ? at : at + 1;
}

static void
skip_here_document(struct scanner *scanner)
{
	size_t len = strlen(scanner->delimiter);
	bool has_ended = len == 0;

	while (!has_ended && *scanner->rest != '\0') {
		const char *line = scanner->rest + strspn(scanner->rest, "\t");

		has_ended = strcspn(line, "\n") == len &&
		    strncmp(line, scanner->delimiter, len) == 0;
		scanner->rest = skip_past(line, '\n');
	}
	scanner->delimiter[0] = '\0';
}

/* The "&" of ">&2" and of "&>file" separates no commands. */
static bool
ends_word(const char *at, const char *start)
{
	if (*at == '&' && (at[1] == '>' || (at > start && at[-1] == '>')))
		return false;
	return strchr(" \t\n;&|()<", *at) != NULL;
}

static void
copy_without_quotes(char word[WORD_SIZE], const char *at, const char *end)
{
	size_t len = 0;

	for (; at < end && len < WORD_SIZE - 1; at++)
		if (strchr("\"'\\", *at) == NULL)
			word[len++] = *at;
	word[len] = '\0';
}

static void
read_word(struct scanner *scanner)
{
	const char *start = scanner->rest, *at = start;
	enum reader reader = READER_NONE;
	bool is_quoted = false;

	while (*at != '\0' && (is_quoted || !ends_word(at, start))) {
		if (*at == '\\' && at[1] != '\0') {
			at += 2;
		} else if (*at == '`' || (*at == '\'' && !is_quoted)) {
			at = skip_past(at + 1, *at);
		} else if (*at == '$' && at[1] == '{') {
			at = skip_past(at, '}');
		} else if (*at == '$' && at[1] == '(') {
			scanner->rest = at + 2;
			scanner->token = TOKEN_OPEN;
			reader = keep_first(reader, scan_list(scanner));
			at = scanner->rest;
		} else if (*at++ == '"') {
			is_quoted = !is_quoted;
		}
	}
	copy_without_quotes(scanner->word, start, at);
	scanner->token = TOKEN_WORD;
	scanner->word_reader = reader;
	scanner->rest = at;
}

static const char *
skip_blanks_and_comment(const char *at)
{
	at += strspn(at, " \t");
	while (at[0] == '\\' && at[1] == '\n')
		at += 2 + strspn(at + 2, " \t");
	return *at == '#' ? strchrnul(at, '\n') : at;
}

static void
note_here_document(struct scanner *scanner)
{
	const char *at = scanner->rest + strspn(scanner->rest, "- \t");

	copy_without_quotes(scanner->delimiter, at,
	    at + strcspn(at, " \t\n;&|()<>"));
}

static void
next_token(struct scanner *scanner)
{
	static const struct {
		const char *text;
		enum token token;
	} operators[] = {
		{ "<<<", TOKEN_INPUT }, { "<<", TOKEN_INPUT },
		{ "<&", TOKEN_INPUT }, { "<", TOKEN_INPUT },
		{ "||", TOKEN_OR }, { "|&", TOKEN_PIPE }, { "|", TOKEN_PIPE },
		{ "(", TOKEN_OPEN }, { ")", TOKEN_CLOSE },
		{ ";", TOKEN_SEPARATOR }, { "&", TOKEN_SEPARATOR },
		{ "\n", TOKEN_SEPARATOR },
	};
	const char *at = skip_blanks_and_comment(scanner->rest);

	scanner->rest = at;
	scanner->word[0] = '\0';
	scanner->word_reader = READER_NONE;
	scanner->token = TOKEN_END;
	if (*at == '\0')
		return;
	if (!ends_word(at, at)) {
		read_word(scanner);
		return;
	}
	for (size_t i = 0; i < sizeof(operators) / sizeof(*operators); i++) {
		const char *text = operators[i].text;

		if (strncmp(at, text, strlen(text)) != 0)
			continue;
		scanner->token = operators[i].token;
		scanner->rest += strlen(text);
		if (strcmp(text, "<<") == 0)
			note_here_document(scanner);
		else if (*at == '\n')
			skip_here_document(scanner);
		return;
	}
}

static bool
ends_list(const struct scanner *scanner)
{
	return scanner->token == TOKEN_END || scanner->token == TOKEN_CLOSE ||
	    matches(scanner->word, "@(}|done|esac|fi)");
}

/* --- simple commands ----------------------------------------------------- */

static bool
names_standard_input(const struct scanner *scanner)
{
	return matches(scanner->word, "@(/dev/stdin|0)") ||
	    (!scanner->script->has_arguments &&
	    matches(scanner->word, "${1?(:)-/dev/stdin}"));
}

static void
add_word(struct simple_command *command, const char *word)
{
	if (strchr(word, '>') != NULL)
		return;
	if (command->name[0] == '\0') {
		if (!matches(word, "*=*"))
			(void)strlcpy(command->name, word, WORD_SIZE);
	} else if (word[0] != '-') {
		command->operands_cnt++;
	} else if (strpbrk(word, "dnNu") != NULL) {
		command->has_unusual_option = true;
	}
}

/* This also consumes the redirections that follow a compound command. */
static struct simple_command
read_simple_command(struct scanner *scanner)
{
	struct simple_command command = { .substituted = READER_NONE };
	bool is_input = false, is_output = false;

	while (scanner->token == TOKEN_WORD || scanner->token == TOKEN_INPUT) {
		if (is_input && !names_standard_input(scanner))
			command.is_redirected = true;
		if (!is_input && !is_output)
			add_word(&command, scanner->word);
		command.substituted = keep_first(command.substituted,
		    scanner->word_reader);
		is_input = scanner->token == TOKEN_INPUT;
		is_output = matches(scanner->word, "*>");
		next_token(scanner);
	}
	if (is_input)		/* It is the "<(command)" of bash. */
		command.is_redirected = true;
	return command;
}

/* Other programs are taken not to read: most in a script's preamble do not. */
static bool
is_filter(const struct simple_command *command)
{
	const char *name = command->name;

	if (matches(name, "@(read|readarray|mapfile|dd|tee|tr|xargs)"))
		return true;
	if (matches(name, "@(?([gm])awk|cut|grep|head|jq|sed|tail)"))
		return command->operands_cnt <= 1;
	return matches(name, "@(cat|sort|wc)") && command->operands_cnt == 0;
}

static enum reader
find_reader(const struct scanner *scanner, const struct simple_command *command)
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
	    scanner->token == TOKEN_PIPE)
		return READER_CAT;
	if (scanner->script->loop_must_be_first && is_filter(command))
		return READER_OTHER;
	return READER_NONE;
}

/* --- compound commands --------------------------------------------------- */

/* A function reads nothing until it is called. */
static void
scan_function(struct scanner *scanner)
{
	char name[WORD_SIZE];
	enum reader reader;
	size_t i;

	(void)strlcpy(name, scanner->word, sizeof(name));
	do
		next_token(scanner);
	while (scanner->token == TOKEN_SEPARATOR ||
	    scanner->token == TOKEN_CLOSE ||
	    (scanner->token == TOKEN_OPEN && *scanner->rest == ')'));
	if (scanner->token != TOKEN_OPEN && !matches(scanner->word, "{"))
		return;
	reader = scan_command(scanner);
	if (reader == READER_NONE || scanner->functions_cnt == FUNCTIONS_MAX)
		return;
	i = scanner->functions_cnt++;
	(void)strlcpy(scanner->functions[i].name, name, WORD_SIZE);
	scanner->functions[i].reader = reader;
}

/* The usual remedy is: while read line || [ -n "$line" ] */
static enum reader
scan_condition(struct scanner *scanner)
{
	struct simple_command command;
	bool has_remedy = false;

	next_token(scanner);
	command = read_simple_command(scanner);
	while (scanner->token != TOKEN_END && !matches(scanner->word, "do")) {
		if (scanner->token == TOKEN_OR)
			has_remedy = true;
		next_token(scanner);
	}
	if (matches(command.name, "read") && !command.is_redirected &&
	    !command.has_unusual_option && !has_remedy)
		return READER_LOOP;
	return find_reader(scanner, &command);
}

static enum reader
scan_compound_command(struct scanner *scanner)
{
	bool is_case = matches(scanner->word, "case");
	enum reader reader = READER_NONE;

	if (matches(scanner->word, "while"))
		reader = scan_condition(scanner);
	/* Each pattern of a case ends with a parenthesis. */
	do
		reader = keep_first(reader, scan_list(scanner));
	while (is_case && scanner->token == TOKEN_CLOSE);
	if (scanner->token == TOKEN_END)
		return READER_NONE;
	next_token(scanner);
	if (!ends_list(scanner) && read_simple_command(scanner).is_redirected)
		return READER_NONE;
	return reader;
}

static enum reader
scan_command(struct scanner *scanner)
{
	const char *next = scanner->rest + strspn(scanner->rest, " \t");
	struct simple_command command;

	if (scanner->token == TOKEN_OPEN ||
	    matches(scanner->word, "@({|case|for|if|select|until|while)"))
		return scan_compound_command(scanner);
	if (matches(scanner->word, "function")) {
		next_token(scanner);
	} else if (strncmp(next, "()", 2) != 0 ||
	    !matches(scanner->word, "+([-[:alnum:]_:.])")) {
		command = read_simple_command(scanner);
		return find_reader(scanner, &command);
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

	if (++scanner->depth > NESTING_MAX)
		scanner->rest = strchr(scanner->rest, '\0');
	next_token(scanner);
	while (!ends_list(scanner)) {
		enum token token = scanner->token;
		enum reader reader;

		if (token == TOKEN_PIPE)
			is_piped = true;
		if (token == TOKEN_PIPE || token == TOKEN_OR ||
		    token == TOKEN_SEPARATOR ||
		    matches(scanner->word, "@(!|do|elif|else|then|time)")) {
			next_token(scanner);
			continue;
		}
		reader = scan_command(scanner);
		if (!is_piped && reader == READER_CAT)
			next_token(scanner);
		else if (!is_piped)
			first = keep_first(first, reader);
		is_piped = false;
	}
	scanner->depth--;
	return first;
}

bool
loop_skips_last_line(const struct loop_script *script)
{
	struct scanner scanner = { .script = script, .rest = script->text };

	return strstr(script->text, "while") != NULL &&
	    scan_list(&scanner) == READER_LOOP;
}
