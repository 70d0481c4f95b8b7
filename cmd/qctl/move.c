/*
 * move: store the messages of one queue in another, and then finish them.
 *
 * A directory is browsed and its messages are cancelled, which reaches delayed
 * ones too.  A server has no delays and cannot cancel for one group, so there
 * the messages are taken and acknowledged.
 */

#include "qctl.h"

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <search.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "move_batch.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/progress.h"
#include "lib/cli/quote.h"
#include "lib/qcli/diagnostics.h"

#define QUIET_NS	NUM_NS_PER_S	/* A shorter wait is not reported. */
#define REDRAW_NS	(NUM_NS_PER_S / 5)

/* The old or the new queue of a move. */
struct move_end {
	const char *path;
	struct queue *q;
	struct queue_stats stats;	/* The figures before the move. */
};

struct move {
	const struct options *options;
	struct move_end from, to;
	uint32_t group;			/* The group to move messages from. */
	uint64_t max_message;		/* The size limit of the new queue. */
	/* The claim is NULL unless the old queue is on a server. */
	struct queue_claim *claim;
	struct move_batch batch;
	/* These two are sets of key hashes, for tsearch(3). */
	/* A message with this key stays in the old queue. */
	void *blocked_keys;
	/* A message in the batch has this key, and its id may be refused. */
	void *unsure_keys;
	uint64_t moved, total;
	/* The exit status of the first error, or 0. */
	int status;
	struct mono began_at;
	bool has_reported_full;
	bool has_warned_of_lost_wait;
};

static volatile sig_atomic_t caught_signal;

static void
stop_move_on_signal(int sig)
{
	caught_signal = sig;
	queue_interrupt();
}

static void
catch_signal(int sig)
{
	struct sigaction action = { .sa_handler = stop_move_on_signal,
	    .sa_flags = SA_RESETHAND }, old;

	if (sigaction(sig, NULL, &old) == 0 && old.sa_handler != SIG_IGN)
		(void)sigaction(sig, &action, NULL);
}

static bool
should_continue(const struct move *move)
{
	return move->status == 0 && caught_signal == 0;
}

/* --- progress and errors ------------------------------------------------- */

static void
draw_progress(const struct move *move)
{
	double seconds = (double)(mono_now().ns - move->began_at.ns) / 1e9;

	if (!progress_is_due())
		return;
	progress_show("qctl: %" PRIu64 " of %" PRIu64 " moved, %.0f/s",
	    move->moved, move->total, (double)move->moved / seconds);
}

static void
fail_move(struct move *move, const struct move_end *end)
{
	if (move->status == 0)
		move->status = queue_report_error(end->path, NULL);
}

/* --- messages that stay -------------------------------------------------- */

