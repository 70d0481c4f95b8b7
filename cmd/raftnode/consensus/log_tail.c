/*
 * log_tail: the end of the log as people see it, and the entries that it lost.
 */

#include <inttypes.h>

#include "inside.h"

struct consensus_drop
terms_foresee_drop(struct consensus *c, const struct raft_message *message)
{
	struct consensus_drop drop = { 0 };

	if (message->type == RAFT_APPEND_ENTRIES)
		drop.first = guard_first_replaced(&c->raft,
		    &message->append_entries);
	if (drop.first == 0)
		return drop;
	drop.last = raft_last_index(&c->raft);
	drop.first_term = guard_term(&c->raft, drop.first);
	drop.last_term = guard_term(&c->raft, drop.last);
	return drop;
}

/* libraft may have rejected the message, for a conflict before its entries. */
void
terms_confirm_drop(struct consensus *c, const struct consensus_drop *drop)
{
	if (drop->first == 0 ||
	    guard_term(&c->raft, drop->first) == drop->first_term)
		return;
	c->terms.dropped = *drop;
	log_info("entries_dropped first=%" PRIu64 " last=%" PRIu64
	    " first_term=%" PRIu64 " last_term=%" PRIu64, drop->first,
	    drop->last, drop->first_term, drop->last_term);
}

void
consensus_log_end(struct consensus *c, struct consensus_log_end *end)
{
	raft_index index = raft_last_index(&c->raft);

	*end = (struct consensus_log_end){ .dropped = c->terms.dropped };
	for (; index > 0 && end->cnt < LOG_TERMS_MAX; index--) {
		raft_term term = guard_term(&c->raft, index);

		if (term == 0)
			break;
		end->terms[end->cnt++] = term;
	}
}
