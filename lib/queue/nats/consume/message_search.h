/*
 * search: find out where messages are, or that there is none for us.
 *
 * A queue is empty only when the server calls it so.  When no partition is
 * worth a request, we look at all consumers, and ask those that may have
 * something.  If that brings nothing and no consumer is stuck, the search is
 * exhausted.  Every delivery and every outcome begins it again.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_MESSAGE_SEARCH_H
#define LIB_QUEUE_NATS_CONSUME_MESSAGE_SEARCH_H

#include "pull.h"

enum search_stage {
	SEARCH_BEGUN,
	SEARCH_LOOKED,			/* we have looked at the consumers */
	SEARCH_EXHAUSTED,
};

enum search_dialogue {			/* what search_advance() waits for */
	DIALOGUE_OTHER,
	DIALOGUE_CHANGE,		/* settings that have changed */
	DIALOGUE_LOOK,			/* a word from every consumer */
};

struct search {				/* the caller sets pull and group */
	struct pull *pull;
	uint32_t group;
	enum search_stage stage;	/* holds while pull->events is this: */
	uint64_t events;
	struct mono looked_at;		/* when the last look ended; 0: never */
	uint64_t looked_seq;		/* the stream's last number by then */
	uint64_t looked_events;		/* pull->events by then */
	bool was_partial;		/* it has missed some consumers */
	struct mono correct_at;		/* the next jet_correct_parts() */
	struct mono again_at;		/* when an exhausted search is old */
	enum search_dialogue dialogue;
	bool listens;			/* we hear of changes to the stream */
};

void	search_restart(struct search *search);
bool	search_is_exhausted(const struct search *search);
/* Do we know the consumers, and recently whether the queue is paused? */
bool	search_is_current(const struct search *search);
/* Have requests wait everywhere, and hear of changes.  It does not block. */
int	search_listen(struct search *search);

/*
 * Ask the server what the search needs next, and wait for the answer: 1, 0 if
 * it needs nothing now, or -1.  stalled: more is wanted, and nothing is under
 * way that could bring it.
 */
int	search_advance(struct search *search, bool stalled);
/* Call it again by this time. */
struct mono search_next_timer(const struct search *search);

#endif /* LIB_QUEUE_NATS_CONSUME_MESSAGE_SEARCH_H */
