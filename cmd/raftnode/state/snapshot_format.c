/*
 * snapshot_format: serialize the whole state, and load it again; see
 * raft-wire(5).  A snapshot is loaded into a new state, so a bad one changes
 * nothing.
 */

#include <sys/mman.h>

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "inside.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"

#define SNAP_MAGIC	UINT32_C(0x31534652)	/* "RFS1" */
#define HEADER_LEN	120

#define BLOCK		(UINT64_C(1) << 20)	/* The size of one write. */
/* Writeback is forced after this many bytes. */
#define WRITEBACK_BYTES	(UINT64_C(8) << 20)

/* Offsets in the header, after the magic number, checksum and length. */
enum {
	AT_CLOCK = 16,
	AT_REVISION = 24,
	AT_TOKEN = 32,
	AT_BATCHES = 40,
	AT_DIGEST = 48,
	AT_KEY_CNT = 56,
	AT_MEMBER_CNT = 64,
	AT_HISTORY_FIRST = 72,
	AT_HISTORY_CNT = 80,
	AT_RECORDS_FIRST = 88,
	AT_RECORDS_CNT = 96,
	AT_SESSION_CNT = 104,
	AT_LEVEL = 112,
};

/* The file that a snapshot goes into, block by block. */
struct writer {
	int fd;
	off_t at;
	off_t synced;
	size_t used;
	bool failed;
};

static unsigned char block[BLOCK];

/* Force writeback in steps, because one large sync would stall other writes. */
static void
flush_block(struct writer *writer)
{
	if (writer->failed || writer->used == 0)
		return;
	if (fsdur_pwrite_all(writer->fd, block, writer->used,
	    writer->at) == -1) {
		writer->failed = true;
		return;
	}
	writer->at += (off_t)writer->used;
	writer->used = 0;
	if (writer->at - writer->synced < (off_t)WRITEBACK_BYTES)
		return;
	/*
	 * The kernel reports a disk error only once, so the final sync would
	 * miss it.
	 */
	writer->failed = fsdur_fault_point("range") == -1 ||
	    sync_file_range(writer->fd, writer->synced,
	    writer->at - writer->synced,
	    SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE |
	    SYNC_FILE_RANGE_WAIT_AFTER) == -1;
	writer->synced = writer->at;
}

static void
put_bytes(struct writer *writer, const void *data, size_t len)
{
	const unsigned char *p = data;
	size_t n;

	while (len > 0 && !writer->failed) {
		n = len < BLOCK - writer->used ? len : BLOCK - writer->used;
		memcpy(block + writer->used, p, n);
		writer->used += n;
		p += n;
		len -= n;
		if (writer->used == BLOCK)
			flush_block(writer);
	}
}

static void
put64(struct writer *writer, uint64_t v)
{
	unsigned char word[8];

	le_put64(word, v);
	put_bytes(writer, word, sizeof(word));
}

/* The length UINT32_MAX distinguishes a NULL blob from an empty one. */
static void
put_blob(struct writer *writer, const struct blob *blob)
{
	unsigned char word[4];

	le_put32(word, blob == NULL ? UINT32_MAX : blob->len);
	put_bytes(writer, word, sizeof(word));
	if (blob != NULL)
		put_bytes(writer, blob->data, blob->len);
}

static void
save_keys(struct fsm *fsm, struct writer *writer)
{
	struct key *key;

	for (key = key_first(fsm); key != NULL; key = key_next(key)) {
		put_blob(writer, key->name);
		put_blob(writer, key->value);
		put64(writer, key->create_rev);
		put64(writer, key->mod_rev);
		put64(writer, (uint64_t)key->expiry.at);
	}
}

static uint64_t
save_locks(struct fsm *fsm, struct writer *writer)
{
	struct lock *lock;
	struct member *member;
	uint64_t n = 0;

	for (lock = lock_first(fsm); lock != NULL; lock = lock_next(lock)) {
		TAILQ_FOREACH(member, &lock->members, entry) {
			put_blob(writer, lock->name);
			/* cppcheck-suppress uninitvar; TAILQ_FOREACH sets it */
			put_blob(writer, member->owner);
			put_blob(writer, member->value);
			put64(writer, member->token);
			put64(writer, (uint64_t)member->ttl);
			put64(writer, (uint64_t)member->expiry.at);
			n++;
		}
	}
	return n;
}

