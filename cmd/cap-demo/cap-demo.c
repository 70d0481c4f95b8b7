/*
 * cap-demo: measure what a network partition costs a replicated store.  This
 * file parses the command line and runs the verb; see cap-demo(1).
 */

#include <sys/random.h>

#include <err.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cap-demo.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/opt.h"
#include "lib/cli/std_streams.h"

#define RATE_MAX	2000.0		/* operations a second */
#define LOAD_MAX_NS	(3600 * NUM_NS_PER_S)
#define DELAY_MAX_NS	(200 * NUM_NS_PER_MS)
#define SKEW_MAX_NS	(86400 * NUM_NS_PER_S)

enum { AMNESIA = 256, DELAY, DELAYS, EVENTUAL_GET, EVENTUAL_PUT, FAIL_STATUS,
	GET, HISTORY, KEEP_EMPTY, LINKS, MAX_SKEW, NODE, NO_WRITE_BACK, PUT,
	READY_FD, REPORT, SIBLINGS, SKEW, TIMEOUT, WEAK_WRITER };

static const struct opt option_table[] = {
	OPT_HEADING("The experiment"),
	{ 'n', "replicas", "replicas", "start this many replicas (3)" },
	{ 'p', "partition", "shape", "cut the network like this (majority)" },
	{ 'c', "consistency", "level", "use this level: strong (CP) or "
	    "eventual (AP)" },
	{ 'W', "wait", "duration", "run the load this long" },
	{ 'r', "rate", "rate", "start this many operations a second" },
	{ 's', "seed", "seed", "choose load and partition with this seed" },
	{ TIMEOUT, "timeout", "time", "wait at most this long for an "
	    "operation" },
	{ DELAY, "delay", "time", "delay everything between replicas" },
	{ DELAYS, "delays", "list", "use these one-way delays "
	    "(0,5ms,10ms,20ms,50ms)" },

	OPT_HEADING("The result"),
	{ 'l', "long", NULL, "print all tables at a terminal, not only the "
	    "summary" },
	{ REPORT, "report", "file", "write a page with plots" },
	{ HISTORY, "history", "file", "save the operations to this file (- "
	    "prints the strong ones)" },
	{ 'J', "json", NULL, "print one JSON object a line" },

	OPT_HEADING("Your own store"),
	{ NODE, "node", "name=addr", "add a node, by its name in the net" },
	{ GET, "get", "command", "read with this command" },
	{ PUT, "put", "command", "write with this command" },
	{ EVENTUAL_GET, "eventual-get", "command", "read eventual keys with "
	    "this command" },
	{ EVENTUAL_PUT, "eventual-put", "command", "write eventual keys with "
	    "this command" },
	{ FAIL_STATUS, "fail-status", "list", "take these exit statuses of a "
	    "put as: definitely not done" },
	{ KEEP_EMPTY, "keep-empty", NULL, "take an empty line as a value" },

	OPT_HEADING("Breaking an assumption"),
	{ AMNESIA, "amnesia", NULL, "erase the disks of replicas in the "
	    "majority" },
	{ NO_WRITE_BACK, "no-write-back", NULL, "let strong reads return "
	    "without storing what they saw" },
	{ SKEW, "skew", "time", "set the clock of one replica wrong, as in "
	    "n2=+5s" },
	{ WEAK_WRITER, "weak-writer", NULL, "let some clients write strong "
	    "keys with eventual writes" },

	OPT_HEADING("Replicas"),
	{ 'C', "dir", "dir", "keep the replicas in this directory" },
	{ 'i', "id", "id", "ask this replica, such as n2" },
	{ SIBLINGS, "siblings", NULL, "keep concurrent writes side by side" },
	{ MAX_SKEW, "max-skew", "time", "refuse entries whose clock is further "
	    "ahead (1s)" },
	{ LINKS, "links", NULL, "reach the other replicas through partsim" },
	{ READY_FD, "ready-fd", "fd", "write a newline there when the sockets "
	    "can be used" },

	OPT_OTHERS,
	{ 'q', "quiet", NULL, "print nothing, only exit with the result" },
	{ 'v', "verbose", NULL, "report more on standard error" },
	{ 0, NULL, NULL, NULL }
};

