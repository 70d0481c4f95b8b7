/*
 * chain: a reader of qpop's standard output that confirms what it has stored.
 * It is qpush or raftctl propose; see dsqueue-pipe(7).
 *
 * After the output of a message is written, its caller takes a mark.  The
 * message may be acknowledged once chain_poll_confirmations() calls that mark
 * safe.  Without such a reader, every mark is safe at once.
 *
 * Source:  lib/chain/confirmed_offset.h.
 * Threads: A process has one standard output, so the state is static.
 */
#ifndef CMD_QPOP_SINK_CHAIN_CHAIN_H
#define CMD_QPOP_SINK_CHAIN_CHAIN_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/clock.h"
#include "lib/queue/queue.h"

/*
 * While a mark is not safe, call chain_poll_confirmations() at least this
 * often.
 */
#define CHAIN_POLL_NS	INT64_C(250000000)

/* One queue from which this qpop feeds the chain. */
struct chain_link {
	const char *path;
	uint64_t fingerprint;
	int waiting_fd;	/* The result of deadlock_announce_wait(), or -1. */
	uint64_t stalled_at;	/* The safe mark of the previous poll. */
	/* The time of the next search for a deadlock. */
	struct mono search_at;
	bool has_batches;	/* One mark may cover several messages. */
	bool is_in_ring;	/* Full queues have waited for each other. */
};

struct chain_progress {
	uint64_t safe;		/* The marks so far are safe up to this one. */
	bool is_final;		/* No further mark will become safe. */
};

/* Connect to the reader of standard output, waiting if it is still starting. */
void	chain_open(bool quiet);

/* Look for a reader that has started late, if that is due. */
void	chain_retry_connect(void);

/* Tell the reader that our output is complete. */
void	chain_close(void);

bool	chain_is_connected(void);

/* Is the reader a qpush, through which our messages may come back? */
bool	chain_is_reader_qpush(void);

/*
 * Return a descriptor that is readable when the reader makes progress, or -1 if
 * we have not joined one.
 */
int	chain_fd(void);

void	chain_link_init(struct chain_link *link, const struct queue *queue,
	    const char *path);
void	chain_link_release(struct chain_link *link);

/*
 * Return the mark for output that is written.  len is the least number of its
 * bytes; printed_since counts those that have been written after it.  The mark
 * of an earlier byte is lower by its distance from the end.
 */
uint64_t chain_mark_output_end(uint64_t len, uint64_t printed_since);

/*
 * A command may ignore a broken pipe, and still succeed.  Return its mark, or
 * one that will never be safe if the reader has ended first.
 */
uint64_t chain_void_mark_if_ended(uint64_t mark);

/* Find out how far the reader has come.  This does not wait. */
void	chain_poll_confirmations(struct chain_link *link,
	    struct chain_progress *progress);

/* After a signal, limit the wait for a reader that does not confirm. */
void	chain_limit_wait_after_signal(void);

/* Report that the message returns unconfirmed.  Only the first call prints. */
void	chain_report_unconfirmed(const struct chain_link *link,
	    const char *group, uint64_t seq);
bool	chain_has_failed(void);

#endif /* CMD_QPOP_SINK_CHAIN_CHAIN_H */
