/*
 * mux: pass the standard output of parallel commands on in whole lines.
 *
 * Each slot has a channel, which gives each command a new pipe.  If a process
 * keeps that pipe after its job, the channel stays behind as an orphan, and is
 * copied until the pipe closes.
 *
 * Nothing here blocks: while our own reader is slow, the pipes fill up and the
 * commands wait.  A channel on which relay_connect() was never called is always
 * flushed.  Once the sink is broken, relay_copy() closes all pipes.
 */
#ifndef CMD_QPOP_IO_MUX_H
#define CMD_QPOP_IO_MUX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RELAY_LEFT_BEHIND	"output may be missing: a background process " \
	"that a job left behind can print no more; make the job wait for " \
	"that process, or redirect its output"

/* With this many orphans, the commands of a slot share one pipe. */
#define RELAY_ORPHANS_MAX	256U

struct relay;
struct relay_channel;

/* Returns NULL if there is no memory. */
struct relay *relay_open(bool is_serial);
/* Unless quiet, this warns of mixed binary output, and of remaining writers. */
void	relay_close(struct relay *relay, bool quiet);

/* A lack of memory ends the program. */
struct relay_channel *relay_open_channel(struct relay *relay);
void	relay_close_channel(struct relay_channel *channel);

/* The job's output is flushed.  Returns the channel for the next job. */
struct relay_channel *relay_renew_channel(struct relay_channel *channel);

/* Returns the descriptor for a command's stdout, which stays ours; or -1. */
int	relay_connect(struct relay_channel *channel);

/* The command has inherited that descriptor, or has failed to start. */
void	relay_hand_over(struct relay_channel *channel);

/* Can a process of this job still print?  With a shared pipe, this is false. */
bool	relay_has_writer(const struct relay_channel *channel);

/* Is so much in the pipe that its writer may be waiting for our reader? */
bool	relay_is_backed_up(const struct relay_channel *channel);

/* Count all bytes that were ever read from the channel's pipes. */
uint64_t relay_count_read(const struct relay_channel *channel);

/* Copy some output.  Returns true if more can be copied without waiting. */
bool	relay_copy(struct relay *relay);

/*
 * For a caller that uses no channel: write as much as the sink takes now, and
 * return the number of bytes.  If some are left, an event says when to go on.
 */
size_t	relay_write(struct relay *relay, const void *data, size_t len);

/*
 * Ask that the output so far be written out, up to its last newline or NUL.
 * With last_line, this includes the rest.
 */
void	relay_request_flush(struct relay_channel *channel, bool last_line);
bool	relay_is_flushed(const struct relay_channel *channel);

/* The bytes that were written after those of the completed flush. */
uint64_t relay_count_since_flush(const struct relay_channel *channel);

/* Did our stdout break before the latest flush of this channel was complete? */
bool	relay_lost_output(const struct relay_channel *channel);

#endif /* CMD_QPOP_IO_MUX_H */
