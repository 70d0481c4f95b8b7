/*
 * pull: ask the server for messages, and receive them.
 *
 * Each partition has a consumer on the server, which gives out one message and
 * no other before that is settled; messages without a key have one that gives
 * out many.  What a partition has is known from the last look at all of them,
 * and from what came since.  We ask for no more than is wanted, so that
 * nothing lies with us that others could take; only while there is nothing do
 * requests wait at every partition, and what comes of them too many, or too
 * late, goes back at once ("bounced") and is noted as not tried.
 */

#include "stream.h"

#include <sys/param.h>

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/num.h"

#define BYTES_MIN	(512U << 10)	/* that are worth a request */
#define BYTES_MAX	(32U << 20)	/* a server buffers twice that */
#define SOON_NS		(5 * NUM_NS_PER_MS)	/* for what may be there, */
#define COUNTED_NS	(50 * NUM_NS_PER_MS)	/* and what is */
#define INSIST_NS	NUM_NS_PER_S	/* where there must be something, */
#define INSIST_TIMES	4		/* so often */
#define LOOK_NS		(10 * NUM_NS_PER_S)	/* without being told */
#define SILENT_NS	NUM_NS_PER_S	/* where there is always an answer */
#define TURN_TRIPS	100		/* round trips at one partition */
#define SEEK_NS		NUM_NS_PER_S	/* between turns of untried messages */
#define SEEK_MAX	256U		/* retries that such a turn passes */
#define SILENCES_MAX	3
#define LOST_NS		(5 * NUM_NS_PER_S)	/* of an answer without one */

/* --- what does not belong to a claim ------------------------------------- */

static void
receive_all(struct jet *q)
{
	struct line_msg *m;

	while ((m = line_next(q->line)) != NULL)
		jet_receive(q, m);
}

/* The first message of the stash goes back: heard, so that who asks next finds it. */
static void
give_back(struct jet *q)
{
	struct jet_got got = q->stash[0];

	memmove(q->stash, q->stash + 1, --q->stash_cnt * sizeof(got));
	q->parts[got.r.part].ours = false;
	q->parts[got.r.part].maybe = true;
	(void)jet_note_untried(q, &got.r, NULL);
	(void)jet_tell(q, got.r.subject, "-NAK");
	line_free(got.m);
}

void
jet_no_more(struct jet *q)
{
	/* Who saw it true has put its message into the line by then. */
	atomic_store(&q->hungry, false);
	receive_all(q);
	while (q->stash_cnt > 0)
		give_back(q);
}

/* --- asking for messages ------------------------------------------------- */

static const char *
subject_of_next(const struct jet *q, unsigned int part,
    char subject[2 * JET_SUBJECT_MAX])
{
	(void)jet_consumer(q, q->group, part,
	    stpcpy(stpcpy(subject, q->api), ".CONSUMER.MSG.NEXT."));
	return subject;
}

/*
 * How many messages without a key to ask for.  The count should end a request,
 * not max_bytes: when a redelivery exceeds that, version 2.9 skips the message
 * until its old lease or ack-wait ends, and delivers the newest one in flight a
 * second time.
 */
static uint64_t
fitting(const struct jet *q, const struct queue_take *how)
{
	const struct jet_part *p = &q->parts[0];
	uint64_t size = q->messages == 0 ? 0 : q->bytes / q->messages;
	uint64_t bytes = how->max_bytes > BYTES_MIN || how->at_most_once ?
	    how->max_bytes : BYTES_MIN;

	if (p->large || (p->again && bytes < BYTES_MIN))
		return 1;
	bytes = MIN(bytes, p->bytes_max);
	size = MAX(size, p->size);
	return MAX(1, bytes / (size + size / 4 + 1));
}

/* The limit on bytes is a promise only to a command and with -m. */
static int
request_many(struct jet *q, uint64_t cnt, const struct queue_take *how)
{
	struct jet_part *p = &q->parts[0];
	uint64_t bytes = how->run || how->at_most_once ? how->max_bytes :
	    BYTES_MAX;
	char reply[64], text[96], subject[2 * JET_SUBJECT_MAX];

	snprintf(reply, sizeof(reply), "%sp0.%lu", q->inbox, ++p->round);
	snprintf(text, sizeof(text), "{\"batch\":%" PRIu64 ",\"no_wait\":true,"
	    "\"max_bytes\":%" PRIu64 "}", cnt, cnt > 1 ? MIN(bytes, p->bytes_max) : 0);
	return line_say(q->line, subject_of_next(q, 0, subject), reply, text);
}

