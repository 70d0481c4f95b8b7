/*
 * snapshot: when a snapshot is taken, how many entries stay in the log behind it,
 * and how it is written while the work goes on.  The state goes into a file of its own
 * (statefile.c); what libraft stores, and sends to a node that is far behind,
 * is a record that names it.
 *
 * A child of this process writes the file: fork(2) freezes the state for it,
 * and the parent pays for the pages it changes meanwhile.  Only when the file
 * is on the disk does libraft hear that there is a snapshot.  If the child
 * fails, another one saves the state as it is by then: the record tells up to
 * which entry, and those that come again are not applied again.
 */

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/fsdur.h"
#include "lib/log.h"
#include "guard.h"
#include "raftnode.h"

#define RETRY_MS	1000
#define NICE		10

#define TRAILING	1024U
#define TRAILING_MIN	16U
#define TRAILING_BYTES	(UINT64_C(2) << 20)
#define SNAPSHOT_BYTES	(UINT64_C(16) << 20)
#define EARLY_BYTES	(UINT64_C(4) << 20)
#define EARLY_NS	128	/* for each byte: 8 MB of snapshots a second */
#define GROWTH_MAX	16U
#define WAITING_MAX	16
#define NO_SNAPSHOTS	"this file system has no O_TMPFILE, so the log grows " \
	"without end; put the node's directory on a volume"

/* What the child says when it is done. */
struct result {
	struct state_record record;
	int error;		/* an errno, or 0 */
};

/* The snapshot that is being taken; one at a time. */
static struct {
	struct node *node;
	pid_t pid;		/* 0: none is running */
	int fd;			/* where its result comes from */
	uv_poll_t *poll;
	uint64_t index, applied;	/* what libraft calls it; what is in it */
	uint64_t bytes;
	int64_t begin_ns, pause_ns, retry_at;
	uv_timer_t retry;
	int error;		/* of the last attempt; 0: it succeeded */

	/* libraft's request, kept back until there is something to put. */
	struct raft_io_snapshot_put *req;
	const struct raft_snapshot *snapshot;
	raft_io_snapshot_put_cb cb;
	unsigned int trailing;
} saving;

/* Who waits for a snapshot that has all that was applied when he asked. */
static struct {
	struct slot *slot;	/* NULL: free */
	uint64_t applied;
} waiting[WAITING_MAX];
static uint64_t asked;		/* the same for the last request, waiting or not */

/* --- the child ----------------------------------------------------------- */

static int
save(struct node *n, struct result *r)
{
	unsigned char check[4];
	int fd = state_new(n);
	off_t len;

	if (fd == -1 || fsm_save_file(n->fsm, fd) == -1 ||
	    (len = lseek(fd, 0, SEEK_END)) == -1 ||
	    fsdur_pread_all(fd, check, sizeof(check), 4) != sizeof(check))
		return -1;
	r->record.len = (uint64_t)len;
	r->record.check = le_get32(check);
	return state_publish(n, fd, r->record.index);
}

/* Nothing of the parent's may stay open here: peers would wait for its end. */
static _Noreturn void
child(struct node *n, int out, pid_t parent)
{
	struct result r = { .record = { .index = saving.index,
	    .applied = saving.applied } };

	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	(void)signal(SIGTERM, SIG_DFL);
	(void)signal(SIGINT, SIG_DFL);
	if (out > 3)
		(void)close_range(3, (unsigned int)out - 1, 0);
	(void)close_range((unsigned int)out + 1, ~0U, 0);
	(void)setpriority(PRIO_PROCESS, 0, NICE);
	if (getppid() != parent)
		_exit(EX_OSERR);
	if (save(n, &r) == -1)
		r.error = errno == 0 ? EIO : errno;
	_exit(write(out, &r, sizeof(r)) != (ssize_t)sizeof(r));
}

static void	on_result(uv_poll_t *h, int status, int events);

