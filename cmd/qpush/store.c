/*
 * store: push batches to the queue, and sync them.  If a batch does not fit,
 * its first messages are stored, and the others wait for room.
 */

#include <sys/param.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "qpush.h"
#include "self_push_warning.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/chain/confirm_stored_input.h"
#include "lib/cli/progress.h"
#include "lib/cli/quote.h"
#include "lib/qcli/diagnostics.h"
#include "lib/qpipe/qpush_presence.h"
#include "lib/qpipe/queue_fingerprint.h"
#include "lib/queue/admin.h"

/* qpush waits at least this long for a lock, whatever -W is. */
#define LOCK_WAIT_MIN_NS	(2 * NUM_NS_PER_S)
/* A shorter wait for room is not reported. */
#define WARN_AFTER_NS		NUM_NS_PER_S
/* The bytes of finished messages are freed only after some quiet seconds. */
#define FREE_BYTES_NS	(5 * NUM_NS_PER_S)

static int
fail_with_queue_error(const struct store *store, int errnum,
    struct failure *failure)
{
	const char *path = store->options->path, *why = queue_strerror(errnum);
	int status = queue_exit_status(errnum);

	if (store->beyond > 0 && status != EX_NOINPUT)
		return fail(failure, EX_UNKNOWN,
		    "%s: %s; of the next ones %" PRIu64 " are stored too", path,
		    why, store->beyond);
	/* Scripts may compare the error, so only a terminal gets the advice. */
	if (errnum == ESHUTDOWN && isatty(STDERR_FILENO))
		return fail(failure, status, "%s: %s; to open it, type: qctl "
		    "open %s", path, why, quote_path(path));
	return fail(failure, status, "%s: %s", path, why);
}

/* Let a qpop that reads standard output know whether to wait for us. */
static void
publish_state_to_qpop(const struct store *store, enum presence state)
{
	if (store->options->print_seq)
		state = PRESENCE_UNRELATED;
	presence_publish_state(state, store->queue);
}

/* Let qpop see that one more try has found no room. */
static void
publish_queue_full(struct store *store)
{
	confirm_publish_queue_full(true);
	store->refusals++;
	if (store->refusals % 2 == 0)
		publish_state_to_qpop(store, PRESENCE_FULL);
	else
		publish_state_to_qpop(store, PRESENCE_STILL_FULL);
}

int
store_open(struct store *store, const struct options *options,
    struct failure *failure)
{
	*store = (struct store){ .options = options };
	publish_state_to_qpop(store, PRESENCE_OPENING);
	if (queue_open(&store->queue, options->path, QUEUE_MAKE,
	    options->quiet ? queue_print_one_time_warning : queue_print_warning,
	    options->path) == -1)
		return fail_with_queue_error(store, errno, failure);
	publish_state_to_qpop(store, PRESENCE_PUSHING);
	confirm_publish_queue_id(fingerprint_queue(store->queue,
	    options->path));
	queue_limits(store->queue, &store->limits);
	return 0;
}

void
store_close(struct store *store)
{
	queue_close(store->queue);
	free(store->seqs);
	*store = (struct store){ 0 };
}

static int
grow_seq_array(struct store *store, size_t cnt, struct failure *failure)
{
	bool is_needed = store->options->print_seq ||
	    self_push_is_possible(store->options);
	uint64_t *seqs;

	if (!is_needed || cnt <= store->seqs_cap)
		return 0;
	if ((seqs = reallocarray(store->seqs, cnt, sizeof(*seqs))) == NULL)
		return fail_errno(failure, "cannot keep the sequence numbers",
		    errno);
	store->seqs = seqs;
	store->seqs_cap = cnt;
	return 0;
}

static void
set_waiting_for_room(struct store *store, bool is_waiting)
{
	if (store->waiting == is_waiting)
		return;
	store->waiting = is_waiting;
	store->compacted = false;
	queue_set_awaiting_room(store->queue, is_waiting);
	if (!is_waiting) {
		publish_state_to_qpop(store, PRESENCE_PUSHING);
		confirm_publish_queue_full(false);
	}
	store->deadline = is_waiting ?
	    mono_after(store->options->wait_ns) : MONO_NEVER;
	store->warn_full_at = is_waiting && !store->options->quiet ?
	    mono_after(WARN_AFTER_NS) : MONO_NEVER;
	store->warn_dead_at = MONO_NEVER;
}

