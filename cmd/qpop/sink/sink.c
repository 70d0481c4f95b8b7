/* sink: choose the kind of output, write to it, and track its failures. */

#include "sink.h"

#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <assert.h>
#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <unistd.h>

#include "inside.h"
#include "undo_partial_write.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* XFS, for one, refuses writes before it shows no room at all. */
#define FULL_DISK_ROOM	(64U << 10)

static const struct sink_operations *const kinds[] = {
	[SINK_PLAIN] = &plain_operations,
	[SINK_UNBUFFERED] = &unbuffered_operations,
	[SINK_FILE] = &file_operations,
	[SINK_INTO] = &file_operations,
	[SINK_QPUSH] = &qpush_operations,
};

static struct sink sink;
static const struct sink_operations *operations = &plain_operations;

static mode_t
find_type_of_stdout(void)
{
	struct stat st;

	if (fstat(STDOUT_FILENO, &st) == -1)
		return 0;
	return st.st_mode & S_IFMT;
}

/* Should a person be told about -u if the reader is slow? */
static bool
may_warn_of_slow_reader(const struct sink_options *options)
{
	return options->could_follow && !options->quiet &&
	    sink.stdout_type == S_IFIFO && isatty(STDERR_FILENO);
}

static void
switch_to_kind(enum sink_kind kind)
{
	sink.kind = kind;
	sink.watches_reader = kind == SINK_UNBUFFERED ||
	    (kind == SINK_PLAIN && may_warn_of_slow_reader(&sink.options));
	operations = kinds[kind];
	if (operations->open != NULL)
		operations->open(&sink);
}

static enum sink_kind
choose_kind(const struct sink_options *options)
{
	mode_t type = sink.stdout_type;

	if (options->into != NULL)
		return SINK_INTO;
	if (chain_is_connected())
		return SINK_QPUSH;
	if (options->syncs_file && type == S_IFREG)
		return SINK_FILE;
	if (options->follows_reader && type == S_IFIFO)
		return SINK_UNBUFFERED;
	return SINK_PLAIN;
}

void
sink_open(const struct sink_options *options)
{
	sink = (struct sink){ .options = *options };
	if (options->into == NULL)
		sink.stdout_type = find_type_of_stdout();
	if (options->awaits_qpush && options->into == NULL)
		chain_open(options->quiet);
	switch_to_kind(choose_kind(options));
}

void
sink_close(void)
{
	if (operations->close != NULL)
		operations->close(&sink);
	chain_close();
}

const struct sink_limits *
sink_limits(void)
{
	return &limits_of_kinds[sink.kind];
}

/* --- writing -------------------------------------------------------------- */

uint64_t
sink_count_wanted_messages(void)
{
	if (operations->count_wanted_messages == NULL)
		return UINT64_MAX;
	return operations->count_wanted_messages(&sink);
}

void
sink_set_output_forecast(enum sink_forecast forecast)
{
	if (operations->set_output_forecast != NULL)
		operations->set_output_forecast(&sink, forecast);
}

enum sink_turn
sink_ask_to_write(const struct sink_piece *piece, uint64_t *admitted_len)
{
	assert(piece->len > 0);
	*admitted_len = piece->len;
	if (operations->ask_to_write == NULL)
		return SINK_GO;
	return operations->ask_to_write(&sink, piece, admitted_len);
}

bool
sink_needs_one_more_message(void)
{
	return operations->needs_one_more_message != NULL &&
	    operations->needs_one_more_message();
}

bool
sink_may_block(void)
{
	return sink.kind != SINK_INTO && sink.stdout_type != S_IFREG;
}

static ssize_t
write_to_into_file(const void *data, size_t len)
{
	if (into_write(sink.options.into, data, len) == 0)
		return (ssize_t)len;
	sink.status = into_error(sink.options.into);
	errno = EIO;
	return -1;
}

static ssize_t
write_to_stdout(const void *data, size_t len)
{
	ssize_t done;
	int errnum;

	if (sink.stdout_type == S_IFREG)
		done = write_stdout_undoably(data, len);
	else
		done = write(STDOUT_FILENO, data, len);
	errnum = errno;
	if (done != -1 || errnum == EINTR || errnum == EAGAIN)
		return done;
	if (errnum == EPIPE) {
		sink.has_lost_reader = true;
	} else if (sink.status == 0) {
		warn("stdout");
		sink.status = EX_IOERR;
	}
	errno = errnum;
	return -1;
}

ssize_t
sink_write(const void *data, size_t len)
{
	ssize_t done;

	if (sink.kind == SINK_INTO)
		done = write_to_into_file(data, len);
	else
		done = write_to_stdout(data, len);
	if (done > 0) {
		sink.written += (uint64_t)done;
		sink.is_in_message = true;
	}
	if (done == -1 && errno != EINTR && errno != EAGAIN)
		sink.is_broken = true;
	return done;
}

void
sink_end_messages(size_t messages_cnt)
{
	sink.is_in_message = false;
	sink.messages_cnt += messages_cnt;
	if (operations->end_messages != NULL)
		operations->end_messages(&sink, messages_cnt);
}