static const struct opt_meaning meanings[] = {
	{ "run", 'c', "use this level: strong (CP), eventual (AP) or mix" },
	{ "pacelc", 's', "choose the load with this seed" },
	{ "pacelc", 'W', "run the load this long for each delay" },
	{ "probe", 'C', "use the net in this directory" },
	{ "node", 'n', "expect this many replicas in all (3)" },
	{ "node", 'i', "run this replica, such as n2" },
	{ "node", 'q', "do not print \"ready\"" },
	{ "node", SKEW, "set the clock wrong by this much" },
	{ "get", 'C', "use the replicas in this directory" },
	{ "get", 'q', "change nothing; every verb accepts it" },
	{ "get", 'W', "wait at most this long" },
	{ "put", 'C', "use the replicas in this directory" },
	{ "put", 'q', "change nothing; every verb accepts it" },
	{ "put", 'W', "wait at most this long" },
	{ NULL, 0, NULL }
};

#define LEVEL_ADVICE	"for CP, use -c strong; for AP, use -c eventual"

static const struct opt_guess guesses[] = {
	{ "--mode* --[ac]p", LEVEL_ADVICE },
	{ NULL, NULL }
};

struct verb {
	const char *name, *synopsis;
	int args_min, args_max;
	int (*run)(struct options *options, char *operands[]);
	const char *about, *page;
};

static const struct verb verbs[] = {
	{ "run", "[run] [-Jlqv] [-C dir] [-c level] [-n replicas] [-p shape] "
	    "[-r rate] [-s seed] [-W duration] [--history file] "
	    "[--report file] [--siblings] [--delay time] [--timeout time] "
	    "[--max-skew time] [--skew node=time] [--amnesia] "
	    "[--no-write-back] [--weak-writer]", 0, 0, run_main,
	    "Partition replicas under load, and count what it cost.",
	    "cap-demo(1)" },
	{ "pacelc", "pacelc [-Jlqv] [-C dir] [-n replicas] [-r rate] [-s seed] "
	    "[-W duration] [--delays list] [--history file] [--report file] "
	    "[--timeout time]", 0, 0, pacelc_main,
	    "Measure latency and staleness without a partition.",
	    "cap-demo(1)" },
	{ "probe", "probe [-Jlqv] [-C net] [-p shape] [-r rate] [-s seed] "
	    "[-W duration] [--history file] [--report file] [--timeout time] "
	    "[--fail-status list] [--keep-empty] --node name=addr ... "
	    "[--get command --put command] [--eventual-get command] "
	    "[--eventual-put command]", 0, 0, probe_main,
	    "Partition a store of your own.", "cap-demo-probe(1)" },
	{ "node", "node [-qv] -C dir -i id [-n replicas] [--links] "
	    "[--siblings] [--max-skew time] [--skew time] [--no-write-back] "
	    "[--ready-fd fd]", 0, 0, node_main, "Run one replica.",
	    "cap-demo-node(1)" },
	{ "get", "get [-qv] -C dir [-c level] [-i id] [-W wait] key", 1, 1,
	    get_main, "Read a key.", "cap-demo-node(1)" },
	{ "put", "put [-qv] -C dir [-c level] [-i id] [-W wait] key [value]",
	    1, 2, put_main, "Write a key.", "cap-demo-node(1)" },
};

#define VERBS_CNT	(sizeof(verbs) / sizeof(*verbs))

static const char *all_synopses[VERBS_CNT + 1];
static struct opt_verb listed_verbs[VERBS_CNT + 1];

/* The help text of "cap-demo -h". */
static const struct opt_set program = {
	.options = option_table,
	.synopses = all_synopses,
	.brief = (const char *const[]){ "[run] [option ...]",
	    "verb [option ...] [arg ...]", NULL },
	.about = "Show the CAP theorem: partition a small replicated store, "
	    "and count what strong and eventual consistency each give up.",
	.examples = {
		"cap-demo",
		"cap-demo -n 5 -p halves --report cost.html",
	},
	.verbs = listed_verbs,
	.page = "cap-demo(1)",
};

static void
fill_program_help(void)
{
	for (size_t i = 0; i < VERBS_CNT; i++) {
		all_synopses[i] = verbs[i].synopsis;
		listed_verbs[i].name = verbs[i].name;
		listed_verbs[i].about = verbs[i].about;
	}
}

/* --- values of options ---------------------------------------------------- */

static int64_t
parse_duration(const char *text, int64_t min, int64_t max)
{
	char low[24], high[24];
	int64_t ns;

	if (num_duration(text, &ns) == 0 && ns >= min && ns <= max)
		return ns;
	opt_refuse("expected a duration from %s to %s",
	    num_format_duration(min, low, sizeof(low)),
	    num_format_duration(max, high, sizeof(high)));
}

