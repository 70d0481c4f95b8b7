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
#define WHICH_NET	"which net?  Name its directory with -C or in " \
			"PARTSIM_NET; to start one, type: "

enum { READY_FD = 256, HOSTS, PCAP, PRIVATE, STRICT, OPTION_IDS };

/* "up" and "run" take the same options before and behind their word. */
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

/* A verb such as "up", which partsim runs itself and does not send to a net. */
struct job {
	const char *name, *about, *page;
	bool makes_net;		/* It takes the options of a new net. */
	bool has_own_net;	/* It works even if no net is named. */
	int own_option;		/* An option that only this job takes, or 0. */
	/* This exits if the operands are wrong.  It may be NULL. */
	void (*check)(const struct options *o, char *operands[]);
	/* Return options for an "up" whose net would suit the command line. */
	const char *(*suggest_net)(const struct options *o, char *operands[]);
	int (*run)(const struct options *o, char *operands[]);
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
	.more = help_print_more,
	.examples = {
		"partsim run -n 3 sh -c 'partsim isolate n3; partsim status'",
		"export PARTSIM_NET=net; partsim up --hosts -n 3 &",
	},
	.page = "partsim(1)",
};

static void
add_private(struct options *o, const char *dir)
{
	static char paths[HOST_PRIVATE_MAX][PATH_MAX];
	struct stat st;
	size_t i = 0;

	if (o->private[HOST_PRIVATE_MAX - 1] != NULL)
		opt_refuse("too many directories (limit: %u)",
		    HOST_PRIVATE_MAX);
	while (o->private[i] != NULL)
		i++;
	if (realpath(dir, paths[i]) == NULL || stat(paths[i], &st) == -1)
		err(exit_status(errno), "--private %s", dir);
	if (!S_ISDIR(st.st_mode) || strcmp(paths[i], "/") == 0)
		opt_refuse("expected a directory other than /");
	o->private[i] = paths[i];
}

static void
parse(struct options *o, bool given[OPTION_IDS], int argc, char *argv[])
{
	int id;

	while ((id = opt_next(&set, argc, argv)) != -1) {
		given[id] = true;
		switch (id) {
		case 'b':
			o->buffer = opt_size(BUFFER_MIN, BUFFER_MAX);
			break;
		case 'C':
			o->net = optarg;
			break;
		case 'f':
			if (o->file != NULL)
				warnx("%s is not read: only the last -f counts",
				    o->file);
			o->file = optarg;
			break;
		case HOSTS:
			o->hosts = true;
			break;
		case 'J':
			o->json = true;
			break;
		case 'l':
			o->log = optarg;
			break;
		case 'n':
			o->nodes = optarg;
			break;
		case 'o':
			o->output = opt_output_path();
			break;
		case PCAP:
			o->pcap = optarg;
			break;
		case PRIVATE:
			add_private(o, optarg);
			break;
		case 'q':
			o->quiet = true;
			break;
		case READY_FD:
			o->ready_fd = opt_descriptor();
			break;
		case 's':
			o->seed = opt_number(0, UINT64_MAX);
			o->has_seed = true;
			break;
		case STRICT:
			o->strict = true;
			break;
		case 't':
			o->trace = optarg;
			break;
		case 'v':
			o->verbose = true;
			break;
		}
	}
}

static bool
option_applies(int id, const struct job *job)
{
	if (id == 'C' || id == 'J' || id == 'q')
		return true;
	if (id == 'o' || id == STRICT || id == READY_FD)
		return id == job->own_option;
	return job->makes_net;
}

static bool
names_net(const struct options *o)
{
	return o->net != NULL && o->net[0] != '\0';
}

/* Return the whole command that starts a net; nodes is the argument of -n. */
static const char *
format_up_command(const struct options *o, bool hosts, const char *nodes)
{
	static char text[PATH_MAX + NETCTL_LINE_MAX];

	(void)snprintf(text, sizeof(text), "%s%s up %s-n %s &",
	    names_net(o) ? "partsim -C " : "export PARTSIM_NET=net; partsim",
	    names_net(o) ? quote_word(o->net) : "", hosts ? "--hosts " : "",
	    quote_word(nodes));
	return text;
}

