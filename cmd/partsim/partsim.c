/* partsim: a network you can break; see partsim(1). */

#include <err.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "partsim.h"
#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/opt.h"
#include "lib/cli/quote.h"
#include "lib/cli/std_streams.h"
#include "lib/netctl/client.h"
#include "lib/netctl/netctl.h"
#include "lib/proc/child.h"

#define BUFFER_MIN	4096U
#define BUFFER_MAX	(UINT64_C(1) << 30)
#define SEED_LIMIT	1000000000
#define WHICH_NET	"which net?  Name its directory with -C or in " \
			"PARTSIM_NET; to start one, type: "

enum { READY_FD = 256, HOSTS, PCAP, PRIVATE, STRICT, OPTION_IDS };

/* Options may come before or after the words "up" and "run". */
static const struct opt options[] = {
	OPT_HEADING("The net"),
	{ 'C', "dir", "net", "use the net in this directory (PARTSIM_NET)" },
	{ 'n', "nodes", "nodes", "make this many nodes, or nodes with these "
	    "names" },
	{ HOSTS, "hosts", NULL, "give each node a host, and carry packets" },
	{ PRIVATE, "private", "dir",
	    "give each host an empty directory there" },
	{ 'f', "file", "file", "obey the verbs in this file" },
	{ 's', "seed", "seed", "repeat the random decisions of this seed" },
	{ 's', "s", "seed", NULL },
	{ 'b', "buffer", "size", "hold at most this much for each direction of "
	    "a link (4M)" },
	{ STRICT, "strict", NULL, "let a power cut also undo renames, and "
	    "leave peers waiting; a store must pass with and without it" },

	OPT_HEADING("Recording what happens"),
	{ 'l', "log", "log", "write what happens to this file" },
	{ 'v', "verbose", NULL, "write the log to standard error" },
	{ 'J', "json", NULL, "print log and status as JSON" },
	{ PCAP, "pcap", "file",
	    "write the packets between hosts to this file" },
	{ 't', "trace", "trace", "write a trace for ShiViz to this file" },
	{ 'o', "output", "file", "append the output of a started server to "
	    "this file (NODE.log)" },

	OPT_OTHERS,
	{ 'q', "quiet", NULL, "print neither \"ok\" nor \"ready\"" },
	{ READY_FD, "ready-fd", "fd", "write a newline there when the net is "
	    "up" },
	{ 0, NULL, NULL, NULL }
};

/* A word such as "up", which partsim runs itself and does not send to a net. */
struct subcommand {
	const char *name, *about, *page;
	bool makes_net;		/* It takes the options of a new net. */
	bool has_own_net;	/* It works even if no net is named. */
	/* An option that no other subcommand takes, or 0. */
	int own_option;
	/* This exits if the operands are wrong.  It may be NULL. */
	void (*check)(const struct options *opts, char *operands[]);
	/* Return options for an "up" whose net would suit the command line. */
	const char *(*suggest_net)(const struct options *opts,
	    char *operands[]);
	int (*run)(const struct options *opts, char *operands[]);
};

static const char *const synopses[] = {
	"[-C net] up [-Jqv] [-b size] [-f file] [-l log] [-n nodes] [-s seed] "
	    "[-t trace] [--hosts] [--pcap file] [--private dir] [--ready-fd fd]",
	"[-C net] run [-Jqv] [-b size] [-f file] [-l log] [-n nodes] [-s seed] "
	    "[-t trace] [--hosts] [--pcap file] [--private dir] "
	    "command [arg ...]",
	"[-C net] exec node command [arg ...]",
	"[-C net] start [-o file] node command [arg ...]",
	"[-C net] disk [--strict] node dir",
	"[-C net] [-Jq] [verb [arg ...]]",
	NULL
};

static const char *const brief[] = {
	"[-C net] verb [option ...] [arg ...]",
	"[-C net] up [--hosts] [-n nodes]",
	"run [--hosts] [-n nodes] command [arg ...]",
	NULL
};

static const struct opt_guess guesses[] = {
	{ "--daemon --detach --background",
	    "end the command with &, as in: partsim -C net up -n 3 &" },
	{ "--latency --delay --loss --drop --jitter --partition",
	    "faults are verbs, as in: partsim delay n1 n2 50ms" },
	{ "--port --listen --upstream --addr*",
	    "declare addresses with the verbs node and link; see partsim "
	    "link -h" },
	{ NULL, NULL }
};

static struct opt_set set = {
	.guesses = guesses,
	.options = options,
	.synopses = synopses,
	.brief = brief,
	.about = "Stand between the nodes of a distributed system, and break "
	    "their links.  \"up\" starts such a net; \"run\" keeps one for "
	    "as long as a command runs.",
	.more = help_print_footer,
	.examples = {
		"partsim run -n 3 sh -c 'partsim isolate n3; partsim status'",
		"export PARTSIM_NET=net; partsim up --hosts -n 3 &",
	},
	.page = "partsim(1)",
};

