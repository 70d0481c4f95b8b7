/*
 * lincheck: judge recorded histories of a store; see lincheck(1).
 *
 * One half is a filter: check/ has history/ read a file, judge/ give a verdict,
 * and show/ print it.  The other half produces histories: record.c records
 * single commands, and run.c and run/ put a store under load.
 */

#include <sys/stat.h>

#include <err.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "record.h"
#include "run.h"
#include "cmd/lincheck/check/check.h"
#include "lib/base/exits.h"
#include "lib/cli/opt.h"
#include "lib/cli/std_streams.h"

#define MEMORY_MIN	(UINT64_C(1) << 20)

enum { FAULTS = 256, INDEPENDENT, INIT, INIT_UNKNOWN, LOG_BASE, MEMORY, NIL,
	OVERDRAFT, REPORT, REUSE, STATES, SVG, TOTAL };

static const struct opt options[] = {
	OPT_HEADING("What to judge"),
	{ 'm', "model", "model", "judge a register, cas-register, kv, lock, "
	    "mutex, fifo, stack, unordered-queue, at-least-once, set, log, "
	    "counter, multi-register, list-append, broadcast, unique-ids or "
	    "bank (guessed)" },
	{ 'c', "consistency", "level", "judge linearizable, sequential, "
	    "regular, eventual or all, or an isolation level (default: the "
	    "strongest)" },

	OPT_HEADING("The result"),
	{ REPORT, "report", "file", "write the verdict and a picture of the "
	    "history as a web page" },
	{ SVG, "svg", "file", "draw the operations that prove a violation" },
	{ FAULTS, "faults", "log", "show the faults of this log of partsim" },
	{ 'J', "json", NULL, "print one JSON object for each file" },
	{ 'q', "quiet", NULL, "print nothing; the exit status gives the "
	    "verdict" },
	{ 'v', "verbose", NULL, "print the order that was found, and "
	    "statistics" },

	OPT_HEADING("Reading the history"),
	{ 'f', "format", "format", "read edn, log, txt, json or tsv "
	    "(detected)" },
	{ INIT, "init", "value", "start every register with value" },
	{ INIT_UNKNOWN, "init-unknown", NULL, "accept any state at the start" },
	{ NIL, "nil", "absent|any", "take a read of nil as \"nothing there\", "
	    "or ignore it (absent)" },
	{ INDEPENDENT, "independent", NULL, "read values as [key value]" },
	{ REUSE, "reuse", NULL, "let a process go on before it has its "
	    "answer" },
	{ LOG_BASE, "log-base", "n", "give a log's first item this offset "
	    "(0)" },
	{ TOTAL, "total", "n", "expect this sum in a bank (that of the first "
	    "read)" },
	{ OVERDRAFT, "overdraft", NULL, "allow negative balances in a bank" },

	OPT_HEADING("Limits of the search"),
	{ 'W', "wait", "limit", "stop searching after limit (1m)" },
	{ MEMORY, "memory", "size", "limit the memory of a search (1G)" },
	{ STATES, "states", "n", "stop a search after n configurations" },

	OPT_OTHERS,
	{ REUSE, "r", NULL, NULL },
	{ REUSE, "re", NULL, NULL },
	{ 0, NULL, NULL, NULL }
};

static const char *const synopses[] = {
	"[-Jqv] [-c level] [-f format] [-m model] [-W limit] [--faults log] "
	    "[--independent] [--init value | --init-unknown] [--log-base n] "
	    "[--memory size] [--nil absent|any] [--overdraft] [--report file] "
	    "[--reuse] [--states n] [--svg file] [--total n] [file ...]",
	"run workload [option ...] command [arg ...]",
	"record [-p process] [-W limit] [--fail-status list] [--keep-empty] "
	    "[--nil-status list] -o history function key argument command "
	    "[arg ...]",
	NULL
};

static void
print_isolation_levels(void)
{
	puts("\nThe isolation levels of transactions:");
	for (enum txn_level i = 0; i < TXN_LEVELS; i += 2)
		printf("  %-35s%s\n", txn_level_name(i), txn_level_name(i + 1));
}

static const struct opt_verb verbs[] = {
	{ "run", "Test a store through your client." },
	{ "record", "Run one command and append it to a history." },
	{ NULL, NULL }
};

static const struct opt_guess guesses[] = {
	{ "--file --history --input",
	    "the history is an operand: lincheck history.json" },
	{ NULL, NULL }
};

static const struct opt_set set = {
	.guesses = guesses,
	.options = options,
	.synopses = synopses,
	.about = "Judge whether a store's answers are consistent.  Give it a "
	    "history of Jepsen or Maelstrom, or lines with tabs between start, "
	    "end, process, function, key, argument, result and outcome.",
	.verbs = verbs,
	.more = print_isolation_levels,
	.examples = {
		"printf '1\\t2\\ta\\tput\\tk\\t7\\t-\\tok\\n"
		    "3\\t4\\tb\\tget\\tk\\t-\\t7\\tok\\n' | lincheck",
		"lincheck -c sequential --report page.html history.edn",
	},
	.page = "lincheck(1)",
};

/*
 * Return the more serious of two exit statuses.  An error outranks a violation,
 * which outranks a missing verdict.
 */
