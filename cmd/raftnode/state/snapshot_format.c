/*
 * snapshot_format: all state as bytes and back; the format is in raft-wire(5).  A
 * snapshot is read into a new state first, so a bad one changes nothing.
 */

#include <sys/mman.h>

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "inside.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"

#define SNAP_MAGIC	UINT32_C(0x31534652)	/* "RFS1" */
#define SNAP_HEAD	120

#define BLOCK		(UINT64_C(1) << 20)	/* written at once */
#define BEHIND		(UINT64_C(8) << 20)	/* given to the disk at once */

/* The file that a snapshot goes into, block by block. */
struct sink {
	int fd;
	off_t at;
	off_t synced;
	size_t used;
	bool failed;
};

static unsigned char block[BLOCK];

/* The disk gets it bit by bit: a sync of all at once would hold up others. */
static void
flush(struct sink *to)
{
	if (to->failed || to->used == 0)
		return;
	if (fsdur_pwrite_all(to->fd, block, to->used, to->at) == -1) {
		to->failed = true;
		return;
	}
	to->at += (off_t)to->used;
	to->used = 0;
	if (to->at - to->synced < (off_t)BEHIND)
		return;
	/* An error of the disk is told once: the sync at the end would not. */
	to->failed = fsdur_fault_point("range") == -1 ||
	    sync_file_range(to->fd, to->synced, to->at - to->synced,
	    SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE |
	    SYNC_FILE_RANGE_WAIT_AFTER) == -1;
	to->synced = to->at;
}

static void
put(struct sink *to, const void *data, size_t len)
{
	const unsigned char *p = data;
	size_t n;

	while (len > 0 && !to->failed) {
		n = len < BLOCK - to->used ? len : BLOCK - to->used;
		memcpy(block + to->used, p, n);
		to->used += n;
		p += n;
		len -= n;
		if (to->used == BLOCK)
			flush(to);
	}
}

static void
put64(struct sink *to, uint64_t v)
{
	unsigned char word[8];

	le_put64(word, v);
	put(to, word, sizeof(word));
}

/* NULL is not the same as empty. */
static void
put_blob(struct sink *to, const struct blob *v)
{
	unsigned char word[4];

	le_put32(word, v == NULL ? UINT32_MAX : v->len);
	put(to, word, sizeof(word));
	if (v != NULL)
		put(to, v->data, v->len);
}

static void
save_keys(struct fsm *f, struct sink *to)
{
	struct key *k;

	for (k = key_first(f); k != NULL; k = key_next(k)) {
		put_blob(to, k->name);
		put_blob(to, k->value);
		put64(to, k->create_rev);
		put64(to, k->mod_rev);
		put64(to, (uint64_t)k->due.at);
	}
}

static uint64_t
save_locks(struct fsm *f, struct sink *to)
{
	struct lock_name *l;
	struct member *m;
	uint64_t n = 0;

	for (l = lock_first(f); l != NULL; l = lock_next(l)) {
		TAILQ_FOREACH(m, &l->members, entry) {
			put_blob(to, l->name);
			/* cppcheck-suppress uninitvar; TAILQ_FOREACH sets it */
			put_blob(to, m->owner);
			put_blob(to, m->value);
			put64(to, m->token);
			put64(to, (uint64_t)m->ttl);
			put64(to, (uint64_t)m->due.at);
			n++;
		}
	}
	return n;
}

static void
save_ring(const struct ring *r, struct sink *to)
{
	const struct item *it;
	unsigned char kind;
	size_t i;

	for (i = 0; i < r->cnt; i++) {
		it = ring_at(r, i);
		kind = (unsigned char)it->kind;
		put(to, &kind, 1);
		put_blob(to, it->key);
		put_blob(to, it->value);
	}
}

static void
save_sessions(const struct fsm *f, struct sink *to)
{
	const struct session *s;

	TAILQ_FOREACH(s, &f->used, used) {
		/* cppcheck-suppress uninitvar; TAILQ_FOREACH sets it */
		put_blob(to, s->client);
		put_blob(to, s->reply);
		put64(to, s->seq);
		put64(to, (uint64_t)s->used_ms);
	}
}

static void
save_leads(const struct fsm *f, struct sink *to)
{
	size_t i;

	for (i = 0; i < f->lead_cnt; i++) {
		put64(to, f->leads[i].first);
		put64(to, f->leads[i].origin);
	}
}

