/* raftctl: parse the command line, and run one verb; see raftctl(1). */

#include <err.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/signals.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "cmd/raftctl/cluster/verbs.h"
#include "cmd/raftctl/data/data.h"
#include "cmd/raftctl/lease/lock.h"
#include "cmd/raftctl/run/run.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/opt.h"
#include "lib/cli/std_streams.h"

#define DEFAULT_WAIT_NS		(5 * NUM_NS_PER_S)
#define WRITE_OVERTIME_NS	(10 * NUM_NS_PER_S)
#define ELECTION_MIN_NS		(10 * NUM_NS_PER_MS)
#define ELECTION_MAX_NS		(60 * NUM_NS_PER_S)
#define STATUS_MAX		255

/* These ids stand for the options that have no letter. */
enum { OPT_HOLD = 256, OPT_LOST, OPT_METRICS, OPT_PASSWORD, OPT_PLAIN,
    OPT_TLS_CA, OPT_TLS_CERT, OPT_TLS_KEY, OPT_CHECK, OPT_PREFIX, OPT_USER,
    OPT_ALL };

/*
 * Before the verb, the first row that matches an abbreviation decides whether
 * it takes an argument.  So --wait must stay above --whole, for example.
 */
static const struct opt options[] = {
	OPT_HEADING("The cluster"),
	{ 'C', "dir", "dir", "use the cluster in this directory, or at these "
	    "addresses: tcp:HOST:PORT,... or tls:HOST:PORT,..." },
	{ 'W', "wait", "wait", "try each request this long (5s)" },
	{ 'c', "consistency", "consistency", "read linear (the default), "
	    "leader or stale" },
	{ 'i', "id", "id", "ask only this node" },

	OPT_HEADING("Conditions and limits"),
	{ 't', "ttl", "ttl", "delete the key after this time" },
	{ 'a', "absent", NULL, "write only if the key does not exist" },
	{ 'o', "old", "old", "write only if the key has this value" },
	{ 'r', "rev", "rev", "write only at this revision" },
	{ 'F', "fence", "fence", "write only while the lock NAME is held with "
	    "TOKEN: NAME:TOKEN" },
	{ 'n', "count", "count", "print at most count entries" },
	{ 'f', "follow", NULL, "keep running and print new records" },

	OPT_HEADING("Locks"),
	{ OPT_HOLD, "hold", NULL, "print the token and leave the lock held" },
	{ 'E', "busy-status", "status", "exit with this status if the lock is "
	    "not free in time (75)" },
	{ 'm', "value", "value",
	    "publish this value while elected (host:pid)" },

	OPT_HEADING("Output and input"),
	{ 'J', "json", NULL, "print JSON, one object a line" },
	{ 'l', "long", NULL, "print the revision too" },
	{ '0', "null", NULL, "end records with NUL, not with a newline" },
	{ 'd', "delimiter", "delim", "end records with this byte" },
	{ 'L', "length", NULL, "put the length before each record, as 32 bits, "
	    "big-endian" },
	{ 'w', "whole", NULL, "print the value without a newline" },
	{ OPT_METRICS, "metrics", NULL, "print metrics for Prometheus" },

	OPT_HEADING("Logging in over TCP"),
	{ OPT_USER, "user", "name", "log in as this user" },
	{ OPT_PASSWORD, "password-file", "file", "give the nodes the password "
	    "in this file" },
	{ OPT_TLS_CA, "tls-ca", "file",
	    "trust these authorities, not the system's" },
	{ OPT_TLS_CERT, "tls-cert", "file", "show the nodes this certificate" },
	{ OPT_TLS_KEY, "tls-key", "file",
	    "read its private key from this file" },

	OPT_HEADING("Configuration"),
	{ OPT_PREFIX, "prefix", NULL, "run the command after a change of any "
	    "key with this prefix" },

	OPT_HEADING("Administration"),
	{ OPT_ALL, "all", NULL, "wait until every member has caught up" },
	{ OPT_CHECK, "check", NULL, "exit with 1 if a node is missing or "
	    "unwell, or no further one may fail" },
	{ 'e', "election", "election", "give the nodes this election timeout "
	    "(300ms)" },
	{ OPT_PLAIN, "plain", NULL, "write no key, for nodes of release 0.1" },
	{ OPT_LOST, "lost", "node,...", "take these voters for lost for ever" },
	{ 'y', "yes", NULL, "carry out the recovery" },

	OPT_OTHERS,
	{ 'q', "quiet", NULL, "print no warnings" },
	{ 'v', "verbose", NULL, "report which node is asked" },
	{ 'c', "c", "consistency", NULL },
	{ OPT_PASSWORD, "p", "file", NULL },
	{ 't', "t", "ttl", NULL },
	{ 0, NULL, NULL, NULL }
};

