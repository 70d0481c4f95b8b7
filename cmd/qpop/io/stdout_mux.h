/*
 * stdout_mux: pass the standard output of parallel commands on in whole lines.
 *
 * Each slot has a channel, which gives each command a new pipe.  If a process
 * keeps that pipe after its job, the channel remains as an orphan, and is
 * copied until the pipe closes.
 *
 * Nothing here blocks: while our own reader is slow, the pipes fill up and the
 * commands wait.  A channel on which mux_open_job_pipe() was never called is
 * always flushed.  Once the sink is broken, mux_forward_output() closes all
 * pipes.
 */
#ifndef CMD_QPOP_IO_STDOUT_MUX_H
#define CMD_QPOP_IO_STDOUT_MUX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MUX_LEFT_BEHIND	"output may be missing: a background process " \
	"that a job left behind can print no more; make the job wait for " \
	"that process, or redirect its output"

/* With this many orphans, the commands of a slot share one pipe. */
#define MUX_ORPHANS_MAX	256U

struct mux;
struct mux_channel;

/* Returns NULL if there is no memory. */
struct mux *mux_open(bool is_serial);
/* Unless quiet, this warns of mixed binary output, and of remaining writers. */
void	mux_close(struct mux *mux, bool quiet);

/* A lack of memory ends the program. */
struct mux_channel *mux_open_channel(struct mux *mux);
void	mux_close_channel(struct mux_channel *channel);

/* Once a job's output is flushed, return the channel for the next job. */
struct mux_channel *mux_renew_channel(struct mux_channel *channel);

/* Return the stdout for a command, or -1.  The channel owns the descriptor. */
int	mux_open_job_pipe(struct mux_channel *channel);

/*
 * Call this once the command has inherited its stdout, or has failed to start.
 */
void	mux_close_write_end(struct mux_channel *channel);

/* Can a process of this job still print?  With a shared pipe, this is false. */
bool	mux_has_writer(const struct mux_channel *channel);

/* Is so much in the pipe that its writer may be waiting for our reader? */
bool	mux_is_backed_up(const struct mux_channel *channel);

/* Count all bytes that were ever read from the channel's pipes. */
uint64_t mux_count_bytes_read(const struct mux_channel *channel);

/* Copy some output.  Returns true if more can be copied without waiting. */
bool	mux_forward_output(struct mux *mux);

/*
 * For a caller that uses no channel: write as much as the sink takes now, and
 * return the number of bytes.  If some are left, an event says when to go on.
 */
size_t	mux_write(struct mux *mux, const void *data, size_t len);

/*
 * Ask that the output so far be written out, up to its last newline or NUL.
 * With last_line, this includes the rest.
 */
void	mux_request_flush(struct mux_channel *channel, bool last_line);
bool	mux_is_flushed(const struct mux_channel *channel);

/* The bytes that were written after those of the completed flush. */
uint64_t mux_count_bytes_since_flush(const struct mux_channel *channel);

/* Did our stdout break before the latest flush of this channel was complete? */
bool	mux_has_lost_output(const struct mux_channel *channel);

#endif /* CMD_QPOP_IO_STDOUT_MUX_H */
