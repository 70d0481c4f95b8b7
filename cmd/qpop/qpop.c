/* qpop: take messages from a queue; see qpop(1). */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "missing_results.h"
#include "qpop.h"
#include "cmd/qpop/io/results_copier.h"
#include "cmd/qpop/sink/sink.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/opt.h"
#include "lib/cli/std_streams.h"
#include "lib/qpipe/qpush_presence.h"
#include "lib/queue/admin.h"

#define TRIES_MAX	UINT32_MAX
#define DURATION_MIN_NS	(NUM_NS_PER_MS / 1000)	/* The least -l or -T. */

enum {
	OPT_DIRECT = 256, OPT_FIRST, OPT_INTO, OPT_KEPT, OPT_LINES, OPT_OK,
	OPT_RESULTS, OPT_STRICT_HOLD, OPT_WORKER
};

static const struct opt option_table[] = {
	OPT_HEADING("Which messages to take"),
	{ 'a', "all", NULL, "take every message that is ready" },
	{ 'f', "follow", NULL, "keep waiting for messages" },
	{ 'n', "count", "count", "take at most this many messages" },
	{ 'W', "wait", "wait", "wait up to this long for a first message" },
	{ 'g', "group", "group", "take messages for this group of consumers" },
	{ 'p', "part", "i/n", "take only keys of part i of n" },
	{ OPT_FIRST, "first", "queue", "prefer the messages of this queue" },
	{ OPT_KEPT, "kept", "input", "resume \"qpush | qpop\", whose input was "
	    "whole or partial" },

	OPT_HEADING("Running a command"),
	{ 'P', "jobs", "jobs", "run up to this many commands at once" },
	{ 'x', "argument", NULL, "give the message as the last argument, or in "
	    "place of {}" },
	{ 'e', "expand", NULL, "do as -x does, and replace {} {.} {/} {//} "
	    "{/.} {#} {%} and fields such as {2} or {.id}, inside words too" },
	{ OPT_LINES, "lines", NULL, "end the message on standard input with a "
	    "newline, as \"while read\" needs" },
	{ 'b', "batch", "batch", "give each command or worker up to this many "
	    "messages" },
	{ OPT_WORKER, "worker", NULL,
	    "start the command once: it reads messages from standard input "
	    "and writes a status for each to descriptor 3" },
	{ OPT_RESULTS, "results", "dir", "keep the output and status of each "
	    "command in this directory" },
	{ OPT_DIRECT, "direct", NULL, "with --results, let commands write to "
	    "the files instead of pipes" },

	OPT_HEADING("Output in order"),
	{ 'k', "keep-order", NULL, "print the output of each successful job "
	    "whole, in the order of the queue" },
	{ 'u', "unbuffered", NULL, "acknowledge a line only when the reader of "
	    "the pipe asks for the next" },
	{ OPT_INTO, "into", "file", "as -k, but append to this file exactly "
	    "once, even through crashes" },

	OPT_HEADING("Failures"),
	{ OPT_OK, "ok", "list", "count these exit statuses as success, too" },
	{ 'r', "tries", "tries", "run the command at most this often for a "
	    "message; 0: no limit" },
	{ 'B', "backoff", "backoff",
	    "wait this long before the first retry, then twice as long each"
	    " time" },
	{ 'T', "limit", "limit", "stop a command that runs longer" },
	{ 'T', "li", "limit", NULL },
	{ OPT_STRICT_HOLD, "strict-hold", NULL, "stop a command before a "
	    "server gives its message to another consumer" },
	{ 'm', "once", NULL,
	    "acknowledge each message before it is delivered: at most once" },
	{ 'm', "o", NULL, NULL },
	{ 'l', "lease", "lease",
	    "print a receipt with each message, and take the message back "
	    "if it is not acknowledged in time" },

	OPT_HEADING("Output other than lines"),
	{ 'J', "json", NULL, "write each message as one line of JSON" },
	{ 'o', "format", "format", "write each message in this format" },
	{ '0', "null", NULL, "end each record with a NUL" },
	{ 'd', "delimiter", "delim", "end each record with this byte" },
	{ 'd', "d", "delim", NULL },
	{ 'L', "length", NULL, "put a length of 32 bits before each record" },
	{ 'w', "whole", NULL,
	    "write messages as they are, with nothing between them" },

	OPT_OTHERS,
	{ 'q', "quiet", NULL, "do not report single messages" },
	{ 'v', "verbose", NULL, "say why a message is tried again, and which "
	    "results of earlier runs the output lacks" },
	{ 0, NULL, NULL, NULL }
};

