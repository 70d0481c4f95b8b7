/* purge_cancel: purge all messages, or cancel some. */

#include "verbs.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/queue/nats/consume/retry_due_notes.h"

/* We survey the consumers again after cancelling this many messages. */
#define CANCEL_MAX	256U

int
jet_purge(struct queue *queue, uint32_t group, uint64_t *count)
{
	struct jet *q = jet_from_queue(queue);

	(void)group;
	if (q->settings.groups_cnt > 1)
		return queue_fail(ENOTSUP,
		    "a NATS queue can be purged only for all groups at once");
	if (jet_fetch_state(q) == -1)
		return -1;
	/*
	 * Purge up to a fixed number, so that a resent request spares new
	 * pushes.
	 */
	*count = q->messages;
	if (jet_purge_matching(q, q->stream, "", q->last_seq + 1, count) == -1)
		return -1;
	if (*count > 0)
		jet_mark_id_range_reusable(q, q->first_seq, q->last_seq);
	(void)notes_purge_if_queue_empty(q);
	return 0;
}

/* --- cancel -------------------------------------------------------------- */

struct cancel_target {
	bool has_id;
	bool was_delivered;		/* It waits for a retry, or runs. */
	struct jet_held held;
	struct mono safe_until;		/* See check_retry_still_waiting(). */
};

struct cancel_batch {
	const uint64_t *seqs;
	bool removes_delivered;	/* This pass is for delivered messages. */
	int *errnums;		/* A message with 0 is to be removed. */
	struct cancel_target targets[CANCEL_MAX];
};

static int
request_message_to_cancel(struct jet_call *call, const char *reply)
{
	struct cancel_batch *batch = call->arg;

	batch->errnums[call->index] = ENOMSG;
	if (batch->seqs[call->index] == 0)
		return JET_SKIP;
	return jet_request_message(call->q, batch->seqs[call->index], reply);
}

static int
record_cancel_target(struct jet_call *call, struct received *answer)
{
	struct cancel_batch *batch = call->arg;
	struct cancel_target *target = &batch->targets[call->index];
	struct queue_message message;
	struct jet_raw_message raw;
	unsigned int part;

	(void)answer;
	if (jet_unpack_message(call->q, &raw) == -1)
		return JET_FAIL;
	jet_decode_message(call->q, &raw, &message);
	part = jet_parse_partition(call->q, raw.subject, NULL);
	target->has_id = message.id != NULL;
	target->was_delivered =
	    raw.seq <= call->q->backlogs[part].last_delivered;
	target->held.delivery = (struct jet_delivery){ .seq = raw.seq,
	    .ts_ns = raw.ts_ns, .part = part };
	batch->errnums[call->index] = 0;
	return JET_DONE;
}

/* Refuse the delivered messages, except those that are known to wait. */
static int
refuse_running_jobs(struct jet *q, struct cancel_batch *batch, size_t cnt)
{
	for (size_t i = 0; i < cnt; i++) {
		struct cancel_target *target = &batch->targets[i];
		int waits;

		if (!target->was_delivered)
			continue;
		waits = check_retry_still_waiting(q, &target->held,
		    &target->safe_until);
		if (waits == -1)
			return -1;
		if (waits == 0)
			batch->errnums[i] = EREMOTE;
	}
	return 0;
}

static int
send_removal(struct jet_call *call, const char *reply)
{
	const struct cancel_batch *batch = call->arg;
	const struct cancel_target *target = &batch->targets[call->index];
	char text[64];

	if (batch->errnums[call->index] != 0 ||
	    target->was_delivered != batch->removes_delivered)
		return JET_SKIP;
	/* The server has been so slow that the wait is almost over. */
	if (target->was_delivered && mono_passed(target->safe_until)) {
		if (call->may_have_arrived)
			return fail_with_errno(EINPROGRESS);
		batch->errnums[call->index] = EREMOTE;
		return JET_SKIP;
	}
	snprintf(text, sizeof(text), JET_DELETE_FORMAT,
	    batch->seqs[call->index]);
	return jet_send_api(call->q, "STREAM.MSG.DELETE", call->q->stream, text,
	    reply);
}

/* Remove either the delivered messages or the others, and free their ids. */
static int
remove_messages(struct jet *q, struct cancel_batch *batch, size_t cnt,
    bool delivered)
{
	struct jet_call removal = { .arg = batch, .cnt = cnt,
	    .send = send_removal, .harmless_errno = ENOMSG, .is_api = true,
	    .changes_data = true };
	uint64_t seqs[CANCEL_MAX] = { 0 };
	size_t seqs_cnt = 0;

	batch->removes_delivered = delivered;
	if (jet_call_run(q, &removal) == -1)
		return -1;
	for (size_t i = 0; i < cnt; i++) {
		const struct cancel_target *target = &batch->targets[i];

		if (batch->errnums[i] != 0 ||
		    target->was_delivered != delivered)
			continue;
		if (delivered)
			notes_remove_for_cancelled(q, &target->held);
		if (target->has_id)
			seqs[seqs_cnt++] = batch->seqs[i];
	}
	jet_mark_ids_reusable(q, seqs, seqs_cnt);
	return 0;
}

static int
cancel_messages(struct jet *q, struct cancel_batch *batch, size_t cnt)
{
	struct jet_call lookup = { .arg = batch, .cnt = cnt,
	    .send = request_message_to_cancel,
	    .on_answer = record_cancel_target,
	    .harmless_errno = ENOMSG, .is_api = true };

	if (jet_fetch_backlogs(q, 1) == -1 || jet_call_run(q, &lookup) == -1)
		return -1;
	/*
	 * Delivered messages go last.  Removing one unblocks its partition, and
	 * a worker would at once get the next, which we may have to cancel too.
	 */
	if (remove_messages(q, batch, cnt, false) == -1 ||
	    refuse_running_jobs(q, batch, cnt) == -1)
		return -1;
	return remove_messages(q, batch, cnt, true);
}

int
jet_cancel(struct queue *queue, uint32_t group, const uint64_t *seqs,
    int *errnums, size_t cnt)
{
	struct jet *q = jet_from_queue(queue);

	(void)group;
	if (q->settings.groups_cnt > 1)
		return queue_fail(ENOTSUP, "a NATS queue can remove a message "
		    "only for all groups at once");
	/*
	 * When the last message of a subject is removed, removeSeqPerSubject()
	 * of version 2.9 keeps its number, and later hides the one before it.
	 */
	if (q->version == SERVER_2_9)
		return queue_fail(ENOTSUP, "cancel needs NATS server version "
		    "2.10.27 or later, because this version would skip another "
		    "message");
	for (size_t at = 0; at < cnt; at += CANCEL_MAX) {
		struct cancel_batch batch = { .seqs = seqs + at };

		batch.errnums = errnums + at;
		if (cancel_messages(q, &batch, MIN(cnt - at, CANCEL_MAX)) == -1)
			return -1;
	}
	return 0;
}
