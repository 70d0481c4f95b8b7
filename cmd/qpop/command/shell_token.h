/*
 * shell_token: split a shell script into words and operators.  No other code of
 * qpop knows quotes, comments, expansions and here-documents.
 *
 * Source:  sh(1p), "Quoting" and "Token Recognition".
 */
#ifndef CMD_QPOP_COMMAND_SHELL_TOKEN_H
#define CMD_QPOP_COMMAND_SHELL_TOKEN_H

#include <stdbool.h>

#define TOKEN_WORD_SIZE	64U	/* A longer word is cut. */
#define TOKEN_SEPARATORS	";&|()\n"

enum token_kind {
	TOKEN_END,
	TOKEN_WORD,
	TOKEN_SEPARATOR,	/* ; & or a newline */
	TOKEN_OR,
	TOKEN_PIPE,
	TOKEN_INPUT,		/* < << <<< or <& */
	TOKEN_OPEN,
	TOKEN_CLOSE,
};

/* The caller sets the first six fields, and clears the others. */
struct token {
	const char *rest;	/* The text after this token. */
	/*
	 * This is called with the text after each "$" that the shell expands.
	 */
	void (*on_parameter)(void *arg, const char *text);
	/* This must read the tokens of a $(command) or `command`. */
	void (*on_substitution)(void *arg);
	void *arg;
	const char *text;	/* The whole script. */
	/* In this copy, "_" replaces literal text until met_rare_quoting. */
	char *code;

	enum token_kind kind;
	char word[TOKEN_WORD_SIZE];	/* The word without quotes, or "". */
	const char *delimiter;	/* A here-document follows this line. */
	bool met_rare_quoting;	/* Backquotes, $'text' or a here-document. */
};

/* Replace the token by the next one.  The program ends if it has no memory. */
void	token_next(struct token *token);

#endif /* CMD_QPOP_COMMAND_SHELL_TOKEN_H */
