/*
 * jet: what the files of the second kind of queue share: a stream of a
 * NATS server.
 *
 * Source:  dsqueue-nats(7) for what lies where on the server and what it is
 *          worth; the server's JSON API ($JS.API.*).
 * Layout:  from the door down; a file calls those below it.
 *          jet.c       the table of operations, opening
 *          make.c      making, removing; connect.c a struct jet
 *          push.c      publishing; take.c claims
 *          settle.c    what becomes of a message; dead.c dead letters
 *          look.c      numbers, browsing
 *          hold.c      what is held, and its signs of life
 *          pull.c      pulling, waiting
 *          parts.c     what there is; consumer.c the server's consumers
 *          attr.c      attributes
 *          store.c     messages of a stream
 *          ask.c       questions and their answers, asked again when lost
 *          arrive.c    what comes without a question
 *          form.c      between messages of the queue and of the server
 *          json.c      fields; name.c bytes of users as names of the server
 *          nats.c      the connection; the only one to know libnats
 * Errors:  as in queue.h; what an errno cannot say is left for queue_why().
 * Threads: one thread uses a struct jet.  Two others see parts of it: the one
 *          that receives (jet_arrived) and the one that keeps messages held
 *          (hold.c).  Neither reads set, which every jet_read() rewrites.
 */
#ifndef LIB_QUEUE_NATS_JET_H
#define LIB_QUEUE_NATS_JET_H

#include <pthread.h>
#include <stdatomic.h>

#include "lib/buf.h"
#include "lib/queue/ops.h"

#define JET_PARTS_MAX	256U		/* partitions of keys */
#define JET_GROUPS_MAX	16U
#define JET_NAME_MAX	200U		/* a stream's name, encoded, with its NUL */
#define JET_SUBJECT_MAX	512U

struct json_object;

/* --- nats.c: the connection ------------------------------------------ */

struct line;
struct line_msg;			/* one received; line_free() */

/* A message came, in another thread: false if it is not for the reader. */
typedef bool (*line_arrived)(void *arg, struct line_msg *m);

/*
 * Connect to nats://... or tls://... (up to the path).  ENOTSUP: there is no
 * libnats; ECONNREFUSED: no server; EACCES: it does not want us.
 */
int	line_open(struct line **lp, const char *servers, line_arrived arrived,
	    void *arg);
void	line_close(struct line *l);	/* what was sent is sent first */

/*
 * headers: names and values in turn, then NULL; or NULL.  ENOTCONN: there is no
 * connection now, one is being made; EMSGSIZE: more than the server takes.
 * Any thread may send.  That the server does not permit it is known later: then
 * what wants a reply gets EACCES, when it is sent again.
 */
int	line_send(struct line *l, const char *subject, const char *reply,
	    const char *const *headers, const void *data, size_t len);
int	line_listen(struct line *l, const char *subject);
/* 0, or EACCES: something was sent to this subject, and refused. */
int	line_permits(struct line *l, const char *subject);

struct line_msg *line_next(struct line *l);	/* NULL: none now */
/*
 * Until there is a message or the connection was made anew: 0; else -1 with
 * ETIMEDOUT, EINTR, or EPIPE when fd (-1: none) has something.  Where many are
 * expected it is worth a moment to have them at once.
 */
int	line_wait(struct line *l, size_t expected, int fd,
	    struct mono deadline);

unsigned int line_number(struct line *l);	/* of connections, so far */
/* Another number: what was sent may be lost with a connection, or refused. */
unsigned int line_losses(struct line *l);
size_t	line_payload_max(struct line *l);

const char *line_subject(const struct line_msg *m);
const char *line_reply(const struct line_msg *m);	/* "" if it has none */
const void *line_data(const struct line_msg *m, size_t *len);
const char *line_header(struct line_msg *m, const char *name);	/* NULL: none */
void	line_free(struct line_msg *m);
/* Listen no more; what was on its way still arrives, before line_close(). */
void	line_drain(struct line *l);

/* --- name.c: names --------------------------------------------------- */

/*
 * Append bytes as a word that is allowed in names of streams and subjects:
 * letters, digits, - and _ as they are, others as =XX; "=" alone if empty.
 * What gets longer than max becomes "==" and a hash.  ENOMEM.
 */