static int
compare_hashes(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

static bool
has_key(void *const *set, uint64_t key_hash)
{
	return tfind(&key_hash, set, compare_hashes) != NULL;
}

static void
add_key(void **set, uint64_t key_hash)
{
	uint64_t *copy;

	if (key_hash == 0 || has_key(set, key_hash))
		return;
	copy = malloc(sizeof(*copy));
	if (copy == NULL)
		err(EX_OSERR, NULL);
	*copy = key_hash;
	if (tsearch(copy, set, compare_hashes) == NULL)
		err(EX_OSERR, NULL);
}

static void
skip_message_and_block_key(struct move *move, uint64_t seq, uint64_t key_hash,
    const char *why)
{
	warnx("%s: message %" PRIu64 " stays: %s", move->from.path, seq, why);
	add_key(&move->blocked_keys, key_hash);
}

/* Returns why the message cannot move, or NULL. */
static const char *
explain_why_unmovable(const struct move *move,
    const struct queue_message *message, enum queue_state state)
{
	if (state == QUEUE_IN_FLIGHT)
		return "it is in flight";
	if (has_key(&move->blocked_keys, move_hash_key(message)))
		return "an earlier message of its key stays";
	if (message->payload_len > move->max_message)
		return "it is too large for the new queue";
	if (message->due_ns != 0 && move->to.stats.remote)
		return "a server cannot keep its delay";
	return NULL;
}

/* --- moving one batch ---------------------------------------------------- */

static int
remove_from_source_queue(struct move *move, const uint64_t *seqs, size_t cnt)
{
	static struct queue_disposition dispositions[MOVE_BATCH_MAX];
	static int errnums[MOVE_BATCH_MAX];

	if (move->claim != NULL) {
		for (size_t i = 0; i < cnt; i++)
			dispositions[i] =
			    (struct queue_disposition){ .seq = seqs[i],
			    .kind = QUEUE_ACK };
		return queue_settle_each(move->from.q, move->claim,
		    dispositions, cnt);
	}
	if (queue_cancel(move->from.q, move->group, seqs, errnums, cnt) == -1)
		return -1;
	for (size_t i = 0; i < cnt; i++) {
		if (errnums[i] == 0)
			continue;
		warnx("%s: message %" PRIu64 " was taken by a consumer during "
		    "the move, and may be processed twice", move->from.path,
		    seqs[i]);
	}
	return 0;
}

/*
 * From index `first` on, finish the stored messages in the old queue, and
 * report those that the new queue has refused.
 */
static void
remove_stored_report_refused(struct move *move, size_t first)
{
	uint64_t seqs[MOVE_BATCH_MAX];
	size_t cnt = 0;

	for (size_t i = first; i < move->batch.sent; i++) {
		const struct move_item *item = &move->batch.items[i];

		if (item->stored)
			seqs[cnt++] = item->seq;
		else
			skip_message_and_block_key(move, item->seq,
			    item->key_hash,
			    "another message has its id in the new queue");
	}
	if (cnt > 0 && remove_from_source_queue(move, seqs, cnt) == -1)
		fail_move(move, &move->from);
	else
		move->moved += cnt;
	draw_progress(move);
}

static void
wait_for_room(struct move *move, struct mono since, struct mono deadline)
{
	if (!move->has_reported_full && !move->options->quiet &&
	    mono_now().ns - since.ns >= QUIET_NS) {
		move->has_reported_full = true;
		warnx("%s: the queue is full; waiting for room", move->to.path);
	}
	if (mono_passed(deadline)) {
		errno = EAGAIN;
		fail_move(move, &move->to);
	} else if (queue_wait(move->to.q, 0, -1, deadline) == -1 &&
	    errno != EINTR && errno != ETIMEDOUT) {
		fail_move(move, &move->to);
	}
}

/* Send at least one message, unless an error or a signal ends the move. */
static void
send_when_room(struct move *move)
{
	struct mono since = mono_now(),
	    deadline = mono_after(move->options->wait_ns);

	while (should_continue(move)) {
		if (queue_prepare_wait(move->to.q) == 0 &&
		    move_batch_send(&move->batch) == 0)
			break;
		if (errno == EAGAIN) {
			queue_set_awaiting_room(move->to.q, true);
			wait_for_room(move, since, deadline);
		} else {
			fail_move(move, &move->to);
		}
	}
	queue_set_awaiting_room(move->to.q, false);
}

static void
flush_batch(struct move *move)
{
	struct move_batch *batch = &move->batch;

	while (batch->sent < batch->cnt && should_continue(move)) {
		size_t first = batch->sent;

		send_when_room(move);
		remove_stored_report_refused(move, first);
	}
	batch->cnt = batch->sent = 0;
	queue_batch_clear(&batch->unsent);
	tdestroy(move->unsure_keys, free);
	move->unsure_keys = NULL;
}

/* Turn the rest of a snooze or backoff into a delay in the new queue. */
static void
carry_over_retry_delay(struct move *move, struct queue_message *message)
{
	if (queue_due_left(move->from.q, message->ready_ns) <= 0)
		return;
	if (!move->to.stats.remote) {
		message->due_ns = message->ready_ns;
	} else if (!move->has_warned_of_lost_wait) {
		move->has_warned_of_lost_wait = true;
		warnx("%s: messages that wait for a retry are ready at once on "
		    "the server, which cannot keep a snooze or backoff",
		    move->from.path);
	}
}

static void
batch_or_skip_message(struct move *move, struct queue_message message,
    enum queue_state state)
{
	char id[QUEUE_ID_MAX];
	const char *obstacle;

	if (message.due_ns != 0 &&
	    queue_due_left(move->from.q, message.due_ns) <= 0)
		message.due_ns = 0;
	obstacle = explain_why_unmovable(move, &message, state);
	if (obstacle != NULL) {
		skip_message_and_block_key(move, message.seq,
		    move_hash_key(&message), obstacle);
		return;
	}
	if (state == QUEUE_DELAYED)
		carry_over_retry_delay(move, &message);
	if (message.id == NULL || message.id_passed_on) {
		queue_default_id(move->from.q, &message, id);
		message.id = id;
		message.id_len = strlen(id);
	} else {
		add_key(&move->unsure_keys, move_hash_key(&message));
	}
	if (move_batch_add(&move->batch, &message) == -1)
		fail_move(move, &move->to);
}

/* --- all messages -------------------------------------------------------- */

static void
move_from_directory(struct move *move)
{
	struct queue_message message;
	enum queue_state state;
	uint64_t pos = 0;

	while (should_continue(move)) {
		uint64_t before = pos;
		int rc = queue_browse(move->from.q, move->group, &pos, &message,
		    &state);

		if (rc == -1)
			fail_move(move, &move->from);
		if (rc != 1)
			break;
		if ((state & UNFINISHED) == 0)
			continue;
		if (move_batch_is_full(&move->batch) ||
		    has_key(&move->unsure_keys, move_hash_key(&message))) {
			flush_batch(move);
			/* The flush has invalidated the message; reread it. */
			pos = before;
		} else {
			batch_or_skip_message(move, message, state);
		}
	}
	flush_batch(move);
}

/*
 * A message that cannot move stays in flight until we close the queue's handle.
 */
static void
move_from_server(struct move *move)
{
	const struct queue_take how = { .max_messages = MOVE_BATCH_MAX,
	    .max_bytes = MOVE_BATCH_BYTES };
	struct queue *q = move->from.q;
	struct queue_message message;
	int64_t again_ns;
	int rc = 0;

	move->claim = queue_claim_open();
	if (move->claim == NULL)
		err(EX_OSERR, NULL);
	while (should_continue(move) && (rc = queue_take(q, move->group, &how,
	    move->claim, &again_ns)) == 1) {
		while (queue_claim_next(q, move->claim, &message) == 1)
			batch_or_skip_message(move, message, QUEUE_READY);
		flush_batch(move);
		queue_claim_release(move->claim);
	}
	if (rc == -1)
		fail_move(move, &move->from);
	queue_claim_close(move->claim);
}

/* Returns EX_OK only if the old queue can now be removed without a loss. */
static int
report_messages_left(const struct move_end *from)
{
	struct queue_limits limits;
	struct queue_stats stats;
	int status = EX_OK;

	if (queue_stats(from->q, &stats) == -1)
		return queue_report_error(from->path, NULL);
	for (size_t i = 0; i < stats.groups_cnt; i++) {
		const struct queue_group_stats *group = &stats.groups[i];

		if (group->depth > 0)
			warnx("%s: not everything was moved; messages that "
			    "stay in group %s: %" PRIu64,
			    from->path, group->name, group->depth);
		if (group->dead > 0)
			warnx("%s: not everything was moved; dead letters "
			    "that stay in group %s: %" PRIu64 "; see \"qctl "
			    "dead ls -g %s %s\"", from->path,
			    group->name, group->dead, group->name,
			    quote_path(from->path));
		if (group->depth + group->dead > 0)
			status = EX_NO;
	}
	free(stats.groups);
	queue_limits(from->q, &limits);
	if (status != EX_OK && stats.remote && limits.paused)
		warnx("%s: cannot move messages out of a NATS queue while it "
		    "is paused", from->path);
	return status;
}

static void
open_queue_with_stats(struct move_end *end, const char *path,
    enum queue_mode mode)
{
	end->path = path;
	end->q = open_queue(path, mode);
	if (queue_stats(end->q, &end->stats) == -1)
		exit_with_queue_error(path, NULL);
}

static void
close_queue_with_stats(struct move_end *end)
{
	free(end->stats.groups);
	queue_close(end->q);
}

/* A copy of a directory has the id of the original, but is another queue. */
static bool
is_same_queue(const struct move_end *a, const struct move_end *b)
{
	struct stat x, y;

	if (strcmp(queue_id(a->q), queue_id(b->q)) != 0)
		return false;
	if (stat(a->path, &x) == -1 || stat(b->path, &y) == -1)
		return true;
	return x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

static void
begin_move(struct move *move, const char *from, const char *to)
{
	struct queue_limits limits;

	open_queue_with_stats(&move->from, from, QUEUE_USE);
	move->group = find_group_or_exit(move->from.q, from,
	    move->options->group);
	open_queue_with_stats(&move->to, to, QUEUE_MAKE);
	if (is_same_queue(&move->from, &move->to))
		errx(EX_USAGE, "%s and %s are the same queue", from, to);
	if (queue_depth(move->from.q, move->group, &move->total) == -1)
		exit_with_queue_error(from, NULL);
	queue_limits(move->to.q, &limits);
	move->max_message = limits.max_message;
	move->batch.to = move->to.q;
	move->batch.group = move->to.stats.groups[0].group;
	queue_batch_init(&move->batch.unsent);
	move->began_at = mono_now();
	if (!move->options->quiet)
		progress_enable(REDRAW_NS);
	catch_signal(SIGINT);
	catch_signal(SIGTERM);
}

int
qctl_move(const struct options *options, int argc, char *argv[])
{
	static struct move move;

	(void)argc;
	move.options = options;
	begin_move(&move, argv[0], argv[1]);
	if (move.from.stats.remote)
		move_from_server(&move);
	else
		move_from_directory(&move);
	progress_erase();
	if (should_continue(&move))
		move.status = report_messages_left(&move.from);
	queue_batch_release(&move.batch.unsent);
	tdestroy(move.blocked_keys, free);
	close_queue_with_stats(&move.from);
	close_queue_with_stats(&move.to);
	if (!options->quiet)
		printf("%" PRIu64 "\n", move.moved);
	flush_output();
	if (caught_signal != 0)
		exit_by_signal(caught_signal);
	return move.status;
}
