/*
 * abd_quorum: the state machine of one quorum read or write.  Replies are
 * counted in bit sets, so a message that the network repeats cannot make a
 * majority.
 */

#include "abd_quorum.h"

#include <string.h>

static unsigned int
count_nodes_in_set(uint32_t set)
{
	return (unsigned int)__builtin_popcount(set);
}

unsigned int
abd_majority(unsigned int nodes)
{
	return nodes / 2 + 1;
}

void
abd_init(struct abd *abd, unsigned int nodes, bool write, size_t limit)
{
	memset(abd, 0, sizeof(*abd));
	abd->nodes_cnt = nodes;
	abd->is_write = write;
	abd->versions_max = limit;
}

void
abd_release(struct abd *abd)
{
	dvv_release(&abd->entry);
}

/* Choose the next step, once a majority has answered the query. */
static int
finish_query_round(struct abd *abd)
{
	if (abd->is_write) {
		abd->phase = ABD_CHOOSING;
		return ABD_CHOOSE;
	}
	if (!abd->replies_differ || abd->no_write_back) {
		abd->phase = ABD_ENDED;
		return ABD_DONE;
	}
	abd->phase = ABD_STORING;
	return ABD_STORE;
}

int
abd_on_query_reply(struct abd *abd, unsigned int from, const struct dvv *state)
{
	struct stamp have = dvv_newest_stamp(&abd->entry),
	    got = dvv_newest_stamp(state);
	uint64_t discarded = 0;

	if (abd->phase != ABD_ASKING || from == 0 || from > abd->nodes_cnt ||
	    (abd->replied & 1U << from) != 0)
		return ABD_WAIT;
	if (dvv_merge(&abd->entry, state, abd->versions_max, &discarded) == -1)
		return -1;
	if (abd->replied != 0 && stamp_cmp(&have, &got) != 0)
		abd->replies_differ = true;
	abd->replied |= 1U << from;
	return count_nodes_in_set(abd->replied) < abd_majority(abd->nodes_cnt) ?
	    ABD_WAIT : finish_query_round(abd);
}

int
abd_merge_local(struct abd *abd, const struct dvv *own)
{
	uint64_t discarded = 0;

	return dvv_merge(&abd->entry, own, abd->versions_max, &discarded);
}

int
abd_set_write_version(struct abd *abd, const struct dvv_version *version)
{
	uint64_t discarded = 0;

	if (dvv_write(&abd->entry, NULL, version->node, version,
	    abd->versions_max, &discarded) == -1)
		return -1;
	abd->phase = ABD_STORING;
	return ABD_STORE;
}

int
abd_on_store_reply(struct abd *abd, unsigned int from, bool accepted)
{
	if (abd->phase != ABD_STORING || from == 0 || from > abd->nodes_cnt)
		return ABD_WAIT;
	if (accepted)
		abd->stored |= 1U << from;
	else
		abd->declined |= 1U << from;
	if (count_nodes_in_set(abd->stored) >= abd_majority(abd->nodes_cnt)) {
		abd->phase = ABD_ENDED;
		return ABD_DONE;
	}
	/* Fail once the remaining replicas are too few for a majority. */
	if (count_nodes_in_set(abd->declined & ~abd->stored) > abd->nodes_cnt -
	    abd_majority(abd->nodes_cnt))
		return ABD_FAILED;
	return ABD_WAIT;
}

enum abd_outcome
abd_outcome_if_aborted(const struct abd *abd)
{
	return abd->is_write && abd->phase == ABD_STORING ? ABD_UNKNOWN :
	    ABD_REFUSED;
}
