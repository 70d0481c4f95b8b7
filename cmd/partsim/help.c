/* help: the verbs in "partsim -h", and "partsim VERB -h". */

#include <string.h>

#include "cmd/partsim/control/netctl.h"
#include "partsim.h"

#define WIDTH	80
#define CONTROL	"partsim-control(5)"
#define LOG	"partsim-log(5)"
#define PROXY	"partsim-proxy(7)"

struct about {
	const char *page, *text;
};

static const struct about verbs[NETCTL_VERBS] = {
	[NETCTL_NODE] = { CONTROL " and " PROXY, "Make a node.  For the proxy, "
	    "register its processes or its source address, or put a listener "
	    "in front of it." },
	[NETCTL_LINK] = { PROXY, "Listen for the calls of A to B, and pass them "
	    "on.  ADDR is tcp:HOST:PORT or unix:PATH." },
	[NETCTL_SOCKET] = { PROXY, "Make net/A/to/B.NAME for all pairs now." },
	[NETCTL_FRAME] = { PROXY, "Declare where messages end, for loss, dup, "
	    "reorder and corrupt." },
	[NETCTL_PEERS] = { CONTROL, "List the addresses at which A reaches the "
	    "other nodes." },
	[NETCTL_PARTITION] = { CONTROL, "Cut groups from each other until heal "
	    "or the next partition, as in: partition n1,n2 n3." },
	[NETCTL_CUT] = { CONTROL, "Block both directions until heal." },
	[NETCTL_ONEWAY] = { CONTROL, "Block traffic from A to B until heal." },
	[NETCTL_ISOLATE] = { CONTROL, "Cut A from all other nodes until heal." },
	[NETCTL_HOLD] = { CONTROL, "Block both directions until release." },
	[NETCTL_RELEASE] = { CONTROL, "End a hold, and no other fault." },
	[NETCTL_FLAP] = { CONTROL, "Open and block the link in turns." },
	[NETCTL_HEAL] = { CONTROL, "End all faults that block; see also clear." },
	[NETCTL_DELAY] = { CONTROL, "Delay each direction until clear." },
	[NETCTL_RATE] = { CONTROL, "Throttle each direction until clear.  RATE "
	    "is in bits (8mbit) or bytes (1mbps) a second." },
	[NETCTL_SLICE] = { PROXY, "Deliver at most SIZE bytes at once." },
	[NETCTL_LIMIT] = { PROXY, "End each connection after SIZE bytes." },
	[NETCTL_LOSS] = { CONTROL, "Lose packets, or framed messages." },
	[NETCTL_DUP] = { CONTROL, "Send packets, or framed messages, twice." },
	[NETCTL_REORDER] = { CONTROL, "Exchange a packet, or a framed message, "
	    "with the next one." },
	[NETCTL_CORRUPT] = { PROXY, "Flip one bit in framed messages." },
	[NETCTL_CLEAR] = { CONTROL, "End delays, rates, losses and the other "
	    "faults that do not block; see also heal." },
	[NETCTL_RESET] = { PROXY, "Reset the open connections now." },
	[NETCTL_HALFCLOSE] = { PROXY, "Give B an end of file from A." },
	[NETCTL_PAUSE] = { CONTROL, "Send SIGSTOP to the node's processes." },
	[NETCTL_RESUME] = { CONTROL, "Send SIGCONT to the node's processes." },
	[NETCTL_KILL] = { CONTROL, "Send SIGKILL to the node's processes." },
	[NETCTL_CHAOS] = { CONTROL, "Break and heal at random, for TIME.  LIST "
	    "is some of partition,cut,oneway,delay,rate,reset,pause." },
	[NETCTL_LIVENESS] = { CONTROL, "End chaos, flaps and all faults among "
	    "these nodes, which must then make progress." },
	[NETCTL_STOP] = { CONTROL, "Forget one scheduled line, or all." },
	[NETCTL_WAIT] = { CONTROL, "Return when the time is over or the "
	    "condition holds; fail with 75 after the time of within." },
	[NETCTL_ASSERT] = { CONTROL, "Fail with 1 unless the condition holds.  "
	    "\"bit\" holds if the faults have touched traffic." },
	[NETCTL_STATUS] = { LOG, "Print the counters and faults of each link." },
	[NETCTL_SEED] = { CONTROL, "Print or set the seed of random decisions." },
	[NETCTL_LOG] = { LOG, "Print what was done, as a scenario that repeats "
	    "it; with -d, the random decisions too." },
	[NETCTL_DIAGRAM] = { LOG, "Draw the last events, with time downwards." },
	[NETCTL_HELP] = { CONTROL, "List the verbs." },
	[NETCTL_VERSION] = { CONTROL, "Print the version of the running net." },
	[NETCTL_QUIT] = { CONTROL, "Take the net down." },
};

/* Words that look like verbs to a user. */
static const struct {
	const char *usage;
	struct about about;
} others[] = {
	{ "at [+]TIME VERB ...", { CONTROL, "Obey the verb later." } },
	{ "every TIME [repeat N] VERB ...", { CONTROL, "Obey the verb after "
	    "each interval." } },
	{ "repeat N VERB ...", { CONTROL, "Obey the verb N times now." } },
	{ "exec NODE COMMAND [ARG ...]", { "partsim-exec(1)", "Run the command "
	    "on a node of a net with --hosts." } },
};

static const struct {
	const char *word, *text;
} operands[] = {
	{ " A B", "A and B are nodes, lists such as n1,n2, or all." },
	{ "TIME", "A TIME has a unit, as in 50ms." },
	{ "mode M", "M is hold (the default) or drop; for the proxy also reset "
	    "or refuse." },
	{ "B P", "P is a probability, such as 0.1 or 10%." },
	{ "[p P]", "With p or count, the proxy hits only some connections." },
};

/* Print text after the lead, and indent the lines that follow. */
static void
wrapped(const char *lead, const char *text, int indent)
{
	int at = printf("%s", lead), gap = 0, len;

	for (; *text != '\0'; text += len + gap) {
		len = (int)strcspn(text, " ");
		if (at + gap + len >= WIDTH) {
			putchar('\n');
			at = 0;
			gap = indent;
		}
		at += printf("%*s%.*s", gap, "", len, text);
		gap = (int)strspn(text + len, " ");
	}
	putchar('\n');
}

void
help_verbs(void)
{
	puts("\nVerbs, described by partsim VERB -h and in " CONTROL ":");
	for (size_t i = 0; i < NETCTL_VERBS; i++)
		wrapped("  ", netctl_usage(i), 6);
}

static bool
explain(const char *verb, const char *usage, const struct about *about)
{
	if (strlen(verb) != strcspn(usage, " ") ||
	    strncmp(verb, usage, strlen(verb)) != 0)
		return false;
	wrapped("usage: partsim ", usage, 15);
	wrapped("", about->text, 0);
	for (size_t i = 0; i < sizeof(operands) / sizeof(operands[0]); i++)
		if (strstr(usage, operands[i].word) != NULL)
			puts(operands[i].text);
	printf("See %s.\n", about->page);
	return true;
}

bool
help_verb(const char *verb)
{
	for (size_t i = 0; i < NETCTL_VERBS; i++)
		if (explain(verb, netctl_usage(i), &verbs[i]))
			return true;
	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
		if (explain(verb, others[i].usage, &others[i].about))
			return true;
	return false;
}