/* An option that would be ignored may be one that matters. */
static void
refuse_others(const struct options *o, const struct job *job,
    const bool given[OPTION_IDS])
{
	for (const struct opt *p = options; p->name != NULL; p++) {
		if (!given[p->id] || option_applies(p->id, job))
			continue;
		if (p->id == 'n' || p->id == HOSTS)
			errx(EX_USAGE, "--%s does not apply here; to start a "
			    "net, type: %s", p->name, format_up_command(o,
			    o->hosts, o->nodes != NULL ? o->nodes : "3"));
		errx(EX_USAGE, "--%s does not apply here; partsim -h shows "
		    "which verbs take it", p->name);
	}
	if ((given[PCAP] || given[PRIVATE]) && !given[HOSTS])
		errx(EX_USAGE, "--%s needs --hosts", given[PCAP] ? "pcap" :
		    "private");
}

/* The operands in "up a b c" or "up 3" are meant as the argument of -n. */
static void
refuse_nodes_as_operands(const struct options *o, char *operands[])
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
	    "%s", operands[0], format_up_command(o, o->hosts, nodes));
}

/* The number in "run 3 true" is meant for -n, unless it names a program. */
static void
refuse_count_as_command(const struct options *o, char *words[])
{
	struct buf line = { 0 };
	uint64_t count;
	char *program;

	if (o->nodes != NULL ||
	    num_u64(words[0], 1, NETCTL_NODES_MAX, &count) == -1)
		return;
	program = child_find(words[0]);
	if (program != NULL || errno != ENOENT) {
		free(program);
		return;
	}
	for (size_t i = 0; words[i] != NULL; i++)
		if (buf_printf(&line, " %s", quote_word(words[i])) == -1)
			err(EX_OSERR, NULL);
	warnx("%s: no such command; to make nodes, type: partsim run %s-n%.*s",
	    words[0], o->hosts ? "--hosts " : "", (int)line.len,
	    (const char *)line.data);
	buf_release(&line);
	exit(EX_NOTFOUND);
}

/* The command follows the node, and perhaps a "--". */
static char **
find_command(char *operands[])
{
	if (operands[1] != NULL && strcmp(operands[1], "--") == 0)
		return operands + 2;
	return operands + 1;
}

/* "start" and "start 3" are meant to start the net itself. */
static _Noreturn void
refuse_missing_command(const struct options *o, const char *operand)
{
	uint64_t count;
	bool is_count = operand != NULL &&
	    num_u64(operand, 1, NETCTL_NODES_MAX, &count) == 0;

	/* Only a host can run a command, if that is what the user wants. */
	opt_usage_because(&set, "name a node and a command; to start a net, "
	    "type: %s", format_up_command(o, operand != NULL && !is_count,
	    is_count ? operand : "3"));
}

static void
check_up(const struct options *o, char *operands[])
{
	if (operands[0] != NULL)
		refuse_nodes_as_operands(o, operands);
	opt_check_operands(&set, operands, 0, 0);
}

static void
check_run(const struct options *o, char *operands[])
{
	if (operands[0] == NULL)
		opt_usage_because(&set, "name the command to run");
	refuse_count_as_command(o, operands);
}

static void
check_node_and_command(const struct options *o, char *operands[])
{
	if (operands[0] == NULL || find_command(operands)[0] == NULL)
		refuse_missing_command(o, operands[0]);
}

static bool
is_net_up(const struct options *o)
{
	struct netctl_client client;

	if (!names_net(o) || netctl_connect(&client, o->net) == -1)
		return false;
	netctl_close(&client);
	return true;
}

/* In a net that is up, "start n1" is meant to run the node's servers again. */
static void
check_start(const struct options *o, char *operands[])
{
	const char *node = operands[0];

	if (node != NULL && find_command(operands)[0] == NULL &&
	    netctl_name_ok(node) && is_net_up(o))
		opt_usage_because(&set, "name the command to start; to run the "
		    "node's servers again, type: partsim restart %s", node);
	check_node_and_command(o, operands);
}

