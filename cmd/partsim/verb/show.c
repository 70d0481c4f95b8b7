/* show: what is, as lines; and whether a condition holds. */

#include <inttypes.h>

#include "lib/exits.h"
#include "lib/num.h"
#include "verb.h"

/* --- status ------------------------------------------------------------ */

static double
seconds(const struct link_net *n, int64_t at_ns)
{
	return (double)(at_ns - n->start_ns) / 1e9;
}

static const char *
truth(bool is, bool json)
{
	return json ? is ? "true" : "false" : is ? "yes" : "no";
}

/* Of the faults in force that are shown as this kind, the strongest; or NULL. */
static const struct fault *
strongest(const struct link *l, enum fault_kind shown)
{
	const struct fault *best = NULL, *f;

	for (enum fault_kind k = shown; fault_shown_as(k) == shown; k++) {
		f = &l->fault[k];
		if (f->on && (best == NULL || f->mode > best->mode ||
		    (f->mode == best->mode && f->effects > best->effects)))
			best = f;
	}
	return best;
}

/* "cut hold bites=3 first=1.203", with the fault's own parameter. */
static int
put_fault(struct link_net *n, struct buf *b, const struct link *l,
    enum fault_kind k, bool json)
{
	const struct fault *f = strongest(l, k);
	char param[48] = "", jitter[48] = "", time[24];

	if (f == NULL)
		return 0;
	if (k <= FAULT_CONNECT) {
		(void)snprintf(param, sizeof(param), ":%s",
		    netctl_mode_name(f->mode));
	} else if (FAULT_BIT(k) & FAULT_DELAYS) {
		(void)snprintf(param, sizeof(param), ":%s",
		    num_format_duration(f->time_ns, time, sizeof(time)));
		if (f->dist != NETCTL_CONSTANT)
			(void)snprintf(jitter, sizeof(jitter), json ?
			    ",\"jitter\":\"%s\"" : " jitter=%s",
			    num_format_duration(f->time2_ns, time,
			    sizeof(time)));
	} else if ((FAULT_BIT(k) & FAULT_RATES) || k == FAULT_SLICE ||
	    k == FAULT_LIMIT) {
		(void)snprintf(param, sizeof(param), ":%" PRIu64, f->number);
	} else if (FAULT_BIT(k) & FAULT_FRAMED) {
		(void)snprintf(param, sizeof(param), ":%g", f->p);
	}
	if (json)
		return buf_printf(b, "%s{\"fault\":\"%s\",\"with\":\"%s\","
		    "\"bites\":%" PRIu64 ",\"first\":%.3f%s}",
		    b->data[b->len - 1] == '[' ? "" : ",", fault_names[k],
		    param[0] != '\0' ? param + 1 : "", f->effects,
		    f->effects > 0 ? seconds(n, f->first_ns) : 0.0, jitter);
	if (f->effects == 0)
		return buf_printf(b, " %s%s(0)%s", fault_names[k], param,
		    jitter);
	return buf_printf(b, " %s%s(%" PRIu64 "@%.3f)%s", fault_names[k], param,
	    f->effects, seconds(n, f->first_ns), jitter);
}

/* A destination that did not answer the last call. */
static int
put_down(struct buf *b, const struct port *p, bool json)
{
	char text[NETCTL_LINE_MAX];	/* no address is longer */

	(void)address_format(&p->to, text, sizeof(text));
	if (!json)
		return buf_printf(b, " down=%s", text);
	return b->data[b->len - 1] != '[' && buf_put_byte(b, ',') == -1 ? -1 :
	    json_text(b, text);
}

static uint64_t
held_now(const struct link *l)
{
	uint64_t held = (l->faults & FAULT_BLOCKS) ? packets_waiting(l) : 0;

	for (const struct flow *d = l->flows; d != NULL; d = d->next)
		if (flow_waits(d))
			held += flow_len(d);
	return held;
}

static bool
was_used(const struct link *l)
{
	return l->bitten || l->packets > 0 ||
	    l->opened + l->carried + l->held_ever + l->dropped > 0;
}

