/* chain: learn from the qpush that reads our output how much it has stored. */

#include "chain.h"

#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "deadlock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/chain/confirmed_offset.h"
#include "lib/chain/pipe_socket.h"
#include "lib/cli/quote.h"
#include "lib/os/fd_passing.h"
#include "lib/qpipe/pipe_peer_startup.h"
#include "lib/qpipe/queue_fingerprint.h"

#define RETRY_NS	(50 * NUM_NS_PER_MS)
/* If one read takes longer, the reader counts as suspended. */
#define READ_NS		NUM_NS_PER_S
#define READ_SPINS	20
/* After this long without progress, we search for a deadlock. */
#define STALL_NS	NUM_NS_PER_S
#define GRACE_NS	(3 * NUM_NS_PER_S)

static char endpoint[PIPE_SOCKET_NAME_MAX];
static bool may_join, is_quiet, warned_of_wait;
static struct mono retry_at;

static int reader_fd = -1;
static bool is_proposer;		/* The reader is raftctl propose. */
/* These zeros are used until the reader sends its offsets. */
static struct confirmed_offsets empty_offsets;
static struct confirmed_offsets *offsets = &empty_offsets;
static bool reader_has_ended;
static uint64_t last_mark;
static uint64_t stopped_read_limit;	/* We gave up waiting for this read. */

static bool is_interrupted;
static struct mono give_up_at;
static bool has_failed;

/* --- positions ------------------------------------------------------------ */

static void
drain_socket(void)
{
	char byte;
	ssize_t got;

	do
		got = recv(reader_fd, &byte, 1, 0);
	while (got == 1);
	if (got == 0 || errno == ECONNRESET)
		reader_has_ended = true;
}

/* A reader that exits may close the pipe a moment before its socket. */
static bool
has_hung_up(void)
{
	struct pollfd hangups[] = {
		{ .fd = reader_fd },
		{ .fd = STDOUT_FILENO },
	};

	if (poll(hangups, 2, 0) > 0)
		reader_has_ended = true;
	return reader_has_ended;
}

/*
 * Find where the pipe's content ends.  During a read, bytes are neither
 * in the pipe nor counted; then *end is too high, and the result is false.
 */
static bool
estimate_pipe_end_offset(uint64_t *end)
{
	uint64_t read_before = offsets->read, read_limit;
	int unread;

	if (ioctl(STDOUT_FILENO, FIONREAD, &unread) == -1)
		err(EX_IOERR, "stdout");
	read_limit = offsets->read_limit;
	*end = read_limit + (uint64_t)unread;
	return read_limit == read_before;
}

/*
 * Return the offset at which the pipe's content ends.  A result that is too
 * high only delays an acknowledgement.
 */
static uint64_t
measure_pipe_end_offset(void)
{
	struct mono since = mono_now();
	uint64_t end;

	for (int tries = 0; !estimate_pipe_end_offset(&end); tries++) {
		if (mono_now().ns - since.ns > READ_NS || has_hung_up())
			stopped_read_limit = offsets->read_limit;
		if (stopped_read_limit == offsets->read_limit)
			break;
		if (tries >= READ_SPINS)
			pipe_peer_sleep_before_retry(since);
	}
	return end;
}

uint64_t
chain_mark_output_end(uint64_t len, uint64_t printed_since)
{
	uint64_t mark, relied_on;

	if (!chain_is_connected())
		return 0;
	mark = measure_pipe_end_offset();
	mark -= MIN(mark, printed_since);
	/* After our reader, another one may have emptied the pipe. */
	if (len > 0 && mark < last_mark + len && has_hung_up())
		mark = last_mark + len;
	last_mark = mark;
	relied_on = offsets->relied_on;
	while (relied_on < mark &&
	    !atomic_compare_exchange_weak(&offsets->relied_on, &relied_on,
	    mark))
		;
	if (is_interrupted)
		give_up_at = mono_after(GRACE_NS);
	return mark;
}

