/* operands: the words between a verb and its options, in all their forms. */

#include <ctype.h>
#include <string.h>

#include "inside.h"

#define PORT_WAIT_NS	(60 * NUM_NS_PER_S)	/* unless "within" is given */

static const char *const frames[] = {
	"none", "line", "u32be", "u32le", "resp"
};

static bool
is_option(const char *word)
{
	return strcmp(word, "mode") == 0 || strcmp(word, "p") == 0 ||
	    strcmp(word, "count") == 0 || strcmp(word, "chaos") == 0;
}

/* --- forms that several verbs can have --------------------------------- */

static int
parse_socket(struct parser *p)
{
	return word_parse_name(p, &p->c->name);
}

static int
parse_nodes(struct parser *p)
{
	return word_parse_nodes(p, &p->c->a);
}

static int
parse_optional_nodes(struct parser *p)
{
	if (word_peek(p) == NULL)
		return 0;
	return parse_nodes(p);
}

static int
parse_pair(struct parser *p)
{
	if (word_parse_nodes(p, &p->c->a) == -1)
		return -1;
	return word_parse_nodes(p, &p->c->b);
}

static int
parse_optional_pair(struct parser *p)
{
	const char *word = word_peek(p);

	if (word == NULL || strcmp(word, "json") == 0 ||
	    strcmp(word, "chaos") == 0)
		return 0;
	return parse_pair(p);
}

static int
parse_pair_and_time(struct parser *p)
{
	if (parse_pair(p) == -1)
		return -1;
	return word_parse_time(p, DELAY_MAX_NS, &p->c->time_ns);
}

static int
parse_pair_and_size(struct parser *p)
{
	if (parse_pair(p) == -1)
		return -1;
	return word_parse_size(p, 1, &p->c->number);
}

static int
parse_pair_and_probability(struct parser *p)
{
	if (parse_pair(p) == -1)
		return -1;
	return word_parse_probability(p);
}

static int
parse_pair_and_rate(struct parser *p)
{
	const char *word;

	if (parse_pair(p) == -1)
		return -1;
	word = word_next(p, "a rate");
	if (word == NULL)
		return -1;
	if (netctl_parse_rate(word, &p->c->number) == -1)
		return word_fail(p, "\"%s\" is not a rate, such as 1mbit or "
		    "64kbps", word);
	return 0;
}

static int
parse_pair_and_framing(struct parser *p)
{
	int frame;

	if (parse_pair(p) == -1)
		return -1;
	if (word_parse_choice(p, frames, WORD_COUNT(frames), "framing",
	    &frame) == -1)
		return -1;
	p->c->frame = (enum netctl_frame)frame;
	return 0;
}

/* --- verbs with a grammar of their own --------------------------------- */

static int
parse_node(struct parser *p)
{
	struct netctl *c = p->c;
	const char *word;

	if ((c->a = word_next(p, "a name")) == NULL)
		return -1;
	if (!netctl_name_ok(c->a))
		return word_fail(p, "\"%s\" cannot be the name of a node",
		    c->a);
	if ((word = word_peek(p)) == NULL)
		return 0;
	p->at++;
	if (strcmp(word, "pid") == 0) {
		c->what = NETCTL_PID;
		c->list = c->words + p->at;
		c->list_cnt = c->words_cnt - p->at;
		p->at = c->words_cnt;
		return c->list_cnt > 0 ? 0 :
		    word_fail(p, "node: a pid is missing");
	}
	if (strcmp(word, "addr") == 0) {
		c->what = NETCTL_ADDR;
		return (c->to = word_next(p, "an address")) == NULL ? -1 : 0;
	}
	if (strcmp(word, "listen") != 0)
		return word_fail(p, "unknown word \"%s\"; usage: %s", word,
		    netctl_usage(c->verb));
	c->what = NETCTL_LISTEN;
	if ((c->listen = word_next(p, "an address")) == NULL ||
	    word_expect(p, "to") == -1 ||
	    (c->to = word_next(p, "an address")) == NULL)
		return -1;
	return 0;
}

static int
parse_link(struct parser *p)
{
	struct netctl *c = p->c;

	if (parse_pair(p) == -1 ||
	    word_expect(p, "listen") == -1 ||
	    (c->listen = word_next(p, "an address")) == NULL ||
	    word_expect(p, "to") == -1 ||
	    (c->to = word_next(p, "an address")) == NULL)
		return -1;
	return 0;
}

