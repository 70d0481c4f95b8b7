/*
 * push: publish a batch.
 *
 * Many messages are on their way at once, but only one of a key: when one is
 * refused or lost, none of its key has overtaken it, and it is sent again under
 * the same id, which the server stores once.  The ids count what was stored, so
 * a caller that comes again with what was not gets the same ones.  Messages that
 * were stored ahead of a refused one are not sent again: the wait for room may
 * be longer than the server remembers an id.
 *
 * The server also remembers ids that are free again, see id_rule.h.  A message
 * that it calls a duplicate of such an id is sent again under an alias.
 */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "id_rule.h"
#include "lib/base/array.h"
#include "lib/base/crc.h"
#include "lib/base/num.h"

#define HEADERS_MAX	1024U		/* of a usual message, and its subject */
#define PRODUCERS_MAX	UINT64_C(64)	/* that max_bytes has room for at once */

#define ENEED_FACTS	EALREADY	/* see JET_ID_NEEDS_FACTS */

struct sending {			/* a message on its way to the server */
	struct jet_place place;
	uint64_t alias;			/* the last message with its id, or 0 */
	uint64_t original;		/* a message that we look up, or 0 */
	uint32_t unanswered;		/* copies that were sent */
	uint32_t renamed;		/* how often it got another id of ours */
	bool refused;			/* under this id the queue was full */
};

struct jet_producer {
	uint64_t pushed;		/* messages reported as stored */
	struct sending *next;		/* the messages that follow them */
	size_t next_cnt, next_cap;
	bool full;			/* the last push found no room */
};

struct pushing {
	struct queue_message *m;	/* of the batch */
	uint32_t *first;		/* for each, the first with its id */
	const uint32_t *asked;		/* the message of each question */
	struct jet_out out;
	struct jet_id_facts facts;
	bool has_running_original;	/* see struct queue_pushed */
	uint64_t *replaced;		/* finished messages whose ids we use */
	size_t replaced_cnt, replaced_cap;
};

/* --- one by one within a key --------------------------------------------- */

/* follows[i]: the next message of the same key.  It has room for 3 * cnt. */
static void
chain(const struct pushing *p, size_t cnt, uint32_t *follows)
{
	uint32_t *next = follows + cnt;		/* a hash table of the keys */

	memset(follows, 0, 3 * cnt * sizeof(*follows));
	for (size_t i = cnt, at; i-- > 0;) {
		const struct queue_message *m = &p->m[p->asked[i]], *o;

		if (m->key == NULL)
			continue;
		for (at = hash64(m->key, m->key_len, 0); next[at %= 2 * cnt] != 0; at++) {
			o = &p->m[p->asked[next[at]]];
			if (o->key_len == m->key_len &&
			    memcmp(o->key, m->key, m->key_len) == 0)
				break;
		}
		follows[i] = next[at];
		next[at] = (uint32_t)i;
	}
}

/*
 * Messages of different keys overtake each other, so the server might keep the
 * wrong one of an id.  Only the first is sent.  Sets p->first.
 */
static int
find_repeated_ids(struct pushing *p, size_t cnt)
{
	uint32_t *table;		/* a hash table of places, from 1 */

	p->first = calloc(3 * cnt + 1, sizeof(*p->first));
	if (p->first == NULL)
		return -1;
	table = p->first + cnt;
	for (uint32_t i = 0; i < cnt; i++) {
		const struct queue_message *m = &p->m[i], *other;
		size_t at;

		p->first[i] = i;
		if (m->id == NULL)
			continue;
		at = hash64(m->id, m->id_len, 0) % (2 * cnt);
		for (; table[at] != 0; at = (at + 1) % (2 * cnt)) {
			other = &p->m[table[at] - 1];
			if (other->id_len == m->id_len &&
			    memcmp(other->id, m->id, m->id_len) == 0)
				break;
		}
		if (table[at] == 0)
			table[at] = i + 1;
		p->first[i] = table[at] - 1;
	}
	return 0;
}

/* --- the server's part --------------------------------------------------- */

