/*
 * sink: where the output goes, and up to which mark it is safe.
 *
 * A caller writes the output of some messages, calls sink_end(), and takes a
 * mark.  The messages may be acknowledged once sink_look() calls that mark
 * safe; pending.h does the waiting.  Output is safe
 *
 *	in a pipe or terminal	once it is written		plain.c
 *	in a pipe, with -u	once the reader reads on	reader.c
 *	in a regular file	after a sync			file.c
 *	in the file of --into	after a commit			file.c, into/
 *	in a pipe to qpush	once qpush has stored it	qpush.c, chain/
 *
 * Units:   Marks never decrease.  Where a sink can make a part of some output
 *          safe, an earlier byte has the mark less the distance between them.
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
#include "lib/clock.h"

enum sink_kind { SINK_PLAIN, SINK_READER, SINK_FILE, SINK_INTO, SINK_QPUSH };

struct sink_options {
	struct into *into;	/* It replaces stdout; or NULL. */
	bool syncs_file;	/* A regular file may be synced. */
	bool shares_syncs;	/* Marks come too often for a sync each. */
	bool awaits_qpush;	/* Acknowledgements may wait for a qpush. */
	bool follows_reader;	/* This is -u. */
	bool could_follow;	/* The other options would allow -u. */
	bool quiet;
};

enum sink_turn {
	SINK_GO,
	SINK_WAIT,		/* Ask again by sink_deadline(). */
	SINK_STOP,		/* The reader has left, or qpop must stop. */
};

struct sink_news {
	uint64_t safe;		/* The marks so far are safe up to this one. */
	bool is_final;		/* No further mark will become safe. */
};

/* Choose the kind.  This waits while a qpush at standard output starts. */
void	sink_open(const struct sink_options *options);
void	sink_close(void);

/* The kind changes to SINK_QPUSH if a qpush starts late. */
enum sink_kind sink_kind(void);

/* --- writing ------------------------------------------------------------- */

/* How many messages are worth taking now?  With 0, the reader is behind. */
uint64_t sink_appetite(void);

/*
 * May the output of this many messages begin?  is_last is for one message after
 * which no output is ready.  Without is_last, the caller promises more output.
 * With 0 messages, ask whether the held-back end of the last one may follow.
 */
enum sink_turn sink_begin(size_t messages_cnt, bool is_last);

/* Is that promise open?  Then even a signal allows one more message. */
bool	sink_needs_last_message(void);

/* As write(2).  After EINTR and EAGAIN the sink has not failed. */
ssize_t	sink_write(const void *data, size_t len);

/* The output of this many further messages is written. */
void	sink_end(size_t messages_cnt);

/* How many messages has sink_end() been told of in all? */
uint64_t sink_count_messages(void);

/*
 * The last len bytes that were written begin a record that will never be
 * complete.  A regular file loses them again, or the user is told.
 */
void	sink_break_off(uint64_t len);

/*
 * Return the mark for output that has ended.  len is the least number of its
 * bytes; printed_since counts those that have been written after it.
 */
uint64_t sink_mark(uint64_t len, uint64_t printed_since);

/*
 * A command that writes to the sink itself may ignore a broken pipe, and still
 * succeed.  Return its mark, or one that will never be safe.
 */
uint64_t sink_doubt_mark(uint64_t mark);

/* --- waiting ------------------------------------------------------------- */

/* Do what is due, such as a sync.  Call this in each turn of a loop. */
void	sink_step(void);

/* Report how far the output of one queue's messages is safe. */
void	sink_look(struct chain_link *link, struct sink_news *news);

/* Must a write that blocks be interrupted now and then, for sink_step()? */
bool	sink_watches_reader(void);

/* Under -u, was some of our output in the pipe when the sink last looked? */
bool	sink_is_behind(void);

/* Nothing can be written until more is safe, so waiting gains nothing. */
void	sink_hurry(void);

/* This descriptor gets an event with each news; or it is -1. */
int	sink_fd(void);

/* The time by which sink_step() must be called again, or MONO_NEVER. */
struct mono sink_deadline(bool marks_wait);

/* Without an event loop: sleep until that time, an event or a signal. */
void	sink_wait(void);

/* qpop was told to stop.  Further calls change nothing. */
void	sink_interrupt(void);

/* Wait no longer for a reader, and count no more output as safe for it. */
void	sink_give_up(void);

/* --- failures ------------------------------------------------------------ */

/*
 * Is a write likely to fail, because the reader has left or the disk is almost
 * full?  Many programs ignore such a failure, so they must not write there.
 */
bool	sink_is_at_risk(void);

/* This is the first message that returns to its queue because of the sink. */
void	sink_report_return(const struct chain_link *link, uint64_t seq);

/* The exit status for a failed write or sync, or 0. */
int	sink_error(void);

/* Has the reader of a pipe left, with output that it never got? */
bool	sink_has_lost_reader(void);

/* Have messages returned because qpush did not confirm them? */
bool	sink_has_lost_qpush(void);

/* Is any of these three true? */
bool	sink_has_failed(void);

#endif /* CMD_QPOP_SINK_SINK_H */
