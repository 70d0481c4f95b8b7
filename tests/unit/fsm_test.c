/*
 * fsm: what commands answer, what time does, retries, snapshots, and that the
 * same entries give the same digest whatever way a node came to its state.
 */

#include "cmd/raftnode/state/fsm.h"

#include "fsm_bytes.h"
#include "tap.h"

static struct fsm *f;
static int64_t now_ms;
static char reply[4096];

static void
keep(void *arg, const void *data, size_t len)
{
	(void)arg;
	if (len >= sizeof(reply))
		len = sizeof(reply) - 1;
	memcpy(reply, data, len);
	reply[len] = '\0';
}

static size_t
split(const char *line, char *copy, struct resp_arg *argv)
{
	size_t argc = 0;
	char *word, *rest = copy;

	(void)strlcpy(copy, line, 4096);
	while ((word = strsep(&rest, " ")) != NULL)
		argv[argc++] = (struct resp_arg){ (unsigned char *)word,
		    strlen(word) };
	return argc;
}

/* Apply one command; its reply. */
static const char *
doit(const char *client, uint64_t seq, const char *line)
{
	struct fsm_batch b = { 0 };
	struct resp_arg argv[64];
	char copy[4096];
	size_t argc = split(line, copy, argv);

	reply[0] = '\0';
	if (fsm_batch_add(&b, client, strlen(client), seq, argv, argc) == -1 ||
	    fsm_batch_end(&b, now_ms, 1) == -1 ||
	    fsm_apply(f, b.b.data, b.b.len, keep, NULL) == -1)
		tap_bail("apply %s", line);
	buf_release(&b.b);
	return reply;
}

static int64_t read_ms;		/* when reads come, by the cluster clock */

static const char *
ask(const char *line)
{
	struct resp_arg argv[64];
	struct buf out = { 0 };
	char copy[4096];
	size_t argc = split(line, copy, argv);

	reply[0] = '\0';
	if (fsm_read(f, argv, argc, read_ms, &out) == -1)
		tap_bail("read %s", line);
	keep(NULL, out.data, out.len);
	buf_release(&out);
	return reply;
}

static int
await(const char *line, uint64_t *cursor, bool last)
{
	struct resp_arg argv[64];
	struct buf out = { 0 };
	char copy[4096];
	size_t argc = split(line, copy, argv);
	int rc = fsm_poll_blocked(f, argv, argc, cursor, last, &out);

	reply[0] = '\0';
	if (out.len > 0)
		keep(NULL, out.data, out.len);
	buf_release(&out);
	return rc;
}

static void
open_new(const struct fsm_limits *limits)
{
	fsm_close(f);
	if (fsm_open(&f, limits) == -1)
		tap_bail("open");
	now_ms = 1000;
}

#define DO(line, want)	is_str(doit("", 0, line), want, "%s", line)
#define ASK(line, want)	is_str(ask(line), want, "%s", line)

static void
test_keys(void)
{
	open_new(NULL);
	ASK("GET a", "$-1\r\n");
	DO("SET a 1", "+OK\r\n");
	ASK("GET a", "$1\r\n1\r\n");
	DO("SET a 2 NX", "$-1\r\n");
	DO("SET b 2 XX", "$-1\r\n");
	DO("SET a 3 IFEQ 2", "$-1\r\n");
	DO("SET a 3 IFEQ 1", "+OK\r\n");
	DO("SET a 4 IFREV 1", "$-1\r\n");
	DO("SET a 4 IFREV 2", "+OK\r\n");
	DO("SET n 4 IFREV 0", "+OK\r\n");
	DO("SET n 4 IFREV 0", "$-1\r\n");
	ASK("GETREV a", "*4\r\n$1\r\n4\r\n:3\r\n:1\r\n:-1\r\n");
	DO("INCR c", ":1\r\n");
	DO("INCRBY c 41", ":42\r\n");
	DO("DECR c", ":41\r\n");
	DO("INCRBY c 9223372036854775807",
	    "-ERR increment or decrement would overflow\r\n");
	DO("SET x y", "+OK\r\n");
	DO("INCR x", "-ERR value is not an integer or out of range\r\n");
	DO("MSET p/1 a p/2 b p/3 c", "+OK\r\n");
	DO("MSET p/1", "-ERR not a command of the log\r\n");
	DO("MSET p/1 a b", "-ERR wrong number of arguments for 'mset' "
	    "command\r\n");
	ASK("MGET p/2 zz", "*2\r\n$1\r\nb\r\n$-1\r\n");
	ASK("LIST p/", "*4\r\n:0\r\n*3\r\n$3\r\np/1\r\n$1\r\na\r\n:9\r\n"
	    "*3\r\n$3\r\np/2\r\n$1\r\nb\r\n:10\r\n"
	    "*3\r\n$3\r\np/3\r\n$1\r\nc\r\n:11\r\n");
	ASK("LIST p/ p/1 1", "*2\r\n:1\r\n*3\r\n$3\r\np/2\r\n$1\r\nb\r\n:10\r\n");
	ASK("KEYS p/[13]", "*2\r\n$3\r\np/1\r\n$3\r\np/3\r\n");
	ASK("KEYS *2*", "*1\r\n$3\r\np/2\r\n");
	ASK("KEYS [^a-z]*", "*0\r\n");
	ASK("SCAN 0 COUNT 100 MATCH p*", "*2\r\n$1\r\n0\r\n*3\r\n$3\r\np/1\r\n"
	    "$3\r\np/2\r\n$3\r\np/3\r\n");
	ASK("EXISTS a a zz", ":2\r\n");
	DO("DEL a zz b", ":1\r\n");
	DO("DELIF x IFEQ z", ":0\r\n");
	DO("DELIF x IFEQ y", ":1\r\n");
	ASK("DBSIZE", ":5\r\n");
	ASK("TYPE c", "+string\r\n");
	ASK("STRLEN c", ":2\r\n");
	DO("SET a b FROB", "-ERR syntax error\r\n");
	DO("SET a b PX 0", "-ERR invalid expire time in 'set' command\r\n");
}

