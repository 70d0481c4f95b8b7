/* qctl: parse the command line, and run one of the verbs of qctl(1). */

#include "qctl.h"

#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/opt.h"
#include "lib/cli/std_streams.h"
#include "lib/qcli/due_parse.h"

#define SYNOPSES_MAX	2
#define VERB_NAME_MAX	32
#define ABOUT_QUEUES	"queues are directories, which ls(1) lists and " \
			"\"qctl create jobs\" makes"

struct verb {
	/* Each synopsis begins with the verb's name. */
	const char *synopses[SYNOPSES_MAX + 1];
	/*
	 * These limit the number of operands.  A maximum of -1 means no limit.
	 */
	int args_min, args_max;
	verb_run run;
	const char *page;
	const char *about;
};

#define FILTERS	"[-g group] [-i id] [-k key] "
#define FRAMES	"[-d delim] "

/* The common verbs come first, so that they are on the first screen of -h. */
static const struct verb verbs[] = {
	{ { "create [--force-fs] queue [name=value ...]" },
	    1, -1, qctl_create, "qctl-create(1)",
	    "Make a queue with these attributes." },
	{ { "ls [-aJ] " FILTERS "[-m regex] [-n count] [-S state,...] queue "
	    "[seq ...]" }, 1, -1, qctl_ls, "qctl(1)",
	    "List messages: state, age, tries, key, consumer, beginning." },
	{ { "peek [-0aJLvw] " FRAMES FILTERS "[-n count] [-S state,...] queue "
	    "[seq ...]" }, 1, -1, qctl_peek, "qctl(1)",
	    "Print messages without taking them." },
	{ { "cancel [-q] [-g group] [-W wait] queue seq ..." },
	    2, -1, qctl_cancel, "qctl(1)",
	    "Discard messages, and end the commands that work on them." },
	{ { "wait [-q] [-g group] [-W wait] queue [seq ...]" },
	    1, -1, qctl_wait, "qctl(1)",
	    "Wait until these messages, or all, are finished." },
	{ { "purge [-q] [-g group] queue" },
	    1, 1, qctl_purge, "qctl(1)",
	    "Discard all messages except dead letters." },
	{ { "rm queue" },
	    1, 1, qctl_rm, "qctl(1)",
	    "Remove the queue and all its messages." },
	{ { "dead ls [-aJ] " FILTERS "[-m regex] [-n count] queue [seq ...]" },
	    1, -1, qctl_dead_ls, "qctl-dead(1)", "List dead letters." },
	{ { "dead peek [-0aJLvw] " FRAMES FILTERS "[-m regex] [-n count] queue "
	    "[seq ...]" }, 1, -1, qctl_dead_peek, "qctl-dead(1)",
	    "Print dead letters." },
	{ { "dead requeue [-aq] " FILTERS "[-m regex] queue [seq ...]" }, 1, -1,
	    qctl_dead_requeue, "qctl-dead(1)",
	    "Put dead letters back into the queue." },
	{ { "dead rm [-aq] " FILTERS "[-m regex] queue [seq ...]" }, 1, -1,
	    qctl_dead_rm, "qctl-dead(1)", "Remove dead letters for good." },
	{ { "set queue name=value ..." },
	    2, -1, qctl_set, "qctl-create(1)",
	    "Change attributes." },
	{ { "info [-J] queue" },
	    1, 1, qctl_info, "qctl(1)",
	    "Print what the queue is and its attributes." },
	{ { "kick [-q] [-g group] queue seq ..." },
	    2, -1, qctl_kick, "qctl(1)",
	    "Make delayed or retrying messages ready now." },
	{ { "snooze delay" },
	    1, 1, qctl_snooze, "qctl-snooze(1)",
	    "Inside a job: try it again after this delay." },
	{ { "ack queue receipt ..." },
	    2, -1, qctl_ack, "qctl(1)",
	    "Acknowledge messages taken with a lease." },
	{ { "nack [-q] [--dead | -D delay] queue receipt ...",
	    "nack [--force] [-g group] queue seq ..." },
	    2, -1, qctl_nack, "qctl(1)",
	    "Give messages back to the queue." },
	{ { "extend -l lease queue receipt ..." },
	    2, -1, qctl_extend, "qctl(1)",
	    "Extend leases." },
	{ { "group ls [-J] queue" },
	    1, 1, qctl_group_ls, "qctl-group(1)",
	    "List groups." },
	{ { "group add [-q] queue name [from=start]" },
	    2, 3, qctl_group_add, "qctl-group(1)",
	    "Add a group." },
	{ { "group reset [-q] queue name from=start" },
	    3, 3, qctl_group_reset, "qctl-group(1)",
	    "Deliver stored messages to a group again." },
	{ { "group rm queue name" },
	    2, 2, qctl_group_rm, "qctl-group(1)",
	    "Remove a group." },
	{ { "close queue" },
	    1, 1, qctl_close, "qctl(1)",
	    "Refuse new messages." },
	{ { "open queue" },
	    1, 1, qctl_open, "qctl(1)",
	    "Accept new messages again." },
	{ { "compact [-q] queue" },
	    1, 1, qctl_compact, "qctl(1)",
	    "Return free space to the disk." },
	{ { "verify [-q] queue" },
	    1, 1, qctl_verify, "qctl(1)",
	    "Check everything that is stored." },
	{ { "repair queue" },
	    1, 1, qctl_repair, "qctl(1)",
	    "Repair a damaged queue." },
	{ { "dump [-g group] [-S state,...] queue [seq ...]" },
	    1, -1, qctl_dump, "qctl(1)",
	    "Print messages as JSON for qpush -J." },
	{ { "move [-q] [-g group] [-W wait] queue new-queue" },
	    2, 2, qctl_move, "qctl-move(1)",
	    "Move the messages to another queue." },
};

