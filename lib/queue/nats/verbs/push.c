/*
 * push: publish a batch of messages, each exactly once and in its key's order.
 *
 * Many messages are in flight at once, but only one of each key.  So if one is
 * refused or lost, no other of its key has overtaken it.  It is sent again
 * under the same id, which the server stores once.  Generated ids count the
 * stored messages, so a caller that pushes the rest again gets the same ids.
 * Messages that were stored ahead of a refused one are not sent again, because
 * the wait for room may be longer than the server remembers an id.
 *
 * The server also remembers ids that are free again; see duplicate_rule.h.  A
 * message that it calls a duplicate of such an id is sent again under an alias.
 */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "duplicate_rule.h"
#include "lib/base/array.h"
#include "lib/base/crc.h"
#include "lib/base/num.h"

/* We allow this many bytes for the subject and headers of a message. */
#define HEADERS_MAX	1024U
/*
 * This many producers can push at once without reaching the server's max_bytes.
 */
#define PRODUCERS_MAX	UINT64_C(64)
/* In a generated id, the bits from here up count how often it was replaced. */
#define RENAMED_SHIFT	40

/* This errno interrupts a push after JET_ID_NEEDS_FACTS. */
#define ENEED_FACTS	EALREADY

/* The progress of one message that is being pushed. */
struct sending {
	struct jet_publish_ack ack;
	uint64_t alias;		/* The last message with its id, or 0. */
	uint64_t original;	/* The message that we are fetching, or 0. */
	uint32_t unanswered;	/* Sent copies that have got no answer. */
	uint32_t renamed;	/* How often we generated a new id for it. */
	bool refused;		/* A full queue has refused this id. */
};

struct jet_producer {
	uint64_t pushed;	/* Messages that we reported as stored. */
	struct sending *next;	/* The progress of the later messages. */
	size_t next_cnt, next_cap;
	bool full;		/* The last push found no room. */
};

struct push_batch {
	struct queue_message *messages;
	/* For each message, the index of the first one that has its id. */
	uint32_t *first_with_id;
	const uint32_t *indexes;	/* The message of each request. */
	struct jet_outgoing out;
	struct jet_id_facts facts;
	bool has_running_original;	/* See struct queue_pushed. */
	uint64_t *replaced;	/* Finished messages whose ids we reuse. */
	size_t replaced_cnt, replaced_cap;
};

/* --- order within a key, and repeated ids --------------------------------- */

/*
 * Set successors[i] to the next request with the key of request i, or to 0.
 * The array has room for 3 * cnt, of which the last two thirds are scratch
 * space.
 */
static void
link_messages_by_key(const struct push_batch *batch, size_t cnt,
    uint32_t *successors)
{
	/* This hash table maps a key to its earliest request so far. */
	uint32_t *table = successors + cnt;

	memset(successors, 0, 3 * cnt * sizeof(*successors));
	for (size_t i = cnt, at; i-- > 0;) {
		const struct queue_message *message =
		    &batch->messages[batch->indexes[i]], *other;

		if (message->key == NULL)
			continue;
		for (at = hash64(message->key, message->key_len, 0);
		    table[at %= 2 * cnt] != 0; at++) {
			other = &batch->messages[batch->indexes[table[at]]];
			if (other->key_len == message->key_len &&
			    memcmp(other->key, message->key,
			    message->key_len) == 0)
				break;
		}
		successors[i] = table[at];
		table[at] = (uint32_t)i;
	}
}

/*
 * Fill batch->first_with_id.  Only the first message with an id is sent:
 * messages of different keys overtake each other, so the server might keep the
 * wrong one.
 */
