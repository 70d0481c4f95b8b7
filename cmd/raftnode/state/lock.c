/*
 * lock: fair locks with leases and fencing tokens.  Each lock is a queue: the
 * first member holds it, and the others wait in order of arrival. A member
 * whose lease has expired is removed before the lock is granted again.
 */

#include <stdlib.h>
#include <string.h>

#include "inside.h"

static int
lock_cmp(const struct lock *a, const struct lock *b)
{
	return blob_cmp(a->name, b->name);
}

/* cppcheck-suppress unknownMacro */
TREE(lock_tree, lock, node, lock_cmp)

static bool
equals_blob(const struct resp_arg *a, const struct blob *blob)
{
	return a->len == blob->len && memcmp(a->data, blob->data, a->len) == 0;
}

static struct lock *
find_lock(struct fsm *fsm, const struct resp_arg *name)
{
	struct lock *lock = RB_ROOT(&fsm->locks);
	int c;

	while (lock != NULL) {
		size_t n = name->len < lock->name->len ? name->len :
		    lock->name->len;

		if ((c = memcmp(name->data, lock->name->data, n)) == 0)
			c = name->len < lock->name->len ? -1 :
			    name->len > lock->name->len;
		if (c == 0)
			break;
		lock = c < 0 ? RB_LEFT(lock, node) : RB_RIGHT(lock, node);
	}
	return lock;
}

static struct member *
find_holder_or_waiter(struct lock *lock, const struct resp_arg *owner)
{
	struct member *member;

	TAILQ_FOREACH(member, &lock->members, entry)
		if (equals_blob(owner, member->owner))
			return member;
	return NULL;
}

struct member *
lock_find_contender(struct fsm *fsm, const struct resp_arg *name,
    const struct resp_arg *owner)
{
	struct lock *lock = find_lock(fsm, name);

	return lock == NULL ? NULL : find_holder_or_waiter(lock, owner);
}

struct lock *
lock_first(struct fsm *fsm)
{
	return RB_MIN(lock_tree, &fsm->locks);
}

struct lock *
lock_next(struct lock *lock)
{
	return RB_NEXT(lock_tree, NULL, lock);
}

static uint64_t
count_quota_bytes(const struct member *member)
{
	return MEMBER_COST + member->owner->len + member->value->len;
}

static void
free_contender(struct member *member)
{
	blob_unref(member->owner);
	blob_unref(member->value);
	free(member);
}

/* Append a waiter without a lease, and create the lock if it is new. */
struct member *
lock_add_waiter(struct fsm *fsm, const struct resp_arg *name,
    const struct resp_arg *owner, const struct resp_arg *value)
{
	struct lock *lock = find_lock(fsm, name);
	struct member *member = fsm_alloc(fsm, sizeof(*member));

	if (member == NULL)
		return NULL;
	member->owner = blob_new(fsm, owner->data, owner->len);
	member->value = blob_new(fsm, value->data, value->len);
	if (member->owner == NULL || member->value == NULL)
		goto fail;
	if (lock == NULL) {
		if ((lock = fsm_alloc(fsm, sizeof(*lock))) == NULL)
			goto fail;
		if ((lock->name =
		    blob_new(fsm, name->data, name->len)) == NULL) {
			free(lock);
			goto fail;
		}
		TAILQ_INIT(&lock->members);
		(void)RB_INSERT(lock_tree, &fsm->locks, lock);
		fsm->lock_cnt++;
	}
	member->lock = lock;
	member->expiry.kind = EXPIRY_LEASE;
	member->expiry.name = lock->name;
	member->expiry.owner = member->owner;
	TAILQ_INSERT_TAIL(&lock->members, member, entry);
	fsm->bytes += count_quota_bytes(member);
	return member;
fail:
	free_contender(member);
	return NULL;
}

/*
 * Restart a member's lease.  From level 1 on a waiter has none, so that waiting
 * needs no log entries; the leader removes dead waiters with
 * fsm_find_silent_waiters().
 */
static void
renew_lease(struct fsm *fsm, struct member *member)
{
	expiry_set_time(fsm, &member->expiry,
	    member->token == 0 && fsm->level > 0 ? 0 :
	    fsm->clock + member->ttl);
}

void
lock_clear_waiter_leases(struct fsm *fsm)
{
	struct lock *lock;
	struct member *member;

	RB_FOREACH(lock, lock_tree, &fsm->locks)
		TAILQ_FOREACH(member, &lock->members, entry)
			if (member->token == 0)
				expiry_set_time(fsm, &member->expiry, 0);
}

