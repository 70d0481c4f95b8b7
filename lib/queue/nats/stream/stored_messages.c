/*
 * stored_messages: publish, fetch, list and purge the messages of a stream.
 *
 * The server confirms a message with {"stream":"...", "seq":7}, and may add
 * "duplicate": true.  A duplicate of number 0 means that an earlier copy is not
 * committed yet, and may or may not be stored.
 */

#include "stream.h"

#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <resolv.h>
#include <stdlib.h>
#include <string.h>

/* --- publishing ----------------------------------------------------------- */

int
jet_parse_publish_ack(struct jet *q, const char *stream,
    struct received *received, struct jet_publish_ack *ack)
{
	size_t len;
	const char *data = received_get_data(received, &len), *p;
	int rc;

	ack->duplicate = strstr(data, "\"duplicate\":") != NULL;
	if (strstr(data, "\"error\"") != NULL &&
	    (rc = jet_parse_answer(q, received)) != JET_DONE)
		return errno == EAGAIN && stream == q->side_stream ?
		    queue_fail(EAGAIN, "stream %s is full", stream) : rc;
	p = strstr(data, "\"seq\":");
	ack->seq = p == NULL ? 0 : strtoull(p + 6, NULL, 10);
	if (ack->seq == 0 && ack->duplicate)
		return JET_UNKNOWN;
	/* Check the name, since another stream may own the subject by now. */
	p = strstr(data, stream);
	if (ack->seq != 0 && p != NULL && p > data && p[-1] == '"' &&
	    p[strlen(stream)] == '"')
		return JET_DONE;
	ack->seq = 0;
	return queue_fail(EPROTO, "not stored in stream %s: %s", stream, data);
}

static int
on_publish_ack(struct jet_call *call, struct received *received)
{
	return jet_parse_publish_ack(call->q, call->request->stream, received,
	    &(struct jet_publish_ack){ 0 });
}

int
jet_store_message(struct jet *q, struct jet_publication *publication,
    bool changes_data)
{
	struct jet_call call = { .cnt = 1, .request = publication,
	    .on_answer = on_publish_ack, .changes_data = changes_data };

	return jet_call_run(q, &call);
}

/* --- reading -------------------------------------------------------------- */

/*
 * Drop the old Dsq-* headers, and the Nats-* headers, which instructed the
 * server for one publication only.
 */
const char **
jet_merge_headers(struct jet_raw_message *raw, const char *const *ours)
{
	char *p = raw->headers, *next, *colon;
	size_t ours_cnt = 0, kept_cnt = 0;
	const char **headers;

	while (ours[ours_cnt++] != NULL)
		;
	headers = calloc(ours_cnt + (size_t)((const char *)raw->data - p),
	    sizeof(*headers));
	if (headers == NULL)
		return NULL;
	for (; *p != '\0'; p = next) {
		next = p + strlen(p) + 2;
		if ((colon = strchr(p + 1, ':')) == NULL ||
		    strncmp(p, "Nats-", 5) == 0 || strncmp(p, "Dsq-", 4) == 0)
			continue;
		*colon++ = '\0';
		headers[kept_cnt++] = p;
		headers[kept_cnt++] = colon + (*colon == ' ');
	}
	memcpy(headers + kept_cnt, ours, ours_cnt * sizeof(*headers));
	return headers;
}

/* Decode into zeroed memory that is as long as the text. */
static size_t
decode_base64(char *to, const char *text)
{
	int n = b64_pton(text, (unsigned char *)to, strlen(text));

	return n < 0 ? 0 : (size_t)n;
}

/*
 * Copy subject, headers and payload from q->answer into one block, in this
 * order.  rc is the result of the request.  Return 1, 0 if the server has no
 * such message, or -1 on error.
 */
