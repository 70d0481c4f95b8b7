/* discard: purge all messages, or cancel some. */

#include "verbs.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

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

struct cancelling {
	const uint64_t *seqs;
	int *errnums;			/* 0 for those that are removed */
	bool has_id[CANCEL_MAX];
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
	struct queue_message m;
	struct jet_form form;

	(void)answer;
	if (jet_unpack(ask->q, &form) == -1)
		return JET_FAIL;
	jet_form_in(ask->q, &form, &m);
	c->has_id[ask->i] = m.id != NULL;
	if (form.seq > ask->q->parts[jet_part_in(ask->q, form.subject,
	    NULL)].last)
		c->errnums[ask->i] = 0;
	else
		c->errnums[ask->i] = EREMOTE;
	return JET_DONE;
}

static int
send_removal(struct jet_ask *ask, const char *reply)
{
	const struct cancelling *c = ask->arg;
	char text[64];

	if (c->errnums[ask->i] != 0)
		return JET_SKIP;
	snprintf(text, sizeof(text), JET_DELETE_FORMAT, c->seqs[ask->i]);
	return jet_send_api(ask->q, "STREAM.MSG.DELETE", ask->q->stream, text,
	    reply);
}

static void
free_cancelled_ids(struct jet *q, const struct cancelling *c, size_t cnt)
{
	uint64_t seqs[CANCEL_MAX] = { 0 };
	size_t seqs_cnt = 0;

	for (size_t i = 0; i < cnt; i++)
		if (c->errnums[i] == 0 && c->has_id[i])
			seqs[seqs_cnt++] = c->seqs[i];
	jet_free_each_id(q, seqs, seqs_cnt);
}

static int
cancel_some(struct jet *q, struct cancelling *c, size_t cnt)
{
	struct jet_ask lookup = { .arg = c, .cnt = cnt, .send = send_lookup,
	    .answer = judge_found, .harmless = ENOMSG, .api = true };
	struct jet_ask removal = { .arg = c, .cnt = cnt, .send = send_removal,
	    .harmless = ENOMSG, .api = true, .change = true };

	if (jet_look_at_parts(q, 1) == -1 || jet_ask(q, &lookup) == -1 ||
	    jet_ask(q, &removal) == -1)
		return -1;
	free_cancelled_ids(q, c, cnt);
	return 0;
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
