/* run: the command line of lincheck run; see lincheck-run(1). */

#include "run.h"

#include <sys/stat.h>

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/lincheck/run/orchestrate.h"
#include "cmd/lincheck/run/workload/workload_table.h"
#include "lib/base/num.h"
#include "lib/base/random.h"
#include "lib/cli/opt.h"

#define RATE_DEFAULT	200
#define RATE_MAX	10000000
/* A single node gets this many clients by default. */
#define CLIENTS_MIN	4
#define LOAD_DEFAULT	(10 * NUM_NS_PER_S)
#define TIMEOUT_DEFAULT	(5 * NUM_NS_PER_S)
#define SETTLE_DEFAULT	(30 * NUM_NS_PER_S)
#define FAULT_DEFAULT	(60 * NUM_NS_PER_S)

enum { FAULT_LIMIT_OPTION = 256, KEYS, NEMESIS, READY_FD, REPORT, SETTLE,
	TIME };

static const struct opt options[] = {
	OPT_HEADING("The load"),
	{ 'n', "nodes", "nodes", "spread the clients over these nodes, with "
	    "commas between; each replaces {node} in the command" },
	{ TIME, "time", "duration", "generate operations for this long (10s)" },
	{ KEYS, "keys", "count", "spread a set over count keys, to reach all "
	    "shards (1)" },
	{ 'P', "clients", "count", "run count clients (2 for each node, and "
	    "at least 4)" },
	{ 'r', "rate", "rate", "begin about rate operations a second; 0 is no "
	    "limit (200)" },
	{ 'T', "timeout", "limit", "replace a client that has not answered "
	    "after limit (5s)" },
	{ SETTLE, "settle", "limit", "give the store this long to recover "
	    "(30s)" },
	{ 's', "seed", "seed", "seed the choice of operations (random)" },

	OPT_HEADING("The faults"),
	{ NEMESIS, "nemesis", "list", "make these faults through partsim, "
	    "once or for --time: " NEMESIS_NAMES },
	{ FAULT_LIMIT_OPTION, "fault-limit", "limit", "end a fault after limit "
	    "even if no other node takes over (1m)" },

	OPT_HEADING("What to judge"),
	{ 'c', "consistency", "level", "judge this level (eventual for set "
	    "and queue, else the strongest)" },
	{ 'm', "model", "model", "judge a queue as fifo, stack, "
	    "unordered-queue or at-least-once (at-least-once)" },
	{ 'W', "wait", "limit", "stop judging after limit (1m)" },

	OPT_HEADING("The result"),
	{ REPORT, "report", "file", "write the verdict and a picture of the "
	    "run as a web page" },
	{ 'o', "output", "history", "keep the history here (WORKLOAD-N.tsv)" },
	{ 'J', "json", NULL, "print the result as a JSON object" },
	{ 'q', "quiet", NULL, "print nothing; the exit status gives the "
	    "verdict" },
	{ 'v', "verbose", NULL, "print each fault, and what a long wait is "
	    "for, on standard error" },

	OPT_OTHERS,
	{ READY_FD, "ready-fd", "fd", "write a newline to fd after the first "
	    "successful operation" },
	{ 'n', "n", "nodes", NULL },
	{ 'V', "v", NULL, NULL },
	{ 'V', "ve", NULL, NULL },
	{ 'V', "ver", NULL, NULL },
	{ 0, NULL, NULL, NULL }
};

static const char *const synopses[] = {
	"run workload [-Jqv] [-c level] [-m model] [-n nodes] [-o history] "
	    "[-P count] [-r rate] [-s seed] [-T limit] [-W limit] "
	    "[--fault-limit limit] [--keys count] [--nemesis list] "
	    "[--ready-fd fd] [--report file] [--settle limit] "
	    "[--time duration] command [arg ...]",
	NULL
};

static void
print_client_protocol_help(void)
{
	puts("\nA client reads lines of \"function key argument\", and answers "
	    "each on\ndescriptor 3 with \"ok [result]\", or with \"fail\" if "
	    "nothing was done.\n");
	for (size_t i = 0; workload_types[i] != NULL; i++)
		printf("  %-12s %s\n", workload_types[i]->name,
		    workload_types[i]->requests);
}

static const struct opt_set set = {
	.options = options,
	.synopses = synopses,
	.about = "Send operations to a store through clients, and judge the "
	    "answers.",
	.more = print_client_protocol_help,
	.verb = "run",
	.examples = {
		"lincheck run register ./client",
		"lincheck run set -n n1,n2,n3 --nemesis all --report run.html "
		    "./client {node}",
	},
	.page = "lincheck-run(1)",
};

/* --- the command line ---------------------------------------------------- */

bool
run_is_requested(char *const *words)
{
	struct stat st;

	if (words[0] == NULL || strcmp(words[0], "run") != 0)
		return false;
	for (; *words != NULL; words++)
		if (strcmp(*words, "-") != 0 &&
		    (stat(*words, &st) == -1 || S_ISDIR(st.st_mode)))
			return true;
	return false;
}

