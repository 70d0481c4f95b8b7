/*
 * std_streams: set up the standard streams, even if they were closed when the
 * program began.
 *
 * Source:  open(2), O_PATH: such a descriptor is there, but reading and writing
 *          fail with EBADF, as on one that is closed.
 * Threads: standard_streams() belongs at the start of main(), before anything
 *          else is opened.
 */
#ifndef LIB_CLI_STD_STREAMS_H
#define LIB_CLI_STD_STREAMS_H

/*
 * Occupy each of the descriptors 0 to 2 that is closed.  Some versions of cron
 * and some daemons start programs that way; the next file or socket would get
 * the number, and be read or written as if it were the stream.  Ends the
 * program with EX_OSERR when that is not possible.
 *
 * From then on exit(EX_OK) becomes EX_IOERR, with a message, when something
 * that was printed did not reach stdout.
 *
 * At a terminal, stdio's stderr then erases the progress line before it writes,
 * and shows control characters other than newline and tab as "\x1b".  So any
 * diagnostic may quote users' text as it is.  That stream has no fileno(3).
 */
void	standard_streams(void);

/*
 * Before a user's command is executed, replace the placeholders for closed
 * streams by /dev/null, if that can be opened.  This makes only system calls,
 * so a child may call it between fork() and exec.
 */
void	closed_streams_to_dev_null(void);

/*
 * Replace the placeholder of one stream, if the command does not get all three.
 */
void	closed_stream_to_dev_null(int fd);

#endif /* LIB_CLI_STD_STREAMS_H */
