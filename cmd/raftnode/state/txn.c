/*
 * txn: a transaction as one command, "TXN bytes piece ...", put together and carried out.
 * The pieces, joined, are requests: conditions (txn_watch.c), then commands.  The quota is
 * checked once, for those bytes, so that it cannot stop a transaction in the middle.
 */

#include "inside.h"

#define NUMBER_LEN	20

/* Commands that need no state, but a place among the answers. */
static bool
only_answers(const struct resp_arg *argv, size_t argc)
{
	return argc <= 2 && (resp_is(argv, "PING") ||
	    resp_is(argv, argc == 1 ? "UNWATCH" : "ECHO"));
}

static uint64_t
growth(const struct resp_arg *argv, size_t argc)
{
	uint64_t bytes = argc / 2 * KEY_COST + NUMBER_LEN;
	int64_t offset;

	for (size_t i = 1; i < argc; i++)
		bytes += argv[i].len;
	if (resp_is(argv, "SETRANGE") && fsm_number(&argv[2], 0, FSM_VALUE_MAX, &offset))
		bytes += (uint64_t)offset;
	return bytes;
}

/* The body has got cnt parts more, unless rc is -1. */
static const char *
added(struct fsm_txn *t, int rc, size_t cnt)
{
	t->cnt += cnt;
	if (rc == 0 && t->cnt <= FSM_TXN_CNT && t->body.len <= FSM_TXN_BYTES)
		return NULL;
	buf_release(&t->body);
	return rc == 0 ? FSM_TXN_TOOBIG : "ERR out of memory";
}

const char *
fsm_txn_watch(struct fsm_txn *t, const struct resp_arg *stamps, size_t cnt)
{
	struct resp_arg rest = *stamps, text;
	int64_t len;

	if (resp_part(&rest, &len, &text) != '$')
		return "ERR the keys could not be watched";
	return added(t, buf_put(&t->body, text.data, text.len), cnt);
}

const char *
fsm_txn_add(struct fsm_txn *t, const struct resp_arg *argv, size_t argc)
{
	const struct command *c = command_find(argv);

	if (only_answers(argv, argc))
		return added(t, resp_command(&t->body, argv, argc), 1);
	if (c != NULL && !command_fits(c, argc))
		return "ERR wrong number of arguments";
	if (c == NULL || (c->flags & IN_TXN) == 0)
		return "ERR this command is unknown, or not allowed in a "
		    "transaction";
	if (fsm_repeats(argv, argc))
		return FSM_REPEATS;
	t->writes |= c->kind == COMMAND_WRITE;
	if ((c->flags & GROWS) != 0)
		t->grows += growth(argv, argc);
	return added(t, resp_command(&t->body, argv, argc), 1);
}

void
fsm_txn_request(const struct fsm_txn *t, struct fsm_txn_request *r)
{
	r->argv[0] = resp_word(t->writes ? TXN_WRITE : TXN_READ);
	r->argv[1] = resp_decimal(r->number, (int64_t)t->grows);
	r->argc = 2;
	for (size_t at = 0; at < t->body.len; at += FSM_VALUE_MAX)
		r->argv[r->argc++] = (struct resp_arg){ t->body.data + at,
		    t->body.len - at < FSM_VALUE_MAX ? t->body.len - at : FSM_VALUE_MAX };
}

/* --- carrying one out ---------------------------------------------------- */

/* Returns 0, or -1 with ENOMEM. */
static int
join_pieces(const struct resp_arg *argv, size_t argc, struct buf *joined)
{
	for (size_t i = 2; i < argc; i++)
		if (buf_put(joined, argv[i].data, argv[i].len) == -1)
			return -1;
	return 0;
}

unsigned int
fsm_level_needed(const struct command *c, const struct resp_arg *argv,
    size_t argc)
{
	static struct resp_request r;
	unsigned int level = command_traits(c, argv, argc).level;
	struct buf joined = { 0 };
	struct resp_arg body;

	if (!resp_is(argv, TXN_WRITE))
		return level;
	if (join_pieces(argv, argc, &joined) == -1)
		level = FSM_LEVEL;
	body = (struct resp_arg){ joined.data, joined.len };
	while (resp_next(&body, &r)) {
		struct traits inner = command_traits(command_find(r.argv),
		    r.argv, r.argc);

		if (inner.level > level)
			level = inner.level;
	}
	buf_release(&joined);
	return level;
}

/*
 * How many commands there are, or -1 if any of them is not for this
 * transaction.  An older leader lets in commands that it does not know.  They
 * are above the cluster's level, so every node refuses them here.
 */
static int64_t
count_commands(const struct fsm *f, struct resp_arg body, bool writes,
    struct resp_request *r)
{
	int64_t cnt = 0;

	for (; resp_next(&body, r); cnt++) {
		const struct command *c = command_find(r->argv);

		if (only_answers(r->argv, r->argc))
			continue;
		if (!command_fits(c, r->argc) || (c->flags & IN_TXN) == 0 ||
		    c->level > f->level)
			return -1;
		if (!writes && c->kind != COMMAND_READ)
			return -1;
	}
	return body.len == 0 && cnt <= FSM_TXN_CNT ? cnt : -1;
}

static void
run_one(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	const struct command *c = command_find(argv);

	if (out->len > FSM_TXN_BYTES &&
	    (command_traits(c, argv, argc).flags & GIVES_VALUES) != 0)
		fsm_error(f, out, ANSWER_TOOBIG);
	else if (!only_answers(argv, argc))
		c->run(f, argv, argc, out);
	else if (argc == 2)
		(void)fsm_put(f, resp_bulk(out, argv[1].data, argv[1].len));
	else
		(void)fsm_put(f, buf_put_str(out,
		    resp_is(argv, "PING") ? "+PONG\r\n" : "+OK\r\n"));
}

void
txn_run(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	static _Thread_local struct resp_request r;
	struct buf joined = { 0 };
	struct resp_arg body;
	bool writes = resp_is(argv, TXN_WRITE);
	int64_t bytes, cnt;

	(void)fsm_put(f, join_pieces(argv, argc, &joined));
	body = (struct resp_arg){ joined.data, joined.len };
	if (!watch_holds(f, &body, &r)) {
		(void)fsm_put(f, buf_put_str(out, FSM_TXN_CHANGED));
	} else if ((cnt = count_commands(f, body, writes, &r)) == -1 ||
	    !fsm_number(&argv[1], 0, INT64_MAX, &bytes)) {
		fsm_error(f, out, "ERR not a transaction");
	} else if (bytes == 0 || !fsm_full(f, (uint64_t)bytes, out)) {
		(void)fsm_put(f, resp_array(out, (size_t)cnt));
		f->in_txn = true;
		while (resp_next(&body, &r))
			run_one(f, r.argv, r.argc, out);
		f->in_txn = false;
	}
	buf_release(&joined);
}
