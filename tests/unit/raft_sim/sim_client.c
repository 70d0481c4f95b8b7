/*
 * sim_client: clients ask every node that believes to lead.  A write counts up and takes a
 * lock; a read gets the counter.  The history is linearizable if no count is given twice,
 * and no answer is below one that was given before its request began.
 */

#include <stdlib.h>
#include <string.h>

#include "sim.h"

#define PATIENCE_MS	40000

static int64_t counter, token;		/* the highest that were answered */
static bool counted[INDEX_MAX];
static uint64_t writes, reads;		/* answered in this run */

struct replies {
	int64_t number[3];
	size_t cnt;
};

/* The words of line, which are apart by one blank each. */
static size_t
split(const char *line, struct resp_arg argv[4])
{
	size_t argc = 0;

	do {
		argv[argc] = (struct resp_arg){ (const unsigned char *)line,
		    strcspn(line, " ") };
		line += argv[argc++].len;
	} while (*line++ != '\0');
	return argc;
}

static void
add(struct fsm_batch *batch, const char *line)
{
	struct resp_arg argv[4];

	if (fsm_batch_add(batch, "", 0, 0, argv, split(line, argv)) == -1)
		fail("out of memory");
}

static bool
busy(void *arg)
{
	const struct node *n = arg;

	return n->p.origin != 0 || n->p.reading;
}

/* One request at a time, as raftnode has one round. */
static bool
begin(struct node *n)
{
	if (!consensus_serves(n->p.c) || busy(n) || consensus_transferring(n->p.c))
		return false;
	n->p.counter = counter;
	n->p.token = token;
	n->p.changes = sim.changes;
	return true;
}

/* --- writes -------------------------------------------------------------- */

void
client_write(struct node *n, void *arg)
{
	static uint64_t origins[NODES + 1] = { 0 };
	struct fsm_batch batch = { .level = FSM_LEVEL };

	(void)arg;
	if (!begin(n))
		return;
	add(&batch, "INCR n");
	add(&batch, "LOCK l me 1000");
	add(&batch, "UNLOCK l me");
	if (counter == 0)
		add(&batch, FSM_RAISE " 2");
	/* It counts only while the history is whole, after snapshots too. */
	add(&batch, "TXN 0 *3\r\n$2\r\nIF\r\n$1\r\nx\r\n$1\r\n0\r\n "
	    "*2\r\n$4\r\nINCR\r\n$1\r\nt\r\n");
	n->p.origin = n->id << 32 | ++origins[n->id];
	if (fsm_batch_end(&batch, sim.now / MS, n->p.origin) == -1 ||
	    consensus_submit(n->p.c, &batch.b) == -1)
		n->p.origin = 0;
	buf_release(&batch.b);
}

static void
on_reply(void *arg, const void *reply, size_t len)
{
	struct replies *r = arg;

	if (r->cnt < 3 && len > 3)
		r->number[r->cnt++] = strtoll((const char *)reply + 1, NULL, 10);
}

static void
apply(void *arg, const void *entry, size_t len)
{
	struct node *n = arg;
	struct replies r = { 0 };
	bool mine = fsm_entry_origin(entry, len) == n->p.origin;

	if (fsm_apply(consensus_state(n->p.c), entry, len, mine ? on_reply : NULL,
	    &r) == -1)
		fail("n%d cannot read a committed entry", (int)n->id);
	if (!mine)
		return;
	say("n%d acknowledges count %d", (int)n->id, (int)r.number[0]);
	if (r.number[0] <= n->p.counter || counted[r.number[0]])
		fail("a write is lost: n%d counts %d again", (int)n->id, (int)r.number[0]);
	if (r.number[1] <= n->p.token)
		fail("n%d gives token %d again", (int)n->id, (int)r.number[1]);
	counted[r.number[0]] = true;
	counter = r.number[0] > counter ? r.number[0] : counter;
	token = r.number[1] > token ? r.number[1] : token;
	n->p.origin = 0;
	sim.counts->writes++;
	writes++;
}

static void
lost(void *arg)
{
	((struct node *)arg)->p.origin = 0;
}

/* --- reads --------------------------------------------------------------- */

void
client_read(struct node *n, void *arg)
{
	(void)arg;
	if (consensus_confirming(n->p.c) || !begin(n))
		return;
	n->p.reading = true;
	consensus_confirm(n->p.c);
}

