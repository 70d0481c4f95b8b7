/*
 * verb: what each verb does to the net, and its answer.
 *
 * verb.c       the table of verbs, and the small ones
 * set_fault.c  faults are set and lifted; partition.c partitions; partition_shapes.c their
 *              shapes; flap.c links that flap; chaos.c faults at random
 * signal.c     pause, resume, kill, restart
 * servers.c    what "partsim start" runs
 * status.c       status and help; show_log.c the log; diagram.c the diagram
 * status_fields.c     a line of the status, as text or JSON
 * answer.c     an answer being made; node_sets.c the nodes that a line names
 * schedule.c      lines for later; condition.c what assert and wait ask for
 *
 * These files reach connections, packets and processes only through
 * model/traffic.h.  proxy/ and hosts/ implement it, with their own verbs.
 *
 * A line can ask for other lines, later.  So that calls still go one way,
 * schedule.c and chaos.c have them obeyed by the function in ctl->run_line.
 */
#ifndef CMD_PARTSIM_VERB_VERB_H
#define CMD_PARTSIM_VERB_VERB_H

#include "net_state.h"
#include "status_fields.h"
#include "cmd/partsim/record/record.h"

#define SCHED_MAX	65536U		/* lines for later */
#define WARNING_MAX	1024
#define REPEAT_NOW_MAX	1000U		/* without an interval */

/* A line for later. */
struct sched {
	uint64_t id;
	char *line;
	int64_t every_ns;
	uint64_t left;			/* 0: for ever */
	bool has_run;			/* at least once */
	uint64_t line_no;		/* of the scenario, whose failure is its
					   own; 0: of none */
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

/* What of a net is above its links. */
struct control {
	char *dir;
	int dir_fd, listener;
	struct owned_file owned_dir, owned_control;

	/* Obey a line that nobody waits for; its failure is noted.  -1: err. */
	int (*run_line)(struct net *n, const char *line, const char *by,
	    uint64_t line_no);
	struct sched *scheds;
	size_t scheds_cnt;
	uint64_t sched_ids;
	struct source *sources;
	struct source *scenario;
	char *scenario_name;
	bool has_seed;			/* of its own: those of scenarios are
					   left out */
	enum net_state state;
	bool draining;			/* nothing is broken any more */
	char failure[NETCTL_ERR_MAX + 64];
	int failure_status;
	unsigned int late_failures;	/* of lines that nobody waited for */
	uint64_t late_line_no;		/* a wait that ended after quit, or 0 */

	uint64_t shapes;		/* random ones chosen so far */
	uint64_t chaos_step;		/* steps of chaos with this seed */
	struct chaos chaos;
};

/* An answer being made. */
struct answer {
	struct buf *body;		/* lines, each with its leading space */
	size_t lines;
	struct buf result;		/* after ok */
	int status;			/* 0: ok */
	char err[NETCTL_ERR_MAX];
	char warning[WARNING_MAX];	/* It follows the result, after "#". */
	const char *by;			/* who asked, for the log */
	uint64_t line_no;		/* of the scenario, or 0 */
	bool deferred;			/* a wait */
	bool logged;			/* there is nothing more to log */
	bool done;			/* although status says err */
};

/* answer.c */
void	answer_fail(struct answer *a, int status, const char *fmt, ...)
	    __attribute__((format(printf, 3, 4)));
void	answer_result(struct answer *a, const char *fmt, ...)
	    __attribute__((format(printf, 2, 3)));
void	answer_warn(struct answer *a, const char *fmt, ...)
	    __attribute__((format(printf, 2, 3)));
void	answer_add_hits(struct answer *a, const struct fault_hits *h);
/* Log the line and its result as a comment: a replay has other processes. */
void	answer_log_as_comment(struct net *n, const struct netctl *c,
	    const struct answer *a);
void	answer_add_line(struct answer *a, const char *fmt, ...)
	    __attribute__((format(printf, 2, 3)));
/* The line made in b, unless rc says that it was not. */
void	answer_add_buf(struct answer *a, int rc, const struct buf *b);
void	net_fail_scenario(struct net *n, int status, uint64_t line_no,
	    const char *why);		/* the scenario has failed */
/* Report on standard error the failure of a line that nobody waits for. */
void	net_warn_background(struct net *n, const char *line, const char *why);

/* node_sets.c */
int	node_set_parse(struct net *n, const char *set, bool *in,
	    struct answer *a);		/* in[NETCTL_NODES_MAX + 1] */
typedef void (*link_visitor)(struct net *n, struct link *l, void *arg);
/* The links from the nodes of set a to those of b; -1 after answer_fail. */
int	for_each_link(struct net *n, const char *a, const char *b, bool both,
	    struct answer *ans, link_visitor fn, void *arg);

/* net_dir.c */
/* "dir/a/b/c.dot", malloc'd; NULL and "" are left out. */
char	*net_build_path(const char *dir, const char *a, const char *b,
	    const char *c, const char *dot);
/* or make it */
int	open_or_make_dir(const char *path, struct owned_file *m);

/* The handlers that verb.c has in its table. */
verb_handler verb_chaos, verb_flap, verb_liveness, verb_partition, verb_stop;
verb_handler verb_fault;		/* cut, delay, ... */
verb_handler verb_lift;			/* heal, clear, release */
verb_handler verb_signal;		/* pause, resume, kill */
verb_handler verb_diagram, verb_log, verb_help, verb_status, verb_restart;

/* partition.c */
/* as given */
int	format_modifiers(struct buf *b, const struct netctl *c);

/* signal.c */
/* To all processes of the node that live: how many.  May answer_fail. */
int	node_signal(struct net *n, struct node *b, int sig,
	    struct answer *a);

/* condition.c */
/* 1 it holds, 0 it does not (the reason in why), -1 after answer_fail. */
int	condition_check(struct net *n, const struct netctl *c,
	    struct answer *a, char *why, size_t why_len);

/* flap.c, chaos.c, schedule.c */
void	flap_stop(struct net *n, struct link *l);	/* as it is now */
void	chaos_stop(struct net *n, const char *why);
void	chaos_abandon(struct net *n);	/* Its last fault stays in force. */
/* Restart the node if chaos has killed it. */
void	chaos_revive(struct net *n, const struct node *node);
const char *chaos_explain_failure(const struct chaos *chaos);
int	sched_add(struct net *n, const struct netctl *c, int64_t base_ns,
	    struct answer *a);
void	sched_free_all(struct net *n);

/* verb.c */
int	verb_run(struct net *n, const struct netctl *c,
	    struct answer *a);

#endif /* CMD_PARTSIM_VERB_VERB_H */
