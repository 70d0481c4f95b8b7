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

#include "lib/crc.h"

#define HEADERS_MAX	1024U		/* of a usual message, and its subject */
#define PRODUCERS_MAX	UINT64_C(64)	/* that max_bytes has room for at once */

struct pushing {
	struct queue_message *m;	/* of the batch */
	const uint32_t *asked;		/* the message of each question */
	struct jet_out out;
};

/* --- one by one within a key --------------------------------------------- */

/* follows[i]: the next message of the same key. */
static int
chain(const struct pushing *p, size_t cnt, uint32_t *follows)
{
	size_t size = 16, at;
	uint64_t *hashes;
	uint32_t *last;
	int rc = -1;

	while (size < 2 * cnt)
		size *= 2;
	hashes = calloc(size, sizeof(*hashes));
	last = calloc(size, sizeof(*last));
	if (hashes == NULL || last == NULL)
		goto out;
	for (size_t i = 0; i < cnt; i++) {
		const struct queue_message *m = &p->m[p->asked[i]];
		uint64_t h;

		follows[i] = UINT32_MAX;
		if (m->key == NULL)
			continue;
		h = hash64(m->key, m->key_len, 0) | 1;	/* 0: free */
		for (at = h & (size - 1); hashes[at] != 0 && hashes[at] != h;)
			at = (at + 1) & (size - 1);
		if (hashes[at] == h)
			follows[last[at]] = (uint32_t)i;
		hashes[at] = h;
		last[at] = (uint32_t)i;
	}
	rc = 0;
out:
	free(hashes);
	free(last);
	return rc;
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
send_one(struct jet *q, void *arg, size_t i, const char *reply)
{
	struct pushing *p = arg;
	const struct jet_letter *l = &p->out.letter;

	if (form(q, p, i) == -1 || line_send(q->line, l->subject, reply,
	    l->headers, l->data, l->len) == -1)
		return -1;
	q->ahead[p->asked[i]].unanswered++;
	return 0;
}

/*
 * A cluster of version 2.10 remembers the id of a message that it refused, and
 * for dedup-time answers as if the message were on its way.  If every copy was
 * answered, none is: we choose another id, or wait if the id is the user's.
 */
static int
answer_one(struct jet *q, void *arg, size_t i, struct line_msg *m)
{
	struct pushing *p = arg;
	struct jet_ahead *a = &q->ahead[p->asked[i]];
	int rc = jet_stored(q, q->stream, m, a);

	a->unanswered -= a->unanswered > 0;
	if (rc == JET_UNKNOWN && a->duplicate && a->refused &&
	    a->unanswered == 0) {
		a->renamed++;
		a->refused = p->m[p->asked[i]].id != NULL;
		return a->refused ? queue_fail(EAGAIN, "the queue was full, and the "
		    "server refuses that id until dedup-time is over") : JET_WAIT;
	}
	if (rc == JET_FAIL && errno == EAGAIN) {
		a->refused = true;
		a->unanswered = 0;	/* an earlier copy would have had the id */
	}
	/* What is refused for good may be so because the queue was closed. */
	if (rc == JET_FAIL && errno == EMSGSIZE)
		q->stale = true;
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
	    line_payload_max(q->line)) {
		errno = EMSGSIZE;
		return -1;
	}
	return 0;
}

/* How many messages of b the server could take; errno says why not the next. */
static size_t
unpack(struct jet *q, const struct queue_batch *b, int flags,
    struct queue_message *m)
{
	size_t pos = 0, cnt = 0;

	while (cnt < b->count && queue_batch_next(b, &pos, &m[cnt]) == 1 &&
	    check(q, &m[cnt], flags, q->pushed + cnt + 1) == 0)
		cnt++;
	return cnt;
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
	uint32_t *follows = calloc(cnt + 1, sizeof(*follows));
	uint32_t *todo = calloc(cnt + 1, sizeof(*todo));
	int rc = follows == NULL || todo == NULL ? -1 : 0;
	size_t left = 0;

	for (uint32_t i = 0; rc == 0 && i < cnt; i++)
		if (q->ahead[i].seq == 0)
			todo[left++] = i;
	ask.follows = follows;
	for (size_t at = 0; rc == 0 && at < left; at += ask.cnt) {
		p->asked = todo + at;
		ask.cnt = left - at;
		if (worth_sending(q, p, &ask.cnt) == -1 ||
		    chain(p, ask.cnt, follows) == -1 || jet_ask(q, &ask) == -1)
			rc = -1;
	}
	free(todo);
	free(follows);
	q->full = rc == -1 && errno == EAGAIN;
	return rc;
}

static int
cover(struct jet *q, size_t cnt)
{
	struct jet_ahead *more;

	if (cnt <= q->ahead_cnt)
		return 0;
	if ((more = reallocarray(q->ahead, cnt, sizeof(*more))) == NULL)
		return -1;
	memset(more + q->ahead_cnt, 0, (cnt - q->ahead_cnt) * sizeof(*more));
	q->ahead = more;
	q->ahead_cnt = cnt;
	return 0;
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

/*
 * With several groups the server keeps only what some consumer still wants:
 * for a missing one it would drop the message.
 */
static int
check_consumers(const struct jet *q)
{
	if (q->set.groups_cnt == 1 || q->set.made == 0 ||
	    q->consumers >= q->set.groups_cnt * (q->set.parts + 1))
		return 0;
	return queue_fail(EBADMSG, "consumers of stream %s are missing; run "
	    "qctl repair", q->stream);
}

int
jet_push(struct queue *queue, struct queue_batch *b, int flags,
    struct queue_pushed *out, uint64_t *seqs)
{
	struct jet *q = jet_of(queue);
	struct pushing p = { 0 };
	size_t cnt;
	int rc, errnum;

	*out = (struct queue_pushed){ 0 };
	if (b->count == 0)
		return 0;
	if (jet_refresh(q) == -1)
		return -1;
	if (q->set.closed) {
		errno = ESHUTDOWN;
		return -1;
	}
	if (jet_check_settings(q) == -1 || check_consumers(q) == -1)
		return -1;
	if (cover(q, b->count) == -1 ||
	    (p.m = calloc(b->count, sizeof(*p.m))) == NULL)
		return -1;
	cnt = unpack(q, b, flags, p.m);
	errnum = errno;
	if ((rc = publish(q, &p, cnt)) == -1)
		errnum = errno;
	if (cnt < b->count)
		rc = -1;
	tell(q, &p, cnt, out, seqs);
	jet_out_release(&p.out);
	free(p.m);
	/* Too large for a closed queue, where nothing is small enough. */
	if (rc == -1 && errnum == EMSGSIZE && q->stale &&
	    jet_refresh(q) == 0 && q->set.closed)
		errnum = ESHUTDOWN;
	errno = errnum;
	return rc;
}
