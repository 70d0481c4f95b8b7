/*
 * push: publish a batch.
 *
 * Many messages are on their way at once, but only one of a key: when one is
 * refused or lost, none of its key has overtaken it, and it is sent again under
 * the same id, which the server stores once.  The ids count what was stored, so
 * a caller that comes again with what was not gets the same ones.  Messages that
 * were stored ahead of a refused one are not sent again: the wait for room may
 * be longer than the server remembers an id.
 */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/array.h"
#include "lib/crc.h"

#define HEADERS_MAX	1024U		/* of a usual message, and its subject */
#define PRODUCERS_MAX	UINT64_C(64)	/* that max_bytes has room for at once */

struct pushing {
	struct queue_message *m;	/* of the batch */
	const uint32_t *asked;		/* the message of each question */
	struct jet_out out;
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

/* --- the server's part --------------------------------------------------- */

static int
form(struct jet *q, struct pushing *p, size_t i)
{
	i = p->asked[i];
	return jet_form_out(q, &p->m[i], q->pushed + i +
	    ((uint64_t)q->ahead[i].renamed << 40), &p->out);
}

static int
send_one(struct jet_ask *ask, const char *reply)
{
	struct pushing *p = ask->arg;
	const struct jet_letter *l = &p->out.letter;

	if (form(ask->q, p, ask->i) == -1 || line_send(ask->q->line, l->subject, reply,
	    l->headers, l->data, l->len) == -1)
		return -1;
	ask->q->ahead[p->asked[ask->i]].unanswered++;
	return 0;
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
	struct jet_ahead *a = &ask->q->ahead[p->asked[ask->i]];
	int rc = jet_stored(ask->q, ask->q->stream, m, a);

	a->unanswered -= a->unanswered > 0;
	if (rc == JET_UNKNOWN && a->duplicate && a->refused &&
	    a->unanswered == 0) {
		a->renamed++;
		a->refused = p->m[p->asked[ask->i]].id != NULL;
		return a->refused ? queue_fail(EAGAIN, "the queue was full, and the "
		    "server refuses that id until dedup-time is over") : JET_WAIT;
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
		return queue_fail(ENOTSUP, "all or nothing (-A) is not to be "
		    "had from a server");
	if (m->due_ns != 0)
		return queue_fail(ENOTSUP, "record %" PRIu64 ": a server cannot "
		    "delay a message (-D)", no);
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
publish(struct jet *q, struct pushing *p, size_t cnt)
{
	struct jet_ask ask = { .arg = p, .send = send_one,
	    .answer = answer_one, .change = true };
	uint32_t *todo = calloc(4 * cnt + 1, sizeof(*todo));
	size_t left = 0;
	int rc = 0;

	if (todo == NULL)
		return -1;
	for (uint32_t i = 0; i < cnt; i++)
		if (q->ahead[i].seq == 0)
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
	q->full = rc == -1 && errno == EAGAIN;
	return rc;
}

/* What came of the batch, and what the caller is to know of it. */
static void
tell(struct jet *q, const struct pushing *p, size_t cnt,
    struct queue_pushed *out, uint64_t *seqs)
{
	size_t i;

	for (i = 0; i < cnt && q->ahead[i].seq != 0; i++) {
		if (seqs != NULL)
			seqs[i] = q->ahead[i].seq;
		/* Without an id of the user's it is a second copy of ours. */
		out->stored += !q->ahead[i].duplicate || p->m[i].id == NULL;
	}
	out->done = i;
	out->seq = q->ahead[0].seq;
	q->ahead_cnt -= i;
	memmove(q->ahead, q->ahead + i, q->ahead_cnt * sizeof(*q->ahead));
	for (i = 0; i < q->ahead_cnt; i++)
		out->beyond += q->ahead[i].seq != 0;
	q->pushed += out->done;
}

int
jet_push(struct queue *queue, struct queue_batch *b, int flags,
    struct queue_pushed *out, uint64_t *seqs)
{
	struct jet *q = jet_of(queue);
	struct pushing p = { 0 };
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
	while (q->ahead_cnt < b->count &&
	    array_room(&q->ahead, q->ahead_cnt, &q->ahead_cap, sizeof(*q->ahead)) == 0)
		q->ahead[q->ahead_cnt++] = (struct jet_ahead){ 0 };
	if (q->ahead_cnt < b->count || (p.m = calloc(b->count, sizeof(*p.m))) == NULL)
		return -1;
	/* As many as the server could take; errno says why not the next. */
	while (cnt < b->count && queue_batch_next(b, &pos, &p.m[cnt]) == 1 &&
	    check(q, &p.m[cnt], flags, q->pushed + cnt + 1) == 0)
		cnt++;
	errnum = errno;
	if (publish(q, &p, cnt) == -1)
		errnum = errno;
	tell(q, &p, cnt, out, seqs);
	free(p.m);
	if (out->done == b->count)
		return 0;
	/* Too large for a closed queue, where nothing is small enough. */
	return fail_with(errnum == EMSGSIZE && q->stale && jet_refresh(q) == 0 &&
	    q->set.closed ? ESHUTDOWN : errnum);
}
