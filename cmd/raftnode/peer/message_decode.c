/*
 * message_decode: decode Raft messages with a bounds-checked reader.  The first
 * missing or invalid field sets reader->bad, which stays set.
 */

#include "message_decode.h"

#include <string.h>

#include "lib/base/buf.h"
#include "lib/raft/cluster_file.h"

#define ENTRIES_MAX	2048U
/* No valid term or index is larger. */
#define INDEX_MAX	(UINT64_C(1) << 56)
#define CONF_FORMAT	1

struct reader {
	const unsigned char *p;
	size_t left;
	bool bad;
};

static const unsigned char *
take_bytes(struct reader *reader, size_t len)
{
	static const unsigned char zero[8] = { 0 };
	const unsigned char *p = reader->p;

	if (reader->bad || reader->left < len) {
		reader->bad = true;
		return zero;	/* No caller takes more than 8 bytes. */
	}
	reader->p += len;
	reader->left -= len;
	return p;
}

static uint64_t
get64(struct reader *reader)
{
	return le_get64(take_bytes(reader, 8));
}

/* Read a term or an index, and check its range. */
static uint64_t
read_term_or_index(struct reader *reader)
{
	uint64_t v = get64(reader);

	if (v > INDEX_MAX)
		reader->bad = true;
	return v;
}

static unsigned short
get16(struct reader *reader)
{
	const unsigned char *p = take_bytes(reader, 2);

	return (unsigned short)(p[0] | p[1] << 8);
}

/* --- a configuration ----------------------------------------------------- */

static void
decode_server(struct reader *reader, struct raft_configuration *conf)
{
	uint64_t id = get64(reader);
	const char *address = (const char *)reader->p;
	size_t len = strnlen(address, reader->left);
	int role;

	if (reader->bad || len == reader->left || len == 0 ||
	    len >= CLUSTER_ADDRESS_MAX || id == 0 || id > CLUSTER_ID_MAX) {
		reader->bad = true;
		return;
	}
	reader->p += len + 1;
	reader->left -= len + 1;
	role = *take_bytes(reader, 1);
	/* raft_configuration_add() refuses a duplicate id or address. */
	if (reader->bad || (role != RAFT_VOTER && role != RAFT_STANDBY &&
	    role != RAFT_SPARE) || (conf->n >= CLUSTER_NODES_MAX) ||
	    raft_configuration_add(conf, id, address, role) != 0)
		reader->bad = true;
}

/*
 * Up to 7 zeros of padding may follow.  On success the caller must close conf.
 */
static int
decode_configuration(const unsigned char *p, size_t len,
    struct raft_configuration *conf)
{
	struct reader reader = { p, len, false };
	uint64_t n;

	raft_configuration_init(conf);
	if (*take_bytes(&reader, 1) != CONF_FORMAT)
		reader.bad = true;
	n = get64(&reader);
	if (n == 0 || n > CLUSTER_NODES_MAX)
		reader.bad = true;
	for (; n > 0 && !reader.bad; n--)
		decode_server(&reader, conf);
	if (reader.left > 7)
		reader.bad = true;
	while (!reader.bad && reader.left > 0)
		if (*take_bytes(&reader, 1) != 0)
			reader.bad = true;
	if (!reader.bad)
		return 0;
	raft_configuration_close(conf);
	return -1;
}

/* --- headers ------------------------------------------------------------- */

static void
decode_request_vote(struct reader *reader, int version, uint64_t from,
    struct raft_request_vote *m)
{
	uint64_t flags;

	m->version = (unsigned char)version;
	m->term = read_term_or_index(reader);
	m->candidate_id = get64(reader);
	m->last_log_index = read_term_or_index(reader);
	m->last_log_term = read_term_or_index(reader);
	flags = get64(reader);
	m->disrupt_leader = flags & 1;
	m->pre_vote = flags & 2;
	if (m->candidate_id != from || m->term == 0 || flags > 3 ||
	    m->last_log_term > m->term)
		reader->bad = true;
}

static void
decode_vote_result(struct reader *reader, int version,
    struct raft_request_vote_result *m)
{
	uint64_t granted;
	int flags;

