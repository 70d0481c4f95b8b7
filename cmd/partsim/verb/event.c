/*
 * event: what happens once.  A reset or a half-close is drawn anew each
 * time it is asked for, so its number on the link is part of the decision.
 */

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>

#include "lib/exits.h"
#include "verb.h"

struct ending {
	const struct netctl *c;
	struct fault_hits hits;
};

static bool
is_chosen(struct link_net *n, struct ending *e, struct flow *d,
    enum fault_kind k)
{
	uint64_t number = d->link->fault[k].events;

	if (e->c->count > 0 && e->hits.conns >= e->c->count)
		return false;
	if (e->c->p < 1 && link_rand_unit(link_rand_number(flow_key(n, d,
	    fault_names[k]), number)) >= e->c->p)
		return false;
	e->hits.conns++;
	if (e->c->p < 1 || e->c->count > 0)
		flow_log_hit(d, k, number);
	fault_effect(n, d->link, k);
	fault_changed(n);
	return true;
}

static void
reset_one(struct link_net *n, struct link *l, void *arg)
{
	struct ending *e = arg;
	enum fault_kind k = e->c->chaos ? FAULT_CHAOS_RESET : FAULT_RESET;
	struct flow *d, *next;

	e->hits.links++;
	fault_event(n, l, k);
	for (d = oldest_flow(l); d != NULL; d = next) {
		next = d->prev;
		if (d->side != 0 || !is_chosen(n, e, d, k))
			continue;
		if (conn_reset(d->conn))
			e->hits.reset++;
		else
			e->hits.closed++;
	}
}

static void
half_close_one(struct link_net *n, struct link *l, void *arg)
{
	struct ending *e = arg;
	struct flow *d, *next;

	e->hits.links++;
	fault_event(n, l, FAULT_HALFCLOSE);
	for (d = oldest_flow(l); d != NULL; d = next) {
		next = d->prev;
		if (d->closed_in || d->discard ||
		    !is_chosen(n, e, d, FAULT_HALFCLOSE))
			continue;
		if (flow_end(d, CHUNK_END) == -1) {
			(void)conn_reset(d->conn);
			continue;
		}
		d->discard = true;
		/* In order behind what is under way; at once if nothing is. */
		flow_pump(d);
	}
}

void
verb_end(struct link_net *n, const struct netctl *c, struct answer *a)
{
	struct ending e = { .c = c };
	bool reset = c->verb == NETCTL_RESET;

	if (pairs_each(n, c->a, c->b, reset, a, reset ? reset_one :
	    half_close_one, &e) == -1)
		return;
	if (reset)
		answer_result(a, "conns=%" PRIu64 " reset=%" PRIu64
		    " closed=%" PRIu64, e.hits.conns, e.hits.reset,
		    e.hits.closed);
	else
		answer_result(a, "conns=%" PRIu64, e.hits.conns);
}

size_t
node_processes(const struct link_net *n, const struct node *b)
{
	size_t cnt = 0;

	if (n->hosts != NULL)
		return (size_t)host_signal(n->hosts, b->index, 0);
	for (size_t i = 0; i < b->procs_cnt; i++)
		cnt += process_lives(&b->procs[i]);
	return cnt;
}

bool
node_paused(const struct link_net *n, const struct node *b)
{
	if (n->hosts != NULL)
		return host_paused(n->hosts, b->index);
	for (size_t i = 0; i < b->procs_cnt; i++)
		if (b->procs[i].paused && process_lives(&b->procs[i]))
			return true;
	return false;
}

int
node_signal(struct link_net *n, struct node *b, int sig, struct answer *a)
{
	int sent = 0;

	b->chaos_paused = false;
	if (n->hosts != NULL) {
		bool changes = sig != SIGCONT || node_paused(n, b);

		if ((sent = host_signal(n->hosts, b->index, sig)) > 0 && changes)
			fault_changed(n);
	}
	for (size_t i = 0; i < b->procs_cnt; i++) {
		if (!process_lives(&b->procs[i]))
			continue;
		if (process_signal(&b->procs[i], sig) == 0) {
			if (sig != SIGCONT || b->procs[i].paused)
				fault_changed(n);
			b->procs[i].paused = sig == SIGSTOP;
			sent++;
		} else if (errno != ESRCH) {
			answer_fail(a, errno == EPERM ? EX_NOPERM : EX_OSERR,
			    "process %d of %s: %s", (int)b->procs[i].pid,
			    b->name, strerror(errno));
		}
	}
	return sent;
}

/* All of them get it; what went wrong is told at the end. */
void
verb_signal(struct link_net *n, const struct netctl *c, struct answer *a)
{
	int sig = c->verb == NETCTL_PAUSE ? SIGSTOP :
	    c->verb == NETCTL_RESUME ? SIGCONT : SIGKILL;
	bool in[NETCTL_NODES_MAX + 1], named = strcmp(c->a, "all") != 0;
	char result[32];
	int sent = 0, r;

	a->logged = true;		/* another run has other processes */
	if (set_nodes(n, c->a, in, a) == -1)
		return;
	for (size_t i = 1; i < n->nodes_cnt; i++) {
		if (!in[i])
			continue;
		r = node_signal(n, n->nodes[i], sig, a);
		sent += r;
		if (r == 0 && named && n->hosts != NULL)
			answer_fail(a, EX_UNAVAILABLE, "no process runs on %s",
			    n->nodes[i]->name);
		else if (r == 0 && named && a->status == 0)
			answer_fail(a, EX_UNAVAILABLE, n->nodes[i]->procs_cnt ==
			    0 ? "no process of %s is registered (node %s pid "
			    "P)" : "no process of %s is left (node %s pid P)",
			    n->nodes[i]->name, n->nodes[i]->name);
	}
	if (sent == 0 && a->status == 0)
		answer_fail(a, EX_UNAVAILABLE, n->hosts != NULL ?
		    "no process runs on any host" :
		    "no process is registered (node n1 pid P)");
	(void)snprintf(result, sizeof(result), "processes=%d", sent);
	if (sent > 0)
		log_aside(n, netctl_verb_name(c->verb), c->rest, result, a->by);
	answer_result(a, "%s", result);
}
