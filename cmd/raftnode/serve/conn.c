/*
 * conn: read a client's requests, and send the replies in the same order, once
 * in each turn of the event loop.
 *
 * Back-pressure applies to each connection separately: one with large replies
 * may have only a few requests pending.  A client is disconnected only if it
 * has stopped reading and its replies take memory that others need.
 */

#include <sys/socket.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "serve.h"
#include "lib/base/exits.h"
#include "lib/os/sock.h"
#include "lib/service/log.h"

/* A buffer that is larger than this is freed once it is empty. */
#define KEEP_SIZE	((size_t)262144)
/* With more unsent bytes than this, a connection is not read. */
#define OUT_SLOW	(UINT64_C(1) << 20)
/* A reply up to this size is never refused for lack of memory. */
#define OUT_SHORT	1024U
#define ACCEPTS_MAX	64	/* connections in one turn of the loop */
#define STALLED_NS	INT64_C(10000000000)

/* --- slots --------------------------------------------------------------- */

struct slot *
slot_new(struct conn *conn)
{
	struct slot *slot = node_alloc(sizeof(*slot));

	slot->conn = conn;
	slot->is_active = true;
	slot->resp3 = conn->resp3;
	STAILQ_INSERT_TAIL(&conn->slots, slot, entry);
	conn->slots_cnt++;
	conn->active_cnt++;
	return slot;
}

static void
uncount_active_request(struct slot *slot)
{
	slot->conn->active_cnt -= slot->is_active;
	slot->is_active = false;
}

void
slot_mark_blocked(struct slot *slot, void (*abandon)(struct slot *),
    void *context)
{
	slot->abandon = abandon;
	slot->context = context;
	uncount_active_request(slot);
}

static void
schedule_flush(struct conn *conn)
{
	if (!conn->dirty && !conn->closing) {
		conn->dirty = true;
		TAILQ_INSERT_TAIL(&conn->node->dirty, conn, dirty_entry);
	}
}

static void
append_bytes(struct buf *buf, const void *data, size_t len)
{
	node_check_alloc(buf_put(buf, data, len));
}

/* Append a reply, or an error instead if too many replies are unsent. */
static void
append_reply_or_busy(const struct slot *slot, struct buf *buf, const void *data,
    size_t len)
{
	struct conn *conn = slot->conn;
	size_t at = buf->len;

	conn->answer_len -= conn->answer_len / 4;
	if (len > conn->answer_len)
		conn->answer_len = len;
	if (len > OUT_SHORT && conn->node->out_bytes + len > NODE_OUT_ALL) {
		data = slot->write ?
		    "-UNKNOWN too many answers are unread; perhaps done\r\n" :
		    "-BUSY too many answers are unread\r\n";
		len = strlen(data);
	}
	append_bytes(buf, data, len);
	if (slot->resp3)
		buf->len = at + resp_convert_to_v3(buf->data + at, len);
	conn->node->out_bytes += buf->len - at;
}

/* Move the finished replies at the head of the queue to the output buffer. */
static void
queue_ready_replies(struct conn *conn)
{
	struct slot *slot;

	while ((slot = STAILQ_FIRST(&conn->slots)) != NULL && slot->done) {
		STAILQ_REMOVE_HEAD(&conn->slots, entry);
		conn->slots_cnt--;
		conn->held -= slot->reply.len;
		append_bytes(&conn->out, slot->reply.data, slot->reply.len);
		buf_release(&slot->reply);
		free(slot);
	}
	schedule_flush(conn);
}

/* Queue a detached slot again, after a line that announces its ticket. */
static void
requeue_deferred_reply(struct slot *s)
{
	struct conn *conn = s->conn;
	struct slot *label = slot_new(conn);

	node_check_alloc(buf_printf(&label->reply,
	    SLOT_RESULT "%" PRIu64 "\r\n", s->ticket));
	uncount_active_request(label);
	label->done = true;
	conn->held += label->reply.len;
	conn->node->out_bytes += label->reply.len;
	STAILQ_REMOVE(&conn->detached, s, slot, entry);
	STAILQ_INSERT_TAIL(&conn->slots, s, entry);
	queue_ready_replies(conn);
}