static int
form(struct jet *q, struct pushing *p, size_t question)
{
	size_t i = p->asked[question];
	const struct sending *s = &q->producer->next[i];
	uint64_t no = q->producer->pushed + i + ((uint64_t)s->renamed << 40);

	if (jet_form_out(q, &p->m[i], no, &p->out) == -1)
		return -1;
	if (s->alias != 0)
		jet_form_alias(&p->out, s->alias);
	return 0;
}

static int
send_one(struct jet_ask *ask, const char *reply)
{
	struct jet *q = ask->q;
	struct pushing *p = ask->arg;
	struct sending *s = &q->producer->next[p->asked[ask->i]];
	const struct jet_letter *l = &p->out.letter;

	if (s->original != 0)
		return jet_send_get(q, s->original, reply);
	if (form(q, p, ask->i) == -1 || line_send(q->line, l->subject, reply,
	    l->headers, l->data, l->len) == -1)
		return -1;
	s->unanswered++;
	return 0;
}

/* Do with the message what the rule on duplicates says. */
static int
follow_rule(struct pushing *p, struct sending *s,
    const struct jet_original *original)
{
	s->place.seq = 0;
	switch (jet_id_judge(&p->facts, original)) {
	case JET_ID_NEEDS_FACTS:
		return fail_with(ENEED_FACTS);
	case JET_ID_NEEDS_ORIGINAL:
		s->original = original->seq;
		return JET_NEXT;
	case JET_ID_PASSES_ON:
		if (array_room(&p->replaced, p->replaced_cnt, &p->replaced_cap,
		    sizeof(*p->replaced)) == -1)
			return JET_FAIL;
		p->replaced[p->replaced_cnt++] = original->seq;
		*s = (struct sending){ .alias = original->seq };
		return JET_NEXT;
	case JET_ID_FREE:
		*s = (struct sending){ .alias = original->seq };
		return JET_NEXT;
	case JET_ID_TAKEN_BY_JOB:
		p->has_running_original = true;
		break;
	case JET_ID_TAKEN:
		break;
	}
	s->place = (struct jet_place){ original->seq, true };
	return JET_DONE;
}

/* The server has answered whether it still has the original of message i. */
static int
judge_original(struct jet *q, struct pushing *p, size_t i, struct line_msg *m)
{
	struct sending *s = &q->producer->next[i];
	struct jet_original original = { .seq = s->original,
	    .is_fetched = true };
	int answer = jet_answer(q, m);

	if (answer == JET_FAIL && errno == ENOMSG) {
		original.is_finished = true;
	} else if (answer != JET_DONE) {
		return answer;
	} else if ((p->facts.flags & QUEUE_PUSH_CHAINED) != 0) {
		struct queue_message message;
		struct jet_form stored;

		if (jet_unpack(q, &stored) == -1)
			return JET_FAIL;
		original.part = jet_part_in(q, stored.subject, NULL);
		jet_form_in(q, &stored, &message);
		original.has_same_time = message.ts_ns / NUM_NS_PER_MS ==
		    p->m[i].ts_ns / NUM_NS_PER_MS;
	}
	return follow_rule(p, s, &original);
}

/* The server has answered that it remembers the user's id. */
static int
judge_duplicate(const struct jet *q, struct pushing *p, struct sending *s)
{
	struct jet_original original = { .seq = s->place.seq };

	original.may_be_own_copy = s->unanswered > 0 &&
	    original.seq > q->last_seq;
	return follow_rule(p, s, &original);
}

/*
 * A cluster of version 2.10 remembers the id of a message that it refused, and
 * for dedup-time answers as if the message were on its way.  If every copy was
 * answered, none is: we choose another id, or wait if the id is the user's.
 */
