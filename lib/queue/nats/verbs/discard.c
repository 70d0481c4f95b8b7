/* discard: purge all messages, or cancel some. */

#include "verbs.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/queue/nats/consume/due_notes.h"

#define CANCEL_MAX	256U		/* messages after one look */

int
jet_purge(struct queue *queue, uint32_t group, uint64_t *count)
{
	struct jet *q = jet_of(queue);

	(void)group;
	if (q->set.groups_cnt > 1)
		return queue_fail(ENOTSUP,
		    "a NATS queue can be purged only for all groups at once");
	if (jet_read(q) == -1)
		return -1;
	/* What is pushed while we ask again stays. */
	*count = q->messages;
	if (jet_discard(q, q->stream, "", q->last_seq + 1, count) == -1)
		return -1;
	if (*count > 0)
		jet_free_ids(q, q->first_seq, q->last_seq);
	(void)jet_sweep_notes(q);
	return 0;
}

/* --- cancel -------------------------------------------------------------- */

struct cancel_target {
	bool has_id;
	bool was_delivered;		/* It waits for a retry, or runs. */
	struct jet_held held;
	struct mono safe_until;		/* See due_note_proves_wait(). */
};

struct cancelling {
	const uint64_t *seqs;
	bool removes_delivered;		/* Which kind is being removed? */
	int *errnums;			/* 0 for those that are removed */
	struct cancel_target targets[CANCEL_MAX];
};

static int
send_lookup(struct jet_ask *ask, const char *reply)
{
	struct cancelling *c = ask->arg;

	c->errnums[ask->i] = ENOMSG;
	if (c->seqs[ask->i] == 0)
		return JET_SKIP;
	return jet_send_get(ask->q, c->seqs[ask->i], reply);
}

static int
judge_found(struct jet_ask *ask, struct line_msg *answer)
{
	struct cancelling *c = ask->arg;
	struct cancel_target *target = &c->targets[ask->i];
	struct queue_message m;
	struct jet_form form;
	unsigned int part;

	(void)answer;
	if (jet_unpack(ask->q, &form) == -1)
		return JET_FAIL;
	jet_form_in(ask->q, &form, &m);
	part = jet_part_in(ask->q, form.subject, NULL);
	target->has_id = m.id != NULL;
	target->was_delivered = form.seq <= ask->q->parts[part].last;
	target->held.r = (struct jet_reply){ .seq = form.seq,
	    .ts_ns = form.ts_ns, .part = part };
	c->errnums[ask->i] = 0;
	return JET_DONE;
}

/* Refuse the delivered messages, except those that are known to wait. */
static int
refuse_running_jobs(struct jet *q, struct cancelling *c, size_t cnt)
{
	for (size_t i = 0; i < cnt; i++) {
		struct cancel_target *target = &c->targets[i];
		int waits;

		if (!target->was_delivered)
			continue;
		waits = due_note_proves_wait(q, &target->held,
		    &target->safe_until);
		if (waits == -1)
			return -1;
		if (waits == 0)
			c->errnums[i] = EREMOTE;
	}
	return 0;
}

static int
send_removal(struct jet_ask *ask, const char *reply)
{
	const struct cancelling *c = ask->arg;
	const struct cancel_target *target = &c->targets[ask->i];
	char text[64];

	if (c->errnums[ask->i] != 0 ||
	    target->was_delivered != c->removes_delivered)
		return JET_SKIP;
	/* The server has been so slow that the wait is almost over. */
	if (target->was_delivered && mono_passed(target->safe_until)) {
		if (ask->unanswered)
			return fail_with(EINPROGRESS);
		c->errnums[ask->i] = EREMOTE;
		return JET_SKIP;
	}
	snprintf(text, sizeof(text), JET_DELETE_FORMAT, c->seqs[ask->i]);
	return jet_send_api(ask->q, "STREAM.MSG.DELETE", ask->q->stream, text,
	    reply);
}

/* Remove either the delivered messages or the others, and free their ids. */
static int
remove_messages(struct jet *q, struct cancelling *c, size_t cnt, bool delivered)
{
	struct jet_ask removal = { .arg = c, .cnt = cnt, .send = send_removal,
	    .harmless = ENOMSG, .api = true, .change = true };
	uint64_t seqs[CANCEL_MAX] = { 0 };
	size_t seqs_cnt = 0;

	c->removes_delivered = delivered;
	if (jet_ask(q, &removal) == -1)
		return -1;
	for (size_t i = 0; i < cnt; i++) {
		const struct cancel_target *target = &c->targets[i];

		if (c->errnums[i] != 0 || target->was_delivered != delivered)
			continue;
		if (delivered)
			jet_forget_cancelled(q, &target->held);
		if (target->has_id)
			seqs[seqs_cnt++] = c->seqs[i];
	}
	jet_free_each_id(q, seqs, seqs_cnt);
	return 0;
}

static int
cancel_some(struct jet *q, struct cancelling *c, size_t cnt)
{
	struct jet_ask lookup = { .arg = c, .cnt = cnt, .send = send_lookup,
	    .answer = judge_found, .harmless = ENOMSG, .api = true };

	if (jet_look_at_parts(q, 1) == -1 || jet_ask(q, &lookup) == -1)
		return -1;
	/*
	 * Delivered messages go last.  Removing one unblocks its partition, and
	 * a worker would at once get the next, which we may have to cancel too.
	 */
	if (remove_messages(q, c, cnt, false) == -1 ||
	    refuse_running_jobs(q, c, cnt) == -1)
		return -1;
	return remove_messages(q, c, cnt, true);
}

int
jet_cancel(struct queue *queue, uint32_t group, const uint64_t *seqs,
    int *errnums, size_t cnt)
{
	struct jet *q = jet_of(queue);

	(void)group;
	if (q->set.groups_cnt > 1)
		return queue_fail(ENOTSUP, "a NATS queue can remove a message "
		    "only for all groups at once");
	/*
	 * When the last message of a subject is removed, removeSeqPerSubject()
	 * of version 2.9 keeps its number, and later hides the one before it.
	 */
	if (q->version == 9)
		return queue_fail(ENOTSUP, "cancel needs NATS server version "
		    "2.10.27 or later, because this version would skip another "
		    "message");
	for (size_t at = 0; at < cnt; at += CANCEL_MAX) {
		struct cancelling c = { .seqs = seqs + at };

		c.errnums = errnums + at;
		if (cancel_some(q, &c, MIN(cnt - at, CANCEL_MAX)) == -1)
			return -1;
	}
	return 0;
}
