/*
 * clients: the load on our own replicas, over one connection to each.
 *
 * A client has one operation open at a time.  Half of the clients stay with one
 * replica, and half use any.  A client that does not know the outcome of a
 * write continues as another process.
 */

#include <sys/param.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/cap-demo/base/signals.h"
#include "lib/array.h"
#include "lib/exits.h"
#include "lib/num.h"
#include "load.h"

#define OPEN_MAX	65536U
#define GRACE_NS	(500 * NUM_NS_PER_MS)
#define STATUS_ID	(UINT64_C(1) << 63)
#define WATCH_NS	(10 * NUM_NS_PER_MS)
#define SWEEP_NS	(50 * NUM_NS_PER_MS)
/* After healing clients only read until the replicas are equal, but no longer
 * than this: under new writes that moment could not be seen. */
#define QUIET_NS	NUM_NS_PER_S
#define SEEN_NS		(10 * NUM_NS_PER_S)
#define CONVERGE_NS	(10 * NUM_NS_PER_S)
#define RMW_PERCENT	20
#define SET_MAX		4096U		/* bytes, at the end of the load */
#define PUT_PERCENT	50
#define RARE_PERCENT	10		/* so that reads meet the old state */
#define WEAK_PERCENT	30		/* of the writes to strong keys */

struct session {
	unsigned int node;		/* 0: any */
	bool busy;
	uint32_t process;
};

static struct session *sessions;
static size_t sessions_cap;
static uint32_t processes;
static int64_t next_sweep, next_watch;
static size_t first_open;
static bool watched;			/* for equal replicas, to the end */
static bool resumed;			/* writes, before they were equal */
static uint32_t answered;		/* of the digests asked for */
static int64_t asked_at;
static struct regwire_info infos[DVV_NODES_MAX + 1];
static uint64_t synced_before;		/* bytes, until healing */

/* Is the time being taken until the replicas are equal? */
static bool
watching(const struct run *r)
{
	return r->seen.healed_ns != -1 && !watched;
}

/* --- what is asked ------------------------------------------------------- */

void
clients_keys(struct run *r)
{
	bool strong = r->o->level != LEVEL_EVENTUAL;
	bool eventual = r->o->level != LEVEL_STRONG;
	char name[16];

	for (int i = 1; i <= 3 && strong; i++) {
		(void)snprintf(name, sizeof(name), "s%d", i);
		load_key(r, name, STRONG_KEYS, REGWIRE_STRONG);
	}
	for (int i = 1; i <= 3 && eventual; i++) {
		(void)snprintf(name, sizeof(name), "e%d", i);
		load_key(r, name, EVENTUAL_KEYS, REGWIRE_EVENTUAL);
	}
	if (strong && eventual) {
		load_key(r, "m1", MIXED_KEYS, REGWIRE_STRONG);
		load_key(r, "m2", MIXED_KEYS, REGWIRE_STRONG);
	}
	if (strong) {
		load_key(r, "set.s", SET_KEYS, REGWIRE_STRONG);
		load_key(r, "count.s", COUNTER_KEYS, REGWIRE_STRONG);
	}
	if (eventual) {
		load_key(r, "set.e", SET_KEYS, REGWIRE_EVENTUAL);
		load_key(r, "count.e", COUNTER_KEYS, REGWIRE_EVENTUAL);
	}
}

static uint8_t
pick_key(struct run *r, bool modify)
{
	uint8_t k;

	do
		k = (uint8_t)draw(&r->random, r->seen.keys_cnt);
	while ((r->seen.keys[k].class >= REGISTERS) != modify);
	return k;
}

/* --- clients ------------------------------------------------------------- */

/* A client of that replica (0: of any) that is free, or a new one. */
static uint32_t
take_session(struct run *r, unsigned int node)
{
	for (uint32_t i = 0; i < r->seen.sessions_cnt; i++)
		if (!sessions[i].busy && sessions[i].node == node) {
			sessions[i].busy = true;
			return i;
		}
	if (array_room(&sessions, r->seen.sessions_cnt, &sessions_cap,
	    sizeof(*sessions)) == -1)
		err(EX_OSERR, NULL);
	sessions[r->seen.sessions_cnt] = (struct session){ .node = node,
	    .busy = true, .process = processes++ };
	return r->seen.sessions_cnt++;
}

/* --- sending ------------------------------------------------------------- */