/*
 * A request that waits at the partition until there is a message.  None is ever
 * sent for a shorter time: version 2.9 loses a message that it delivers again
 * when all the requests it finds have just expired, and has it back only after
 * ack-wait.
 */
static int
request_next(struct jet *q, unsigned int part)
{
	struct jet_part *p = &q->parts[part];
	char reply[64], text[64], subject[2 * JET_SUBJECT_MAX];

	/* One that was refused seems to wait. */
	if (atomic_exchange(&p->waits, true))
		return line_permits(q->line, subject_of_next(q, part, subject));
	q->waited = true;
	p->waits_end = mono_after(p->wait_ns + LOST_NS);
	snprintf(reply, sizeof(reply), "%sw%u.0", q->inbox, part);
	snprintf(text, sizeof(text), "{\"batch\":1,\"expires\":%" PRId64 "}",
	    p->wait_ns);
	if (line_say(q->line, subject_of_next(q, part, subject), reply, text) == 0)
		return 0;
	atomic_store(&p->waits, false);
	return -1;
}

/* Those that wait at the server, unless they were lost with a connection, or
 * nobody told of their end, as when their consumer is gone. */
static void
forget_lost_requests(struct jet *q)
{
	unsigned int number = line_number(q->line);

	for (unsigned int i = 0; i <= q->set.parts; i++)
		if (number != q->waits_number ||
		    mono_passed(q->parts[i].waits_end))
			atomic_store(&q->parts[i].waits, false);
	q->waits_number = number;
}

void
jet_cancel_requests(struct jet *q)
{
	line_drain(q->line);
	(void)jet_send_api(q, "CONSUMER.LIST", q->stream, "", NULL);
}

/* -p i/n: which partitions are ours; what has no key is everybody's. */
static bool
wanted(const struct jet *q, unsigned int part)
{
	return q->of == 0 || part == 0 || part % q->of == q->part % q->of;
}

/*
 * The partition that was served least recently of those that have something.  A
 * request at a busy partition ends in a bounce, so beside other workers keep to
 * one partition for a while: it is free after our acknowledgement.
 */
static struct jet_part *
best(struct jet *q, bool untried)
{
	struct jet_part *found = NULL;

	for (unsigned int i = 0; i <= q->set.parts; i++) {
		struct jet_part *p = &q->parts[i];

		if (!wanted(q, i) || p->ours || p->silent || p->paused ||
		    p->asked > 0 || atomic_load(&p->waits) ||
		    (p->pending == 0 && !p->maybe))
			continue;
		if (untried && p->failed && (i > 0 || p->pending == 0))
			continue;
		if (p == q->turn && q->shared && !mono_passed(q->turn_end)) {
			p->counted = !p->maybe;
			return p;
		}
		if (found == NULL || p->last < found->last)
			found = p;
	}
	q->turn = found;
	q->turn_end = mono_after(TURN_TRIPS * q->trip_ns);
	return found;
}

/* Ask for up to cnt messages, where there may be some: how many, or -1. */
static int64_t
ask_for(struct jet *q, uint64_t cnt, const struct queue_take *how, bool untried)
{
	struct jet_part *p;
	uint64_t asked = 0, n;

	forget_lost_requests(q);
	while (asked < cnt && (p = best(q, untried)) != NULL) {
		unsigned int part = (unsigned int)(p - q->parts);

		n = part > 0 ? 1 : fitting(q, how);
		n = MIN(n, MIN(cnt - asked, p->batch_max));
		/* No more than there are: else their end has to be told. */
		if (p->pending > 0 && !p->maybe && n > p->pending)
			n = p->pending;
		if ((part > 0 ? request_next(q, part) :
		    request_many(q, n, how)) == -1)
			return errno == ENOTCONN ? 0 : -1;
		p->maybe = p->large = p->met = false;
		p->asked = n;
		p->asked_end = mono_after(part == 0 ? SILENT_NS : p->counted ?
		    COUNTED_NS + 4 * q->trip_ns : SOON_NS + q->trip_ns);
		p->counted = false;
		asked += n;
	}
	return (int64_t)asked;
}

