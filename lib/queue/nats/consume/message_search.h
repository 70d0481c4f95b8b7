/*
 * message_search: find the partitions with messages, or prove that none has
 * any.
 *
 * A queue is empty only when the server says so.  When no partition is worth a
 * request, we survey all consumers, and pull from those that may have a
 * message.  If that brings nothing and no consumer is stuck, the search is
 * exhausted.  Every delivery and every outcome starts it again.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_MESSAGE_SEARCH_H
#define LIB_QUEUE_NATS_CONSUME_MESSAGE_SEARCH_H

#include "pull.h"

enum search_stage {
	SEARCH_BEGUN,
	SEARCH_SURVEYED,	/* We know the state of all consumers. */
	SEARCH_EXHAUSTED,
};

/* The answer that search_advance() is waiting for. */
enum search_awaiting {
	AWAITING_OTHER,
	AWAITING_SETTINGS,	/* It reads settings that have changed. */
	AWAITING_SURVEY,	/* It reads the state of every consumer. */
};

/* The caller sets pull and group, and zeroes the rest. */
struct search {
	struct pull *pull;
	uint32_t group;
	/* The stage is valid only while events equals pull->events. */
	enum search_stage stage;
	uint64_t events;
	struct mono surveyed_at;	/* When the last survey ended, or 0. */
	uint64_t surveyed_seq;	/* The stream's last number at that time. */
	uint64_t surveyed_events;	/* pull->events at that time. */
	bool was_partial;	/* That survey missed some consumers. */
	struct mono correct_at;	/* When to check the in-flight counts. */
	struct mono restart_at;	/* When an exhausted search expires. */
	enum search_awaiting awaiting;
	bool is_subscribed;	/* We get notices of the stream's changes. */
};

void	search_restart(struct search *search);
bool	search_is_exhausted(const struct search *search);
/* Have we surveyed the consumers, and are the cached settings recent? */
bool	search_has_fresh_state(const struct search *search);
/*
 * Have a pull request wait at every partition, and subscribe to changes of the
 * stream.  This does not block.
 */
int	search_watch_for_changes(struct search *search);

/*
 * Make the next request that the search needs, and wait for its answer.  Return
 * 1 then, 0 if none is needed now, and -1 on error.  stalled means that the
 * caller wants more messages, and no open request could bring any.
 */
int	search_advance(struct search *search, bool stalled);
/* Return the time by which search_advance() must be called again. */
struct mono search_find_next_timer(const struct search *search);

#endif /* LIB_QUEUE_NATS_CONSUME_MESSAGE_SEARCH_H */
