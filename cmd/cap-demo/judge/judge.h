/*
 * judge: turn a recording into figures and verdicts.  The code in this folder
 * does no I/O and starts no process.
 */
#ifndef CMD_CAP_DEMO_JUDGE_JUDGE_H
#define CMD_CAP_DEMO_JUDGE_JUDGE_H

#include "cmd/cap-demo/record/recording.h"
#include "lib/base/buf.h"

/* The session guarantees that are checked on eventual keys. */
enum {
	READ_YOUR_WRITES, MONOTONIC_READS, MONOTONIC_WRITES,
	WRITES_FOLLOW_READS, GUARANTEES
};

/* The exit statuses of lincheck, and a value for an unchecked history. */
enum { CHECK_NOT_RUN = -1, CHECK_PASSED, CHECK_FAILED, CHECK_UNDECIDED };

/* The figures for the operations of one phase, side and level. */
struct op_stats {
	unsigned int tried, ok, refused, unknown, reads, stale;
	/* This many of the unknown operations were answered after healing. */
	unsigned int late;
	/* This many of the refused operations ran into the timeout. */
	unsigned int timed_out;
	/* The latency of successes from their due time, or -1 without any. */
	int64_t p50, p99;
	int64_t refusal_p50;		/* The median latency of refusals. */
	int64_t stale_max_ns;
	unsigned int stale_max_versions;
};

/* The writes of one level to one class of keys, counted by their outcome. */
struct write_stats {
	unsigned int acked, current, replaced, lost_read, lost_unread;
	/* Acknowledged writes whose key could not be read at the end. */
	unsigned int unmeasured;
	/*
	 * A write with an unknown outcome has appeared if it was read.  It was
	 * revived if it began before healing, and was first read after.
	 */
	unsigned int refused, unknown, appeared, revived;
	/* Refused writes that a read returned nevertheless. */
	unsigned int refused_but_read;
	/* Strong writes that were lost to an eventual write. */
	unsigned int undone;
	/* Writes lost to a write that was acknowledged before they began. */
	unsigned int overtaken;
};

/* lincheck's result for one history. */
struct check_result {
	int status;			/* One of the CHECK_ constants. */
	unsigned int ops;
	char verdict[32], anomaly[160];
	/* lincheck found a violation, but called it "no known anomaly". */
	bool unnamed;
	/* Lines of text that explain the violation, or NULL. */
	char *explanation;
};

/* The read-modify-write updates of one set or counter, by their outcome. */
struct rmw_stats {
	unsigned int acked, unknown, present, lost;
	bool measured;			/* The key could be read at the end. */
};

enum verdict { INCONCLUSIVE, BEHAVED_CP, BEHAVED_AP, BEHAVED_NEITHER,
    NOT_ASKED };

/*
 * The availability of one level.  Each uint32_t is a set, in which bit n stands
 * for node n.  asked and unanswered count operations during the partition, and
 * the base_ members those before it.
 */
struct availability {
	unsigned int asked, unanswered;
	/* The success rate fell by more than chance explains. */
	bool rate_dropped;
	/* These nodes stopped answering, and recovered after healing. */
	uint32_t stopped;
	/* These nodes stopped answering, and did not recover. */
	uint32_t down;
	/* These nodes have not shown that they kept answering. */
	uint32_t unproven;
	/* At these nodes no put, or no get, succeeded before the partition. */
	uint32_t no_puts, no_gets;
	/* At these nodes no get found a value before the partition. */
	uint32_t no_values;
	/* At these nodes some key could not be read at the end. */
	uint32_t unreadable;
	unsigned int base_puts;		/* The successful puts at all nodes. */
	unsigned int base_asked, base_unanswered;
	/* This many of the unanswered operations were still open at the cut. */
	unsigned int base_cut_off;
};

struct results {
	struct op_stats op_stats[PHASES][SIDES][LEVELS];
	struct write_stats write_stats[REGISTERS][LEVELS];
	struct rmw_stats sets[LEVELS], counters[LEVELS];
	/*
	 * Violations of each guarantee, for sticky [0] and roaming [1]
	 * clients.
	 */
	unsigned int session_violations[GUARANTEES][2];
	unsigned int siblings_max;
	/* Reads that returned a torn value, or one not written to their key. */
	unsigned int corrupt_reads[LEVELS];
	/* The last read of this key returned a stale value. */
	bool ended_stale[KEYS_MAX];
	struct check_result checks[LEVELS], weak_writer_check;
	enum verdict verdict[LEVELS];
	struct availability availability[LEVELS];
	bool cut_blocked_traffic, converged;
	int status;			/* The exit status of cap-demo. */
};

/*
 * Compute all results.  The caller has zeroed them, and then filled in
 * lincheck's answers with lincheck_check_histories().
 */
void	judge_recording(struct recording *recording, struct results *results);

/* Return a percentile of sorted times, or -1 if there are none. */
int64_t	judge_percentile(const int64_t *times, size_t cnt,
	    unsigned int percent);

/* --- stale_and_lost.c ----------------------------------------------------- */

/* Sort times in ascending order. */
void	judge_sort_times(int64_t *times, size_t cnt);

/*
 * Measure the staleness of each read i.  behind[i] is the number of
 * acknowledged writes that it missed, and age[i] the time from the earliest of
 * those acknowledgements to the read's start.  Both are 0 for a fresh read.
 */
void	judge_measure_staleness(const struct recording *recording, int64_t *age,
    unsigned int *behind);

/*
 * Find the acknowledged writes that lose to a newer stamp on their key.  Set
 * overlapped[i] if a concurrent strong write has such a stamp, and overtaken[i]
 * if a write that was acknowledged before write i began has one.
 */
void	judge_find_losing_writes(const struct recording *recording,
	    bool *overlapped, bool *overtaken);

/* Set undone[i] if the next write to its key, in stamp order, is eventual. */
void	judge_find_undone_writes(const struct recording *recording,
	    bool *undone);

/* --- availability.c ------------------------------------------------------- */

/* Set op->late in the operations whose answers the partition held up. */
void	judge_mark_late_answers(struct recording *recording);
void	judge_availability(const struct recording *recording,
	    struct availability *availability, unsigned int level);

/* Did a probed store work before the partition? */
static inline bool
judge_worked_before_cut(const struct availability *availability)
{
	return availability->base_puts > 0 && availability->no_values == 0;
}

/* --- cp_ap_verdict.c ------------------------------------------------------ */

enum verdict	judge_choose_verdict(const struct recording *recording,
    const struct results *results, unsigned int level);
/*
 * Explain a level's verdict in words: whether it stayed consistent and
 * available, or why there is no verdict.  The caller frees the text.
 */
char	*judge_explain_verdict(const struct recording *recording,
	    const struct results *results, int level);

/* Count the acknowledged strong writes that --weak-writer has undone. */
unsigned int judge_count_weak_writer_losses(const struct recording *recording,
	    const struct results *results);

/* Did the nodes of a store stay different, though all of them answered? */
bool	judge_nodes_diverged(const struct recording *recording,
	    const struct results *results);
/*
 * Did a probed store end with an empty key, although it had acknowledged an
 * eventual write to that key?
 */
bool	judge_keys_vanished(const struct recording *recording);

static inline bool
judge_has_writes(const struct write_stats *stats)
{
	return stats->acked + stats->unknown + stats->refused > 0;
}

/* --- exit_status.c -------------------------------------------------------- */

/* Return 0 if the store kept its promises, 1 if not, and 2 for no verdict. */
int	judge_exit_status(const struct recording *recording,
	    const struct results *results);

#endif /* CMD_CAP_DEMO_JUDGE_JUDGE_H */
