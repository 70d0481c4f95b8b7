/*
 * run: what the parts of the driver share.
 *
 * Time:    nanoseconds of CLOCK_MONOTONIC since the load began; one process,
 *          one clock.  due is when an operation should have begun, start when
 *          it was sent, end when its answer was there.
 */
#ifndef CMD_CAP_DEMO_RUN_H
#define CMD_CAP_DEMO_RUN_H

#include <sys/types.h>

#include <stdio.h>

#include "cmd/cap-demo/store/abd.h"
#include "cmd/cap-demo/store/conn.h"
#include "lib/clock.h"
#include "cap-demo.h"

/* MOVED: under the second partition of --amnesia. */
enum phase { BEFORE, DURING, MOVED, AFTER, FINAL, PHASES };
enum side { MAJORITY, MINORITY, ISOLATED, BRIDGE, SIDES };

/* What a key is for; register keys come first. */
enum class { STRONG_KEYS, EVENTUAL_KEYS, MIXED_KEYS, REGISTERS,
    SET_KEYS = REGISTERS, COUNTER_KEYS, CLASSES };

#define LEVELS		2		/* enum regwire_level */
#define GUARANTEES	4		/* of sessions: RYW MR MW WFR */
#define KEYS_MAX	16
#define PROBE_KEYS	2		/* of each level */
#define NET_NODES_MAX	64		/* as in partsim */
#define NEVER		INT64_MAX
#define NO_VALUE	UINT32_MAX	/* a read that found something else */

struct key {
	char name[40];			/* as we call it */
	char stored[40];		/* as the store does, new in each run */
	enum class class;
	enum regwire_level level;	/* of sets and counters */
};

struct rec {
	int64_t due, start, end;	/* end is NEVER while open */
	int64_t first_read;		/* by an eventual read, or NEVER */
	struct stamp stamp;		/* of what was written or read */
	/* Eventual: how many writes of each replica it includes; see dvv.h. */
	uint32_t context[DVV_NODES_MAX + 1];
	uint32_t value;			/* 0 nil, else of record value - 1 */
	uint32_t session, process;
	uint8_t key, node, phase, level, outcome, rounds, reason, siblings;
	bool put, done, modify;		/* modify: of a read-modify-write */
	bool roaming;			/* its client goes to any replica */
	bool late;			/* its answer waited for healing */
	bool suspended;			/* its time includes a stop of ours */
	bool torn;			/* a read of pieces of values */
	/* Of an acknowledged write: */
	bool replaced;			/* somebody saw it and wrote over it */
	bool current;			/* read at the end */
	bool read;			/* ever */
};

/* A process of ours and its readiness. */
struct child {
	pid_t pid;			/* 0: none */
	int ready;			/* read end of its ready descriptor */
};

struct link_proof {
	unsigned int from, to;
	uint64_t carried, held, dropped;	/* bytes */
	uint64_t deferred;		/* connections; refused and reset ones too */
	uint64_t vanished;		/* callers that could not be looked up */
	char from_name[40], to_name[40];
	bool registered;		/* from has a process that lives */
	bool ours;			/* in old: our partition blocked it */
	bool lifted;			/* and it was open since */
	bool blocked;
	bool was_blocked;		/* before our partition, too */
};

struct net {
	char *dir;			/* of the net and the replicas */
	bool own_dir;			/* made by us, to be removed */
	int control;
	struct child partsim, nodes[DVV_NODES_MAX + 1];
	struct conn conns[DVV_NODES_MAX + 1];
	unsigned int cnt;
	char names[DVV_NODES_MAX + 1][40];	/* as the net knows them */
	struct link_proof *proofs;	/* of each link, at the end of DURING */
	size_t proofs_cnt;
	struct link_proof *old;		/* and before we cut anything */
	size_t old_cnt;
	bool cut;			/* our partition is in force */
	bool partly;			/* it lets some connections pass */
	enum side side[DVV_NODES_MAX + 1];
	char left_out[40];		/* a node of a side that is not asked */
	/* Faults of others. */
	char kept[128];			/* how one may keep the nodes apart */
	char changed[16];		/* a verb that changed one under load */
	bool watched;			/* probe: once the load has begun */
	uint64_t changes;		/* last seen, plus our verbs since */
	char groups[NET_NODES_MAX * 40];	/* "n3/n1,n2", or the shape */
};

