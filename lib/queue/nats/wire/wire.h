/*
 * wire: encode names and messages, and send requests to the server.
 *
 * Errors are those of queue.h, and queue_strerror() has the details.
 */
#ifndef LIB_QUEUE_NATS_WIRE_WIRE_H
#define LIB_QUEUE_NATS_WIRE_WIRE_H

#include <json-c/json.h>

#include "queue_handle.h"

/* --- name_encoding.c ------------------------------------------------- */

/*
 * Encode bytes as a string that is allowed in stream names and subjects.
 * Letters, digits, - and _ stay, other bytes become =XX, and an empty input
 * becomes "=".  If the result would be longer than max, write "==" and a hash
 * instead, and return false.
 */
bool	jet_escape_token(char *out, size_t max, const void *data, size_t len);
/*
 * Decode the word into out, and return out.  Return the word itself if it is a
 * hash, is too long, or is not in our encoding.
 */
const char *jet_unescape_token(char *out, size_t max, const char *word,
	    size_t *len);

/* Write a number in hexadecimal into 17 bytes.  Return a pointer to its NUL. */
char	*jet_format_hex(char *out, uint64_t value);

/* Split nats://SERVERS/NAME into two strings, or fail with EINVAL. */
int	jet_split_address(const char *path, struct buf *servers,
	    const char **name);

/* --- json.c ---------------------------------------------------------- */

struct json_object *json_get_member(struct json_object *object,
	    const char *name);
/* Return the length of an array, or 0 for any other value. */
size_t	json_get_length(struct json_object *object);
/* Set a member.  The object takes ownership of the value. */
void	json_put_member(struct json_object *object, const char *name,
	    struct json_object *value);
void	json_put_u64(struct json_object *object, const char *name,
	    uint64_t value);
void	json_put_text(struct json_object *object, const char *name,
	    const char *text);
/* Return a member as a number, or 0 if it is absent or negative. */
uint64_t json_get_u64(struct json_object *object, const char *name);
/* Return a member as a string, or "" if it is absent. */
const char *json_get_text(struct json_object *object, const char *name);

/* --- message_encoding.c: messages ------------------------------------ */

/* A NATS message that is ready to be sent. */
struct jet_publication {
	const char *stream;		/* The stream that should store it. */
	const char *subject;
	const char *const *headers;	/* See connection_send(). */
	const void *data;
	size_t len;
};

/* A message in the server's format, either fetched or delivered. */
struct jet_raw_message {
	const char *subject;
	char *headers;		/* The header block if it was fetched. */
	struct received *received;	/* Otherwise this has the headers. */
	const void *data;
	size_t len;
	uint64_t seq;
	int64_t ts_ns;
	uint32_t attempt;
};

/* Parse a reply subject "$JS.ACK...".  Return -1 for any other subject. */
int	jet_parse_delivery(const char *reply, struct jet_delivery *delivery);

/*
 * Return the partition that a message's subject names, which is 0 without a
 * key.  If key is not NULL, set *key to the encoded key, or to NULL.
 */
unsigned int jet_parse_partition(const struct jet *q, const char *subject,
	    const char **key);
/* An encoded message, with the buffers that its publication points into. */
struct jet_outgoing {
	char subject[JET_SUBJECT_MAX], id[JET_WORD_MAX + 2], push_time[24],
	    front[48];
	char alias[JET_WORD_MAX + 24];
	const char *headers[9];
	struct jet_publication publication;
};
/*
 * Encode a message for the server.  If it has no id, generate one from number.
 */
int	jet_encode_message(struct jet *q, const struct queue_message *message,
	    uint64_t number, struct jet_outgoing *out);
/*
 * Give the message a substitute id, because the server still remembers its id
 * as that of message number earlier.  Readers still see the user's id.
 */
void	jet_use_alias_id(struct jet_outgoing *out, uint64_t earlier);
/*
 * Append a header at the end of a list, unless value is NULL.  Terminate the
 * list with NULL, and return its new end.
 */
const char **jet_add_header(const char **headers, const char *name,
	    const char *value);
const char *jet_get_header(const struct jet_raw_message *raw, const char *name,
	    const char *otherwise);
/* Return the encoded id with which the message was first pushed, or NULL. */
const char *jet_get_original_id(const struct jet_raw_message *raw);
/* Decode a message.  The result points into raw's data and q's buffers. */
void	jet_decode_message(struct jet *q, const struct jet_raw_message *raw,
	    struct queue_message *message);

/* --- api_errors.c ---------------------------------------------------- */

/* The meaning of an answer for its request. */
enum jet_result {
	JET_FAIL = -1,		/* The request has failed; see errno. */
	JET_RETRY,		/* Nothing was done; send it again later. */
	JET_DONE,
	JET_UNKNOWN,		/* It may be done; resend to find out. */
	JET_NEXT,		/* A follow-up request must be sent. */
};

/* This errno means that the cluster cannot provide so many replicas. */
#define JET_EREPLICAS	EHOSTUNREACH

/* Parse an answer of the API into q->answer, and return its enum jet_result. */
int	jet_parse_answer(struct jet *q, struct received *received);

/* --- request_retry.c: calls ----------------------------------------------- */

