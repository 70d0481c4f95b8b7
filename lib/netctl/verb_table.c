/*
 * verb_table: one row for each verb, with all facts about it but its handler.
 */

#include "inside.h"

#define CONTROL	"partsim-control(5)"
#define LOG	"partsim-log(5)"
#define PROXY	"partsim-proxy(7)"
#define START	"partsim-start(1)"

const struct netctl_row netctl_table[NETCTL_VERBS] = {
	[NETCTL_NODE] = {
		.name = "node",
		.usage = "node NAME [pid P ... | addr IP | listen ADDR to "
		    "ADDR]",
		.help = "Make a node.  For the proxy, register its processes "
		    "or its source address, or put a listener in front of it.",
		.page = CONTROL " and " PROXY,
		.operands = OPERANDS_NODE,
	},
	[NETCTL_LINK] = {
		.name = "link",
		.usage = "link A B listen ADDR to ADDR [name NAME]",
		.help = "Listen for the calls of A to B, and pass them on.  "
		    "ADDR is tcp:HOST:PORT or unix:PATH.",
		.page = PROXY,
		.operands = OPERANDS_LINK,
		.options = OPT_NAME,
		.flags = NETCTL_NEEDS_PROXY,
	},
	[NETCTL_SOCKET] = {
		.name = "socket",
		.usage = "socket NAME",
		.help = "Make net/A/to/B.NAME for all pairs now.",
		.page = PROXY,
		.operands = OPERANDS_SOCKET,
		.flags = NETCTL_NEEDS_PROXY,
	},
	[NETCTL_FRAME] = {
		.name = "frame",
		.usage = "frame A B line|u32be|u32le|resp|none",
		.help = "Declare where messages end, for loss, dup, reorder "
		    "and corrupt.",
		.page = PROXY,
		.operands = OPERANDS_PAIR_AND_FRAMING,
		.options = OPT_ONEWAY,
		.flags = NETCTL_NEEDS_PROXY,
	},
	[NETCTL_PEERS] = {
		.name = "peers",
		.usage = "peers [A]",
		.help = "List the addresses at which A reaches the other "
		    "nodes.",
		.page = CONTROL,
		.operands = OPERANDS_OPTIONAL_NODES,
		.flags = NETCTL_NO_REPLAY | NETCTL_SHOWS,
	},
	[NETCTL_PARTITION] = {
		.name = "partition",
		.usage = "partition GROUP ... | halves | majority | "
		    "minority-third | majorities-ring [NODES] | bridge "
		    "[NODES] | one [NODE] | primaries NODES | pairs A/B ...",
		.help = "Cut groups from each other until heal or the next "
		    "partition, as in: partition n1,n2 n3.",
		.page = CONTROL,
		.operands = OPERANDS_PARTITION,
		.options = OPT_BLOCK | OPT_CHAOS,
		.links.begins = FAULT_BIT(FAULT_PARTITION),
		.links.ends = FAULT_BIT(FAULT_PARTITION),
		.flags = NETCTL_CUTS,
	},
	[NETCTL_CUT] = {
		.name = "cut",
		.usage = "cut A B [mode M] [p P] [count N]",
		.help = "Block both directions until heal.",
		.page = CONTROL,
		.operands = OPERANDS_PAIR,
		.options = OPT_BLOCK | OPT_CHAOS,
		.links.begins = FAULT_BIT(FAULT_CUT),
		.flags = NETCTL_CUTS,
	},
	[NETCTL_ONEWAY] = {
		.name = "oneway",
		.usage = "oneway A B [connect] [mode M] [p P] [count N]",
		.help = "Block traffic from A to B until heal.",
		.page = CONTROL,
		.operands = OPERANDS_PAIR,
		.options = OPT_BLOCK | OPT_CONNECT | OPT_CHAOS,
		.links.begins = FAULT_BIT(FAULT_ONEWAY),
		.flags = NETCTL_CUTS | NETCTL_DIRECTED,
	},
	[NETCTL_ISOLATE] = {
		.name = "isolate",
		.usage = "isolate A [mode M] [p P] [count N]",
		.help = "Cut A from all other nodes until heal.",
		.page = CONTROL,
		.operands = OPERANDS_NODES,
		.options = OPT_BLOCK,
		.links.begins = FAULT_BIT(FAULT_ISOLATE_FROM) |
		    FAULT_BIT(FAULT_ISOLATE_TO),
		.flags = NETCTL_CUTS,
	},
	[NETCTL_HOLD] = {
		.name = "hold",
		.usage = "hold A B [mode M] [p P] [count N]",
		.help = "Block both directions until release.",
		.page = CONTROL,
		.operands = OPERANDS_PAIR,
		.options = OPT_BLOCK,
		.links.begins = FAULT_BIT(FAULT_HOLD),
		.flags = NETCTL_CUTS,
	},
	[NETCTL_RELEASE] = {
		.name = "release",
		.usage = "release A B",
		.help = "End a hold, and no other fault.",
		.page = CONTROL,
		.operands = OPERANDS_PAIR,
		.links.ends = FAULT_BIT(FAULT_HOLD),
	},
	[NETCTL_FLAP] = {
		.name = "flap",
		.usage = "flap A B up TIME down TIME [mode M] [p P] [count N] "
		    "| flap A B up|down|stop",
		.help = "Open and block the link in turns.",
		.page = CONTROL,
		.operands = OPERANDS_FLAP,
		.options = OPT_BLOCK,
		.links.begins = FAULT_BIT(FAULT_FLAP),
		.links.ends = FAULT_BIT(FAULT_FLAP),
	},
	[NETCTL_HEAL] = {
		.name = "heal",
		.usage = "heal [A B]",
		.help = "End all faults that block; see also clear.",
		.page = CONTROL,
		.operands = OPERANDS_OPTIONAL_PAIR,
		.options = OPT_CHAOS,
		.links.ends = FAULT_BLOCKS,
	},
	[NETCTL_DELAY] = {
		.name = "delay",
		.usage = "delay A B TIME [jitter TIME] [dist "
		    "constant|uniform|normal|exp|pareto] [oneway] [p P] "
		    "[count N]",
		.help = "Delay each direction until clear.",
		.page = CONTROL,
		.operands = OPERANDS_PAIR_AND_TIME,
		.options = OPT_SHAPE | OPT_JITTER | OPT_DIST | OPT_CHAOS,
		.links.begins = FAULT_BIT(FAULT_DELAY),
	},
	[NETCTL_RATE] = {
		.name = "rate",
		.usage = "rate A B RATE [oneway] [p P] [count N]",
		.help = "Throttle each direction until clear.  RATE is in "
		    "bits (8mbit) or bytes (1mbps) a second.",
		.page = CONTROL,
		.operands = OPERANDS_PAIR_AND_RATE,
		.options = OPT_SHAPE | OPT_CHAOS,
		.links.begins = FAULT_BIT(FAULT_RATE),
	},
	[NETCTL_SLICE] = {
		.name = "slice",
		.usage = "slice A B SIZE [gap TIME] [oneway] [p P] [count N]",
		.help = "Deliver at most SIZE bytes at once.",
		.page = PROXY,
		.operands = OPERANDS_PAIR_AND_SIZE,
		.options = OPT_SHAPE | OPT_GAP,
		.links.begins = FAULT_BIT(FAULT_SLICE),
		.flags = NETCTL_NEEDS_PROXY,
	},
	[NETCTL_LIMIT] = {
		.name = "limit-bytes",
		.usage = "limit-bytes A B SIZE [mode reset] [oneway] [p P] "
		    "[count N]",
		.help = "End each connection after SIZE bytes.",
		.page = PROXY,
		.operands = OPERANDS_PAIR_AND_SIZE,
		.options = OPT_SHAPE | OPT_MODE,
		.links.begins = FAULT_BIT(FAULT_LIMIT),
		.flags = NETCTL_NEEDS_PROXY,
	},
	[NETCTL_LOSS] = {
		.name = "loss",
		.usage = "loss A B P [oneway] [count N]",
		.help = "Lose packets, or framed messages.",
		.page = CONTROL,
		.operands = OPERANDS_PAIR_AND_PROBABILITY,
		.options = OPT_ONEWAY | OPT_COUNT,
		.links.begins = FAULT_BIT(FAULT_LOSS),
	},
	[NETCTL_DUP] = {
		.name = "dup",
		.usage = "dup A B P [oneway] [count N]",
		.help = "Send packets, or framed messages, twice.",
		.page = CONTROL,
		.operands = OPERANDS_PAIR_AND_PROBABILITY,
		.options = OPT_ONEWAY | OPT_COUNT,
		.links.begins = FAULT_BIT(FAULT_DUP),
	},
	[NETCTL_REORDER] = {
		.name = "reorder",
		.usage = "reorder A B P [oneway] [count N]",
		.help = "Exchange a packet, or a framed message, with the "
		    "next one.",
		.page = CONTROL,
		.operands = OPERANDS_PAIR_AND_PROBABILITY,
		.options = OPT_ONEWAY | OPT_COUNT,
		.links.begins = FAULT_BIT(FAULT_REORDER),
	},
	[NETCTL_CORRUPT] = {
		.name = "corrupt",
		.usage = "corrupt A B P [oneway] [count N]",
		.help = "Flip one bit in framed messages.",
		.page = PROXY,
		.operands = OPERANDS_PAIR_AND_PROBABILITY,
		.options = OPT_ONEWAY | OPT_COUNT,
		.links.begins = FAULT_BIT(FAULT_CORRUPT),
		.flags = NETCTL_NEEDS_PROXY,
	},
	[NETCTL_CLEAR] = {
		.name = "clear",
		.usage = "clear [A B]",
		.help = "End delays, rates, losses and the other faults that "
		    "do not block; see also heal.",
		.page = CONTROL,
		.operands = OPERANDS_OPTIONAL_PAIR,
		.links.ends = FAULT_SHAPES,
	},
	[NETCTL_RESET] = {
		.name = "reset",
		.usage = "reset A B [p P] [count N]",
		.help = "Reset the open connections now.",
		.page = PROXY,
		.operands = OPERANDS_PAIR,
		.options = OPT_P | OPT_COUNT | OPT_CHAOS,
		.links.begins = FAULT_BIT(FAULT_RESET),
		.flags = NETCTL_NEEDS_PROXY,
	},
	[NETCTL_HALFCLOSE] = {
		.name = "half-close",
		.usage = "half-close A B [p P] [count N]",
		.help = "Give B an end of file from A.",
		.page = PROXY,
		.operands = OPERANDS_PAIR,
		.options = OPT_P | OPT_COUNT,
		.links.begins = FAULT_BIT(FAULT_HALFCLOSE),
		.flags = NETCTL_NEEDS_PROXY | NETCTL_DIRECTED,
	},
	[NETCTL_PAUSE] = {
		.name = "pause",
		.usage = "pause NODE",
		.help = "Send SIGSTOP to the node's processes.",
		.page = CONTROL,
		.operands = OPERANDS_NODES,
		.nodes.begins = NETCTL_NODE_PAUSED,
		.flags = NETCTL_NO_REPLAY,
	},
	[NETCTL_RESUME] = {
		.name = "resume",
		.usage = "resume NODE",
		.help = "Send SIGCONT to the node's processes.",
		.page = CONTROL,
		.operands = OPERANDS_NODES,
		.nodes.ends = NETCTL_NODE_PAUSED,
		.flags = NETCTL_NO_REPLAY,
	},
	[NETCTL_KILL] = {
		.name = "kill",
		.usage = "kill NODE",
		.help = "Send SIGKILL to the node's processes.",
		.page = CONTROL,
		.operands = OPERANDS_NODES,
		.nodes.begins = NETCTL_NODE_DOWN,
		.nodes.ends = NETCTL_NODE_PAUSED,
		.flags = NETCTL_NO_REPLAY,
	},
	[NETCTL_CHAOS] = {
		.name = "chaos",
		.usage = "chaos TIME [faults LIST] [min TIME] [max TIME] | "
		    "chaos stop",
		.help = "Break and heal at random, for TIME.  LIST is some of "
		    "partition,cut,oneway,delay,rate,reset,pause,"
		    "kill,powercut.",
		.page = CONTROL,
		.operands = OPERANDS_CHAOS,
		.options = OPT_FAULTS | OPT_MINMAX,
		.flags = NETCTL_NO_REPLAY,
	},
	[NETCTL_LIVENESS] = {
		.name = "liveness",
		.usage = "liveness CORE",
		.help = "End chaos, flaps and all faults among these nodes, "
		    "which must then make progress.",
		.page = CONTROL,
		.operands = OPERANDS_NODES,
		.links.ends = FAULT_BLOCKS | FAULT_SHAPES,
		.nodes.ends = NETCTL_NODE_PAUSED,
	},
	[NETCTL_STOP] = {
		.name = "stop",
		.usage = "stop [ID]",
		.help = "Forget one scheduled line, or all.",
		.page = CONTROL,
		.operands = OPERANDS_NUMBER,
		.flags = NETCTL_NO_REPLAY,
	},
	[NETCTL_WAIT] = {
		.name = "wait",
		.usage = "wait TIME | carried A B BYTES | conns A B N | bit "
		    "[A B] | port A PORT | idle, [within TIME]",
		.help = "Return when the time is over or the condition holds; "
		    "fail with 75 after the time of within.",
		.page = CONTROL,
		.operands = OPERANDS_WAIT,
		.options = OPT_WITHIN,
		.flags = NETCTL_NO_REPLAY,
	},
	[NETCTL_ASSERT] = {
		.name = "assert",
		.usage = "assert bit [A B] | blocked A B | open A B | carried "
		    "A B [BYTES] | conns A B N | port A PORT",
		.help = "Fail with 1 unless the condition holds.",
		.page = CONTROL,
		.operands = OPERANDS_ASSERT,
		.flags = NETCTL_NO_REPLAY,
	},
	[NETCTL_STATUS] = {
		.name = "status",
		.usage = "status [A B] [json]",
		.help = "Print the counters and faults of each link.  At a "
		    "terminal, a bare status prints a summary.",
		.page = LOG,
		.operands = OPERANDS_OPTIONAL_PAIR,
		.options = OPT_JSON,
		.flags = NETCTL_NO_REPLAY | NETCTL_SHOWS,
	},
	[NETCTL_SEED] = {
		.name = "seed",
		.usage = "seed [N]",
		.help = "Print or set the seed of random decisions.",
		.page = CONTROL,
		.operands = OPERANDS_NUMBER,
	},
	[NETCTL_LOG] = {
		.name = "log",
		.usage = "log [json | -d]",
		.help = "Print what was done, as a scenario that repeats it; "
		    "with -d, the random decisions too.",
		.page = LOG,
		.operands = OPERANDS_LOG,
		.flags = NETCTL_NO_REPLAY | NETCTL_SHOWS,
	},
	[NETCTL_DIAGRAM] = {
		.name = "diagram",
		.usage = "diagram [svg]",
		.help = "Draw the last events, with time downwards.",
		.page = LOG,
		.operands = OPERANDS_DIAGRAM,
		.flags = NETCTL_NO_REPLAY | NETCTL_SHOWS,
	},
	[NETCTL_HELP] = {
		.name = "help",
		.usage = "help",
		.help = "List the verbs.",
		.page = CONTROL,
		.flags = NETCTL_NO_REPLAY | NETCTL_SHOWS,
	},
	[NETCTL_VERSION] = {
		.name = "version",
		.usage = "version",
		.help = "Print the version of the running net.",
		.page = CONTROL,
		.flags = NETCTL_NO_REPLAY,
	},
	[NETCTL_QUIT] = {
		.name = "quit",
		.usage = "quit",
		.help = "Take the net down.",
		.page = CONTROL,
		.flags = NETCTL_NO_REPLAY,
	},
	[NETCTL_RESTART] = {
		.name = "restart",
		.usage = "restart NODE",
		.help = "Kill the node's processes, and run the commands of "
		    "partsim start again.",
		.page = START,
		.operands = OPERANDS_NODES,
		.nodes.ends = NETCTL_NODE_PAUSED | NETCTL_NODE_DOWN,
		.flags = NETCTL_NO_REPLAY,
	},
	[NETCTL_POWERCUT] = {
		.name = "powercut",
		.usage = "powercut NODE",
		.help = "Kill the node's processes, and undo their unsynced "
		    "writes to the directory of partsim disk.",
		.page = START,
		.operands = OPERANDS_NODES,
		.nodes.begins = NETCTL_NODE_DOWN,
		.nodes.ends = NETCTL_NODE_PAUSED,
		.flags = NETCTL_NEEDS_HOSTS | NETCTL_NO_REPLAY,
	},
	[NETCTL_SYNC] = {
		.name = "sync",
		.usage = "sync NODE",
		.help = "Let all writes so far survive a powercut.",
		.page = START,
		.operands = OPERANDS_NODES,
		.flags = NETCTL_NEEDS_HOSTS | NETCTL_NO_REPLAY,
	},
};
