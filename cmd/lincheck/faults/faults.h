/* faults: what a log of partsim says, at the times of a history. */
#ifndef CMD_LINCHECK_FAULTS_FAULTS_H
#define CMD_LINCHECK_FAULTS_FAULTS_H

#include "cmd/lincheck/history/hist.h"
#include "spans.h"

struct fault_event {			/* of a log of partsim */
	int64_t at;			/* on the history's clock */
	char *text;
};

struct faults {
	struct fault_event *f;	/* by time */
	size_t cnt;
	struct spans spans;
	bool known;			/* A log was read. */
};

/*
 * The faults of partsim's log at path, at the times of h; ends the program when
 * they cannot be read or have no place in it.
 */
void	faults_read(const char *path, const struct op_history *h,
	    struct faults *faults);
void	faults_release(struct faults *faults);

#endif /* CMD_LINCHECK_FAULTS_FAULTS_H */
