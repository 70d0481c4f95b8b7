/*
 * netctl: a line is cut into words; prefixes come first, then a verb and its
 * operands, then options in any order.
 */

#include "netctl.h"

#include <ctype.h>
#include <stddef.h>
#include <string.h>

#include "inside.h"

#define BYTE_ORDER_MARK	"\xef\xbb\xbf"	/* some editors begin a file so */

static const char *const modes[] = { "hold", "drop", "reset", "refuse" };
static const char *const dists[] = {
	"constant", "uniform", "normal", "exp", "pareto"
};
static const char *const chaoses[] = {
	"partition", "cut", "oneway", "delay", "rate", "reset", "pause",
	"kill", "powercut"
};

/* --- options ----------------------------------------------------------- */

static int
want_faults(struct parser *p)
{
	const char *list = word_next(p, "a list of faults"), *s;
	char name[16];
	size_t len;
	int i;

	if (list == NULL)
		return -1;
	for (s = list;; s += len + 1) {
		len = strcspn(s, ",");
		if (len == 0 || len >= sizeof(name))
			return word_fail(p, "\"%s\" is not a list of faults",
			    list);
		memcpy(name, s, len);
		name[len] = '\0';
		if ((i = word_find(chaoses, WORD_COUNT(chaoses), name)) == -1)
			return word_fail(p, "chaos has no fault \"%s\"",
			    name);
		p->c->faults |= 1U << i;
		if (s[len] == '\0')
			return 0;
	}
}

/* A time of 0 is one that was not given, so the least is 1ns. */
static int
given_time(struct parser *p, int64_t max_ns, int64_t *ns)
{
	if (word_parse_time(p, max_ns, ns) == -1)
		return -1;
	*ns += *ns == 0;
	return 0;
}

static int
option(struct parser *p, const char *word)
{
	struct netctl *c = p->c;
	int i;

	if ((p->opts & OPT_MODE) && strcmp(word, "mode") == 0) {
		if (word_parse_choice(p, modes, WORD_COUNT(modes), "mode",
		    &i) == -1)
			return -1;
		c->mode = (enum netctl_mode)i;
		c->has_mode = true;
	} else if ((p->opts & OPT_P) && strcmp(word, "p") == 0) {
		return word_parse_probability(p);
	} else if ((p->opts & OPT_COUNT) && strcmp(word, "count") == 0) {
		return word_parse_count(p, 1, &c->count);
	} else if ((p->opts & OPT_ONEWAY) && strcmp(word, "oneway") == 0) {
		c->oneway = true;
	} else if ((p->opts & OPT_CONNECT) && strcmp(word, "connect") == 0) {
		c->connect = true;
	} else if ((p->opts & OPT_CHAOS) && strcmp(word, "chaos") == 0) {
		c->chaos = true;
	} else if ((p->opts & OPT_JITTER) && strcmp(word, "jitter") == 0) {
		return word_parse_time(p, DELAY_MAX_NS, &c->time2_ns);
	} else if ((p->opts & OPT_DIST) && strcmp(word, "dist") == 0) {
		if (word_parse_choice(p, dists, WORD_COUNT(dists), "dist",
		    &i) == -1)
			return -1;
		c->dist = (enum netctl_dist)i;
		p->has_dist = true;
	} else if ((p->opts & OPT_GAP) && strcmp(word, "gap") == 0) {
		return given_time(p, DELAY_MAX_NS, &c->time2_ns);
	} else if ((p->opts & OPT_NAME) && strcmp(word, "name") == 0) {
		return word_parse_name(p, &c->name);
	} else if (((p->opts & OPT_WITHIN) && strcmp(word, "within") == 0) ||
	    ((p->opts & OPT_MINMAX) && strcmp(word, "max") == 0)) {
		return given_time(p, TIME_MAX_NS, &c->within_ns);
	} else if ((p->opts & OPT_MINMAX) && strcmp(word, "min") == 0) {
		return given_time(p, TIME_MAX_NS, &c->time2_ns);
	} else if ((p->opts & OPT_FAULTS) && strcmp(word, "faults") == 0) {
		return want_faults(p);
	} else if ((p->opts & OPT_JSON) && strcmp(word, "json") == 0) {
		c->what = NETCTL_JSON;
	} else {
		return word_fail(p, "unknown word \"%s\"; usage: %s", word,
		    netctl_usage(c->verb));
	}
	return 0;
}

/* --- lines ------------------------------------------------------------- */