static bool
lists(const struct node *n, bool committed, uint64_t id)
{
	struct consensus_members m;

	consensus_members(n->p.c, committed, &m);
	for (size_t i = 0; i < m.cnt; i++)
		if (m.list[i].id == id)
			return true;
	return false;
}

static void
confirmed(void *arg)
{
	struct node *n = arg, *w = sim.to_wipe;
	struct resp_arg argv[4];
	struct buf out = { 0 };
	int64_t got;

	if (!n->p.reading)
		return;
	if (fsm_read(consensus_state(n->p.c), argv, split("GET n", argv), 0, &out) == -1 ||
	    buf_put_byte(&out, '\0') == -1)
		fail("out of memory");
	got = strtoll((char *)out.data + strcspn((char *)out.data, "\n"), NULL, 10);
	buf_release(&out);
	say("n%d reads %d", (int)n->id, (int)got);
	if (got < n->p.counter)
		fail("a stale read: n%d says %d after %d", (int)n->id, (int)got,
		    (int)n->p.counter);
	counter = got > counter ? got : counter;
	n->p.reading = false;
	sim.counts->reads++;
	reads++;
	if (w != NULL && n->p.changes == sim.changes && !lists(n, true, w->id) &&
	    !lists(n, false, w->id)) {
		node_wipe(w, n->d.term);
		sim.to_wipe = NULL;
	}
}

static void
give_up_read(void *arg)
{
	((struct node *)arg)->p.reading = false;
}

void
client_load(struct node *none, void *arg)
{
	after(sim.client_us == 0 ? 100 * MS : up_to(sim.client_us), none, client_load, arg);
	EACH(n)
		if (sim.client_us != 0 && n->p.c != NULL && consensus_serves(n->p.c))
			after(0, n, below(3) == 0 ? client_read : client_write, NULL);
}

/* A write and a read are answered, and then all members agree. */
void
client_expect_service(void)
{
	uint64_t writes_before = writes, reads_before = reads;
	int64_t end = sim.now + PATIENCE_MS * MS;

	sim.client_us = 0;
	while (writes == writes_before || reads == reads_before || !check_agreed()) {
		struct node *l = leader();

		if (sim.now > end)
			fail(writes == writes_before || reads == reads_before ?
			    "a healed majority does not serve" :
			    "a member does not catch up, or a request has no answer");
		if (l != NULL)
			after(0, l, writes == writes_before ? client_write : client_read,
			    NULL);
		run_ms(50);
	}
}

/* --- the operator -------------------------------------------------------- */

static void
changed(void *arg, void *ticket, const char *error)
{
	struct node *n = arg;

	say("n%d answers the operator: %s", (int)n->id, error == NULL ? "OK" : error);
	if (n->p.tickets-- == 0)
		fail("n%d answers a change twice", (int)n->id);
	sim.changed = error == NULL;
	*(uint64_t *)ticket += sim.changed;
}

static void
on_change(struct node *n, void *change)
{
	n->p.tickets++;
	consensus_change(n->p.c, change);
}

/* n serves, and is not paused. */
void
client_change(struct node *n, enum consensus_verb verb, uint64_t id)
{
	static const char *const verbs[] = { "add", "promote", "demote", "remove",
	    "hand over to" };
	uint64_t *const counts[] = { &sim.counts->added, &sim.counts->promoted,
	    &sim.counts->demoted, &sim.counts->removed, &sim.counts->transfers };

	say("n%d is asked to %s n%d", (int)n->id, verbs[verb], (int)id);
	sim.changes++;
	sim.changed = false;
	node_enter(n, on_change, &(struct consensus_change){ .verb = verb, .id = id,
	    .ticket = counts[verb] });
}

static void
ignore(void *arg)
{
	(void)arg;
}

static void
ignore_snapshot(void *arg, uint64_t applied)
{
	(void)arg;
	(void)applied;
}

void
client_attach(struct node *n, struct consensus_user *host)
{
	*host = (struct consensus_user){ .arg = n, .apply = apply, .restored = ignore,
	    .snapshot = ignore_snapshot, .serves = ignore, .deposed = give_up_read,
	    .lost = lost, .confirmed = confirmed, .overdue = give_up_read, .busy = busy,
	    .changed = changed };
}
