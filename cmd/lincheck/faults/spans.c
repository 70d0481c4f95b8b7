/* spans: see spans.h, and partsim-control(5) for the verbs. */

#include "spans.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "lib/array.h"
#include "lib/exits.h"

#define EVERY_NODE	UINT64_MAX

/* The kinds of fault. */
enum {
	CUT = 1 << 0,
	PARTITION = 1 << 1,
	HOLD = 1 << 2,
	FLAP = 1 << 3,
	SHAPE = 1 << 4,
	PAUSE = 1 << 5,
	DOWN = 1 << 6,
	INSTANT = 1 << 7,
	OF_CHAOS = 1 << 8,
	BLOCKING = CUT | PARTITION | HOLD | FLAP,
};

static const struct verb {
	const char *name;
	unsigned int begins, ends;
	int node_words;			/* operands that limit its effect */
} verbs[] = {
	{ "partition", PARTITION, PARTITION, 0 },
	{ "isolate", CUT, 0, 0 },
	{ "cut", CUT, 0, 2 },
	{ "oneway", CUT, 0, 2 },
	{ "hold", HOLD, 0, 2 },
	{ "flap", FLAP, FLAP, 2 },
	{ "release", 0, HOLD, 2 },
	{ "heal", 0, BLOCKING | OF_CHAOS, 2 },
	{ "delay", SHAPE, 0, 2 },
	{ "rate", SHAPE, 0, 2 },
	{ "slice", SHAPE, 0, 2 },
	{ "limit", SHAPE, 0, 2 },
	{ "limit-bytes", SHAPE, 0, 2 },
	{ "loss", SHAPE, 0, 2 },
	{ "dup", SHAPE, 0, 2 },
	{ "reorder", SHAPE, 0, 2 },
	{ "corrupt", SHAPE, 0, 2 },
	{ "clear", 0, SHAPE, 2 },
	{ "liveness", 0, BLOCKING | SHAPE | PAUSE, 1 },
	{ "reset", INSTANT, 0, 2 },
	{ "half", INSTANT, 0, 2 },
	{ "half-close", INSTANT, 0, 2 },
	{ "pause", PAUSE, 0, 1 },
	{ "resume", 0, PAUSE, 1 },
	{ "kill", DOWN, PAUSE, 1 },
	{ "powercut", DOWN, PAUSE, 1 },
	{ "restart", INSTANT, PAUSE | DOWN, 1 },
	{ "start", 0, DOWN, 1 },
};

/* Does the text begin with this word?  Commas separate words, too. */
static bool
begins_with_word(const char *text, const char *word)
{
	size_t len = strcspn(text, " ,");

	return strlen(word) == len && memcmp(text, word, len) == 0;
}

static bool
ends_with_word(const char *text, const char *word)
{
	const char *blank = strrchr(text, ' ');

	return blank != NULL && strcmp(blank + 1, word) == 0;
}

static const struct verb *
find_verb(const char *text)
{
	for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++)
		if (begins_with_word(text, verbs[i].name))
			return &verbs[i];
	return NULL;
}

/* Return the bit of the node whose name begins the text; a new one is added. */
static uint64_t
node_bit(struct spans *spans, const char *text)
{
	size_t i;

	if (begins_with_word(text, "all") || begins_with_word(text, "chaos"))
		return EVERY_NODE;
	for (i = 0; i < spans->nodes_cnt; i++)
		if (begins_with_word(text, spans->nodes[i]))
			return UINT64_C(1) << i;
	if (i == SPANS_NODES_MAX)
		return 0;
	spans->nodes[i] = strndup(text, strcspn(text, " ,"));
	if (spans->nodes[i] == NULL)
		err(EX_OSERR, NULL);
	spans->nodes_cnt++;
	return UINT64_C(1) << i;
}

