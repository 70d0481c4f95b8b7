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

#include "lib/exits.h"
#include "lib/opt.h"
#include "lib/quote.h"
#include "lib/standard.h"
#include "partsim.h"

#define BUFFER_MIN	4096U
#define BUFFER_MAX	(UINT64_C(1) << 30)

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
	    "leave peers waiting" },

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

enum { SYNOPSIS_UP, SYNOPSIS_RUN };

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
	.about = "Stand between the nodes of a distributed system, and break"
	    " links.",
	.more = help_verbs,
	.examples = {
		"partsim -C net up -n 3 &",
		"partsim -C net isolate n3",
	},
	.page = "partsim(1)",
};

/* From now on, -h and usage errors show only this verb's synopsis. */
static void
narrow_help(const char *verb, const char *synopsis, const char *about)
{
	static const char *shown[2];

	shown[0] = synopsis;
	set = (struct opt_set){ .options = options, .synopses = shown,
	    .about = about, .verb = verb, .page = set.page,
	    .guesses = guesses, .unlisted = synopses };
}

static void
add_private(struct options *o, const char *dir)
{
	static char paths[HOST_PRIVATE_MAX][PATH_MAX];
	struct stat st;
	size_t i = 0;

	if (o->private[HOST_PRIVATE_MAX - 1] != NULL)
		opt_refuse("more than %u directories", HOST_PRIVATE_MAX);
	while (o->private[i] != NULL)
		i++;
	if (realpath(dir, paths[i]) == NULL || stat(paths[i], &st) == -1)
		err(exit_status(errno), "--private %s", dir);
	if (!S_ISDIR(st.st_mode) || strcmp(paths[i], "/") == 0)
		opt_refuse("not a directory below /");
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
option_applies(int id, const char *job)
{
	if (id == 'C' || id == 'J' || id == 'q')
		return true;
	if (id == 'o')
		return strcmp(job, "start") == 0;
	if (id == STRICT)
		return strcmp(job, "disk") == 0;
	if (id == READY_FD)
		return strcmp(job, "up") == 0;
	return strcmp(job, "up") == 0 || strcmp(job, "run") == 0;
}

/* An option that would be ignored may be one that matters. */
static void
refuse_others(const char *job, const bool given[OPTION_IDS])
{
	for (const struct opt *p = options; p->name != NULL; p++)
		if (given[p->id] && !option_applies(p->id, job))
			errx(EX_USAGE, "--%s does not apply here; partsim -h "
			    "shows which verbs take it", p->name);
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
	    "partsim -C %s up -n %s &", operands[0],
	    o->net != NULL ? quote_word(o->net) : "net", nodes);
}

int
main(int argc, char *argv[])
{
	struct options o = { .ready_fd = -1 };
	bool given[OPTION_IDS] = { false };
	const char *job;
	char *self = argv[0];
	int skip;

	standard_streams();
	parse(&o, given, argc, argv);
	argc -= optind;
	argv += optind;
	job = argc > 0 ? argv[0] : "";
	if (argc == 2 && (strcmp(argv[1], "-h") == 0 ||
	    strcmp(argv[1], "--help") == 0) && help_verb(job))
		return EX_OK;
	if (strcmp(job, "up") == 0)
		narrow_help(job, synopses[SYNOPSIS_UP],
		    "Run a net until it is told to quit.");
	if (strcmp(job, "run") == 0)
		narrow_help(job, synopses[SYNOPSIS_RUN],
		    "Run a net for as long as the command runs.");
	if (strcmp(job, "up") == 0 || strcmp(job, "run") == 0 ||
	    strcmp(job, "exec") == 0 || strcmp(job, "start") == 0 ||
	    strcmp(job, "disk") == 0) {
		/* Their own options follow the word. */
		optind = 0;
		argv[0] = self;		/* complaints are in its name */
		parse(&o, given, argc, argv);
		skip = optind;
		argc -= skip;
		argv += skip;
	} else if (argc > 0) {
		help_wrong_verb(argv, o.quiet);
	}
	refuse_others(job, given);
	if (o.net == NULL)
		o.net = getenv("PARTSIM_NET");
	if (strcmp(job, "up") == 0 && argc > 0)
		refuse_nodes_as_operands(&o, argv);
	if ((o.net == NULL || o.net[0] == '\0') && strcmp(job, "run") == 0)
		o.net = partsim_own_net();
	if (o.net == NULL || o.net[0] == '\0')
		errx(EX_USAGE, "which net?  Name its directory with -C or "
		    "in PARTSIM_NET; to start one, type: partsim -C net up "
		    "-n 3 &");
	if (!o.has_seed && getentropy(&o.seed, sizeof(o.seed)) == -1)
		err(EX_OSERR, "getentropy");
	if (!o.has_seed)
		o.seed %= 1000000000;	/* one that can be typed again */
	if (strcmp(job, "up") == 0) {
		opt_check_operands(&set, argv, 0, 0);
		return partsim_up(&o);
	}
	if (strcmp(job, "run") == 0) {
		if (argc == 0)
			opt_usage_because(&set, "name the command to run");
		return partsim_run(&o, argv);
	}
	if (strcmp(job, "disk") == 0) {
		opt_check_operands(&set, argv, 2, 2);
		partsim_disk(&o, argv[0], argv[1]);
	}
	if (strcmp(job, "exec") == 0 || strcmp(job, "start") == 0) {
		skip = argc > 1 && strcmp(argv[1], "--") == 0 ? 2 : 1;
		if (argc <= skip)
			opt_usage_because(&set, "name a node and a command; "
			    "to start a net, use up");
		if (strcmp(job, "start") == 0)
			return partsim_start(&o, argv[0], argv + skip);
		return partsim_exec(&o, argv[0], argv + skip);
	}
	return partsim_send(&o, argc, argv);
}