#define LEASE_HELP	"free the lock this long after its holder died (10s)"

static const struct opt_meaning meanings[] = {
	{ "del", 'o', "delete only if the key has this value" },
	{ "del", 'r', "delete only at this revision" },
	{ "list", 'l', "print revisions and values too" },
	{ "watch", 'n', "exit after this many changes or runs" },
	{ "watch", 'r', "start at this revision" },
	{ "status", 'f', "keep running and show each change" },
	{ "lock", 't', LEASE_HELP },
	{ "lock", 'W', "wait this long for the lock (5s)" },
	{ "elect", 't', LEASE_HELP },
	{ "elect", 'W', "wait this long to be elected (5s)" },
	{ "elect", 'f', "keep running and print each new holder" },
	{ "tail", 'l', "print the number of each record too" },
	{ "tail", 'r', "start at this record" },
	{ "wait", 'W', "wait this long (5s), even for a missing directory" },
	{ "run", 'C', "keep the cluster in this directory, or run it again" },
	{ "run", 'n', "create this many nodes (3)" },
	{ "run", 'W', "wait this long for a leader (1m and 10 elections)" },
	{ "init", 'C', "create the cluster in this directory" },
	{ "init", 'n', "create this many nodes" },
	{ "recover", 'C', "use the cluster in this directory" },
	{ NULL, 0, NULL }
};

/*
 * These synopses list the shared options: LOCAL_VERB for the verbs that talk to
 * no node, and ANY_VERB for all others.  Every verb accepts the options of
 * ANY_VERB, even if its help omits them.
 */
#define LOCAL_VERB	"[-q] [-C dir] verb [arg ...]"
#define ANY_VERB	"[-qv] [-C dir] [-c consistency] [-i id] [-W wait] " \
	"[--password-file file] [--tls-ca file] [--tls-cert file] " \
	"[--tls-key file] [--user name] verb [arg ...]"

/* The common verbs come first, so that they are on the first screen of -h. */
static const struct verb {
	const char *name, *about;
	verb_fn *fn;
	bool needs_nodes;
	const char *page;
	const char *forms[7];	/* The verb's synopses. */
} verbs[] = {
	{ "get", "Print the value of a key.",
	    ctl_get, true, "raftctl(1)",
	    { "get [-J | -l] [-0 | -L | -w | -d delim] key" } },
	{ "put", "Set a key.",
	    ctl_put, true, "raftctl(1)",
	    { "put [-t ttl] [-F fence] key [value]" } },
	{ "cas", "Set a key if it is as expected.",
	    ctl_cas, true, "raftctl(1)",
	    { "cas -a | -o old | -r rev [-t ttl] [-F fence] key [value]" } },
	{ "del", "Delete keys.",
	    ctl_del, true, "raftctl(1)",
	    { "del [-o old] [-r rev] [-F fence] key ..." } },
	{ "list", "Print the keys that begin with a prefix.",
	    ctl_list, true, "raftctl(1)",
	    { "list [-J | -l] [-0 | -L | -d delim] [prefix]" } },
	{ "watch", "Print changes as they are committed, or run a command.",
	    ctl_watch, true, "raftctl(1)",
	    { "watch [-J] [-0 | -L | -d delim] [-n count] [-r rev] "
	    "[prefix]", "watch [-n count] key command ...",
	    "watch --prefix [-n count] prefix command ..." } },
	{ "lock", "Run a command while holding a lock.",
	    ctl_lock, true, "raftctl-lock(1)",
	    { "lock [-t ttl] [-E status] name command ...",
	    "lock --hold -t ttl [-E status] name", "lock" } },
	{ "unlock", "Free a lock that is held without a command.",
	    ctl_unlock, true, "raftctl-lock(1)",
	    { "unlock name token" } },
	{ "elect", "Run a command while elected.",
	    ctl_elect, true, "raftctl-lock(1)",
	    { "elect [-t ttl] [-E status] [-m value] name command ...",
	    "elect [-f] name" } },
	{ "status", "Print the state of every node.",
	    ctl_status, true, "raftctl-status(1)",
	    { "status [-J | --metrics] [--check]", "status -f [-J]" } },
	{ "run", "Run a command, or a shell, with a cluster to try and break.",
	    ctl_run, false, "raftctl-run(1)",
	    { "run [-e election] [-n nodes] [-W wait] [command ...]" } },
	{ "propose", "Append records to the log.",
	    ctl_propose, true, "raftctl(1)",
	    { "propose [-0 | -L | -d delim]" } },
	{ "tail", "Print the records of the log.",
	    ctl_tail, true, "raftctl(1)",
	    { "tail [-f] [-l] [-0 | -L | -d delim] [-n count] "
	    "[-r number]" } },
	{ "dump", "Write all keys to the standard output.",
	    ctl_dump, true, "raftctl(1)",
	    { "dump" } },
	{ "load", "Put the keys of a dump into an empty cluster.",
	    ctl_load, true, "raftctl(1)",
	    { "load" } },
	{ "wait", "Wait until the cluster answers.",
	    ctl_wait, true, "raftctl(1)",
	    { "wait [--all]" } },
	{ "leader", "Print the leader that a majority confirms.",
	    ctl_print_leader, true, "raftctl(1)",
	    { "leader" } },
	{ "init", "Write the directories of a new cluster.", ctl_init, false,
	    "raftctl-member(1)", { "init [--plain] -n voters",
	    "init [--plain] nK=tcp:HOST:PORT ..." } },
	{ "member", "List or change the members.",
	    ctl_member, true, "raftctl-member(1)",
	    { "member [list]", "member add node[=tcp:HOST:PORT]",
	    "member replace node node[=tcp:HOST:PORT]", "member promote node",
	    "member demote node", "member remove node" } },
	{ "transfer", "Hand leadership to another node.",
	    ctl_transfer, true, "raftctl-member(1)",
	    { "transfer [node]" } },
	{ "snapshot", "Write a snapshot on every node.",
	    ctl_snapshot, true, "raftctl-member(1)",
	    { "snapshot" } },
	{ "recover", "Go on from what is left when a majority is lost.",
	    ctl_recover, false, "raftctl-member(1)",
	    { "recover [-y] [--lost node,...] [node]" } },
};