static void
test_time(void)
{
	open_new(NULL);
	DO("SET a 1 PX 100", "+OK\r\n");
	ASK("PTTL a", ":100\r\n");
	ASK("TTL a", ":1\r\n");
	/* Time goes on without entries, and only those let a key end. */
	read_ms = 1060;
	ASK("PTTL a", ":40\r\n");
	read_ms = 5000;
	ASK("PTTL a", ":1\r\n");
	read_ms = 0;
	is_int(fsm_get_next_expiry(f), 1100, "time: when something is due");
	now_ms = 1099;
	DO("SET b 1", "+OK\r\n");
	ASK("GET a", "$1\r\n1\r\n");
	now_ms = 1100;
	DO("SET b 2", "+OK\r\n");
	ASK("GET a", "$-1\r\n");
	is_int(fsm_get_next_expiry(f), INT64_MAX, "time: nothing is due");
	now_ms = 50;
	DO("SET c 1 EX 1", "+OK\r\n");
	ASK("PTTL c", ":1000\r\n");
	DO("PERSIST c", ":1\r\n");
	ASK("TTL c", ":-1\r\n");
	DO("EXPIRE c 2", ":1\r\n");
	DO("SET c 2 KEEPTTL", "+OK\r\n");
	ASK("PTTL c", ":2000\r\n");
	DO("SET c 3", "+OK\r\n");
	ASK("TTL c", ":-1\r\n");
	DO("PEXPIRE c 0", ":1\r\n");
	ASK("EXISTS c", ":0\r\n");
	ASK("TTL c", ":-2\r\n");
}

static void
test_parts_of_values(void)
{
	open_new(NULL);
	DO("LEVEL 2", ":2\r\n");
	DO("APPEND a abc", ":3\r\n");
	DO("PEXPIRE a 100", ":1\r\n");
	DO("APPEND a def", ":6\r\n");
	DO("SETRANGE a 1 X", ":6\r\n");
	DO("SETRANGE a 5 YZ", ":7\r\n");
	DO("SETRANGE a 9 ", ":7\r\n");
	ASK("GET a", "$7\r\naXcdeYZ\r\n");
	ASK("PTTL a", ":100\r\n");
	ASK("GETRANGE a 1 2", "$2\r\nXc\r\n");
	ASK("GETRANGE a -2 7", "$2\r\nYZ\r\n");
	ASK("GETRANGE a -9 -7", "$1\r\na\r\n");
	ASK("GETRANGE a 7 9", "$0\r\n\r\n");
	DO("SETRANGE gap 2 x", ":3\r\n");
	is_mem(ask("GET gap"), 9, "$3\r\n\0\0x\r\n", 9, "a gap has zeros");

	/* lib/raft/limits.h: FSM_VALUE_MAX */
	DO("SETRANGE long 1048575 x", ":1048576\r\n");
	ok(strncmp(doit("", 0, "APPEND long y"), "-TOOBIG", 7) == 0,
	    "a value cannot grow beyond its limit");
	ASK("GETRANGE long 1048575 -1", "$1\r\nx\r\n");

	DO("MSETNX b 1 a 2", ":0\r\n");
	ASK("EXISTS b", ":0\r\n");
	DO("MSETNX b 1 c 2", ":1\r\n");
	DO("GETDEL c", "$1\r\n2\r\n");
	ASK("MGET b c", "*2\r\n$1\r\n1\r\n$-1\r\n");
}