void
slot_reply(struct slot *slot, const void *data, size_t len)
{
	struct resp_arg reply = { data, len };
	struct conn *conn;

	if (slot == NULL)
		return;
	if (slot->answered != NULL)
		slot->answered(slot, &reply);
	if ((conn = slot->conn) == NULL) {
		free(slot);
		return;
	}
	uncount_active_request(slot);
	if (conn->delayed == slot)
		conn->delayed = NULL;
	if (slot->ticket != 0)
		requeue_deferred_reply(slot);
	if (slot == STAILQ_FIRST(&conn->slots)) {
		STAILQ_REMOVE_HEAD(&conn->slots, entry);
		conn->slots_cnt--;
		append_reply_or_busy(slot, &conn->out, reply.data, reply.len);
		free(slot);
		queue_ready_replies(conn);
		return;
	}
	slot->done = true;
	append_reply_or_busy(slot, &slot->reply, reply.data, reply.len);
	conn->held += slot->reply.len;
}

struct slot *
slot_defer_reply(struct slot *slot, uint64_t ticket)
{
	struct slot *later = node_alloc(sizeof(*later));

	later->conn = slot->conn;
	later->write = slot->write;
	later->ticket = ticket;
	STAILQ_INSERT_TAIL(&slot->conn->detached, later, entry);
	slot->conn->slots_cnt++;
	slot_reply(slot, SLOT_LATER, strlen(SLOT_LATER));
	return later;
}

void
slot_reply_error(struct slot *slot, const char *text)
{
	struct buf buf = { 0 };

	node_check_alloc(buf_printf(&buf, "-%s\r\n", text));
	slot_reply(slot, buf.data, buf.len);
	buf_release(&buf);
}

void
conn_reply(struct conn *conn, const void *data, size_t len)
{
	slot_reply(slot_new(conn), data, len);
}

void
conn_reply_buf(struct conn *conn, struct buf *reply)
{
	conn_reply(conn, reply->data, reply->len);
	buf_release(reply);
}

void
conn_reply_raw(struct conn *conn, const char *text)
{
	conn_reply(conn, text, strlen(text));
}

void
conn_reply_bulk(struct conn *conn, const void *data, size_t len)
{
	struct buf buf = { 0 };

	node_check_alloc(resp_bulk(&buf, data, len));
	conn_reply_buf(conn, &buf);
}

void
conn_reply_error(struct conn *conn, const char *text)
{
	conn->multi.has_error |= conn->multi.open;
	slot_reply_error(slot_new(conn), text);
}

/* --- writing ------------------------------------------------------------- */

static void
on_drained(void *arg)
{
	struct conn *conn = arg;

	conn->node->out_bytes -= conn->writing;
	conn->writing = 0;
	schedule_flush(conn);
}

static void
flush_output(struct conn *conn)
{
	conn->dirty = false;
	TAILQ_REMOVE(&conn->node->dirty, conn, dirty_entry);
	if (conn->closing || conn->writing > 0)
		return;
	if (!stream_write(conn->stream, conn->out.data, conn->out.len)) {
		conn_close(conn);
		return;
	}
	conn->writing = stream_count_unsent(conn->stream);
	conn->node->out_bytes = conn->node->out_bytes - conn->out.len +
	    conn->writing;
	conn->out.len = 0;
	if (conn->out.cap > KEEP_SIZE)
		buf_release(&conn->out);
	if (conn->ending && conn->slots_cnt == 0 && conn->writing == 0)
		conn_close(conn);
}

static void
conn_free(struct conn *conn)
{
	buf_release(&conn->in);
	buf_release(&conn->out);
	free(conn);
}

void
conn_flush_all(struct node *node)
{
	struct conn *conn, *next;

	while ((conn = TAILQ_FIRST(&node->dirty)) != NULL)
		flush_output(conn);
	/*
	 * Free closed connections only here, where no caller can still use
	 * them.
	 */
	for (conn = TAILQ_FIRST(&node->closed); conn != NULL; conn = next) {
		next = TAILQ_NEXT(conn, dirty_entry);
		conn_free(conn);
	}
	TAILQ_INIT(&node->closed);
}

