/*
 * queue: pass each call of the public headers on to the queue's back end, a
 * directory or a NATS server.  ops.h is the interface of the back ends.
 */

#include "queue.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "ops.h"

static bool
is_server_address(const char *path)
{
	return strncmp(path, "nats://", 7) == 0 ||
	    strncmp(path, "tls://", 6) == 0;
}

/*
 * Return the back end for a queue's name.  A plain name is on the server in
 * $DSQUEUE_AT, if that is set.  Return NULL with errno if the back end was not
 * built.
 */
static const struct queue_ops *
choose_backend(const char *path)
{
	const char *server = getenv("DSQUEUE_AT");

	if (!is_server_address(path) && (server == NULL ||
	    !is_server_address(server) || strchr(path, '/') != NULL))
		return &queue_dir_ops;
	if (&queue_jet_ops == NULL)
		(void)queue_fail(ENOTSUP, "built without libnats, which queues "
		    "on a server need");
	return &queue_jet_ops;
}

bool
queue_is_directory(const char *path)
{
	return choose_backend(path) == &queue_dir_ops;
}

/* Fail because the back end does not provide an operation. */
static int
fail_unsupported(const char *why)
{
	return queue_fail(ENOTSUP, "%s", why);
}

int
queue_create(const char *path, const struct queue_create *how)
{
	const struct queue_ops *ops = choose_backend(path);
	int rc = ops == NULL ? -1 : ops->create(path, how);

	if (rc == -1 && errno == ENOENT)
		errno = ENXIO;
	else if (rc == -1 && (errno == ENOTDIR || errno == ENOTEMPTY))
		errno = EEXIST;
	return rc;
}

static int
open_with_backend(const struct queue_ops *ops, struct queue **qp,
    const char *path, enum queue_mode mode, queue_warn_fn slow,
    const void *slow_arg)
{
	struct queue_limits limits;

	if (ops == NULL || ops->open(qp, path, mode, slow, slow_arg) == -1)
		return -1;
	((struct queue_kind *)(void *)*qp)->ops = ops;
	/* This also sets the clock that queue_due_after() uses. */
	queue_limits(*qp, &limits);
	return 0;
}

int
queue_open(struct queue **qp, const char *path, enum queue_mode mode,
    queue_warn_fn slow, const void *slow_arg)
{
	const struct queue_ops *ops;
	bool make = mode == QUEUE_MAKE, made;
	int rc;

	/* An earlier error text would be about another queue. */
	queue_clear_error();
	ops = choose_backend(path);
	if (make)
		mode = QUEUE_USE;
	rc = open_with_backend(ops, qp, path, mode, slow, slow_arg);
	if (rc == 0 || errno != ENOENT || !make)
		return rc;
	made = queue_create(path, NULL) == 0;
	if (made || errno == EEXIST) {
		rc = open_with_backend(ops, qp, path, mode, slow, slow_arg);
		/* The name is taken by something that is not a queue. */
		if (rc == -1 && errno == ENOENT && !made)
			errno = EEXIST;
	}
	if (rc == 0 && made && ops->warn_about_new != NULL)
		ops->warn_about_new(*qp);
	return rc;
}

void
queue_warn_if_lossy(struct queue *q)
{
	if (ops_of(q)->warn_if_lossy != NULL)
		ops_of(q)->warn_if_lossy(q);
}

void
queue_close(struct queue *q)
{
	if (q != NULL)
		ops_of(q)->close(q);
}

void
queue_set_deadline(struct queue *q, struct mono deadline)
{
	if (ops_of(q)->set_deadline != NULL)
		ops_of(q)->set_deadline(q, deadline);
}

int
queue_remove(const char *path)
{
	const struct queue_ops *ops = choose_backend(path);

	return ops == NULL ? -1 : ops->remove(path);
}

int
queue_get_attribute(struct queue *q, enum attr which, uint64_t *value)
{
	if (attr_is_supported(which, ops_of(q)->backend))
		return ops_of(q)->get_attribute(q, which, value);
	*value = attr_table[which].initial;
	return 0;
}

int
queue_set_attribute(struct queue *q, const char *name, const char *value)
{
	struct attr_setting setting;

	if (attr_parse(ops_of(q)->backend, name, value, &setting) == -1)
		return -1;
	return ops_of(q)->set_attribute(q, setting);
}

int
queue_check_attribute(struct queue *q, const char *name, const char *value)
{
	struct attr_setting setting;

	if (attr_parse(ops_of(q)->backend, name, value, &setting) == -1)
		return -1;
	if (ops_of(q)->check_attribute == NULL)
		return 0;
	return ops_of(q)->check_attribute(q, setting);
}