static void
status_link(struct link_net *n, struct link *l, struct answer *a, bool json)
{
	struct buf b = { 0 };
	const char *state = link_blocked(n, l) ? "blocked" :
	    link_open_to_all(n, l) ? "open" : "partly";
	size_t missing = link_missing(l);
	int rc;

	rc = buf_printf(&b, json ? "{\"from\":\"%s\",\"to\":\"%s\","
	    "\"state\":\"%s\",\"conns\":%" PRIu64 ",\"carried\":%" PRIu64
	    ",\"held\":%" PRIu64 ",\"held_ever\":%" PRIu64 ",\"dropped\":%"
	    PRIu64 ",\"opened\":%" PRIu64 ",\"deferred\":%" PRIu64
	    ",\"refused\":%" PRIu64 ",\"reset\":%" PRIu64 ",\"frame\":\"%s\","
	    "\"faults\":[" : "%s %s %s conns=%" PRIu64 " carried=%" PRIu64
	    " held=%" PRIu64 " held-ever=%" PRIu64 " dropped=%" PRIu64
	    " opened=%" PRIu64 " deferred=%" PRIu64 " refused=%" PRIu64
	    " reset=%" PRIu64 " frame=%s", l->from->name, l->to->name, state,
	    l->conns, l->carried, held_now(l), l->held_ever, l->dropped,
	    l->opened, l->deferred, l->refused, l->resets,
	    netctl_frame_name(l->frame));
	for (int k = 0; rc == 0 && k < FAULT_RESET; k++)
		rc = put_fault(n, &b, l, (enum fault_kind)k, json);
	if (rc == 0 && json)
		rc = buf_put_str(&b, "],\"down\":[");
	for (const struct port *p = l->ports; rc == 0 && p != NULL;
	    p = p->link_next)
		if (p->down != 0)
			rc = put_down(&b, p, json);
	if (rc == 0 && json)
		rc = buf_put_byte(&b, ']');
	if (rc == 0 && n->hosts != NULL)
		rc = buf_printf(&b, json ? ",\"packets\":%" PRIu64 :
		    " packets=%" PRIu64, l->packets);
	if (rc == 0 && l->direct > 0)
		rc = buf_printf(&b, json ? ",\"direct\":%u" : " direct=%u",
		    l->direct);
	if (rc == 0 && l->vanished > 0)
		rc = buf_printf(&b, json ? ",\"vanished\":%" PRIu64 :
		    " vanished=%" PRIu64, l->vanished);
	if (rc == 0 && missing > 0)
		rc = buf_printf(&b, json ? ",\"missing\":%zu" : " missing=%zu",
		    missing);
	if (rc == 0 && json)
		rc = buf_put_byte(&b, '}');
	else if (rc == 0 && l->conns == 0 && !was_used(l))
		rc = buf_put_str(&b, " never-used");
	body_buf(a, rc, &b);
	buf_release(&b);
}

static void
status_nodes(struct link_net *n, struct answer *a, bool json)
{
	for (size_t i = 1; i < n->nodes_cnt; i++) {
		const struct node *b = n->nodes[i];

		if (n->hosts != NULL)
			body_line(a, json ? "{\"node\":\"%s\",\"pid\":%d,"
			    "\"paused\":%s,\"ended\":false,\"addr\":\"%s\"}" :
			    "node %s pid=%d paused=%s addr=%s", b->name,
			    (int)host_pid(n->hosts, b->index),
			    truth(node_paused(n, b), json),
			    host_address(b->index));
		for (size_t k = 0; k < b->procs_cnt; k++) {
			bool lives = process_lives(&b->procs[k]);

			body_line(a, json ? "{\"node\":\"%s\",\"pid\":%d,"
			    "\"paused\":%s,\"ended\":%s}" :
			    "node %s pid=%d paused=%s%s", b->name,
			    (int)b->procs[k].pid,
			    truth(lives && b->procs[k].paused, json),
			    json ? lives ? "false" : "true" : lives ? "" :
			    " ended=yes");
		}
	}
}

/* Shared listeners are on no single link. */
static void
status_shared(struct link_net *n, struct answer *a, bool json)
{
	struct buf b = { 0 };
	int rc;

	for (const struct port *p = n->ports; p != NULL; p = p->next) {
		if (p->link != NULL || p->down == 0)
			continue;
		b.len = 0;
		rc = buf_printf(&b, json ? "{\"node\":\"%s\",\"down\":[" :
		    "node %s", p->node->name);
		if (rc == 0)
			rc = put_down(&b, p, json);
		if (rc == 0 && json)
			rc = buf_put_str(&b, "]}");
		body_buf(a, rc, &b);
	}
	buf_release(&b);
}

