/* inside: what the files of the state share, from the ground up. */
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

/* tree.h's functions, of which a file needs some; cppcheck finds no tree.h. */
#define TREE(name, type, field, cmp) RB_GENERATE_INTERNAL(name, type, field, \
	cmp, static __attribute__((unused)))

/* --- ground.c ------------------------------------------------------------ */

/* Immutable bytes that several places may hold. */
struct blob {
	uint32_t refs;
	uint32_t len;
	unsigned char data[];
};

struct blob	*blob_new(struct fsm *f, const void *data, size_t len);
struct blob	*blob_ref(struct blob *b);
void		blob_drop(struct blob *b);	/* NULL is allowed */
int		blob_cmp(const struct blob *a, const struct blob *b);

void	*fsm_alloc(struct fsm *f, size_t size);	/* zeros */

/* --- expiry_list.c -------------------------------------------------------- */

/*
 * What expires, in an order that is the same on every node: by time, then
 * keys before locks, then by name.
 */
enum due_kind { DUE_KEY, DUE_MEMBER };

struct due {
	RB_ENTRY(due) node;
	int64_t at;		/* 0: does not expire, not in the tree */
	enum due_kind kind;
	const struct blob *name, *sub;
};

RB_HEAD(due_tree, due);

void	due_set(struct fsm *f, struct due *d, int64_t at);	/* 0: never */
struct due	*due_first(struct fsm *f);	/* NULL: nothing expires */
int64_t	due_left(const struct fsm *f, const struct due *d);	/* or -1 */

/* --- command_io.c --------------------------------------------------------- */

bool	fsm_number(const struct resp_arg *arg, int64_t min, int64_t max,
	    int64_t *v);

/* Replies: a failed append is noted in f, and makes the state unusable. */
bool	fsm_put(struct fsm *f, int rc);
void	fsm_error(struct fsm *f, struct buf *out, const char *text);

#define NOT_A_NUMBER	"ERR value is not an integer or out of range"
#define VALUE_TOOBIG	"TOOBIG a value has at most 1048576 bytes"
#define ANSWER_TOOBIG	"TOOBIG the answer of a transaction has at most 16 MiB"

/* Would more bytes exceed the quota?  Then out says so. */
bool	fsm_full(struct fsm *f, uint64_t more, struct buf *out);

/* --- the state ----------------------------------------------------------- */

struct key {
	RB_ENTRY(key) node;
	struct blob *name, *value;
	uint64_t create_rev, mod_rev;
	struct due due;
};

RB_HEAD(key_tree, key);

/* The first member holds the lock, the others wait in order. */
struct member {
	TAILQ_ENTRY(member) entry;
	struct lock_name *lock;
	struct blob *owner, *value;
	uint64_t token;		/* 0: waits */
	int64_t ttl;
	struct due due;
	int64_t heard_ms;	/* here, not part of the state; see fsm_waits() */
};

struct lock_name {
	RB_ENTRY(lock_name) node;
	struct blob *name;
	TAILQ_HEAD(member_list, member) members;
};

RB_HEAD(lock_tree, lock_name);

struct session {
	RB_ENTRY(session) node;
	TAILQ_ENTRY(session) used;	/* least recently used first */
	struct blob *client, *reply;
	uint64_t seq;
	int64_t used_ms;
};

RB_HEAD(session_tree, session);
TAILQ_HEAD(session_list, session);

/*
 * The last items of a numbered sequence, history or records, without holes:
 * the number is first + place.  There may be 100,000 small ones, so no padding.
 */
struct item {
	struct blob *key, *value;
	char kind;		/* 'p' put, 'd' del, 'e' expire, 'r' record */
} __attribute__((packed));

struct ring {
	struct item *items;
	size_t cap, head, cnt;
	uint64_t bytes;
	uint64_t first;		/* the oldest number that is still here */
};

/* The number of an entry, and its origin; those after it have the next ones. */
struct lead {
	uint64_t first, origin;
};

#define LEADS_MAX	512

struct fsm {
	struct fsm_limits limits;
	struct key_tree keys;
	struct key **found;	/* lately, by the hash of their names; or NULL */
	struct lock_tree locks;
	struct due_tree dues;
	struct session_tree sessions;
	struct session_list used;
	struct ring history, records;
	int64_t clock;
	uint64_t rev, token, next_record;
	uint64_t key_cnt, lock_cnt, session_cnt, bytes;
	uint64_t expiring_cnt;	/* keys that have a TTL */
	uint64_t batches, digest;
	uint64_t level;
	struct lead leads[LEADS_MAX];	/* the last ones, from level 1 on */
	size_t lead_cnt;
	int64_t now;		/* of the present read; not part of the state */
	struct blob **cursors;	/* of SCAN, or NULL; not part of the state */
	bool in_txn;		/* so the answer has a limit */
	struct buf reply;	/* of the command being applied */
	bool failed;		/* out of memory: the state is not to be used */
};