static void
add_private_dir(struct options *opts, const char *dir)
{
	static char paths[HOST_PRIVATE_MAX][PATH_MAX];
	struct stat st;
	size_t i = 0;

	if (opts->private[HOST_PRIVATE_MAX - 1] != NULL)
		opt_refuse("too many directories (limit: %u)",
		    HOST_PRIVATE_MAX);
	while (opts->private[i] != NULL)
		i++;
	if (realpath(dir, paths[i]) == NULL || stat(paths[i], &st) == -1)
		err(exit_status(errno), "--private %s", dir);
	if (!S_ISDIR(st.st_mode) || strcmp(paths[i], "/") == 0)
		opt_refuse("expected a directory other than /");
	opts->private[i] = paths[i];
}

static void
parse_options(struct options *opts, bool given[OPTION_IDS], int argc,
    char *argv[])
{
	int id;

	while ((id = opt_next(&set, argc, argv)) != -1) {
		given[id] = true;
		switch (id) {
		case 'b':
			opts->buffer = opt_size(BUFFER_MIN, BUFFER_MAX);
			break;
		case 'C':
			opts->net = optarg;
			break;
		case 'f':
			if (opts->file != NULL)
				warnx("%s is not read: only the last -f counts",
				    opts->file);
			opts->file = optarg;
			break;
		case HOSTS:
			opts->hosts = true;
			break;
		case 'J':
			opts->json = true;
			break;
		case 'l':
			opts->log = optarg;
			break;
		case 'n':
			opts->nodes = optarg;
			break;
		case 'o':
			opts->output = opt_output_path();
			break;
		case PCAP:
			opts->pcap = optarg;
			break;
		case PRIVATE:
			add_private_dir(opts, optarg);
			break;
		case 'q':
			opts->quiet = true;
			break;
		case READY_FD:
			opts->ready_fd = opt_descriptor();
			break;
		case 's':
			opts->seed = opt_number(0, UINT64_MAX);
			opts->has_seed = true;
			break;
		case STRICT:
			opts->strict = true;
			break;
		case 't':
			opts->trace = optarg;
			break;
		case 'v':
			opts->verbose = true;
			break;
		}
	}
}

static bool
option_applies(int id, const struct subcommand *subcommand)
{
	if (id == 'C' || id == 'J' || id == 'q')
		return true;
	if (id == 'o' || id == STRICT || id == READY_FD)
		return id == subcommand->own_option;
	return subcommand->makes_net;
}

static bool
is_net_named(const struct options *opts)
{
	return opts->net != NULL && opts->net[0] != '\0';
}

/* Return the whole command that starts a net; nodes is the argument of -n. */
static const char *
format_up_command(const struct options *opts, bool hosts, const char *nodes)
{
	static char text[PATH_MAX + NETCTL_LINE_MAX];

	(void)snprintf(text, sizeof(text), "%s%s up %s-n %s &",
	    is_net_named(opts) ? "partsim -C " :
	    "export PARTSIM_NET=net; partsim", is_net_named(opts) ?
	    quote_word(opts->net) : "", hosts ? "--hosts " : "",
	    quote_word(nodes));
	return text;
}

/* Refuse an option that would be ignored, because the user may rely on it. */
static void
refuse_unused_options(const struct options *opts,
    const struct subcommand *subcommand, const bool given[OPTION_IDS])
{
	for (const struct opt *option = options; option->name != NULL;
	    option++) {
		if (!given[option->id] ||
		    option_applies(option->id, subcommand))
			continue;
		if (option->id == 'n' || option->id == HOSTS)
			errx(EX_USAGE, "--%s does not apply here; to start a "
			    "net, type: %s", option->name,
			    format_up_command(opts, opts->hosts,
			    opts->nodes != NULL ? opts->nodes : "3"));
		errx(EX_USAGE, "--%s does not apply here; partsim -h shows "
		    "which verbs take it", option->name);
	}
	if ((given[PCAP] || given[PRIVATE]) && !given[HOSTS])
		errx(EX_USAGE, "--%s needs --hosts", given[PCAP] ? "pcap" :
		    "private");
}

/* The operands in "up a b c" or "up 3" are meant as the argument of -n. */
static void
refuse_nodes_as_operands(const struct options *opts, char *operands[])
{
	char nodes[256] = "";

	for (size_t i = 0; operands[i] != NULL; i++) {
		size_t len = strlen(nodes);

		if (operands[i][0] == '-')
			return;
		(void)snprintf(nodes + len, sizeof(nodes) - len, "%s%s",
		    i > 0 ? "," : "", operands[i]);
	}
	opt_usage_because(&set, "%s: unexpected operand; to make nodes, type: "
	    "%s", operands[0], format_up_command(opts, opts->hosts, nodes));
}

