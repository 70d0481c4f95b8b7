/* inside: the types and functions that the files of state/ share. */
#ifndef CMD_RAFTNODE_STATE_INSIDE_H
#define CMD_RAFTNODE_STATE_INSIDE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>
#include <sys/tree.h>

#include "fsm.h"
#include "resp.h"
#include "lib/base/buf.h"

/* Generate the functions of a red-black tree; a file may leave some unused. */
#define TREE(name, type, field, cmp) RB_GENERATE_INTERNAL(name, type, field, \
	cmp, static __attribute__((unused)))

/* --- blob.c -------------------------------------------------------------- */

/* Immutable bytes that several places may hold. */
struct blob {
	uint32_t refs;
	uint32_t len;
	unsigned char data[];
};

struct blob	*blob_new(struct fsm *fsm, const void *data, size_t len);
struct blob	*blob_ref(struct blob *blob);
void		blob_unref(struct blob *blob);	/* NULL is allowed */
int		blob_cmp(const struct blob *a, const struct blob *b);

/* Allocate zeroed memory.  On failure, set fsm->failed and return NULL. */
void	*fsm_alloc(struct fsm *fsm, size_t size);

/* --- expiry_list.c ------------------------------------------------------- */

/*
 * The expiry of a key or a lease.  Every node sorts these the same way: by
 * time, then keys before leases, then by name.
 */
enum expiry_kind { EXPIRY_KEY, EXPIRY_LEASE };

struct expiry {
	RB_ENTRY(expiry) node;
	int64_t at;	/* 0 if it never expires, and so is not in the tree. */
	enum expiry_kind kind;
	const struct blob *name, *owner;
};

RB_HEAD(expiry_tree, expiry);

/* Schedule the expiry, or cancel it if at is 0. */
void	expiry_set_time(struct fsm *fsm, struct expiry *expiry, int64_t at);

/* Return the earliest expiry, or NULL if nothing expires. */
struct expiry	*expiry_find_first(struct fsm *fsm);

/* Return the remaining milliseconds, or -1 if no expiry is set. */
int64_t	expiry_get_ms_left(const struct fsm *fsm, const struct expiry *expiry);

/* --- args_and_replies.c --------------------------------------------------- */

bool	arg_parse_int(const struct resp_arg *arg, int64_t min, int64_t max,
	    int64_t *v);

/*
 * Check the result of a call that allocates, such as an append to a reply.  If
 * rc is -1, mark the state as unusable and return false.
 */
bool	fsm_check_alloc(struct fsm *fsm, int rc);
void	reply_error(struct fsm *fsm, struct buf *out, const char *text);

#define NOT_A_NUMBER	"ERR value is not an integer or out of range"
#define VALUE_TOOBIG	"TOOBIG a value has at most 1048576 bytes"
#define ANSWER_TOOBIG	"TOOBIG the answer of a transaction has at most 16 MiB"

/* If more bytes would exceed the quota, append an error and return true. */
bool	refuse_over_quota(struct fsm *fsm, uint64_t more, struct buf *out);

/* --- the state ----------------------------------------------------------- */

struct key {
	RB_ENTRY(key) node;
	struct blob *name, *value;
	uint64_t create_rev, mod_rev;
	struct expiry expiry;
};

RB_HEAD(key_tree, key);

/* The first member holds the lock, the others wait in order. */
struct member {
	TAILQ_ENTRY(member) entry;
	struct lock *lock;
	struct blob *owner, *value;
	uint64_t token;		/* The fencing token, or 0 while waiting. */
	int64_t ttl;
	struct expiry expiry;
	/* This is not replicated; see fsm_touch_lock_waiter(). */
	int64_t last_seen_ms;
};

struct lock {
	RB_ENTRY(lock) node;
	struct blob *name;
	TAILQ_HEAD(member_list, member) members;
};

RB_HEAD(lock_tree, lock);

