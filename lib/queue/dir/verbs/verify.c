/*
 * verify: compare everything with everything.
 *
 * The log is read through; what is missing in it must be removed messages.
 * The journal and the checkpoints are read through.  Then checkpoint and
 * journal are replayed into an index of its own, whose state must equal the
 * one in use; and every message below a group's cursor must be accounted for.
 */

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "verbs.h"
#include "lib/base/crc.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/journal/expire_claims.h"
#include "lib/queue/dir/journal/journal.h"

#define REPLAY_GEN	(UINT64_MAX / 2)	/* the file's number */

struct verifying {
	queue_report report;
	void *arg;
	uint64_t findings;
	/* of the index */
	uint64_t sum, entries;
};

__attribute__((format(printf, 2, 3))) static void
found(struct verifying *v, const char *format, ...)
{
	char text[256];
	va_list ap;

	v->findings++;
	va_start(ap, format);
	vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	if (v->report != NULL)
		v->report(v->arg, text);
}

/* --- the message log ----------------------------------------------------- */

struct missing {
	uint64_t start, end;
	uint64_t lost;
};

/* Of numbers that the log does not hold: which were not removed? */
static int
missing_fn(struct txn *tx, void *arg)
{
	struct missing *m = arg;
	uint64_t at = m->start, up_to;
	int got;

	m->lost = 0;
	while (at < m->end) {
		if ((got = done_is_removable(tx, at, m->end, &up_to)) == -1)
			return -1;
		if (got == 0)
			m->lost += up_to - at;
		at = up_to;
	}
	return 0;
}

static int
check_missing(struct queue *q, struct verifying *v, uint64_t start,
    uint64_t end)
{
	struct missing m = { start, end, 0 };

	if (start >= end)
		return 0;
	if (txn_run(q->engine, missing_fn, &m) == -1)
		return -1;
	if (m.lost == 1 && end - start == 1)
		found(v, "log: message %" PRIu64 " is lost", start);
	else if (m.lost > 0)
		found(v, "log: %" PRIu64 " of the messages %" PRIu64 " to %"
		    PRIu64 " are lost", m.lost, start, end - 1);
	return 0;
}

static int
verify_heads(const struct wal *w, int dirfd, const char *what,
    struct verifying *v)
{
	uint64_t *bases = NULL;
	struct wal_head h;
	size_t cnt = 0;
	int r = 0;

	if (wal_list(dirfd, &bases, &cnt) == -1)
		return -1;
	for (size_t i = 0; i < cnt && r == 0; i++) {
		if (wal_head_read(w, bases[i], &h) == 0 || errno == ENOENT)
			continue;
		if (errno == EBADMSG)
			found(v, "%s: the header of segment %016" PRIx64
			    " is damaged", what, bases[i]);
		else
			r = -1;
	}
	free(bases);
	return r;
}

static int
verify_log(struct queue *q, struct verifying *v)
{
	uint64_t limit, last, pos = 0, before, seq = 0;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	int got;

	if (msg_find_log_end(&q->disk, &limit, &last) == -1)
		return -1;
	while (pos < limit) {
		before = pos;
		got = msg_read_item(&q->disk.data_rd, &pos, limit, &b, &h, &m);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			break;
		if (got == ITEM_DAMAGE) {
			found(v, "log: damaged from %" PRIu64 " to %" PRIu64,
			    before, pos);
			continue;
		}
		if (got == ITEM_BATCH)
			h.seq = b.seq;
		if (check_missing(q, v, seq, h.seq) == -1)
			return -1;
		if (seq < h.seq)
			seq = h.seq;
		if (got == ITEM_MESSAGE && h.seq == seq)
			seq++;
		pos += got == ITEM_BATCH ? WAL_BATCH_SIZE : h.size;
	}
	return check_missing(q, v, seq, last);
}

/* --- journal and checkpoints --------------------------------------------- */

/* Where the journal begins by now: each checkpoint may remove its oldest files. */
static int
journal_start(const struct disk *disk, uint64_t tail, uint64_t *start)
{
	uint64_t *bases = NULL;
	size_t cnt = 0;

	if (wal_list(disk->files.journal_fd, &bases, &cnt) == -1)
		return -1;
	*start = cnt > 0 ? bases[0] : tail;
	free(bases);
	return 0;
}

static int
verify_journal(struct disk *disk, struct verifying *v)
{
	uint64_t tail = wal_tail(&disk->journal), start, pos, at;
	const unsigned char *body;
	struct wal_batch b;
	bool bad = false;
	int got;

	if (journal_start(disk, tail, &start) == -1)
		return -1;
	for (pos = start; pos < tail; bad = got == 0 && at >= start) {
		at = pos;
		got = journal_read_batch(disk, &pos, tail, &body, &b);
		if (got == -1 || (got == 0 && !bad &&
		    journal_start(disk, tail, &start) == -1))
			return -1;
		if (got == 1)
			pos += WAL_BATCH_SIZE + b.body_len;
		else if (!bad && at >= start)
			found(v, "journal: damaged at %" PRIu64, at);
	}
	return 0;
}