/* at, every and repeat, in any order, each once. */
static int
prefixes(struct parser *p)
{
	struct netctl *c = p->c;
	const char *word;
	char *time;

	while ((word = word_peek(p)) != NULL) {
		if (strcmp(word, "at") == 0 && !c->has_at) {
			p->at++;
			if (word_peek(p) == NULL)
				return word_fail(p,
				    "\"at\" needs a time, as in: at 5s heal");
			time = c->words[p->at];
			c->has_at = true;
			c->at_now = time[0] == '+';
			/* The log's own times are bare seconds. */
			if (num_duration(time + (c->at_now ? 1 : 0),
			    &c->at_ns) == -1 || c->at_ns < 0 ||
			    c->at_ns > TIME_MAX_NS)
				return word_fail(p, "\"%s\" is not a time",
				    time);
			p->at++;
		} else if (strcmp(word, "every") == 0 && c->every_ns == 0) {
			p->at++;
			if (word_peek(p) == NULL)
				return word_fail(p, "\"every\" needs an "
				    "interval, as in: every 5s heal");
			if (word_parse_time(p, TIME_MAX_NS, &c->every_ns) == -1)
				return -1;
			if (c->every_ns < NUM_NS_PER_MS)
				return word_fail(p,
				    "every: the interval must be at least 1ms");
		} else if (strcmp(word, "repeat") == 0 && c->repeat == 0) {
			p->at++;
			if (word_peek(p) == NULL || num_u64(word_peek(p), 1,
			    1000000, &c->repeat) == -1)
				return word_fail(p, "repeat: expected a count "
				    "from 1 to 1000000");
			p->at++;
		} else {
			break;
		}
	}
	return 0;
}

/* Copy the line and cut the copy into words. */
static int
split(struct parser *p, const char *line)
{
	struct netctl *c = p->c;
	size_t len, end = 0, i;

	if (strncmp(line, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0)
		line += strlen(BYTE_ORDER_MARK);
	line += strspn(line, " \t");
	len = strcspn(line, "\n");
	while (len > 0 && line[len - 1] == '\r')
		len--;
	/* What is behind it would be lost without a word. */
	if (memchr(line, '\r', len) != NULL)
		return word_fail(p, "a carriage return within the line: lines "
		    "must end with a newline");
	if (line[0] == '#')		/* a comment may have any length */
		len = 0;
	if (len >= sizeof(c->copy))
		return word_fail(p, "a line of more than %u bytes",
		    NETCTL_LINE_MAX - 1);
	memcpy(c->copy, line, len);
	c->copy[len] = '\0';
	c->words_cnt = 0;
	for (i = 0; i < len;) {
		if (c->copy[i] == ' ' || c->copy[i] == '\t') {
			c->copy[i++] = '\0';
			continue;
		}
		if (c->copy[i] == '#')
			break;
		if (c->words_cnt == NETCTL_WORDS_MAX)
			return word_fail(p, "the line has more than %d words",
			    NETCTL_WORDS_MAX);
		c->words[c->words_cnt++] = c->copy + i;
		for (; i < len && c->copy[i] != ' ' && c->copy[i] != '\t'; i++)
			if (iscntrl((unsigned char)c->copy[i]))
				return word_fail(p,
				    "the line contains a control character");
		end = i;
	}
	memcpy(c->text, line, end);
	c->text[end] = '\0';
	return 0;
}

int
netctl_parse(struct netctl *c, const char *line, char err[NETCTL_ERR_MAX])
{
	struct parser p = { .c = c, .err = err };
	const char *word;

	memset(c, 0, offsetof(struct netctl, words));
	c->p = 1;
	c->verb = NETCTL_VERBS;
	err[0] = '\0';
	if (split(&p, line) == -1)
		return -1;
	if (c->words_cnt == 0)
		return 0;
	if (prefixes(&p) == -1)
		return -1;
	if ((word = word_peek(&p)) == NULL)
		return word_fail(&p, "a verb is missing after \"%s\"",
		    c->words[0]);
	if ((c->verb = netctl_verb_find(word)) == NETCTL_VERBS)
		return word_fail(&p, "unknown word \"%s\"; partsim -h lists "
		    "the verbs", word);
	c->rest = c->text + (word - c->copy);
	if ((c->has_at || c->every_ns > 0 || c->repeat > 0) &&
	    c->verb == NETCTL_WAIT)
		return word_fail(&p,
		    "wait cannot be scheduled with at, every or repeat");
	p.opts = netctl_table[c->verb].options;
	c->shows = netctl_table[c->verb].flags & NETCTL_SHOWS;
	if (c->repeat > 0 && c->shows)
		return word_fail(&p, "%s cannot be repeated", word);
	p.at++;
	if (operands_parse(&p) == -1)
		return -1;
	while ((word = word_peek(&p)) != NULL) {
		p.at++;
		if (option(&p, word) == -1)
			return -1;
	}
	if (c->dist != NETCTL_CONSTANT && c->time2_ns == 0 &&
	    c->verb == NETCTL_DELAY)
		return word_fail(&p, "dist needs a jitter, whose distribution "
		    "it sets; see partsim delay -h");
	if (!p.has_dist && c->time2_ns > 0 && c->verb == NETCTL_DELAY)
		c->dist = NETCTL_UNIFORM;
	return 1;
}

const char *
netctl_mode_name(enum netctl_mode mode)
{
	return modes[mode];
}