/* How many messages are expected; *end: when the first request is overdue. */
static uint64_t
still_asked(const struct jet *q, struct mono *end)
{
	uint64_t cnt = 0;

	*end = MONO_NEVER;
	for (unsigned int i = 0; i <= q->set.parts; i++) {
		cnt += q->parts[i].asked;
		if (q->parts[i].asked > 0)
			*end = sooner(*end, q->parts[i].asked_end);
	}
	return cnt;
}

/*
 * Where one message is given out at a time, the server does not say that there
 * is none to be had.  What it gives is here before its answer to a later
 * question.
 */
static int
end_overdue(struct jet *q)
{
	if ((q->stash_cnt == 0 || (q->parts[0].asked > 0 &&
	    mono_passed(q->parts[0].asked_end))) && jet_read(q) == -1)
		return -1;
	for (unsigned int i = 0; i <= q->set.parts; i++) {
		struct jet_part *p = &q->parts[i];

		if (p->asked == 0 || !mono_passed(p->asked_end))
			continue;
		p->silent = i == 0;
		q->shared = true;
		p->asked = 0;
	}
	return 0;
}

/* Until all that was asked for is there, or will not come any more. */
static int
collect(struct jet *q)
{
	unsigned int number = line_number(q->line);
	struct mono end;
	uint64_t cnt;

	for (receive_all(q); (cnt = still_asked(q, &end)) > 0; receive_all(q)) {
		if (line_wait(q->line, cnt, -1, end) == -1 && errno != EINTR &&
		    errno != ETIMEDOUT)
			return -1;
		if (line_number(q->line) != number)
			for (unsigned int i = 0; i <= q->set.parts; i++)
				q->parts[i].asked = 0;
		else if (mono_passed(end) && end_overdue(q) == -1)
			return -1;
	}
	return 0;
}

/* The server says that this partition has something that nobody holds back. */
static bool
must_give(const struct jet *q, unsigned int i)
{
	struct jet_part *p = &q->parts[i];

	return wanted(q, i) && !p->ours && p->pending > 0 &&
	    p->halted == NULL && (i == 0 || p->out == 0);
}

/*
 * A partition that must give something: wait for it, a second at a time.  1: it
 * came, or others took it, or the connection was lost; 0: it gives nothing; -1.
 */
static int
insist_on(struct jet *q, unsigned int i)
{
	struct jet_part *p = &q->parts[i];
	unsigned int number = line_number(q->line);
	uint64_t last = p->last;

	for (int n = 0; n < INSIST_TIMES; n++) {
		p->asked = 1;
		p->asked_end = mono_after(INSIST_NS);
		/* The request may be lost, and a new one wakes the consumer. */
		if (n > 0)
			atomic_store(&p->waits, false);
		if (request_next(q, i) == -1)
			return errno == ENOTCONN ? 1 : -1;
		if (collect(q) == -1)
			return -1;
		p->silent = false;
		if (q->stash_cnt > 0)
			return 1;
		if (jet_look_at_parts(q, q->group) == -1)
			return -1;
		if (!must_give(q, i) || p->last != last ||
		    line_number(q->line) != number)
			return 1;
	}
	return 0;
}

/*
 * Empty is only what the server calls empty.  Some versions have consumers after
 * a crash that give out nothing any more, or do not answer: such a one is
 * replaced if nobody loses by it.  1: look again; 0: there is nothing; -1.
 */
static int
insist(struct jet *q)
{
	char path[JET_SUBJECT_MAX];
	int rc;

	/* One that has given out all it may says so, too. */
	if (q->parts[0].none && jet_look_at_parts(q, q->group) == -1)
		return -1;
	for (unsigned int i = 0; i <= q->set.parts; i++) {
		struct jet_part *p = &q->parts[i];

		if (p->halted != NULL && p->pending > 0 && wanted(q, i))
			jet_warn(q, JET_WARN_HALTED, "the server's consumer %s %s",
			    jet_consumer(q, q->group, i, path), p->halted);
		p->silent = p->silent && p->halted == NULL;
		if (!p->silent && !must_give(q, i))
			continue;
		if (!p->silent && (rc = insist_on(q, i)) != 0)
			return rc;
		p->silences += p->silent ? 1 : 2;
		p->silent = false;
		if (p->silences == 1)
			return 1;
		if (p->silences > SILENCES_MAX)
			return queue_fail(ECONNRESET, "the server's consumer %s "
			    "delivers nothing, with %" PRIu64 " in flight",
			    jet_consumer(q, q->group, i, path), p->out);
		return jet_replace_consumer(q, i) == -1 ||
		    jet_look_at_parts(q, q->group) == -1 ? -1 : 1;
	}
	if (!mono_passed(q->correct_at))
		return 0;
	q->correct_at = mono_after(LOOK_NS);
	return jet_correct_parts(q);
}