#define VERBS_CNT	(sizeof(verbs) / sizeof(verbs[0]))

static const struct opt options[] = {
	OPT_HEADING("Which messages"),
	{ 'a', "all", NULL, "select all messages" },
	{ 'n', "count", "count", "print at most count messages" },
	{ 'S', "state", "state", "select messages in these states: ready, "
	    "in-flight, delayed, dead, finished" },
	{ 'k', "key", "key", "select messages with this key" },
	{ 'i', "id", "id", "select messages with this id" },
	{ 'm', "match", "regex", "select messages whose payload matches" },
	{ 'g', "group", "group", "use this group (default: main)" },

	OPT_HEADING("Output"),
	{ 'J', "json", NULL, "print one JSON object a line" },
	{ '0', "null", NULL, "end each record with a NUL" },
	{ 'd', "delimiter", "delim", "end each record with this byte" },
	{ 'L', "length", NULL, "write the length before each record" },
	{ 'w', "whole", NULL, "write payloads with nothing between them" },

	OPT_OTHERS,
	{ 'D', "delay", "delay", "retry after this duration, or at this time" },
	{ OPT_DEAD, "dead", NULL, "move the messages to the dead letters" },
	{ OPT_FORCE, "force", NULL, "free the messages' keys at once" },
	{ OPT_FORCE_FS, "force-fs", NULL, "allow a network file system" },
	{ 'l', "lease", "lease", "let the lease end this long from now" },
	{ 'q', "quiet", NULL, "print no result" },
	{ 'v', "verbose", NULL, "describe each message on standard error" },
	{ 'W', "wait", "wait", "wait at most this long" },
	{ 0, NULL, NULL, NULL }
};

static const struct opt_guess verb_guesses[] = {
	{ "list* messages queues", ABOUT_QUEUES "; for messages, use ls" },
	{ "stat* show describe inspect config",
	    "use info for the attributes, or qdepth -a for the counts" },
	{ "depth len* llen size count watch top monitor", "use qdepth" },
	{ "delete* del remove destroy drop",
	    "use rm for a queue, or cancel for messages" },
	{ "clear flush* empty truncate reset purge*", "use purge" },
	{ "new make mk* init add* declare", "use create" },
	{ "*push put send pub* enqueue", "use qpush" },
	{ "*pop get take rec* consume dequeue sub*",
	    "use qpop, or peek to leave the messages in the queue" },
	{ "head tail cat view read browse", "use peek" },
	{ "stop pause disable down",
	    "use set queue paused=yes for consumers, or close for producers" },
	{ "start resume unpause enable up",
	    "use create; for a stopped queue, open or set queue paused=no" },
	{ "retry requeue redrive replay",
	    "use dead requeue, or kick for delayed messages" },
	{ "delay defer postpone later reschedule",
	    "use snooze inside a job, or qpush -D for a new message" },
	{ "dlq failed dead?*", "use dead ls" },
	{ "groups consumers", "use group ls" },
	{ "check fsck", "use verify" },
	{ "export backup save", "use dump" },
	{ "import restore load", "use qpush -J" },
	{ "mv rename", "use move" },
	{ "drain", "use wait, or purge to discard the messages" },
	{ NULL, NULL }
};

static const struct opt_guess attribute_guesses[] = {
	{ "--*",
	    "attributes follow the queue, as in: jobs max-messages=1000" },
	{ NULL, NULL }
};

/* The name of a verb is the first word of its synopsis, or the first two. */
static int
measure_verb_name(const struct verb *verb)
{
	const char *synopsis = verb->synopses[0];
	size_t len = strcspn(synopsis, " ");

	if (strncmp(synopsis, "dead ", 5) == 0 ||
	    strncmp(synopsis, "group ", 6) == 0)
		len += 1 + strcspn(synopsis + len + 1, " ");
	return (int)len;
}