static void
save_ring(const struct ring *ring, struct writer *writer)
{
	const struct item *item;
	unsigned char kind;
	size_t i;

	for (i = 0; i < ring->cnt; i++) {
		item = ring_at(ring, i);
		kind = (unsigned char)item->kind;
		put_bytes(writer, &kind, 1);
		put_blob(writer, item->key);
		put_blob(writer, item->value);
	}
}

static void
save_sessions(const struct fsm *fsm, struct writer *writer)
{
	const struct session *session;

	TAILQ_FOREACH(session, &fsm->used, used) {
		/* cppcheck-suppress uninitvar; TAILQ_FOREACH sets it */
		put_blob(writer, session->client);
		put_blob(writer, session->reply);
		put64(writer, session->seq);
		put64(writer, (uint64_t)session->used_ms);
	}
}

static void
save_entry_id_ranges(const struct fsm *fsm, struct writer *writer)
{
	size_t i;

	for (i = 0; i < fsm->origin_run_cnt; i++) {
		put64(writer, fsm->origin_runs[i].first);
		put64(writer, fsm->origin_runs[i].origin);
	}
}

/* Write the state, and fill in head except for its length and checksum. */
static void
save_state(struct fsm *fsm, struct writer *writer,
    unsigned char head[HEADER_LEN])
{
	uint64_t members;

	memset(head, 0, HEADER_LEN);
	put_bytes(writer, head, HEADER_LEN);
	save_keys(fsm, writer);
	members = save_locks(fsm, writer);
	save_ring(&fsm->history, writer);
	save_ring(&fsm->records, writer);
	save_sessions(fsm, writer);
	save_entry_id_ranges(fsm, writer);
	le_put32(head, SNAP_MAGIC);
	le_put64(head + AT_CLOCK, (uint64_t)fsm->clock);
	le_put64(head + AT_REVISION, fsm->rev);
	le_put64(head + AT_TOKEN, fsm->token);
	le_put64(head + AT_BATCHES, fsm->batches);
	le_put64(head + AT_DIGEST, fsm->digest);
	le_put64(head + AT_KEY_CNT, fsm->key_cnt);
	le_put64(head + AT_MEMBER_CNT, members);
	le_put64(head + AT_HISTORY_FIRST, fsm->history.first);
	le_put64(head + AT_HISTORY_CNT, fsm->history.cnt);
	le_put64(head + AT_RECORDS_FIRST, fsm->records.first);
	le_put64(head + AT_RECORDS_CNT, fsm->records.cnt);
	le_put64(head + AT_SESSION_CNT, fsm->session_cnt);
	le_put64(head + AT_LEVEL, fsm->level);
}

/* Store the header, with length and checksum, in the mapped snapshot at p. */
static void
finish_header(unsigned char *p, size_t len, unsigned char head[HEADER_LEN])
{
	le_put64(head + 8, len);
	memcpy(p, head, HEADER_LEN);
	le_put32(p + 4, (uint32_t)(hash64(p + 8, len - 8, 0) >> 32));
}

int
fsm_save_file(struct fsm *fsm, int fd)
{
	struct writer writer = { .fd = fd };
	unsigned char head[HEADER_LEN];
	void *p;

	save_state(fsm, &writer, head);
	flush_block(&writer);
	if (writer.failed)
		return -1;
	p = mmap(NULL, (size_t)writer.at, PROT_READ | PROT_WRITE, MAP_SHARED,
	    fd, 0);
	if (p == MAP_FAILED)
		return -1;
	finish_header(p, (size_t)writer.at, head);
	return munmap(p, (size_t)writer.at);
}

/* --- loading ------------------------------------------------------------- */

struct reader {
	const unsigned char *p;
	size_t left;
	bool bad;
};

static uint64_t
get64(struct reader *reader)
{
	uint64_t v;

	if (reader->left < 8) {
		reader->bad = true;
		return 0;
	}
	v = le_get64(reader->p);
	reader->p += 8;
	reader->left -= 8;
	return v;
}

/*
 * Read a byte string.  Return false if it is a NULL blob, too long or
 * truncated; the last two cases also set reader->bad.
 */
