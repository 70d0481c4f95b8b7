/* parse_word: parse single words, such as names, times, sizes and rates. */

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

#define RATE_MAX	UINT64_C(1000000000000)
#define SIZE_MAX_BYTES	(UINT64_C(1) << 50)

int
word_fail(struct parser *parser, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	/* A message that is too long is truncated. */
	(void)vsnprintf(parser->err, NETCTL_ERR_MAX, fmt, ap);
	va_end(ap);
	errno = EINVAL;
	return -1;
}

/*
 * Accept "all", or a comma-separated list of names and "?".  The nodes need not
 * exist.
 */
bool
word_is_node_set(const char *set)
{
	char name[NETCTL_NAME_MAX + 1];
	size_t len;

	if (strcmp(set, "all") == 0)
		return true;
	for (;;) {
		len = strcspn(set, ",");
		if (len == 0 || len > NETCTL_NAME_MAX)
			return false;
		memcpy(name, set, len);
		name[len] = '\0';
		if (strcmp(name, "?") != 0 && !netctl_is_node_name(name))
			return false;
		if (set[len] == '\0')
			return true;
		set += len + 1;
	}
}

/* --- words ------------------------------------------------------------- */

const char *
word_peek(const struct parser *parser)
{
	return parser->at < parser->command->words_cnt ?
	    parser->command->words[parser->at] : NULL;
}

const char *
word_next(struct parser *parser, const char *what)
{
	if (parser->at >= parser->command->words_cnt) {
		word_fail(parser, "%s: %s is missing; usage: %s",
		    netctl_verb_name(parser->command->verb), what,
		    netctl_usage(parser->command->verb));
		return NULL;
	}
	return parser->command->words[parser->at++];
}

int
word_parse_nodes(struct parser *parser, const char **set)
{
	if ((*set = word_next(parser, "a node")) == NULL)
		return -1;
	if (!word_is_node_set(*set))
		return word_fail(parser, "\"%s\" is not a node", *set);
	return 0;
}

int
word_parse_time(struct parser *parser, int64_t max_ns, int64_t *ns)
{
	const char *word;
	size_t len;

	if ((word = word_next(parser, "a time")) == NULL)
		return -1;
	len = strlen(word);
	/* Every time except 0 needs a unit. */
	if (num_duration(word, ns) == -1 || *ns < 0 || *ns > max_ns)
		return word_fail(parser, "\"%s\" is not a time from 0 to %"
		    PRId64 "s", word, max_ns / NUM_NS_PER_S);
	if (len > 0 && isdigit((unsigned char)word[len - 1]) && *ns != 0)
		return word_fail(parser, "\"%s\": a time needs a unit "
		    "(us ms s m h d)", word);
	return 0;
}

int
word_parse_size(struct parser *parser, uint64_t min, uint64_t *bytes)
{
	const char *word;

	if ((word = word_next(parser, "a size")) == NULL)
		return -1;
	if (num_size(word, bytes) == -1 || *bytes < min ||
	    *bytes > SIZE_MAX_BYTES)
		return word_fail(parser, "\"%s\" is not a size, such as 64k",
		    word);
	parser->command->has_number = true;
	return 0;
}

int
word_parse_count(struct parser *parser, uint64_t min, uint64_t *n)
{
	const char *word;

	if ((word = word_next(parser, "a number")) == NULL)
		return -1;
	if (num_u64(word, min, UINT64_MAX, n) == -1)
		return word_fail(parser, "\"%s\" is not a number", word);
	parser->command->has_number = true;
	return 0;
}

int
word_expect(struct parser *parser, const char *word)
{
	const char *got = word_next(parser, word);

	if (got == NULL)
		return -1;
	if (strcmp(got, word) != 0)
		return word_fail(parser,
		    "found \"%s\" instead of \"%s\"; usage: %s", got, word,
		    netctl_usage(parser->command->verb));
	return 0;
}

int
word_parse_choice(struct parser *parser, const char *const *table, size_t n,
    const char *what, int *choice)
{
	const char *word = word_next(parser, what);

	if (word == NULL)
		return -1;
	if ((*choice = word_find(table, n, word)) == -1)
		return word_fail(parser, "\"%s\" is not a %s; usage: %s", word,
		    what, netctl_usage(parser->command->verb));
	return 0;
}

int
word_parse_socket_name(struct parser *parser, const char **name)
{
	if ((*name = word_next(parser, "a name")) == NULL)
		return -1;
	if (!netctl_is_socket_name(*name))
		return word_fail(parser,
		    "\"%s\" cannot be the name of a socket", *name);
	return 0;
}

int
netctl_parse_probability(const char *text, double *p)
{
	double value, scale = 1;
	char *end;

	if (!isdigit((unsigned char)text[0]) && text[0] != '.') {
		errno = EINVAL;
		return -1;
	}
	errno = 0;
	value = strtod(text, &end);
	if (strcmp(end, "%") == 0)
		scale = 100;
	if ((*end != '\0' && scale < 100) || strpbrk(text, "xXnN") != NULL ||
	    !(value >= 0) || value > scale) {
		errno = EINVAL;
		return -1;
	}
	*p = value / scale;
	return 0;
}

int
netctl_parse_rate(const char *text, uint64_t *bytes_per_s)
{
	static const struct {
		const char *unit;
		double bytes;
	} units[] = {
		{ "bit", 0.125 }, { "kbit", 125 }, { "mbit", 125e3 },
		{ "gbit", 125e6 }, { "bps", 1 }, { "kbps", 1e3 },
		{ "mbps", 1e6 }, { "gbps", 1e9 },
	};
	double value;
	char *end;

	if (!isdigit((unsigned char)text[0]) && text[0] != '.') {
		errno = EINVAL;
		return -1;
	}
	value = strtod(text, &end);
	for (size_t i = 0; i < WORD_COUNT(units); i++) {
		if (strcasecmp(end, units[i].unit) != 0)
			continue;
		value *= units[i].bytes;
		if (!(value >= 1) || value > (double)RATE_MAX)
			break;
		*bytes_per_s = (uint64_t)value;
		return 0;
	}
	errno = EINVAL;
	return -1;
}

int
word_parse_probability(struct parser *parser)
{
	const char *word = word_next(parser, "a probability");

	if (word == NULL)
		return -1;
	if (netctl_parse_probability(word, &parser->command->p) == -1)
		return word_fail(parser, "\"%s\" is not a probability, such "
		    "as 0.2 or 20%%",
		    word);
	return 0;
}
