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

/* --- what expires -------------------------------------------------------- */

int64_t
fsm_next_due(const struct fsm *f)
{
	const struct due *d = f->dues.rbh_root;

	while (d != NULL && d->node.rbe_left != NULL)
		d = d->node.rbe_left;
	return d == NULL ? INT64_MAX : d->at;
}

void
fsm_expire(struct fsm *f, int64_t clock_ms)
{
	struct due *d;

	if (clock_ms > f->clock)
		f->clock = clock_ms;
	while ((d = due_first(f)) != NULL && d->at <= f->clock) {
		if (d->kind == DUE_KEY)
			key_expired(f, d);
		else
			member_expired(f, d);
	}
	session_expire(f);
}

/* --- the whole ----------------------------------------------------------- */

int
fsm_open(struct fsm **fp, const struct fsm_limits *limits)
{
	struct fsm *f = calloc(1, sizeof(*f));

	if (f == NULL)
		return -1;
	f->limits = limits != NULL ? *limits : defaults;
	RB_INIT(&f->keys);
	RB_INIT(&f->locks);
	RB_INIT(&f->dues);
	RB_INIT(&f->sessions);
	TAILQ_INIT(&f->used);
	f->history.first = 1;
	f->records.first = 1;
	f->next_record = 1;
	*fp = f;
	return 0;
}

void
fsm_close(struct fsm *f)
{
	if (f == NULL)
		return;
	read_forget_cursors(f);
	key_free_all(f);
	lock_free_all(f);
	session_free_all(f);
	ring_free(&f->history);
	ring_free(&f->records);
	buf_release(&f->reply);
	free(f);
}

void
fsm_info(const struct fsm *f, struct fsm_info *info)
{
	*info = (struct fsm_info){
		.level = f->level,
		.clock_ms = f->clock,
		.rev = f->rev,
		.keys = f->key_cnt,
		.expiring = f->expiring_cnt,
		.locks = f->lock_cnt,
		.sessions = f->session_cnt,
		.bytes = f->bytes,
		.token = f->token,
		.watch_first = f->history.first,
		.tail_first = f->records.first,
		.tail_next = f->next_record,
		.batches = f->batches,
		.digest = f->digest,
	};
}

static int
failed(struct fsm *f)
{
	if (!f->failed)
		return 0;
	errno = ENOMEM;
	return -1;
}

int
fsm_read(struct fsm *f, const struct resp_arg *argv, size_t argc,
    int64_t clock_ms, struct buf *out)
{
	const struct command *c = command_find(&argv[0]);

	if (c == NULL || c->kind != COMMAND_READ) {
		errno = EINVAL;
		return -1;
	}
	f->now = clock_ms > f->clock ? clock_ms : f->clock;
	(c->run != NULL ? c->run : txn_run)(f, argv, argc, out);
	return failed(f);
}

int
fsm_try(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	f->level = FSM_LEVEL;
	command_find(argv)->run(f, argv, argc, out);
	return failed(f);
}

int
fsm_wait(struct fsm *f, const struct resp_arg *argv, size_t argc,
    uint64_t *cursor, bool last, struct buf *out)
{
	const struct command *c = command_find(&argv[0]);
	int rc;

	if (c == NULL || c->kind != COMMAND_WAIT) {
		errno = EINVAL;
		return -1;
	}
	rc = c->wait(f, argv, argc, cursor, last, out);
	return failed(f) == -1 ? -1 : rc;
}

int64_t
fsm_wait_ms(const struct resp_arg *argv, size_t argc)
{
	int64_t ms;
	size_t at = resp_is(&argv[0], "TAIL") ? 2 : 3;

	if (argc <= at || !fsm_number(&argv[at], 0, FSM_TTL_MAX, &ms))
		return 0;
	return ms;
}

/* --- applying ------------------------------------------------------------ */

static void
run(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	const struct command *c = command_find(&argv[0]);

	f->now = f->clock;
	if (!command_fits(c, argc) || c->kind != COMMAND_WRITE ||
	    c->level > f->level)
		fsm_error(f, out, "ERR not a command of the log");
	else
		(c->run != NULL ? c->run : txn_run)(f, argv, argc, out);
}

/* One command of an entry, once even if it comes twice. */
static void
run_once(struct fsm *f, const struct entry_command *c)
{
	struct session *s = NULL;

	f->reply.len = 0;
	if (c->client_len > 0 &&
	    (s = session_get(f, c->client, c->client_len)) == NULL)
		return;
	if (s != NULL && s->reply != NULL && c->seq == s->seq) {
		(void)fsm_put(f, buf_put(&f->reply, s->reply->data,
		    s->reply->len));
		return;
	}
	if (s != NULL && c->seq < s->seq) {
		fsm_error(f, &f->reply, "UNKNOWN an older request of this "
		    "client; perhaps done");
		return;
	}
	run(f, c->argv, c->argc, &f->reply);
	if (s != NULL)
		session_reply(f, s, c->seq, &f->reply);
}

static void
digest(struct fsm *f, const void *entry, size_t len)
{
	unsigned char state[48];

	le_put64(state, (uint64_t)f->clock);
	le_put64(state + 8, f->rev);
	le_put64(state + 16, f->token);
	le_put64(state + 24, f->next_record);
	le_put64(state + 32, f->key_cnt + f->lock_cnt + f->session_cnt);
	le_put64(state + 40, f->bytes);
	f->digest = hash64(entry, len, f->digest);
	f->digest = hash64(state, sizeof(state), f->digest);
}

int
fsm_apply(struct fsm *f, const void *entry, size_t len, fsm_reply_fn *reply,
    void *arg)
{
	static _Thread_local struct entry_command c;
	struct entry e;

	if (!entry_open(entry, len, &e, &c)) {
		errno = EBADMSG;
		return -1;
	}
	fsm_expire(f, e.clock);
	while (entry_next(&e, &c)) {
		run_once(f, &c);
		if (reply != NULL)
			reply(arg, f->reply.data, f->reply.len);
	}
	f->batches++;
	digest(f, entry, len);
	if (f->level > 0)
		lead_applied(f, fsm_entry_origin(entry, len));
	return failed(f);
}
