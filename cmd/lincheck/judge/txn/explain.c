/* explain: describe a faulty read or a cycle of transactions in words. */

#include "explain.h"

#include <stdio.h>
#include <string.h>

/* At most this many items of a list are shown. */
#define ITEMS_MAX	4

/* The wording for each flaw.  An @ stands for the other transaction's label. */
static const struct {
	const char *anomaly, *term, *why;
} flaws[FLAWS] = {
	[FLAW_GARBAGE] = { "read of an item nobody appended", "garbage-read",
	    "which nobody appended" },
	[FLAW_DUPLICATE] = { "append applied twice", "duplicate-elements",
	    "which it found there twice" },
	[FLAW_ABORTED] = { "aborted read", "G1a", "but @ failed\n"
	    "If @ timed out, it may have committed: record it as info." },
	[FLAW_DIVERGED] = { "reads that diverge", "incompatible-order",
	    "which no list can have shown together with the other read: an "
	    "append was lost, or read before its commit" },
	[FLAW_SWAPPED] = { "appends out of order", "incompatible-order",
	    "but its writer's earlier item does not precede it" },
	[FLAW_INTERMEDIATE] = { "intermediate read", "G1b",
	    "but not the item that @ appended next" },
	[FLAW_FUTURE] = { "read of an item not yet appended", "future-read",
	    "and appended it only afterwards" },
	[FLAW_INTERNAL] = { "transaction contradicts itself", "internal",
	    "which does not follow from its own earlier steps" },
};

/*
 * Format an append or a read.  Of a long list, show only the last few items up
 * to the given position.
 */
static void
format_step(const struct lists *lists, const struct step *step, uint32_t at,
    struct finding *finding, struct buf *to)
{
	size_t cnt, end, from;
	const uint32_t *items =
	    op_items(lists->history->values, step->value, &cnt);

	finding_printf(finding, to, "%s %s ", step->append ? "append" : "r",
	    finding_format_value(finding, lists->keys[step->key].id).text);
	if (step->append) {
		finding_printf(finding, to, "%s",
		    finding_format_value(finding, step->value).text);
		return;
	}
	end = at < cnt && cnt > ITEMS_MAX ? (size_t)at + 1 : cnt;
	from = end > ITEMS_MAX ? end - ITEMS_MAX : 0;
	finding_printf(finding, to, "-> [%s", from > 0 ? "..." : "");
	for (size_t i = from; i < end; i++)
		finding_printf(finding, to, "%s%s", i > 0 ? " " : "",
		    finding_format_value(finding, items[i]).text);
	finding_printf(finding, to, "%s]", end < cnt ? " ..." : "");
}

/* Add a transaction to the proof, with "..." in place of unwanted steps. */
static void
add_txn_to_proof(const struct lists *lists, uint32_t txn,
    const uint32_t wanted_steps[2], uint32_t at, struct finding *finding)
{
	struct finding_op *shown = finding_add_op(finding, txn);
	bool gap = false;

	for (uint32_t i = lists->first_step[txn];
	    shown != NULL && i < lists->first_step[txn + 1]; i++) {
		bool wanted = i == wanted_steps[0] || i == wanted_steps[1];

		if (wanted || !gap)
			finding_printf(finding, &shown->text, "%s%s",
			    shown->text.len > 0 ? "; " : "",
			    wanted ? "" : "...");
		if (wanted)
			format_step(lists, &lists->steps[i], at, finding,
			    &shown->text);
		gap = !wanted;
	}
}

static void
format_flaw_reason(struct finding *finding, const char *why)
{
	const char *mark;

	while ((mark = strchr(why, '@')) != NULL) {
		finding_printf(finding, &finding->words, "%.*s%s",
		    (int)(mark - why), why, finding_op_label(finding, 1).text);
		why = mark + 1;
	}
	finding_printf(finding, &finding->words, "%s\n", why);
}

void
txn_explain_bad_read(const struct lists *lists, enum flaw_kind kind,
    struct finding *finding)
{
	const struct flaw *flaw = &lists->flaws[kind];
	const struct step *read = &lists->steps[flaw->read];
	const uint32_t wanted_steps[2] = { flaw->read, flaw->other };
	size_t cnt;
	const uint32_t *items =
	    op_items(lists->history->values, read->value, &cnt);

	finding->anomaly = flaws[kind].anomaly;
	(void)snprintf(finding->term, sizeof(finding->term), "%s",
	    flaws[kind].term);
	add_txn_to_proof(lists, read->txn, wanted_steps, flaw->at, finding);
	if (flaw->other != NONE && lists->steps[flaw->other].txn != read->txn)
		add_txn_to_proof(lists, lists->steps[flaw->other].txn,
		    wanted_steps, flaw->at, finding);
	finding_printf(finding, &finding->words, "%s read %s in %s, ",
	    finding_op_label(finding, 0).text, finding_format_value(finding,
	    flaw->at < cnt ? items[flaw->at] : read->value).text,
	    finding_format_value(finding, lists->keys[read->key].id).text);
	format_flaw_reason(finding, flaws[kind].why);
	if (kind == FLAW_GARBAGE && flaw->at == 0)
		finding_printf(finding, &finding->words,
		    "If the lists were not empty at the "
		    "start, use --init-unknown.\n");
}

