/* run: put a store under load, and judge it; see lincheck-run(1). */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/lincheck/run/drive.h"
#include "cmd/lincheck/run/netlog.h"
#include "lib/fsdur.h"
#include "lib/num.h"
#include "lib/opt.h"
#include "lib/random.h"
#include "lincheck.h"

#define WORKLOAD_NAMES	"register, set, list-append, queue or lock"
#define RATE_DEFAULT	200
#define RATE_MAX	10000000
#define CLIENTS_MIN	4		/* by default, for a single node */
#define LOAD_DEFAULT	(10 * NUM_NS_PER_S)
#define TIMEOUT_DEFAULT	(5 * NUM_NS_PER_S)
#define SETTLE_DEFAULT	(30 * NUM_NS_PER_S)

/* The default model and level of each workload. */
static const struct {
	const char *name, *model, *level;
} workloads[] = {
	[WORKLOAD_REGISTER] = { "register", "register", "linearizable" },
	[WORKLOAD_SET] = { "set", "set", "eventual" },
	[WORKLOAD_LISTS] = { "list-append", "list-append",
	    "strict-serializable" },
	[WORKLOAD_QUEUE] = { "queue", "at-least-once", "eventual" },
	[WORKLOAD_LOCK] = { "lock", "lock", "linearizable" },
};

struct run {
	struct drive_plan plan;
	struct options judging;
	const char *model, *level;
	const char *history;		/* of -o, or NULL */
	char *node_list;		/* The plan's nodes point into it. */
};

enum { READY_FD = 256, REPORT, SETTLE, TIME };

static const struct opt options[] = {
	OPT_HEADING("The load"),
	{ 'n', "nodes", "nodes", "spread the clients over these nodes, with "
	    "commas between; each replaces {node} in the command" },
	{ TIME, "time", "duration", "generate operations for this long (10s)" },
	{ 'P', "clients", "count", "run count clients (2 for each node, and "
	    "at least 4)" },
	{ 'r', "rate", "rate", "begin about rate operations a second; 0 is no "
	    "limit (200)" },
	{ 'T', "timeout", "limit", "replace a client that has not answered "
	    "after limit (5s)" },
	{ SETTLE, "settle", "limit", "repeat the final reads for this long "
	    "(30s)" },
	{ 's', "seed", "seed", "seed the choice of operations (random)" },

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

	OPT_OTHERS,
	{ READY_FD, "ready-fd", "fd", "write a newline to fd after the first "
	    "successful operation" },
	{ 0, NULL, NULL, NULL }
};

static const char *const synopses[] = {
	"run workload [-Jq] [-c level] [-m model] [-n nodes] [-o history] "
	    "[-P count] [-r rate] [-s seed] [-T limit] [-W limit] "
	    "[--ready-fd fd] [--report file] [--settle limit] "
	    "[--time duration] command [arg ...]",
	NULL
};

static void
print_protocol(void)
{
	puts("\nA client reads lines of \"function key argument\", and answers "
	    "each on\ndescriptor 3 with \"ok [result]\", or with \"fail\" if "
	    "nothing was done.\n\n"
	    "  register     write key N; read key -\n"
	    "  set          add key N; read key -\n"
	    "  queue        enqueue key N; dequeue key -\n"
	    "  lock         acquire key -; release key -\n"
	    "  list-append  txn - append key N;r key");
}

static const struct opt_set set = {
	.options = options,
	.synopses = synopses,
	.about = "Send operations to a store through clients, and judge the "
	    "answers.",
	.more = print_protocol,
	.verb = "run",
	.examples = {
		"lincheck run register ./client",
		"lincheck run set -n n1,n2,n3 --report run.html "
		    "./client {node}",
	},
	.page = "lincheck-run(1)",
};

/* --- the command line ---------------------------------------------------- */