static int
pair_ok(struct parser *p, const char *pair)
{
	const char *slash = strchr(pair, '/');
	char from[NETCTL_NAME_MAX + 1];
	size_t len;

	if (slash == NULL || (len = (size_t)(slash - pair)) == 0 ||
	    len > NETCTL_NAME_MAX)
		return word_fail(p,
		    "\"%s\" is not a pair of nodes, such as n1/n2", pair);
	memcpy(from, pair, len);
	from[len] = '\0';
	if (!netctl_name_ok(from) || !netctl_name_ok(slash + 1))
		return word_fail(p,
		    "\"%s\" is not a pair of nodes, such as n1/n2", pair);
	return 0;
}

static int
parse_partition(struct parser *p)
{
	struct netctl *c = p->c;
	const char *word;
	int shape;

	if ((word = word_next(p, "a group or a shape")) == NULL)
		return -1;
	shape = netctl_shape_find(word);
	if (shape == -1)
		p->at--;
	c->shape = shape == -1 ? NETCTL_GROUPS : (enum netctl_shape)shape;
	if (c->shape == NETCTL_GROUPS || c->shape == NETCTL_PAIRS) {
		c->list = c->words + p->at;
		while ((word = word_peek(p)) != NULL && !is_option(word)) {
			if (c->shape == NETCTL_PAIRS) {
				if (pair_ok(p, word) == -1)
					return -1;
			} else if (strcmp(word, "all") == 0 ||
			    !word_is_node_set(word)) {
				return word_fail(p, "\"%s\" is neither a group "
				    "of nodes, such as n1,n2, nor a shape, "
				    "such as halves", word);
			}
			p->at++;
		}
		c->list_cnt = (size_t)(c->words + p->at - c->list);
		return c->list_cnt > 0 ? 0 : word_fail(p,
		    "partition: no pairs of nodes were given, such as n1/n2");
	}
	word = word_peek(p);
	if (c->shape == NETCTL_PRIMARIES)
		return word_parse_nodes(p, &c->a);
	if ((c->shape == NETCTL_BRIDGE || c->shape == NETCTL_ONE ||
	    c->shape == NETCTL_MAJORITIES_RING) && word != NULL &&
	    !is_option(word))
		return word_parse_nodes(p, &c->a);
	return 0;
}

static int
parse_flap(struct parser *p)
{
	struct netctl *c = p->c;
	const char *word;

	if (parse_pair(p) == -1 ||
	    (word = word_next(p, "up, down or stop")) == NULL)
		return -1;
	if (strcmp(word, "stop") == 0) {
		c->what = NETCTL_ENDED;
		return 0;
	}
	if (strcmp(word, "down") == 0) {
		c->what = NETCTL_DOWN;
		return 0;
	}
	if (strcmp(word, "up") != 0)
		return word_fail(p, "unknown word \"%s\"; usage: %s", word,
		    netctl_usage(c->verb));
	if (word_peek(p) == NULL) {
		c->what = NETCTL_UP;
		return 0;
	}
	if (word_parse_time(p, TIME_MAX_NS, &c->time_ns) == -1 ||
	    word_expect(p, "down") == -1 ||
	    word_parse_time(p, TIME_MAX_NS, &c->time2_ns) == -1)
		return -1;
	if (c->time_ns < NUM_NS_PER_MS || c->time2_ns < NUM_NS_PER_MS)
		return word_fail(p, "flap: each time must be at least 1ms");
	return 0;
}

static int
parse_port(struct parser *p)
{
	const char *word;

	p->c->what = NETCTL_PORT;
	p->c->within_ns = PORT_WAIT_NS;
	if (parse_nodes(p) == -1)
		return -1;
	word = word_next(p, "a port");
	if (word == NULL)
		return -1;
	if (num_u64(word, 1, UINT16_MAX, &p->c->number) == -1)
		return word_fail(p, "\"%s\" is not a port from 1 to 65535",
		    word);
	return 0;
}

static int
parse_condition(struct parser *p, const char *word)
{
	struct netctl *c = p->c;
	const char *more;

	if (strcmp(word, "port") == 0)
		return parse_port(p);
	if (strcmp(word, "bit") == 0) {
		c->what = NETCTL_EFFECT;
		more = word_peek(p);
		if (more == NULL || strcmp(more, "within") == 0)
			return 0;
		return parse_pair(p);
	}
	if (strcmp(word, "carried") != 0 && strcmp(word, "conns") != 0)
		return word_fail(p, "unknown word \"%s\"; usage: %s", word,
		    netctl_usage(c->verb));
	c->what = word[1] == 'a' ? NETCTL_CARRIED : NETCTL_CONNS;
	if (parse_pair(p) == -1)
		return -1;
	if (c->what == NETCTL_CONNS)
		return word_parse_count(p, 0, &c->number);
	more = word_peek(p);
	if (c->verb == NETCTL_ASSERT && more == NULL) {
		c->number = 1;
		return 0;
	}
	return word_parse_size(p, 0, &c->number);
}

