/*
 * confirm_stored_input: report to each qpop that writes to our standard input
 * how much of that input is stored.  confirmed_offset.h describes the protocol.
 *
 * Threads: A thread of its own admits the qpops, so that none has to wait while
 *          the program is blocked.  The state is static.  One thread may both
 *          read and store.
 * Errors:  0, or -1 with ENOMEM.  Without confirm_start_listening(), or if
 *          standard input is no pipe, nobody is told anything.
 */
#ifndef LIB_CHAIN_CONFIRM_STORED_INPUT_H
#define LIB_CHAIN_CONFIRM_STORED_INPUT_H

#include <sys/types.h>

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"

/*
 * Begin to accept connections from qpops.  Call this before the program first
 * sleeps, because qpop waits for the socket only until then.
 */
void	confirm_start_listening(void);

/* Has a qpop connected to ask for confirmations? */
bool	confirm_is_wanted(void);

/* --- for the thread that reads ------------------------------------------- */

/* Call read(2), and publish how many bytes have been read. */
ssize_t	confirm_read_and_count_input(int fd, void *data, size_t len);

/*
 * Note that the input up to position can be confirmed as soon as this many
 * messages are stored.
 */
int	confirm_add_milestone(uint64_t messages, uint64_t position);

/*
 * Add the last milestone of a submission.  The len bytes before its position
 * are an unfinished record; a copy is kept until that record is stored.
 */
int	confirm_add_partial_record(uint64_t messages, uint64_t position,
	    const unsigned char *data, size_t len);

/*
 * Hand the new milestones to the storing thread.  Call this before their
 * messages can be stored.
 */
void	confirm_submit_milestones(void);

/*
 * The input has ended within a record that begins at the position.  Is that the
 * fragment of a killed qpop, which still has the message in its queue?
 */
bool	confirm_is_last_record_torn(uint64_t position);

/* --- for the thread that stores ------------------------------------------ */

void	confirm_publish_queue_id(uint64_t fingerprint);
void	confirm_publish_stored(uint64_t messages);
void	confirm_publish_queue_full(bool is_full);

/*
 * After the last read, return the bytes of an unfinished record that were
 * confirmed to qpop but not stored.
 */
const struct buf *confirm_get_partial_record(void);

/* Report to qpop that we exit because the first unstored record is invalid. */
void	confirm_publish_bad_record(void);

#endif /* LIB_CHAIN_CONFIRM_STORED_INPUT_H */