uint64_t
chain_void_mark_if_ended(uint64_t mark)
{
	if (has_hung_up() && mark <= offsets->stored)
		return UINT64_MAX;
	return mark;
}

/* --- joining -------------------------------------------------------------- */

static const char *
reader_program_name(void)
{
	return is_proposer ? "raftctl propose" : "qpush";
}

static void
receive_shared_offsets(void)
{
	struct pollfd greeted = { .fd = reader_fd, .events = POLLIN };
	char greeting;
	int fd;

	while (poll(&greeted, 1, -1) == -1 && errno == EINTR)
		;
	if (pass_receive(reader_fd, &greeting, 1, &fd, 1) == -1) {
		if (errno != EPIPE && errno != ECONNRESET)
			err(EX_OSERR, "cannot connect to %s",
			    reader_program_name());
		reader_has_ended = true;
		return;
	}
	offsets = confirmed_offsets_map(fd);
	if (offsets == NULL)
		err(EX_OSERR, "cannot connect to %s", reader_program_name());
	(void)close(fd);
	offsets->writers++;
	last_mark = measure_pipe_end_offset();
}

/*
 * Test for raftctl propose both before and after connecting, because it may
 * start or end in between.
 */
static void
try_connect_to_reader(void)
{
	bool had_proposer = is_stdout_reader_raftctl();

	retry_at = mono_after(RETRY_NS);
	reader_fd = pipe_socket_connect(endpoint);
	if (reader_fd == -1 && errno != EACCES)
		return;
	may_join = false;
	is_proposer = had_proposer || is_stdout_reader_raftctl();
	if (reader_fd != -1)
		receive_shared_offsets();
	else if (!is_quiet)
		warnx("%s runs as another user and cannot confirm; messages "
		    "are lost if it fails", reader_program_name());
}

/*
 * A try to connect follows each search for a starting reader, or one that has
 * just finished starting could be missed.
 */
void
chain_open(bool quiet)
{
	struct mono since = mono_now();
	bool is_starting = true;

	if (pipe_socket_make_name(endpoint, CONFIRMED_PROTOCOL,
	    STDOUT_FILENO) == -1)
		return;
	is_quiet = quiet;
	may_join = true;
	try_connect_to_reader();
	while (may_join && is_starting) {
		is_starting = pipe_peer_is_starting(STDOUT_FILENO, since);
		if (is_starting)
			pipe_peer_sleep_before_retry(since);
		try_connect_to_reader();
	}
}

void
chain_retry_connect(void)
{
	if (may_join && mono_passed(retry_at))
		try_connect_to_reader();
}

/* After a failure, the last record in the pipe may be incomplete. */
void
chain_close(void)
{
	if (chain_is_connected() && !has_failed)
		offsets->writers--;
}

bool
chain_is_connected(void)
{
	return reader_fd != -1;
}

bool
chain_is_reader_qpush(void)
{
	return chain_is_connected() && !is_proposer;
}

int
chain_fd(void)
{
	return reader_fd;
}

/* --- confirmations -------------------------------------------------------- */

void
chain_link_init(struct chain_link *link, const struct queue *queue,
    const char *path)
{
	*link = (struct chain_link){ .path = path, .waiting_fd = -1,
	    .fingerprint = fingerprint_queue(queue, path),
	    .search_at = MONO_NEVER };
}

void
chain_link_release(struct chain_link *link)
{
	if (link->waiting_fd != -1)
		(void)close(link->waiting_fd);
	link->waiting_fd = -1;
	link->search_at = MONO_NEVER;
}

static void
warn_of_full_downstream_queue(const struct chain_link *link)
{
	if (is_quiet || warned_of_wait)
		return;
	warned_of_wait = true;
	warnx("%s: waiting until qpush has stored the output; its queue is "
	    "full, and needs a running consumer or a higher limit", link->path);
}

