/*
 * verb: the handlers of the verbs, and the answers that they build.
 *
 * verb.c                the table of handlers, and the short handlers
 * set_fault.c           cut, delay, heal and similar verbs
 * partition.c           partition, with partition_shapes.c
 * flap.c, chaos.c       faults that begin and end on timers
 * signal_nodes.c        pause, resume, kill and restart
 * supervised_servers.c  the commands of "partsim start"
 * status.c              status and help, with status_fields.c
 * show_log.c            log; diagram.c has diagram
 * schedule.c            at, every and stop
 * condition.c           the conditions of assert and wait
 * answer.c              results, warnings and errors
 * node_sets.c           operands such as "n1,n2" and "all"
 *
 * These files reach connections, packets and processes only through
 * model/traffic.h.  proxy/ and hosts/ implement it, and add their own verbs.
 *
 * schedule.c and chaos.c run other verbs.  They do so through the pointer
 * ctl->run_line, so that calls between files still go one way.
 */
#ifndef CMD_PARTSIM_VERB_VERB_H
#define CMD_PARTSIM_VERB_VERB_H

#include "net_state.h"
#include "status_fields.h"
#include "cmd/partsim/record/record.h"

#define SCHED_MAX	65536U		/* The limit on scheduled lines. */
#define WARNING_MAX	1024
/* The limit for "repeat" without "every". */
#define REPEAT_NOW_MAX	1000U

/* A line that was scheduled with "at" or "every". */
struct sched {
	uint64_t id;
	char *line;
	int64_t every_ns;
	/* The remaining runs; 0 means no limit with "every", else one run. */
	uint64_t left;
	bool has_run;			/* The line has run at least once. */
	/* Its line in the scenario, which fails if this line does; or 0. */
	uint64_t line_no;
	struct timer timer;
	struct sched *prev, *next;
};

/* The last chaos that was started; only chaos.c changes the fields. */
struct chaos {
	bool running;
	bool faulty;			/* Its next step repairs a fault. */
	bool idle;			/* It has broken nothing so far. */
	bool failed;			/* Its time ran out while idle. */
	uint64_t line_no;		/* Its line in the scenario, or 0. */
	int64_t end_ns;
	int64_t min_ns, max_ns;		/* The bounds of one state's length. */
	unsigned int faults;		/* It chooses among NETCTL_CHAOS_*. */
	unsigned int fault;		/* The one that it chose last, or 0. */
	struct node *victim;		/* The first node of that fault. */
	struct timer timer;		/* It fires at the next step. */
};

/* The part of a net that receives, schedules and runs verbs. */
struct control {
	char *dir;
	int dir_fd, listener;
	struct owned_file owned_dir, owned_control;

	/*
	 * Run a line for which no client waits.  If it fails, report the
	 * failure and return -1.
	 */
	int (*run_line)(struct net *net, const char *line, const char *by,
	    uint64_t line_no);
	struct sched *scheds;
	size_t scheds_cnt;
	uint64_t sched_ids;
	struct source *sources;
	struct source *scenario;
	char *scenario_name;
	/* -s was given, so the scenario's seeds are ignored. */
	bool has_seed;
	enum net_state state;
	/* The net is shutting down, and accepts no new faults. */
	bool draining;
	char failure[NETCTL_ERR_MAX + 64];
	int failure_status;
	/* The warnings printed about background lines that failed. */
	unsigned int late_failures;
	/* The line of a scenario's wait that ended after quit, or 0. */
	uint64_t late_line_no;

	/* The number of partition shapes drawn with this seed. */
	uint64_t shapes;
	uint64_t chaos_step;		/* The steps of chaos with this seed. */
	struct chaos chaos;
};

/* The answer to one line, which the verb's handler fills in. */
struct answer {
	/* The lines before "ok", each with a leading space. */
	struct buf *body;
	size_t lines;
	struct buf result;		/* The fields that follow "ok". */
	int status;			/* An exit status; 0 means success. */
	char err[NETCTL_ERR_MAX];
	char warning[WARNING_MAX];	/* It follows the result, after "#". */
	/* The cause of the verb, such as "chaos", for the log. */
	const char *by;
	uint64_t line_no;		/* The line in the scenario, or 0. */
	/* The answer is sent after a wait, or the lookup of a host name. */
	bool deferred;
	bool logged;			/* The caller need not log the verb. */
	/* The verb took effect despite its error. */
	bool done;
};