/* Return supported attribute number n, counted from 0, or ATTR_ALL. */
static enum attr
nth_supported_attribute(enum attr_backend backend, size_t n)
{
	for (enum attr which = 0; which < ATTR_ALL; which++) {
		if (!attr_is_supported(which, backend))
			continue;
		if (n == 0)
			return which;
		n--;
	}
	return ATTR_ALL;
}

const char *
queue_format_attribute(struct queue *q, size_t i, char *value, size_t value_len)
{
	enum attr which = nth_supported_attribute(ops_of(q)->backend, i);
	uint64_t number;

	errno = 0;
	if (which == ATTR_ALL || queue_get_attribute(q, which, &number) == -1)
		return NULL;
	attr_format(which, number, value, value_len);
	return attr_table[which].name;
}

int
queue_push(struct queue *q, struct queue_batch *batch, int flags,
    struct queue_pushed *out, uint64_t *seqs)
{
	return ops_of(q)->push(q, batch, flags, out, seqs);
}

void
queue_push_abandon(struct queue *q)
{
	if (ops_of(q)->push_abandon != NULL)
		ops_of(q)->push_abandon(q);
}

int
queue_push_commit(struct queue *q, const struct queue_pushed *pushed)
{
	return ops_of(q)->push_commit == NULL ? 0 :
	    ops_of(q)->push_commit(q, pushed);
}

int
queue_commit_all(struct queue *q)
{
	return ops_of(q)->commit_all == NULL ? 0 : ops_of(q)->commit_all(q);
}

uint64_t
queue_room(struct queue *q)
{
	return ops_of(q)->room(q);
}

void
queue_set_awaiting_room(struct queue *q, bool on)
{
	ops_of(q)->set_awaiting_room(q, on);
}

bool
queue_announce_chained(struct queue *q)
{
	return ops_of(q)->announce_chained(q);
}

int
queue_find_group(struct queue *q, const char *name, uint32_t *group)
{
	int rc = ops_of(q)->find_group(q, name, group);

	return rc == -1 && errno == ESRCH ?
	    queue_fail(ESRCH, "no such group: %s", name) : rc;
}

int
queue_take(struct queue *q, uint32_t group, const struct queue_take *how,
    struct queue_claim *claim, int64_t *again_ns)
{
	return ops_of(q)->take(q, group, how, claim, again_ns);
}

void
queue_set_demand(struct queue *q, uint64_t cnt)
{
	if (ops_of(q)->set_demand != NULL)
		ops_of(q)->set_demand(q, cnt);
}

bool
queue_has_pending_take(const struct queue *q)
{
	return ops_of(q)->has_pending_take != NULL &&
	    ops_of(q)->has_pending_take(q);
}

enum queue_hold_safety
queue_hold_safety(struct queue *q, const struct queue_claim *claim,
    uint64_t seq)
{
	if (ops_of(q)->hold_safety == NULL)
		return QUEUE_HOLD_SAFE;
	return ops_of(q)->hold_safety(q, claim, seq);
}

int
queue_begin_retry(struct queue *q, const struct queue_claim *claim,
    uint64_t seq, uint32_t tries, int64_t *wait_ns)
{
	return ops_of(q)->begin_retry(q, claim, seq, tries, wait_ns);
}

bool
queue_is_throttled(const struct queue *q)
{
	return ops_of(q)->is_throttled != NULL && ops_of(q)->is_throttled(q);
}

int
queue_claim_next(struct queue *q, struct queue_claim *claim,
    struct queue_message *m)
{
	return ops_of(q)->claim_next(q, claim, m);
}

uint64_t
queue_count_skipped(struct queue *q, uint64_t *first)
{
	return ops_of(q)->count_skipped == NULL ? 0 :
	    ops_of(q)->count_skipped(q, first);
}

int
queue_settle(struct queue *q, struct queue_claim *claim, uint64_t end)
{
	return ops_of(q)->settle(q, claim, end);
}

int
queue_settle_each(struct queue *q, struct queue_claim *claim,
    struct queue_disposition *dispositions, size_t dispositions_cnt)
{
	return ops_of(q)->settle_each(q, claim, dispositions, dispositions_cnt);
}

int
queue_settle_and_take(struct queue *q, struct queue_settlement *settlements,
    size_t settlements_cnt, uint32_t group, const struct queue_take *how,
    struct queue_claim *claim, int64_t *again_ns)
{
	int failure = 0;