/* The number in "run 3 true" is meant for -n, unless it names a program. */
static void
refuse_count_as_command(const struct options *opts, char *words[])
{
	struct buf line = { 0 };
	uint64_t count;
	char *program;

	if (opts->nodes != NULL ||
	    num_u64(words[0], 1, NETCTL_NODES_MAX, &count) == -1)
		return;
	program = child_find_in_path(words[0]);
	if (program != NULL || errno != ENOENT) {
		free(program);
		return;
	}
	for (size_t i = 0; words[i] != NULL; i++)
		if (buf_printf(&line, " %s", quote_word(words[i])) == -1)
			err(EX_OSERR, NULL);
	warnx("%s: no such command; to make nodes, type: partsim run %s-n%.*s",
	    words[0], opts->hosts ? "--hosts " : "", (int)line.len,
	    (const char *)line.data);
	buf_release(&line);
	exit(EX_NOTFOUND);
}

/* The command follows the node, and perhaps a "--". */
static char **
command_after_node(char *operands[])
{
	if (operands[1] != NULL && strcmp(operands[1], "--") == 0)
		return operands + 2;
	return operands + 1;
}

/* "start" and "start 3" are meant to start the net itself. */
static _Noreturn void
refuse_missing_command(const struct options *opts, const char *operand)
{
	uint64_t count;
	bool is_count = operand != NULL &&
	    num_u64(operand, 1, NETCTL_NODES_MAX, &count) == 0;

	/* Only a host can run a command, if that is what the user wants. */
	opt_usage_because(&set, "name a node and a command; to start a net, "
	    "type: %s", format_up_command(opts, operand != NULL && !is_count,
	    is_count ? operand : "3"));
}

static void
check_up_operands(const struct options *opts, char *operands[])
{
	if (operands[0] != NULL)
		refuse_nodes_as_operands(opts, operands);
	opt_check_operands(&set, operands, 0, 0);
}

static void
check_run_operands(const struct options *opts, char *operands[])
{
	if (operands[0] == NULL)
		opt_usage_because(&set, "name the command to run");
	refuse_count_as_command(opts, operands);
}

static void
check_node_and_command(const struct options *opts, char *operands[])
{
	if (operands[0] == NULL || command_after_node(operands)[0] == NULL)
		refuse_missing_command(opts, operands[0]);
}

static bool
is_net_up(const struct options *opts)
{
	struct netctl_client client;

	if (!is_net_named(opts) || netctl_connect(&client, opts->net) == -1)
		return false;
	netctl_close(&client);
	return true;
}

/* In a net that is up, "start n1" is meant to run the node's servers again. */
static void
check_start_operands(const struct options *opts, char *operands[])
{
	const char *node = operands[0];

	if (node != NULL && command_after_node(operands)[0] == NULL &&
	    netctl_is_node_name(node) && is_net_up(opts))
		opt_usage_because(&set, "name the command to start; to run the "
		    "node's servers again, type: partsim restart %s", node);
	check_node_and_command(opts, operands);
}

static void
check_disk_operands(const struct options *opts, char *operands[])
{
	(void)opts;
	opt_check_operands(&set, operands, 2, 2);
}

static const char *
join_words(char *const words[])
{
	static char line[NETCTL_LINE_MAX];

	line[0] = '\0';
	for (size_t i = 0; words[i] != NULL; i++) {
		(void)strlcat(line, words[i], sizeof(line));
		(void)strlcat(line, " ", sizeof(line));
	}
	return line;
}

/*
 * Report a syntax error first, because such a line would not work in any net.
 */
static _Noreturn void
refuse_without_net(const struct options *opts, bool is_subcommand,
    char *const words[])
{
	const char *line = is_subcommand ? "" : join_words(words);
	char why[NETCTL_ERR_MAX];
	struct netctl command;

	if (netctl_parse(&command, line, why) == -1) {
		help_show_usage_if_bad(line, why);
		errx(EX_USAGE, "%s", why);
	}
	if (opts->nodes != NULL)
		errx(EX_USAGE, WHICH_NET "%s",
		    format_up_command(opts, opts->hosts, opts->nodes));
	errx(EX_USAGE, WHICH_NET "export PARTSIM_NET=net; partsim up %s &",
	    opts->suitable_net);
}

static const char *
net_options_for_up(const struct options *opts, char *operands[])
{
	(void)operands;
	return opts->hosts ? "--hosts -n 3" : "-n 3";
}

static const char *
net_options_for_node(const struct options *opts, char *operands[])
{
	(void)opts;
	return suggest_net_for_node(operands[0]);
}

static const char *
net_options_for_verb(const struct options *opts, char *words[])
{
	(void)opts;
	return suggest_net_for_line(join_words(words));
}

