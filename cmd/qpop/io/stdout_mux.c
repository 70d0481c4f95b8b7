/*
 * stdout_mux: merge the output of parallel commands without mixing their lines.
 *
 * Bytes travel from a channel's pipe into its buffer, from there in whole lines
 * into one outgoing buffer, and then to stdout.  A line that is too long to
 * keep travels in pieces, while the other channels wait.
 */

#include "stdout_mux.h"

#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/queue.h>

#include <assert.h>
#include <err.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "epoll_events.h"
#include "cmd/qpop/sink/sink.h"
#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/cli/progress.h"

#define READ_SIZE	(64U << 10)
#define KEPT_LINE_MAX	(256U << 10)
#define OUTGOING_MAX	(64U << 10)
#define LINGER_MS	100

struct mux_channel {
	TAILQ_ENTRY(mux_channel) link;
	struct mux *mux;
	int read_fd, write_fd;	/* Our ends of the pipe, or -1. */
	uint64_t read_len;
	bool is_orphan;		/* No slot has this channel any more. */
	bool readable;		/* The pipe may hold data. */
	struct buf incoming;	/* These bytes are read, but not outgoing. */
	/* The offset in stdout after our latest bytes. */
	uint64_t queued_end;
	bool was_connected;
	bool is_binary;		/* The current job's output is not text. */

	bool flush_requested;	/* Some bytes to flush are not yet outgoing. */
	bool flush_last_line;
	size_t flush_unread;	/* Bytes that the flush has yet to read. */
	uint64_t flush_end;	/* The flush is complete at this offset. */
};

TAILQ_HEAD(mux_channels, mux_channel);

struct mux {
	struct buf outgoing;
	uint64_t written;	/* Bytes written to stdout so far. */
	/* The offset in stdout at which the last whole line or flush ended. */
	uint64_t record_end;
	/* The channel whose long line is partly outgoing, or NULL. */
	const struct mux_channel *in_mid_line;
	bool watches_stdout;
	bool stdout_writable;
	bool to_terminal;
	bool mixed_binary;	/* Other output has split some binary output. */
	bool is_serial;
	struct mux_channels channels;
	size_t orphans_cnt, orphans_max;
};

struct mux *
mux_open(bool is_serial)
{
	struct mux *mux = calloc(1, sizeof(*mux));
	size_t files_max = (size_t)sysconf(_SC_OPEN_MAX);

	if (mux == NULL)
		return NULL;
	mux->to_terminal = sink_may_block() && isatty(STDOUT_FILENO);
	mux->is_serial = is_serial;
	mux->orphans_max = MIN(MUX_ORPHANS_MAX, files_max / 16);
	TAILQ_INIT(&mux->channels);
	return mux;
}

/* Does a process that outlived its command still use the pipe? */
static bool
has_background_writer(const struct mux_channel *channel)
{
	struct pollfd pipe_end = { .fd = channel->read_fd, .events = POLLIN };

	if (channel->read_fd == -1)
		return false;
	/* A daemon that has just started may be about to close the pipe. */
	if (poll(&pipe_end, 1, LINGER_MS) == 0)
		return true;
	return (pipe_end.revents & POLLIN) != 0;
}

static void
free_orphaned_channel(struct mux_channel *channel)
{
	assert(channel->is_orphan);
	channel->mux->orphans_cnt--;
	TAILQ_REMOVE(&channel->mux->channels, channel, link);
	close_watched_fd(&channel->read_fd);
	buf_release(&channel->incoming);
	free(channel);
}

void
mux_close(struct mux *mux, bool quiet)
{
	struct mux_channel *channel, *next = NULL;
	bool left_behind = false;

	TAILQ_FOREACH_SAFE(channel, &mux->channels, link, next) {
		if (!left_behind)
			left_behind = has_background_writer(channel);
		free_orphaned_channel(channel);
	}
	if (left_behind && !quiet)
		warnx(MUX_LEFT_BEHIND);
	if (mux->mixed_binary && !quiet)
		warnx("binary output of parallel jobs was mixed, and may be "
		    "corrupt; -k keeps each job's output whole");
	buf_release(&mux->outgoing);
	free(mux);
}

