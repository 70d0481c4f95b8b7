/*
 * nemesis: make the faults of a run by plan; see lincheck-nemesis(7).
 *
 * Layout:  nemesis.c has the plan, inject.c makes one fault, watch.c waits for
 *          what the store does, and cluster.c talks to partsim.  All are
 *          plain sequences: whenever they wait, they keep the load going.
 *          diagnose.c explains a store that does not recover.
 */
#ifndef CMD_LINCHECK_RUN_NEMESIS_NEMESIS_H
#define CMD_LINCHECK_RUN_NEMESIS_NEMESIS_H

#include "diagnose.h"
#include "cmd/lincheck/history/faults/experiment.h"
#include "cmd/lincheck/run/drive/final_reads.h"

#define NEMESIS_NAMES	"isolate, pause, kill, powercut, stale or all"

struct nemesis_plan {
	unsigned int named;		/* A bit for each kind of fault. */
	bool wants_all;			/* Add all that the net can do. */
	int64_t limit_ns;		/* of one fault */
	bool has_limit;			/* The user has chosen that. */
	int64_t repeat_ns;		/* With 0, the plan runs once. */
};

struct nemesis;

/* Add the faults of a list with commas.  Returns false if a name is wrong. */
bool	nemesis_parse(struct nemesis_plan *plan, const char *list);

/* Ends the program if there is no net, or if it lacks one of the nodes. */
struct nemesis *nemesis_open(const struct nemesis_plan *plan,
	    const struct drive_plan *load, struct experiment *experiment);
void	nemesis_close(struct nemesis *nemesis);	/* NULL is allowed. */

/*
 * Carry out the plan, heal the net, and end the load.  The faults become rows
 * of the experiment, and after_strike is called when a row is complete.
 * Returns how the final reads are to be made.
 */
struct final_plan nemesis_attack(struct nemesis *nemesis, struct drive *drive,
	    void (*after_strike)(void *arg), void *arg);

/* Say what became of the servers since the last fault; see diagnose.h. */
struct servers_text nemesis_describe_servers(const struct nemesis *nemesis,
	    uint64_t suspects);

/* Return why the run must not pass, or NULL. */
const char *nemesis_doubt(const struct nemesis *nemesis);

#endif /* CMD_LINCHECK_RUN_NEMESIS_NEMESIS_H */
