/*
 * parse_word: one word after the other; what does not fit is told with the
 * usage of its verb.
 */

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
word_fail(struct parser *p, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	/* A message that is cut off is still a message. */
	(void)vsnprintf(p->err, NETCTL_ERR_MAX, fmt, ap);
	va_end(ap);
	errno = EINVAL;
	return -1;
}

/* A list of names with commas, "all", or "?"; they need not exist. */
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
		if (strcmp(name, "?") != 0 && !netctl_name_ok(name))
			return false;
		if (set[len] == '\0')
			return true;
		set += len + 1;
	}
}

/* --- words ------------------------------------------------------------- */

const char *
word_peek(const struct parser *p)
{
	return p->at < p->c->words_cnt ? p->c->words[p->at] : NULL;
}

const char *
word_next(struct parser *p, const char *what)
{
	if (p->at >= p->c->words_cnt) {
		word_fail(p, "%s: %s is missing; usage: %s",
		    netctl_verb_name(p->c->verb), what,
		    netctl_usage(p->c->verb));
		return NULL;
	}
	return p->c->words[p->at++];
}

int
word_parse_nodes(struct parser *p, const char **set)
{
	if ((*set = word_next(p, "a node")) == NULL)
		return -1;
	if (!word_is_node_set(*set))
		return word_fail(p, "\"%s\" is not a node", *set);
	return 0;
}

int
word_parse_time(struct parser *p, int64_t max_ns, int64_t *ns)
{
	const char *word;
	size_t len;

	if ((word = word_next(p, "a time")) == NULL)
		return -1;
	len = strlen(word);
	/* A bare number has no unit one could see: only 0 needs none. */
	if (num_duration(word, ns) == -1 || *ns < 0 || *ns > max_ns)
		return word_fail(p, "\"%s\" is not a time from 0 to %" PRId64
		    "s", word, max_ns / NUM_NS_PER_S);
	if (len > 0 && isdigit((unsigned char)word[len - 1]) && *ns != 0)
		return word_fail(p, "\"%s\": a time needs a unit "
		    "(us ms s m h d)", word);
	return 0;
}

int
word_parse_size(struct parser *p, uint64_t min, uint64_t *bytes)
{
	const char *word;

	if ((word = word_next(p, "a size")) == NULL)
		return -1;
	if (num_size(word, bytes) == -1 || *bytes < min ||
	    *bytes > SIZE_MAX_BYTES)
		return word_fail(p, "\"%s\" is not a size, such as 64k", word);
	p->c->has_number = true;
	return 0;
}

int
word_parse_count(struct parser *p, uint64_t min, uint64_t *n)
{
	const char *word;

	if ((word = word_next(p, "a number")) == NULL)
		return -1;
	if (num_u64(word, min, UINT64_MAX, n) == -1)
		return word_fail(p, "\"%s\" is not a number", word);
	p->c->has_number = true;
	return 0;
}

int
word_expect(struct parser *p, const char *word)
{
	const char *got = word_next(p, word);

	if (got == NULL)
		return -1;
	if (strcmp(got, word) != 0)
		return word_fail(p, "found \"%s\" instead of \"%s\"; usage: %s",
		    got, word, netctl_usage(p->c->verb));
	return 0;
}

int
word_parse_choice(struct parser *p, const char *const *table, size_t n,
    const char *what, int *choice)
{
	const char *word = word_next(p, what);

	if (word == NULL)
		return -1;
	if ((*choice = word_find(table, n, word)) == -1)
		return word_fail(p, "\"%s\" is not a %s; usage: %s", word, what,
		    netctl_usage(p->c->verb));
	return 0;
}

int
word_parse_name(struct parser *p, const char **name)
{
	if ((*name = word_next(p, "a name")) == NULL)
		return -1;
	if (!netctl_socket_ok(*name))
		return word_fail(p, "\"%s\" cannot be the name of a socket",
		    *name);
	return 0;
}

int
netctl_parse_probability(const char *text, double *p)
{
	double v, scale = 1;
	char *end;

	if (!isdigit((unsigned char)text[0]) && text[0] != '.') {
		errno = EINVAL;
		return -1;
	}
	errno = 0;
	v = strtod(text, &end);
	if (strcmp(end, "%") == 0)
		scale = 100;
	if ((*end != '\0' && scale < 100) || strpbrk(text, "xXnN") != NULL ||
	    !(v >= 0) || v > scale) {
		errno = EINVAL;
		return -1;
	}
	*p = v / scale;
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
	double v;
	char *end;

	if (!isdigit((unsigned char)text[0]) && text[0] != '.') {
		errno = EINVAL;
		return -1;
	}
	v = strtod(text, &end);
	for (size_t i = 0; i < WORD_COUNT(units); i++) {
		if (strcasecmp(end, units[i].unit) != 0)
			continue;
		v *= units[i].bytes;
		if (!(v >= 1) || v > (double)RATE_MAX)
			break;
		*bytes_per_s = (uint64_t)v;
		return 0;
	}
	errno = EINVAL;
	return -1;
}

int
word_parse_probability(struct parser *p)
{
	const char *word = word_next(p, "a probability");

	if (word == NULL)
		return -1;
	if (netctl_parse_probability(word, &p->c->p) == -1)
		return word_fail(p, "\"%s\" is not a probability, such "
		    "as 0.2 or 20%%",
		    word);
	return 0;
}
