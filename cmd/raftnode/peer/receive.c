/*
 * receive: connections over which other nodes send libraft's messages.  Each
 * message is read in its parts, preamble, header and payload, into memory of
 * just that size, checked, and given to libraft.  What is no such message ends
 * the connection: the sender makes a new one.
 *
 * Small parts are read together, by way of a buffer; long ones where they
 * belong.
 */

#include <sys/queue.h>

#include <stdlib.h>
#include <string.h>

#include "lib/exits.h"
#include "lib/log.h"
#include "inside.h"
#include "message.h"

#define SENDERS_MAX	128

enum part { PREAMBLE, HEADER, PAYLOAD };

struct sender {
	LIST_ENTRY(sender) entry;
	struct peers *peers;
	uv_pipe_t *pipe;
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
	unsigned char buffer[4096];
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
on_closed(uv_handle_t *h)
{
	struct sender *s = h->data;

	free(s->pipe);
	free(s);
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
	uv_close((uv_handle_t *)s->pipe, on_closed);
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
on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *b)
{
	struct sender *s = h->data;
	size_t len = s->left < (1U << 30) ? s->left : 1U << 30;

	(void)suggested;
	if (len < sizeof(s->buffer))
		*b = uv_buf_init((char *)s->buffer, sizeof(s->buffer));
	else
		*b = uv_buf_init((char *)s->at, (unsigned int)len);
}

/* So much of the part has come: false when it is no message. */
static bool
came(struct sender *s, size_t len)
{
	s->at += len;
	s->left -= len;
	return s->left > 0 || part_done(s) == 0;
}

static bool
take(struct sender *s, size_t len)
{
	size_t at, n;

	for (at = 0; at < len; at += n) {
		n = len - at < s->left ? len - at : s->left;
		memcpy(s->at, s->buffer + at, n);
		if (!came(s, n))
			return false;
	}
	return true;
}

static void
on_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *b)
{
	struct sender *s = stream->data;

	if (nread == 0)
		return;
	if (nread < 0) {
		leave(s);
		return;
	}
	if (b->base == (char *)s->buffer ? take(s, (size_t)nread) :
	    came(s, (size_t)nread)) {
		sign_of_life(s);
		return;
	}
	log_warn("peer_refused why=not_a_message id=n%llu",
	    (unsigned long long)s->id);
	leave(s);
}

/* --- beginning and end --------------------------------------------------- */

void
receive_new(struct peers *p, uint64_t id, uv_pipe_t *pipe)
{
	struct sender *s;

	if (senders_cnt >= SENDERS_MAX) {
		log_warn("peer_refused why=too_many");
		uv_close((uv_handle_t *)pipe, (uv_close_cb)free);
		return;
	}
	if ((s = calloc(1, sizeof(*s))) == NULL)
		node_die(EX_OSERR, "out of memory");
	s->peers = p;
	s->pipe = pipe;
	s->id = id;
	(void)snprintf(s->address, sizeof(s->address), "n%llu",
	    (unsigned long long)id);
	pipe->data = s;
	LIST_INSERT_HEAD(&senders, s, entry);
	senders_cnt++;
	begin(s);
	if (uv_read_start((uv_stream_t *)pipe, on_alloc, on_read) != 0)
		leave(s);
}

void
receive_stop(void)
{
	struct sender *s;

	while ((s = LIST_FIRST(&senders)) != NULL)
		leave(s);
}
