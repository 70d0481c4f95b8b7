/*
 * experiment: what a run knows that its history does not show.
 *
 * Units:   times are nanoseconds of the monotonic clock, as in the history.
 * Errors:  the program ends if memory runs out.
 */
#ifndef CMD_LINCHECK_HISTORY_FAULTS_EXPERIMENT_H
#define CMD_LINCHECK_HISTORY_FAULTS_EXPERIMENT_H

#include "faults.h"

#define EXPERIMENT_WARNINGS_MAX	40	/* The last one counts all others. */
#define WARNING_SUBJECTS_MAX	9
#define STRIKE_NOT_RECOVERED	(-1)
#define STRIKE_INTERRUPTED	(-2)

/* One fault of the nemesis. */
struct strike {
	const char *fault;
	bool is_compound;		/* It is no single verb of partsim. */
	char *victims;			/* Their names, with commas. */
	int64_t at, lasted_ns;
	/* The writes that began and were acknowledged during the fault. */
	uint64_t victim_writes, other_writes;
	int64_t recovery_ns;		/* or one of the two values above */
	char *undone;		/* Lines on the files that were cut, or NULL. */
};

struct warning {
	char *text;			/* of its first time */
	size_t times;
	const char *kind;		/* NULL if only the same text counts */
	/* What it was about: first the subject of the text, then the others. */
	char *subjects[WARNING_SUBJECTS_MAX];
	size_t subjects_cnt;
	bool has_more_subjects;
	bool concerns_pass;		/* A violation makes it pointless. */
};

struct experiment {			/* It begins zeroed. */
	uint64_t seed;
	char *client;			/* Its command, for a shell. */
	int64_t to_wall_ns;		/* Add it for the time of day. */
	int64_t from, until;
	/* When the last write began, and the last one that succeeded. */
	int64_t last_attempt, last_write;
	int64_t settled_from;		/* Later final reads count. */

	struct strike *strikes;
	size_t strikes_cnt, strikes_cap;

	/* What weakens the result. */
	struct warning warnings[EXPERIMENT_WARNINGS_MAX];
	size_t warnings_cnt;
	bool is_reviewed;
};

/* Add a warning, or count it again. */
void	experiment_warn(struct experiment *experiment, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));

/* The same, but all warnings with this format count as one. */
void	experiment_warn_of(struct experiment *experiment, const char *subject,
	    const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Add a warning that is shown only if the run finds no violation. */
void	experiment_warn_of_pass(struct experiment *experiment,
	    const char *text);

/* Add the warnings that follow from the log of the net, once. */
void	experiment_review(struct experiment *experiment,
	    const struct faults *faults);

/* Could a fault have kept a replica from catching up for the final reads? */
bool	experiment_ended_apart(const struct experiment *experiment,
	    const struct faults *faults);

void	experiment_release(struct experiment *experiment);

#endif /* CMD_LINCHECK_HISTORY_FAULTS_EXPERIMENT_H */
