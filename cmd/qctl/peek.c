/* peek: print messages without taking them. */

#include "qctl.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

static void
describe_holders(const struct hold_info *held)
{
	char text[24];

	if (held->hold.lease_left_ns >= 0)
		fprintf(stderr, ", lease ends in %s",
		    num_format_duration(held->hold.lease_left_ns, text,
		    sizeof(text)));
	for (size_t i = 0; i < held->cnt; i++)
		fprintf(stderr, "%s %ld (%s)", i == 0 ? ", held by" : ",",
		    (long)held->who[i].pid, held->who[i].name);
	if (held->hold.holder[0] != '\0' && held->cnt == 0)
		fprintf(stderr, ", holder not seen");
	if (held->hold.holder[0] != '\0' && held->unseen > 0)
		fprintf(stderr, " (%zu processes are not ours to look into)",
		    held->unseen);
	if (held->hold.fenced)
		fprintf(stderr, ", fenced");
}

struct peek {
	const struct options *options;
	const char *path;
	struct queue *q;
	uint32_t group;
};

/* For -v, print the message's state on standard error, before its payload. */
static void
describe_message(const struct queue *q, const struct queue_message *message,
    enum queue_state state, const struct hold_info *held)
{
	char text[24];
	int64_t left_ns = queue_due_left(q, message->ready_ns);

	fprintf(stderr, "%s: seq %" PRIu64 ", %s, attempt %" PRIu32
	    ", %zu bytes", getprogname(), message->seq, state_name(state),
	    message->attempt, message->payload_len);
	if (state == QUEUE_DELAYED && left_ns > 0)
		fprintf(stderr, ", due in %s",
		    num_format_duration(left_ns, text, sizeof(text)));
	if (held != NULL)
		describe_holders(held);
	fprintf(stderr, "\n");
}

/* The payload is copied first, because it points into a buffer of the queue. */
static void
print_message(const struct peek *peek, const struct queue_message *message,
    enum queue_state state)
{
	struct json_writer *json = NULL;
	struct hold_info found, *held = NULL;

	if (peek->options->json) {
		json = start_message_json(peek->q, message);
	} else {
		if (peek->options->verbose)
			flush_output();
		put_record(peek->options, message);
	}
	if (peek->options->verbose && state == QUEUE_IN_FLIGHT &&
	    find_hold_info(peek->q, peek->path, peek->group, message->seq,
	    &found))
		held = &found;
	if (json == NULL) {
		if (peek->options->verbose)
			describe_message(peek->q, message, state, held);
		return;
	}
	json_add_text(json, "state", state_name(state));
	if (held != NULL)
		add_hold_to_json(json, held);
	put_json_record(peek->options, json);
}

int
qctl_peek(const struct options *options, int argc, char *argv[])
{
	struct peek peek = { .options = options, .path = argv[0] };
	struct queue_message message;
	enum queue_state state;
	struct seqs seqs;
	struct walk walk;
	int status;
	uint64_t shown = 0, limit;

	seqs_parse(&seqs, argc - 1, argv + 1);
	limit = choose_output_limit(options, &seqs, 1);
	peek.q = open_queue(argv[0], QUEUE_READ);
	peek.group = find_group_or_exit(peek.q, argv[0], options->group);
	walk_init(&walk, options, peek.q, argv[0], peek.group, &seqs,
	    UNFINISHED);
	for (; shown < limit && walk_next(&walk, &message, &state); shown++)
		print_message(&peek, &message, state);
	flush_output();
	status = walk_exit_status(&walk);
	walk_release(&walk);
	seqs_release(&seqs);
	queue_close(peek.q);
	return status;
}
