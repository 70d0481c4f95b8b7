/* shell_token: split a shell script into words and operators. */

#include "shell_token.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/exits.h"

/* Return the place after the next such byte, or the end of the text. */
static const char *
skip_past(const char *at, char byte)
{
	at = strchrnul(at, byte);
	return *at == '\0' ? at : at + 1;
}

/* Blank out literal text in token->code, and return the end of that text. */
static const char *
mask_literal_text(const struct token *token, const char *at, size_t len)
{
	bool joins_lines = len == 2 && strncmp(at, "\\\n", len) == 0;

	if (!token->met_rare_quoting)
		memset(token->code + (at - token->text),
		    joins_lines ? ' ' : '_', len);
	return at + len;
}

static void
copy_without_quotes(char *word, const char *at, size_t at_len)
{
	const char *end = at + at_len;
	size_t len = 0;

	for (; at < end && len < TOKEN_WORD_SIZE - 1; at++)
		if (strchr("\"'\\", *at) == NULL)
			word[len++] = *at;
	word[len] = '\0';
}

/* Return the end of the commands that begin here. */
static const char *
read_substitution(struct token *token, const char *at)
{
	const char *delimiter = token->delimiter;

	token->delimiter = NULL;
	token->rest = at;
	token->on_substitution(token->arg);
	token->delimiter = delimiter;
	return token->rest;
}

/* Read an escape, a substitution or one byte, and return its end. */
static const char *
read_expansion(struct token *token, const char *at)
{
	if (at[0] == '\\' && at[1] != '\0')
		return mask_literal_text(token, at, 2);
	if (at[0] == '$' && at[1] == '(')
		return read_substitution(token, at + 2);
	if (at[0] == '`' || (at[0] == '$' && at[1] == '\''))
		token->met_rare_quoting = true;
	if (at[0] == '`') {
		char *commands = strndup(at + 1, strcspn(at + 1, "`"));

		if (commands == NULL)
			err(EX_OSERR, NULL);
		(void)read_substitution(token, commands);
		free(commands);
		return skip_past(at + 1, '`');
	}
	if (at[0] == '$')
		token->on_parameter(token->arg, at + 1);
	return at + 1;
}

/*
 * Read a here-document, and return its end.  The shell expands nothing in it if
 * the delimiter has quotes.
 */
static const char *
read_here_document(struct token *token, const char *at)
{
	size_t len, quoted_len = strcspn(token->delimiter, " \t\n;&|()<>");
	char last[TOKEN_WORD_SIZE];
	bool has_ended = false;

	copy_without_quotes(last, token->delimiter, quoted_len);
	len = strlen(last);
	while (!has_ended && *at != '\0') {
		at += strspn(at, "\t");
		has_ended = strcspn(at, "\n") == len &&
		    strncmp(at, last, len) == 0;
		while (len == quoted_len && *at != '\n' && *at != '\0')
			at = read_expansion(token, at);
		at = skip_past(at, '\n');
	}
	token->delimiter = NULL;
	token->met_rare_quoting = true;
	return at;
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
read_word(struct token *token, const char *start)
{
	const char *at = start;
	bool in_quotes = false, in_braces = false;

	while (*at != '\0' &&
	    (in_quotes || in_braces || !ends_word(at, start))) {
		if (*at == '"')
			in_quotes = !in_quotes;
		else if (*at == '}' || (*at == '$' && at[1] == '{'))
			in_braces = *at == '$';
		/*
		 * Like earlier releases, mask the " #" of ${line%% #*} and the
		 * rest of its line as a comment.
		 */
		if (in_braces && !in_quotes && strncmp(at, " #", 2) == 0)
			(void)mask_literal_text(token, at, strcspn(at, "\n"));
		if (*at == '\'' && !in_quotes)
			at = mask_literal_text(token, at,
			    skip_past(at + 1, '\'') - at);
		else if (in_quotes && strchr(TOKEN_SEPARATORS, *at) != NULL)
			at = mask_literal_text(token, at, 1);
		else
			at = read_expansion(token, at);
	}
	copy_without_quotes(token->word, start, (size_t)(at - start));
	token->kind = TOKEN_WORD;
	token->rest = at;
}

static const char *
skip_blanks_and_comment(const struct token *token, const char *at)
{
	at += strspn(at, " \t");
	while (at[0] == '\\' && at[1] == '\n')
		at = mask_literal_text(token, at, 2) + strspn(at + 2, " \t");
	if (*at == '#')
		return mask_literal_text(token, at, strcspn(at, "\n"));
	return at;
}

void
token_next(struct token *token)
{
	static const struct operator {
		const char *text;
		enum token_kind kind;
	} operators[] = {
		{ "<<<", TOKEN_INPUT }, { "<<", TOKEN_INPUT },
		{ "<&", TOKEN_INPUT }, { "<", TOKEN_INPUT },
		{ "||", TOKEN_OR }, { "|&", TOKEN_PIPE }, { "|", TOKEN_PIPE },
		{ "(", TOKEN_OPEN }, { ")", TOKEN_CLOSE },
		{ ";", TOKEN_SEPARATOR }, { "&", TOKEN_SEPARATOR },
		{ "\n", TOKEN_SEPARATOR }, { "", TOKEN_END },
	};
	const struct operator *row = operators;
	const char *at = skip_blanks_and_comment(token, token->rest);

	if (!ends_word(at, at)) {
		read_word(token, at);
		return;
	}
	while (strncmp(at, row->text, strlen(row->text)) != 0)
		row++;
	at += strlen(row->text);
	if (strcmp(row->text, "<<") == 0)
		token->delimiter = at + strspn(at, "- \t");
	else if (strcmp(row->text, "\n") == 0 && token->delimiter != NULL)
		at = read_here_document(token, at);
	token->kind = row->kind;
	token->word[0] = '\0';
	token->rest = at;
}