static int
find_repeated_ids(struct push_batch *batch, size_t cnt)
{
	uint32_t *table;		/* It maps an id to its index plus 1. */

	batch->first_with_id =
	    calloc(3 * cnt + 1, sizeof(*batch->first_with_id));
	if (batch->first_with_id == NULL)
		return -1;
	table = batch->first_with_id + cnt;
	for (uint32_t i = 0; i < cnt; i++) {
		const struct queue_message *message = &batch->messages[i],
		    *other;
		size_t at;

		batch->first_with_id[i] = i;
		if (message->id == NULL)
			continue;
		at = hash64(message->id, message->id_len, 0) % (2 * cnt);
		for (; table[at] != 0; at = (at + 1) % (2 * cnt)) {
			other = &batch->messages[table[at] - 1];
			if (other->id_len == message->id_len &&
			    memcmp(other->id, message->id,
			    message->id_len) == 0)
				break;
		}
		if (table[at] == 0)
			table[at] = i + 1;
		batch->first_with_id[i] = table[at] - 1;
	}
	return 0;
}

/* --- requests and answers ------------------------------------------------- */

static int
encode_request(struct jet *q, struct push_batch *batch, size_t request)
{
	size_t i = batch->indexes[request];
	const struct sending *sending = &q->producer->next[i];
	uint64_t number = q->producer->pushed + i +
	    ((uint64_t)sending->renamed << RENAMED_SHIFT);

	if (jet_encode_message(q, &batch->messages[i], number,
	    &batch->out) == -1)
		return -1;
	if (sending->alias != 0)
		jet_use_alias_id(&batch->out, sending->alias);
	return 0;
}

static int
send_push_request(struct jet_call *call, const char *reply)
{
	struct jet *q = call->q;
	struct push_batch *batch = call->arg;
	struct sending *sending =
	    &q->producer->next[batch->indexes[call->index]];
	const struct jet_publication *publication = &batch->out.publication;

	if (sending->original != 0)
		return jet_request_message(q, sending->original, reply);
	if (encode_request(q, batch, call->index) == -1 ||
	    connection_send(q->connection, publication->subject, reply,
	    publication->headers, publication->data, publication->len) == -1)
		return -1;
	sending->unanswered++;
	return 0;
}

/* Drop or resend a possible duplicate, and return an enum jet_result. */
static int
apply_duplicate_rule(struct push_batch *batch, struct sending *sending,
    const struct jet_original *original)
{
	sending->ack.seq = 0;
	switch (jet_decide_duplicate(&batch->facts, original)) {
	case JET_ID_NEEDS_FACTS:
		return fail_with_errno(ENEED_FACTS);
	case JET_ID_NEEDS_ORIGINAL:
		sending->original = original->seq;
		return JET_NEXT;
	case JET_ID_PASSES_ON:
		if (array_room(&batch->replaced, batch->replaced_cnt,
		    &batch->replaced_cap, sizeof(*batch->replaced)) == -1)
			return JET_FAIL;
		batch->replaced[batch->replaced_cnt++] = original->seq;
		*sending = (struct sending){ .alias = original->seq };
		return JET_NEXT;
	case JET_ID_FREE:
		*sending = (struct sending){ .alias = original->seq };
		return JET_NEXT;
	case JET_ID_TAKEN_BY_JOB:
		batch->has_running_original = true;
		break;
	case JET_ID_TAKEN:
		break;
	}
	sending->ack = (struct jet_publish_ack){ original->seq, true };
	return JET_DONE;
}

/* The server has answered whether it still has the original of message i. */
static int
on_original_fetched(struct jet *q, struct push_batch *batch, size_t i,
    struct received *received)
{
	struct sending *sending = &q->producer->next[i];
	struct jet_original original = { .seq = sending->original,
	    .is_fetched = true };
	int answer = jet_parse_answer(q, received);

	if (answer == JET_FAIL && errno == ENOMSG) {
		original.is_finished = true;
	} else if (answer != JET_DONE) {
		return answer;
	} else if ((batch->facts.flags & QUEUE_PUSH_CHAINED) != 0) {
		struct queue_message message;
		struct jet_raw_message stored;

		if (jet_unpack_message(q, &stored) == -1)
			return JET_FAIL;
		original.part = jet_parse_partition(q, stored.subject, NULL);
		jet_decode_message(q, &stored, &message);
		original.has_same_time = message.ts_ns / NUM_NS_PER_MS ==
		    batch->messages[i].ts_ns / NUM_NS_PER_MS;
	}
	return apply_duplicate_rule(batch, sending, &original);
}