struct showing {
	struct answer *a;
	bool json;
};

static void
status_one(struct link_net *n, struct link *l, void *arg)
{
	struct showing *s = arg;

	status_link(n, l, s->a, s->json);
}

/* The links of unknown callers are left out until there is something to tell. */
static bool
is_listed(const struct link_net *n, const struct link *l)
{
	return (l->from->index != LINK_UNKNOWN &&
	    l->to->index != LINK_UNKNOWN) || was_used(l) ||
	    !link_open_to_all(n, l);
}

void
show_status(struct link_net *n, const struct netctl *c, struct answer *a)
{
	struct showing s = { .a = a, .json = c->what == NETCTL_JSON };
	char more[40] = "";

	if (c->a != NULL) {
		(void)pairs_each(n, c->a, c->b, true, a, status_one, &s);
		return;
	}
	if (n->hosts != NULL)
		(void)snprintf(more, sizeof(more), s.json ? ",\"overflow\":%"
		    PRIu64 : " overflow=%" PRIu64, packets_overflow(n));
	body_line(a, s.json ? "{\"net\":\"up\",\"t\":%.3f,\"seed\":%" PRIu64
	    ",\"nodes\":%zu,\"conns\":%zu,\"buffered\":%" PRIu64
	    ",\"scheduled\":%zu,\"chaos\":%s,\"changes\":%" PRIu64
	    ",\"changed_by\":\"%s\"%s}" : "net up t=%.3f seed=%" PRIu64
	    " nodes=%zu conns=%zu buffered=%" PRIu64 " scheduled=%zu chaos=%s"
	    " changes=%" PRIu64 " changed-by=%s%s",
	    seconds(n, loop_now(&n->loop)), n->seed, n->nodes_cnt - 1,
	    n->conns_cnt,
	    n->buffered, n->ctl->scheds_cnt, truth(n->ctl->chaos, s.json),
	    n->changes, n->changed_by != NULL ? n->changed_by : "none", more);
	status_nodes(n, a, s.json);
	status_shared(n, a, s.json);
	for (size_t i = 0; i < n->nodes_cnt; i++)
		for (size_t j = 0; j < n->nodes_cnt; j++)
			if (n->links[i][j] != NULL &&
			    is_listed(n, n->links[i][j]))
				status_link(n, n->links[i][j], a, s.json);
}

void
show_peers(struct link_net *n, const struct netctl *c, struct answer *a)
{
	bool in[NETCTL_NODES_MAX + 1];
	char text[NETCTL_LINE_MAX];	/* no address is longer */

	if (set_nodes(n, c->a != NULL ? c->a : "all", in, a) == -1)
		return;
	for (size_t i = 1; i < n->nodes_cnt; i++)
		for (size_t j = 1; in[i] && j < n->nodes_cnt; j++) {
			if (n->links[i][j] == NULL)
				continue;
			if (n->hosts != NULL)
				body_line(a, "%s %s %s host", n->nodes[i]->name,
				    n->nodes[j]->name,
				    host_address(n->nodes[j]->index));
			for (const struct port *p = n->links[i][j]->ports;
			    p != NULL; p = p->link_next) {
				(void)address_format(&p->listen, text,
				    sizeof(text));
				body_line(a, "%s %s %s %s", n->nodes[i]->name,
				    n->nodes[j]->name, text,
				    p->name[0] != '\0' ? p->name : "raft");
			}
		}
	for (const struct port *p = n->ports; p != NULL; p = p->next)
		if (p->link == NULL) {
			(void)address_format(&p->listen, text, sizeof(text));
			body_line(a, "all %s %s shared", p->node->name, text);
		}
}

void
show_help(struct link_net *n, const struct netctl *c, struct answer *a)
{
	const char *usage;

	(void)n;
	(void)c;
	for (size_t i = 0; (usage = netctl_usage(i)) != NULL; i++)
		body_line(a, "%s", usage);
	body_line(a, "at [+]TIME ..., every TIME [repeat N] ..., repeat N ...");
	body_line(a, "nodes: NAME, NAME,NAME or all; modes: hold drop reset "
	    "refuse; see partsim-control(5)");
}

/* --- conditions -------------------------------------------------------- */