	if (ops_of(q)->settle_and_take != NULL)
		return ops_of(q)->settle_and_take(q, settlements,
		    settlements_cnt, group, how, claim, again_ns);
	for (size_t i = 0; i < settlements_cnt; i++) {
		struct queue_settlement *settlement = &settlements[i];

		settlement->errnum = 0;
		if (queue_settle_each(q, settlement->claim,
		    settlement->dispositions,
		    settlement->dispositions_cnt) == 0)
			continue;
		settlement->errnum = errno;
		if (errno != ESTALE)
			failure = errno;
	}
	if (failure != 0) {
		errno = failure;
		return -1;
	}
	if (how == NULL)
		return 0;
	return queue_take(q, group, how, claim, again_ns);
}

int
queue_put_back(struct queue *q, struct queue_claim *claim, uint64_t from)
{
	struct queue_disposition *dispositions;
	size_t cnt = 0;
	int rc;

	if (from == UINT64_MAX)
		return 0;
	if ((dispositions = calloc(claim->messages + 1,
	    sizeof(*dispositions))) == NULL)
		return -1;
	for (size_t i = 0; i < claim->extents_cnt; i++) {
		const struct queue_extent *extent = &claim->extents[i];

		for (uint64_t seq = extent->seq;
		    seq < extent->seq + extent->count; seq++)
			if (seq >= from)
				dispositions[cnt++] =
				    (struct queue_disposition){ .seq = seq,
				    .kind = QUEUE_BACK };
	}
	rc = queue_settle_each(q, claim, dispositions, cnt);
	free(dispositions);
	return rc;
}

int
queue_holder_open(struct queue *q, struct queue_holder **holderp)
{
	struct queue_holder *holder = malloc(sizeof(*holder));

	if (holder == NULL)
		return -1;
	*holder = (struct queue_holder){ .fifo_fd = -1, .lock_fd = -1 };
	if (ops_of(q)->holder_init != NULL &&
	    ops_of(q)->holder_init(q, holder) == -1) {
		free(holder);
		return -1;
	}
	*holderp = holder;
	return 0;
}

void
queue_holder_close(struct queue *q, struct queue_holder *holder)
{
	if (holder != NULL && ops_of(q)->holder_release != NULL)
		ops_of(q)->holder_release(q, holder);
	free(holder);
}

int
queue_sync(struct queue *q)
{
	if (ops_of(q)->finish != NULL)
		return ops_of(q)->finish(q);
	return queue_needs_sync(q) ? ops_of(q)->sync(q) : 0;
}

bool
queue_needs_sync(const struct queue *q)
{
	return ops_of(q)->sync != NULL;
}

void
queue_format_receipt(const struct queue *q, const struct queue_claim *claim,
    const struct queue_message *m, char buf[QUEUE_RECEIPT_MAX])
{
	ops_of(q)->format_receipt(q, claim, m, buf);
}

int
queue_settle_receipts(struct queue *q, char *const *receipts, int *errnums,
    size_t cnt, const struct queue_disposition *disposition, int64_t lease_ns)
{
	return ops_of(q)->settle_receipts(q, receipts, errnums, cnt,
	    disposition, lease_ns);
}

int
queue_prepare_wait(struct queue *q)
{
	return ops_of(q)->prepare_wait == NULL ? 0 : ops_of(q)->prepare_wait(q);
}

int
queue_wait(struct queue *q, int64_t due_ns, int fd, struct mono deadline)
{
	return ops_of(q)->wait(q, due_ns, fd, deadline);
}

int
queue_wait_fd(struct queue *q)
{
	return ops_of(q)->wait_fd == NULL ? -1 : ops_of(q)->wait_fd(q);
}

int
queue_depth(struct queue *q, uint32_t group, uint64_t *depth)
{
	return ops_of(q)->depth(q, group, depth);
}

int
queue_stats(struct queue *q, struct queue_stats *stats)
{
	return ops_of(q)->stats(q, stats);
}

int
queue_stats_of_group(struct queue *q, uint32_t group,
    struct queue_group_stats *stats)
{
	struct queue_stats all;
	bool found = false;

	if (queue_stats(q, &all) == -1)
		return -1;
	for (size_t i = 0; i < all.groups_cnt && !found; i++) {
		found = all.groups[i].group == group;
		if (found)
			*stats = all.groups[i];
	}
	free(all.groups);
	if (!found)
		errno = ESRCH;
	return found ? 0 : -1;
}

int
queue_add_slow_stats(struct queue *q, struct queue_stats *stats)
{
	if (ops_of(q)->add_slow_stats == NULL)
		return 0;
	return ops_of(q)->add_slow_stats(q, stats);
}

bool
queue_is_resumable(struct queue *q)
{
	struct queue_limits limits;

	queue_limits(q, &limits);
	return limits.dedup_ns >= QUEUE_RESUME_NS;
}

int
queue_count_freed_ids(struct queue *q, uint64_t *cnt)
{
	*cnt = 0;
	if (ops_of(q)->count_freed_ids == NULL)
		return 0;
	return ops_of(q)->count_freed_ids(q, cnt);
}

