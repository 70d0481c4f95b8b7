/* dead_letters: list, requeue and remove dead letters, for qctl dead. */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/array.h"
#include "lib/base/crc.h"
#include "lib/base/num.h"

/* A requeue checks this many more old notes than it adds. */
#define SWEEP_EXTRA	16U

/* --- listing dead letters ------------------------------------------------- */

/* The numbers of one group's dead letters. */
struct jet_dead_list {
	bool listed;			/* The numbers have been fetched. */
	uint64_t *seqs;			/* They are in ascending order. */
	size_t cnt, cap;
};

static int
compare_seqs(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

static int
add_seq_from_subject(void *arg, const char *subject)
{
	struct jet_dead_list *list = arg;

	if (array_room(&list->seqs, list->cnt, &list->cap,
	    sizeof(*list->seqs)) == -1)
		return -1;
	list->seqs[list->cnt++] = strtoull(strrchr(subject, '.') + 1, NULL, 10);
	return 0;
}

/*
 * Add the numbers of the group's dead letters to the list, unless it is NULL.
 * The member "total" of q->answer then has their count.
 */
static int
fetch_dead_list(struct jet *q, uint32_t group, struct jet_dead_list *list)
{
	char filter[JET_SUBJECT_MAX];
	uint64_t replicas;

	snprintf(filter, sizeof(filter), "dsqaside.%s.dead.%u.>", q->name,
	    group);
	if (jet_visit_subjects(q, q->side_stream, filter,
	    list == NULL ? NULL : add_seq_from_subject, list) == -1)
		return -1;
	replicas =
	    json_get_u64(json_get_member(q->answer, "config"), "num_replicas");
	if (replicas < q->replicas)
		jet_warn_once(q, JET_WARN_REPLICAS, "dead letters have %" PRIu64
		    " replicas, messages %u; run qctl set replicas=%u",
		    replicas, q->replicas, q->replicas);
	return 0;
}

int
jet_count_dead_letters(struct jet *q, uint32_t group, uint64_t *cnt,
    uint64_t *side_bytes)
{
	if (fetch_dead_list(q, group, NULL) == -1)
		return -1;
	*cnt = json_get_u64(q->answer, "total");
	*side_bytes =
	    json_get_u64(json_get_member(q->answer, "state"), "bytes");
	return 0;
}

int
jet_find_next_dead_seq(struct jet *q, uint32_t group, uint64_t *seq)
{
	struct jet_dead_list *list;
	size_t low = 0, high;

	if (q->dead_lists == NULL)
		q->dead_lists = calloc(JET_GROUPS_MAX, sizeof(*q->dead_lists));
	if (q->dead_lists == NULL)
		return -1;
	list = &q->dead_lists[group - 1];
	if (*seq == 0 || !list->listed) {
		list->cnt = 0;
		list->listed = fetch_dead_list(q, group, list) == 0;
		if (!list->listed)
			return -1;
		if (list->cnt > 0)
			qsort(list->seqs, list->cnt, sizeof(*seq),
			    compare_seqs);
	}
	for (high = list->cnt; low < high;) {
		size_t mid = low + (high - low) / 2;

		if (list->seqs[mid] < *seq)
			low = mid + 1;
		else
			high = mid;
	}
	if (low == list->cnt)
		return 0;
	*seq = list->seqs[low];
	return 1;
}

void
jet_free_dead_lists(struct jet *q)
{
	for (size_t i = 0; q->dead_lists != NULL && i < JET_GROUPS_MAX; i++)
		free(q->dead_lists[i].seqs);
	free(q->dead_lists);
}

/* --- reading, requeueing and removing ------------------------------------- */

int
jet_read_dead_letter(struct jet *q, uint32_t group, uint64_t seq,
    struct jet_raw_message *raw, struct queue_dead *dead)
{
	int rc = jet_fetch_dead_letter(q, group, seq, raw);

	if (rc != 1)
		return rc;
	raw->subject = jet_get_header(raw, "Dsq-Subject", "");
	jet_decode_message(q, raw, &dead->m);
	dead->m.seq = seq;
	dead->died_ns = raw->ts_ns;
	dead->tries = strtoull(jet_get_header(raw, "Dsq-Tries", ""), NULL, 10);
	dead->status =
	    (int)strtol(jet_get_header(raw, "Dsq-Status", ""), NULL, 10);
	(void)strlcpy(dead->reason, jet_get_header(raw, "Dsq-Reason", ""),
	    sizeof(dead->reason));
	if (jet_unescape_token((char *)dead->output, sizeof(dead->output),
	    jet_get_header(raw, "Dsq-Stderr", ""),
	    &dead->output_len) != (char *)dead->output)
		dead->output_len = 0;
	return 1;
}

int
jet_dead_next(struct queue *queue, uint32_t group, uint64_t *seq,
    struct queue_dead *dead)
{
	struct jet *q = jet_from_queue(queue);
	struct jet_raw_message raw;
	int rc;

	/* The list may be older than the letter that the caller asks for. */
	if (*seq != 0 &&
	    (rc = jet_read_dead_letter(q, group, *seq, &raw, dead)) != 0)
		return rc;
	/* A listed dead letter may have been removed since. */
	while ((rc = jet_find_next_dead_seq(q, group, seq)) == 1 &&
	    (rc = jet_read_dead_letter(q, group, *seq, &raw, dead)) == 0)
		(*seq)++;
	return rc;
}

static int
on_publish_ack(struct jet_call *call, struct received *received)
{
	return jet_parse_publish_ack(call->q, call->q->stream, received,
	    call->arg);
}

static int
publish_requeued_message(struct jet *q, struct jet_raw_message *letter,
    struct jet_outgoing *out, struct jet_publish_ack *ack)
{
	struct jet_call call = { .arg = ack, .cnt = 1,
	    .request = &out->publication, .on_answer = on_publish_ack,
	    .changes_data = true };
	uint64_t limit = json_get_u64(q->config, "max_msgs"), room;
	const char **headers;
	int rc;

	if ((limit != 0 || jet_get_bytes_left(q) != UINT64_MAX) &&
	    jet_fetch_state(q) == -1)
		return -1;
	/* Avoid a refusal, which can block the id; see on_push_answer(). */
	if (limit != 0 && q->messages >= limit)
		return queue_fail(EAGAIN, "the queue is full");
	room = jet_get_bytes_left(q);
	headers = jet_merge_headers(letter, out->headers);
	if (headers == NULL)
		return -1;
	out->publication.headers = headers;
	rc = jet_deduct_message_size(q, &out->publication, &room);
	if (rc == 0)
		rc = jet_call_run(q, &call);
	free(headers);
	return rc;
}

/*
 * Message seq has the id of the dead letter.  Return 0 if it is the copy that
 * an interrupted requeue has stored, and 1 if its id is free again.  Otherwise
 * fail with EEXIST.
 */
static int
check_requeue_id_conflict(struct jet *q, uint64_t seq,
    const struct queue_message *dead)
{
	uint64_t hash = hash64(dead->payload, dead->payload_len, 0);
	struct queue_message message;
	struct jet_seq_set *set;
	struct jet_raw_message raw;
	int rc = jet_fetch_message(q, seq, "", &raw);

	if (rc == 1) {
		jet_decode_message(q, &raw, &message);
		if (message.ts_ns / NUM_NS_PER_MS ==
		    dead->ts_ns / NUM_NS_PER_MS &&
		    hash64(message.payload, message.payload_len, 0) == hash)
			return 0;
	}
	if (rc == -1 || (set = jet_fetch_freed_set(q)) == NULL)
		return -1;
	rc = jet_seq_set_contains(set, seq) ? 1 : fail_with_errno(EEXIST);
	jet_seq_set_free(set);
	return rc;
}

/*
 * Store a dead letter at the end of the queue, with its key and its id, even a
 * default id.  It gets the alias that a new push of the id would get, so only
 * one of the two is stored.  Return 0 when done, 1 if the caller must try again
 * with the new *alias, and -1 on error.
 */
static int
republish_with_alias_id(struct queue *queue, uint32_t group, uint64_t seq,
    uint64_t *alias)
{
	struct jet *q = jet_from_queue(queue);
	struct jet_publish_ack ack = { 0 };
	struct queue_dead dead;
	struct jet_raw_message raw;
	struct jet_outgoing out;
	char old_id[QUEUE_ID_MAX];
	int rc = jet_read_dead_letter(q, group, seq, &raw, &dead);

	if (rc != 1)
		return rc == 0 ? fail_with_errno(ENOMSG) : -1;
	if (q->settings.closed)
		return fail_with_errno(ESHUTDOWN);
	if (dead.m.id == NULL) {
		queue_default_id(queue, &dead.m, old_id);
		dead.m.id = old_id;
		dead.m.id_len = strlen(old_id);
		/*
		 * No push competes for a default id, so any stable alias works.
		 */
		*alias = (uint64_t)dead.died_ns;
	}
	if (jet_encode_message(q, &dead.m, 0, &out) == -1)
		return -1;
	jet_use_alias_id(&out, *alias);
	if (publish_requeued_message(q, &raw, &out, &ack) == -1)
		return -1;
	if (dead.m.id == old_id)
		return requeued_store_mapping(q, seq, ack.seq);
	*alias = ack.seq;
	rc = ack.duplicate ? check_requeue_id_conflict(q, ack.seq, &dead.m) : 0;
	if (rc != 0)
		return rc;
	jet_mark_id_range_reusable(q, seq, seq);
	return requeued_store_mapping(q, seq, ack.seq);
}

static int
requeue_dead_letter(struct queue *queue, uint32_t group, uint64_t seq)
{
	uint64_t alias = seq;
	int rc;

	if (jet_from_queue(queue)->settings.groups_cnt > 1)
		return queue_fail(ENOTSUP, "cannot requeue a dead letter for "
		    "one group: NATS would deliver it to all groups");
	do {
		rc = republish_with_alias_id(queue, group, seq, &alias);
	} while (rc == 1 && alias > seq);
	return rc == 1 ? fail_with_errno(EEXIST) : rc;
}

int
jet_find_new_seq(struct queue *queue, uint64_t *seq)
{
	return requeued_find_new_seq(jet_from_queue(queue), seq);
}

/* The id of a dead letter is free, and stays free when it is removed. */
static int
mark_dead_letter_id_reusable(struct jet *q, uint32_t group, uint64_t seq)
{
	struct queue_dead letter;
	struct jet_raw_message raw;
	int rc = jet_read_dead_letter(q, group, seq, &raw, &letter);

	if (rc == 1 && letter.m.id != NULL)
		jet_mark_id_range_reusable(q, seq, seq);
	return rc;
}

int
jet_requeue_or_rm_dead(struct queue *queue, uint32_t group, bool back,
    const uint64_t *seqs, int *errnums, size_t cnt)
{
	struct jet *q = jet_from_queue(queue);
	char subject[JET_SUBJECT_MAX];

	/* Check more old notes than we add, so that they do not pile up. */
	if (back && requeued_prune_mappings(q, cnt + SWEEP_EXTRA) == -1)
		return -1;
	for (size_t i = 0; i < cnt; i++) {
		uint64_t removed = 1;
		int rc;

		if (back)
			rc = requeue_dead_letter(queue, group, seqs[i]);
		else
			rc = mark_dead_letter_id_reusable(q, group, seqs[i]);
		errnums[i] = 0;
		snprintf(subject, sizeof(subject), JET_DEAD_FORMAT, q->name,
		    group, seqs[i]);
		if (rc == -1 && (errno == ENOMSG || errno == EEXIST)) {
			errnums[i] = errno;
			continue;
		}
		if (rc == -1 || jet_purge_matching(q, q->side_stream, subject,
		    0, &removed) == -1)
			return -1;
		if (removed == 0)
			errnums[i] = ENOMSG;
	}
	return 0;
}