/* Warn once in each wait, since the user may not know of the queue's limit. */
static void
warn_if_still_full(struct store *store)
{
	uint64_t limit = store->limits.max_messages,
	    room = queue_room(store->queue);

	if (!mono_passed(store->warn_full_at))
		return;
	store->warn_full_at = MONO_NEVER;
	if (limit != 0 && room < limit)
		warnx("%s: the queue is full (%" PRIu64 " of %" PRIu64
		    " messages); waiting for room", store->options->path,
		    limit - room, limit);
	else
		warnx("%s: the queue is full; waiting for room",
		    store->options->path);
}

/* If this returns true, the caller frees stats->groups. */
static bool
has_only_dead_letters(struct queue *queue, struct queue_stats *stats)
{
	uint64_t depth;

	if (queue_depth(queue, 0, &depth) == -1 || depth > 0 ||
	    queue_stats(queue, stats) == -1)
		return false;
	if (stats->dead == 0)
		free(stats->groups);
	return stats->dead > 0;
}

/*
 * No consumer can make room in a queue that dead letters fill.  Warn only if
 * that state lasts, because the last other message may have left since our last
 * push.  On a server, dead letters take no room.
 */
static void
warn_if_full_of_dead_letters(struct store *store)
{
	int64_t grace_ns = store->limits.max_bytes != 0 ?
	    FREE_BYTES_NS : WARN_AFTER_NS;
	struct queue_stats stats;

	if (store->options->quiet || store->warned_of_dead ||
	    !queue_is_directory(store->options->path))
		return;
	if (!has_only_dead_letters(store->queue, &stats)) {
		store->warn_dead_at = MONO_NEVER;
		return;
	}
	store->warn_dead_at =
	    mono_earlier(store->warn_dead_at, mono_after(grace_ns));
	if (mono_passed(store->warn_dead_at)) {
		store->warned_of_dead = true;
		warnx("%s: dead letters fill the queue; waiting until they are "
		    "requeued or removed", store->options->path);
		for (size_t i = 0; i < stats.groups_cnt; i++)
			queue_warn_dead(store->options->path,
			    stats.groups[i].name, stats.groups[i].dead);
	}
	free(stats.groups);
}

/* Push the batch.  An atomic push begins only if all its messages fit. */
static int
try_push(struct store *store, struct queue_batch *batch, int flags, bool first,
    struct queue_pushed *pushed)
{
	int rc, errnum;

	if (first && store->atomic_cnt > 0 &&
	    queue_room(store->queue) < store->atomic_cnt) {
		errno = EAGAIN;
		return -1;
	}
	self_push_find_own_id(store, batch);
	rc = queue_push(store->queue, batch, flags, pushed, store->seqs);
	errnum = errno;
	if (rc == 0)
		self_push_record_duplicate(store, pushed);
	usage_warn_of_dropped_duplicate(store, pushed);
	errno = errnum;
	return rc;
}

/* Could the failed push succeed after a wait, or with fewer messages? */
static bool
is_lack_of_room(const struct store *store, const struct queue_batch *batch,
    bool first, int errnum)
{
	if (errnum == EAGAIN)
		return true;
	/*
	 * A batch that exceeds the limits can be stored in parts.  An atomic
	 * push that has begun may have lost its room to another producer.
	 */
	return errnum == EMSGSIZE &&
	    (store->options->atomic ? !first : batch->count > 1);
}

static struct mono
choose_lock_deadline(const struct options *options)
{
	if (options->wait_ns < 0)
		return MONO_NEVER;
	return mono_after(MAX(options->wait_ns, LOCK_WAIT_MIN_NS));
}

