/*
 * trace: record the traffic for the diagram and for ShiViz.
 *
 * The latest events are kept in a ring for the diagram.  With a trace file,
 * each piece of data also carries the vector clock of its sender, which is
 * written in the format of ShiViz (https://bestchai.bitbucket.io/shiviz).
 */

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "record.h"

#define TRACE_MAX	1000000U	/* The most events in a trace file. */
#define CLOCK_LEN	((size_t)NETCTL_NODES_MAX + 1)

int
trace_open(struct net *net, FILE *file)
{
	if ((net->trace = calloc(1, sizeof(*net->trace))) == NULL)
		return -1;
	net->trace->file = file;
	if ((net->trace->events = calloc(TRACE_RING_LEN,
	    sizeof(*net->trace->events))) == NULL)
		return -1;
	if (net->trace->file == NULL)
		return 0;
	if ((net->trace->clocks = calloc(CLOCK_LEN * CLOCK_LEN,
	    sizeof(*net->trace->clocks))) == NULL)
		return -1;
	/* The first line tells ShiViz how to read the others. */
	fputs("(?<timestamp>\\d+) (?<host>\\S+) (?<clock>\\{.*\\}) "
	    "(?<event>.*)\n\n", net->trace->file);
	return 0;
}

void
trace_init_node_clock(struct net *net)
{
	const struct node *node = net->nodes[net->nodes_cnt - 1];

	if (net->trace->clocks != NULL && node->index != NODE_UNKNOWN)
		net->trace->clocks[node->index * CLOCK_LEN + node->index] = 0;
}

static void
write_vector_clock(struct net *net, const struct node *at)
{
	const uint32_t *clock = net->trace->clocks + at->index * CLOCK_LEN;
	const char *sep = "";

	fprintf(net->trace->file, "%" PRId64 " %s {",
	    net->loop.now_ns - net->start_ns,
	    at->name);
	for (size_t i = 0; i < net->nodes_cnt; i++) {
		if (clock[i] == 0)
			continue;
		fprintf(net->trace->file, "%s\"%s\":%" PRIu32, sep,
		    net->nodes[i]->name, clock[i]);
		sep = ",";
	}
	fputs("} ", net->trace->file);
}

static void
write_event(struct net *net, const struct node *at, const char *what,
    uint64_t bytes, const struct node *other, uint64_t conn)
{
	write_vector_clock(net, at);
	fprintf(net->trace->file,
	    "%s %" PRIu64 " bytes %s %s conn %" PRIu64 "\n", what, bytes,
	    what[0] == 's' ? "to" : "from", other->name, conn);
}

/*
 * Count an event, and return true if the trace is full.  The clocks must then
 * stop, because ShiViz allows no gaps in them.
 */
static bool
count_and_check_limit(struct net *net)
{
	return net->trace->traced++ >= TRACE_MAX;
}

uint32_t *
trace_sent(struct net *net, struct route route, uint64_t bytes)
{
	const struct node *from = route.link->from;
	uint32_t *row;

	if (net->trace->clocks == NULL || count_and_check_limit(net))
		return NULL;
	row = net->trace->clocks + from->index * CLOCK_LEN;
	row[from->index]++;
	write_event(net, from, "send", bytes, route.link->to, route.ordinal);
	return trace_copy_clock(row);
}

uint32_t *
trace_copy_clock(const uint32_t *clock)
{
	uint32_t *copy = clock == NULL ? NULL :
	    malloc(CLOCK_LEN * sizeof(*copy));

	return copy == NULL ? NULL :
	    memcpy(copy, clock, CLOCK_LEN * sizeof(*copy));
}

void
trace_delivered(struct net *net, struct route route,
    const uint32_t *clock, uint64_t bytes)
{
	const struct node *to = route.link->to;
	uint32_t *row;

	if (net->trace->clocks == NULL || count_and_check_limit(net))
		return;
	if (clock == NULL) {
		/* There was no memory to copy the clock. */
		net->trace->gap = true;
		return;
	}
	row = net->trace->clocks + to->index * CLOCK_LEN;
	for (size_t i = 0; i < CLOCK_LEN; i++)
		if (clock[i] > row[i])
			row[i] = clock[i];
	row[to->index]++;
	write_event(net, to, "receive", bytes, route.link->from, route.ordinal);
}

void
trace_add_event(struct net *net, enum trace_kind kind, struct route route,
    int64_t sent_ns, uint64_t bytes)
{
	unsigned char from = (unsigned char)route.link->from->index;
	unsigned char to = (unsigned char)route.link->to->index;
	bool has_bytes = kind < TRACE_VERB;
	struct trace_event *event;

	if (has_bytes && bytes == 0)
		return;
	/* Merge consecutive events of the same kind on one connection. */
	if (has_bytes && net->trace->events_cnt > 0) {
		event = &net->trace->events[(net->trace->events_cnt -
		    1) % TRACE_RING_LEN];
		if (event->kind == kind && event->from == from &&
		    event->to == to && event->ordinal == route.ordinal &&
		    event->verbs == net->verbs) {
			event->bytes += bytes;
			event->times++;
			event->at_ns = net->loop.now_ns;
			return;
		}
	}
	event = &net->trace->events[net->trace->events_cnt++ % TRACE_RING_LEN];
	*event = (struct trace_event){ .sent_ns = sent_ns, .at_ns =
	    net->loop.now_ns, .kind = kind, .from = from, .to = to, .bytes =
	    bytes, .times = 1, .ordinal = route.ordinal, .verbs = net->verbs };
}

/*
 * A verb is logged after it has run, so insert it before the events it caused.
 */
void
trace_verb(struct net *net, const char *text)
{
	uint64_t i = net->trace->events_cnt++;
	int64_t at = net->loop.now_ns;
	struct trace_event *event;
	size_t cut = sizeof(event->text) - sizeof("...");

	for (; i > 0 && net->trace->events_cnt - i < TRACE_RING_LEN; i--) {
		event = &net->trace->events[(i - 1) % TRACE_RING_LEN];
		if (event->kind == TRACE_VERB || event->verbs != net->verbs)
			break;
		at = event->at_ns;
		net->trace->events[i % TRACE_RING_LEN] = *event;
	}
	event = &net->trace->events[i % TRACE_RING_LEN];
	*event = (struct trace_event){ .sent_ns = at, .at_ns = at,
	    .kind = TRACE_VERB };
	if (strlcpy(event->text, text,
	    sizeof(event->text)) < sizeof(event->text))
		return;
	/* Do not cut within a UTF-8 character. */
	while (cut > 0 && (text[cut] & 0xc0) == 0x80)
		cut--;
	memcpy(event->text + cut, "...", sizeof("..."));
}

void
trace_free(struct net *net)
{
	if (net->trace == NULL)
		return;
	if (net->trace->clocks != NULL) {
		if (net->trace->traced > TRACE_MAX && net->nodes_cnt > 1) {
			net->trace->clocks[CLOCK_LEN + 1]++;
			write_vector_clock(net, net->nodes[1]);
			fprintf(net->trace->file,
			    "%" PRIu64 " more events were " "not written\n",
			    net->trace->traced - TRACE_MAX);
		}
		fflush(net->trace->file);
	}
	free(net->trace->clocks);
	free(net->trace->events);
	free(net->trace);
}
