/*
 * exits: the exit statuses that every program shares; see dsutils(7).
 *
 * Source:  <sysexits.h>, xargs(1); a script must tell "no", "never", "later"
 *          and "unknown" apart.
 */
#ifndef LIB_BASE_EXITS_H
#define LIB_BASE_EXITS_H

#include <sysexits.h>

/* The answer is no: empty, absent, or over the limit. */
#define EX_NO		1
#define EX_NOVERDICT	2	/* lincheck or cap-demo reached no verdict. */
/* The operation may or may not have happened. */
#define EX_UNKNOWN	79
#define EX_SOMEFAILED	123	/* At least one command has failed. */
/* A command stopped the run by exiting with 255. */
#define EX_STOPPED	124
#define EX_CANNOTRUN	126	/* The command cannot be executed. */
#define EX_NOTFOUND	127	/* The command was not found. */

/*
 * Return the exit status for an errno, such as EX_NOINPUT for ENOENT or
 * EX_TEMPFAIL for ENOSPC.  exits.c has the table; the default is EX_OSERR.
 */
int	exit_status(int errnum);

/*
 * Return the exit status after a file could not be created.  This is like
 * exit_status(), but a missing directory or an unspecific error gives
 * EX_CANTCREAT.
 */
int	exit_status_for_create(int errnum);

/*
 * Die of the signal, as if it had not been caught, so that a loop of the shell
 * stops too.  Nothing is flushed.
 */
_Noreturn void	exit_by_signal(int sig);

#endif /* LIB_BASE_EXITS_H */