/* The server has answered that it remembers the user's id. */
static int
on_duplicate_answer(const struct jet *q, struct push_batch *batch,
    struct sending *sending)
{
	struct jet_original original = { .seq = sending->ack.seq };

	original.may_be_own_copy = sending->unanswered > 0 &&
	    original.seq > q->last_seq;
	return apply_duplicate_rule(batch, sending, &original);
}

/*
 * A cluster of NATS 2.10 remembers the id of a message that it refused, and for
 * dedup-time answers as if the message were being stored.  If every copy has
 * been answered, that is untrue.  We then generate another id, or report a full
 * queue if the id is the user's.
 */
static int
on_push_answer(struct jet_call *call, struct received *received)
{
	struct push_batch *batch = call->arg;
	struct sending *sending =
	    &call->q->producer->next[batch->indexes[call->index]];
	bool has_id = batch->messages[batch->indexes[call->index]].id != NULL;
	int rc;

	if (sending->original != 0)
		return on_original_fetched(call->q, batch,
		    batch->indexes[call->index], received);
	rc = jet_parse_publish_ack(call->q, call->q->stream, received,
	    &sending->ack);
	sending->unanswered -= sending->unanswered > 0;
	if (rc == JET_DONE && sending->ack.duplicate && has_id)
		return on_duplicate_answer(call->q, batch, sending);
	if (rc == JET_UNKNOWN && sending->ack.duplicate && sending->refused &&
	    sending->unanswered == 0) {
		sending->renamed++;
		sending->refused = has_id;
		if (!has_id)
			return JET_RETRY;
		return queue_fail(EAGAIN, "the queue was full, and the server "
		    "refuses that id until dedup-time is over");
	}
	if (rc == JET_UNKNOWN && sending->ack.duplicate) {
		call->unknown_cause = "it may or may not have been done: the "
		    "server calls the id a duplicate, but names no stored "
		    "message, as NATS 2.10 can after an election; push it "
		    "again when dedup-time is over";
		call->unknown_at = mono_now();
	}
	if (rc == JET_FAIL && errno == EAGAIN) {
		sending->refused = true;
		/*
		 * No earlier copy was stored, or this one would be a duplicate.
		 */
		sending->unanswered = 0;
	}
	/*
	 * A closed queue calls every message too large, so read its state
	 * again.
	 */
	if (rc == JET_FAIL && errno == EMSGSIZE)
		call->q->is_stale = true;
	return rc;
}

/* --- the batch ----------------------------------------------------------- */

static int
check_message_supported(const struct jet *q,
    const struct queue_message *message, int flags, uint64_t number)
{
	if ((flags & (QUEUE_PUSH_MORE | QUEUE_PUSH_WHOLE)) != 0)
		return queue_fail(ENOTSUP,
		    "an atomic push (-A) is not supported on a server");
	if (message->due_ns != 0)
		return queue_fail(ENOTSUP, "record %" PRIu64 ": a NATS "
		    "server cannot delay a message (-D)", number);
	if (message->payload_len + message->key_len + message->id_len +
	    HEADERS_MAX > connection_get_payload_max(q->connection))
		return fail_with_errno(EMSGSIZE);
	return 0;
}

/*
 * Reduce *cnt to the number of messages that may be in flight at once, or fail
 * if none fits.  In a queue with limits we use half of the free room: if one
 * message were refused, and room appeared before the next, they would change
 * places.  Under the server's own max_bytes we use only a small share, so that
 * many producers together do not reach it.
 */