int
store_push(struct store *store, struct queue_batch *batch, int flags,
    bool first, struct queue_pushed *pushed, struct failure *failure)
{
	struct mono deadline = choose_lock_deadline(store->options);

	*pushed = (struct queue_pushed){ 0 };
	if (store->options->nosync)
		flags |= QUEUE_PUSH_NOSYNC;
	if (store->options->resume)
		flags |= QUEUE_PUSH_RESUME;
	else if (store->options->json &&
	    store->options->id_field.kind == FIELD_NONE)
		flags |= QUEUE_PUSH_MOVED;
	if ((flags & QUEUE_PUSH_MOVED) != 0 && confirm_is_wanted())
		flags |= QUEUE_PUSH_CHAINED;
	if (maker_saw_id_without_time())
		flags |= QUEUE_PUSH_UNDATED;
	if (queue_batch_has_ids(batch) &&
	    notify_parent_of_ids(store->options, deadline, failure) == -1)
		return -1;
	queue_set_deadline(store->queue, deadline);
	for (;;) {
		/*
		 * Arm before the push, so that store_wait_for_room() cannot
		 * miss room that appears after it.
		 */
		if (store->waiting && queue_prepare_wait(store->queue) == -1)
			return fail_with_queue_error(store, errno, failure);
		if (try_push(store, batch, flags, first, pushed) == 0)
			return 0;
		if (!is_lack_of_room(store, batch, first, errno)) {
			if (pushed->done > 0 || pushed->beyond > store->beyond)
				store->beyond = pushed->beyond;
			return fail_with_queue_error(store, errno, failure);
		}
		/* Progress restarts the time limit. */
		if (pushed->done > 0)
			set_waiting_for_room(store, false);
		if (store->waiting)
			return 1;
		set_waiting_for_room(store, true);
		if (pushed->done > 0)
			return 1;
	}
}

int
store_wait_for_room(struct store *store, struct failure *failure)
{
	int rc = store->options->nameless ? nameless_make_room(store) : 0;

	if (rc == -1)
		return fail_with_queue_error(store, errno, failure);
	if (rc == 1)
		return 0;
	if (qpush_caught_signal() != 0)
		return fail_with_queue_error(store, EAGAIN, failure);
	warn_if_still_full(store);
	warn_if_full_of_dead_letters(store);
	publish_queue_full(store);
	if (queue_wait(store->queue, 0, nameless_qpop_fd(),
	    store->deadline) == 0)
		return 0;
	/* The next call handles the signal, or the end of qpop. */
	if (errno == EINTR || errno == EPIPE)
		return 0;
	return fail_with_queue_error(store, errno == ETIMEDOUT ? EAGAIN : errno,
	    failure);
}

/* Count newly stored messages, confirm them to qpop, and obey --print-seq. */
static int
count_and_confirm_stored(struct store *store, const struct queue_pushed *pushed,
    uint64_t count, struct failure *failure)
{
	store->stored += count;
	confirm_publish_stored(store->stored);
	/*
	 * After an atomic push of several batches, pushed->stored covers only
	 * the last batch.
	 */
	if (store->atomic_cnt == 0)
		store->duplicates += count - pushed->stored;
	usage_warn_of_dedup_mistakes(store);
	self_push_warn(store);
	if (!store->options->print_seq)
		return 0;
	progress_erase();
	for (uint64_t i = 0; i < count; i++)
		printf("%" PRIu64 "\n", store->seqs == NULL ? pushed->seq + i :
		    store->seqs[i]);
	if (fflush(stdout) == EOF)
		return fail(failure, EX_IOERR, "stdout: %s",
		    strerror(errno));
	return 0;
}

static int
sync_and_confirm(struct store *store, const struct queue_pushed *pushed,
    uint64_t count, struct failure *failure)
{
	if (!store->options->nosync &&
	    queue_push_commit(store->queue, pushed) == -1)
		return fail_with_queue_error(store, errno, failure);
	return count_and_confirm_stored(store, pushed, count, failure);
}

int
store_commit(struct store *store, const struct queue_pushed *pushed,
    uint64_t count, struct failure *failure)
{
	set_waiting_for_room(store, false);
	return sync_and_confirm(store, pushed, count, failure);
}

/*
 * Sync and count the messages whose commit was deferred.  This does not end a
 * wait for room.
 */
static int
commit_unsynced(struct store *store, struct failure *failure)
{
	struct queue_pushed unsynced = store->unsynced;
	uint64_t cnt = store->unsynced_cnt;

	store->unsynced_cnt = 0;
	store->unsynced_batches = 0;
	return cnt == 0 ? 0 : sync_and_confirm(store, &unsynced, cnt, failure);
}

