/*
 * ids: a note is an empty message on "dsqaside.NAME.freed.FIRST-LAST", so one
 * list of subjects gives all notes.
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

#define RELAY_FORMAT	"dsqaside.%s.relay"
#define CLOCK_SKEW_NS	(3600 * NUM_NS_PER_S)	/* from the server's clock */

struct range {
	uint64_t first, last;
};

struct jet_freed {
	struct range *ranges;		/* ascending and disjoint */
	size_t cnt, cap;
};

static int
append_range(struct jet_freed *freed, struct range range)
{
	if (array_room(&freed->ranges, freed->cnt, &freed->cap,
	    sizeof(range)) == -1)
		return -1;
	freed->ranges[freed->cnt++] = range;
	return 0;
}

/* The subject ends in a number, or in two with a dash between them. */
static int
add_range(void *arg, const char *subject)
{
	struct jet_freed *freed = arg;
	struct range range;
	char *end;

	range.first = strtoull(strrchr(subject, '.') + 1, &end, 10);
	range.last = range.first;
	if (*end == '-')
		range.last = strtoull(end + 1, NULL, 10);
	return append_range(freed, range);
}

static int
add_ranges(struct jet *q, struct jet_freed *freed, const char *kind)
{
	char filter[JET_SUBJECT_MAX];

	snprintf(filter, sizeof(filter), "dsqaside.%s.%s.>", q->name, kind);
	return jet_subjects(q, q->aside, filter, add_range, freed);
}

static int
compare_starts(const void *a, const void *b)
{
	const struct range *x = a, *y = b;

	return (x->first > y->first) - (x->first < y->first);
}

static void
merge_ranges(struct jet_freed *freed)
{
	struct range *ranges = freed->ranges;
	size_t at = 0;

	qsort(ranges, freed->cnt, sizeof(*ranges), compare_starts);
	for (size_t i = 1; i < freed->cnt; i++) {
		if (ranges[i].first <= ranges[at].last + 1)
			ranges[at].last = MAX(ranges[at].last, ranges[i].last);
		else
			ranges[++at] = ranges[i];
	}
	freed->cnt = at + 1;
}

struct jet_freed *
jet_freed_open(struct jet *q)
{
	struct jet_freed *freed = calloc(1, sizeof(*freed));

	if (freed == NULL)
		return NULL;
	if (add_ranges(q, freed, "dead") == -1 ||
	    add_ranges(q, freed, "freed") == -1) {
		jet_freed_close(freed);
		return NULL;
	}
	if (freed->cnt > 0)
		merge_ranges(freed);
	return freed;
}

/* The ranges of partitions overlap, so the set keeps them apart. */
static uint64_t
number_in_partition(unsigned int part, uint64_t seq)
{
	return part * (UINT64_MAX / (JET_PARTS_MAX + 1)) + seq;
}

static int
add_in_flight(struct jet *q, struct jet_freed *freed)
{
	for (uint32_t group = 1; group <= q->set.groups_cnt; group++) {
		if (jet_look_at_parts(q, group) == -1)
			return -1;
		for (unsigned int i = 0; i < q->parts_cnt; i++) {
			const struct jet_part *part = &q->parts[i];
			struct range range = {
				number_in_partition(i, part->floor + 1),
				number_in_partition(i, part->last),
			};

			if (part->floor < part->last &&
			    append_range(freed, range) == -1)
				return -1;
		}
	}
	if (freed->cnt > 0)
		merge_ranges(freed);
	return 0;
}

struct jet_freed *
jet_freed_open_in_flight(struct jet *q)
{
	struct jet_freed *freed = calloc(1, sizeof(*freed));

	if (freed != NULL && add_in_flight(q, freed) == -1) {
		jet_freed_close(freed);
		return NULL;
	}
	return freed;
}

void
jet_freed_close(struct jet_freed *freed)
{
	if (freed != NULL)
		free(freed->ranges);
	free(freed);
}

static int
compare_with_range(const void *key, const void *member)
{
	const uint64_t *seq = key;
	const struct range *range = member;

	return (*seq > range->last) - (*seq < range->first);
}

