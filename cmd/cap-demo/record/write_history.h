/* write_history: write a recording as text, for lincheck and for --history. */
#ifndef CMD_CAP_DEMO_RECORD_WRITE_HISTORY_H
#define CMD_CAP_DEMO_RECORD_WRITE_HISTORY_H

#include <stdio.h>

#include "recording.h"

/* --history writes one file for each kind up to HISTORY_ALL. */
enum history {
	/* Strong and mixed keys; an eventual write has an unknown outcome. */
	HISTORY_STRONG,
	/* The operations on eventual keys, in lincheck's format. */
	HISTORY_EVENTUAL,
	/* A table of all operations, with the details behind the figures. */
	HISTORY_ALL,
	/*
	 * As HISTORY_STRONG, but acknowledged eventual writes to strong keys
	 * count as completed.
	 */
	HISTORY_WEAK_WRITER
};

/* Return the file name for this kind of history.  The caller frees it. */
char	*history_path(const struct options *options, enum history which);

/*
 * history_save() writes a history file, and close_output_or_warn() closes any
 * output file.  On failure they warn and return an exit status other than
 * EX_OK.  They do not exit, because the result of the run is still worth
 * printing.
 */
int	history_save(const struct recording *recording, enum history which);
int	close_output_or_warn(FILE *out, const char *path);

/*
 * For "--history -": print the strong history, or with -c eventual the eventual
 * one.  All later output goes to standard error.  Returns as history_save().
 */
int	history_to_stdout(const struct recording *recording);

/*
 * Print a history in lincheck's format, and return its number of successful
 * operations.
 */
unsigned int	history_print(const struct recording *recording, FILE *out,
    enum history which);

#endif /* CMD_CAP_DEMO_RECORD_WRITE_HISTORY_H */
