/*
 * confirm: is this node still the leader?  It asks the other voters which term
 * they are in.  When
 * a majority, itself included, is still in its term after a read came, no newer
 * leader can have been elected before the read came (an election needs a
 * majority in its term), so the state here holds all that was acknowledged then
 * (Ongaro's dissertation, 6.4).  Nothing is written to the disk for that.
 *
 * One question is under way at a time; reads that come meanwhile wait for the
 * next.  A voter that does not answer within a heartbeat is asked again.
 *
 * The questions have connections of their own, which a firewall may refuse while
 * those of libraft go on working.  So a question may stay open for a whole term.
 */

#include <stdlib.h>
#include <string.h>

#include "lib/exits.h"
#include "raftnode.h"

#define UNSENT_MAX	4096	/* bytes of questions on their way */

struct voter {
	struct call call;	/* must be first */
	uint64_t id;		/* 0: free */
	bool agreed;		/* with the question that is under way */
};

static struct voter voters[CLUSTER_NODES_MAX];	/* as members are in the log */
static uint64_t question;	/* its number */
static bool asking;
static int64_t late_ns;		/* when it is overdue; INT64_MAX: reported */
static uv_timer_t timer;
static void (*confirmed)(struct node *n), (*late)(struct node *n);

static void
count(struct node *n)
{
	const struct raft_configuration *conf = &n->raft.configuration;
	unsigned int all = 0, agreed = 0, i;

	for (i = 0; i < conf->n && i < CLUSTER_NODES_MAX; i++) {
		uint64_t id = conf->servers[i].id;

		if (conf->servers[i].role != RAFT_VOTER)
			continue;
		all++;
		agreed += id == n->o.id ||
		    (id == voters[i].id && voters[i].agreed);
	}
	if (agreed < all / 2 + 1)
		return;
	asking = false;
	(void)uv_timer_stop(&timer);
	confirmed(n);
}

/* Answers are ":NUMBER", of the question they agree with, or ":0". */
static void
on_answer(struct call *c, const unsigned char *data, size_t len)
{
	struct voter *v = (struct voter *)c;
	char text[24] = "";

	if (len > sizeof(text) || data[0] != ':' || !asking)
		return;
	memcpy(text, data + 1, len - 1);
	if (strtoull(text, NULL, 10) != question)	/* ends at the \r */
		return;
	v->agreed = true;
	count(c->node);
}

static void
on_ended(struct call *c, const char *why)
{
	(void)c;		/* the next question calls again */
	(void)why;
}

static void
forget(struct voter *v)
{
	call_end(&v->call);
	*v = (struct voter){ .call = { .answer = on_answer,
	    .ended = on_ended } };
}

static void
ask(struct node *n, struct voter *v)
{
	if (v->call.pipe == NULL && !call_begin(&v->call, n, v->id))
		return;
	/* A node that does not read is called again. */
	if (call_unsent(&v->call) > UNSENT_MAX ||
	    !call_ask(&v->call, "CONFIRM", n->serving_term, question))
		call_end(&v->call);
}

static void
ask_all(struct node *n)
{
	const struct raft_configuration *conf = &n->raft.configuration;
	unsigned int i;

	for (i = 0; i < conf->n && i < CLUSTER_NODES_MAX; i++) {
		struct voter *v = &voters[i];

		if (v->id != conf->servers[i].id) {
			forget(v);
			v->id = conf->servers[i].id;
		}
		if (conf->servers[i].role == RAFT_VOTER && v->id != n->o.id &&
		    !v->agreed)
			ask(n, v);
	}
}

static void
on_timer(uv_timer_t *t)
{
	struct node *n = t->data;

	if (!asking || !n->serving)
		return;
	ask_all(n);
	count(n);		/* the voters may be fewer by now */
	if (asking && mono_now().ns > late_ns) {
		late_ns = INT64_MAX;
		late(n);
	}
}

void
confirm_init(struct node *n)
{
	(void)uv_timer_init(n->loop, &timer);
	timer.data = n;
}

void
confirm_begin(struct node *n, void (*done)(struct node *),
    void (*overdue)(struct node *))
{
	size_t i;

	confirmed = done;
	late = overdue;
	late_ns = mono_now().ns + n->o.election_ms * 1000000;
	question++;
	asking = true;
	for (i = 0; i < CLUSTER_NODES_MAX; i++)
		voters[i].agreed = false;
	ask_all(n);
	(void)uv_timer_start(&timer, on_timer, (uint64_t)n->o.heartbeat_ms,
	    (uint64_t)n->o.heartbeat_ms);
	count(n);
}

bool
confirm_open(void)
{
	return asking;
}

/* No longer the leader. */
void
confirm_end(void)
{
	size_t i;

	asking = false;
	(void)uv_timer_stop(&timer);
	for (i = 0; i < CLUSTER_NODES_MAX; i++)
		forget(&voters[i]);
}

/* The other side: CONFIRM term number. */
void
confirm_answer(struct node *n, uint64_t term, uint64_t number, struct buf *out)
{
	bool agree = raft_current_term(&n->raft) == term && !n->closing;

	if (resp_int(out, agree ? (int64_t)number : 0) == -1)
		node_die(EX_OSERR, "out of memory");
}