static int
begin(struct node *n)
{
	pid_t parent = getpid();
	int fd[2];

	if (pipe2(fd, O_CLOEXEC) == -1)
		return -1;
	saving.node = n;
	saving.applied = node_applied(n);
	saving.begin_ns = mono_now().ns;
	saving.pid = fork();
	if (saving.pid == 0)
		child(n, fd[1], parent);
	saving.pause_ns = mono_now().ns - saving.begin_ns;
	(void)close(fd[1]);
	if (saving.pid == -1) {
		saving.pid = 0;
		(void)close(fd[0]);
		return -1;
	}
	saving.fd = fd[0];
	if ((saving.poll = malloc(sizeof(*saving.poll))) == NULL ||
	    uv_poll_init(n->loop, saving.poll, saving.fd) != 0 ||
	    uv_poll_start(saving.poll, UV_READABLE, on_result) != 0)
		node_die(EX_OSERR, "event loop");
	return 0;
}

static void
reap(void)
{
	uv_close((uv_handle_t *)saving.poll, (uv_close_cb)free);
	(void)close(saving.fd);
	while (waitpid(saving.pid, NULL, 0) == -1 && errno == EINTR)
		;
	saving.pid = 0;
}

static const char *
cause(int errnum)
{
	if (errnum == STATE_IN_LIBRAFT)
		return "libraft cannot create its files";
	return errnum == ECHILD ? "its writer was killed" : strerror(errnum);
}

void
state_failed(int errnum)
{
	char text[160];

	(void)snprintf(text, sizeof(text), "%s the snapshot is not written yet: "
	    "%s; the node keeps trying", errnum == ENOSPC || errnum == EDQUOT ?
	    "NOSPACE" : "ERR", cause(errnum));
	for (size_t i = 0; i < WAITING_MAX; i++) {
		struct slot *s = waiting[i].slot;

		waiting[i].slot = NULL;
		if (s != NULL)
			slot_error(s, text);
	}
}

void
state_attempt_failed(int errnum)
{
	log_warn("snapshot_failed why=\"%s\"", cause(errnum));
	saving.error = errnum;
	state_failed(errnum);
}

const char *
state_error(void)
{
	return saving.error == 0 ? "" : cause(saving.error);
}

/* --- libraft's side ------------------------------------------------------ */

/*
 * When the next one is due: a big state is not written for every few entries,
 * and the log goes back far enough for a node that is just being sent one.
 */
static void
schedule(struct node *n, uint64_t len)
{
	uint64_t times = 1 + len / SNAPSHOT_BYTES;

	if (times > GROWTH_MAX)
		times = GROWTH_MAX;
	n->snapshot_entries = n->o.snapshot_entries * (unsigned int)times;
	n->snapshot_bytes = len / 4 > SNAPSHOT_BYTES ? len / 4 :
	    SNAPSHOT_BYTES;
	raft_set_snapshot_threshold(&n->raft, n->snapshot_entries);
	n->snapshot_early_ns = times > 1 ? INT64_MAX : mono_now().ns +
	    (int64_t)len * EARLY_NS;
}

/*
 * All entries since the last one are in memory.  So a small state is written
 * sooner, as long as that takes a small part of the time.
 */
bool
state_due(const struct node *n)
{
	return n->applied_bytes >= n->snapshot_bytes ||
	    (n->applied_bytes >= EARLY_BYTES &&
	    mono_now().ns >= n->snapshot_early_ns);
}

/* Entries that stay in the log, for who is a little behind. */
static unsigned int
trailing(struct node *n)
{
	uint64_t since = raft_last_applied(&n->raft) -
	    n->snapshot_index, budget = TRAILING_BYTES, entries = TRAILING;

	if (entries > n->o.snapshot_entries)
		entries = n->o.snapshot_entries;
	/* Or is just being sent a state that took long to fetch. */
	if (n->snapshot_entries > n->o.snapshot_entries) {
		budget = n->snapshot_bytes / 2;
		entries = n->snapshot_entries;
	}
	if (n->applied_bytes > budget && since * budget / n->applied_bytes <
	    entries)
		entries = since * budget / n->applied_bytes;
	return entries < TRAILING_MIN ? TRAILING_MIN : (unsigned int)entries;
}