static void
list_options_of_verbs(void)
{
	const char *all[VERBS_CNT * SYNOPSES_MAX + 1] = { NULL };
	const struct opt_set set = { .options = options, .synopses = all };
	size_t cnt = 0;

	for (size_t i = 0; i < VERBS_CNT; i++)
		for (size_t j = 0; verbs[i].synopses[j] != NULL; j++)
			all[cnt++] = verbs[i].synopses[j];
	puts("\nAll other options follow their verb.");
	opt_list_options(stdout, &set);
}

static const struct opt_guess early_option_guesses[] = {
	{ "-*", "options follow the verb, as in: qctl ls -J jobs" },
	{ NULL, NULL }
};

static struct opt_verb listed_verbs[VERBS_CNT + 1];

/* The options and the help text that apply before the verb. */
static const struct opt_set program = {
	.options = (const struct opt[]){ { 0 } },
	.synopses = (const char *const[]){ "verb [option ...] queue [arg ...]",
	    NULL },
	.about = "Create a queue, look into it, and cancel or requeue its "
	    "messages.",
	.examples = {
		"qctl create jobs max-messages=1000 tries=3",
		"qpush jobs one two && qctl ls jobs",
	},
	.guesses = early_option_guesses,
	.verbs = listed_verbs,
	.more = list_options_of_verbs,
	.page = "qctl(1)",
};

static void
fill_listed_verbs(void)
{
	static char names[VERBS_CNT][VERB_NAME_MAX];

	for (size_t i = 0; i < VERBS_CNT; i++) {
		(void)snprintf(names[i], sizeof(names[i]), "%.*s",
		    measure_verb_name(&verbs[i]), verbs[i].synopses[0]);
		listed_verbs[i].name = names[i];
		listed_verbs[i].about = verbs[i].about;
	}
}

static _Noreturn void
exit_with_unknown_verb(const char *word)
{
	const char *advice = opt_find_advice(verb_guesses, word);

	opt_list_verbs(&program);
	errx(EX_USAGE, "no such verb: %s; %s", word,
	    advice != NULL ? advice : "qctl -h describes the verbs");
}

static void
print_attributes(bool creating)
{
	static const char *const values[] = {
		[ATTR_IS_COUNT] = "n",
		[ATTR_IS_SIZE] = "size",
		[ATTR_IS_DURATION] = "duration",
		[ATTR_IS_YES_NO] = "yes|no",
		[ATTR_IS_RATE] = "n/s|n/m|n/h",
	};
	static const char *const remarks[] = {
		[ATTR_ON_DISK] = " (not on NATS)",
		[ATTR_ON_NATS] = " (only on NATS)",
		[ATTR_ON_BOTH] = "",
	};

	puts("\nAttributes:");
	for (enum attr which = 0; which < ATTR_ALL; which++) {
		const struct attr_row *row = &attr_table[which];

		if (creating || !row->only_at_creation)
			printf("  %s=%s%s\n", row->name, values[row->kind],
			    remarks[row->backends]);
	}
}

static void
print_settable_attributes(void)
{
	print_attributes(false);
}

static void
print_creation_attributes(void)
{
	print_attributes(true);
	puts("  groups=name,...\n"
	    "  mode=octal (not on NATS)\n"
	    "  group=name (not on NATS)\n"
	    "  segment=size (not on NATS)");
}

/* Fill in what -h and usage errors say about one verb. */
static void
fill_verb_help(struct opt_set *set, const struct verb *verb, const char *name)
{
	set->synopses = verb->synopses;
	set->about = verb->about;
	set->verb = name;
	set->page = verb->page;
	if (verb->run == qctl_create) {
		set->more = print_creation_attributes;
		set->guesses = attribute_guesses;
	} else if (verb->run == qctl_set) {
		set->more = print_settable_attributes;
		set->guesses = attribute_guesses;
	}
}

/* --- one verb ------------------------------------------------------------ */

static void
parse_delay_option(struct options *parsed)
{
	if (num_duration(optarg, &parsed->delay_ns) == -1 &&
	    due_parse(optarg, wall_now_ns(), &parsed->due_ns) == -1)
		opt_refuse("not a duration, such as 5m, nor a time, such as "
		    "18:30 or 2026-12-24T08:00");
}