/* Does qpush wait for room that only our acknowledgements can make? */
static bool
is_deadlocked(struct chain_link *link, uint64_t stored)
{
	bool is_full = offsets->is_full && stored < last_mark;

	if (!is_full || stored != link->stalled_at)
		chain_link_release(link);
	link->stalled_at = stored;
	if (!is_full || link->is_in_ring)
		return is_full;
	link->search_at = mono_earlier(link->search_at, mono_after(STALL_NS));
	if (!mono_passed(link->search_at))
		return false;
	chain_link_release(link);
	link->waiting_fd = deadlock_announce_wait(link->fingerprint,
	    offsets->queue);
	if (!deadlock_has_wait_path(offsets->queue, link->fingerprint)) {
		warn_of_full_downstream_queue(link);
		return false;
	}
	warnx("%s: full queues wait for each other; acknowledging messages "
	    "before qpush has stored them", link->path);
	chain_link_release(link);
	link->is_in_ring = true;
	return true;
}

void
chain_poll_confirmations(struct chain_link *link,
    struct chain_progress *progress)
{
	uint64_t end, stored;
	bool is_exact;

	*progress = (struct chain_progress){ .safe = UINT64_MAX };
	if (!chain_is_connected())
		return;
	/* Estimate first: an empty pipe counts only if the reader lives on. */
	is_exact = estimate_pipe_end_offset(&end);
	drain_socket();
	stored = offsets->stored;
	if (offsets->queue == link->fingerprint)
		return;
	if (reader_has_ended)
		chain_link_release(link);
	else if (is_deadlocked(link, stored) || (is_exact && end <= stored))
		return;
	progress->safe = stored;
	progress->is_final = reader_has_ended ||
	    (is_interrupted && mono_passed(give_up_at));
}

void
chain_limit_wait_after_signal(void)
{
	if (!is_interrupted)
		give_up_at = mono_after(GRACE_NS);
	is_interrupted = true;
}

/*
 * A server cannot cancel a message that was put back, and may deliver others
 * before it.  So a job postpones those, saves this one, and then stops qpop.
 */
static void
advise_removing_message(const struct chain_link *link, const char *group,
    uint64_t seq)
{
	const char *path = quote_path(link->path);
	const char *option = "", *argument = "";
	const char *goal = "remove it", *command = "qctl cancel", *job = "";

	if (strcmp(group, "main") != 0) {
		option = " -g ";
		argument = quote_word(group);
	}
	if (!queue_is_directory(link->path)) {
		goal = "move it into a file";
		command = "qpop -aq -r 0 -B 1s --lines";
		job = " sh -c '[ $Q_SEQ = $0 ] || exit 75; "
		    "cat >>refused && kill $PPID'";
	}
	if (link->has_batches)
		warnx("to %s, add its number to: %s%s%s %s%s", goal, command,
		    option, argument, path, job);
	else
		warnx("to %s: %s%s%s %s%s %" PRIu64, goal, command, option,
		    argument, path, job, seq);
}

void
chain_report_unconfirmed(const struct chain_link *link, const char *group,
    uint64_t seq)
{
	if (has_failed)
		return;
	has_failed = true;
	if (offsets->has_refused && link->has_batches)
		warnx("%s: %s stopped at message %" PRIu64 " or a later one "
		    "of its batch, which stays in the queue; look for the bad "
		    "one with qctl peek", link->path, reader_program_name(),
		    seq);
	else if (offsets->has_refused)
		warnx("%s: %s stopped at message %" PRIu64 ", which stays in "
		    "the queue with the later ones; see qctl peek%s",
		    link->path, reader_program_name(), seq,
		    is_proposer ? "" : " and qctl cancel");
	else
		warnx("%s: %s has not confirmed message %" PRIu64 ", which "
		    "stays in the queue with the later ones", link->path,
		    reader_program_name(), seq);
	if (offsets->has_refused && is_proposer)
		advise_removing_message(link, group, seq);
}

bool
chain_has_failed(void)
{
	return has_failed;
}