/* Parse a replica's number, which may be written as "2" or "n2". */
static unsigned int
parse_node_number(const char *text)
{
	uint64_t number;

	if (num_u64(text + (text[0] == 'n'), 1, DVV_NODES_MAX, &number) == -1)
		opt_refuse("not a replica from n1 to n%d", DVV_NODES_MAX);
	return (unsigned int)number;
}

static void
parse_skew_option(struct options *options, const char *text)
{
	const char *equals = strchr(text, '=');
	char name[8] = "";

	if (strcmp(options->verb, "run") == 0) {
		if (equals == NULL || (size_t)(equals - text) >= sizeof(name))
			opt_refuse("expected NODE=TIME, such as n2=+5s");
		memcpy(name, text, (size_t)(equals - text));
		if (options->skew_node != 0)
			warnx("--skew: only the last one counts");
		options->skew_node = parse_node_number(name);
		text = equals + 1;
	}
	options->skew_ms = parse_duration(text + (text[0] == '-' ||
	    text[0] == '+'), 0, SKEW_MAX_NS) / NUM_NS_PER_MS;
	if (text[0] == '-')
		options->skew_ms = -options->skew_ms;
}

static bool
is_cp_or_ap(const char *word)
{
	return strcasecmp(word, "cp") == 0 || strcasecmp(word, "ap") == 0;
}

static void
parse_level_option(struct options *options)
{
	bool run = strcmp(options->verb, "run") == 0;

	if (strcmp(optarg, "strong") == 0 ||
	    strcmp(optarg, "linearizable") == 0)
		options->level = LEVEL_STRONG;
	else if (strcmp(optarg, "eventual") == 0)
		options->level = LEVEL_EVENTUAL;
	else if (run && strcmp(optarg, "mix") == 0)
		options->level = LEVEL_MIX;
	else if (is_cp_or_ap(optarg))
		opt_refuse(LEVEL_ADVICE);
	else
		opt_refuse("expected strong%s eventual%s", run ? "," : " or",
		    run ? " or mix" : "");
}

/* Call add_item for each comma-separated item of the option's argument. */
static void
parse_comma_list(struct options *options,
    void (*add_item)(struct options *options, const char *word))
{
	char *copy = strdup(optarg), *rest = copy, *word;

	if (copy == NULL)
		err(EX_OSERR, NULL);
	while ((word = strsep(&rest, ",")) != NULL)
		add_item(options, word);
	free(copy);
}

static void
add_delay(struct options *options, const char *word)
{
	if (options->delays_cnt == DELAYS_MAX)
		opt_refuse("too many delays (limit: %d)", DELAYS_MAX);
	options->delays_ns[options->delays_cnt++] = parse_duration(word, 0,
	    DELAY_MAX_NS);
}

static void
add_fail_status(struct options *options, const char *word)
{
	uint64_t number;

	if (num_u64(word, 1, 255, &number) == -1 ||
	    options->fail_statuses_cnt == STATUS_LIST_MAX)
		opt_refuse("expected up to %d exit statuses from 1 to 255, "
		    "separated by commas", STATUS_LIST_MAX);
	options->fail_statuses[options->fail_statuses_cnt++] =
	    (unsigned char)number;
}

static void
parse_node_option(struct options *options)
{
	char *equals = strchr(optarg, '=');

	if (equals == NULL || equals == optarg || equals[1] == '\0')
		opt_refuse("expected NAME=ADDRESS");
	if (options->nodes_cnt == PROBE_NODES_MAX)
		opt_refuse("too many nodes (limit: %d)", PROBE_NODES_MAX);
	*equals = '\0';
	options->nodes[options->nodes_cnt].name = optarg;
	options->nodes[options->nodes_cnt++].addr = equals + 1;
}

static void
parse_rate_option(struct options *options)
{
	char *end;

	errno = 0;
	options->rate = strtod(optarg, &end);
	if (errno != 0 || *optarg == '\0' || *end != '\0' ||
	    !(options->rate > 0 && options->rate <= RATE_MAX))
		opt_refuse("expected a rate of at most %.0f operations per "
		    "second", RATE_MAX);
}