int	jet_encode(struct buf *out, const void *data, size_t len, size_t max);
/* The reverse: 1; 0 if it was hashed, or never encoded by us; -1: ENOMEM. */
int	jet_decode(struct buf *out, const char *word, size_t len);

/* Hexadecimal digits at p, which has room for 17; returns their end, a NUL. */
char	*jet_hex(char *p, uint64_t v);

/*
 * nats://SERVERS/NAME, or a name for $DSQUEUE_AT: both malloc'd, the name as it
 * is.  EINVAL.
 */
int	jet_address(const char *path, char **servers, char **name);

/* --- jet.c ----------------------------------------------------------- */

struct jet_setting {			/* what a stream's description keeps */
	char id[33];
	uint64_t parts;			/* of keys; unkeyed messages have their own */
	uint64_t tries;
	uint64_t backoff_ns;
	uint64_t ack_wait_ns;
	uint64_t max_message;		/* 0: what the server takes */
	uint64_t max_bytes;		/* see jet_room_for() */
	uint64_t closed, paused;
	uint64_t made;			/* its consumers are there */
	char groups[JET_GROUPS_MAX][QUEUE_NAME_MAX + 1];
	size_t groups_cnt;
};

struct jet_part {			/* what is known of a consumer */
	uint64_t pending;		/* not delivered to anybody yet */
	uint64_t out;			/* delivered, and not settled */
	uint64_t last;			/* number it delivered last */
	bool maybe;			/* one may have come back to it */
	bool again;			/* the next one may be a redelivery */
	uint64_t size;			/* running mean of its payloads */
	bool counted;			/* there was one to be had, just now */
	bool ours;			/* we have the one it gives out at a time */
	uint64_t asked;			/* messages that we expect now */
	struct mono asked_end;		/* until then */
	struct mono waits_end;		/* a waiting request is lost by then */
	bool met;			/* some have come */
	bool large;			/* the next one is more than was asked */
	bool none;			/* it said so since the last look */
	bool silent;			/* a request was not answered */
	unsigned int silences;		/* since it gave or answered something */
	bool changed;			/* by somebody: it hides messages */
	unsigned long round;		/* number of the request */
	atomic_bool waits;		/* a request of ours waits there */
};

struct jet_reply {			/* what a message's reply subject says */
	uint64_t delivered, seq, pending;
	int64_t ts_ns;
	unsigned int part;
};

struct jet_got {			/* a message that came */
	struct line_msg *m;
	struct jet_reply r;
};

struct jet_ahead {			/* what came of a message that was pushed */
	uint64_t seq;			/* 0: not stored */
	bool duplicate;
};

struct jet_held;

struct jet {
	struct queue_kind kind;
	enum queue_mode mode;
	struct line *line;
	char inbox[40];			/* "_INBOX.XXXXXXXX." */
	char name[JET_NAME_MAX];	/* encoded */
	char stream[JET_NAME_MAX + 16];
	char aside[JET_NAME_MAX + 16];	/* the stream of the dead and of notes */
	queue_slow warn;
	const void *warn_arg;
	struct mono patience;		/* of the caller */
	int64_t silence_ns;		/* how long a server may be gone */
	uint32_t asked;			/* number of the last question */
	bool repeated;			/* it was asked again */

	/* The stream, as it was at read_at. */
	struct mono read_at;
	bool stale;			/* the server says it has changed */
	struct json_object *config;
	struct jet_setting set;
	uint64_t messages, bytes, first_seq, last_seq, consumers;
	int64_t first_ns;
	unsigned int replicas;
	char fs[48];			/* "nats-file-3" */

	/* pushing */
	uint64_t nonce;			/* makes our ids ours */
	uint64_t pushed;		/* messages, the last id */
	struct jet_ahead *ahead;	/* of the messages after these */
	size_t ahead_cnt;
	bool full;			/* the last one was refused */

