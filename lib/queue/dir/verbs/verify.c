/*
 * verify: check that log, journal, checkpoints and index agree with each other.
 *
 * The whole log is read, and may lack only messages that no group needs.  The
 * journal and the checkpoints are read too.  They are then replayed into a
 * second index, which must equal the one in use.  Every message below a group's
 * cursor must also be accounted for.
 */

#include <sys/param.h>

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

/* The second, temporary index file is named after this number. */
#define REPLAY_GEN	(UINT64_MAX / 2)

struct verifier {
	queue_report report;
	void *arg;
	uint64_t findings;
	/* The checksum and the size of the index that was examined last. */
	uint64_t sum, entries;
};

__attribute__((format(printf, 2, 3))) static void
report_finding(struct verifier *verifier, const char *format, ...)
{
	char text[256];
	va_list ap;

	verifier->findings++;
	va_start(ap, format);
	vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	if (verifier->report != NULL)
		verifier->report(verifier->arg, text);
}

/* --- the message log ----------------------------------------------------- */

struct missing_range {
	uint64_t start, end;
	uint64_t lost;
};

/* Count the messages of a missing range that some group still needs. */
static int
count_lost_messages(struct txn *tx, void *arg)
{
	struct missing_range *missing = arg;
	uint64_t at = missing->start, up_to;
	int got;

	missing->lost = 0;
	while (at < missing->end) {
		if ((got = done_is_removable(tx, at, missing->end,
		    &up_to)) == -1)
			return -1;
		if (got == 0)
			missing->lost += up_to - at;
		at = up_to;
	}
	return 0;
}

static int
report_lost_messages(struct queue *q, struct verifier *verifier, uint64_t start,
    uint64_t end)
{
	struct missing_range missing = { start, end, 0 };

	if (start >= end)
		return 0;
	if (txn_run(q->engine, count_lost_messages, &missing) == -1)
		return -1;
	if (missing.lost == 1 && end - start == 1)
		report_finding(verifier, "log: message %" PRIu64 " is lost",
		    start);
	else if (missing.lost > 0)
		report_finding(verifier, "log: %" PRIu64 " of the messages %"
		    PRIu64 " to %" PRIu64 " are lost", missing.lost, start,
		    end - 1);
	return 0;
}

static int
verify_segment_headers(const struct wal *wal, int dirfd, const char *log_name,
    struct verifier *verifier)
{
	uint64_t *bases = NULL;
	struct wal_head head;
	size_t cnt = 0;
	int rc = 0;

	if (wal_list_files(dirfd, &bases, &cnt) == -1)
		return -1;
	for (size_t i = 0; i < cnt && rc == 0; i++) {
		if (wal_head_read(wal, bases[i], &head) == 0 || errno == ENOENT)
			continue;
		if (errno == EBADMSG)
			report_finding(verifier,
			    "%s: the header of segment %016" PRIx64
			    " is damaged", log_name, bases[i]);
		else
			rc = -1;
	}
	free(bases);
	return rc;
}

static int
verify_log(struct queue *q, struct verifier *verifier)
{
	uint64_t limit, end_seq, pos = 0, before, seq = 0;
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;
	int got;

	if (msg_find_log_end(&q->disk, &limit, &end_seq) == -1)
		return -1;
	while (pos < limit) {
		before = pos;
		got = msg_read_item(&q->disk.data_rd, &pos, limit, &batch,
		    &head, &message);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE)
			break;
		if (got == ITEM_DAMAGE) {
			report_finding(verifier, "log: damaged from %" PRIu64
			    " to %" PRIu64, before, pos);
			continue;
		}
		if (got == ITEM_BATCH)
			head.seq = batch.seq;
		if (report_lost_messages(q, verifier, seq, head.seq) == -1)
			return -1;
		if (seq < head.seq)
			seq = head.seq;
		if (got == ITEM_MESSAGE && head.seq == seq)
			seq++;
		pos += got == ITEM_BATCH ? WAL_BATCH_SIZE : head.size;
	}
	return report_lost_messages(q, verifier, seq, end_seq);
}