/* Grant the lock to its first member, or free it if no member is left. */
static void
grant_or_free_lock(struct fsm *fsm, struct lock *lock)
{
	struct member *member = TAILQ_FIRST(&lock->members);

	if (member == NULL) {
		(void)RB_REMOVE(lock_tree, &fsm->locks, lock);
		fsm->lock_cnt--;
		blob_unref(lock->name);
		free(lock);
	} else if (member->token == 0) {
		member->token = ++fsm->token;
		renew_lease(fsm, member);
	}
}

static void
remove_and_grant_next(struct fsm *fsm, struct member *member)
{
	struct lock *lock = member->lock;

	expiry_set_time(fsm, &member->expiry, 0);
	TAILQ_REMOVE(&lock->members, member, entry);
	fsm->bytes -= count_quota_bytes(member);
	free_contender(member);
	/* Remove expired waiters too, so that none of them gets the lock. */
	while ((member = TAILQ_FIRST(&lock->members)) != NULL &&
	    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it was unlinked */
	    member->expiry.at != 0 && member->expiry.at <= fsm->clock) {
		expiry_set_time(fsm, &member->expiry, 0);
		TAILQ_REMOVE(&lock->members, member, entry);
		fsm->bytes -= count_quota_bytes(member);
		free_contender(member);
	}
	grant_or_free_lock(fsm, lock);
}

void
lock_expire_lease(struct fsm *fsm, struct expiry *d)
{
	remove_and_grant_next(fsm, (struct member *)(void *)((char *)d -
	    offsetof(struct member, expiry)));
}

void
lock_free_all(struct fsm *fsm)
{
	struct lock *lock;
	struct member *member;

	while ((lock = RB_ROOT(&fsm->locks)) != NULL) {
		while ((member = TAILQ_FIRST(&lock->members)) != NULL) {
			/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc) */
			if (member->expiry.at != 0)
				expiry_set_time(fsm, &member->expiry, 0);
			TAILQ_REMOVE(&lock->members, member, entry);
			free_contender(member);
		}
		(void)RB_REMOVE(lock_tree, &fsm->locks, lock);
		blob_unref(lock->name);
		free(lock);
	}
}

/* Return true if LOCK:TOKEN names the holder; otherwise append an error. */
bool
lock_check_fence(struct fsm *fsm, const struct resp_arg *fence, struct buf *out)
{
	struct resp_arg name = *fence, token;
	struct lock *lock;
	struct member *member;
	size_t i = fence->len;
	int64_t n;

	while (i > 0 && fence->data[i - 1] != ':')
		i--;
	if (i == 0) {
		reply_error(fsm, out, "ERR a fence is LOCK:TOKEN");
		return false;
	}
	name.len = i - 1;
	token = (struct resp_arg){ fence->data + i, fence->len - i };
	if (!arg_parse_int(&token, 1, INT64_MAX, &n)) {
		reply_error(fsm, out, "ERR a fence is LOCK:TOKEN");
		return false;
	}
	if ((lock = find_lock(fsm, &name)) == NULL ||
	    (member = TAILQ_FIRST(&lock->members)) == NULL ||
	    member->token != (uint64_t)n) {
		reply_error(fsm, out, "FENCED the token is not the holder's");
		return false;
	}
	return true;
}

static void
acquire_or_enqueue(struct fsm *fsm, const struct resp_arg *argv,
    const struct resp_arg *value, bool wait, struct buf *out)
{
	struct lock *lock;
	struct member *member = NULL;
	int64_t ttl;

	if (!arg_parse_int(&argv[3], 1, FSM_TTL_MAX, &ttl)) {
		reply_error(fsm, out, "ERR the TTL is in milliseconds");
		return;
	}
	if (argv[1].len > FSM_NAME_MAX || argv[2].len > FSM_NAME_MAX ||
	    value->len > FSM_NAME_MAX) {
		reply_error(fsm, out, "TOOBIG names have at most 1024 bytes");
		return;
	}
	if ((lock = find_lock(fsm, &argv[1])) != NULL)
		member = find_holder_or_waiter(lock, &argv[2]);
	if (member == NULL) {
		if (lock != NULL && !wait) {
			(void)fsm_check_alloc(fsm, resp_nil(out));
			return;
		}
		if (refuse_over_quota(fsm,
		    MEMBER_COST + argv[2].len + value->len, out) ||
		    (member = lock_add_waiter(fsm, &argv[1], &argv[2],
		    value)) == NULL)
			return;
	}
	member->ttl = ttl;
	renew_lease(fsm, member);
	grant_or_free_lock(fsm, member->lock);
	(void)fsm_check_alloc(fsm, resp_int(out, (int64_t)member->token));
}

