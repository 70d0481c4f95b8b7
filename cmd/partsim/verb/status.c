/* status: the verbs status and help. */

#include <inttypes.h>

#include "verb.h"
#include "lib/base/num.h"

#define PARAMETER_LEN	32

static double
seconds_since_start(const struct net *net, int64_t at_ns)
{
	return (double)(at_ns - net->start_ns) / 1e9;
}

/* Return the strongest active fault that is shown as this kind, or NULL. */
static const struct fault *
find_strongest_fault(const struct link *link, enum fault_kind shown)
{
	const struct fault *best = NULL, *fault;

	for (enum fault_kind kind = shown; fault_shown_as(kind) == shown;
	    kind++) {
		fault = &link->fault[kind];
		if (fault->on && (best == NULL || fault->mode > best->mode ||
		    (fault->mode == best->mode &&
		    fault->effects > best->effects)))
			best = fault;
	}
	return best;
}

/* Write the mode, time, size or probability of a fault. */
static void
format_parameter(const struct fault *fault, enum fault_kind kind,
    char text[PARAMETER_LEN])
{
	if (FAULT_BIT(kind) & FAULT_BLOCKS)
		(void)strlcpy(text, netctl_mode_name(fault->mode),
		    PARAMETER_LEN);
	else if (FAULT_BIT(kind) & FAULT_DELAYS)
		(void)num_format_duration(fault->time_ns, text, PARAMETER_LEN);
	else if (FAULT_BIT(kind) & FAULT_FRAMED)
		(void)snprintf(text, PARAMETER_LEN, "%g", fault->p);
	else
		(void)snprintf(text, PARAMETER_LEN, "%" PRIu64, fault->number);
}

/* In the text, a fault is one word: "cut:hold(3@1.203)". */
static void
show_fault(const struct net *net, struct fields *line,
    const struct fault *fault, enum fault_kind kind)
{
	double first = fault->effects > 0 ?
	    seconds_since_start(net, fault->first_ns) : 0;
	char parameter[PARAMETER_LEN];

	format_parameter(fault, kind, parameter);
	if (line->json) {
		json_open_object(&line->writer, NULL);
		fields_add_text(line, "fault", fault_names[kind]);
		fields_add_text(line, "with", parameter);
		fields_add_number(line, "bites", fault->effects);
		fields_add_seconds(line, "first", first);
	} else if (fault->effects == 0) {
		fields_add_text_only(line, "%s:%s(0)", fault_names[kind],
		    parameter);
	} else {
		fields_add_text_only(line, "%s:%s(%" PRIu64 "@%.3f)",
		    fault_names[kind], parameter, fault->effects, first);
	}
	if (fault->dist != NETCTL_CONSTANT)
		fields_add_text(line, "jitter",
		    num_format_duration(fault->time2_ns, parameter,
		    sizeof(parameter)));
	if (line->json)
		json_close_object(&line->writer);
}

static void
show_link_faults(const struct net *net, struct fields *line,
    const struct link *link)
{
	fields_open_list(line, "faults");
	for (enum fault_kind kind = 0; kind < FAULT_RESET; kind++) {
		const struct fault *fault = find_strongest_fault(link, kind);

		if (fault != NULL)
			show_fault(net, line, fault, kind);
	}
	fields_close_list(line);
}

static bool
link_was_used(const struct link *link)
{
	return link->bitten || link->packets > 0 ||
	    link->opened + link->carried + link->held_ever + link->dropped > 0;
}

static void
show_link(struct net *net, struct link *link, void *fields)
{
	struct link_health health = net->traffic->examine_link(net, link);
	struct fields *line = fields;
	const char *state = "blocked";

	if (!link_is_blocked(net, link))
		state = health.open ? "open" : "partly";
	fields_begin(line);
	fields_add_positional(line, "from", link->from->name);
	fields_add_positional(line, "to", link->to->name);
	fields_add_positional(line, "state", state);
	fields_add_number(line, "conns", link->conns);
	fields_add_number(line, "carried", link->carried);
	fields_add_number(line, "held", health.held);
	fields_add_number(line, "held_ever", link->held_ever);
	fields_add_number(line, "dropped", link->dropped);
	fields_add_number(line, "opened", link->opened);
	fields_add_number(line, "deferred", link->deferred);
	fields_add_number(line, "refused", link->refused);
	fields_add_number(line, "reset", link->resets);
	fields_add_text(line, "frame", netctl_frame_name(link->frame));
	show_link_faults(net, line, link);
	net->traffic->describe_link(link, line);
	if (link->direct > 0)
		fields_add_number(line, "direct", link->direct);
	if (link->vanished > 0)
		fields_add_number(line, "vanished", link->vanished);
	if (health.missing > 0)
		fields_add_number(line, "missing", health.missing);
	if (line->json && flap_is_running(net, link))
		fields_add_bool(line, "flapping", true);
	if (link->conns == 0 && !link_was_used(link))
		fields_add_text_only(line, "never-used");
	fields_end(line);
}

static void
show_net_summary(struct net *net, struct fields *line)
{
	fields_begin_subject(line, "net", "up");
	fields_add_seconds(line, "t",
	    seconds_since_start(net, loop_now(&net->loop)));
	fields_add_number(line, "seed", net->seed);
	fields_add_number(line, "nodes", net->nodes_cnt - 1);
	fields_add_number(line, "conns", net->conns_cnt);
	fields_add_number(line, "buffered", net->buffered);
	fields_add_number(line, "scheduled", net->ctl->scheds_cnt);
	fields_add_bool(line, "chaos", net->ctl->chaos.running);
	fields_add_number(line, "changes", net->changes);
	fields_add_text(line, "changed_by",
	    net->changed_by != NULL ? net->changed_by : "none");
	if (net->traffic->count_overflow != NULL)
		fields_add_number(line, "overflow",
		    net->traffic->count_overflow(net));
	fields_end(line);
}

/* A link of the node "?" is listed only if it was used, or is not open. */
static bool
should_show_link(const struct net *net, const struct link *link)
{
	return (link->from->index != NODE_UNKNOWN &&
	    link->to->index != NODE_UNKNOWN) || link_was_used(link) ||
	    !net->traffic->examine_link(net, link).open;
}

void
verb_status(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	struct fields line = { .answer = answer,
	    .json = command->what == NETCTL_JSON };

	if (command->a != NULL) {
		(void)for_each_link(net, command->a, command->b, true, answer,
		    show_link, &line);
		return;
	}
	show_net_summary(net, &line);
	net->traffic->describe_nodes(net, &line);
	for (size_t i = 0; i < net->nodes_cnt; i++)
		for (size_t j = 0; j < net->nodes_cnt; j++)
			if (net->links[i][j] != NULL &&
			    should_show_link(net, net->links[i][j]))
				show_link(net, net->links[i][j], &line);
}

void
verb_help(struct net *net, const struct netctl *command, struct answer *answer)
{
	const char *usage;

	(void)net;
	(void)command;
	for (size_t i = 0; (usage = netctl_usage(i)) != NULL; i++)
		answer_add_line(answer, "%s", usage);
	answer_add_line(answer,
	    "at [+]TIME ..., every TIME [repeat N] ..., repeat N ...");
	answer_add_line(answer,
	    "nodes: NAME, NAME,NAME or all; modes: hold drop reset "
	    "refuse; see partsim-control(5)");
}