/* --- journal and checkpoints --------------------------------------------- */

/*
 * The journal's start can move at any time, since a checkpoint removes old
 * segments.
 */
static int
find_journal_start(const struct disk *disk, uint64_t tail, uint64_t *start)
{
	uint64_t *bases = NULL;
	size_t cnt = 0;

	if (wal_list_files(disk->files.journal_fd, &bases, &cnt) == -1)
		return -1;
	*start = cnt > 0 ? bases[0] : tail;
	free(bases);
	return 0;
}

static int
verify_journal(struct disk *disk, struct verifier *verifier)
{
	uint64_t tail = wal_tail(&disk->journal), start, pos, at;
	const unsigned char *body;
	struct wal_batch batch;
	bool in_damage = false;
	int got;

	if (find_journal_start(disk, tail, &start) == -1)
		return -1;
	for (pos = start; pos < tail; in_damage = got == 0 && at >= start) {
		at = pos;
		got = journal_read_batch(disk, &pos, tail, &body, &batch);
		if (got == -1 || (got == 0 && !in_damage &&
		    find_journal_start(disk, tail, &start) == -1))
			return -1;
		if (got == 1)
			pos += WAL_BATCH_SIZE + batch.body_len;
		else if (!in_damage && at >= start)
			report_finding(verifier, "journal: damaged at %" PRIu64,
			    at);
	}
	return 0;
}

static int
verify_checkpoints(struct disk *disk, struct verifier *verifier)
{
	uint64_t *positions = NULL;
	size_t cnt = 0;
	int rc = 0;

	if (wal_list_files(disk->files.state_fd, &positions, &cnt) == -1)
		return -1;
	for (size_t i = 0; i < cnt && rc == 0; i++) {
		if (checkpoint_verify(disk, positions[i]) == 0 ||
		    errno == ENOENT)
			continue;
		if (errno == EBADMSG)
			report_finding(verifier, "state: checkpoint %016" PRIx64
			    " is damaged", positions[i]);
		else
			rc = -1;
	}
	free(positions);
	return rc;
}

/* --- the index ----------------------------------------------------------- */

/*
 * Skip the entries that a replay need not reproduce: ids come from the log, and
 * a group's entry includes the state of its view.
 */
static int
add_entry_to_checksum(void *arg, const void *key, size_t key_len,
    const void *val, size_t val_len)
{
	struct verifier *verifier = arg;
	const unsigned char *table = key;

	if (*table == T_ID || *table == T_ID_ORDER || *table == T_GROUP)
		return 0;
	verifier->sum += hash64(val, val_len, hash64(key, key_len, 7));
	verifier->entries++;
	return 0;
}

static int
checksum_index(struct txn *tx, struct verifier *verifier)
{
	verifier->sum = verifier->entries = 0;
	if (index_verify_and_dump(tx->index, add_entry_to_checksum,
	    verifier) == -1)
		return -1;
	for (size_t i = 0; i < tx->groups_cnt; i++) {
		const struct group *group = &tx->groups[i];
		uint64_t words[5] = { group->no, group->finished, group->dead,
		    group->in_flight, group->notes };

		verifier->sum += hash64(words, sizeof(words), 0);
		verifier->sum += hash64(group->name, strlen(group->name),
		    group->no);
	}
	verifier->sum += tx->root->finished * 3 + tx->root->dead * 5;
	return 0;
}

/*
 * Each message below the cursor must be finished, taken, or listed as waiting.
 */
static int
verify_group_counts(struct txn *tx, const struct group *group,
    struct verifier *verifier)
{
	uint64_t accounted = group->ready + group->parked + group->waiting;
	uint64_t seq = 0;
	struct claim_row claim;
	struct range range;
	int got;