uint64_t
sink_count_messages(void)
{
	return sink.messages_cnt;
}

void
sink_undo_partial_record(uint64_t len)
{
	assert(len <= sink.written);
	sink.has_abandoned_record = true;
	if (len > 0 && sink.stdout_type == S_IFREG &&
	    partial_write_undo(len) == -1)
		warnx("stdout: %" PRIu64 " bytes of an incomplete record are "
		    "left in the file; remove them before you append to it",
		    len);
}

uint64_t
sink_mark_output_end(const struct sink_output *output)
{
	uint64_t mark = SINK_SAFE_MARK;

	if (operations->mark_output_end != NULL)
		mark = operations->mark_output_end(&sink, output);
	sink.highest_mark = MAX(sink.highest_mark, mark);
	return mark;
}

/* --- waiting -------------------------------------------------------------- */

void
sink_step(void)
{
	chain_retry_connect();
	if (chain_is_connected() && sink.kind != SINK_QPUSH)
		switch_to_kind(SINK_QPUSH);
	if (operations->step != NULL)
		operations->step(&sink);
}

void
sink_poll_safe_mark(struct chain_link *link, struct sink_progress *progress)
{
	operations->poll_safe_mark(&sink, link, progress);
	sink.highest_safe_mark = MAX(sink.highest_safe_mark,
	    MIN(progress->safe, sink.highest_mark));
}

bool
sink_is_safe(uint64_t mark)
{
	return mark <= sink.highest_safe_mark;
}

bool
sink_watches_reader(void)
{
	return sink.watches_reader;
}

bool
sink_has_unread_output(void)
{
	return operations->has_unread_output != NULL &&
	    operations->has_unread_output(&sink);
}

void
sink_request_commit(void)
{
	if (operations->request_commit != NULL)
		operations->request_commit(&sink);
}

int
sink_confirmation_fd(void)
{
	return chain_fd();
}

struct mono
sink_deadline(bool marks_wait)
{
	if (operations->deadline == NULL)
		return MONO_NEVER;
	return operations->deadline(&sink, marks_wait);
}

void
sink_wait(void)
{
	struct pollfd progress = { .fd = sink_confirmation_fd(),
	    .events = POLLIN };
	int64_t left_ns = mono_left_ns(sink_deadline(true));
	struct timespec left = { .tv_sec = left_ns / NUM_NS_PER_S,
	    .tv_nsec = left_ns % NUM_NS_PER_S };

	(void)ppoll(&progress, 1, &left, NULL);
}

void
sink_interrupt(void)
{
	if (sink.is_interrupted)
		return;
	sink.is_interrupted = true;
	if (operations->interrupt != NULL)
		operations->interrupt(&sink);
}

void
sink_stop_awaiting_reader(void)
{
	sink.has_given_up = true;
}

/* --- failures ------------------------------------------------------------- */

static bool
has_reader_left(void)
{
	struct pollfd out = { .fd = STDOUT_FILENO };

	return poll(&out, 1, 0) == 1 &&
	    (out.revents & (POLLERR | POLLHUP)) != 0;
}

/*
 * The blocks that are reserved for root count as used, because ext4 adds blocks
 * to them that root cannot use either.  A file system without a size reports 0
 * blocks.
 */
static bool
has_disk_less_than(unsigned int room)
{
	struct statvfs disk;

	if (fstatvfs(STDOUT_FILENO, &disk) == -1 || disk.f_blocks == 0)
		return false;
	return disk.f_bavail < room && disk.f_bavail * disk.f_frsize < room;
}

bool
sink_is_write_likely_to_fail(void)
{
	if (sink.stdout_type == S_IFREG)
		return has_disk_less_than(SINK_ROOM_MIN);
	if (sink.stdout_type == S_IFIFO || sink.stdout_type == S_IFSOCK)
		return has_reader_left();
	return false;
}

bool
sink_is_disk_full(void)
{
	return sink.stdout_type == S_IFREG &&
	    has_disk_less_than(FULL_DISK_ROOM);
}

bool
sink_has_unconfirming_reader(void)
{
	if (sink.kind != SINK_PLAIN && sink.kind != SINK_UNBUFFERED)
		return false;
	return sink.stdout_type == S_IFIFO || sink.stdout_type == S_IFSOCK;
}

void
sink_detect_closed_reader(void)
{
	if (sink.is_broken || !sink_may_block() || !has_reader_left())
		return;
	sink.is_broken = true;
	sink.has_lost_reader = true;
}

bool
sink_is_broken(void)
{
	return sink.is_broken;
}

/* Sinks other than qpush have already reported their failure. */
void
sink_report_unconfirmed(const struct chain_link *link, uint64_t seq)
{
	if (sink.kind == SINK_QPUSH)
		chain_report_unconfirmed(link, sink.options.group_name, seq);
}

int
sink_error(void)
{
	return sink.status;
}

bool
sink_has_lost_reader(void)
{
	return sink.has_lost_reader;
}

bool
sink_has_lost_qpush(void)
{
	return chain_has_failed();
}

bool
sink_has_failed(void)
{
	return sink.status != 0 || sink.has_lost_reader || chain_has_failed();
}