static int
limit_batch_to_free_room(struct jet *q, struct push_batch *batch, size_t *cnt)
{
	uint64_t limit = json_get_u64(q->config, "max_msgs"), room, half, share;
	size_t fitting = 0;

	if (limit == 0 && jet_get_bytes_left(q) == UINT64_MAX)
		return 0;
	if (jet_fetch_state(q) == -1)
		return -1;
	/* On a cluster of NATS 2.10, a refusal would block the message's id. */
	if (limit != 0 && q->messages >= limit && q->version == SERVER_2_10 &&
	    q->replicas > 1)
		return queue_fail(EAGAIN, "the queue is full");
	half = limit > q->messages + 1 ? (limit - q->messages) / 2 : 1;
	if (limit != 0 && half < *cnt)
		*cnt = (size_t)half;
	room = jet_get_bytes_left(q);
	share = json_get_u64(q->config, "max_bytes") / (2 * PRODUCERS_MAX);
	half = share != 0 && share < room / 2 ? room - share : room / 2;
	for (; fitting < *cnt && room >= half; fitting++)
		if (encode_request(q, batch, fitting) == -1 ||
		    jet_deduct_message_size(q, &batch->out.publication,
		    &room) == -1)
			break;
	*cnt = fitting;
	return fitting > 0 ? 0 : -1;
}

static int
publish_unstored_messages(struct jet *q, struct push_batch *batch, size_t cnt)
{
	struct jet_call call = { .arg = batch, .send = send_push_request,
	    .on_answer = on_push_answer, .changes_data = true };
	uint32_t *todo = calloc(4 * cnt + 1, sizeof(*todo));
	size_t left = 0;
	int rc = 0;

	if (todo == NULL)
		return -1;
	for (uint32_t i = 0; i < cnt; i++)
		if (q->producer->next[i].ack.seq == 0 &&
		    batch->first_with_id[i] == i)
			todo[left++] = i;
	call.successors = todo + cnt;
	for (size_t at = 0; rc == 0 && at < left; at += call.cnt) {
		batch->indexes = todo + at;
		call.cnt = left - at;
		if ((rc = limit_batch_to_free_room(q, batch, &call.cnt)) == -1)
			break;
		link_messages_by_key(batch, call.cnt, todo + cnt);
		rc = jet_call_run(q, &call);
	}
	free(todo);
	return rc;
}

static int
publish_batch(struct jet *q, struct push_batch *batch, size_t cnt)
{
	struct sending *next = q->producer->next;
	int rc;

	if (find_repeated_ids(batch, cnt) == -1)
		return -1;
	rc = publish_unstored_messages(q, batch, cnt);
	if (rc == -1 && errno == ENEED_FACTS) {
		if (jet_id_facts_fetch(q, &batch->facts) == 0)
			rc = publish_unstored_messages(q, batch, cnt);
		jet_id_facts_release(&batch->facts);
	}
	for (size_t i = 0; i < cnt; i++)
		if (batch->first_with_id[i] != i)
			next[i].ack = (struct jet_publish_ack){
			    next[batch->first_with_id[i]].ack.seq, true };
	free(batch->first_with_id);
	q->producer->full = rc == -1 && errno == EAGAIN;
	return rc;
}

/* Report and forget the messages before the first one that is not stored. */
static void
report_stored_messages(struct jet_producer *producer,
    const struct push_batch *batch, size_t cnt, struct queue_pushed *out,
    uint64_t *seqs)
{
	struct sending *next = producer->next;
	size_t i;

	for (i = 0; i < cnt && next[i].ack.seq != 0; i++) {
		if (seqs != NULL)
			seqs[i] = next[i].ack.seq;
		/*
		 * A duplicate of a generated id is our own copy, so it counts.
		 */
		if (next[i].ack.duplicate && batch->messages[i].id != NULL)
			continue;
		if (out->stored == 0 || next[i].ack.seq < out->seq)
			out->seq = next[i].ack.seq;
		out->stored++;
	}
	out->done = i;
	producer->pushed += i;
	producer->next_cnt -= i;
	memmove(next, next + i, producer->next_cnt * sizeof(*next));
	for (i = 0; i < producer->next_cnt; i++)
		out->beyond += next[i].ack.seq != 0 &&
		    (!next[i].ack.duplicate || next[i].unanswered > 0);
}

