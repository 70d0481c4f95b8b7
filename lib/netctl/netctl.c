/*
 * netctl: parse a line of partsim's language.  Prefixes come first, then a verb
 * and its operands, then options in any order.
 */

#include "netctl.h"

#include <ctype.h>
#include <stddef.h>
#include <string.h>

#include "inside.h"

/* Some editors begin a file with these bytes. */
#define BYTE_ORDER_MARK	"\xef\xbb\xbf"

static const char *const modes[] = { "hold", "drop", "reset", "refuse" };
static const char *const dists[] = {
	"constant", "uniform", "normal", "exp", "pareto"
};
static const char *const chaos_faults[] = {
	"partition", "cut", "oneway", "delay", "rate", "reset", "pause",
	"kill", "powercut"
};

/* --- options ----------------------------------------------------------- */

static int
parse_chaos_faults(struct parser *parser)
{
	const char *list = word_next(parser, "a list of faults"), *item;
	char name[16];
	size_t len;
	int i;

	if (list == NULL)
		return -1;
	for (item = list;; item += len + 1) {
		len = strcspn(item, ",");
		if (len == 0 || len >= sizeof(name))
			return word_fail(parser,
			    "\"%s\" is not a list of faults", list);
		memcpy(name, item, len);
		name[len] = '\0';
		if ((i = word_find(chaos_faults, WORD_COUNT(chaos_faults),
		    name)) == -1)
			return word_fail(parser, "chaos has no fault \"%s\"",
			    name);
		parser->command->faults |= 1U << i;
		if (item[len] == '\0')
			return 0;
	}
}

/* In struct netctl, 0 means "not given", so a time of 0 is stored as 1ns. */
static int
parse_nonzero_time(struct parser *parser, int64_t max_ns, int64_t *ns)
{
	if (word_parse_time(parser, max_ns, ns) == -1)
		return -1;
	*ns += *ns == 0;
	return 0;
}

static int
parse_option(struct parser *parser, const char *word)
{
	struct netctl *command = parser->command;
	int i;

	if ((parser->opts & OPT_MODE) && strcmp(word, "mode") == 0) {
		if (word_parse_choice(parser, modes, WORD_COUNT(modes), "mode",
		    &i) == -1)
			return -1;
		command->mode = (enum netctl_mode)i;
		command->has_mode = true;
	} else if ((parser->opts & OPT_P) && strcmp(word, "p") == 0) {
		return word_parse_probability(parser);
	} else if ((parser->opts & OPT_COUNT) && strcmp(word, "count") == 0) {
		return word_parse_count(parser, 1, &command->count);
	} else if ((parser->opts & OPT_ONEWAY) && strcmp(word, "oneway") == 0) {
		command->oneway = true;
	} else if ((parser->opts & OPT_CONNECT) &&
	    strcmp(word, "connect") == 0) {
		command->connect = true;
	} else if ((parser->opts & OPT_CHAOS) && strcmp(word, "chaos") == 0) {
		command->chaos = true;
	} else if ((parser->opts & OPT_JITTER) && strcmp(word, "jitter") == 0) {
		return word_parse_time(parser, DELAY_MAX_NS,
		    &command->time2_ns);
	} else if ((parser->opts & OPT_DIST) && strcmp(word, "dist") == 0) {
		if (word_parse_choice(parser, dists, WORD_COUNT(dists), "dist",
		    &i) == -1)
			return -1;
		command->dist = (enum netctl_dist)i;
		parser->has_dist = true;
	} else if ((parser->opts & OPT_GAP) && strcmp(word, "gap") == 0) {
		return parse_nonzero_time(parser, DELAY_MAX_NS,
		    &command->time2_ns);
	} else if ((parser->opts & OPT_NAME) && strcmp(word, "name") == 0) {
		return word_parse_socket_name(parser, &command->name);
	} else if (((parser->opts & OPT_WITHIN) &&
	    strcmp(word, "within") == 0) ||
	    ((parser->opts & OPT_MINMAX) && strcmp(word, "max") == 0)) {
		return parse_nonzero_time(parser, TIME_MAX_NS,
		    &command->within_ns);
	} else if ((parser->opts & OPT_MINMAX) && strcmp(word, "min") == 0) {
		return parse_nonzero_time(parser, TIME_MAX_NS,
		    &command->time2_ns);
	} else if ((parser->opts & OPT_FAULTS) && strcmp(word, "faults") == 0) {
		return parse_chaos_faults(parser);
	} else if ((parser->opts & OPT_JSON) && strcmp(word, "json") == 0) {
		command->what = NETCTL_JSON;
	} else {
		return word_fail(parser, "unknown word \"%s\"; usage: %s", word,
		    netctl_usage(command->verb));
	}
	return 0;
}

/* --- lines ------------------------------------------------------------- */

