/*
 * netctl: the verbs that control a net of partsim, and their parser.
 *
 * Source:  partsim-control(5), which is the grammar.
 * Memory:  the words of a struct netctl are in its own copy of the line, so it
 *          cannot be copied itself.
 * Errors:  0 or 1, or -1 with EINVAL and a message in err[].
 * Threads: safe; no state.
 */
#ifndef LIB_NETCTL_NETCTL_H
#define LIB_NETCTL_NETCTL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The bytes of a line, with its newline. */
#define NETCTL_LINE_MAX		8192
#define NETCTL_WORDS_MAX	256
/* The bytes in a node's or socket's name. */
#define NETCTL_NAME_MAX		32
#define NETCTL_ERR_MAX		256

/* This names the command, because "raftctl run" starts nets without hosts. */
#define NETCTL_HOSTS_ADVICE \
	"start the net with --hosts, as in: partsim run --hosts (for a Raft " \
	"cluster, see examples/raftnode.sh)"
#define NETCTL_NODES_MAX	64U	/* The most nodes in a net. */

enum netctl_verb {
	NETCTL_NODE, NETCTL_LINK, NETCTL_SOCKET, NETCTL_FRAME, NETCTL_PEERS,
	NETCTL_PARTITION, NETCTL_CUT, NETCTL_ONEWAY, NETCTL_ISOLATE,
	NETCTL_HOLD, NETCTL_RELEASE, NETCTL_FLAP, NETCTL_HEAL,
	NETCTL_DELAY, NETCTL_RATE, NETCTL_SLICE, NETCTL_LIMIT,
	NETCTL_LOSS, NETCTL_DUP, NETCTL_REORDER, NETCTL_CORRUPT, NETCTL_CLEAR,
	NETCTL_RESET, NETCTL_HALFCLOSE, NETCTL_PAUSE, NETCTL_RESUME,
	NETCTL_KILL, NETCTL_CHAOS, NETCTL_LIVENESS, NETCTL_STOP,
	NETCTL_WAIT, NETCTL_ASSERT, NETCTL_STATUS, NETCTL_SEED, NETCTL_LOG,
	NETCTL_DIAGRAM, NETCTL_HELP, NETCTL_VERSION, NETCTL_QUIT,
	/* New verbs go last.  Those from here on can also name nodes. */
	NETCTL_RESTART, NETCTL_POWERCUT, NETCTL_SYNC,
	NETCTL_VERBS
};

/* The faults of a link. */
enum fault_kind {
	FAULT_PARTITION, FAULT_CUT,
	/* The link's sender, or its receiver, is isolated. */
	FAULT_ISOLATE_FROM, FAULT_ISOLATE_TO,
	FAULT_ONEWAY, FAULT_HOLD, FAULT_FLAP,
	/* Any blocking fault that chaos has set. */
	FAULT_CHAOS,
	FAULT_CONNECT,			/* This is the last kind that blocks. */
	FAULT_DELAY, FAULT_CHAOS_DELAY, FAULT_RATE, FAULT_CHAOS_RATE,
	FAULT_SLICE, FAULT_LIMIT,
	FAULT_LOSS, FAULT_DUP, FAULT_REORDER, FAULT_CORRUPT,
	/*
	 * From here on, the kinds are events, which are counted but never stay
	 * active.
	 */
	FAULT_RESET, FAULT_CHAOS_RESET,
	FAULT_HALFCLOSE, FAULT_POWERCUT,
	FAULT_KINDS
};

#define FAULT_BIT(k)	(1U << (k))
#define FAULT_BLOCKS	(FAULT_BIT(FAULT_CONNECT + 1) - 1)
#define FAULT_SHAPES	((FAULT_BIT(FAULT_RESET) - 1) & ~FAULT_BLOCKS)
#define FAULT_EVENTS	(FAULT_BIT(FAULT_KINDS) - FAULT_BIT(FAULT_RESET))
#define FAULT_DELAYS	(FAULT_BIT(FAULT_DELAY) | FAULT_BIT(FAULT_CHAOS_DELAY))
#define FAULT_RATES	(FAULT_BIT(FAULT_RATE) | FAULT_BIT(FAULT_CHAOS_RATE))
#define FAULT_OF_CHAOS	(FAULT_BIT(FAULT_CHAOS) | \
			    FAULT_BIT(FAULT_CHAOS_DELAY) | \
			    FAULT_BIT(FAULT_CHAOS_RATE) | \
			    FAULT_BIT(FAULT_CHAOS_RESET))