static void
end_rec(struct run *r, struct rec *c, enum abd_outcome outcome,
    uint8_t reason)
{
	int64_t since;

	load_done(r, c);
	since = load_listening_since(r);
	/* We listen beyond the timeout only to hear why an operation failed. */
	if (outcome == ABD_OK &&
	    c->end - MAX(c->start, since) > r->o->timeout_ns) {
		outcome = c->put ? ABD_UNKNOWN : ABD_REFUSED;
		reason = REGWIRE_TIMEOUT;
	}
	c->outcome = (uint8_t)outcome;
	c->reason = reason;
	r->open--;
	sessions[c->session].busy = false;
	if (outcome == ABD_UNKNOWN)
		sessions[c->session].process = processes++;
}

/* Without a connection nothing has been sent: that is a refusal. */
static void
send_rec(struct run *r, struct rec *c, const struct buf *value,
    const uint64_t *context)
{
	struct conn *conn = &r->net.conns[c->node];
	char text[24];
	struct regwire_msg m = { .type = c->put ? REGWIRE_PUT : REGWIRE_GET,
	    .id = (uint64_t)(c - r->seen.recs) + 1, .level = c->level,
	    .wait_ms = (uint32_t)(r->o->timeout_ns / NUM_NS_PER_MS) };

	c->process = sessions[c->session].process;
	r->open++;
	if (conn->fd == -1)
		net_connect(&r->net, c->node);
	c->start = run_now(r);
	if (conn->fd == -1) {
		end_rec(r, c, ABD_REFUSED, REGWIRE_NO_REASON);
		return;
	}
	m.key = (const unsigned char *)r->seen.keys[c->key].stored;
	m.key_len = strlen(r->seen.keys[c->key].stored);
	if (c->put)
		c->value = (uint32_t)m.id;
	if (value != NULL) {
		m.value = value->data;
		m.value_len = value->len;
	} else if (c->put) {
		(void)snprintf(text, sizeof(text), "v%" PRIu64, m.id);
		m.value = (const unsigned char *)text;
		m.value_len = strlen(text);
	}
	if (context != NULL) {
		m.has_context = true;
		memcpy(m.context, context, sizeof(m.context));
	}
	conn_put(conn, &m);
	if (conn_flush(conn) == -1)
		conn_close(conn);
}

/* What is drawn depends on the seed only, never on the time. */
static void
choose(struct run *r, struct rec *c)
{
	bool quiet = watching(r) && c->due < r->seen.healed_ns + QUIET_NS;
	bool both = draw(&r->random, 100) < RMW_PERCENT;
	const struct key *k;

	resumed |= watching(r) && !quiet;
	c->key = pick_key(r, both);
	k = &r->seen.keys[c->key];
	c->node = (uint8_t)(1 + draw(&r->random, r->seen.net.cnt));
	c->put = !both && draw(&r->random, 100) < (r->o->no_write_back ||
	    r->o->amnesia ? RARE_PERCENT : PUT_PERCENT);
	c->level = (uint8_t)k->level;
	if (k->class == MIXED_KEYS)
		c->level = (uint8_t)draw(&r->random, LEVELS);
	if (r->o->weak_writer && k->class == STRONG_KEYS && c->put &&
	    draw(&r->random, 100) < WEAK_PERCENT)
		c->level = quiet ? REGWIRE_STRONG : REGWIRE_EVENTUAL;
	c->roaming = draw(&r->random, 2) == 0;
	c->modify = both && !quiet;
	c->put &= !quiet;
}

static void
begin(struct run *r, struct rec *c)
{
	c->session = take_session(r, c->roaming ? 0 : c->node);
	send_rec(r, c, NULL, NULL);
}

/* --- read, modify, write ------------------------------------------------- */

static bool
has_word(const struct buf *b, const char *word, size_t len)
{
	const char *p = (const char *)b->data, *end = p + b->len, *comma;

	for (; p < end; p = comma + 1) {
		if ((comma = memchr(p, ',', (size_t)(end - p))) == NULL)
			comma = end;
		if ((size_t)(comma - p) == len && memcmp(p, word, len) == 0)
			return true;
	}
	return false;
}

static void
add_word(struct buf *b, const char *word, size_t len)
{
	if (len == 0 || has_word(b, word, len))
		return;
	if ((b->len > 0 && buf_put_byte(b, ',') == -1) ||
	    buf_put(b, word, len) == -1)
		err(EX_OSERR, NULL);
}

