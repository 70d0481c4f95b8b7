/* raftnode: one node of a Raft cluster; see raftnode(8). */

#include <sys/resource.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/log.h"
#include "lib/num.h"
#include "lib/opt.h"
#include "lib/ready.h"
#include "lib/sock.h"
#include "lib/standard.h"
#include "raftnode.h"

#define ELECTION_MIN_MS	10
#define ELECTION_MAX_MS	60000
#define SNAPSHOT_ENTRIES	8192

/* Options without a letter. */
enum { OPT_LAST = 256, OPT_PASSWORD, OPT_READY_FD, OPT_SNAPSHOT };

static const struct opt options[] = {
	{ 'a', "listen", "addr", "listen for clients at tcp:HOST:PORT too" },
	{ 'b', "heartbeat", "heartbeat", "send a heartbeat this often (50ms)" },
	{ 'C', "dir", "dir", "use the cluster in this directory" },
	{ 'e', "election", "election", "wait this long for the leader before "
	    "an election (300ms)" },
	{ 'i', "id", "id", "be this node" },
	{ OPT_LAST, "last", NULL, "print where the log ends, and exit" },
	{ 'l', "links", NULL, "reach other nodes only through the links of "
	    "partsim(1)" },
	{ OPT_PASSWORD, "password-file", "file", "ask clients over TCP for the "
	    "password in this file" },
	{ 'q', "quiet", NULL, "log only warnings and errors" },
	{ OPT_READY_FD, "ready-fd", "fd", "write a newline to this descriptor "
	    "once ready" },
	{ 'r', "reserve", "reserve", "refuse data when less than this is free "
	    "on the disk (64M)" },
	{ OPT_SNAPSHOT, "snapshot-entries", "count", "take a snapshot after "
	    "this many log entries (8192)" },
	{ 'v', "verbose", NULL, "log everything that libraft tells" },
	{ 0, NULL, NULL, NULL }
};

static const struct opt_set set = {
	.options = options,
	.synopses = (const char *const[]){ "-C dir -i id [-lqv] [-a addr] "
	    "[-b heartbeat] [-e election] [-r reserve] [--password-file file] "
	    "[--ready-fd fd] [--snapshot-entries count]",
	    "-C dir -i id --last", NULL },
	.about = "Run one node of a cluster.",
};

static struct node node;

static int64_t
milliseconds(void)
{
	int64_t ms = opt_duration(NUM_NS_PER_MS) / NUM_NS_PER_MS;

	if (ms > ELECTION_MAX_MS)
		opt_refuse("at most 1m");
	return ms;
}

static void
one_option(struct options *o, int ch)
{
	switch (ch) {
	case 'a':
		if (!sock_tcp_valid(optarg))
			opt_refuse("not tcp:HOST:PORT, where HOST is a number");
		if (o->listen != NULL && strcmp(o->listen, optarg) != 0)
			warnx("%s is ignored: only the last -a counts",
			    o->listen);
		o->listen = optarg;
		break;
	case 'b':
		o->heartbeat_ms = milliseconds();
		break;
	case 'C':
		o->dir = optarg;
		break;
	case 'e':
		o->election_ms = milliseconds();
		break;
	case 'i':
		if (cluster_parse_id(optarg, &o->id) == -1)
			opt_refuse("not a node");
		break;
	case 'l':
		o->links = true;
		break;
	case OPT_LAST:
		o->last = true;
		break;
	case OPT_PASSWORD:
		o->password_file = optarg;
		break;
	case 'q':
		o->quiet = true;
		break;
	case 'r':
		o->reserve = opt_size(0, INT64_MAX);
		break;
	case OPT_READY_FD:
		o->ready_fd = opt_descriptor();
		break;
	case OPT_SNAPSHOT:
		o->snapshot_entries = (unsigned int)opt_number(16, 1000000);
		break;
	case 'v':
		o->verbose = true;
		break;
	}
}

static void
parse(struct options *o, int argc, char *argv[])
{
	int ch;

	while ((ch = opt_next(&set, argc, argv)) != -1)
		one_option(o, ch);
	if (argc != optind || o->dir == NULL || o->id == 0)
		opt_usage(&set);
	if (o->election_ms < ELECTION_MIN_MS ||
	    o->heartbeat_ms * 2 > o->election_ms)
		errx(EX_USAGE, "the heartbeat must be at most half of the "
		    "election timeout, and that at least 10ms");
}

