/*
 * log_tail_report: report the terms of the last entries, and dropped entries,
 * for INFO.
 */

#include <inttypes.h>

#include "inside.h"

struct consensus_drop
log_tail_predict_truncation(struct consensus *c,
    const struct raft_message *message)
{
	struct consensus_drop drop = { 0 };

	if (message->type == RAFT_APPEND_ENTRIES)
		drop.first = libraft_find_first_replaced(&c->raft,
		    &message->append_entries);
	if (drop.first == 0)
		return drop;
	drop.last = raft_last_index(&c->raft);
	drop.first_term = libraft_get_term_at(&c->raft, drop.first);
	drop.last_term = libraft_get_term_at(&c->raft, drop.last);
	return drop;
}

/* libraft may have rejected the message, for a conflict before its entries. */
void
log_tail_record_truncation(struct consensus *c,
    const struct consensus_drop *drop)
{
	if (drop->first == 0 ||
	    libraft_get_term_at(&c->raft, drop->first) == drop->first_term)
		return;
	c->log_tail.dropped = *drop;
	log_info("entries_dropped first=%" PRIu64 " last=%" PRIu64
	    " first_term=%" PRIu64 " last_term=%" PRIu64, drop->first,
	    drop->last, drop->first_term, drop->last_term);
}

void
consensus_get_log_tail(struct consensus *c, struct consensus_log_tail *end)
{
	raft_index index = raft_last_index(&c->raft);

	*end = (struct consensus_log_tail){ .dropped = c->log_tail.dropped };
	for (; index > 0 && end->cnt < LOG_TERMS_MAX; index--) {
		raft_term term = libraft_get_term_at(&c->raft, index);

		if (term == 0)
			break;
		end->terms[end->cnt++] = term;
	}
}