static const struct opt_guess guesses[] = {
	{ "--peek --no-remove --no-delete --dry-run --browse",
	    "to print messages without taking them, type: qctl peek queue" },
	{ "--exec* --command --cmd --run",
	    "the command follows the queue: qpop -a queue command" },
	{ "--nonblock* --non-block* --no-wait --nowait --no-block",
	    "qpop waits only with -W or -f" },
	{ "--ack --auto-ack",
	    "qpop acknowledges by itself; to do that later with qctl ack, "
	    "use -l" },
	{ "--prio*", "to prefer the messages of another queue, use --first" },
	{ "--file --output", "redirect standard output, or use --into file" },
	{ "--queue --name --topic --dir*",
	    "the queue is the first operand, after the options" },
	{ "--host --port --addr* --server --url --broker --endpoint*",
	    "for a queue on a server, write nats://HOST:PORT/NAME in place "
	    "of its name" },
	{ NULL, NULL }
};

static const struct opt_set usage = {
	.guesses = guesses,
	.options = option_table,
	.synopses = (const char *const[]){
	    "[-0afJkLmquvw] [-d delim] [-n count] [-W wait] [-g group] "
	    "[-p i/n] [-o format] [-l lease] [--into file] [--kept input] "
	    "[queue]",
	    "[-0aefJkLmquvx] [-d delim] [-n count] [-W wait] [-P jobs] "
	    "[-b batch] [--ok list] "
	    "[-r tries] [-B backoff] [-T limit] [-g group] [-p i/n] "
	    "[--first queue] [--into file | --results dir | --worker] "
	    "[--direct] [--kept input] [--lines] [--strict-hold] "
	    "queue command [arg ...]",
	    NULL },
	.about = "Take messages from a queue.  Write them to standard output, or "
	    "run a command for each: the message is its standard input, and exit "
	    "status 0 removes the message from the queue.  After "
	    "\"qpush |\" the queue needs no name; before a command, write -.",
	.examples = {
		"qpush jobs one two && qpop -a -x jobs echo working on",
		"qpop -f -P 4 -x files gzip",
	},
	.page = "qpop(1)",
};

/* The options that were typed, for the checks of their combination. */
struct given {
	/*
	 * The letter of an option for printing, and of one for commands; or 0.
	 */
	int stream, command;
	/* An option that needs a named queue, or NULL. */
	const char *needs_name;
	bool count, batch, ok;
};

/* Read the argument of -p, such as "2/4". */
static void
parse_partition_option(struct options *options)
{
	char *text = strdup(optarg), *slash;
	uint64_t i = 0, n = 0;

	if (text == NULL)
		err(EX_OSERR, NULL);
	slash = strchr(text, '/');
	if (slash != NULL)
		*slash = '\0';
	if (slash == NULL || num_u64(slash + 1, 1, QUEUE_PARTS_MAX, &n) == -1 ||
	    num_u64(text, 1, n, &i) == -1)
		opt_refuse("expected i/n, such as 2/4, with 1 <= i <= n <= %u",
		    QUEUE_PARTS_MAX);
	free(text);
	options->part = (unsigned int)i;
	options->parts = (unsigned int)n;
}

/* Read the argument of --ok, such as "1,2". */
static void
add_ok_statuses(struct options *options)
{
	char *list = strdup(optarg), *rest = list;
	uint64_t status;

	if (list == NULL)
		err(EX_OSERR, NULL);
	while (rest != NULL) {
		if (num_u64(strsep(&rest, ","), 0, UINT8_MAX, &status) == -1)
			opt_refuse("not a list of exit statuses from 0 to 255, "
			    "such as 1,2");
		options->policy.is_ok[status] = true;
	}
	free(list);
}

