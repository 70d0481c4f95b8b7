/*
 * notes: the tries of a message, in the stream aside.
 *
 * The server counts deliveries, but many of them reach no command.  So the number
 * of tries is stored before a command starts, and stored again, one lower, if the
 * try does not count.  The last note holds, so one may be sent twice.  Its subject
 * has the message's time, because a server reuses numbers after a crash.
 */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/random.h"

#define TRIES	"dsqaside.%s.try.%" PRIu32 ".%u.%" PRIu64 "-%" PRId64
#define BUNCH	64U		/* notes of a partition that one purge removes */

int
jet_read_tries(struct jet *q, struct jet_held *h)
{
	struct jet_form f;
	int rc = h->r.delivered == 1 ? 0 : jet_get(q, q->aside, &f,
	    "{\"last_by_subj\":\"" TRIES "\"}", q->name, q->group, h->r.part,
	    h->r.seq, h->r.ts_ns);

	h->attempt = 1 + (rc == 1 ? (uint32_t)strtoul(f.data, NULL, 10) : 0);
	h->noted = rc == 1;
	return rc == -1 ? -1 : 0;
}

int
jet_note(struct jet *q, struct jet_held *h, bool tried, const char *answer)
{
	char subject[JET_SUBJECT_MAX], text[16];

	if (!tried && jet_note_untried(q, &h->r, h->started ? NULL : answer) == -1)
		return -1;
	if (!tried && !h->started)
		return 0;
	h->started = h->noted = true;
	snprintf(subject, sizeof(subject), TRIES, q->name, q->group, h->r.part,
	    h->r.seq, h->r.ts_ns);
	snprintf(text, sizeof(text), "%" PRIu32, h->attempt - !tried);
	return line_send(q->line, subject, answer, NULL, text, strlen(text));
}

/* A full account gets room only from its consumers, so they go on. */
int
jet_noted(struct jet *q, void *arg, size_t i, struct line_msg *m)
{
	struct jet_ahead a;
	int rc = jet_stored(q, q->aside, m, &a);

	(void)arg;
	(void)i;
	if (rc != JET_FAIL || (errno != EAGAIN && errno != ENOSPC))
		return rc;
	jet_warn(q, JET_WARN_TRIES, "tries are not counted: %s", queue_why(errno));
	return JET_DONE;
}

/*
 * Version 2.9 loads a whole file of the stream for each purge, unless a read has
 * just left it in memory.
 */
void
jet_forget(struct jet *q, const char *subject)
{
	char text[JET_SUBJECT_MAX + 24];

	snprintf(text, sizeof(text), "{\"last_by_subj\":\"%s\"}", subject);
	if (q->version == 9)
		(void)jet_send_api(q, "STREAM.MSG.GET", q->aside, text, NULL);
	snprintf(text, sizeof(text), "{\"filter\":\"%s\"}", subject);
	(void)jet_send_api(q, "STREAM.PURGE", q->aside, text, NULL);
}

void
jet_forget_tries(struct jet *q, const struct jet_held *h)
{
	char subject[JET_SUBJECT_MAX];

	/*
	 * A purge costs the server more than a message.  Within a partition the
	 * earlier messages are finished, too, so where room is no concern, purge
	 * now and then all but the last note, which may be the next message's.
	 */
	if (h->noted && h->r.part > 0 && json_u64(q->config, "max_bytes") == 0) {
		snprintf(subject, sizeof(subject), "{\"filter\":\"dsqaside.%s.try.%"
		    PRIu32 ".%u.*\",\"keep\":1}", q->name, q->group, h->r.part);
		if (random64() % BUNCH == 0)
			(void)jet_send_api(q, "STREAM.PURGE", q->aside, subject, NULL);
	} else if (h->noted) {
		snprintf(subject, sizeof(subject), TRIES, q->name, q->group,
		    h->r.part, h->r.seq, h->r.ts_ns);
		jet_forget(q, subject);
	}
	if (h->r.delivered > h->attempt) {
		jet_notes_of(q, h->r.seq, subject);
		jet_forget(q, subject);
	}
}

/* A note that was stored before the queue was empty is of a finished message. */
int
jet_sweep_notes(struct jet *q)
{
	static const char *const kinds[] = { "try", "back", "lease" };
	uint64_t last, cnt;

	if (jet_last_aside(q, &last) == -1 || jet_read(q) == -1)
		return -1;
	for (size_t i = 0; i < 3 && last > 0 && q->messages == 0; i++)
		if (jet_discard(q, q->aside, &cnt, "{\"filter\":\"dsqaside.%s.%s.>\","
		    "\"seq\":%" PRIu64 "}", q->name, kinds[i], last + 1) == -1)
			return -1;
	return 0;
}
