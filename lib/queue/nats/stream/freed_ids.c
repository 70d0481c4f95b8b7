/*
 * freed_ids: store and read the notes that free ids.
 *
 * A note is an empty message on "dsqaside.NAME.freed.FIRST-LAST", so one list
 * of subjects gives all notes.
 */

#include "freed_ids.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "stream.h"
#include "lib/base/array.h"
#include "lib/base/num.h"

#define CHAINED_FORMAT	"dsqaside.%s.relay"
/* Our clock may differ this much from the server's. */
#define CLOCK_SKEW_NS	(3600 * NUM_NS_PER_S)

struct range {
	uint64_t first, last;
};

struct jet_seq_set {
	struct range *ranges;	/* The ranges are sorted and disjoint. */
	size_t cnt, cap;
};

static int
append_range(struct jet_seq_set *set, struct range range)
{
	if (array_room(&set->ranges, set->cnt, &set->cap, sizeof(range)) == -1)
		return -1;
	set->ranges[set->cnt++] = range;
	return 0;
}

/* The subject ends in a number, or in two with a dash between them. */
static int
add_range_from_subject(void *arg, const char *subject)
{
	struct jet_seq_set *set = arg;
	struct range range;
	char *end;

	range.first = strtoull(strrchr(subject, '.') + 1, &end, 10);
	range.last = range.first;
	if (*end == '-')
		range.last = strtoull(end + 1, NULL, 10);
	return append_range(set, range);
}

static int
fetch_ranges(struct jet *q, struct jet_seq_set *set, const char *kind)
{
	char filter[JET_SUBJECT_MAX];

	snprintf(filter, sizeof(filter), "dsqaside.%s.%s.>", q->name, kind);
	return jet_visit_subjects(q, q->side_stream, filter,
	    add_range_from_subject, set);
}

static int
compare_range_starts(const void *a, const void *b)
{
	const struct range *x = a, *y = b;

	return (x->first > y->first) - (x->first < y->first);
}

static void
merge_ranges(struct jet_seq_set *set)
{
	struct range *ranges = set->ranges;
	size_t at = 0;

	qsort(ranges, set->cnt, sizeof(*ranges), compare_range_starts);
	for (size_t i = 1; i < set->cnt; i++) {
		if (ranges[i].first <= ranges[at].last + 1)
			ranges[at].last = MAX(ranges[at].last, ranges[i].last);
		else
			ranges[++at] = ranges[i];
	}
	set->cnt = at + 1;
}

struct jet_seq_set *
jet_fetch_freed_set(struct jet *q)
{
	struct jet_seq_set *set = calloc(1, sizeof(*set));

	if (set == NULL)
		return NULL;
	if (fetch_ranges(q, set, "dead") == -1 ||
	    fetch_ranges(q, set, "freed") == -1) {
		jet_seq_set_free(set);
		return NULL;
	}
	if (set->cnt > 0)
		merge_ranges(set);
	return set;
}

/* The ranges of partitions overlap, so each gets its own block of numbers. */
static uint64_t
offset_by_partition(unsigned int part, uint64_t seq)
{
	return part * (UINT64_MAX / (JET_PARTS_MAX + 1)) + seq;
}

static int
add_in_flight_ranges(struct jet *q, struct jet_seq_set *set)
{
	for (uint32_t group = 1; group <= q->settings.groups_cnt; group++) {
		if (jet_fetch_backlogs(q, group) == -1)
			return -1;
		for (unsigned int i = 0; i < q->backlogs_cnt; i++) {
			const struct jet_backlog *backlog = &q->backlogs[i];
			struct range range = {
				offset_by_partition(i, backlog->ack_floor + 1),
				offset_by_partition(i, backlog->last_delivered),
			};

			if (backlog->ack_floor < backlog->last_delivered &&
			    append_range(set, range) == -1)
				return -1;
		}
	}
	if (set->cnt > 0)
		merge_ranges(set);
	return 0;
}

struct jet_seq_set *
jet_fetch_in_flight_set(struct jet *q)
{
	struct jet_seq_set *set = calloc(1, sizeof(*set));

	if (set != NULL && add_in_flight_ranges(q, set) == -1) {
		jet_seq_set_free(set);
		return NULL;
	}
	return set;
}

void
jet_seq_set_free(struct jet_seq_set *set)
{
	if (set != NULL)
		free(set->ranges);
	free(set);
}

static int
compare_with_range(const void *key, const void *member)
{
	const uint64_t *seq = key;
	const struct range *range = member;

	return (*seq > range->last) - (*seq < range->first);
}