/*
 * Commit count appended messages, or defer that if another batch is ready.  One
 * sync then covers several batches, while the disk begins to write the first.
 */
static int
commit_or_defer(struct store *store, const struct queue_pushed *pushed,
    uint64_t count, bool more, struct failure *failure)
{
	struct queue_pushed *unsynced = &store->unsynced;

	set_waiting_for_room(store, false);
	if (store->unsynced_cnt == 0) {
		*unsynced = *pushed;
	} else {
		/* Keep the first lost_gen, to detect any loss since then. */
		unsynced->stored += pushed->stored;
		if (unsynced->end < pushed->end)
			unsynced->end = pushed->end;
	}
	store->unsynced_cnt += count;
	if (more && ++store->unsynced_batches < BATCHES_MAX &&
	    !store->options->print_seq)
		return 0;
	return commit_unsynced(store, failure);
}

/*
 * After count messages did not fit, return how many to try next, or 0 to wait.
 * The room under max-messages is known; under other limits it is found by
 * halving.  A message with an id is tried even in a full queue, because a
 * duplicate needs no room.
 */
static uint32_t
choose_smaller_count(struct store *store, uint32_t count)
{
	uint64_t room = queue_room(store->queue);

	if (room == 0 && count > 1 && may_have_ids(store->options))
		return 1;
	return room < count ? (uint32_t)room : count / 2;
}

/*
 * Store the first count messages, and remove them from the batch.  Return 0 on
 * success, 1 if the queue has no room, and -1 on error.
 */
static int
store_first_messages(struct store *store, struct queue_batch *batch,
    uint32_t count, bool more, struct queue_batch *head,
    struct failure *failure)
{
	struct failure ignored;
	struct queue_pushed pushed;
	struct queue_batch *part = count == batch->count ? batch : head;
	int rc;

	if (part == head && queue_batch_copy_first(batch, count, head) == -1)
		return fail_errno(failure, "cannot buffer the messages", errno);
	rc = store_push(store, part, 0, true, &pushed, failure);
	if (rc == 0 || pushed.done > 0 || pushed.beyond > store->beyond)
		store->beyond = pushed.beyond;
	/*
	 * Commit before waiting: consumers can only make room by taking
	 * messages that they see.
	 */
	if (rc != 0 &&
	    commit_unsynced(store, rc == 1 ? failure : &ignored) == -1)
		return -1;
	if (rc == 0)
		rc = commit_or_defer(store, &pushed, count, more, failure);
	else if (pushed.done > 0) {
		if (count_and_confirm_stored(store, &pushed, pushed.done,
		    failure) == -1)
			return -1;
		queue_batch_drop(batch, (uint32_t)pushed.done);
	}
	if (rc == 0)
		queue_batch_drop(batch, count);
	return rc;
}

int
store_batch(struct store *store, struct queue_batch *batch, bool more,
    struct failure *failure)
{
	struct queue_batch head;
	uint32_t fits = batch->count;
	int rc = 0;

	queue_batch_init(&head);
	if (grow_seq_array(store, batch->count, failure) == -1)
		return -1;
	while (batch->count > 0) {
		rc = store_first_messages(store, batch, fits, more, &head,
		    failure);
		if (rc == 1) {
			fits = choose_smaller_count(store,
			    fits < batch->count ? fits : batch->count);
			if (fits > 0)
				continue;
			rc = store_wait_for_room(store, failure);
		}
		if (rc == -1)
			break;
		fits = batch->count;
	}
	set_waiting_for_room(store, false);
	queue_batch_release(&head);
	queue_limits(store->queue, &store->limits);
	return rc;
}

int
store_batch_atomically(struct store *store, struct queue_batch *batch,
    struct failure *failure)
{
	struct queue_pushed pushed;
	uint32_t count = batch->count;
	int rc;

	if (grow_seq_array(store, count, failure) == -1)
		return -1;
	do {
		rc = store_push(store, batch, QUEUE_PUSH_WHOLE, true, &pushed,
		    failure);
		if (rc == 1 && store_wait_for_room(store, failure) == -1)
			rc = -1;
	} while (rc == 1);
	if (rc == 0)
		rc = store_commit(store, &pushed, count, failure);
	set_waiting_for_room(store, false);
	return rc;
}
