/* stream: the two streams of a queue, their consumers, and messages in hand. */
#ifndef LIB_QUEUE_NATS_STREAM_STREAM_H
#define LIB_QUEUE_NATS_STREAM_STREAM_H

#include "lib/queue/nats/wire/wire.h"

/* Declares jet_NAME, an entry of queue_jet_ops that does what queue_NAME does. */
#define JET_OP(name)	__typeof__(queue_##name) jet_##name

/* --- attr.c: attributes ---------------------------------------------- */

/* "name=value" again and again, of a queue that is being made. */
int	jet_take_attributes(struct json_object *config, struct jet_setting *s,
	    const char *const *given);
int	jet_write_settings(struct json_object *config,
	    const struct jet_setting *s);
int	jet_read(struct jet *q);	/* the stream's state and settings */
int	jet_refresh(struct jet *q);	/* the same, if what we know is old */
/*
 * Producers keep max-bytes themselves: a server of version 2.9 takes a
 * message that almost fits, and drops older ones for it.  Take out from *room,
 * which begins as jet_bytes_left().  EAGAIN: it does not fit; EMSGSIZE: it never
 * will.
 */
int	jet_room_for(const struct jet *q, const struct jet_out *out,
	    uint64_t *room);
uint64_t jet_bytes_left(const struct jet *q);	/* UINT64_MAX: no limit */
/* 0, or ENOTSUP: somebody changed the stream so that it loses messages. */
int	jet_check_settings(const struct jet *q);
int	jet_mend_settings(struct jet *q);
int64_t	jet_parse_time(const char *text);	/* of the server; 0: none */
JET_OP(set); JET_OP(check); JET_OP(attribute); JET_OP(limits);

/* --- store.c --------------------------------------------------------- */

/*
 * For jet_ask.answer of what was sent to a subject of the stream: *seq is its
 * number there.
 */
int	jet_stored(struct jet *q, const char *stream, struct line_msg *m,
	    uint64_t *seq, bool *duplicate);

/* change: see struct jet_ask. */
int	jet_store(struct jet *q, struct jet_letter *l, bool change);

/*
 * Read the stored message that the JSON asks for: 1, 0 there is none.  f points
 * into q until the next call.
 */
int	jet_get(struct jet *q, const char *stream, const char *text,
	    struct jet_form *f);

/*
 * Remove what the JSON describes.  *cnt is how many there were, and then how
 * many were removed.
 */
int	jet_discard(struct jet *q, const char *stream, const char *text,
	    uint64_t *cnt);

/* --- consumer.c ------------------------------------------------------ */

/* "main-3": the consumer of a group for a partition. */
int	jet_consumer(const struct jet *q, uint32_t group, unsigned int part,
	    char name[JET_NAME_MAX]);
/* Does it deliver all of its partition, whole and one by one? */
bool	jet_consumer_serves(const struct jet *q, unsigned int part,
	    struct json_object *config);
/* Make the consumers that are missing. */
int	jet_make_consumers(struct jet *q);
/* What it had given out is delivered anew by the next one. */
int	jet_drop_consumer(struct jet *q, uint32_t group, unsigned int part);

/* --- parts.c --------------------------------------------------------- */

int	jet_look_at_parts(struct jet *q, uint32_t group);
/*
 * After a crash a consumer may wait for ever for messages that it gave out, and
 * that were acknowledged: they are gone, and in a partition it gives out no
 * other.  They are not counted, and who may change the queue has the consumer
 * made again: then 1, else 0 or -1.
 */
int	jet_correct_parts(struct jet *q);

/* --- pull.c, hold.c -------------------------------------------------- */

struct jet_held {
	struct line_msg *m;		/* NULL: free */
	struct jet_reply r;
	size_t next;			/* free one */
	uint32_t attempt;
	bool noted;			/* there are notes of it aside */
	bool settled;			/* all was said already: -m */
	int64_t leased_ns;		/* until then, as the server was told */
};

/* As many messages as are wanted and there, into the stash. */
int	jet_gather(struct jet *q, const struct queue_take *how);
/* What came and was not claimed goes back; what comes will, too. */
void	jet_no_more(struct jet *q);
/*
 * Before we leave: requests that still wait at the server are nobody's then.
 * Version 2.9 loses what it delivers again to such a one, see pull.c, unless it
 * was asked about its consumers before.
 */
void	jet_cancel_requests(struct jet *q);
JET_OP(wait);

int	jet_hold(struct jet *q, const struct jet_got *got, size_t *at);
void	jet_let_go(struct jet *q, size_t at);
void	jet_hold_end(struct jet *q);	/* of all, for the queue is closed */

/* --- connect.c ------------------------------------------------------- */

int	jet_connect(struct jet **qp, const char *path);	/* no stream yet */
void	jet_disconnect(struct jet *q);

#endif /* LIB_QUEUE_NATS_STREAM_STREAM_H */
