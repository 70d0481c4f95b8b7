/* receipt: make receipts for leased messages, and settle or extend them. */

#include "verbs.h"

#include <sys/param.h>

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"
#include "lib/queue/nats/consume/round_trips.h"

/*
 * A receipt has so many digits of the queue's id, and so many words of the
 * reply subject.
 */
#define ID_DIGITS	8
#define RECEIPT_WORDS	5
/* Up to this many leases of a message, purging each note beats a wildcard. */
#define FEW_LEASES	8U
/* A number below this, which is in the year 2001, is not the end of a lease. */
#define TIME_MIN_MS	INT64_C(1000000000000)

/*
 * A receipt is ID.GROUP-PART.DELIVERIES.SEQ.CONSUMER_SEQ.TIME.END.  ID is the
 * start of the queue's id, and END the end of the lease in milliseconds.  The
 * words between them come from the delivery's reply subject.
 */
void
jet_format_receipt(const struct queue *queue, const struct queue_claim *claim,
    const struct queue_message *message, char buf[QUEUE_RECEIPT_MAX])
{
	const struct jet *q = (const struct jet *)(const void *)queue;
	const struct jet_held *held = jet_find_held(claim, message->seq);
	const char *p, *end;

	buf[0] = '\0';
	if (held == NULL ||
	    (p = strstr(held->delivery.ack_subject, q->stream)) == NULL)
		return;
	end = p += strlen(q->stream) + 1;
	for (int n = 0; n < RECEIPT_WORDS && end != NULL; n++)
		end = strchr(end + 1, '.');
	if (end != NULL)
		snprintf(buf, QUEUE_RECEIPT_MAX, "%.8s.%.*s.%" PRId64,
		    q->settings.id, (int)(end - p), p,
		    held->leased_ns / NUM_NS_PER_MS);
}

/* A parsed receipt. */
struct lease {
	char reply[JET_SUBJECT_MAX];
	/* A note on this subject overrides the end that the receipt names. */
	char note_subject[JET_SUBJECT_MAX];
	/*
	 * A note has the new end in milliseconds, then a space and the receipt.
	 */
	char note_suffix[QUEUE_RECEIPT_MAX + 1];
	struct jet_held held;
	int64_t ends_ms;
};

/* Format the subject of one delivery's lease note, or with 0 a wildcard. */
static void
format_lease_subject(const struct jet *q, const struct lease *lease,
    uint64_t delivery, char subject[JET_SUBJECT_MAX])
{
	char word[24] = "*";

	if (delivery > 0)
		snprintf(word, sizeof(word), "%" PRIu64, delivery);
	snprintf(subject, JET_SUBJECT_MAX, "dsqaside.%s.lease.%" PRIu32 ".%"
	    PRIu64 ".%s", q->name, q->group, lease->held.delivery.seq, word);
}

static int
read_tries(struct jet *q, struct jet_held *held)
{
	struct jet_call call = notes_build_read_tries_call(&held, 1);

	return jet_call_run(q, &call);
}

/* A lease is a try only if its holder reports a failure. */
static int
count_try_if_failed(struct jet *q, struct jet_held *held, bool failed)
{
	struct jet_call call = notes_build_write_tries_call(&held, 1);

	if (failed)
		held->try = TRY_COUNTED;
	else
		notes_uncount_try(q, held);
	return jet_call_run(q, &call);
}

static int
send_ack_or_nak(struct jet_call *call, const char *reply)
{
	return held_send_ack_or_nak(call->q, call->arg, reply);
}

static int
settle_lease(struct jet *q, struct lease *lease,
    enum queue_disposition_kind kind, int64_t due_ns)
{
	struct jet_call call = { .arg = &lease->held, .cnt = 1,
	    .send = send_ack_or_nak };

	lease->held.disposition = kind;
	lease->held.due_ns = due_ns;
	return jet_call_run(q, &call);
}

/*
 * Parse a receipt, and read its message's tries.  Fail with EINVAL if it is
 * malformed, and with ESTALE if the message is gone.  We must check that,
 * because the server confirms any acknowledgement.
 */
static int
parse_and_verify_receipt(struct jet *q, const char *receipt,
    struct lease *lease)
{
	const char *end = strrchr(receipt, '.');
	char path[JET_SUBJECT_MAX];
	struct jet_raw_message raw;

	if (strncmp(receipt, q->settings.id, ID_DIGITS) != 0 ||
	    receipt[ID_DIGITS] != '.')
		return fail_with_errno(EINVAL);
	snprintf(lease->reply, sizeof(lease->reply), "$JS.ACK.%s.%s", q->stream,
	    receipt + ID_DIGITS + 1);
	if (strpbrk(receipt, " *>\t\r\n") != NULL ||
	    jet_parse_delivery(lease->reply, &lease->held.delivery) == -1 ||
	    lease->held.delivery.seq == 0 ||
	    lease->held.delivery.deliveries == 0)
		return fail_with_errno(EINVAL);
	/* Find the group whose consumer the receipt names. */
	for (q->group = (uint32_t)q->settings.groups_cnt; q->group > 0;
	    q->group--) {
		const char *name = jet_format_consumer_name(q, q->group,
		    lease->held.delivery.part, path);

		(void)strlcat(path, ".", sizeof(path));
		if (strncmp(receipt + ID_DIGITS + 1, name, strlen(name)) == 0)
			break;
	}
	if (q->group == 0 || lease->held.delivery.part > q->settings.partitions)
		return fail_with_errno(EINVAL);
	format_lease_subject(q, lease, lease->held.delivery.deliveries,
	    lease->note_subject);
	snprintf(lease->note_suffix, sizeof(lease->note_suffix), " %s",
	    receipt);
	/* Receipts from older versions of qpop do not end in a time. */
	if ((lease->ends_ms = strtoll(end + 1, NULL, 10)) < TIME_MIN_MS)
		lease->ends_ms = INT64_MAX;
	if (jet_fetch_delivered_message(q, &lease->held.delivery, &raw) == -1)
		return -1;
	return read_tries(q, &lease->held);
}

