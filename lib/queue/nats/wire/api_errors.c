/*
 * api_errors: translate the errors of the JetStream API into results and
 * errnos.
 *
 * Source: nats-server 2.9.10, 2.10.27 and 2.15.1:
 * jetstream_errors_generated.go, processJetStreamMsg() and
 * processClusteredInboundMsg().
 */

#include "wire.h"

#include <errno.h>
#include <string.h>

#define MAX_BYTES_REQUIRED	10113

/* The errors of the API.  The first row that matches an answer applies. */
static const struct refusal {
	unsigned int code;	/* The answer's err_code. */
	enum jet_result result;
	const char *text;	/* The description must contain this. */
	int errnum;
	bool hides_text;	/* The errno alone explains the error. */
} refusals[] = {
	{ 0,	 JET_RETRY, "raft", EBUSY, false },	/* Raft refused it */
	{ 10005, JET_RETRY, "offline", EBUSY, false },	/* a peer is down */
	{ 10008, JET_RETRY, "", EBUSY, false },		/* no leader */
	{ 10009, JET_RETRY, "", EBUSY, false },		/* not the leader */
	{ 10118, JET_RETRY, "", EBUSY, false },		/* stream offline */
	{ 10119, JET_RETRY, "", EBUSY, false },		/* consumer offline */
	{ 10167, JET_RETRY, "", EBUSY, false },		/* too many requests */

	{ 10004, JET_UNKNOWN, "", EBUSY, false },	/* incomplete results */
	{ 10063, JET_UNKNOWN, "", EBUSY, false },	/* replicas disagree */
	/* the server is shutting down */
	{ 10077, JET_UNKNOWN, "is closed", EBUSY, false },
	{ 10158, JET_UNKNOWN, "", EBUSY, false },	/* id is being stored */

	{ 10077, JET_FAIL, "maximum ", EAGAIN, true },	/* the queue is full */
	{ 10077, JET_FAIL, "large", EMSGSIZE, true },
	{ 10077, JET_FAIL, "no space", ENOSPC, false },
	{ 10077, JET_FAIL, "", EIO, false },
	{ 10002, JET_FAIL, "", ENOSPC, false },		/* account is full */
	{ 10005, JET_FAIL, "storage", ENOSPC, false },
	{ 10023, JET_FAIL, "", ENOSPC, false },		/* the server is full */
	{ 10026, JET_FAIL, "", ENOSPC, false },		/* too many consumers */
	{ 10027, JET_FAIL, "", ENOSPC, false },		/* too many streams */
	{ 10028, JET_FAIL, "", ENOSPC, false },		/* too little memory */
	{ 10047, JET_FAIL, "", ENOSPC, false },		/* too little storage */
	{ 10054, JET_FAIL, "", EMSGSIZE, true },
	{ 10097, JET_FAIL, "", EMSGSIZE, true },	/* headers too large */
	{ 10005, JET_FAIL, "", JET_EREPLICAS, false },	/* too few servers */
	{ 10074, JET_FAIL, "", JET_EREPLICAS, false },	/* no cluster */
	/* the account does not allow so many replicas */
	{ 10120, JET_FAIL, "", JET_EREPLICAS, false },
	{ 10014, JET_FAIL, "", ENOENT, true },		/* no such consumer */
	{ 10059, JET_FAIL, "", ENOENT, true },		/* no such stream */
	{ 10037, JET_FAIL, "", ENOMSG, true },		/* no message to get */
	{ 10043, JET_FAIL, "", ENOMSG, true },		/* nothing to delete */
	{ 10057, JET_FAIL, "no message", ENOMSG, true },
	{ 10057, JET_FAIL, "not found", ENOMSG, true },
	{ 10058, JET_FAIL, "", EEXIST, true },		/* stream name in use */
	{ 10065, JET_FAIL, "", EEXIST, true },		/* subjects in use */
	{ 10148, JET_FAIL, "", EEXIST, true },		/* consumer exists */
	{ 10039, JET_FAIL, "", ENOTSUP, false },	/* JetStream is off */
	{ 10076, JET_FAIL, "", ENOTSUP, false },
	{ 10052, JET_FAIL, "", ENOTSUP, false },	/* invalid setting */
	{ 10109, JET_FAIL, "", ENOTSUP, false },	/* stream is sealed */
	{ 10113, JET_FAIL, "", ENOTSUP, false },	/* max_bytes required */
};

/* Look the error up in the table, and set errno and the error text. */
static enum jet_result
classify_api_error(struct json_object *error)
{
	const char *text = json_get_text(error, "description");
	uint64_t code = json_get_u64(error, "err_code");
	struct refusal match = { .result = JET_FAIL, .errnum = EPROTO };

	for (size_t i = sizeof(refusals) / sizeof(refusals[0]); i-- > 0;)
		if (refusals[i].code == code &&
		    strstr(text, refusals[i].text) != NULL)
			match = refusals[i];
	(void)queue_fail(match.errnum, "%sthe server: %s%s",
	    strstr(text, "duplicates window") != NULL ? "dedup-time: " : "",
	    text, code == MAX_BYTES_REQUIRED ?
	    "; use qctl create with max-bytes=" : "");
	if (match.hides_text)
		queue_clear_error();
	return match.result;
}

int
jet_parse_answer(struct jet *q, struct received *received)
{
	struct json_object *error;
	size_t len;

	json_object_put(q->answer);
	q->answer = json_tokener_parse(received_get_data(received, &len));
	if (!json_object_is_type(q->answer, json_type_object))
		return queue_fail(EPROTO,
		    "the server's answer is not valid JSON");
	error = json_get_member(q->answer, "error");
	return error == NULL ? JET_DONE : classify_api_error(error);
}