/* Parse at, every and repeat, which may each come once, in any order. */
static int
parse_schedule_prefixes(struct parser *parser)
{
	struct netctl *command = parser->command;
	const char *word;
	char *time;

	while ((word = word_peek(parser)) != NULL) {
		if (strcmp(word, "at") == 0 && !command->has_at) {
			parser->at++;
			if (word_peek(parser) == NULL)
				return word_fail(parser,
				    "\"at\" needs a time, as in: at 5s heal");
			time = command->words[parser->at];
			command->has_at = true;
			command->at_now = time[0] == '+';
			/*
			 * The unit is optional here, because the log writes
			 * plain seconds.
			 */
			if (num_duration(time + (command->at_now ? 1 : 0),
			    &command->at_ns) == -1 || command->at_ns < 0 ||
			    command->at_ns > TIME_MAX_NS)
				return word_fail(parser, "\"%s\" is not a time",
				    time);
			parser->at++;
		} else if (strcmp(word, "every") == 0 &&
		    command->every_ns == 0) {
			parser->at++;
			if (word_peek(parser) == NULL)
				return word_fail(parser, "\"every\" needs an "
				    "interval, as in: every 5s heal");
			if (word_parse_time(parser, TIME_MAX_NS,
			    &command->every_ns) == -1)
				return -1;
			if (command->every_ns < NUM_NS_PER_MS)
				return word_fail(parser,
				    "every: the interval must be at least 1ms");
		} else if (strcmp(word, "repeat") == 0 &&
		    command->repeat == 0) {
			parser->at++;
			if (word_peek(parser) == NULL ||
			    num_u64(word_peek(parser), 1, 1000000,
			    &command->repeat) == -1)
				return word_fail(parser,
				    "repeat: expected a count "
				    "from 1 to 1000000");
			parser->at++;
		} else {
			break;
		}
	}
	return 0;
}

/* Copy the line and cut the copy into words. */
static int
split_into_words(struct parser *parser, const char *line)
{
	struct netctl *command = parser->command;
	size_t len, end = 0, i;

	if (strncmp(line, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0)
		line += strlen(BYTE_ORDER_MARK);
	line += strspn(line, " \t");
	len = strcspn(line, "\n");
	while (len > 0 && line[len - 1] == '\r')
		len--;
	/* The text after a carriage return would otherwise be lost silently. */
	if (memchr(line, '\r', len) != NULL)
		return word_fail(parser,
		    "a carriage return within the line: lines "
		    "must end with a newline");
	if (line[0] == '#')		/* A comment may have any length. */
		len = 0;
	if (len >= sizeof(command->copy))
		return word_fail(parser, "a line of more than %u bytes",
		    NETCTL_LINE_MAX - 1);
	memcpy(command->copy, line, len);
	command->copy[len] = '\0';
	command->words_cnt = 0;
	for (i = 0; i < len;) {
		if (command->copy[i] == ' ' || command->copy[i] == '\t') {
			command->copy[i++] = '\0';
			continue;
		}
		if (command->copy[i] == '#')
			break;
		if (command->words_cnt == NETCTL_WORDS_MAX)
			return word_fail(parser,
			    "the line has more than %d words",
			    NETCTL_WORDS_MAX);
		command->words[command->words_cnt++] = command->copy + i;
		for (; i < len && command->copy[i] != ' ' &&
		    command->copy[i] != '\t'; i++)
			if (iscntrl((unsigned char)command->copy[i]))
				return word_fail(parser,
				    "the line contains a control character");
		end = i;
	}
	memcpy(command->text, line, end);
	command->text[end] = '\0';
	return 0;
}

int
netctl_parse(struct netctl *command, const char *line, char err[NETCTL_ERR_MAX])
{
	struct parser parser = { .command = command, .err = err };
	const char *word;

	memset(command, 0, offsetof(struct netctl, words));
	command->p = 1;
	command->verb = NETCTL_VERBS;
	err[0] = '\0';
	if (split_into_words(&parser, line) == -1)
		return -1;
	if (command->words_cnt == 0)
		return 0;
	if (parse_schedule_prefixes(&parser) == -1)
		return -1;
	if ((word = word_peek(&parser)) == NULL)
		return word_fail(&parser, "a verb is missing after \"%s\"",
		    command->words[0]);
	if ((command->verb = netctl_verb_find(word)) == NETCTL_VERBS)
		return word_fail(&parser,
		    "unknown word \"%s\"; partsim -h lists " "the verbs", word);
	command->rest = command->text + (word - command->copy);
	if ((command->has_at || command->every_ns > 0 || command->repeat > 0) &&
	    command->verb == NETCTL_WAIT)
		return word_fail(&parser,
		    "wait cannot be scheduled with at, every or repeat");
	parser.opts = netctl_table[command->verb].options;
	command->shows = netctl_table[command->verb].flags & NETCTL_SHOWS;
	if (command->repeat > 0 && command->shows)
		return word_fail(&parser, "%s cannot be repeated", word);
	parser.at++;
	if (operands_parse(&parser) == -1)
		return -1;
	while ((word = word_peek(&parser)) != NULL) {
		parser.at++;
		if (parse_option(&parser, word) == -1)
			return -1;
	}
	if (command->dist != NETCTL_CONSTANT && command->time2_ns == 0 &&
	    command->verb == NETCTL_DELAY)
		return word_fail(&parser,
		    "dist needs a jitter, whose distribution "
		    "it sets; see partsim delay -h");
	if (!parser.has_dist && command->time2_ns > 0 &&
	    command->verb == NETCTL_DELAY)
		command->dist = NETCTL_UNIFORM;
	return 1;
}

const char *
netctl_mode_name(enum netctl_mode mode)
{
	return modes[mode];
}
