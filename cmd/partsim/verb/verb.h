/*
 * verb: what each verb does to the net, and its answer.
 *
 * verb.c     the table of verbs, and the small ones
 * declare.c  node, link, frame; node.c a node's directories and sockets
 * set.c      faults are set and lifted; part.c partitions; shape.c their
 *            shapes; flap.c links that flap; chaos.c faults at random
 * event.c    what happens once: resets, signals
 * show.c     status, lists, conditions; record.c the log; draw.c the diagram
 * answer.c   an answer being made; sets.c the nodes that a line names
 * sched.c    lines for later; hosts.c what differs with --hosts
 *
 * A line can ask for other lines, later.  So that calls still go one way,
 * sched.c and chaos.c have them obeyed by the function in ctl->obey.
 */
#ifndef CMD_PARTSIM_VERB_VERB_H
#define CMD_PARTSIM_VERB_VERB_H

#include "cmd/partsim/packet/packet.h"
#include "cmd/partsim/wire/wire.h"
#include "state.h"

#define CONTROL_NAMES_MAX 64U		/* socket names of a net */
#define SCHED_MAX	65536U		/* lines for later */
#define REPEAT_NOW_MAX	1000U		/* without an interval */

#define CHAOS_FAILURE	"chaos has broken nothing: it found no process that " \
			"it may pause (node n1 pid P)"

/* A line for later. */
struct sched {
	uint64_t id;
	char *line;
	int64_t every_ns;
	uint64_t left;			/* 0: for ever */
	bool came;			/* at least once */
	uint64_t line_no;		/* of the scenario, whose failure is its
					   own; 0: of none */
	struct timer timer;
	struct sched *prev, *next;
};

/* What of a net is above its links. */
struct control {
	char *dir;
	int dir_fd, listener;
	struct made made_dir, made_control;

	int inotify;
	struct watch inotify_watch;
	struct timer scan;		/* for sockets, where inotify is not */
	char names[CONTROL_NAMES_MAX][NETCTL_NAME_MAX + 1];
	size_t names_cnt;

	/* Obey a line that nobody waits for; its failure is noted.  -1: err. */
	int (*obey)(struct link_net *n, const char *line, const char *by,
	    uint64_t line_no);
	struct sched *scheds;
	size_t scheds_cnt;
	uint64_t sched_ids;
	struct source *sources;
	struct source *scenario;
	char *scenario_name;
	bool has_seed;			/* of its own: those of scenarios are
					   left out */
	enum link_state state;
	bool draining;			/* nothing is broken any more */
	char failure[NETCTL_ERR_MAX + 64];
	int failure_status;
	uint64_t late_line_no;		/* a wait that ended after quit, or 0 */

	uint64_t shapes;		/* random ones chosen so far */
	bool chaos, chaos_faulty;
	bool chaos_idle;		/* the last one has broken nothing */
	bool chaos_failed;		/* and its time has run out */
	uint64_t chaos_line_no;		/* of the scenario, or 0 */
	int64_t chaos_end_ns, chaos_min_ns, chaos_max_ns;
	uint64_t chaos_step;
	unsigned int chaos_faults, chaos_now;	/* NETCTL_CHAOS_* */
	unsigned int chaos_a;		/* the node that is paused */
	struct timer chaos_timer;
};