/* Return the transaction that has read the most of this step's list. */
static uint32_t
find_longest_reader(const struct lists *lists, const struct step *step)
{
	return lists->steps[lists->keys[step->key].longest].txn;
}

static void
describe_edge(const struct lists *lists, const struct edge *edge,
    struct finding_op *shown, const char *to_name, struct finding *finding)
{
	const struct step *from, *to;
	struct finding_text key, from_item, to_item;
	const size_t max = sizeof(shown->why);
	const char *from_name = shown->name;

	if (edge->from == NONE) {
		(void)snprintf(shown->why, max, "%s ended before %s began%s",
		    from_name, to_name,
		    edge->kind == EDGE_PROCESS ? ", in the same process" : "");
		return;
	}
	from = &lists->steps[edge->from];
	to = &lists->steps[edge->to];
	key = finding_format_value(finding, lists->keys[from->key].id);
	from_item = finding_format_value(finding, from->value);
	to_item = finding_format_value(finding, to->value);
	if (edge->kind == EDGE_WR)
		(void)snprintf(shown->why, max, "%s saw %s's %s in %s", to_name,
		    from_name, from_item.text, key.text);
	else if (edge->kind == EDGE_RW)
		(void)snprintf(shown->why, max, "%s read %s without %s's %s",
		    from_name, key.text, to_name, to_item.text);
	else if (from->at == UNREAD)
		(void)snprintf(shown->why, max,
		    "suppose %s's %s came into %s after %s's %s", to_name,
		    to_item.text, key.text, from_name, from_item.text);
	else if (to->at == UNREAD)
		(void)snprintf(shown->why, max,
		    "the read at %s has %s's %s in %s, "
		    "but lacks %s's %s: that was lost, or came later",
		    finding_format_op_lines(finding,
		    find_longest_reader(lists, from)).text, from_name,
		    from_item.text, key.text, to_name, to_item.text);
	else
		(void)snprintf(shown->why, max,
		    "%s's %s came into %s after %s's %s (read at %s)", to_name,
		    to_item.text, key.text, from_name, from_item.text,
		    finding_format_op_lines(finding,
		    find_longest_reader(lists, from)).text);
}

static void
name_cycle_anomaly(const struct lists *lists, const struct path *path,
    struct finding *finding)
{
	const struct edge *edges = path->edges;
	size_t cnt[EDGE_KINDS] = { 0 };
	const char *term = "G-single";
	bool adjacent = false, timed;

	for (size_t i = 0; i < path->cnt; i++) {
		cnt[edges[i].kind]++;
		adjacent |= edges[i].kind == EDGE_RW &&
		    edges[(i + 1) % path->cnt].kind == EDGE_RW;
	}
	finding->by_time = cnt[EDGE_TIME] > 0;
	timed = finding->by_time || cnt[EDGE_PROCESS] > 0;
	if (cnt[EDGE_RW] > 1) {
		term = adjacent ? "G2-item" : "G-nonadjacent";
		finding->anomaly = adjacent ? "write skew" : "long fork";
	} else if (cnt[EDGE_RW] == 0 && cnt[EDGE_WR] == 0) {
		term = "G0";
		finding->anomaly = timed ?
		    "appends out of order" : "write cycle";
	} else if (cnt[EDGE_RW] == 0) {
		term = "G1c";
		finding->anomaly = timed ?
		    "read from the future" : "circular information flow";
	} else if (timed) {
		finding->anomaly = "stale read";
	} else if (path->cnt == 2 &&
	    lists->steps[edges[0].from].key ==
	    lists->steps[edges[1].from].key) {
		finding->anomaly = cnt[EDGE_WW] > 0 ?
		    "lost update" : "non-repeatable read";
	} else {
		finding->anomaly = "read skew";
	}
	(void)snprintf(finding->term, sizeof(finding->term), "%s%s", term,
	    finding->by_time ? "-realtime" : timed ? "-process" : "");
}

void
txn_explain_cycle(const struct lists *lists, const struct path *path,
    struct finding *finding)
{
	static const char *const names[] = { "ww", "wr", "rw", "process",
	    "realtime" };
	/* The cycle is shown from the transaction that began first. */
	size_t n = path->cnt, first = 0;
	bool supposed = false;

	name_cycle_anomaly(lists, path, finding);
	for (size_t i = 0; i < n; i++)
		if (path->edges[i].txn < path->edges[first].txn)
			first = i;
	for (size_t i = 0; i < n; i++) {
		const struct edge *edge = &path->edges[(first + i) % n];
		const uint32_t wanted_steps[2] =
		    { path->edges[(first + i + n - 1) % n].to, edge->from };

		add_txn_to_proof(lists, edge->txn, wanted_steps, NONE, finding);
	}
	for (size_t i = 0; i < n && !finding->out_of_memory; i++) {
		const struct edge *edge = &path->edges[(first + i) % n];

		finding->shown[i].edge = names[edge->kind];
		describe_edge(lists, edge, &finding->shown[i],
		    finding->shown[(i + 1) % n].name, finding);
		supposed |= edge->kind == EDGE_WW &&
		    lists->steps[edge->from].at == UNREAD;
	}
	if (supposed)
		finding_printf(finding, &finding->words,
		    "Every other order of the items that "
		    "nobody read closes a cycle, too.\n");
}
