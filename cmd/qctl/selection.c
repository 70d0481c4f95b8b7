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

/* --- filtering by key, id and payload ------------------------------------ */

void
selection_init(struct selection *selection, const struct options *options,
    const struct queue *q)
{
	char text[256];
	int rc;

	*selection = (struct selection){ .options = options, .q = q };
	if (options->match == NULL)
		return;
	rc = regcomp(&selection->regex, options->match,
	    REG_EXTENDED | REG_NOSUB);
	if (rc != 0) {
		regerror(rc, &selection->regex, text, sizeof(text));
		errx(EX_USAGE, "-m %s: %s", options->match, text);
	}
	selection->has_regex = true;
}

void
selection_release(struct selection *selection)
{
	if (selection->has_regex)
		regfree(&selection->regex);
	selection->has_regex = false;
}

static bool
bytes_equal_text(const void *data, size_t len, const char *text)
{
	return data != NULL && strlen(text) == len &&
	    memcmp(data, text, len) == 0;
}

/* Compare -i with the message's id, or with its default id if it has none. */
static bool
has_selected_id(const struct selection *selection,
    const struct queue_message *message)
{
	char id[QUEUE_ID_MAX];

	if (message->id != NULL)
		return bytes_equal_text(message->id, message->id_len,
		    selection->options->id);
	queue_default_id(selection->q, message, id);
	return strcmp(id, selection->options->id) == 0;
}

static bool
payload_matches_regex(const struct selection *selection,
    const struct queue_message *message)
{
	/* The payload may hold a NUL, and does not end with one. */
	regmatch_t whole = { 0, (regoff_t)message->payload_len };

	errno = 0;
	if (regexec(&selection->regex, message->payload_len == 0 ? "" :
	    message->payload, 1, &whole, REG_STARTEND) == 0)
		return true;
	/* glibc also reports "no match" when it runs out of memory. */
	if (errno == ENOMEM)
		err(EX_OSERR, "-m: message %" PRIu64, message->seq);
	return false;
}

bool
selection_matches(const struct selection *selection,
    const struct queue_message *message)
{
	return (selection->options->key == NULL ||
	    bytes_equal_text(message->key, message->key_len,
	    selection->options->key)) &&
	    (selection->options->id == NULL ||
	    has_selected_id(selection, message)) &&
	    (!selection->has_regex ||
	    payload_matches_regex(selection, message));
}

/* --- sequence numbers among the operands --------------------------------- */

static int
compare_seqs(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

void
seqs_parse(struct seqs *seqs, int argc, char *argv[])
{
	size_t cnt = 0;

	*seqs = (struct seqs){ .cnt = (size_t)argc };
	if (argc == 0)
		return;
	if ((seqs->seq = calloc(seqs->cnt, sizeof(*seqs->seq))) == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < seqs->cnt; i++)
		if (num_u64(argv[i], 0, UINT64_MAX, &seqs->seq[i]) == -1)
			errx(EX_USAGE, "%s: not a sequence number", argv[i]);
	qsort(seqs->seq, seqs->cnt, sizeof(*seqs->seq), compare_seqs);
	for (size_t i = 1; i < seqs->cnt; i++)
		if (seqs->seq[i] != seqs->seq[cnt])
			seqs->seq[++cnt] = seqs->seq[i];
	seqs->cnt = cnt + 1;
}

void
seqs_release(struct seqs *seqs)
{
	free(seqs->seq);
	*seqs = (struct seqs){ 0 };
}

uint64_t
choose_output_limit(const struct options *options, const struct seqs *seqs,
    uint64_t default_limit)
{
	if (options->count != 0)
		return options->count;
	return options->all || seqs->cnt > 0 ? UINT64_MAX : default_limit;
}