/* An answer being made. */
struct answer {
	struct buf *body;		/* lines, each with its leading space */
	size_t lines;
	struct buf result;		/* after ok */
	int status;			/* 0: ok */
	char err[NETCTL_ERR_MAX];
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
void	answer_hits(struct answer *a, const struct fault_hits *h);
void	body_line(struct answer *a, const char *fmt, ...)
	    __attribute__((format(printf, 2, 3)));
/* The line made in b, unless rc says that it was not. */
void	body_buf(struct answer *a, int rc, const struct buf *b);
void	net_fail(struct link_net *n, int status, uint64_t line_no,
	    const char *why);		/* the scenario has failed */

/* sets.c */
int	set_nodes(struct link_net *n, const char *set, bool *in,
	    struct answer *a);		/* in[NETCTL_NODES_MAX + 1] */
typedef void (*pair_fn)(struct link_net *n, struct link *l, void *arg);
/* The links from the nodes of set a to those of b; -1 after answer_fail. */
int	pairs_each(struct link_net *n, const char *a, const char *b, bool both,
	    struct answer *ans, pair_fn fn, void *arg);

/* node.c */
/* "dir/a/b/c.dot", malloc'd; NULL and "" are left out. */
char	*net_path(const char *dir, const char *a, const char *b, const char *c,
	    const char *dot);
int	dir_open(const char *path, struct made *m);	/* or make it */
int	nodes_open(struct link_net *n);
/*
 * *np is set as soon as the node is there; -1: something of it is missing, and
 * is tried again when it is asked for again.
 */
int	node_make(struct link_net *n, const char *name, struct node **np);
/* Try again the sockets from and to b that could not be made. */
int	node_retry(struct link_net *n, const struct node *b);
void	node_remove(struct link_net *n, struct node *b);	/* its files */
int	net_socket(struct link_net *n, const char *name);

/* Verbs, each in the file that its first word names above. */
void	verb_chaos(struct link_net *n, const struct netctl *c,
	    struct answer *a);
void	verb_end(struct link_net *n, const struct netctl *c,
	    struct answer *a);		/* reset, half-close */
void	verb_fault(struct link_net *n, const struct netctl *c,
	    struct answer *a);		/* cut, delay, ... */
void	verb_flap(struct link_net *n, const struct netctl *c,
	    struct answer *a);
void	verb_frame(struct link_net *n, const struct netctl *c,
	    struct answer *a);
void	verb_lift(struct link_net *n, const struct netctl *c,
	    struct answer *a);		/* heal, clear, release */
void	verb_link(struct link_net *n, const struct netctl *c,
	    struct answer *a);
void	verb_liveness(struct link_net *n, const struct netctl *c,
	    struct answer *a);
void	verb_node(struct link_net *n, const struct netctl *c,
	    struct answer *a);
void	verb_partition(struct link_net *n, const struct netctl *c,
	    struct answer *a);
void	verb_signal(struct link_net *n, const struct netctl *c,
	    struct answer *a);		/* pause, resume, kill */
void	draw(struct link_net *n, const struct netctl *c, struct answer *a);
void	log_show(struct link_net *n, const struct netctl *c,
	    struct answer *a);
void	show_help(struct link_net *n, const struct netctl *c,
	    struct answer *a);
void	show_peers(struct link_net *n, const struct netctl *c,
	    struct answer *a);
void	show_status(struct link_net *n, const struct netctl *c,
	    struct answer *a);

/* hosts.c */
int	hosts_node(struct link_net *n, const char *name, struct answer *a);
/* True, after answer_fail, if the net has hosts and the line needs streams. */
bool	hosts_refuse(const struct link_net *n, const struct netctl *c,
	    struct answer *a);

/* part.c */
int	put_modifiers(struct buf *b, const struct netctl *c);	/* as given */

/* event.c */
size_t	node_processes(const struct link_net *n, const struct node *b);
bool	node_paused(const struct link_net *n, const struct node *b);
/* To all processes of the node that live: how many.  May answer_fail. */
int	node_signal(struct link_net *n, struct node *b, int sig,
	    struct answer *a);

/* show.c */
/* 1 it holds, 0 it does not (the reason in why), -1 after answer_fail. */
int	condition(struct link_net *n, const struct netctl *c,
	    struct answer *a, char *why, size_t why_len);

/* flap.c, chaos.c, sched.c */
void	flap_stop(struct link_net *n, struct link *l);	/* as it is now */
void	chaos_stop(struct link_net *n, const char *why);
int	sched_add(struct link_net *n, const struct netctl *c, int64_t base_ns,
	    struct answer *a);
void	verb_stop(struct link_net *n, const struct netctl *c,
	    struct answer *a);
void	sched_free_all(struct link_net *n);

/* verb.c */
int	verb_obey(struct link_net *n, const struct netctl *c,
	    struct answer *a);

#endif /* CMD_PARTSIM_VERB_VERB_H */
