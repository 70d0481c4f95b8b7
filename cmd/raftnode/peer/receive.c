/*
 * receive: connections over which other nodes send libraft's messages.  Each
 * message is read in its parts, preamble, header and payload, into memory of
 * just that size, checked, and given to libraft.  What is no such message ends
 * the connection: the sender makes a new one.
 */

#include <sys/queue.h>

#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "message.h"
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
	unsigned char *header, *payload;	/* payload is libraft's in the end */
	size_t header_len;
	unsigned char *at;	/* where the part goes on */
	size_t left;
	int64_t heard_ns;	/* the message began then, or had a sign of life */
	struct raft_message message;
};

static LIST_HEAD(sender_set, sender) senders = LIST_HEAD_INITIALIZER(senders);
static size_t senders_cnt;

static void
begin(struct sender *s)
{
	s->part = PREAMBLE;
	s->at = s->preamble;
	s->left = sizeof(s->preamble);
	s->heard_ns = mono_now().ns;
	raft_free(s->header);
	s->header = s->payload = NULL;
}

static void
leave(struct sender *s)
{
	if (s->part == PAYLOAD) {
		message_drop(&s->message);
		raft_free(s->payload);
	}
	raft_free(s->header);
	LIST_REMOVE(s, entry);
	senders_cnt--;
	stream_close(s->stream);
	free(s);
}

/* --- parts --------------------------------------------------------------- */

static void
deliver(struct sender *s)
{
	struct raft_message m = s->message;

	m.server_address = s->address;
	begin(s);
	consensus_receive(s->peers->consensus, &m);
}

/*
 * A long message can take longer than an election timeout, and heartbeats wait
 * behind it.  Its header without the entries is as good as one.
 */
static void
sign_of_life(struct sender *s)
{
	struct raft_message m = s->message;
	int64_t now = mono_now().ns;

	if (s->part != PAYLOAD || m.type != RAFT_APPEND_ENTRIES ||
	    now - s->heard_ns < s->peers->heartbeat_ms * 1000000)
		return;
	s->heard_ns = now;
	m.server_address = s->address;
	consensus_receive_header(s->peers->consensus, &m);
}

static int
preamble_done(struct sender *s)
{
	if (message_preamble(s->preamble, &s->header_len) == -1)
		return -1;
	if ((s->header = raft_malloc(s->header_len)) == NULL)
		node_die(EX_OSERR, "out of memory");
	s->part = HEADER;
	s->at = s->header;
	s->left = s->header_len;
	return 0;
}

static int
header_done(struct sender *s)
{
	size_t len;

	if (message_header(s->preamble, s->header, s->header_len, s->id,
	    &s->message, &len) == -1)
		return -1;
	if (len == 0) {
		deliver(s);
		return 0;
	}
	if ((s->payload = raft_malloc(len)) == NULL)
		node_die(EX_OSERR, "out of memory");
	s->part = PAYLOAD;
	s->at = s->payload;
	s->left = len;
	return 0;
}

static int
payload_done(struct sender *s)
{
	if (message_payload(&s->message, s->payload) == 0) {
		deliver(s);
		return 0;
	}
	raft_free(s->payload);
	begin(s);
	return -1;
}

static int
part_done(struct sender *s)
{
	switch (s->part) {
	case PREAMBLE:
		return preamble_done(s);
	case HEADER:
		return header_done(s);
	default:
		return payload_done(s);
	}
}

static void
on_read(void *arg, const unsigned char *data, size_t len)
{
	struct sender *s = arg;

	for (size_t at = 0, n; at < len; at += n) {
		n = len - at < s->left ? len - at : s->left;
		s->at = mempcpy(s->at, data + at, n);
		s->left -= n;
		if (s->left == 0 && part_done(s) == -1) {
			log_warn("peer_refused why=not_a_message id=%s", s->address);
			leave(s);
			return;
		}
	}
	sign_of_life(s);
}

static void
on_ended(void *arg, bool half)
{
	(void)half;
	leave(arg);
}

/* --- beginning and end --------------------------------------------------- */

void
receive_new(struct peers *p, uint64_t id, struct stream *stream)
{
	static const struct stream_owner owner = { on_read, on_ended, NULL };
	struct sender *s;

	if (senders_cnt >= SENDERS_MAX) {
		log_warn("peer_refused why=too_many");
		stream_close(stream);
		return;
	}
	if ((s = calloc(1, sizeof(*s))) == NULL)
		node_die(EX_OSERR, "out of memory");
	s->peers = p;
	s->stream = stream;
	s->id = id;
	(void)snprintf(s->address, sizeof(s->address), "n%llu",
	    (unsigned long long)id);
	LIST_INSERT_HEAD(&senders, s, entry);
	senders_cnt++;
	begin(s);
	stream_own(stream, &owner, s);
}

void
receive_stop(void)
{
	for (struct sender *s = LIST_FIRST(&senders), *next; s != NULL; s = next) {
		next = LIST_NEXT(s, entry);
		leave(s);
	}
}
