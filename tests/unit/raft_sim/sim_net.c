/*
 * sim_net: links between the nodes.  Messages may be lost, late or doubled, and wait for a
 * link or a node to return.  One limit: what a node has sent does not outlive its
 * directory.
 */

#include "sim.h"

#define QUEUED		3
#define LATE_US		(2000 * MS)

/* When a message left, and in which term its sender was. */
struct postmark {
	int64_t at;
	uint64_t term;
};

struct packet {
	struct packet *next;
	struct node *from, *to;
	unsigned int life, disks;	/* of from */
	struct raft_io_send *req;	/* NULL: the sender has heard */
	struct raft_message m;
	struct postmark postmark;
};

/* A question on its way, and then its answer. */
struct query {
	struct node *from, *to;
	unsigned int life, call;	/* of from */
	struct consensus_question q;
	int64_t answer;
	struct postmark postmark;	/* of the answer */
};

struct fetch {
	struct node *from;
	struct state_record record;
};

static struct way {
	enum link link;
	int64_t busy_until;		/* keeps messages in order */
	struct packet *first, *last;	/* that wait */
	size_t cnt;
} ways[NODES + 1][NODES + 1];

static const char *const names[] = { "", "n1", "n2", "n3", "n4", "n5" };

static bool
mishap(uint64_t *count)
{
	if (sim.mishaps == 0 || below(1000) >= sim.mishaps)
		return false;
	++*count;
	return true;
}

static bool
reaches(const struct node *from, const struct node *to)
{
	return ways[from->id][to->id].link == LINK_OPEN && to->p.c != NULL;
}

static int64_t
delay(const struct node *from, const struct node *to)
{
	struct way *w = &ways[from->id][to->id];
	int64_t at = sim.now + sim.blocked_us + up_to(sim.net_us);

	if (mishap(&sim.counts->late))
		return up_to(LATE_US);
	if (at > w->busy_until)
		w->busy_until = at;
	return w->busy_until - sim.now;
}

/* A node in a later term cannot vouch for the receiver's leadership. */
static void
note_postmark(struct node *n, const struct node *from, struct postmark mark)
{
	if (mark.term <= n->d.term && mark.at > n->p.vouched[from->id])
		n->p.vouched[from->id] = mark.at;
}

/* --- libraft's messages -------------------------------------------------- */

static struct packet *
copy_packet(const struct packet *of)
{
	struct packet *p = copy_of(of, sizeof(*of));
	struct raft_append_entries *a = &p->m.append_entries;
	struct raft_install_snapshot *s = &p->m.install_snapshot;

	if (p->m.type == RAFT_APPEND_ENTRIES)
		a->entries = copy_entries(a->entries, a->n_entries);
	if (p->m.type == RAFT_INSTALL_SNAPSHOT) {
		s->conf = copy_members(&s->conf);
		s->data.base = copy_of(s->data.base, s->data.len);
	}
	return p;
}

static void
on_sent(struct node *n, void *req)
{
	(void)n;
	((struct raft_io_send *)req)->cb(req, 0);
}

static void
on_unsent(struct node *n, void *req)
{
	(void)n;
	((struct raft_io_send *)req)->cb(req, RAFT_NOCONNECTION);
}

static void
tell_sender(struct packet *p, event_fn *fn)
{
	if (p->req != NULL && p->life == p->from->life)
		after(0, p->from, fn, p->req);
	p->req = NULL;
}

static void
drop(struct packet *p)
{
	if (p->m.type == RAFT_APPEND_ENTRIES && p->m.append_entries.n_entries > 0) {
		raft_free(p->m.append_entries.entries->batch);
		raft_free(p->m.append_entries.entries);
	}
	raft_free(p);
}

static void
on_packet(struct node *n, void *arg)
{
	struct packet *p = arg;

	if (p->disks != p->from->disks || n->deaf) {
		drop(p);
		return;
	}
	note_postmark(n, p->from, p->postmark);
	p->m.server_id = p->from->id;
	p->m.server_address = names[p->from->id];
	if (p->m.type == RAFT_APPEND_ENTRIES && below(1000) < sim.mishaps)
		consensus_receive_header(n->p.c, &p->m);	/* it is slow to arrive */
	consensus_receive(n->p.c, &p->m);
	raft_free(p);
}

static void
on_header(struct node *n, void *arg)
{
	struct packet *p = arg;

	p->m.server_id = p->from->id;
	p->m.server_address = names[p->from->id];
	if (p->disks == p->from->disks && !n->deaf) {
		note_postmark(n, p->from, p->postmark);
		consensus_receive_header(n->p.c, &p->m);
	}
	raft_free(p);
}

/* Entries occupy a narrow link, and the receiver sees them arriving. */
static void
transmit(struct packet *p)
{
	const struct raft_append_entries *a = &p->m.append_entries;
	int64_t begin_us = delay(p->from, p->to), took_us;
	int64_t beat_us = sim.heartbeat_ms * MS;
	size_t len = 0;

	if (p->m.type == RAFT_APPEND_ENTRIES)
		for (unsigned int i = 0; i < a->n_entries; i++)
			len += a->entries[i].buf.len;
	sim.carried += len;
	took_us = (int64_t)len * sim.byte_us;
	ways[p->from->id][p->to->id].busy_until += took_us;
	for (int64_t us = beat_us; us < took_us; us += beat_us)
		after(begin_us + us, p->to, on_header, copy_of(p, sizeof(*p)));
	after(begin_us + took_us, p->to, on_packet, p);
}