/*
 * Run "LOCK name owner ttl [NOWAIT] [VALUE text]".  The reply is the fencing
 * token, 0 if the owner must wait, or nil if NOWAIT found the lock taken.
 */
void
lock_acquire(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct resp_arg value = { (const unsigned char *)"", 0 };
	bool wait = true;
	size_t i;

	for (i = 4; i < argc; i++) {
		if (resp_is(&argv[i], "NOWAIT")) {
			wait = false;
		} else if (resp_is(&argv[i], "VALUE") && i + 1 < argc) {
			value = argv[++i];
		} else {
			reply_error(fsm, out, "ERR syntax error");
			return;
		}
	}
	acquire_or_enqueue(fsm, argv, &value, wait, out);
}

/* ELECT name owner ttl value [NOWAIT] */
void
lock_elect(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	if (argc == 6 && !resp_is(&argv[5], "NOWAIT")) {
		reply_error(fsm, out, "ERR syntax error");
		return;
	}
	acquire_or_enqueue(fsm, argv, &argv[4], argc == 5, out);
}

/*
 * Run "UNLOCK name owner" or "RESIGN name owner".  The reply is 1 if the owner
 * held the lock or waited for it, and otherwise 0.
 */
void
lock_release(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct member *member = lock_find_contender(fsm, &argv[1], &argv[2]);

	(void)argc;
	if (member != NULL)
		remove_and_grant_next(fsm, member);
	(void)fsm_check_alloc(fsm, resp_int(out, member != NULL));
}

/* "GONE name owner" is like UNLOCK, but never removes the holder. */
void
lock_remove_waiter(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct member *member = lock_find_contender(fsm, &argv[1], &argv[2]);
	bool waits = member != NULL && member->token == 0;

	(void)argc;
	if (waits)
		remove_and_grant_next(fsm, member);
	(void)fsm_check_alloc(fsm, resp_int(out, waits));
}

static void
reply_token(struct fsm *fsm, const struct member *member, struct buf *out)
{
	if (member == NULL)
		(void)fsm_check_alloc(fsm, resp_nil(out));
	else
		(void)fsm_check_alloc(fsm,
		    resp_int(out, (int64_t)member->token));
}

/*
 * "KEEPALIVE name owner" renews the lease.  The reply is the fencing token, 0
 * if the owner still waits, or nil if it has lost its place.
 */
void
lock_keepalive(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct member *member = lock_find_contender(fsm, &argv[1], &argv[2]);

	(void)argc;
	if (member != NULL)
		renew_lease(fsm, member);
	reply_token(fsm, member, out);
}

/*
 * "LOCKWAIT name owner ms" blocks while the owner waits for the lock, and then
 * replies like KEEPALIVE.
 */
int
lock_wait(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    uint64_t *cursor, bool timed_out, struct buf *out)
{
	struct member *member = lock_find_contender(fsm, &argv[1], &argv[2]);
	int64_t ms;

	(void)argc;
	if (!arg_parse_int(&argv[3], 0, FSM_TTL_MAX, &ms)) {
		reply_error(fsm, out,
		    "ERR value is not an integer or out of range");
		return 1;
	}
	/*
	 * A lagging node may not have applied the LOCK yet.  The cursor records
	 * that the owner has been seen, so only a later absence means that it
	 * was removed.
	 */
	if (member != NULL)
		*cursor = 1;
	if (!timed_out && (member == NULL ? *cursor == 0 : member->token == 0))
		return 0;
	reply_token(fsm, member, out);
	return 1;
}

static size_t
count_waiters(const struct lock *lock)
{
	const struct member *member;
	size_t n = 0;

	TAILQ_FOREACH(member, &lock->members, entry)
		n++;
	return n - 1;
}