/* A wrong time deletes a key that should stay. */
static void
test_changes_of_time(void)
{
	open_new(NULL);
	DO("LEVEL 2", ":2\r\n");
	DO("SET a 1", "+OK\r\n");
	DO("PEXPIRE a 0 XX", ":0\r\n");
	DO("PEXPIRE a 50 GT", ":0\r\n");
	DO("PEXPIRE a 50 NX", ":1\r\n");
	DO("PEXPIRE a 0 NX", ":0\r\n");
	DO("PEXPIRE a 50 GT", ":0\r\n");
	DO("PEXPIRE a 50 LT", ":0\r\n");
	DO("PEXPIRE a 51 XX GT", ":1\r\n");
	DO("PEXPIRE a 49 LT", ":1\r\n");
	DO("PEXPIRE a 0 GT LT", "-ERR syntax error\r\n");
	DO("GETEX a", "$1\r\n1\r\n");
	ASK("PTTL a", ":49\r\n");
	DO("GETEX a EX 2", "$1\r\n1\r\n");
	ASK("PTTL a", ":2000\r\n");
	DO("GETEX a PX 3", "$1\r\n1\r\n");
	DO("GETEX a PX 0", "-ERR invalid expire time in 'getex' command\r\n");
	ASK("PTTL a", ":3\r\n");
	DO("GETEX a PERSIST", "$1\r\n1\r\n");
	ASK("PTTL a", ":-1\r\n");
}

static void
test_locks(void)
{
	uint64_t cursor = 0;

	open_new(NULL);
	DO("LOCK l A 1000", ":1\r\n");
	DO("LOCK l B 1000 NOWAIT", "$-1\r\n");
	DO("LOCK l B 1000", ":0\r\n");
	DO("LOCK l C 5000", ":0\r\n");
	DO("LOCK l A 1000", ":1\r\n");
	is_int(await("LOCKWAIT l B 10", &cursor, false), 0, "lock: B waits");
	is_int(await("LOCKWAIT l B 10", &cursor, true), 1, "lock: time is up");
	is_str(reply, ":0\r\n", "lock: and B still waits");
	DO("KEEPALIVE l B", ":0\r\n");
	DO("KEEPALIVE l A", ":1\r\n");
	DO("SET k v FENCE l:1", "+OK\r\n");
	DO("SET k v FENCE l:2", "-FENCED the token is not the holder's\r\n");
	DO("SET k v FENCE x", "-ERR a fence is LOCK:TOKEN\r\n");
	ASK("HOLDER l", "*6\r\n$1\r\nl\r\n$1\r\nA\r\n:1\r\n$0\r\n\r\n:1000\r\n:2\r\n");
	is_int(await("HOLDERWAIT l 1 10", &cursor, false), 0,
	    "holder: the same");
	is_int(await("HOLDERWAIT l 1 10", &cursor, true), 1,
	    "holder: time is up");
	is_str(reply, ":1\r\n", "holder: and it is still the same");
	is_int(await("HOLDERWAIT l 0 10", &cursor, false), 1,
	    "holder: a new one");
	is_int(await("HOLDERWAIT m 0 10", &cursor, false), 0,
	    "holder: still none");
	is_int(await("HOLDERWAIT m 1 10", &cursor, false), 1,
	    "holder: it is gone");
	is_str(reply, ":0\r\n", "holder: and there is no other");
	is_int(await("HOLDERWAIT l x 10", &cursor, false), 1,
	    "holder: no token");
	is_str(reply, "-ERR value is not an integer or out of range\r\n",
	    "holder: that is an error");
	/* B's lease ends at the same time as A's: C is granted. */
	now_ms = 2000;
	DO("KEEPALIVE l A", "$-1\r\n");
	DO("KEEPALIVE l B", "$-1\r\n");
	DO("KEEPALIVE l C", ":2\r\n");
	DO("SET k v FENCE l:1", "-FENCED the token is not the holder's\r\n");
	is_int(await("LOCKWAIT l C 10", &cursor, false), 1, "lock: C has it");
	is_str(reply, ":2\r\n", "lock: with a higher token");
	DO("UNLOCK l C", ":1\r\n");
	DO("UNLOCK l C", ":0\r\n");
	ASK("HOLDER l", "*-1\r\n");
	DO("ELECT e A 1000 host:1", ":3\r\n");
	DO("ELECT e B 1000 host:2 NOWAIT", "$-1\r\n");
	ASK("LOCKS", "*1\r\n*6\r\n$1\r\ne\r\n$1\r\nA\r\n:3\r\n$6\r\nhost:1\r\n"
	    ":1000\r\n:0\r\n");
	DO("RESIGN e A", ":1\r\n");
	DO("LOCK l A x", "-ERR the TTL is in milliseconds\r\n");
	/* In the order of asking, each for its whole TTL from then on. */
	DO("LOCK l A 1000", ":4\r\n");
	DO("LOCK l B 1000", ":0\r\n");
	DO("LOCK l C 1000", ":0\r\n");
	now_ms += 600;
	DO("UNLOCK l A", ":1\r\n");
	DO("KEEPALIVE l C", ":0\r\n");
	ASK("HOLDER l", "*6\r\n$1\r\nl\r\n$1\r\nB\r\n:5\r\n$0\r\n\r\n:1000\r\n:1\r\n");
}

