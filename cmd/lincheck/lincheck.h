/* lincheck: what the files of lincheck share with each other. */
#ifndef CMD_LINCHECK_LINCHECK_H
#define CMD_LINCHECK_LINCHECK_H

#include <stdbool.h>
#include <stdio.h>

#include "cmd/lincheck/history/hist.h"
#include "cmd/lincheck/history/op.h"
#include "cmd/lincheck/judge/linz.h"

struct lincheck_levels {		/* -c all: the verdict of each */
	bool asked;
	enum linz_verdict of[3];
	bool without[3];		/* it does not know the model */
};

struct lincheck_fault {			/* of a log of partsim */
	int64_t at;			/* on the history's clock */
	char *text;
};

struct lincheck_faults {
	struct lincheck_fault *f;	/* by time */
	size_t cnt;
};

struct lincheck_report {
	const char *file;		/* NULL: standard input alone */
	const char *verdict;
	const struct op_history *h;
	const struct linz_result *r;
	const struct hist_note *note;
	const struct lincheck_levels *levels;
	struct lincheck_faults faults;
	enum linz_level level;
	bool show_file;
};

/* Print what the verdict line leaves out; results to stdout. */
void	report_text(const struct lincheck_report *p);
void	report_order(const struct lincheck_report *p);	/* the witness */
void	report_json(const struct lincheck_report *p);

/* A space-time diagram of the window: 80 columns of text, an SVG image. */
void	timeline_text(const struct lincheck_report *p);
int	timeline_svg(const struct lincheck_report *p, const char *path);

/*
 * The faults of partsim's log at path, at the times of h; ends the program when
 * they cannot be read or have no place in it.
 */
void	faults_read(const char *path, const struct op_history *h,
	    struct lincheck_faults *faults);
void	faults_release(struct lincheck_faults *faults);

int	record_main(int argc, char *argv[]);

#endif /* CMD_LINCHECK_LINCHECK_H */