static int
parse_wait(struct parser *p)
{
	struct netctl *c = p->c;
	const char *word = word_next(p, "a time or a condition");

	if (word == NULL)
		return -1;
	if (isdigit((unsigned char)word[0]) || word[0] == '.') {
		p->at--;
		return word_parse_time(p, TIME_MAX_NS, &c->time_ns);
	}
	if (strcmp(word, "idle") == 0) {
		c->what = NETCTL_IDLE;
		return 0;
	}
	return parse_condition(p, word);
}

static int
parse_assert(struct parser *p)
{
	struct netctl *c = p->c;
	const char *word = word_next(p, "an assertion");

	if (word == NULL)
		return -1;
	if (strcmp(word, "blocked") == 0 || strcmp(word, "open") == 0) {
		c->what = word[0] == 'b' ? NETCTL_BLOCKED : NETCTL_OPEN;
		return parse_pair(p);
	}
	return parse_condition(p, word);
}

static int
parse_chaos(struct parser *p)
{
	struct netctl *c = p->c;
	const char *word = word_peek(p);

	if (word != NULL && strcmp(word, "stop") == 0) {
		p->at++;
		c->what = NETCTL_ENDED;
		return 0;
	}
	return word_parse_time(p, TIME_MAX_NS, &c->time_ns);
}

static int
parse_number(struct parser *p)
{
	if (word_peek(p) == NULL)
		return 0;
	return word_parse_count(p, 0, &p->c->number);
}

static int
parse_log(struct parser *p)
{
	const char *word = word_peek(p);

	if (word == NULL)
		return 0;
	p->at++;
	if (strcmp(word, "json") == 0 || strcmp(word, "-J") == 0 ||
	    strcmp(word, "--json") == 0)
		p->c->what = NETCTL_JSON;
	else if (strcmp(word, "-d") == 0 || strcmp(word, "--decisions") == 0 ||
	    strcmp(word, "decisions") == 0)
		p->c->what = NETCTL_DECISIONS;
	else
		return word_fail(p, "unknown word \"%s\"; usage: %s", word,
		    netctl_usage(NETCTL_LOG));
	return 0;
}

static int
parse_diagram(struct parser *p)
{
	if (word_peek(p) == NULL)
		return 0;
	if (word_expect(p, "svg") == -1)
		return -1;
	p->c->what = NETCTL_SVG;
	return 0;
}

int
operands_parse(struct parser *p)
{
	switch (netctl_table[p->c->verb].operands) {
	case OPERANDS_NONE:
		break;
	case OPERANDS_ASSERT:
		return parse_assert(p);
	case OPERANDS_CHAOS:
		return parse_chaos(p);
	case OPERANDS_DIAGRAM:
		return parse_diagram(p);
	case OPERANDS_FLAP:
		return parse_flap(p);
	case OPERANDS_LINK:
		return parse_link(p);
	case OPERANDS_LOG:
		return parse_log(p);
	case OPERANDS_NODE:
		return parse_node(p);
	case OPERANDS_NODES:
		return parse_nodes(p);
	case OPERANDS_NUMBER:
		return parse_number(p);
	case OPERANDS_OPTIONAL_NODES:
		return parse_optional_nodes(p);
	case OPERANDS_OPTIONAL_PAIR:
		return parse_optional_pair(p);
	case OPERANDS_PAIR:
		return parse_pair(p);
	case OPERANDS_PAIR_AND_FRAMING:
		return parse_pair_and_framing(p);
	case OPERANDS_PAIR_AND_PROBABILITY:
		return parse_pair_and_probability(p);
	case OPERANDS_PAIR_AND_RATE:
		return parse_pair_and_rate(p);
	case OPERANDS_PAIR_AND_SIZE:
		return parse_pair_and_size(p);
	case OPERANDS_PAIR_AND_TIME:
		return parse_pair_and_time(p);
	case OPERANDS_PARTITION:
		return parse_partition(p);
	case OPERANDS_SOCKET:
		return parse_socket(p);
	case OPERANDS_WAIT:
		return parse_wait(p);
	}
	return 0;
}

const char *
netctl_frame_name(enum netctl_frame frame)
{
	return frames[frame];
}