static bool
note_owner(void *arg, const struct resp_arg *argv, size_t argc)
{
	const char letter[2] = { (char)argv[argc - 1].data[0] };

	(void)strlcat(arg, letter, sizeof(reply));
	return true;
}

/* The first letters of the clients in line that are to be removed. */
static const char *
gone(int64_t at_ms, int64_t since_ms, int64_t until_ms)
{
	reply[0] = '\0';
	(void)fsm_find_silent_waiters(f, at_ms, since_ms, until_ms, note_owner,
	    reply);
	return reply;
}

/* What a node that does not know the level takes for an unknown command. */
static void
test_level(void)
{
	struct buf snap = { 0 };
	struct fsm_batch b = { 0 };
	struct resp_arg argv[64];
	struct fsm_info info;
	char copy[4096];
	size_t argc;

	open_new(NULL);
	DO("LOCK l A 1000", ":1\r\n");
	DO("LOCK l B 1000", ":0\r\n");
	argc = split("LOCK l B 1000", copy, argv);
	ok(!fsm_touch_lock_waiter(f, argv, argc, 1),
	    "level 0: waiting needs entries");
	DO(FSM_RAISE_LEVEL " 3", ":0\r\n");
	DO(FSM_RAISE_LEVEL " 1", ":1\r\n");
	fsm_get_info(f, &info);
	is_uint(info.level, 1, "level 1: as all have agreed");
	ok(fsm_touch_lock_waiter(f, argv, argc, 4000),
	    "level 1: B is heard without one");
	argc = split("LOCK l B 2000", copy, argv);
	ok(!fsm_touch_lock_waiter(f, argv, argc, 5000),
	    "level 1: another TTL is a change");
	argc = split("LOCK l A 1000", copy, argv);
	ok(!fsm_touch_lock_waiter(f, argv, argc, 1),
	    "level 1: so is the holder's renewal");
	argc = split("KEEPALIVE l C", copy, argv);
	ok(!fsm_touch_lock_waiter(f, argv, argc, 1),
	    "level 1: and who is not in line");
	DO("LOCK l C 500", ":0\r\n");
	now_ms += 900;
	DO("KEEPALIVE l A", ":1\r\n");
	now_ms += 900;
	DO("SET a 1", "+OK\r\n");
	ASK("HOLDER l", "*6\r\n$1\r\nl\r\n$1\r\nA\r\n:1\r\n$0\r\n\r\n:100\r\n:2\r\n");
	/* B was heard at 5000 and C, who is new, at the first look. */
	ok(!*gone(5999, 0, 5999), "level 1: B may be silent for his TTL");
	ok(!*gone(6000, 0, 5999), "level 1: unread time is no silence");
	is_str(gone(6000, 0, 6000), "B", "level 1: and no longer");
	ok(!*gone(6000, 0, 6000), "level 1: told once");
	ok(!*gone(9000, 8600, 9000), "level 1: a new leader gives them time");
	is_str(gone(9600, 8600, 9600), "BC", "level 1: one search finds all");
	DO("GONE l B", ":1\r\n");
	DO("GONE l A", ":0\r\n");
	now_ms += 100;
	DO("SET a 1", "+OK\r\n");
	ASK("HOLDER l", "*6\r\n$1\r\nl\r\n$1\r\nC\r\n:2\r\n$0\r\n\r\n:500\r\n:0\r\n");
	DO("LOCK l D 700", ":0\r\n");
	if (fsm_save(f, &snap) == -1 || fsm_load(f, snap.data, snap.len) == -1)
		tap_bail("snapshot");
	buf_release(&snap);
	fsm_get_info(f, &info);
	is_uint(info.level, 1, "level 1: is part of the snapshot");

	b.level = 1;
	(void)fsm_batch_add(&b, "", 0, 0, argv, split("SET a 2", copy, argv));
	(void)fsm_batch_end(&b, 1, 0);
	ok(memcmp(b.b.data, "RFB2", 4) == 0, "level 1: entries bear its mark");
	is_int(fsm_apply(f, b.b.data, b.b.len, NULL, NULL), 0,
	    "level 1: they are applied");
	b.b.data[3] = '4';
	is_int(fsm_apply(f, b.b.data, b.b.len, NULL, NULL), -1,
	    "level 3: they are refused, not misunderstood");
	buf_release(&b.b);
}

