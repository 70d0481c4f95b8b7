/* operands: parse the words between a verb and its options. */

#include <ctype.h>
#include <string.h>

#include "inside.h"

/* The default time limit of "wait port". */
#define PORT_WAIT_NS	(60 * NUM_NS_PER_S)

static const char *const frames[] = {
	"none", "line", "u32be", "u32le", "resp"
};

static bool
is_partition_option(const char *word)
{
	return strcmp(word, "mode") == 0 || strcmp(word, "p") == 0 ||
	    strcmp(word, "count") == 0 || strcmp(word, "chaos") == 0;
}

/* --- forms that several verbs can have --------------------------------- */

static int
parse_socket_name(struct parser *parser)
{
	return word_parse_socket_name(parser, &parser->command->name);
}

static int
parse_nodes(struct parser *parser)
{
	return word_parse_nodes(parser, &parser->command->a);
}

static int
parse_optional_nodes(struct parser *parser)
{
	if (word_peek(parser) == NULL)
		return 0;
	return parse_nodes(parser);
}

static int
parse_two_node_sets(struct parser *parser)
{
	if (word_parse_nodes(parser, &parser->command->a) == -1)
		return -1;
	return word_parse_nodes(parser, &parser->command->b);
}

static int
parse_optional_pair(struct parser *parser)
{
	const char *word = word_peek(parser);

	if (word == NULL || strcmp(word, "json") == 0 ||
	    strcmp(word, "chaos") == 0)
		return 0;
	return parse_two_node_sets(parser);
}

static int
parse_pair_and_time(struct parser *parser)
{
	if (parse_two_node_sets(parser) == -1)
		return -1;
	return word_parse_time(parser, DELAY_MAX_NS, &parser->command->time_ns);
}

static int
parse_pair_and_size(struct parser *parser)
{
	if (parse_two_node_sets(parser) == -1)
		return -1;
	return word_parse_size(parser, 1, &parser->command->number);
}

static int
parse_pair_and_probability(struct parser *parser)
{
	if (parse_two_node_sets(parser) == -1)
		return -1;
	return word_parse_probability(parser);
}

static int
parse_pair_and_rate(struct parser *parser)
{
	const char *word;

	if (parse_two_node_sets(parser) == -1)
		return -1;
	word = word_next(parser, "a rate");
	if (word == NULL)
		return -1;
	if (netctl_parse_rate(word, &parser->command->number) == -1)
		return word_fail(parser,
		    "\"%s\" is not a rate, such as 1mbit or " "64kbps", word);
	return 0;
}

static int
parse_pair_and_framing(struct parser *parser)
{
	int frame;

	if (parse_two_node_sets(parser) == -1)
		return -1;
	if (word_parse_choice(parser, frames, WORD_COUNT(frames), "framing",
	    &frame) == -1)
		return -1;
	parser->command->frame = (enum netctl_frame)frame;
	return 0;
}

/* --- verbs with a grammar of their own --------------------------------- */

static int
parse_node_declaration(struct parser *parser)
{
	struct netctl *command = parser->command;
	const char *word;

	if ((command->a = word_next(parser, "a name")) == NULL)
		return -1;
	if (!netctl_is_node_name(command->a))
		return word_fail(parser, "\"%s\" cannot be the name of a node",
		    command->a);
	if ((word = word_peek(parser)) == NULL)
		return 0;
	parser->at++;
	if (strcmp(word, "pid") == 0) {
		command->what = NETCTL_PID;
		command->list = command->words + parser->at;
		command->list_cnt = command->words_cnt - parser->at;
		parser->at = command->words_cnt;
		return command->list_cnt > 0 ? 0 :
		    word_fail(parser, "node: a pid is missing");
	}
	if (strcmp(word, "addr") == 0) {
		command->what = NETCTL_ADDR;
		return (command->to = word_next(parser, "an address")) == NULL ?
		    -1 : 0;
	}
	if (strcmp(word, "listen") != 0)
		return word_fail(parser, "unknown word \"%s\"; usage: %s", word,
		    netctl_usage(command->verb));
	command->what = NETCTL_LISTEN;
	if ((command->listen = word_next(parser, "an address")) == NULL ||
	    word_expect(parser, "to") == -1 ||
	    (command->to = word_next(parser, "an address")) == NULL)
		return -1;
	return 0;
}

static int
parse_link(struct parser *parser)
{
	struct netctl *command = parser->command;

	if (parse_two_node_sets(parser) == -1 ||
	    word_expect(parser, "listen") == -1 ||
	    (command->listen = word_next(parser, "an address")) == NULL ||
	    word_expect(parser, "to") == -1 ||
	    (command->to = word_next(parser, "an address")) == NULL)
		return -1;
	return 0;
}