/* Everything with a header that lacks length and check. */
static void
save(struct fsm *f, struct sink *to, unsigned char head[SNAP_HEAD])
{
	uint64_t members;

	memset(head, 0, SNAP_HEAD);
	put(to, head, SNAP_HEAD);
	save_keys(f, to);
	members = save_locks(f, to);
	save_ring(&f->history, to);
	save_ring(&f->records, to);
	save_sessions(f, to);
	save_leads(f, to);
	le_put32(head, SNAP_MAGIC);
	le_put64(head + 16, (uint64_t)f->clock);
	le_put64(head + 24, f->rev);
	le_put64(head + 32, f->token);
	le_put64(head + 40, f->batches);
	le_put64(head + 48, f->digest);
	le_put64(head + 56, f->key_cnt);
	le_put64(head + 64, members);
	le_put64(head + 72, f->history.first);
	le_put64(head + 80, f->history.cnt);
	le_put64(head + 88, f->records.first);
	le_put64(head + 96, f->records.cnt);
	le_put64(head + 104, f->session_cnt);
	le_put64(head + 112, f->level);
}

/* p has the whole snapshot but for its header. */
static void
finish(unsigned char *p, size_t len, unsigned char head[SNAP_HEAD])
{
	le_put64(head + 8, len);
	memcpy(p, head, SNAP_HEAD);
	le_put32(p + 4, (uint32_t)(hash64(p + 8, len - 8, 0) >> 32));
}

int
fsm_save_file(struct fsm *f, int fd)
{
	struct sink to = { .fd = fd };
	unsigned char head[SNAP_HEAD];
	void *p;

	save(f, &to, head);
	flush(&to);
	if (to.failed)
		return -1;
	p = mmap(NULL, (size_t)to.at, PROT_READ | PROT_WRITE, MAP_SHARED, fd,
	    0);
	if (p == MAP_FAILED)
		return -1;
	finish(p, (size_t)to.at, head);
	return munmap(p, (size_t)to.at);
}

/* --- and back ------------------------------------------------------------ */

struct reader {
	const unsigned char *p;
	size_t left;
	bool bad;
};

static uint64_t
get64(struct reader *r)
{
	uint64_t v;

	if (r->left < 8) {
		r->bad = true;
		return 0;
	}
	v = le_get64(r->p);
	r->p += 8;
	r->left -= 8;
	return v;
}

/* false for NULL, and for what is too long or cut off: that is also bad. */
static bool
get_bytes(struct reader *r, size_t max, struct resp_arg *a)
{
	uint32_t len;

	*a = (struct resp_arg){ r->p, 0 };
	if (r->left < 4) {
		r->bad = true;
		return false;
	}
	len = le_get32(r->p);
	r->p += 4;
	r->left -= 4;
	if (len == UINT32_MAX)
		return false;
	if (len > max || len > r->left) {
		r->bad = true;
		return false;
	}
	*a = (struct resp_arg){ r->p, len };
	r->p += len;
	r->left -= len;
	return true;
}

/* A time that may stand in a snapshot: not negative, not absurd. */
static int64_t
get_time(struct reader *r)
{
	uint64_t v = get64(r);

	if (v > (uint64_t)INT64_MAX - (uint64_t)FSM_TTL_MAX)
		r->bad = true;
	return r->bad ? 0 : (int64_t)v;
}

static void
load_keys(struct fsm *f, struct reader *r, uint64_t cnt)
{
	struct resp_arg name, value;
	struct key *k, *last = NULL;

	for (; cnt > 0 && !r->bad; cnt--, last = k) {
		if (!get_bytes(r, FSM_KEY_MAX, &name) ||
		    !get_bytes(r, FSM_VALUE_MAX, &value) ||
		    (k = key_load(f, &name, &value)) == NULL) {
			r->bad = true;
			return;
		}
		k->create_rev = get64(r);
		k->mod_rev = get64(r);
		due_set(f, &k->due, get_time(r));
		if (last != NULL && blob_cmp(last->name, k->name) >= 0)
			r->bad = true;
	}
}

static void
load_locks(struct fsm *f, struct reader *r, uint64_t cnt)
{
	struct resp_arg name, owner, value;
	struct member *m, *last = NULL;

	for (; cnt > 0 && !r->bad; cnt--, last = m) {
		if (!get_bytes(r, FSM_NAME_MAX, &name) ||
		    !get_bytes(r, FSM_NAME_MAX, &owner) ||
		    !get_bytes(r, FSM_NAME_MAX, &value) ||
		    lock_member(f, &name, &owner) != NULL ||
		    (m = lock_load(f, &name, &owner, &value)) == NULL) {
			r->bad = true;
			return;
		}
		m->token = get64(r);
		m->ttl = get_time(r);
		due_set(f, &m->due, get_time(r));
		if (m->ttl < 1 || m->ttl > FSM_TTL_MAX || (m->due.at == 0 &&
		    (m->token != 0 || f->level == 0)) ||
		    (last != NULL && blob_cmp(last->lock->name,
		    m->lock->name) > 0))
			r->bad = true;
	}
}