/* When reply memory is scarce, close the clients that have stopped reading. */
void
conn_close_stalled(struct node *node)
{
	int64_t now = mono_now().ns;
	struct conn *conn, *next;
	size_t unread;

	for (conn = LIST_FIRST(&node->conns); conn != NULL; conn = next) {
		next = LIST_NEXT(conn, entry);
		unread = conn->out.len + stream_count_unsent(conn->stream);
		if (unread != conn->unread || unread <= OUT_SLOW ||
		    conn->peer) {
			conn->unread = unread;
			conn->progress_ns = now;
		} else if (now - conn->progress_ns > STALLED_NS &&
		    node->out_bytes > NODE_OUT_ALL / 2) {
			log_warn("client_closed id=%llu why=unread_replies",
			    (unsigned long long)conn->id);
			conn_close(conn);
		}
	}
}

/* --- reading ------------------------------------------------------------- */

static bool
is_at_reply_limit(const struct conn *conn)
{
	return conn->slots_cnt >= NODE_SLOTS_MAX ||
	    conn->held + conn->active_cnt * conn->answer_len >= NODE_OUT_MAX ||
	    conn->out.len + conn->writing > OUT_SLOW;
}

static bool
must_stop_reading(const struct conn *conn)
{
	return is_at_reply_limit(conn) || conn->paused ||
	    conn->delayed != NULL || conn->node->entry_full ||
	    conn->node->closing || conn->node->script_is_starving ||
	    (conn->node->leaving && !conn->peer);
}

static void
stop_reading(struct conn *conn)
{
	if (conn->stopped)
		return;
	conn->stopped = true;
	conn->stopped_ms = conn->node->polled_ms;
	TAILQ_INSERT_TAIL(&conn->node->stopped, conn, stopped_entry);
	stream_pause(conn->stream, true);
}

/*
 * Skip a connection that only its own client holds up, by reading no answers or
 * by waiting for an event, because that may last for ever.
 */
int64_t
conn_unread_since_ms(const struct node *node)
{
	const struct conn *conn;

	TAILQ_FOREACH(conn, &node->stopped, stopped_entry)
		if (conn->active_cnt > 0 || !is_at_reply_limit(conn))
			return conn->stopped_ms;
	return node->polled_ms;
}

static void
run_buffered_requests(struct conn *conn)
{
	size_t used = 0, len;

	while (!conn->closing && !conn->ending && used < conn->in.len) {
		if (must_stop_reading(conn)) {
			stop_reading(conn);
			break;
		}
		len = conn->node->take_request(conn, conn->in.data + used,
		    conn->in.len - used);
		if (len == 0)
			break;
		used += len;
	}
	if (conn->closing)
		return;
	if (conn->role != ROLE_STRANGER)
		stream_mark_authenticated(conn->stream);
	buf_drop(&conn->in, used);
	if (conn->in.len == 0 && conn->in.cap > KEEP_SIZE)
		buf_release(&conn->in);
}

static void
abandon_blocked_requests(struct conn *conn)
{
	struct slot *slot = STAILQ_FIRST(&conn->slots);
	void (*abandon)(struct slot *);

	while (slot != NULL) {
		if ((abandon = slot->abandon) == NULL) {
			slot = STAILQ_NEXT(slot, entry);
			continue;
		}
		slot->abandon = NULL;
		/* This frees the slot and perhaps others, so start over. */
		abandon(slot);
		slot = STAILQ_FIRST(&conn->slots);
	}
}

/* A half-closed connection stays open until its replies have been sent. */
static void
on_ended(void *arg, bool half_closed)
{
	struct conn *conn = arg;

	if (!half_closed) {
		conn_close(conn);
		return;
	}
	conn->ending = true;
	abandon_blocked_requests(conn);
	schedule_flush(conn);
}

static void
on_read(void *arg, const unsigned char *data, size_t len)
{
	struct conn *conn = arg;

	/*
	 * After a stall, drop the requests of a client that has left.  It may
	 * have sent newer writes to another node meanwhile.
	 */
	if (node_was_stalled(conn->node) &&
	    stream_has_remote_closed(conn->stream)) {
		log_warn("client_closed id=%llu why=too_late",
		    (unsigned long long)conn->id);
		conn_close(conn);
	} else if (buf_put(&conn->in, data, len) == -1) {
		conn_close(conn);
	} else {
		run_buffered_requests(conn);
	}
}

