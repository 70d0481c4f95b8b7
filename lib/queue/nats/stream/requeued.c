/* requeued: see requeued.h. */

#include "requeued.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "stream.h"

#define NOTES_FORMAT	"dsqaside.%s.requeued."

int
requeued_note(struct jet *q, uint64_t old_seq, uint64_t new_seq)
{
	char subject[JET_SUBJECT_MAX];
	struct jet_letter note = { .stream = q->aside, .subject = subject,
	    .data = "" };

	snprintf(subject, sizeof(subject), NOTES_FORMAT "%" PRIu64 ".%" PRIu64,
	    q->name, old_seq, new_seq);
	if (jet_store(q, &note, true) == 0)
		return 0;
	/* Requeueing makes room among the dead letters, so it must go on. */
	if (errno != EAGAIN && errno != ENOSPC)
		return -1;
	jet_warn(q, JET_WARN_REQUEUED, "%s; qctl wait takes message %" PRIu64
	    " for finished", queue_why(errno), old_seq);
	return 0;
}

static uint64_t
parse_new_number(const char *subject)
{
	return strtoull(strrchr(subject, '.') + 1, NULL, 10);
}

/* Read the first note from position on whose last two words match. */
static int
read_note(struct jet *q, uint64_t position, const char *words,
    struct jet_form *note)
{
	if (jet_api(q, "STREAM.MSG.GET", q->aside, "{\"seq\":%" PRIu64 ","
	    "\"next_by_subj\":\"" NOTES_FORMAT "%s\"}", position, q->name,
	    words) == -1)
		return errno == ENOMSG ? 0 : -1;
	return jet_unpack(q, note);
}

int
requeued_follow(struct jet *q, uint64_t *seq)
{
	struct jet_form note;
	char words[32];
	int found;

	snprintf(words, sizeof(words), "%" PRIu64 ".*", *seq);
	found = read_note(q, 1, words, &note);
	if (found != 1)
		return found;
	/* A server that reuses numbers after a crash could make a circle. */
	if (parse_new_number(note.subject) <= *seq)
		return 0;
	*seq = parse_new_number(note.subject);
	return 1;
}

/*
 * Is the message stored or dead, under this number or a later one?  We look in
 * the order in which it moves, so that it cannot slip past us.
 */
static int
message_remains(struct jet *q, uint64_t seq)
{
	struct jet_form form;
	int found;

	do {
		found = jet_get(q, seq, "", &form);
		if (found == 0)
			found = jet_get_dead(q, 1, seq, &form);
		if (found != 0)
			return found;
		found = requeued_follow(q, &seq);
	} while (found == 1);
	return found;
}

int
requeued_sweep(struct jet *q, size_t limit)
{
	char subject[JET_SUBJECT_MAX];
	struct jet_form note;
	uint64_t position = 1, removed;

	for (size_t i = 0; i < limit; i++) {
		int found = read_note(q, position, "*.*", &note);

		if (found != 1)
			return found;
		position = note.seq + 1;
		(void)strlcpy(subject, note.subject, sizeof(subject));
		found = message_remains(q, parse_new_number(subject));
		if (found == 0)
			found = jet_discard(q, q->aside, subject, 0, &removed);
		if (found == -1)
			return -1;
	}
	return 0;
}