static int
check_node_pair(struct parser *parser, const char *pair)
{
	const char *slash = strchr(pair, '/');
	char from[NETCTL_NAME_MAX + 1];
	size_t len;

	if (slash == NULL || (len = (size_t)(slash - pair)) == 0 ||
	    len > NETCTL_NAME_MAX)
		return word_fail(parser,
		    "\"%s\" is not a pair of nodes, such as n1/n2", pair);
	memcpy(from, pair, len);
	from[len] = '\0';
	if (!netctl_is_node_name(from) || !netctl_is_node_name(slash + 1))
		return word_fail(parser,
		    "\"%s\" is not a pair of nodes, such as n1/n2", pair);
	return 0;
}

static int
parse_partition(struct parser *parser)
{
	struct netctl *command = parser->command;
	const char *word;
	int shape;

	if ((word = word_next(parser, "a group or a shape")) == NULL)
		return -1;
	shape = netctl_shape_find(word);
	if (shape == -1)
		parser->at--;
	command->shape = shape == -1 ? NETCTL_GROUPS : (enum netctl_shape)shape;
	if (command->shape == NETCTL_GROUPS || command->shape == NETCTL_PAIRS) {
		command->list = command->words + parser->at;
		while ((word = word_peek(parser)) != NULL &&
		    !is_partition_option(word)) {
			if (command->shape == NETCTL_PAIRS) {
				if (check_node_pair(parser, word) == -1)
					return -1;
			} else if (strcmp(word, "all") == 0 ||
			    !word_is_node_set(word)) {
				return word_fail(parser,
				    "\"%s\" is neither a group "
				    "of nodes, such as n1,n2, nor a shape, "
				    "such as halves", word);
			}
			parser->at++;
		}
		command->list_cnt =
		    (size_t)(command->words + parser->at - command->list);
		return command->list_cnt > 0 ? 0 : word_fail(parser,
		    "partition: no pairs of nodes were given, such as n1/n2");
	}
	word = word_peek(parser);
	if (command->shape == NETCTL_PRIMARIES)
		return word_parse_nodes(parser, &command->a);
	if ((command->shape == NETCTL_BRIDGE || command->shape == NETCTL_ONE ||
	    command->shape == NETCTL_MAJORITIES_RING) && word != NULL &&
	    !is_partition_option(word))
		return word_parse_nodes(parser, &command->a);
	return 0;
}

static int
parse_flap(struct parser *parser)
{
	struct netctl *command = parser->command;
	const char *word;

	if (parse_two_node_sets(parser) == -1 ||
	    (word = word_next(parser, "up, down or stop")) == NULL)
		return -1;
	if (strcmp(word, "stop") == 0) {
		command->what = NETCTL_ENDED;
		return 0;
	}
	if (strcmp(word, "down") == 0) {
		command->what = NETCTL_DOWN;
		return 0;
	}
	if (strcmp(word, "up") != 0)
		return word_fail(parser, "unknown word \"%s\"; usage: %s", word,
		    netctl_usage(command->verb));
	if (word_peek(parser) == NULL) {
		command->what = NETCTL_UP;
		return 0;
	}
	if (word_parse_time(parser, TIME_MAX_NS, &command->time_ns) == -1 ||
	    word_expect(parser, "down") == -1 ||
	    word_parse_time(parser, TIME_MAX_NS, &command->time2_ns) == -1)
		return -1;
	if (command->time_ns < NUM_NS_PER_MS ||
	    command->time2_ns < NUM_NS_PER_MS)
		return word_fail(parser,
		    "flap: each time must be at least 1ms");
	return 0;
}

static int
parse_port_condition(struct parser *parser)
{
	const char *word;

	parser->command->what = NETCTL_PORT;
	parser->command->within_ns = PORT_WAIT_NS;
	if (parse_nodes(parser) == -1)
		return -1;
	word = word_next(parser, "a port");
	if (word == NULL)
		return -1;
	if (num_u64(word, 1, UINT16_MAX, &parser->command->number) == -1)
		return word_fail(parser, "\"%s\" is not a port from 1 to 65535",
		    word);
	return 0;
}

static int
parse_condition(struct parser *parser, const char *word)
{
	struct netctl *command = parser->command;
	const char *more;

	if (strcmp(word, "port") == 0)
		return parse_port_condition(parser);
	if (strcmp(word, "bit") == 0) {
		command->what = NETCTL_EFFECT;
		more = word_peek(parser);
		if (more == NULL || strcmp(more, "within") == 0)
			return 0;
		return parse_two_node_sets(parser);
	}
	if (strcmp(word, "carried") != 0 && strcmp(word, "conns") != 0)
		return word_fail(parser, "unknown word \"%s\"; usage: %s", word,
		    netctl_usage(command->verb));
	command->what = word[1] == 'a' ? NETCTL_CARRIED : NETCTL_CONNS;
	if (parse_two_node_sets(parser) == -1)
		return -1;
	if (command->what == NETCTL_CONNS)
		return word_parse_count(parser, 0, &command->number);
	more = word_peek(parser);
	if (command->verb == NETCTL_ASSERT && more == NULL) {
		command->number = 1;
		return 0;
	}
	return word_parse_size(parser, 0, &command->number);
}