/* Read an option that is valid only with a command. */
static void
read_command_option(struct options *options, int ch)
{
	switch (ch) {
	case 'B':
		options->backoff_ns = opt_duration(0);
		options->has_backoff = true;
		break;
	case 'b':
		options->batch = (unsigned int)opt_number(1, QPOP_BATCH_MAX);
		break;
	case 'e':
		options->argument = true;
		options->expand = true;
		break;
	case 'P':
		options->jobs = (unsigned int)opt_number(1, QPOP_JOBS_MAX);
		break;
	case 'r':
		options->tries = opt_number(0, TRIES_MAX);
		options->has_tries = true;
		break;
	case 'T':
		options->limit_ns = opt_duration(DURATION_MIN_NS);
		break;
	case 'x':
		options->argument = true;
		break;
	}
}

static void
read_option(struct options *options, struct given *given, int ch)
{
	switch (ch) {
	case '0': case 'd': case 'L': case 'w':
		if (frame_set_from_option(&options->frame, ch, optarg) == -1)
			opt_refuse("not one byte; give a delimiter such as "
			    ": or '\\t'");
		if (ch == 'w')
			given->stream = ch;
		break;
	case 'a':
		options->all = true;
		break;
	case 'f':
		options->follow = true;
		break;
	case 'g':
		options->group_name = optarg;
		given->needs_name = "-g";
		break;
	case 'J':
		options->json = true;
		break;
	case 'k':
		options->keep_order = true;
		break;
	case 'l':
		options->lease_ns = opt_duration(DURATION_MIN_NS);
		given->needs_name = "-l";
		given->stream = ch;
		break;
	case 'm':
		options->once = true;
		break;
	case 'n':
		options->count = opt_number(1, UINT64_MAX - 1);
		given->count = true;
		break;
	case 'o':
		options->format = optarg;
		given->stream = ch;
		break;
	case 'p':
		parse_partition_option(options);
		given->needs_name = "-p";
		break;
	case 'q':
		options->quiet = true;
		break;
	case 'u':
		options->unbuffered = true;
		break;
	case 'v':
		options->verbose = true;
		break;
	case 'W':
		options->wait_ns = opt_duration(0);
		break;
	case OPT_FIRST:
		if (options->first_cnt == QPOP_FIRST_MAX)
			opt_refuse("too many queues (limit: %u)",
			    QPOP_FIRST_MAX);
		options->first[options->first_cnt++] = optarg;
		break;
	case OPT_OK:
		add_ok_statuses(options);
		given->ok = true;
		break;
	case OPT_DIRECT:
		options->direct = true;
		break;
	case OPT_INTO:
		options->into = opt_output_path();
		options->keep_order = true;
		break;
	case OPT_KEPT:
		options->kept = true;
		options->all = true;
		options->partial = strcmp(optarg, "partial") == 0;
		if (!options->partial && strcmp(optarg, "whole") != 0)
			opt_refuse("expected \"whole\" or \"partial\"");
		given->needs_name = "--kept";
		break;
	case OPT_LINES:
		options->lines = true;
		break;
	case OPT_STRICT_HOLD:
		options->strict_hold = true;
		break;
	case OPT_RESULTS:
		options->results = opt_output_path();
		break;
	case OPT_WORKER:
		options->worker = true;
		break;
	default:
		given->batch |= ch == 'b';
		given->command = ch;
		read_command_option(options, ch);
	}
}

static bool
expects_command(const struct options *options, const struct given *given)
{
	return given->command != 0 || given->ok || options->lines ||
	    options->worker || options->results != NULL;
}

/* Return the option that cannot keep the order, with the reason; or NULL. */
static const char *
find_keep_order_conflict(const struct options *options)
{
	if (options->worker)
		return "--worker, because a worker's output has no end for "
		    "each message";
	if (options->first_cnt > 0)
		return "--first, because several queues have no common order";
	if (options->results != NULL)
		return "--results, because that keeps the output elsewhere";
	if (options->once)
		return "-m, because that acknowledges before the output";
	if (options->lease_ns > 0)
		return "-l, because a message returns when its lease ends";
	return NULL;
}