static bool
get_bytes(struct reader *reader, size_t max, struct resp_arg *a)
{
	uint32_t len;

	*a = (struct resp_arg){ reader->p, 0 };
	if (reader->left < 4) {
		reader->bad = true;
		return false;
	}
	len = le_get32(reader->p);
	reader->p += 4;
	reader->left -= 4;
	if (len == UINT32_MAX)
		return false;
	if (len > max || len > reader->left) {
		reader->bad = true;
		return false;
	}
	*a = (struct resp_arg){ reader->p, len };
	reader->p += len;
	reader->left -= len;
	return true;
}

/* Read a time, and refuse it if adding a TTL could overflow. */
static int64_t
read_timestamp(struct reader *reader)
{
	uint64_t v = get64(reader);

	if (v > (uint64_t)INT64_MAX - (uint64_t)FSM_TTL_MAX)
		reader->bad = true;
	return reader->bad ? 0 : (int64_t)v;
}

static void
load_keys(struct fsm *fsm, struct reader *reader, uint64_t cnt)
{
	struct resp_arg name, value;
	struct key *key, *last = NULL;

	for (; cnt > 0 && !reader->bad; cnt--, last = key) {
		if (!get_bytes(reader, FSM_KEY_MAX, &name) ||
		    !get_bytes(reader, FSM_VALUE_MAX, &value) ||
		    (key = key_insert(fsm, &name, &value)) == NULL) {
			reader->bad = true;
			return;
		}
		key->create_rev = get64(reader);
		key->mod_rev = get64(reader);
		expiry_set_time(fsm, &key->expiry, read_timestamp(reader));
		if (last != NULL && blob_cmp(last->name, key->name) >= 0)
			reader->bad = true;
	}
}

static void
load_locks(struct fsm *fsm, struct reader *reader, uint64_t cnt)
{
	struct resp_arg name, owner, value;
	struct member *member, *last = NULL;

	for (; cnt > 0 && !reader->bad; cnt--, last = member) {
		if (!get_bytes(reader, FSM_NAME_MAX, &name) ||
		    !get_bytes(reader, FSM_NAME_MAX, &owner) ||
		    !get_bytes(reader, FSM_NAME_MAX, &value) ||
		    lock_find_contender(fsm, &name, &owner) != NULL ||
		    (member = lock_add_waiter(fsm, &name, &owner,
		    &value)) == NULL) {
			reader->bad = true;
			return;
		}
		member->token = get64(reader);
		member->ttl = read_timestamp(reader);
		expiry_set_time(fsm, &member->expiry, read_timestamp(reader));
		if (member->ttl < 1 || member->ttl > FSM_TTL_MAX ||
		    (member->expiry.at == 0 &&
		    (member->token != 0 || fsm->level == 0)) ||
		    (last != NULL &&
		    blob_cmp(last->lock->name, member->lock->name) > 0))
			reader->bad = true;
	}
}

static void
load_ring(struct fsm *fsm, struct ring *ring, struct reader *reader,
    uint64_t first, uint64_t cnt, bool history)
{
	struct resp_arg key, value;
	struct blob *key_blob, *value_blob;
	char kind;
	bool has_key, has_value;

	ring->first = first;
	for (; cnt > 0 && !reader->bad; cnt--) {
		if (reader->left < 1) {
			reader->bad = true;
			return;
		}
		kind = (char)*reader->p++;
		reader->left--;
		has_key = get_bytes(reader, FSM_KEY_MAX, &key);
		has_value = get_bytes(reader, FSM_VALUE_MAX, &value);
		if (reader->bad || has_key != history ||
		    has_value != (kind == ITEM_PUT || kind == ITEM_RECORD) ||
		    strchr(history ? "pde" : "r", kind) == NULL ||
		    kind == '\0') {
			reader->bad = true;
			return;
		}
		key_blob = has_key ? blob_new(fsm, key.data, key.len) : NULL;
		value_blob = has_value ? blob_new(fsm, value.data, value.len) :
		    NULL;
		if ((has_key && key_blob == NULL) ||
		    (has_value && value_blob == NULL)) {
			blob_unref(key_blob);
			blob_unref(value_blob);
			return;
		}
		ring_add(fsm, ring, kind, key_blob, value_blob);
	}
}