	/* taking */
	_Atomic uint32_t group;		/* that parts tells of; 0: none */
	struct jet_part *parts;		/* 0: without a key, then 1 to set.parts */
	atomic_uint parts_cnt;		/* 0 until they are there */
	unsigned int part, of;		/* of -p */
	atomic_bool hungry;		/* what comes now is taken */
	bool wants;			/* messages, rather than room */
	bool listens;			/* to what the server tells of the stream */
	struct mono correct_at;		/* the next jet_correct_parts() */
	bool waited;			/* requests may still wait there */
	uint64_t batch_max, bytes_max;	/* of a request */
	int64_t wait_ns;
	unsigned int waits_number;	/* of the connection that waits */
	int64_t pause_ns;		/* between looks for room */
	struct jet_got *stash;		/* came, and not claimed yet */
	size_t stash_cnt, stash_cap;
	struct buf key, id;		/* of the message given out last */

	/* held, under the lock */
	pthread_mutex_t lock;
	pthread_cond_t wake;
	pthread_t keeper;
	int64_t keep_ns;		/* between its signs of life */
	bool keeps, quit;
	struct jet_held *held;
	size_t held_cap;
	size_t held_free;		/* the first free one, or held_cap */

	struct buf found;		/* of a message that was looked at */
	uint64_t *dead;			/* numbers, ascending */
	size_t dead_cnt;
	uint32_t dead_group;
};

static inline struct jet *
jet_of(struct queue *q)
{
	return (struct jet *)(void *)q;
}

/* --- arrive.c: what comes without a question ------------------------- */

/* Called in the thread that receives, with the line locked. */
bool	jet_arrived(void *arg, struct line_msg *m);
/* In ours: a message that answers no question. */
void	jet_receive(struct jet *q, struct line_msg *m);
/* Back to the queue at once, as if never delivered; not freed.  Any thread. */
void	jet_bounce(struct jet *q, struct line_msg *m);
/*
 * A delivery that no command saw, or that does not count, is no try: a note
 * aside says so.  answer: where the server tells that it is stored, or NULL.
 */
int	jet_note_untried(struct jet *q, uint32_t group, const char *reply,
	    const char *answer);
/* The subject of a message's notes. */
void	jet_notes_of(const struct jet *q, uint32_t group, uint64_t seq,
	    char subject[JET_SUBJECT_MAX]);

/* --- ask.c: questions ------------------------------------------------ */

struct jet_letter {			/* one message */
	const char *stream;		/* that stores it, for jet_store() */
	const char *subject;
	const char *const *headers;	/* or NULL */
	const void *data;
	size_t len;
};

/*
 * Ask cnt questions, many at a time, until all are answered.  One that gets no
 * answer, or only that nobody is there now, is asked again: asking twice must
 * be as good as once.  follows[i], if not NULL, is the question that must wait
 * for the answer to i (UINT32_MAX: none).
 */
struct jet_ask {
	void *arg;
	size_t cnt;
	const struct jet_letter *letter;	/* the only question, or NULL */
	int	(*send)(struct jet *q, void *arg, size_t i, const char *reply);
	/* 1 that is the answer, 0 ask again: nothing was done, 2 ask again:
	 * it may be done, -1 ask no more: errno.  NULL: any answer will do. */
	int	(*answer)(struct jet *q, void *arg, size_t i,
		    struct line_msg *m);
	const uint32_t *follows;
	bool change;			/* EINPROGRESS if it may have been done */
	bool api;			/* where nobody listens nobody ever will */
};

/*
 * Errors of send and answer; ECONNRESET: the server is gone or silent, nothing
 * was done; EINPROGRESS: the same, but something may have been done.
 */
int	jet_ask(struct jet *q, const struct jet_ask *ask);

/*
 * One question to the server's API; what: "STREAM.INFO"; text: JSON or "".
 * The answer is the caller's; NULL with errno and queue_why().
 */
struct json_object *jet_api(struct jet *q, const char *what, const char *name,
	    const char *text);
/* For jet_ask.answer: an answer of the API; *o, if o is not NULL, is it. */
int	jet_answer(struct jet *q, struct line_msg *m, struct json_object **o);
/* The errno for {"error":...} in an answer, 0 if there is none. */
int	jet_error(struct json_object *answer);

/* The same with an object, which is freed, where only success matters. */
int	jet_do(struct jet *q, const char *what, const char *name,
	    struct json_object *o);