static int
answer_one(struct jet_ask *ask, struct line_msg *m)
{
	struct pushing *p = ask->arg;
	struct sending *a = &ask->q->producer->next[p->asked[ask->i]];
	bool has_id = p->m[p->asked[ask->i]].id != NULL;
	int rc;

	if (a->original != 0)
		return judge_original(ask->q, p, p->asked[ask->i], m);
	rc = jet_stored(ask->q, ask->q->stream, m, &a->place);
	a->unanswered -= a->unanswered > 0;
	if (rc == JET_DONE && a->place.duplicate && has_id)
		return judge_duplicate(ask->q, p, a);
	if (rc == JET_UNKNOWN && a->place.duplicate && a->refused &&
	    a->unanswered == 0) {
		a->renamed++;
		a->refused = has_id;
		return a->refused ? queue_fail(EAGAIN, "the queue was full, and the "
		    "server refuses that id until dedup-time is over") : JET_WAIT;
	}
	if (rc == JET_UNKNOWN && a->place.duplicate) {
		ask->unknown_cause = "it may or may not have been done: the "
		    "server calls the id a duplicate, but names no stored "
		    "message, as NATS 2.10 can after an election; push it "
		    "again when dedup-time is over";
		ask->unknown_at = mono_now();
	}
	if (rc == JET_FAIL && errno == EAGAIN) {
		a->refused = true;
		a->unanswered = 0;	/* an earlier copy would have had the id */
	}
	/* What is refused for good may be so because the queue was closed. */
	if (rc == JET_FAIL && errno == EMSGSIZE)
		ask->q->stale = true;
	return rc;
}

/* --- the batch ----------------------------------------------------------- */

static int
check(const struct jet *q, const struct queue_message *m, int flags,
    uint64_t no)
{
	if ((flags & (QUEUE_PUSH_MORE | QUEUE_PUSH_WHOLE)) != 0)
		return queue_fail(ENOTSUP,
		    "an atomic push (-A) is not supported on a server");
	if (m->due_ns != 0)
		return queue_fail(ENOTSUP, "record %" PRIu64 ": a NATS "
		    "server cannot delay a message (-D)", no);
	if (m->payload_len + m->key_len + m->id_len + HEADERS_MAX >
	    line_payload_max(q->line))
		return fail_with(EMSGSIZE);
	return 0;
}

/*
 * So many of the next *cnt messages may be on their way at once.  In a queue
 * with limits that is half of what it has room for: if one were refused, and
 * room made before the next one came, they would change places.  Below a
 * max_bytes of the server it is little, so that many producers do not reach that.
 */
static int
worth_sending(struct jet *q, struct pushing *p, size_t *cnt)
{
	uint64_t most = json_u64(q->config, "max_msgs"), room, half, share;
	size_t n = 0;

	if (most == 0 && jet_bytes_left(q) == UINT64_MAX)
		return 0;
	if (jet_read(q) == -1)
		return -1;
	if (most != 0 && q->messages >= most && q->version == 10 &&
	    q->replicas > 1)		/* a refusal would spoil the id */
		return queue_fail(EAGAIN, "the queue is full");
	half = most > q->messages + 1 ? (most - q->messages) / 2 : 1;
	if (most != 0 && half < *cnt)
		*cnt = (size_t)half;
	room = jet_bytes_left(q);
	share = json_u64(q->config, "max_bytes") / (2 * PRODUCERS_MAX);
	half = share != 0 && share < room / 2 ? room - share : room / 2;
	for (; n < *cnt && room >= half; n++)
		if (form(q, p, n) == -1 ||
		    jet_room_for(q, &p->out.letter, &room) == -1)
			break;
	*cnt = n;
	return n > 0 ? 0 : -1;
}

static int
publish_rest(struct jet *q, struct pushing *p, size_t cnt)
{
	struct jet_ask ask = { .arg = p, .send = send_one,
	    .answer = answer_one, .change = true };
	uint32_t *todo = calloc(4 * cnt + 1, sizeof(*todo));
	size_t left = 0;
	int rc = 0;

	if (todo == NULL)
		return -1;
	for (uint32_t i = 0; i < cnt; i++)
		if (q->producer->next[i].place.seq == 0 && p->first[i] == i)
			todo[left++] = i;
	ask.follows = todo + cnt;
	for (size_t at = 0; rc == 0 && at < left; at += ask.cnt) {
		p->asked = todo + at;
		ask.cnt = left - at;
		if ((rc = worth_sending(q, p, &ask.cnt)) == -1)
			break;
		chain(p, ask.cnt, todo + cnt);
		rc = jet_ask(q, &ask);
	}
	free(todo);
	return rc;
}

