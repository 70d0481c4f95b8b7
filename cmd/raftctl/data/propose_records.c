/*
 * propose_records: append the records of standard input to the log, in batches.
 *
 * Each commit is confirmed to a qpop that writes the input, which only then
 * acknowledges the messages.  An unfinished record is confirmed as soon as the
 * input pauses, because qpop may send nothing more until then.  If that record
 * is never committed, it is saved in a file.
 */

#include <assert.h>
#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "data.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/signals.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/buf.h"
#include "lib/base/exits.h"
#include "lib/chain/confirm_stored_input.h"
#include "lib/chain/confirmed_offset.h"
#include "lib/chain/save_unstored_input.h"
#include "lib/raft/limits.h"

#define BATCH_CNT	500
#define BATCH_BYTES	262144
#define READ_SIZE	65536

struct proposal {
	struct arguments request;
	unsigned char *records[BATCH_CNT];
	size_t bytes;
	struct buf input;	/* These bytes are read, but in no batch yet. */
	uint64_t position;	/* The last record ends here in the input. */
};

static uint64_t proposed_cnt;
static bool is_proposing;

static void
rescue_input_and_print_count(void)
{
	const struct buf no_titles = { 0 };

	if (!is_proposing)
		return;
	save_unstored_input("raftctl", &no_titles);
	fprintf(stderr, "%s: proposed %" PRIu64 "\n", getprogname(),
	    proposed_cnt);
}

/*
 * Confirm to qpop all whole records so far, and unfinished_len further bytes.
 */
static void
confirm_input_to_qpop(const struct proposal *proposal, size_t unfinished_len)
{
	assert(proposal->request.cnt == 1);
	ctl_check_alloc(confirm_add_partial_record(0,
	    proposal->position + unfinished_len, proposal->input.data,
	    unfinished_len));
	confirm_submit_milestones();
}

static void
send_batch(struct client *client, struct proposal *proposal)
{
	redisReply *reply;

	if (proposal->request.cnt <= 1)
		return;
	reply = client_write(client, &proposal->request);
	reply_expect(reply, REDIS_REPLY_INTEGER, 0);
	freeReplyObject(reply);
	proposed_cnt += (uint64_t)proposal->request.cnt - 1;
	client_set_partly_done(client, true);
	for (int i = 1; i < proposal->request.cnt; i++)
		free(proposal->records[i - 1]);
	proposal->request.cnt = 1;
	proposal->bytes = 0;
	confirm_input_to_qpop(proposal, 0);
}

static void
add_record_to_batch(struct client *client, struct proposal *proposal,
    const struct frame_record *record)
{
	unsigned char *copy;

	if (proposal->request.cnt > BATCH_CNT - 1 ||
	    proposal->bytes + record->len > BATCH_BYTES)
		send_batch(client, proposal);
	if ((copy = malloc(record->len + 1)) == NULL)
		err(EX_OSERR, NULL);
	memcpy(copy, record->data, record->len);
	proposal->records[proposal->request.cnt - 1] = copy;
	arguments_add_bytes(&proposal->request, copy, record->len);
	proposal->bytes += record->len;
	proposal->position += record->used;
}

/*
 * qpop attributes a refusal to the first unconfirmed message, so commit the
 * records before the large one first.
 */
static _Noreturn void
refuse_large_record(struct client *client, struct proposal *proposal)
{
	if (confirm_is_wanted()) {
		send_batch(client, proposal);
		confirm_publish_bad_record();
	}
	errx(EX_DATAERR,
	    "the record is too long (limit: %d bytes)", FSM_VALUE_MAX);
}

/* Move all complete records from the input buffer into batches. */
static void
add_complete_records(struct client *client, struct proposal *proposal,
    struct frame_reader *reader, bool eof)
{
	struct buf *in = &proposal->input;
	struct frame_record record;
	size_t used = 0;
	int rc;

	while ((rc = frame_next(reader, in->data + used, in->len - used, eof,
	    &record)) == 1) {
		add_record_to_batch(client, proposal, &record);
		used += record.used;
	}
	if (rc == -1 && errno == EMSGSIZE)
		refuse_large_record(client, proposal);
	if (rc == -1)
		errx(EX_DATAERR, "the input ends within a record");
	buf_drop(in, used);
}

/* Wait for more input.  Return false at its end. */
static bool
read_input(struct buf *in)
{
	ssize_t got;

	ctl_check_alloc(buf_reserve(in, READ_SIZE));
	do {
		ctl_await_input(STDIN_FILENO);
		got = confirm_read_and_count_input(STDIN_FILENO,
		    in->data + in->len, READ_SIZE);
	} while (got == -1 && errno == EINTR);
	if (got == -1)
		err(EX_IOERR, "stdin");
	in->len += (size_t)got;
	return got > 0;
}

static bool
has_input_paused(void)
{
	struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };

	return poll(&input, 1, 0) == 0;
}

void
ctl_offer_confirms_to_qpop(void)
{
	mark_stdin_reader_as_raftctl();
	confirm_start_listening();
}

int
ctl_propose(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	static struct proposal proposal;
	struct frame_reader reader;

	ctl_require_operand_count(argc, argv, 0, 0);
	is_proposing = true;
	ctl_register_exit_report(rescue_input_and_print_count);
	arguments_add(&proposal.request, "PROPOSE");
	frame_reader_init(&reader, &opt->framing, FSM_VALUE_MAX);
	while (read_input(&proposal.input)) {
		add_complete_records(client, &proposal, &reader, false);
		if (!has_input_paused())
			continue;
		/* The input has paused, so do not wait for a full batch. */
		send_batch(client, &proposal);
		if (proposal.input.len > 0 && has_input_paused())
			confirm_input_to_qpop(&proposal, proposal.input.len);
	}
	if (proposal.input.len > 0 &&
	    confirm_is_last_record_torn(proposal.position))
		warnx("qpop ended in the middle of a record, which is not "
		    "proposed");
	else
		add_complete_records(client, &proposal, &reader, true);
	send_batch(client, &proposal);
	buf_release(&proposal.input);
	ctl_exit_if_signalled();
	is_proposing = false;
	return EX_OK;
}
