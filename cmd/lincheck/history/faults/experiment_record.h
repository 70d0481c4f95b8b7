/*
 * experiment_record: the facts about a run that are not in its history, such as
 * its seed, the injected faults and the warnings.
 *
 * Units:   times are nanoseconds of the monotonic clock, as in the history.
 * Errors:  the program ends if memory runs out.
 */
#ifndef CMD_LINCHECK_HISTORY_FAULTS_EXPERIMENT_RECORD_H
#define CMD_LINCHECK_HISTORY_FAULTS_EXPERIMENT_RECORD_H

#include "faults.h"

/* The last of this many warnings stands for all that did not fit. */
#define EXPERIMENT_WARNINGS_MAX	40
#define WARNING_SUBJECTS_MAX	9
#define INJECTION_NOT_RECOVERED	(-1)
#define INJECTION_INTERRUPTED	(-2)

/* One fault that the nemesis has injected, and its effect on the store. */
struct injection {
	const char *fault;
	/* The fault consists of several verbs of partsim. */
	bool is_compound;
	char *victims;			/* The nodes' names, with commas. */
	int64_t at, lasted_ns;
	/* The writes that began and were acknowledged during the fault. */
	uint64_t victim_writes, other_writes;
	/* A duration, INJECTION_NOT_RECOVERED or INJECTION_INTERRUPTED. */
	int64_t recovery_ns;
	/*
	 * A line for each node on the files that a power cut changed, or NULL.
	 */
	char *undone;
};

struct warning {
	char *text;			/* The text of its first occurrence. */
	size_t times;
	/* Warnings of one kind are merged.  With NULL, only equal texts are. */
	const char *kind;
	/* The nodes, keys or files concerned.  The text names the first one. */
	char *subjects[WARNING_SUBJECTS_MAX];
	size_t subjects_cnt;
	bool has_more_subjects;
	/* The warning is not shown if the run finds a violation. */
	bool concerns_pass;
};

/* The caller must zero this struct before its first use. */
struct experiment {
	uint64_t seed;
	char *client;		/* The client's command, shell-quoted. */
	/* Adding this to a monotonic time gives the time of day. */
	int64_t to_wall_ns;
	int64_t from, until;
	/* The start times of the last write, and of the last successful one. */
	int64_t last_attempt, last_write;
	/* A final read before this time may have met a recovering store. */
	int64_t settled_from;

	struct injection *injections;
	size_t injections_cnt, injections_cap;

	/* These warnings give reasons to doubt the verdict. */
	struct warning warnings[EXPERIMENT_WARNINGS_MAX];
	size_t warnings_cnt;
	bool is_reviewed;
};

/* Add a warning, or count it again. */
void	experiment_warn(struct experiment *experiment, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));

/* Add a warning about a subject.  Warnings with the same format are merged. */
void	experiment_warn_of(struct experiment *experiment, const char *subject,
	    const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Add a warning that is shown only if the run finds no violation. */
void	experiment_warn_if_passing(struct experiment *experiment,
	    const char *text);

/* Add the warnings that follow from partsim's log.  Later calls do nothing. */
void	experiment_add_log_warnings(struct experiment *experiment,
	    const struct faults *faults);

/* Could a fault have kept a replica from catching up for the final reads? */
bool	experiment_ended_under_fault(const struct experiment *experiment,
	    const struct faults *faults);

void	experiment_release(struct experiment *experiment);

#endif /* CMD_LINCHECK_HISTORY_FAULTS_EXPERIMENT_RECORD_H */