static int
run_up(const struct options *opts, char *operands[])
{
	(void)operands;
	return partsim_up(opts);
}

static int
run_exec(const struct options *opts, char *operands[])
{
	return partsim_exec(opts, operands[0], command_after_node(operands));
}

static int
run_start(const struct options *opts, char *operands[])
{
	return partsim_start(opts, operands[0], command_after_node(operands));
}

static int
run_disk(const struct options *opts, char *operands[])
{
	partsim_disk(opts, operands[0], operands[1]);
}

static int
send_verb(const struct options *opts, char *words[])
{
	int cnt = 0;

	while (words[cnt] != NULL)
		cnt++;
	return partsim_send(opts, cnt, words);
}

/* The rows are in the order of the synopses.  The last is for all verbs. */
static const struct subcommand subcommands[] = {
	{ .name = "up", .page = "partsim(1)",
	    .about = "Run a net until it is told to quit.",
	    .makes_net = true, .own_option = READY_FD,
	    .check = check_up_operands,
	    .suggest_net = net_options_for_up, .run = run_up },
	{ .name = "run", .page = "partsim(1)",
	    .about = "Run a net for as long as the command runs.",
	    .makes_net = true, .has_own_net = true,
	    .check = check_run_operands,
	    .suggest_net = net_options_for_up, .run = partsim_run },
	{ .name = "exec", .page = "partsim-exec(1)",
	    .check = check_node_and_command,
	    .suggest_net = net_options_for_node, .run = run_exec },
	{ .name = "start", .page = "partsim-start(1)", .own_option = 'o',
	    .check = check_start_operands,
	    .suggest_net = net_options_for_node, .run = run_start },
	{ .name = "disk", .page = "partsim-start(1)", .own_option = STRICT,
	    .check = check_disk_operands,
	    .suggest_net = net_options_for_node, .run = run_disk },
	{ .name = NULL, .suggest_net = net_options_for_verb, .run = send_verb },
};

static const struct subcommand *
find_subcommand(const char *word)
{
	const struct subcommand *subcommand = subcommands;

	while (subcommand->name != NULL && strcmp(subcommand->name, word) != 0)
		subcommand++;
	return subcommand;
}

/* From now on, -h and usage errors show only this subcommand's synopsis. */
static void
limit_help_to_subcommand(const struct subcommand *subcommand)
{
	static const char *shown[2];

	shown[0] = synopses[subcommand - subcommands];
	set = (struct opt_set){ .options = options, .synopses = shown,
	    .about = subcommand->about, .verb = subcommand->name, .page =
	    subcommand->page, .guesses = guesses, .unlisted = synopses };
}

int
main(int argc, char *argv[])
{
	struct options opts = { .ready_fd = -1, .net = getenv("PARTSIM_NET") };
	bool given[OPTION_IDS] = { false };
	const struct subcommand *subcommand;
	const char *word;
	char *self = argv[0];

	standard_streams();
	set.verbs = help_list_verbs();
	parse_options(&opts, given, argc, argv);
	argc -= optind;
	argv += optind;
	/* "help" alone is also a verb of the net, if one is named. */
	if (argc > 1 || !is_net_named(&opts))
		opt_rewrite_help_verb(argv);
	word = argc > 0 ? argv[0] : "";
	if (strcmp(word, "-h") == 0) {
		optind = 0;
		parse_options(&opts, given, 2,
		    (char *[]){ self, argv[0], NULL });
	}
	if (argc >= 2 && (strcmp(argv[1], "-h") == 0 ||
	    strcmp(argv[1], "--help") == 0) && help_print_verb(word))
		return EX_OK;
	subcommand = find_subcommand(word);
	if (subcommand->name != NULL) {
		limit_help_to_subcommand(subcommand);
		/* A subcommand's options follow its name. */
		optind = 0;
		/* Error messages use the program's name. */
		argv[0] = self;
		parse_options(&opts, given, argc, argv);
		argv += optind;
	} else if (argc > 0) {
		help_suggest_verb(argv, opts.quiet);
	}
	refuse_unused_options(&opts, subcommand, given);
	if (subcommand->check != NULL)
		subcommand->check(&opts, argv);
	if (!is_net_named(&opts) && subcommand->has_own_net)
		opts.net = partsim_make_temporary_net();
	opts.suitable_net = subcommand->suggest_net(&opts, argv);
	if (!is_net_named(&opts))
		refuse_without_net(&opts, subcommand->name != NULL, argv);
	if (!opts.has_seed && getentropy(&opts.seed, sizeof(opts.seed)) == -1)
		err(EX_OSERR, "cannot get random bytes");
	if (!opts.has_seed)
		/* Keep the seed short enough to type. */
		opts.seed %= SEED_LIMIT;
	return subcommand->run(&opts, argv);
}