#define VERBS_CNT	(sizeof(verbs) / sizeof(verbs[0]))

static struct opt_verb listed_verbs[VERBS_CNT + 1];

static void
fill_help_verb_list(void)
{
	for (size_t i = 0; i < VERBS_CNT; i++) {
		listed_verbs[i].name = verbs[i].name;
		listed_verbs[i].about = verbs[i].about;
	}
}

#define ADDRESS_ADVICE	"name a node's address with -C tcp:HOST:PORT"

static const struct opt_guess guesses[] = {
	{ "--addr* --host* --port --server* --endpoint* --url --connect",
	    ADDRESS_ADVICE },
	{ NULL, NULL }
};

static const struct opt_guess run_guesses[] = {
	{ "--host*", "for separate hosts, use partsim run --hosts; see "
	    "examples/raftnode.sh" },
	{ NULL, NULL }
};

static const struct opt_guess verb_guesses[] = {
	{ "ls keys scan range", "use list" },
	{ "set SET PUT write create update", "use put" },
	{ "GET read cat exists", "use get" },
	{ "DEL delete remove rm unset",
	    "use del, or member remove for a node" },
	{ "setnx txn swap compare* incr*", "use cas" },
	{ "stat* info health ping endpoint cluster* show ps", "use status" },
	{ "members nodes peers", "use member list" },
	{ "add* join", "use member add" },
	{ "start up serve",
	    "use run for a trial cluster; raftnode runs one node" },
	{ "stop down shutdown kill restart",
	    "a node ends on SIGTERM; under raftctl run, use partsim kill "
	    "or partsim restart" },
	{ "new bootstrap", "use init" },
	{ "sub* monitor follow", "use watch, or tail -f for the log" },
	{ "append pub*", "use propose" },
	{ "log logs", "use tail" },
	{ "acquire mutex", "use lock" },
	{ "release", "use unlock" },
	{ "lease expire ttl", "use put -t" },
	{ "campaign election", "use elect" },
	{ "move-leader step*down failover transfer?*", "use transfer" },
	{ "backup export save", "use dump" },
	{ "restore import", "use load" },
	{ "*:[0-9]* *.*.* localhost", ADDRESS_ADVICE },
	{ NULL, NULL }
};

