/* faults: the events in a log of partsim, on the clock of a history. */
#ifndef CMD_LINCHECK_HISTORY_FAULTS_FAULTS_H
#define CMD_LINCHECK_HISTORY_FAULTS_FAULTS_H

#include "time_spans.h"
#include "cmd/lincheck/history/hist.h"

struct fault_event {
	int64_t at;			/* A time on the history's clock. */
	char *text;
	/* Problems of one kind become one warning that lists their subjects. */
	const char *kind;
	char *subject;
	/* The problem is not shown if the run finds a violation. */
	bool concerns_pass;
};

struct fault_events {
	struct fault_event *list;	/* The oldest event is first. */
	size_t cnt, cap;
};

/* The caller must zero this struct before its first use. */
struct faults {
	bool known;			/* A log was read. */
	/* The verbs of partsim that began or ended a fault. */
	struct fault_events verbs;
	/* Servers that crashed, and faults that failed or were incomplete. */
	struct fault_events problems;
	/* The commands of partsim start, with the node as their subject. */
	struct fault_events servers;
	bool has_more_servers;
	/* The names of the nodes that have strict disks, with commas. */
	struct buf strict_nodes;
	struct spans spans;
	bool has_seed;
	uint64_t seed;			/* The first seed in the log. */
	bool has_wall;
	/* Adding this to a time of the history gives the time of day. */
	int64_t to_wall_ns;
};

/*
 * Read partsim's log at path.  End the program if the log cannot be read, or if
 * its times cannot be related to those of the history.
 */
void	faults_read_log(const char *path, const struct op_history *history,
	    struct faults *faults);
void	faults_release(struct faults *faults);

#endif /* CMD_LINCHECK_HISTORY_FAULTS_FAULTS_H */