/*
 * Fail with ESTALE if the lease is over, since another worker may then have the
 * message.  Ignore a note with another receipt: after a crash, two leases can
 * have the same numbers.
 */
static int
check_lease_not_expired(struct jet *q, const struct lease *lease)
{
	struct jet_raw_message raw;
	char *name = NULL;
	int rc = jet_fetch_from_side_stream(q, lease->note_subject, &raw);
	int64_t ends_ms = rc == 1 ? strtoll(raw.data, &name, 10) : 0;

	if (rc == -1)
		return -1;
	if (name == NULL || strcmp(name, lease->note_suffix) != 0)
		ends_ms = lease->ends_ms;
	return wall_now_ns() / NUM_NS_PER_MS < ends_ms ? 0 :
	    fail_with_errno(ESTALE);
}

static int
store_lease_end(struct jet *q, const struct lease *lease, int64_t ends_ns)
{
	char ends[24 + QUEUE_RECEIPT_MAX];
	struct jet_publication publication = { .stream = q->side_stream,
	    .subject = lease->note_subject, .data = ends };

	publication.len = (size_t)snprintf(ends, sizeof(ends), "%" PRId64 "%s",
	    ends_ns / NUM_NS_PER_MS, lease->note_suffix);
	return jet_store_message(q, &publication, false);
}

static int
ack_lease(struct jet *q, struct lease *lease)
{
	char notes[JET_SUBJECT_MAX];
	uint64_t delivery = lease->held.delivery.deliveries > FEW_LEASES ? 0 :
	    lease->held.delivery.deliveries;

	/*
	 * Remove the notes of the message's earlier leases too.  A wildcard
	 * makes the server visit every subject, so we use it only for many.
	 */
	do {
		format_lease_subject(q, lease, delivery, notes);
		notes_remove_subject(q, notes);
	} while (delivery-- > 1);
	notes_remove_tries(q, &lease->held);
	return settle_lease(q, lease, QUEUE_ACK, 0);
}

/* Settle a leased message, or extend its lease if disposition is NULL. */
static int
settle_or_extend_lease(struct jet *q, const char *receipt,
    const struct queue_disposition *disposition, int64_t lease_ns)
{
	const struct queue_disposition *spent = DISPOSITION(QUEUE_DIE, "tries");
	struct lease lease = { .ends_ms = 0 };
	int64_t ends_ns = wall_now_ns() + MIN(lease_ns, JET_LEASE_MAX_NS);

	if (parse_and_verify_receipt(q, receipt, &lease) == -1)
		return -1;
	if (disposition != NULL && disposition->kind == QUEUE_ACK)
		return ack_lease(q, &lease);
	if (check_lease_not_expired(q, &lease) == -1)
		return -1;
	if (disposition == NULL)
		return store_lease_end(q, &lease, ends_ns) == -1 ? -1 :
		    settle_lease(q, &lease, QUEUE_RETRY, ends_ns);
	if (disposition->kind == QUEUE_RETRY && q->settings.tries != 0 &&
	    lease.held.attempt >= q->settings.tries)
		disposition = spent;
	if (disposition->kind == QUEUE_DIE) {
		if (jet_store_dead_letter(q, &lease.held.delivery,
		    lease.held.attempt, disposition) == -1 ||
		    ack_lease(q, &lease) == -1)
			return -1;
		return disposition == spent ? QUEUE_NO_TRY_LEFT : 0;
	}
	if (count_try_if_failed(q, &lease.held,
	    disposition->kind == QUEUE_RETRY) == -1 ||
	    settle_lease(q, &lease, QUEUE_RETRY, disposition->due_ns) == -1)
		return -1;
	/* The message is back in the queue even if this note fails. */
	(void)store_lease_end(q, &lease, 0);
	return 0;
}

int
jet_settle_receipts(struct queue *queue, char *const *receipts, int *errnums,
    size_t cnt, const struct queue_disposition *disposition, int64_t lease_ns)
{
	struct jet *q = jet_from_queue(queue);
	uint32_t group = q->group;

	for (size_t i = 0; i < cnt; i++) {
		int rc = settle_or_extend_lease(q, receipts[i], disposition,
		    lease_ns);

		q->group = group;
		if (rc == -1 && errno != EINVAL && errno != ESTALE)
			return -1;
		errnums[i] = rc == -1 ? errno : rc;
	}
	return 0;
}
