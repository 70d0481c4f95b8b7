/*
 * store: batches into the queue.  A batch that finds no room is cut: what
 * fits is stored, the rest waits.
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
#include "lib/chain/confirm.h"
#include "lib/cli/progress.h"
#include "lib/cli/quote.h"
#include "lib/qcli/diagnostics.h"
#include "lib/qpipe/fingerprint.h"
#include "lib/qpipe/presence.h"
#include "lib/queue/admin.h"

/* qpush waits at least this long for a lock, whatever -W is. */
#define PATIENCE_NS	(2 * NUM_NS_PER_S)
#define SAY_NS		NUM_NS_PER_S	/* a shorter wait needs no word */
/* The bytes of finished messages are freed only after some quiet seconds. */
#define FREE_BYTES_NS	(5 * NUM_NS_PER_S)

static int
fail_queue(const struct store *s, int errnum, struct failure *f)
{
	const char *path = s->o->path, *why = queue_why(errnum);
	int status = queue_status(errnum);

	if (s->beyond > 0 && status != EX_NOINPUT)
		return fail(f, EX_UNKNOWN, "%s: %s; of the next ones %" PRIu64
		    " are stored too", path, why, s->beyond);
	/* Scripts may compare the error, so only a terminal gets the advice. */
	if (errnum == ESHUTDOWN && isatty(STDERR_FILENO))
		return fail(f, status, "%s: %s; to open it, type: qctl open %s",
		    path, why, quote_path(path));
	return fail(f, status, "%s: %s", path, why);
}

/* Let a qpop that reads standard output know whether to wait for us. */
static void
show_state(const struct store *s, enum presence state)
{
	if (s->o->print_seq)
		state = PRESENCE_UNRELATED;
	presence_show(state, s->q);
}

/* Let qpop see that one more try has found no room. */
static void
show_refusal(struct store *s)
{
	confirm_show_full(true);
	s->refusals++;
	if (s->refusals % 2 == 0)
		show_state(s, PRESENCE_FULL);
	else
		show_state(s, PRESENCE_STILL_FULL);
}

int
store_open(struct store *s, const struct options *o, struct failure *f)
{
	*s = (struct store){ .o = o };
	show_state(s, PRESENCE_OPENING);
	if (queue_open(&s->q, o->path, QUEUE_MAKE, o->quiet ?
	    queue_warn_once : queue_warn_slow, o->path) == -1)
		return fail_queue(s, errno, f);
	show_state(s, PRESENCE_PUSHING);
	confirm_show_queue(fingerprint_queue(s->q, o->path));
	queue_limits(s->q, &s->limits);
	return 0;
}

void
store_close(struct store *s)
{
	queue_close(s->q);
	free(s->seqs);
	*s = (struct store){ 0 };
}

static int
make_seqs(struct store *s, size_t cnt, struct failure *f)
{
	bool is_needed = s->o->print_seq || own_id_is_watched(s->o);
	uint64_t *p;

	if (!is_needed || cnt <= s->seqs_cap)
		return 0;
	if ((p = reallocarray(s->seqs, cnt, sizeof(*p))) == NULL)
		return fail_errno(f, "cannot keep the sequence numbers", errno);
	s->seqs = p;
	s->seqs_cap = cnt;
	return 0;
}

static void
say_waiting(struct store *s, bool on)
{
	if (s->waiting == on)
		return;
	s->waiting = on;
	s->compacted = false;
	queue_waiting(s->q, on);
	if (!on) {
		show_state(s, PRESENCE_PUSHING);
		confirm_show_full(false);
	}
	s->deadline = on ? mono_after(s->o->wait_ns) : MONO_NEVER;
	s->say_at = on && !s->o->quiet ? mono_after(SAY_NS) : MONO_NEVER;
	s->clogged_at = MONO_NEVER;
}