/* Until the verb is known, only the shared options are accepted. */
static const char *synopses[8] = { ANY_VERB };
static struct opt_set set = {
	.options = options,
	.synopses = synopses,
	.brief = (const char *const[]){ "[option ...] verb [arg ...]", NULL },
	.about = "Share keys, locks and elections between machines, in a Raft "
	    "cluster.",
	.verbs = listed_verbs,
	.examples = {
		"raftctl run sh -c 'raftctl put color blue; raftctl get color'",
		"raftctl -C cluster lock backup tar -cf backup.tar data",
	},
	.page = "raftctl(1)",
	.meanings = meanings,
	.guesses = guesses,
	.unlisted = (const char *const[]){ ANY_VERB, NULL },
};

/* Limit option parsing and the text of -h to this verb. */
static void
select_verb_options(const struct verb *verb)
{
	size_t i;

	for (i = 0; verb->forms[i] != NULL; i++)
		synopses[i] = verb->forms[i];
	synopses[i] = verb->needs_nodes ? ANY_VERB : LOCAL_VERB;
	set.about = verb->about;
	set.brief = NULL;
	set.verbs = NULL;
	set.verb = verb->name;
	set.page = verb->page;
	memset(set.examples, 0, sizeof(set.examples));
	if (verb->fn == ctl_run)
		set.guesses = run_guesses;
}

/* --- options ------------------------------------------------------------- */

static void
parse_framing_option(struct options *opt, int ch)
{
	if (frame_set_from_option(&opt->framing, ch, optarg) == -1)
		opt_refuse("not one byte; give a delimiter such as : or '\\t'");
}

/* Repeated --lost options add up, because recover advises adding another. */
static void
append_lost_nodes(struct options *opt)
{
	static struct buf list;

	ctl_check_alloc(buf_printf(&list, "%s%s", opt->lost == NULL ? "" : ",",
	    optarg));
	ctl_check_alloc(buf_put_byte(&list, '\0'));
	list.len--;
	opt->lost = (const char *)list.data;
}

static void
parse_verb_option(struct options *opt, int ch)
{
	switch (ch) {
	case '0':
	case 'd':
	case 'L':
	case 'w':
		parse_framing_option(opt, ch);
		break;
	case 'a':
		opt->absent = true;
		break;
	case 'e':
		opt->election_ns = opt_duration(ELECTION_MIN_NS);
		if (opt->election_ns > ELECTION_MAX_NS)
			opt_refuse("must be at most 1m");
		break;
	case 'E':
		opt->busy_status = (int)opt_number(0, STATUS_MAX);
		break;
	case 'f':
		opt->follow = true;
		break;
	case 'F':
		if (opt->fence != NULL)
			opt_refuse("this option can be given only once");
		opt->fence = optarg;
		break;
	case 'J':
		opt->json = true;
		break;
	case 'l':
		opt->long_format = true;
		break;
	case 'm':
		opt->value = optarg;
		break;
	case 'n':
		opt->count = opt_number(1, INT64_MAX);
		break;
	case 'o':
		opt->old_value = optarg;
		break;
	case 'r':
		opt->rev = opt_number(0, INT64_MAX - 1);
		opt->has_rev = true;
		break;
	case 't':
		opt->ttl_ns = opt_duration(NUM_NS_PER_MS);
		break;
	case OPT_ALL:
		opt->all = true;
		break;
	case OPT_CHECK:
		opt->check = true;
		break;
	case OPT_HOLD:
		opt->hold = true;
		break;
	case OPT_LOST:
		append_lost_nodes(opt);
		break;
	case OPT_METRICS:
		opt->metrics = true;
		break;
	case OPT_PLAIN:
		opt->plain = true;
		break;
	case OPT_PREFIX:
		opt->prefix = true;
		break;
	case 'y':
		opt->yes = true;
		break;
	}
}

/* Return the level of -c as the nodes spell it. */
static const char *
parse_consistency(void)
{
	if (strcmp(optarg, "linearizable") == 0)
		return "linear";
	if (strcmp(optarg, "strong") == 0)
		opt_refuse("that level is called linear here");
	if (strcmp(optarg, "eventual") == 0)
		opt_refuse("that level is called stale here");
	if (strcmp(optarg, "linear") != 0 && strcmp(optarg, "leader") != 0 &&
	    strcmp(optarg, "stale") != 0)
		opt_refuse("expected linear, leader or stale");
	return optarg;
}

