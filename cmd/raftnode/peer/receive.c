/*
 * receive: read Raft messages from incoming connections.  The preamble, the
 * header and the payload are each read and checked, and then go to consensus/.
 * A malformed message closes the connection, and the sender reconnects.
 */

#include <sys/queue.h>

#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "message_decode.h"
#include "lib/base/exits.h"
#include "lib/service/log.h"

#define SENDERS_MAX	128

enum part { PREAMBLE, HEADER, PAYLOAD };

struct sender {
	LIST_ENTRY(sender) entry;
	struct peers *peers;
	struct stream *stream;
	uint64_t id;
	char address[CLUSTER_ADDRESS_MAX];
	enum part part;
	unsigned char preamble[MESSAGE_PREAMBLE];
	unsigned char *header, *payload; /* libraft takes over the payload. */
	size_t header_len;
	unsigned char *at;	/* The next byte is stored here. */
	size_t left;
	/* When the last message or header was delivered. */
	int64_t received_ns;
	struct raft_message message;
};

static LIST_HEAD(sender_set, sender) senders = LIST_HEAD_INITIALIZER(senders);
static size_t senders_cnt;

static void
expect_next_message(struct sender *sender)
{
	sender->part = PREAMBLE;
	sender->at = sender->preamble;
	sender->left = sizeof(sender->preamble);
	sender->received_ns = mono_now().ns;
	raft_free(sender->header);
	sender->header = sender->payload = NULL;
}

static void
close_incoming_connection(struct sender *sender)
{
	if (sender->part == PAYLOAD) {
		message_free_header(&sender->message);
		raft_free(sender->payload);
	}
	raft_free(sender->header);
	LIST_REMOVE(sender, entry);
	senders_cnt--;
	stream_close(sender->stream);
	free(sender);
}

/* --- parts --------------------------------------------------------------- */

static void
deliver_message(struct sender *sender)
{
	struct raft_message message = sender->message;

	message.server_address = sender->address;
	expect_next_message(sender);
	consensus_receive(sender->peers->consensus, &message);
}

/*
 * A long message can take longer than an election timeout, and heartbeats wait
 * behind it.  Its header without the entries is as good as one.
 */
static void
deliver_header_as_heartbeat(struct sender *sender)
{
	struct raft_message message = sender->message;
	int64_t now = mono_now().ns;

	if (sender->part != PAYLOAD || message.type != RAFT_APPEND_ENTRIES ||
	    now - sender->received_ns < sender->peers->heartbeat_ms * 1000000)
		return;
	sender->received_ns = now;
	message.server_address = sender->address;
	consensus_receive_header(sender->peers->consensus, &message);
}

static int
finish_preamble(struct sender *sender)
{
	if (message_decode_preamble(sender->preamble,
	    &sender->header_len) == -1)
		return -1;
	if ((sender->header = raft_malloc(sender->header_len)) == NULL)
		node_die(EX_OSERR, "out of memory");
	sender->part = HEADER;
	sender->at = sender->header;
	sender->left = sender->header_len;
	return 0;
}

static int
finish_header(struct sender *sender)
{
	size_t len;

	if (message_decode_header(sender->preamble, sender->header,
	    sender->header_len, sender->id, &sender->message, &len) == -1)
		return -1;
	if (len == 0) {
		deliver_message(sender);
		return 0;
	}
	if ((sender->payload = raft_malloc(len)) == NULL)
		node_die(EX_OSERR, "out of memory");
	sender->part = PAYLOAD;
	sender->at = sender->payload;
	sender->left = len;
	return 0;
}

static int
finish_payload(struct sender *sender)
{
	if (message_attach_payload(&sender->message, sender->payload) == 0) {
		deliver_message(sender);
		return 0;
	}
	raft_free(sender->payload);
	expect_next_message(sender);
	return -1;
}

static int
decode_completed_part(struct sender *sender)
{
	switch (sender->part) {
	case PREAMBLE:
		return finish_preamble(sender);
	case HEADER:
		return finish_header(sender);
	default:
		return finish_payload(sender);
	}
}

static void
on_read(void *arg, const unsigned char *data, size_t len)
{
	struct sender *sender = arg;

	for (size_t at = 0, n; at < len; at += n) {
		n = len - at < sender->left ? len - at : sender->left;
		sender->at = mempcpy(sender->at, data + at, n);
		sender->left -= n;
		if (sender->left == 0 && decode_completed_part(sender) == -1) {
			log_warn("peer_refused why=not_a_message id=%s",
			    sender->address);
			close_incoming_connection(sender);
			return;
		}
	}
	deliver_header_as_heartbeat(sender);
}

static void
on_ended(void *arg, bool half_closed)
{
	(void)half_closed;
	close_incoming_connection(arg);
}

/* --- opening and closing ------------------------------------------------- */

void
receive_adopt_connection(struct peers *peers, uint64_t id,
    struct stream *stream)
{
	static const struct stream_owner owner = { on_read, on_ended, NULL };
	struct sender *sender;

	if (senders_cnt >= SENDERS_MAX) {
		log_warn("peer_refused why=too_many");
		stream_close(stream);
		return;
	}
	if ((sender = calloc(1, sizeof(*sender))) == NULL)
		node_die(EX_OSERR, "out of memory");
	sender->peers = peers;
	sender->stream = stream;
	sender->id = id;
	(void)snprintf(sender->address, sizeof(sender->address), "n%llu",
	    (unsigned long long)id);
	LIST_INSERT_HEAD(&senders, sender, entry);
	senders_cnt++;
	expect_next_message(sender);
	stream_set_callbacks(stream, &owner, sender);
}

void
receive_stop(void)
{
	for (struct sender *sender = LIST_FIRST(&senders), *next;
	    sender != NULL; sender = next) {
		next = LIST_NEXT(sender, entry);
		close_incoming_connection(sender);
	}
}