bool
jet_seq_set_contains(const struct jet_seq_set *set, uint64_t seq)
{
	return set->cnt > 0 && bsearch(&seq, set->ranges, set->cnt,
	    sizeof(*set->ranges), compare_with_range) != NULL;
}

bool
jet_is_in_flight(const struct jet_seq_set *in_flight, unsigned int part,
    uint64_t seq)
{
	return jet_seq_set_contains(in_flight, offset_by_partition(part, seq));
}

/*
 * Return the number of the first note from seq on, if it is so old that the
 * server has forgotten its ids anyway.  Otherwise return 0.
 */
static uint64_t
find_expired_note(struct jet *q, uint64_t seq)
{
	int64_t window_ns =
	    (int64_t)json_get_u64(q->config, "duplicate_window");
	struct json_object *note;
	int64_t age_ns;

	if (jet_call_api(q, "STREAM.MSG.GET", q->side_stream,
	    "{\"seq\":%" PRIu64 ","
	    "\"next_by_subj\":\"dsqaside.%s.freed.*\"}", seq, q->name) == -1)
		return 0;
	note = json_get_member(q->answer, "message");
	age_ns = wall_now_ns() - jet_parse_time(json_get_text(note, "time"));
	if (age_ns - CLOCK_SKEW_NS < window_ns)
		return 0;
	return json_get_u64(note, "seq");
}

/* The search doubles its step, so a few requests find most expired notes. */
static void
remove_expired_notes(struct jet *q)
{
	char filter[JET_SUBJECT_MAX];
	uint64_t last = 0, step = 1, found, cnt;

	while ((found = find_expired_note(q, last + step)) > last) {
		last = found;
		step *= 2;
	}
	if (last == 0)
		return;
	snprintf(filter, sizeof(filter), "dsqaside.%s.freed.*", q->name);
	(void)jet_purge_matching(q, q->side_stream, filter, last + 1, &cnt);
}

static int
send_freed_note(struct jet_call *call, const char *reply)
{
	const struct range *ranges = call->arg, *range = &ranges[call->index];
	char subject[JET_SUBJECT_MAX];

	snprintf(subject, sizeof(subject), "dsqaside.%s.freed.%" PRIu64 "-%"
	    PRIu64, call->q->name, range->first, range->last);
	return connection_send_text(call->q->connection, subject, reply, "");
}

static int
check_note_stored(struct jet_call *call, struct received *received)
{
	return jet_parse_publish_ack(call->q, call->q->side_stream, received,
	    &(struct jet_publish_ack){ 0 });
}

static void
warn_ids_not_freed(struct jet *q)
{
	jet_warn_once(q, JET_WARN_IDS,
	    "%s; until dedup-time is over, the server "
	    "discards new messages with the same ids", queue_strerror(errno));
}

static void
store_freed_notes(struct jet *q, struct range *ranges, size_t cnt)
{
	struct jet_call call = { .arg = ranges, .cnt = cnt,
	    .send = send_freed_note, .on_answer = check_note_stored };

	if (jet_call_run(q, &call) == -1)
		warn_ids_not_freed(q);
	else
		remove_expired_notes(q);
}

void
jet_mark_id_range_reusable(struct jet *q, uint64_t first, uint64_t last)
{
	store_freed_notes(q, &(struct range){ first, last }, 1);
}

void
jet_mark_ids_reusable(struct jet *q, const uint64_t *seqs, size_t cnt)
{
	struct jet_seq_set set = { .cnt = cnt };

	if (cnt == 0)
		return;
	set.ranges = calloc(cnt, sizeof(*set.ranges));
	if (set.ranges == NULL) {
		warn_ids_not_freed(q);
		return;
	}
	for (size_t i = 0; i < cnt; i++)
		set.ranges[i] = (struct range){ seqs[i], seqs[i] };
	merge_ranges(&set);
	store_freed_notes(q, set.ranges, set.cnt);
	free(set.ranges);
}

int
jet_has_chained_consumer(struct jet *q)
{
	char subject[JET_SUBJECT_MAX];
	struct jet_raw_message note;

	snprintf(subject, sizeof(subject), CHAINED_FORMAT, q->name);
	return jet_fetch_from_side_stream(q, subject, &note);
}

void
jet_record_chained_consumer(struct jet *q)
{
	char subject[JET_SUBJECT_MAX];
	struct jet_publication note = { .stream = q->side_stream,
	    .subject = subject, .data = "" };

	snprintf(subject, sizeof(subject), CHAINED_FORMAT, q->name);
	if (jet_has_chained_consumer(q) == 0)
		(void)jet_store_message(q, &note, false);
}