/* Tell the server what becomes of a message; verb: "+ACK", "-NAK" ... */
int	jet_tell(struct jet *q, const char *reply, const char *verb);

struct jet_form;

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

/* --- json.c ---------------------------------------------------------- */

size_t	json_length(struct json_object *o);	/* of an array; else 0 */
/* value becomes o's. */
void	json_put(struct json_object *o, const char *name,
	    struct json_object *value);
void	json_put_u64(struct json_object *o, const char *name, uint64_t v);
uint64_t json_u64(struct json_object *o, const char *name);
const char *json_text(struct json_object *o, const char *name);	/* or "" */

/* --- form.c: messages ------------------------------------------------ */

struct jet_form {			/* a message on the server */
	const char *subject;
	const char *(*header)(void *from, const char *name);
	void *from;
	const void *data;
	size_t len;
	uint64_t seq;
	int64_t ts_ns;
	uint32_t attempt;
};

/* What "$JS.ACK..." says: 0, or -1 if that is not such a subject. */
int	jet_reply(const char *reply, struct jet_reply *r);

/*
 * The partition that a message's subject names, 0 without a key; *key, if not
 * NULL, is the encoded key, or NULL.
 */
unsigned int jet_part_in(const struct jet *q, const char *subject,
	    const char **key);
/* The partition of a key, from 1. */
unsigned int jet_part_of(const struct jet *q, const void *key, size_t len);
/* Headers and subject for a message on its way; the buffers keep the text. */
struct jet_out {
	struct buf subject, id, body;
	char ts[24], front[48];
	const char *headers[9];	/* a requeued one has a pair more */
	const void *data;
	size_t len;
	bool usual;			/* subject is that of no key */
};
int	jet_form_out(struct jet *q, const struct queue_message *m, uint64_t no,
	    struct jet_out *out);
void	jet_out_release(struct jet_out *out);
/* m points into f's data and q's buffers.  ENOMEM. */
int	jet_form_in(struct jet *q, const struct jet_form *f,
	    struct queue_message *m);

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

/* --- connect.c, make.c ----------------------------------------------- */

int	jet_connect(struct jet **qp, const char *path);	/* no stream yet */
void	jet_disconnect(struct jet *q);
int	jet_finish(struct jet *q);	/* making it, if nobody did */
int	jet_make_aside(struct jet *q);	/* if it is missing */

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

int	jet_hold(struct jet *q, const struct jet_got *got, size_t *at);
void	jet_let_go(struct jet *q, size_t at);
void	jet_hold_end(struct jet *q);	/* of all, for the queue is closed */

/* --- settle.c -------------------------------------------------------- */

/* Acknowledge messages of the claim, and know that it was heard. */
int	jet_ack(struct jet *q, const struct queue_claim *c, size_t from,
	    size_t to);
/* All of the claim comes again then, unless it is settled. */
int	jet_lease(struct jet *q, const struct queue_claim *c, int64_t lease_ns);
/* --- look.c, dead.c -------------------------------------------------- */

/* What the server says of the stream aside, with subjects from offset on. */
struct json_object *jet_read_aside(struct jet *q, const char *filter,
	    uint64_t offset);
/* How many subjects of the stream aside match, or messages of one. */
int	jet_count_aside(struct jet *q, const char *filter, bool messages,
	    uint64_t *cnt);
int	jet_die(struct jet *q, struct line_msg *m, uint32_t attempt,
	    const struct queue_fate *fate);

/* --- the entries of queue_jet_ops ------------------------------------ */

/* Each is what queue.h says of the function of its name. */
#define OP(name)	__typeof__(queue_##name) jet_##name

OP(create); OP(remove);					/* make.c */
OP(set); OP(check); OP(attribute); OP(limits);			/* attr.c */
OP(push);						/* push.c */
OP(take); OP(claim_next);				/* take.c */
OP(wait);						/* pull.c */
OP(settle); OP(settle_each);				/* settle.c */
OP(receipt); OP(receipts);
OP(depth); OP(stats); OP(browse); OP(find);		/* look.c */
OP(dead_next); OP(dead_many);				/* dead.c */

#undef OP

#endif /* LIB_QUEUE_NATS_JET_H */