#define FAULT_FRAMED	(FAULT_BIT(FAULT_LOSS) | FAULT_BIT(FAULT_DUP) | \
			    FAULT_BIT(FAULT_REORDER) | \
			    FAULT_BIT(FAULT_CORRUPT))

/* The faults of a node. */
#define NETCTL_NODE_PAUSED	0x01U
#define NETCTL_NODE_DOWN	0x02U

/*
 * The faults that a verb begins and ends.  Apply ends first; see
 * fault_change.h.
 */
struct netctl_change {
	unsigned int begins, ends;
};

/* The forms of operands; operands.c has a function for each. */
enum netctl_operands {
	OPERANDS_NONE, OPERANDS_ASSERT, OPERANDS_CHAOS, OPERANDS_DIAGRAM,
	OPERANDS_FLAP, OPERANDS_LINK, OPERANDS_LOG, OPERANDS_NODE,
	OPERANDS_NODES, OPERANDS_NUMBER, OPERANDS_OPTIONAL_NODES,
	OPERANDS_OPTIONAL_PAIR, OPERANDS_PAIR, OPERANDS_PAIR_AND_FRAMING,
	OPERANDS_PAIR_AND_PROBABILITY, OPERANDS_PAIR_AND_RATE,
	OPERANDS_PAIR_AND_SIZE, OPERANDS_PAIR_AND_TIME, OPERANDS_PARTITION,
	OPERANDS_SOCKET, OPERANDS_WAIT
};

/* The flags of a verb. */
#define NETCTL_NEEDS_PROXY	0x01U	/* A net with hosts refuses it. */
#define NETCTL_CUTS		0x02U	/* It blocks links at once. */
#define NETCTL_SHOWS		0x04U	/* Its answer has lines before "ok". */
#define NETCTL_NO_REPLAY	0x08U	/* The log has at most a comment. */
#define NETCTL_NEEDS_HOSTS	0x10U	/* The proxy refuses it. */
/* The verb does not affect the link from B to A. */
#define NETCTL_DIRECTED		0x20U

struct netctl_row {
	const char *name;
	const char *usage;
	const char *help;		/* "partsim VERB -h" prints this. */
	const char *page;		/* The manual page for the verb. */
	enum netctl_operands operands;
	unsigned int options;		/* OPT_* of inside.h. */
	struct netctl_change links;	/* Sets of FAULT_BIT. */
	struct netctl_change nodes;	/* Sets of NETCTL_NODE_*. */
	unsigned int flags;
};

extern const struct netctl_row netctl_table[NETCTL_VERBS];

/* The modes are in order of strength; on one link, the strongest applies. */
enum netctl_mode {
	NETCTL_MODE_HOLD, NETCTL_MODE_DROP, NETCTL_MODE_RESET,
	NETCTL_MODE_REFUSE
};

enum netctl_dist {
	NETCTL_CONSTANT, NETCTL_UNIFORM, NETCTL_NORMAL, NETCTL_EXP,
	NETCTL_PARETO
};

enum netctl_frame {
	NETCTL_RAW, NETCTL_LINE, NETCTL_U32BE, NETCTL_U32LE, NETCTL_RESP
};

enum netctl_shape {
	NETCTL_GROUPS, NETCTL_PAIRS, NETCTL_HALVES, NETCTL_MAJORITY,
	NETCTL_MINORITY_THIRD, NETCTL_MAJORITIES_RING, NETCTL_BRIDGE,
	NETCTL_ONE, NETCTL_PRIMARIES
};