static int
unpack_fetched_message(struct jet *q, struct jet_raw_message *raw, int rc)
{
	struct json_object *message = json_get_member(q->answer, "message");
	const char *subject = json_get_text(message, "subject"),
	    *headers = json_get_text(message, "hdrs"),
	    *data = json_get_text(message, "data");
	char *p;

	if (rc == -1)
		return errno == ENOMSG ? 0 : -1;
	free(q->fetched);
	q->fetched = p =
	    calloc(strlen(subject) + strlen(headers) + strlen(data) + 8, 1);
	if (p == NULL)
		return -1;
	*raw = (struct jet_raw_message){ .subject = p,
	    .seq = json_get_u64(message, "seq"), .attempt = 1,
	    .ts_ns = jet_parse_time(json_get_text(message, "time")) };
	raw->headers = p = stpcpy(p, subject) + 1;
	for (const char *end = p + decode_base64(p, headers); p < end; p++)
		if (*p == '\r')
			*p = '\0';
	raw->data = p + 4;
	raw->len = decode_base64(p + 4, data);
	return 1;
}

int
jet_unpack_message(struct jet *q, struct jet_raw_message *raw)
{
	return unpack_fetched_message(q, raw, 0);
}

int
jet_fetch_message(struct jet *q, uint64_t seq, const char *filter,
    struct jet_raw_message *raw)
{
	struct json_object *quoted_filter = json_object_new_string(filter);
	int rc = quoted_filter == NULL ? -1 : jet_call_api(q, "STREAM.MSG.GET",
	    q->stream, "{\"seq\":%" PRIu64 ",\"next_by_subj\":%s}", seq,
	    json_object_to_json_string(quoted_filter));

	json_object_put(quoted_filter);
	return unpack_fetched_message(q, raw, rc);
}

int
jet_request_message(struct jet *q, uint64_t seq, const char *reply)
{
	char text[40];

	snprintf(text, sizeof(text), "{\"seq\":%" PRIu64 "}", seq);
	return jet_send_api(q, "STREAM.MSG.GET", q->stream, text, reply);
}

int
jet_fetch_from_side_stream(struct jet *q, const char *subject,
    struct jet_raw_message *raw)
{
	return unpack_fetched_message(q, raw, jet_call_api(q, "STREAM.MSG.GET",
	    q->side_stream, "{\"last_by_subj\":\"%s\"}", subject));
}

int
jet_visit_subjects(struct jet *q, const char *stream, const char *filter,
    int (*visit)(void *arg, const char *subject), void *arg)
{
	uint64_t offset = visit == NULL ? INT32_MAX : 0, total;
	struct json_object *page;
	struct json_object_iter it;
	int rc;

	do {
		rc = jet_call_api(q, "STREAM.INFO", stream,
		    "{\"subjects_filter\":\"%s\","
		    "\"offset\":%" PRIu64 "}", filter, offset);
		page = json_get_member(json_get_member(q->answer, "state"),
		    "subjects");
		if (rc == -1 || visit == NULL || json_object_get(page) == NULL)
			break;
		total = json_get_u64(q->answer, "total");
		offset += (uint64_t)json_object_object_length(page);
		json_object_object_foreachC(page, it) {
			if ((rc = visit(arg, it.key)) == -1)
				break;
		}
		json_object_put(page);
	} while (rc == 0 && offset < total);
	return rc;
}

int
jet_fetch_last_side_seq(struct jet *q, uint64_t *seq)
{
	int rc = jet_fetch_stream_info(q, q->side_stream);

	*seq = json_get_u64(json_get_member(q->answer, "state"), "last_seq");
	return rc;
}

/* --- removing ------------------------------------------------------------- */

int
jet_purge_matching(struct jet *q, const char *stream, const char *filter,
    uint64_t end, uint64_t *cnt)
{
	if (jet_call_api(q, "STREAM.PURGE", stream,
	    "{\"filter\":\"%s\",\"seq\":%" PRIu64 "}", filter, end) == -1)
		return -1;
	/* If a resent request purges nothing, its first copy did the work. */
	if (json_get_u64(q->answer, "purged") > 0 || !q->was_resent)
		*cnt = json_get_u64(q->answer, "purged");
	return 0;
}