static void
refuse_keep_order_conflicts(const struct options *options)
{
	const char *obstacle = find_keep_order_conflict(options);

	if (obstacle != NULL)
		errx(EX_USAGE, "%s excludes %s",
		    options->into != NULL ? "--into" : "-k", obstacle);
	if (options->into != NULL &&
	    (options->path == NULL || strcmp(options->path, "-") == 0))
		errx(EX_USAGE, "--into needs a named queue, because the next "
		    "run must find it: qpush --resume jobs | qpop --into file "
		    "jobs");
	if (options->into != NULL && !queue_is_directory(options->path))
		errx(EX_USAGE, "--into needs a queue in a directory, "
		    "because a NATS server may lose an acknowledgement; "
		    "use -k");
}

/* Return the reason why -u cannot be used here, or NULL. */
static const char *
find_unbuffered_conflict(const struct options *options)
{
	struct stat st;

	if (options->once)
		return "excludes -m, because that acknowledges before the "
		    "output";
	if (options->lease_ns > 0)
		return "excludes -l, because the reader then acknowledges";
	if (options->command != NULL && !options->keep_order)
		return "needs -k with a command, because otherwise the output "
		    "of a job has no place of its own in the pipe";
	if (options->into == NULL && fstat(STDOUT_FILENO, &st) == 0 &&
	    S_ISSOCK(st.st_mode))
		return "needs a pipe, because a socket does not show what its "
		    "reader has read; run the reader as qpop's command";
	return NULL;
}

static void
refuse_unbuffered_conflicts(const struct options *options)
{
	const char *obstacle = find_unbuffered_conflict(options);

	if (obstacle != NULL)
		errx(EX_USAGE, "-u %s", obstacle);
}

/* --lines is allowed with batches, workers and -J, which have lines anyway. */
static void
refuse_lines_conflicts(const struct options *options)
{
	if (options->command == NULL)
		errx(EX_USAGE, "--lines needs a command; to limit the number "
		    "of messages, use -n");
	if (options->argument)
		errx(EX_USAGE, "--lines excludes -x and -e, because those pass "
		    "the message as an argument");
	if (options->frame.kind != FRAME_DELIM || options->frame.delim != '\n')
		errx(EX_USAGE, "--lines excludes -0, -d and -L");
}

static void
check_options(const struct options *options, const struct given *given)
{
	int passing = options->expand ? 'e' : 'x';

	if (options->command == NULL && expects_command(options, given))
		usage_exit_if_dash_missing(options, EX_USAGE);
	if (options->command != NULL && given->stream != 0)
		errx(EX_USAGE, "-%c cannot be used with a command",
		    given->stream);
	if (options->command == NULL && given->command != 0)
		errx(EX_USAGE, "-%c needs a command", given->command);
	if (options->command == NULL &&
	    (options->worker || options->results != NULL))
		errx(EX_USAGE, "--%s needs a command",
		    options->worker ? "worker" : "results");
	if (options->command == NULL && options->strict_hold)
		errx(EX_USAGE, "--strict-hold needs a command");
	if (options->worker && options->argument)
		errx(EX_USAGE, "--worker and -%c exclude each other", passing);
	if (options->tagged && !options->json)
		errx(EX_USAGE, "--worker with -b needs -J, because the JSON "
		    "has the tag with which the worker answers each message");
	if (options->tagged && options->once)
		errx(EX_USAGE, "--worker with -b excludes -m (at most once), "
		    "because the messages of a worker that crashes are run "
		    "again");
	if (options->first_cnt > 0 && options->command == NULL)
		errx(EX_USAGE, "--first needs a command, because an urgent "
		    "message cannot pass those already printed into a pipe");
	if (options->first_cnt > 0 && options->results != NULL)
		errx(EX_USAGE, "--first excludes --results, because a "
		    "directory of results serves one queue");
	if (options->results != NULL && (options->worker || options->batch > 1))
		errx(EX_USAGE, "--results needs one command for each message: "
		    "not --worker or -b");
	if (options->direct && options->results == NULL)
		errx(EX_USAGE, "--direct needs --results");
	if (options->lease_ns > 0 && options->once)
		errx(EX_USAGE, "-l and -m exclude each other");
	if (options->json && options->format != NULL)
		errx(EX_USAGE, "-J and -o exclude each other");
	if (options->argument && options->json)
		errx(EX_USAGE, "-%c and -J exclude each other", passing);
	if (given->ok && (options->command == NULL || options->worker))
		errx(EX_USAGE, "--ok needs a command that exits after each "
		    "job");
	usage_check_placeholders(options);
}

