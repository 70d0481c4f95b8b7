/*
 * judge: what a recording amounts to.  Nothing in this folder reads, writes or
 * starts anything.
 */
#ifndef CMD_CAP_DEMO_JUDGE_JUDGE_H
#define CMD_CAP_DEMO_JUDGE_JUDGE_H

#include "cmd/cap-demo/record/recording.h"
#include "lib/base/buf.h"

#define GUARANTEES	4		/* of sessions: RYW MR MW WFR */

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
	char *proof;			/* lines on the anomaly, or NULL */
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
	int status;			/* exit */
};

/* Fill res, which is zero except for lincheck's answers: judged and plain. */
void	judge(struct recording *r, struct results *res);

/* Of sorted times; -1: there are none. */
int64_t	judge_percentile(const int64_t *v, size_t cnt, unsigned int percent);

/* --- anomalies.c ----------------------------------------------------- */

/* Times, the shortest first. */
void	judge_sort(int64_t *v, size_t cnt);

/* For each read: how stale, 0 not; and by how many versions. */
void	judge_stale(const struct recording *r, int64_t *age,
    unsigned int *behind);

/*
 * For each acknowledged write: did a strong one of the same time bear a newer
 * stamp; did one that was acknowledged before it began?
 */
void	judge_losers(const struct recording *r, bool *overlapped,
    bool *overtaken);

/* For each write: does an eventual one bear the next stamp of its key? */
void	judge_undone(const struct recording *r, bool *undone);

/* --- available.c ----------------------------------------------------- */

void	judge_late(struct recording *r);	/* mark the records that are */
void	judge_available(const struct recording *r, struct available *a,
	    unsigned int level);

/* Did a probed store work before the partition? */
static inline bool
judge_has_base(const struct available *a)
{
	return a->base_puts > 0 && a->no_values == 0;
}

/* --- verdict.c ------------------------------------------------------- */

enum verdict	judge_verdict(const struct recording *r,
    const struct results *res, unsigned int level);
/* Did it stay right, did it go on answering, and where; or why nobody knows.
 * The caller's. */
char	*judge_sentence(const struct recording *r, const struct results *res,
	    int level);

/* Count the acknowledged strong writes that --weak-writer has undone. */
unsigned int	judge_weakly_undone(const struct recording *r,
    const struct results *res);

/* Did the nodes of a store stay different, though all of them answered? */
bool	judge_diverged(const struct recording *r, const struct results *res);
/* Was a key empty at the end that the store had taken eventual writes of? */
bool	judge_vanished(const struct recording *r);

/* Was anything written there? */
static inline bool
judge_has_writes(const struct fate *f)
{
	return f->acked + f->unknown + f->refused > 0;
}

/* --- status.c -------------------------------------------------------- */

/* Did the store keep its promises?  0, 1, or 2 for no verdict. */
int	judge_status(const struct recording *r, const struct results *res);

#endif /* CMD_CAP_DEMO_JUDGE_JUDGE_H */