	m->version = (unsigned char)version;
	m->term = read_term_or_index(reader);
	granted = get64(reader);
	m->vote_granted = granted != 0;
	flags = *take_bytes(reader, 1);
	m->pre_vote = flags & 1;
	(void)take_bytes(reader, 1);
	m->features = get16(reader);
	m->capacity = get16(reader);
	(void)take_bytes(reader, 2);
	if (granted > 1 || flags > 1)
		reader->bad = true;
}

static void
decode_entry_header(struct reader *reader, struct raft_append_entries *append,
    struct raft_entry *e, raft_term previous_term)
{
	e->term = read_term_or_index(reader);
	e->type = *take_bytes(reader, 1);
	(void)take_bytes(reader, 3);
	e->buf.len = le_get32(take_bytes(reader, 4));
	if ((e->type != RAFT_COMMAND && e->type != RAFT_BARRIER &&
	    e->type != RAFT_CHANGE) || e->buf.len % 8 != 0 ||
	    (e->buf.len == 0 && e->type != RAFT_BARRIER) || e->term == 0 ||
	    e->term > append->term || e->term < previous_term)
		reader->bad = true;
}

static void
decode_append_entries(struct reader *reader, int version,
    struct raft_append_entries *append, size_t *payload_len)
{
	raft_term previous_term;
	uint64_t n, sum = 0;
	size_t i;

	append->version = (unsigned char)version;
	append->term = read_term_or_index(reader);
	append->prev_log_index = read_term_or_index(reader);
	append->prev_log_term = read_term_or_index(reader);
	append->leader_commit = read_term_or_index(reader);
	n = get64(reader);
	if (append->term == 0 || append->prev_log_term > append->term ||
	    (append->prev_log_index == 0) != (append->prev_log_term == 0) ||
	    n > ENTRIES_MAX || reader->left != 16 * n + 8)
		reader->bad = true;
	if (reader->bad || n == 0) {
		(void)get64(reader);
		return;
	}
	if ((append->entries = raft_calloc((size_t)n,
	    sizeof(*append->entries))) == NULL) {
		reader->bad = true;
		return;
	}
	append->n_entries = (unsigned int)n;
	previous_term = append->prev_log_term;
	for (i = 0; i < n && !reader->bad; i++) {
		decode_entry_header(reader, append, &append->entries[i],
		    previous_term);
		previous_term = append->entries[i].term;
		sum += append->entries[i].buf.len;
	}
	(void)get64(reader);
	if (sum > (n == 1 ? MESSAGE_ENTRY_MAX : MESSAGE_PAYLOAD_MAX) ||
	    sum == 0)
		reader->bad = true;
	*payload_len = (size_t)sum;
	if (reader->bad) {
		raft_free(append->entries);
		append->entries = NULL;
	}
}

static void
decode_append_result(struct reader *reader, int version,
    struct raft_append_entries_result *result)
{
	result->version = (unsigned char)version;
	result->term = read_term_or_index(reader);
	result->rejected = read_term_or_index(reader);
	result->last_log_index = read_term_or_index(reader);
	result->features = get16(reader);
	result->capacity = get16(reader);
	(void)take_bytes(reader, 4);
}

static void
decode_install_snapshot(struct reader *reader, int version,
    struct raft_install_snapshot *install, size_t *payload_len)
{
	const unsigned char *conf;
	uint64_t len;

	install->version = (unsigned char)version;
	install->term = read_term_or_index(reader);
	install->last_index = read_term_or_index(reader);
	install->last_term = read_term_or_index(reader);
	install->conf_index = read_term_or_index(reader);
	len = get64(reader);
	if (reader->bad || install->term == 0 || install->last_index == 0 ||
	    install->last_term == 0 || install->last_term > install->term ||
	    install->conf_index > install->last_index || reader->left < 16 ||
	    len != reader->left - 16) {
		reader->bad = true;
		return;
	}
	conf = reader->p;
	reader->p += len;
	reader->left -= len;
	install->data.len = get64(reader);
	(void)get64(reader);
	if (install->data.len == 0 || install->data.len > MESSAGE_PAYLOAD_MAX ||
	    decode_configuration(conf, (size_t)len, &install->conf) == -1)
		reader->bad = true;
	*payload_len = install->data.len;
}

