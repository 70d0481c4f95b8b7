/*
 * wire: names, messages, questions and answers of the server's API ($JS.API.*).
 *
 * Errors:  as in queue.h; what an errno cannot say is left for queue_why().
 */
#ifndef LIB_QUEUE_NATS_WIRE_WIRE_H
#define LIB_QUEUE_NATS_WIRE_WIRE_H

#include <json-c/json.h>

#include "queue_handle.h"

/* --- name.c: names --------------------------------------------------- */

/*
 * Write bytes as a word that is allowed in names of streams and subjects:
 * letters, digits, - and _ as they are, others as =XX; "=" alone if empty.
 * false: it would be longer than max, and is "==" and a hash.  A NUL follows.
 */
bool	jet_encode(char *out, size_t max, const void *data, size_t len);
/* The reverse: returns out, or word if it was hashed or never encoded by us. */
const char *jet_decode(char *out, size_t max, const char *word, size_t *len);

/* Hexadecimal digits at p, which has room for 17; returns their end, a NUL. */
char	*jet_hex(char *p, uint64_t v);

/* Split nats://SERVERS/NAME; a NUL follows the servers.  EINVAL. */
int	jet_address(const char *path, struct buf *servers, const char **name);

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

/* --- message.c: messages --------------------------------------------- */

struct jet_letter {			/* one message */
	const char *stream;		/* that stores it, for jet_store() */
	const char *subject;
	const char *const *headers;	/* or NULL */
	const void *data;
	size_t len;
};

struct jet_form {			/* a message on the server */
	const char *subject;
	char *headers;			/* as a stream has them, or NULL: */
	struct line_msg *m;		/* they are in this delivery */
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
/* Headers and subject for a message on its way; the buffers keep the text. */
struct jet_out {
	char subject[JET_SUBJECT_MAX], id[JET_WORD_MAX + 2], ts[24], front[48];
	char alias[JET_WORD_MAX + 24];
	const char *headers[9];
	struct jet_letter letter;
};
int	jet_form_out(struct jet *q, const struct queue_message *m, uint64_t no,
	    struct jet_out *out);
/*
 * The server remembers the message's id as that of message number earlier.
 * Give it another id for the server; readers still see the user's.
 */
void	jet_form_alias(struct jet_out *out, uint64_t earlier);
/* Append a header, unless value is NULL, and a NULL; returns the place of that. */
const char **jet_add_header(const char **h, const char *name, const char *value);
const char *jet_header(const struct jet_form *f, const char *name,
	    const char *otherwise);
/* The header with the id that it had before it died, if it did; or NULL. */
const char *jet_form_id(const struct jet_form *f);
/* m points into f's data and q's buffers. */
void	jet_form_in(struct jet *q, const struct jet_form *f,
	    struct queue_message *m);

/* --- errors.c -------------------------------------------------------- */

enum jet_verdict {
	JET_FAIL = -1,			/* not done, see errno */
	JET_WAIT,			/* not done: ask again */
	JET_DONE,
	JET_UNKNOWN,			/* may be done: ask again to know */
	JET_NEXT,			/* the question has a further step */
};

#define JET_EREPLICAS	EHOSTUNREACH	/* there cannot be so many replicas */

/* The verdict on an answer of the API, which is q->answer until the next. */
int	jet_answer(struct jet *q, struct line_msg *m);

/* --- request.c: questions -------------------------------------------- */

/*
 * Ask cnt questions, many at a time, until all are answered.  One that gets no
 * answer, or only that nobody is there now, is asked again: asking twice must
 * be as good as once.  follows[i], if not NULL, is a later question that must wait
 * for the answer to i (0: none).
 */
struct jet_ask {
	void *arg;
	size_t cnt;
	const struct jet_letter *letter;	/* the only question, or NULL */
	/* Returns 0, -1, or JET_SKIP if the question needs no asking. */
	int	(*send)(struct jet_ask *ask, const char *reply);
	/* Returns a verdict; sees no refusal of the API.  NULL: any will do. */
	int	(*answer)(struct jet_ask *ask, struct line_msg *m);
	struct jet *q;			/* set for these two, */
	size_t i;			/* with the number of the question */
	bool unanswered;		/* and if a copy may have arrived */
	int harmless;			/* a refusal of the API that counts as done */
	const uint32_t *follows;
	bool change;			/* EINPROGRESS if it may have been done */
	bool outcome;			/* it reports work that is finished */
	bool api;			/* the answers are those of the API */
	/* answer may say why it returns JET_UNKNOWN, in case we give up. */
	const char *unknown_cause;
	struct mono unknown_at;		/* When it last said so. */

	/* Only request.c writes these. */
	struct asking *open;		/* NULL once the call has ended */
	bool repeated;			/* a question had to be sent again */
	int errnum;
	char why[QUEUE_WHY_MAX];
};

#define JET_SKIP		1
#define JET_MISSING_FORMAT	"stream %s is missing; run qctl repair"

/*
 * Errors of send and answer; ECONNRESET: the server is gone or silent, nothing
 * was done; EINPROGRESS: the same, but something may have been done.
 */
int	jet_ask(struct jet *q, struct jet_ask *ask);

/* The same in steps: begin, pump until ask->open is NULL, get the result. */
void	jet_ask_begin(struct jet *q, struct jet_ask *ask);
int	jet_ask_result(const struct jet_ask *ask);
void	jet_ask_fail(struct jet_ask *ask);	/* errno becomes its result */
/* Advance all open calls.  If nothing has come, sleep as line_wait() does. */
void	jet_pump(struct jet *q, size_t expected, struct mono until);
void	jet_sleep(struct jet *q, int64_t ns);	/* other work goes on */
void	jet_receive(struct jet *q);	/* only read what has come */
/*
 * If nobody listens to open calls, ask whether the queue is gone, and end them
 * if it is.  Returns false at once if there is no such call.
 */
bool	jet_explain_refusals(struct jet *q);
/* The subject after our inbox; "" if the message was not sent there. */
const char *jet_inbox_word(const struct jet *q, struct line_msg *m);

/* --- api.c ----------------------------------------------------------- */

/*
 * One question in JSON to the server's API; what: "STREAM.INFO".  Sets q->answer.
 * ENOENT: the queue or the consumer is missing; EBADMSG: the stream aside is.
 */
int	jet_api(struct jet *q, const char *what, const char *name,
	    const char *format, ...) __attribute__((format(printf, 4, 5)));
int	jet_info(struct jet *q, const char *stream);	/* that very question */
/* The same with an object, which may be a part of q->answer. */
int	jet_do(struct jet *q, const char *what, const char *name,
	    struct json_object *o);
/* The same without waiting; reply may be NULL. */
int	jet_send_api(struct jet *q, const char *what, const char *name,
	    const char *text, const char *reply);

enum jet_warning {
	JET_WARN_HALTED = 1, JET_WARN_REPLICAS = 2, JET_WARN_SETTINGS = 4,
	JET_WARN_STRAY = 8, JET_WARN_TRIES = 16, JET_WARN_IDS = 32,
	JET_WARN_LATE = 64, JET_WARN_REQUEUED = 128, JET_WARN_TIMEOUT = 256,
	JET_WARN_CLEAR = 512, JET_WARN_LOSSY = 1024,
};

/* Warn the user, once of each kind. */
void	jet_warn(struct jet *q, enum jet_warning kind, const char *format, ...)
	    __attribute__((format(printf, 3, 4)));

#endif /* LIB_QUEUE_NATS_WIRE_WIRE_H */
