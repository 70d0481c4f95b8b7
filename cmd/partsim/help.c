/* help: the verbs in "partsim -h", and "partsim VERB -h". */

#include <ctype.h>
#include <err.h>
#include <string.h>
#include <unistd.h>

#include "partsim.h"
#include "lib/cli/opt.h"
#include "lib/netctl/netctl.h"

#define WIDTH	80
#define CONTROL	"partsim-control(5)"

/* Words that look like verbs to a user. */
static const struct netctl_row pseudo_verbs[] = {
	{
		.name = "at",
		.usage = "at [+]TIME VERB ...",
		.help = "Obey the verb later.",
		.page = CONTROL,
	},
	{
		.name = "every",
		.usage = "every TIME [repeat N] VERB ...",
		.help = "Obey the verb after each interval.",
		.page = CONTROL,
	},
	{
		.name = "repeat",
		.usage = "repeat N VERB ...",
		.help = "Obey the verb N times now.",
		.page = CONTROL,
	},
	{
		.name = "exec",
		.usage = "exec NODE COMMAND [ARG ...]",
		.help = "Run the command on a node of a net with --hosts.",
		.page = "partsim-exec(1)",
	},
	{
		.name = "start",
		.usage = "start [-o FILE] NODE COMMAND [ARG ...]",
		.help = "Run a server in the background, so that restart and "
		    "chaos can run it again.  Its output is appended to FILE, "
		    "by default NODE.log.",
		.page = "partsim-start(1)",
	},
	{
		.name = "disk",
		.usage = "disk [--strict] NODE DIR",
		.help = "Name a new or empty directory in which powercut "
		    "undoes the unsynced writes of the node.  With --strict, "
		    "it also undoes unsynced creations, renames and deletions, "
		    "and closes no connection.  A real power cut may keep or "
		    "lose those changes, so a store must pass both with and "
		    "without --strict.",
		.page = "partsim-start(1)",
	},
};

#define PSEUDO_VERBS_CNT	(sizeof(pseudo_verbs) / sizeof(pseudo_verbs[0]))

/* These are in the order of an experiment. */
static const struct opt_verb common_verbs[] = {
	{ "node", "Add a node." },
	{ "start", "Run a server on a node." },
	{ "exec", "Run a command on a node (needs --hosts)." },
	{ "partition", "Split the nodes, as in: partition n1 n2,n3" },
	{ "isolate", "Cut one node from all others." },
	{ "heal", "End all cuts." },
	{ "delay", "Slow a link down, as in: delay n1 n2 50ms" },
	{ "kill", "Kill the processes of a node." },
	{ "restart", "Run the servers of a node again." },
	{ "status", "Show the nodes, the links and their faults." },
	{ "quit", "Take the net down." },
};

static const struct {
	const char *word, *text;
} operands[] = {
	{ " A B", "A and B are nodes, lists such as n1,n2, or all." },
	{ "TIME", "A TIME has a unit, as in 50ms." },
	{ "mode M", "M is hold (the default) or drop; for the proxy also reset "
	    "or refuse." },
	{ "B P", "P is a probability, such as 0.1 or 10%." },
	{ " bit ", "\"bit\" means that the fault has bitten: it has affected "
	    "traffic." },
	{ "[p P]", "With p or count, the proxy hits only some connections." },
};

static const struct opt_guess verb_guesses[] = {
	{ "down destroy shutdown exit teardown clean* rm",
	    "quit takes the net down; kill or isolate takes one node away; "
	    "cut A B mode refuse takes a link down" },
	{ "proxy proxies upstream forward listen populate",
	    "use link, as in: partsim link app db listen tcp:127.0.0.1:6432 "
	    "to tcp:db:5432" },
	{ "create init new setup serve*",
	    "use up, as in: partsim -C net up -n 3 &" },
	{ "list ls ps show info stat* nodes links inspect",
	    "use status or peers" },
	{ "split netsplit part",
	    "use partition, as in: partsim partition n1 n2,n3" },
	{ "block disconnect disable break sever deny blackhole toggle timeout",
	    "use cut A B, or isolate A" },
	{ "un* restore reconnect connect join enable fix repair recover "
	    "flush remove del*",
	    "heal ends cuts, clear ends delays and losses, resume ends a "
	    "pause" },
	{ "latency slow lag jitter toxic netem",
	    "use delay, as in: partsim delay n1 n2 50ms" },
	{ "drop flaky lose", "use loss A B P, or cut A B" },
	{ "bandwidth throttle limit", "use rate" },
	{ "reset_peer", "use reset A B, or cut A B mode reset" },
	{ "slicer", "use slice" },
	{ "limit_data", "use limit-bytes" },
	{ "duplicate", "use dup" },
	{ "crash", "use kill or powercut" },
	{ "freeze suspend", "use pause" },
	{ "add*", "use node or link" },
	{ "shell sh ssh enter", "use exec" },
	{ "logs events tail watch", "use log" },
	{ NULL, NULL }
};