struct session {
	RB_ENTRY(session) node;
	TAILQ_ENTRY(session) used;	/* least recently used first */
	struct blob *client, *reply;
	uint64_t seq;
	int64_t used_ms;
};

RB_HEAD(session_tree, session);
TAILQ_HEAD(session_list, session);

/* Snapshots store these letters. */
enum item_kind {
	ITEM_PUT = 'p',
	ITEM_DELETE = 'd',
	ITEM_EXPIRE = 'e',
	ITEM_RECORD = 'r',
};

/*
 * A change in the history of keys, or a record.  Its number follows from its
 * position in the ring.  The struct is packed, because there may be 100,000.
 */
struct item {
	struct blob *key, *value;
	char kind;		/* an enum item_kind */
} __attribute__((packed));

struct ring {
	struct item *items;
	size_t cap, head, cnt;
	uint64_t bytes;
	uint64_t first;		/* the oldest number that is still here */
};

/* A run of entries with consecutive origins, described by its first entry. */
struct origin_run {
	uint64_t first, origin;
};

#define ORIGIN_RUNS_MAX	512

struct fsm {
	struct fsm_limits limits;
	struct key_tree keys;
	/* Recently used keys, indexed by a hash of their names, or NULL. */
	struct key **key_cache;
	struct lock_tree locks;
	struct expiry_tree expiries;
	struct session_tree sessions;
	struct session_list used;
	struct ring history, records;
	int64_t clock;
	uint64_t rev, token, next_record;
	uint64_t key_cnt, lock_cnt, session_cnt, bytes;
	uint64_t expiring_cnt;	/* keys that have a TTL */
	uint64_t batches, digest;
	uint64_t level;
	/* The most recent runs; they are recorded from level 1 on. */
	struct origin_run origin_runs[ORIGIN_RUNS_MAX];
	size_t origin_run_cnt;
	/* The time of the current read; it is not replicated. */
	int64_t now;
	/*
	 * The key names for recent SCAN cursors, or NULL; they are not
	 * replicated.
	 */
	struct blob **cursors;
	bool in_txn;		/* A transaction limits the reply's size. */
	struct buf reply;	/* The reply to the current command. */
	bool failed;		/* out of memory: the state is not to be used */
};

/* Each key and lock member has a fixed cost, so empty ones use quota too. */
#define KEY_COST	96
/* With this limit on the clock, adding a TTL cannot overflow. */
#define CLOCK_MAX	((uint64_t)INT64_MAX / 2)
#define MEMBER_COST	160

/* entry_format.c */
struct entry {
	const unsigned char *p;
	size_t left;
	uint32_t count;		/* commands that are left */
	int64_t clock;
};

struct entry_command {
	/* The client's id, or empty outside a session. */
	const unsigned char *client;
	size_t client_len, argc;
	uint64_t seq;
	struct resp_arg argv[RESP_ARGS_MAX];
};

/*
 * Validate the whole entry, and prepare to iterate over its commands.  Return
 * false if it is malformed.  The last argument is scratch space.
 */
bool	entry_open(const void *entry, size_t len, struct entry *e,
	    struct entry_command *command);
bool	entry_next(struct entry *entry, struct entry_command *command);

/* applied_entry_ids.c */
void	entry_id_record_applied(struct fsm *fsm, uint64_t origin);

/* key_store.c */
fsm_fn	key_set, key_mset, key_del, key_delif, key_incr;
/* Set the value and keep the TTL.  On failure, out has the error reply. */
bool	key_store(struct fsm *fsm, const struct resp_arg *name,
	    const struct resp_arg *value, struct buf *out);

/* Delete the key, and record that in the history as an item of this kind. */
void	key_drop(struct fsm *fsm, struct key *key, char kind);

/* Append the key's value as a reply, or nil if key is NULL. */
void	key_reply_value(struct fsm *fsm, const struct key *key,
	    struct buf *out);