struct mux_channel *
mux_open_channel(struct mux *mux)
{
	struct mux_channel *channel = malloc(sizeof(*channel));

	if (channel == NULL)
		err(EX_OSERR, NULL);
	*channel = (struct mux_channel){ .mux = mux, .read_fd = -1,
	    .write_fd = -1 };
	TAILQ_INSERT_TAIL(&mux->channels, channel, link);
	return channel;
}

void
mux_close_channel(struct mux_channel *channel)
{
	close_if_open(&channel->write_fd);
	channel->readable = channel->read_fd != -1;
	channel->is_orphan = true;
	channel->mux->orphans_cnt++;
}

int
mux_open_job_pipe(struct mux_channel *channel)
{
	if (channel->write_fd != -1)
		return channel->write_fd;
	if (events_make_pipe(&channel->read_fd, &channel->write_fd,
	    &channel->readable) == -1)
		return -1;
	/*
	 * Without -P, a job usually writes straight to the file.  Node's
	 * process.exit() drops output that does not fit into a pipe, so make
	 * the pipe as large as the room on an almost full disk.
	 */
	if (channel->mux->is_serial)
		(void)fcntl(channel->write_fd, F_SETPIPE_SZ, SINK_ROOM_MIN);
	channel->was_connected = true;
	return channel->write_fd;
}

static size_t
count_unread_bytes(const struct mux_channel *channel)
{
	int cnt = 0;

	if (channel->read_fd != -1)
		(void)ioctl(channel->read_fd, FIONREAD, &cnt);
	return (size_t)cnt;
}

void
mux_close_write_end(struct mux_channel *channel)
{
	if (channel->mux->orphans_cnt < channel->mux->orphans_max)
		close_if_open(&channel->write_fd);
}

bool
mux_has_writer(const struct mux_channel *channel)
{
	return channel->write_fd == -1 && pipe_has_writer(channel->read_fd);
}

bool
mux_is_backed_up(const struct mux_channel *channel)
{
	return count_unread_bytes(channel) >= PIPE_BUF;
}

uint64_t
mux_count_bytes_read(const struct mux_channel *channel)
{
	return channel->read_len;
}

struct mux_channel *
mux_renew_channel(struct mux_channel *channel)
{
	if (channel->write_fd != -1)
		return channel;
	if (mux_has_writer(channel) || count_unread_bytes(channel) > 0) {
		mux_close_channel(channel);
		return mux_open_channel(channel->mux);
	}
	close_watched_fd(&channel->read_fd);
	channel->readable = false;
	return channel;
}

/* --- our standard output -------------------------------------------------- */

/* Ask to be woken by a writable stdout only while output waits for it. */
static void
update_stdout_watch(struct mux *mux, bool waiting)
{
	if (waiting && !mux->watches_stdout)
		(void)events_watch(STDOUT_FILENO, EPOLLOUT,
		    &mux->stdout_writable);
	if (!waiting && mux->watches_stdout)
		events_unwatch(STDOUT_FILENO);
	mux->watches_stdout = waiting;
}

/* Closing the pipes tells the commands that nobody reads their output. */
static void
give_up_output(struct mux *mux)
{
	struct mux_channel *channel;

	TAILQ_FOREACH(channel, &mux->channels, link) {
		close_watched_fd(&channel->read_fd);
		close_if_open(&channel->write_fd);
	}
	mux->outgoing.len = 0;
	update_stdout_watch(mux, false);
}

/* Return how many of len bytes can be written without blocking. */
static size_t
count_writable_bytes(size_t len)
{
	struct pollfd out = { .fd = STDOUT_FILENO, .events = POLLOUT };

	if (!sink_may_block())
		return len;
	if (poll(&out, 1, 0) == 0)
		return 0;
	return MIN(len, PIPE_BUF);
}