static void
load_ring(struct fsm *f, struct ring *ring, struct reader *r, uint64_t first,
    uint64_t cnt, bool history)
{
	struct resp_arg key, value;
	struct blob *kb, *vb;
	char kind;
	bool has_key, has_value;

	ring->first = first;
	for (; cnt > 0 && !r->bad; cnt--) {
		if (r->left < 1) {
			r->bad = true;
			return;
		}
		kind = (char)*r->p++;
		r->left--;
		has_key = get_bytes(r, FSM_KEY_MAX, &key);
		has_value = get_bytes(r, FSM_VALUE_MAX, &value);
		if (r->bad || has_key != history ||
		    has_value != (kind == 'p' || kind == 'r') ||
		    strchr(history ? "pde" : "r", kind) == NULL ||
		    kind == '\0') {
			r->bad = true;
			return;
		}
		kb = has_key ? blob_new(f, key.data, key.len) : NULL;
		vb = has_value ? blob_new(f, value.data, value.len) : NULL;
		if ((has_key && kb == NULL) || (has_value && vb == NULL)) {
			blob_drop(kb);
			blob_drop(vb);
			return;
		}
		ring_add(f, ring, kind, kb, vb);
	}
}

static void
load_sessions(struct fsm *f, struct reader *r, uint64_t cnt)
{
	struct resp_arg client, reply;
	struct session *s;
	int64_t clock = f->clock;
	struct buf b;

	for (; cnt > 0 && !r->bad; cnt--) {
		if (!get_bytes(r, FSM_CLIENT_MAX, &client) ||
		    !get_bytes(r, UINT32_MAX - 1, &reply) ||
		    session_find(f, client.data, client.len) != NULL ||
		    f->session_cnt >= f->limits.session_cnt ||
		    (s = session_get(f, client.data, client.len)) == NULL) {
			r->bad = true;
			return;
		}
		b = (struct buf){ NULL, reply.len, 0 };
		/* session_reply() only reads it */
		memcpy(&b.data, &reply.data, sizeof(b.data));
		session_reply(f, s, get64(r), &b);
		s->used_ms = get_time(r);
		if (s->used_ms > clock)
			r->bad = true;
	}
}

/* All that is left; at level 0 there are none. */
static void
load_leads(struct fsm *f, struct reader *r)
{
	struct lead *l;
	uint64_t before = 0;

	while (r->left > 0 && !r->bad && f->level > 0 &&
	    f->lead_cnt < LEADS_MAX) {
		l = &f->leads[f->lead_cnt++];
		l->first = get64(r);
		l->origin = get64(r);
		if (l->first <= before || l->first > f->batches)
			r->bad = true;
		before = l->first;
	}
}

static bool
load(struct fsm *f, const unsigned char *p, size_t len)
{
	struct reader r = { p + SNAP_HEAD, len - SNAP_HEAD, false };
	uint64_t history, records;

	f->clock = (int64_t)le_get64(p + 16);
	f->rev = le_get64(p + 24);
	f->token = le_get64(p + 32);
	f->batches = le_get64(p + 40);
	f->digest = le_get64(p + 48);
	history = le_get64(p + 80);
	records = le_get64(p + 96);
	f->next_record = le_get64(p + 88) + records;
	/* Numbers have no holes: history ends at the last revision. */
	if ((uint64_t)f->clock > CLOCK_MAX || f->rev > INT64_MAX || f->token > INT64_MAX ||
	    history > len || records > len || f->next_record > INT64_MAX ||
	    le_get64(p + 88) == 0 || le_get64(p + 72) == 0 ||
	    le_get64(p + 72) + history != f->rev + 1 || le_get64(p + 112) > FSM_LEVEL)
		return false;
	f->level = le_get64(p + 112);
	load_keys(f, &r, le_get64(p + 56));
	load_locks(f, &r, le_get64(p + 64));
	load_ring(f, &f->history, &r, le_get64(p + 72), history, true);
	load_ring(f, &f->records, &r, le_get64(p + 88), records, false);
	load_sessions(f, &r, le_get64(p + 104));
	load_leads(f, &r);
	return !r.bad && r.left == 0;
}

int
fsm_load(struct fsm *f, const void *data, size_t len)
{
	const unsigned char *p = data;
	struct fsm *new;
	struct fsm old;

	if (len < SNAP_HEAD || le_get32(p) != SNAP_MAGIC ||
	    le_get64(p + 8) != len ||
	    hash64(p + 8, len - 8, 0) >> 32 != le_get32(p + 4)) {
		errno = EBADMSG;
		return -1;
	}
	if (fsm_open(&new, &f->limits) == -1)
		return -1;
	if (!load(new, p, len)) {
		errno = new->failed ? ENOMEM : EBADMSG;
		fsm_close(new);
		return -1;
	}
	/* Lists with a head in the struct cannot be copied: mend the ends. */
	old = *f;
	*f = *new;
	*new = old;
	session_moved(f);
	session_moved(new);
	fsm_close(new);
	return 0;
}