/* Fixed costs, so that many small things also reach the quota. */
#define KEY_COST	96
#define CLOCK_MAX	((uint64_t)INT64_MAX / 2)	/* now + TTL fits */
#define MEMBER_COST	160

/* entry.c */
struct entry {
	const unsigned char *p;
	size_t left;
	uint32_t count;		/* commands that are left */
	int64_t clock;
};

struct entry_command {
	const unsigned char *client;	/* none: no session */
	size_t client_len, argc;
	uint64_t seq;
	struct resp_arg argv[RESP_ARGS_MAX];
};

/* False if any of it is not readable; c is room to look at the commands. */
bool	entry_open(const void *entry, size_t len, struct entry *e,
	    struct entry_command *c);
bool	entry_next(struct entry *e, struct entry_command *c);

/* entry_origin.c */
void	lead_applied(struct fsm *f, uint64_t origin);

/* key.c */
fsm_fn	key_set, key_mset, key_del, key_delif, key_incr;
/* Change the value and keep the TTL; false: out has the error. */
bool	key_store(struct fsm *f, const struct resp_arg *name,
	    const struct resp_arg *value, struct buf *out);
void	key_drop(struct fsm *f, struct key *k, char kind);	/* of struct item */
void	key_reply(struct fsm *f, const struct key *k, struct buf *out);	/* NULL: nil */
/* The place of this option in SET, DELIF or GETEX, or 0. */
size_t	key_option(const struct resp_arg *argv, size_t argc, const char *word);
struct key	*key_find(struct fsm *f, const struct resp_arg *name);
struct key	*key_load(struct fsm *f, const struct resp_arg *name,
		    const struct resp_arg *value);
void	key_expired(struct fsm *f, struct due *d);
void	key_free_all(struct fsm *f);
struct key	*key_first(struct fsm *f);
struct key	*key_from(struct fsm *f, const struct resp_arg *name);
struct key	*key_next(struct key *k);

/* read.c */
fsm_fn	read_get, read_getrev, read_mget, read_exists, read_ttl, read_keys,
	read_scan, read_list, read_dbsize, read_type, read_strlen, read_revision, read_records;
void	read_forget_cursors(struct fsm *f);

/* string.c, expire.c */
fsm_fn	string_getdel, string_append, string_setrange, string_getrange, string_msetnx;
fsm_fn	expire_set, expire_persist, expire_getex;

/* txn_watch.c */
fsm_fn	watch_stamp;
/* Take the conditions from the front of a transaction: do all of them hold? */
bool	watch_holds(struct fsm *f, struct resp_arg *body, struct resp_request *room);

/* lock.c */
fsm_fn	lock_lock, lock_unlock, lock_keepalive, lock_elect, lock_holder,
	lock_list, lock_gone;
fsm_wait_fn	lock_wait, lock_holder_wait;
struct member	*lock_load(struct fsm *f, const struct resp_arg *name,
		    const struct resp_arg *owner, const struct resp_arg *value);
struct member	*lock_member(struct fsm *f, const struct resp_arg *name,
		    const struct resp_arg *owner);
struct lock_name	*lock_first(struct fsm *f);
struct lock_name	*lock_next(struct lock_name *l);
bool	lock_fenced(struct fsm *f, const struct resp_arg *fence,
	    struct buf *out);
void	member_expired(struct fsm *f, struct due *d);
void	lock_free_all(struct fsm *f);
void	lock_no_leases(struct fsm *f);	/* for those who wait: level 1 */

/* history_ring.c */
fsm_fn	ring_propose, ring_recovered;
fsm_wait_fn	ring_watch, ring_tail;
void	ring_add(struct fsm *f, struct ring *r, char kind, struct blob *key,
	    struct blob *value);	/* takes references */
void	ring_trim(struct ring *r, size_t cnt, uint64_t bytes);
struct item	*ring_at(const struct ring *r, size_t i);
void	ring_free(struct ring *r);

/* session.c */
struct session	*session_find(struct fsm *f, const void *client, size_t len);
struct session	*session_get(struct fsm *f, const void *client, size_t len);
void	session_reply(struct fsm *f, struct session *s, uint64_t seq,
	    const struct buf *reply);
void	session_expire(struct fsm *f);
void	session_free_all(struct fsm *f);
void	session_moved(struct fsm *f);	/* *f was copied from elsewhere */

/* rewrite.c */
rewrite_fn	spell_date_option, spell_setex, spell_getset, spell_expireat,
		spell_unlink;

/* command.c */
#define TXN_WRITE	"TXN"
#define TXN_READ	"TXNREAD"

/* txn.c */
fsm_fn	txn_run;

#endif /* CMD_RAFTNODE_STATE_INSIDE_H */