size_t
mux_write(struct mux *mux, const void *data, size_t len)
{
	size_t done = 0;

	while (done < len && !sink_is_broken()) {
		const char *piece = (const char *)data + done;
		size_t piece_len = count_writable_bytes(len - done);
		ssize_t n;

		if (piece_len == 0)
			break;
		if (mux->to_terminal)
			progress_erase_before_output(piece, piece_len);
		n = sink_write(piece, piece_len);
		if (n == -1)
			break;
		done += (size_t)n;
		mux->written += (uint64_t)n;
	}
	update_stdout_watch(mux, done < len && !sink_is_broken());
	return done;
}

/* Output that was flushed is a whole record, even without a newline. */
static void
end_record_at_completed_flush(const struct mux_channel *channel)
{
	struct mux *mux = channel->mux;

	if (channel->flush_end <= mux->written)
		mux->record_end = MAX(mux->record_end, channel->flush_end);
}

static void
undo_half_written_record(struct mux *mux)
{
	const struct mux_channel *channel;

	TAILQ_FOREACH(channel, &mux->channels, link)
		end_record_at_completed_flush(channel);
	sink_undo_partial_record(mux->written - mux->record_end);
}

/* Returns whether anything was written. */
static bool
write_some_outgoing(struct mux *mux)
{
	struct buf *outgoing = &mux->outgoing;
	uint64_t start = mux->written;
	const unsigned char *newline;
	size_t done;

	if (outgoing->len == 0)
		return false;
	done = mux_write(mux, outgoing->data, outgoing->len);
	newline = memrchr(outgoing->data, '\n', done);
	if (newline != NULL)
		mux->record_end = start + (newline - outgoing->data) + 1;
	buf_drop(outgoing, done);
	if (sink_is_broken()) {
		undo_half_written_record(mux);
		give_up_output(mux);
	}
	return done > 0;
}

/* --- the channels --------------------------------------------------------- */

/* Returns whether anything was read. */
static bool
read_pipe(struct mux_channel *channel)
{
	struct buf *incoming = &channel->incoming;
	ssize_t n;

	if (!channel->readable || incoming->len >= KEPT_LINE_MAX)
		return false;
	if (buf_reserve(incoming, READ_SIZE) == -1)
		err(EX_OSERR, NULL);
	n = read(channel->read_fd, incoming->data + incoming->len, READ_SIZE);
	channel->readable = n == (ssize_t)READ_SIZE;
	if (n == 0)
		close_watched_fd(&channel->read_fd);
	if (n <= 0)
		return false;
	/* One event may announce both the last bytes and the end. */
	if (channel->is_orphan)
		channel->readable = true;
	channel->read_len += (uint64_t)n;
	incoming->len += (size_t)n;
	channel->flush_unread -= MIN((size_t)n, channel->flush_unread);
	return true;
}

/* A NUL alone proves nothing: grep -Z puts one into each line of text. */
static bool
looks_binary(const unsigned char *bytes, size_t len)
{
	if (memchr(bytes, '\0', len) == NULL)
		return false;
	for (size_t i = 0; i < len; i++)
		if (bytes[i] != '\0' && bytes[i] < '\a')
			return true;
	return false;
}

static void
move_to_outgoing(struct mux_channel *channel, size_t len)
{
	struct mux *mux = channel->mux;

	if (len == 0)
		return;
	if (!channel->is_binary)
		channel->is_binary = looks_binary(channel->incoming.data, len);
	else if (channel->queued_end != mux->written + mux->outgoing.len)
		mux->mixed_binary = true;
	if (buf_put(&mux->outgoing, channel->incoming.data, len) == -1)
		err(EX_OSERR, NULL);
	buf_drop(&channel->incoming, len);
	channel->queued_end = mux->written + mux->outgoing.len;
}

