/* selection: decide which messages the options and operands select. */

#include "qctl.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"

/* --- states -------------------------------------------------------------- */

static const struct {
	const char *name;
	enum queue_state state;
} states[] = {
	{ "ready", QUEUE_READY },
	{ "in-flight", QUEUE_IN_FLIGHT },
	{ "delayed", QUEUE_DELAYED },
	{ "dead", QUEUE_DEAD },
	{ "finished", QUEUE_FINISHED },
};

#define STATES_CNT	(sizeof(states) / sizeof(states[0]))

unsigned int
states_parse(const char *text)
{
	unsigned int bits = 0;
	size_t len, i;

	for (;; text += len + 1) {
		len = strcspn(text, ",");
		for (i = 0; i < STATES_CNT; i++)
			if (strlen(states[i].name) == len &&
			    strncmp(states[i].name, text, len) == 0)
				break;
		if (i == STATES_CNT)
			return 0;
		bits |= states[i].state;
		if (text[len] == '\0')
			return bits;
	}
}

const char *
state_name(enum queue_state state)
{
	for (size_t i = 0; i < STATES_CNT; i++)
		if (states[i].state == state)
			return states[i].name;
	return "?";
}

/* --- which messages ------------------------------------------------------ */

void
selection_init(struct selection *s, const struct options *o,
    const struct queue *q)
{
	char text[256];
	int rc;

	*s = (struct selection){ .o = o, .q = q };
	if (o->match == NULL)
		return;
	rc = regcomp(&s->regex, o->match, REG_EXTENDED | REG_NOSUB);
	if (rc != 0) {
		regerror(rc, &s->regex, text, sizeof(text));
		errx(EX_USAGE, "-m %s: %s", o->match, text);
	}
	s->has_regex = true;
}

void
selection_release(struct selection *s)
{
	if (s->has_regex)
		regfree(&s->regex);
	s->has_regex = false;
}

static bool
same(const void *data, size_t len, const char *text)
{
	return data != NULL && strlen(text) == len &&
	    memcmp(data, text, len) == 0;
}

/* An id of the user's, or else the one it has by default. */
static bool
same_id(const struct selection *s, const struct queue_message *m)
{
	char id[QUEUE_ID_MAX];

	if (m->id != NULL)
		return same(m->id, m->id_len, s->o->id);
	queue_default_id(s->q, m, id);
	return strcmp(id, s->o->id) == 0;
}

static bool
matches(const struct selection *s, const struct queue_message *m)
{
	/* The payload may hold a NUL, and does not end with one. */
	regmatch_t whole = { 0, (regoff_t)m->payload_len };

	errno = 0;
	if (regexec(&s->regex, m->payload_len == 0 ? "" : m->payload, 1,
	    &whole, REG_STARTEND) == 0)
		return true;
	/* The GNU library says "no match" to this, too. */
	if (errno == ENOMEM)
		err(EX_OSERR, "-m: message %" PRIu64, m->seq);
	return false;
}

bool
selected(const struct selection *s, const struct queue_message *m)
{
	return (s->o->key == NULL || same(m->key, m->key_len, s->o->key)) &&
	    (s->o->id == NULL || same_id(s, m)) &&
	    (!s->has_regex || matches(s, m));
}

/* --- sequence numbers among the operands --------------------------------- */

static int
ascending(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

void
seqs_parse(struct seqs *s, int argc, char *argv[])
{
	size_t cnt = 0;

	*s = (struct seqs){ .cnt = (size_t)argc };
	if (argc == 0)
		return;
	if ((s->seq = calloc(s->cnt, sizeof(*s->seq))) == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < s->cnt; i++)
		if (num_u64(argv[i], 0, UINT64_MAX, &s->seq[i]) == -1)
			errx(EX_USAGE, "%s: not a sequence number", argv[i]);
	qsort(s->seq, s->cnt, sizeof(*s->seq), ascending);
	for (size_t i = 1; i < s->cnt; i++)
		if (s->seq[i] != s->seq[cnt])
			s->seq[++cnt] = s->seq[i];
	s->cnt = cnt + 1;
}

void
seqs_release(struct seqs *s)
{
	free(s->seq);
	*s = (struct seqs){ 0 };
}

uint64_t
shown_at_most(const struct options *o, const struct seqs *seqs, uint64_t usual)
{
	if (o->count != 0)
		return o->count;
	return o->all || seqs->cnt > 0 ? UINT64_MAX : usual;
}
