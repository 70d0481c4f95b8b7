/*
 * receipt: format the receipt of a lease, and settle or extend a lease by it.
 */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/queue/dir/index/attributes.h"
#include "lib/queue/dir/journal/journal.h"
#include "settle.h"

/* A transaction handles at most this many receipts, as it blocks others. */
#define RECEIPTS_STEP	256U

/* A receipt names the queue, the boot, the group, the claim and the message. */
#define RECEIPT_FORMAT	"%.8s-%04x-%" PRIu32 "-%" PRIu64 "-%" PRIu64
#define QUEUE_ID_DIGITS	8
#define STAMP_SHIFT	48	/* The stamp's top 16 bits name the boot. */

void
dir_format_receipt(const struct queue *q, const struct queue_claim *claim,
    const struct queue_message *message, char buf[QUEUE_RECEIPT_MAX])
{
	snprintf(buf, QUEUE_RECEIPT_MAX, RECEIPT_FORMAT, q->disk.files.id_hex,
	    (unsigned int)(q->disk.page.stamp >> STAMP_SHIFT), claim->group,
	    claim->no, message->seq);
}

struct receipt {
	uint32_t group;
	uint64_t no, seq;
};

/* Parse a number and the byte that must follow it, and move *rest past both. */
static bool
parse_field(const char **rest, int base, char terminator, uint64_t *out)
{
	char *end;

	errno = 0;
	*out = strtoull(*rest, &end, base);
	if (errno != 0 || end == *rest || *end != terminator)
		return false;
	*rest = terminator == '\0' ? end : end + 1;
	return true;
}

/*
 * Fail with EINVAL for a malformed text, and ESTALE for another queue or boot.
 */
static int
parse_receipt(const struct disk *disk, const char *text,
    struct receipt *receipt)
{
	char canonical[QUEUE_RECEIPT_MAX];
	uint64_t boot, group;
	const char *rest;

	if (strlen(text) < QUEUE_ID_DIGITS + 2 || text[QUEUE_ID_DIGITS] != '-')
		goto bad;
	rest = text + QUEUE_ID_DIGITS + 1;
	if (!parse_field(&rest, 16, '-', &boot) ||
	    !parse_field(&rest, 10, '-', &group) ||
	    !parse_field(&rest, 10, '-', &receipt->no) ||
	    !parse_field(&rest, 10, '\0', &receipt->seq))
		goto bad;
	receipt->group = (uint32_t)group;
	/*
	 * Accept only the exact text that dir_format_receipt() would have
	 * written.
	 */
	snprintf(canonical, sizeof(canonical), RECEIPT_FORMAT, text,
	    (unsigned int)boot, receipt->group, receipt->no, receipt->seq);
	if (strcmp(text, canonical) != 0)
		goto bad;
	if (strncmp(text, disk->files.id_hex, QUEUE_ID_DIGITS) != 0 ||
	    boot != disk->page.stamp >> STAMP_SHIFT) {
		errno = ESTALE;
		return -1;
	}
	return 0;
bad:
	errno = EINVAL;
	return -1;
}

/* The receipts that one transaction handles. */
struct receipt_batch {
	char *const *texts;
	int *errnums;
	size_t cnt;
	const struct queue_disposition *disposition;
	int64_t lease_ns;
};

static int
add_extend_record(struct txn *tx, const struct receipt *receipt,
    int64_t lease_ns)
{
	uint64_t deadline_ns = (uint64_t)boot_now_ns() + (uint64_t)lease_ns;

	return journal_add(tx, &(struct record){ .type = J_EXTEND,
	    .group = receipt->group, .extend = { receipt->seq, deadline_ns } });
}

/*
 * Return the receipt's errnum for queue_settle_receipts(), or -1 if the queue
 * fails.
 */
static int
settle_or_extend_lease(struct txn *tx, const struct receipt_batch *batch,
    const char *text)
{
	static const struct queue_disposition out_of_tries =
	    { .kind = QUEUE_DIE, .reason = "tries" };
	uint64_t tries = attr_cached(tx->disk, ATTR_TRIES);
	struct claim_row row;
	struct receipt receipt;
	int got;

	if (parse_receipt(tx->disk, text, &receipt) == -1)
		return errno;
	if ((got = settle_find_claim_row(tx, receipt.group, receipt.no,
	    receipt.seq, &row)) == -1)
		return -1;
	if (got != ROW_HELD || (row.flags & CLAIM_LEASE) == 0 ||
	    row.deadline_ns <= (uint64_t)boot_now_ns())
		return ESTALE;
	if (batch->disposition == NULL)
		return add_extend_record(tx, &receipt, batch->lease_ns);
	if (batch->disposition->kind != QUEUE_RETRY || tries == 0 ||
	    row.tries + 1 < tries)
		return settle_add_record(tx, receipt.group, &row,
		    batch->disposition);
	if (settle_add_record(tx, receipt.group, &row, &out_of_tries) == -1)
		return -1;
	return QUEUE_NO_TRY_LEFT;
}

/*
 * Has this transaction settled receipt i already?  The index cannot show that.
 */
static bool
is_repeated_receipt(const struct receipt_batch *batch, size_t i)
{
	for (size_t j = 0; batch->disposition != NULL && j < i; j++)
		if (strcmp(batch->texts[j], batch->texts[i]) == 0)
			return true;
	return false;
}

static int
settle_or_extend_leases(struct txn *tx, void *arg)
{
	const struct receipt_batch *batch = arg;

	for (size_t i = 0; i < batch->cnt; i++) {
		batch->errnums[i] = settle_or_extend_lease(tx, batch,
		    batch->texts[i]);
		if (batch->errnums[i] == -1)
			return -1;
		if (batch->errnums[i] != EINVAL &&
		    is_repeated_receipt(batch, i))
			batch->errnums[i] = ESTALE;
	}
	return journal_commit(tx);
}

int
dir_settle_receipts(struct queue *q, char *const *receipts, int *errnums,
    size_t cnt, const struct queue_disposition *disposition, int64_t lease_ns)
{
	struct receipt_batch batch =
	    { .disposition = disposition, .lease_ns = lease_ns };

	for (size_t i = 0; i < cnt; i += batch.cnt) {
		batch.texts = receipts + i;
		batch.errnums = errnums + i;
		batch.cnt = cnt - i < RECEIPTS_STEP ? cnt - i : RECEIPTS_STEP;
		if (txn_run(q->engine, settle_or_extend_leases, &batch) == -1)
			return -1;
	}
	settle_wake_and_reclaim(q);
	return engine_sync(q->engine);
}