/* All that the versions of a set hold: "3,15,40". */
static void
join_set(struct buf *b, const struct dvv *e)
{
	for (size_t i = 0; i < e->cnt; i++) {
		const char *p = (const char *)e->versions[i].value, *word;

		if (i == 0 && buf_put_str(b, p) == -1)
			err(EX_OSERR, NULL);
		while (i > 0 && *(word = p) != '\0') {
			p += strcspn(p, ",");
			add_word(b, word, (size_t)(p - word));
			p += *p == ',';
		}
	}
}

/* A set that was full early would show nothing of the partition. */
static bool
set_has_room(const struct run *r, const struct rec *get, size_t len)
{
	return len < SET_MAX &&
	    (int64_t)len * r->seen.end_ns <= SET_MAX * get->due;
}

/* Write what a read found, and one more; a set without room stays as it is. */
static void
modify(struct run *r, const struct rec *get, const struct dvv *e)
{
	bool set = r->seen.keys[get->key].class == SET_KEYS;
	struct rec old = *get, *c;
	struct buf value = { 0 };
	unsigned long most = 0, v;
	char next[24];

	if (set)
		join_set(&value, e);
	for (size_t i = 0; !set && i < e->cnt; i++) {
		v = strtoul((char *)e->versions[i].value, NULL, 10);
		most = v > most ? v : most;
	}
	if (!set || set_has_room(r, get, value.len)) {
		(void)snprintf(next, sizeof(next), "%zu", set ?
		    r->seen.recs_cnt + 1 : most + 1);
		add_word(&value, next, strlen(next));
		c = recording_add(&r->seen, run_now(r), old.phase);
		c->key = old.key;
		c->node = old.node;
		c->level = old.level;
		c->put = c->modify = true;
		c->session = old.session;
		c->roaming = old.roaming;
		sessions[c->session].busy = true;
		send_rec(r, c, &value, e->context);
	}
	buf_release(&value);
}

/* --- answers ------------------------------------------------------------- */

/* Since when eventual clients know of a write that this read has returned. */
static int64_t
known_since(struct rec *w, const struct rec *read)
{
	if (w->first_read == NEVER)
		w->first_read = read->end;
	return rec_answered(w) && w->end < w->first_read ? w->end :
	    w->first_read;
}

/*
 * The write that a read is judged by.  Strong reads are a register of the first
 * sibling.  An eventual read is as fresh as the sibling that became known last:
 * a slow write may have replaced writes that began after it.
 */
static uint32_t
value_read(struct run *r, const struct rec *c, const struct dvv *e)
{
	int64_t latest = -1, known;
	uint32_t last = 0;

	for (size_t i = 0; i < e->cnt; i++) {
		uint32_t v = load_value(r, e->versions[i].value);

		if (c->level == REGWIRE_STRONG || v == NO_VALUE)
			return v;
		if ((known = known_since(&r->seen.recs[v - 1], c)) > latest) {
			latest = known;
			last = v;
		}
	}
	return last;
}

/* The versions in an answer: those that a write replaced, or the final ones. */
static void
mark_versions(struct run *r, const struct rec *c, const struct dvv *e)
{
	for (size_t i = 0; i < e->cnt; i++) {
		uint32_t v = load_value(r, e->versions[i].value);

		if (v != NO_VALUE && c->put)
			r->seen.recs[v - 1].replaced = true;
		else if (v != NO_VALUE && c->phase == FINAL)
			r->seen.recs[v - 1].current = true;
	}
}

static void
take_result(struct run *r, const struct regwire_msg *m)
{
	struct rec *c;

	if (m->id == 0 || m->id > r->seen.recs_cnt)
		return;
	c = &r->seen.recs[m->id - 1];
	/* A write whose client has given up replaces others all the same. */
	if (c->done && (!c->put || m->outcome == ABD_REFUSED))
		return;
	c->stamp = m->stamp;
	if (c->put && m->outcome != ABD_REFUSED)
		mark_versions(r, c, &m->entry);
	if (c->done)
		return;
	end_rec(r, c, m->outcome, m->reason);
	c->rounds = m->rounds;
	if (c->level == REGWIRE_EVENTUAL && c->outcome == ABD_OK) {
		for (unsigned int i = 1; i <= r->seen.net.cnt; i++)
			c->context[i] = (uint32_t)m->entry.context[i];
		c->context[c->node] += c->put;	/* the write itself */
	}
	if (!c->put && c->outcome == ABD_OK) {
		mark_versions(r, c, &m->entry);
		c->siblings = (uint8_t)m->entry.cnt;
		c->value = value_read(r, c, &m->entry);
		/* A later write would count in a phase that is over. */
		if (c->modify && c->phase == r->phase)
			modify(r, c, &m->entry);
		else if (c->phase == FINAL && m->entry.cnt > 0 &&
		    r->seen.keys[c->key].class >= REGISTERS) {
			struct buf all = { 0 };

			join_set(&all, &m->entry);
			if (buf_put_byte(&all, '\0') == -1)
				err(EX_OSERR, NULL);
			free(r->seen.final[c->key]);
			r->seen.final[c->key] = (char *)all.data;
		}
	}
}