/* Return the nodes in the first operands, or all nodes if there are none. */
static uint64_t
parse_nodes(struct spans *spans, const char *text, int words_cnt)
{
	uint64_t nodes = 0;

	while ((text = strpbrk(text, " ,")) != NULL) {
		if (*text == ' ')
			words_cnt--;
		if (words_cnt < 0)
			break;
		text++;
		nodes |= node_bit(spans, text);
	}
	return nodes == 0 ? EVERY_NODE : nodes;
}

static uint64_t
known_nodes(const struct spans *spans)
{
	if (spans->nodes_cnt == 0 || spans->nodes_cnt == SPANS_NODES_MAX)
		return EVERY_NODE;
	return (UINT64_C(1) << spans->nodes_cnt) - 1;
}

/* Returns true if any fault of these kinds concerned one of these nodes. */
static bool
end_spans(struct spans *spans, int64_t at, unsigned int kinds, uint64_t nodes)
{
	bool any = false;

	while (spans->first_open < spans->cnt &&
	    spans->list[spans->first_open].until != SPAN_OPEN)
		spans->first_open++;
	for (size_t i = spans->first_open; kinds != 0 && i < spans->cnt; i++) {
		struct span *span = &spans->list[i];

		if (span->until != SPAN_OPEN || (span->kinds & kinds) == 0 ||
		    (span->nodes & nodes) == 0)
			continue;
		any = true;
		span->nodes &= ~nodes;
		if ((span->nodes & known_nodes(spans)) == 0)
			span->until = at;
	}
	return any;
}

static void
begin_span(struct spans *spans, int64_t at, const struct verb *verb,
    const char *text)
{
	struct span span = { .from = at, .until = SPAN_OPEN, .verb = verb->name,
	    .kinds = verb->begins };
	size_t len = strlen(text);

	span.nodes = parse_nodes(spans, text, verb->node_words);
	if (verb->begins == INSTANT)
		span.until = at;
	if (ends_with_word(text, "chaos")) {
		span.kinds = OF_CHAOS;
		len -= strlen(" chaos");
	}
	span.text = strndup(text, len);
	if (span.text == NULL || array_room(&spans->list, spans->cnt,
	    &spans->cap, sizeof(span)) == -1)
		err(EX_OSERR, NULL);
	spans->list[spans->cnt++] = span;
}

bool
spans_add_verb(struct spans *spans, int64_t at, const char *text)
{
	const struct verb *verb = find_verb(text);
	unsigned int ends;
	bool ended_any;

	if (begins_with_word(text, "node"))
		(void)parse_nodes(spans, text, 1);
	if (verb == NULL)
		return false;
	/* Chaos lifts only its own faults. */
	ends = verb->ends;
	if (ends_with_word(text, "chaos"))
		ends &= OF_CHAOS;
	ended_any = end_spans(spans, at, ends,
	    parse_nodes(spans, text, verb->node_words));
	if (strcmp(verb->name, "start") == 0)
		return ended_any;
	/* A restart is a fault of its own only if the node was running. */
	if (strcmp(verb->name, "restart") == 0 && ended_any)
		return true;
	if (verb->begins == FLAP && !ends_with_word(text, "down"))
		return true;
	if (verb->begins != 0)
		begin_span(spans, at, verb, text);
	return true;
}

void
spans_finish(struct spans *spans, int64_t offset)
{
	for (size_t i = 0; i < spans->cnt; i++) {
		struct span *span = &spans->list[i];

		/* The log does not show a restart by "partsim exec". */
		if (span->until == SPAN_OPEN && span->kinds == DOWN)
			span->until = span->from;
		span->from += offset;
		if (span->until != SPAN_OPEN)
			span->until += offset;
	}
}

void
spans_release(struct spans *spans)
{
	for (size_t i = 0; i < spans->cnt; i++)
		free(spans->list[i].text);
	for (size_t i = 0; i < spans->nodes_cnt; i++)
		free(spans->nodes[i]);
	free(spans->list);
	*spans = (struct spans){ 0 };
}
