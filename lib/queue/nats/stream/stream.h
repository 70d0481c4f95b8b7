/* stream: the two streams of a queue, and their consumers. */
#ifndef LIB_QUEUE_NATS_STREAM_STREAM_H
#define LIB_QUEUE_NATS_STREAM_STREAM_H

#include "lib/queue/nats/wire/wire.h"

/* Declares jet_NAME, an entry of queue_jet_ops that does what queue_NAME does. */
#define JET_OP(name)	__typeof__(queue_##name) jet_##name

/* --- attr.c: attributes ---------------------------------------------- */

/* "name=value" again and again, of a queue that is being made. */
int	jet_take_attributes(struct jet *q, const char *const *given);
void	jet_default_settings(struct jet_setting *s);	/* a new id, no groups */
/* Between q->set and the description in a stream's configuration. */
int	jet_read_settings(struct jet *q, struct json_object *config);
int	jet_write_settings(struct jet *q);
int	jet_save(struct jet *q, bool replicas);	/* q->set and q->config */
/* Set max_bytes in q->config for max-bytes, if the account demands it. */
int	jet_reserve(struct jet *q);
int	jet_read(struct jet *q);	/* the stream's state and settings */
void	jet_known_limits(struct jet *q, struct queue_limits *l);
int	jet_refresh(struct jet *q);	/* the same, if what we know is old */
/*
 * Producers keep max-bytes themselves: a server of version 2.9 takes a
 * message that almost fits, and drops older ones for it.  Take out from *room,
 * which begins as jet_bytes_left().  EAGAIN: it does not fit; EMSGSIZE: it never
 * will.
 */
int	jet_room_for(const struct jet *q, const struct jet_letter *l,
	    uint64_t *room);
uint64_t jet_size(const struct jet_letter *l);	/* as the server counts it */
uint64_t jet_bytes_left(const struct jet *q);	/* UINT64_MAX: no limit */
/* 0, or ENOTSUP: somebody changed the stream so that it loses messages. */
int	jet_check_settings(struct jet *q, bool mend);
int64_t	jet_parse_time(const char *text);	/* of the server; 0: none */

int	jet_get_attribute(struct queue *queue, enum attr which,
	    uint64_t *value);
int	jet_set(struct queue *queue, struct attr_setting setting);
int	jet_check(struct queue *queue, struct attr_setting setting);

/* --- store.c --------------------------------------------------------- */

/* The question of STREAM.MSG.DELETE; its argument is the message's number. */
#define JET_DELETE_FORMAT	"{\"seq\":%" PRIu64 ",\"no_erase\":true}"

struct jet_place {			/* where a message was stored */
	uint64_t seq;			/* its number; 0 if it is not stored */
	bool duplicate;			/* the number is that of an original */
};

/* The verdict on a message that was sent to the stream. */
int	jet_stored(struct jet *q, const char *stream, struct line_msg *m,
	    struct jet_place *a);
/* change: see struct jet_ask. */
int	jet_store(struct jet *q, struct jet_letter *l, bool change);

/*
 * Read the queue's first message from seq on whose subject matches, or with "" that
 * very one: 1, 0 there is none.  f points into q until the next call.
 */
int	jet_get(struct jet *q, uint64_t seq, const char *filter, struct jet_form *f);
/* The same for the last message of a subject aside. */
int	jet_get_aside(struct jet *q, const char *subject, struct jet_form *f);
/* The message in q->answer, in the same way. */
int	jet_unpack(struct jet *q, struct jet_form *f);
/* Ask for the queue's message of that number, without waiting. */
int	jet_send_get(struct jet *q, uint64_t seq, const char *reply);
/*
 * The headers that another client gave such a message, then ours, for line_send();
 * malloc'd.  jet_header() cannot find the former afterwards.
 */
const char **jet_keep_headers(struct jet_form *f, const char *const *ours);
/* Call each, unless NULL, for the subjects that match; q->answer has their total. */
int	jet_subjects(struct jet *q, const char *stream, const char *filter,
	    int (*each)(void *arg, const char *subject), void *arg);
int	jet_last_aside(struct jet *q, uint64_t *seq);

/*
 * Remove the messages that match ("": all) below the number end (0: all).  *cnt is
 * how many there were, and then how many were removed.
 */
int	jet_discard(struct jet *q, const char *stream, const char *filter,
	    uint64_t end, uint64_t *cnt);

/* --- consumer.c ------------------------------------------------------ */

struct jet_parts {			/* some consumers of a group */
	uint32_t group;
	unsigned int part[JET_PARTS_MAX + 1];
	size_t cnt;
};

