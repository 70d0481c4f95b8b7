/*
 * forward: requests that only the leader can answer are passed on over
 * connections of ours, through the same link as the peers' messages.  The receiver
 * never passes them on again.  Each is "FWD CONSISTENCY CLIENT SEQ COMMAND...";
 * answers come back in order.  What was sent and not answered when the
 * connection ends is perhaps done, if it was a write.
 *
 * A change of members or a transfer has no time limit and no session.  It leaves
 * only after the leader has answered a question on the same connection, so that it
 * does not wait in a link that is cut, and happen when that is healed.
 */

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/log.h"
#include "raftnode.h"

#define SENT_MAX	8192		/* unanswered */
#define OUT_MAX		(UINT64_C(16) << 20)
#define KEEP_SIZE	((size_t)262144)	/* an empty buffer of more is freed */
#define PATIENCE_NS	INT64_C(5000000000)
#define KNOCK_NS	INT64_C(2000000000)
#define UNREACHABLE	"CLUSTERDOWN the leader cannot be reached"

static struct uplink *
uplink_of(struct call *c)
{
	struct node *n = c->node;

	return c == &n->uplink.call ? &n->uplink : &n->change_uplink;
}

static void
fail_sent(struct uplink *l)
{
	struct forward *f;

	while ((f = STAILQ_FIRST(&l->sent)) != NULL) {
		STAILQ_REMOVE_HEAD(&l->sent, entry);
		slot_error(f->slot, l->knocked_ns != 0 ? UNREACHABLE : f->write ?
		    "UNKNOWN the leader went away; perhaps done" :
		    "CLUSTERDOWN the leader went away");
		free(f);
	}
	l->sent_cnt = 0;
}

/* No call is under way any more. */
static void
on_ended(struct call *c, const char *why)
{
	struct uplink *l = uplink_of(c);

	log_debug("forward_closed to=n%llu why=\"%s\" unanswered=%zu",
	    (unsigned long long)c->to, why, l->sent_cnt);
	buf_release(&l->out);
	l->until_ns = 0;
	fail_sent(l);
	l->knocked_ns = 0;
}

static void
hang_up(struct uplink *l, const char *why)
{
	if (l->call.pipe == NULL)
		return;
	call_end(&l->call);
	on_ended(&l->call, why);
}

void
forward_close(struct node *n, const char *why)
{
	hang_up(&n->uplink, why);
	hang_up(&n->change_uplink, why);
}

void
forward_leader(struct node *n, uint64_t leader)
{
	struct uplink *l = &n->change_uplink;

	if (n->uplink.call.to != leader)
		hang_up(&n->uplink, "leader_changed");
	/* The last one still says how a change ended, above all a transfer. */
	if (l->call.to == leader)
		l->until_ns = 0;
	else if (l->sent_cnt == 0)
		hang_up(l, "leader_changed");
	else if (l->until_ns == 0)
		l->until_ns = mono_now().ns + PATIENCE_NS;
}

/* --- answers ------------------------------------------------------------- */

static void
on_answer(struct call *c, const unsigned char *data, size_t len)
{
	struct uplink *l = uplink_of(c);
	struct forward *f = STAILQ_FIRST(&l->sent);

	if (l->knocked_ns != 0) {
		l->knocked_ns = 0;
		return;
	}
	if (f == NULL) {
		hang_up(l, "protocol");
		return;
	}
	STAILQ_REMOVE_HEAD(&l->sent, entry);
	l->sent_cnt--;
	if (len > 11 && memcmp(data, "-NOTLEADER ", 11) == 0)
		slot_error(f->slot, "CLUSTERDOWN the leader has changed");
	else
		slot_reply(f->slot, data, len);
	free(f);
}

static void
prepare(struct uplink *l)
{
	STAILQ_INIT(&l->sent);
	l->call.answer = on_answer;
	l->call.ended = on_ended;
}

void
forward_init(struct node *n)
{
	prepare(&n->uplink);
	prepare(&n->change_uplink);
}

/* --- requests ------------------------------------------------------------ */

static bool
open_uplink(struct uplink *l, struct node *n, uint64_t to)
{
	if (l->call.pipe != NULL && l->call.to == to)
		return true;
	hang_up(l, "other_leader");
	return call_begin(&l->call, n, to);
}

/* Any answer will do: release 0.1 says that it does not know the question. */
static bool
knock(struct uplink *l)
{
	l->knocked_ns = mono_now().ns;
	if (call_ask(&l->call, "LEVEL", FSM_LEVEL, 0))
		return true;
	hang_up(l, "write");
	return false;
}