static void
decode_timeout_now(struct reader *reader, int version,
    struct raft_timeout_now *m)
{
	m->version = (unsigned char)version;
	m->term = read_term_or_index(reader);
	m->last_log_index = read_term_or_index(reader);
	m->last_log_term = read_term_or_index(reader);
}

int
message_decode_preamble(const unsigned char p[MESSAGE_PREAMBLE], size_t *len)
{
	uint64_t have = le_get64(p + 8), want;

	switch (p[0]) {
	case RAFT_REQUEST_VOTE:
		want = 40;
		break;
	case RAFT_REQUEST_VOTE_RESULT:
	case RAFT_TIMEOUT_NOW:
		want = 24;
		break;
	case RAFT_APPEND_ENTRIES_RESULT:
		want = 32;
		break;
	case RAFT_APPEND_ENTRIES:
	case RAFT_INSTALL_SNAPSHOT:
		want = have;
		break;
	default:
		return -1;
	}
	if (have != want || have < 24 || have > MESSAGE_HEADER_MAX)
		return -1;
	*len = (size_t)have;
	return 0;
}

int
message_decode_header(const unsigned char p[MESSAGE_PREAMBLE],
    const unsigned char *header, size_t len, uint64_t from,
    struct raft_message *message, size_t *payload_len)
{
	struct reader reader = { header, len, false };
	int version = p[2];

	memset(message, 0, sizeof(*message));
	message->type = p[0];
	message->server_id = from;
	*payload_len = 0;
	switch (p[0]) {
	case RAFT_REQUEST_VOTE:
		decode_request_vote(&reader, version, from,
		    &message->request_vote);
		break;
	case RAFT_REQUEST_VOTE_RESULT:
		decode_vote_result(&reader, version,
		    &message->request_vote_result);
		break;
	case RAFT_APPEND_ENTRIES:
		decode_append_entries(&reader, version,
		    &message->append_entries, payload_len);
		break;
	case RAFT_APPEND_ENTRIES_RESULT:
		decode_append_result(&reader, version,
		    &message->append_entries_result);
		break;
	case RAFT_INSTALL_SNAPSHOT:
		decode_install_snapshot(&reader, version,
		    &message->install_snapshot, payload_len);
		break;
	case RAFT_TIMEOUT_NOW:
		decode_timeout_now(&reader, version, &message->timeout_now);
		break;
	default:
		return -1;
	}
	return reader.bad || reader.left != 0 ? -1 : 0;
}

/* --- payloads ------------------------------------------------------------ */

/* Validate configuration entries, because libraft decodes them on arrival. */
static int
validate_config_entries(const struct raft_append_entries *append)
{
	struct raft_configuration conf;
	unsigned int i;

	for (i = 0; i < append->n_entries; i++) {
		const struct raft_entry *e = &append->entries[i];

		if (e->type != RAFT_CHANGE)
			continue;
		if (decode_configuration(e->buf.base, e->buf.len, &conf) == -1)
			return -1;
		raft_configuration_close(&conf);
	}
	return 0;
}

int
message_attach_payload(struct raft_message *message, unsigned char *payload)
{
	struct raft_append_entries *append = &message->append_entries;
	unsigned char *p = payload;
	unsigned int i;

	if (message->type == RAFT_INSTALL_SNAPSHOT) {
		message->install_snapshot.data.base = payload;
		return 0;
	}
	for (i = 0; i < append->n_entries; i++) {
		append->entries[i].batch = payload;
		append->entries[i].buf.base = append->entries[i].buf.len == 0 ?
		    NULL : p;
		p += append->entries[i].buf.len;
	}
	if (validate_config_entries(append) == 0)
		return 0;
	message_free_header(message);
	return -1;
}

void
message_free_header(struct raft_message *message)
{
	if (message->type == RAFT_APPEND_ENTRIES)
		raft_free(message->append_entries.entries);
	else if (message->type == RAFT_INSTALL_SNAPSHOT)
		raft_configuration_close(&message->install_snapshot.conf);
}