/* Apply an empty entry of this origin. */
static void
made_by(uint64_t origin)
{
	struct fsm_batch b = { 0 };

	if (fsm_batch_end(&b, now_ms, origin) == -1 ||
	    fsm_apply(f, b.b.data, b.b.len, NULL, NULL) == -1)
		tap_bail("apply");
	buf_release(&b.b);
}

static void
test_origin(void)
{
	struct fsm_info info;
	struct buf snap = { 0 };
	uint64_t first, i, origin = 0;
	bool right = true;

	open_new(NULL);
	made_by(7);
	ok(!fsm_find_entry_id(f, 1, &origin),
	    "origin: not known before level 1");
	DO("LEVEL 1", ":1\r\n");
	fsm_get_info(f, &info);
	first = info.batches + 1;
	for (i = 0; i < 10; i++)
		made_by(100 + i);
	made_by(50);
	made_by(110);
	if (fsm_save(f, &snap) == -1 || fsm_load(f, snap.data, snap.len) == -1)
		tap_bail("snapshot");
	buf_release(&snap);
	for (i = 0; i < 10; i++)
		right = right && fsm_find_entry_id(f, first + i, &origin) &&
		    origin == 100 + i;
	ok(right, "origin: of all that a leader made, through a snapshot");
	ok(fsm_find_entry_id(f, first + 10, &origin) && origin == 50 &&
	    fsm_find_entry_id(f, first + 11, &origin) && origin == 110,
	    "origin: of other leaders");
	ok(fsm_find_entry_id(f, first + 12, &origin) && origin == 0,
	    "origin: an entry that is not there has none");
	ok(!fsm_find_entry_id(f, 1, &origin), "origin: old ones stay unknown");
	for (i = 0; i < 1000; i++)
		made_by(1000 + 2 * i);
	ok(!fsm_find_entry_id(f, first, &origin) &&
	    fsm_find_entry_id(f, first + 12 + 999, &origin) &&
	    origin == 1000 + 1998,
	    "origin: the last leaders are kept");
}

static void
test_retries(void)
{
	struct fsm_limits few = { 1 << 20, 1 << 20, 1 << 20, 100, 2, 1000 };
	struct fsm_info info;

	open_new(NULL);
	is_str(doit("c1", 1, "INCR n"), ":1\r\n", "retry: first");
	is_str(doit("c1", 1, "INCR n"), ":1\r\n", "retry: applied once");
	is_str(doit("c2", 1, "INCR n"), ":2\r\n", "retry: another client");
	is_str(doit("c1", 2, "INCR n"), ":3\r\n", "retry: the next request");
	is_str(doit("c1", 1, "INCR n"),
	    "-UNKNOWN an older request of this client; perhaps done\r\n",
	    "retry: too old");

	open_new(&few);
	(void)doit("c1", 1, "INCR n");
	(void)doit("c2", 1, "INCR n");
	(void)doit("c1", 2, "INCR n");
	(void)doit("c3", 1, "INCR n");
	is_str(doit("c1", 2, "INCR n"), ":3\r\n",
	    "retry: the least recently used session made room");
	now_ms += 1001;
	(void)doit("", 0, "INCR n");
	fsm_get_info(f, &info);
	is_uint(info.sessions, 0, "retry: idle sessions end");
}

