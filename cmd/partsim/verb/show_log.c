/* show_log: the verb log, which prints the log and the random decisions. */

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "verb.h"

static int
compare_numbers(uint64_t a, uint64_t b)
{
	return a < b ? -1 : a > b;
}

static int
order_by_link_and_conn(const void *pa, const void *pb)
{
	const struct decision *a = pa, *b = pb;
	int c;

	if ((c = compare_numbers(a->from, b->from)) != 0 ||
	    (c = compare_numbers(a->to, b->to)) != 0 ||
	    (c = strcmp(a->socket, b->socket)) != 0 ||
	    (c = compare_numbers(a->side, b->side)) != 0 ||
	    (c = compare_numbers(a->ordinal, b->ordinal)) != 0 ||
	    (c = compare_numbers(a->frame, b->frame)) != 0)
		return c;
	return compare_numbers(a->kind, b->kind);
}

/*
 * Print each decision as "n1 n2 [socket api] [answers] conn 3 [frame 7] loss".
 */
static void
show_fault_decisions(struct net *net, struct answer *answer)
{
	const struct decision *decision;
	char frame[32], name[NETCTL_NAME_MAX + 16];

	if (net->log->decisions_cnt > 0)
		qsort(net->log->decisions, net->log->decisions_cnt,
		    sizeof(*net->log->decisions),
		    order_by_link_and_conn);
	for (size_t i = 0; i < net->log->decisions_cnt; i++) {
		decision = &net->log->decisions[i];
		frame[0] = name[0] = '\0';
		if (decision->frame > 0)
			(void)snprintf(frame, sizeof(frame), " %s %" PRIu64,
			    decision->kind >= FAULT_RESET ? "event" : "frame",
			    decision->frame);
		if (decision->socket[0] != '\0')
			(void)snprintf(name, sizeof(name), " socket %s",
			    decision->socket);
		answer_add_line(answer, "%s %s%s%s conn %" PRIu64 "%s %s",
		    net->nodes[decision->from]->name,
		    net->nodes[decision->to]->name, name, decision->side != 0 ?
		    " answers" : "", decision->ordinal, frame,
		    fault_names[decision->kind]);
	}
	if (net->log->decisions_lost > 0)
		answer_add_line(answer, "# %" PRIu64 " decisions were not kept",
		    net->log->decisions_lost);
}

static void
show_lost_line_count(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	char text[48];
	struct log_line line = { .ev = "lost", .comment = true, .text = text,
	    .t_ns = loop_now(&net->loop) - net->start_ns,
	    .wall_ns = wall_now_ns(), .seq = net->log->seq, .seed = net->seed };
	struct buf formatted = { 0 };

	if (net->log->lost == 0)
		return;
	(void)snprintf(text, sizeof(text), "%" PRIu64 " lines were not kept",
	    net->log->lost);
	if (command->what != NETCTL_JSON)
		answer_add_line(answer, "# %s", text);
	else
		answer_add_buf(answer, log_format_line(&formatted, &line, true),
		    &formatted);
	buf_release(&formatted);
}

void
verb_log(struct net *net, const struct netctl *command, struct answer *answer)
{
	const struct log_line *line;
	struct buf formatted = { 0 };

	for (size_t i = 0; i < net->log->cnt; i++) {
		line = &net->log->lines[i];
		if (command->what == NETCTL_DECISIONS) {
			if (!line->comment)
				answer_add_line(answer, "%s", line->text);
			continue;
		}
		formatted.len = 0;
		answer_add_buf(answer, log_format_line(&formatted, line,
		    command->what == NETCTL_JSON), &formatted);
	}
	buf_release(&formatted);
	show_lost_line_count(net, command, answer);
	if (command->what == NETCTL_DECISIONS)
		show_fault_decisions(net, answer);
}
