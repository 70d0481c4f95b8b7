/*
 * arrive: what comes without having been asked for with a question of its own:
 * messages, ends of requests, and what the server tells of the stream.
 */

#include "wire.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/array.h"
#include "lib/num.h"

void
jet_notes_of(const struct jet *q, uint64_t seq, char subject[JET_SUBJECT_MAX])
{
	snprintf(subject, JET_SUBJECT_MAX, "dsqaside.%s.back.%" PRIu32 ".%"
	    PRIu64, q->name, q->group, seq);
}

int
jet_note_untried(struct jet *q, const struct jet_reply *r, const char *answer)
{
	char subject[JET_SUBJECT_MAX], id[64];
	const char *headers[] = { "Nats-Msg-Id", id, NULL };

	jet_notes_of(q, r->seq, subject);
	snprintf(id, sizeof(id), "%" PRIu32 "-%" PRIu64 "-%" PRIu64, q->group,
	    r->seq, r->delivered);
	return line_send(q->line, subject, answer, headers, "", 0);
}

void
jet_bounce(struct jet *q, const struct jet_reply *r)
{
	(void)jet_note_untried(q, r, NULL);
	(void)line_say(q->line, r->subject, NULL, "-NAK");
}

bool
jet_arrived(void *arg, struct line_msg *m)
{
	struct jet *q = arg;
	struct jet_reply r;

	if (jet_reply(line_reply(m), &r) == -1)
		return true;
	if (r.part >= q->parts_cnt)
		return false;
	atomic_store(&q->parts[r.part].waits, false);
	if (atomic_load(&q->hungry))
		return true;
	jet_bounce(q, &r);
	return false;
}

/* --- in our thread -------------------------------------------------------- */

static int
stash(struct jet *q, struct line_msg *m, const struct jet_reply *r)
{
	struct jet_part *p = &q->parts[r->part];
	size_t len;

	if (array_room(&q->stash, q->stash_cnt, &q->stash_cap, sizeof(*q->stash)) == -1)
		return -1;
	q->stash[q->stash_cnt++] = (struct jet_got){ m, *r };
	p->pending = r->pending;
	p->last = r->seq;
	p->again = r->delivered > 1;	/* those come before all others */
	(void)line_data(m, &len);
	p->size = (7 * p->size + len) / 8;
	p->ours = r->part > 0;
	p->met = true;
	p->silences = 0;
	if (p->asked > 0)
		p->asked--;
	return 0;
}

/*
 * From version 2.11 a cluster sends messages only after it has replicated their
 * delivery, so the end of a request may overtake them.  It says how many it lacks.
 */
static uint64_t
on_their_way(const struct jet *q, const struct jet_part *p, struct line_msg *end)
{
	const char *text = line_header(end, "Nats-Pending-Messages");
	uint64_t lacks = text == NULL ? p->asked : strtoull(text, NULL, 10);

	return q->version > 10 && lacks < p->asked ? p->asked - lacks : 0;
}

/*
 * The end of a request: "w3.0", or "p0" and its round, behind our inbox.  409
 * with "Exceeded": too many wait there already, and we try again later.
 */
static void
request_ended(struct jet *q, const char *word, struct line_msg *m)
{
	char *end;
	unsigned long part = strtoul(word + 1, &end, 10), round;
	const char *status = line_header(m, "Status"),
	    *why = line_header(m, "Description");
	struct jet_part *p;
	bool refused;

	round = *end == '.' ? strtoul(end + 1, NULL, 10) : 0;
	if (part >= q->parts_cnt || status == NULL)
		return;
	p = &q->parts[part];
	refused = strcmp(status, "409") == 0;
	if (*word == 'w') {
		p->asked = 0;
		if (refused && why != NULL && strncmp(why, "Exceeded", 8) == 0) {
			p->waits_end = mono_after(NUM_NS_PER_S);
			return;
		}
		atomic_store(&p->waits, false);
	} else if (round == p->round) {
		uint64_t coming = on_their_way(q, p, m);

		p->met = p->met || coming > 0;
		p->none = strcmp(status, "404") == 0 ||
		    strcmp(status, "408") == 0;
		if (p->none)
			p->pending = p->silences = 0;
		else if (!refused || (!p->met && p->asked == 1))
			p->silent = true;
		else if (!p->met)	/* it is larger than all we wanted */
			p->large = true;
		p->asked = coming;
	}
	/* A consumer that is not there: was the queue removed? */
	if (strcmp(status, "503") == 0 || (*word == 'w' && refused))
		q->stale = true;
}

void
jet_receive(struct jet *q, struct line_msg *m)
{
	const char *subject = line_subject(m);
	size_t len = strlen(q->inbox);
	struct jet_reply r;

	if (jet_reply(line_reply(m), &r) == 0) {
		if (r.part < q->parts_cnt && stash(q, m, &r) == 0)
			return;
	} else if (strncmp(subject, q->inbox, len) == 0) {
		if (subject[len] == 'w' || subject[len] == 'p')
			request_ended(q, subject + len, m);
	} else {
		q->stale = true;	/* the server tells of a change */
	}
	line_free(m);
}