/* answer.c */
void	answer_fail(struct answer *answer, int status, const char *fmt, ...)
	    __attribute__((format(printf, 3, 4)));
void	answer_result(struct answer *answer, const char *fmt, ...)
	    __attribute__((format(printf, 2, 3)));
void	answer_warn(struct answer *answer, const char *fmt, ...)
	    __attribute__((format(printf, 2, 3)));
void	answer_add_fault_counts(struct answer *answer,
	    const struct fault_hits *hits);
/* Log a verb and its result as a comment, which a replay skips. */
void	answer_log_as_comment(struct net *net, const struct netctl *command,
	    const struct answer *answer);
void	answer_add_line(struct answer *answer, const char *fmt, ...)
	    __attribute__((format(printf, 2, 3)));
/*
 * Add the buffer as a line.  If rc is -1, fail the answer with errno instead.
 */
void	answer_add_buf(struct answer *answer, int rc, const struct buf *b);
/* Record the scenario's first failure, which ends the scenario. */
void	net_fail_scenario(struct net *net, int status, uint64_t line_no,
	    const char *why);
/* Report on standard error the failure of a line that nobody waits for. */
void	net_warn_background_failure(struct net *net, const char *line,
	    const char *why);

/* node_sets.c */
/*
 * Set named[i] for each node of a set such as "n1,n2".  The array has
 * NETCTL_NODES_MAX + 1 elements.  If a node is unknown, fail the answer and
 * return -1.
 */
int	node_set_parse(struct net *net, const char *set, bool *named,
	    struct answer *answer);

typedef void (*link_visitor)(struct net *net, struct link *link, void *arg);
/*
 * Visit each link from a node of set a to one of set b, and with both_ways the
 * opposite links too.  On error, fail the answer and return -1.
 */
int	for_each_link(struct net *net, const char *a, const char *b,
	    bool both_ways, struct answer *answer, link_visitor visit,
	    void *arg);

/* net_dir.c */
/*
 * Return "dir/a/b/c.dot" without the parts that are NULL, or NULL if memory
 * runs out.  The caller frees the path.
 */
char	*net_build_path(const char *dir, const char *a, const char *b,
	    const char *c, const char *dot);
/* Open a directory, and create it if it is missing. */
int	open_or_make_dir(const char *path, struct owned_file *file);

/* The handlers that verb.c has in its table. */
verb_handler verb_chaos, verb_flap, verb_liveness, verb_partition, verb_stop;
verb_handler verb_fault;		/* cut, delay, ... */
verb_handler verb_lift;			/* heal, clear, release */
verb_handler verb_signal;		/* pause, resume, kill */
verb_handler verb_diagram, verb_log, verb_help, verb_status, verb_restart;

/* partition.c */
/* Append the command's mode, p, count and chaos in the syntax of a verb. */
int	format_modifiers(struct buf *b, const struct netctl *command);

/* signal_nodes.c */
/*
 * Signal all living processes of a node, and return their number.  An error is
 * reported in the answer.
 */
int	node_signal(struct net *net, struct node *node, int sig,
	    struct answer *answer);

/* condition.c */
/*
 * Return 1 if the condition of an assert or wait holds, or 0 with the reason in
 * why.  On error, fail the answer and return -1.
 */
int	condition_check(struct net *net, const struct netctl *command,
	    struct answer *answer, char *why, size_t why_len);

/* flap.c, chaos.c, schedule.c */
/* Does a timer take the link down and up? */
bool	flap_is_running(const struct net *net, const struct link *link);
/* Stop the flapping, and leave the link in its current state. */
void	flap_stop(struct net *net, struct link *link);

void	chaos_stop(struct net *net, const char *why);
/* Stop chaos without repairing its last fault. */
void	chaos_stop_without_repair(struct net *net);
/* Restart the node if chaos has killed it. */
void	chaos_restart_if_killed(struct net *net, const struct node *node);
const char *chaos_explain_failure(const struct chaos *chaos);
int	sched_add(struct net *net, const struct netctl *command,
	    int64_t base_ns, struct answer *answer);
void	sched_free_all(struct net *net);

/* verb.c */
int	verb_run(struct net *net, const struct netctl *command,
	    struct answer *answer);

#endif /* CMD_PARTSIM_VERB_VERB_H */