/*
 * A consumer delivers the retries that are due before all else, so slow ones would
 * keep untried messages from ever starting.  Hold them until such a message comes.
 */
static int
seek_untried(struct jet *q, const struct queue_take *how)
{
	size_t at = q->stash_cnt;
	int64_t asked;

	if (jet_look_at_parts(q, q->group) == -1)
		return -1;
	while (at < SEEK_MAX) {
		const struct jet_reply *r = at < q->stash_cnt ? &q->stash[at].r : NULL;

		if (r == NULL) {
			if ((asked = ask_for(q, 1, how, true)) <= 0)
				return (int)asked;
			if (collect(q) == -1)
				return -1;
		} else if (r->delivered > 1 && (r->part == 0 ? r->pending > 0 :
		    q->parts[r->part].failed)) {
			at++;
		} else {
			while (at-- > 0)
				give_back(q);
			break;
		}
	}
	return 0;
}

int
jet_gather(struct jet *q, const struct queue_take *how)
{
	bool looked = false;
	int64_t asked;
	int rc;

	receive_all(q);
	if (how->fair && q->failed && mono_passed(q->seek_at)) {
		if (seek_untried(q, how) == -1)
			return -1;
		q->failed = false;
		q->seek_at = mono_after(SEEK_NS);
	}
	while (q->stash_cnt < how->max_messages) {
		asked = ask_for(q, how->max_messages - q->stash_cnt, how, false);
		if (asked == -1 || (asked > 0 && collect(q) == -1))
			return -1;
		if (q->stash_cnt > 0)
			break;
		if (asked > 0)
			continue;
		if (!looked && jet_look_at_parts(q, q->group) == -1)
			return -1;
		if (looked && (rc = insist(q)) != 1)
			return rc;
		looked = true;
	}
	return 0;
}

/* --- waiting ------------------------------------------------------------- */

#define ROOM_FIRST_NS	(10 * NUM_NS_PER_MS)
#define ROOM_MAX_NS	(NUM_NS_PER_S / 2)
#define CLOSED_NS	(NUM_NS_PER_S / 5)	/* others end it, and do not say */

/* A request at every partition that has none; *until: the next will be due. */
static int
have_requests(struct jet *q, struct mono *until)
{
	forget_lost_requests(q);
	for (unsigned int i = 0; i <= q->set.parts; i++) {
		struct jet_part *p = &q->parts[i];

		if (!wanted(q, i) || p->ours)
			continue;
		if (request_next(q, i) == -1 && errno != ENOTCONN)
			return -1;
		*until = sooner(*until, p->waits_end);
	}
	return 0;
}

static int
listen_to_changes(struct jet *q)
{
	char subject[JET_SUBJECT_MAX];

	if (q->listens)
		return 0;
	snprintf(subject, sizeof(subject), "$JS.EVENT.ADVISORY.STREAM.*.%s",
	    q->stream);
	if (line_listen(q->line, subject) == 0)
		q->listens = true;
	return q->listens || errno == ENOTCONN ? 0 : -1;
}

int
jet_wait(struct queue *queue, int64_t due_ns, int fd, struct mono deadline)
{
	struct jet *q = jet_of(queue);
	struct mono until = mono_after(q->set.closed ? CLOSED_NS : LOOK_NS);
	int rc;

	(void)due_ns;
	if (!q->wants || q->group == 0) {
		/* Nobody tells of room, or that the last message is gone. */
		q->pause_ns = MAX(ROOM_FIRST_NS, MIN(2 * q->pause_ns, ROOM_MAX_NS));
		until = mono_after(q->pause_ns);
	} else if (listen_to_changes(q) == -1 ||
	    (!q->set.paused && have_requests(q, &until) == -1)) {
		return -1;
	}
	do {
		if ((rc = line_wait(q->line, 1, fd, sooner(until, deadline))) == 0)
			receive_all(q);
	} while (rc == 0 && q->stash_cnt == 0 && !q->stale &&
	    line_number(q->line) == q->waits_number);
	return rc == -1 && errno == ETIMEDOUT && !mono_passed(deadline) ? 0 : rc;
}
