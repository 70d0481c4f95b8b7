/*
 * txn: encode a transaction as the command "TXN bytes piece ...", and run it.
 * The joined pieces are RESP requests: first the conditions (txn_watch.c), then
 * the commands.  bytes is the most that the state can grow.  The quota is
 * checked once for that amount, so it cannot stop a transaction halfway.
 */

#include "inside.h"

#define NUMBER_LEN	20

/* PING, ECHO and UNWATCH use no state, but each needs its reply. */
static bool
is_stateless_command(const struct resp_arg *argv, size_t argc)
{
	return argc <= 2 && (resp_is(argv, "PING") ||
	    resp_is(argv, argc == 1 ? "UNWATCH" : "ECHO"));
}

static uint64_t
estimate_growth(const struct resp_arg *argv, size_t argc)
{
	uint64_t bytes = argc / 2 * KEY_COST + NUMBER_LEN;
	int64_t offset;

	for (size_t i = 1; i < argc; i++)
		bytes += argv[i].len;
	if (resp_is(argv, "SETRANGE") &&
	    arg_parse_int(&argv[2], 0, FSM_VALUE_MAX, &offset))
		bytes += (uint64_t)offset;
	return bytes;
}

/*
 * Count cnt new parts, whose append returned rc.  Return NULL, or release the
 * body and return the error for the client.
 */
static const char *
check_txn_limits(struct fsm_txn *txn, int rc, size_t cnt)
{
	txn->cnt += cnt;
	if (rc == 0 && txn->cnt <= FSM_TXN_CNT &&
	    txn->body.len <= FSM_TXN_BYTES)
		return NULL;
	buf_release(&txn->body);
	return rc == 0 ? FSM_TXN_TOOBIG : "ERR out of memory";
}

const char *
fsm_txn_watch(struct fsm_txn *txn, const struct resp_arg *stamps, size_t cnt)
{
	struct resp_arg rest = *stamps, text;
	int64_t len;

	if (resp_take_element(&rest, &len, &text) != '$')
		return "ERR the keys could not be watched";
	return check_txn_limits(txn, buf_put(&txn->body, text.data, text.len),
	    cnt);
}

const char *
fsm_txn_add(struct fsm_txn *txn, const struct resp_arg *argv, size_t argc)
{
	const struct command *command = command_find(argv);

	if (is_stateless_command(argv, argc))
		return check_txn_limits(txn,
		    resp_put_argv(&txn->body, argv, argc), 1);
	if (command != NULL && !command_accepts_argc(command, argc))
		return "ERR wrong number of arguments";
	if (command == NULL || (command->flags & IN_TXN) == 0)
		return "ERR this command is unknown, or not allowed in a "
		    "transaction";
	if (fsm_has_repeated_option(argv, argc))
		return FSM_REPEATED_OPTION;
	txn->writes |= command->kind == COMMAND_WRITE;
	if ((command->flags & GROWS) != 0)
		txn->grows += estimate_growth(argv, argc);
	return check_txn_limits(txn, resp_put_argv(&txn->body, argv, argc), 1);
}

void
fsm_txn_build_request(const struct fsm_txn *txn, struct fsm_txn_request *packed)
{
	packed->argv[0] = resp_str_arg(txn->writes ? TXN_WRITE : TXN_READ);
	packed->argv[1] = resp_int_arg(packed->number, (int64_t)txn->grows);
	packed->argc = 2;
	for (size_t at = 0; at < txn->body.len; at += FSM_VALUE_MAX)
		packed->argv[packed->argc++] =
		    (struct resp_arg){ txn->body.data + at,
		    txn->body.len - at < FSM_VALUE_MAX ?
		    txn->body.len - at : FSM_VALUE_MAX };
}

/* --- running a transaction ----------------------------------------------- */

/* Returns 0, or -1 with ENOMEM. */
static int
join_body_chunks(const struct resp_arg *argv, size_t argc, struct buf *joined)
{
	for (size_t i = 2; i < argc; i++)
		if (buf_put(joined, argv[i].data, argv[i].len) == -1)
			return -1;
	return 0;
}

unsigned int
fsm_level_needed(const struct command *command, const struct resp_arg *argv,
    size_t argc)
{
	static struct resp_request request;
	unsigned int level = command_get_traits(command, argv, argc).level;
	struct buf joined = { 0 };
	struct resp_arg body;

	if (!resp_is(argv, TXN_WRITE))
		return level;
	if (join_body_chunks(argv, argc, &joined) == -1)
		level = FSM_LEVEL;
	body = (struct resp_arg){ joined.data, joined.len };
	while (resp_take_request(&body, &request)) {
		struct traits inner = command_get_traits(
		    command_find(request.argv), request.argv, request.argc);

		if (inner.level > level)
			level = inner.level;
	}
	buf_release(&joined);
	return level;
}

/*
 * Return the number of commands, or -1 if one is not allowed in this
 * transaction.  An older leader admits commands that it does not know.  They
 * are above the cluster level, so every node refuses them here.
 */
static int64_t
validate_and_count_commands(const struct fsm *fsm, struct resp_arg body,
    bool writes, struct resp_request *request)
{
	int64_t cnt = 0;

	for (; resp_take_request(&body, request); cnt++) {
		const struct command *command = command_find(request->argv);

		if (is_stateless_command(request->argv, request->argc))
			continue;
		if (!command_accepts_argc(command, request->argc) ||
		    (command->flags & IN_TXN) == 0 ||
		    command->level > fsm->level)
			return -1;
		if (!writes && command->kind != COMMAND_READ)
			return -1;
	}
	return body.len == 0 && cnt <= FSM_TXN_CNT ? cnt : -1;
}

static void
run_txn_command(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	const struct command *command = command_find(argv);

	if (out->len > FSM_TXN_BYTES && (command_get_traits(command, argv,
	    argc).flags & RETURNS_VALUES) != 0)
		reply_error(fsm, out, ANSWER_TOOBIG);
	else if (!is_stateless_command(argv, argc))
		command->run(fsm, argv, argc, out);
	else if (argc == 2)
		(void)fsm_check_alloc(fsm,
		    resp_bulk(out, argv[1].data, argv[1].len));
	else
		(void)fsm_check_alloc(fsm, buf_put_str(out,
		    resp_is(argv, "PING") ? "+PONG\r\n" : "+OK\r\n"));
}

void
txn_run(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	static _Thread_local struct resp_request request;
	struct buf joined = { 0 };
	struct resp_arg body;
	bool writes = resp_is(argv, TXN_WRITE);
	int64_t bytes, cnt;

	(void)fsm_check_alloc(fsm, join_body_chunks(argv, argc, &joined));
	body = (struct resp_arg){ joined.data, joined.len };
	if (!watch_check_conditions(fsm, &body, &request)) {
		(void)fsm_check_alloc(fsm, buf_put_str(out, FSM_TXN_CHANGED));
	} else if ((cnt = validate_and_count_commands(fsm, body, writes,
	    &request)) == -1 ||
	    !arg_parse_int(&argv[1], 0, INT64_MAX, &bytes)) {
		reply_error(fsm, out, "ERR not a transaction");
	} else if (bytes == 0 ||
	    !refuse_over_quota(fsm, (uint64_t)bytes, out)) {
		(void)fsm_check_alloc(fsm, resp_array(out, (size_t)cnt));
		fsm->in_txn = true;
		while (resp_take_request(&body, &request))
			run_txn_command(fsm, request.argv, request.argc, out);
		fsm->in_txn = false;
	}
	buf_release(&joined);
}