int
state_snapshot(struct node *n, struct raft_buffer *bufs[], unsigned int *cnt)
{
	int64_t now = mono_now().ns;

	if (n->no_snapshots || saving.pid != 0 || fetch_busy() ||
	    now < saving.retry_at || !guard_members_fit(&n->raft))
		return RAFT_BUSY;
	saving.index = raft_last_applied(&n->raft);
	if (begin(n) == -1) {
		state_attempt_failed(errno);
		saving.retry_at = now + RETRY_MS * INT64_C(1000000);
		return RAFT_BUSY;
	}
	*bufs = raft_malloc(sizeof(**bufs));
	if (*bufs == NULL || ((*bufs)[0].base = raft_calloc(1,
	    STATE_RECORD)) == NULL)
		node_die(EX_OSERR, "out of memory");
	(*bufs)[0].len = STATE_RECORD;
	*cnt = 1;
	raft_set_snapshot_trailing(&n->raft, trailing(n));
	raft_set_snapshot_threshold(&n->raft, n->snapshot_entries);
	n->applied_bytes = 0;
	n->snapshot_index = saving.index;
	return 0;
}

bool
state_put(unsigned int trail, struct raft_io_snapshot_put *req,
    const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
	if (saving.pid == 0 || snapshot->index != saving.index)
		return false;	/* one that was fetched */
	saving.trailing = trail;
	saving.req = req;
	saving.snapshot = snapshot;
	saving.cb = cb;
	return true;
}

static void
on_retry(uv_timer_t *t)
{
	struct node *n = t->data;

	if (saving.req != NULL && saving.pid == 0 && begin(n) == -1) {
		state_attempt_failed(errno);
		(void)uv_timer_start(t, on_retry, RETRY_MS, 0);
	}
}

/* A snapshot is on the disk: who is content with it?  The others get another. */
static void
answer_waiting(struct node *n, uint64_t applied)
{
	size_t i;

	if (asked > applied)
		node_snapshot_now(n);
	for (i = 0; i < WAITING_MAX; i++) {
		struct slot *s = waiting[i].slot;

		if (s == NULL || waiting[i].applied > applied)
			continue;
		waiting[i].slot = NULL;
		slot_reply(s, "+OK\r\n", 5);
	}
}

void
state_ask(struct node *n, struct slot *s, bool wait)
{
	uint64_t applied = raft_last_applied(&n->raft);
	size_t i;

	if (n->no_snapshots) {
		slot_error(s, "ERR " NO_SNAPSHOTS);
		return;
	}
	asked = applied;
	if (!wait)
		node_snapshot_now(n);
	if (!wait || (applied == n->snapshot_index &&
	    !n->raft.legacy.snapshot_taking)) {
		slot_reply(s, "+OK\r\n", 5);
		return;
	}
	for (i = 0; i < WAITING_MAX && waiting[i].slot != NULL; i++)
		;
	if (i == WAITING_MAX) {
		slot_error(s, "BUSY too many wait for a snapshot");
		return;
	}
	waiting[i].slot = s;
	waiting[i].applied = applied;
	node_snapshot_now(n);
	/* libraft has failed already, and tries again only after seconds. */
	if (n->no_room && n->raft.legacy.snapshot_taking && saving.req == NULL)
		state_failed(ENOSPC);
}

/* libraft has dropped the one before the last now. */
static void
on_put(struct raft_io_snapshot_put *req, int status)
{
	uint64_t index = saving.index, applied = saving.applied;

	if (status == 0) {
		saving.error = 0;
		log_info("snapshot_taken index=%" PRIu64 " bytes=%" PRIu64
		    " ms=%lld pause_us=%lld", index, saving.bytes,
		    (long long)(mono_now().ns - saving.begin_ns) / 1000000,
		    (long long)saving.pause_ns / 1000);
	}
	saving.cb(req, status);		/* may begin the next one */
	if (status != 0)
		return;
	answer_waiting(saving.node, applied);
	state_sweep(saving.node, index);
	/* The log in memory is short again; a big heap takes long to look at. */
	if (saving.node->snapshot_bytes == SNAPSHOT_BYTES)
		(void)malloc_trim(0);
}