static void
parse_option(struct options *opt, int ch)
{
	switch (ch) {
	case 'c':
		opt->consistency = parse_consistency();
		break;
	case 'C':
		opt->dir = optarg;
		break;
	case 'i':
		if (cluster_parse_id(optarg, &opt->id) == -1)
			opt_refuse("not a node name, such as n2");
		break;
	case OPT_PASSWORD:
		opt->password_file = optarg;
		break;
	case 'q':
		opt->quiet = true;
		break;
	case OPT_TLS_CA:
		opt->tls.ca = optarg;
		break;
	case OPT_TLS_CERT:
		opt->tls.cert = optarg;
		break;
	case OPT_TLS_KEY:
		opt->tls.key = optarg;
		break;
	case OPT_USER:
		opt->user = optarg;
		break;
	case 'v':
		opt->verbose = true;
		break;
	case 'W':
		opt->wait_ns = opt_duration(0);
		opt->overtime_ns = 0;
		break;
	default:
		parse_verb_option(opt, ch);
	}
}

/* --- the verb ------------------------------------------------------------ */

/* Does the argument of this option follow as a word of its own? */
static bool
has_separate_argument(const char *word)
{
	const struct opt *option;
	size_t len;

	if (word[1] == '-') {
		len = strlen(word + 2);
		for (option = options; option->name != NULL; option++)
			if (strncmp(option->name, word + 2, len) == 0)
				return option->arg != NULL;
		return false;
	}
	for (word++; *word != '\0'; word++)
		for (option = options; option->name != NULL; option++)
			if (option->id == *word && option->arg != NULL)
				return word[1] == '\0';
	return false;
}

static bool
is_unknown_long_option(const char *word)
{
	size_t len = strlen(word);

	if (strncmp(word, "--", 2) != 0 || strncmp(word, "--help", len) == 0 ||
	    strncmp(word, "--version", len) == 0)
		return false;
	for (const struct opt *o = options; o->name != NULL; o++)
		if (strncmp(o->name, word + 2, strcspn(word + 2, "=")) == 0)
			return false;
	return true;
}

/*
 * Might the user have named a cluster?  Without a verb the options cannot be
 * parsed, so assume that any of them could be -C.
 */
static bool
may_have_cluster_argument(char *const argv[])
{
	const char *dir = getenv("RAFT_DIR");

	for (size_t i = 1; argv[i] != NULL; i++)
		if (argv[i][0] == '-')
			return true;
	return dir != NULL && dir[0] != '\0';
}

/* Exit with a message, because argv[at] is not a verb. */
static _Noreturn void
exit_unknown_verb(int argc, char *argv[], int at)
{
	const char *advice = opt_find_advice(verb_guesses, argv[at]);

	/* In "--addr host status", the option is at fault, not its argument. */
	if (at > 1 && is_unknown_long_option(argv[at - 1])) {
		optind = at - 1;
		(void)opt_next(&set, argc, argv);
	}
	opt_list_verbs(&set);
	if (!may_have_cluster_argument(argv))
		warnx("no cluster is given; " CTL_TRY_RUN);
	errx(EX_USAGE, "%s: no such verb; %s", argv[at],
	    advice != NULL ? advice : "raftctl -h describes the verbs");
}

/*
 * Find the verb and remove it from argv, so that the options before and after
 * it can be parsed in one pass.  Return NULL if there is no verb.
 */
static const struct verb *
extract_verb(int *argc, char *argv[])
{
	const char *name;
	size_t index;
	int i, skip = 1;

	for (i = 1; i < *argc && argv[i][0] == '-' && argv[i][1] != '\0'; i++) {
		if (strcmp(argv[i], "--") == 0) {
			skip = 2;
			i++;
			break;
		}
		i += has_separate_argument(argv[i]);
	}
	if (i >= *argc)
		return NULL;
	name = argv[i];
	opt_rewrite_help_verb(&argv[i]);
	if (argv[i] != name && argv[i][0] == '-')
		return NULL;
	name = argv[i];
	for (index = 0;
	    index < VERBS_CNT && strcmp(verbs[index].name, name) != 0; index++)
		;
	if (index == VERBS_CNT)
		exit_unknown_verb(*argc, argv, i);
	memmove(&argv[i + 1 - skip], &argv[i + 1],
	    (size_t)(*argc - i) * sizeof(argv[0]));
	*argc -= skip;
	return &verbs[index];
}

/*
 * Refuse an operand that looks like an option.  Otherwise "del key -r 5" would
 * delete the key without checking its revision.
 */
