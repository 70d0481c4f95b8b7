/*
 * dead_letter_store: store dead letters in the side stream.
 *
 * A dead letter is a copy of the message, with headers that describe its
 * failure.  Its subject ends in the message's number.  So a message that dies
 * twice, because an acknowledgement was lost, still counts once.
 */

#include "stream.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* We add this to a dead letter's number if an older one has that number. */
#define REUSED_SEQ_OFFSET	UINT64_C(1000000000000)

int
jet_fetch_dead_letter(struct jet *q, uint32_t group, uint64_t seq,
    struct jet_raw_message *raw)
{
	char subject[JET_SUBJECT_MAX];

	snprintf(subject, sizeof(subject), JET_DEAD_FORMAT, q->name,
	    group, seq);
	return jet_fetch_from_side_stream(q, subject, raw);
}

/*
 * After a crash another message may have the number, so compare the time too.
 */
int
jet_fetch_delivered_message(struct jet *q, const struct jet_delivery *delivery,
    struct jet_raw_message *raw)
{
	int rc = jet_fetch_message(q, delivery->seq, "", raw);

	if (rc == -1)
		return -1;
	if (rc == 0 || raw->ts_ns != delivery->ts_ns)
		return fail_with_errno(ESTALE);
	return 0;
}

/* At max_bytes, NATS 2.9 drops the oldest dead letters; keep a quarter free. */
static int
store_if_room(struct jet *q, struct jet_publication *publication)
{
	int rc = jet_fetch_stream_info(q, q->side_stream);
	uint64_t limit =
	    json_get_u64(json_get_member(q->answer, "config"), "max_bytes"),
	    bytes = json_get_u64(json_get_member(q->answer, "state"), "bytes");

	if (rc == 0 && limit != 0 &&
	    bytes + jet_get_stored_size(publication) > limit - limit / 4)
		return queue_fail(EAGAIN,
		    "stream %s is full; remove or requeue "
		    "dead letters", q->side_stream);
	return rc == -1 ? -1 : jet_store_message(q, publication, false);
}

int
jet_store_dead_letter(struct jet *q, const struct jet_delivery *delivery,
    uint32_t tries, const struct queue_disposition *disposition)
{
	char subject[JET_SUBJECT_MAX], count[24], status[24];
	const char *ours[2 * 8 + 1], **headers = ours;
	size_t len = MIN(disposition->output_len, QUEUE_OUTPUT_MAX);
	char output[3 * QUEUE_OUTPUT_MAX + 1];
	struct jet_raw_message raw;
	uint64_t number = delivery->seq;
	int rc;

	/*
	 * After a crash a server may use a number again.  A dead letter that is
	 * older than our message belongs to another one, and ours would hide
	 * it.
	 */
	while ((rc = jet_fetch_dead_letter(q, q->group, number, &raw)) == 1 &&
	    raw.ts_ns < delivery->ts_ns)
		number += REUSED_SEQ_OFFSET;
	if (rc == -1 || jet_fetch_delivered_message(q, delivery, &raw) == -1)
		return -1;
	snprintf(subject, sizeof(subject), JET_DEAD_FORMAT, q->name, q->group,
	    number);
	snprintf(count, sizeof(count), "%" PRIu32, tries);
	snprintf(status, sizeof(status), "%d", disposition->status);
	headers =
	    jet_add_header(headers, "Dsq-Msg-Id", jet_get_original_id(&raw));
	headers = jet_add_header(headers, "Dsq-Front",
	    jet_get_header(&raw, "Dsq-Front", NULL));
	headers = jet_add_header(headers, "Dsq-Time",
	    jet_get_header(&raw, "Dsq-Time", NULL));
	headers = jet_add_header(headers, "Dsq-Subject", raw.subject);
	headers = jet_add_header(headers, "Dsq-Tries", count);
	headers = jet_add_header(headers, "Dsq-Status", status);
	headers = jet_add_header(headers, "Dsq-Reason", disposition->reason);
	/*
	 * Add the job's stderr only if the message still fits.  Its subject and
	 * headers lie before raw.data, which gives their size.
	 */
	if (len > 0 && jet_escape_token(output, sizeof(output) - 1,
	    (const char *)disposition->output + disposition->output_len - len,
	    len) && (size_t)((const char *)raw.data - raw.subject) + raw.len +
	    strlen(output) + QUEUE_ERROR_MAX <
	    connection_get_payload_max(q->connection))
		(void)jet_add_header(headers, "Dsq-Stderr", output);
	headers = jet_merge_headers(&raw, ours);
	rc = headers == NULL ? -1 : store_if_room(q,
	    &(struct jet_publication){ q->side_stream, subject, headers,
	    raw.data, raw.len });
	free(headers);
	if (rc == -1 && errno == EMSGSIZE)
		return queue_fail(EMSGSIZE, "message %" PRIu64 " is too large "
		    "to become a dead letter; take it with qpop without a "
		    "command", delivery->seq);
	return rc;
}