static void
on_result(uv_poll_t *h, int status, int events)
{
	struct node *n = saving.node;
	struct result r = { .error = ECHILD };
	const struct raft_snapshot *s = saving.snapshot;

	(void)h;
	(void)status;
	(void)events;
	if (read(saving.fd, &r, sizeof(r)) != (ssize_t)sizeof(r))
		r.error = ECHILD;	/* killed */
	reap();
	if (r.error != 0) {
		state_attempt_failed(r.error);
		if (r.error == EIO)
			node_die(EX_IOERR, "the disk failed");
		(void)uv_timer_start(&saving.retry, on_retry, RETRY_MS, 0);
		return;
	}
	state_put_record(&r.record, s->bufs[0].base);
	saving.bytes = r.record.len;
	schedule(n, saving.bytes);
	saving.snapshot = NULL;
	node_put(n, saving.trailing, saving.req, s, on_put);
	saving.req = NULL;
}

/* The state that a snapshot stands for: what fetch.c has made ready, or its file. */
struct fsm *
state_load(const struct node *n, const struct raft_buffer *b,
    struct state_record *r)
{
	struct fsm *f;
	int fd;

	if (state_record(b->base, b->len, r) == -1)
		node_die(EX_DATAERR, "a snapshot is not readable");
	if ((f = fetch_take(r->index)) == NULL) {
		fd = state_open(n, r->index);
		if (fd != -1)
			f = state_read(fd, r);
		if (f == NULL && (errno == ENOENT || errno == EBADMSG))
			node_die(EX_DATAERR, "the state of a snapshot is "
			    "missing or damaged");
		if (f == NULL)
			node_die(exit_status(errno), strerror(errno));
		(void)close(fd);
	}
	return f;
}

/* From libraft: at the start, or after a fetch. */
void
state_restore(struct node *n, const struct raft_buffer *b)
{
	struct state_record r;
	struct fsm *f = state_load(n, b, &r);

	state_free(n, n->fsm);
	n->fsm = f;
	node_clock_set(n);
	n->state_applied = r.applied;
	compare_restored(n, r.applied);
	n->applied_something = true;
	n->applied_bytes = 0;
	n->snapshot_index = r.index;
	saving.error = 0;	/* no snapshot is due any more */
	schedule(n, r.len);
	answer_waiting(n, r.applied);
	log_info("snapshot_restored index=%" PRIu64 " bytes=%" PRIu64, r.index,
	    r.len);
}

/*
 * libraft, too, makes its files of snapshots without a name first, and there is
 * no other way to have it store one.
 */
static void
try_file(struct node *n)
{
	int fd = state_new(n);

	if (fd != -1) {
		(void)close(fd);
	} else if (errno == EOPNOTSUPP || errno == EISDIR) {
		n->no_snapshots = true;
		log_warn("no_snapshots dir=%s advice=\"" NO_SNAPSHOTS "\"",
		    n->log_dir);
	}
}

void
state_init(struct node *n)
{
	try_file(n);
	(void)uv_timer_init(n->loop, &saving.retry);
	saving.retry.data = n;
	schedule(n, 0);
}

/* After raft_close(): what libraft waits for is canceled. */
void
state_stop(void)
{
	struct raft_io_snapshot_put *req = saving.req;

	if (saving.pid != 0) {
		(void)kill(saving.pid, SIGKILL);
		reap();
	}
	(void)uv_timer_stop(&saving.retry);
	saving.req = NULL;
	if (req != NULL)
		saving.cb(req, RAFT_CANCELED);
}