/* Commands that exited with 0, but printed something unexpected. */
struct strange {
	size_t cnt;
	char text[61];			/* of the first one */
};

struct run;
struct results;

/* How operations are done at a kind of store. */
struct driver {
	size_t open_max;		/* operations at once */
	/* Choose what the operation of a new record asks of whom. */
	void (*choose)(struct run *r, struct rec *c);
	/* Begin it.  In r->open until its record is done. */
	void (*begin)(struct run *r, struct rec *c);
	/* Take answers, and wait for some at most until then. */
	void (*turn)(struct run *r, int64_t until);
};

struct run {
	const struct options *o;
	const struct driver *driver;
	struct net net;
	uint64_t random;
	struct mono zero;		/* when the load began */
	int64_t next_due, next_progress;
	enum phase phase;		/* of the load; never FINAL */
	int64_t load_ns;		/* probe: when its first attempts ended */
	int64_t cut_ns, heal_ns, end_ns;	/* the phases */
	int64_t moved_ns;			/* if erased */
	int64_t healed_ns, converged_ns;	/* -1: did not */
	struct key keys[KEYS_MAX];
	size_t keys_cnt;
	struct rec *recs;
	size_t recs_cnt, recs_cap, open;
	size_t skipped;			/* could not begin in time */
	struct strange strange_gets[LEVELS], strange_puts[LEVELS];
	uint32_t sessions_cnt;
	bool erased;			/* --amnesia found a replica for it */
	uint64_t sync_bytes;		/* from healing until equal */
	uint64_t declined;
	bool equal_digests;		/* at the very end */
	bool differ[LEVELS];		/* probe: whose keys were not equal */
	/* Final contents of sets and counters, per key. */
	char *final[KEYS_MAX];
};

/* Is the store not ours? */
static inline bool
is_probe(const struct run *r)
{
	return r->o->nodes_cnt > 0;
}

/* When the phase DURING ended. */
static inline int64_t
during_end(const struct run *r)
{
	return r->erased ? r->moved_ns : r->heal_ns;
}

/* --- net.c: processes and the net ------------------------------------ */

void	net_start(struct net *n, const struct options *o);
void	net_attach(struct net *n, const struct options *o);	/* probe */
void	net_stop(struct net *n);
/* One verb; the answer's lines without the last, which must be ok, in out
 * (may be NULL).  Exits when the net refuses. */
void	net_tell(struct net *n, struct buf *out, const char *format, ...)
	    __attribute__((format(printf, 3, 4)));
void	net_heal(struct net *n);
void	net_kill_node(struct net *n, unsigned int id);
void	net_start_node(struct net *n, const struct options *o, unsigned int id);
void	net_wait_node(struct net *n, unsigned int id);
void	net_forget_data(struct net *n, unsigned int id);	/* amnesia */
void	net_connect(struct net *n, unsigned int id);
char	*net_program(const char *name);	/* beside us, or as it is */
void	net_signals(void);		/* end by INT, TERM: clean up first */
_Noreturn void	net_die(struct net *n);	/* of the caught signal */

/* --- links.c: the partition, and what the net tells ------------------- */