static void
parse_long_option(struct options *options, int id)
{
	switch (id) {
	case AMNESIA: options->amnesia = true; break;
	case DELAY:
		options->delay_ns = parse_duration(optarg, 0, DELAY_MAX_NS);
		break;
	case DELAYS:
		options->delays_cnt = 0;
		parse_comma_list(options, add_delay);
		if (options->delays_cnt < 2)
			opt_refuse("give at least two delays, separated by "
			    "commas");
		break;
	case EVENTUAL_GET: options->eventual_get = optarg; break;
	case EVENTUAL_PUT: options->eventual_put = optarg; break;
	case FAIL_STATUS: parse_comma_list(options, add_fail_status); break;
	case GET: options->get = optarg; break;
	case HISTORY:
		options->prints_history = strcmp(optarg, "-") == 0;
		options->history = options->prints_history ? NULL : optarg;
		break;
	case KEEP_EMPTY: options->keep_empty = true; break;
	case LINKS: options->links = true; break;
	case MAX_SKEW:
		options->max_skew_ms = parse_duration(optarg, NUM_NS_PER_MS,
		    SKEW_MAX_NS) / NUM_NS_PER_MS;
		options->has_max_skew = true;
		break;
	case NODE: parse_node_option(options); break;
	case NO_WRITE_BACK: options->no_write_back = true; break;
	case PUT: options->put = optarg; break;
	case READY_FD:
		options->ready_fd = opt_descriptor();
		break;
	case REPORT: options->report = opt_output_path(); break;
	case SIBLINGS: options->siblings = true; break;
	case SKEW: parse_skew_option(options, optarg); break;
	case TIMEOUT:
		options->timeout_ns = parse_duration(optarg, 10 * NUM_NS_PER_MS,
		    60 * NUM_NS_PER_S);
		options->has_timeout = true;
		break;
	case WEAK_WRITER: options->weak_writer = true; break;
	}
}

static void
parse_option(struct options *options, int id)
{
	switch (id) {
	case 'C': options->dir = optarg; break;
	case 'c': parse_level_option(options); break;
	case 'i': options->id = parse_node_number(optarg); break;
	case 'J': options->json = true; break;
	case 'l': options->details = true; break;
	case 'n':
		options->replicas = (unsigned int)opt_number(1, DVV_NODES_MAX);
		break;
	case 'p': options->shape = optarg; break;
	case 'q': options->quiet = true; break;
	case 'r': parse_rate_option(options); break;
	case 's': options->seed = opt_number(0, UINT64_MAX); break;
	case 'v': options->verbose = true; break;
	case 'W':
		options->wait_ns = parse_duration(optarg, 0, LOAD_MAX_NS);
		break;
	default: parse_long_option(options, id);
	}
}

static _Noreturn void
exit_unknown_verb(const char *word)
{
	warnx("%s: neither a verb nor an option; for the experiment, type: "
	    "cap-demo run", word);
	opt_list_verbs(&program);
	exit(EX_USAGE);
}

int
main(int argc, char *argv[])
{
	const char *synopses[2] = { NULL, NULL };
	struct opt_set set = { .options = option_table, .synopses = synopses,
	    .meanings = meanings, .guesses = guesses };
	struct options options = { .replicas = 3, .ready_fd = -1, .wait_ns = -1,
	    .max_skew_ms = 1000, .timeout_ns = NUM_NS_PER_S };
	const struct verb *verb = &verbs[0];
	int id;

	standard_streams();
	fill_program_help();
	opt_rewrite_help_verb(argv + 1);
	for (size_t i = 0; i < VERBS_CNT; i++)
		if (argc > 1 && strcmp(argv[1], verbs[i].name) == 0)
			verb = &verbs[i];
	if (argc == 2 &&
	    (strcmp(argv[1], "-h") == 0 || strcmp(argv[1], "--help") == 0))
		(void)opt_next(&program, argc, argv);
	if (argc > 1 && strcmp(argv[1], verb->name) == 0) {
		/* Drop the verb, but keep the program's name for messages. */
		argv[1] = argv[0];
		argc--;
		argv++;
	}
	if (getentropy(&options.seed, sizeof(options.seed)) == -1)
		err(EX_OSERR, "cannot get random bytes");
	/* Keep the seed short enough to type. */
	options.seed %= 1000000000;
	options.verb = verb->name;
	synopses[0] = verb->synopsis;
	set.about = verb->about;
	set.verb = verb->name;
	set.page = verb->page;
	while ((id = opt_next(&set, argc, argv)) != -1)
		parse_option(&options, id);
	argc -= optind;
	argv += optind;
	if (argc > 0 && verb->args_max == 0 && is_cp_or_ap(argv[0]))
		errx(EX_USAGE, "%s: not a verb; " LEVEL_ADVICE, argv[0]);
	if (argc > 0 && verb->args_max == 0)
		exit_unknown_verb(argv[0]);
	opt_check_operands(&set, argv, verb->args_min, verb->args_max);
	opt_warn_misplaced_option(&set, argv);
	return verb->run(&options, argv);
}
