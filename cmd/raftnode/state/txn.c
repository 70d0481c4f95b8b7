/*
 * txn: a transaction as one command, "TXN bytes piece ...", put together and carried out.
 * The pieces, joined, are requests: conditions (watch.c), then commands.  The quota is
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
	unsigned int traits = fsm_traits(argv, argc);

	if ((traits & FSM_IN_TXN) == 0 && !only_answers(argv, argc))
		return fsm_kind(argv, argc) == FSM_MISUSED ? "ERR wrong number of arguments" :
		    "ERR this command is unknown, or not allowed in a transaction";
	if (fsm_repeats(argv, argc))
		return FSM_REPEATS;
	t->writes |= fsm_kind(argv, argc) == FSM_WRITE;
	if ((traits & FSM_GROWS) != 0)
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

/* How many commands there are, or -1 if any of them is not for this transaction. */
static int64_t
count(struct resp_arg body, bool writes, struct resp_request *r)
{
	int64_t cnt = 0;

	for (; resp_next(&body, r); cnt++)
		if ((fsm_traits(r->argv, r->argc) & FSM_IN_TXN) == 0 ?
		    !only_answers(r->argv, r->argc) :
		    !writes && fsm_kind(r->argv, r->argc) != FSM_READ)
			return -1;
	return body.len == 0 && cnt <= FSM_TXN_CNT ? cnt : -1;
}

static void
run_one(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	if (out->len > FSM_TXN_BYTES && (fsm_traits(argv, argc) & FSM_VALUES) != 0)
		fsm_error(f, out, ANSWER_TOOBIG);
	else if (!only_answers(argv, argc))
		command_find(argv)->fn(f, argv, argc, out);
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
	int64_t bytes, cnt;

	for (size_t i = 2; i < argc; i++)
		(void)fsm_put(f, buf_put(&joined, argv[i].data, argv[i].len));
	body = (struct resp_arg){ joined.data, joined.len };
	if (!watch_holds(f, &body, &r)) {
		(void)fsm_put(f, buf_put_str(out, FSM_TXN_CHANGED));
	} else if ((cnt = count(body, resp_is(argv, TXN_WRITE), &r)) == -1 ||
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