/* The user may not know that there is a limit. */
static void
say_full(struct store *s)
{
	uint64_t most = s->limits.max_messages, room = queue_room(s->q);

	if (!mono_passed(s->say_at))
		return;
	s->say_at = MONO_NEVER;
	if (most != 0 && room < most)
		warnx("%s: the queue is full (%" PRIu64 " of %" PRIu64
		    " messages); waiting for room", s->o->path, most - room,
		    most);
	else
		warnx("%s: the queue is full; waiting for room", s->o->path);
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
 * No consumer can make room in a queue that dead letters fill.  One look proves
 * nothing, because the last other message may have left since our last try.
 * On a server, dead letters take no room.
 */
static void
say_clogged(struct store *s)
{
	int64_t proof_ns = s->limits.max_bytes != 0 ? FREE_BYTES_NS : SAY_NS;
	struct queue_stats stats;

	if (s->o->quiet || s->said_clogged || !queue_is_directory(s->o->path))
		return;
	if (!has_only_dead_letters(s->q, &stats)) {
		s->clogged_at = MONO_NEVER;
		return;
	}
	s->clogged_at = mono_earlier(s->clogged_at, mono_after(proof_ns));
	if (mono_passed(s->clogged_at)) {
		s->said_clogged = true;
		warnx("%s: dead letters fill the queue; waiting until they are "
		    "requeued or removed", s->o->path);
		for (size_t i = 0; i < stats.groups_cnt; i++)
			queue_warn_dead(s->o->path, stats.groups[i].name,
			    stats.groups[i].dead);
	}
	free(stats.groups);
}

/* Push, if there is room for all that is going to follow. */
static int
try_push(struct store *s, struct queue_batch *b, int flags, bool first,
    struct queue_pushed *pushed)
{
	int rc, errnum;

	if (first && s->need > 0 && queue_room(s->q) < s->need) {
		errno = EAGAIN;
		return -1;
	}
	own_id_find(s, b);
	rc = queue_push(s->q, b, flags, pushed, s->seqs);
	errnum = errno;
	if (rc == 0)
		own_id_note(s, pushed);
	surprise_check_discards(s, pushed);
	errno = errnum;
	return rc;
}

/* Is it worth waiting, or trying with fewer messages? */
static bool
no_room(const struct store *s, const struct queue_batch *b, bool first,
    int errnum)
{
	if (errnum == EAGAIN)
		return true;
	/*
	 * More than the limits allow can be stored in parts; an atomic push
	 * that began may have lost its room to another producer.
	 */
	return errnum == EMSGSIZE && (s->o->atomic ? !first : b->count > 1);
}

static struct mono
choose_lock_deadline(const struct options *o)
{
	if (o->wait_ns < 0)
		return MONO_NEVER;
	return mono_after(MAX(o->wait_ns, PATIENCE_NS));
}

int
store_push(struct store *s, struct queue_batch *b, int flags, bool first,
    struct queue_pushed *pushed, struct failure *f)
{
	struct mono deadline = choose_lock_deadline(s->o);

	*pushed = (struct queue_pushed){ 0 };
	if (s->o->nosync)
		flags |= QUEUE_PUSH_NOSYNC;
	if (s->o->resume)
		flags |= QUEUE_PUSH_RESUME;
	else if (s->o->json && s->o->id_field.kind == FIELD_NONE)
		flags |= QUEUE_PUSH_MOVED;
	if ((flags & QUEUE_PUSH_MOVED) != 0 && confirm_is_wanted())
		flags |= QUEUE_PUSH_CHAINED;
	if (maker_has_undated_ids())
		flags |= QUEUE_PUSH_UNDATED;
	if (queue_batch_has_ids(b) && announce_ids(s->o, deadline, f) == -1)
		return -1;
	queue_patience(s->q, deadline);
	for (;;) {
		/* Then looked: room that appears later ends store_wait(). */
		if (s->waiting && queue_arm(s->q) == -1)
			return fail_queue(s, errno, f);
		if (try_push(s, b, flags, first, pushed) == 0)
			return 0;
		if (!no_room(s, b, first, errno)) {
			if (pushed->done > 0 || pushed->beyond > s->beyond)
				s->beyond = pushed->beyond;
			return fail_queue(s, errno, f);
		}
		if (pushed->done > 0)
			say_waiting(s, false);	/* a new wait */
		if (s->waiting)
			return 1;
		say_waiting(s, true);
		if (pushed->done > 0)
			return 1;
	}
}

int
store_wait(struct store *s, struct failure *f)
{
	int rc = s->o->nameless ? nameless_make_room(s) : 0;

	if (rc == -1)
		return fail_queue(s, errno, f);
	if (rc == 1)
		return 0;
	if (qpush_signal() != 0)
		return fail_queue(s, EAGAIN, f);
	say_full(s);
	say_clogged(s);
	show_refusal(s);
	if (queue_wait(s->q, 0, nameless_fd(), s->deadline) == 0)
		return 0;
	if (errno == EINTR || errno == EPIPE)
		return 0;		/* looked at above */
	return fail_queue(s, errno == ETIMEDOUT ? EAGAIN : errno, f);
}

/* So many more are stored, and their numbers known. */
static int
count_stored(struct store *s, const struct queue_pushed *pushed,
    uint64_t count, struct failure *f)
{
	s->stored += count;
	confirm_show_stored(s->stored);
	/* Of an atomic push in parts the last one speaks for itself only. */
	if (s->need == 0)
		s->duplicates += count - pushed->stored;
	surprise_check_ids(s);
	own_id_report(s);
	if (!s->o->print_seq)
		return 0;
	progress_erase();
	for (uint64_t i = 0; i < count; i++)
		printf("%" PRIu64 "\n", s->seqs == NULL ? pushed->seq + i :
		    s->seqs[i]);
	if (fflush(stdout) == EOF)
		return fail(f, EX_IOERR, "stdout: %s",
		    strerror(errno));
	return 0;
}

static int
commit(struct store *s, const struct queue_pushed *pushed, uint64_t count,
    struct failure *f)
{
	if (!s->o->nosync && queue_push_commit(s->q, pushed) == -1)
		return fail_queue(s, errno, f);
	return count_stored(s, pushed, count, f);
}

int
store_commit(struct store *s, const struct queue_pushed *pushed,
    uint64_t count, struct failure *f)
{
	say_waiting(s, false);
	return commit(s, pushed, count, f);
}

/*
 * Have on stable storage, and count, what was left for later; also in the middle
 * of a wait for room, which goes on.
 */
static int
settle_owed(struct store *s, struct failure *f)
{
	struct queue_pushed owed = s->owed;
	uint64_t cnt = s->owed_cnt;

	s->owed_cnt = 0;
	s->owed_batches = 0;
	return cnt == 0 ? 0 : commit(s, &owed, cnt, f);
}

/*
 * So many messages were appended.  One sync covers all before it, so it waits for
 * batches that are there already, while the disk begins to write the first ones.
 */
static int
owe(struct store *s, const struct queue_pushed *pushed, uint64_t count,
    bool more, struct failure *f)
{
	struct queue_pushed *owed = &s->owed;

	say_waiting(s, false);
	if (s->owed_cnt == 0) {
		*owed = *pushed;
	} else {		/* lost_gen stays: it says what was lost since */
		owed->stored += pushed->stored;
		if (owed->end < pushed->end)
			owed->end = pushed->end;
	}
	s->owed_cnt += count;
	if (more && ++s->owed_batches < BATCHES_MAX && !s->o->print_seq)
		return 0;
	return settle_owed(s, f);
}

/*
 * Of so many messages that found no room, how many to try instead; 0: wait.
 * Room for messages is known; in bytes, or of a key, it is found by halving.
 * One with an id may be there already, and then needs none.
 */
static uint32_t
fitting(struct store *s, uint32_t count)
{
	uint64_t room = queue_room(s->q);

	if (room == 0 && count > 1 && may_have_ids(s->o))
		return 1;
	return room < count ? (uint32_t)room : count / 2;
}

/* Store the first count messages of b, and remove them: 1 no room, 0, -1. */
static int
store_some(struct store *s, struct queue_batch *b, uint32_t count, bool more,
    struct queue_batch *head, struct failure *f)
{
	struct failure later;
	struct queue_pushed pushed;
	struct queue_batch *all = count == b->count ? b : head;
	int rc;

	if (all == head && queue_batch_head(b, count, head) == -1)
		return fail_errno(f, "cannot buffer the messages", errno);
	rc = store_push(s, all, 0, true, &pushed, f);
	if (rc == 0 || pushed.done > 0 || pushed.beyond > s->beyond)
		s->beyond = pushed.beyond;
	/* Nobody can make room for messages that nobody sees yet. */
	if (rc != 0 && settle_owed(s, rc == 1 ? f : &later) == -1)
		return -1;
	if (rc == 0)
		rc = owe(s, &pushed, count, more, f);
	else if (pushed.done > 0) {
		if (count_stored(s, &pushed, pushed.done, f) == -1)
			return -1;
		queue_batch_drop(b, (uint32_t)pushed.done);
	}
	if (rc == 0)
		queue_batch_drop(b, count);
	return rc;
}

int
store_batch(struct store *s, struct queue_batch *b, bool more,
    struct failure *f)
{
	struct queue_batch head;
	uint32_t fits = b->count;
	int rc = 0;

	queue_batch_init(&head);
	if (make_seqs(s, b->count, f) == -1)
		return -1;
	while (b->count > 0) {
		rc = store_some(s, b, fits, more, &head, f);
		if (rc == 1) {
			fits = fitting(s, fits < b->count ? fits : b->count);
			if (fits > 0)
				continue;
			rc = store_wait(s, f);
		}
		if (rc == -1)
			break;
		fits = b->count;
	}
	say_waiting(s, false);
	queue_batch_release(&head);
	queue_limits(s->q, &s->limits);
	return rc;
}

int
store_whole(struct store *s, struct queue_batch *b, struct failure *f)
{
	struct queue_pushed pushed;
	uint32_t count = b->count;
	int rc;

	if (make_seqs(s, count, f) == -1)
		return -1;
	do {
		rc = store_push(s, b, QUEUE_PUSH_WHOLE, true, &pushed, f);
		if (rc == 1 && store_wait(s, f) == -1)
			rc = -1;
	} while (rc == 1);
	if (rc == 0)
		rc = store_commit(s, &pushed, count, f);
	say_waiting(s, false);
	return rc;
}