static void
parse_nodes(struct run *run)
{
	struct drive_plan *plan = &run->plan;
	char *rest = strdup(optarg);
	const char *node;

	if (rest == NULL)
		err(EX_OSERR, NULL);
	free(run->node_list);
	run->node_list = rest;
	plan->nodes_cnt = 0;
	while ((node = strsep(&rest, ",")) != NULL) {
		if (*node == '\0' || strlen(node) > SLOT_NODE_MAX)
			opt_refuse("each node's name must be 1 to %d bytes "
			    "long", SLOT_NODE_MAX);
		if (plan->nodes_cnt == DRIVE_NODES_MAX)
			opt_refuse("too many nodes (limit: %d)",
			    DRIVE_NODES_MAX);
		plan->nodes[plan->nodes_cnt++] = node;
	}
}

static void
parse_options(struct run *run, int argc, char *argv[])
{
	struct drive_plan *plan = &run->plan;
	int id;

	while ((id = opt_next(&set, argc, argv)) != -1) {
		switch (id) {
		case 'c':
			options_set_level(&run->judging, optarg);
			run->level = optarg;
			break;
		case 'J':
			run->judging.json = true;
			break;
		case 'm':
			options_set_model(&run->judging, optarg);
			run->model = optarg;
			break;
		case 'n':
			parse_nodes(run);
			break;
		case 'o':
			run->history = optarg;
			break;
		case 'P':
			plan->clients_cnt = opt_number(1, DRIVE_CLIENTS_MAX);
			break;
		case 'q':
			run->judging.quiet = plan->quiet = true;
			break;
		case 'r':
			plan->rate = opt_number(0, RATE_MAX);
			break;
		case 's':
			plan->seed = opt_number(0, UINT64_MAX);
			break;
		case 'T':
			plan->timeout_ns = opt_duration(NUM_NS_PER_MS);
			break;
		case 'v':
			plan->is_verbose = true;
			break;
		case 'W':
			run->judging.wait_ns = opt_duration(0);
			break;
		case FAULT_LIMIT_OPTION:
			run->nemesis.limit_ns = opt_duration(NUM_NS_PER_MS);
			run->nemesis.has_limit = true;
			break;
		case KEYS:
			plan->workload.keys_cnt = opt_number(1,
			    COVERAGE_KEYS_MAX);
			break;
		case NEMESIS:
			if (!nemesis_parse(&run->nemesis, optarg))
				opt_refuse("not a list of " NEMESIS_NAMES);
			run->has_nemesis = true;
			break;
		case READY_FD:
			plan->ready_fd = opt_descriptor();
			(void)fcntl(plan->ready_fd, F_SETFD, FD_CLOEXEC);
			break;
		case REPORT:
			run->judging.report = opt_output_path();
			break;
		case SETTLE:
			plan->settle_ns = opt_duration(NUM_NS_PER_MS);
			break;
		case TIME:
			plan->load_ns = opt_duration(NUM_NS_PER_MS);
			run->nemesis.repeat_ns = plan->load_ns;
			break;
		}
	}
}

/* Return "a, b or c", in a static buffer. */
static const char *
join_workload_names(void)
{
	static char names[256];

	names[0] = '\0';
	for (size_t i = 0; workload_types[i] != NULL; i++) {
		bool is_last = workload_types[i + 1] == NULL;
		const char *separator = is_last ? " or " : ", ";

		if (i > 0)
			(void)strlcat(names, separator, sizeof(names));
		(void)strlcat(names, workload_types[i]->name, sizeof(names));
	}
	return names;
}

static const struct workload_type *
parse_workload(const char *name)
{
	for (size_t i = 0; workload_types[i] != NULL; i++)
		if (strcmp(name, workload_types[i]->name) == 0)
			return workload_types[i];
	errx(EX_USAGE, "%s: not a workload; choose %s", name,
	    join_workload_names());
}

/* Options may come before and after the workload. */
static void
parse_command_line(struct run *run, int argc, char *argv[])
{
	parse_options(run, argc, argv);
	if (optind == argc)
		opt_usage_because(&set, "name a workload: %s",
		    join_workload_names());
	run->workload = argv[optind];
	run->plan.workload.type = parse_workload(run->workload);
	argv[optind] = argv[0];
	argc -= optind;
	argv += optind;
	optind = 0;
	parse_options(run, argc, argv);
	argv[0] = run->workload;
	if (optind == argc)
		opt_usage_because(&set, "name the command that runs a client");
	run->plan.command = argv + optind;
}

static void
validate_keys_option(struct workload_plan *workload)
{
	if (workload->keys_cnt == 0)
		workload->keys_cnt = 1;
	else if (!workload->type->takes_keys_option)
		errx(EX_USAGE, "--keys: the workload %s does not have this "
		    "option", workload->type->name);
}