bool
run_is_meant(char *const *words)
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
		if (*node == '\0' || strlen(node) > SEAT_NODE_MAX)
			opt_refuse("a name has 1 to %d bytes", SEAT_NODE_MAX);
		if (plan->nodes_cnt == DRIVE_NODES_MAX)
			opt_refuse("more than %d nodes", DRIVE_NODES_MAX);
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
		case 'W':
			run->judging.wait_ns = opt_duration(0);
			break;
		case READY_FD:
			plan->ready_fd = opt_descriptor();
			(void)fcntl(plan->ready_fd, F_SETFD, FD_CLOEXEC);
			break;
		case REPORT:
			run->judging.report = optarg;
			break;
		case SETTLE:
			plan->settle_ns = opt_duration(NUM_NS_PER_MS);
			break;
		case TIME:
			plan->load_ns = opt_duration(NUM_NS_PER_MS);
			break;
		}
	}
}

static enum workload_kind
parse_workload(const char *name)
{
	for (enum workload_kind kind = 0; kind <= WORKLOAD_LOCK; kind++)
		if (strcmp(name, workloads[kind].name) == 0)
			return kind;
	errx(EX_USAGE, "%s: not a workload; choose " WORKLOAD_NAMES, name);
}

/* Options may come before and after the workload. */
static void
parse_command_line(struct run *run, int argc, char *argv[])
{
	parse_options(run, argc, argv);
	if (optind == argc)
		opt_usage_because(&set, "name a workload: " WORKLOAD_NAMES);
	run->plan.workload = parse_workload(argv[optind]);
	argv[optind] = argv[0];
	argc -= optind;
	argv += optind;
	optind = 0;
	parse_options(run, argc, argv);
	if (optind == argc)
		opt_usage_because(&set, "name the command that runs a client");
	run->plan.command = argv + optind;
}

static void
choose_clients(struct drive_plan *plan)
{
	if (plan->nodes_cnt == 0) {
		for (char *const *word = plan->command; *word != NULL; word++)
			if (strstr(*word, CLIENT_NODE_MARK) != NULL)
				errx(EX_USAGE, "the command has %s; name the "
				    "nodes with -n", CLIENT_NODE_MARK);
		plan->nodes[plan->nodes_cnt++] = "store";
	}
	if (plan->clients_cnt == 0 && plan->nodes_cnt == 1)
		plan->clients_cnt = CLIENTS_MIN;
	else if (plan->clients_cnt == 0)
		plan->clients_cnt = 2 * plan->nodes_cnt;
	if (plan->clients_cnt < plan->nodes_cnt)
		errx(EX_USAGE, "-P %zu: each of the %zu nodes needs a client",
		    plan->clients_cnt, plan->nodes_cnt);
	if (plan->clients_cnt == 1 && plan->workload == WORKLOAD_LOCK)
		errx(EX_USAGE, "-P 1: testing a lock needs two clients");
}

static bool
is_level_defined(const struct options *judging, enum workload_kind workload)
{
	if (workload == WORKLOAD_LISTS)
		return judging->question.isolation != TXN_LEVELS;
	if (judging->question.ask == ASK_EVENTUAL)
		return workload == WORKLOAD_SET || workload == WORKLOAD_QUEUE;
	if (judging->question.linz.level == LINZ_REGULAR)
		return workload == WORKLOAD_REGISTER;
	return judging->question.ask != ASK_ISOLATION;
}

/* A wrong level or model is refused now, and not after a long run. */
static void
choose_judge(struct run *run)
{
	enum workload_kind kind = run->plan.workload;
	struct options *judging = &run->judging;

	if (run->model == NULL)
		run->model = workloads[kind].model;
	if (run->level == NULL)
		run->level = workloads[kind].level;
	options_set_model(judging, run->model);
	options_set_level(judging, run->level);
	if (strcmp(run->model, workloads[kind].model) != 0 &&
	    (kind != WORKLOAD_QUEUE ||
	    !linz_is_queue(judging->question.linz.model)))
		errx(EX_USAGE, "-m %s: not a model for the workload %s",
		    run->model, workloads[kind].name);
	if (!is_level_defined(judging, kind))
		errx(EX_USAGE, "-c %s: not a level for the workload %s",
		    run->level, workloads[kind].name);
	judging->hist.format = HIST_TSV;
	judging->of_run = true;
}

