/* receipt: a lease as text, and settling or extending it by that text. */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/queue/dir/index/attributes.h"
#include "lib/queue/dir/journal/journal.h"
#include "settle.h"

#define RECEIPTS_STEP	256U		/* in a transaction: others wait for it */

/* Queue, boot, group, claim, number: all of it is compared. */
#define RECEIPT	"%.8s-%04x-%" PRIu32 "-%" PRIu64 "-%" PRIu64

void
dir_receipt(const struct queue *q, const struct queue_claim *c,
    const struct queue_message *m, char buf[QUEUE_RECEIPT_MAX])
{
	snprintf(buf, QUEUE_RECEIPT_MAX, RECEIPT, q->disk.files.id_hex,
	    (unsigned int)(q->disk.page.stamp >> 48), c->group, c->no, m->seq);
}

struct receipt {
	uint32_t group;
	uint64_t no, seq;
};

/* A number of the base, then the byte; moves p behind it. */
static bool
part(const char **p, int base, char then, uint64_t *out)
{
	char *end;

	errno = 0;
	*out = strtoull(*p, &end, base);
	if (errno != 0 || end == *p || *end != then)
		return false;
	*p = then == '\0' ? end : end + 1;
	return true;
}

static int
receipt_parse(const struct disk *disk, const char *text, struct receipt *r)
{
	char again[QUEUE_RECEIPT_MAX];
	uint64_t boot, group;
	const char *p;

	if (strlen(text) < 10 || text[8] != '-')
		goto bad;
	p = text + 9;
	if (!part(&p, 16, '-', &boot) || !part(&p, 10, '-', &group) ||
	    !part(&p, 10, '-', &r->no) || !part(&p, 10, '\0', &r->seq))
		goto bad;
	r->group = (uint32_t)group;
	/* Only what we would have written. */
	snprintf(again, sizeof(again), RECEIPT, text, (unsigned int)boot,
	    r->group, r->no, r->seq);
	if (strcmp(text, again) != 0)
		goto bad;
	if (strncmp(text, disk->files.id_hex, 8) != 0 ||
	    boot != disk->page.stamp >> 48) {
		errno = ESTALE;
		return -1;
	}
	return 0;
bad:
	errno = EINVAL;
	return -1;
}

/* Those of one transaction. */
struct receipts {
	char *const *texts;
	int *errnums;
	size_t cnt;
	const struct queue_fate *fate;
	int64_t lease_ns;
};

static int
extend_record(struct txn *tx, const struct receipt *r, int64_t lease_ns)
{
	uint64_t deadline_ns = (uint64_t)boot_now_ns() + (uint64_t)lease_ns;

	return journal_add(tx, &(struct record){ .type = J_EXTEND,
		.group = r->group, .extend = { r->seq, deadline_ns } });
}

/* 0, or the errno of the receipt; -1: the queue failed. */
static int
one_receipt(struct txn *tx, const struct receipts *a, const char *text)
{
	static const struct queue_fate spent = { .kind = QUEUE_DIE,
		.reason = "tries" };
	uint64_t tries = attr_cached(tx->disk, ATTR_TRIES);
	struct claim_row row;
	struct receipt r;
	int got;

	if (receipt_parse(tx->disk, text, &r) == -1)
		return errno;
	if ((got = settle_row(tx, r.group, r.no, r.seq, &row)) == -1)
		return -1;
	if (got != 1 || (row.flags & CLAIM_LEASE) == 0 ||
	    row.deadline_ns <= (uint64_t)boot_now_ns())
		return ESTALE;
	if (a->fate == NULL)
		return extend_record(tx, &r, a->lease_ns);
	if (a->fate->kind != QUEUE_RETRY || tries == 0 || row.tries + 1 < tries)
		return settle_fate(tx, r.group, &row, a->fate);
	if (settle_fate(tx, r.group, &row, &spent) == -1)
		return -1;
	return QUEUE_NO_TRY_LEFT;
}

/* Settled by this very transaction, which the index does not know yet? */
static bool
given_before(const struct receipts *a, size_t i)
{
	for (size_t j = 0; a->fate != NULL && j < i; j++)
		if (strcmp(a->texts[j], a->texts[i]) == 0)
			return true;
	return false;
}

static int
receipts_fn(struct txn *tx, void *arg)
{
	const struct receipts *a = arg;

	for (size_t i = 0; i < a->cnt; i++) {
		a->errnums[i] = one_receipt(tx, a, a->texts[i]);
		if (a->errnums[i] == -1)
			return -1;
		if (a->errnums[i] != EINVAL && given_before(a, i))
			a->errnums[i] = ESTALE;
	}
	return journal_commit(tx);
}

int
dir_receipts(struct queue *q, char *const *receipts, int *errnums, size_t cnt,
    const struct queue_fate *fate, int64_t lease_ns)
{
	struct receipts a = { .fate = fate, .lease_ns = lease_ns };

	for (size_t i = 0; i < cnt; i += a.cnt) {
		a.texts = receipts + i;
		a.errnums = errnums + i;
		a.cnt = cnt - i < RECEIPTS_STEP ? cnt - i : RECEIPTS_STEP;
		if (txn_run(q->engine, receipts_fn, &a) == -1)
			return -1;
	}
	settle_announce(q);
	return engine_sync(q->engine);
}