static void
check_disk(const struct options *o, char *operands[])
{
	(void)o;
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

/* A wrong line would not work in any net, so that is said first. */
static _Noreturn void
refuse_without_net(const struct options *o, bool is_job, char *const words[])
{
	const char *line = is_job ? "" : join_words(words);
	char why[NETCTL_ERR_MAX];
	struct netctl c;

	if (netctl_parse(&c, line, why) == -1) {
		help_show_usage(line, why);
		errx(EX_USAGE, "%s", why);
	}
	if (o->nodes != NULL)
		errx(EX_USAGE, WHICH_NET "%s",
		    format_up_command(o, o->hosts, o->nodes));
	errx(EX_USAGE, WHICH_NET "export PARTSIM_NET=net; partsim up %s &",
	    o->suitable_net);
}

static const char *
suggest_for_up(const struct options *o, char *operands[])
{
	(void)operands;
	return o->hosts ? "--hosts -n 3" : "-n 3";
}

static const char *
suggest_for_node(const struct options *o, char *operands[])
{
	(void)o;
	return suggest_net_for_node(operands[0]);
}

static const char *
suggest_for_verb(const struct options *o, char *words[])
{
	(void)o;
	return suggest_net_for_line(join_words(words));
}

static int
run_up(const struct options *o, char *operands[])
{
	(void)operands;
	return partsim_up(o);
}

static int
run_exec(const struct options *o, char *operands[])
{
	return partsim_exec(o, operands[0], find_command(operands));
}

static int
run_start(const struct options *o, char *operands[])
{
	return partsim_start(o, operands[0], find_command(operands));
}

static int
run_disk(const struct options *o, char *operands[])
{
	partsim_disk(o, operands[0], operands[1]);
}

static int
send_verb(const struct options *o, char *words[])
{
	int cnt = 0;

	while (words[cnt] != NULL)
		cnt++;
	return partsim_send(o, cnt, words);
}

/* The rows are in the order of the synopses.  The last is for all verbs. */
static const struct job jobs[] = {
	{ .name = "up", .page = "partsim(1)",
	    .about = "Run a net until it is told to quit.",
	    .makes_net = true, .own_option = READY_FD,
	    .check = check_up,
	    .suggest_net = suggest_for_up, .run = run_up },
	{ .name = "run", .page = "partsim(1)",
	    .about = "Run a net for as long as the command runs.",
	    .makes_net = true, .has_own_net = true,
	    .check = check_run,
	    .suggest_net = suggest_for_up, .run = partsim_run },
	{ .name = "exec", .page = "partsim-exec(1)",
	    .check = check_node_and_command,
	    .suggest_net = suggest_for_node, .run = run_exec },
	{ .name = "start", .page = "partsim-start(1)", .own_option = 'o',
	    .check = check_start,
	    .suggest_net = suggest_for_node, .run = run_start },
	{ .name = "disk", .page = "partsim-start(1)", .own_option = STRICT,
	    .check = check_disk,
	    .suggest_net = suggest_for_node, .run = run_disk },
	{ .name = NULL, .suggest_net = suggest_for_verb, .run = send_verb },
};

static const struct job *
find_job(const char *word)
{
	const struct job *job = jobs;

	while (job->name != NULL && strcmp(job->name, word) != 0)
		job++;
	return job;
}

/* From now on, -h and usage errors show only this job's synopsis. */
static void
select_job(const struct job *job)
{
	static const char *shown[2];

	shown[0] = synopses[job - jobs];
	set = (struct opt_set){ .options = options, .synopses = shown,
	    .about = job->about, .verb = job->name, .page = job->page,
	    .guesses = guesses, .unlisted = synopses };
}

int
main(int argc, char *argv[])
{
	struct options o = { .ready_fd = -1, .net = getenv("PARTSIM_NET") };
	bool given[OPTION_IDS] = { false };
	const struct job *job;
	const char *word;
	char *self = argv[0];

	standard_streams();
	set.verbs = help_list_verbs();
	parse(&o, given, argc, argv);
	argc -= optind;
	argv += optind;
	/* "help" alone is also a verb of the net, if one is named. */
	if (argc > 1 || !names_net(&o))
		opt_translate_help(argv);
	word = argc > 0 ? argv[0] : "";
	if (strcmp(word, "-h") == 0) {
		optind = 0;
		parse(&o, given, 2, (char *[]){ self, argv[0], NULL });
	}
	if (argc >= 2 && (strcmp(argv[1], "-h") == 0 ||
	    strcmp(argv[1], "--help") == 0) && help_print_verb(word))
		return EX_OK;
	job = find_job(word);
	if (job->name != NULL) {
		select_job(job);
		/* Their own options follow the word. */
		optind = 0;
		argv[0] = self;		/* complaints are in its name */
		parse(&o, given, argc, argv);
		argv += optind;
	} else if (argc > 0) {
		help_suggest_verb(argv, o.quiet);
	}
	refuse_others(&o, job, given);
	if (job->check != NULL)
		job->check(&o, argv);
	if (!names_net(&o) && job->has_own_net)
		o.net = partsim_make_temporary_net();
	o.suitable_net = job->suggest_net(&o, argv);
	if (!names_net(&o))
		refuse_without_net(&o, job->name != NULL, argv);
	if (!o.has_seed && getentropy(&o.seed, sizeof(o.seed)) == -1)
		err(EX_OSERR, "cannot get random bytes");
	if (!o.has_seed)
		o.seed %= 1000000000;	/* one that can be typed again */
	return job->run(&o, argv);
}