static int
choose_worse_status(int a, int b)
{
	static const int order[] = { EX_OK, EX_NOVERDICT, EX_NO };
	int rank_a = 3, rank_b = 3;

	for (int i = 0; i < 3; i++) {
		if (a == order[i])
			rank_a = i;
		if (b == order[i])
			rank_b = i;
	}
	return rank_b > rank_a ? b : a;
}

/* --- options ------------------------------------------------------------- */

static void
parse_options(struct options *settings, int argc, char *argv[])
{
	struct question *question = &settings->question;
	int id;

	while ((id = opt_next(&set, argc, argv)) != -1) {
		switch (id) {
		case 'c':
			options_set_level(settings, optarg);
			break;
		case 'f':
			if (hist_format_parse(optarg,
			    &settings->hist.format) == -1)
				opt_refuse("expected edn, log, txt, json or "
				    "tsv");
			break;
		case 'J':
			settings->json = true;
			break;
		case 'm':
			options_set_model(settings, optarg);
			break;
		case 'q':
			settings->quiet = true;
			break;
		case 'v':
			settings->verbose = true;
			settings->explains_waits = true;
			break;
		case 'W':
			settings->wait_ns = opt_duration(0);
			break;
		case FAULTS:
			settings->faults = optarg;
			break;
		case INDEPENDENT:
			settings->hist.independent = HIST_YES;
			break;
		case INIT:
			settings->init = optarg;
			break;
		case INIT_UNKNOWN:
			question->linz.init_unknown = true;
			break;
		case LOG_BASE:
			question->linz.log_base = opt_number(0, INT64_MAX);
			break;
		case MEMORY:
			question->linz.memory_max =
			    opt_size(MEMORY_MIN, SIZE_MAX / 2);
			break;
		case NIL:
			question->linz.nil_any = strcmp(optarg, "any") == 0;
			if (!question->linz.nil_any &&
			    strcmp(optarg, "absent") != 0)
				opt_refuse("expected \"absent\" or \"any\"");
			question->bank.nil_any = question->linz.nil_any;
			break;
		case OVERDRAFT:
			question->bank.overdraft = true;
			break;
		case REPORT:
			settings->report = opt_output_path();
			break;
		case REUSE:
			settings->hist.reuse = true;
			break;
		case STATES:
			question->linz.states_max = opt_number(1, UINT64_MAX);
			break;
		case SVG:
			settings->svg = opt_output_path();
			break;
		case TOTAL:
			question->bank.has_total = true;
			question->bank.total =
			    (int64_t)opt_number(0, INT64_MAX);
			break;
		}
	}
}

static bool
is_verb(const char *word)
{
	for (size_t i = 0; verbs[i].name != NULL; i++)
		if (strcmp(word, verbs[i].name) == 0)
			return true;
	return false;
}

/* Is the word this verb, and not the name of an existing history file? */
static bool
is_meant_as_verb(const char *word, const char *verb)
{
	struct stat st;

	if (word == NULL || strcmp(word, verb) != 0)
		return false;
	return stat(word, &st) == -1 || S_ISDIR(st.st_mode);
}

static void
suggest_omitting_verb(char *const *words)
{
	char *command = options_quote_command("lincheck", words);

	warnx("judging needs no verb: %s%s", command,
	    words[0] == NULL ? " history" : "");
	free(command);
}

static void
turn_help_verb_into_option(int *argc, char *argv[])
{
	if (*argc < 2 || !is_meant_as_verb(argv[1], "help"))
		return;
	if (*argc > 2 && !is_verb(argv[2])) {
		argv[2] = NULL;
		*argc = 2;
	}
	opt_rewrite_help_verb(argv + 1);
}

int
main(int argc, char *argv[])
{
	struct options settings;
	int status = EX_OK;

	standard_streams();
	turn_help_verb_into_option(&argc, argv);
	if (argc > 1 && strcmp(argv[1], "record") == 0) {
		/* Errors must name the program, and not the verb. */
		argv[1] = argv[0];
		return record_main(argc - 1, argv + 1);
	}
	if (run_is_requested(argv + 1)) {
		argv[1] = argv[0];
		return run_main(argc - 1, argv + 1);
	}
	options_init(&settings);
	parse_options(&settings, argc, argv);
	settings.command = options_quote_command("lincheck", argv + 1);
	argc -= optind;
	argv += optind;
	settings.has_many_files = argc > 1;
	if (settings.svg != NULL && settings.has_many_files)
		errx(EX_USAGE, "--svg works with only one history at a time");
	if (settings.report != NULL && settings.has_many_files)
		errx(EX_USAGE,
		    "--report works with only one history at a time");
	if (settings.report != NULL)
		options_refuse_history_as_report(&settings,
		    argc == 0 ? "/dev/stdin" : argv[0]);
	if (settings.init != NULL && settings.question.linz.init_unknown)
		errx(EX_USAGE, "--init and --init-unknown exclude each other");
	if (argc == 0)
		status = judge_and_report_file(&settings, "-");
	for (int i = 0; i < argc; i++) {
		status =
		    choose_worse_status(status,
		    judge_and_report_file(&settings, argv[i]));
		if (fflush(stdout) == EOF)
			break;
	}
	if (fflush(stdout) == EOF || ferror(stdout))
		err(EX_IOERR, "stdout");
	if (optind == 1 && is_meant_as_verb(argv[0], "check"))
		suggest_omitting_verb(argv + 1);
	free(settings.command);
	return status;
}
