/* faults: what a log of partsim says, at the times of a history. */
#ifndef CMD_LINCHECK_HISTORY_FAULTS_FAULTS_H
#define CMD_LINCHECK_HISTORY_FAULTS_FAULTS_H

#include "cmd/lincheck/history/hist.h"
#include "spans.h"

struct fault_event {
	int64_t at;			/* on the history's clock */
	char *text;
	/* Of a mishap: which ones are alike, and what sets this one apart. */
	const char *kind;
	char *subject;
	bool concerns_pass;		/* It only casts doubt on a pass. */
};

struct fault_events {
	struct fault_event *list;	/* by time */
	size_t cnt, cap;
};

struct faults {				/* It begins zeroed. */
	bool known;			/* A log was read. */
	struct fault_events verbs;	/* They begin or end faults. */
	struct fault_events mishaps;	/* Crashes and flawed faults. */
	/* The commands of partsim start, with the node as their subject. */
	struct fault_events servers;
	bool has_more_servers;
	struct buf strict_nodes;	/* Their names, with commas. */
	struct spans spans;
	bool has_seed;
	uint64_t seed;			/* The first one of the net. */
	bool has_wall;
	int64_t to_wall_ns;		/* Add it for the time of day. */
};

/*
 * Read partsim's log at path.  Ends the program if it cannot be read, or has no
 * place in h.
 */
void	faults_read(const char *path, const struct op_history *h,
	    struct faults *faults);
void	faults_release(struct faults *faults);

#endif /* CMD_LINCHECK_HISTORY_FAULTS_FAULTS_H */
