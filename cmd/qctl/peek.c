/* peek: show messages and leave them as they are. */

#include "qctl.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

static void
held_text(const struct held *h)
{
	char text[24];

	if (h->hold.lease_left_ns >= 0)
		fprintf(stderr, ", lease ends in %s", num_format_duration(
		    h->hold.lease_left_ns, text, sizeof(text)));
	for (size_t i = 0; i < h->cnt; i++)
		fprintf(stderr, "%s %ld (%s)", i == 0 ? ", held by" : ",",
		    (long)h->who[i].pid, h->who[i].name);
	if (h->hold.holder[0] != '\0' && h->cnt == 0)
		fprintf(stderr, ", holder not seen");
	if (h->hold.holder[0] != '\0' && h->unseen > 0)
		fprintf(stderr, " (%zu processes are not ours to look into)",
		    h->unseen);
	if (h->hold.fenced)
		fprintf(stderr, ", fenced");
}

struct peek {
	const struct options *o;
	const char *path;
	struct queue *q;
	uint32_t group;
};

/* -v: where the message stands, on stderr; it is itself written later. */
static void
describe(const struct queue *q, const struct queue_message *m,
    enum queue_state state, const struct held *held)
{
	char text[24];
	int64_t left = queue_due_left(q, m->ready_ns);

	fprintf(stderr, "%s: seq %" PRIu64 ", %s, attempt %" PRIu32 ", %zu bytes",
	    getprogname(), m->seq, state_name(state), m->attempt,
	    m->payload_len);
	if (state == QUEUE_DELAYED && left > 0)
		fprintf(stderr, ", due in %s",
		    num_format_duration(left, text, sizeof(text)));
	if (held != NULL)
		held_text(held);
	fprintf(stderr, "\n");
}

/* What the payload is read for comes first: m points into q. */
static void
show(const struct peek *p, const struct queue_message *m,
    enum queue_state state)
{
	struct json_writer *j = NULL;
	struct held held, *h = NULL;

	if (p->o->json) {
		j = start_message_json(p->q, m);
	} else {
		if (p->o->verbose)
			flush_output();
		put_record(p->o, m);
	}
	if (p->o->verbose && state == QUEUE_IN_FLIGHT &&
	    held_look(p->q, p->path, p->group, m->seq, &held))
		h = &held;
	if (j == NULL) {
		if (p->o->verbose)
			describe(p->q, m, state, h);
		return;
	}
	json_add_text(j, "state", state_name(state));
	if (h != NULL)
		held_json(j, h);
	put_json_record(p->o, j);
}

int
qctl_peek(const struct options *o, int argc, char *argv[])
{
	struct peek p = { .o = o, .path = argv[0] };
	struct queue_message m;
	enum queue_state state;
	struct seqs seqs;
	struct walk w;
	int status;
	uint64_t shown = 0, most;

	seqs_parse(&seqs, argc - 1, argv + 1);
	most = shown_at_most(o, &seqs, 1);
	p.q = open_queue(argv[0], QUEUE_READ);
	p.group = group_number(p.q, argv[0], o->group);
	walk_init(&w, o, p.q, argv[0], p.group, &seqs, UNFINISHED);
	for (; shown < most && walk_next(&w, &m, &state); shown++)
		show(&p, &m, state);
	flush_output();
	status = walk_status(&w);
	walk_release(&w);
	seqs_release(&seqs);
	queue_close(p.q);
	return status;
}