/* Print text after the lead, and indent the lines that follow. */
static void
print_wrapped(const char *lead, const char *text, int indent)
{
	int column = printf("%s", lead), gap = 0, len;

	for (; *text != '\0'; text += len + gap) {
		len = (int)strcspn(text, " ");
		if (column + gap + len >= WIDTH) {
			putchar('\n');
			column = 0;
			gap = indent;
		}
		column += printf("%*s%.*s", gap, "", len, text);
		gap = (int)strspn(text + len, " ");
	}
	putchar('\n');
}

static void
add_verb_if_missing(struct opt_verb *verbs, const char *name)
{
	size_t i = 0;

	while (verbs[i].name != NULL && strcmp(verbs[i].name, name) != 0)
		i++;
	verbs[i].name = name;
}

const struct opt_verb *
help_list_verbs(void)
{
	static struct opt_verb verbs[2 + PSEUDO_VERBS_CNT + NETCTL_VERBS + 1];

	memcpy(verbs, common_verbs, sizeof(common_verbs));
	add_verb_if_missing(verbs, "up");
	add_verb_if_missing(verbs, "run");
	for (size_t i = 0; i < NETCTL_VERBS; i++)
		add_verb_if_missing(verbs, netctl_table[i].name);
	for (size_t i = 0; i < PSEUDO_VERBS_CNT; i++)
		add_verb_if_missing(verbs, pseudo_verbs[i].name);
	return verbs;
}

void
help_print_footer(void)
{
	puts("\nFor the operands of a verb, as in \"cut A B\" or "
	    "\"liveness CORE\", type\npartsim VERB -h.  " CONTROL
	    " is the reference.");
}

static bool
print_help_if_named(const char *verb, const struct netctl_row *row)
{
	if (strcmp(verb, row->name) != 0)
		return false;
	print_wrapped("usage: partsim ", row->usage, 15);
	print_wrapped("", row->help, 0);
	for (size_t i = 0; i < sizeof(operands) / sizeof(operands[0]); i++)
		if (strstr(row->usage, operands[i].word) != NULL)
			puts(operands[i].text);
	printf("See %s.\n", row->page);
	return true;
}

bool
help_print_verb(const char *verb)
{
	for (size_t i = 0; i < NETCTL_VERBS; i++)
		if (print_help_if_named(verb, &netctl_table[i]))
			return true;
	for (size_t i = 0; i < PSEUDO_VERBS_CNT; i++)
		if (print_help_if_named(verb, &pseudo_verbs[i]))
			return true;
	return false;
}

static bool
is_unknown_verb(const char *word)
{
	char why[NETCTL_ERR_MAX];
	struct netctl command;

	/* The parser finds no verb in a prefix such as "at", either. */
	for (size_t i = 0; i < PSEUDO_VERBS_CNT; i++)
		if (strcmp(word, pseudo_verbs[i].name) == 0)
			return false;
	return strchr(word, ' ') == NULL && netctl_parse(&command, word,
	    why) == -1 && command.verb == NETCTL_VERBS;
}

void
help_show_usage_if_bad(const char *line, const char *reason)
{
	char why[NETCTL_ERR_MAX];
	struct netctl command;

	if (strstr(reason, "; usage: ") == NULL && netctl_parse(&command, line,
	    why) == -1 && command.verb != NETCTL_VERBS)
		fprintf(stderr, "usage: partsim %s\n",
		    netctl_usage(command.verb));
}

void
help_suggest_verb(char *const words[], bool quiet)
{
	const char *verb = words[0], *operand = words[1];
	bool has_id = operand != NULL && isdigit((unsigned char)operand[0]);

	if (is_unknown_verb(verb)) {
		const char *advice = opt_find_advice(verb_guesses, verb);

		opt_list_verbs(&(struct opt_set){ .verbs = help_list_verbs() });
		if (advice != NULL)
			warnx("%s: %s", verb, advice);
	}
	if (quiet || !isatty(STDERR_FILENO))
		return;
	if (strcmp(verb, "stop") == 0 && operand != NULL && !has_id)
		warnx("stop only cancels scheduled commands; quit takes the "
		    "net down, and kill or pause stops a node");
	if (strcmp(verb, "reset") == 0 && operand == NULL)
		warnx("reset breaks connections; heal and clear end faults");
}