void	net_look(struct net *n, bool sides);	/* proofs; and sides */
void	net_note_load(struct net *n);	/* it starts now */
/* As net_tell(), for a fault that is not to be taken for somebody else's. */
void	net_set_fault(struct net *n, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));
void	net_look_changes(struct net *n);	/* sets n->changed */
void	net_look_others(struct net *n);	/* kept and changed, once */
void	net_check_names(const struct net *n);	/* after net_look() */
/* In the words that follow the verb partition. */
void	net_cut(struct net *n, const char *words);
bool	net_bit(const struct net *n);	/* a link we cut held something */
uint64_t	net_unknown_bytes(const struct net *n);	/* since the cut began */
/* A node that may have talked past the partition as the unknown caller; NULL. */
const char	*net_leak(const struct net *n);
/* Did callers pass the partition that were gone too soon to be recognised? */
bool	net_slipped(const struct net *n);
bool	net_lifted(const struct net *n);	/* somebody opened a cut link */

/* --- sides.c --------------------------------------------------------- */

void	sides_find(struct net *n);	/* from its proofs */

/* --- load.c: the schedule -------------------------------------------- */

uint64_t	draw(uint64_t *random, uint64_t below);
void	load_key(struct run *r, const char *name, enum class class,
	    enum regwire_level level);
/* A new record, not yet begun; moves the others. */
struct rec	*load_rec(struct run *r, int64_t due, enum phase phase);
/* What a register's text names: a record's number plus one, 0, NO_VALUE. */
uint32_t	load_value(const struct run *r, const unsigned char *text);
int64_t	run_now(const struct run *r);
void	load_begin(struct run *r, const struct driver *driver);
/* When we last continued after a stop, such as ^Z, or 0. */
int64_t	load_listening_since(const struct run *r);
void	load_done(const struct run *r, struct rec *c);	/* it ends now */
/* Operations as they fall due, until this time; returns then. */
void	load_until(struct run *r, int64_t until_ns, enum phase phase);
/* When a load ends, after ^Z for example: start or count what is overdue. */
void	load_rest(struct run *r, int64_t until_ns, enum phase phase);
/* Wait for what is open, at most this long; then it stays open. */
void	load_drain(struct run *r, int64_t limit_ns);
/* Read or write every key at every node, and wait; the first record. */
size_t	load_every(struct run *r, enum phase phase, bool put,
	    int64_t limit_ns);
void	load_end(struct run *r);

/* --- clients.c: operations at our own replicas ----------------------- */

void	clients_keys(struct run *r);
/* Until all replicas see all: before that, strong operations are refused. */
void	clients_wait_seen(struct run *r);
void	clients_begin(struct run *r);	/* time begins */
/* Note what has been sent to reconcile so far; the load goes on meanwhile. */
void	clients_before_heal(struct run *r, enum phase phase);
/* Ask all for their digests until they are equal, or it is hopeless.  Exits if
 * something other than the experiment has kept the replicas apart. */
void	clients_converge(struct run *r);
void	clients_end(void);

/* --- commands.c: operations at a store that is not ours -------------- */

void	commands_begin(struct run *r);	/* time begins */

/* --- experiment.c ---------------------------------------------------- */

void	experiment_begin(struct run *r, const struct options *o);
/* The three phases; cut: the partition, as for net_cut(); last, or NULL: what
 * else happens before it heals. */
void	experiment_run(struct run *r, const char *cut,
	    void (*last)(struct run *r));
/* Judge and show it, clean up: the exit status. */
int	experiment_end(struct run *r, int (*conclude)(const struct run *r,
	    const struct results *res));

/* --- judge.c: what it amounts to ------------------------------------- */

struct cell {				/* phase x side x level */
	unsigned int tried, ok, refused, unknown, reads, stale;
	unsigned int late;		/* of unknown: answered after healing */
	unsigned int timed_out;		/* of refused */
	int64_t p50, p99;		/* of answers, from due; -1 none */
	int64_t refuse50;		/* time to refuse */
	int64_t stale_max_ns;
	unsigned int stale_max_k;
};

struct fate {			/* of the writes of a class at a level */
	unsigned int acked, current, replaced, lost_read, lost_unread;
	unsigned int unmeasured;	/* the final read was refused */
	unsigned int refused, unknown, appeared, revived;
	unsigned int unexpected;	/* refused, and yet read */
	unsigned int undone;		/* strong, lost to an eventual write */
	unsigned int overtaken;		/* lost to a write acked before */
};

