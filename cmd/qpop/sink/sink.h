/*
 * sink: where the output goes, and up to which mark it is safe.
 *
 * A caller writes the output of some messages, calls sink_end_messages(), and
 * takes a mark.  The messages may be acknowledged once sink_poll_safe_mark()
 * calls that mark safe; pending_acks.h does the waiting.  Callers only state
 * facts: what they have written, and whether more will come.  The sink alone
 * concludes from these that output is safe, or that it is broken.  Output is
 * safe:
 *
 *   in a pipe or terminal  once it is written        plain_pipe.c
 *   in a pipe, with -u     once the reader reads on  ack_after_read.c
 *   in a regular file      after a sync              synced_file.c
 *   in the file of --into  after a commit            synced_file.c, into/
 *   in a pipe to qpush     once qpush has stored it  pipe_to_qpush.c, chain/
 *
 * Units:   Later output has a higher mark, or the same.  Where a sink can make
 *          a part of some output safe, an earlier byte has the mark less the
 *          distance between them.
 * Errors:  A failure is printed once, and sets sink_error().
 * Threads: A process has one output, so the state is static.
 */
#ifndef CMD_QPOP_SINK_SINK_H
#define CMD_QPOP_SINK_SINK_H

#include <sys/types.h>

#include <stdbool.h>
#include <stdint.h>

#include "cmd/qpop/sink/chain/chain.h"
#include "cmd/qpop/sink/into/into.h"
#include "lib/base/clock.h"

/* Output with this mark is safe already. */
#define SINK_SAFE_MARK	UINT64_C(0)

/* A disk with fewer bytes available is almost full. */
#define SINK_ROOM_MIN	(1U << 20)

/* Each command that waits for a qpush keeps descriptors open. */
#define SINK_PENDING_COMMANDS_MAX	32U

struct sink_options {
	struct into *into;	/* The file that replaces stdout, or NULL. */
	const char *group_name;	/* The group, for advice to the user. */
	bool syncs_file;	/* A regular file may be synced. */
	bool shares_syncs;	/* Several jobs must share one sync. */
	bool awaits_qpush;	/* Acknowledgements may wait for a qpush. */
	bool follows_reader;	/* The option -u was given. */
	bool could_follow;	/* The other options would allow -u. */
	bool quiet;
};

/* How callers should take and write messages for this sink. */
struct sink_limits {
	uint32_t claim_messages;
	uint32_t first_claim_bytes;
	/* With 0, later claims follow the speed of the writes. */
	uint32_t claim_bytes;
	/* The size of a claim after one that had keys. */
	uint32_t keyed_claim_bytes;
	uint32_t write_bytes;		/* A fuller buffer is written. */
	/* The most commands that may wait for safe output. */
	uint32_t pending_commands;
	bool may_give_way;		/* See struct queue_take. */
	/*
	 * Only further output makes a mark safe.  So takes must be in order,
	 * and must go on past the keys of our own pending messages.
	 */
	bool needs_next_output;
};

/* The caller's forecast of whether more output will follow. */
enum sink_forecast {
	SINK_MORE_LATER,	/* More may come.  Use this when in doubt. */
	SINK_MORE_READY,	/* More is ready, and will be written next. */
	SINK_NO_MORE,		/* None can come before an acknowledgement. */
};

/* Output that is ready to be written. */
struct sink_piece {
	uint64_t len;
	size_t messages_cnt;
	size_t records_cnt;	/* The output of a job is a single record. */
};

/* Facts about output that has ended or failed.  Unknown ones are left zero. */
struct sink_output {
	uint64_t len;		/* It has at least this many bytes. */
	uint64_t printed_since;	/* The bytes that were written after it. */
	bool is_empty;
	bool has_keys;		/* Its messages, or earlier ones, have keys. */
	bool is_unchecked;	/* A failed write may have been ignored. */
	bool is_lost;		/* It was not written; its message returns. */
};

enum sink_turn {
	SINK_GO,
	SINK_WAIT,		/* Ask again by sink_deadline(). */
	SINK_STOP,		/* The reader has left, or qpop must stop. */
};

struct sink_progress {
	uint64_t safe;		/* The marks so far are safe up to this one. */
	bool is_final;		/* No further mark will become safe. */
};

