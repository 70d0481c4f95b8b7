/*
 * confirm: tell each qpop that writes to standard input how much of that input
 * is stored; see confirmed_offset.h.
 *
 * Threads: A thread of its own admits the qpops, so that none has to wait while
 *          the program is blocked.  The state is static.  One thread may both
 *          read and store.
 * Errors:  0, or -1 with ENOMEM.  Without confirm_start(), or if standard input
 *          is no pipe, nobody is told anything.
 */
#ifndef LIB_CHAIN_CONFIRM_H
#define LIB_CHAIN_CONFIRM_H

#include <sys/types.h>

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"

/* Call this before the program first sleeps: qpop waits only until then. */
void	confirm_start(void);

/* Has any qpop joined? */
bool	confirm_is_wanted(void);

/* --- for the thread that reads ------------------------------------------- */

/* This is read(2), with the bytes counted. */
ssize_t	confirm_read(int fd, void *data, size_t len);

/* Once so many messages are stored, the input is safe up to the position. */
int	confirm_add_milestone(uint64_t messages, uint64_t position);

/*
 * Add the last milestone of a submission.  The len bytes before its position
 * are an unfinished record; a copy is kept until that record is stored.
 */
int	confirm_add_fragment(uint64_t messages, uint64_t position,
	    const unsigned char *data, size_t len);

/* Put the milestones into effect, before their messages can be stored. */
void	confirm_submit_milestones(void);

/*
 * The input has ended within a record that begins at the position.  Is that the
 * fragment of a killed qpop, which still has the message in its queue?
 */
bool	confirm_is_torn(uint64_t position);

/* --- for the thread that stores ------------------------------------------ */

void	confirm_show_queue(uint64_t fingerprint);
void	confirm_show_stored(uint64_t messages);
void	confirm_show_full(bool is_full);

/* After the last read: the confirmed part of a record that is not stored. */
const struct buf *confirm_get_fragment(void);

/* The program ends because the first record that is not stored is bad. */
void	confirm_show_refusal(void);

#endif /* LIB_CHAIN_CONFIRM_H */