/* Return the index of this option in argv, or 0 if it is absent. */
size_t	key_find_option(const struct resp_arg *argv, size_t argc,
	    const char *word);
struct key	*key_find(struct fsm *fsm, const struct resp_arg *name);
struct key	*key_insert(struct fsm *fsm, const struct resp_arg *name,
		    const struct resp_arg *value);
void	key_drop_expired(struct fsm *fsm, struct expiry *expiry);
void	key_free_all(struct fsm *fsm);
struct key	*key_first(struct fsm *fsm);
struct key	*key_find_at_or_after(struct fsm *fsm,
	    const struct resp_arg *name);
struct key	*key_next(struct key *key);

/* read_commands.c */
fsm_fn	read_get, read_value_and_revisions, read_mget, read_exists, read_ttl,
	read_keys, read_scan, read_list_by_prefix, read_dbsize, read_type,
	read_strlen, read_revision, read_record_number_range;
void	read_free_scan_cursors(struct fsm *fsm);

/* string_commands.c, expire_commands.c */
fsm_fn	string_getdel, string_append, string_setrange, string_getrange,
	    string_msetnx;
fsm_fn	expire_set, expire_persist, expire_getex;

/* txn_watch.c */
fsm_fn	watch_reply_key_versions;
/* Consume the conditions at the start of body.  Return true if all hold. */
bool	watch_check_conditions(struct fsm *fsm, struct resp_arg *body,
	    struct resp_request *scratch);

/* lock.c */
fsm_fn	lock_acquire, lock_release, lock_keepalive, lock_elect, lock_get_holder,
	lock_list, lock_remove_waiter;
fsm_wait_fn	lock_wait, lock_wait_for_holder_change;
struct member	*lock_add_waiter(struct fsm *fsm, const struct resp_arg *name,
		    const struct resp_arg *owner, const struct resp_arg *value);
struct member	*lock_find_contender(struct fsm *fsm,
	    const struct resp_arg *name, const struct resp_arg *owner);
struct lock	*lock_first(struct fsm *fsm);
struct lock	*lock_next(struct lock *lock);
bool	lock_check_fence(struct fsm *fsm, const struct resp_arg *fence,
	    struct buf *out);
void	lock_expire_lease(struct fsm *fsm, struct expiry *expiry);
void	lock_free_all(struct fsm *fsm);

/* Cancel the leases of all waiters, which have none from level 1 on. */
void	lock_clear_waiter_leases(struct fsm *fsm);

/* history_ring.c */
fsm_fn	ring_append_records, ring_bump_ids_after_recovery;
fsm_wait_fn	ring_watch_key_changes, ring_tail_records;
/* Append an item, which takes over the references to key and value. */
void	ring_add(struct fsm *fsm, struct ring *ring, char kind,
	    struct blob *key, struct blob *value);

void	ring_trim(struct ring *ring, size_t cnt, uint64_t bytes);
struct item	*ring_at(const struct ring *ring, size_t i);
void	ring_free(struct ring *ring);

/* session.c */
struct session	*session_find(struct fsm *fsm, const void *client, size_t len);
struct session	*session_find_or_create(struct fsm *fsm, const void *client,
	    size_t len);
void	session_store_reply(struct fsm *fsm, struct session *session,
	    uint64_t seq, const struct buf *reply);
void	session_expire(struct fsm *fsm);
void	session_free_all(struct fsm *fsm);

/* Repair the list of sessions after the struct fsm was copied. */
void	session_relink_list(struct fsm *fsm);

/* rewrite_aliases.c */
rewrite_fn	rewrite_date_option, rewrite_setex, rewrite_getset,
	    rewrite_expireat,
		rewrite_unlink;

/* command_table.c */
#define TXN_WRITE	"TXN"
#define TXN_READ	"TXNREAD"

/* txn.c */
fsm_fn	txn_run;

#endif /* CMD_RAFTNODE_STATE_INSIDE_H */