static void
travel(struct packet *p)
{
	tell_sender(p, on_sent);
	if (mishap(&sim.counts->doubled))
		after(up_to(LATE_US / 8), p->to, on_packet, copy_packet(p));
	if (mishap(&sim.counts->lost))
		drop(p);
	else
		transmit(p);
}

static struct packet *
dequeue(struct way *w)
{
	struct packet *p = w->first;

	w->first = p->next;
	w->cnt--;
	return p;
}

static void
enqueue(struct way *w, struct packet *p)
{
	*(w->cnt++ == 0 ? &w->first : &w->last->next) = p;
	w->last = p;
	while (w->link != LINK_HOLDS && w->cnt > QUEUED) {
		p = dequeue(w);
		tell_sender(p, on_unsent);
		drop(p);
	}
}

static int
io_send(struct raft_io *io, struct raft_io_send *req, const struct raft_message *m,
    raft_io_send_cb cb)
{
	struct node *n = io->impl, *to = &sim.nodes[m->server_id];
	struct way *w = &ways[n->id][to->id];
	struct packet *p = copy_packet(&(struct packet){ NULL, n, to, n->life, n->disks,
	    req, *m, { sim.now, n->d.term } });

	req->cb = cb;
	check_message(n, m);
	if ((sim.filter != NULL && !sim.filter(n, &p->m)) || w->link == LINK_DROPS) {
		tell_sender(p, on_sent);
		drop(p);
	} else if (reaches(n, to)) {
		travel(p);
	} else {
		enqueue(w, p);
	}
	return 0;
}

void
net_release(void)
{
	EACH(from)
		EACH(to)
			while (ways[from->id][to->id].cnt > 0 && reaches(from, to))
				travel(dequeue(&ways[from->id][to->id]));
}

void
net_link(struct node *from, struct node *to, enum link link)
{
	static const char *const words[] = { "is open", "drops", "refuses", "holds" };

	if (from == to || ways[from->id][to->id].link == link)
		return;
	say("the link %s > %s %s", names[from->id], names[to->id], words[link]);
	sim.counts->cuts += link != LINK_OPEN && from->p.c != NULL && to->p.c != NULL;
	ways[from->id][to->id].link = link;
	net_release();
}

enum link
net_link_state(const struct node *from, const struct node *to)
{
	return ways[from->id][to->id].link;
}

void
net_isolate(struct node *n, enum link link)
{
	EACH(other) {
		net_link(n, other, link);
		net_link(other, n, link);
	}
}

/* --- questions and states ------------------------------------------------ */

static void
on_answer(struct node *n, void *arg)
{
	struct query *y = arg;

	if (y->answer != ANSWER_LOST)
		note_postmark(n, y->to, y->postmark);
	if (y->life == n->life && y->call == n->p.calls[y->q.topic])
		consensus_on_answer(n->p.c, y->to->id, y->q.topic, y->answer);
	raft_free(y);
}

static void
on_question(struct node *n, void *arg)
{
	struct query *y = arg;

	y->answer = mishap(&sim.counts->lost) ? ANSWER_LOST :
	    consensus_answer_question(n->p.c, &y->q);
	y->postmark = (struct postmark){ sim.now, n->d.term };
	if (reaches(n, y->from) && y->from->late_answers)
		after(ELECTION_MS * MS + up_to(ELECTION_MS * MS), y->from,
		    on_answer, y);
	else if (reaches(n, y->from))
		after(delay(n, y->from), y->from, on_answer, y);
	else
		raft_free(y);
}

static bool
ask(void *arg, uint64_t to, const struct consensus_question *q)
{
	struct node *n = arg;
	struct query y = { n, &sim.nodes[to], n->life, n->p.calls[q->topic],
	    *q, 0, { 0 } };

	if (reaches(n, y.to))
		after(delay(n, y.to), y.to, on_question, copy_of(&y, sizeof(y)));
	return y.to->p.c != NULL && ways[n->id][to].link != LINK_REFUSES;
}

static void
hang_up(void *arg, enum consensus_topic topic)
{
	((struct node *)arg)->p.calls[topic]++;
}

static void
on_fetched(struct node *n, void *arg)
{
	struct fetch *f = arg;
	struct fsm *state = NULL;

	if (f->from != NULL && !n->full && below(250) >= sim.mishaps)
		state = disk_copy(f->from, n, &f->record);
	say("%s %s the state %d", names[n->id], state == NULL ? "fails to fetch" :
	    "has fetched", (int)f->record.index);
	sim.counts->fetches += state != NULL;
	raft_free(f);
	consensus_on_state_fetched(n->p.c, state);
}

static void
fetch(void *arg, uint64_t from, const struct state_record *r)
{
	struct fetch f = { reaches(arg, &sim.nodes[from]) ? &sim.nodes[from] : NULL, *r };

	after(sim.fetch_min_us + up_to(sim.fetch_us), arg, on_fetched,
	    copy_of(&f, sizeof(f)));
}

void
net_attach(struct node *n, struct consensus_net *host)
{
	n->p.io.send = io_send;
	*host = (struct consensus_net){ n, ask, hang_up, fetch };
}