struct judged {				/* one history, by lincheck */
	int status;			/* 0 yes, 1 no, 2 unknown; -1 not run */
	unsigned int ops;
	char verdict[32], anomaly[160];
	bool unnamed;			/* it is "no known anomaly" */
	struct buf text;		/* all lincheck said */
};

struct rmw {				/* sets and counters at a level */
	unsigned int acked, unknown, present, lost;
	bool measured;			/* it could be read at the end */
};

enum verdict { INCONCLUSIVE, BEHAVED_CP, BEHAVED_AP, BEHAVED_NEITHER,
    NOT_ASKED };

/* Who answered under the partition; sets of nodes, bit = number. */
struct available {
	unsigned int asked, unanswered;
	bool dropped;			/* fewer answers than chance explains */
	uint32_t stopped;		/* and recovered after healing */
	uint32_t down;			/* stopped, and did not recover */
	uint32_t unasked;		/* too little to tell */
	uint32_t no_puts, no_gets;	/* none succeeded before, either */
	uint32_t no_values;		/* no get found a value before */
	uint32_t gone;			/* a key could not be read at the end */
	unsigned int base_puts;		/* that succeeded before, anywhere */
	unsigned int base_asked, base_unanswered;
	unsigned int base_cut_off;	/* of these: still open at the cut */
};

struct results {
	struct cell cells[PHASES][SIDES][LEVELS];
	struct fate fates[REGISTERS][LEVELS];
	struct rmw sets[LEVELS], counters[LEVELS];
	unsigned int session[GUARANTEES][2];	/* sticky and roaming */
	unsigned int siblings_max;
	unsigned int mixed_up[LEVELS];	/* reads of a foreign or torn value */
	bool ended_stale[KEYS_MAX];	/* its last read found an old value */
	struct judged judged[LEVELS], plain;
	enum verdict verdict[LEVELS];
	struct available available[LEVELS];
	bool bit, converged;
	int unwritten;			/* the exit status of --history */
	int status;			/* exit */
};

/* Everything but the exit status. */
void	judge(struct run *r, struct results *res);

/* Of sorted times; -1: there are none. */
int64_t	judge_percentile(const int64_t *v, size_t cnt, unsigned int percent);

static inline bool
judge_answered(const struct rec *c)
{
	return c->done && c->outcome == ABD_OK;
}

/* Does it count as available?  After judge_late(). */
static inline bool
judge_in_time(const struct rec *c)
{
	return judge_answered(c) && !c->late;
}

static inline bool
judge_is_register(const struct run *r, const struct rec *c)
{
	return r->keys[c->key].class < REGISTERS;
}

/* Did a read of a register return one of the values of this run? */
static inline bool
judge_found(const struct run *r, const struct rec *c)
{
	return !c->put && judge_answered(c) && judge_is_register(r, c) &&
	    c->value != 0 && c->value != NO_VALUE;
}

/* And was it never written to this key? */
static inline bool
judge_mixed_up(const struct run *r, const struct rec *c)
{
	return judge_found(r, c) && (!r->recs[c->value - 1].put ||
	    r->recs[c->value - 1].key != c->key);
}

/* Only a read that found no value, or one of its key, is fresh or stale. */
static inline bool
judge_is_read(const struct run *r, const struct rec *c)
{
	return !c->put && judge_answered(c) && judge_is_register(r, c) &&
	    c->value != NO_VALUE && !judge_mixed_up(r, c);
}

/* --- order.c --------------------------------------------------------- */

/* Times, the shortest first. */
void	judge_sort(int64_t *v, size_t cnt);

/* For each read: how stale, 0 not; and by how many versions. */
void	judge_stale(const struct run *r, int64_t *age, unsigned int *behind);