/* Whoever reaches an address that is not this machine's own may do everything. */
static void
read_password(struct node *n)
{
	const char *listen = n->o.listen;

	if (n->o.password_file != NULL &&
	    password_read(n->o.password_file, n->password) == -1)
		errx(errno == EBADMSG ? EX_DATAERR : exit_status(errno),
		    "%s: %s", n->o.password_file, password_error(errno));
	if (listen != NULL && n->password[0] == '\0' &&
	    strncmp(listen, "tcp:127.", 8) != 0 &&
	    strncmp(listen, "tcp:[::1]:", 10) != 0)
		log_warn("no_password address=%s advice=\"anybody who reaches "
		    "it may do everything; see --password-file\"", listen);
}

/* --- the loop ------------------------------------------------------------ */

static void
turn(struct node *n)
{
	node_raft_watch(n);
	if (n->applied_something) {
		n->applied_something = false;
		/* Before anybody is told; see last.c. */
		last_stored(0, node_commit(n));
		park_look(n);
	}
	round_due(n);
	do {
		round_submit(n);
		forward_flush(n);
		conn_flush_all(n);
	} while (conn_resume_all(n));
}

static void
on_check(uv_check_t *h)
{
	turn(h->data);
}

static void
on_prepare(uv_prepare_t *h)
{
	turn(h->data);
	node_waits(h->data);
}

static void
on_client(uv_poll_t *h, int status, int events)
{
	struct node *n = h->data;

	(void)events;
	if (status == 0)
		conn_accept(n, h == &n->client_poll ? n->client_fd :
		    n->client_tcp_fd);
}

static void
on_peer(uv_poll_t *h, int status, int events)
{
	struct node *n = h->data;

	(void)events;
	if (status == 0)
		peer_accept(n, h == &n->peer_poll ? n->peer_fd :
		    n->peer_tcp_fd);
}

static void
on_sweep(uv_timer_t *t)
{
	struct node *n = t->data;

	node_disk_check(n);
	data_keep(n);
	node_note_members(n);
	peer_sweep(n);
	conn_sweep(n);
	forward_sweep(n);
	fetch_sweep();
	survey_sweep(n);
	member_sweep(n);
	compare_sweep(n);
	announce_sweep(n);
}

static void
on_signal(uv_signal_t *h, int sig)
{
	struct node *n = h->data;

	if (n->closing)
		_exit(128 + sig);
	log_info("closing signal=%d", sig);
	ready_notify("STOPPING=1");
	n->signal = sig;
	n->closing = true;
	n->serving = false;
	(void)uv_poll_stop(&n->client_poll);
	(void)uv_poll_stop(&n->peer_poll);
	if (n->client_tcp_fd != -1)
		(void)uv_poll_stop(&n->client_tcp_poll);
	if (n->peer_tcp_fd != -1)
		(void)uv_poll_stop(&n->peer_tcp_poll);
	round_lost(n);
	forward_close(n, "closing");
	peer_stop(n);
	node_raft_close(n);
}

static int
open_socket(struct node *n, const char *name)
{
	char path[PATH_MAX];
	int fd;

	if (snprintf(path, sizeof(path), "%s/n%" PRIu64 "/%s", n->o.dir,
	    n->o.id, name) >= (int)sizeof(path))
		errc(EX_CANTCREAT, ENAMETOOLONG, "%s", n->o.dir);
	if ((fd = sock_listen(path, 0600)) == -1)
		err(errno == EADDRINUSE ? EX_TEMPFAIL : exit_status(errno),
		    "%s", path);
	return fd;
}

static int
open_tcp(const char *address)
{
	int fd = -1;

	if (address != NULL && address[0] != '\0' &&
	    (fd = sock_tcp_listen(address)) == -1)
		err(errno == EADDRINUSE ? EX_TEMPFAIL : exit_status(errno),
		    "%s", address);
	return fd;
}

/* The sockets in the file system are always there, those of TCP if told. */
static void
open_sockets(struct node *n)
{
	n->client_fd = open_socket(n, "client");
	n->peer_fd = open_socket(n, "raft");
	n->client_tcp_fd = open_tcp(n->o.listen);
	n->peer_tcp_fd = open_tcp(n->cluster.address);
}