static void
test_streams(void)
{
	struct fsm_limits few = { 1 << 20, 1 << 20, 100, 3, 10, 1000 };
	uint64_t cursor = 0, from = 0, tail = 0;

	open_new(&few);
	is_int(await("RWATCH a 0 10", &cursor, false), 0, "watch: nothing yet");
	DO("SET b 1", "+OK\r\n");
	is_int(await("RWATCH a 0 10", &cursor, false), 0,
	    "watch: nothing of the prefix");
	DO("SET a1 x", "+OK\r\n");
	DO("DEL a1", ":1\r\n");
	is_int(await("RWATCH a 0 10", &cursor, false), 1, "watch: two");
	is_str(reply, "*3\r\n:4\r\n*4\r\n:2\r\n$3\r\nput\r\n$2\r\na1\r\n$1\r\nx\r\n"
	    "*4\r\n:3\r\n$3\r\ndel\r\n$2\r\na1\r\n$-1\r\n", "watch: in order");
	is_int(await("RWATCH a 0 10", &cursor, true), 1, "watch: time is up");
	is_str(reply, "*1\r\n:4\r\n", "watch: where to go on");
	DO("SET a2 x", "+OK\r\n");
	is_int(await("RWATCH a 1 10", &from, false), 1, "watch: too old");
	is_str(reply, "-COMPACTED 2 is the oldest\r\n", "watch: says so");
	DO("PROPOSE one two", ":2\r\n");
	is_int(await("TAIL 0 10", &tail, false), 1, "tail: both");
	is_str(reply, "*3\r\n:3\r\n*2\r\n:1\r\n$3\r\none\r\n*2\r\n:2\r\n$3\r\ntwo\r\n",
	    "tail: in order");
	is_int(await("TAIL 0 10", &tail, false), 0, "tail: no more");
	DO("PROPOSE a b c", ":5\r\n");
	tail = 0;
	is_int(await("TAIL 1 10", &tail, false), 1, "tail: too old");
	is_str(reply, "-COMPACTED 3 is the oldest\r\n", "tail: says so");
}

static void
test_quota(void)
{
	struct fsm_limits small = { 250, 1 << 20, 1 << 20, 100, 10, 1000 };

	open_new(&small);
	DO("SET a 1", "+OK\r\n");
	DO("SET b 1", "+OK\r\n");
	DO("SET c 1", "-NOSPACE the state is at its quota; delete something"
	    "\r\n");
	DO("SET a 2", "+OK\r\n");
	DO("LOCK l A 1000", "-NOSPACE the state is at its quota; delete "
	    "something\r\n");
	DO("MSET c 1", "-NOSPACE the state is at its quota; delete something"
	    "\r\n");
	DO("INCR c", "-NOSPACE the state is at its quota; delete something"
	    "\r\n");
	DO("DEL b", ":1\r\n");
	DO("SET c 1", "+OK\r\n");
}

/* Nodes with different histories are told apart by it. */
static void
test_digest(void)
{
	struct fsm_info a, b;

	open_new(NULL);
	DO("SET a 1", "+OK\r\n");
	fsm_get_info(f, &a);
	open_new(NULL);
	DO("SET a 2", "+OK\r\n");
	fsm_get_info(f, &b);
	ok(a.digest != b.digest, "digest: another value, another digest");
}

/* --- the same entries, the same state ------------------------------------ */

static uint64_t rnd = 1;

static unsigned int
random_below(unsigned int n)
{
	rnd = rnd * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
	return (unsigned int)(rnd >> 33) % n;
}

static void
random_line(char *line, size_t len)
{
	unsigned int k = random_below(8), v = random_below(100);

	switch (random_below(14)) {
	case 0: case 1:
		(void)snprintf(line, len, "SET k%u v%u", k, v);
		break;
	case 2:
		(void)snprintf(line, len, "SET k%u v%u PX %u", k, v, v + 1);
		break;
	case 3:
		(void)snprintf(line, len, "DEL k%u", k);
		break;
	case 4:
		(void)snprintf(line, len, "INCR n%u", k);
		break;
	case 5: case 6:
		(void)snprintf(line, len, "LOCK l%u o%u %u", k % 3, v % 5,
		    v + 1);
		break;
	case 7:
		(void)snprintf(line, len, "UNLOCK l%u o%u", k % 3, v % 5);
		break;
	case 8:
		(void)snprintf(line, len, "KEEPALIVE l%u o%u", k % 3, v % 5);
		break;
	case 9:
		(void)snprintf(line, len, "PROPOSE r%u s", v);
		break;
	case 10:
		(void)snprintf(line, len, "PEXPIRE k%u %u", k, v);
		break;
	case 11:
		(void)snprintf(line, len, "GONE l%u o%u", k % 3, v % 5);
		break;
	case 12:
		(void)snprintf(line, len,
		    v == 0 ? FSM_RAISE_LEVEL " 1" : "DEL x");
		break;
	default:
		(void)snprintf(line, len, "SET k%u v IFREV %u", k, v);
		break;
	}
}

/* One command with a name and a value of a megabyte. */
static const char *
big(const char *command, const char *name)
{
	static char value[FSM_VALUE_MAX];
	struct resp_arg argv[3] = { { (const unsigned char *)command,
	    strlen(command) }, { (const unsigned char *)name, strlen(name) },
	    { (const unsigned char *)value, sizeof(value) } };
	struct fsm_batch b = { 0 };

	if (name[0] == '\0')
		argv[1] = argv[2];
	if (fsm_batch_add(&b, "", 0, 0, argv, name[0] == '\0' ? 2 : 3) == -1 ||
	    fsm_batch_end(&b, now_ms, 1) == -1 ||
	    fsm_apply(f, b.b.data, b.b.len, keep, NULL) == -1)
		tap_bail("apply %s %s", command, name);
	buf_release(&b.b);
	return reply;
}