static void
parse_option(struct options *parsed, int ch)
{
	switch (ch) {
	case '0': case 'd': case 'L': case 'w':
		if (frame_set_from_option(&parsed->frame, ch, optarg) == -1)
			opt_refuse("not one byte; give a delimiter such as "
			    ": or '\\t'");
		break;
	case 'a':
		parsed->all = true;
		break;
	case 'D':
		parse_delay_option(parsed);
		break;
	case 'g':
		parsed->group = optarg;
		break;
	case 'i':
		parsed->id = optarg;
		break;
	case 'J':
		parsed->json = true;
		break;
	case 'k':
		parsed->key = optarg;
		break;
	case 'l':
		parsed->lease_ns = opt_duration(1);
		break;
	case 'm':
		parsed->match = optarg;
		break;
	case 'n':
		parsed->count = opt_number(1, UINT64_MAX - 1);
		break;
	case 'q':
		parsed->quiet = true;
		break;
	case 'S':
		parsed->states = states_parse(optarg);
		if (parsed->states == 0)
			opt_refuse("not a list of ready, in-flight, delayed, "
			    "dead, finished");
		break;
	case 'v':
		parsed->verbose = true;
		break;
	case 'W':
		parsed->wait_ns = opt_duration(0);
		break;
	case OPT_DEAD:
		parsed->dead = true;
		break;
	case OPT_FORCE:
		parsed->force = true;
		break;
	case OPT_FORCE_FS:
		parsed->force_fs = true;
		break;
	}
}

/*
 * Return how many of the words make up this verb's name, or 0 if they differ.
 */
static int
match_verb(const struct verb *verb, char *words[])
{
	const char *synopsis = verb->synopses[0];
	size_t len = strlen(words[0]);

	if (strncmp(synopsis, words[0], len) != 0 || synopsis[len] != ' ')
		return 0;
	if (strcmp(words[0], "dead") != 0 && strcmp(words[0], "group") != 0)
		return 1;
	synopsis += len + 1;
	len = words[1] == NULL ? 0 : strlen(words[1]);
	return len > 0 && strncmp(synopsis, words[1], len) == 0 &&
	    synopsis[len] == ' ' ? 2 : 0;
}

/* "qctl dead -h" and "qctl group -h" show the verbs that begin that way. */
static void
print_subverb_help_if_asked(int argc, char *argv[])
{
	const char *synopses[VERBS_CNT + 1] = { NULL };
	struct opt_set set = { .options = options, .synopses = synopses };
	size_t cnt = 0;

	if (argc < 2 ||
	    (strcmp(argv[1], "-h") != 0 && strcmp(argv[1], "--help") != 0))
		return;
	if (strcmp(argv[0], "dead") != 0 && strcmp(argv[0], "group") != 0)
		return;
	for (size_t i = 0; i < VERBS_CNT; i++) {
		const char *synopsis = verbs[i].synopses[0];

		if (strncmp(synopsis, argv[0], strlen(argv[0])) == 0) {
			synopses[cnt++] = synopsis;
			set.page = verbs[i].page;
		}
	}
	optind = 0;
	(void)opt_next(&set, argc, argv);
}

static const struct verb *
find_verb(char *words[], int *words_cnt)
{
	for (size_t i = 0; i < VERBS_CNT; i++)
		if ((*words_cnt = match_verb(&verbs[i], words)) > 0)
			return &verbs[i];
	if (strcmp(words[0], "dead") == 0)
		errx(EX_USAGE, "no such verb: dead %s; use dead ls, dead peek, "
		    "dead requeue or dead rm", words[1] == NULL ? "" :
		    words[1]);
	if (strcmp(words[0], "group") == 0)
		errx(EX_USAGE, "no such verb: group %s; use group ls, group "
		    "add, group reset or group rm", words[1] == NULL ? "" :
		    words[1]);
	exit_with_unknown_verb(words[0]);
}

int
main(int argc, char *argv[])
{
	struct opt_set set = { .options = options };
	struct options parsed = { .frame = FRAME_LINES, .delay_ns = -1,
	    .lease_ns = -1, .wait_ns = -1 };
	char *program_name = argv[0];
	const struct verb *verb;
	int ch, verb_words;

	standard_streams();
	fill_listed_verbs();
	opt_rewrite_help_verb(argv + 1);
	(void)opt_next(&program, argc, argv);
	argc -= optind;
	argv += optind;
	if (argc == 0)
		opt_usage_because(&program, "name a verb, as in: qctl create "
		    "jobs");
	print_subverb_help_if_asked(argc, argv);
	verb = find_verb(argv, &verb_words);
	parsed.verb = listed_verbs[verb - verbs].name;
	argc -= verb_words - 1;
	argv += verb_words - 1;
	/* Error messages about options begin with argv[0]. */
	argv[0] = program_name;
	fill_verb_help(&set, verb, parsed.verb);
	optind = 0;
	while ((ch = opt_next(&set, argc, argv)) != -1)
		parse_option(&parsed, ch);
	argc -= optind;
	argv += optind;
	if (argc == 0 && verb->run != qctl_snooze)
		opt_usage_because(&set, "an operand is missing: name a queue; "
		    ABOUT_QUEUES);
	opt_check_operands(&set, argv, verb->args_min, verb->args_max);
	opt_warn_misplaced_option(&set, argv);
	return verb->run(&parsed, argc, argv);
}