	while ((got = done_find_next(tx, group->no, seq, &range)) == 1 &&
	    range.start < group->cursor_seq) {
		accounted += MIN(range.end, group->cursor_seq) - range.start;
		seq = range.end;
	}
	if (got == -1)
		return -1;
	seq = 0;
	while ((got = claim_find_next(tx, group->no, seq, &claim)) == 1 &&
	    claim.start < group->cursor_seq) {
		if ((claim.flags & CLAIM_ACKED) == 0)
			accounted += claim.count;
		seq = claim.start + 1;
	}
	if (got == -1)
		return -1;
	if (accounted != group->cursor_seq)
		report_finding(verifier, "index: group %s: %" PRIu64
		    " messages passed, %" PRIu64 " accounted for", group->name,
		    group->cursor_seq, accounted);
	return 0;
}

/* Build a second index from checkpoint and journal alone, and checksum it. */
static int
checksum_replayed_index(struct disk *disk, struct verifier *verifier)
{
	struct txn replay;
	int rc, saved_errno;

	if (txn_init(&replay, disk, NULL) == -1)
		return -1;
	rc = rebuild_index_file(&replay, REPLAY_GEN);
	if (rc == -1 && index_hit_full_disk(replay.index))
		rc = rebuild_index_file(&replay, INDEX_IN_MEMORY);
	if (rc == 0)
		rc = txn_begin(&replay);
	if (rc == 0)
		rc = checksum_index(&replay, verifier);
	saved_errno = errno;
	txn_release(&replay);
	index_remove_file(disk, REPLAY_GEN);
	errno = saved_errno;
	return rc;
}

static int
verify_index(struct txn *tx, void *arg)
{
	struct verifier *verifier = arg;
	uint64_t sum, entries, id = 0;
	int got;

	if (groups_save(tx) == -1 || checksum_index(tx, verifier) == -1)
		return -1;
	sum = verifier->sum;
	entries = verifier->entries;
	for (size_t i = 0; i < tx->groups_cnt; i++)
		if (verify_group_counts(tx, &tx->groups[i], verifier) == -1)
			return -1;
	while ((got = find_uncheckable_holder(tx, &id)) == 1)
		report_finding(verifier,
		    "holders: %016" PRIx64 " has messages but no FIFO: "
		    "nobody can tell whether it lives; qctl nack --force "
		    "frees them", id++);
	/*
	 * A read-only snapshot was just replayed, so there is no other index.
	 */
	if (got == -1 || tx->disk->page.snapshot)
		return got;
	if (checksum_replayed_index(tx->disk, verifier) == -1)
		return -1;
	if (verifier->sum != sum)
		report_finding(verifier,
		    "index: differs from the journal (%" PRIu64 " entries, %"
		    PRIu64 " replayed); qctl repair makes it " "anew", entries,
		    verifier->entries);
	return 0;
}

int
dir_verify(struct queue *q, queue_report report, void *arg,
    uint64_t *findings)
{
	struct verifier verifier = { .report = report, .arg = arg };

	if (verify_segment_headers(&q->disk.log, q->disk.files.log_fd, "log",
	    &verifier) == -1 || verify_segment_headers(&q->disk.journal,
	    q->disk.files.journal_fd, "journal", &verifier) == -1 ||
	    verify_log(q, &verifier) == -1 ||
	    verify_journal(&q->disk, &verifier) == -1 ||
	    verify_checkpoints(&q->disk, &verifier) == -1 ||
	    txn_run(q->engine, verify_index, &verifier) == -1)
		return -1;
	*findings = verifier.findings;
	return 0;
}

int
dir_repair(struct queue *q)
{
	int rc;

	do {
		word_put(&q->disk.page.ctl->index_bad, 1);
		rc = engine_catch_up(q->engine) == -1 ? -1 :
		    checkpoint_make(q->engine);
	} while (rc == -1 && engine_reopen_for_retry(q->engine));
	if (rc == -1)
		return -1;
	page_wake_waiters(&q->disk.page);
	return 0;
}