/*
 * Explain an option that follows the queue.  No real command looks like an
 * option, so the hint is printed even without a terminal.
 */
static void
explain_late_option(const char *queue, const char *word)
{
	const char *advice = opt_find_advice(guesses, word);

	if (opt_is_known_option(&usage, word))
		warnx("%s is not read as an option, because it comes after %s; "
		    "options go first", word, queue);
	else if (advice != NULL)
		warnx("%s is not an option; %s", word, advice);
}

static void
parse_command_line(struct options *options, struct given *given, int argc,
    char *argv[])
{
	int ch;

	while ((ch = opt_next(&usage, argc, argv)) != -1)
		read_option(options, given, ch);
	options->arguments = argv + 1;
	argc -= optind;
	argv += optind;
	options->operands = argv;
	options->path = argv[0];
	if (argc > 1 && argv[1][0] == '-' &&
	    !(expects_command(options, given) &&
	    usage_lacks_dash_operand(options)))
		explain_late_option(argv[0], argv[1]);
	if (argc > 1) {
		options->command = argv + 1;
		if (strcmp(options->command[0], "--") == 0)
			options->command++;
		if (options->command[0] == NULL)
			opt_usage_because(&usage,
			    "a command is missing after --");
	}
	options->policy.at_most_once = options->once;
	options->policy.has_workers = options->worker;
	options->tagged = options->worker && given->batch;
	options->fills_batches = options->argument || options->keep_order;
	if (options->keep_order)
		refuse_keep_order_conflicts(options);
	check_options(options, given);
	if (options->lines)
		refuse_lines_conflicts(options);
	if (options->unbuffered)
		refuse_unbuffered_conflicts(options);
	if (options->keep_order && !options->follow && !given->count)
		options->all = true;
}

/* In "qpush | qpop", take all messages from the queue that qpush makes. */
static void
choose_queue_and_count(struct options *options, const struct given *given,
    char *argv[])
{
	struct nameless_request request = { .usage = &usage,
	    .options = argv + 1, .options_cnt = (size_t)optind - 1,
	    .queue = options->path,
	    .command = options->command, .needs_name = given->needs_name,
	    .results = options->results, .quiet = options->quiet };
	const char *path = nameless_join(&request);

	if (path != NULL) {
		options->path = path;
		options->nameless = true;
	} else if (!given->count && !options->all && !options->follow) {
		options->count = 1;
		options->one_by_default = true;
	}
}

/* Under -k, only qpop writes to stdout, so a closed one must stay closed. */
static void
prepare_streams_for_commands(const struct options *options)
{
	closed_stream_to_dev_null(STDIN_FILENO);
	closed_stream_to_dev_null(STDERR_FILENO);
	if (!options->keep_order)
		closed_stream_to_dev_null(STDOUT_FILENO);
}

/*
 * Occupy the low descriptors, so that none of our files gets a number that a
 * command uses.
 */
static void
reserve_low_descriptors(void)
{
	int fd;

	do
		fd = open("/", O_PATH | O_CLOEXEC);
	while (fd != -1 && fd < QPOP_FD_MIN);
	if (fd == -1)
		err(EX_OSERR, NULL);
	(void)close(fd);
}