static void
move_lines_to_outgoing(struct mux_channel *channel)
{
	struct mux *mux = channel->mux;
	const struct buf *incoming = &channel->incoming;
	const unsigned char *newline;

	if (incoming->len == 0)
		return;
	newline = memrchr(incoming->data, '\n', incoming->len);
	if (newline != NULL) {
		move_to_outgoing(channel,
		    (size_t)(newline - incoming->data) + 1);
		mux->in_mid_line = NULL;
	}
	if (incoming->len >= KEPT_LINE_MAX)
		mux->in_mid_line = channel;
	if (mux->in_mid_line == channel)
		move_to_outgoing(channel, incoming->len);
}

static void
move_nul_records(struct mux_channel *channel)
{
	const struct buf *incoming = &channel->incoming;
	const unsigned char *nul;

	if (incoming->len == 0)
		return;
	nul = memrchr(incoming->data, '\0', incoming->len);
	if (nul != NULL)
		move_to_outgoing(channel, (size_t)(nul - incoming->data) + 1);
}

static void
advance_flush(struct mux_channel *channel)
{
	if (!channel->flush_requested || channel->flush_unread > 0)
		return;
	if (channel->flush_last_line) {
		move_to_outgoing(channel, channel->incoming.len);
		channel->mux->in_mid_line = NULL;
		channel->is_binary = false;
	} else {
		move_nul_records(channel);
	}
	channel->flush_requested = false;
	channel->flush_end = channel->queued_end;
}

/*
 * An orphan's job has ended, so nobody will flush a line that it has left
 * unfinished.  The other channels must not wait for the end of that line.
 */
static void
finish_orphan_if_closed(struct mux_channel *channel)
{
	channel->mux->in_mid_line = NULL;
	if (channel->read_fd != -1)
		return;
	move_to_outgoing(channel, channel->incoming.len);
	end_record_at_completed_flush(channel);
	free_orphaned_channel(channel);
}

bool
mux_forward_output(struct mux *mux)
{
	const struct mux_channel *in_mid_line = mux->in_mid_line;
	bool has_room = mux->outgoing.len < OUTGOING_MAX;
	struct mux_channel *channel, *next = NULL;
	bool advanced = false;

	if (sink_is_broken()) {
		give_up_output(mux);
		return false;
	}
	TAILQ_FOREACH_SAFE(channel, &mux->channels, link, next) {
		if (has_room && read_pipe(channel))
			advanced = true;
		if (mux->in_mid_line != NULL && mux->in_mid_line != channel)
			continue;
		move_lines_to_outgoing(channel);
		advance_flush(channel);
		if (channel->is_orphan)
			finish_orphan_if_closed(channel);
	}
	if (write_some_outgoing(mux))
		advanced = true;
	return advanced || mux->in_mid_line != in_mid_line;
}

void
mux_request_flush(struct mux_channel *channel, bool last_line)
{
	end_record_at_completed_flush(channel);
	channel->flush_requested = true;
	channel->flush_last_line = last_line;
	channel->flush_unread = count_unread_bytes(channel);
	if (channel->flush_unread > 0)
		channel->readable = true;
}

static bool
is_flush_complete(const struct mux_channel *channel)
{
	return !channel->flush_requested &&
	    channel->mux->written >= channel->flush_end;
}

bool
mux_is_flushed(const struct mux_channel *channel)
{
	return sink_is_broken() || is_flush_complete(channel);
}

uint64_t
mux_count_bytes_since_flush(const struct mux_channel *channel)
{
	uint64_t written = channel->mux->written;

	/* The job has printed nothing through this channel. */
	if (channel->queued_end == 0)
		return 0;
	/* A broken stdout leaves the flush incomplete. */
	if (channel->flush_requested)
		return written - MIN(written, channel->queued_end);
	return written - MIN(written, channel->flush_end);
}

/*
 * Assume a loss if the flush is incomplete, because a write to the closed pipe
 * leaves no trace, and the command may ignore its failure.
 */
bool
mux_has_lost_output(const struct mux_channel *channel)
{
	return sink_is_broken() && channel->was_connected &&
	    !is_flush_complete(channel);
}