static void
poll_accept(struct node *n, uv_poll_t *h, int fd, uv_poll_cb cb)
{
	if (fd == -1)
		return;
	h->data = n;
	if (uv_poll_init(n->loop, h, fd) != 0 ||
	    uv_poll_start(h, UV_READABLE, cb) != 0)
		errx(EX_OSERR, "event loop");
}

static void
start_loop(struct node *n)
{
	uv_loop_t *l = n->loop;

	/* libuv runs the one started last first: libraft's must come before
	 * ours, so ours are started before it. */
	(void)uv_check_init(l, &n->check);
	(void)uv_prepare_init(l, &n->prepare);
	(void)uv_timer_init(l, &n->sweep_timer);
	(void)uv_timer_init(l, &n->due_timer);
	(void)uv_signal_init(l, &n->sigint);
	(void)uv_signal_init(l, &n->sigterm);
	n->check.data = n->prepare.data = n->sweep_timer.data = n;
	n->due_timer.data = n->sigint.data = n->sigterm.data = n;
	if (uv_check_start(&n->check, on_check) != 0 ||
	    uv_prepare_start(&n->prepare, on_prepare) != 0 ||
	    uv_timer_start(&n->sweep_timer, on_sweep, 0, NODE_SWEEP_MS) != 0 ||
	    uv_signal_start(&n->sigint, on_signal, SIGINT) != 0 ||
	    uv_signal_start(&n->sigterm, on_signal, SIGTERM) != 0)
		errx(EX_OSERR, "event loop");
	poll_accept(n, &n->client_poll, n->client_fd, on_client);
	poll_accept(n, &n->peer_poll, n->peer_fd, on_peer);
	poll_accept(n, &n->client_tcp_poll, n->client_tcp_fd, on_client);
	poll_accept(n, &n->peer_tcp_poll, n->peer_tcp_fd, on_peer);
}

/* Clients must not use up what peers and disk need. */
static size_t
clients_max(void)
{
	struct rlimit rl, more;

	if (getrlimit(RLIMIT_NOFILE, &rl) == -1)
		err(EX_OSERR, "getrlimit");
	more = (struct rlimit){ rl.rlim_max, rl.rlim_max };
	if (setrlimit(RLIMIT_NOFILE, &more) == 0)
		rl = more;
	if (rl.rlim_cur >= NODE_CONNS_MAX + NODE_FILES)
		return NODE_CONNS_MAX;
	log_warn("few_descriptors limit=%ju", (uintmax_t)rl.rlim_cur);
	return rl.rlim_cur / 2 > NODE_FILES ? rl.rlim_cur - NODE_FILES :
	    rl.rlim_cur / 2;
}

int
main(int argc, char *argv[])
{
	struct node *n = &node;
	char id[32];

	standard_streams();
	n->o = (struct options){ .election_ms = 300, .heartbeat_ms = 50,
	    .reserve = UINT64_C(64) << 20, .ready_fd = -1,
	    .snapshot_entries = SNAPSHOT_ENTRIES };
	parse(&n->o, argc, argv);
	(void)snprintf(id, sizeof(id), "n%" PRIu64, n->o.id);
	log_init(id, n->o.quiet || n->o.last ? LOG_LEVEL_WARN :
	    n->o.verbose ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO);
	if (signal(SIGPIPE, SIG_IGN) == SIG_ERR)
		err(EX_OSERR, "signal");
	n->conns_max = clients_max();
	/* Two writers to one disk are enough; each thread has a stack. */
	(void)setenv("UV_THREADPOOL_SIZE", "2", 0);

	data_open(n);
	n->command = command;
	n->read = command_read;
	LIST_INIT(&n->conns);
	LIST_INIT(&n->parks);
	TAILQ_INIT(&n->dirty);
	TAILQ_INIT(&n->stopped);
	n->due_at = INT64_MAX;
	n->loop = uv_default_loop();
	if (n->loop == NULL || fsm_open(&n->fsm, NULL) == -1)
		err(EX_OSERR, NULL);
	round_init(n);
	forward_init(n);
	confirm_init(n);
	read_password(n);
	if (n->o.last)
		node_raft_last(n);
	open_sockets(n);
	start_loop(n);
	node_raft_init(n);
	node_raft_start(n);
	ready_say(false, n->o.ready_fd);	/* -q is about the log */
	(void)uv_run(n->loop, UV_RUN_DEFAULT);

	fsm_close(n->fsm);
	if (n->signal == SIGINT)
		exit_by_signal(SIGINT);
	return EX_OK;
}
