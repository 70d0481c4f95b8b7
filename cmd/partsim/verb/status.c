/* status: the verbs status and help. */

#include <inttypes.h>

#include "verb.h"
#include "lib/base/num.h"

#define PARAMETER_LEN	32

static double
seconds(const struct net *n, int64_t at_ns)
{
	return (double)(at_ns - n->start_ns) / 1e9;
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

/* Write the mode, time, size or probability of a fault. */
static void
format_parameter(const struct fault *f, enum fault_kind k,
    char text[PARAMETER_LEN])
{
	if (FAULT_BIT(k) & FAULT_BLOCKS)
		(void)strlcpy(text, netctl_mode_name(f->mode), PARAMETER_LEN);
	else if (FAULT_BIT(k) & FAULT_DELAYS)
		(void)num_format_duration(f->time_ns, text, PARAMETER_LEN);
	else if (FAULT_BIT(k) & FAULT_FRAMED)
		(void)snprintf(text, PARAMETER_LEN, "%g", f->p);
	else
		(void)snprintf(text, PARAMETER_LEN, "%" PRIu64, f->number);
}

/* In the text, a fault is one word: "cut:hold(3@1.203)". */
static void
add_fault(const struct net *n, struct fields *line, const struct fault *f,
    enum fault_kind k)
{
	double first = f->effects > 0 ? seconds(n, f->first_ns) : 0;
	char parameter[PARAMETER_LEN];

	format_parameter(f, k, parameter);
	if (line->json) {
		json_open_object(&line->writer, NULL);
		fields_add_text(line, "fault", fault_names[k]);
		fields_add_text(line, "with", parameter);
		fields_add_number(line, "bites", f->effects);
		fields_add_seconds(line, "first", first);
	} else if (f->effects == 0) {
		fields_add_remark(line, "%s:%s(0)", fault_names[k], parameter);
	} else {
		fields_add_remark(line, "%s:%s(%" PRIu64 "@%.3f)",
		    fault_names[k], parameter, f->effects, first);
	}
	if (f->dist != NETCTL_CONSTANT)
		fields_add_text(line, "jitter", num_format_duration(f->time2_ns,
		    parameter, sizeof(parameter)));
	if (line->json)
		json_close_object(&line->writer);
}

static void
add_faults(const struct net *n, struct fields *line, const struct link *l)
{
	fields_open_list(line, "faults");
	for (enum fault_kind k = 0; k < FAULT_RESET; k++) {
		const struct fault *f = strongest(l, k);

		if (f != NULL)
			add_fault(n, line, f, k);
	}
	fields_close_list(line);
}

static bool
was_used(const struct link *l)
{
	return l->bitten || l->packets > 0 ||
	    l->opened + l->carried + l->held_ever + l->dropped > 0;
}

static void
show_link(struct net *n, struct link *l, void *fields)
{
	struct link_health health = n->traffic->examine_link(n, l);
	struct fields *line = fields;
	const char *state = "blocked";

	if (!link_is_blocked(n, l))
		state = health.open ? "open" : "partly";
	fields_begin(line);
	fields_add_word(line, "from", l->from->name);
	fields_add_word(line, "to", l->to->name);
	fields_add_word(line, "state", state);
	fields_add_number(line, "conns", l->conns);
	fields_add_number(line, "carried", l->carried);
	fields_add_number(line, "held", health.held);
	fields_add_number(line, "held_ever", l->held_ever);
	fields_add_number(line, "dropped", l->dropped);
	fields_add_number(line, "opened", l->opened);
	fields_add_number(line, "deferred", l->deferred);
	fields_add_number(line, "refused", l->refused);
	fields_add_number(line, "reset", l->resets);
	fields_add_text(line, "frame", netctl_frame_name(l->frame));
	add_faults(n, line, l);
	n->traffic->describe_link(l, line);
	if (l->direct > 0)
		fields_add_number(line, "direct", l->direct);
	if (l->vanished > 0)
		fields_add_number(line, "vanished", l->vanished);
	if (health.missing > 0)
		fields_add_number(line, "missing", health.missing);
	if (l->conns == 0 && !was_used(l))
		fields_add_remark(line, "never-used");
	fields_end(line);
}

static void
show_net(struct net *n, struct fields *line)
{
	fields_begin_about(line, "net", "up");
	fields_add_seconds(line, "t", seconds(n, loop_now(&n->loop)));
	fields_add_number(line, "seed", n->seed);
	fields_add_number(line, "nodes", n->nodes_cnt - 1);
	fields_add_number(line, "conns", n->conns_cnt);
	fields_add_number(line, "buffered", n->buffered);
	fields_add_number(line, "scheduled", n->ctl->scheds_cnt);
	fields_add_bool(line, "chaos", n->ctl->chaos.running);
	fields_add_number(line, "changes", n->changes);
	fields_add_text(line, "changed_by",
	    n->changed_by != NULL ? n->changed_by : "none");
	if (n->traffic->count_overflow != NULL)
		fields_add_number(line, "overflow",
		    n->traffic->count_overflow(n));
	fields_end(line);
}

/* The links of unknown callers are left out until there is something to tell. */
static bool
is_listed(const struct net *n, const struct link *l)
{
	return (l->from->index != NODE_UNKNOWN &&
	    l->to->index != NODE_UNKNOWN) || was_used(l) ||
	    !n->traffic->examine_link(n, l).open;
}

void
verb_status(struct net *n, const struct netctl *c, struct answer *a)
{
	struct fields line = { .answer = a, .json = c->what == NETCTL_JSON };

	if (c->a != NULL) {
		(void)for_each_link(n, c->a, c->b, true, a, show_link, &line);
		return;
	}
	show_net(n, &line);
	n->traffic->describe_nodes(n, &line);
	for (size_t i = 0; i < n->nodes_cnt; i++)
		for (size_t j = 0; j < n->nodes_cnt; j++)
			if (n->links[i][j] != NULL &&
			    is_listed(n, n->links[i][j]))
				show_link(n, n->links[i][j], &line);
}

void
verb_help(struct net *n, const struct netctl *c, struct answer *a)
{
	const char *usage;

	(void)n;
	(void)c;
	for (size_t i = 0; (usage = netctl_usage(i)) != NULL; i++)
		answer_add_line(a, "%s", usage);
	answer_add_line(a,
	    "at [+]TIME ..., every TIME [repeat N] ..., repeat N ...");
	answer_add_line(a,
	    "nodes: NAME, NAME,NAME or all; modes: hold drop reset "
	    "refuse; see partsim-control(5)");
}