bool
jet_freed_has(const struct jet_freed *freed, uint64_t seq)
{
	return freed->cnt > 0 && bsearch(&seq, freed->ranges, freed->cnt,
	    sizeof(*freed->ranges), compare_with_range) != NULL;
}

bool
jet_is_in_flight(const struct jet_freed *in_flight, unsigned int part,
    uint64_t seq)
{
	return jet_freed_has(in_flight, number_in_partition(part, seq));
}

/*
 * Returns the number of the first note from seq on, if the server has forgotten
 * its ids by itself; otherwise 0.
 */
static uint64_t
find_expired_note(struct jet *q, uint64_t seq)
{
	int64_t window_ns = (int64_t)json_u64(q->config, "duplicate_window");
	struct json_object *note;
	int64_t age_ns;

	if (jet_api(q, "STREAM.MSG.GET", q->aside, "{\"seq\":%" PRIu64 ","
	    "\"next_by_subj\":\"dsqaside.%s.freed.*\"}", seq, q->name) == -1)
		return 0;
	note = json_get(q->answer, "message");
	age_ns = wall_now_ns() - jet_parse_time(json_text(note, "time"));
	if (age_ns - CLOCK_SKEW_NS < window_ns)
		return 0;
	return json_u64(note, "seq");
}

/* The steps double, so a few questions find most of the expired notes. */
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
	(void)jet_discard(q, q->aside, filter, last + 1, &cnt);
}

static int
send_note(struct jet_ask *ask, const char *reply)
{
	const struct range *ranges = ask->arg, *range = &ranges[ask->i];
	char subject[JET_SUBJECT_MAX];

	snprintf(subject, sizeof(subject),
	    "dsqaside.%s.freed.%" PRIu64 "-%" PRIu64, ask->q->name,
	    range->first, range->last);
	return line_say(ask->q->line, subject, reply, "");
}

static int
check_note_stored(struct jet_ask *ask, struct line_msg *m)
{
	return jet_stored(ask->q, ask->q->aside, m, &(struct jet_place){ 0 });
}

static void
warn_of_taken_ids(struct jet *q)
{
	jet_warn(q, JET_WARN_IDS, "%s; until dedup-time is over, the server "
	    "discards new messages with the same ids", queue_why(errno));
}

static void
store_notes(struct jet *q, struct range *ranges, size_t cnt)
{
	struct jet_ask ask = { .arg = ranges, .cnt = cnt, .send = send_note,
	    .answer = check_note_stored };

	if (jet_ask(q, &ask) == -1)
		warn_of_taken_ids(q);
	else
		remove_expired_notes(q);
}

void
jet_free_ids(struct jet *q, uint64_t first, uint64_t last)
{
	store_notes(q, &(struct range){ first, last }, 1);
}

void
jet_free_each_id(struct jet *q, const uint64_t *seqs, size_t cnt)
{
	struct jet_freed freed = { .cnt = cnt };

	if (cnt == 0)
		return;
	freed.ranges = calloc(cnt, sizeof(*freed.ranges));
	if (freed.ranges == NULL) {
		warn_of_taken_ids(q);
		return;
	}
	for (size_t i = 0; i < cnt; i++)
		freed.ranges[i] = (struct range){ seqs[i], seqs[i] };
	merge_ranges(&freed);
	store_notes(q, freed.ranges, freed.cnt);
	free(freed.ranges);
}

int
jet_has_relay(struct jet *q)
{
	char subject[JET_SUBJECT_MAX];
	struct jet_form note;

	snprintf(subject, sizeof(subject), RELAY_FORMAT, q->name);
	return jet_get_aside(q, subject, &note);
}

void
jet_note_relay(struct jet *q)
{
	char subject[JET_SUBJECT_MAX];
	struct jet_letter note = { .stream = q->aside, .subject = subject,
	    .data = "" };

	snprintf(subject, sizeof(subject), RELAY_FORMAT, q->name);
	if (jet_has_relay(q) == 0)
		(void)jet_store(q, &note, false);
}