static int
verify_checkpoints(struct disk *disk, struct verifying *v)
{
	uint64_t *points = NULL;
	size_t cnt = 0;
	int r = 0;

	if (wal_list(disk->files.state_fd, &points, &cnt) == -1)
		return -1;
	for (size_t i = 0; i < cnt && r == 0; i++) {
		if (checkpoint_verify(disk, points[i]) == 0 || errno == ENOENT)
			continue;
		if (errno == EBADMSG)
			found(v, "state: checkpoint %016" PRIx64
			    " is damaged", points[i]);
		else
			r = -1;
	}
	free(points);
	return r;
}

/* --- the index ----------------------------------------------------------- */

/* The window of ids follows from the log, groups carry their views. */
static int
add_entry(void *arg, const void *key, size_t key_len, const void *val,
    size_t val_len)
{
	struct verifying *v = arg;
	const unsigned char *k = key;

	if (*k == T_ID || *k == T_ID_ORDER || *k == T_GROUP)
		return 0;
	v->sum += hash64(val, val_len, hash64(key, key_len, 7));
	v->entries++;
	return 0;
}

static int
summarise(struct txn *tx, struct verifying *v)
{
	v->sum = v->entries = 0;
	if (index_dump_state(tx->index, add_entry, v) == -1)
		return -1;
	for (size_t i = 0; i < tx->groups_cnt; i++) {
		const struct group *g = &tx->groups[i];
		uint64_t w[5] = { g->no, g->finished, g->dead, g->in_flight,
			g->notes };

		v->sum += hash64(w, sizeof(w), 0);
		v->sum += hash64(g->name, strlen(g->name), g->no);
	}
	v->sum += tx->root->finished * 3 + tx->root->dead * 5;
	return 0;
}

/* Below the cursor a message is finished, taken, or in one of the views. */
static int
check_cursor(struct txn *tx, const struct group *g, struct verifying *v)
{
	uint64_t sum = g->ready + g->parked + g->waiting, seq = 0;
	struct claim_row c;
	struct range r;
	int got;

	while ((got = done_find_next(tx, g->no, seq, &r)) == 1 &&
	    r.start < g->cursor_seq) {
		sum += (r.end < g->cursor_seq ? r.end : g->cursor_seq) -
		    r.start;
		seq = r.end;
	}
	for (seq = 0; got != -1 && (got = claim_next(tx, g->no, seq,
	    &c)) == 1 && c.start < g->cursor_seq; seq = c.start + 1)
		if (!(c.flags & CLAIM_ACKED))
			sum += c.count;
	if (got == -1)
		return -1;
	if (sum != g->cursor_seq)
		found(v, "index: group %s: %" PRIu64 " messages passed, %"
		    PRIu64 " accounted for", g->name, g->cursor_seq, sum);
	return 0;
}

/* Summarise a second index, made from checkpoint and journal alone. */
static int
replay_apart(struct disk *disk, struct verifying *v)
{
	struct txn apart;
	int r, saved;

	if (txn_init(&apart, disk, NULL) == -1)
		return -1;
	r = rebuild_index_file(&apart, REPLAY_GEN);
	if (r == -1 && index_lacks_room(apart.index))
		r = rebuild_index_file(&apart, INDEX_IN_MEMORY);
	if (r == 0)
		r = txn_begin(&apart);
	if (r == 0)
		r = summarise(&apart, v);
	saved = errno;
	txn_release(&apart);
	index_remove(disk, REPLAY_GEN);
	errno = saved;
	return r;
}

static int
index_fn(struct txn *tx, void *arg)
{
	struct verifying *v = arg;
	uint64_t sum, entries, id = 0;
	int got;

	if (groups_save(tx) == -1 || summarise(tx, v) == -1)
		return -1;
	sum = v->sum;
	entries = v->entries;
	for (size_t i = 0; i < tx->groups_cnt; i++)
		if (check_cursor(tx, &tx->groups[i], v) == -1)
			return -1;
	while ((got = find_uncheckable_holder(tx, &id)) == 1)
		found(v, "holders: %016" PRIx64 " has messages but no FIFO: "
		    "nobody can tell whether it lives; qctl nack --force "
		    "frees them", id++);
	/* A snapshot has no index but the one that it has just replayed. */
	if (got == -1 || tx->disk->page.snapshot)
		return got;
	if (replay_apart(tx->disk, v) == -1)
		return -1;
	if (v->sum != sum)
		found(v, "index: differs from the journal (%" PRIu64
		    " entries, %" PRIu64 " replayed); qctl repair makes it "
		    "anew", entries, v->entries);
	return 0;
}

int
dir_verify(struct queue *q, queue_report report, void *arg,
    uint64_t *findings)
{
	struct verifying v = { .report = report, .arg = arg };

	if (verify_heads(&q->disk.log, q->disk.files.log_fd, "log", &v) == -1 ||
	    verify_heads(&q->disk.journal, q->disk.files.journal_fd, "journal",
	    &v) == -1 || verify_log(q, &v) == -1 || verify_journal(&q->disk,
	    &v) == -1 || verify_checkpoints(&q->disk, &v) == -1 ||
	    txn_run(q->engine, index_fn, &v) == -1)
		return -1;
	*findings = v.findings;
	return 0;
}

int
dir_repair(struct queue *q)
{
	int r;

	do {
		word_put(&q->disk.page.ctl->index_bad, 1);
		r = engine_catch_up(q->engine) == -1 ? -1 :
		    checkpoint_make(q->engine);
	} while (r == -1 && engine_reopen_for_retry(q->engine));
	if (r == -1)
		return -1;
	page_wake_waiters(&q->disk.page);
	return 0;
}
