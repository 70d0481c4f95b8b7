/* history: a recording as text, for lincheck and for --history. */
#ifndef CMD_CAP_DEMO_RECORD_HISTORY_H
#define CMD_CAP_DEMO_RECORD_HISTORY_H

#include <stdio.h>

#include "recording.h"

/* Those up to OF_ALL are the files of --history. */
enum history {
	OF_STRONG,	/* eventual writes of their keys are indeterminate */
	OF_EVENTUAL,	/* the operations on eventual keys */
	OF_ALL,		/* with all that the figures are made of */
	OF_PLAIN	/* OF_STRONG, but those of strong keys are done */
};

/* The name of its file; the caller's. */
char	*history_path(const struct options *o, enum history which);

/*
 * Write its file; close a file that was written.  Both return EX_OK, or warn
 * and return the exit status: the result is still worth printing.
 */
int	history_keep(const struct recording *r, enum history which);
int	history_close(FILE *f, const char *path);

/*
 * For "--history -": print the strong history, or with -c eventual the eventual
 * one.  All later output goes to standard error.  Returns as history_keep().
 */
int	history_to_stdout(const struct recording *r);

/* Print one for lincheck; returns how many operations certainly took effect. */
unsigned int	history_print(const struct recording *r, FILE *f,
    enum history which);

#endif /* CMD_CAP_DEMO_RECORD_HISTORY_H */