/*
 * A call sends cnt requests, many at a time, until all are answered.  A request
 * is sent again if it gets no answer, or nobody listens to its subject.  So
 * every request must be idempotent.
 */
struct jet_call {
	void *arg;
	size_t cnt;
	/* A call with one fixed request sets this member instead of send. */
	const struct jet_publication *request;
	/* Send request number index.  Return 0, -1, or JET_SKIP to omit it. */
	int	(*send)(struct jet_call *call, const char *reply);
	/*
	 * Handle an answer, and return an enum jet_result.  With is_api, errors
	 * do not get here.  If this is NULL, any answer completes the request.
	 */
	int	(*on_answer)(struct jet_call *call, struct received *received);
	/*
	 * request_retry.c sets q and index for both callbacks, and
	 * may_have_arrived only for send.
	 */
	struct jet *q;
	size_t index;		/* The number of the request. */
	bool may_have_arrived;	/* An earlier copy got no clear answer. */
	int harmless_errno;	/* This error of the API counts as done. */
	/*
	 * Request successors[i], unless that is 0, is sent only when request i
	 * has succeeded.  The array may be NULL.
	 */
	const uint32_t *successors;
	bool changes_data;	/* A timeout may give EINPROGRESS. */
	bool reports_work;	/* It gets more time after a signal. */
	bool is_api;		/* Parse the answers into q->answer. */
	/*
	 * on_answer may explain a JET_UNKNOWN, for the error after a timeout.
	 */
	const char *unknown_cause;
	struct mono unknown_at;	/* When on_answer last set the cause. */

	/* Only request_retry.c writes these. */

	/* This is NULL once the call has ended. */
	struct call_tracker *tracker;
	bool was_resent;	/* A request had to be sent again. */
	int errnum;
	char why[QUEUE_ERROR_MAX];
};

#define JET_SKIP		1
#define JET_MISSING_FORMAT	"stream %s is missing; run qctl repair"

/*
 * Carry out a call, and wait for its end.  Errors of the callbacks are passed
 * on.  If the server is gone or silent, the error is ECONNRESET, or EINPROGRESS
 * if data may have been changed.
 */
int	jet_call_run(struct jet *q, struct jet_call *call);

/*
 * Begin a call without waiting.  Then use jet_advance_calls() until
 * call->tracker is NULL, and get the result.
 */
void	jet_call_begin(struct jet *q, struct jet_call *call);
int	jet_call_get_result(const struct jet_call *call);
/* Make errno the call's result, unless it has failed before. */
void	jet_call_record_error(struct jet_call *call);
/* Advance all open calls.  If no message has come, use connection_wait(). */
void	jet_advance_calls(struct jet *q, size_t expected, struct mono until);
/* Wait for this time, while open calls and the listener go on. */
void	jet_sleep(struct jet *q, int64_t ns);
/* Handle the messages that have arrived, without sending or waiting. */
void	jet_dispatch_arrived(struct jet *q);
/*
 * If nobody listens to the subject of an open call, check whether the queue is
 * gone, and if so fail the call.  Return false if there is no such call.
 */
bool	jet_diagnose_no_responders(struct jet *q);

/*
 * The first letter after our inbox prefix says what a message answers.
 * health_probe.c also uses "s".
 */
#define INBOX_ANSWER		'a'	/* A request of a call. */
#define INBOX_RENEWAL		'h'	/* The renewal of a hold. */
#define INBOX_BATCH_PULL	'p'	/* A pull request for a batch. */
#define INBOX_WAITING_PULL	'w'	/* A pull request that waits. */

/*
 * Return the subject without our inbox prefix, or "" if it lacks that prefix.
 */
const char *jet_get_inbox_suffix(const struct jet *q,
	    struct received *received);

/* --- api.c ----------------------------------------------------------- */

/*
 * Send a JSON request for an operation such as "STREAM.INFO", wait, and set
 * q->answer.  ENOENT means that the queue or the consumer is missing, and
 * EBADMSG that the side stream is.
 */
int	jet_call_api(struct jet *q, const char *operation, const char *name,
	    const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Fetch a stream's configuration and state into q->answer. */
int	jet_fetch_stream_info(struct jet *q, const char *stream);
/* Like jet_call_api(), with an object, which may be a part of q->answer. */
int	jet_call_api_object(struct jet *q, const char *operation,
	    const char *name, struct json_object *object);
/* Send a request to the API without waiting.  reply may be NULL. */
int	jet_send_api(struct jet *q, const char *operation, const char *name,
	    const char *text, const char *reply);

enum jet_warning {
	JET_WARN_HALTED = 1, JET_WARN_REPLICAS = 2, JET_WARN_SETTINGS = 4,
	JET_WARN_STRAY = 8, JET_WARN_TRIES = 16, JET_WARN_IDS = 32,
	JET_WARN_LATE = 64, JET_WARN_REQUEUED = 128, JET_WARN_TIMEOUT = 256,
	JET_WARN_UNENCRYPTED = 512, JET_WARN_LOSSY = 1024,
};

/* Warn the user, unless this queue has already given that kind of warning. */
void	jet_warn_once(struct jet *q, enum jet_warning kind, const char *format,
	    ...) __attribute__((format(printf, 3, 4)));

#endif /* LIB_QUEUE_NATS_WIRE_WIRE_H */
