/*
 * flap: block and open links in turns.  Each change is logged as a verb, so
 * that the log can be replayed.
 */

#include <stdlib.h>

#include "verb.h"

/* Log a change as a verb, such as "flap n1 n2 down mode reset". */
static void
log_flap(struct net *net, const struct link *link, const struct netctl *command,
    const struct fault_hits *hits)
{
	struct answer answer = { 0 };
	struct buf text = { 0 };
	int rc;

	rc = buf_printf(&text, "flap %s %s %s", link->from->name,
	    link->to->name, link->flap.is_down ? "down" : "up");
	if (rc == 0 && link->flap.is_down)
		rc = format_modifiers(&text, command);
	answer_add_fault_counts(&answer, hits);
	if (rc == 0 && buf_put_byte(&text, '\0') == 0 &&
	    buf_put_byte(&answer.result, '\0') == 0)
		log_verb(net, "flap", (char *)text.data,
		    (char *)answer.result.data, "flap");
	buf_release(&text);
	buf_release(&answer.result);
}

static void
on_flap_timer(struct net *net, void *arg)
{
	struct link *link = arg;
	struct link *back =
	    link_ensure(net, link->to->index, link->from->index);
	struct netctl command = { .mode = link->flap.mode, .p = link->flap.p,
	    .has_mode = link->flap.mode != NETCTL_MODE_HOLD,
	    .count = link->flap.count };
	struct fault_hits hits = { 0 };

	net->verbs++;
	net->verb = "flap";
	link->flap.line_no = 0;
	link->flap.is_down = !link->flap.is_down;
	if (link->flap.is_down) {
		fault_set(net, link, FAULT_FLAP, &command, &hits);
		if (back != NULL)
			fault_set(net, back, FAULT_FLAP, &command, &hits);
	} else {
		fault_lift(net, link, FAULT_BIT(FAULT_FLAP), &hits);
		if (back != NULL)
			fault_lift(net, back, FAULT_BIT(FAULT_FLAP), &hits);
	}
	log_flap(net, link, &command, &hits);
	timer_repeat(&net->loop, &link->flap.timer,
	    link->flap.is_down ? link->flap.down_ns : link->flap.up_ns,
	    link->flap.down_ns + link->flap.up_ns);
}

static void
start_flap_timer(struct net *net, struct link *link,
    const struct netctl *command)
{
	link->flap.timer.fire = on_flap_timer;
	link->flap.timer.arg = link;
	link->flap.up_ns = command->time_ns;
	link->flap.down_ns = command->time2_ns;
	link->flap.mode = command->mode;
	link->flap.p = command->p;
	link->flap.count = command->count;
	link->flap.is_down = false;
	link->flap.leads = true;
	timer_arm(&net->loop, &link->flap.timer,
	    net->loop.now_ns + command->time_ns);
}

/* A link that is down stays down until its fault is lifted. */
void
flap_stop(struct net *net, struct link *link)
{
	timer_disarm(&net->loop, &link->flap.timer);
	link->flap.leads = false;
	link->flap.line_no = 0;
}

bool
flap_is_running(const struct net *net, const struct link *link)
{
	const struct link *back =
	    net->links[link->to->index][link->from->index];

	return link->flap.leads || (back != NULL && back->flap.leads);
}

struct flapping {
	const struct netctl *command;
	uint64_t line_no;
	struct fault_hits hits;
};

static void
start_flapping(struct net *net, struct link *link, void *arg)
{
	struct flapping *flapping = arg;
	const struct link *back =
	    net->links[link->to->index][link->from->index];

	/* The timer of one direction switches both directions. */
	flap_stop(net, link);
	if (back == NULL || !back->flap.leads) {
		start_flap_timer(net, link, flapping->command);
		link->flap.line_no = flapping->line_no;
	}
	fault_reset_effects(net, link, FAULT_FLAP);
	flapping->hits.links++;
}

static void
bring_link_up(struct net *net, struct link *link, void *arg)
{
	struct flapping *flapping = arg;

	flap_stop(net, link);
	fault_lift(net, link, FAULT_BIT(FAULT_FLAP), &flapping->hits);
}

static void
take_link_down(struct net *net, struct link *link, void *arg)
{
	struct flapping *flapping = arg;

	flap_stop(net, link);
	if (!fault_is_same_as(net, &link->fault[FAULT_FLAP], flapping->command))
		fault_reset_effects(net, link, FAULT_FLAP);
	link->faulted = net->verbs;
	fault_set(net, link, FAULT_FLAP, flapping->command, &flapping->hits);
}

void
verb_flap(struct net *net, const struct netctl *command, struct answer *answer)
{
	struct flapping flapping = { .command = command,
	    .line_no = answer->line_no };
	char *stop;

	/*
	 * A bare "down" or "up", as a log has them, sets the state without a
	 * timer.
	 */
	if (for_each_link(net, command->a, command->b, true, answer,
	    command->what == NETCTL_DOWN ? take_link_down : bring_link_up,
	    &flapping) == -1)
		return;
	if (command->what == NETCTL_PLAIN) {
		if (flapping.hits.links > 0 && asprintf(&stop,
		    "flap %s %s stop", command->a, command->b) != -1) {
			log_verb(net, "flap", stop, NULL, command->rest);
			free(stop);
		}
		flapping.hits = (struct fault_hits){ 0 };
		(void)for_each_link(net, command->a, command->b, true, answer,
		    start_flapping, &flapping);
		log_note(net, "flap", "%s", command->rest);
		answer->logged = true;
	}
	answer_add_fault_counts(answer, &flapping.hits);
}