static void
refuse_options_among_operands(char *const operands[])
{
	for (; *operands != NULL; operands++)
		if (opt_is_known_option(&set, *operands) ||
		    strcmp(*operands, "--help") == 0)
			errx(EX_USAGE, "%s: options go before the first "
			    "operand; if this is a key or a value, put -- "
			    "before the operands", *operands);
}

/* In "member add -h", the options have ended before -h.  Obey it anyway. */
static void
obey_help_after_subcommand(int argc, char *argv[])
{
	const char *word = optind + 1 < argc ? argv[optind + 1] : "";

	if (strcmp(word, "-h") != 0 && strcmp(word, "--help") != 0)
		return;
	optind++;
	(void)opt_next(&set, argc, argv);
}

/*
 * If an option was not given, take it from the environment.  An empty value
 * from either source becomes NULL.
 */
static void
default_from_environment(const char **value, const char *variable)
{
	if (*value == NULL)
		*value = getenv(variable);
	if (*value != NULL && **value == '\0')
		*value = NULL;
}

static _Noreturn void
refuse_missing_cluster(const struct verb *verb)
{
	if (verb->fn == ctl_init)
		ctl_usage_error("no cluster is given: name its directory, "
		    "as in raftctl -C cluster init -n 3; " CTL_TRY_RUN);
	ctl_usage_error("no cluster is given: use -C dir, "
	    "or set RAFT_DIR; " CTL_TRY_RUN);
}

int
main(int argc, char *argv[])
{
	static struct options opt =
	    { .wait_ns = DEFAULT_WAIT_NS, .overtime_ns = WRITE_OVERTIME_NS,
	    .busy_status = EX_TEMPFAIL, .framing = { FRAME_DELIM, '\n' } };
	struct client *client = NULL;
	const struct verb *verb;
	/* An option's argument may be "--" too. */
	const char *last_arg = NULL;
	int ch;

	standard_streams();
	if (signal(SIGPIPE, SIG_IGN) == SIG_ERR)
		err(EX_OSERR, "cannot set up signal handling");
	ctl_allow_signals_as_pid1();
	ctl_option_set = &set;
	fill_help_verb_list();
	if ((verb = extract_verb(&argc, argv)) != NULL)
		select_verb_options(verb);
	while ((ch = opt_next(&set, argc, argv)) != -1) {
		parse_option(&opt, ch);
		last_arg = optarg;
	}
	if (verb == NULL)
		ctl_usage_error("name a verb, as in: raftctl run");
	if (verb->fn == ctl_member)
		obey_help_after_subcommand(argc, argv);
	if (verb->fn != ctl_put && verb->fn != ctl_cas && verb->fn != ctl_del) {
		if (!opt.quiet && verb->fn != ctl_run)
			opt_warn_misplaced_option(&set, argv + optind);
	} else if (argv[optind - 1] == last_arg ||
	    strcmp(argv[optind - 1], "--") != 0) {
		refuse_options_among_operands(argv + optind);
	}
	/*
	 * run ignores RAFT_DIR, which may name a cluster that is in real use.
	 */
	if (opt.dir == NULL && verb->fn == ctl_run)
		return ctl_run(NULL, &opt, argc - optind, argv + optind);
	if (opt.dir == NULL)
		opt.dir = getenv("RAFT_DIR");
	if (opt.dir == NULL || opt.dir[0] == '\0')
		refuse_missing_cluster(verb);
	default_from_environment(&opt.password_file, "RAFT_PASSWORD_FILE");
	default_from_environment(&opt.user, "RAFT_USER");
	default_from_environment(&opt.tls.ca, "RAFT_TLS_CA");
	default_from_environment(&opt.tls.cert, "RAFT_TLS_CERT");
	default_from_environment(&opt.tls.key, "RAFT_TLS_KEY");
	opt.by_address = strncmp(opt.dir, "tcp:", 4) == 0 ||
	    strncmp(opt.dir, "tls:", 4) == 0;
	if (verb->fn == ctl_propose)
		ctl_offer_confirms_to_qpop();
	if (verb->fn == ctl_wait)
		ctl_wait_for_directory(&opt);
	if (verb->needs_nodes)
		client = client_open(&opt);
	else if (opt.by_address)
		errx(EX_USAGE, "%s needs a directory: -C dir", verb->name);
	return verb->fn(client, &opt, argc - optind, argv + optind);
}