static void
reply_holder(struct fsm *fsm, const struct lock *lock, struct buf *out)
{
	const struct member *member = TAILQ_FIRST(&lock->members);

	if (fsm_check_alloc(fsm, resp_array(out, 6)) &&
	    fsm_check_alloc(fsm,
	    resp_bulk(out, lock->name->data, lock->name->len)) &&
	    fsm_check_alloc(fsm,
	    resp_bulk(out, member->owner->data, member->owner->len)) &&
	    fsm_check_alloc(fsm, resp_int(out, (int64_t)member->token)) &&
	    fsm_check_alloc(fsm,
	    resp_bulk(out, member->value->data, member->value->len)) &&
	    fsm_check_alloc(fsm,
	    resp_int(out, expiry_get_ms_left(fsm, &member->expiry))))
		(void)fsm_check_alloc(fsm,
		    resp_int(out, (int64_t)count_waiters(lock)));
}

/*
 * "HOLDER name" replies [name, owner, token, value, ms left, waiters], or nil
 * if the lock is free.
 */
void
lock_get_holder(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct lock *lock = find_lock(fsm, &argv[1]);

	(void)argc;
	if (lock == NULL)
		(void)fsm_check_alloc(fsm, buf_put(out, "*-1\r\n", 5));
	else
		reply_holder(fsm, lock, out);
}

/*
 * "HOLDERWAIT name token ms" blocks until the holder's token differs from the
 * given one.  It replies with the new token, or 0 if the lock is free.
 */
int
lock_wait_for_holder_change(struct fsm *fsm, const struct resp_arg *argv,
    size_t argc, uint64_t *cursor, bool timed_out, struct buf *out)
{
	const struct lock *lock = find_lock(fsm, &argv[1]);
	int64_t known, ms, token = 0;

	(void)argc;
	(void)cursor;
	if (!arg_parse_int(&argv[2], 0, INT64_MAX, &known) ||
	    !arg_parse_int(&argv[3], 0, FSM_TTL_MAX, &ms)) {
		reply_error(fsm, out,
		    "ERR value is not an integer or out of range");
		return 1;
	}
	if (lock != NULL)
		token = (int64_t)TAILQ_FIRST(&lock->members)->token;
	if (token == known && !timed_out)
		return 0;
	(void)fsm_check_alloc(fsm, resp_int(out, token));
	return 1;
}

void
lock_list(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct lock *lock;

	(void)argv;
	(void)argc;
	if (!fsm_check_alloc(fsm, resp_array(out, fsm->lock_cnt)))
		return;
	RB_FOREACH(lock, lock_tree, &fsm->locks)
		reply_holder(fsm, lock, out);
}

/* --- detecting dead waiters ---------------------------------------------- */

bool
fsm_touch_lock_waiter(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    int64_t now_ms)
{
	bool is_acquire = argc > 3 && (resp_is(&argv[0], "LOCK") ||
	    resp_is(&argv[0], "ELECT"));
	struct member *member;
	int64_t ttl;

	if (fsm->level == 0 ||
	    (!is_acquire && (argc != 3 || !resp_is(&argv[0], "KEEPALIVE"))))
		return false;
	member = lock_find_contender(fsm, &argv[1], &argv[2]);
	if (member == NULL || member->token != 0)
		return false;
	member->last_seen_ms = now_ms;
	return !is_acquire ||
	    (arg_parse_int(&argv[3], 1, FSM_TTL_MAX, &ttl) &&
	    ttl == member->ttl);
}

bool
fsm_find_silent_waiters(struct fsm *fsm, int64_t now_ms, int64_t since_ms,
    int64_t until_ms, fsm_propose_fn *propose, void *arg)
{
	struct resp_arg argv[3] = { { (const unsigned char *)"GONE", 4 } };
	struct lock *lock;
	struct member *member;
	int64_t seen_ms;

	if (fsm->level == 0)
		return true;
	RB_FOREACH(lock, lock_tree, &fsm->locks) {
		TAILQ_FOREACH(member, &lock->members, entry) {
			if (member->last_seen_ms == 0) /* This member is new. */
				member->last_seen_ms = now_ms;
			seen_ms = member->last_seen_ms > since_ms ?
			    member->last_seen_ms : since_ms;
			if (member->token != 0 ||
			    until_ms - seen_ms < member->ttl)
				continue;
			member->last_seen_ms = now_ms;
			argv[1] = (struct resp_arg){ lock->name->data,
			    lock->name->len };
			argv[2] = (struct resp_arg){ member->owner->data,
			    member->owner->len };
			if (!propose(arg, argv, 3))
				return false;
		}
	}
	return true;
}