/* Replicas reconcile all the time, and count the bytes since they started. */
static uint64_t
synced(const struct run *r)
{
	uint64_t sum = 0;

	for (unsigned int i = 1; i <= r->seen.net.cnt; i++)
		sum += infos[i].sync_bytes;
	return sum;
}

static void
take_info(struct run *r, const struct regwire_msg *m)
{
	bool equal = true;

	if (m->from == 0 || m->from > r->seen.net.cnt)
		return;
	infos[m->from] = m->info;
	if (m->id != (STATUS_ID | (uint64_t)asked_at))
		return;
	answered |= 1U << m->from;
	if ((unsigned int)__builtin_popcount(answered) < r->seen.net.cnt)
		return;
	for (unsigned int i = 2; i <= r->seen.net.cnt; i++)
		equal &= infos[i].digest == infos[1].digest;
	r->seen.equal_digests = equal;
	if (!watching(r))
		return;
	r->seen.sync_bytes = synced(r) - synced_before;
	watched = equal;
	/* New writes can keep replicas apart for as long as the load lasts. */
	if (equal && !resumed)
		r->seen.converged_ns = run_now(r) - r->seen.healed_ns;
}

/* Who was asked and is gone may have done it. */
static void
lost(struct run *r, unsigned int node)
{
	conn_close(&r->net.conns[node]);
	for (size_t i = first_open; i < r->seen.recs_cnt; i++)
		if (!r->seen.recs[i].done && r->seen.recs[i].node == node)
			end_rec(r, &r->seen.recs[i],
			    r->seen.recs[i].put ? ABD_UNKNOWN :
			    ABD_REFUSED, REGWIRE_NO_REASON);
}

static void
listen_to(struct run *r, unsigned int node)
{
	struct conn *c = &r->net.conns[node];
	struct regwire_msg m;
	size_t used;
	int rc;

	if (conn_fill(c) == -1) {
		lost(r, node);
		return;
	}
	while ((rc = conn_next(c, &m, &used)) == 1) {
		if (m.type == REGWIRE_RESULT)
			take_result(r, &m);
		else if (m.type == REGWIRE_INFO)
			take_info(r, &m);
		regwire_release(&m);
		conn_drop(c, used);
	}
	if (rc == -1) {
		warn("n%u answered", node);
		lost(r, node);
	}
}

/* --- the loop ------------------------------------------------------------ */

/* A replica that stopped answering altogether. */
static void
sweep(struct run *r, int64_t now)
{
	int64_t since = load_listening_since(r);
	bool all = true;

	for (size_t i = first_open; i < r->seen.recs_cnt; i++) {
		struct rec *c = &r->seen.recs[i];

		if (!c->done &&
		    now - MAX(c->start, since) > r->o->timeout_ns + GRACE_NS)
			end_rec(r, c, c->put ? ABD_UNKNOWN : ABD_REFUSED,
			    REGWIRE_TIMEOUT);
		all &= c->done;
		if (all)
			first_open = i + 1;
	}
}

static void
ask_digests(struct run *r, int64_t now)
{
	struct regwire_msg m = { .type = REGWIRE_STATUS };

	asked_at = now;
	answered = 0;
	m.id = STATUS_ID | (uint64_t)now;
	for (unsigned int i = 1; i <= r->seen.net.cnt; i++) {
		if (r->net.conns[i].fd == -1)
			net_connect(&r->net, i);
		conn_put(&r->net.conns[i], &m);
	}
}

static void
wait_answers(struct run *r, int64_t until)
{
	struct pollfd p[DVV_NODES_MAX];
	struct timespec ts;
	int64_t left;

	for (unsigned int i = 0; i < r->seen.net.cnt; i++) {
		struct conn *c = &r->net.conns[i + 1];

		if (c->fd != -1 && c->out.len > 0 && conn_flush(c) == -1)
			lost(r, i + 1);
		p[i] = (struct pollfd){ .fd = c->fd, .events = (short)(POLLIN |
		    (c->out.len > 0 ? POLLOUT : 0)) };
	}
	left = until - run_now(r);
	left = left < 0 ? 0 : left;
	ts.tv_sec = left / NUM_NS_PER_S;
	ts.tv_nsec = left % NUM_NS_PER_S;
	if (ppoll(p, r->seen.net.cnt, &ts, NULL) == -1 && errno != EINTR)
		err(EX_OSERR, "poll");
	signals_check();
	for (unsigned int i = 0; i < r->seen.net.cnt; i++)
		if ((p[i].revents & ~POLLOUT) != 0 &&
		    r->net.conns[i + 1].fd != -1)
			listen_to(r, i + 1);
}