static int
publish(struct jet *q, struct pushing *p, size_t cnt)
{
	struct sending *next = q->producer->next;
	int rc;

	if (find_repeated_ids(p, cnt) == -1)
		return -1;
	rc = publish_rest(q, p, cnt);
	if (rc == -1 && errno == ENEED_FACTS) {
		if (jet_id_facts_fetch(q, &p->facts) == 0)
			rc = publish_rest(q, p, cnt);
		jet_id_facts_release(&p->facts);
	}
	for (size_t i = 0; i < cnt; i++)
		if (p->first[i] != i)
			next[i].place = (struct jet_place){
			    next[p->first[i]].place.seq, true };
	free(p->first);
	q->producer->full = rc == -1 && errno == EAGAIN;
	return rc;
}

/* Report the first messages, as far as they are stored, and forget them. */
static void
report_stored(struct jet_producer *producer, const struct pushing *p,
    size_t cnt, struct queue_pushed *out, uint64_t *seqs)
{
	struct sending *next = producer->next;
	size_t i;

	for (i = 0; i < cnt && next[i].place.seq != 0; i++) {
		if (seqs != NULL)
			seqs[i] = next[i].place.seq;
		/* Without an id of the user's it is a second copy of ours. */
		if (next[i].place.duplicate && p->m[i].id != NULL)
			continue;
		if (out->stored == 0 || next[i].place.seq < out->seq)
			out->seq = next[i].place.seq;
		out->stored++;
	}
	out->done = i;
	producer->pushed += i;
	producer->next_cnt -= i;
	memmove(next, next + i, producer->next_cnt * sizeof(*next));
	for (i = 0; i < producer->next_cnt; i++)
		out->beyond += next[i].place.seq != 0 &&
		    (!next[i].place.duplicate || next[i].unanswered > 0);
}

/* Make room to follow cnt messages on their way. */
static int
prepare_producer(struct jet *q, size_t cnt)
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
	const struct jet_producer *producer = jet_of(queue)->producer;

	return producer != NULL && producer->full ? 0 : UINT64_MAX;
}

int
jet_push(struct queue *queue, struct queue_batch *b, int flags,
    struct queue_pushed *out, uint64_t *seqs)
{
	struct jet *q = jet_of(queue);
	struct pushing p = { .facts.flags = flags };
	size_t cnt = 0, pos = 0;
	int errnum;

	*out = (struct queue_pushed){ 0 };
	if (b->count == 0)
		return 0;
	if (jet_refresh(q) == -1)
		return -1;
	if (q->set.closed)
		return fail_with(ESHUTDOWN);
	if (jet_check_settings(q, false) == -1)
		return -1;
	/*
	 * With several groups the server keeps only what some consumer still wants:
	 * for a missing one it would drop the message.
	 */
	if (q->set.groups_cnt > 1 && q->set.made != 0 &&
	    q->consumers < q->set.groups_cnt * (q->set.parts + 1))
		return queue_fail(EBADMSG, "consumers of stream %s are missing; run "
		    "qctl repair", q->stream);
	if (prepare_producer(q, b->count) == -1 ||
	    (p.m = calloc(b->count, sizeof(*p.m))) == NULL)
		return -1;
	/* As many as the server could take; errno says why not the next. */
	while (cnt < b->count && queue_batch_next(b, &pos, &p.m[cnt]) == 1 &&
	    check(q, &p.m[cnt], flags, q->producer->pushed + cnt + 1) == 0)
		cnt++;
	errnum = errno;
	if (publish(q, &p, cnt) == -1)
		errnum = errno;
	/* Later pushes must judge these ids by our messages, which may die. */
	if (!q->calls.gave_up)
		jet_free_each_id(q, p.replaced, p.replaced_cnt);
	free(p.replaced);
	out->has_running_original = p.has_running_original;
	report_stored(q->producer, &p, cnt, out, seqs);
	free(p.m);
	if (out->done == b->count)
		return 0;
	/* Too large for a closed queue, where nothing is small enough. */
	return fail_with(errnum == EMSGSIZE && q->stale && jet_refresh(q) == 0 &&
	    q->set.closed ? ESHUTDOWN : errnum);
}

bool
jet_announce_relay(struct queue *queue)
{
	struct jet *q = jet_of(queue);

	if (taker_has_thread(q->taker))
		return taker_announce_relay(q->taker);
	jet_note_relay(q);
	return true;
}