/* The keyword that selects the form of a verb, as in "assert blocked". */
enum netctl_what {
	NETCTL_PLAIN, NETCTL_PID, NETCTL_ADDR, NETCTL_LISTEN, NETCTL_UP,
	NETCTL_DOWN, NETCTL_ENDED, NETCTL_EFFECT, NETCTL_BLOCKED, NETCTL_OPEN,
	NETCTL_CARRIED, NETCTL_CONNS, NETCTL_IDLE, NETCTL_JSON,
	NETCTL_DECISIONS, NETCTL_SVG, NETCTL_PORT
};

/* These bits select the faults that chaos may inject. */
#define NETCTL_CHAOS_PARTITION	0x01U
#define NETCTL_CHAOS_CUT	0x02U
#define NETCTL_CHAOS_ONEWAY	0x04U
#define NETCTL_CHAOS_DELAY	0x08U
#define NETCTL_CHAOS_RATE	0x10U
#define NETCTL_CHAOS_RESET	0x20U
#define NETCTL_CHAOS_PAUSE	0x40U
#define NETCTL_CHAOS_KILL	0x80U
#define NETCTL_CHAOS_POWERCUT	0x100U
#define NETCTL_CHAOS_KILLS	(NETCTL_CHAOS_KILL | NETCTL_CHAOS_POWERCUT)

/* A command: one parsed line. */
struct netctl {
	enum netctl_verb verb;
	enum netctl_what what;
	bool shows;			/* Its answer has lines before "ok". */

	/* These come from the prefixes at, every and repeat. */
	/* has_at: "at" was given.  at_now: its time began with "+". */
	bool has_at, at_now;
	int64_t at_ns;
	int64_t every_ns;		/* It is 0 without "every". */
	uint64_t repeat;		/* It is 0 without "repeat". */
	/* The part of text after the prefixes. */
	const char *rest;

	/* The sets of nodes A and B, or NULL. */
	const char *a, *b;
	const char *name;		/* The name of a socket. */
	/* The addresses of a listener and its target. */
	const char *listen, *to;
	char *const *list;		/* The groups, pairs or pids. */
	size_t list_cnt;

	enum netctl_shape shape;
	enum netctl_mode mode;
	enum netctl_dist dist;
	enum netctl_frame frame;
	bool has_mode, oneway, connect;
	bool chaos;			/* The fault belongs to chaos. */
	double p;			/* The probability; 1 by default. */
	uint64_t count;			/* The limit on hits; 0 means none. */

	/*
	 * Each is 0 if not given, except that "wait port" has a default
	 * within_ns.  time2_ns is the jitter, the gap, the down time of a flap,
	 * or the min of chaos; within_ns is also the max of chaos.
	 */
	int64_t time_ns, time2_ns, within_ns;
	uint64_t number;		/* A size, rate, seed, id or port. */
	bool has_number;
	unsigned int faults;

	char *words[NETCTL_WORDS_MAX];
	size_t words_cnt;
	char copy[NETCTL_LINE_MAX];	/* The words point into this. */
	/* The line without its comment and outer blanks. */
	char text[NETCTL_LINE_MAX];
};

/*
 * Parse one line, with or without its newline.  Return 1 if it has a verb, 0 if
 * it is blank or a comment, and -1 on error.
 */
int	netctl_parse(struct netctl *command, const char *line,
	    char err[NETCTL_ERR_MAX]);

const char *netctl_verb_name(enum netctl_verb verb);
const char *netctl_mode_name(enum netctl_mode mode);
const char *netctl_frame_name(enum netctl_frame frame);

/*
 * A node's name is a letter followed by letters, digits, _ and -.  It must not
 * be a reserved word.
 */
bool	netctl_is_node_name(const char *name);

/*
 * A socket's name is printable, does not begin with a dot, and contains no
 * blank, slash, backslash, comma, ?, # or double quote.
 */
bool	netctl_is_socket_name(const char *name);

/*
 * Parse a rate such as "10kbit" into bytes a second.  Return 0, or -1 with
 * EINVAL.
 */
int	netctl_parse_rate(const char *text, uint64_t *bytes_per_s);

/* Parse "0.2" or "20%".  Return 0, or -1 with EINVAL. */
int	netctl_parse_probability(const char *text, double *p);

/* Return the usage of verb number n, or NULL if there is no such verb. */
const char *netctl_usage(size_t n);

#endif /* LIB_NETCTL_NETCTL_H */