bool
conn_resume_all(struct node *node)
{
	struct conn *conn, *next;
	bool any = false;

	for (conn = TAILQ_FIRST(&node->stopped); conn != NULL; conn = next) {
		next = TAILQ_NEXT(conn, stopped_entry);
		if (must_stop_reading(conn))
			continue;
		TAILQ_REMOVE(&node->stopped, conn, stopped_entry);
		conn->stopped = false;
		run_buffered_requests(conn);
		if (!conn->stopped && !conn->closing && !conn->ending)
			stream_pause(conn->stream, false);
		any = true;
	}
	return any;
}

/* --- opening and closing ------------------------------------------------- */

struct conn *
conn_new(struct node *node, struct stream *stream, bool peer)
{
	static const struct stream_owner owner = { on_read, on_ended,
	    on_drained };
	struct conn *conn = node_alloc(sizeof(*conn));

	conn->node = node;
	conn->stream = stream;
	conn->peer = peer;
	conn->role = ROLE_ADMIN;
	conn->id = ++node->next_conn;
	conn->answer_len = FSM_VALUE_MAX; /* Assume large replies at first. */
	STAILQ_INIT(&conn->slots);
	STAILQ_INIT(&conn->detached);
	LIST_INSERT_HEAD(&node->conns, conn, entry);
	node->conns_cnt++;
	stream_set_callbacks(stream, &owner, conn);
	return conn;
}

static void
refuse_connection(struct stream *stream, const char *text)
{
	/*
	 * A new socket accepts this short text at once.  TLS clients do not get
	 * it.
	 */
	(void)stream_write(stream, text, strlen(text));
	stream_close(stream);
}

/* Refusals are not logged, because clients retry many times a second. */
bool
conn_admit_within_limit(const struct node *node, struct stream *stream)
{
	if (node->conns_cnt < node->conns_max ||
	    stream_evict_unauthenticated(STREAM_CLIENT, "too_many"))
		return true;
	refuse_connection(stream, "-BUSY too many connections\r\n");
	return false;
}

void
conn_accept(struct node *node, int listener, bool tcp)
{
	struct sock_peer who = { 0 };
	bool needs_password = tcp && node_needs_password(node);
	int fd, i;

	for (i = 0; i < ACCEPTS_MAX && (fd = sock_accept(listener)) != -1;
	    i++) {
		struct stream *stream = stream_open(fd, STREAM_CLIENT, tcp,
		    needs_password);

		if (tcp ? sock_tcp_set_client_timeouts(fd) == -1 :
		    sock_check_peer_user(fd, false, &who) == -1) {
			log_warn("client_refused uid=%ju",
			    (uintmax_t)who.uid);
			refuse_connection(stream,
			    "-NOPERM this node serves its own user\r\n");
		} else if (conn_admit_within_limit(node, stream)) {
			struct conn *conn = conn_new(node, stream, false);
			socklen_t len = sizeof(conn->local_address);

			conn->needs_password = needs_password;
			if (needs_password)
				conn->role = ROLE_STRANGER;
			if (tcp)
				(void)getsockname(fd,
				    (struct sockaddr *)&conn->local_address,
				    &len);
		}
	}
}

void
conn_close(struct conn *conn)
{
	struct slot *slot;

	if (conn->closing)
		return;
	conn->closing = true;
	buf_release(&conn->multi.txn.body);
	if (conn->dirty) {
		conn->dirty = false;
		TAILQ_REMOVE(&conn->node->dirty, conn, dirty_entry);
	}
	if (conn->stopped) {
		conn->stopped = false;
		TAILQ_REMOVE(&conn->node->stopped, conn, stopped_entry);
	}
	LIST_REMOVE(conn, entry);
	conn->node->conns_cnt--;
	conn->node->out_bytes -= conn->out.len + conn->writing;
	STAILQ_CONCAT(&conn->slots, &conn->detached);
	/*
	 * An unanswered slot stays with its owner, and is freed by
	 * slot_reply().
	 */
	while ((slot = STAILQ_FIRST(&conn->slots)) != NULL) {
		STAILQ_REMOVE_HEAD(&conn->slots, entry);
		if (slot->done) {
			conn->node->out_bytes -= slot->reply.len;
			buf_release(&slot->reply);
			free(slot);
			continue;
		}
		slot->conn = NULL;
		if (slot->abandon != NULL)
			slot->abandon(slot);
	}
	stream_close(conn->stream);
	TAILQ_INSERT_TAIL(&conn->node->closed, conn, dirty_entry);
}