/* Make room to track the progress of cnt messages. */
static int
grow_producer_state(struct jet *q, size_t cnt)
{
	struct jet_producer *producer;

	if (q->producer == NULL)
		q->producer = calloc(1, sizeof(*q->producer));
	producer = q->producer;
	if (producer == NULL)
		return -1;
	while (producer->next_cnt < cnt) {
		if (array_room(&producer->next, producer->next_cnt,
		    &producer->next_cap, sizeof(*producer->next)) == -1)
			return -1;
		producer->next[producer->next_cnt++] = (struct sending){ 0 };
	}
	return 0;
}

void
jet_producer_close(struct jet *q)
{
	if (q->producer != NULL)
		free(q->producer->next);
	free(q->producer);
}

uint64_t
jet_room(struct queue *queue)
{
	const struct jet_producer *producer = jet_from_queue(queue)->producer;

	return producer != NULL && producer->full ? 0 : UINT64_MAX;
}

int
jet_push(struct queue *queue, struct queue_batch *input, int flags,
    struct queue_pushed *out, uint64_t *seqs)
{
	struct jet *q = jet_from_queue(queue);
	struct push_batch batch = { .facts.flags = flags };
	size_t cnt = 0, pos = 0;
	int errnum;

	*out = (struct queue_pushed){ 0 };
	if (input->count == 0)
		return 0;
	if (jet_fetch_state_if_stale(q) == -1)
		return -1;
	if (q->settings.closed)
		return fail_with_errno(ESHUTDOWN);
	if (jet_check_or_fix_stream_config(q, false) == -1)
		return -1;
	/*
	 * With several groups, the server keeps a message only while a consumer
	 * wants it.  A group whose consumer is missing would lose the message.
	 */
	if (q->settings.groups_cnt > 1 && q->settings.is_created != 0 &&
	    q->consumers <
	    q->settings.groups_cnt * (q->settings.partitions + 1))
		return queue_fail(EBADMSG,
		    "consumers of stream %s are missing; run qctl repair",
		    q->stream);
	if (grow_producer_state(q, input->count) == -1 ||
	    (batch.messages = calloc(input->count,
	    sizeof(*batch.messages))) == NULL)
		return -1;
	/* Stop at the first unsupported message; errno then has the reason. */
	while (cnt < input->count &&
	    queue_batch_next(input, &pos, &batch.messages[cnt]) == 1 &&
	    check_message_supported(q, &batch.messages[cnt], flags,
	    q->producer->pushed + cnt + 1) == 0)
		cnt++;
	errnum = errno;
	if (publish_batch(q, &batch, cnt) == -1)
		errnum = errno;
	/*
	 * Our messages now own these ids, and may free them by dying.  So later
	 * pushes must pass over the originals.
	 */
	if (!q->calls.gave_up)
		jet_mark_ids_reusable(q, batch.replaced, batch.replaced_cnt);
	free(batch.replaced);
	out->has_running_original = batch.has_running_original;
	report_stored_messages(q->producer, &batch, cnt, out, seqs);
	free(batch.messages);
	if (out->done == input->count)
		return 0;
	/* EMSGSIZE may only mean that the queue has been closed. */
	if (errnum == EMSGSIZE && q->is_stale &&
	    jet_fetch_state_if_stale(q) == 0 &&
	    q->settings.closed)
		errnum = ESHUTDOWN;
	return fail_with_errno(errnum);
}

bool
jet_announce_chained(struct queue *queue)
{
	struct jet *q = jet_from_queue(queue);

	if (taker_has_thread(q->taker))
		return taker_mark_chained_consumer(q->taker);
	jet_record_chained_consumer(q);
	return true;
}
