/*
 * compare: has this node the same history as its leader?  After the same log
 * entry all nodes must have the same digest.  A node that was restored from an
 * older copy may have voted twice in a term; then two leaders gave the same
 * numbers to different entries, and libraft takes them for the same.
 *
 * Not every entry changes the state, and the two histories may have different
 * ones of that kind.  So the question is for the digest after a log index, and
 * the answer is that of the last change up to there.
 *
 * A node that is so far behind that it gets a whole state looks there for the
 * newest entry that it knows to be committed.
 *
 * A follower asks each new leader, and then once a second, if it has applied
 * something since.  One that differs stops, and keeps its log: it may be the one
 * that is right.
 */

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/exits.h"
#include "raftnode.h"

#define DIGESTS		4096		/* of the last changes */
#define PATIENCE	5		/* seconds, for an answer */
#define LACKING		(-1)		/* an answer */

/* The first one stands for the empty state. */
static struct {
	uint64_t index, digest;
} recent[DIGESTS];
static size_t newest;			/* modulo DIGESTS */

/* The newest change in the log, at the start, that is known to be committed. */
static struct {
	uint64_t number, origin;		/* 0: none, or it is applied */
} loaded;

static struct call leader;
static uint64_t asked, agreed;		/* log indexes; 0: none */
static unsigned int waited;

static void
note(const struct node *n, uint64_t index)
{
	struct fsm_info info;

	fsm_info(n->fsm, &info);
	recent[newest % DIGESTS].index = index;
	recent[newest % DIGESTS].digest = info.digest;
}

void
compare_applied(const struct node *n, uint64_t index)
{
	newest++;
	note(n, index);
}

void
compare_restored(const struct node *n, uint64_t index)
{
	struct fsm_info info;

	newest = 0;
	note(n, index);
	/* It was counted from the snapshot on. */
	fsm_info(n->fsm, &info);
	if (loaded.number != 0)
		loaded.number += info.batches;
}

void
compare_loaded(const struct raft_snapshot *s, uint64_t start,
    const struct raft_entry *entries, size_t cnt)
{
	struct state_record r = { 0 };
	size_t i;

	if (s != NULL && state_record(s->bufs[0].base, s->bufs[0].len, &r) == -1)
		return;		/* the state will not be readable */
	for (i = 0; i < cnt && start + i <= last_committed(); i++) {
		if (entries[i].type != RAFT_COMMAND || start + i <= r.applied)
			continue;
		loaded.number++;
		loaded.origin = fsm_entry_origin(entries[i].buf.base,
		    entries[i].buf.len);
	}
}

void
compare_fetched(struct node *n, const struct fsm *f, uint64_t applied)
{
	struct fsm_info info;
	uint64_t number, ours, theirs;
	bool known;

	/* It was slow, and this node has caught up by itself. */
	if (applied < raft_last_applied(&n->raft) || applied < last_committed())
		return;
	/* A restored state may be ahead of the log, and so of this one. */
	fsm_info(applied < n->state_applied ? f : n->fsm, &info);
	number = info.batches;
	known = fsm_origin(n->fsm, number, &ours);
	if (loaded.number > number) {
		number = loaded.number;
		ours = loaded.origin;
		known = true;
	}
	if (known && fsm_origin(f, number, &theirs) && theirs != ours)
		node_die(EX_DATAERR, LAST_FORGOTTEN);
	loaded.number = 0;
}

/* 63 bits of the digest after this index, never 0; 0: not known. */
static int64_t
digest_at(struct node *n, uint64_t index)
{
	size_t i, back;

	if (index > raft_last_applied(&n->raft))
		return 0;
	for (back = 0; back < DIGESTS && back <= newest; back++) {
		i = (newest - back) % DIGESTS;
		if (recent[i].index <= index)
			return (int64_t)(recent[i].digest >> 1 | 1);
	}
	return 0;
}

int64_t
compare_answer(struct node *n, uint64_t index, uint64_t committed)
{
	if (node_is_leader(n) && raft_last_index(&n->raft) < committed)
		return LACKING;
	return digest_at(n, index);
}

static void
on_answer(struct call *c, const unsigned char *data, size_t len)
{
	int64_t ours = digest_at(c->node, asked), theirs;
	char text[24] = "";

	if (data[0] == ':' && len <= sizeof(text))
		memcpy(text, data + 1, len - 1);
	theirs = strtoll(text, NULL, 10);
	if (theirs == LACKING)
		node_die(EX_DATAERR, LAST_FORGOTTEN);
	if (ours != 0 && theirs != 0 && ours != theirs)
		node_die(EX_DATAERR, "the data differs from the leader's: a "
		    "node has come back from an older copy; see raftnode(8), "
		    "CAVEATS");
	/* An older one says that it does not know the question. */
	if ((ours != 0 && theirs != 0) || data[0] != ':')
		agreed = asked;
	asked = 0;
}

static void
forget(void)
{
	call_end(&leader);
	asked = agreed = 0;
}

static void
on_ended(struct call *c, const char *why)
{
	(void)c;
	(void)why;
	forget();
}

void
compare_sweep(struct node *n)
{
	uint64_t id = node_leader(n), applied = raft_last_applied(&n->raft);
	uint64_t committed = last_committed();

	if (committed < n->state_applied)
		committed = n->state_applied;
	if (id == 0 || id == n->o.id || (leader.pipe != NULL &&
	    leader.to != id) || (asked != 0 && ++waited == PATIENCE))
		forget();
	if (id == 0 || id == n->o.id || asked != 0 || applied == agreed)
		return;
	leader.answer = on_answer;
	leader.ended = on_ended;
	if (leader.pipe == NULL && !call_begin(&leader, n, id))
		return;
	if (call_ask(&leader, "DIGEST", applied, committed)) {
		asked = applied;
		waited = 0;
	} else {
		forget();
	}
}