static int
encode(struct buf *b, const struct request *q)
{
	static const char *const words[] = { "linear", "leader", "stale" };
	const char *word = words[q->consistency];
	char seq[24];
	size_t i;

	(void)snprintf(seq, sizeof(seq), "%llu", (unsigned long long)q->seq);
	if (resp_array(b, q->argc + 4) == -1 || resp_bulk(b, "FWD", 3) == -1 ||
	    resp_bulk(b, word, strlen(word)) == -1 ||
	    resp_bulk(b, q->client, q->client_len) == -1 ||
	    resp_bulk(b, seq, strlen(seq)) == -1)
		return -1;
	for (i = 0; i < q->argc; i++)
		if (resp_bulk(b, q->argv[i].data, q->argv[i].len) == -1)
			return -1;
	return 0;
}

static void
moved(struct node *n, const struct request *q, uint64_t leader)
{
	char path[600], text[640];

	(void)snprintf(path, sizeof(path), "%s/n%llu/client", n->o.dir,
	    (unsigned long long)leader);
	if (access(path, F_OK) == 0)
		(void)snprintf(text, sizeof(text), "MOVED 0 unix:%s", path);
	else	/* on another machine, where this node does not know its address */
		(void)snprintf(text, sizeof(text), "MOVED 0 n%llu",
		    (unsigned long long)leader);
	conn_error(q->conn, text);
}

void
forward_request(struct node *n, const struct request *q, enum forward_kind kind)
{
	struct uplink *l = kind == FORWARD_CHANGE ? &n->change_uplink :
	    &n->uplink;
	struct forward *f;
	uint64_t leader = node_leader(n);

	if (q->conn->peer) {
		conn_error(q->conn, "NOTLEADER this node does not lead");
		return;
	}
	if (leader == 0 || leader == n->o.id) {
		conn_error(q->conn, "CLUSTERDOWN there is no leader");
		return;
	}
	if (q->conn->no_forward) {
		moved(n, q, leader);
		return;
	}
	if (l->sent_cnt >= SENT_MAX || l->out.len > OUT_MAX) {
		conn_error(q->conn, "BUSY too many requests are waiting");
		return;
	}
	if (!open_uplink(l, n, leader) ||
	    (kind == FORWARD_CHANGE && l->sent_cnt == 0 && !knock(l))) {
		conn_error(q->conn, UNREACHABLE);
		return;
	}
	if ((f = calloc(1, sizeof(*f))) == NULL || encode(&l->out, q) == -1)
		node_die(EX_OSERR, "out of memory");
	f->slot = slot_new(q->conn);
	f->write = kind != FORWARD_READ;
	f->sent_ns = mono_now().ns;
	STAILQ_INSERT_TAIL(&l->sent, f, entry);
	l->sent_cnt++;
}

/* A new connection takes two round trips, and one may take an election timeout. */
static bool
knocked_in_vain(const struct uplink *l)
{
	int64_t ns = mono_now().ns - l->knocked_ns;

	return ns > KNOCK_NS && ns / 1000000 > 2 * l->call.node->o.election_ms;
}

static void
flush(struct uplink *l)
{
	if (l->knocked_ns != 0 && knocked_in_vain(l))
		hang_up(l, "timeout");
	/* What is not taken stays in out, which is bounded. */
	if (l->call.pipe == NULL || l->out.len == 0 || l->knocked_ns != 0 ||
	    call_unsent(&l->call) > OUT_MAX)
		return;
	if (!call_send(&l->call, &l->out))
		hang_up(l, "write");
	l->out.len = 0;
	if (l->out.cap > KEEP_SIZE)
		buf_release(&l->out);
}

void
forward_flush(struct node *n)
{
	flush(&n->uplink);
	flush(&n->change_uplink);
}

/* A leader that does not answer is as good as none; changes take their time. */
void
forward_sweep(struct node *n)
{
	const struct forward *f = STAILQ_FIRST(&n->uplink.sent);
	int64_t since = mono_now().ns - PATIENCE_NS;

	if (f != NULL && f->sent_ns < since && n->uplink.call.heard_ns < since)
		hang_up(&n->uplink, "timeout");
	if (n->change_uplink.until_ns != 0 &&
	    mono_now().ns > n->change_uplink.until_ns)
		hang_up(&n->change_uplink, "leader_changed");
}
