/*
 * requeued_seq_map: store, follow and remove the notes that link old and new
 * numbers.
 */

#include "requeued_seq_map.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "stream.h"

#define NOTES_FORMAT	"dsqaside.%s.requeued."

int
requeued_store_mapping(struct jet *q, uint64_t old_seq, uint64_t new_seq)
{
	char subject[JET_SUBJECT_MAX];
	struct jet_publication note = { .stream = q->side_stream,
	    .subject = subject, .data = "" };

	snprintf(subject, sizeof(subject), NOTES_FORMAT "%" PRIu64 ".%" PRIu64,
	    q->name, old_seq, new_seq);
	if (jet_store_message(q, &note, true) == 0)
		return 0;
	/* The side stream is full.  Requeueing makes room in it, so go on. */
	if (errno != EAGAIN && errno != ENOSPC)
		return -1;
	jet_warn_once(q, JET_WARN_REQUEUED, "%s; qctl wait takes message %"
	    PRIu64 " for finished", queue_strerror(errno), old_seq);
	return 0;
}

static uint64_t
parse_new_number(const char *subject)
{
	return strtoull(strrchr(subject, '.') + 1, NULL, 10);
}

/*
 * Fetch the first note from position on whose "OLD.NEW" matches words.  Return
 * 1, 0 if there is none, or -1 on error.
 */
static int
fetch_next_mapping(struct jet *q, uint64_t position, const char *words,
    struct jet_raw_message *note)
{
	if (jet_call_api(q, "STREAM.MSG.GET", q->side_stream,
	    "{\"seq\":%" PRIu64 ","
	    "\"next_by_subj\":\"" NOTES_FORMAT "%s\"}", position, q->name,
	    words) == -1)
		return errno == ENOMSG ? 0 : -1;
	return jet_unpack_message(q, note);
}

int
requeued_find_new_seq(struct jet *q, uint64_t *seq)
{
	struct jet_raw_message note;
	char words[32];
	int found;

	snprintf(words, sizeof(words), "%" PRIu64 ".*", *seq);
	found = fetch_next_mapping(q, 1, words, &note);
	if (found != 1)
		return found;
	/* Numbers that the server reused after a crash could form a cycle. */
	if (parse_new_number(note.subject) <= *seq)
		return 0;
	*seq = parse_new_number(note.subject);
	return 1;
}

/*
 * Return 1 if the message is queued or dead, under this number or a later one,
 * 0 if it is gone, and -1 on error.  We check the places in the order in which
 * a message moves, so that we cannot miss it.
 */
static int
is_still_queued_or_dead(struct jet *q, uint64_t seq)
{
	struct jet_raw_message raw;
	int found;

	do {
		found = jet_fetch_message(q, seq, "", &raw);
		if (found == 0)
			found = jet_fetch_dead_letter(q, 1, seq, &raw);
		if (found != 0)
			return found;
		found = requeued_find_new_seq(q, &seq);
	} while (found == 1);
	return found;
}

int
requeued_prune_mappings(struct jet *q, size_t limit)
{
	char subject[JET_SUBJECT_MAX];
	struct jet_raw_message note;
	uint64_t position = 1, removed;

	for (size_t i = 0; i < limit; i++) {
		int found = fetch_next_mapping(q, position, "*.*", &note);

		if (found != 1)
			return found;
		position = note.seq + 1;
		(void)strlcpy(subject, note.subject, sizeof(subject));
		found = is_still_queued_or_dead(q, parse_new_number(subject));
		if (found == 0)
			found = jet_purge_matching(q, q->side_stream, subject,
			    0, &removed);
		if (found == -1)
			return -1;
	}
	return 0;
}
