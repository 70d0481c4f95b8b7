/*
 * errors: what each refusal of the server means.
 *
 * Source:  nats-server 2.9.10, 2.10.27 and 2.15.1: jetstream_errors_generated.go,
 *          processJetStreamMsg() and processClusteredInboundMsg().
 */

#include "wire.h"

#include <errno.h>
#include <string.h>

/* The first row that matches counts. */
static const struct refusal {
	unsigned int code;		/* err_code */
	enum jet_verdict verdict;
	const char *text;		/* a part of the description */
	int errnum;
	bool plain;			/* the errno says it all */
} refusals[] = {
	{ 0,	 JET_WAIT, "raft", EBUSY, false },	/* not proposed */
	{ 10005, JET_WAIT, "offline", EBUSY, false },	/* no place for a replica */
	{ 10008, JET_WAIT, "", EBUSY, false },		/* no leader */
	{ 10009, JET_WAIT, "", EBUSY, false },		/* not the leader */
	{ 10118, JET_WAIT, "", EBUSY, false },		/* stream offline */
	{ 10119, JET_WAIT, "", EBUSY, false },		/* consumer offline */
	{ 10167, JET_WAIT, "", EBUSY, false },		/* 429: too many requests */

	{ 10004, JET_UNKNOWN, "", EBUSY, false },	/* incomplete results */
	{ 10063, JET_UNKNOWN, "", EBUSY, false },	/* replicas out of step */
	{ 10077, JET_UNKNOWN, "is closed", EBUSY, false },	/* shutting down */
	{ 10158, JET_UNKNOWN, "", EBUSY, false },	/* the id is on its way */

	{ 10077, JET_FAIL, "maximum ", EAGAIN, true },	/* the queue is full */
	{ 10077, JET_FAIL, "large", EMSGSIZE, true },
	{ 10077, JET_FAIL, "no space", ENOSPC, false },
	{ 10077, JET_FAIL, "", EIO, false },
	{ 10002, JET_FAIL, "", ENOSPC, false },		/* the account is full */
	{ 10005, JET_FAIL, "storage", ENOSPC, false },
	{ 10023, JET_FAIL, "", ENOSPC, false },		/* the server is full */
	{ 10026, JET_FAIL, "", ENOSPC, false },		/* too many consumers */
	{ 10027, JET_FAIL, "", ENOSPC, false },		/* too many streams */
	{ 10028, JET_FAIL, "", ENOSPC, false },		/* no memory to reserve */
	{ 10047, JET_FAIL, "", ENOSPC, false },		/* no storage to reserve */
	{ 10054, JET_FAIL, "", EMSGSIZE, true },
	{ 10097, JET_FAIL, "", EMSGSIZE, true },	/* of the headers */
	{ 10005, JET_FAIL, "", JET_EREPLICAS, false },	/* too few servers */
	{ 10074, JET_FAIL, "", JET_EREPLICAS, false },	/* no cluster */
	{ 10120, JET_FAIL, "", JET_EREPLICAS, false },	/* not in this account */
	{ 10014, JET_FAIL, "", ENOENT, true },		/* no such consumer */
	{ 10059, JET_FAIL, "", ENOENT, true },		/* no such stream */
	{ 10037, JET_FAIL, "", ENOMSG, true },		/* no message to get */
	{ 10043, JET_FAIL, "", ENOMSG, true },		/* or to delete */
	{ 10057, JET_FAIL, "no message", ENOMSG, true },
	{ 10057, JET_FAIL, "not found", ENOMSG, true },
	{ 10058, JET_FAIL, "", EEXIST, true },		/* the stream's name */
	{ 10065, JET_FAIL, "", EEXIST, true },		/* its subjects */
	{ 10148, JET_FAIL, "", EEXIST, true },		/* the consumer */
	{ 10039, JET_FAIL, "", ENOTSUP, false },	/* JetStream is off */
	{ 10076, JET_FAIL, "", ENOTSUP, false },
	{ 10052, JET_FAIL, "", ENOTSUP, false },	/* invalid setting */
	{ 10109, JET_FAIL, "", ENOTSUP, false },	/* the stream is sealed */
	{ 10113, JET_FAIL, "", ENOTSUP, false },	/* max_bytes is required */
};

static enum jet_verdict
judge(struct json_object *error)
{
	const char *text = json_text(error, "description");
	uint64_t code = json_u64(error, "err_code");
	struct refusal r = { .verdict = JET_FAIL, .errnum = EPROTO };

	for (size_t i = sizeof(refusals) / sizeof(refusals[0]); i-- > 0;)
		if (refusals[i].code == code &&
		    strstr(text, refusals[i].text) != NULL)
			r = refusals[i];
	(void)queue_fail(r.errnum, "%sthe server: %s%s",
	    strstr(text, "duplicates window") != NULL ? "dedup-time: " : "",
	    text, code == 10113 ? "; use qctl create with max-bytes=" : "");
	if (r.plain)
		queue_say_nothing();
	return r.verdict;
}

int
jet_answer(struct jet *q, struct line_msg *m)
{
	struct json_object *error;
	size_t len;

	json_object_put(q->answer);
	q->answer = json_tokener_parse(line_data(m, &len));
	if (!json_object_is_type(q->answer, json_type_object))
		return queue_fail(EPROTO,
		    "the server's answer is not valid JSON");
	return (error = json_get(q->answer, "error")) != NULL ? judge(error) : JET_DONE;
}