struct tally {
	bool count;			/* connections, which takes time */
	uint64_t carried, conns, effects, links, blocked, open, missing;
	uint64_t newest;		/* fault, by the number of its verb */
};

static void
newest_one(struct link_net *n, struct link *l, void *arg)
{
	struct tally *t = arg;

	(void)n;
	if (l->faulted > t->newest)
		t->newest = l->faulted;
}

/* It looks at files, which a wait must not do in every turn. */
static void
state_one(struct link_net *n, struct link *l, void *arg)
{
	struct tally *t = arg;

	t->links++;
	t->blocked += link_blocked(n, l) ? 1 : 0;
	t->open += link_open_to_all(n, l) ? 1 : 0;
	t->missing += link_missing(l);
}

static void
tally_one(struct link_net *n, struct link *l, void *arg)
{
	struct tally *t = arg;

	(void)n;
	t->carried += l->carried;
	for (struct flow *d = l->flows; t->count && d != NULL; d = d->next)
		t->conns += d->side == 0 ? 1 : 0;
	t->effects += fault_evidence(l, t->newest);
}

static int
all_effective(const struct link_net *n, char *why, size_t why_len)
{
	bool any = false;

	for (int k = 0; k < FAULT_KINDS; k++) {
		if (!n->fault_ever[k])
			continue;
		any = true;
		if (n->fault_effects[k] == 0) {
			(void)snprintf(why, why_len, "%s touched nothing",
			    fault_names[k]);
			return 0;
		}
	}
	if (!any)
		(void)snprintf(why, why_len, "no fault was ever set");
	return any;
}

int
condition(struct link_net *n, const struct netctl *c, struct answer *a,
    char *why, size_t why_len)
{
	struct tally t = { .count = c->what == NETCTL_CONNS };
	bool state = c->what == NETCTL_BLOCKED || c->what == NETCTL_OPEN;
	char missing[48] = "";

	if (c->what == NETCTL_IDLE && n->ctl->chaos_failed) {
		answer_fail(a, EX_UNAVAILABLE, "%s", CHAOS_FAILURE);
		return -1;
	}
	if (c->what == NETCTL_IDLE) {
		(void)snprintf(why, why_len, "%zu lines are scheduled%s",
		    n->ctl->scheds_cnt, n->ctl->chaos ? ", and chaos goes on" :
		    "");
		return n->ctl->scheds_cnt == 0 && !n->ctl->chaos;
	}
	if (c->what == NETCTL_EFFECT && c->a == NULL)
		return all_effective(n, why, why_len);
	if (c->what == NETCTL_EFFECT &&
	    pairs_each(n, c->a, c->b, true, a, newest_one, &t) == -1)
		return -1;
	if (pairs_each(n, c->a, c->b, c->what == NETCTL_EFFECT, a,
	    state ? state_one : tally_one, &t) == -1)
		return -1;
	if (t.missing > 0)
		(void)snprintf(missing, sizeof(missing), "; missing sockets: %"
		    PRIu64, t.missing);
	switch (c->what) {
	case NETCTL_EFFECT:
		(void)snprintf(why, why_len, "nothing between %s and %s was "
		    "touched", c->a, c->b);
		return t.effects > 0;
	case NETCTL_BLOCKED:
		(void)snprintf(why, why_len, "%" PRIu64 " of %" PRIu64
		    " links from %s to %s are open%s", t.links - t.blocked,
		    t.links, c->a, c->b, t.open + t.blocked == t.links ? "" :
		    " to some connections");
		return t.blocked == t.links;
	case NETCTL_OPEN:
		(void)snprintf(why, why_len, "%" PRIu64 " of %" PRIu64
		    " links from %s to %s are blocked%s%s", t.links - t.open,
		    t.links, c->a, c->b, t.open + t.blocked == t.links ? "" :
		    " for some connections", missing);
		return t.open == t.links;
	case NETCTL_CARRIED:
		(void)snprintf(why, why_len, "%s to %s carried %" PRIu64
		    " bytes, not %" PRIu64, c->a, c->b, t.carried, c->number);
		return t.carried >= c->number;
	default:
		(void)snprintf(why, why_len, "%s to %s: %" PRIu64
		    " connections, not %" PRIu64, c->a, c->b, t.conns,
		    c->number);
		return t.conns == c->number;
	}
}
