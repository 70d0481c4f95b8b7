/*
 * trace: what was seen on the wire.  The last events are kept for the
 * diagram; with a trace file every piece of a stream carries the vector clock
 * of its sender, in the format of ShiViz
 * (https://bestchai.bitbucket.io/shiviz).
 */

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "record.h"

#define TRACE_MAX	1000000U	/* events written */
#define ROW		((size_t)NETCTL_NODES_MAX + 1)

int
trace_open(struct net *n, FILE *file)
{
	if ((n->trace = calloc(1, sizeof(*n->trace))) == NULL)
		return -1;
	n->trace->file = file;
	if ((n->trace->events = calloc(TRACE_RING_LEN,
	    sizeof(*n->trace->events))) == NULL)
		return -1;
	if (n->trace->file == NULL)
		return 0;
	if ((n->trace->clocks = calloc(ROW * ROW,
	    sizeof(*n->trace->clocks))) == NULL)
		return -1;
	/* The first line tells ShiViz how to read the others. */
	fputs("(?<timestamp>\\d+) (?<host>\\S+) (?<clock>\\{.*\\}) "
	    "(?<event>.*)\n\n", n->trace->file);
	return 0;
}

void
trace_add_node(struct net *n)
{
	const struct node *b = n->nodes[n->nodes_cnt - 1];

	if (n->trace->clocks != NULL && b->index != NODE_UNKNOWN)
		n->trace->clocks[b->index * ROW + b->index] = 0;
}

static void
write_clock(struct net *n, const struct node *at)
{
	const uint32_t *clock = n->trace->clocks + at->index * ROW;
	const char *sep = "";

	fprintf(n->trace->file, "%" PRId64 " %s {",
	    n->loop.now_ns - n->start_ns,
	    at->name);
	for (size_t i = 0; i < n->nodes_cnt; i++) {
		if (clock[i] == 0)
			continue;
		fprintf(n->trace->file, "%s\"%s\":%" PRIu32, sep,
		    n->nodes[i]->name, clock[i]);
		sep = ",";
	}
	fputs("} ", n->trace->file);
}

static void
write_event(struct net *n, const struct node *at, const char *what,
    uint64_t bytes, const struct node *other, uint64_t conn)
{
	write_clock(n, at);
	fprintf(n->trace->file, "%s %" PRIu64 " bytes %s %s conn %" PRIu64 "\n",
	    what, bytes, what[0] == 's' ? "to" : "from", other->name, conn);
}

/* Beyond the last event clocks stand still: ShiViz wants them without gaps. */
static bool
is_full(struct net *n)
{
	return n->trace->traced++ >= TRACE_MAX;
}

uint32_t *
trace_sent(struct net *n, struct route r, uint64_t bytes)
{
	const struct node *from = r.link->from;
	uint32_t *row;

	if (n->trace->clocks == NULL || is_full(n))
		return NULL;
	row = n->trace->clocks + from->index * ROW;
	row[from->index]++;
	write_event(n, from, "send", bytes, r.link->to, r.ordinal);
	return trace_copy_clock(row);
}

uint32_t *
trace_copy_clock(const uint32_t *clock)
{
	uint32_t *copy = clock == NULL ? NULL : malloc(ROW * sizeof(*copy));

	return copy == NULL ? NULL : memcpy(copy, clock, ROW * sizeof(*copy));
}

void
trace_delivered(struct net *n, struct route r,
    const uint32_t *clock, uint64_t bytes)
{
	const struct node *to = r.link->to;
	uint32_t *row;

	if (n->trace->clocks == NULL || is_full(n))
		return;
	if (clock == NULL) {		/* there was no memory for the copy */
		n->trace->gap = true;
		return;
	}
	row = n->trace->clocks + to->index * ROW;
	for (size_t i = 0; i < ROW; i++)
		if (clock[i] > row[i])
			row[i] = clock[i];
	row[to->index]++;
	write_event(n, to, "receive", bytes, r.link->from, r.ordinal);
}

void
trace_add_event(struct net *n, enum trace_kind kind, struct route r,
    int64_t sent_ns, uint64_t bytes)
{
	unsigned char from = (unsigned char)r.link->from->index;
	unsigned char to = (unsigned char)r.link->to->index;
	bool of_bytes = kind < TRACE_VERB;
	struct trace_event *s;

	if (of_bytes && bytes == 0)
		return;
	/* A run of the same is one event. */
	if (of_bytes && n->trace->events_cnt > 0) {
		s = &n->trace->events[(n->trace->events_cnt -
		    1) % TRACE_RING_LEN];
		if (s->kind == kind && s->from == from && s->to == to &&
		    s->ordinal == r.ordinal && s->verbs == n->verbs) {
			s->bytes += bytes;
			s->times++;
			s->at_ns = n->loop.now_ns;
			return;
		}
	}
	s = &n->trace->events[n->trace->events_cnt++ % TRACE_RING_LEN];
	*s = (struct trace_event){ .sent_ns = sent_ns, .at_ns = n->loop.now_ns,
	    .kind = kind, .from = from, .to = to, .bytes = bytes, .times = 1,
	    .ordinal = r.ordinal, .verbs = n->verbs };
}

/* A verb is logged when it is done, but drawn before what it has caused. */
void
trace_verb(struct net *n, const char *text)
{
	uint64_t i = n->trace->events_cnt++;
	int64_t at = n->loop.now_ns;
	struct trace_event *s;
	size_t cut = sizeof(s->text) - sizeof("...");

	for (; i > 0 && n->trace->events_cnt - i < TRACE_RING_LEN; i--) {
		s = &n->trace->events[(i - 1) % TRACE_RING_LEN];
		if (s->kind == TRACE_VERB || s->verbs != n->verbs)
			break;
		at = s->at_ns;
		n->trace->events[i % TRACE_RING_LEN] = *s;
	}
	s = &n->trace->events[i % TRACE_RING_LEN];
	*s = (struct trace_event){ .sent_ns = at, .at_ns = at,
	    .kind = TRACE_VERB };
	if (strlcpy(s->text, text, sizeof(s->text)) < sizeof(s->text))
		return;
	while (cut > 0 && (text[cut] & 0xc0) == 0x80)	/* within a character */
		cut--;
	memcpy(s->text + cut, "...", sizeof("..."));
}

void
trace_free(struct net *n)
{
	if (n->trace == NULL)
		return;
	if (n->trace->clocks != NULL) {
		if (n->trace->traced > TRACE_MAX && n->nodes_cnt > 1) {
			n->trace->clocks[ROW + 1]++;
			write_clock(n, n->nodes[1]);
			fprintf(n->trace->file, "%" PRIu64 " more events were "
			    "not written\n", n->trace->traced - TRACE_MAX);
		}
		fflush(n->trace->file);
	}
	free(n->trace->clocks);
	free(n->trace->events);
	free(n->trace);
}
