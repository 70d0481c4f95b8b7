/*
 * send: libraft's messages on their way out.  They are corrected, counted and
 * bounded for each peer, and long ones are sent in parts.
 */

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

/* One message carries about this many bytes of entries. */
#define PART_BYTES	(UINT64_C(4) << 20)
#define SENDING_MAX	128	/* messages on their way to a peer */
/* The entries that are queued for one peer have about this size at most. */
#define SENDING_BYTES	(UINT64_C(16) << 20)

struct sending {
	struct raft_io_send *req;	/* NULL once cb has been called. */
	raft_io_send_cb cb;
	struct peer *peer;
	bool has_entries;
	unsigned int parts;	/* The number of parts still being sent. */
	STAILQ_ENTRY(sending) entry;
};

struct part {
	struct raft_io_send inner;
	struct sending *sending;
	size_t data_len;
	/* These are copies, and their data follows in the same allocation. */
	struct raft_entry entries[];
};

static void
finish_sending(struct sending *sending, int status)
{
	assert(sending->parts == 0 && sending->peer->sending > 0);
	sending->peer->sending--;
	if (status != 0 && sending->has_entries) {
		sending->peer->unreachable = true;
		inflight_reset(&sending->peer->inflight);
	}
	if (sending->req != NULL)
		sending->cb(sending->req, status);
	raft_free(sending);
}

static void
on_part_sent(struct raft_io_send *inner, int status)
{
	struct part *part = inner->data;
	struct sending *sending = part->sending;

	sending->peer->sending_bytes -= part->data_len;
	free(part);
	if (--sending->parts == 0)
		finish_sending(sending, status);
}

static struct part *
part_new(const struct raft_entry *entries, unsigned int cnt)
{
	size_t len = sizeof(struct part) + cnt * sizeof(*entries);
	size_t data_len = 0;
	unsigned char *data;
	struct part *part;

	for (unsigned int i = 0; i < cnt; i++)
		data_len += entries[i].buf.len;
	if ((part = malloc(len + data_len)) == NULL)
		return NULL;
	part->data_len = data_len;
	data = (unsigned char *)&part->entries[cnt];
	for (unsigned int i = 0; i < cnt; i++) {
		part->entries[i] = entries[i];
		part->entries[i].buf.base = data;
		if (entries[i].buf.len > 0)
			memcpy(data, entries[i].buf.base, entries[i].buf.len);
		data += entries[i].buf.len;
	}
	return part;
}

static int
send_part(struct consensus *c, struct sending *sending,
    const struct raft_message *message)
{
	struct raft_message m = *message;
	struct raft_append_entries *append = &m.append_entries;
	struct part *part = m.type == RAFT_APPEND_ENTRIES ?
	    part_new(append->entries, append->n_entries) : part_new(NULL, 0);
	int rv;

	if (part == NULL)
		return RAFT_NOMEM;
	if (m.type == RAFT_APPEND_ENTRIES)
		append->entries = part->entries;
	part->inner.data = part;
	part->sending = sending;
	rv = c->real_io.send(c->host.disk.io, &part->inner, &m, on_part_sent);
	if (rv != 0) {
		free(part);
		return rv;
	}
	sending->parts++;
	sending->peer->sending_bytes += part->data_len;
	return 0;
}

/*
 * Count the entries that fit the peer's queue; the last may exceed the limit.
 */
static unsigned int
count_entries_fitting_queue(const struct peer *peer,
    const struct raft_append_entries *append)
{
	size_t len = peer->sending_bytes;
	unsigned int cnt = 0;

	while (cnt < append->n_entries && len < SENDING_BYTES)
		len += append->entries[cnt++].buf.len;
	return cnt;
}

/*
 * Count the entries of the next part.  A change of members starts a new part.
 */
static unsigned int
count_part_entries(const struct consensus *c, const struct raft_entry *entries,
    unsigned int cnt)
{
	uint64_t len = 0;

	for (unsigned int i = 0; i < cnt; i++) {
		len += entries[i].buf.len;
		if (i > 0 &&
		    (len > PART_BYTES ||
		    (entries[i].type == RAFT_CHANGE &&
		    works_around(c, FAULT_OLD_CHANGE_INDEX))))
			return i;
	}
	return cnt;
}

/*
 * Hold back a change of members that leaves one voter, until that voter has
 * stored it.  libraft sends it again later, as after a lost message.
 */
static unsigned int
count_sendable_entries(const struct raft *raft,
    const struct raft_append_entries *append)
{
	raft_index change = raft->configuration_uncommitted_index;

	if (change <= raft->last_stored ||
	    members_count_voters(&raft->configuration) != 1 ||
	    change <= append->prev_log_index ||
	    change > append->prev_log_index + append->n_entries)
		return append->n_entries;
	return (unsigned int)(change - append->prev_log_index - 1);
}