/* The answer to a transaction that counts n, and then does this. */
static const char *
transact(const char *stamps, const char *line)
{
	struct resp_arg argv[64], watched = resp_str_arg(stamps);
	struct fsm_txn t = { 0 };
	struct fsm_txn_request r;
	char copy[4096];

	if (fsm_txn_watch(&t, &watched, 1) != NULL ||
	    fsm_txn_add(&t, argv, split("INCR n", copy, argv)) != NULL ||
	    fsm_txn_add(&t, argv, split(line, copy, argv)) != NULL)
		tap_bail("transaction %s", line);
	fsm_txn_build_request(&t, &r);
	(void)snprintf(copy, sizeof(copy), "TXN %s %.*s", r.number, (int)r.argv[2].len,
	    (const char *)r.argv[2].data);
	buf_release(&t.body);
	return doit("", 0, copy);
}

static void
test_transactions(void)
{
	char stamps[128];

	open_new(&(struct fsm_limits){ 1000, 4096, 4096, 2, 2, 1000 });
	(void)strlcpy(stamps, ask("STAMP absent"), sizeof(stamps));
	/* As in the releases, whose logs may have such requests. */
	DO("SET a 1 GET", "-ERR syntax error\r\n");
	is_str(transact(stamps, "PING"), "-ERR not a command of the log\r\n", "level 0");
	DO("LEVEL 2", ":2\r\n");
	ok(strncmp(transact(stamps, "SETRANGE a 900 x"), "-NOSPACE", 8) == 0,
	    "the quota refuses a transaction");
	is_str(transact(stamps, "SET a 1 PX 50"), "*2\r\n:1\r\n+OK\r\n", "as a whole");
	now_ms += 10;
	is_str(transact(stamps, "PTTL a"), "*2\r\n:2\r\n:40\r\n", "time is the entry's");
	is_str(transact(stamps, "PING"), FSM_TXN_CHANGED, "without history it aborts");
	(void)strlcpy(stamps, ask("STAMP a"), sizeof(stamps));
	now_ms += 40;
	is_str(transact(stamps, "PING"), FSM_TXN_CHANGED, "an expiry aborts it");
}

/* What raft-commands(7) promises to keep. */
static void
test_limits(void)
{
	struct fsm_info info;
	char name[32];
	int i;

	open_new(NULL);
	for (i = 0; i < 300; i++) {
		(void)snprintf(name, sizeof(name), "k%d", i);
		if (strncmp(big("SET", name), "-NOSPACE", 8) == 0)
			break;
	}
	is_int(i, 255, "limits: 256 MiB of state, with their cost");
	DO("DEL k0", ":1\r\n");
	is_str(big("SET", "k0"), "+OK\r\n", "limits: deletes make room");
	fsm_get_info(f, &info);
	is_uint(info.rev + 1 - info.watch_first, 64,
	    "limits: 64 MiB of history, with their cost");

	open_new(NULL);
	for (i = 0; i < 70; i++)
		(void)big("PROPOSE", "");
	fsm_get_info(f, &info);
	is_uint(info.tail_next - info.tail_first, 63,
	    "limits: 64 MiB of records, with their cost");

	for (i = 0; i < 10001; i++) {
		(void)snprintf(name, sizeof(name), "c%d", i);
		(void)doit(name, 1, "SET a 1");
	}
	fsm_get_info(f, &info);
	is_uint(info.sessions, 10000, "limits: 10,000 sessions");
	now_ms += 3600000;
	(void)doit("", 0, "SET a 1");
	fsm_get_info(f, &info);
	is_uint(info.sessions, 10000, "limits: for an hour");
	now_ms += 1;
	(void)doit("", 0, "SET a 1");
	fsm_get_info(f, &info);
	is_uint(info.sessions, 0, "limits: and not longer");
}

/* A snapshot that is written in several blocks is read back whole. */
static void
test_file(void)
{
	struct buf snap = { 0 };
	struct fsm_info before, after;
	char name[32];
	int i;

	open_new(NULL);
	for (i = 0; i < 3; i++) {
		(void)snprintf(name, sizeof(name), "k%d", i);
		(void)big("SET", name);
	}
	(void)doit("c", 1, "INCR n");
	fsm_get_info(f, &before);
	is_int(fsm_save(f, &snap), 0, "file: written");
	open_new(NULL);
	is_int(fsm_load(f, snap.data, snap.len), 0, "file: read");
	fsm_get_info(f, &after);
	is_uint(after.bytes, before.bytes, "file: all data is back");
	buf_release(&snap);
}

