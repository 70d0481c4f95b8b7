/*
 * wire: names, messages, questions and answers of the server's API ($JS.API.*).
 *
 * Errors:  as in queue.h; what an errno cannot say is left for queue_why().
 */
#ifndef LIB_QUEUE_NATS_WIRE_WIRE_H
#define LIB_QUEUE_NATS_WIRE_WIRE_H

#include <json-c/json.h>

#include "state.h"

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

/* --- json.c ---------------------------------------------------------- */

struct json_object *json_get(struct json_object *o, const char *name);
size_t	json_length(struct json_object *o);	/* of an array; else 0 */
/* value becomes o's. */
void	json_put(struct json_object *o, const char *name,
	    struct json_object *value);
void	json_put_u64(struct json_object *o, const char *name, uint64_t v);
void	json_put_text(struct json_object *o, const char *name, const char *text);
uint64_t json_u64(struct json_object *o, const char *name);
const char *json_text(struct json_object *o, const char *name);	/* or "" */

/* --- form.c: messages ------------------------------------------------ */

struct jet_letter {			/* one message */
	const char *stream;		/* that stores it, for jet_store() */
	const char *subject;
	const char *const *headers;	/* or NULL */
	const void *data;
	size_t len;
};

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
	const char *headers[7];
	struct jet_letter letter;
	bool usual;			/* subject is that of no key */
};
int	jet_form_out(struct jet *q, const struct queue_message *m, uint64_t no,
	    struct jet_out *out);
void	jet_out_release(struct jet_out *out);
/* The header with the id that it had before it died, if it did; or NULL. */
const char *jet_form_id(const struct jet_form *f);
/* m points into f's data and q's buffers.  ENOMEM. */
int	jet_form_in(struct jet *q, const struct jet_form *f,
	    struct queue_message *m);

/* --- arrive.c: what comes without a question ------------------------- */

/* Called in the thread that receives, with the line locked. */
bool	jet_arrived(void *arg, struct line_msg *m);
/* In ours: a message that answers no question. */
void	jet_receive(struct jet *q, struct line_msg *m);
/* Back to the queue at once, as if never delivered; not freed.  Any thread. */
void	jet_bounce(struct jet *q, struct line_msg *m);
/*
 * Version 0.1 takes each delivery for a try, unless a note aside says that it was
 * none.  answer: where the server confirms the note, or NULL.
 */
int	jet_note_untried(struct jet *q, const struct jet_reply *r,
	    const char *answer);
void	jet_notes_of(const struct jet *q, uint64_t seq,
	    char subject[JET_SUBJECT_MAX]);

/* --- answer.c -------------------------------------------------------- */

enum jet_verdict {
	JET_FAIL = -1,			/* not done, see errno */
	JET_WAIT,			/* not done: ask again */
	JET_DONE,
	JET_UNKNOWN,			/* may be done: ask again to know */
};

#define JET_EREPLICAS	EHOSTUNREACH	/* there cannot be so many replicas */

/* The verdict on an answer of the API.  JET_DONE sets *o, unless o is NULL. */
int	jet_answer(struct line_msg *m, struct json_object **o);

/* --- ask.c: questions ------------------------------------------------ */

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
	/* Returns a verdict.  NULL: any answer will do. */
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
 * The answer is the caller's; NULL with errno and queue_why().  ENOENT: the queue
 * or the consumer is missing; EBADMSG: the stream aside is.
 */
struct json_object *jet_api(struct jet *q, const char *what, const char *name,
	    const char *text);
/* The same with an object, which is freed, where only success matters. */
int	jet_do(struct jet *q, const char *what, const char *name,
	    struct json_object *o);
/* The same without waiting; reply may be NULL. */
int	jet_send_api(struct jet *q, const char *what, const char *name,
	    const char *text, const char *reply);
/* Tell the server what becomes of a message; verb: "+ACK", "-NAK" ... */
int	jet_tell(struct jet *q, const char *reply, const char *verb);

enum jet_warning {
	JET_WARN_HALTED = 1, JET_WARN_REPLICAS = 2, JET_WARN_SETTINGS = 4,
	JET_WARN_STRAY = 8, JET_WARN_TRIES = 16,
};

/* Warn the user, once of each kind. */
void	jet_warn(struct jet *q, enum jet_warning kind, const char *format, ...)
	    __attribute__((format(printf, 3, 4)));

#endif /* LIB_QUEUE_NATS_WIRE_WIRE_H */