void
clients_before_heal(struct run *r, enum phase phase)
{
	int64_t now = run_now(r);

	ask_digests(r, now);
	while ((unsigned int)__builtin_popcount(answered) < r->seen.net.cnt &&
	    run_now(r) < now + NUM_NS_PER_S)
		load_until(r, run_now(r) + NUM_NS_PER_MS, phase);
	synced_before = synced(r);
}

void
clients_converge(struct run *r)
{
	int64_t limit = run_now(r) + CONVERGE_NS, now;
	uint32_t heard = 0;

	r->seen.equal_digests = false;
	/* The last question comes after the limit: ^Z makes answers old. */
	do {
		now = run_now(r);
		ask_digests(r, now);
		for (unsigned int i = 1; i <= r->seen.net.cnt; i++)
			if (r->net.conns[i].fd == -1)
				errx(EX_UNAVAILABLE, "replica n%u ended during "
				    "the run, so there is no result", i);
		while (!r->seen.equal_digests &&
		    (unsigned int)__builtin_popcount(answered) <
		    r->seen.net.cnt && run_now(r) < now + NUM_NS_PER_S)
			wait_answers(r, now + NUM_NS_PER_S);
		if (!r->seen.equal_digests)
			wait_answers(r, run_now(r) + WATCH_NS);
		heard |= answered;
	} while (!r->seen.equal_digests && now < limit);
	watched = true;
	for (unsigned int i = 1; i <= r->seen.net.cnt; i++) {
		if ((heard & 1U << i) == 0)
			errx(EX_UNAVAILABLE, "replica n%u hangs or is "
			    "overloaded, so there is no result", i);
		r->seen.declined += infos[i].declined;
	}
	/* A replica's clock is kept in its log, and never goes back. */
	if (r->seen.declined > 0 &&
	    !(r->o->skew_node != 0 && r->o->has_max_skew))
		errx(EX_DATAERR, "%s: the clocks of the replicas are ahead, as "
		    "after a run with --skew; use another directory",
		    r->net.dir);
}

static bool
all_seen(struct run *r)
{
	uint32_t all = (1U << (r->seen.net.cnt + 1)) - 2;
	int64_t now = run_now(r);

	ask_digests(r, now);
	while ((unsigned int)__builtin_popcount(answered) < r->seen.net.cnt &&
	    run_now(r) < now + NUM_NS_PER_S)
		wait_answers(r, now + NUM_NS_PER_S);
	wait_answers(r, run_now(r) + WATCH_NS);
	for (unsigned int i = 1; i <= r->seen.net.cnt; i++)
		if (infos[i].seen != all)
			return false;
	return true;
}

void
clients_wait_seen(struct run *r)
{
	struct mono deadline = mono_after(SEEN_NS);

	r->zero = mono_now();
	while (!all_seen(r))
		if (mono_passed(deadline))
			errx(EX_UNAVAILABLE, "the replicas did not reach each "
			    "other within %d s; -v shows why",
			    (int)(SEEN_NS / NUM_NS_PER_S));
}

void
clients_wait_settled(struct run *r, int64_t round_trip_ns)
{
	/* The second round trip allows for a ping that is sent late. */
	int64_t until = run_now(r) + 2 * round_trip_ns;

	while (run_now(r) < until)
		wait_answers(r, until);
}

static void
turn(struct run *r, int64_t until)
{
	int64_t now = run_now(r);

	if (now >= next_sweep) {
		sweep(r, now);
		next_sweep = now + SWEEP_NS;
	}
	if (watching(r) && now >= next_watch) {
		ask_digests(r, now);
		next_watch = now + WATCH_NS;
	}
	if (next_sweep < until)
		until = next_sweep;
	if (watching(r) && next_watch < until)
		until = next_watch;
	wait_answers(r, until);
}

void
clients_begin(struct run *r)
{
	static const struct driver driver = { OPEN_MAX, choose, begin, turn };

	load_begin(r, &driver);
	next_sweep = next_watch = 0;
}

void
clients_end(void)
{
	free(sessions);
}