/* Apply an entry to two states, one of which goes through snapshots. */
static void
test_same(uint64_t seed)
{
	struct fsm_limits few = { 4000, 4000, 300, 50, 4, 300 };
	struct fsm *other = NULL;
	struct fsm_info a, b;
	struct resp_arg argv[64];
	char line[128], copy[4096], client[8];
	int i;

	rnd = seed;
	open_new(&few);
	if (fsm_open(&other, &few) == -1)
		tap_bail("open");
	for (i = 0; i < 2000; i++) {
		struct fsm_batch batch = { 0 };
		struct buf snap = { 0 }, again = { 0 };
		unsigned int n = random_below(4);

		while (n-- > 0) {
			size_t argc;

			random_line(line, sizeof(line));
			argc = split(line, copy, argv);
			(void)snprintf(client, sizeof(client), "c%u",
			    random_below(6));
			(void)fsm_batch_add(&batch, client,
			    random_below(2) * strlen(client),
			    random_below(1000), argv, argc);
		}
		now_ms += random_below(20);
		if (fsm_batch_end(&batch, now_ms, 0) == -1 ||
		    fsm_apply(f, batch.b.data, batch.b.len, NULL, NULL) ||
		    fsm_apply(other, batch.b.data, batch.b.len, NULL, NULL))
			tap_bail("apply");
		buf_release(&batch.b);
		if (random_below(10) == 0) {
			if (fsm_save(f, &snap) == -1 ||
			    fsm_load(other, snap.data, snap.len) == -1 ||
			    fsm_save(other, &again) == -1)
				tap_bail("snapshot, seed %" PRIu64, seed);
			if (snap.len != again.len ||
			    memcmp(snap.data, again.data, snap.len) != 0)
				break;
		}
		buf_release(&snap);
		buf_release(&again);
		fsm_get_info(f, &a);
		fsm_get_info(other, &b);
		if (memcmp(&a, &b, sizeof(a)) != 0)
			break;
	}
	is_int(i, 2000, "same: seed %" PRIu64 " agrees all the way", seed);
	fsm_close(other);
}

static void
test_hostile(void)
{
	struct buf snap = { 0 };
	struct fsm_batch b = { 0 };
	struct resp_arg argv[64];
	char copy[4096];
	size_t i;
	bool refused = true;

	open_new(NULL);
	DO("SET a 1 PX 10", "+OK\r\n");
	DO("LOCK l A 1000", ":1\r\n");
	DO("PROPOSE x", ":1\r\n");
	(void)doit("c", 1, "INCR n");
	(void)fsm_save(f, &snap);
	for (i = 0; i < snap.len; i++) {
		snap.data[i] ^= 1;
		refused = refused && fsm_load(f, snap.data, snap.len) == -1 &&
		    errno == EBADMSG;
		snap.data[i] ^= 1;
		refused = refused && fsm_load(f, snap.data, i) == -1;
	}
	ok(refused, "hostile: a changed or cut snapshot is refused");
	ASK("GET n", "$1\r\n1\r\n");
	is_int(fsm_load(f, snap.data, snap.len), 0, "hostile: the right one");
	ASK("GET n", "$1\r\n1\r\n");
	buf_release(&snap);

	(void)fsm_batch_add(&b, "", 0, 0, argv, split("SET a 1", copy, argv));
	(void)fsm_batch_end(&b, 1, 77);
	is_uint(b.b.len % 8, 0, "entry: padded to 8 bytes");
	is_uint(fsm_get_entry_id(b.b.data, b.b.len), 77, "entry: origin");
	refused = true;
	for (i = 0; i < b.b.len - 8; i++) {
		b.b.data[i] ^= 1;
		refused = refused && fsm_apply(f, b.b.data, b.b.len, NULL,
		    NULL) == -1 && errno == EBADMSG;
		b.b.data[i] ^= 1;
		refused = refused && fsm_apply(f, b.b.data, i, NULL, NULL) ==
		    -1;
	}
	ok(refused, "hostile: a changed or cut entry is refused");
	buf_release(&b.b);
}

int
main(void)
{
	uint64_t seed;

	test_keys();
	test_time();
	test_parts_of_values();
	test_changes_of_time();
	test_locks();
	test_level();
	test_origin();
	test_retries();
	test_streams();
	test_quota();
	test_transactions();
	test_digest();
	test_limits();
	test_file();
	for (seed = 1; seed <= tap_trials(20); seed++)
		test_same(seed);
	test_hostile();
	fsm_close(f);
	return tap_end();
}