static void
validate_nemesis_options(struct run *run)
{
	if (!run->has_nemesis && run->nemesis.has_limit)
		errx(EX_USAGE, "--fault-limit needs --nemesis");
	if (run->has_nemesis && run->plan.nodes_cnt == 0)
		errx(EX_USAGE, "--nemesis needs -n, to name the nodes that get "
		    "the faults");
	if (!run->nemesis.has_limit)
		run->nemesis.limit_ns = FAULT_DEFAULT;
	run->plan.has_spares = run->has_nemesis;
}

static void
choose_client_count(struct drive_plan *plan)
{
	if (plan->nodes_cnt == 0) {
		for (char *const *word = plan->command; *word != NULL; word++)
			if (strstr(*word, CLIENT_NODE_MARK) != NULL)
				errx(EX_USAGE, "the command uses %s, but no "
				    "nodes were given; name the nodes with -n",
				    CLIENT_NODE_MARK);
		plan->nodes[plan->nodes_cnt++] = "store";
	}
	if (plan->clients_cnt == 0 && plan->nodes_cnt == 1)
		plan->clients_cnt = CLIENTS_MIN;
	else if (plan->clients_cnt == 0)
		plan->clients_cnt = 2 * plan->nodes_cnt;
	if (plan->clients_cnt < plan->nodes_cnt)
		errx(EX_USAGE, "-P %zu: each of the %zu nodes needs a client",
		    plan->clients_cnt, plan->nodes_cnt);
	if (plan->clients_cnt == 1 && plan->workload.type->needs_two_clients)
		errx(EX_USAGE, "-P 1: testing a %s needs two clients",
		    plan->workload.type->name);
}

static bool
workload_allows_level(const struct question *question,
    const struct workload_type *type)
{
	if (type->allows_isolation_levels)
		return question->isolation != TXN_LEVELS;
	if (question->ask == ASK_EVENTUAL)
		return type->has_settled != NULL;
	if (question->linz.level == LINZ_REGULAR)
		return type->allows_regular;
	return question->ask != ASK_ISOLATION;
}

/* The models of queues have the same functions, so each can replace another. */
static bool
workload_allows_model(const struct run *run, const struct workload_type *type)
{
	enum linz_model usual;

	if (strcmp(run->model, type->model) == 0)
		return true;
	return linz_model_parse(type->model, &usual) == 0 &&
	    linz_is_queue(usual) &&
	    linz_is_queue(run->judging.question.linz.model);
}

/* A wrong level or model is refused now, and not after a long run. */
static void
choose_model_and_level(struct run *run)
{
	const struct workload_type *type = run->plan.workload.type;
	struct options *judging = &run->judging;

	if (run->model == NULL)
		run->model = type->model;
	if (run->level == NULL)
		run->level = type->level;
	options_set_model(judging, run->model);
	options_set_level(judging, run->level);
	if (!workload_allows_model(run, type))
		errx(EX_USAGE, "-m %s: this model cannot check the workload %s",
		    run->model, type->name);
	if (!workload_allows_level(&judging->question, type))
		errx(EX_USAGE, "-c %s: this consistency level does not "
		    "apply to the workload %s",
		    run->level, type->name);
	/* Final reads alone cannot show that a read was stale. */
	run->plan.workload.has_readers = type->has_readers &&
	    judging->question.ask != ASK_EVENTUAL;
	judging->hist.format = HIST_TSV;
	judging->experiment = &run->experiment;
}

/*
 * Quote the command lines for the report, with the seed that repeats the run.
 */
static void
quote_commands(struct run *run, char *const *words)
{
	char prefix[48];

	(void)snprintf(prefix, sizeof(prefix), "lincheck run -s %" PRIu64,
	    run->plan.seed);
	run->judging.command = options_quote_command(prefix, words);
	run->experiment.client = options_quote_command("", run->plan.command);
}

int
run_main(int argc, char *argv[])
{
	struct run run = { .plan = { .rate = RATE_DEFAULT, .ready_fd = -1,
	    .load_ns = LOAD_DEFAULT, .timeout_ns = TIMEOUT_DEFAULT,
	    .settle_ns = SETTLE_DEFAULT, .seed = (uint32_t)random64() } };
	int status;

	options_init(&run.judging);
	parse_command_line(&run, argc, argv);
	validate_keys_option(&run.plan.workload);
	validate_nemesis_options(&run);
	choose_client_count(&run.plan);
	choose_model_and_level(&run);
	run.experiment.seed = run.plan.seed;
	quote_commands(&run, argv + 1);
	status = orchestrate_run(&run);
	if (fflush(stdout) == EOF || ferror(stdout))
		err(EX_IOERR, "stdout");
	experiment_release(&run.experiment);
	free(run.judging.command);
	free(run.node_list);
	return status;
}