/* Choose the kind of sink.  This waits for a qpush that is just starting. */
void	sink_open(const struct sink_options *options);
void	sink_close(void);

/* The limits change if a qpush starts late. */
const struct sink_limits *sink_limits(void);

/* --- writing -------------------------------------------------------------- */

/* Return how many messages are worth taking now: 0 if the reader lags. */
uint64_t sink_count_wanted_messages(void);

/*
 * State the forecast before sink_ask_to_write().  SINK_NO_MORE lasts for one
 * step.
 */
void	sink_set_output_forecast(enum sink_forecast forecast);

/*
 * May the piece be written?  After SINK_GO, *admitted_len says how much of it.
 * If some is left, ask again for that rest.  Without SINK_MORE_READY, the piece
 * must be a single record.
 */
enum sink_turn sink_ask_to_write(const struct sink_piece *piece,
	    uint64_t *admitted_len);

/* Was SINK_MORE_READY promised?  Then even a signal allows one more message. */
bool	sink_needs_one_more_message(void);

/* Can a write wait for a reader?  It cannot if the output is a file. */
bool	sink_may_block(void);

/*
 * Write as write(2) does.  Any error except EINTR and EAGAIN breaks the sink.
 */
ssize_t	sink_write(const void *data, size_t len);

/* Record that the output of messages_cnt further messages is complete. */
void	sink_end_messages(size_t messages_cnt);

/* Return the total of the messages that sink_end_messages() has counted. */
uint64_t sink_count_messages(void);

/*
 * The last len bytes that were written begin a record that will never be
 * complete.  Remove them from a regular file, or warn if that fails.
 */
void	sink_undo_partial_record(uint64_t len);

/* Return the mark for which the messages of this output must wait. */
uint64_t sink_mark_output_end(const struct sink_output *output);

/* --- waiting -------------------------------------------------------------- */

/* Do what is due, such as a sync.  Call this in each turn of a loop. */
void	sink_step(void);

/* Report how far the output of one queue's messages is safe. */
void	sink_poll_safe_mark(struct chain_link *link,
	    struct sink_progress *progress);

/* Has sink_poll_safe_mark() called this mark safe?  This is for assertions. */
bool	sink_is_safe(uint64_t mark);

/* Must a write that blocks be interrupted now and then, for sink_step()? */
bool	sink_watches_reader(void);

/* Under -u, was some of our output unread at the last measurement? */
bool	sink_has_unread_output(void);

/* Sync or commit in the next step, instead of waiting for more output. */
void	sink_request_commit(void);

/* Return a descriptor that is readable when qpush makes progress, or -1. */
int	sink_confirmation_fd(void);

/* The time by which sink_step() must be called again, or MONO_NEVER. */
struct mono sink_deadline(bool marks_wait);

/* Sleep until sink_deadline(), progress of qpush, or a signal. */
void	sink_wait(void);

/* Record that a signal is ending qpop.  Further calls change nothing. */
void	sink_interrupt(void);

/* Wait no longer for a reader, and count no more output as safe for it. */
void	sink_stop_awaiting_reader(void);

/* --- failures ------------------------------------------------------------- */

/*
 * Is a write likely to fail, because the reader has left or the disk is almost
 * full?  Many programs ignore such a failure, so they must not write there.
 */
bool	sink_is_write_likely_to_fail(void);

/* Is the output a file on a disk so full that a write may have failed? */
bool	sink_is_disk_full(void);

/* Does output go to a reader that never tells whether it has stored it? */
bool	sink_has_unconfirming_reader(void);

/* Find out, without writing, whether the reader has left. */
void	sink_detect_closed_reader(void);

/*
 * Has a write or sink_detect_closed_reader() failed?  Then no more can be
 * written.
 */
bool	sink_is_broken(void);

/* Report the first message that returns to its queue because of the sink. */
void	sink_report_unconfirmed(const struct chain_link *link, uint64_t seq);

/* The exit status for a failed write or sync, or 0. */
int	sink_error(void);

/* Has the reader left, although qpop had more for it? */
bool	sink_has_lost_reader(void);

/* Have messages returned because qpush did not confirm them? */
bool	sink_has_lost_qpush(void);

/* Has the sink had an error, or lost its reader or its qpush? */
bool	sink_has_failed(void);

#endif /* CMD_QPOP_SINK_SINK_H */