static int
parse_wait(struct parser *parser)
{
	struct netctl *command = parser->command;
	const char *word = word_next(parser, "a time or a condition");

	if (word == NULL)
		return -1;
	if (isdigit((unsigned char)word[0]) || word[0] == '.') {
		parser->at--;
		return word_parse_time(parser, TIME_MAX_NS, &command->time_ns);
	}
	if (strcmp(word, "idle") == 0) {
		command->what = NETCTL_IDLE;
		return 0;
	}
	return parse_condition(parser, word);
}

static int
parse_assert(struct parser *parser)
{
	struct netctl *command = parser->command;
	const char *word = word_next(parser, "an assertion");

	if (word == NULL)
		return -1;
	if (strcmp(word, "blocked") == 0 || strcmp(word, "open") == 0) {
		command->what = word[0] == 'b' ? NETCTL_BLOCKED : NETCTL_OPEN;
		return parse_two_node_sets(parser);
	}
	return parse_condition(parser, word);
}

static int
parse_chaos(struct parser *parser)
{
	struct netctl *command = parser->command;
	const char *word = word_peek(parser);

	if (word != NULL && strcmp(word, "stop") == 0) {
		parser->at++;
		command->what = NETCTL_ENDED;
		return 0;
	}
	return word_parse_time(parser, TIME_MAX_NS, &command->time_ns);
}

static int
parse_optional_number(struct parser *parser)
{
	if (word_peek(parser) == NULL)
		return 0;
	return word_parse_count(parser, 0, &parser->command->number);
}

static int
parse_log(struct parser *parser)
{
	const char *word = word_peek(parser);

	if (word == NULL)
		return 0;
	parser->at++;
	if (strcmp(word, "json") == 0 || strcmp(word, "-J") == 0 ||
	    strcmp(word, "--json") == 0)
		parser->command->what = NETCTL_JSON;
	else if (strcmp(word, "-d") == 0 || strcmp(word, "--decisions") == 0 ||
	    strcmp(word, "decisions") == 0)
		parser->command->what = NETCTL_DECISIONS;
	else
		return word_fail(parser, "unknown word \"%s\"; usage: %s", word,
		    netctl_usage(NETCTL_LOG));
	return 0;
}

static int
parse_diagram(struct parser *parser)
{
	if (word_peek(parser) == NULL)
		return 0;
	if (word_expect(parser, "svg") == -1)
		return -1;
	parser->command->what = NETCTL_SVG;
	return 0;
}

int
operands_parse(struct parser *parser)
{
	switch (netctl_table[parser->command->verb].operands) {
	case OPERANDS_NONE:
		break;
	case OPERANDS_ASSERT:
		return parse_assert(parser);
	case OPERANDS_CHAOS:
		return parse_chaos(parser);
	case OPERANDS_DIAGRAM:
		return parse_diagram(parser);
	case OPERANDS_FLAP:
		return parse_flap(parser);
	case OPERANDS_LINK:
		return parse_link(parser);
	case OPERANDS_LOG:
		return parse_log(parser);
	case OPERANDS_NODE:
		return parse_node_declaration(parser);
	case OPERANDS_NODES:
		return parse_nodes(parser);
	case OPERANDS_NUMBER:
		return parse_optional_number(parser);
	case OPERANDS_OPTIONAL_NODES:
		return parse_optional_nodes(parser);
	case OPERANDS_OPTIONAL_PAIR:
		return parse_optional_pair(parser);
	case OPERANDS_PAIR:
		return parse_two_node_sets(parser);
	case OPERANDS_PAIR_AND_FRAMING:
		return parse_pair_and_framing(parser);
	case OPERANDS_PAIR_AND_PROBABILITY:
		return parse_pair_and_probability(parser);
	case OPERANDS_PAIR_AND_RATE:
		return parse_pair_and_rate(parser);
	case OPERANDS_PAIR_AND_SIZE:
		return parse_pair_and_size(parser);
	case OPERANDS_PAIR_AND_TIME:
		return parse_pair_and_time(parser);
	case OPERANDS_PARTITION:
		return parse_partition(parser);
	case OPERANDS_SOCKET:
		return parse_socket_name(parser);
	case OPERANDS_WAIT:
		return parse_wait(parser);
	}
	return 0;
}

const char *
netctl_frame_name(enum netctl_frame frame)
{
	return frames[frame];
}
