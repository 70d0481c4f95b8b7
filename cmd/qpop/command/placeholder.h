/*
 * placeholder: one pair of braces in a command of -e, and its value.
 *
 * Source:  qpop-xargs(7); the replacement strings of parallel(1).
 */
#ifndef CMD_QPOP_COMMAND_PLACEHOLDER_H
#define CMD_QPOP_COMMAND_PLACEHOLDER_H

#include "lib/field/field.h"

enum placeholder_kind {
	PLACEHOLDER_MESSAGE,		/* {} */
	PLACEHOLDER_NO_EXTENSION,	/* {.} */
	PLACEHOLDER_BASENAME,		/* {/} */
	PLACEHOLDER_DIRECTORY,		/* {//} */
	PLACEHOLDER_STEM,		/* {/.} */
	PLACEHOLDER_JOB,		/* {#} */
	PLACEHOLDER_SLOT,		/* {%} */
	PLACEHOLDER_FIELD,		/* {2}, {2:,} or {.a.b} */
};

/* A placeholder points into itself, so it cannot be copied. */
struct placeholder {
	enum placeholder_kind kind;
	char name[SELECTOR_MAX];	/* The text between the braces. */
	struct field field;
};

/* The values from which placeholders are computed. */
struct placeholder_input {
	const unsigned char *message;
	size_t message_len;
	uint64_t job;
	unsigned int slot;
};

/* A value is at most this many bytes longer than its message. */
#define PLACEHOLDER_EXTRA_MAX	20U

#define PLACEHOLDER_REASON_MAX	32U

/* Read a placeholder at word + offset.  Returns its length, or 0 for none. */
size_t	placeholder_parse(struct placeholder *placeholder, const char *word,
	    size_t offset);

bool	placeholder_uses_message(const struct placeholder *placeholder);

/*
 * Find the value.  If the message has none, set the reason for a dead letter
 * and return -1.  A lack of memory ends the program.
 */
int	placeholder_evaluate(const struct placeholder *placeholder,
	    const struct placeholder_input *input, struct field_value *value,
	    char reason[PLACEHOLDER_REASON_MAX]);

#endif /* CMD_QPOP_COMMAND_PLACEHOLDER_H */
