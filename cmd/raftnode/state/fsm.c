/* fsm: create the state, apply log entries to it, and run reads on it. */

#include "fsm.h"

#include <errno.h>
#include <stdlib.h>

#include "inside.h"
#include "lib/base/crc.h"

static const struct fsm_limits defaults = {
	.state_bytes = FSM_STATE_MAX,
	.watch_bytes = UINT64_C(64) << 20,
	.tail_bytes = UINT64_C(64) << 20,
	.watch_cnt = 100000,
	.session_cnt = 10000,
	.session_ms = INT64_C(3600000),
};

/* --- expiry -------------------------------------------------------------- */

int64_t
fsm_get_next_expiry(const struct fsm *fsm)
{
	const struct expiry *expiry = fsm->expiries.rbh_root;

	while (expiry != NULL && expiry->node.rbe_left != NULL)
		expiry = expiry->node.rbe_left;
	return expiry == NULL ? INT64_MAX : expiry->at;
}

void
fsm_expire(struct fsm *fsm, int64_t clock_ms)
{
	struct expiry *expiry;

	if (clock_ms > fsm->clock)
		fsm->clock = clock_ms;
	while ((expiry = expiry_find_first(fsm)) != NULL &&
	    expiry->at <= fsm->clock) {
		if (expiry->kind == EXPIRY_KEY)
			key_drop_expired(fsm, expiry);
		else
			lock_expire_lease(fsm, expiry);
	}
	session_expire(fsm);
}

/* --- opening, closing and reading ---------------------------------------- */

int
fsm_open(struct fsm **fp, const struct fsm_limits *limits)
{
	struct fsm *fsm = calloc(1, sizeof(*fsm));

	if (fsm == NULL)
		return -1;
	fsm->limits = limits != NULL ? *limits : defaults;
	RB_INIT(&fsm->keys);
	RB_INIT(&fsm->locks);
	RB_INIT(&fsm->expiries);
	RB_INIT(&fsm->sessions);
	TAILQ_INIT(&fsm->used);
	fsm->history.first = 1;
	fsm->records.first = 1;
	fsm->next_record = 1;
	*fp = fsm;
	return 0;
}

void
fsm_close(struct fsm *fsm)
{
	if (fsm == NULL)
		return;
	read_free_scan_cursors(fsm);
	key_free_all(fsm);
	lock_free_all(fsm);
	session_free_all(fsm);
	ring_free(&fsm->history);
	ring_free(&fsm->records);
	buf_release(&fsm->reply);
	free(fsm);
}

void
fsm_get_info(const struct fsm *fsm, struct fsm_info *info)
{
	*info = (struct fsm_info){
		.level = fsm->level,
		.clock_ms = fsm->clock,
		.rev = fsm->rev,
		.keys = fsm->key_cnt,
		.expiring = fsm->expiring_cnt,
		.locks = fsm->lock_cnt,
		.sessions = fsm->session_cnt,
		.bytes = fsm->bytes,
		.token = fsm->token,
		.watch_first = fsm->history.first,
		.tail_first = fsm->records.first,
		.tail_next = fsm->next_record,
		.batches = fsm->batches,
		.digest = fsm->digest,
	};
}

static int
check_out_of_memory(struct fsm *fsm)
{
	if (!fsm->failed)
		return 0;
	errno = ENOMEM;
	return -1;
}

int
fsm_read(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    int64_t clock_ms, struct buf *out)
{
	const struct command *command = command_find(&argv[0]);

	if (command == NULL || command->kind != COMMAND_READ) {
		errno = EINVAL;
		return -1;
	}
	fsm->now = clock_ms > fsm->clock ? clock_ms : fsm->clock;
	(command->run != NULL ? command->run : txn_run)(fsm, argv, argc, out);
	return check_out_of_memory(fsm);
}

int
fsm_run_unlogged(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	fsm->level = FSM_LEVEL;
	command_find(argv)->run(fsm, argv, argc, out);
	return check_out_of_memory(fsm);
}

int
fsm_poll_blocked(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    uint64_t *cursor, bool timed_out, struct buf *out)
{
	const struct command *command = command_find(&argv[0]);
	int rc;

	if (command == NULL || command->kind != COMMAND_WAIT) {
		errno = EINVAL;
		return -1;
	}
	rc = command->wait(fsm, argv, argc, cursor, timed_out, out);
	return check_out_of_memory(fsm) == -1 ? -1 : rc;
}

int64_t
fsm_parse_timeout_ms(const struct resp_arg *argv, size_t argc)
{
	int64_t ms;
	size_t at = resp_is(&argv[0], "TAIL") ? 2 : 3;

	if (argc <= at || !arg_parse_int(&argv[at], 0, FSM_TTL_MAX, &ms))
		return 0;
	return ms;
}

/* --- applying ------------------------------------------------------------ */

static void
run_write(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	const struct command *command = command_find(&argv[0]);

	fsm->now = fsm->clock;
	if (!command_accepts_argc(command, argc) ||
	    command->kind != COMMAND_WRITE || command->level > fsm->level)
		reply_error(fsm, out, "ERR not a command of the log");
	else
		(command->run != NULL ? command->run : txn_run)(fsm, argv, argc,
		    out);
}

/* Run one command of an entry.  A retry in a session gets the stored reply. */
static void
run_write_unless_duplicate(struct fsm *fsm, const struct entry_command *command)
{
	struct session *session = NULL;

	fsm->reply.len = 0;
	if (command->client_len > 0 &&
	    (session = session_find_or_create(fsm, command->client,
	    command->client_len)) == NULL)
		return;
	if (session != NULL && session->reply != NULL &&
	    command->seq == session->seq) {
		(void)fsm_check_alloc(fsm,
		    buf_put(&fsm->reply, session->reply->data,
		    session->reply->len));
		return;
	}
	if (session != NULL && command->seq < session->seq) {
		reply_error(fsm, &fsm->reply,
		    "UNKNOWN an older request of this client; perhaps done");
		return;
	}
	run_write(fsm, command->argv, command->argc, &fsm->reply);
	if (session != NULL)
		session_store_reply(fsm, session, command->seq, &fsm->reply);
}

/* Mix the entry and the counters into the hash that nodes compare. */
static void
update_digest(struct fsm *fsm, const void *entry, size_t len)
{
	unsigned char state[48];

	le_put64(state, (uint64_t)fsm->clock);
	le_put64(state + 8, fsm->rev);
	le_put64(state + 16, fsm->token);
	le_put64(state + 24, fsm->next_record);
	le_put64(state + 32, fsm->key_cnt + fsm->lock_cnt + fsm->session_cnt);
	le_put64(state + 40, fsm->bytes);
	fsm->digest = hash64(entry, len, fsm->digest);
	fsm->digest = hash64(state, sizeof(state), fsm->digest);
}

int
fsm_apply(struct fsm *fsm, const void *entry, size_t len, fsm_reply_fn *reply,
    void *arg)
{
	static _Thread_local struct entry_command command;
	struct entry e;

	if (!entry_open(entry, len, &e, &command)) {
		errno = EBADMSG;
		return -1;
	}
	fsm_expire(fsm, e.clock);
	while (entry_next(&e, &command)) {
		run_write_unless_duplicate(fsm, &command);
		if (reply != NULL)
			reply(arg, fsm->reply.data, fsm->reply.len);
	}
	fsm->batches++;
	update_digest(fsm, entry, len);
	if (fsm->level > 0)
		entry_id_record_applied(fsm, fsm_get_entry_id(entry, len));
	return check_out_of_memory(fsm);
}