/*
 * For each acknowledged write: did a strong one of the same time bear a newer
 * stamp; did one that was acknowledged before it began?
 */
void	judge_losers(const struct run *r, bool *overlapped, bool *overtaken);

/* For each write: does an eventual one bear the next stamp of its key? */
void	judge_undone(const struct run *r, bool *undone);

/* --- history.c ------------------------------------------------------- */

/* Those up to OF_ALL are the files of --history. */
enum history {
	OF_STRONG,	/* eventual writes of their keys are indeterminate */
	OF_EVENTUAL,	/* the operations on eventual keys */
	OF_ALL,		/* with all that the figures are made of */
	OF_PLAIN	/* OF_STRONG, but those of strong keys are done */
};

/* The name of its file; the caller's. */
char	*history_path(const struct options *o, enum history which);

/*
 * Write its file; close a file that was written.  Both return EX_OK, or warn
 * and return the exit status: the result is still worth printing.
 */
int	history_keep(const struct run *r, enum history which);
int	history_close(FILE *f, const char *path);

/* Write the histories, and let lincheck judge them. */
void	history_judge(struct run *r, struct results *res);

/* --- available.c ----------------------------------------------------- */

void	judge_late(struct run *r);	/* mark the records that are */
void	judge_available(const struct run *r, struct available *a,
	    unsigned int level);

/* Did a probed store work before the partition? */
static inline bool
judge_has_base(const struct available *a)
{
	return a->base_puts > 0 && a->no_values == 0;
}

/* --- verdict.c ------------------------------------------------------- */

enum verdict	judge_verdict(const struct run *r, const struct results *res,
	    unsigned int level);
/* Did it stay right, did it go on answering, and where; or why nobody knows.
 * The caller's. */
char	*judge_sentence(const struct run *r, const struct results *res,
	    int level);

/* Did the nodes of a store stay different, though all of them answered? */
bool	judge_diverged(const struct run *r, const struct results *res);
/* Was a key empty at the end that the store had taken eventual writes of? */
bool	judge_vanished(const struct run *r);

/* Was anything written there? */
static inline bool
judge_has_writes(const struct fate *f)
{
	return f->acked + f->unknown + f->refused > 0;
}

/* --- fields.c: the names of things ----------------------------------- */

extern const char *const phase_names[], *const side_names[],
    *const level_names[], *const class_names[], *const verdict_names[],
    *const guarantee_names[];
const char *show_ms(int64_t ns, char buf[24]);
/* Of which writes a row of fates tells. */
const char *fate_name(const struct run *r, int class, int level, char buf[32]);

/* --- progress.c ------------------------------------------------------ */

void	show_progress(const struct run *r, int64_t now);
void	show_progress_end(void);

/* --- show.c, json.c, report.c ---------------------------------------- */

void	show_text(const struct run *r, const struct results *res);
void	show_json(const struct run *r, const struct results *res);
/* Its last line, once the exit status is known. */
void	show_json_end(const struct run *r, const struct results *res);
/* Operations that were answered too late, or not started. */
void	show_missed(FILE *f, const struct run *r, const struct results *res);
/* The cut links, whether the nodes became equal, verdicts, and lessons. */
void	show_findings(FILE *f, const struct run *r, const struct results *res);
void	show_commands(FILE *f, const struct options *o);	/* of probe */

/* Can what is asked for be drawn, and be written? */
void	report_check(const struct options *o);
/* If the file fails, it warns and sets res->status. */
void	report_write(const struct run *r, struct results *res);

/*
 * A page of something else: between these it is the caller's.  If the file
 * fails, they warn and set the exit status, and report_begin() returns NULL.
 */
FILE	*report_begin(const struct options *o, const char *title, int *status);
void	report_end(const struct options *o, FILE *f, int *status);

/* --- plots.c --------------------------------------------------------- */

void	plots_write(FILE *f, const struct run *r, const struct results *res);

#endif /* CMD_CAP_DEMO_RUN_H */
