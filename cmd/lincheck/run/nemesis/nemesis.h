/*
 * nemesis: inject the faults of a run in order; see lincheck-nemesis(7).
 *
 * Layout:  nemesis.c has the plan, inject.c makes one fault,
 *          watch_availability.c waits for what the store does, and
 *          cluster_control.c talks to partsim.  All are plain sequences:
 *          whenever they wait, they keep the load going.  diagnose_servers.c
 *          explains a store that does not recover.
 */
#ifndef CMD_LINCHECK_RUN_NEMESIS_NEMESIS_H
#define CMD_LINCHECK_RUN_NEMESIS_NEMESIS_H

#include "diagnose_servers.h"
#include "cmd/lincheck/history/faults/experiment_record.h"
#include "cmd/lincheck/run/drive/final_reads.h"

#define NEMESIS_NAMES	"isolate, pause, kill, powercut, stale or all"

struct nemesis_plan {
	unsigned int named;		/* A bit for each kind of fault. */
	/* Also inject every fault that the net supports. */
	bool wants_all;
	int64_t limit_ns;		/* The longest duration of one fault. */
	bool has_limit;			/* --fault-limit was given. */
	/* The plan is repeated for this long; with 0, it runs once. */
	int64_t repeat_ns;
};

struct nemesis;

/* Add the faults of a list with commas.  Returns false if a name is wrong. */
bool	nemesis_parse(struct nemesis_plan *plan, const char *list);

/* Connect to the net.  End the program if there is none, or it lacks a node. */
struct nemesis *nemesis_open(const struct nemesis_plan *plan,
	    const struct drive_plan *load, struct experiment *experiment);
void	nemesis_close(struct nemesis *nemesis);	/* NULL is allowed. */

/*
 * Carry out the plan, heal the net, and end the load.  The faults become rows
 * of the experiment, and after_injection is called when a row is complete.
 * Returns how the final reads are to be made.
 */
struct final_plan nemesis_run_faults(struct nemesis *nemesis,
	    struct drive *drive, void (*after_injection)(void *arg), void *arg);

/*
 * Describe the exits of servers since the last fault; see diagnose_servers.h.
 */
struct diagnosis nemesis_describe_servers(const struct nemesis *nemesis,
	    uint64_t suspects);

/* Return why the run must not pass, or NULL. */
const char *nemesis_inconclusive_reason(const struct nemesis *nemesis);

#endif /* CMD_LINCHECK_RUN_NEMESIS_NEMESIS_H */