static void
open_sink(const struct consumer *consumer)
{
	const struct options *options = consumer->options;
	const struct sink_options sink = {
		.into = consumer->into,
		.group_name = options->group_name,
		.syncs_file = options->command == NULL || options->keep_order,
		.shares_syncs = options->command != NULL,
		/*
		 * With -m, -l or --results, no acknowledgement relies on
		 * stdout.
		 */
		.awaits_qpush = !options->once && options->lease_ns == 0 &&
		    options->results == NULL,
		.follows_reader = options->unbuffered,
		.could_follow = find_unbuffered_conflict(options) == NULL,
		.quiet = options->quiet,
	};

	sink_open(&sink);
}

/* Open the file of --into, and return an exit status. */
static int
open_into_file(struct consumer *consumer)
{
	const struct options *options = consumer->options;
	struct into_origin origin = { .queue = consumer->queue,
	    .path = options->path, .group_name = options->group_name,
	    .group = options->group, .command = options->command,
	    .report_findings = missing_warn_of_into_file, .arg = consumer };

	if (options->argument)
		origin.passing = options->expand ? 'e' : 'x';
	return into_open(&consumer->into, options->into, &origin);
}

/* In "qpush q | qpop q", the user probably expects all messages. */
static void
hint_that_more_are_ready(const struct consumer *consumer)
{
	const struct options *options = consumer->options;
	struct queue_group_stats group = { .ready = 0 };

	if (!options->one_by_default || options->quiet ||
	    !isatty(STDERR_FILENO) || !presence_has_begun())
		return;
	(void)queue_stats_of_group(consumer->queue, options->group, &group);
	if (group.ready > 0)
		warnx("%s: more messages are ready, but qpop takes one by "
		    "default; add -a to take all", options->path);
}

/* Print the messages or run their commands, and return the exit status. */
static int
consume_messages(struct consumer *consumer)
{
	const struct options *options = consumer->options;
	int status = EX_OK, into_status;

	if (options->into != NULL)
		status = open_into_file(consumer);
	else
		missing_warn_of_new_stdout(consumer);
	if (status != EX_OK)
		return status;
	open_sink(consumer);
	if (options->command == NULL)
		status = print_loop_main(consumer);
	else
		status = command_loop_main(consumer);
	sink_close();
	into_status = into_close(consumer->into, consumer->status != 0);
	missing_report_end(consumer, status);
	if (options->command == NULL && status == EX_OK)
		hint_that_more_are_ready(consumer);
	return into_status != EX_OK ? into_status : status;
}

int
main(int argc, char *argv[])
{
	struct options options = { .group_name = "main", .frame = FRAME_LINES,
	    .count = UINT64_MAX, .wait_ns = -1, .limit_ns = -1, .jobs = 1,
	    .batch = 1 };
	struct given given = { 0 };
	struct consumer consumer;
	int rc, input_status;

	standard_streams();
	parse_command_line(&options, &given, argc, argv);
	if (options.command != NULL) {
		prepare_streams_for_commands(&options);
		reserve_low_descriptors();
	} else if (options.into == NULL &&
	    (fcntl(STDOUT_FILENO, F_GETFL) & O_ACCMODE) == O_RDONLY) {
		/* Fail before a message is taken. */
		errc(EX_IOERR, EBADF, "stdout");
	}
	/* A limit on the size of files is an error like a full disk. */
	(void)signal(SIGXFSZ, SIG_IGN);
	if (options.results != NULL && !options.direct &&
	    copier_start_fork_server() == -1)
		err(EX_OSERR, NULL);
	choose_queue_and_count(&options, &given, argv);
	take_open_queue(&consumer, &options);
	rc = consume_messages(&consumer);
	take_report_damaged_messages(&consumer);
	queue_close(consumer.queue);
	copier_stop_fork_server();
	input_status = nameless_leave();
	if (options.partial) {
		warnx("the input was cut short: the pipe ended before qpush "
		    "had stored all of it");
		input_status = EX_IOERR;
	}
	if (consumer.fatal_signal != 0)
		exit_by_signal(consumer.fatal_signal);
	if (rc == EX_OK)
		return input_status;
	return rc;
}
