/*
 * sim_history: what a client may be told.
 *
 * Every write adds its own number to one counter.  A reference state applies
 * each committed entry once, and the steps of its counter show which writes
 * were carried out, how often, and with what result.  The counter only grows,
 * so it also shows whether an answer is older than an earlier one.
 */

#include <string.h>

#include "sim.h"

#define OPERATIONS_MAX	65536
#define ROUNDING_US	(5 * MS)	/* the cluster clock counts whole ms */

static struct operation *operations[OPERATIONS_MAX];
static int operations_cnt;
static struct fsm *reference;
static int64_t committed;	/* the counter in the reference state */
static int64_t answered;	/* the highest that a client has seen */
static const struct operation *last_grant;	/* with the highest token */

struct operation *
history_begin(enum operation_kind kind)
{
	struct operation op = { .id = ++operations_cnt, .kind = kind,
	    .sent = sim.now, .floor = answered, .changes = sim.changes };

	if (op.id == OPERATIONS_MAX)
		fail("the clients have run away");
	operations[op.id] = copy_of(&op, sizeof(op));
	return operations[op.id];
}

struct operation *
history_find(int64_t id)
{
	if (id < 1 || id > operations_cnt)
		fail("nobody has sent request %d", (int)id);
	return operations[id];
}

/* The first number in a reply, whether as integer or text; nil is 0. */
static int64_t
read_first_number(struct resp_arg reply)
{
	struct resp_arg text;
	uint64_t value = 0;
	int64_t number = 0;
	int type;

	do
		type = resp_take_element(&reply, &number, &text);
	while (type == '*');
	if (type == ':')
		return number;
	if (type == '$' && number > 0)
		(void)resp_parse_number(&text, INT64_MAX, &value);
	return (int64_t)value;
}

/* --- what has happened --------------------------------------------------- */

static void
check_refusal(const struct operation *op)
{
	if (op->refused && op->result != 0)
		fail("write %d is refused, and yet carried out", op->id);
}

static void
on_command_applied(void *arg, const void *reply, size_t len)
{
	static struct buf out;
	struct resp_arg get[] = { resp_str_arg("GET"), resp_str_arg("n") };
	struct operation *op;
	int64_t value;

	(void)arg;
	(void)reply;
	(void)len;
	out.len = 0;
	if (fsm_read(reference, get, 2, 0, &out) == -1)
		fail("out of memory");
	value = read_first_number((struct resp_arg){ out.data, out.len });
	if (value == committed)
		return;
	op = history_find(value - committed);
	if (op->result != 0)
		fail("write %d is carried out twice", op->id);
	op->result = value;
	committed = value;
	check_refusal(op);
}

/* By its origin, a node tells its own entry from those of later leaders. */
static void
check_origin(uint64_t number, uint64_t origin)
{
	static uint64_t origins[INDEX_MAX];

	for (uint64_t i = 0; i < number; i++)
		if (origins[i] == origin)
			fail("two entries have the same origin");
	origins[number] = origin;
}

void
history_apply(const void *entry, size_t len)
{
	struct fsm_info ours, theirs;

	if (reference == NULL && fsm_open(&reference, NULL) == -1)
		fail("out of memory");
	fsm_get_info(reference, &ours);
	fsm_get_info(consensus_get_fsm(sim.current->p.c), &theirs);
	if (theirs.batches != ours.batches)
		return;
	check_origin(ours.batches, fsm_get_entry_id(entry, len));
	if (fsm_apply(reference, entry, len, on_command_applied, NULL) == -1)
		fail("a committed entry is not readable");
}

/* --- what was said ------------------------------------------------------- */

static bool
starts_with(struct resp_arg reply, const char *text)
{
	return reply.len >= strlen(text) &&
	    memcmp(reply.data, text, strlen(text)) == 0;
}

static void
expect_form(const struct operation *op, struct resp_arg reply,
    const char *start)
{
	if (!starts_with(reply, start))
		fail("request %d gets the answer to another one", op->id);
}

static bool
says_not_done(const struct operation *op, struct resp_arg reply)
{
	if (op->kind == OP_EXEC && resp_is(&reply, FSM_TXN_CHANGED))
		return true;
	return starts_with(reply, "-CLUSTERDOWN ") ||
	    starts_with(reply, "-NOSPACE ") || starts_with(reply, "-BUSY ") ||
	    starts_with(reply, "-ERR this command needs level ");
}

/* The request has found the counter at before, and left it at op->result. */
static void
check_order(const struct operation *op, int64_t before, int64_t *seen)
{
	if (before < op->floor)
		fail("a stale answer: request %d finds %d after %d", op->id,
		    (int)before, (int)op->floor);
	if (op->kind != OP_SESSION) {
		if (before < *seen)
			fail("request %d overtakes an earlier one", op->id);
		*seen = op->result;
	}
	if (op->result > answered)
		answered = op->result;
}

static void
check_write(const struct operation *op, int64_t value, int64_t *seen)
{
	const struct operation *next = op->next_write;

	if (op->result == 0)
		fail("write %d is acknowledged, but not carried out", op->id);
	if (value != op->result)
		fail("write %d gets the result of another one", op->id);
	if (op->watched != NULL && op->watched->succeeded &&
	    op->watched->result != value - op->id)
		fail("transaction %d misses a change of its key", op->id);
	if (next != NULL && next->result != 0 && next->result < value)
		fail("write %d overtakes write %d", next->id, op->id);
	check_order(op, value - op->id, seen);
	sim.counts->writes++;
}

/* Nobody unlocks, so the next holder has to wait for the end of the lease. */
static void
check_grant(const struct operation *op)
{
	const struct operation *first = last_grant, *second = op;

	sim.counts->grants++;
	if (last_grant == NULL) {
		last_grant = op;
		return;
	}
	if (op->result < last_grant->result) {
		first = op;
		second = last_grant;
	}
	if (first->result == second->result)
		fail("token %d is given twice", (int)op->result);
	if (second->ended < first->sent + LEASE_MS * MS - ROUNDING_US)
		fail("%d and %d hold the lock together", first->id, second->id);
	last_grant = second;
}

static void
check_success(struct operation *op, struct resp_arg reply, int64_t *seen)
{
	int64_t value = read_first_number(reply);

	switch (op->kind) {
	case OP_READ:
		expect_form(op, reply, op->id % 2 == 0 ? "*2" : "*3");
		if (value > committed)
			fail("read %d sees what is not committed", op->id);
		op->result = value;
		check_order(op, value, seen);
		sim.counts->reads++;
		break;
	case OP_WRITE:
	case OP_SESSION:
	case OP_EXEC:
		expect_form(op, reply, op->kind == OP_EXEC ? "*1" : ":");
		check_write(op, value, seen);
		break;
	case OP_LOCK:
		expect_form(op, reply, value == 0 ? "$-1" : ":");
		op->result = value;
		if (value != 0)
			check_grant(op);
		break;
	case OP_ECHO:
		if (value != op->id)
			fail("script %d gets another one's result", op->id);
		break;
	case OP_STATUS:
		expect_form(op, reply, "+");
		break;
	}
}

void
history_end(struct operation *op, struct resp_arg reply, int64_t *seen)
{
	op->ended = sim.now;
	if (starts_with(reply, "-UNKNOWN ") && op->kind != OP_READ) {
		sim.counts->unknown_outcomes++;
	} else if (says_not_done(op, reply)) {
		/* In a session, that is true of this attempt only. */
		op->refused = op->kind != OP_SESSION;
		check_refusal(op);
		sim.counts->refusals++;
	} else {
		op->succeeded = true;
		check_success(op, reply, seen);
	}
}
