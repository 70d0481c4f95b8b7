/*
 * dead_letter: dead letters, in the stream aside: the message as it was, its
 * headers and what there is to say of its end.  The subject ends in the number
 * it had, so that one who dies twice, for its acknowledgement was lost, is one.
 */

#include "stream.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REUSED		UINT64_C(1000000000000)	/* added to such a number */

int
jet_get_dead(struct jet *q, uint32_t group, uint64_t seq, struct jet_form *f)
{
	char subject[JET_SUBJECT_MAX];

	snprintf(subject, sizeof(subject), JET_DEAD_FORMAT, q->name,
	    group, seq);
	return jet_get_aside(q, subject, f);
}

/* After a crash another message may have its number, but not its time. */
int
jet_original(struct jet *q, const struct jet_reply *r, struct jet_form *f)
{
	int rc = jet_get(q, r->seq, "", f);

	return rc == -1 ? -1 : rc == 1 && f->ts_ns == r->ts_ns ? 0 : fail_with(ESTALE);
}

/* At max_bytes version 2.9 drops the oldest letters, so keep a quarter free. */
static int
store_letter(struct jet *q, struct jet_letter *l)
{
	int rc = jet_info(q, q->aside);
	uint64_t most = json_u64(json_get(q->answer, "config"), "max_bytes"),
	    bytes = json_u64(json_get(q->answer, "state"), "bytes");

	if (rc == 0 && most != 0 && bytes + jet_size(l) > most - most / 4)
		return queue_fail(EAGAIN, "stream %s is full; remove or requeue "
		    "dead letters", q->aside);
	return rc == -1 ? -1 : jet_store(q, l, false);
}

int
jet_bury(struct jet *q, const struct jet_reply *r, uint32_t tries,
    const struct queue_fate *fate)
{
	char subject[JET_SUBJECT_MAX], count[24], status[24];
	const char *ours[2 * 8 + 1], **h = ours;
	size_t len = MIN(fate->output_len, QUEUE_OUTPUT_MAX);
	char output[3 * QUEUE_OUTPUT_MAX + 1];
	struct jet_form f;
	uint64_t no = r->seq;
	int rc;

	/*
	 * After a crash a server may use a number again.  A letter that is older than
	 * the message is that of another one, and would be hidden by ours.
	 */
	while ((rc = jet_get_dead(q, q->group, no, &f)) == 1 &&
	    f.ts_ns < r->ts_ns)
		no += REUSED;
	if (rc == -1 || jet_original(q, r, &f) == -1)
		return -1;
	snprintf(subject, sizeof(subject), JET_DEAD_FORMAT, q->name,
	    q->group, no);
	snprintf(count, sizeof(count), "%" PRIu32, tries);
	snprintf(status, sizeof(status), "%d", fate->status);
	h = jet_add_header(h, "Dsq-Msg-Id", jet_form_id(&f));
	h = jet_add_header(h, "Dsq-Front", jet_header(&f, "Dsq-Front", NULL));
	h = jet_add_header(h, "Dsq-Time", jet_header(&f, "Dsq-Time", NULL));
	h = jet_add_header(h, "Dsq-Subject", f.subject);
	h = jet_add_header(h, "Dsq-Tries", count);
	h = jet_add_header(h, "Dsq-Status", status);
	h = jet_add_header(h, "Dsq-Reason", fate->reason);
	/* The message matters more; its subject and headers precede f.data. */
	if (len > 0 && jet_encode(output, sizeof(output) - 1,
	    (const char *)fate->output + fate->output_len - len, len) &&
	    (size_t)((const char *)f.data - f.subject) + f.len + strlen(output) +
	    QUEUE_WHY_MAX < line_payload_max(q->line))
		(void)jet_add_header(h, "Dsq-Stderr", output);
	h = jet_keep_headers(&f, ours);
	rc = h == NULL ? -1 : store_letter(q,
	    &(struct jet_letter){ q->aside, subject, h, f.data, f.len });
	free(h);
	return rc == -1 && errno == EMSGSIZE ? queue_fail(EMSGSIZE, "message %"
	    PRIu64 " is too large to become a dead letter; take it with "
	    "qpop without a command", r->seq) : rc;
}