/* path becomes "STREAM.main-3"; returns the consumer's name in it. */
const char *jet_consumer(const struct jet *q, uint32_t group, unsigned int part,
	    char path[JET_SUBJECT_MAX]);
/* Does it deliver all of its partition, whole and one by one? */
bool	jet_consumer_serves(const struct jet *q, unsigned int part,
	    struct json_object *config);
/* Why an operator's setting keeps it from delivering ("is paused"), or NULL. */
const char *jet_consumer_halted(unsigned int part, struct json_object *info);
/* Has the partition a message with a number from first to last?  1, 0, -1. */
int	jet_stores(struct jet *q, unsigned int part, uint64_t first,
	    uint64_t last);
/* Is a message that its consumer has delivered still stored?  1, 0, -1. */
int	jet_stores_delivered(struct jet *q, unsigned int part);
/* Ask for its first message from that number on, without waiting. */
int	jet_send_first(struct jet *q, unsigned int part, uint64_t first,
	    const char *reply);
int	jet_make_consumers(struct jet *q, struct jet_parts *parts);
/*
 * The only way in which a consumer is deleted.  1: it was created again with its
 * settings.  0: it stays, because it is halted, has another's message in flight or
 * has moved since the last look; settings that hide messages are corrected anyway.
 * We hold unused of its messages in flight, and will not use them.
 */
int	jet_replace_consumer(struct jet *q, unsigned int part, uint64_t unused);

/* --- backlog.c ------------------------------------------------------- */

struct jet_part {			/* what the server says of a consumer */
	uint64_t pending;		/* messages that it has not delivered */
	uint64_t out;			/* delivered ones, not yet settled */
	uint64_t last;			/* the highest number delivered */
	uint64_t floor;			/* all up to it are acknowledged */
	uint64_t waiting;		/* requests that wait for a message */
	bool changed;			/* its settings hide messages */
	bool paused;			/* an operator has paused it */
	const char *halted;		/* see jet_consumer_halted() */
	uint64_t batch_max, bytes_max;	/* the most that a request may ask */
	int64_t wait_ns;		/* the longest wait of a request */
	bool is_outdated;		/* see jet_look_for_work() */
};

int	jet_look_at_parts(struct jet *q, uint32_t group);

/*
 * The same, but stop waiting for consumers without a leader as soon as other
 * work exists.  The result is then 1, and the parts of these are outdated.
 */
struct jet_work {
	bool	(*exists)(void *arg);	/* It may read the other parts. */
	void *arg;
};
int	jet_look_for_work(struct jet *q, uint32_t group,
	    const struct jet_work *work);

/*
 * After a crash a consumer may wait for ever for messages that it gave out, and
 * that were acknowledged: they are gone, and in a partition it gives out no
 * other.  They are not counted, and who may change the queue has the consumer
 * made again: then 1, else 0 or -1.
 */
int	jet_correct_parts(struct jet *q);
/*
 * Before 2.11 a consumer in a cluster can skip a message when its leader changes,
 * and the next acknowledgement removes that message.  1: this delivery has
 * overtaken one and must not be used; the consumer was replaced if possible.
 * finished is the last number that we acknowledged in the partition, or 0.
 */
int	jet_overtook(struct jet *q, const struct jet_reply *r,
	    uint64_t finished);
bool	jet_may_overtake(const struct jet *q, unsigned int part);
bool	jet_is_stray(const struct jet *q, const char *subject);	/* nobody reads it */
uint64_t jet_known(const struct jet *q);	/* messages that the consumers count */

/* --- dead_letter.c --------------------------------------------------- */

/* The subject of a dead letter; arguments: q->name, the group, the number. */
#define JET_DEAD_FORMAT	"dsqaside.%s.dead.%" PRIu32 ".%" PRIu64

int	jet_get_dead(struct jet *q, uint32_t group, uint64_t seq,
	    struct jet_form *f);
/* Read a message, or copy it to the dead letters.  ESTALE: it is gone. */
int	jet_original(struct jet *q, const struct jet_reply *r, struct jet_form *f);
int	jet_bury(struct jet *q, const struct jet_reply *r, uint32_t tries,
	    const struct queue_fate *fate);

/* --- connect.c ------------------------------------------------------- */

/* The stream is not read yet.  warn may be NULL. */
struct jet *jet_connect(const char *path, queue_slow warn,
	    const void *warn_arg);
void	jet_disconnect(struct jet *q);			/* keeps errno */

#endif /* LIB_QUEUE_NATS_STREAM_STREAM_H */