int
queue_browse(struct queue *q, uint32_t group, uint64_t *pos,
    struct queue_message *m, enum queue_state *state)
{
	return ops_of(q)->browse(q, group, pos, m, state);
}

int
queue_find(struct queue *q, uint32_t group, uint64_t seq,
    struct queue_message *m, enum queue_state *state)
{
	return ops_of(q)->find(q, group, seq, m, state);
}

int
queue_next_unacked(struct queue *q, uint32_t group, uint64_t *seq, uint64_t end,
    enum queue_state *state)
{
	return ops_of(q)->next_unacked == NULL ? 0 :
	    ops_of(q)->next_unacked(q, group, seq, end, state);
}

int
queue_get_hold_info(struct queue *q, uint32_t group, uint64_t seq,
    struct queue_hold *hold)
{
	return ops_of(q)->get_hold_info == NULL ? 0 :
	    ops_of(q)->get_hold_info(q, group, seq, hold);
}

int
queue_dead_next(struct queue *q, uint32_t group, uint64_t *seq,
    struct queue_dead *dead)
{
	return ops_of(q)->dead_next(q, group, seq, dead);
}

int
queue_requeue_or_rm_dead(struct queue *q, uint32_t group, bool back,
    const uint64_t *seqs, int *errnums, size_t cnt)
{
	return ops_of(q)->requeue_or_rm_dead(q, group, back, seqs, errnums,
	    cnt);
}

int
queue_find_new_seq(struct queue *q, uint64_t *seq)
{
	if (ops_of(q)->find_new_seq == NULL)
		return 0;
	return ops_of(q)->find_new_seq(q, seq);
}

int
queue_group_add(struct queue *q, const char *name, enum queue_from from,
    uint64_t value, uint64_t *first)
{
	if (ops_of(q)->group_add == NULL)
		return fail_unsupported("the groups of a NATS queue are fixed "
		    "when the queue is made");
	return ops_of(q)->group_add(q, name, from, value, first);
}

int
queue_group_reset(struct queue *q, uint32_t group, enum queue_from from,
    uint64_t value, uint64_t *first)
{
	if (ops_of(q)->group_reset == NULL)
		return fail_unsupported("a NATS queue does not keep "
		    "acknowledged messages");
	return ops_of(q)->group_reset(q, group, from, value, first);
}

int
queue_group_remove(struct queue *q, uint32_t group)
{
	if (ops_of(q)->group_remove == NULL)
		return fail_unsupported("the groups of a NATS queue are fixed "
		    "when the queue is made");
	return ops_of(q)->group_remove(q, group);
}

int
queue_nack(struct queue *q, uint32_t group, bool force, const uint64_t *seqs,
    int *errnums, size_t cnt)
{
	if (ops_of(q)->nack == NULL)
		return fail_unsupported("a NATS queue needs a receipt to take "
		    "a message back");
	return ops_of(q)->nack(q, group, force, seqs, errnums, cnt);
}

int
queue_cancel(struct queue *q, uint32_t group, const uint64_t *seqs,
    int *errnums, size_t cnt)
{
	return ops_of(q)->cancel(q, group, seqs, errnums, cnt);
}

bool
queue_poll_cancel(struct queue *q, const struct queue_claim *claim)
{
	return ops_of(q)->poll_cancel != NULL &&
	    ops_of(q)->poll_cancel(q, claim);
}

int
queue_kick(struct queue *q, uint32_t group, const uint64_t *seqs, int *errnums,
    size_t cnt)
{
	if (ops_of(q)->kick == NULL)
		return fail_unsupported(
		    "a NATS server cannot shorten the wait of a message");
	return ops_of(q)->kick(q, group, seqs, errnums, cnt);
}

int
queue_purge(struct queue *q, uint32_t group, uint64_t *count)
{
	return ops_of(q)->purge(q, group, count);
}

int
queue_compact(struct queue *q, uint64_t *freed_bytes)
{
	if (ops_of(q)->compact == NULL)
		return fail_unsupported("not supported on NATS: the server "
		    "manages its own files");
	return ops_of(q)->compact(q, freed_bytes);
}

int
queue_repair(struct queue *q)
{
	return ops_of(q)->repair(q);
}

int
queue_salvage(struct queue *q, queue_report report, void *arg)
{
	return ops_of(q)->salvage == NULL ? 0 :
	    ops_of(q)->salvage(q, report, arg);
}

int
queue_verify(struct queue *q, queue_report report, void *arg,
    uint64_t *findings)
{
	if (ops_of(q)->verify == NULL)
		return fail_unsupported("not supported on NATS: the server "
		    "manages its own files");
	return ops_of(q)->verify(q, report, arg, findings);
}