/* This also keeps the report of an earlier run from passing for this one's. */
static void
check_report_path(const char *path)
{
	FILE *report = fsdur_output(path);

	if (report == NULL)
		err(exit_status_made(errno), "%s", path);
	(void)fclose(report);
}

/* --- after the run ------------------------------------------------------- */

/* Returns the malloc'd name of the copy of partsim's log, or NULL. */
static char *
save_faults(const char *history)
{
	const char *net = getenv("PARTSIM_NET");
	char *path;

	if (net == NULL || *net == '\0')
		return NULL;
	need(asprintf(&path, "%s.faults", history));
	if (netlog_save(net, path) == 0)
		return path;
	warn("cannot copy the faults of the net %s to %s", net, path);
	free(path);
	return NULL;
}

static void
print_shell_word(FILE *out, const char *word)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyz"
	    "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+./";

	if (word[strspn(word, plain)] == '\0') {
		fprintf(out, " %s", word);
		return;
	}
	fputs(" '", out);
	for (; *word != '\0'; word++) {
		if (*word == '\'')
			fputs("'\\''", out);
		else
			fputc(*word, out);
	}
	fputc('\'', out);
}

static void
print_judge_command(FILE *out, const struct run *run, const char *history)
{
	fprintf(out, "lincheck -m %s -c %s", run->model, run->level);
	if (run->judging.faults != NULL) {
		fputs(" --faults", out);
		print_shell_word(out, run->judging.faults);
	}
	print_shell_word(out, history);
	fputc('\n', out);
}

static int
judge_run(const struct run *run, const struct recorder *recorder)
{
	int status = check_file(&run->judging, recorder->history_path);

	if (run->judging.quiet || run->judging.json)
		return status;
	if (status == EX_NO) {
		fputs("proof: ", stdout);
		print_judge_command(stdout, run, recorder->history_path);
	} else {
		printf("history: %s\n", recorder->history_path);
	}
	if (status == EX_NOVERDICT)
		printf("output of the clients: %s\n", recorder->log_path);
	return status;
}

int
run_main(int argc, char *argv[])
{
	struct run run = { .plan = { .rate = RATE_DEFAULT, .ready_fd = -1,
	    .load_ns = LOAD_DEFAULT, .timeout_ns = TIMEOUT_DEFAULT,
	    .settle_ns = SETTLE_DEFAULT, .seed = (uint32_t)random64() } };
	struct recorder recorder;
	struct drive_result result;
	const char *workload;
	char *faults;

	options_init(&run.judging);
	parse_command_line(&run, argc, argv);
	choose_clients(&run.plan);
	choose_judge(&run);
	workload = workloads[run.plan.workload].name;
	recorder_init(&recorder, run.history, workload);
	if (run.judging.report != NULL) {
		options_check_report(&run.judging, recorder.history_path);
		check_report_path(run.judging.report);
	}
	fprintf(recorder.history, "# lincheck run %s -s %" PRIu64 "\n",
	    workload, run.plan.seed);

	drive_run(&run.plan, &recorder, &result);

	faults = save_faults(recorder.history_path);
	run.judging.faults = faults;
	if (result.doubt[0] != '\0')
		run.judging.doubts.unread = result.doubt;
	if (result.signal != 0 && !run.plan.quiet) {
		warnx("interrupted; an item that seems lost may only be late");
		warnx("this command judges the history so far:");
		print_judge_command(stderr, &run, recorder.history_path);
	}
	if (result.signal != 0)
		exit_by_signal(result.signal);
	if (result.status == EX_OK)
		result.status = judge_run(&run, &recorder);
	if (fflush(stdout) == EOF || ferror(stdout))
		err(EX_IOERR, "stdout");
	free(faults);
	free(run.node_list);
	recorder_release(&recorder);
	return result.status;
}