/*
 * libraft limits the number of entries in a message, but not their length, and
 * a node refuses a message that is too long.  So the entries leave in several
 * messages, each of which follows the one before.
 *
 * Entries are not copied again and again for a node that is down: it must
 * answer a heartbeat first.
 */
static void
send_parts(struct consensus *c, struct sending *sending,
    struct raft_message *message)
{
	struct raft_append_entries *append = &message->append_entries;
	raft_index match = 0;
	unsigned int left;

	(void)raft_match_index(&c->raft, message->server_id, &match);
	if (works_around(c, FAULT_LONE_DEMOTION))
		append->n_entries = count_sendable_entries(&c->raft, append);
	if (sending->peer->unreachable)
		append->n_entries = 0;
	if (works_around(c, FAULT_SENT_AGAIN))
		inflight_skip_sent(&sending->peer->inflight, append, match);
	append->n_entries = count_entries_fitting_queue(sending->peer, append);
	inflight_record_sent(&sending->peer->inflight, append);
	left = append->n_entries;
	sending->has_entries = left > 0;
	do {
		append->n_entries = count_part_entries(c, append->entries,
		    left);
		if (send_part(c, sending, message) != 0 ||
		    append->n_entries == 0)
			return;
		append->prev_log_index += append->n_entries;
		append->prev_log_term =
		    append->entries[append->n_entries - 1].term;
		append->entries += append->n_entries;
		left -= append->n_entries;
	} while (left > 0);
}

static void
correct_append_result(struct consensus *c,
    struct raft_append_entries_result *result)
{
	/* The reply to an outdated message must carry only the term. */
	if (works_around(c, FAULT_OUTDATED) && c->receive.outdated)
		result->rejected = result->last_log_index = 0;
	/*
	 * Report a wrong index while fetching.  The leader then ignores the
	 * rejection as stale, and does not offer its snapshot again.
	 */
	if (works_around(c, FAULT_OFFERED_AGAIN) &&
	    c->fetch.step != FETCH_IDLE && result->rejected > 0)
		result->rejected++;
	if (store_detect_full_disk(c))
		result->features |= FEATURE_FULL;
	if (c->fetch.step != FETCH_IDLE)
		result->features |= FEATURE_FETCHING;
}

/* Correct an outgoing message.  Return false if it must not be sent. */
static bool
correct_message(struct consensus *c, struct raft_message *message)
{
	struct raft_request_vote_result *v = &message->request_vote_result;

	if (message->type == RAFT_APPEND_ENTRIES_RESULT)
		correct_append_result(c, &message->append_entries_result);
	if (works_around(c, FAULT_REFUSAL_TERM) &&
	    message->type == RAFT_REQUEST_VOTE_RESULT && !v->vote_granted &&
	    v->term < raft_current_term(&c->raft))
		v->term = raft_current_term(&c->raft);
	if (message->type != RAFT_INSTALL_SNAPSHOT ||
	    libraft_fix_outgoing_snapshot(c, message))
		return true;
	log_warn("snapshot_not_sent index=%llu why=term_unknown",
	    message->install_snapshot.last_index);
	return false;
}

static int
io_send(struct raft_io *io, struct raft_io_send *req,
    const struct raft_message *message, raft_io_send_cb cb)
{
	struct consensus *c = consensus_of(io);
	struct sending *sending = raft_calloc(1, sizeof(*sending));
	struct raft_message m = *message;

	*sending = (struct sending){ .req = req, .cb = cb,
	    .peer = members_find_or_add_peer(c, m.server_id) };
	if (++sending->peer->sending <= SENDING_MAX && correct_message(c, &m)) {
		if (m.type == RAFT_APPEND_ENTRIES)
			send_parts(c, sending, &m);
		else
			(void)send_part(c, sending, &m);
	}
	/*
	 * The parts have copies of the entries, so libraft can release its own.
	 */
	if (works_around(c, FAULT_LENT_ENTRIES) &&
	    m.type == RAFT_APPEND_ENTRIES) {
		sending->req = NULL;
		cb(req, 0);
	}
	/*
	 * libraft treats an error here as fatal, so report it in the next turn.
	 */
	if (sending->parts == 0)
		STAILQ_INSERT_TAIL(&c->send.dropped, sending, entry);
	return 0;
}

void
send_report_dropped(struct consensus *c)
{
	struct sending *sending;

	while ((sending = STAILQ_FIRST(&c->send.dropped)) != NULL) {
		STAILQ_REMOVE_HEAD(&c->send.dropped, entry);
		finish_sending(sending, RAFT_NOCONNECTION);
	}
}

void
send_wrap_io(struct consensus *c, struct raft_io *io)
{
	STAILQ_INIT(&c->send.dropped);
	io->send = io_send;
}