static void
load_sessions(struct fsm *fsm, struct reader *reader, uint64_t cnt)
{
	struct resp_arg client, reply;
	struct session *session;
	int64_t clock = fsm->clock;
	struct buf buf;

	for (; cnt > 0 && !reader->bad; cnt--) {
		if (!get_bytes(reader, FSM_CLIENT_MAX, &client) ||
		    !get_bytes(reader, UINT32_MAX - 1, &reply) ||
		    session_find(fsm, client.data, client.len) != NULL ||
		    fsm->session_cnt >= fsm->limits.session_cnt ||
		    (session = session_find_or_create(fsm, client.data,
		    client.len)) == NULL) {
			reader->bad = true;
			return;
		}
		buf = (struct buf){ NULL, reply.len, 0 };
		/* Drop the const; session_store_reply() only reads the data. */
		memcpy(&buf.data, &reply.data, sizeof(buf.data));
		session_store_reply(fsm, session, get64(reader), &buf);
		session->used_ms = read_timestamp(reader);
		if (session->used_ms > clock)
			reader->bad = true;
	}
}

/* The origin runs fill the rest of the snapshot.  Level 0 has none. */
static void
load_entry_id_ranges(struct fsm *fsm, struct reader *reader)
{
	struct origin_run *run;
	uint64_t before = 0;

	while (reader->left > 0 && !reader->bad && fsm->level > 0 &&
	    fsm->origin_run_cnt < ORIGIN_RUNS_MAX) {
		run = &fsm->origin_runs[fsm->origin_run_cnt++];
		run->first = get64(reader);
		run->origin = get64(reader);
		if (run->first <= before || run->first > fsm->batches)
			reader->bad = true;
		before = run->first;
	}
}

static bool
load_state(struct fsm *fsm, const unsigned char *p, size_t len)
{
	struct reader reader = { p + HEADER_LEN, len - HEADER_LEN, false };
	uint64_t history, records;

	fsm->clock = (int64_t)le_get64(p + AT_CLOCK);
	fsm->rev = le_get64(p + AT_REVISION);
	fsm->token = le_get64(p + AT_TOKEN);
	fsm->batches = le_get64(p + AT_BATCHES);
	fsm->digest = le_get64(p + AT_DIGEST);
	history = le_get64(p + AT_HISTORY_CNT);
	records = le_get64(p + AT_RECORDS_CNT);
	fsm->next_record = le_get64(p + AT_RECORDS_FIRST) + records;
	/*
	 * Revisions are consecutive, so the history must end at the last one.
	 */
	if ((uint64_t)fsm->clock > CLOCK_MAX || fsm->rev > INT64_MAX ||
	    fsm->token > INT64_MAX || history > len || records > len ||
	    fsm->next_record > INT64_MAX ||
	    le_get64(p + AT_RECORDS_FIRST) == 0 ||
	    le_get64(p + AT_HISTORY_FIRST) == 0 ||
	    le_get64(p + AT_HISTORY_FIRST) + history != fsm->rev + 1 ||
	    le_get64(p + AT_LEVEL) > FSM_LEVEL)
		return false;
	fsm->level = le_get64(p + AT_LEVEL);
	load_keys(fsm, &reader, le_get64(p + AT_KEY_CNT));
	load_locks(fsm, &reader, le_get64(p + AT_MEMBER_CNT));
	load_ring(fsm, &fsm->history, &reader, le_get64(p + AT_HISTORY_FIRST),
	    history, true);
	load_ring(fsm, &fsm->records, &reader, le_get64(p + AT_RECORDS_FIRST),
	    records, false);
	load_sessions(fsm, &reader, le_get64(p + AT_SESSION_CNT));
	load_entry_id_ranges(fsm, &reader);
	return !reader.bad && reader.left == 0;
}

int
fsm_load(struct fsm *fsm, const void *data, size_t len)
{
	const unsigned char *p = data;
	struct fsm *new;
	struct fsm old;

	if (len < HEADER_LEN || le_get32(p) != SNAP_MAGIC ||
	    le_get64(p + 8) != len ||
	    hash64(p + 8, len - 8, 0) >> 32 != le_get32(p + 4)) {
		errno = EBADMSG;
		return -1;
	}
	if (fsm_open(&new, &fsm->limits) == -1)
		return -1;
	if (!load_state(new, p, len)) {
		errno = new->failed ? ENOMEM : EBADMSG;
		fsm_close(new);
		return -1;
	}
	/* Swap the states, then repair the list pointers that refer to them. */
	old = *fsm;
	*fsm = *new;
	*new = old;
	session_relink_list(fsm);
	session_relink_list(new);
	fsm_close(new);
	return 0;
}
